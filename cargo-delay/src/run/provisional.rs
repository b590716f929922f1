//! Runs delay tests in a build without optimisation, for as long as that build is fast enough.
//!
//! Invariant: no result of that build is reported if a time limit has ended the search. Such a test starts again in the optimised
//! build, with its whole budget.

use super::{OnFailure, Plan, RunEvent, interrupt::Wish, outcome::Leave, rest::Rest};
use crate::exit::error::Error;
use std::time::{Duration, Instant};

/// How long all the tests of a run may take without optimisation.
pub(crate) const PATIENCE: Duration = Duration::from_secs(10);

/// Runs the delay tests, which come first in a plan, until one of them needs the optimised build.
pub(crate) fn run(
    plan: &Plan<'_>,
    patience: Duration,
    mut tell: impl FnMut(RunEvent) -> Result<(), Error>,
) -> Result<Rest, Error> {
    let count = plan.tests.iter().take_while(|test| test.unchanged.is_none()).count();
    let provisional = Plan { cutoff: Some(Instant::now() + patience), ..plan.with(&plan.tests[..count]) };
    let (mut rest, mut has_failed) = (Rest::all(plan), false);
    super::run(&provisional, |event| match event {
        RunEvent::Ended(index, run) if run.story.is_postponed && run.leave != Leave::Stopped => {
            rest.postponed.insert(index);
            tell(RunEvent::Postponed(index))
        }
        RunEvent::Ended(index, run) => {
            has_failed |= !run.status().is_success();
            rest.indices.retain(|other| *other != index);
            tell(RunEvent::Ended(index, run))
        }
        event => tell(event),
    })?;
    if plan.interrupt.wish() != Wish::GoOn {
        rest.postponed.clear();
        rest.indices.clear();
    } else if has_failed && plan.on_failure == OnFailure::Stop {
        rest.indices.retain(|index| rest.postponed.contains(index));
    }
    Ok(rest)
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

    /// Runs these shell scripts as tests. Returns the tests that have ended, and the rest.
    fn run_scripts(bodies: &[&str], patience: Duration) -> (Vec<usize>, Rest) {
        let directory = tempfile::tempdir().unwrap();
        let scripts = bodies.iter().enumerate().map(|(at, body)| script(directory.path(), &format!("t{at}"), body));
        let plan = Plan {
            tests: &scripts.collect::<Vec<_>>(),
            request: Command::Test,
            overrides: Overrides::default(),
            threads: 1,
            on_failure: OnFailure::Stop,
            interrupt: &Interrupt::default(),
            cutoff: None,
        };
        let mut ended = Vec::new();
        let rest = run(&plan, patience, |event| {
            if let RunEvent::Ended(index, _) = event {
                ended.push(index);
            }
            Ok(())
        });
        (ended, rest.unwrap())
    }

    #[test]
    fn a_slow_test_and_all_after_it_wait_for_the_optimised_build() {
        let (ended, rest) = run_scripts(&["exec sleep 1000", "exit 1"], Duration::ZERO);
        assert!(ended.is_empty() && rest.indices == [0, 1], "{ended:?} {rest:?}");
        let starts = [0, 1].map(|at| rest.translate(RunEvent::Started(at)));
        assert!(matches!(starts, [RunEvent::Quiet, RunEvent::Started(1)]), "{starts:?}");
    }

    #[test]
    #[cfg(all(target_os = "linux", not(delay_portable)))]
    fn a_test_that_is_killed_for_its_memory_causes_no_second_build() {
        let greedy = format!("{}; exec sleep 1000", crate::run::tests::agreeing("null", 1));
        let (ended, rest) = run_scripts(&[&greedy], Duration::from_hours(1));
        assert!(ended == [0] && rest.indices.is_empty() && rest.postponed.is_empty(), "{ended:?} {rest:?}");
    }

    #[test]
    fn a_failure_ends_the_run_without_a_second_build() {
        let passes = format!("say '{STARTED}'; say '{FINISHED}'");
        let (ended, rest) = run_scripts(&[&passes, "exit 1", &passes], Duration::from_hours(1));
        assert!(ended == [0, 1] && rest.indices.is_empty() && rest.postponed.is_empty(), "{ended:?} {rest:?}");
    }
}
