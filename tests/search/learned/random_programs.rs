//! Random programs: what was learnt comes to what is executed.

use super::{
    programs::{Program, Random, hostile, program, start},
    shared_programs,
};
use delay::{Checker, Execution, Report, Stop};
use delay_formats::settings::splits::Splits;
use std::{fmt::Debug, ops::Range, time::Duration};

/// What a search comes to: states, transitions, executions, states for each bound, and the longest execution.
type Numbers = (u64, u64, u64, Vec<u64>, u64);

/// What a search comes to, if it comes to its end.
fn numbers(program: &Program, execution: Execution) -> Option<Numbers> {
    let checker = Checker::new().granularity(program.granularity).cache(program.cache).explorer(program.explorer);
    let report =
        bounded(checker.faults(program.faults).time(program.time), execution).check(|| async { start(program) });
    if matches!(report.stop, Stop::Impossible(_)) { None } else { numbers_of(&report, program, execution) }
}

/// The same of a program over what tasks share beside mailboxes.
fn numbers_of_shared(program: &shared_programs::Program, execution: Execution) -> Option<Numbers> {
    let checker = Checker::new().granularity(program.granularity).cache(program.cache).explorer(program.explorer);
    let report = bounded(checker, execution).check(|| async { shared_programs::start(program) });
    if execution == Execution::Learned {
        let sentences = report.sentences();
        let why =
            sentences.split("your code ran again at each step, because of ").nth(1).and_then(|why| why.lines().next());
        let is_order = why == Some("a timeout or biased select! around a future that is already ready");
        assert!(why.is_none() || is_order, "{program:?}: {sentences}");
    }
    numbers_of(&report, program, execution)
}

fn bounded(checker: Checker, execution: Execution) -> Checker {
    checker.search_from(&Splits::NONE).execution(execution).max_states(3_000).budget(Duration::from_hours(1)).seed(3)
}

fn numbers_of(report: &Report, program: &impl Debug, execution: Execution) -> Option<Numbers> {
    assert!(!report.is_failure(), "{program:?} {execution:?}: {:?}", report.stop);
    assert!(!matches!(report.stop, Stop::Nondeterministic(_)), "{program:?} {execution:?}: {:?}", report.stop);
    assert_ne!(report.coverage.cache, delay::Cache::Off, "{program:?} {execution:?}: merged states differed");
    let coverage = &report.coverage;
    let strata = coverage.states_per_bound.clone();
    let numbers = (coverage.states, coverage.transitions, coverage.executions, strata, coverage.longest);
    report.is_complete().then_some(numbers)
}

/// Compares the programs that are drawn at these places.
fn compare<P: Debug>(
    places: Range<usize>,
    mut random: Random,
    draw: impl Fn(&mut Random) -> P,
    numbers: impl Fn(&P, Execution) -> Option<Numbers>,
) {
    let mut compared = 0;
    for (number, program) in (0..places.end).map(|number| (number, draw(&mut random))).skip(places.start) {
        let live = numbers(&program, Execution::Live);
        assert_eq!(numbers(&program, Execution::Learned), live, "{number}: {program:?}");
        compared += usize::from(live.is_some_and(|(states, ..)| states > 20));
    }
    assert!(compared * 4 >= places.len(), "{compared} programs were small enough and had something to choose");
}

/// The programs of each tier.
const QUICK: Range<usize> = 0..30;
const LONG: Range<usize> = QUICK.end..300;

#[test]
fn what_was_learnt_comes_to_what_live_execution_comes_to() {
    compare(QUICK, Random(11), program, numbers);
}

#[test]
fn time_and_faults_are_learnt_as_they_are() {
    compare(QUICK, Random(12), hostile, numbers);
}

#[test]
fn what_tasks_share_is_learnt_as_it_is() {
    compare(QUICK, Random(13), shared_programs::program, numbers_of_shared);
}

#[test]
#[ignore = "weekly tier"]
fn more_programs_are_learnt() {
    compare(LONG, Random(11), program, numbers);
}

#[test]
#[ignore = "weekly tier"]
fn more_programs_with_time_and_faults_are_learnt() {
    compare(LONG, Random(12), hostile, numbers);
}

#[test]
#[ignore = "weekly tier"]
fn more_programs_that_share_are_learnt() {
    compare(LONG, Random(13), shared_programs::program, numbers_of_shared);
}
