//! Tells whether a thread has made a `HashMap` since its runtime was built.
//!
//! std asks for random keys once in each thread, keeps them in a thread-local, and adds one to the first key for each new map. A runtime
//! has maps of its own, so its thread has asked before the program could. The second key never changes, which shows where the first is.

use std::{cell::Cell, ptr};

/// The thread-locals of an executable lie within this many words below the thread pointer, unless they are very large.
const SEARCHED_WORDS: usize = 1024;

thread_local! {
    /// The second key that this thread has got.
    static SECOND_KEY: Cell<u64> = const { Cell::new(0) };
}

/// The running thread has got these `keys`.
pub(crate) fn remember([_, second]: [u64; 2]) {
    SECOND_KEY.set(second);
}

/// The first key of the running thread as it is now, or `None` if it cannot be found.
pub(crate) fn first_key() -> Option<u64> {
    let second = Some(SECOND_KEY.get()).filter(|key| *key != 0 && cfg!(target_arch = "x86_64"))?;
    // SAFETY: on x86-64, glibc puts the thread-locals of a thread that it has started below the thread pointer, and the thread's stack
    // below those. All of that is mapped.
    unsafe {
        let (top, own) =
            (ptr::with_exposed_provenance::<u64>(libc::pthread_self() as usize), SECOND_KEY.with(Cell::as_ptr));
        let mut words = (1..SEARCHED_WORDS).map(|below| top.sub(below));
        words
            .find(|word| !ptr::eq(*word, own) && word.read_volatile() == second)
            .map(|word| word.sub(1).read_volatile())
    }
}
