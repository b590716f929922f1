//! Runs a plan in rounds, which reports see as one run. A test that is *postponed* in one round starts again in the next, perhaps in a
//! better build. `rounds.rs` plans the rounds of unchanged tests, and `provisional.rs` those of delay tests.

use super::{
    OnFailure, Plan, RunEvent,
    interrupt::Wish,
    outcome::{Leave, Status, TestRun},
    pool,
};
use crate::{exit::error::Error, suite::discover::Test};
use delay_formats::protocol::{ErrorKind, Verdict};
use std::{
    collections::BTreeSet,
    mem,
    ops::ControlFlow,
    time::{Duration, Instant},
};
use tempfile::TempDir;

/// A test that has no result yet.
pub(super) struct Entry {
    /// The test's place in the run.
    index: usize,
    pub(super) test: Test,
    is_started: bool,
    /// The result of the test's latest round. It is reported if the run ends before the test has had another turn.
    pub(super) postponed: Option<Box<TestRun>>,
}

/// The tests of a plan that have no result yet.
pub(super) struct Restarts {
    pub(super) entries: Vec<Entry>,
    /// All rounds share this directory, so a postponed test still knows which files its earlier schedules have created.
    scratch: TempDir,
}

impl Restarts {
    /// Numbers the tests of a `plan` from `first`.
    pub(super) fn new(plan: &Plan<'_>, first: usize) -> Result<Self, Error> {
        let entry = |(index, test)| Entry { index, test, is_started: false, postponed: None };
        let entries = (first..).zip(plan.tests.iter().cloned()).map(entry).collect();
        Ok(Self { entries, scratch: pool::scratch_directory()? })
    }

    /// Runs the remaining tests with the settings of a `plan`, and removes those that get a result. Returns whether the run goes on.
    pub(super) fn round(
        &mut self,
        plan: &Plan<'_>,
        mut tell: impl FnMut(RunEvent) -> Result<(), Error>,
    ) -> Result<ControlFlow<()>, Error> {
        let (entries, mut ended, mut has_failed) = (&mut self.entries, BTreeSet::new(), false);
        let tests: Vec<Test> = entries.iter().map(|entry| entry.test.clone()).collect();
        pool::run_in(self.scratch.path(), &plan.with(&tests), |event| {
            let event = match event {
                RunEvent::Started(at) if mem::replace(&mut entries[at].is_started, true) => RunEvent::Quiet,
                RunEvent::Ended(at, run) if run.story.is_postponed => {
                    // A test that was killed in favour of the optimised build has no result to keep.
                    entries[at].postponed =
                        Some(run).filter(|run| run.story.finished.is_some()).or(entries[at].postponed.take());
                    RunEvent::Postponed(at)
                }
                RunEvent::Ended(at, run) => {
                    has_failed |= !run.status().is_success();
                    ended.insert(entries[at].index);
                    // A delay test gets its whole budget again, while an unchanged test shares one among its rounds.
                    let earlier = entries[at].postponed.take().filter(|_| tests[at].unchanged.is_some());
                    RunEvent::Ended(at, further(earlier, run))
                }
                event => event,
            };
            tell(event.renumbered(|at| entries[at].index))
        })?;
        entries.retain(|entry| !ended.contains(&entry.index));
        let stops = plan.interrupt.wish() != Wish::GoOn || has_failed && plan.on_failure == OnFailure::Stop;
        Ok(if stops { ControlFlow::Break(()) } else { ControlFlow::Continue(()) })
    }

    /// Gives the remaining tests the binaries of another `build`. Returns how long that build has taken.
    pub(super) fn rebuild(
        &mut self,
        build: impl FnOnce() -> Result<Vec<Test>, Error>,
        mut tell: impl FnMut(RunEvent) -> Result<(), Error>,
    ) -> Result<Duration, Error> {
        tell(RunEvent::Rebuilding)?;
        let (started, rebuilt) = (Instant::now(), build());
        tell(RunEvent::Rebuilt(started.elapsed()))?;
        let rebuilt = rebuilt?;
        self.entries.iter_mut().for_each(|entry| entry.test.renew(&rebuilt));
        Ok(started.elapsed())
    }

    /// Reports what the postponed tests have covered, when the run ends before their next turn.
    pub(super) fn end(mut self, plan: &Plan<'_>, tell: impl FnMut(RunEvent) -> Result<(), Error>) -> Result<(), Error> {
        self.end_some(plan, |_| true, tell)
    }

    /// The same for the tests that `get_no_turn`.
    pub(super) fn end_some(
        &mut self,
        plan: &Plan<'_>,
        get_no_turn: impl FnMut(&mut Entry) -> bool,
        mut tell: impl FnMut(RunEvent) -> Result<(), Error>,
    ) -> Result<(), Error> {
        for Entry { index, test, postponed, .. } in self.entries.extract_if(.., get_no_turn) {
            let Some(mut run) = postponed else { continue };
            if test.unchanged.is_none() {
                // An error such as a missing expected failure may only be due to the slow build, so such a test counts as not run.
                if matches!(run.status(), Status::Error(_)) {
                    continue;
                }
                run.story
                    .notes
                    .push("this search was not optimised, because the run has ended before that build".to_owned());
            }
            if plan.interrupt.wish() != Wish::GoOn {
                run.leave = Leave::Stopped;
            }
            tell(RunEvent::Ended(index, run))?;
        }
        Ok(())
    }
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
