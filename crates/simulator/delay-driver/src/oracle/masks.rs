//! Learns which parts of the results differ between two runs of one serial order, and leaves those parts out of comparisons.
//!
//! A masked value becomes `*`. A masked id becomes its number by first appearance, so it still shows whether two calls have got the
//! same id. In a list without an order no id appears first, so there an id only shows how often it occurs, and whether the list
//! of an earlier write had it too.

use super::numbers::Leeway;
use crate::execution::outcome::{
    observed::{Observations, Observed},
    values::{ID_LENGTH_MIN, KEYS, Lists, Value, is_id},
};
use std::collections::{BTreeMap, BTreeSet};

const MASKED: &str = "*";

/// What differs between the serial results of one call.
#[derive(Clone, Default, PartialEq, Debug)]
struct Mask {
    /// The paths of its masked values, each with whether those are ids.
    paths: BTreeMap<String, bool>,
    /// True if the lists in the results have come in different orders.
    is_unordered: bool,
    /// The message of this assertion differs in its very form.
    is_whole: bool,
}

/// The ids in the results of the earlier calls, by their scopes.
#[derive(Default)]
struct Ids {
    /// Those outside unordered lists, in the order of their first appearance.
    numbered: BTreeMap<String, Vec<String>>,
    /// Those in the unordered lists that writing calls have returned.
    listed: BTreeSet<(String, String)>,
}

/// The name, the origin and the head of a result.
type Key = (String, (usize, usize), String);

#[derive(Clone, Default, PartialEq, Debug)]
pub(crate) struct Masks(BTreeMap<Key, Mask>);

fn key(call: &Observed) -> Key {
    (call.name.clone(), call.origin, call.head.clone())
}

/// Whether two values of one field look like random ids. Two times that are written as numbers begin alike.
fn are_ids(first: &str, second: &str) -> bool {
    let is_long_number = |word: &str| word.len() >= ID_LENGTH_MIN && word.parse::<i128>().is_ok();
    // Such as `dur=1.0020000000000002`.
    let is_measurement = |word: &str| {
        let number = word.trim_matches(|it: char| !it.is_ascii_digit());
        number.contains('.') && number.parse::<f64>().is_ok()
    };
    [first, second].iter().any(|word| is_id(word) && !is_measurement(word))
        || is_long_number(first) && is_long_number(second) && first[..4] != second[..4]
}

impl Mask {
    fn masked(&self, path: &str) -> Option<String> {
        self.paths.contains_key(path).then(|| MASKED.to_owned())
    }

    /// By path, all words of the `values` in the order of their text.
    fn words(&self, values: &[&Value]) -> BTreeMap<String, Vec<String>> {
        let mut words = BTreeMap::<_, Vec<String>>::new();
        for value in values {
            value.rewrite(Lists::Ordered, &mut |place, word| {
                words.entry(place.path.to_owned()).or_default().push(word.trim_matches('"').to_owned());
                self.masked(place.path)
            });
        }
        for words in words.values_mut() {
            words.sort();
        }
        words
    }

    fn differs(&self, first: &Value, second: &Value, lists: Lists) -> bool {
        let masked = |value: &Value| value.rewrite(lists, &mut |place, _| self.masked(place.path));
        masked(first) != masked(second)
    }

    fn learn(&mut self, first: &[&Value], second: &[&Value]) {
        let (others, mut has_new_keys) = (self.words(second), false);
        for (path, words) in self.words(first) {
            if let Some(others) = others.get(&path).filter(|others| others.len() == words.len() && **others != words) {
                has_new_keys |= path.ends_with(KEYS) && !self.paths.contains_key(&path);
                *self.paths.entry(path).or_default() |= words.iter().zip(others).any(|(a, b)| are_ids(a, b));
            }
        }
        // The values under random keys have only now got the same paths.
        if has_new_keys {
            return self.learn(first, second);
        }
        let mut pairs = first.iter().zip(second);
        self.is_unordered |=
            pairs.any(|(a, b)| self.differs(a, b, Lists::Ordered) && !self.differs(a, b, Lists::Sorted));
    }
}

impl Masks {
    /// Learns from two runs of one serial order.
    pub(crate) fn learn(&mut self, first: &Observations, second: &Observations) {
        let sent = [first.sent_beside(second, usize::MAX), second.sent_beside(first, usize::MAX)];
        let endings = first.ending.as_ref().zip(second.ending.as_ref()).filter(|(a, b)| a.head == b.head);
        let mut values = BTreeMap::<Key, (Vec<_>, Vec<_>)>::new();
        let pairs = [(&first.calls, &second.calls), (&first.inputs, &second.inputs), (&sent[0], &sent[1])]
            .map(|(first, second)| first.iter().zip(second).take_while(|(a, b)| key(a) == key(b)));
        for (a, b) in pairs.into_iter().flatten().chain(endings) {
            values.entry(key(a)).or_default().extend([(&a.value, &b.value)]);
        }
        for (key, (first, second)) in values.into_iter().filter(|(_, (first, second))| first != second) {
            self.0.entry(key).or_default().learn(&first, &second);
        }
        if let Some((a, b)) = endings
            && let Some(mask) = self.0.get_mut(&key(a))
        {
            mask.is_whole |= mask.differs(&a.value, &b.value, Lists::Sorted);
        }
    }

    /// The results of `calls` without their random parts.
    pub(crate) fn apply<'a>(&self, calls: impl IntoIterator<Item = &'a Observed>) -> Vec<Value> {
        let mut ids = Ids::default();
        calls.into_iter().map(|call| self.masked(call, Lists::Ordered, &|_, _| false, &mut ids)).collect()
    }

    /// The same for a service, whose database gives rows in any order and leaves gaps in its sequences.
    pub(super) fn apply_loosely<'a>(
        &self,
        calls: impl IntoIterator<Item = &'a Observed>,
        leeway: &Leeway,
    ) -> Vec<Value> {
        let mut ids = Ids::default();
        let masked = |call: &Observed| {
            self.masked(call, Lists::Sorted, &|path, word| leeway.is_id(&call.name, path, word), &mut ids)
        };
        calls.into_iter().map(masked).collect()
    }

    /// `is_counted` says by its path whether a word is the number of a sequence.
    fn masked(&self, call: &Observed, lists: Lists, is_counted: &dyn Fn(&str, &str) -> bool, ids: &mut Ids) -> Value {
        let none = Mask::default();
        let mask = self.0.get(&key(call)).unwrap_or(&none);
        if mask.is_whole {
            return Value::Word(MASKED.to_owned());
        }
        let (mut all_words, mut listed) = (None, Vec::new());
        let masked = call.value.rewrite(if mask.is_unordered { Lists::Sorted } else { lists }, &mut |place, word| {
            // Sequences have the same numbers by chance, so each field of each call counts on its own. Random ids count together.
            let scope = match mask.paths.get(place.path) {
                _ if is_counted(place.path, word) => format!("{} {}", call.name, place.path),
                Some(true) => String::new(),
                _ => return mask.masked(place.path),
            };
            let word = word.trim_matches('"');
            if place.is_in_set {
                let words = all_words.get_or_insert_with(|| mask.words(&[&call.value])).get(place.path);
                let times = words
                    .map_or(1, |all| all.partition_point(|it| **it <= *word) - all.partition_point(|it| **it < *word));
                let id = (!call.only_reads).then(|| (scope, word.to_owned()));
                let is_known = id.as_ref().is_some_and(|id| ids.listed.contains(id));
                listed.extend(id);
                let shown = if is_known {
                    "an id of an earlier response"
                } else if times > 1 {
                    "one id"
                } else {
                    MASKED
                };
                return Some(if times > 1 { format!("{shown} {times} times") } else { shown.to_owned() });
            }
            let known = ids.numbered.entry(scope).or_default();
            let index = known.iter().position(|it| it == word).unwrap_or(known.len());
            known.extend((index == known.len()).then(|| word.to_owned()));
            Some(format!("#{}", index + 1))
        });
        ids.listed.extend(listed);
        masked
    }

    /// What is masked of the calls whose names `count`, such as "body.token of POST /login".
    pub(crate) fn describe(&self, count: impl Fn(&str) -> bool) -> Vec<String> {
        let shown = |path: &str| match path.trim_start_matches(['.', ' ']) {
            "" => "the result".to_owned(),
            path if path.starts_with(|it: char| it.is_ascii_digit() || it == '[') => {
                format!("result.{path}").replace(".[", "[")
            }
            path => path.to_owned(),
        };
        let (mut paths, mut unordered) = (BTreeMap::<&str, BTreeSet<String>>::new(), BTreeSet::new());
        for ((name, ..), mask) in self.0.iter().filter(|((name, ..), _)| count(name)) {
            for path in mask.paths.keys().map(String::as_str).chain(mask.is_whole.then_some("the message")) {
                paths.entry(name).or_default().insert(shown(path));
            }
            unordered.extend(mask.is_unordered.then(|| format!("the order of lists in {name}")));
        }
        let values = paths.into_iter().map(|(name, paths)| format!("{} of {name}", Vec::from_iter(paths).join(", ")));
        values.chain(unordered).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_sim::scenario::{Call, Scenario, Source};

    const IDS: [&str; 4] = ["a1b2c3d4e5f6a7b8c", "b1b2c3d4e5f6a7b8c", "c1b2c3d4e5f6a7b8c", "d1b2c3d4e5f6a7b8c"];

    fn calls(results: &[&str]) -> Observations {
        let with_ids =
            |text: &str| (0..4).fold(text.to_owned(), |text, nth| text.replace(&format!("ID{nth}"), IDS[nth]));
        let call = |text: &&str| Call::returned(Source::Function, "f", with_ids(text));
        Observations::of(&Scenario::default(), &results.iter().map(call).collect::<Vec<_>>(), None)
    }

    /// Whether `raced` is equal to the `first` serial run, once the `second` has shown what differs.
    fn is_equal(first: &[&str], second: &[&str], raced: &[&str]) -> bool {
        let mut masks = Masks::default();
        masks.learn(&calls(first), &calls(second));
        masks.apply(&calls(first).calls) == masks.apply(&calls(raced).calls)
    }

    #[test]
    fn only_the_field_that_differs_is_masked() {
        let (first, second) = (["Ok(Sale { at: 12, left: 3 })"], ["Ok(Sale { at: 57, left: 3 })"]);
        assert!(is_equal(&first, &second, &["Ok(Sale { at: 9, left: 3 })"]));
        assert!(!is_equal(&first, &second, &["Ok(Sale { at: 12, left: 2 })"]));
        assert!(!is_equal(&first, &second, &["Err(Sale { at: 12, left: 3 })"]));
        let mut masks = Masks::default();
        masks.learn(&calls(&first), &calls(&second));
        assert_eq!(masks.describe(|_| true), ["result.0.at of f"]);
    }

    #[test]
    fn masked_ids_still_show_whether_they_are_equal() {
        let (first, second) = (["\"ID0\"", "\"ID0\""], ["\"ID1\"", "\"ID1\""]);
        assert!(is_equal(&first, &second, &["\"ID2\"", "\"ID2\""]));
        assert!(!is_equal(&first, &second, &["\"ID2\"", "\"ID3\""]));
    }

    #[test]
    fn an_id_may_be_a_number_or_lack_digits_but_a_time_is_no_id() {
        let (first, second) = (["8123456789012345678"; 2], ["5123456789012345678"; 2]);
        assert!(!is_equal(&first, &second, &["7123456789012345678", "12345"]));
        assert!(is_equal(&["ID0"; 2], &["ID1"; 2], &["abcdefabcdefabcdef"; 2]));
        assert!(is_equal(&["dur=0.5"; 2], &["dur=1.0020000000000002"; 2], &["dur=0.5", "dur=0.6"]));
        let (first, second) = (["1798761600000000000"; 2], ["1798763461000000000"; 2]);
        assert!(is_equal(&first, &second, &["1798761600000000001", "1798761600000000002"]));
    }

    #[test]
    fn a_map_has_no_order_and_may_have_random_keys() {
        let (first, second) = (["{ID0: 1, ID1: 2}"], ["{ID3: 2, ID2: 1}"]);
        assert!(is_equal(&first, &second, &["{ID1: 2, ID3: 1}"]));
        assert!(!is_equal(&first, &second, &["{ID1: 1, ID3: 1}"]));
    }

    #[test]
    fn a_list_keeps_its_order_unless_that_differs_between_serial_runs() {
        assert!(!is_equal(&["[1, 2, 3]"], &["[1, 2, 3]"], &["[2, 1, 3]"]));
        assert!(is_equal(&["[1, 2, 3]"], &["[3, 2, 1]"], &["[2, 1, 3]"]));
        assert!(!is_equal(&["[1, 2, 3]"], &["[3, 2, 1]"], &["[1, 1, 3]"]));
    }

    #[test]
    fn any_text_can_be_read() {
        let deep = "[".repeat(100_000);
        for text in ["", "a) {b, [c} \"d", "é: \"\\", ",,", &deep] {
            assert!(is_equal(&[text], &[text], &[text]));
            assert!(!is_equal(&[text], &[text], &[&format!("x{text}")]));
        }
    }
}
