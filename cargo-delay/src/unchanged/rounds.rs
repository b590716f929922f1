//! Shares the time of a run: first a short pass over every test, then the rest for those that want more.
//!
//! Until time runs short a search is a function of its seed, so the second round loses little by beginning it again.
//! A test also waits for the second round if it has asked for optimised dependencies, which are built between the rounds.

use crate::{
    cli::UnchangedArgs,
    discover::Test,
    error::Error,
    interrupt::Wish,
    job::{Optimised, Turn},
    outcome::{Leave, TestRun},
    run::{self, OnFailure, Plan, RunEvent},
};
use delay_formats::protocol::{ErrorKind, Verdict};
use std::{
    collections::BTreeMap,
    time::{Duration, Instant, SystemTime},
};

const RUN_BUDGET: Duration = Duration::from_mins(5);

/// As [`run::run`]. `is_bounded` says that the user has given each test its length. `optimise` builds the same tests again,
/// with the named crates optimised.
pub(crate) fn run(
    plan: &Plan<'_>,
    arguments: &UnchangedArgs,
    is_bounded: bool,
    optimise: impl FnOnce(&[String]) -> Result<(), Error>,
    mut tell: impl FnMut(RunEvent) -> Result<(), Error>,
) -> Result<(), Error> {
    let budget = arguments.run_budget.map(Duration::from_millis).or((!is_bounded).then_some(RUN_BUDGET));
    let ends = budget.and_then(|budget| SystemTime::now().checked_add(budget));
    let round = |indices: &[(usize, Duration)], is_first_pass, ends: Option<SystemTime>| -> Vec<Test> {
        let with_turn = |(at, &(index, spent)): (usize, &(usize, Duration))| {
            let (mut test, sharers) = (plan.tests[index].clone(), (indices.len() - at).div_ceil(plan.threads) as u32);
            let turn = ends.map(|ends| Turn { is_first_pass, spent, ends, sharers });
            test.unchanged.iter_mut().for_each(|job| job.turn = turn);
            test
        };
        indices.iter().enumerate().map(with_turn).collect()
    };
    let (mut postponed, mut is_halted) = (BTreeMap::new(), false);
    let all = round(
        &(0..plan.tests.len()).map(|index| (index, Duration::ZERO)).collect::<Vec<_>>(),
        plan.tests.len() > plan.threads,
        ends,
    );
    run::run(&plan.with(&all), |event| match event {
        RunEvent::Ended(index, run) if run.story.is_postponed && run.leave == Leave::Undisturbed => {
            postponed.insert(index, run);
            tell(RunEvent::Postponed(index))
        }
        event => {
            is_halted |= matches!(&event, RunEvent::Ended(_, run) if !run.status().is_success());
            tell(event)
        }
    })?;
    let indices: Vec<_> = postponed.iter().map(|(index, run)| (*index, run.elapsed)).collect();
    let is_stopped = is_halted && plan.on_failure == OnFailure::Stop || plan.interrupt.wish() != Wish::GoOn;
    if !is_stopped && !indices.is_empty() {
        let optimised = plan.tests.iter().find_map(|test| test.unchanged.as_ref()?.optimised.as_ref());
        let (requested, began) = (optimised.map(Optimised::requested).unwrap_or_default(), Instant::now());
        if !requested.is_empty() {
            optimise(&requested)?;
        }
        // The build is not part of the run's time.
        let mut tests = round(&indices, false, ends.map(|ends| ends + began.elapsed()));
        tests.iter_mut().filter_map(|test| test.unchanged.as_mut()).for_each(|job| job.optimised = None);
        run::run(&plan.with(&tests), |event| match event {
            RunEvent::Progress(at, progress) => tell(RunEvent::Progress(indices[at].0, progress)),
            RunEvent::Ended(at, run) => {
                tell(RunEvent::Ended(indices[at].0, further(postponed.remove(&indices[at].0), run)))
            }
            RunEvent::Started(_) | RunEvent::Postponed(_) | RunEvent::Quiet => tell(RunEvent::Quiet),
        })?;
    }
    // The run was cut short. What the first pass has covered stands.
    let is_interrupted = plan.interrupt.wish() != Wish::GoOn;
    postponed.into_iter().try_for_each(|(index, mut run)| {
        run.leave = if is_interrupted { Leave::Stopped } else { run.leave };
        tell(RunEvent::Ended(index, run))
    })
}

/// The run that has got further, with the time of both.
fn further(first: Option<Box<TestRun>>, second: Box<TestRun>) -> Box<TestRun> {
    let Some(first) = first else { return second };
    let steps = |run: &TestRun| run.story.finished.as_ref().map(|finished| finished.steps);
    let verdict = second.story.finished.as_ref().map(|finished| &finished.verdict);
    let has_nothing = matches!(
        verdict,
        Some(Verdict::Passed | Verdict::Unfinished | Verdict::Error { kind: ErrorKind::Inconclusive, .. })
    );
    let has_less = has_nothing && second.leave == Leave::Undisturbed && steps(&second) < steps(&first);
    let elapsed = first.elapsed + second.elapsed;
    Box::new(TestRun { elapsed, ..*if has_less { first } else { second } })
}
