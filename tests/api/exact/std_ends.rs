//! Blocked threads at the end of an execution, at a panic, an abort and a crash: their destructors must not take the test down.

use super::{CHECKER, finds, passes, std_cases::UNPROBED};
use delay::{
    node::Node,
    stdlib::{
        sync::{Arc, Mutex, mpsc},
        thread,
    },
};
use std::time::Duration;

/// Tells its thread to end and joins it when it is dropped.
struct Worker(Option<(mpsc::Sender<()>, thread::JoinHandle<()>)>, Arc<Mutex<u8>>);

impl Worker {
    fn start() -> Self {
        let ((sender, receiver), done) = (mpsc::channel(), Arc::new(Mutex::new(0)));
        let theirs = Arc::clone(&done);
        let thread = thread::spawn(move || receiver.iter().for_each(|()| *theirs.lock().unwrap() += 1));
        sender.send(()).unwrap();
        Self(Some((sender, thread)), done)
    }
}

impl Drop for Worker {
    fn drop(&mut self) {
        let (sender, thread) = self.0.take().unwrap();
        drop((sender, self.1.lock().unwrap()));
        thread.join().unwrap();
    }
}

#[test]
fn a_destructor_joins() {
    passes(&CHECKER, || async {
        let done = Arc::clone(&Worker::start().1);
        assert_eq!(*done.lock().unwrap(), 1);
    });
}

#[test]
fn a_destructor_joins_during_a_panic() {
    finds(&UNPROBED, "early", || async {
        let worker = Worker::start();
        let done = *worker.1.lock().unwrap();
        assert_eq!(done, 0, "early");
    });
    assert!(!std::thread::panicking());
}

#[test]
fn a_scope_panics_while_its_thread_waits_for_ever() {
    finds(&UNPROBED, "owner", || async {
        thread::scope(|scope| {
            scope.spawn(thread::park);
            panic!("owner");
        });
    });
    finds(&UNPROBED, "member", || async {
        thread::scope(|scope| {
            scope.spawn(thread::park);
            scope.spawn(|| panic!("member"));
        });
    });
}

#[test]
fn threads_that_are_left_waiting_are_dropped() {
    let witness = Arc::new(());
    passes(&CHECKER, || async {
        let witness = Arc::clone(&witness);
        thread::spawn(move || {
            let _owned = (witness, Worker::start());
            thread::scope(|scope| drop(scope.spawn(thread::park)));
        });
    });
    assert_eq!(Arc::strong_count(&witness), 1);
}

#[test]
fn an_abort_waits_for_a_blocked_task() {
    passes(&CHECKER, || async {
        let count = Arc::new(Mutex::new(0));
        let theirs = Arc::clone(&count);
        let task = delay::spawn(async move {
            for _ in 0..2 {
                *theirs.lock().unwrap() += 1;
                thread::sleep(Duration::from_secs(1));
            }
        });
        task.abort();
        _ = task.await;
        assert_ne!(*count.lock().unwrap(), 1);
    });
}

#[test]
fn the_destructor_of_an_aborted_task_locks() {
    struct Leaves(Arc<Mutex<u8>>);
    impl Drop for Leaves {
        fn drop(&mut self) {
            *self.0.lock().unwrap() += 1;
        }
    }
    passes(&CHECKER, || async {
        let count = Arc::new(Mutex::new(0));
        let leaves = Leaves(Arc::clone(&count));
        let task = delay::spawn(async move { (leaves, std::future::pending::<()>().await) });
        task.abort();
        *count.lock().unwrap() += 1;
        _ = task.await;
        assert_eq!(*count.lock().unwrap(), 2);
    });
}

#[test]
#[ignore = "weekly tier"]
fn a_crash_ends_the_threads_of_its_node() {
    passes(&CHECKER, || async {
        let node = Node::start("node", || async {
            let worker = Worker::start();
            thread::scope(|scope| drop(scope.spawn(|| drop(worker.1.lock()))));
            std::future::pending::<()>().await;
        });
        node.crash().await;
        node.restart().await;
    });
}
