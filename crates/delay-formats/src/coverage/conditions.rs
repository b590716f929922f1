//! The `sometimes!` conditions of a test, for both engines: which lines belong to the test, and what its result says of them.
//!
//! Invariant: the result does not depend on the order in which executions, workers or shards are merged.

pub use super::covered::{Condition, ConditionStatus, Conditions};
use super::{Coverage, count};
use crate::verdict::Stop;
use std::cmp::Reverse;

impl Conditions {
    /// Records the `status` of the line at `place`.
    pub fn note(&mut self, name: &str, place: &str, status: ConditionStatus) {
        let is_better = |known: &Condition| (status, Reverse(place)) > (known.status, Reverse(known.place.as_str()));
        if self.0.get(name).is_none_or(is_better) {
            self.0.insert(name.to_owned(), Condition { status, place: place.to_owned() });
        }
    }

    /// Takes in what other executions have seen.
    pub fn add(&mut self, other: &Self) {
        for (name, Condition { status, place }) in &other.0 {
            self.note(name, place, *status);
        }
    }

    /// Whether each condition has held, which is true if there is none.
    pub fn have_all_held(&self) -> bool {
        self.0.values().all(|condition| condition.status == ConditionStatus::Held)
    }

    /// Names the conditions that have not held, if there are any.
    pub fn unmet(&self) -> Option<String> {
        let unmet = self.0.iter().filter(|(_, condition)| condition.status != ConditionStatus::Held);
        let unmet: Vec<String> = unmet.map(describe).collect();
        (!unmet.is_empty()).then(|| format!("`sometimes!` {}", unmet.join(", and ")))
    }

    /// A clause for the line of a pass, if there are conditions and all have held.
    pub fn all_held(&self) -> Option<String> {
        let conditions = count(self.0.len() as u64, "`sometimes!` condition");
        (!self.is_empty() && self.have_all_held()).then(|| format!("{conditions} held"))
    }

    /// One line for each condition.
    pub fn lines(&self) -> impl Iterator<Item = String> {
        self.0.iter().map(|condition| format!("`sometimes!` {}", describe(condition)))
    }
}

fn describe((name, Condition { status, place }): (&String, &Condition)) -> String {
    let outcome = match status {
        ConditionStatus::NeverReached => "was never reached",
        ConditionStatus::NeverTrue => "was never true",
        ConditionStatus::Held => "held",
    };
    format!("{name:?} at {place} {outcome}")
}

/// Whether a `sometimes!` is written in the function of a `test`. `item` is the path of an item that the macro has declared.
///
/// The item may be in a function inside the test. The test may also be inside a module with the function's name, because rstest puts
/// its cases there. Those have a number in their names, as in `case_1`, which tells them from the tests of a helper with that name.
pub fn is_written_in(item: &str, test: &str) -> bool {
    let scope = item.rsplit_once("::").map_or(item, |(scope, _)| scope);
    // Closures and `async` blocks have names in braces.
    let function = scope.split_once("::{").map_or(scope, |(function, _)| function);
    let is_case = |name: &str| name.split('_').skip(1).any(|word| word.parse::<u32>().is_ok());
    function.split("::").zip(test.split("::")).all(|(one, other)| one == other)
        && test.split("::").skip(function.split("::").count()).all(is_case)
}

impl Coverage {
    /// Names the conditions that have not held. A shard leaves that to the merge, because other shards may have seen them hold.
    pub(super) fn unmet_conditions(&self) -> Option<String> {
        self.totals.conditions.unmet().filter(|_| !self.relies_on_other_shards())
    }

    /// What could still make an unmet condition true.
    pub(super) fn advice_on_conditions(&self, stop: &Stop) -> &'static str {
        match stop {
            _ if self.is_complete(stop) => {
                "no schedule is left, so this can never hold within the test's bounds: check the condition and the allowed faults"
            }
            Stop::Exhausted if self.truncated > 0 => "check the condition, or raise `max_steps` or the `horizon`",
            Stop::Exhausted => "check the condition and the allowed faults",
            Stop::Delays => "check the condition, or raise `max_delays`",
            Stop::Samples => "check the condition, or raise `samples`",
            Stop::States => "check the condition, or raise `max_states`",
            _ => "check the condition and the allowed faults, or raise `budget` (--budget for the whole run)",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{ConditionStatus::*, *};

    #[test]
    fn the_best_line_of_a_name_counts_in_any_order() {
        let mut lines = [("a.rs:1", NeverReached), ("c.rs:3", NeverTrue), ("b.rs:2", NeverTrue)];
        for _ in 0..lines.len() {
            let mut conditions = Conditions::default();
            for (place, status) in lines {
                conditions.note("retry", place, status);
            }
            assert_eq!(conditions.unmet().unwrap(), "`sometimes!` \"retry\" at b.rs:2 was never true");
            conditions.note("retry", "d.rs:4", Held);
            assert_eq!(conditions.all_held().unwrap(), "1 `sometimes!` condition held");
            lines.rotate_left(1);
        }
    }

    #[test]
    fn a_line_is_written_in_the_test_that_encloses_it() {
        for (item, test, expected) in [
            ("k::t::LINE", "k::t", true),
            ("k::t::{{closure}}::{{closure}}::LINE", "k::t", true),
            ("k::t::{closure#0}::helper::LINE", "k::t", true),
            ("k::t::{{closure}}::LINE", "k::t::case_1", true),
            ("k::t::LINE", "k::t::case_02_empty::max_size_1_10", true),
            ("k::replica::{{closure}}::LINE", "k::replica::catches_up", false),
            ("k::t2::LINE", "k::t", false),
            ("k::helper::LINE", "k::t", false),
            ("<k::Server as k::Run>::run::LINE", "k::t", false),
        ] {
            assert_eq!(is_written_in(item, test), expected, "{item} in {test}");
        }
    }
}
