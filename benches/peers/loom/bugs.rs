//! Ordinary tests for published bugs in unsafe code. The package `buggy` has the versions with the bugs, and `fixed` has their fixes.

use std::{
    future::poll_fn,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
        mpsc,
    },
    task::Poll,
    thread,
};

/// spin 0.5.1 releases a write lock with a relaxed store (RUSTSEC-2019-0013).
#[test]
fn spin_write_lock() {
    let counter = spin::RwLock::new(0);
    thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| *counter.write() += 1);
        }
    });
    assert_eq!(*counter.read(), 2);
}

/// crossbeam-channel 0.5.14 can free the first block of an unbounded channel twice (crossbeam's pull request 1187).
#[test]
fn crossbeam_channel_drop() {
    let (sender, receiver) = crossbeam_channel::unbounded();
    let senders = [sender.clone(), sender].map(|sender| thread::spawn(move || _ = sender.send(1)));
    drop(receiver);
    for sender in senders {
        sender.join().unwrap();
    }
}

/// In crossbeam-deque 0.8.0, a thief can take a task from a buffer that the owner has replaced (crossbeam's pull request 726).
#[test]
fn crossbeam_deque_steal() {
    use crossbeam_deque::Worker;
    use std::iter;

    let (owner, mut done) = (Worker::new_lifo(), Vec::new());
    (0..4).for_each(|task| owner.push(task));
    let stealer = owner.stealer();
    let thief = thread::spawn(move || {
        let own = Worker::new_lifo();
        _ = stealer.steal_batch(&own);
        iter::from_fn(|| own.pop()).collect::<Vec<_>>()
    });
    (4..65).for_each(|task| owner.push(task));
    done.extend(iter::from_fn(|| owner.pop()).take(64));
    (65..68).for_each(|task| owner.push(task));
    done.extend(thief.join().unwrap().into_iter().chain(iter::from_fn(|| owner.pop())));
    done.sort_unstable();
    assert_eq!(done, Vec::from_iter(0..68));
}

/// In tokio 1.47.1, waking a task that is already woken releases nothing (tokio's pull request 7622).
#[tokio::test(flavor = "multi_thread")]
async fn tokio_second_wake() {
    let (is_done, (sender, wakers)) = (Arc::new(AtomicBool::new(false)), mpsc::channel());
    let (seen, mut sender) = (Arc::clone(&is_done), Some(sender));
    let task = tokio::spawn(poll_fn(move |context| {
        if let Some(sender) = sender.take() {
            sender.send(context.waker().clone()).unwrap();
        }
        if seen.load(Ordering::Acquire) { Poll::Ready(()) } else { Poll::Pending }
    }));
    let waker = wakers.recv().unwrap();
    waker.wake_by_ref();
    is_done.store(true, Ordering::Release);
    waker.wake_by_ref();
    task.await.unwrap();
}

/// In arc-swap 1.9.0, a writer's failing compare-and-swap can miss a reader, whose value is then freed (arc-swap's issue 204).
#[test]
fn arc_swap_load() {
    let shared = arc_swap::ArcSwap::from_pointee(0_usize);
    thread::scope(|scope| {
        scope.spawn(|| {
            // A thread has eight fast slots, so the ninth load takes the slow path.
            let guards: Vec<_> = (0..9).map(|_| shared.load()).collect();
            assert!(guards.iter().all(|guard| ***guard <= 2));
        });
        for value in 1..=2 {
            let shared = &shared;
            scope.spawn(move || shared.store(Arc::new(value)));
        }
    });
}

/// left-right 0.11.4 frees a copy while a reader still uses it (left-right's pull request 153).
#[test]
fn left_right_drop() {
    #[derive(Default)]
    struct Log(Vec<u32>);

    impl left_right::Absorb<u32> for Log {
        fn absorb_first(&mut self, entry: &mut u32, _: &Self) {
            self.0.push(*entry);
        }

        fn sync_with(&mut self, first: &Self) {
            self.0.clone_from(&first.0);
        }
    }

    let (mut writer, reader) = left_right::new::<Log, u32>();
    writer.append(7).publish();
    let reading = thread::spawn(move || assert!(reader.enter().is_none_or(|log| log.0 == [7])));
    drop(writer);
    reading.join().unwrap();
}
