//! Memory that tasks share without delay: a search says nothing wrong about it.

use delay::{
    Checker,
    sync::{Mutex, mpsc},
    task,
};
use std::{
    collections::HashMap,
    sync::{Arc, OnceLock},
};

/// Whoever comes first makes the lock.
#[test]
fn what_the_first_to_come_makes_is_of_use_to_the_others() {
    let report = Checker::new().check(|| async {
        let lock: Arc<OnceLock<Mutex<u32>>> = Arc::default();
        let tasks: Vec<_> = (0..2)
            .map(|_| {
                let lock = Arc::clone(&lock);
                task::spawn(async move {
                    task::yield_now().await;
                    *lock.get_or_init(Mutex::default).lock().await += 1;
                })
            })
            .collect();
        for task in tasks {
            task.await.unwrap();
        }
        assert_eq!(*lock.get().unwrap().lock().await, 2);
    });
    report.assert_passed();
}

#[test]
fn a_lock_for_each_key_is_made_when_it_is_asked_for() {
    let report = Checker::new().check(|| async {
        let locks: Arc<std::sync::Mutex<HashMap<u32, Arc<Mutex<u32>>>>> = Arc::default();
        let tasks: Vec<_> = [1, 2, 1]
            .map(|key| {
                let locks = Arc::clone(&locks);
                task::spawn(async move {
                    let lock = Arc::clone(locks.lock().unwrap().entry(key).or_default());
                    let mut count = lock.lock().await;
                    let before = *count;
                    task::yield_now().await;
                    *count = before + 1;
                })
            })
            .into();
        for task in tasks {
            task.await.unwrap();
        }
        let first = Arc::clone(&locks.lock().unwrap()[&1]);
        assert_eq!(*first.lock().await, 2);
    });
    report.assert_passed();
}

/// Each order in which tasks write to a lock of the standard library can be the one that is wrong.
#[test]
fn no_order_of_writes_is_missed() {
    for bad in [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]] {
        let report = Checker::new().check(move || async move {
            let log = Arc::new(std::sync::Mutex::new(Vec::new()));
            let (alive, mut done) = mpsc::channel::<()>(1);
            for number in 0..3 {
                let (log, alive) = (Arc::clone(&log), alive.clone());
                task::spawn(async move {
                    task::yield_now().await;
                    log.lock().unwrap().push(number);
                    drop(alive);
                });
            }
            drop(alive);
            done.recv().await;
            assert_ne!(*log.lock().unwrap(), bad);
        });
        assert!(report.is_failure(), "{bad:?}: {}", report.sentences());
    }
}
