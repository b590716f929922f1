//! The progress that a search reports has the counts of its result, whichever strategy or thread is at work.

use delay::{prelude::*, sync::mpsc};
use delay_core::live::Options;
use delay_explorers::{
    any::AnyExplorer,
    round_robin::RoundRobin,
    search::{
        Outcome, Program,
        budget::{Budget, Progress},
        saved::Keep,
        search,
        strategies::{self, Facts, Parts, Resources, Samplers},
        surveys::scout::Splitter,
    },
};
use delay_formats::settings::{Algorithm, Limits, Settings, Shard};
use delay_harness::harness::Erased;
use std::{
    sync::{
        Mutex,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    time::Duration,
};

async fn fan_in() {
    let (sender, mut receiver) = mpsc::unbounded_channel();
    for task in 0..5 {
        let sender = sender.clone();
        task::spawn(async move {
            for value in 0..4 {
                task::yield_now().await;
                let _ = sender.send((task, value));
            }
        });
    }
    drop(sender);
    while receiver.recv().await.is_some() {}
}

/// A clock that is a second later each time that it is read, so that every look at it reports progress.
fn hurried() -> Duration {
    static SECONDS: AtomicU64 = AtomicU64::new(0);
    Duration::from_secs(SECONDS.fetch_add(1, Relaxed))
}

fn reports(
    limits: Limits,
    run: impl FnOnce(Program<'_>, &AnyExplorer, Budget<'_>) -> Outcome,
) -> (Vec<Progress>, Outcome) {
    let (reports, interrupted, body) = (Mutex::new(Vec::new()), AtomicBool::new(false), Erased(&fan_in));
    let report = |_, progress: &Progress| reports.lock().expect("no report panics").push(*progress);
    let budget = Budget::start(limits, &interrupted, &report).with_clock(Some(hurried));
    let program = Program { body: &body, options: Options::default() };
    let outcome = run(program, &AnyExplorer::Rr(RoundRobin::default()), budget);
    (reports.into_inner().expect("no report panics"), outcome)
}

#[test]
fn samplers_report_the_states_of_the_exhaustive_search() {
    let limits = Limits { states: Some(4_000), ..Limits::default() };
    let (reports, outcome) = reports(limits, |program, explorer, budget| {
        let facts = Facts {
            samplers: Samplers::Default,
            has_probes: true,
            wants_proof: false,
            may_end_early: false,
            default_steps: 50,
            body_steps: 50,
            is_endless: false,
            has_horizon: false,
            shard: Shard::WHOLE,
            may_exceed_bound: false,
            has_long_stalls: false,
        };
        let (splitter, others) = (Splitter::default(), Vec::new());
        let mut resources = Resources {
            budget,
            baseline_budget: None,
            baseline: None,
            samples: 0,
            restarts: 0,
            unconfirmed: Vec::new(),
            splitter,
            others,
            parts: Parts::ALL,
        };
        strategies::search(
            program,
            explorer,
            &Settings { limits, ..Settings::default() },
            facts,
            &mut resources,
            &strategies::end_search,
        )
        .outcome
    });
    assert!(outcome.coverage.probed > 0, "samples follow the exhaustive search");
    assert!(reports.is_sorted_by_key(|progress| progress.executions));
    assert_eq!(reports.last().unwrap().states, outcome.coverage.states);
}

#[test]
fn threads_that_sample_report_the_samples_of_all() {
    let settings = Settings { mode: Algorithm::Random, samples: Some(200), jobs: 2, ..Settings::default() };
    let (reports, outcome) = reports(Limits::default(), |program, explorer, budget| {
        search(program, explorer, &settings, &budget, &Keep::nowhere())
    });
    assert_eq!(outcome.coverage.executions, 200);
    assert_eq!(reports.iter().map(|progress| progress.executions).max(), Some(199), "those before the last");
}
