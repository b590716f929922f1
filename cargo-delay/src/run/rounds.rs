//! Runs the tests of both engines in rounds, which reports see as one run. A test can be postponed once, and then starts again in the
//! next round. Between two rounds, the code that was too slow is built again with optimisation.
//!
//! A delay test is postponed if the provisional build is too slow for it. That result is never reported, and the test gets its whole
//! budget again.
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
    time::{Duration, Instant, SystemTime},
};

/// The code that has to be optimised before the next round.
pub(crate) enum Slow {
    Model,
    /// Hot crates, and the ids of the binaries that need a fast build.
    Unchanged {
        crates: Vec<String>,
        binaries: Vec<String>,
    },
}

/// A test that has not ended.
struct Entry {
    /// The test's place in the run.
    index: usize,
    test: Test,
    is_postponed: bool,
    /// The result of a postponed unchanged test, which stands unless the next round gets further.
    first_pass: Option<Box<TestRun>>,
}

impl Entry {
    fn has_passed(&self) -> bool {
        self.first_pass.as_ref().is_some_and(|run| run.status() == Status::Passed)
    }

    fn waits_for_model(&self) -> bool {
        self.is_postponed && self.test.unchanged.is_none()
    }

    /// Moves the test to its binary in a new build.
    fn renew(&mut self, rebuilt: &[Test]) {
        let Test { binary, unchanged, .. } = &mut self.test;
        let is_same = |new: &&Test| new.binary.id == binary.id && new.unchanged.is_some() == unchanged.is_some();
        let Some(new) = rebuilt.iter().find(is_same) else { return };
        binary.clone_from(&new.binary);
        if let (Some(job), Some(new)) = (unchanged, &new.unchanged) {
            job.optimised.clone_from(&new.optimised);
        }
    }
}

/// As [`super::run`], for one plan after another. Events number the tests across all plans. The unchanged tests of a plan share its
/// `budget`. `optimise` builds the tests again, and returns them.
pub(crate) fn run(
    plans: &[Plan<'_>],
    budget: impl Fn(&Plan<'_>) -> Option<Duration>,
    mut optimise: impl FnMut(Slow) -> Result<Vec<Test>, Error>,
    mut tell: impl FnMut(RunEvent) -> Result<(), Error>,
) -> Result<(), Error> {
    let mut first = 0;
    for plan in plans {
        if run_plan(plan, first, budget(plan), &mut optimise, &mut tell)?.is_break() {
            break;
        }
        first += plan.tests.len();
    }
    Ok(())
}

/// Runs a plan whose tests are numbered from `first`. Returns whether the run goes on.
fn run_plan(
    plan: &Plan<'_>,
    first: usize,
    budget: Option<Duration>,
    mut optimise: impl FnMut(Slow) -> Result<Vec<Test>, Error>,
    mut tell: impl FnMut(RunEvent) -> Result<(), Error>,
) -> Result<ControlFlow<()>, Error> {
    let mut flow = ControlFlow::Continue(());
    let entry = |(index, test)| Entry { index, test, is_postponed: false, first_pass: None };
    let mut entries: Vec<Entry> = (first..).zip(plan.tests.iter().cloned()).map(entry).collect();
    let (mut cutoff, mut ends) = (plan.cutoff, budget.and_then(|budget| SystemTime::now().checked_add(budget)));
    while !entries.is_empty() {
        let tests = with_turns(&entries, plan.threads, ends);
        let has_failed = round(&Plan { cutoff: cutoff.take(), ..plan.with(&tests) }, &mut entries, &mut tell)?;
        let is_interrupted = plan.interrupt.wish() != Wish::GoOn;
        if is_interrupted || has_failed && plan.on_failure == OnFailure::Stop {
            flow = ControlFlow::Break(());
            // After a failure, each test that has started still gets a result.
            for entry in entries.extract_if(.., |entry| is_interrupted || !entry.waits_for_model()) {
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
                entry.renew(&rebuilt);
            }
        }
    }
    Ok(flow)
}

/// Runs a plan with one test for each entry, and removes the entries that end. Returns whether a test has failed.
fn round(
    plan: &Plan<'_>,
    entries: &mut Vec<Entry>,
    mut tell: impl FnMut(RunEvent) -> Result<(), Error>,
) -> Result<bool, Error> {
    let (mut ended, mut has_failed) = (Vec::new(), false);
    super::run(plan, |event| {
        tell(match event {
            RunEvent::Started(at) if entries[at].is_postponed => RunEvent::Quiet,
            RunEvent::Started(at) => RunEvent::Started(entries[at].index),
            RunEvent::Progress(at, progress) => RunEvent::Progress(entries[at].index, progress),
            RunEvent::Failing(at, failing) => RunEvent::Failing(entries[at].index, failing),
            RunEvent::Ended(at, run) if run.story.is_postponed && !entries[at].is_postponed => {
                let entry = &mut entries[at];
                (entry.is_postponed, entry.first_pass) = (true, entry.test.unchanged.is_some().then_some(run));
                RunEvent::Postponed(entry.index)
            }
            RunEvent::Ended(at, run) => {
                has_failed |= !run.status().is_success();
                ended.push(entries[at].index);
                RunEvent::Ended(entries[at].index, further(entries[at].first_pass.take(), run))
            }
            event => event,
        })
    })?;
    entries.retain(|entry| !ended.contains(&entry.index));
    Ok(has_failed)
}

fn slow(entries: &[Entry]) -> Option<Slow> {
    if entries.iter().any(Entry::waits_for_model) {
        return Some(Slow::Model);
    }
    let crates = entries.iter().find_map(|entry| entry.test.unchanged.as_ref()?.optimised.as_ref())?.requested();
    let asking = entries.iter().filter(|entry| entry.first_pass.as_ref().is_some_and(|run| run.story.needs_fast_build));
    let binaries = Vec::from_iter(asking.map(|entry| entry.test.binary.id.clone()).collect::<BTreeSet<_>>());
    (!crates.is_empty() || !binaries.is_empty()).then_some(Slow::Unchanged { crates, binaries })
}

/// The tests of a round that `ends` at that time. Those that have not passed yet come first, and do not share their time with the others.
fn with_turns(entries: &[Entry], threads: usize, ends: Option<SystemTime>) -> Vec<Test> {
    let open = entries.partition_point(|entry| !entry.has_passed());
    let with_turn = |(at, entry): (usize, &Entry)| {
        let (mut test, has_passed) = (entry.test.clone(), entry.has_passed());
        if let Some(job) = &mut test.unchanged {
            let is_first_pass = !entry.is_postponed && entries.len() > threads;
            let spent = entry.first_pass.as_ref().map_or(Duration::ZERO, |run| run.elapsed);
            let sharers = (if has_passed { entries.len() } else { open } - at).div_ceil(threads) as u32;
            job.turn = ends.map(|ends| Turn { is_first_pass, spent, has_passed, ends, sharers });
            job.optimised.take_if(|_| entry.is_postponed);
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

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;
    use crate::run::{
        interrupt::Interrupt,
        tests::{FINISHED, STARTED, script},
    };
    use delay_formats::protocol::{Command, Overrides};

    fn passes() -> String {
        format!("say '{STARTED}'; say '{FINISHED}'")
    }

    /// Runs these shell scripts as the delay tests of a provisional build, and lists the events. In the optimised build, all tests pass.
    /// Each plan has two tests.
    fn events(bodies: &[&str], patience: Duration) -> String {
        let directory = tempfile::tempdir().unwrap();
        let optimised = script(directory.path(), "optimised", &passes());
        let scripts = bodies.iter().enumerate().map(|(at, body)| script(directory.path(), &format!("t{at}"), body));
        let plan = Plan {
            tests: &scripts.collect::<Vec<_>>(),
            request: Command::Test,
            overrides: Overrides::default(),
            threads: 1,
            cores: 1,
            on_failure: OnFailure::Stop,
            interrupt: &Interrupt::default(),
            cutoff: Some(Instant::now() + patience),
        };
        let mut events = Vec::new();
        let tell = |event| {
            match event {
                RunEvent::Ended(index, run) if run.status().is_success() => events.push(format!("Ended({index})")),
                RunEvent::Ended(index, _) => events.push(format!("Failed({index})")),
                RunEvent::Started(_) | RunEvent::Postponed(_) | RunEvent::Rebuilding => {
                    events.push(format!("{event:?}"));
                }
                _ => {}
            }
            Ok(())
        };
        let plans: Vec<_> = plan.tests.chunks(2).map(|tests| plan.with(tests)).collect();
        run(&plans, |_| None, |_| Ok(vec![optimised.clone()]), tell).unwrap();
        events.join(" ")
    }

    #[test]
    fn a_slow_test_and_all_after_it_wait_for_the_optimised_build() {
        let events = events(&["exec sleep 1000", "exit 1"], Duration::ZERO);
        assert_eq!(events, "Started(0) Postponed(0) Rebuilding Ended(0) Started(1) Ended(1)");
    }

    #[test]
    #[cfg(all(target_os = "linux", not(delay_portable)))]
    fn a_test_that_is_killed_for_its_memory_causes_no_second_build() {
        let greedy = format!("{}; exec sleep 1000", crate::run::tests::agreeing("null", 1));
        assert_eq!(events(&[&greedy], Duration::from_hours(1)), "Started(0) Ended(0)");
    }

    #[test]
    fn tests_are_numbered_across_plans() {
        let events = events(&[&passes(), &passes(), "exit 1", &passes()], Duration::from_hours(1));
        assert_eq!(events, "Started(0) Ended(0) Started(1) Ended(1) Started(2) Failed(2)");
    }

    #[test]
    fn a_failure_ends_the_run_without_a_second_build() {
        let events = events(&[&passes(), "exit 1", &passes()], Duration::from_hours(1));
        assert_eq!(events, "Started(0) Ended(0) Started(1) Failed(1)");
    }
}
