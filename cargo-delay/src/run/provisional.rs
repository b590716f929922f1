//! Runs delay tests in a build that is not optimised, while the optimised build is made in the background.
//!
//! A test that runs out of time without a finding is postponed (`restarts.rs`), and gets its budget again in the optimised build.
//! From then on the run waits for that build, which further searches would slow down. So the remaining tests get only a brief turn,
//! in which a small test ends and an easy bug shows.
//!
//! Invariant: a run that ends earlier, for example at a failure, does not wait for the optimised build.

use super::{Plan, Provisional, RunEvent, interrupt::Wish, restarts::Restarts};
use crate::{exit::error::Error, suite::discover::Test};
use std::{
    ops::ControlFlow,
    sync::atomic::Ordering,
    time::{Duration, Instant},
};

/// The optimised build starts once a single test has run for this long, or once a test is postponed.
const LONG_TEST: Duration = Duration::from_secs(10);

/// About how long the optimised build takes.
const BUILD_TIME: Duration = Duration::from_mins(1);

/// How long a run of short tests waits before it starts the optimised build, if `earlier` runs have taken this long in total.
/// A run of a few seconds never starts the build, because the end of the run would cancel it.
pub(crate) fn patience(earlier: Duration) -> Duration {
    BUILD_TIME.saturating_sub(earlier).max(LONG_TEST)
}

/// The optimised build of the tests. Dropping it cancels the build.
pub(crate) trait OptimisedBuild {
    /// Starts the build in the background.
    fn start(&mut self) -> Result<(), Error>;
    /// Whether the started build has ended, with or without success.
    fn has_ended(&mut self) -> bool;
    /// Waits for the started build, and returns its tests.
    fn finish(self) -> Result<Vec<Test>, Error>;
}

/// Runs a plan whose tests are numbered from `first`. The build starts after `patience` at the latest. Returns whether the run goes on.
pub(crate) fn run(
    plan: &Plan<'_>,
    first: usize,
    (mut build, patience): (impl OptimisedBuild, Duration),
    mut tell: impl FnMut(RunEvent) -> Result<(), Error>,
) -> Result<ControlFlow<()>, Error> {
    let mut restarts = Restarts::new(plan, first)?;
    let (state, began) = (&Provisional::default(), Instant::now());
    let mut last_result = began;
    let flow = restarts.round(&Plan { provisional: Some(state), ..plan.with(plan.tests) }, |event| {
        match event {
            RunEvent::Ended(..) => last_result = Instant::now(),
            RunEvent::Postponed(_) => state.must_wait.store(true, Ordering::Relaxed),
            _ => {}
        }
        let is_slow = last_result.elapsed() >= LONG_TEST || began.elapsed() >= patience;
        tell(event)?;
        if state.is_building.load(Ordering::Relaxed) {
            state.is_superseded.store(build.has_ended(), Ordering::Relaxed);
        } else if (is_slow || state.must_wait.load(Ordering::Relaxed)) && plan.interrupt.wish() == Wish::GoOn {
            state.is_building.store(true, Ordering::Relaxed);
            tell(RunEvent::Optimising)?;
            build.start()?;
        }
        Ok(())
    })?;
    if flow.is_break() || restarts.entries.is_empty() {
        drop(build);
        return restarts.end(plan, tell).map(|()| flow);
    }
    let flow = restarts.rebuild(|| build.finish(), &mut tell).and_then(|_| restarts.round(plan, &mut tell));
    restarts.end(plan, tell).and(flow)
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;
    use crate::run::{
        OnFailure,
        interrupt::Interrupt,
        outcome::Status,
        tests::{FINISHED, STARTED, agreeing, script},
    };
    use delay_formats::protocol::{Command, Overrides};

    const NEVER: Duration = Duration::from_hours(1);

    /// A build in which all tests pass.
    struct Build {
        test: Test,
        is_instant: bool,
    }

    impl OptimisedBuild for Build {
        fn start(&mut self) -> Result<(), Error> {
            Ok(())
        }

        fn has_ended(&mut self) -> bool {
            self.is_instant
        }

        fn finish(self) -> Result<Vec<Test>, Error> {
            Ok(vec![self.test])
        }
    }

    fn passes() -> String {
        format!("say '{STARTED}'; say '{FINISHED}'")
    }

    fn runs_out_of_time() -> String {
        format!("{}; exec sleep 1000", agreeing("1", u64::MAX))
    }

    /// Runs these shell scripts as the tests of a provisional build, and lists the events.
    fn events(bodies: &[&str], patience: Duration, is_instant: bool) -> String {
        let directory = tempfile::tempdir().unwrap();
        let build = Build { test: script(directory.path(), "optimised", &passes()), is_instant };
        let scripts = bodies.iter().enumerate().map(|(at, body)| script(directory.path(), &format!("t{at}"), body));
        let plan = Plan {
            tests: &scripts.collect::<Vec<_>>(),
            request: Command::Test,
            overrides: Overrides::default(),
            threads: 1,
            cores: 1,
            on_failure: OnFailure::Stop,
            interrupt: &Interrupt::default(),
            provisional: None,
        };
        let mut events = Vec::new();
        let tell = |event| {
            match event {
                RunEvent::Ended(index, run) if run.status() == Status::Passed => events.push(format!("Pass({index})")),
                RunEvent::Ended(index, run) if run.status().is_success() => events.push(format!("Open({index})")),
                RunEvent::Ended(index, _) => events.push(format!("Fail({index})")),
                RunEvent::Started(_) | RunEvent::Postponed(_) | RunEvent::Optimising | RunEvent::Rebuilding => {
                    events.push(format!("{event:?}"));
                }
                _ => {}
            }
            Ok(())
        };
        _ = run(&plan, 0, (build, patience), tell).unwrap();
        events.join(" ")
    }

    #[test]
    fn earlier_runs_shorten_the_wait_but_a_short_run_starts_no_build() {
        let seconds = [0, 20, 55, 3_600].map(|earlier| patience(Duration::from_secs(earlier)).as_secs());
        assert_eq!(seconds, [60, 40, 10, 10]);
    }

    #[test]
    fn a_running_test_starts_again_when_the_optimised_build_is_ready() {
        let events = events(&["exec sleep 1000", "exit 1"], Duration::ZERO, true);
        assert_eq!(events, "Started(0) Optimising Postponed(0) Rebuilding Pass(0) Started(1) Pass(1)");
    }

    #[test]
    fn the_failure_of_a_later_test_ends_the_wait() {
        let events = events(&[&runs_out_of_time(), "exit 1"], NEVER, false);
        assert_eq!(events, "Started(0) Postponed(0) Optimising Started(1) Fail(1) Open(0)");
    }

    #[test]
    fn a_postponed_test_waits_for_the_build_and_a_later_test_gets_only_a_brief_turn() {
        let events = events(&[&runs_out_of_time(), "exec sleep 1000"], NEVER, false);
        assert_eq!(events, "Started(0) Postponed(0) Optimising Started(1) Postponed(1) Rebuilding Pass(0) Pass(1)");
    }

    #[test]
    #[cfg(all(target_os = "linux", not(delay_portable)))]
    fn a_test_that_is_killed_for_its_memory_causes_no_second_build() {
        let greedy = format!("{}; exec sleep 1000", agreeing("null", 1));
        assert_eq!(events(&[&greedy], NEVER, false), "Started(0) Open(0)");
    }

    #[test]
    fn a_failure_ends_the_run_without_a_second_build() {
        assert_eq!(events(&[&passes(), "exit 1", &passes()], NEVER, false), "Started(0) Pass(0) Started(1) Fail(1)");
    }
}
