//! Counts the hash maps that a thread has made, to tell those of the program from those of its runtime.
//!
//! std asks for random keys once in each thread, keeps them in a thread-local, and adds one to the first key for each new map. A runtime
//! has maps of its own, so its thread has asked before the program could. The second key never changes, which shows where the first is.

use std::{cell::Cell, ptr};

/// The thread-locals of an executable lie within this many words below the thread pointer, unless they are very large.
const SEARCHED_WORDS: usize = 1024;

thread_local! {
    /// The keys that this thread has got.
    static KEYS: Cell<[u64; 2]> = const { Cell::new([0; 2]) };
}

/// The running thread has got these `keys`.
pub(crate) fn remember(keys: [u64; 2]) {
    KEYS.set(keys);
}

/// How many hash maps the running thread has made, or `None` if its keys cannot be found.
pub(crate) fn maps() -> Option<u64> {
    let [first, second] = Some(KEYS.get()).filter(|keys| keys[1] != 0 && cfg!(target_arch = "x86_64"))?;
    let own = KEYS.with(Cell::as_ptr).cast::<u64>().wrapping_add(1);
    // SAFETY: on x86-64, glibc puts the thread-locals of a thread that it has started below the thread pointer, and the thread's stack
    // below those. All of that is mapped.
    unsafe {
        let top = ptr::with_exposed_provenance::<u64>(libc::pthread_self() as usize);
        let mut words = (1..SEARCHED_WORDS).map(|below| top.sub(below));
        let word = words.find(|word| !ptr::eq(*word, own) && word.read_volatile() == second)?;
        Some(word.sub(1).read_volatile().wrapping_sub(first))
    }
}
