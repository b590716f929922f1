//! A search that makes movers at once ends in the same states as one that tries all orders. `MOVER_PROGRAMS=1000` makes it long.
//!
//! Counts can differ without a missed outcome: the history of a `watch` receiver has its rank among the others, which no task can see.

use super::{
    programs::{self, Random},
    shared_programs,
};
use delay::{Checker, Granularity, Reduction, Report, checkpoint, flip, sync::mpsc, task};
use delay_formats::settings::splits::Splits;
use std::{env, fmt::Debug, time::Duration};

const PATIENT: Checker = Checker::new().jobs(1).budget(Duration::from_hours(1));
/// The search alone: a probe could hide what it misses.
const SEARCH: Checker = PATIENT.search_from(&Splits::NONE).as_if_large();

fn compare<P: Debug>(draw: impl Fn(&mut Random) -> P, check: impl Fn(Checker, &P) -> Report) {
    let number = env::var("MOVER_PROGRAMS").map_or(60, |number| number.parse().expect("a number"));
    let (mut compared, mut reduced, mut wrong) = (0, 0, Vec::new());
    for seed in 0..number {
        let program = draw(&mut Random(seed * 7_919));
        let all = check(SEARCH.reduction(Reduction::None).max_states(3_000), &program);
        if !all.is_complete() {
            continue;
        }
        let some = check(SEARCH.max_states(100_000), &program);
        let ends =
            [&all, &some].map(|report| (report.coverage.end_states, report.coverage.cache, report.is_complete()));
        if ends[0] != ends[1] {
            wrong.push(format!("{seed}: {ends:?} {program:?}"));
        }
        compared += 1;
        reduced += u64::from(some.coverage.states < all.coverage.states);
    }
    println!("{compared} programs compared, {reduced} with fewer states");
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    assert!(reduced * 10 >= number, "{reduced} programs had movers");
}

fn with_movers(granularity: Granularity) -> Granularity {
    if granularity == Granularity::Op { Granularity::Send } else { granularity }
}

fn check(checker: Checker, program: &programs::Program) -> Report {
    let checker = checker.granularity(with_movers(program.granularity)).explorer(program.explorer);
    checker.faults(program.faults).time(program.time).check(|| async { programs::start(program) })
}

#[test]
fn with_channels_and_tasks() {
    compare(programs::program, check);
}

#[test]
fn with_time_and_faults() {
    compare(programs::hostile, check);
}

#[test]
fn with_locks_and_signals() {
    compare(shared_programs::program, |checker, program| {
        checker.granularity(with_movers(program.granularity)).check(|| async { shared_programs::start(program) })
    });
}

/// The first of two senders to a channel with room for one. The other never sends.
async fn winner() -> u8 {
    let (sender, mut receiver) = mpsc::channel(1);
    let other = sender.clone();
    task::yield_now().await;
    task::spawn(async move { sender.send(0).await });
    task::spawn(async move { other.send(1).await });
    receiver.recv().await.expect("one sends")
}

#[test]
fn a_failure_is_found_and_replays_without_movers() {
    for loser in 0..2 {
        let body = || async move { assert_ne!(winner().await, loser) };
        let failure = SEARCH.check(body).failure.expect("either can win");
        assert_eq!(Checker::new().replay(&failure.trace, body), failure.trace);
    }
}

#[test]
fn a_loop_of_movers_starves_no_other_task() {
    for (forgets, chooses) in [(false, false), (false, true), (true, false), (true, true)] {
        let report = SEARCH.max_steps(600).check(|| async move {
            task::spawn(async move {
                loop {
                    if forgets {
                        checkpoint(&());
                    }
                    task::yield_now().await;
                    if chooses {
                        flip().await;
                    }
                }
            });
            let lock = delay::sync::Mutex::new(());
            for round in 0..3 {
                drop(lock.lock().await);
                assert!(round < 2);
            }
        });
        assert!(report.is_failure(), "{forgets} {chooses}: {}", report.sentences());
    }
}

#[test]
fn only_a_large_search_has_movers_and_it_says_so() {
    let independent = |checker: Checker, tasks| {
        let report = checker.check(|| async move { (0..tasks).for_each(|_| _ = task::spawn(task::yield_now())) });
        assert!(report.is_complete() && report.coverage.met_choice);
        (report.coverage.states, report.sentences().contains("independent steps in one order"))
    };
    assert_eq!(independent(PATIENT, 3), (1 << 3, false));
    assert_eq!(independent(PATIENT.reduction(Reduction::None), 13), (1 << 13, false));
    assert_eq!(independent(PATIENT, 40), (2, true));
    assert_eq!(independent(PATIENT.jobs(2), 40), (2, true));
}
