//! Asks for the optimisation of the crates in which a test spends its time (`build/optimise.rs`).

use super::session::Session;
use crate::unchanged::code_map::crate_of;
use delay_driver::{execution::Execution, random_incidents};
use delay_sim::wire::{Addresses, Fact};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    time::Duration,
};

/// A crate is hot if it has this many samples, and one in [`SHARE_DIVISOR`] of all. With fewer, a search completes its work in time.
const SAMPLES_MIN: usize = 5;
const SHARE_DIVISOR: usize = 10;

/// A test that mostly waits for a server gains little. So a crate also needs a sample for this much of the server's work, which makes
/// its time half that of the server.
const OUTSIDE_WORK_PER_SAMPLE: u64 = 16_000;

/// From this many steps on, a cluster runs out of time before it has had its random incidents. Optimising tokio and the test's package
/// takes about a minute once.
const CLUSTER_STEPS_MIN: u32 = 20_000;

/// A user who sets a shorter budget wants a quick answer.
const CLUSTER_TIME_MIN: Duration = Duration::from_secs(10);

impl Session<'_> {
    /// Lists the hot crates of the default execution, `first`, that are not optimised yet. Returns whether there are any.
    pub(super) fn requests_optimisation(&self, first: &Execution) -> io::Result<bool> {
        // A number of schedules has no time limit that the test could miss.
        let needs_many =
            (!first.candidates.is_empty() || first.has(Fact::HasTasks)) && self.driver.budget.samples.is_none();
        let Some(optimised) = self.job.optimised.as_ref().filter(|_| needs_many) else { return Ok(false) };
        let mut hot = self.hot_dependencies(first)?;
        hot.extend(hot_in_incidents(first, self.driver.budget.time, [&self.job.package, &self.job.krate]));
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

/// The crates to optimise for the random incidents of a test to which the user has given this `time`.
/// `own` names its package and its crate, which has the instances of the generic code that the test uses.
fn hot_in_incidents(first: &Execution, time: Option<Duration>, own: [&str; 2]) -> Vec<String> {
    let is_long = first.totals.steps >= CLUSTER_STEPS_MIN && time.is_none_or(|time| time >= CLUSTER_TIME_MIN);
    let pays = is_long && first.has(Fact::HasNodes) && random_incidents::applies(first);
    ["mio", "tokio"].into_iter().chain(own).filter(|_| pays).map(|name| name.replace('-', "_")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_long_search_of_a_cluster_has_tokio_and_its_package_optimised() {
        let cluster = [Fact::HasNodes, Fact::AllowedFaults, Fact::UsesNetwork];
        let hot = |facts: &[Fact], steps, time| {
            let mut first =
                Execution { facts: facts.iter().map(|fact| (*fact, String::new())).collect(), ..Execution::default() };
            first.totals.steps = steps;
            hot_in_incidents(&first, time, ["my-raft", "cluster"])
        };
        assert_eq!(hot(&cluster, 50_000, None), ["mio", "tokio", "my_raft", "cluster"]);
        assert!(hot(&cluster, 5_000, None).is_empty());
        assert!(hot(&cluster, 50_000, Some(Duration::from_secs(1))).is_empty());
        assert!(hot(&cluster[1..], 50_000, None).is_empty());
    }
}
