//! Interrupted tasks share one thread: its locks, its thread-locals, its panics. None of that may show.

use super::{CHECKER, finds, passes};
use delay::{
    sync::{
        mpsc::{self, UnboundedSender},
        watch,
    },
    task,
};
use std::{
    cell::RefCell,
    rc::Rc,
    sync::{Arc, Mutex},
};

/// Three tasks send their number twice, in whatever way. Says whether each pair came together.
async fn pairs<F: Future<Output = ()> + Send + 'static>(send: impl Fn(u8, UnboundedSender<u8>) -> F) -> bool {
    let (sender, mut receiver) = mpsc::unbounded_channel();
    for number in 0..3 {
        task::spawn(send(number, sender.clone()));
    }
    let mut are_together = true;
    for _ in 0..3 {
        are_together &= receiver.recv().await == receiver.recv().await;
    }
    are_together
}

fn twice(number: u8, sender: &UnboundedSender<u8>) {
    _ = (sender.send(number), sender.send(number));
}

#[test]
fn a_blocking_lock_keeps_others_out() {
    macro_rules! guarded {
        ($lock:expr, $method:ident) => {
            passes(&CHECKER, || async {
                let lock = Arc::new($lock);
                let send = |number, sender| {
                    let lock = Arc::clone(&lock);
                    async move {
                        let _guard = lock.$method();
                        twice(number, &sender);
                    }
                };
                assert!(pairs(send).await);
            })
        };
    }
    guarded!(Mutex::new(()), lock);
    guarded!(std::sync::RwLock::new(()), write);
    guarded!(parking_lot::Mutex::new(()), lock);
    guarded!(parking_lot::RwLock::new(()), write);
}

#[test]
fn but_not_those_that_do_not_take_it() {
    finds(&CHECKER, "torn", || async {
        let lock = Arc::new(Mutex::new(()));
        let send = |number, sender| {
            let lock = Arc::clone(&lock);
            async move {
                let _guard = (number > 0).then(|| lock.lock());
                twice(number, &sender);
            }
        };
        assert!(pairs(send).await, "torn");
    });
}

#[test]
fn blocking_locks_in_two_orders_deadlock() {
    finds(&CHECKER, "deadlock", || async {
        let locks = Arc::new([Mutex::new(()), Mutex::new(())]);
        let send = |number, sender| {
            let locks = Arc::clone(&locks);
            async move {
                let _first = locks[usize::from(number == 0)].lock();
                twice(number, &sender);
                let _second = locks[usize::from(number != 0)].lock();
            }
        };
        pairs(send).await;
    });
}

#[test]
fn a_borrowed_watched_value_keeps_its_sender_waiting() {
    passes(&CHECKER, || async {
        let (value, watcher) = watch::channel(0);
        task::spawn(async move { value.send(1) });
        let held = watcher.borrow();
        assert!(*held == 1 || !watcher.has_changed().unwrap_or(true));
    });
}

#[test]
fn a_task_local_is_its_tasks() {
    tokio::task_local!(static NUMBER: u8);
    let report = passes(&CHECKER, || async {
        let send = |number, sender| {
            NUMBER.scope(number, async move {
                twice(number, &sender);
                assert_eq!(NUMBER.get(), number);
            })
        };
        pairs(send).await;
        assert!(NUMBER.try_with(|_| ()).is_err());
    });
    assert!(report.sentences().contains("still open"), "{}", report.sentences());
}

#[test]
fn a_borrowed_thread_local_is_not_borrowed_again() {
    thread_local!(static BUFFER: RefCell<u8> = const { RefCell::new(0) });
    passes(&CHECKER, || async {
        pairs(|number, sender| async move { BUFFER.with_borrow_mut(|_| twice(number, &sender)) }).await;
    });
}

#[test]
fn local_tasks_do_not_run_beside_each_other() {
    passes(&CHECKER, || async {
        let (sender, _receiver) = mpsc::unbounded_channel();
        let shared = Rc::new(RefCell::new(sender));
        let theirs = Rc::clone(&shared);
        let other = task::spawn_local(async move { twice(1, &theirs.borrow_mut()) });
        twice(0, &shared.borrow_mut());
        other.await.expect("it ends");
    });
}

#[test]
fn an_execution_that_is_given_up_unwinds_nothing() {
    struct Guard(u8, UnboundedSender<u8>);
    impl Drop for Guard {
        fn drop(&mut self) {
            assert!(!std::thread::panicking());
            twice(self.0, &self.1);
        }
    }
    passes(&CHECKER, || async {
        pairs(|number, sender| async move { drop(Guard(number, sender)) }).await;
    });
}

#[test]
fn a_crash_poisons_no_lock() {
    passes(&CHECKER.faults(delay::Faults::NONE.crash(1)), || async {
        let (sender, _receiver) = mpsc::unbounded_channel();
        let shared = Arc::new(Mutex::new(sender));
        let theirs = Arc::clone(&shared);
        delay::node::Node::start("node", move || {
            let theirs = Arc::clone(&theirs);
            async move { twice(1, &theirs.lock().expect("not poisoned")) }
        });
        task::yield_now().await;
        assert!(!shared.is_poisoned());
    });
}

#[test]
fn a_task_local_on_a_rare_path_is_its_tasks_too() {
    tokio::task_local!(static NUMBER: u8);
    passes(&CHECKER, || async {
        if delay::choose(500).await == 499 {
            pairs(|number, sender| {
                NUMBER.scope(number, async move {
                    twice(number, &sender);
                    assert_eq!(NUMBER.get(), number);
                })
            })
            .await;
        }
    });
}
