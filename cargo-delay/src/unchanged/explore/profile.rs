//! Asks for the optimisation of the crates in which a test spends its time (`build/optimise.rs`).

use super::session::Session;
use delay_binaries::code_map::crate_of;
use delay_driver::{execution::Execution, search::random_incidents};
use delay_sim::wire::{Addresses, Fact};
use std::{collections::BTreeMap, io};

/// A crate is hot if it has this many samples, and one in [`SHARE_DIVISOR`] of all. With fewer, a search completes its work in time.
const SAMPLES_MIN: usize = 5;
const SHARE_DIVISOR: usize = 10;

/// A test with less than this share of a suite's work runs few schedules. It needs the optimised crate only if its baseline would be slow.
const SHARE_MIN: u64 = 500_000;
const SAMPLES_MIN_FOR_BASELINE: usize = 50;

/// A test that mostly waits for a server gains little. So a crate also needs a sample for this much of the server's work, which makes
/// its time half that of the server.
const OUTSIDE_WORK_PER_SAMPLE: u64 = 16_000;

impl Session {
    /// The hot crates of the default execution, `first`, that are worth optimising and are not optimised yet.
    pub(super) fn hot_crates(&self, first: &Execution) -> io::Result<Vec<String>> {
        // A number of schedules has no time limit that the test could miss.
        let needs_many =
            (!first.candidates.is_empty() || first.has(Fact::HasTasks)) && self.driver.budget.samples.is_none();
        // A cluster gets a fast build instead, in which all crates are optimised.
        let needs_many = needs_many && !random_incidents::is_cluster(first);
        let Addresses(samples) = first.value(Fact::Samples).unwrap_or_default();
        let has_few = self.driver.budget.share.is_some_and(|share| share.further < SHARE_MIN);
        let samples_min = if has_few { SAMPLES_MIN_FOR_BASELINE } else { SAMPLES_MIN };
        let is_worth_it = needs_many && samples.len() >= samples_min && !self.job.was_postponed;
        let Some(optimised) = self.job.hot_crates.as_ref().filter(|_| is_worth_it) else { return Ok(Vec::new()) };
        let (names, mut counts) = (self.names()?, BTreeMap::<String, usize>::new());
        for address in samples.iter().filter(|address| **address != 0) {
            if let Some(krate) = crate_of(&names.symbol(*address)) {
                *counts.entry(krate.to_owned()).or_default() += 1;
            }
        }
        let beside_server = (first.outside_work() / OUTSIDE_WORK_PER_SAMPLE) as usize;
        counts.retain(|_, count| *count >= samples_min.max(samples.len() / SHARE_DIVISOR).max(beside_server));
        Ok(counts.into_keys().filter(|krate| !optimised.contains(krate)).collect())
    }
}
