//! Runs unchanged tests in two rounds. Between those rounds, the code that was too slow is built again with optimisation.
//!
//! An unchanged test postpones itself (`restarts.rs`) to have a dependency optimised or a fast build made
//! (`unchanged/build/fast.rs`), or to let the other tests run their baselines first. Until time runs short a search is a function
//! of its seed, so starting again loses little.

use super::{
    Plan, RunEvent,
    outcome::Status,
    restarts::{Entry, Restarts},
};
use crate::{
    exit::error::Error,
    suite::{discover::Test, job::Turn},
};
use std::{
    collections::BTreeSet,
    ops::ControlFlow,
    time::{Duration, SystemTime},
};

/// The crates in which tests spend their time, and the ids of the binaries that need a fast build.
pub(crate) type Requests = (BTreeSet<String>, BTreeSet<String>);

fn has_passed(entry: &Entry) -> bool {
    entry.postponed.as_ref().is_some_and(|run| run.status() == Status::Passed)
}

/// Runs a plan whose tests are numbered from `first`. Returns whether the run goes on.
///
/// Unchanged tests share the `budget`. `optimise` builds the tests again, and returns them.
pub(crate) fn run(
    plan: &Plan<'_>,
    first: usize,
    budget: Option<Duration>,
    optimise: impl FnOnce(Requests) -> Result<Vec<Test>, Error>,
    mut tell: impl FnMut(RunEvent) -> Result<(), Error>,
) -> Result<ControlFlow<()>, Error> {
    let (mut restarts, ends) = (Restarts::new(plan, first)?, budget.and_then(|it| SystemTime::now().checked_add(it)));
    give_turns(&mut restarts.entries, plan.threads, ends);
    let mut flow = restarts.round(plan, &mut tell)?;
    if flow.is_continue() && !restarts.entries.is_empty() {
        let build_time =
            slow(&restarts.entries).map(|slow| restarts.rebuild(|| optimise(slow), &mut tell)).transpose()?;
        restarts.entries.sort_by_key(has_passed);
        // The build is not part of the run's time.
        give_turns(&mut restarts.entries, plan.threads, ends.map(|ends| ends + build_time.unwrap_or_default()));
        flow = restarts.round(plan, &mut tell)?;
    }
    restarts.end(plan, tell).map(|()| flow)
}

/// The code that the postponed tests want to have optimised, if any.
fn slow(entries: &[Entry]) -> Option<Requests> {
    let (mut crates, mut binaries) = Requests::default();
    for (entry, run) in entries.iter().filter_map(|entry| Some((entry, entry.postponed.as_ref()?))) {
        crates.extend(run.story.hot_crates.iter().cloned());
        binaries.extend(run.story.needs_fast_build.then(|| entry.test.binary.id.clone()));
    }
    (!crates.is_empty() || !binaries.is_empty()).then_some((crates, binaries))
}

/// Shares the time of a round that `ends` then. The tests that have not passed yet come first, and do not share theirs with the others.
fn give_turns(entries: &mut [Entry], threads: usize, ends: Option<SystemTime>) {
    let (all, open) = (entries.len(), entries.partition_point(|entry| !has_passed(entry)));
    for (at, entry) in entries.iter_mut().enumerate() {
        let (has_passed, is_postponed) = (has_passed(entry), entry.postponed.is_some());
        let Some(job) = &mut entry.test.unchanged else { continue };
        let spent = entry.postponed.as_ref().map_or(Duration::ZERO, |run| run.elapsed);
        let sharers = (if has_passed { all } else { open } - at).div_ceil(threads) as u32;
        job.turn =
            ends.map(|ends| Turn { is_first_pass: !is_postponed && all > threads, spent, has_passed, ends, sharers });
        job.was_postponed = is_postponed;
    }
}
