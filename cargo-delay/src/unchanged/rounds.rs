//! Shares the time of a run: first the baseline of every test, then the rest for those that want more.
//!
//! Until time runs short a search is a function of its seed, so the second round loses little by beginning it again.
//! A test also waits for the second round if it has asked for optimised dependencies, which are built between the rounds.

use crate::{
    cli::UnchangedArgs,
    exit::error::Error,
    run::{
        self, OnFailure, Plan, RunEvent,
        interrupt::Wish,
        outcome::{Leave, Status, TestRun},
        rest::{Rest, rebuilding},
    },
    suite::{
        discover::Test,
        job::{Job, Optimised, Turn},
    },
};
use delay_formats::protocol::{ErrorKind, Verdict};
use delay_sim::wire::{Settings, Switch};
use std::{
    collections::BTreeMap,
    time::{Duration, SystemTime},
};

const RUN_BUDGET: Duration = Duration::from_mins(5);

/// A test in a round.
#[derive(Default)]
struct Entry {
    /// In the plan.
    index: usize,
    /// The time and the result of its first pass.
    spent: Duration,
    has_passed: bool,
}

impl Entry {
    fn after(index: usize, first_pass: &TestRun) -> Self {
        Self { index, spent: first_pass.elapsed, has_passed: first_pass.status() == Status::Passed }
    }
}

/// The tests of a round that `ends` at that time. Those that have not passed yet come first, and do not share their time with the others.
fn with_turns(plan: &Plan<'_>, entries: &[Entry], is_first_pass: bool, ends: Option<SystemTime>) -> Vec<Test> {
    let open = entries.partition_point(|entry| !entry.has_passed);
    let with_turn = |(at, &Entry { index, spent, has_passed }): (usize, &Entry)| {
        let sharers = (if has_passed { entries.len() } else { open } - at).div_ceil(plan.threads) as u32;
        let (mut test, turn) =
            (plan.tests[index].clone(), ends.map(|ends| Turn { is_first_pass, spent, has_passed, ends, sharers }));
        test.unchanged.iter_mut().for_each(|job| job.turn = turn);
        test
    };
    entries.iter().enumerate().map(with_turn).collect()
}

/// As [`run::run`]. `is_bounded` says that the user has given each test its length. `optimise` builds the same tests again,
/// with the named crates optimised.
pub(crate) fn run(
    plan: &Plan<'_>,
    arguments: &UnchangedArgs,
    is_bounded: bool,
    optimise: impl FnOnce(&[String]) -> Result<(), Error>,
    mut tell: impl FnMut(RunEvent) -> Result<(), Error>,
) -> Result<(), Error> {
    // Each race of requests brings its own time.
    let races_requests = |job: &Job| job.policy.settings.parse().is_ok_and(|it: Settings| it.has(Switch::RaceRequests));
    let is_bounded = is_bounded || plan.tests.iter().filter_map(|test| test.unchanged.as_ref()).any(races_requests);
    let budget = arguments.run_budget.map(Duration::from_millis).or((!is_bounded).then_some(RUN_BUDGET));
    let ends = budget.and_then(|budget| SystemTime::now().checked_add(budget));
    let (mut postponed, mut is_halted) = (BTreeMap::new(), false);
    let entries: Vec<Entry> = (0..plan.tests.len()).map(|index| Entry { index, ..Entry::default() }).collect();
    let all = with_turns(plan, &entries, plan.tests.len() > plan.threads, ends);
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
    let mut entries: Vec<Entry> = postponed.iter().map(|(index, run)| Entry::after(*index, run)).collect();
    entries.sort_by_key(|entry| entry.has_passed);
    let is_stopped = is_halted && plan.on_failure == OnFailure::Stop || plan.interrupt.wish() != Wish::GoOn;
    if !is_stopped && !entries.is_empty() {
        let optimised = plan.tests.iter().find_map(|test| test.unchanged.as_ref()?.optimised.as_ref());
        let requested = optimised.map(Optimised::requested).unwrap_or_default();
        let build_time =
            if requested.is_empty() { Duration::ZERO } else { rebuilding(&mut tell, || optimise(&requested))?.1 };
        // The build is not part of the run's time.
        let mut tests = with_turns(plan, &entries, false, ends.map(|ends| ends + build_time));
        tests.iter_mut().filter_map(|test| test.unchanged.as_mut()).for_each(|job| job.optimised = None);
        let rest = Rest::postponed(entries.iter().map(|entry| entry.index).collect());
        run::run(&plan.with(&tests), |event| match rest.translate(event) {
            RunEvent::Ended(index, run) => tell(RunEvent::Ended(index, further(postponed.remove(&index), run))),
            event => tell(event),
        })?;
    }
    // The run was cut short. What the first pass has covered stands.
    let is_interrupted = plan.interrupt.wish() != Wish::GoOn;
    postponed.into_iter().try_for_each(|(index, mut run)| {
        run.leave = if is_interrupted { Leave::Stopped } else { run.leave };
        tell(RunEvent::Ended(index, run))
    })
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
