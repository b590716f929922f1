//! Reads the text of a result as nested groups of words, so that one field can be masked and a map can be sorted.
//!
//! The same rules fit Rust's `Debug`, JSON and HTTP headers. Any other text is a row of words.

use std::{iter::Peekable, str::Chars};

/// Brackets beyond this depth are words.
const DEPTH_MAX: usize = 64;

/// A shorter word may be equal in two places by chance.
pub(super) const ID_LENGTH_MIN: usize = 16;

enum Part {
    Word(String),
    /// The opening bracket, and the items between the commas.
    Group(char, Vec<Item>),
}

/// Parts in a row, each with whether a space comes before it.
#[derive(Default)]
struct Item(Vec<(bool, Part)>);

/// Where a word is.
pub(super) struct Place<'a> {
    /// The keys that lead there, and positions where there is no key. All items of a list have the same path.
    pub(super) path: &'a str,
    /// The order of the groups around it is ignored.
    pub(super) is_in_set: bool,
}

/// Whether `word` looks like a random id or token, and not like a time or a name.
pub(crate) fn is_id(word: &str) -> bool {
    let has = |class: fn(&u8) -> bool| word.as_bytes().iter().any(class);
    word.len() >= ID_LENGTH_MIN && has(u8::is_ascii_digit) && has(u8::is_ascii_alphabetic) && !word.contains([':', ' '])
}

fn closing(bracket: char) -> Option<char> {
    [('(', ')'), ('[', ']'), ('{', '}')].into_iter().find(|(open, _)| *open == bracket).map(|(_, close)| close)
}

/// A quoted string is one word, and a key keeps its colon.
fn read_word(first: char, text: &mut Peekable<Chars<'_>>) -> String {
    let is_punctuation = |letter: &char| "\"',;&?<>()[]{}".contains(*letter);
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

/// Reads up to the bracket that `closes` the group, or to the end of the text.
fn read_items(text: &mut Peekable<Chars<'_>>, closes: Option<char>, depth: usize) -> Vec<Item> {
    let (mut items, mut item, mut is_spaced) = (Vec::new(), Item::default(), false);
    while let Some(letter) = text.next().filter(|letter| Some(*letter) != closes) {
        match (letter, closing(letter)) {
            _ if letter.is_whitespace() => {}
            (',', _) if closes.is_some() => items.push(std::mem::take(&mut item)),
            (_, close @ Some(_)) if depth < DEPTH_MAX => {
                item.0.push((is_spaced, Part::Group(letter, read_items(text, close, depth + 1))));
            }
            _ => item.0.push((is_spaced, Part::Word(read_word(letter, text)))),
        }
        is_spaced = letter.is_whitespace();
    }
    items.extend((!item.0.is_empty()).then_some(item));
    items
}

struct Printer<'a> {
    sorts_lists: bool,
    replace: &'a mut dyn FnMut(Place<'_>, &str) -> Option<String>,
}

impl Printer<'_> {
    fn word(&mut self, path: &str, is_in_set: bool, word: &str) -> String {
        (self.replace)(Place { path, is_in_set }, word).unwrap_or_else(|| word.to_owned())
    }

    fn item(&mut self, Item(parts): &Item, path: &str, is_in_set: bool) -> String {
        let (mut text, mut path, mut parts) = (String::new(), path.to_owned(), &parts[..]);
        if let [(_, Part::Word(word)), value @ ..] = parts
            && let Some(key) = word.strip_suffix(':').filter(|_| !value.is_empty())
        {
            path = format!("{path}.{}", if is_id(key) { "*" } else { key.trim_matches('"') });
            text = if is_id(key) { self.word(&format!("{path} key"), true, key) } else { key.to_owned() } + ":";
            parts = value;
        }
        let mut words = 0;
        for (is_spaced, part) in parts {
            let shown = match part {
                Part::Word(word) if words == 0 => self.word(&path, is_in_set, word),
                Part::Word(word) => self.word(&format!("{path} word {}", words + 1), is_in_set, word),
                Part::Group(bracket, items) => self.group(*bracket, items, &path, is_in_set),
            };
            words += usize::from(matches!(part, Part::Word(_)));
            text.extend([if *is_spaced && !text.is_empty() { " " } else { "" }, &shown]);
        }
        text
    }

    fn group(&mut self, bracket: char, items: &[Item], path: &str, is_in_set: bool) -> String {
        let is_sorted = bracket == '{' || bracket == '[' && self.sorts_lists;
        let show = |(index, item): (usize, &Item)| {
            let has_key = matches!(item.0.first(), Some((_, Part::Word(word))) if word.ends_with(':') && !is_id(word.trim_end_matches(':')));
            let path = match bracket {
                '(' => format!("{path}.{index}"),
                '{' if has_key => path.to_owned(),
                _ => format!("{path}[]"),
            };
            self.item(item, &path, is_in_set || is_sorted && !has_key)
        };
        let mut shown: Vec<String> = items.iter().enumerate().map(show).collect();
        if is_sorted {
            shown.sort();
        }
        format!("{bracket}{}{}", shown.join(", "), closing(bracket).unwrap_or_default())
    }
}

/// Prints each line of a `result` again, with the items in braces sorted and with the words that `replace` gives.
pub(super) fn rewrite(
    result: &str,
    sorts_lists: bool,
    mut replace: impl FnMut(Place<'_>, &str) -> Option<String>,
) -> String {
    let mut printer = Printer { sorts_lists, replace: &mut replace };
    let line = |line: &str| {
        let item = read_items(&mut line.chars().peekable(), None, 0).pop().unwrap_or_default();
        printer.item(&item, "", false)
    };
    result.lines().map(line).collect::<Vec<_>>().join("\n")
}
