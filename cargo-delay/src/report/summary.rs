//! What the parts of the report share: how much to say, and how the run went.

use crate::run::outcome::{Status, Story};
use delay_formats::protocol::Pairs;
use std::{collections::BTreeMap, time::Duration};

/// How much to say.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Verbosity {
    /// Failures and the summary.
    Quiet,
    /// Every test.
    Normal,
    /// Every test and its output.
    Verbose,
}

/// How a run went.
#[derive(Debug, Default)]
pub(crate) struct Summary {
    /// Tests that were meant to run.
    pub(crate) meant: usize,
    /// Tests that the filter left out.
    pub(crate) skipped: usize,
    /// Tests that passed.
    pub(crate) passed: usize,
    /// Those of them that offered no choice.
    pub(crate) without_choice: usize,
    /// Those of them that have never had two tasks or threads ready at once.
    pub(crate) sequential: usize,
    /// By the hashes of their names, the databases that the tests have created or dropped, and whether they exist now.
    pub(crate) databases: BTreeMap<u64, bool>,
    /// The pairs of requests of all tests that have races on.
    pub(crate) pairs: Option<Pairs>,
    /// A test that has sent writing requests must not be inconclusive.
    pub(crate) needs_pairs: bool,
    /// A test with races on must not be inconclusive.
    pub(crate) needs_requests: bool,
    /// The run has only a part of the tests, so the requests may be in another part.
    pub(crate) is_partition: bool,
    /// Tests with a `RISK` or an `OPEN` for which `--strict` fails the run.
    pub(crate) denied: usize,
    /// Test, how long it took and its status, of the `OPEN` tests among those.
    pub(crate) denied_open: Vec<(usize, Duration, Status)>,
    /// Test, how long it took and its status, of those with a risk.
    pub(crate) risks: Vec<(usize, Duration, Status)>,
    /// Tests whose search was inconclusive.
    pub(crate) unfinished: usize,
    /// Tests that failed as expected.
    pub(crate) expected: usize,
    /// Test, how long it took and why it is here, of all that did not succeed; in the order they ended.
    pub(crate) failures: Vec<(usize, Duration, Status)>,
    /// Traces that wait to be accepted.
    pub(crate) pending: usize,
}

impl Summary {
    pub(super) fn count_pairs(&mut self, story: &Story) {
        let Some(Pairs { raced, accepted, left_out, has_writes, has_requests }) = story.pairs else { return };
        let all = self.pairs.get_or_insert_default();
        all.raced += raced;
        all.accepted += accepted;
        all.left_out += left_out;
        all.has_writes |= has_writes;
        all.has_requests |= has_requests;
        let is_open_an_error = story.terms.as_ref().is_some_and(|(terms, _)| terms.error_if_open.is_some());
        let denies_open = story.denies_open || is_open_an_error;
        self.needs_pairs |= has_writes && denies_open;
        self.needs_requests |= denies_open;
    }

    /// Whether the run is inconclusive, because it has sent writing requests and has neither raced nor accepted a pair.
    pub(crate) fn races_nothing(&self) -> bool {
        self.pairs.is_some_and(|pairs| pairs.has_writes && pairs.raced + pairs.accepted == 0)
    }

    /// Whether the run is inconclusive, because it was asked to race requests and has seen none.
    pub(crate) fn sees_no_requests(&self) -> bool {
        !self.is_partition && self.pairs.is_some_and(|pairs| !pairs.has_requests)
    }

    /// Whether a test has failed, or the run as a whole.
    pub(crate) fn fails(&self) -> bool {
        !self.failures.is_empty()
            || self.denied > 0
            || self.needs_pairs && self.races_nothing()
            || self.needs_requests && self.sees_no_requests()
    }

    /// How many databases the tests have created and not dropped.
    pub(crate) fn databases_left(&self) -> usize {
        self.databases.values().filter(|exists| **exists).count()
    }

    /// How many tests ended.
    pub(crate) fn run(&self) -> usize {
        self.passed + self.risks.len() + self.unfinished + self.expected + self.failures.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_strict_run_fails_if_it_has_seen_no_request_unless_it_is_a_partition() {
        let fails = |denies_open, is_partition, tests: &[bool]| {
            let mut summary = Summary { is_partition, ..Summary::default() };
            for &has_requests in tests {
                let mut story = Story::default();
                (story.pairs, story.denies_open) = (Some(Pairs { has_requests, ..Pairs::default() }), denies_open);
                summary.count_pairs(&story);
            }
            summary.fails()
        };
        assert!(fails(true, false, &[false, false]));
        assert!(!fails(true, false, &[false, true]) && !fails(false, false, &[false]) && !fails(true, true, &[false]));
    }
}
