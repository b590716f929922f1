//! A failure with lazy futures is reported only if eager ones show it too. However long it is, it must not get lost on the way.

use delay::{
    Faults, Payload, Time, choose,
    net::{Delivery, Network},
    sync::mpsc,
    task,
    time::{Duration, Instant, sleep_until, timeout},
};
use delay_core::live::{BodyFuture, Options};
use delay_explorers::{
    any::AnyExplorer,
    run_to_completion::RunToCompletion,
    search::{Program, budget::Budget, saved::Keep, search, surveys::retrace::Lead},
};
use delay_formats::{
    settings::{
        Algorithm, Limits, Settings,
        splits::{Class, Splits},
    },
    verdict::{Conclusion, Finding, Stop},
};
use std::sync::atomic::AtomicBool;

/// A body that always fails, and reports what has arrived in which order. Two executions are unlikely to report the same.
fn body() -> BodyFuture<'static> {
    Box::pin(async {
        let (sender, mut receiver) = mpsc::channel(1000);
        for task in 0..3 {
            let sender = sender.clone();
            task::spawn(async move {
                for _ in 0..30 {
                    sender.send((task, choose(3).await)).await.expect("it is open");
                }
            });
        }
        drop(sender);
        let mut all = Vec::new();
        while let Some(message) = receiver.recv().await {
            all.push(message);
        }
        Err(format!("{all:?}"))
    })
}

/// The same over a network with faults. The receiver also sleeps until a deadline that has passed, which tokio does without a step.
fn lossy_body() -> BodyFuture<'static> {
    Box::pin(async {
        let net = Network::with_payload(Delivery::PerSender, Payload::visible().cloned());
        let (mut receiver, sender, start) = (net.endpoint("receiver"), net.endpoint("sender"), Instant::now());
        let address = net.address("receiver");
        task::spawn_named("sender", async move {
            for number in 0..8 {
                _ = sender.send(address, number).await;
            }
        });
        let mut all = Vec::new();
        while let Ok(letter) = timeout(Duration::from_secs(1), receiver.recv()).await {
            all.push(letter.message);
            sleep_until(start).await;
        }
        Err(format!("{all:?}"))
    })
}

#[test]
fn a_random_execution_is_followed_to_the_same_end() {
    let lazy = Program { body: &body, options: Options { premises_are_given: true, ..Options::default() } };
    let findings = follow_samples(&lazy, &Splits::NONE.everywhere(Class::Poll).everywhere(Class::Attempt));
    assert!(findings.iter().all(|found| found.steps > 200));
}

#[test]
fn faults_of_messages_and_due_timers_are_followed_too() {
    let faults = Faults::NONE.drop(2).duplicate(2).delay(1);
    let mut options = Options { premises_are_given: true, faults, time: Time::Ordered, ..Options::default() };
    options.premises.reads_clock = true;
    let findings = follow_samples(&Program { body: &lossy_body, options }, &Splits::NONE.everywhere(Class::Due));
    assert!(findings.iter().any(|found| found.faults > 2));
}

/// Asserts that ten random executions fail in the same way with the `splits`. Returns them.
fn follow_samples(&lazy: &Program<'_>, splits: &Splits) -> Vec<Finding> {
    let (mut eager, mut findings) = (lazy, Vec::new());
    eager.options.splits = *splits;
    let (explorer, never) = (AnyExplorer::Rtc(RunToCompletion::default()), AtomicBool::new(false));
    let budget = Budget::start(Limits::default(), &never, &|_, _| ());
    for seed in 0..10 {
        let settings = Settings { mode: Algorithm::Random, seed, ..Settings::default() };
        let Conclusion::Finished(Stop::Found(found)) =
            search(lazy, &explorer, &settings, &budget, &Keep::nowhere()).stop
        else {
            panic!("every execution fails");
        };
        let again = Lead::of(lazy, &explorer, &found).and_then(|lead| lead.follow(eager, &explorer, &budget));
        assert_eq!(again.map(|again| again.violation).as_ref(), Some(&found.violation), "seed {seed}");
        findings.push(found);
    }
    findings
}
