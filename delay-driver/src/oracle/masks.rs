//! Learns which parts of the results differ between two runs of one serial order, and leaves those parts out of comparisons.
//!
//! A masked value becomes `*`. A masked id becomes its number by first appearance, so it still shows whether two calls have got the
//! same id. A database gives rows in any order and leaves gaps in its sequences. So in a race of requests, the order of lists is
//! always ignored, and the number in an `id` or a `Location` is always treated as an id.

use super::values::{ID_LENGTH_MIN, Place, is_id, rewrite};
use delay_sim::scenario::Call;
use std::collections::{BTreeMap, BTreeSet};

const MASKED: &str = "*";

#[derive(Clone, Default, PartialEq, Debug)]
pub(crate) struct Masks {
    /// By the name of a call, the paths of its masked values, each with whether those are ids.
    paths: BTreeMap<String, BTreeMap<String, bool>>,
    /// The names of the calls whose lists have come in different orders.
    unordered: BTreeSet<String>,
}

fn is_sequence_number(path: &str, word: &str) -> bool {
    let number = word.trim_matches('"').rsplit('/').next().unwrap_or_default();
    (path.rsplit('.').next() == Some("id") || path == ".location") && number.parse::<u64>().is_ok()
}

/// Whether two values of one field look like random ids. Two times that are written as numbers begin alike.
fn are_ids(first: &str, second: &str) -> bool {
    let is_long_number = |word: &str| word.len() >= ID_LENGTH_MIN && word.parse::<i128>().is_ok();
    is_id(first) || is_id(second) || is_long_number(first) && is_long_number(second) && first[..4] != second[..4]
}

/// By the name of a call and a path, all words there in the order of their text.
fn words<'a>(calls: impl Iterator<Item = &'a Call>) -> BTreeMap<(&'a str, String), Vec<String>> {
    let mut words = BTreeMap::<_, Vec<String>>::new();
    for call in calls {
        rewrite(&call.result.0, false, |place, word| {
            words.entry((call.name.0.as_str(), place.path.to_owned())).or_default().push(word.to_owned());
            None
        });
    }
    for words in words.values_mut() {
        words.sort();
    }
    words
}

impl Masks {
    /// Learns from the calls of two runs of one serial order.
    pub(crate) fn learn(&mut self, first: &[Call], second: &[Call], is_http: bool) {
        let pairs = || first.iter().zip(second).take_while(|(a, b)| (&a.name, a.status) == (&b.name, b.status));
        let others = words(pairs().map(|pair| pair.1));
        for (place, words) in words(pairs().map(|pair| pair.0)) {
            if let Some(others) = others.get(&place).filter(|others| **others != words) {
                let has_ids = words.iter().zip(others).any(|(a, b)| are_ids(a.trim_matches('"'), b.trim_matches('"')));
                *self.paths.entry(place.0.to_owned()).or_default().entry(place.1).or_default() |= has_ids;
            }
        }
        for (a, b) in pairs().filter(|_| !is_http) {
            let differs = |sorts| self.masked(a, sorts, |_, _| None) != self.masked(b, sorts, |_, _| None);
            if differs(false) && !differs(true) {
                self.unordered.insert(a.name.0.clone());
            }
        }
    }

    /// `number` is asked about each word, and is told whether that word is a masked id.
    fn masked(
        &self,
        call: &Call,
        sorts_lists: bool,
        mut number: impl FnMut(&Place<'_>, (&str, bool)) -> Option<String>,
    ) -> String {
        let paths = self.paths.get(&call.name.0);
        rewrite(&call.result.0, sorts_lists, |place, word| {
            let mask = paths.and_then(|paths| paths.get(place.path));
            number(&place, (word, mask == Some(&true))).or_else(|| mask.map(|_| MASKED.to_owned()))
        })
    }

    /// The results of `calls`, as they are compared.
    pub(crate) fn apply<'a>(&self, calls: impl IntoIterator<Item = &'a Call>, is_http: bool) -> Vec<String> {
        // Sequences have the same numbers by chance, so each field of each call counts on its own. Random ids count together.
        let mut ids = BTreeMap::<String, Vec<String>>::new();
        let result = |call: &Call| {
            self.masked(call, is_http || self.unordered.contains(&call.name.0), |place, (word, is_masked_id)| {
                let is_counted = is_http && is_sequence_number(place.path, word);
                let scope = if is_counted {
                    format!("{} {}", call.name.0, place.path)
                } else {
                    is_masked_id.then(String::new)?
                };
                // In a set, no item appears first.
                let (known, word) = (ids.entry(scope).or_default(), word.trim_matches('"'));
                if !place.is_in_set && known.iter().all(|it| it != word) {
                    known.push(word.to_owned());
                }
                let index = known.iter().position(|it| it == word).filter(|_| !place.is_in_set);
                Some(index.map_or(MASKED.to_owned(), |index| format!("#{}", index + 1)))
            })
        };
        calls.into_iter().map(result).collect()
    }

    /// What is masked of the calls whose names `count`, such as "body.token of POST /login".
    pub(crate) fn describe(&self, count: impl Fn(&str) -> bool) -> Vec<String> {
        let values = self.paths.iter().filter(|(name, _)| count(name)).map(|(name, paths)| {
            let shown = |path: &String| match path.trim_start_matches(['.', ' ']) {
                "" => "the result".to_owned(),
                path if path.starts_with(|it: char| it.is_ascii_digit() || it == '[') => {
                    format!("result.{path}").replace(".[", "[")
                }
                path => path.to_owned(),
            };
            format!("{} of {name}", paths.keys().map(shown).collect::<Vec<_>>().join(", "))
        });
        values
            .chain(self.unordered.iter().filter(|name| count(name)).map(|name| format!("the order of lists in {name}")))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_sim::scenario::{Status, Text};

    const IDS: [&str; 4] = ["a1b2c3d4e5f6a7b8c", "b1b2c3d4e5f6a7b8c", "c1b2c3d4e5f6a7b8c", "d1b2c3d4e5f6a7b8c"];

    fn calls(results: &[&str]) -> Vec<Call> {
        let with_ids =
            |text: &str| (0..4).fold(text.to_owned(), |text, nth| text.replace(&format!("ID{nth}"), IDS[nth]));
        let call = |text: &&str| Call {
            name: Text("f".to_owned()),
            status: Status::Returned,
            began: 0,
            ended: 0,
            result: Text(with_ids(text)),
        };
        results.iter().map(call).collect()
    }

    /// Whether `raced` is equal to the `first` serial run, once the `second` has shown what differs.
    fn is_equal(first: &[&str], second: &[&str], raced: &[&str], is_http: bool) -> bool {
        let mut masks = Masks::default();
        masks.learn(&calls(first), &calls(second), is_http);
        masks.apply(&calls(first), is_http) == masks.apply(&calls(raced), is_http)
    }

    #[test]
    fn only_the_field_that_differs_is_masked() {
        let (first, second) = (["Ok(Sale { at: 12, left: 3 })"], ["Ok(Sale { at: 57, left: 3 })"]);
        assert!(is_equal(&first, &second, &["Ok(Sale { at: 9, left: 3 })"], false));
        assert!(!is_equal(&first, &second, &["Ok(Sale { at: 12, left: 2 })"], false));
        assert!(!is_equal(&first, &second, &["Err(Sale { at: 12, left: 3 })"], false));
        let mut masks = Masks::default();
        masks.learn(&calls(&first), &calls(&second), false);
        assert_eq!(masks.describe(|_| true), ["result.0.at of f"]);
    }

    #[test]
    fn masked_ids_still_show_whether_they_are_equal() {
        let (first, second) = (["\"ID0\"", "\"ID0\""], ["\"ID1\"", "\"ID1\""]);
        assert!(is_equal(&first, &second, &["\"ID2\"", "\"ID2\""], false));
        assert!(!is_equal(&first, &second, &["\"ID2\"", "\"ID3\""], false));
    }

    #[test]
    fn an_id_may_be_a_number_or_lack_digits_but_a_time_is_no_id() {
        let (first, second) = (["8123456789012345678"; 2], ["5123456789012345678"; 2]);
        assert!(!is_equal(&first, &second, &["7123456789012345678", "12345"], false));
        assert!(is_equal(&["ID0"; 2], &["ID1"; 2], &["abcdefabcdefabcdef"; 2], false));
        let (first, second) = (["1798761600000000000"; 2], ["1798763461000000000"; 2]);
        assert!(is_equal(&first, &second, &["1798761600000000001", "1798761600000000002"], false));
    }

    #[test]
    fn a_map_has_no_order_and_may_have_random_keys() {
        let (first, second) = (["{ID0: 1, ID1: 2}"], ["{ID3: 2, ID2: 1}"]);
        assert!(is_equal(&first, &second, &["{ID1: 2, ID3: 1}"], false));
        assert!(!is_equal(&first, &second, &["{ID1: 1, ID3: 1}"], false));
    }

    #[test]
    fn a_list_keeps_its_order_unless_that_differs_between_serial_runs() {
        assert!(!is_equal(&["[1, 2, 3]"], &["[1, 2, 3]"], &["[2, 1, 3]"], false));
        assert!(is_equal(&["[1, 2, 3]"], &["[3, 2, 1]"], &["[2, 1, 3]"], false));
        assert!(!is_equal(&["[1, 2, 3]"], &["[3, 2, 1]"], &["[1, 1, 3]"], false));
    }

    #[test]
    fn responses_may_have_other_sequence_numbers_and_row_orders_but_no_duplicates() {
        let serial = [
            "201\nlocation: /a/1",
            "201\nlocation: /a/2",
            r#"200
body: [{"id":1,"n":5},{"id":2,"n":6}]"#,
        ];
        let list = "200\nbody: [{\"id\":4,\"n\":6},{\"id\":3,\"n\":5}]";
        assert!(is_equal(&serial, &serial, &["201\nlocation: /a/4", "201\nlocation: /a/3", list], true));
        assert!(!is_equal(&serial, &serial, &["201\nlocation: /a/4", "201\nlocation: /a/4", list], true));
    }

    #[test]
    fn any_text_can_be_read() {
        let deep = "[".repeat(100_000);
        for text in ["", "a) {b, [c} \"d", "é: \"\\", ",,", &deep] {
            assert!(is_equal(&[text], &[text], &[text], true));
            assert!(!is_equal(&[text], &[text], &[&format!("x{text}")], true));
        }
    }
}
