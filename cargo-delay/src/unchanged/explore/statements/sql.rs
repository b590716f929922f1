//! SQL on one line, without literals and comments.

use super::message::Statement;
use sqlparser::{
    dialect::PostgreSqlDialect,
    tokenizer::{Token, Tokenizer},
};

const COLUMNS_MAX: usize = 72;

/// A name with this many hexadecimal digits in a row is taken to be random. It would make each run's trace differ.
const RANDOM_DIGITS_MIN: usize = 12;

/// `sql` with a `?` for each value.
pub(super) fn read(sql: &[u8]) -> Statement {
    let (sql, mut tokens) = (String::from_utf8_lossy(sql), Vec::new());
    // After an error, such as a string without its end, the tokens before it are still right.
    let is_whole = Tokenizer::new(&PostgreSqlDialect {}, &sql).tokenize_with_location_into_buf(&mut tokens).is_ok();
    let text: String = tokens.iter().map(|it| shown(&it.token)).collect();
    let words: Vec<_> = text.split_whitespace().collect();
    let mut line = words.join(" ");
    if !is_whole || line.chars().count() > COLUMNS_MAX {
        line = line.chars().take(COLUMNS_MAX - 3).chain("...".chars()).collect();
    }
    let is_before_table = |word: &str| ["FROM", "INTO", "UPDATE"].iter().any(|it| it.eq_ignore_ascii_case(word));
    let table = words
        .iter()
        .skip_while(|word| !is_before_table(word))
        .nth(1)
        .and_then(|it| it.split(['(', ')', ',', ';']).next());
    Statement::new(line, table.map(str::as_bytes))
}

/// Keeps only what is known to be no value, so that a new kind of literal is hidden too.
fn shown(token: &Token) -> String {
    let text = token.to_string();
    match token {
        Token::Whitespace(_) => " ".to_owned(),
        Token::Word(word) if word.quote_style.is_none() && ["TRUE", "FALSE"].contains(&&*text.to_uppercase()) => {
            "?".to_owned()
        }
        Token::Word(_) => without_random_part(&text),
        Token::Placeholder(_) if text.chars().skip(1).all(|it| it.is_ascii_digit()) => text,
        _ if text.chars().all(|it| it.is_ascii_punctuation() && !"'\"$".contains(it)) => text,
        _ => "?".to_owned(),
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
            ("DROP TABLE run_67e5504410b1426f9247bb680e5fe0c8", "DROP TABLE run_*"),
            ("CREATE DATABASE \"67e55044-10b1-426f-9247-bb680e5fe0c8\"", "CREATE DATABASE \"*\""),
        ] {
            assert_eq!(read(sql.as_bytes()).text, expected);
        }
    }

    #[test]
    fn statements_on_one_table_have_one_subject() {
        let [select, update, insert, other, none] = [
            "select n from t for update",
            "UPDATE t SET n = 1",
            "INSERT INTO t(n) VALUES (1)",
            "DELETE FROM u",
            "COMMIT",
        ]
        .map(|sql| read(sql.as_bytes()).subject);
        assert!(select == update && update == insert && insert != other && other != 0 && none == 0);
    }
}
