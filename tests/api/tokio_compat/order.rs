//! What is ready when it is polled comes before what is polled after it: its timeout, and the later branches of a biased `select!`. What gets ready
//! meanwhile is a race.

use super::driver::every_schedule;
use delay::{
    join, select,
    sync::{Mutex, Semaphore, mpsc, oneshot},
    task,
    time::{Duration, error::Elapsed, sleep, timeout},
    tokio_util::sync::CancellationToken,
};
use std::{fmt::Debug, sync::Arc};

const LONG: Duration = Duration::from_secs(30);

/// All that a program can come to.
#[track_caller]
fn ends<T: Ord + Debug + Send + 'static, F: Future<Output = T> + 'static>(
    body: impl Fn() -> F + Send + Sync,
) -> Vec<T> {
    every_schedule(body).into_keys().collect()
}

#[test]
fn what_is_ready_at_once_is_in_time() {
    fn in_time(result: &Result<bool, Elapsed>) -> bool {
        *result == Ok(true)
    }
    assert_eq!(
        ends(async || in_time(&timeout(LONG, async { Semaphore::new(1).acquire().await.is_ok() }).await)),
        [true]
    );
    assert_eq!(ends(async || in_time(&timeout(LONG, async { *Mutex::new(true).lock().await }).await)), [true]);
    assert_eq!(
        ends(async || {
            let (sender, mut receiver) = mpsc::channel(1);
            let sent = timeout(LONG, sender.send(true)).await;
            let received = timeout(LONG, timeout(LONG, receiver.recv())).await;
            (sent.is_ok(), received == Ok(Ok(Some(true))))
        }),
        [(true, true)]
    );
}

#[test]
fn what_gets_ready_meanwhile_may_be_late() {
    assert_eq!(
        ends(async || {
            let (sender, receiver) = oneshot::channel();
            task::spawn(async move {
                task::yield_now().await;
                sender.send(()).is_ok()
            });
            timeout(LONG, receiver).await.is_ok()
        }),
        [false, true]
    );
    // The permit is there when it is asked for, and another task may take it first.
    assert_eq!(
        ends(async || {
            let permits = Arc::new(Semaphore::new(1));
            let other = Arc::clone(&permits);
            task::spawn(async move {
                let _permit = other.acquire().await.unwrap();
                sleep(LONG).await;
            });
            timeout(LONG, permits.acquire()).await.is_ok()
        }),
        [false, true]
    );
}

/// How many jobs are done before the stop.
async fn jobs_before_stop(jobs: u32, is_stopped_before: bool) -> u32 {
    let (to_worker, mut queue) = mpsc::unbounded_channel();
    let stop = CancellationToken::new();
    (0..jobs).for_each(|job| to_worker.send(job).unwrap());
    if is_stopped_before {
        stop.cancel();
    }
    let works = {
        let stop = stop.clone();
        task::spawn(async move {
            let mut done = 0;
            loop {
                select! {
                    biased;
                    Some(_) = queue.recv() => done += 1,
                    () = stop.cancelled(), if done < 100 => return done,
                    else => return 100,
                }
            }
        })
    };
    task::yield_now().await;
    let _ = to_worker.send(jobs);
    stop.cancel();
    works.await.unwrap()
}

#[test]
fn a_biased_select_takes_its_first_branch_that_is_ready() {
    assert_eq!(ends(|| jobs_before_stop(2, true)), [2, 3]);
    assert_eq!(ends(|| jobs_before_stop(0, true)), [0, 1]);
}

/// The first branch is out of it once its channel is closed; the second waits where the first did.
#[test]
fn a_branch_that_is_over_is_ahead_of_none() {
    assert_eq!(
        ends(async || {
            let (closed, mut first) = mpsc::unbounded_channel::<u32>();
            let (sender, mut second) = mpsc::unbounded_channel();
            task::spawn(async move {
                task::yield_now().await;
                drop(closed);
            });
            sender.send(2).unwrap();
            let _ = second.recv().await;
            sender.send(3).unwrap();
            select! {
                biased;
                Some(number) = first.recv() => number,
                Some(number) = second.recv() => number,
            }
        }),
        [3]
    );
}

#[test]
fn branches_are_written_as_for_tokio() {
    async fn written(first: bool) -> u32 {
        let (a, b) = (Mutex::new(1), Mutex::new(2));
        let mut later = Box::pin(a.lock());
        let sum = select! {
            biased;
            one = &mut later, if first => { *one }
            two = b.lock() => *two,
        };
        let nothing = select! {
            biased;
            Err(never) = async { Ok::<u32, u32>(7) } => never,
            else => 0,
        };
        sum + nothing
    }
    assert_eq!(ends(|| written(true)), [1]);
    assert_eq!(ends(|| written(false)), [2]);
    // Where two wait, each has its own order.
    assert_eq!(ends(async || join!(written(true), written(false))), [(1, 2)]);
}
