//! Splits PostgreSQL's SQL into names, values and punctuation, by the rules of the chapter "Lexical Structure" in its manual.

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Token<'a> {
    /// White space or a comment.
    Space,
    /// A keyword or a name, with its double quotes if it has any.
    Word(&'a str),
    /// Such as `$1`.
    Parameter(&'a str),
    Punctuation(char),
    /// A literal, or anything else that is not known to be harmless.
    Value,
    /// A string, name or comment without its end. No token follows.
    Unfinished,
}

impl Token<'_> {
    /// Whether this is one of the `keywords`, which are separated by spaces.
    pub(super) fn is(self, keywords: &str) -> bool {
        matches!(self, Self::Word(word) if keywords.split(' ').any(|keyword| keyword.eq_ignore_ascii_case(word)))
    }
}

pub(super) fn tokens(mut sql: &str) -> Vec<Token<'_>> {
    let mut tokens = Vec::new();
    while !sql.is_empty() {
        let (token, length) = first_token(sql).unwrap_or((Token::Unfinished, sql.len()));
        tokens.push(token);
        sql = &sql[length..];
    }
    tokens
}

fn is_letter(it: char) -> bool {
    it.is_ascii_alphabetic() || it == '_' || !it.is_ascii()
}

fn length_while(text: &str, belongs: impl Fn(char) -> bool) -> usize {
    text.find(|it| !belongs(it)).unwrap_or(text.len())
}

/// The first token and its length, or `None` if that token has no end.
fn first_token(sql: &str) -> Option<(Token<'_>, usize)> {
    let first = sql.chars().next()?;
    Some(match sql.as_bytes() {
        [b'-', b'-', ..] => (Token::Space, length_while(sql, |it| !"\r\n".contains(it))),
        [b'/', b'*', ..] => (Token::Space, comment_length(sql.as_bytes())?),
        [b'\'', ..] => (Token::Value, string_length(sql, false)?),
        [b'e' | b'E', b'\'', ..] => (Token::Value, 1 + string_length(&sql[1..], true)?),
        [b'b' | b'B' | b'x' | b'X' | b'n' | b'N', b'\'', ..] => (Token::Value, 1 + string_length(&sql[1..], false)?),
        [b'u' | b'U', b'&', b'\'', ..] => (Token::Value, 2 + string_length(&sql[2..], false)?),
        [b'"', ..] => quoted_length(sql.as_bytes(), false).map(|length| (Token::Word(&sql[..length]), length))?,
        [b'$', b'0'..=b'9', ..] => {
            let length = 1 + length_while(&sql[1..], |it| it.is_ascii_digit());
            (Token::Parameter(&sql[..length]), length)
        }
        [b'$', ..] => {
            let tag = sql.get(..2 + length_while(&sql[1..], |it| is_letter(it) || it.is_ascii_digit()))?;
            (Token::Value, 2 * tag.len() + sql[tag.len()..].find(tag).filter(|_| tag.ends_with('$'))?)
        }
        [b'0'..=b'9', ..] | [b'.', b'0'..=b'9', ..] => (Token::Value, number_length(sql)),
        _ if is_letter(first) => {
            let length = length_while(sql, |it| is_letter(it) || it.is_ascii_digit() || it == '$');
            let word = Token::Word(&sql[..length]);
            (if word.is("TRUE FALSE") { Token::Value } else { word }, length)
        }
        _ if first.is_whitespace() => (Token::Space, 1),
        _ if first.is_ascii_punctuation() => (Token::Punctuation(first), 1),
        _ => (Token::Value, 1),
    })
}

fn number_length(sql: &str) -> usize {
    let length = length_while(sql, |it| it.is_ascii_alphanumeric() || "._".contains(it));
    match &sql.as_bytes()[length - 1..] {
        [b'e' | b'E', b'+' | b'-', b'0'..=b'9', ..] => {
            length + 1 + length_while(&sql[length + 1..], |it| it.is_ascii_digit())
        }
        _ => length,
    }
}

/// Block comments nest.
fn comment_length(bytes: &[u8]) -> Option<usize> {
    let (mut at, mut depth) = (2, 1);
    while depth > 0 {
        (at, depth) = match bytes.get(at..at + 2)? {
            b"/*" => (at + 2, depth + 1),
            b"*/" => (at + 2, depth - 1),
            _ => (at + 1, depth),
        };
    }
    Some(at)
}

/// The length of the text from the first quote to its partner. A doubled quote stands for itself.
fn quoted_length(bytes: &[u8], has_escapes: bool) -> Option<usize> {
    let (quote, mut at) = (bytes[0], 1);
    loop {
        match *bytes.get(at)? {
            b'\\' if has_escapes => at += 2,
            byte if byte != quote => at += 1,
            _ if bytes.get(at + 1) == Some(&quote) => at += 2,
            _ => return Some(at + 1),
        }
    }
}

/// A string goes on with the same escapes if another one follows after white space and line comments.
fn string_length(sql: &str, has_escapes: bool) -> Option<usize> {
    let mut length = quoted_length(sql.as_bytes(), has_escapes)?;
    loop {
        let mut rest = sql[length..].trim_start();
        while rest.starts_with("--") {
            rest = rest.trim_start_matches(|it| !"\r\n".contains(it)).trim_start();
        }
        if !has_escapes || !rest.starts_with('\'') {
            return Some(length);
        }
        length = sql.len() - rest.len() + quoted_length(rest.as_bytes(), true)?;
    }
}
