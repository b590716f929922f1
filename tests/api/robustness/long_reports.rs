//! The report of a long execution has few deviations and few lines, and blames a step only if the test ends well without it.

use delay::{
    Checker, Mode, Time, invariant,
    net::{Delivery, Link, Network},
    prelude::*,
    time::{Duration, sleep, timeout},
};
use delay_harness::harness::{Failure, failure};

const TICK: Duration = Duration::from_millis(100);
const CHECKER: Checker = Checker::new().budget(Duration::from_hours(1));

fn text(failure: &Failure) -> String {
    failure::report_within(80, failure, "found", Some("cargo delay replay TRACE")).to_string()
}

async fn ticker() {
    loop {
        sleep(TICK).await;
    }
}

/// A client waits a minute for a lost answer, and a watchdog notices after three seconds. Two other tasks only make noise.
async fn lost_answer() {
    invariant(
        "nobody is missed",
        |seen| if seen.get::<bool>("missed") == Some(&true) { Err("late".into()) } else { Ok(()) },
    );
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    let (mut client, mut server) = (net.endpoint("client"), net.endpoint("server"));
    task::spawn_named("noise", ticker());
    task::spawn_named("more noise", ticker());
    let address = server.address();
    task::spawn_named("client", async move {
        for request in 0..10 {
            sleep(TICK).await;
            let _ = client.send(address, request).await;
            let _ = timeout(600 * TICK, client.recv()).await;
        }
    });
    task::spawn_named("server", async move {
        for _ in 0..10 {
            let Ok(mail) = timeout(30 * TICK, server.recv()).await else { return observe("missed", true) };
            let _ = server.send(mail.from, mail.message).await;
        }
    });
}

#[test]
fn a_sampled_failure_keeps_only_its_fault_and_shows_who_waits() {
    for seed in 0..5 {
        let checker = CHECKER.mode(Mode::Random).seed(seed).time(Time::Ordered).max_steps(2_000);
        let failure = checker.faults(Faults::NONE.drop(1)).check(lost_answer).failure.expect("it fails");
        let text = text(&failure);
        assert_eq!(failure.trace.schedule.len(), 1, "{text}");
        assert!(text.contains("the default one:\n  fault in step ") && text.contains("1 deviation from"), "{text}");
        let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(
            words.contains("client has waited since step ") && words.contains("a timer that is due at 60."),
            "{text}"
        );
        assert!(text.lines().count() < 60 && !text.contains("noise has waited"), "{text}");
    }
}

#[test]
fn no_step_is_blamed_if_the_other_schedule_only_fails_later() {
    for (later, is_blamed) in [(false, true), (true, false)] {
        let report = CHECKER.mode(Mode::Ses).time(Time::Ordered).check(move || async move {
            task::spawn(ticker());
            assert!(choose(2).await == 1, "at once");
            task::spawn(async move {
                sleep(2_000 * TICK).await;
                assert!(!later, "much later");
            });
        });
        let text = text(&report.failure.expect("it fails"));
        assert!(text.contains("at once"), "{text}");
        assert_eq!(text.contains("; otherwise"), is_blamed, "{text}");
    }
}

#[test]
fn a_hang_after_a_scripted_loss_is_blamed_on_the_script() {
    let report = CHECKER.mode(Mode::Ses).time(Time::Ordered).check(|| async {
        task::spawn(ticker());
        let link = Link::to("own").drop_once();
        let mut own = Network::builder(Delivery::Fifo).payload(Payload::visible()).link(link).build().endpoint("own");
        let _ = own.send(own.address(), 7).await;
        own.recv().await;
    });
    let text = text(&report.failure.expect("it hangs"));
    assert!(text.lines().any(|line| line.starts_with('>') && line.contains("faults  loses 7")), "{text}");
    assert!(text.contains("why: the test scripts this fault") && !text.contains("never dropped"), "{text}");
}

#[test]
fn no_step_is_blamed_if_the_other_schedule_hangs() {
    let report = CHECKER.mode(Mode::Ses).time(Time::Ordered).check(|| async {
        task::spawn(ticker());
        assert!(choose(2).await == 1, "at once");
        sync::Notify::new().notified().await;
    });
    let text = text(&report.failure.expect("it fails"));
    assert!(text.contains("at once") && !text.contains("; otherwise"), "{text}");
}
