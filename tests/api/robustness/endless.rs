//! Programs that do not terminate by themselves, and very long ones.

use delay::{Checker, End, Mode, sync::mpsc, task, time};
use std::time::Duration;

/// A server that sends a heartbeat for ever, and a body that waits for two of them.
async fn heartbeat() {
    let (sender, mut receiver) = mpsc::channel(8);
    task::spawn_named("server", async move {
        let mut interval = time::interval(Duration::from_millis(100));
        loop {
            interval.tick().await;
            if sender.send("beat").await.is_err() {
                std::future::pending::<()>().await;
            }
        }
    });
    for _ in 0..2 {
        assert_eq!(receiver.recv().await, Some("beat"));
    }
}

async fn spins_for_ever() {
    task::spawn_named("loop", async {
        loop {
            task::yield_now().await;
        }
    });
}

#[test]
fn a_truncated_run_never_claims_everything() {
    let report = Checker::new().max_steps(50).check(spins_for_ever);
    assert!(!report.is_failure());
    assert_eq!(report.coverage.truncated, 1);
    assert!(!report.is_complete());
    let said = report.sentences();
    assert!(said.contains("1 execution cut at max_steps or the horizon: later steps were not checked"), "{said}");
    assert!(!said.contains("every"), "{said}");
}

#[test]
fn a_heartbeat_server_is_dropped_with_the_body() {
    let report = Checker::new().end(End::Body).max_steps(60).max_delays(3).check(heartbeat);
    report.assert_passed();
    assert!(report.coverage.executions > 0, "some execution ends with the body");
}

#[test]
fn a_heartbeat_server_runs_on_until_it_is_cut() {
    let report = Checker::new().max_steps(60).max_delays(1).check(spins_for_ever);
    report.assert_passed();
    assert!(report.coverage.truncated > 0);
}

#[test]
#[ignore = "weekly tier"]
fn an_execution_of_a_million_steps_is_no_trouble() {
    async fn long() {
        let (sender, mut receiver) = mpsc::channel(4);
        task::spawn(async move {
            for n in 0..250_000_u32 {
                let _ = sender.send(n).await;
            }
        });
        for n in 0..250_000_u32 {
            assert_eq!(receiver.recv().await, Some(n));
            task::yield_now().await;
            task::yield_now().await;
        }
    }
    let checker = Checker::new().max_steps(2_000_000).max_delays(0).budget(Duration::from_mins(10));
    let sampled = checker.mode(Mode::Ss).check(long);
    sampled.assert_passed();
    assert!(sampled.coverage.longest >= 1_000_000, "{}", sampled.coverage.longest);
    // As many states wait in the frontier as there are steps: neither their paths nor the stack may grow with the depth.
    let exhaustive = checker.mode(Mode::Ses).check(long);
    exhaustive.assert_passed();
    assert!(exhaustive.coverage.states >= 1_000_000, "{}", exhaustive.coverage.states);
}

const PATIENT: Checker = Checker::new().jobs(1).budget(Duration::from_hours(1));

async fn beats() {
    loop {
        time::sleep(Duration::from_secs(1)).await;
    }
}

#[test]
fn an_endless_task_does_not_hide_a_shallow_bug() {
    let report = PATIENT.check(|| async {
        task::spawn(beats());
        assert_ne!(delay::choose(5).await, 4);
    });
    assert!(report.is_failure() && report.coverage.states < 1_000, "{}", report.sentences());
}

#[test]
fn neither_does_a_loop_that_begins_after_a_delay() {
    let report = PATIENT.mode(Mode::Ses).max_states(10_000).check(|| async {
        match delay::choose(5).await {
            0 => {}
            4 => panic!("behind the loops"),
            _ => beats().await,
        }
    });
    assert!(report.is_failure(), "{}", report.sentences());
}

async fn late_choice(outcomes: usize) {
    for _ in 0..3_000 {
        task::yield_now().await;
    }
    assert!(delay::choose(outcomes).await < 2);
}

#[test]
fn long_executions_are_still_searched_to_their_ends() {
    let report = PATIENT.check(|| late_choice(2));
    assert!(report.is_complete(), "{}", report.sentences());
    assert_eq!(report.coverage.states, 1 + 3_000 + 2);
    let beside_a_loop = PATIENT.mode(Mode::Ses).check(|| async {
        task::spawn(beats());
        late_choice(3).await;
    });
    assert!(beside_a_loop.is_failure());
}

#[test]
fn a_cut_execution_names_its_loop_and_the_remedies() {
    let said = PATIENT.max_steps(50).check(spins_for_ever).sentences();
    let line = include_str!("endless.rs").lines().position(|line| line.contains("yield_now")).expect("the loop") + 1;
    assert!(said.contains(&format!("still running at that limit: loop at {}:{line}", file!())), "{said}");
    assert!(said.contains("`checkpoint`") && said.contains("end = \"body\"") && said.contains("`horizon`"), "{said}");
}

/// One random execution in fifty fails, and none with fewer than 27 delays.
async fn many_heads() {
    let mut heads = 0;
    for _ in 0..40 {
        heads += u32::from(delay::flip().await);
    }
    assert!(heads < 27);
}

#[test]
fn without_a_mode_a_large_search_samples_first() {
    let checker = PATIENT.max_states(20_000);
    assert!(checker.check(many_heads).sentences().starts_with("found in a sample"));
    assert!(!checker.mode(Mode::Ses).check(many_heads).is_failure());
}

#[test]
fn a_failure_at_the_end_of_every_long_execution_is_found_early() {
    let report = PATIENT.check(|| async {
        for _ in 0..20 {
            task::spawn(task::yield_now());
        }
        for _ in 0..3 {
            late_choice(1).await;
        }
        Err::<(), _>("at last")
    });
    assert!(report.is_failure() && report.coverage.states < 10_000, "{}", report.sentences());
}
