//! Runs a plan in rounds, which reports see as one run. An unchanged test can be postponed once, and then starts again in the next round.
//! Between two rounds, the code that was too slow is built again with optimisation.
//!
//! An unchanged test postpones itself to have a dependency optimised or a fast build made, or to let the other tests run their
//! baselines first. Until time runs short a search is a function of its seed, so starting again loses little.

use super::{
    OnFailure, Plan, RunEvent,
    interrupt::Wish,
    outcome::{Leave, Status, TestRun},
};
use crate::{
    exit::error::Error,
    suite::{discover::Test, job::Turn},
};
use delay_formats::protocol::{ErrorKind, Verdict};
use std::{
    collections::BTreeSet,
    ops::ControlFlow,
    path::Path,
    time::{Duration, Instant, SystemTime},
};

/// The code that has to be optimised before the next round.
pub(crate) struct Slow {
    /// The crates in which tests spend their time.
    pub(crate) crates: Vec<String>,
    /// The ids of the binaries that need a fast build.
    pub(crate) binaries: Vec<String>,
}

/// A test that has not ended.
struct Entry {
    /// The test's place in the run.
    index: usize,
    test: Test,
    /// The result of a postponed test, which stands unless the next round gets further.
    first_pass: Option<Box<TestRun>>,
}

impl Entry {
    fn is_postponed(&self) -> bool {
        self.first_pass.is_some()
    }

    fn has_passed(&self) -> bool {
        self.first_pass.as_ref().is_some_and(|run| run.status() == Status::Passed)
    }
}

/// Runs a plan whose tests are numbered from `first`. Returns whether the run goes on.
///
/// Unchanged tests share the `budget`. `optimise` builds the tests again, and returns them.
pub(crate) fn run(
    plan: &Plan<'_>,
    first: usize,
    budget: Option<Duration>,
    mut optimise: impl FnMut(Slow) -> Result<Vec<Test>, Error>,
    mut tell: impl FnMut(RunEvent) -> Result<(), Error>,
) -> Result<ControlFlow<()>, Error> {
    let mut flow = ControlFlow::Continue(());
    let entry = |(index, test)| Entry { index, test, first_pass: None };
    let mut entries: Vec<Entry> = (first..).zip(plan.tests.iter().cloned()).map(entry).collect();
    let mut ends = budget.and_then(|budget| SystemTime::now().checked_add(budget));
    // All rounds share this directory, so a postponed test still knows which files its earlier schedules have created.
    let scratch = super::scratch_directory()?;
    while !entries.is_empty() {
        let tests = with_turns(&entries, plan.threads, ends);
        let has_failed = round(scratch.path(), &plan.with(&tests), &mut entries, &mut tell)?;
        let is_interrupted = plan.interrupt.wish() != Wish::GoOn;
        if is_interrupted || has_failed && plan.on_failure == OnFailure::Stop {
            flow = ControlFlow::Break(());
            // After a failure, each test that has started still gets a result.
            for entry in entries.drain(..) {
                let Some(mut run) = entry.first_pass else { continue };
                run.leave = if is_interrupted { Leave::Stopped } else { run.leave };
                tell(RunEvent::Ended(entry.index, run))?;
            }
        }
        entries.sort_by_key(|entry| (entry.first_pass.is_some(), entry.has_passed()));
        if let Some(slow) = slow(&entries) {
            tell(RunEvent::Rebuilding)?;
            let (started, rebuilt) = (Instant::now(), optimise(slow));
            tell(RunEvent::Rebuilt(started.elapsed()))?;
            // The build is not part of the run's time.
            ends = ends.map(|ends| ends + started.elapsed());
            let rebuilt = rebuilt?;
            for entry in &mut entries {
                entry.test.renew(&rebuilt);
            }
        }
    }
    Ok(flow)
}

/// Runs a plan with one test for each entry, and removes the entries that end. Returns whether a test has failed.
fn round(
    scratch: &Path,
    plan: &Plan<'_>,
    entries: &mut Vec<Entry>,
    mut tell: impl FnMut(RunEvent) -> Result<(), Error>,
) -> Result<bool, Error> {
    let (mut ended, mut has_failed) = (Vec::new(), false);
    super::run_in(scratch, plan, |event| {
        let event = match event {
            RunEvent::Started(at) if entries[at].is_postponed() => RunEvent::Quiet,
            RunEvent::Ended(at, run) if run.story.is_postponed && !entries[at].is_postponed() => {
                entries[at].first_pass = Some(run);
                RunEvent::Postponed(at)
            }
            RunEvent::Ended(at, run) => {
                has_failed |= !run.status().is_success();
                ended.push(entries[at].index);
                RunEvent::Ended(at, further(entries[at].first_pass.take(), run))
            }
            event => event,
        };
        tell(event.renumbered(|at| entries[at].index))
    })?;
    entries.retain(|entry| !ended.contains(&entry.index));
    Ok(has_failed)
}

fn slow(entries: &[Entry]) -> Option<Slow> {
    let crates = entries.iter().find_map(|entry| entry.test.unchanged.as_ref()?.optimised.as_ref())?.requested();
    let asking = entries.iter().filter(|entry| entry.first_pass.as_ref().is_some_and(|run| run.story.needs_fast_build));
    let binaries = Vec::from_iter(asking.map(|entry| entry.test.binary.id.clone()).collect::<BTreeSet<_>>());
    (!crates.is_empty() || !binaries.is_empty()).then_some(Slow { crates, binaries })
}

/// The tests of a round that `ends` at that time. Those that have not passed yet come first, and do not share their time with the others.
fn with_turns(entries: &[Entry], threads: usize, ends: Option<SystemTime>) -> Vec<Test> {
    let open = entries.partition_point(|entry| !entry.has_passed());
    let with_turn = |(at, entry): (usize, &Entry)| {
        let (mut test, has_passed) = (entry.test.clone(), entry.has_passed());
        if let Some(job) = &mut test.unchanged {
            let is_first_pass = !entry.is_postponed() && entries.len() > threads;
            let spent = entry.first_pass.as_ref().map_or(Duration::ZERO, |run| run.elapsed);
            let sharers = (if has_passed { entries.len() } else { open } - at).div_ceil(threads) as u32;
            job.turn = ends.map(|ends| Turn { is_first_pass, spent, has_passed, ends, sharers });
            job.optimised.take_if(|_| entry.is_postponed());
        }
        test
    };
    entries.iter().enumerate().map(with_turn).collect()
}

/// The run that has got further, with the time and the databases of both.
fn further(first: Option<Box<TestRun>>, second: Box<TestRun>) -> Box<TestRun> {
    let Some(first) = first else { return second };
    let reach = |run: &TestRun| (run.status() == Status::Passed, run.story.finished.as_ref().map(|it| it.steps));
    let verdict = second.story.finished.as_ref().map(|finished| &finished.verdict);
    let has_nothing = matches!(
        verdict,
        Some(Verdict::Passed | Verdict::Unfinished | Verdict::Error { kind: ErrorKind::Inconclusive, .. })
    );
    let ((has_passed, steps), (passes_again, more_steps)) = (reach(&first), reach(&second));
    let has_less =
        has_nothing && second.leave == Leave::Undisturbed && more_steps < steps && has_passed >= passes_again;
    let (elapsed, mut databases) = (first.elapsed + second.elapsed, first.story.databases.clone());
    databases.extend(&second.story.databases);
    let mut run = if has_less { first } else { second };
    (run.elapsed, run.story.databases) = (elapsed, databases);
    run
}
