//! The corners of tokio: wakers, budgets, blocking, far times, destructors and panics.

use super::{CHECKER, finds, passes};
use delay::{
    Checker, Faults, Flavor, Panics,
    node::Node,
    sync::{Notify, mpsc, oneshot, watch},
    task,
    time::{Duration, Instant, sleep, timeout},
    tokio_util::{sync::CancellationToken, task::TaskTracker},
};
use futures::{FutureExt, future};
use std::{
    future::poll_fn,
    pin::pin,
    sync::Arc,
    task::{Context, Waker},
};

const fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

#[test]
fn a_task_is_polled_only_through_the_waker_of_its_future() {
    async fn receives(is_lost: bool) {
        let (sender, mut receiver) = mpsc::unbounded_channel();
        task::spawn(async move { sender.send(()) });
        poll_fn(|cx| receiver.poll_recv(&mut Context::from_waker(if is_lost { Waker::noop() } else { cx.waker() })))
            .await;
    }
    finds(&CHECKER, "deadlock", || receives(true));
    passes(&CHECKER, || receives(false));
}

#[test]
fn a_poll_takes_128_ready_messages_unless_it_is_unconstrained() {
    fn drained() -> usize {
        let (sender, mut receiver) = mpsc::unbounded_channel();
        (0..140).for_each(|number| sender.send(number).unwrap());
        std::iter::from_fn(|| receiver.recv().now_or_never()).count()
    }
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    let on_tokio = runtime.block_on(async { drained() });
    passes(&CHECKER, move || async move { assert_eq!(drained(), on_tokio) });
    passes(&CHECKER, || async { assert_eq!(task::coop::unconstrained(async { drained() }).await, 140) });
}

#[test]
fn blocking_calls_wait_on_a_thread_and_panic_in_a_task() {
    passes(&CHECKER, || async {
        let (sender, mut receiver) = mpsc::channel(1);
        task::spawn_blocking(move || (0..2).for_each(|number| sender.blocking_send(number).unwrap()));
        assert_eq!(task::block_in_place(|| receiver.blocking_recv()), Some(0));
        assert_eq!(receiver.recv().await, Some(1));
    });
    finds(&CHECKER, "Cannot block", || async { _ = oneshot::channel::<()>().1.blocking_recv() });
}

#[test]
fn a_task_that_blocks_holds_up_a_runtime_with_one_thread() {
    async fn holds_across_an_await() {
        let lock = Arc::new(delay::stdlib::sync::Mutex::new(()));
        let (theirs, held) = (Arc::clone(&lock), lock.lock());
        let other = task::spawn(async move { drop(theirs.lock()) });
        task::yield_now().await;
        drop(held);
        other.await.unwrap();
    }
    finds(&CHECKER.flavor(Flavor::CurrentThread), "deadlock", holds_across_an_await);
    passes(&CHECKER, holds_across_an_await);
}

#[test]
fn the_longest_timer_never_fires_and_far_instants_exist() {
    passes(&CHECKER, || async {
        let far = Instant::now() + Duration::from_secs(1 << 40);
        timeout(Duration::MAX, task::spawn(task::yield_now())).await.unwrap().unwrap();
        assert!(far > Instant::now());
    });
    finds(&CHECKER, "deadlock", || sleep(Duration::MAX));
}

#[test]
fn the_earlier_of_two_timers_is_ready_whatever_polls_them() {
    async fn first_wins(first: u64) {
        let (first, second) = (pin!(sleep(ms(first))), pin!(sleep(ms(20))));
        assert!(matches!(future::select(first, second).await, future::Either::Left(_)), "the second");
    }
    passes(&CHECKER, || first_wins(10));
    finds(&CHECKER, "the second", || first_wins(30));
}

#[test]
fn the_clock_can_stand_just_before_a_deadline() {
    finds(&CHECKER, "no limit", || async {
        let deadline = Instant::now() + ms(3000);
        let left = task::spawn(async move { deadline.checked_duration_since(Instant::now()) });
        assert!(left.await.unwrap().is_none_or(|left| left.as_secs() > 0), "no limit");
    });
}

#[test]
fn timestamps_can_arrive_out_of_order() {
    finds(&CHECKER, "backwards", || async {
        let (log, mut records) = mpsc::unbounded_channel();
        for log in [log.clone(), log] {
            task::spawn(async move { log.send(Instant::now()) });
        }
        assert!(records.recv().await <= records.recv().await, "backwards");
    });
}

#[test]
fn a_request_can_stay_in_a_channel_whose_receiver_is_dropped() {
    finds(&CHECKER, "deadlock", || async {
        let (actor, inbox) = mpsc::unbounded_channel();
        task::spawn(async move { drop(inbox) });
        let (reply, answer) = oneshot::channel::<()>();
        if actor.send(reply).is_ok() {
            let _ = answer.await;
        }
    });
}

#[test]
fn who_waits_for_a_tracker_goes_on_after_it_was_reopened() {
    passes(&CHECKER, || async {
        let tracker = TaskTracker::new();
        let waits = tracker.wait();
        tracker.close();
        tracker.reopen();
        waits.await;
    });
}

#[test]
fn destructors_have_no_effect_at_a_crash() {
    struct Farewell(Arc<Notify>, watch::Sender<bool>);
    impl Drop for Farewell {
        fn drop(&mut self) {
            self.0.notify_one();
            self.1.send_replace(true);
            assert!(std::thread::panicking(), "not shut down");
        }
    }
    passes(&CHECKER.faults(Faults::default().crash(1)), || async {
        let (notify, (sender, receiver)) = (Arc::new(Notify::new()), watch::channel(false));
        let theirs = Arc::clone(&notify);
        Node::start("server", move || {
            let farewell = Farewell(Arc::clone(&theirs), sender.clone());
            async move { future::pending::<()>().map(|()| drop(farewell)).await }
        });
        assert!(timeout(ms(1), notify.notified()).await.is_err() && !*receiver.borrow());
    });
}

#[test]
fn an_aborted_task_ends_after_its_destructors() {
    async fn is_finished(joins: bool) {
        let (sender, receiver) = oneshot::channel::<()>();
        let mut task = task::spawn(future::pending::<()>().map(|()| drop(sender)));
        task.abort();
        receiver.await.unwrap_err();
        if joins {
            assert!((&mut task).await.unwrap_err().is_cancelled());
        }
        assert!(task.is_finished(), "not yet");
    }
    finds(&CHECKER, "not yet", || is_finished(false));
    passes(&CHECKER, || is_finished(true));
    passes(&CHECKER.flavor(Flavor::CurrentThread), || is_finished(false));
}

#[test]
fn tasks_whose_timers_have_one_deadline_interleave() {
    async fn take_turns(second: u64) {
        let lock = Arc::new(delay::sync::Mutex::new(()));
        let uses = |after, lock: Arc<delay::sync::Mutex<()>>| async move {
            sleep(ms(after)).await;
            let _guard = lock.try_lock().expect("at once");
            task::yield_now().await;
        };
        task::spawn(uses(10, Arc::clone(&lock)));
        uses(second, lock).await;
    }
    let ordered = CHECKER.time(delay::Time::Ordered);
    finds(&ordered, "at once", || take_turns(10));
    passes(&ordered, || take_turns(11));
}

#[test]
fn a_future_that_wakes_itself_lets_others_move() {
    async fn increments(lock: Arc<delay::sync::Mutex<u32>>, yields: bool) {
        let (seen, mut is_pending) = (*lock.lock().await, yields);
        poll_fn(|cx| {
            cx.waker().wake_by_ref();
            if std::mem::take(&mut is_pending) { std::task::Poll::Pending } else { std::task::Poll::Ready(()) }
        })
        .await;
        *lock.lock().await = seen + 1;
    }
    async fn twice(yields: bool) {
        let lock = Arc::default();
        let other = task::spawn(increments(Arc::clone(&lock), yields));
        increments(Arc::clone(&lock), yields).await;
        other.await.unwrap();
        assert!(*lock.lock().await == 2, "lost");
    }
    finds(&CHECKER.flavor(Flavor::CurrentThread), "lost", || twice(true));
    passes(&CHECKER.flavor(Flavor::CurrentThread), || twice(false));
}

#[test]
fn who_relies_on_a_waker_that_tokio_keeps_is_not_red() {
    let resets = CHECKER.check(|| async {
        let (mut idle, mut is_first) = (pin!(sleep(ms(5))), true);
        poll_fn(|cx| {
            let polled = idle.as_mut().poll(cx);
            if std::mem::take(&mut is_first) {
                idle.as_mut().reset(Instant::now() + ms(5));
            }
            polled
        })
        .await;
    });
    let receives = CHECKER.check(|| async {
        let (sender, mut receiver) = mpsc::unbounded_channel();
        task::spawn(async move { sleep(ms(1)).map(|()| sender.send(())).await });
        poll_fn(|cx| pin!(receiver.recv()).poll(cx)).await;
    });
    for report in [resets, receives] {
        assert!(!report.is_failure() && report.sentences().contains("relies on a waker"), "{}", report.sentences());
    }
    finds(&CHECKER, "deadlock", || async {
        let (_sender, mut receiver) = mpsc::unbounded_channel::<()>();
        timeout(ms(1), receiver.recv()).await.unwrap_err();
        Notify::new().notified().await;
    });
}

#[test]
fn a_request_can_come_before_the_first_tick() {
    finds(&CHECKER, "too early", || async {
        let ((sender, mut receiver), mut ticks) = (mpsc::unbounded_channel(), delay::time::interval(ms(50)));
        sender.send(()).unwrap();
        delay::select! { biased; _ = ticks.tick() => {} _ = receiver.recv() => panic!("too early") }
    });
}

#[test]
fn on_one_thread_an_old_timer_wins_a_biased_select() {
    finds(&CHECKER.flavor(Flavor::CurrentThread), "run out", || async {
        let ((sender, mut receiver), old) = (mpsc::unbounded_channel(), sleep(ms(1)));
        sleep(ms(3)).await;
        sender.send(()).unwrap();
        delay::select! { biased; () = old => panic!("run out"), _ = receiver.recv() => {} }
    });
}

#[test]
fn a_batch_is_no_larger_than_its_channel() {
    passes(&CHECKER, || async {
        let (sender, mut receiver) = mpsc::channel(2);
        task::spawn(async move { while sender.send(()).await.is_ok() {} });
        assert!(receiver.recv_many(&mut Vec::new(), 10).await <= 2);
    });
}

#[test]
fn a_cancellation_is_ready_again() {
    passes(&CHECKER, || async {
        let token = CancellationToken::new();
        let mut cancelled = pin!(token.cancelled());
        token.cancel();
        cancelled.as_mut().await;
        cancelled.await;
    });
}

#[test]
fn a_claim_names_the_corners_that_the_program_is_in() {
    let says = |report: delay::Report, what| assert!(report.sentences().contains(what), "{}", report.sentences());
    let spawns = || async { delay::stdlib::thread::spawn(|| drop(task::spawn(async {}))).join().unwrap() };
    says(passes(&CHECKER, spawns), "a thread of std spawns a task");
    let closes = || async {
        let (sender, mut receiver) = mpsc::channel(1);
        task::spawn(async move { while sender.send(()).await.is_ok() {} });
        receiver.recv().await;
        receiver.close();
        while receiver.try_recv().is_ok() {}
    };
    says(passes(&CHECKER, closes), "after `close`");
}

#[test]
fn a_thread_that_is_left_waiting_for_a_lock_fails_unless_it_is_an_idle_worker() {
    use delay::stdlib::sync::{Mutex, mpsc};
    fn pool(locks_twice: bool) {
        let (sender, jobs) = mpsc::channel::<()>();
        let jobs = Arc::new(Mutex::new(jobs));
        for jobs in [Arc::clone(&jobs), jobs] {
            task::spawn_blocking(move || {
                let _first = locks_twice.then(|| jobs.lock());
                jobs.lock().unwrap().recv()
            });
        }
        task::spawn(future::pending::<()>().map(|()| drop(sender)));
    }
    passes(&CHECKER, || async { pool(false) });
    finds(&CHECKER, "left waiting", || async { pool(true) });
}

#[test]
fn a_panic_is_accepted_only_if_it_is_joined() {
    async fn supervises(joins: bool) {
        let worker = task::spawn(async { panic!("lost its way") });
        if joins {
            assert!(worker.await.unwrap_err().is_panic());
        }
    }
    passes(&CHECKER.panics(Panics::Joined), || supervises(true));
    for (checker, joins) in [(CHECKER, true), (CHECKER.panics(Panics::Joined), false)] {
        let failure = checker.check(move || supervises(joins)).failure.unwrap();
        assert!(failure.violation.to_string().contains("lost its way"));
    }
}

#[test]
fn a_finding_says_whether_it_needs_a_slow_task() {
    let slow_step = |limit| {
        let body = move || async move { timeout(limit, task::spawn(sleep(ms(5)))).await.unwrap().unwrap() };
        CHECKER.check(body).failure.unwrap().story.slow
    };
    assert!(slow_step(ms(10)).is_some() && slow_step(ms(1)).is_none());
}

#[test]
fn a_claim_says_that_std_memory_is_not_watched() {
    let sentences = passes(&CHECKER, task::yield_now).sentences();
    assert!(sentences.contains("not watched:") && sentences.contains("`cargo delay test`"), "{sentences}");
}

#[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
mod below_std {
    use super::*;

    #[test]
    fn a_wait_in_std_is_ended_by_another_task() {
        async fn receives(is_sent: bool) {
            let (sender, receiver) = std::sync::mpsc::channel();
            let worker = task::spawn_blocking(move || receiver.recv());
            task::yield_now().await;
            is_sent.then(|| sender.send(1));
            assert_eq!(worker.await.unwrap(), Ok(1));
        }
        passes(&CHECKER, || receives(true));
        finds(&CHECKER, "deadlock", || receives(false));
    }

    #[test]
    fn a_thread_can_bring_its_own_executor() {
        passes(&CHECKER, || async {
            let (sender, receiver) = oneshot::channel();
            let worker = task::spawn_blocking(move || futures::executor::block_on(receiver));
            sender.send(1).unwrap();
            assert_eq!(worker.await.unwrap(), Ok(1));
        });
    }

    #[test]
    #[ignore = "long tier"]
    fn an_executor_that_stays_blocked_leaves_no_waker_behind() {
        passes(&CHECKER, || async {
            let notify = Arc::new(Notify::new());
            for _ in 0..2 {
                let notify = Arc::clone(&notify);
                task::spawn(async move { futures::executor::block_on(notify.notified()) });
            }
            task::spawn(async move { notify.notify_one() });
        });
    }

    #[test]
    fn a_timeout_of_std_keeps_its_length() {
        passes(&CHECKER.time(delay::Time::Ordered), || async {
            let (sender, receiver) = std::sync::mpsc::channel();
            let waiter = task::spawn_blocking(move || receiver.recv_timeout(Duration::from_mins(50)));
            sleep(Duration::from_mins(58)).await;
            sender.send(()).ok();
            assert!(waiter.await.unwrap().is_err());
        });
    }

    #[test]
    fn a_writer_that_waits_keeps_a_second_borrow_out() {
        finds(&CHECKER, "deadlock", || async {
            let (sender, receiver) = watch::channel(0);
            task::spawn(async move { sender.send_replace(1) });
            drop((receiver.borrow(), receiver.borrow()));
        });
    }

    #[test]
    fn two_destructors_that_panic_abort_nothing() {
        struct Bomb;
        impl Drop for Bomb {
            fn drop(&mut self) {
                panic!("not defused");
            }
        }
        passes(&CHECKER, || async {
            task::spawn(async {
                let _bombs = (Bomb, Bomb);
                future::pending::<()>().await;
            });
        });
        finds(&CHECKER, "aborts the program", || async { drop((Bomb, Bomb)) });
    }

    #[test]
    #[ignore = "long tier"]
    fn joined_futures_that_hold_one_std_lock_across_awaits_deadlock() {
        #[expect(clippy::await_holding_lock, reason = "this is the bug")]
        async fn hold(lock: &std::sync::Mutex<()>) {
            let _guard = lock.lock().unwrap();
            task::yield_now().await;
        }
        finds(&CHECKER, "deadlock", || async {
            let lock = Arc::new(std::sync::Mutex::new(()));
            tokio::join!(hold(&lock), hold(&lock));
        });
    }

    #[test]
    #[ignore = "long tier"]
    fn a_loop_that_never_ends_is_named() {
        let report = CHECKER.budget(Duration::from_secs(12)).check(|| async {
            task::spawn_named("spinner", async { while std::hint::black_box(true) {} });
        });
        let sentences = report.sentences();
        assert!(!report.is_failure() && sentences.contains("was cut off: spinner"), "{sentences}");
        assert!(matches!(report.stop, delay::Stop::Unsupported(delay::Unsupported::Stuck(_))), "{sentences}");
    }
}

/// Only the exhaustive search gets past it: samples would hide what that misses.
async fn is_rare() -> bool {
    for _ in 0..3 {
        if delay::choose(40).await != 39 {
            return false;
        }
    }
    true
}

/// The same body passes on tokio and under every schedule.
fn agrees<F: Future<Output = ()>>(body: impl Fn() -> F + Send + Sync) {
    tokio::runtime::Builder::new_current_thread().build().expect("it does not panic").block_on(body());
    passes(&CHECKER, body);
}

#[test]
fn what_is_built_on_notify_alone_needs_no_budget() {
    agrees(|| async {
        let (notify, token, tracker) = (Notify::new(), CancellationToken::new(), TaskTracker::new());
        let once = delay::sync::SetOnce::new_with(Some(1));
        let (sender, mut receiver) = mpsc::unbounded_channel();
        (0..140).for_each(|number| sender.send(number).unwrap());
        token.cancel();
        tracker.close();
        let all_are_ready = || {
            notify.notify_one();
            let ready =
                [notify.notified().now_or_never(), token.cancelled().now_or_never(), tracker.wait().now_or_never()];
            assert_eq!((ready, once.wait().now_or_never()), ([Some(()); 3], Some(&1)));
        };
        all_are_ready();
        assert_eq!(std::iter::from_fn(|| receiver.recv().now_or_never()).count(), 128);
        all_are_ready();
    });
}

#[test]
fn the_yields_of_one_task_end_together() {
    agrees(|| async {
        let (sender, mut receiver) = mpsc::unbounded_channel();
        let after_a_yield = |number| task::yield_now().map(move |()| number).map(|number| sender.send(number).unwrap());
        future::join(after_a_yield(1), after_a_yield(2)).await;
        assert_eq!(receiver.recv().await, Some(1));
    });
}

#[test]
fn a_branch_of_a_select_may_never_be_polled() {
    finds(&CHECKER, "has not begun", || async {
        if is_rare().await {
            let ((sender, mut receiver), mut has_begun) = (mpsc::unbounded_channel(), false);
            sender.send(()).unwrap();
            let slow = async {
                has_begun = true;
                sleep(Duration::MAX).await;
            };
            delay::select! { () = slow => {}, _ = receiver.recv() => {} }
            assert!(has_begun, "has not begun");
        }
    });
}

#[test]
fn several_futures_are_ready_in_one_poll() {
    finds(&CHECKER, "both", || async {
        if is_rare().await {
            let [mut first, mut second] = [(); 2].map(|()| {
                let (sender, receiver) = oneshot::channel();
                sender.send(()).unwrap();
                receiver
            });
            let ready = poll_fn(|cx| match [first.poll_unpin(cx), second.poll_unpin(cx)].map(|it| it.is_ready()) {
                [false, false] => std::task::Poll::Pending,
                ready => std::task::Poll::Ready(ready),
            });
            assert!(ready.await != [true; 2], "both");
        }
    });
}

#[test]
fn a_receive_after_a_close_does_not_wait_for_the_sender_in_a_reduction() {
    finds(&CHECKER.reduction(delay::Reduction::Dpor), "in between", || async {
        let (permits, (sender, mut receiver)) = (Arc::new(delay::sync::Semaphore::new(2)), oneshot::channel::<()>());
        let theirs = Arc::clone(&permits);
        task::spawn(async move {
            receiver.close();
            let _permit = theirs.acquire().await;
            _ = (&mut receiver).await;
        });
        let _permit = permits.acquire().await;
        let seen = (permits.try_acquire().is_err(), permits.available_permits());
        drop(sender);
        assert!(seen != (true, 1), "in between");
    });
}

#[cfg(all(target_os = "linux", not(delay_portable)))]
mod thread_locals {
    use super::*;
    use std::cell::Cell;

    thread_local!(static NUMBER: Cell<u32> = const { Cell::new(0) });

    #[test]
    fn a_closure_that_blocks_keeps_its_own() {
        passes(&CHECKER, || async {
            let lock = Arc::new(delay::sync::Mutex::new(()));
            let held = lock.lock().await;
            for number in 1..=2 {
                let lock = Arc::clone(&lock);
                task::spawn_blocking(move || {
                    NUMBER.set(number);
                    drop(lock.blocking_lock());
                    assert_eq!(NUMBER.get(), number);
                });
            }
            task::yield_now().await;
            drop(held);
        });
    }

    #[test]
    fn a_claim_says_if_a_task_keeps_one_over_an_await() {
        let says = |checker: &Checker, number: u32| {
            let report = passes(checker, || async move {
                task::spawn(async move {
                    NUMBER.set(number);
                    drop(std::collections::HashSet::from([number]));
                    task::yield_now().await;
                    assert_eq!(NUMBER.take(), number);
                });
            });
            report.sentences().contains("still open: tasks change thread-locals")
        };
        assert_eq!(
            [says(&CHECKER, 1), says(&CHECKER, 0), says(&CHECKER.flavor(Flavor::CurrentThread), 1)],
            [true, false, false]
        );
    }
}

#[test]
fn a_look_at_a_timer_sees_that_a_later_one_has_fired() {
    async fn has_run_out(span: u64) {
        let timer = sleep(ms(span));
        sleep(ms(30)).await;
        assert!(timer.now_or_never().is_some(), "still pending");
    }
    tokio::runtime::Runtime::new().unwrap().block_on(has_run_out(5));
    passes(&CHECKER, || has_run_out(5));
    finds(&CHECKER, "still pending", || has_run_out(90));
}

/// The documentation of tokio-util's `cancel` says so.
#[test]
#[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
fn a_token_cancels_its_children_one_by_one() {
    fn implies(seen: &'static [usize], asked: usize) {
        let parent = CancellationToken::new();
        let tokens = [parent.clone(), parent.child_token(), parent.child_token()];
        task::spawn(async move { parent.cancel() });
        if seen.iter().all(|at| tokens[*at].is_cancelled()) {
            assert!(tokens[asked].is_cancelled(), "not yet");
        }
    }
    finds(&CHECKER, "not yet", || async { implies(&[2], 1) });
    for (seen, asked) in [(&[2][..], 2), (&[2], 0), (&[0], 1), (&[2, 0], 1)] {
        passes(&CHECKER, move || async move { implies(seen, asked) });
    }
}

#[test]
#[cfg(unix)]
fn no_signal_ends_a_timed_read() {
    use std::io::{ErrorKind, Read};
    let first = std::sync::OnceLock::new();
    let read = || {
        let (mut socket, _peer) = std::os::unix::net::UnixStream::pair().unwrap();
        socket.set_read_timeout(Some(ms(1200))).unwrap();
        socket.read(&mut [0]).map_err(|error| error.kind())
    };
    CHECKER.check(|| async { _ = first.get_or_init(read) }).assert_passed();
    assert_eq!(first.get(), Some(&Err(ErrorKind::WouldBlock)));
}
