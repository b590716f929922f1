//! Tests whose result depends on what a machine decides: its processors, its load and its random numbers.

use std::{
    future::poll_fn,
    pin::pin,
    sync::{
        Arc, Mutex,
        atomic::{AtomicUsize, Ordering::SeqCst},
        mpsc,
    },
    task::Poll,
    thread,
    time::{Duration, Instant, SystemTime},
};

const MILLISECOND: Duration = Duration::from_millis(1);

fn processors() -> usize {
    thread::available_parallelism().unwrap().get()
}

#[test]
fn fails_on_one_processor() {
    assert!(processors() - 1 > 0, "no processor is left");
}

#[test]
fn fails_on_many_processors() {
    assert!(unsafe { libc::sysconf(libc::_SC_NPROCESSORS_ONLN) } <= 8, "the table is too small");
}

#[test]
fn fails_for_a_number_from_the_clock() {
    let nanoseconds = SystemTime::UNIX_EPOCH.elapsed().unwrap().subsec_nanos();
    assert!(nanoseconds % 2 == 0 && nanoseconds % 3 == 0, "the number is unlucky");
}

#[test]
fn fails_if_a_thread_oversleeps() {
    let start = Instant::now();
    thread::sleep(200 * MILLISECOND);
    assert!(start.elapsed() < 250 * MILLISECOND, "the thread has overslept");
}

#[tokio::test]
async fn fails_if_a_task_oversleeps() {
    let start = Instant::now();
    tokio::time::sleep(200 * MILLISECOND).await;
    assert!(start.elapsed() < 250 * MILLISECOND, "the task has overslept");
}

#[tokio::test(flavor = "multi_thread")]
async fn fails_if_a_timer_fires_before_the_end() {
    let stamp = Arc::new(Mutex::new(0));
    let weak = Arc::downgrade(&stamp);
    tokio::spawn(async move {
        tokio::time::sleep(30 * MILLISECOND).await;
        weak.upgrade().inspect(|stamp| *stamp.lock().unwrap() += 1);
    });
    let first = *stamp.lock().unwrap();
    let second = *stamp.lock().unwrap();
    assert!(first == second, "the timer has fired in between");
}

#[test]
fn fails_if_a_ticker_runs_before_it_is_stopped() {
    let (stamp, (stop, stopped)) = (Mutex::new(0), mpsc::channel::<()>());
    thread::scope(|scope| {
        let stamp = &stamp;
        scope.spawn(move || {
            while stopped.recv_timeout(50 * MILLISECOND) == Err(mpsc::RecvTimeoutError::Timeout) {
                *stamp.lock().unwrap() += 1;
            }
        });
        let first = *stamp.lock().unwrap();
        let second = *stamp.lock().unwrap();
        drop(stop);
        assert!(first == second, "the ticker has run in between");
    });
}

#[test]
fn fails_if_a_detached_thread_loses_a_race() {
    static READY: AtomicUsize = AtomicUsize::new(0);
    thread::spawn(|| assert!(READY.load(SeqCst) == 1, "the detached thread is too early"));
    READY.store(1, SeqCst);
    thread::spawn(|| ()).join().unwrap();
}

#[test]
fn fails_for_an_ignored_join() {
    let _ = thread::spawn(|| panic!("nobody looks at this")).join();
}

#[test]
#[should_panic = "a scoped thread panicked"]
fn passes_if_a_scope_passes_the_panic_on() {
    thread::scope(|scope| _ = scope.spawn(|| panic!("the test expects this too")));
}

#[test]
fn passes_with_a_checked_join() {
    assert!(thread::spawn(|| panic!("the test expects this")).join().is_err());
}

#[tokio::test(flavor = "multi_thread")]
async fn passes_with_a_shard_for_each_processor() {
    static THREADS: AtomicUsize = AtomicUsize::new(0);
    thread_local!(static SHARD: usize = THREADS.fetch_add(1, SeqCst));
    let shards = processors();
    let task = || tokio::spawn(async move { assert!(SHARD.with(|shard| *shard) < shards) });
    tokio::try_join!(task(), task(), task(), task()).unwrap();
}

/// A request under a time limit that is made of a `Sleep`.
async fn guarded_request() -> bool {
    let request = async {
        tokio::time::sleep(MILLISECOND).await;
        tokio::spawn(async {}).await.is_ok()
    };
    let (mut request, mut limit) = (pin!(request), pin!(tokio::time::sleep(1000 * MILLISECOND)));
    poll_fn(|context| match request.as_mut().poll(context) {
        Poll::Pending => limit.as_mut().poll(context).map(|()| false),
        ready => ready,
    })
    .await
}

#[tokio::test]
async fn passes_with_guards_around_joined_requests() {
    assert_eq!(tokio::join!(guarded_request(), guarded_request()), (true, true));
}
