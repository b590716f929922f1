//! Splits HTTP messages into words, and finds the words that differ between two executions of one test.
//!
//! A message of the default schedule has the ids, tokens and times of that execution. A [`Substitution`] replaces them, so that the
//! message fits another execution.

use crate::http::Message;
use std::{collections::BTreeMap, ops::Range};

/// The beginnings of the names of headers that hold no value of the application.
const PLAIN_HEADERS: [&str; 6] = ["accept", "connection", "content-", "date", "transfer-encoding", "user-agent"];

/// A time, an address or a signed token is one word.
fn ranges(text: &[u8]) -> Vec<Range<usize>> {
    let is_letter = |at: usize| text.get(at).is_some_and(|it| it.is_ascii_alphanumeric() || b"-_".contains(it));
    let joins = |at: usize| at > 0 && b".:+".contains(&text[at]) && is_letter(at - 1) && is_letter(at + 1);
    let mut ranges = Vec::<Range<usize>>::new();
    for at in (0..text.len()).filter(|at| is_letter(*at) || joins(*at)) {
        match ranges.last_mut() {
            Some(last) if last.end == at => last.end += 1,
            _ => ranges.push(at..at + 1),
        }
    }
    ranges
}

fn word(text: &[u8], range: Range<usize>) -> &str {
    str::from_utf8(&text[range]).unwrap_or_default()
}

fn has_values(header: &str) -> bool {
    PLAIN_HEADERS.iter().all(|start| !header.starts_with(start))
}

fn target(message: &Message) -> Option<&str> {
    (!message.first_line.starts_with("HTTP/")).then(|| message.target())
}

/// The target, the headers and the body, each with a name. A binary body has no words.
fn parts(message: &Message) -> impl Iterator<Item = (&str, &[u8])> {
    let headers = message.headers.iter().filter(|(name, _)| has_values(name)).map(|(name, value)| (&**name, &**value));
    let body = str::from_utf8(&message.body).ok().map(|text| (":body", text.as_bytes()));
    target(message).map(|it| (":target", it.as_bytes())).into_iter().chain(headers).chain(body)
}

/// The words of a `message` but for the keys of JSON. Each comes after its *context*: the word before it, or the name of its part.
pub fn values(message: &Message) -> Vec<(String, String)> {
    let mut values = Vec::new();
    for (mut context, text) in parts(message) {
        for range in ranges(text) {
            let (is_key, word) = (text[range.end..].starts_with(b"\":"), word(text, range));
            values.extend((!is_key).then(|| (context.to_owned(), word.to_owned())));
            context = word;
        }
    }
    values
}

/// The replacements of some words.
#[derive(Default, Debug)]
pub struct Substitution(pub BTreeMap<String, String>);

impl Substitution {
    /// Learns from two forms of one message. A word that has not always changed in the same way stays as it is.
    pub fn learn(&mut self, usual: &Message, present: &Message) {
        let mut others: Vec<_> = parts(present).collect();
        for (name, text) in parts(usual) {
            let Some((_, other)) = others.extract_if(.., |it| it.0 == name).next() else { continue };
            let [old, new] =
                [text, other].map(|text| ranges(text).into_iter().map(|it| word(text, it)).collect::<Vec<_>>());
            for (from, to) in old.iter().zip(&new).filter(|_| old.len() == new.len()) {
                // The entries of a map may come in another order.
                let to = if from == to || new.contains(from) { from } else { to };
                let known = self.0.entry((*from).to_owned()).or_insert_with(|| (*to).to_owned());
                if known != to {
                    (*from).clone_into(known);
                }
            }
        }
    }

    fn replace(&self, text: &[u8]) -> Vec<u8> {
        let (mut replaced, mut copied) = (Vec::new(), 0);
        for range in ranges(text) {
            if let Some(new) = self.0.get(word(text, range.clone())) {
                replaced.extend(text[copied..range.start].iter().chain(new.as_bytes()));
                copied = range.end;
            }
        }
        [&replaced, &text[copied..]].concat()
    }

    /// The bytes of `message` with the replacements.
    pub fn apply(&self, mut message: Message) -> Vec<u8> {
        if let Some(old) = target(&message) {
            message.first_line =
                message.first_line.replacen(old, &String::from_utf8_lossy(&self.replace(old.as_bytes())), 1);
        }
        for (_, value) in message.headers.iter_mut().filter(|(name, _)| has_values(name)) {
            *value = self.replace(value);
        }
        if str::from_utf8(&message.body).is_ok() {
            message.body = self.replace(&message.body);
        }
        message.to_bytes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn post(id: &str, body: &str) -> Message {
        let head = format!("POST /carts/{id} HTTP/1.1\r\ntoken: t.{id}\r\n\r\n");
        Message::request(head.as_bytes()).unwrap().followed_by(body.as_bytes())
    }

    #[test]
    fn only_words_that_have_always_changed_in_one_way_are_replaced() {
        let mut substitution = Substitution::default();
        substitution.learn(&post("a1", "10:25 7 7 red blue"), &post("b22", "10:31 8 9 blue red"));
        assert_eq!(
            substitution.apply(post("a1", "[a1,a11,10:25,25,7,red]")),
            post("b22", "[b22,a11,10:31,25,7,red]").to_bytes()
        );
    }
}
