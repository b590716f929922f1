//! Reads `CREATE DATABASE` exactly enough to drop that database again.

use super::tokens::Token;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) struct NewDatabase {
    /// As the statement has it, with any quotes.
    pub(crate) name: String,
    /// The name of the database that is copied.
    pub(crate) template: String,
}

impl NewDatabase {
    pub(super) fn of(tokens: &[Token<'_>]) -> Option<Self> {
        let mut words = tokens.iter().copied().filter(|it| !matches!(it, Token::Space | Token::Punctuation('=' | ';')));
        let is_creation = words.next()?.is("CREATE") && words.next()?.is("DATABASE");
        let Token::Word(name) = words.next().filter(|_| is_creation)? else { return None };
        // A name such as `U&"a"` has several tokens.
        if words.clone().next().is_some_and(|next| !matches!(next, Token::Word(_))) {
            return None;
        }
        let template = match words.skip_while(|word| !word.is("TEMPLATE")).nth(1) {
            Some(Token::Word(word)) if word.starts_with('"') => word.trim_matches('"').to_owned(),
            Some(Token::Word(word)) => word.to_ascii_lowercase(),
            Some(_) => return None,
            None => "template1".to_owned(),
        };
        Some(Self { name: name.to_owned(), template })
    }
}

#[cfg(test)]
mod tests {
    use super::{super::tokens::tokens, *};

    #[test]
    fn only_a_name_that_is_certain_is_read() {
        for (sql, expected) in [
            ("create database Shop;", Some(("Shop", "template1"))),
            (r#"CREATE DATABASE "a"" b" WITH TEMPLATE = Base"#, Some((r#""a"" b""#, "base"))),
            (r#"CREATE DATABASE U&"a""#, None),
            ("CREATE TABLE shop", None),
        ] {
            assert_eq!(NewDatabase::of(&tokens(sql)).as_ref().map(|it| (&*it.name, &*it.template)), expected);
        }
    }
}
