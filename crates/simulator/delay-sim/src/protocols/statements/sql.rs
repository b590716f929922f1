//! Reads SQL: its text on one line without values and comments, the tables that it uses, and what it does to its session.

use super::{
    message::{Data, Relations, Statement},
    new_database::NewDatabase,
    tokens::{Token, tokens},
};
use crate::wire::mix_bytes;

const COLUMNS_MAX: usize = 72;
const COMMANDS_MAX: usize = 3;

/// A name with this many hexadecimal digits in a row is taken to be random. It would make each run's trace differ.
const RANDOM_DIGITS_MIN: usize = 12;

/// The commands that use no data of their own.
const SESSION_COMMANDS: &str =
    "BEGIN START COMMIT END ROLLBACK ABORT SAVEPOINT RELEASE SET RESET SHOW DEALLOCATE DISCARD";

/// The keywords, types and built-in functions before a bracket. Any other name there may be a stored function.
const BUILT_IN: &str = "ALL AND ANY ARRAY AS BETWEEN BY CASE CAST CONFLICT DISTINCT ELSE EXCEPT EXISTS FILTER FROM GROUP HAVING IN \
    INTERSECT JOIN LATERAL LIKE LIMIT MATERIALIZED NOT OFFSET ON OR OVER RETURNING ROW SELECT SET THEN UNION USING VALUES WHEN WHERE \
    abs array_agg avg bool_and bool_or ceil char clock_timestamp coalesce concat count date_trunc decimal extract floor gen_random_uuid \
    greatest json_agg json_build_object jsonb_agg jsonb_build_object jsonb_set least length lower make_interval max md5 min now nullif \
    numeric random rank replace round row_number string_agg substring sum to_char to_json to_jsonb to_timestamp trim unnest upper varchar";

/// What a statement does beside using tables.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Effect {
    /// The statement commits or rolls back, and so uses the data of its whole transaction.
    EndsTransaction,
    Listens,
    /// The server ends later statements of the session that take too long.
    SetsTimeout,
    /// With a hash of the name.
    CreatesDatabase(u64),
    DropsDatabase(u64),
}

#[derive(Clone, Default)]
pub(crate) struct Sql {
    pub(crate) statement: Statement,
    pub(super) effects: Vec<Effect>,
}

/// Reads one message, which may hold several commands.
pub(crate) fn read(sql: &[u8]) -> Sql {
    let sql = String::from_utf8_lossy(sql);
    let (mut tokens, mut data, mut effects) = (tokens(&sql), Data::default(), Vec::new());
    let (mut topics, mut only_reads, mut relations) = (Vec::new(), true, Relations::default());
    for command in tokens.split_mut(|token| *token == Token::Punctuation(';')) {
        let words: Vec<Token<'_>> = command.iter().copied().filter(|token| *token != Token::Space).collect();
        let used = data_of(&words);
        data.add(if calls_stored_function(&words) { &Data::Any } else { &used });
        relations.add(&relations_of(&words));
        topics.extend(used.topics().into_iter().chain(facility_of(&words).topics()));
        only_reads &= used != Data::Any && words.first().is_none_or(|first| first.is("SELECT"));
        only_reads &= !words.iter().any(|word| word.is("FOR"));
        effects.extend(effect_of(&words));
        hide_setting(command);
    }
    let has_time_limit = tokens.iter().any(|token| token.is("pg_sleep pg_sleep_for pg_sleep_until"));
    Sql {
        statement: Statement {
            text: one_line(&tokens),
            topics,
            digest: mix_bytes(0, &*sql),
            relations,
            only_reads,
            data,
            new_database: NewDatabase::of(&tokens),
            has_time_limit,
        },
        effects,
    }
}

/// The text of a message. If it is too long, its commands share the columns, so that a last one such as `NOTIFY` still shows.
fn one_line(tokens: &[Token<'_>]) -> String {
    let cut = |tokens: &[Token<'_>], columns: usize| {
        let text: String = tokens.iter().map(|token| shown(*token)).collect();
        let line = text.split_whitespace().collect::<Vec<_>>().join(" ");
        let is_whole = tokens.last() != Some(&Token::Unfinished) && line.chars().count() <= columns;
        if is_whole { line } else { line.chars().take(columns - 3).chain("...".chars()).collect() }
    };
    let whole = cut(tokens, usize::MAX);
    if whole.chars().count() <= COLUMNS_MAX {
        return whole;
    }
    let mut commands: Vec<_> = tokens.split(|token| *token == Token::Punctuation(';')).collect();
    commands.retain(|command| command.iter().any(|token| *token != Token::Space));
    let columns = COLUMNS_MAX / commands.len().clamp(1, COMMANDS_MAX);
    let mut lines: Vec<String> = commands.iter().map(|command| cut(command, columns)).collect();
    if lines.len() > COMMANDS_MAX {
        lines.splice(COMMANDS_MAX - 1..lines.len() - 1, ["...".to_owned()]);
    }
    lines.join("; ")
}

/// What sessions share beside tables. Channels and the keys of locks are often parameters, so each facility counts as one.
fn facility_of(words: &[Token<'_>]) -> Data {
    Data::named(words.iter().find_map(|token| match token {
        _ if token.is("LISTEN UNLISTEN NOTIFY pg_notify") => Some("pg_notify"),
        Token::Word(word) if name(word).starts_with("pg_") && name(word).contains("_advisory_") => Some("pg_advisory"),
        _ => None,
    }))
}

/// The value of a setting need not be a literal: `SET app.key TO secret`. This turns such words into values.
fn hide_setting(command: &mut [Token<'_>]) {
    let Some(first) = command.iter().copied().find(|token| *token != Token::Space) else { return };
    let has_setting = first.is("SET ALTER") || command.iter().any(|token| token.is("FUNCTION PROCEDURE"));
    let mut tokens = command.iter_mut().skip_while(|token| !has_setting || !token.is("SET"));
    tokens.find(|token| token.is("TO ROLE AUTHORIZATION ZONE SCHEMA NAMES") || **token == Token::Punctuation('='));
    for token in tokens.filter(|token| matches!(token, Token::Word(_)) && !token.is("TO")) {
        *token = Token::Value;
    }
}

/// A name as the server compares it.
fn name(word: &str) -> String {
    if word.starts_with('"') { word.trim_matches('"').to_owned() } else { word.to_lowercase() }
}

fn effect_of(words: &[Token<'_>]) -> Option<Effect> {
    let [first, rest @ ..] = words else { return None };
    if rest.first().is_some_and(|second| second.is("DATABASE")) && first.is("CREATE DROP") {
        let Token::Word(database) = rest[1..].iter().find(|word| !word.is("IF EXISTS"))? else { return None };
        let database = mix_bytes(0, name(database));
        return Some(if first.is("DROP") {
            Effect::DropsDatabase(database)
        } else {
            Effect::CreatesDatabase(database)
        });
    }
    match first {
        _ if first.is("COMMIT END ROLLBACK ABORT") => Some(Effect::EndsTransaction),
        _ if first.is("LISTEN") => Some(Effect::Listens),
        _ => rest.iter().any(|word| word.is("statement_timeout lock_timeout")).then_some(Effect::SetsTimeout),
    }
}

/// Each name of a command without its schema, with the word before it and the token after it.
fn names<'a>(words: &[Token<'a>]) -> Vec<(Token<'a>, &'a str, Option<Token<'a>>)> {
    let (mut before, mut names) = (Token::Space, Vec::new());
    for (at, token) in words.iter().enumerate() {
        let after = words.get(at + 1).copied();
        if ![Some(*token), after].contains(&Some(Token::Punctuation('.'))) && !token.is("ONLY IF NOT EXISTS") {
            if let Token::Word(word) = token {
                names.push((before, *word, after));
            }
            before = *token;
        }
    }
    names
}

fn calls_stored_function(words: &[Token<'_>]) -> bool {
    let is_call = |(before, word, after): (Token<'_>, &str, _)| {
        after == Some(Token::Punctuation('('))
            && !before.is("INTO AS WITH RECURSIVE")
            && !Token::Word(word).is(BUILT_IN)
    };
    words.first().is_some_and(|first| first.is("SELECT WITH INSERT UPDATE DELETE MERGE"))
        && names(words).into_iter().any(is_call)
}

fn relations_of(words: &[Token<'_>]) -> Relations {
    let after = |keywords| {
        let first = names(words).into_iter().find(|(before, ..)| before.is(keywords));
        first.map(|(_, word, _)| mix_bytes(0, name(word).to_lowercase())).into_iter().collect()
    };
    match words.first() {
        Some(first) if first.is("CREATE") => Relations { tables: after("TABLE"), views: after("VIEW") },
        Some(first) if first.is("INSERT UPDATE DELETE") => {
            Relations { tables: after("INTO UPDATE FROM"), ..Relations::default() }
        }
        _ => Relations::default(),
    }
}

/// The tables of one command, without their schemas. A name too many only costs the search a schedule.
fn data_of(words: &[Token<'_>]) -> Data {
    if words.first().is_none_or(|first| first.is(SESSION_COMMANDS)) {
        return Data::default();
    }
    // For each open bracket, whether a comma there is followed by a table.
    let (mut tables, mut is_list, mut is_table_next) = (Vec::new(), vec![false], false);
    for (at, token) in words.iter().enumerate() {
        let (before, after) = (words[at.saturating_sub(1)], words.get(at + 1));
        let is_call = after == Some(&Token::Punctuation('('));
        match (*token, is_list.last_mut()) {
            (Token::Punctuation('('), _) => is_list.push(false),
            (Token::Punctuation(')'), _) => drop(is_list.pop()),
            (Token::Word(word), _) if is_call && name(word).starts_with("pg_") => return Data::Any,
            (_, Some(is_list)) if token.is("FROM USING TABLE TRUNCATE") => *is_list = true,
            (_, Some(is_list)) if token.is("WHERE GROUP ORDER SET RETURNING SELECT") => *is_list = false,
            _ => {}
        }
        is_table_next = match *token {
            _ if token.is("FROM USING TABLE TRUNCATE JOIN INTO") => true,
            _ if token.is("UPDATE") => !before.is("FOR DO KEY"),
            Token::Punctuation(',') => is_list.last() == Some(&true),
            Token::Punctuation('.') => is_table_next,
            _ if token.is("ONLY IF NOT EXISTS LATERAL") || after == Some(&Token::Punctuation('.')) => is_table_next,
            Token::Word(_) if is_table_next && is_call && words[0].is("SELECT") => return Data::Any,
            Token::Word(word) if is_table_next => {
                tables.push(name(word).to_lowercase());
                false
            }
            _ => false,
        };
    }
    if tables.is_empty() { Data::Any } else { Data::named(tables) }
}

fn shown(token: Token<'_>) -> String {
    match token {
        Token::Space => " ".to_owned(),
        Token::Word(word) => without_random_part(word),
        Token::Parameter(parameter) => parameter.to_owned(),
        Token::Punctuation(mark) => mark.to_string(),
        Token::Value => "?".to_owned(),
        Token::Unfinished => String::new(),
    }
}

fn without_random_part(name: &str) -> String {
    let is_digit = |it: char| it.is_ascii_hexdigit() || it == '-';
    let runs = name.split(|it| !is_digit(it)).filter(|run| run.len() >= RANDOM_DIGITS_MIN);
    runs.fold(name.to_owned(), |name, run| name.replace(run, "*"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_kind_of_literal_or_comment_is_left() {
        for (sql, expected) in [
            ("SELECT n::bigint\n  FROM \"T\" WHERE id >= $12", "SELECT n::bigint FROM \"T\" WHERE id >= $12"),
            ("ALTER ROLE app PASSWORD 'it''s secret' -- secret", "ALTER ROLE app PASSWORD ?"),
            (r"VALUES (E'\' secret', U&'secret', X'5EC', B'01', -1.5e3, true)", "VALUES (?, ?, ?, ?, -?, ?)"),
            ("DO $body$ secret $body$; /* a /* b */ secret */ DO $$?!$$", "DO ?; DO ?"),
            ("SELECT 'secret", "SELECT..."),
            ("SELECT 'a' ||-- the user's key\n 'secret'", "SELECT ? || ?"),
            ("SELECT 'a' ||/* secret */ 'b', 1e-3, .5, 0x5EC", "SELECT ? || ?, ?, ?, ?"),
            ("SELECT E'a' -- b\n '\\' secret'", "SELECT ?"),
            (
                "SET app.key TO secret; SET LOCAL app.key = \"secret\", secret",
                "SET app.key TO ?; SET LOCAL app.key = ?, ?",
            ),
            ("ALTER ROLE app SET app.key = secret", "ALTER ROLE app SET app.key = ?"),
            ("SET ROLE secret; SET SESSION AUTHORIZATION secret", "SET ROLE ?; SET SESSION AUTHORIZATION ?"),
            ("CREATE FUNCTION f() SET app.key TO secret", "CREATE FUNCTION f() SET app.key TO ?"),
            ("SET TRANSACTION READ ONLY; UPDATE t SET n = m", "SET TRANSACTION READ ONLY; UPDATE t SET n = m"),
            ("DROP TABLE run_67e5504410b1426f9247bb680e5fe0c8", "DROP TABLE run_*"),
            ("CREATE DATABASE \"67e55044-10b1-426f-9247-bb680e5fe0c8\"", "CREATE DATABASE \"*\""),
        ] {
            assert_eq!(read(sql.as_bytes()).statement.text, expected);
        }
    }

    #[test]
    fn statements_on_one_table_have_one_topic() {
        let [select, update, insert, other, none] = [
            "select n from t for update",
            "UPDATE t SET n = 1",
            "INSERT INTO t(n) VALUES (1)",
            "DELETE FROM u",
            "COMMIT",
        ]
        .map(|sql| read(sql.as_bytes()).statement.topics);
        assert!(select == update && update == insert && insert != other && other.len() == 1 && none.is_empty());
    }

    #[test]
    fn a_notification_shows_after_a_long_command_and_shares_a_topic_with_its_listener() {
        let [submit, listen] = [
            "INSERT INTO jobs (id, queue, payload, priority, attempts) VALUES (1, 2, 3, 4, 5); NOTIFY jobs",
            "LISTEN jobs",
        ]
        .map(|sql| read(sql.as_bytes()).statement);
        assert_eq!(submit.text, "INSERT INTO jobs (id, queue, payl...; NOTIFY jobs");
        assert_eq!(submit.topics, [Data::named(["jobs"]).topics(), listen.topics].concat());
        assert_eq!(submit.topics.len(), 2);
    }

    #[test]
    fn a_name_may_be_a_view_unless_it_is_known_as_a_table() {
        let sql = b"CREATE TABLE IF NOT EXISTS s.t (a int); CREATE VIEW v AS TABLE t; DELETE FROM u; UPDATE v SET a = 1; SELECT FROM w";
        let known = read(sql).statement.relations;
        assert_eq!(
            ["t", "u", "v", "w"].map(|name| known.may_have_view(&Data::named([name]))),
            [false, false, true, true]
        );
    }

    #[test]
    fn a_statement_uses_all_its_tables_or_else_anything() {
        for (sql, tables) in [
            ("SELECT a, b FROM public.T x, \"U\" JOIN v ON x.a = v.a WHERE c IN (1, d) FOR UPDATE", Some("t u v")),
            ("INSERT INTO t(a, b) SELECT * FROM ONLY u ON CONFLICT DO UPDATE SET a = 1, b = 2", Some("t u")),
            ("DELETE FROM t USING u, (SELECT 1 FROM v) w, x; TRUNCATE TABLE y, z", Some("t u v x y z")),
            ("BEGIN; SET LOCAL x = 1", Some("")),
            ("SELECT count(*), lower(a) FROM t WHERE NOT EXISTS (SELECT 1)", Some("t")),
            ("SELECT app.take_seat(id) FROM t", None),
            ("SELECT next_job($1)", None),
            ("SELECT * FROM next_job($1)", None),
            ("SELECT pg_advisory_lock(id) FROM t", None),
            ("INSERT INTO t VALUES (1); NOTIFY jobs", None),
        ] {
            let expected = tables.map_or(Data::Any, |tables| Data::named(tables.split_whitespace()));
            assert_eq!(read(sql.as_bytes()).statement.data, expected, "{sql}");
        }
    }
}
