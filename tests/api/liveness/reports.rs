//! A report shows the damage, and says nothing that is false.

use super::{Answers, Said};
use delay::{
    Checker, Mode, Payload, Time, choose, monitor,
    net::{Delivery, Link, Network},
    sync::mpsc,
    task,
    time::{Duration, sleep},
};
use delay_harness::harness::failure;

const PATIENT: Checker = Checker::new().budget(Duration::from_hours(1)).max_steps(8_192);
const TICK: Duration = Duration::from_millis(100);

/// The steps of the failure, and its report with single spaces between the words.
fn report<F: Future<Output = ()>>(checker: Checker, body: impl Fn() -> F + Send + Sync) -> (u64, String) {
    let found = checker.check(body).failure.expect("the test fails");
    let text = failure::report_within(80, &found, "found", None).to_string();
    (found.trace.steps, text.split_whitespace().collect::<Vec<_>>().join(" "))
}

async fn idle() {
    loop {
        sleep(TICK).await;
    }
}

#[test]
fn a_way_back_that_closes_gradually_is_blamed_near_its_end_with_the_last_announcement() {
    const ATTEMPTS: u64 = 30;
    let (steps, text) = report(PATIENT, || async {
        monitor::register(Answers::default());
        let (ask, mut asked) = mpsc::channel(1);
        task::spawn_named("server", async move {
            asked.recv().await;
            monitor::announce(Said::Asked);
        });
        ask.send(()).await.expect("the server is there");
        task::spawn(async {
            // One of a few walks rarely has an attempt that succeeds, but one of many walks does.
            for _ in 0..ATTEMPTS {
                sleep(TICK).await;
                if choose(200).await == 199 {
                    return monitor::announce(Said::Answered);
                }
            }
            idle().await;
        });
    });
    // An attempt takes two steps.
    assert!(text.starts_with("dead end") && steps.abs_diff(2 * ATTEMPTS) <= 16, "{text}");
    assert!(text.contains("server receives"), "the cause of the last announcement is missing in {text}");
}

/// A client asks twice. The server decides at its start whether it will forget the first question.
async fn forgets_a_question() {
    monitor::register(Answers::default());
    let (ask, mut asked) = mpsc::channel(1);
    task::spawn_named("server", async move {
        let mut is_forgetful = choose(2).await == 1;
        for _ in 0..2 {
            asked.recv().await;
            if !std::mem::take(&mut is_forgetful) {
                monitor::announce(Said::Answered);
            }
        }
        idle().await;
    });
    monitor::announce(Said::Asked);
    monitor::announce(Said::Asked);
    for question in ["first", "second"] {
        sleep(TICK).await;
        ask.send(question).await.expect("the server is there");
    }
}

#[test]
fn damage_that_comes_after_the_dead_end_is_shown_next() {
    let (_, text) = report(PATIENT, forgets_a_question);
    let (_, next) = text.split_once("next:").unwrap_or_else(|| panic!("{text}"));
    assert!(next.contains("server receives") && next.contains("server announces Answered"), "{text}");
}

#[test]
fn a_body_that_polls_is_said_to_wait_in_its_loop() {
    let (_, text) = report(PATIENT, || async {
        let is_stuck = choose(2).await == 1;
        choose(2).await;
        task::spawn_named("helper", sleep(TICK)).await.expect("it does not panic");
        if is_stuck {
            idle().await;
        }
    });
    assert!(text.starts_with("dead end") && text.contains("from there main waits for a timer"), "{text}");
}

/// Loses a message by a script, and then ticks until the horizon.
async fn scripted_loss() {
    let net = Network::builder(Delivery::Fifo).payload(Payload::visible()).link(Link::any().drop_once()).build();
    let me = net.endpoint("me");
    me.send(me.address(), 1).await.expect("it is bound");
    task::spawn(idle());
}

const UP_TO_HORIZON: Checker = PATIENT.mode(Mode::Ses).time(Time::Ordered).horizon(Duration::from_secs(1));

#[test]
fn a_script_alone_is_blamed_only_if_the_default_schedule_fails() {
    const BLAME: &str = "the test scripts this fault, and no other order of tasks was found to pass";
    for failing in [0, 1] {
        let (_, text) = report(UP_TO_HORIZON, move || async move {
            // The monitor is still hot at the horizon, so no execution is known to end well.
            monitor::register(Answers { owed: 1 });
            scripted_loss().await;
            assert_ne!(choose(2).await, failing);
        });
        assert_eq!(text.contains(BLAME), failing == 0, "{text}");
    }
}

#[test]
fn the_default_schedule_is_tried_if_no_nearer_one_ends_well() {
    let (_, text) = report(UP_TO_HORIZON, || async {
        scripted_loss().await;
        if choose(2).await == 1 {
            monitor::register(Answers { owed: 1 });
            if choose(2).await == 1 {
                // The other outcomes use up the runs that an explanation may take.
                choose(1_000).await;
                panic!("both choices went wrong");
            }
        }
    });
    assert!(text.contains("in step 1; otherwise the test passes here: main chooses 1 of 2"), "{text}");
}
