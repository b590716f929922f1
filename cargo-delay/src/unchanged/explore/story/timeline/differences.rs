//! Shortens a long payload to the fields in which it differs from the other payloads of its kind.
//!
//! A text with brackets, such as JSON or the output of `Debug`, is a tree of fields between commas. Any other text is a list of words.

use super::payload::Payload;
use std::{
    collections::HashMap,
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher, Hash},
};

const OPENING: [char; 3] = ['{', '[', '('];
const CLOSING: [char; 3] = ['}', ']', ')'];

/// Stands for one or more fields that are left out.
const GAP: &str = "..";

/// The fields of a set of payloads.
#[derive(Default)]
pub(super) struct Fields {
    /// How often each path occurs, and each field.
    occurrences: HashMap<u64, usize>,
}

/// A field as two hashes. The first covers the kind of payload and the field's path, and the second also covers the value.
type Field = [u64; 2];

fn hash(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}

/// Two texts are of one kind if they begin with the same word, or with the same two words if they are trees.
/// Two binary payloads are of one kind if they have equally many words.
fn kind(Payload { text, is_binary, .. }: &Payload) -> u64 {
    if *is_binary {
        return hash(text.split(' ').count());
    }
    let words = text.split(|it: char| !it.is_ascii_alphabetic()).filter(|word| !word.is_empty());
    hash(words.take(if is_tree(text) { 2 } else { 1 }).collect::<Vec<_>>())
}

fn is_tree(text: &str) -> bool {
    text.contains(OPENING) && text.contains(',')
}

/// Reads fields from `rest`, up to the bracket that closes them. Returns the fields that `keeps` accepts, if there are any.
fn prune(rest: &mut &str, separator: char, path: u64, keeps: &mut impl FnMut(Field) -> bool) -> Option<String> {
    let mut kept = Vec::new();
    for index in 0.. {
        let end = rest.find(|it| it == separator || OPENING.contains(&it) || CLOSING.contains(&it));
        let (label, tail) = rest.split_at(end.unwrap_or(rest.len()));
        let name = label.split_once(':').map(|(name, _)| name);
        let is_element = name.is_none() && !tail.starts_with(OPENING) && !label.is_empty();
        let path = hash((path, name, (separator == ' ' || is_element).then_some(index)));
        *rest = tail;
        kept.push(if let Some(inside) = tail.strip_prefix(OPENING) {
            *rest = inside;
            // A group also counts for its path, so that an empty list differs from a list of groups.
            let group = hash((path, label, OPENING));
            keeps([path, group]);
            let inside = prune(rest, separator, group, keeps);
            let (closing, after) = rest.split_at(usize::from(!rest.is_empty()));
            *rest = after;
            inside.map(|inside| format!("{label}{}{inside}{closing}", &tail[..1]))
        } else {
            // The first word of a list says what the list is.
            (keeps([path, hash((path, label))]) || separator == ' ' && index == 0).then(|| label.to_owned())
        });
        if rest.is_empty() || rest.starts_with(CLOSING) {
            break;
        }
        *rest = rest.strip_prefix(separator).unwrap_or(rest);
    }
    kept.dedup_by(|a, b| a.is_none() && b.is_none());
    let fields: Vec<_> = kept.iter().map(|field| field.as_deref().unwrap_or(GAP)).collect();
    kept.iter().any(Option::is_some).then(|| fields.join(&separator.to_string()))
}

fn prune_payload(payload: &Payload, keeps: &mut impl FnMut(Field) -> bool) -> Option<String> {
    let mut text = payload.text.as_str();
    let separator = if is_tree(text) { ',' } else { ' ' };
    prune(&mut text, separator, kind(payload), keeps).map(|kept| kept + text)
}

impl Fields {
    pub(super) fn add(&mut self, payload: &Payload) {
        prune_payload(payload, &mut |field| {
            for hash in field {
                *self.occurrences.entry(hash).or_default() += 1;
            }
            false
        });
    }

    /// Shows a `payload` in about so many `columns`. A long one first loses the fields that the others of its kind have too.
    pub(super) fn preview(&self, payload: &Payload, columns: usize) -> String {
        let is_long = |text: &str| text.chars().count() > columns / 2;
        let mut text = if is_long(&payload.text) { self.differing(payload) } else { payload.text.clone() };
        if is_long(&payload.text) && text.starts_with(['{', '[']) {
            text.retain(|it| it != '"');
        }
        let [open, close] = if payload.is_binary { ['<', '>'] } else { ['`'; 2] };
        if payload.is_whole && text.chars().count() <= columns {
            return format!("{open}{text}{close}");
        }
        format!("{open}{}..{close} ({} bytes)", text.chars().take(columns).collect::<String>(), payload.length)
    }

    /// Leaves out the fields that occur repeatedly, and always with the same value. A payload that has only such fields stays whole.
    fn differing(&self, payload: &Payload) -> String {
        let mut differs = false;
        let pruned = prune_payload(payload, &mut |field| {
            let [of_path, of_value] = field.map(|hash| self.occurrences.get(&hash).copied().unwrap_or(0));
            let is_different = of_value < of_path.max(2);
            differs |= is_different;
            is_different
        });
        pruned.filter(|_| differs).unwrap_or_else(|| payload.text.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn shortened<const N: usize>(texts: [&str; N]) -> [String; N] {
        let mut fields = Fields::default();
        let payloads = texts.map(|text| Payload::new(text.as_bytes(), text.len()));
        for payload in &payloads {
            fields.add(payload);
        }
        payloads.map(|payload| fields.differing(&payload))
    }

    #[test]
    fn only_the_fields_that_differ_are_left_with_their_names() {
        let texts = [
            "{Append:{vote:{term:1,node:1},after:{term:1,index:3},entries:[]}}",
            "{Append:{vote:{term:1,node:1},after:{term:1,index:4},entries:[{put:[0,7]}]}}",
            "{Vote:{term:2}}",
        ];
        let append = "{Append:{..,after:{..,index:4},entries:[{put:[0,7]}]}}";
        assert_eq!(shortened(texts), ["{Append:{..,after:{..,index:3},entries:[]}}", append, texts[2]]);
    }

    #[test]
    fn words_are_compared_by_their_position() {
        assert_eq!(shortened(["SET a b 1 c", "SET a b 2 c"]), ["SET .. 1 ..", "SET .. 2 .."]);
        assert_eq!(shortened(["SET a", "SET a"]), ["SET a", "SET a"]);
    }

    #[test]
    fn brackets_need_not_match() {
        assert_eq!(shortened(["a{b:1,c:[2", "a{b:1,c:[3"]), ["a{..,c:[2", "a{..,c:[3"]);
        assert_eq!(shortened(["a(1)) é", "a(2)) é"]), ["a(1)) é", "a(2)) é"]);
    }
}
