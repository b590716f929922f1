//! Everyday bugs in memory that tasks share through std and its kin, each beside its fix. All are green if that memory is watched.

use delay::prelude::*;
use std::sync::{
    Arc, Condvar, Mutex, OnceLock, RwLock,
    atomic::{AtomicBool, AtomicU32, Ordering::SeqCst},
};

macro_rules! bugs {
    ($($name:ident($bug:ident) $body:block)*) => {$(
        mod $name {
            use super::*;
            async fn run($bug: bool) $body

            #[delay_test(expect = "fail", budget = "1h")]
            async fn finds() { run(true).await }

            #[delay_test(inconclusive = "deny", budget = "1h")]
            async fn passes() { run(false).await }
        }
    )*};
}

/// Runs two tasks on what they share.
async fn twice<T: Send + Sync + 'static>(shared: T, work: impl Fn(&T, u32) + Send + Copy + 'static) -> Arc<T> {
    let shared = Arc::new(shared);
    let tasks = [0, 1].map(|number| {
        let shared = Arc::clone(&shared);
        task::spawn(async move { work(&shared, number) })
    });
    for task in tasks {
        task.await.unwrap();
    }
    shared
}

/// A node hands out a number, and keeps it on a disk that the test has made.
mod fake_disk {
    use super::*;
    use delay::{
        sync::mpsc,
        time::{Duration, timeout},
    };

    /// The first number, and the second if there is one.
    async fn hands_out(sends_first: bool) -> (u32, Option<u32>) {
        let (disk, (sender, mut numbers)) = (Arc::new(Mutex::new(0)), mpsc::unbounded_channel());
        Node::start("server", move || {
            let (disk, sender) = (Arc::clone(&disk), sender.clone());
            async move {
                task::yield_now().await;
                let next = *disk.lock().unwrap() + 1;
                sends_first.then(|| sender.send(next));
                *disk.lock().unwrap() = next;
                (!sends_first).then(|| sender.send(next));
            }
        });
        (numbers.recv().await.unwrap(), timeout(Duration::from_secs(1), numbers.recv()).await.ok().flatten())
    }

    #[delay_test(faults(crash = 1, restart = 1), expect = "fail", budget = "1h")]
    async fn finds_a_number_twice() {
        assert_ne!(hands_out(true).await, (1, Some(1)));
    }

    #[delay_test(faults(crash = 1, restart = 1), inconclusive = "deny", budget = "1h")]
    async fn passes_without_a_gap() {
        assert_eq!(hands_out(true).await.0, 1);
    }

    #[delay_test(faults(crash = 1, restart = 1), inconclusive = "deny", budget = "1h")]
    async fn passes_when_it_is_kept_first() {
        assert_ne!(hands_out(false).await, (1, Some(1)));
    }
}

#[delay_test(inconclusive = "deny", budget = "1h")]
async fn parking_lot_wakes_all() {
    let shared = Arc::new((parking_lot::Mutex::new(()), parking_lot::Condvar::new(), AtomicBool::new(false)));
    let waiters = [(); 2].map(|()| {
        let shared = Arc::clone(&shared);
        task::spawn_blocking(move || {
            let mut guard = shared.0.lock();
            while !shared.2.load(SeqCst) {
                shared.1.wait(&mut guard);
            }
        })
    });
    let guard = shared.0.lock();
    shared.2.store(true, SeqCst);
    shared.1.notify_all();
    drop(guard);
    for waiter in waiters {
        waiter.await.unwrap();
    }
}

bugs! {
    maximum(bug) {
        let both = twice((AtomicU32::new(0), AtomicU32::new(0)), move |(term, winners), _| {
            let before = if bug { term.load(SeqCst) } else { 0 }.max(term.fetch_max(1, SeqCst) * u32::from(!bug));
            winners.fetch_add(u32::from(before == 0), SeqCst);
        });
        assert_eq!(both.await.1.load(SeqCst), 1);
    }
    background_lock_order(bug) {
        task::spawn(twice([(); 2].map(Mutex::new), move |locks, number| {
            let first = if bug { number as usize } else { 0 };
            drop((locks[first].lock(), locks[1 - first].lock()));
        }));
    }
    parking_lot_upgrade(bug) {
        let count = twice(parking_lot::RwLock::new(0), move |lock, number| {
            if number == 0 {
                return *lock.write() += 1;
            }
            let guard = lock.upgradable_read();
            let seen = *guard;
            let mut count = if bug { drop(guard); lock.write() } else { parking_lot::RwLockUpgradableReadGuard::upgrade(guard) };
            *count = seen + 1;
        });
        assert_eq!(*count.await.read(), 2);
    }
    mutex(bug) { let count = twice(Mutex::new(0), move |count, _| {
            let seen = *count.lock().unwrap();
            let mut count = count.lock().unwrap();
            *count = if bug { seen } else { *count } + 1;
        });
        assert_eq!(*count.await.lock().unwrap(), 2);
    }
    atomic(bug) {
        let count = twice(AtomicU32::new(0), move |count, _| {
            if bug { count.store(count.load(SeqCst) + 1, SeqCst) } else { count.fetch_add(1, SeqCst); }
        });
        assert_eq!(count.await.load(SeqCst), 2);
    }
    second_read(bug) {
        twice(RwLock::new(0), move |lock, number| match number {
            0 => drop((lock.read(), bug.then(|| lock.read()))),
            _ => *lock.write().unwrap() += 1,
        })
        .await;
    }
    parking_lot_order(bug) {
        twice([(); 2].map(parking_lot::Mutex::new), move |locks, number| {
            let first = if bug { number as usize } else { 0 };
            drop((locks[first].lock(), locks[1 - first].lock()));
        })
        .await;
    }
    once(bug) {
        let first = twice(OnceLock::new(), |first, number| _ = first.get_or_init(|| number)).await;
        assert!(first.get() == Some(&0) || !bug);
    }
    spin(bug) {
        twice((AtomicBool::new(false), AtomicBool::new(false)), move |(is_ready, data), number| {
            if number == 0 {
                while !is_ready.load(SeqCst) {}
                assert!(data.load(SeqCst));
            } else {
                if bug { [is_ready, data] } else { [data, is_ready] }.into_iter().for_each(|flag| flag.store(true, SeqCst));
            }
        })
        .await;
    }
    condvar(bug) {
        twice((Mutex::new(()), Condvar::new(), AtomicBool::new(false)), move |(lock, changed, is_set), number| {
            if number == 0 {
                drop(changed.wait_while(lock.lock().unwrap(), |()| !is_set.load(SeqCst)));
            } else {
                let _held = (!bug).then(|| lock.lock());
                is_set.store(true, SeqCst);
                changed.notify_one();
            }
        })
        .await;
    }
    told_to_notify(bug) {
        let (shared, (sender, receiver)) = (Arc::new((Mutex::new(()), Condvar::new())), sync::oneshot::channel());
        let theirs = Arc::clone(&shared);
        let waiter = task::spawn_blocking(move || {
            let held = theirs.0.lock().unwrap();
            sender.send(()).unwrap();
            drop(theirs.1.wait(held));
        });
        receiver.await.unwrap();
        let held = (!bug).then(|| shared.0.lock());
        shared.1.notify_one();
        drop(held);
        waiter.await.unwrap();
    }
    locked_twice(bug) {
        let locks = Arc::new([(); 2].map(Mutex::new));
        task::spawn(async move { drop((locks[0].lock(), locks[usize::from(!bug)].lock())) });
        task::spawn(task::yield_now());
        task::yield_now().await;
    }
    shown(bug) {
        let count = twice(AtomicU32::new(0), move |count, _| {
            let before = count.fetch_add(1, SeqCst);
            assert!(format!("{count:?}") == (before + 1).to_string() || !bug);
        });
        count.await;
    }
    overwritten(bug) {
        let slot = Arc::new(RwLock::new(Box::new(Mutex::new(()))));
        let slot = twice(slot, |slot, _| drop(slot.read().unwrap().lock())).await;
        let mut lock = slot.write().unwrap();
        std::mem::forget(lock.lock());
        if !bug {
            **lock = Mutex::new(());
        }
        drop(lock.lock());
    }
    last_share(bug) {
        let (sender, mut receiver) = sync::oneshot::channel::<()>();
        let ours = Arc::new(sender);
        let theirs = Arc::clone(&ours);
        task::spawn(async move {
            drop(theirs);
            assert!(receiver.try_recv() == Err(sync::oneshot::error::TryRecvError::Closed) || !bug);
        });
        drop(ours);
    }
}
