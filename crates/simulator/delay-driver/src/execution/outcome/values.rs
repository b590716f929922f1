//! The typed values that the oracle compares: JSON, the output of `Debug`, and any other text as a row of words.

use serde_json::Value as Json;
use std::{fmt, iter::Peekable, str::Chars};

/// Brackets beyond this depth are words.
const DEPTH_MAX: usize = 64;

/// A shorter word may be equal in two places by chance.
pub(crate) const ID_LENGTH_MIN: usize = 16;

/// Ends the path of the keys of a map.
pub(crate) const KEYS: &str = " key";

#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Value {
    /// A number, a name, or a string with its quotes.
    Word(String),
    /// Parts that follow each other, as in `Some(1)`, each with whether a space comes before it.
    Row(Vec<(bool, Self)>),
    Field(String, Box<Self>),
    /// A tuple, a list or a map, by its opening bracket.
    Group(char, Vec<Self>),
}

/// Where a word is.
#[derive(Clone, Copy)]
pub(crate) struct Place<'a> {
    /// The keys that lead there, and positions where there is no key. All items of a list have the same path.
    pub(crate) path: &'a str,
    /// The order of the groups around it is ignored.
    pub(crate) is_in_set: bool,
}

/// Whether the order of a list counts.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Lists {
    Ordered,
    Sorted,
}

/// Whether `word` looks like a random id or token, and not like a time or a name.
pub(crate) fn is_id(word: &str) -> bool {
    let has = |class: fn(&u8) -> bool| word.as_bytes().iter().any(class);
    word.len() >= ID_LENGTH_MIN && has(u8::is_ascii_digit) && has(u8::is_ascii_alphabetic) && !word.contains([':', ' '])
}

/// A key as a path has it. The key of a map may be a token.
pub(crate) fn shown_key(key: &str) -> &str {
    if is_id(key) { "*" } else { key.trim_matches('"') }
}

/// The innermost key of a path.
pub(crate) fn last_key(path: &str) -> &str {
    path.rsplit('.').next().unwrap_or_default()
}

fn closing(bracket: char) -> Option<char> {
    [('(', ')'), ('[', ']'), ('{', '}')].into_iter().find(|(open, _)| *open == bracket).map(|(_, close)| close)
}

/// A quoted string is one word, and a key keeps its colon.
fn read_word(first: char, text: &mut Peekable<Chars<'_>>) -> String {
    let is_punctuation = |letter: &char| {
        matches!(letter, '"' | '\'' | ',' | ';' | '&' | '?' | '<' | '>' | '(' | ')' | '[' | ']' | '{' | '}')
    };
    let mut word = first.to_string();
    if first == '"' {
        while let Some(letter) = text.next() {
            word.push(letter);
            match letter {
                '\\' => word.extend(text.next()),
                '"' => break,
                _ => {}
            }
        }
        word.extend(text.next_if_eq(&':'));
    } else if !is_punctuation(&first) {
        word.extend(std::iter::from_fn(|| text.next_if(|letter| !letter.is_whitespace() && !is_punctuation(letter))));
    }
    word
}

fn row(mut parts: Vec<(bool, Value)>) -> Value {
    match &mut parts[..] {
        [] => {}
        [_] => return parts.remove(0).1,
        [(is_spaced, _), ..] => *is_spaced = false,
    }
    Value::Row(parts)
}

fn item(mut parts: Vec<(bool, Value)>) -> Value {
    match &parts[..] {
        [(_, Value::Word(word)), _, ..] if let Some(key) = word.strip_suffix(':') => {
            Value::Field(key.to_owned(), Box::new(row(parts.split_off(1))))
        }
        _ => row(parts),
    }
}

/// Reads up to the bracket that `closes` the group, or to the end of the text.
fn read_items(text: &mut Peekable<Chars<'_>>, closes: Option<char>, depth: usize) -> Vec<Value> {
    let (mut items, mut parts, mut is_spaced) = (Vec::new(), Vec::new(), false);
    while let Some(letter) = text.next().filter(|letter| Some(*letter) != closes) {
        match (letter, closing(letter)) {
            _ if letter.is_whitespace() => {}
            (',', _) if closes.is_some() => items.push(item(std::mem::take(&mut parts))),
            (_, close @ Some(_)) if depth < DEPTH_MAX => {
                parts.push((is_spaced, Value::Group(letter, read_items(text, close, depth + 1))));
            }
            _ => parts.push((is_spaced, Value::Word(read_word(letter, text)))),
        }
        is_spaced = letter.is_whitespace();
    }
    items.extend((!parts.is_empty()).then(|| item(parts)));
    items
}

impl Default for Value {
    fn default() -> Self {
        Self::Row(Vec::new())
    }
}

impl Value {
    pub(crate) fn of_text(text: &str) -> Self {
        read_items(&mut text.chars().peekable(), None, 0).pop().unwrap_or_default()
    }

    pub(crate) fn of_json(json: &Json) -> Self {
        match json {
            Json::Array(items) => Self::Group('[', items.iter().map(Self::of_json).collect()),
            Json::Object(fields) => Self::map(fields.iter().map(|(key, value)| (key, Self::of_json(value)))),
            Json::Null | Json::Bool(_) | Json::Number(_) | Json::String(_) => Self::Word(json.to_string()),
        }
    }

    pub(crate) fn map(fields: impl IntoIterator<Item = (impl Into<String>, Self)>) -> Self {
        Self::Group('{', fields.into_iter().map(|(key, value)| Self::Field(key.into(), Box::new(value))).collect())
    }

    pub(crate) fn items(&self) -> &[Self] {
        if let Self::Group(_, items) = self { items } else { &[] }
    }

    pub(crate) fn field(&self, name: &str) -> Option<&Self> {
        self.items().iter().find_map(|item| match item {
            Self::Field(key, value) if key == name => Some(&**value),
            _ => None,
        })
    }

    /// This value with its maps sorted, and with the words and keys that `replace` gives.
    pub(crate) fn rewrite(&self, lists: Lists, replace: &mut dyn FnMut(Place<'_>, &str) -> Option<String>) -> Self {
        self.rewrite_at(Place { path: "", is_in_set: false }, lists, replace)
    }

    fn rewrite_at(
        &self,
        place @ Place { path, is_in_set }: Place<'_>,
        lists: Lists,
        replace: &mut dyn FnMut(Place<'_>, &str) -> Option<String>,
    ) -> Self {
        match self {
            Self::Word(word) => Self::Word(replace(place, word).unwrap_or_else(|| word.clone())),
            Self::Field(key, value) => {
                let new = replace(Place { path: &format!("{path}{KEYS}"), is_in_set: true }, key);
                let path = &format!("{path}.{}", if new.is_some() { "*" } else { shown_key(key) });
                let value = value.rewrite_at(Place { path, is_in_set: is_in_set || new.is_some() }, lists, replace);
                Self::Field(new.unwrap_or_else(|| key.clone()), Box::new(value))
            }
            Self::Row(parts) => {
                let mut words = 0;
                let part = |(is_spaced, part): &(bool, Self)| {
                    let is_word = matches!(part, Self::Word(_));
                    words += usize::from(is_word);
                    let path = if is_word && words > 1 { &format!("{path} word {words}") } else { path };
                    (*is_spaced, part.rewrite_at(Place { path, is_in_set }, lists, replace))
                };
                Self::Row(parts.iter().map(part).collect())
            }
            Self::Group(bracket, items) => {
                let is_sorted = *bracket == '{' || *bracket == '[' && lists == Lists::Sorted;
                let item = |(index, item): (usize, &Self)| {
                    let place = match (bracket, item) {
                        ('(', _) => Place { path: &format!("{path}.{index}"), is_in_set },
                        ('{', Self::Field(..)) => place,
                        _ => Place { path: &format!("{path}[]"), is_in_set: is_in_set || is_sorted },
                    };
                    item.rewrite_at(place, lists, replace)
                };
                let mut items: Vec<Self> = items.iter().enumerate().map(item).collect();
                if is_sorted {
                    items.sort();
                }
                Self::Group(*bracket, items)
            }
        }
    }
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Word(word) => f.write_str(word),
            Self::Row(parts) => {
                parts.iter().try_for_each(|(is_spaced, part)| write!(f, "{}{part}", if *is_spaced { " " } else { "" }))
            }
            Self::Field(key, value) => write!(f, "{key}: {value}"),
            Self::Group(bracket, items) => {
                let items: Vec<String> = items.iter().map(ToString::to_string).collect();
                write!(f, "{bracket}{}{}", items.join(", "), closing(*bracket).unwrap_or_default())
            }
        }
    }
}
