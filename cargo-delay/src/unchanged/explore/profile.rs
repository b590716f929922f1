//! Asks for the optimisation of the crates in which a test spends its time (`build/optimise.rs`).

use super::session::Session;
use delay_binaries::code_map::crate_of;
use delay_driver::{execution::Execution, random_incidents};
use delay_sim::wire::{Addresses, Fact};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
};

/// A crate is hot if it has this many samples, and one in [`SHARE_DIVISOR`] of all. With fewer, a search completes its work in time.
const SAMPLES_MIN: usize = 5;
const SHARE_DIVISOR: usize = 10;

/// A test that mostly waits for a server gains little. So a crate also needs a sample for this much of the server's work, which makes
/// its time half that of the server.
const OUTSIDE_WORK_PER_SAMPLE: u64 = 16_000;

impl Session {
    /// Lists the hot crates of the default execution, `first`, that are not optimised yet. Returns whether there are any.
    pub(super) fn requests_optimisation(&self, first: &Execution) -> io::Result<bool> {
        // A number of schedules has no time limit that the test could miss.
        let needs_many =
            (!first.candidates.is_empty() || first.has(Fact::HasTasks)) && self.driver.budget.samples.is_none();
        // A cluster gets a fast build instead, in which all crates are optimised.
        let needs_many = needs_many && !random_incidents::is_cluster(first);
        let Some(optimised) = self.job.optimised.as_ref().filter(|it| needs_many && it.has_effect) else {
            return Ok(false);
        };
        let mut hot = self.hot_dependencies(first)?;
        hot.retain(|krate| !optimised.crates.contains(krate));
        fs::create_dir_all(&optimised.list)?;
        hot.iter().try_for_each(|krate| fs::write(optimised.list.join(krate), ""))?;
        Ok(!hot.is_empty())
    }

    fn hot_dependencies(&self, first: &Execution) -> io::Result<BTreeSet<String>> {
        let samples =
            first.facts.get(&Fact::Samples).and_then(|text| text.parse::<Addresses>().ok()).unwrap_or_default().0;
        if samples.len() < SAMPLES_MIN {
            return Ok(BTreeSet::new());
        }
        let (names, mut counts) = (self.names()?, BTreeMap::<String, usize>::new());
        for address in samples.iter().filter(|address| **address != 0) {
            if let Some(krate) = crate_of(&names.symbol(*address)) {
                *counts.entry(krate.to_owned()).or_default() += 1;
            }
        }
        let beside_server = (first.outside_work() / OUTSIDE_WORK_PER_SAMPLE) as usize;
        counts.retain(|_, count| *count >= SAMPLES_MIN.max(samples.len() / SHARE_DIVISOR).max(beside_server));
        Ok(counts.into_keys().collect())
    }
}
