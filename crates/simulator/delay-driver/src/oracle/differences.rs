//! Finds the fields in which two values differ.
//!
//! Invariant: a difference holds no word that both values have at that position, and no content of a field or an item that only one
//! value has. Reports reach CI logs, and a response may hold a key.

use crate::execution::outcome::values::{Lists, Value, last_key, shown_key};
use delay_formats::numbers::count;

/// Says whether a word of the race stands for another word of the serial run, in a field with some key.
pub(super) type IsRenamed<'a> = &'a dyn Fn(&str, &str, &str) -> bool;

/// With more unequal items than this, two lists are compared in their sorted order.
const MATCHED_ITEMS_MAX: usize = 32;

pub(super) struct Difference {
    pub(super) path: String,
    pub(super) sides: [String; 2],
}

impl Difference {
    /// The path within a body, or the name of a header. It is `None` if the whole value differs.
    pub(super) fn field(&self) -> Option<&str> {
        let path = self.path.strip_prefix(".body").unwrap_or(&self.path);
        Some(path.trim_start_matches(['.', '[', ']'])).filter(|path| !path.is_empty())
    }
}

fn outline(value: &Value) -> String {
    match value {
        Value::Word(word) => word.clone(),
        Value::Row(parts) => parts.first().map_or_else(String::new, |(_, first)| outline(first) + " .."),
        Value::Field(key, _) => format!("{}: ..", shown_key(key)),
        Value::Group(_, items) => count(items.len() as u64, "item"),
    }
}

/// The items that only one of two sorted lists has.
pub(super) fn unshared<'a>(mut first: &'a [Value], mut second: &'a [Value]) -> [Vec<&'a Value>; 2] {
    let [mut left, mut right] = [Vec::new(), Vec::new()];
    while let ([a, ..], [b, ..]) = (first, second) {
        left.extend((a < b).then_some(a));
        right.extend((b < a).then_some(b));
        (first, second) = (&first[usize::from(a <= b)..], &second[usize::from(b <= a)..]);
    }
    left.extend(first);
    right.extend(second);
    [left, right]
}

/// Pairs each item with the one that is most like it.
fn of_items(path: &str, first: &[Value], second: &[Value], is_renamed: IsRenamed<'_>) -> Vec<Difference> {
    let [first, mut second] = unshared(first, second);
    let (choices, mut found) = (if first.len() > MATCHED_ITEMS_MAX { 1 } else { first.len() }, Vec::new());
    for item in first {
        let (path, namesake) = match item {
            Value::Field(key, _) => (path, second.iter().position(|it| matches!(it, Value::Field(it, _) if it == key))),
            _ => (&*format!("{path}[]"), None),
        };
        let others = namesake.map_or(0..choices.min(second.len()), |at| at..at + 1);
        let compared = others.map(|at| (at, differences(path, item, second[at], is_renamed)));
        if let Some((at, more)) = compared.min_by_key(|(_, more)| more.len()) {
            second.remove(at);
            found.extend(more);
        }
    }
    found
}

/// The differences of two values at `path`, whose lists and maps are sorted.
pub(super) fn differences(path: &str, first: &Value, second: &Value, is_renamed: IsRenamed<'_>) -> Vec<Difference> {
    let whole = |sides| vec![Difference { path: path.to_owned(), sides }];
    let found = match (first, second) {
        _ if first == second => return Vec::new(),
        (Value::Word(a), Value::Word(b)) if is_renamed(last_key(path), a, b) => return Vec::new(),
        // A string may hold a whole body, as in an assertion on the text of a response.
        (Value::Word(a), Value::Word(b))
            if let [Ok(a), Ok(b)] = [a, b].map(|it| serde_json::from_str::<String>(it)) =>
        {
            let [a, b] = [a, b].map(|it| Value::of_text(&it).rewrite(Lists::Sorted, &mut |_, _| None));
            let found = differences(path, &a, &b, &|_, _, _| false);
            return if found.is_empty() {
                whole(["a text", "another order or spacing"].map(str::to_owned))
            } else {
                found
            };
        }
        (Value::Field(key, a), Value::Field(other, b)) if key == other => {
            Some(differences(&format!("{path}.{}", shown_key(key)), a, b, is_renamed))
        }
        (Value::Row(a), Value::Row(b)) if a.len() == b.len() => {
            Some(a.iter().zip(b).flat_map(|(a, b)| differences(path, &a.1, &b.1, is_renamed)).collect())
        }
        (Value::Row(a), Value::Row(b)) => {
            let shared = a.iter().zip(b).take_while(|(a, b)| a.1 == b.1).count();
            Some(whole([(a, b), (b, a)].map(|(ours, theirs)| {
                let next = ours.get(shared).filter(|(_, next)| theirs.iter().all(|(_, it)| it != next));
                next.map_or_else(|| count(ours.len() as u64, "word"), |(_, next)| outline(next) + " ..")
            })))
        }
        (Value::Group('(', a), Value::Group('(', b)) if a.len() == b.len() => {
            Some(a.iter().zip(b).flat_map(|(a, b)| differences(path, a, b, is_renamed)).collect())
        }
        (Value::Group(ours, a), Value::Group(theirs, b)) if ours == theirs && a.len() == b.len() => {
            Some(of_items(path, a, b, is_renamed))
        }
        (Value::Group('{', a), Value::Group('{', b)) => Some(whole([(a, second), (b, first)].map(|(ours, theirs)| {
            let extra = ours.iter().find(|it| matches!(it, Value::Field(key, _) if theirs.field(key).is_none()));
            extra.map_or_else(|| count(ours.len() as u64, "field"), outline)
        }))),
        _ => None,
    };
    found.unwrap_or_else(|| whole([first, second].map(outline)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_differs_is_shown() {
        for (first, second, expected) in [
            ("{key: SEKRET, n: 1}", "{key: SEKRET, n: 2}", ".n 1|2"),
            ("[{key: SEKRET}]", "[{key: SEKRET}, {key: SEKRET}]", " 1 item|2 items"),
            ("[{a: 1, key: SEKRET}, {a: 2, key: b}]", "[{a: 3, key: SEKRET}, {a: 2, key: b}]", "[].a 1|3"),
            ("{key: SEKRET, n: 1}", "{n: 1}", " key: ..|1 field"),
            ("SEKRET has 1 vote", "SEKRET has 2 vote", " 1|2"),
            ("for SEKRET", "for all but SEKRET", " 2 words|all .."),
            (r#""{\"key\":\"SEKRET\",\"n\":1}""#, r#""{\"key\":\"SEKRET\",\"n\":2}""#, ".n 1|2"),
            ("{SEKRET0123456789a: 1}", "{SEKRET0123456789a: 2}", ".* 1|2"),
            ("Some(SEKRET)", "None", " Some ..|None"),
        ] {
            let [a, b] = [first, second].map(|it| Value::of_text(it).rewrite(Lists::Sorted, &mut |_, _| None));
            let found = differences("", &a, &b, &|_, _, _| false);
            assert_eq!(
                found.iter().map(|it| format!("{} {}", it.path, it.sides.join("|"))).collect::<Vec<_>>(),
                [expected]
            );
        }
    }
}
