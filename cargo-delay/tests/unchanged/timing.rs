//! Tests with timeouts, sleeps and few workers. All pass under `cargo test` on an idle machine, but for `blocked`.

use std::{
    future::{Future, poll_fn},
    pin::pin,
    sync::{Arc, Mutex, atomic::Ordering::SeqCst, atomic::*, mpsc as blocking},
    task::{Context, Poll, Waker},
    thread,
    time::Duration,
};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    select, spawn,
    sync::{Notify, Semaphore, mpsc},
    task::{block_in_place, yield_now},
    time::{error::Elapsed, interval, sleep, timeout},
};

const LONG: Duration = Duration::from_secs(5);

fn ms(n: u64) -> Duration {
    Duration::from_millis(n)
}

async fn hope_for(work: u64, patience: u64) {
    let rows = Arc::new(AtomicU32::new(0));
    let written = rows.clone();
    spawn(async move {
        if work > 0 {
            sleep(ms(work)).await;
        }
        written.store(1, SeqCst);
    });
    sleep(ms(patience)).await;
    assert!(rows.load(SeqCst) == 1, "the row is missing");
}

async fn answer() -> u32 {
    spawn(async { 7 }).await.unwrap()
}

/// A timeout as a library builds it from a `Sleep`.
async fn within<T>(limit: Duration, work: impl Future<Output = T>) -> Option<T> {
    let (mut timer, mut work) = (pin!(sleep(limit)), pin!(work));
    poll_fn(|cx| if timer.as_mut().poll(cx).is_ready() { Poll::Ready(None) } else { work.as_mut().poll(cx).map(Some) }).await
}

/// An assertion that takes a lock before it panics.
fn verify(condition: bool) {
    let problems = Mutex::new(Vec::new());
    problems.lock().unwrap().extend((!condition).then_some("it is false"));
    assert!(problems.lock().unwrap().is_empty());
}

mod slow {
    use super::*;

    #[test]
    fn a_thread_misses_thirty_milliseconds() {
        static IS_UP: AtomicBool = AtomicBool::new(false);
        thread::spawn(|| IS_UP.store(true, SeqCst));
        thread::sleep(Duration::from_micros(29_500));
        assert!(IS_UP.load(SeqCst));
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_sleep_stands_for_a_join() {
        hope_for(0, 90).await;
    }

    #[tokio::test(flavor = "current_thread")]
    async fn two_sleeps_on_one_thread() {
        hope_for(200, 250).await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_lost_wake_up_within_a_guard() {
        static IS_DONE: AtomicBool = AtomicBool::new(false);
        static BELL: Notify = Notify::const_new();
        spawn(async {
            sleep(ms(20)).await;
            IS_DONE.store(true, SeqCst);
            BELL.notify_waiters();
        });
        if !IS_DONE.load(SeqCst) {
            timeout(LONG, BELL.notified()).await.unwrap();
        }
    }

    /// Despite its name, this is work and no timer.
    struct ServiceInterval;

    impl ServiceInterval {
        async fn pass() {
            sleep(ms(5)).await;
        }
    }

    /// The timeout also expires while all is well, so it is no guard.
    #[tokio::test(flavor = "multi_thread")]
    async fn a_watchdog_barks_after_a_few_silent_rounds() {
        let (pings, mut inbox) = mpsc::channel(1);
        spawn(async move {
            sleep(ms(15)).await;
            pings.send(()).await
        });
        for silent_rounds in 1.. {
            if timeout(ms(10), inbox.recv()).await.is_ok() {
                break;
            }
            assert!(silent_rounds < 4, "the peer is taken for dead");
        }
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn three_short_tries() {
        let mut task = spawn(async {});
        for _ in 0..3 {
            if timeout(ms(10), &mut task).await.is_ok() {
                return;
            }
        }
        panic!("all tries have failed");
    }

    #[tokio::test(flavor = "current_thread")]
    async fn a_task_on_the_same_thread_gets_two_orders() {
        let (orders, mut inbox) = mpsc::unbounded_channel::<mpsc::Sender<()>>();
        let shop = spawn(async move {
            let mut served = 0;
            while let Some(receipt) = inbox.recv().await {
                select! { () = ServiceInterval::pass() => {} }
                _ = receipt.try_send(());
                served += 1;
            }
            served
        });
        loop {
            let (receipt, mut mail) = mpsc::channel(1);
            orders.send(receipt).unwrap();
            if timeout(LONG, mail.recv()).await.is_ok() {
                break;
            }
        }
        drop(orders);
        assert_eq!(shop.await.unwrap(), 1);
    }

    #[test]
    fn a_thread_orders_twice() {
        let (orders, inbox) = blocking::channel::<blocking::Sender<()>>();
        let shop = thread::spawn(move || inbox.iter().map(|receipt| receipt.send(())).count());
        loop {
            let (receipt, mail) = blocking::channel();
            orders.send(receipt).unwrap();
            if mail.recv_timeout(LONG).is_ok() {
                break;
            }
        }
        drop(orders);
        assert_eq!(shop.join().unwrap(), 1);
    }
}

mod cancelled {
    use super::*;

    #[tokio::test]
    async fn at_its_third_await() {
        let shelves = Mutex::new([1, 0]);
        let stock = || shelves.lock().unwrap().iter().sum::<u32>();
        let before = stock();
        let carry = async {
            yield_now().await;
            yield_now().await;
            shelves.lock().unwrap()[0] -= 1;
            yield_now().await;
            shelves.lock().unwrap()[1] += 1;
        };
        _ = timeout(LONG, carry).await;
        assert!(stock() == before, "a box is lost");
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_tick_drops_half_a_frame() {
        let (mut writer, mut reader) = tokio::io::duplex(2);
        spawn(async move { writer.write_all(b"abcdefgh").await });
        let frame = spawn(async move {
            let (mut frame, mut beat) = ([0; 4], interval(LONG));
            beat.tick().await;
            loop {
                select! {
                    _ = reader.read_exact(&mut frame) => return frame,
                    _ = beat.tick() => {}
                }
            }
        });
        assert_eq!(&frame.await.unwrap(), b"abcd");
    }

    #[tokio::test]
    async fn a_permit_leaks_and_a_later_guard_shows_it() {
        let pool = Semaphore::new(1);
        let query = async {
            pool.acquire().await.unwrap().forget();
            sleep(ms(1)).await;
            pool.add_permits(1);
        };
        _ = timeout(LONG, query).await;
        drop(timeout(LONG, pool.acquire()).await.unwrap());
    }

    #[tokio::test]
    async fn by_a_bare_sleep_and_checked_with_is_ok() {
        let open_doors = Mutex::new(0);
        let visit = async {
            *open_doors.lock().unwrap() += 1;
            answer().await;
            *open_doors.lock().unwrap() -= 1;
        };
        within(LONG, visit).await;
        let audit = if *open_doors.lock().unwrap() == 0 { Ok(()) } else { Err("a door is open") };
        assert!(audit.is_ok());
    }

    #[tokio::test]
    async fn an_error_path_forgets_a_counter() {
        let in_flight = AtomicU32::new(0);
        in_flight.fetch_add(1, SeqCst);
        if timeout(LONG, answer()).await.is_ok() {
            in_flight.fetch_sub(1, SeqCst);
        }
        assert_eq!(in_flight.load(SeqCst), 0, "Timeout");
    }
}

mod busy {
    use super::*;

    #[tokio::test]
    async fn joined_futures_lose_an_update() {
        let count = tokio::sync::Mutex::new(0);
        let add = async || {
            let seen = *count.lock().await;
            *count.lock().await = seen + 1;
        };
        tokio::join!(add(), add());
        assert_eq!(*count.lock().await, 2);
    }

    #[tokio::test]
    async fn a_library_takes_pending_for_empty() {
        async fn newest(updates: &mut mpsc::UnboundedReceiver<u32>) -> u32 {
            let mut newest = None;
            while let Poll::Ready(update @ Some(_)) = poll_fn(|cx| Poll::Ready(updates.poll_recv(cx))).await {
                newest = update;
            }
            newest.expect("an update was sent")
        }
        let (sender, mut updates) = mpsc::unbounded_channel();
        sender.send(1).unwrap();
        assert_eq!(newest(&mut updates).await, 1);
    }

    #[tokio::test(start_paused = true)]
    async fn two_tasks_wake_at_once_on_a_paused_clock() {
        let seats = Arc::new(tokio::sync::RwLock::new(1));
        let book = |seats: Arc<tokio::sync::RwLock<i32>>| async move {
            sleep(LONG).await;
            if *seats.read().await > 0 {
                *seats.write().await -= 1;
            }
        };
        tokio::try_join!(spawn(book(seats.clone())), spawn(book(seats.clone()))).unwrap();
        assert_eq!(*seats.read().await, 0);
    }
}

/// The drop waits for the blocking thread, with an executor of tokio's own.
#[test]
fn drops_its_runtime() {
    let runtime = tokio::runtime::Builder::new_current_thread().build().unwrap();
    assert_eq!(runtime.block_on(runtime.spawn_blocking(|| 7)).unwrap(), 7);
}

#[tokio::test]
async fn aborts_at_its_guard() {
    timeout(LONG, answer()).await.unwrap_or_else(|_| std::process::abort());
}

mod patient {
    use super::*;

    #[tokio::test]
    async fn a_pool_counts_its_timeouts() {
        async fn get(attempts: &AtomicU32) -> Result<u32, Elapsed> {
            attempts.fetch_add(1, SeqCst);
            let connection = timeout(LONG, answer()).await;
            attempts.fetch_add(u32::from(connection.is_err()), SeqCst);
            connection
        }
        get(&AtomicU32::new(0)).await.unwrap();
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn short_and_long_guards() {
        for limit in [ms(50), LONG] {
            let Ok(7) = timeout(limit, answer()).await else { panic!("no answer") };
        }
    }

    #[tokio::test]
    async fn a_guard_that_returns() -> Result<(), Elapsed> {
        timeout(LONG, async { timeout(2 * LONG, answer()).await }).await?.map(drop)
    }

    #[tokio::test]
    async fn guards_in_tasks() {
        let [a, b] = [(); 2].map(|()| spawn(async { timeout(LONG, answer()).await.ok() }));
        assert_eq!((a.await.unwrap(), b.await.unwrap()), (Some(7), Some(7)));
    }

    #[tokio::test]
    async fn a_guard_by_select() {
        select! {
            _ = answer() => {}
            () = sleep(ms(80)) => panic!("no answer"),
        }
    }

    #[tokio::test]
    async fn it_tidies_up_first() {
        let server = spawn(std::future::pending::<()>());
        let result = timeout(LONG, answer()).await;
        server.abort();
        result.unwrap();
    }

    #[tokio::test]
    async fn its_assertion_takes_a_lock() {
        verify(timeout(LONG, answer()).await.is_ok());
    }

    #[tokio::test]
    async fn a_bare_sleep_is_a_guard_too() {
        verify(within(LONG, answer()).await.is_some());
    }

    #[tokio::test]
    async fn it_tidies_up_after_a_select() {
        let server = spawn(std::future::pending::<()>());
        let is_answered = select! {
            biased;
            _ = answer() => true,
            () = sleep(LONG) => false,
        };
        server.abort();
        assert!(is_answered);
    }

    #[test]
    fn a_thread_tidies_up_first() {
        let ((sender, receiver), is_stopped) = (blocking::channel(), AtomicBool::new(false));
        thread::spawn(move || sender.send(7));
        let result = receiver.recv_timeout(LONG);
        is_stopped.store(true, SeqCst);
        assert_eq!(result.ok(), Some(7));
    }

    #[tokio::test]
    async fn long_sleeps_that_are_cut_off() {
        let ticks = Arc::new(AtomicU32::new(0));
        let tick = |ticks: Arc<AtomicU32>| async move {
            while ticks.fetch_add(1, SeqCst) < 9 {
                sleep(LONG).await;
            }
        };
        let ticker = spawn(tick(ticks.clone()));
        _ = timeout(ms(500), tick(ticks.clone())).await;
        ticker.abort();
        _ = ticker.await;
        assert_eq!(ticks.load(SeqCst), 2);
    }

    #[tokio::test]
    async fn a_sleep_that_wins_is_elapsed() {
        let (mut timer, answers) = (pin!(sleep(LONG)), Mutex::new(Vec::new()));
        answers.lock().unwrap().clear();
        select! {
            answer = answer() => answers.lock().unwrap().push(answer),
            () = &mut timer => {}
        }
        let is_elapsed = timer.is_elapsed();
        assert!(answers.lock().unwrap().len() == 1 || is_elapsed);
    }

    #[tokio::test]
    async fn it_polls_by_hand() {
        let lock = tokio::sync::Mutex::new(());
        assert!(pin!(lock.lock()).poll(&mut Context::from_waker(Waker::noop())).is_ready());
    }

    #[tokio::test]
    async fn a_helper_polls_by_hand() {
        let lock = tokio::sync::Mutex::new(());
        verify(pin!(lock.lock()).poll(&mut Context::from_waker(Waker::noop())).is_ready());
    }

    #[tokio::test]
    async fn it_polls_once_with_its_own_waker() {
        let lock = tokio::sync::Mutex::new(());
        let mut guard = pin!(lock.lock());
        assert!(poll_fn(|cx| Poll::Ready(guard.as_mut().poll(cx))).await.is_ready());
    }

    #[test]
    fn a_short_guard_around_the_whole_body() {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_time().build().unwrap();
        let _entered = runtime.enter();
        runtime.block_on(timeout(ms(50), answer())).unwrap();
    }

    #[tokio::test]
    async fn a_short_guard_that_polls_its_work_first() {
        let (mut timer, mut work) = (pin!(sleep(ms(50))), pin!(answer()));
        let is_in_time = poll_fn(|cx| match work.as_mut().poll(cx) {
            Poll::Ready(_) => Poll::Ready(true),
            Poll::Pending => timer.as_mut().poll(cx).map(|()| false),
        });
        assert!(is_in_time.await);
    }

    async fn block_on_a_lock(wait: fn()) {
        struct Unpark(thread::Thread);
        impl std::task::Wake for Unpark {
            fn wake(self: Arc<Self>) {
                self.0.unpark();
            }
        }
        let (lock, waker) = (tokio::sync::Mutex::new(()), Waker::from(Arc::new(Unpark(thread::current()))));
        let mut guard = pin!(lock.lock());
        while guard.as_mut().poll(&mut Context::from_waker(&waker)).is_pending() {
            wait();
        }
    }

    #[tokio::test]
    async fn another_executor_parks() {
        block_on_a_lock(thread::park).await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn another_executor_spins() {
        block_on_a_lock(|| ()).await;
    }

    #[tokio::test(flavor = "current_thread")]
    async fn it_yields_to_let_a_task_finish() {
        let task = spawn(async { drop(tokio::sync::Mutex::new(()).lock().await) });
        yield_now().await;
        assert!(task.is_finished());
    }

    #[test]
    fn a_guard_of_a_thread() {
        let (sender, receiver) = blocking::channel();
        thread::spawn(move || sender.send(7));
        assert_eq!(receiver.recv_timeout(ms(90)).ok(), Some(7));
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_generous_sleep() {
        hope_for(10, 120).await;
    }

    #[tokio::test]
    async fn a_generous_sleep_beside_a_timeout() {
        static SUM: AtomicU32 = AtomicU32::new(0);
        spawn(async { SUM.store(timeout(LONG, answer()).await.unwrap_or(7), SeqCst) });
        hope_for(10, 300).await;
        assert_eq!(SUM.load(SeqCst), 7);
    }

    #[tokio::test]
    async fn a_timeout_that_serves_as_a_sleep() {
        let job = spawn(async { sleep(ms(200)).await });
        _ = timeout(LONG, std::future::pending::<()>()).await;
        assert!(job.is_finished());
    }

    #[tokio::test]
    async fn a_long_timeout_within_a_short_one() {
        let result = timeout(ms(100), timeout(LONG, std::future::pending::<()>())).await;
        assert_eq!((answer().await, result.is_err()), (7, true));
    }

    #[tokio::test]
    async fn on_one_thread_a_sleep_lets_tasks_run() {
        hope_for(0, 5).await;
    }

    #[tokio::test(start_paused = true)]
    async fn a_paused_clock() {
        hope_for(10, 12).await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn recv_is_cancel_safe() {
        let (sender, mut receiver) = mpsc::channel(1);
        spawn(async move { (sender.send(1).await, sender.send(2).await) });
        let mut seen = Vec::new();
        while seen.len() < 2 {
            seen.extend(timeout(ms(10), receiver.recv()).await.ok().flatten());
        }
        assert_eq!(seen, [1, 2]);
    }
}

/// So many tasks block until all are there.
async fn meet(tasks: usize, wait: fn(&std::sync::Barrier)) {
    let barrier = Arc::new(std::sync::Barrier::new(tasks));
    for task in Vec::from_iter(vec![barrier; tasks].into_iter().map(|it| spawn(async move { wait(&it) }))) {
        task.await.unwrap();
    }
}

/// A task blocks until its child has run.
async fn await_child(wait: fn(blocking::Receiver<()>)) {
    let (done, receiver) = blocking::channel();
    // Until they are parked, idle workers still look for work.
    sleep(ms(200)).await;
    let parent = spawn(async move {
        spawn(async move { done.send(()) });
        wait(receiver);
    });
    parent.await.unwrap();
}

mod blocked {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn all_workers() {
        meet(3, |barrier| _ = barrier.wait()).await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 4)]
    async fn the_lifo_slot() {
        await_child(|child| child.recv().unwrap()).await;
    }
}

mod working {
    use super::*;

    #[tokio::test(flavor = "multi_thread", worker_threads = 3)]
    async fn enough_workers() {
        meet(3, |barrier| _ = barrier.wait()).await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn block_in_place_frees_the_worker_and_the_slot() {
        meet(3, |barrier| _ = block_in_place(|| barrier.wait())).await;
        await_child(|child| block_in_place(|| child.recv().unwrap())).await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_second_child_frees_the_first() {
        await_child(|child| drop((spawn(async {}), child.recv()))).await;
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn no_more_than_two_at_once() {
        static INSIDE: AtomicU32 = AtomicU32::new(0);
        meet(4, |_| {
            assert!(INSIDE.fetch_add(1, SeqCst) < 2, "a third worker");
            INSIDE.fetch_sub(1, SeqCst);
        })
        .await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn each_poll_has_a_worker_of_its_own() {
        let workers = tokio::runtime::Handle::current().metrics().num_workers();
        let is_busy = Arc::new(Vec::from_iter((0..workers).map(|_| AtomicBool::new(false))));
        let work = |is_busy: Arc<Vec<AtomicBool>>| async move {
            let mine = &is_busy[tokio::runtime::worker_index().unwrap()];
            assert!(!mine.swap(true, SeqCst));
            mine.store(false, SeqCst);
        };
        for task in [(); 3].map(|()| spawn(work(is_busy.clone()))) {
            task.await.unwrap();
        }
    }

    #[test]
    fn tasks_run_on_threads_that_ran_the_hooks() {
        thread_local!(static IS_SET_UP: std::cell::Cell<bool> = const { std::cell::Cell::new(false) });
        static COUNTS: [AtomicU32; 3] = [const { AtomicU32::new(0) }; 3];
        let [starts, stops, unparks] = &COUNTS;
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .worker_threads(2)
            .thread_name("clerk")
            .on_thread_start(|| IS_SET_UP.set(starts.fetch_add(1, SeqCst) < 2))
            .on_thread_stop(|| _ = stops.fetch_add(IS_SET_UP.get().into(), SeqCst))
            .on_thread_unpark(|| _ = unparks.fetch_add(1, SeqCst))
            .build()
            .unwrap();
        let look = || async { IS_SET_UP.get() && thread::current().name() == Some("clerk") };
        for task in [(); 3].map(|()| runtime.spawn(look())) {
            assert!(runtime.block_on(task).unwrap());
        }
        while unparks.load(SeqCst) == 0 {
            runtime.block_on(runtime.spawn(async {})).unwrap();
        }
        drop(runtime);
        assert_eq!((starts.load(SeqCst), stops.load(SeqCst)), (2, 2));
    }

    #[tokio::test(flavor = "multi_thread", worker_threads = 2)]
    async fn a_free_worker_drops_tasks_at_shutdown() {
        let (held, released) = blocking::channel::<()>();
        spawn(async move { held.send(std::future::pending().await) });
        spawn(async move { released.recv() });
        sleep(ms(1)).await;
    }

    #[tokio::test(flavor = "multi_thread")]
    async fn a_crowd_does_not_take_a_thread_each() {
        static THREADS: Mutex<Vec<thread::ThreadId>> = Mutex::new(Vec::new());
        meet(300, |_| {
            thread::sleep(ms(1));
            THREADS.lock().unwrap().push(thread::current().id());
        })
        .await;
        assert!(std::collections::HashSet::<_>::from_iter(THREADS.lock().unwrap().clone()).len() < 300);
    }
}

/// On one thread the task always runs before the timer fires.
#[tokio::test]
async fn awaits_a_task() {
    tokio::time::timeout(std::time::Duration::from_secs(1), tokio::spawn(async {})).await.unwrap().unwrap();
}
