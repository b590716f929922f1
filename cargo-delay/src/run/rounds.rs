//! Runs unchanged tests in rounds. In the first, each test has its first pass. In the last, tests run in pairs (`pairs.rs`).
//!
//! A test then postpones itself (`restarts.rs`) for one of two reasons. It may want to search further, and the second round divides
//! that work (`delay_driver::suite`). Or it has to start again, with more time or in a better build, which is made between the rounds.

use super::{
    Plan, RunEvent,
    outcome::Status,
    pairs::Pairing,
    restarts::{Entry, Restarts},
};
use crate::{
    exit::error::Error,
    suite::{discover::Test, job::Turn},
};
use delay_driver::{driver::budget::Share, suite};
use delay_formats::protocol::Further;
use std::{
    collections::BTreeSet,
    ops::ControlFlow,
    time::{Duration, SystemTime},
};

/// In each round of a default run, the tests with long baselines share this much time.
const ROUND_TIME: Duration = Duration::from_mins(5);

/// Each test of a default run has at least this much time, so the limit of the run grows with its suite.
const TEST_TIME_MIN: Duration = Duration::from_secs(10);

/// The crates in which tests spend their time, and the ids of the binaries that need a fast build.
pub(crate) type Requests = (BTreeSet<String>, BTreeSet<String>);

/// What limits the unchanged tests of a run together.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum RunBudget {
    /// The user has given each test its length.
    None,
    Default,
    /// The user has given the run this much time.
    Deep(Duration),
}

/// Runs a plan whose tests are numbered from `first`. Returns whether the run goes on.
///
/// `optimise` builds the tests again, and returns them.
pub(crate) fn run(
    plan: &Plan<'_>,
    first: usize,
    budget: RunBudget,
    optimise: impl FnOnce(Requests) -> Result<Vec<Test>, Error>,
    mut tell: impl FnMut(RunEvent) -> Result<(), Error>,
) -> Result<ControlFlow<()>, Error> {
    let mut pairing = Pairing::new(plan, first);
    match run_alone(plan, first, budget, optimise, |event| tell(pairing.hold(event))) {
        Ok(ControlFlow::Continue(())) => pairing.run(tell),
        flow => pairing.release(tell).and(flow),
    }
}

/// The rounds in which each test has a process of its own.
fn run_alone(
    plan: &Plan<'_>,
    first: usize,
    budget: RunBudget,
    optimise: impl FnOnce(Requests) -> Result<Vec<Test>, Error>,
    mut tell: impl FnMut(RunEvent) -> Result<(), Error>,
) -> Result<ControlFlow<()>, Error> {
    let (mut restarts, opening) = (Restarts::new(plan, first)?, first_turn(plan, budget));
    share_time(&mut restarts.entries, plan.threads, opening);
    let mut flow = restarts.round(plan, &mut tell)?;
    if flow.is_continue() && !restarts.entries.is_empty() {
        let build_time =
            slow(&restarts.entries).map(|slow| restarts.rebuild(|| optimise(slow), &mut tell)).transpose()?;
        // The build is not part of the run's time.
        let ends = |turn: Turn| {
            if turn.is_deep { turn.ends + build_time.unwrap_or_default() } else { SystemTime::now() + ROUND_TIME }
        };
        let turn = opening.map(|turn| Turn { is_first_pass: false, ends: ends(turn), ..turn });
        // The tests that start again come first, and do not share their time with the others.
        restarts.entries.sort_by_key(|entry| request(entry).is_some());
        let count = restarts.entries.partition_point(|entry| request(entry).is_none());
        let (again, further) = restarts.entries.split_at_mut(count);
        share_time(again, plan.threads, turn);
        share_further_work(further, plan.threads, turn, count);
        let gets_no_turn = |entry: &mut Entry| {
            request(entry).is_some() && entry.test.unchanged.as_ref().is_none_or(|job| job.turn.is_none())
        };
        restarts.end_some(plan, gets_no_turn, &mut tell)?;
        flow = restarts.round(plan, &mut tell)?;
    }
    restarts.end(plan, tell).map(|()| flow)
}

/// What a postponed test asks for, if it only wants to search further.
fn request(entry: &Entry) -> Option<&Further> {
    entry.postponed.as_ref()?.story.further.as_ref()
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

/// What the turns of the first round have in common, if the run has a `budget`.
fn first_turn(plan: &Plan<'_>, budget: RunBudget) -> Option<Turn> {
    let (time, least, further) = match budget {
        RunBudget::None => return None,
        RunBudget::Default => (ROUND_TIME, TEST_TIME_MIN, suite::FURTHER_TIME),
        RunBudget::Deep(time) => (time, Duration::ZERO, time),
    };
    let is_suite = plan.tests.len() > suite::UNDIVIDED_TESTS_MAX;
    Some(Turn {
        is_first_pass: is_suite,
        is_deep: budget != RunBudget::Default,
        spent: Duration::ZERO,
        earlier_schedules: 0,
        work: is_suite.then(|| suite::even_share(plan.tests.len(), suite::work_in(further))),
        ends: SystemTime::now().checked_add(time)?,
        part: 1.0,
        least,
    })
}

fn give(entry: &mut Entry, turn: Option<Turn>) {
    let spent = entry.postponed.as_ref().map(|run| run.elapsed);
    if let Some(job) = &mut entry.test.unchanged {
        (job.turn, job.was_postponed) =
            (turn.map(|turn| Turn { spent: spent.unwrap_or_default(), ..turn }), spent.is_some());
    }
}

/// Gives the `entries` equal parts of the time of a `turn`.
fn share_time(entries: &mut [Entry], threads: usize, turn: Option<Turn>) {
    for (left, entry) in (1..=entries.len()).rev().zip(entries) {
        give(entry, turn.map(|turn| Turn { part: 1.0 / left.div_ceil(threads) as f64, ..turn }));
    }
}

/// Divides the further work among those `entries` that have passed, or in a deep run the remaining time. So many `others` have got an even share.
fn share_further_work(entries: &mut [Entry], threads: usize, turn: Option<Turn>, others: usize) {
    share_time(entries, threads, None);
    let Some(turn @ Turn { work: Some(even), .. }) = turn else { return };
    let has_passed = |entry: &&mut Entry| entry.postponed.as_ref().is_some_and(|run| run.status() == Status::Passed);
    let passed: Vec<_> = entries.iter_mut().filter(has_passed).collect();
    let requests: Vec<_> = passed.iter().filter_map(|entry| request(entry)).collect();
    let further = |request: &Further| Turn { earlier_schedules: request.schedules, ..turn };
    let turns: Vec<_> = if turn.is_deep {
        let weights = suite::weights(&requests);
        let mut rest: f64 = weights.iter().sum();
        let mut part = |weight: f64| {
            let part = (threads as f64 * weight / rest.max(weight)).min(1.0);
            rest -= weight;
            part
        };
        requests
            .iter()
            .zip(weights)
            .map(|(it, weight)| Some(Turn { work: None, part: part(weight), ..further(it) }))
            .collect()
    } else {
        let work = suite::work_in(suite::FURTHER_TIME).saturating_sub(even.further * others as u64);
        let turn = |(it, part): (&&Further, u64)| {
            (part > 0).then(|| Turn { work: Some(Share { further: part - it.work, ..even }), ..further(it) })
        };
        requests.iter().zip(suite::divide(&requests, work)).map(turn).collect()
    };
    passed.into_iter().zip(turns).for_each(|(entry, turn)| give(entry, turn));
}
