//! What every algorithm has to do, the portfolio, and the counts of `Checker::measure`.

use super::jobs::{four_in_any_order, four_in_order, looks_now_and_then};
use delay::{
    Algorithm, Checker, Faults, Granularity, Payload, Reduction, Stop, choose, delay_test, flip,
    net::{Delivery, Network},
    task, time,
};
use std::{
    panic::catch_unwind,
    sync::atomic::{AtomicU64, Ordering},
    time::Duration,
};

fn checker(algorithm: Algorithm) -> Checker {
    Checker::new().algorithm(algorithm).probes(false).budget(Duration::from_hours(1))
}

fn finds_and_replays<F: Future<Output = ()>>(checker: Checker, body: fn() -> F) -> String {
    let [one, three] = [1, 3].map(|jobs| checker.jobs(jobs).check(body));
    let (name, text) = (one.coverage.algorithm.name(), one.sentences());
    assert_eq!(one.stop, three.stop, "{name}");
    let trace = one.failure.unwrap_or_else(|| panic!("{name}: {:?}: {text}", one.stop)).trace;
    assert_eq!(Checker::new().replay(&trace, body), trace, "{name}");
    text
}

async fn needs_its_message() {
    let net = Network::with_payload(Delivery::Unordered, Payload::visible());
    let (mut receiver, sender) = (net.endpoint("receiver"), net.endpoint("sender"));
    sender.send(receiver.address(), flip().await).await.expect("the receiver is bound");
    time::sleep(Duration::from_secs(1)).await;
    receiver.recv().await;
}

#[test]
fn each_finds_the_same_bug_with_any_number_of_jobs_and_replays_it() {
    for algorithm in &Algorithm::ALL[4..] {
        let checker = checker(algorithm.name().parse().unwrap());
        let text = finds_and_replays(checker, four_in_order);
        let start = if *algorithm == Algorithm::Pb { "found within 0 preemptions" } else { "found after" };
        assert!(text.starts_with(start), "{text}");
        finds_and_replays(checker, looks_now_and_then);
        finds_and_replays(checker.faults(Faults::NONE.drop(1)), needs_its_message);
    }
}

#[delay_test(mode = "pct-5000", samples = 10)]
async fn the_attribute_takes_an_algorithm() {
    four_in_any_order().await;
}

#[test]
fn each_says_what_it_covered() {
    let statements = [
        "9 executions sampled by a uniform choice at each step, up to a rising depth; other executions were not checked",
        "9 executions sampled by PCT (d = 5, k estimated); other executions were not checked",
        "9 executions sampled by PCT (d = 5, k = 5,000); other executions were not checked",
        "16 states and 32 transitions visited within 0 preemptions (none left); loops, and memory that tasks share, were not checked",
        "9 executions sampled by partial order sampling; other executions were not checked",
        "9 executions sampled by PCT over causal chains (d = 5); other executions were not checked",
        "9 executions sampled by a walk weighted by the steps left; other executions were not checked",
        "9 executions sampled by a walk weighted by the steps left on one object; other executions were not checked",
        "9 executions sampled by the explorer, with a uniform choice at a few steps; other executions were not checked",
        "every reachable state visited: 16 states and 32 transitions",
        "every execution visited up to the order of independent steps: ",
    ];
    for (algorithm, statement) in Algorithm::ALL[4..].iter().zip(statements) {
        let report = checker(*algorithm).samples(9).check(four_in_any_order);
        assert!(report.sentences().starts_with(statement), "{}", report.sentences());
        assert_eq!(report.is_complete(), matches!(algorithm, Algorithm::Portfolio | Algorithm::Concolic));
    }
}

#[test]
fn each_keeps_to_its_budgets() {
    let endless = || async {
        for _ in 0..u64::MAX {
            flip().await;
        }
    };
    for algorithm in &Algorithm::ALL[4..] {
        assert_eq!(checker(*algorithm).budget(Duration::from_millis(10)).check(endless).stop, Stop::Time);
    }
    for algorithm in [Algorithm::Pb, Algorithm::Portfolio] {
        assert_eq!(checker(algorithm).max_steps(30).max_states(50).check(endless).stop, Stop::States);
    }
    assert_eq!(checker(Algorithm::Pb).max_cache(1 << 16).check(endless).stop, Stop::Memory);
}

#[test]
fn a_task_that_spins_does_not_starve_the_others() {
    let report = checker(Algorithm::Pct).samples(30).max_steps(2_000).check(|| async {
        let other = task::spawn(async {
            for _ in 0..3 {
                task::yield_now().await;
            }
        });
        while !other.is_finished() {
            task::yield_now().await;
        }
    });
    assert_eq!((report.coverage.executions, report.coverage.truncated), (30, 0));
}

#[test]
fn shards_divide_the_samples() {
    let samples =
        |shard| checker(Algorithm::Urw).samples(9).shard(shard, 2).check(four_in_any_order).coverage.executions;
    assert_eq!([1, 2].map(samples), [5, 4]);
}

#[test]
fn settings_that_cannot_work_are_refused() {
    for (checker, message) in [
        (checker(Algorithm::Pos).max_delays(2), "`max_delays` has no meaning in mode \"pos\""),
        (checker(Algorithm::Pb).shard(1, 2), "`shard` has no meaning in mode \"pb\""),
        (checker(Algorithm::Portfolio).reduction(Reduction::Dpor), "mode is \"portfolio\", expected \"ses\""),
        (checker(Algorithm::Pct).temperature(9), "mode is \"pct\", expected \"random\""),
    ] {
        let panic = catch_unwind(|| checker.check(four_in_any_order)).unwrap_err().downcast::<String>().unwrap();
        assert!(panic.starts_with(message), "{panic}");
    }
}

#[test]
fn the_portfolio_exhausts_what_ses_does() {
    let [ses, portfolio] = [Algorithm::Ses, Algorithm::Portfolio].map(|algorithm| {
        checker(algorithm).granularity(Granularity::Op).check(|| async {
            for _ in 0..4 {
                task::spawn(async {
                    for _ in 0..8 {
                        task::yield_now().await;
                    }
                });
            }
        })
    });
    assert!(portfolio.is_complete(), "{}", portfolio.sentences());
    assert_eq!((ses.coverage.states, portfolio.coverage.states), (6_561, 6_561));
}

#[test]
fn the_portfolio_samples_what_needs_many_delays() {
    let body = || async { assert!(choose(50).await < 25 || choose(50).await + choose(50).await < 25) };
    assert!(!checker(Algorithm::Ses).max_states(300).check(body).is_failure());
    let text = finds_and_replays(checker(Algorithm::Portfolio).max_states(300), body);
    assert!(text.starts_with("found in a sample"), "{text}");
}

#[test]
fn the_portfolio_finds_what_only_another_explorer_does() {
    let body = || async {
        let (sender, mut receiver) = delay::sync::mpsc::unbounded_channel();
        for me in 0..9 {
            let sender = sender.clone();
            task::spawn(async move {
                task::yield_now().await;
                sender.send(me)
            });
        }
        let mut order = Vec::new();
        for _ in 0..9 {
            order.extend(receiver.recv().await);
        }
        assert!(!order.is_sorted());
    };
    assert!(!checker(Algorithm::Ses).max_states(300).check(body).is_failure());
    let failure = checker(Algorithm::Portfolio).max_states(300).measure(body).report.failure.unwrap();
    assert_eq!(failure.trace.explorer, "rtc");
    assert_eq!(Checker::new().replay(&failure.trace, body), failure.trace);
}

#[test]
fn a_measurement_counts_every_execution_and_step() {
    for algorithm in Algorithm::ALL {
        let started = AtomicU64::new(0);
        let measured = checker(*algorithm).measure(|| {
            started.fetch_add(1, Ordering::Relaxed);
            looks_now_and_then()
        });
        assert_eq!(measured.executions, started.into_inner(), "{algorithm:?}");
        assert!(measured.report.is_failure() && measured.steps > measured.report.coverage.totals.steps);
    }
    let [alone, probed] = [false, true].map(|probes| checker(Algorithm::Ses).probes(probes).measure(four_in_any_order));
    // Beside the search: a warm-up of four steps, and paths that were executed again to learn their next step.
    assert!(alone.states == 16 && alone.steps > alone.report.coverage.totals.steps + 4);
    let live = checker(Algorithm::Ses).probes(false).execution(delay::Execution::Live).measure(four_in_any_order);
    assert_eq!(live.steps, live.report.coverage.totals.steps + 4);
    assert!(probed.executions > alone.executions);
}

/// The one message that must not be lost is the 300th. A uniform walk spends the loss on one of the first.
#[test]
#[ignore = "long tier"]
fn sparse_samples_reach_a_late_fault() {
    let body = || async {
        let net = Network::new(Delivery::Fifo);
        let (sender, mut receiver) = (net.endpoint("sender"), net.endpoint("receiver"));
        for number in 0..400 {
            sender.send(receiver.address(), ()).await.unwrap();
            let arrived = time::timeout(Duration::from_secs(1), receiver.recv()).await;
            assert!(arrived.is_ok() || number != 300, "lost");
        }
    };
    let checker = |algorithm| checker(algorithm).time(delay::Time::Ordered).faults(Faults::NONE.drop(1)).probes(false);
    assert!(checker(Algorithm::Sparse).samples(20_000).measure(body).report.is_failure());
    assert!(!checker(Algorithm::Random).samples(200).measure(body).report.is_failure());
}

#[test]
fn a_sampler_tries_many_beginnings_of_an_endless_program_and_some_long_runs() {
    let fails = async |one_in: usize, after: u32| {
        let is_doomed = choose(one_in).await == one_in - 1;
        for round in 0.. {
            assert!(!is_doomed || round < after);
            time::sleep(Duration::from_secs(1)).await;
        }
    };
    for algorithm in [Algorithm::Random, Algorithm::Pct, Algorithm::Pos] {
        let checker = checker(algorithm).endless(true).jobs(1);
        let rare = checker.measure(|| fails(100, 0));
        assert!(
            rare.report.failure.is_some() && rare.steps < 10_000 * rare.executions,
            "{algorithm:?}: {}",
            rare.steps
        );
        assert!(checker.measure(|| fails(2, 5_000)).report.failure.is_some(), "{algorithm:?}");
    }
}
