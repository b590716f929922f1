//! What the random programs do not have: plain memory, specifications, crashes, sets of tasks, time.

use super::{CHECKER, finds, passes};
use delay::{
    Faults, Flavor, Mode, Time,
    prelude::*,
    sync::{Notify, mpsc, oneshot},
    time::{Duration, Instant},
};
use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering::SeqCst},
};

const SECOND: Duration = Duration::from_secs(1);

async fn two_pairs() {
    let (sender, mut receiver) = mpsc::unbounded_channel();
    for name in ["a", "b"] {
        let sender = sender.clone();
        task::spawn(async move { sender.send(name).and_then(|()| sender.send(name)) });
    }
    assert_eq!(receiver.recv().await, receiver.recv().await, "torn");
}

#[test]
fn every_search_comes_between_two_sends() {
    for mode in [Mode::Ses, Mode::Ss, Mode::SesSs, Mode::Random] {
        finds(&CHECKER.mode(mode).samples(200).max_delays(4), "torn", two_pairs);
    }
    finds(&CHECKER.jobs(2).mode(Mode::Ses).reduction(delay::Reduction::None), "torn", two_pairs);
    finds(&CHECKER.reduction(delay::Reduction::Dpor), "torn", two_pairs);
}

#[delay_test(flavor = "current_thread")]
async fn on_one_thread_nothing_does() {
    two_pairs().await;
}

#[test]
fn a_wake_between_a_look_at_memory_and_the_wait_is_lost() {
    let body = || async {
        let shared = Arc::new((AtomicBool::new(false), Notify::new()));
        let theirs = Arc::clone(&shared);
        let waits = task::spawn(async move {
            if !theirs.0.load(SeqCst) {
                theirs.1.notified().await;
            }
        });
        shared.0.store(true, SeqCst);
        shared.1.notify_waiters();
        waits.await.expect("it ends");
    };
    finds(&CHECKER, "deadlock", body);
    passes(&CHECKER.flavor(Flavor::CurrentThread), body);
}

#[test]
fn memory_may_be_written_after_it_was_said_to_be() {
    finds(&CHECKER, "too early", || async {
        let (is_set, (done, told)) = (Arc::new(AtomicBool::new(false)), oneshot::channel());
        let theirs = Arc::clone(&is_set);
        task::spawn(async move {
            let _ = done.send(());
            theirs.store(true, SeqCst);
        });
        told.await.expect("it is told");
        assert!(is_set.load(SeqCst), "too early");
    });
}

#[test]
fn an_invariant_sees_the_values_on_both_sides_of_an_op() {
    let body = |is_apart: bool| async move {
        delay::invariant(
            "equal",
            |seen| if seen.get::<u8>("a") == seen.get("b") { Ok(()) } else { Err("differ".into()) },
        );
        task::spawn(async move {
            observe("a", 1_u8);
            if is_apart {
                Notify::new().notify_one();
            }
            observe("b", 1_u8);
        });
    };
    passes(&CHECKER, || body(false));
    finds(&CHECKER, "differ", || body(true));
}

#[test]
fn a_node_crashes_between_two_sends() {
    finds(&CHECKER.faults(Faults::NONE.crash(1)).time(Time::Ordered), "half", || async {
        let (sender, receiver) = mpsc::unbounded_channel();
        Node::start("node", move || {
            let sender = sender.clone();
            async move { _ = (sender.send(1), sender.send(2)) }
        });
        time::sleep(SECOND).await;
        assert_ne!(receiver.len(), 1, "half");
    });
}

#[test]
fn tasks_are_joined_in_the_order_in_which_they_ended() {
    passes(&CHECKER.time(Time::Ordered), || async {
        let sleeps = |seconds| async move {
            time::sleep(SECOND * seconds).await;
            seconds
        };
        let mut set: task::JoinSet<u32> = [3, 1, 2].map(sleeps).into_iter().collect();
        sleeps(4).await;
        assert_eq!(set.try_join_next().and_then(Result::ok), Some(1));
        assert_eq!(set.join_all().await, [2, 3]);
    });
}

#[test]
fn timers_count_from_where_they_are_made() {
    passes(&CHECKER.time(Time::Ordered), || async {
        let early = time::sleep(SECOND * 10);
        time::sleep(SECOND * 8).await;
        time::timeout(SECOND * 3, early).await.expect("two seconds are left");
    });
    passes(&CHECKER.time(Time::Ordered), || async {
        let (start, mut interval) = (Instant::now(), time::interval(SECOND * 10));
        for tick in 0..3 {
            interval.tick().await;
            assert_eq!(start.elapsed(), SECOND * 10 * tick);
            time::sleep(SECOND).await;
        }
    });
}

#[test]
fn a_branch_is_not_cancelled_where_it_does_not_wait() {
    let body = |is_full: bool| async move {
        let ((input, mut inputs), (output, outputs)) = (mpsc::channel(1), mpsc::channel(1));
        input.try_send(1).expect("there is room");
        let _held = is_full.then(|| output.try_reserve());
        delay::select! {
            _ = async { output.send(inputs.recv().await).await } => {}
            () = time::sleep(SECOND) => {}
        }
        assert_eq!(inputs.len() + outputs.len(), 1, "lost");
    };
    passes(&CHECKER, || body(false));
    finds(&CHECKER, "lost", || body(true));
}

#[test]
fn a_lease_needs_a_margin_for_drift() {
    let body = |margin: u32| async move {
        let (held, holder) = sync::watch::channel(true);
        Node::start("holder", move || {
            let held = held.clone();
            async move {
                time::sleep(SECOND * 100).await;
                held.send_replace(false);
            }
        });
        Node::start("heir", move || {
            let holder = holder.clone();
            async move {
                let start = Instant::now();
                time::sleep(SECOND * (100 + margin)).await;
                assert_eq!(start.elapsed().as_secs(), u64::from(100 + margin));
                assert!(!*holder.borrow(), "two holders");
            }
        });
    };
    let checker = CHECKER.time(Time::Ordered);
    passes(&checker, || body(1));
    finds(&checker.drift(20_000), "two holders", || body(1));
    passes(&checker.drift(20_000), || body(3));
}

#[test]
fn ticks_end_at_the_horizon() {
    let ticks = || async {
        for tick in 1.. {
            time::sleep(SECOND).await;
            assert!(tick < 4, "the fourth");
        }
    };
    let beside = || async move { drop(task::spawn(ticks())) };
    passes(&CHECKER.horizon(SECOND * 3), beside);
    finds(&CHECKER.horizon(SECOND * 4), "the fourth", beside);
    // A body that waits past it is neither deadlocked nor done.
    let report = CHECKER.horizon(SECOND * 3).check(ticks);
    assert!(!report.is_failure() && !report.is_complete(), "{}", report.sentences());
}

#[test]
fn a_deadline_that_has_passed_is_ready_at_once() {
    passes(&CHECKER.time(Time::Ordered), || async {
        let early = time::sleep(SECOND);
        time::sleep(SECOND * 2).await;
        delay::select! { biased; () = early => {} () = async {} => panic!("it is over") }
    });
}

#[test]
fn a_task_that_spins_lets_others_run() {
    finds(&CHECKER.max_steps(50), "went round", || async {
        let (stop, mut stopped) = oneshot::channel();
        let spins = task::spawn_blocking(move || {
            std::iter::repeat_with(|| stopped.try_recv()).take_while(Result::is_err).count()
        });
        task::yield_now().await;
        let _ = stop.send(());
        assert_ne!(spins.await.ok(), Some(2), "went round");
    });
}

#[test]
fn a_select_of_another_crate_changes_nothing_beside_it() {
    use futures::FutureExt;
    passes(&CHECKER, || async {
        let shared = Arc::new((sync::Mutex::new(()), Notify::new()));
        let theirs = Arc::clone(&shared);
        task::spawn(async move {
            for _ in 0..2 {
                tokio::select! { _ = theirs.0.lock() => {} () = theirs.1.notified() => {} () = time::sleep(SECOND) => {} }
            }
            assert!(sync::Semaphore::new(1).acquire().now_or_never().is_some());
        });
        let _guard = shared.0.try_lock();
        shared.1.notify_one();
    });
}

/// Repeated, because tokio draws the order of the branches.
#[test]
fn a_select_of_another_crate_is_learnt_in_either_order() {
    for _ in 0..30 {
        passes(&CHECKER, || async {
            let [mut one, mut other] = [1, 2].map(|value| {
                let (sender, receiver) = mpsc::channel(1);
                task::spawn(async move { sender.send(value).await });
                receiver
            });
            tokio::select! { value = one.recv() => assert_eq!(value, Some(1)), value = other.recv() => assert_eq!(value, Some(2)) }
        });
    }
}

#[test]
fn a_send_that_waits_for_ever_could_have_come_first() {
    finds(&CHECKER.search_from(&delay_formats::settings::splits::Splits::NONE), "Full", || async {
        let (sender, _receiver) = mpsc::channel(1);
        let other = sender.clone();
        task::spawn(async move { other.send(()).await });
        sender.try_send(()).expect("there is room");
    });
}

#[test]
fn a_new_permit_goes_to_a_waiter_that_gives_up() {
    finds(&CHECKER.search_from(&delay_formats::settings::splits::Splits::NONE), "neither", || async {
        let permits = Arc::new(sync::Semaphore::new(0));
        let theirs = permits.clone();
        let waiter = task::spawn(async move {
            delay::select! { _ = theirs.acquire() => true, () = task::yield_now() => false }
        });
        permits.add_permits(1);
        let has_it = permits.try_acquire().is_ok();
        assert!(has_it || waiter.await.expect("it ends"), "neither");
    });
}
