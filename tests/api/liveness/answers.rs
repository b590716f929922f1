//! Ordinary programs with a ticker get an answer: a bound, a hang, or the reason why neither. The snapshots hold each kind of result.

use delay::{
    Checker, Faults, Mode, Report, Stop, Time, choose,
    node::Node,
    select,
    sync::{Notify, mpsc},
    task,
    time::{Duration, Instant, interval, sleep, timeout},
};
use delay_formats::{numbers::count, site::PACKAGES};
use delay_harness::harness::failure;
use std::{future::pending, sync::Arc};

const PATIENT: Checker = Checker::new().budget(Duration::from_hours(1));
/// The bare attribute. A program that does not let it end early would take the hour.
const BARE: Checker = PATIENT.as_if_without_budget();
const THREE: Checker = PATIENT.mode(Mode::Ses).max_delays(3).max_steps(8_192).max_states(5_000);

const TICK: Duration = Duration::from_millis(100);

fn ticker() -> task::JoinHandle<()> {
    task::spawn_named("ticker", async {
        let mut ticks = interval(TICK);
        loop {
            ticks.tick().await;
        }
    })
}

fn passes(report: &Report) -> bool {
    !report.is_failure() && report.coverage.doubt(&report.stop).is_none()
}

/// What its author reads, without the numbers of lines, the seed, and the number of samples, which follows from the seed.
fn text(report: &Report) -> String {
    let summary = report.summary();
    assert!(summary.lines().count() <= 3, "{summary}");
    let text = report.failure.as_ref().map_or(summary.clone(), |found| failure::report(found, &summary, None));
    assert!(PACKAGES.iter().all(|package| !text.contains(package)), "{text}");
    let parts = text.split("answers.rs:").map(|part| part.trim_start_matches(|c: char| c.is_ascii_digit()));
    let text = parts.collect::<Vec<_>>().join("answers.rs").replace(file!(), "answers.rs");
    let seed = report.failure.as_ref().map_or(0, |found| found.trace.seed);
    text.replace(&format!("(seed {seed})"), "(seed N)")
        .replace(&format!(" {}", count(report.coverage.probed, "sample")), " N samples")
}

async fn beside_a_ticker() {
    ticker();
    assert_eq!(task::spawn(async { 1 }).await.ok(), Some(1));
}

#[test]
fn a_bound_is_an_answer_and_no_complete_search() {
    let report = BARE.check(beside_a_ticker);
    assert!(passes(&report) && !report.is_complete() && report.stop == Stop::Delays, "{}", report.sentences());
    insta::assert_snapshot!("bound", text(&report));
    let asked = THREE.check(beside_a_ticker);
    assert_eq!(asked.coverage.strict_doubt(&asked.stop), None, "{}", asked.sentences());
}

#[test]
fn a_bound_stays_covered_when_further_delays_make_an_execution_long() {
    let report = PATIENT.max_steps(4_096).max_states(40_000).check(|| async {
        let mut heads = 0;
        for _ in 0..20 {
            heads += u32::from(delay::flip().await);
        }
        for _ in 0..heads / 5 * 3_000 {
            task::yield_now().await;
        }
    });
    let exact = report.coverage.bounds().find(|bound| bound.reach.is_none());
    assert!(exact.is_some_and(|bound| (1..5).contains(&bound.delays)), "{}", report.sentences());
}

#[test]
fn a_loop_that_polls_passes_early() {
    let report = BARE.check(|| async {
        let worker = task::spawn(task::yield_now());
        while !worker.is_finished() {
            sleep(TICK).await;
        }
    });
    assert!(passes(&report), "{}", report.sentences());
}

#[test]
fn a_loop_that_only_yields_passes() {
    let report = PATIENT.max_states(1_000).check(|| async {
        let worker = task::spawn(sleep(TICK));
        while !worker.is_finished() {
            task::yield_now().await;
        }
    });
    assert!(passes(&report), "{}", report.sentences());
}

#[test]
fn a_race_after_many_idle_ticks_is_found() {
    let report = BARE.check(|| async {
        let (sender, mut requests) = mpsc::channel(1);
        task::spawn(async move {
            let mut ticks = interval(TICK);
            for idle in 0.. {
                select! {
                    _ = ticks.tick() => {}
                    _ = requests.recv() => return assert!(idle != 20, "the session has expired"),
                }
            }
        });
        sender.send(()).await.unwrap();
    });
    assert!(report.is_failure(), "{}", report.sentences());
}

#[test]
fn a_search_without_a_baseline_is_open_until_it_finishes() {
    let report = PATIENT.faults(Faults::NONE.crash(1)).max_states(10).probes(false).check(|| async {
        for name in ["a", "b", "c"] {
            Node::start(name, task::yield_now);
        }
    });
    insta::assert_snapshot!("open", text(&report));
}

async fn forgets_to_drop() {
    ticker();
    let (sender, mut receiver) = mpsc::channel(1);
    sender.send(()).await.expect("it is open");
    while receiver.recv().await.is_some() {}
}

#[test]
fn a_body_that_hangs_in_every_schedule_fails_unless_it_is_endless() {
    let report = BARE.max_steps(8_192).check(forgets_to_drop);
    insta::assert_snapshot!("hang", text(&report));
    let trace = report.failure.unwrap().trace;
    assert_eq!(PATIENT.replay(&trace, forgets_to_drop), trace);
    assert!(THREE.check(forgets_to_drop).is_failure());
    insta::assert_snapshot!("endless", text(&THREE.endless(true).check(forgets_to_drop)));
}

#[test]
fn a_hang_within_the_bound_is_found_and_names_the_wait() {
    let report = THREE.check(|| async {
        let (ticker, notify) = (ticker(), Arc::new(Notify::new()));
        let theirs = Arc::clone(&notify);
        task::spawn_named("worker", async move { theirs.notify_waiters() });
        notify.notified().await;
        ticker.abort();
    });
    assert!(
        text(&report).contains("never returns") && text(&report).lines().nth(1).unwrap().ends_with("at answers.rs"),
        "{}",
        text(&report)
    );
}

#[test]
fn a_hang_names_what_the_joined_task_waits_for() {
    let report = THREE.check(|| async {
        let (_ticker, (_sender, mut receiver)) = (ticker(), mpsc::channel::<()>(1));
        task::spawn_named("worker", async move { receiver.recv().await }).await.unwrap();
    });
    assert!(text(&report).contains("meanwhile:\n  worker waits for a message"), "{}", text(&report));
}

#[test]
fn a_body_that_means_to_run_for_ever_stays_green_and_says_so() {
    let parks = || async {
        beside_a_ticker().await;
        pending::<()>().await;
    };
    let parked = THREE.check(parks);
    let bounded = parked.coverage.bounded.unwrap();
    assert_eq!(THREE.max_steps(bounded.steps as u32).check(parks).coverage.states, bounded.states);
    assert!(passes(&parked) && text(&parked).contains("the body never returned"), "{}", text(&parked));
    let busy = THREE.check(|| async {
        let ticker = ticker();
        while !ticker.is_finished() {
            sleep(TICK).await;
        }
    });
    assert!(!busy.is_failure() && text(&busy).contains("the body never returned"), "{}", text(&busy));
}

#[test]
fn a_long_wait_is_no_hang() {
    let counts = THREE.check(|| async {
        let hour = task::spawn(async {
            for _ in 0..36_000 {
                sleep(TICK).await;
            }
        });
        hour.await.unwrap();
    });
    assert!(!counts.is_failure(), "{}", text(&counts));
    for checker in [THREE, THREE.time(Time::Ordered)] {
        let sleeps = checker.check(|| async {
            ticker();
            task::spawn(sleep(Duration::from_hours(100))).await.unwrap();
        });
        assert!(!sleeps.is_failure() && !passes(&sleeps), "{}", text(&sleeps));
    }
}

#[test]
fn a_guard_that_runs_out_is_named_and_a_timeout_that_was_handled_is_not() {
    let guarded = || timeout(Duration::from_secs(5), task::spawn_named("worker", task::yield_now()));
    insta::assert_snapshot!("guard", text(&BARE.check(|| async { assert!(guarded().await.is_ok()) })));
    let handled = BARE.check(|| async {
        let is_done = guarded().await.is_ok();
        sleep(TICK).await;
        assert!(is_done);
    });
    assert!(handled.is_failure() && !text(&handled).contains("guards"), "{}", text(&handled));
}

#[test]
fn a_limit_of_the_claim_is_named_only_if_it_was_met() {
    let check = |measures: bool| {
        text(&BARE.check(move || async move {
            let start = Instant::now();
            sleep(TICK * (1 + choose(2).await as u32)).await;
            assert!(!measures || start.elapsed() >= TICK);
        }))
    };
    assert!(!check(false).contains("elapsed"));
    insta::assert_snapshot!("complete", check(true));
}

#[test]
fn other_searches_have_one_line_too() {
    let flips = || async {
        for _ in 0..6 {
            choose(2).await;
        }
    };
    let checkers = [PATIENT.max_delays(3), PATIENT.mode(Mode::Ss).max_delays(1), PATIENT.max_steps(3)];
    let mut texts = checkers.map(|checker| text(&checker.check(flips))).to_vec();
    texts.push(text(&PATIENT.check(|| async {})));
    insta::assert_snapshot!("others", texts.join("\n"));
}

#[test]
fn the_trace_of_a_fixed_bug_is_not_replayed_for_ever() {
    let body = |is_fixed| async move {
        ticker();
        assert!(delay::flip().await || is_fixed);
    };
    let fixed = BARE.replay(&BARE.check(|| body(false)).failure.unwrap().trace, || body(true));
    assert_eq!((fixed.steps, BARE.replay(&fixed, || body(true)).steps), (2_048, 2_048));
}
