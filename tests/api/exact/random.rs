//! Random programs under delay, under the reference, and on tokio. `EXACT_SEEDS=0..20000` says which.

use super::{
    program::{By, Line, Logs, Program, program, with_corners},
    reference::{blocked, outcomes},
    run::Run,
};
use delay::{Checker, Execution, Flavor, Reduction, Report, Time, time};
use delay_formats::{settings::splits::Splits, verdict::Stop};
use std::{collections::BTreeSet, env, ops::Range, sync::Mutex, time::Duration};

/// The search alone: a probe could hide what it misses.
const SEARCH: Checker = Checker::new()
    .time(Time::Ordered)
    .budget(Duration::from_hours(1))
    .execution(Execution::Live)
    .search_from(&Splits::NONE);

fn seeds(usual: Range<u64>) -> Range<u64> {
    let Ok(range) = env::var("EXACT_SEEDS") else { return usual };
    let range = range.split_once("..").and_then(|(from, to)| Some(from.parse().ok()?..to.parse().ok()?));
    range.expect("EXACT_SEEDS is a range such as 0..20000")
}

/// Says of all programs what is wrong with them.
fn each(usual: Range<u64>, judge: impl Fn(&Program) -> Result<(), String>) {
    let wrong: Vec<String> = seeds(usual)
        .filter_map(|seed| {
            let program = with_corners(seed);
            judge(&program).err().map(|what| format!("seed {seed}: {what}\n  {program:?}"))
        })
        .collect();
    assert!(wrong.is_empty(), "{} programs:\n{}", wrong.len(), wrong.join("\n"));
}

fn check(checker: &Checker, program: &Program, at_end: impl Fn(Logs) + Sync) -> Report {
    checker.check(|| async {
        let (run, _tasks) = Run::start(program, || ());
        // With ordered time, until nothing else can happen.
        time::sleep(Duration::from_hours(100)).await;
        at_end(run.logs());
        // What is left goes with the execution, in no step.
        delay::task::spawn(async move {
            let _kept = run;
            delay::sync::Semaphore::new(0).acquire().await.ok();
        });
    })
}

/// Each outcome of the reference is met, and no other is reported.
fn compare(checker: &Checker, program: &Program, is_one_thread: bool) -> Result<(), String> {
    let (possible, met) = (outcomes(program, is_one_thread), Mutex::new(BTreeSet::new()));
    if possible.contains(&blocked()) {
        let stop = check(checker, program, |_| ()).stop;
        let is_deadlock = matches!(&stop, Stop::Found(finding) if finding.violation.kind() == "deadlock");
        return if is_deadlock { Ok(()) } else { Err(format!("its thread can be blocked for good: {stop:?}")) };
    }
    let report = check(checker, program, |logs| _ = met.lock().expect("not poisoned").insert(logs));
    let met = met.into_inner().expect("not poisoned");
    if !report.is_complete() || report.coverage.cache != delay::Cache::State {
        return Err(format!("{:?} {}", report.stop, report.sentences()));
    }
    if let Some(missed) = possible.difference(&met).next() {
        return Err(format!("missed {missed:?}"));
    }
    if met == possible {
        return Ok(());
    }
    let report = check(checker, program, |logs| assert!(possible.contains(&logs), "impossible {logs:?}"));
    if report.is_complete() { Ok(()) } else { Err(format!("{:?}", report.stop)) }
}

#[test]
fn a_search_has_the_outcomes_of_the_reference() {
    each(0..10, |program| compare(&SEARCH, program, false));
}

/// A receive granted beside an eager send; an abort before a start.
#[test]
fn so_it_has_in_rare_cases() {
    for seed in [744, 1528, 5772, 7564, 14730, 19195, 19366] {
        assert_eq!(compare(&SEARCH, &program(seed), false), Ok(()));
    }
}

#[test]
fn so_it_has_on_one_thread() {
    each(0..10, |program| compare(&SEARCH.flavor(Flavor::CurrentThread), program, true));
}

#[test]
#[ignore = "weekly tier"]
fn so_it_has_for_more_seeds() {
    each(10..100, |program| compare(&SEARCH, program, false));
    each(10..100, |program| compare(&SEARCH.flavor(Flavor::CurrentThread), program, true));
}

#[test]
fn so_it_has_with_every_op_a_step() {
    each(0..5, |program| compare(&SEARCH.search_from(&Splits::ALL), program, false));
}

#[test]
#[ignore = "long tier"]
fn learned_execution_visits_the_same() {
    each(0..40, |program| {
        let [live, learned] = [Execution::Live, Execution::Learned].map(|execution| {
            let report = check(&SEARCH.execution(execution), program, |_| ());
            (
                report.coverage.states,
                report.coverage.transitions,
                report.sentences().contains("does not see"),
                report.stop,
            )
        });
        if live == learned { Ok(()) } else { Err(format!("{live:?} live, {learned:?} learned")) }
    });
}

#[test]
#[ignore = "long tier"]
fn movers_lead_to_the_same_ends() {
    each(0..40, |program| {
        let search = SEARCH.execution(Execution::Learned).as_if_large();
        let [all, some] = [search.reduction(Reduction::None), search].map(|search| {
            let report = check(&search, program, |_| ());
            (report.coverage.end_states, report.stop)
        });
        if all == some { Ok(()) } else { Err(format!("{all:?} in all orders, {some:?} with movers")) }
    });
}

/// Such a program may keep a thread of tokio for good.
fn blocks(program: &Program) -> bool {
    program.iter().flatten().any(|line| matches!(line, Line::Poll(By::Blocking, _)))
}

#[test]
fn where_tokio_ends_with_a_paused_clock_the_reference_does() {
    each(0..200, |program| {
        if blocks(program) {
            return Ok(());
        }
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
        let logs = runtime.expect("it needs no threads").block_on(async {
            let (run, _tasks) = Run::start(program, || ());
            time::sleep(Duration::from_hours(100)).await;
            run.logs()
        });
        if outcomes(program, true).contains(&logs) { Ok(()) } else { Err(format!("tokio shows {logs:?}")) }
    });
}

/// However far the tasks have come when they are looked at, that is the beginning of an outcome.
#[test]
fn what_tokio_shows_the_reference_has() {
    let runtime =
        tokio::runtime::Builder::new_multi_thread().worker_threads(3).enable_time().build().expect("threads can start");
    let _entered = runtime.enter();
    let dawdle = || match fastrand::u32(..400) {
        ..150 => std::thread::yield_now(),
        spins => (150..spins).for_each(|_| std::hint::spin_loop()),
    };
    each(0..30, |program| {
        if blocks(program) {
            return Ok(());
        }
        let possible = outcomes(program, false);
        (0..20).try_for_each(|_| {
            let (run, tasks) = Run::start(program, dawdle);
            std::thread::sleep(Duration::from_micros(200));
            let logs = run.logs();
            tasks.iter().for_each(delay::task::AbortHandle::abort);
            let begins = |whole: &Logs| whole.iter().zip(&logs).all(|(whole, log)| whole.starts_with(log));
            if possible.iter().any(begins) { Ok(()) } else { Err(format!("tokio shows {logs:?}")) }
        })
    });
}
