//! The bugs of `../bugs.rs` that need a weak ordering, reduced to a few lines each so that loom can run them too.
//!
//! With the feature `loom` the tests use loom's types, and otherwise they are ordinary tests.

#[cfg(feature = "loom")]
use loom::{cell::UnsafeCell, model, sync, thread};
#[cfg(not(feature = "loom"))]
use {
    ordinary::{UnsafeCell, model},
    std::{sync, thread},
};

use sync::{
    Arc,
    atomic::{
        AtomicBool,
        Ordering::{AcqRel, Acquire, Relaxed, Release, SeqCst},
    },
};

#[cfg(not(feature = "loom"))]
mod ordinary {
    #[derive(Default)]
    pub struct UnsafeCell<T>(std::cell::UnsafeCell<T>);

    impl<T> UnsafeCell<T> {
        pub fn with_mut(&self, access: impl FnOnce(*mut T)) {
            access(self.0.get());
        }
    }

    pub fn model(test: impl Fn()) {
        test();
    }
}

#[derive(Default)]
struct State {
    flags: [AtomicBool; 2],
    value: UnsafeCell<u32>,
}

unsafe impl Sync for State {}

/// Runs both functions at once on one state, and returns their results.
fn race<T: Send + 'static>(first: fn(&State) -> T, second: fn(&State) -> T) -> [T; 2] {
    let state = Arc::new(State::default());
    let shared = Arc::clone(&state);
    let other = thread::spawn(move || second(&shared));
    [first(&state), other.join().unwrap()]
}

/// As in spin, a lock is released with a relaxed store.
#[test]
fn relaxed_unlock() {
    fn try_increment(state: &State) {
        if !state.flags[0].swap(true, Acquire) {
            state.value.with_mut(|value| unsafe { *value += 1 });
            state.flags[0].store(false, Relaxed);
        }
    }
    model(|| _ = race(try_increment, try_increment));
}

/// As in tokio, a waker only reads that the task is already woken.
#[test]
fn second_wake() {
    const IS_DONE: usize = 0;
    const IS_RUNNING: usize = 1;
    let wakes_again = |state: &State| {
        state.flags[IS_DONE].store(true, Release);
        state.flags[IS_RUNNING].load(Acquire)
    };
    let sees_the_work = |state: &State| {
        state.flags[IS_RUNNING].swap(true, AcqRel);
        state.flags[IS_DONE].load(Acquire)
    };
    model(move || assert!(race(wakes_again, sees_the_work).contains(&true), "the wake-up is lost"));
}

/// As in arc-swap, a writer looks for readers with a compare-and-swap whose ordering on failure is relaxed.
#[test]
fn failed_exchange() {
    const HAS_READER: usize = 0;
    const IS_REPLACED: usize = 1;
    let sees_the_reader = |state: &State| {
        state.flags[IS_REPLACED].swap(true, SeqCst);
        state.flags[HAS_READER].compare_exchange(true, false, Release, Relaxed).is_ok()
    };
    let sees_the_writer = |state: &State| {
        state.flags[HAS_READER].swap(true, SeqCst);
        state.flags[IS_REPLACED].load(SeqCst)
    };
    model(move || {
        assert!(race(sees_the_reader, sees_the_writer).contains(&true), "the value is freed while it is read")
    });
}
