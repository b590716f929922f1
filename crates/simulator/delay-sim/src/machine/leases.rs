//! Lets a new thread use the donor of a finished one. `gates.rs` explains donors.
//!
//! # Why this is sound
//! A finished thread has run the destructors of its thread-locals, and glibc has cleared the values of its keys. What remains of it is
//! its stack and its thread-locals, which lie directly below the thread pointer. A [`Lease`] puts back the bytes that those had before
//! the donor's first thread, so the donor is suspended in the same place again.
//!
//! # Conditions
//! - A library from `dlopen` keeps its thread-locals elsewhere. So no donor is used again once the program has loaded one.
//! - Assumed: a `pthread_t` is the thread pointer, as in glibc on x86-64.

use libc::{c_void, pthread_t};
use std::{
    collections::VecDeque,
    mem,
    ops::Range,
    ptr, slice,
    sync::{Mutex, MutexGuard, OnceLock, PoisonError},
};

/// How many libraries the process had loaded when the pool started.
static FIRST_LIBRARIES: OnceLock<u64> = OnceLock::new();

/// The donors whose threads have finished, oldest first. Only the thread that has the turn takes the lock.
static RETURNED: Mutex<VecDeque<Lease>> = Mutex::new(VecDeque::new());

/// A donor that serves a thread, with all that is needed to use the donor again.
pub(super) struct Lease {
    pub(super) thread: pthread_t,
    stack_start: usize,
    pub(super) stack_pointer: usize,
    /// The largest stack that a thread may ask this donor for.
    stack_bytes: usize,
    /// The memory from the stack pointer to the thread pointer, before the first use: the frames of the suspended donor, and above those its
    /// thread-locals. glibc's own record of the thread begins at the thread pointer, and stays as it is, since other records link to it.
    unused: Box<[mem::MaybeUninit<u8>]>,
}

impl Lease {
    /// # Safety
    /// The donor `thread` has not served a thread yet, and is suspended at the end of its `free_stack`.
    pub(super) unsafe fn new(thread: pthread_t, free_stack: Range<usize>, stack_bytes: usize) -> Self {
        let Range { start: stack_start, end: stack_pointer } = free_stack;
        let unused =
            slice::from_raw_parts(ptr::with_exposed_provenance(stack_pointer), thread as usize - stack_pointer).into();
        Self { thread, stack_start, stack_pointer, stack_bytes, unused }
    }

    /// Offers the donor to later threads. Returns the memory of its stack and its thread-locals.
    ///
    /// # Safety
    /// The donor's thread has run the destructors of its thread-locals and never gets another turn. The program no longer uses its id.
    pub(super) unsafe fn give_back(self) -> Range<usize> {
        let memory = self.stack_start..self.stack_pointer + self.unused.len();
        returned().push_back(self);
        memory
    }

    /// Takes a returned donor that has room for a stack of this many `bytes`, and makes it as good as new.
    pub(super) fn renew(bytes: usize) -> Option<Self> {
        // SAFETY: the call has no preconditions.
        let (mut returned, me) = (returned(), unsafe { libc::pthread_self() });
        // A thread that has just ended is still on its stack while it looks for the next thread.
        let at = returned.iter().position(|lease| bytes <= lease.stack_bytes && lease.thread != me)?;
        let lease = returned.remove(at).filter(|_| FIRST_LIBRARIES.get() == Some(&loaded_libraries()))?;
        // SAFETY: the bytes return to where they came from. By the contract of `give_back`, nothing uses that memory.
        unsafe {
            ptr::copy(lease.unused.as_ptr(), ptr::with_exposed_provenance_mut(lease.stack_pointer), lease.unused.len());
        }
        Some(lease)
    }
}

fn returned() -> MutexGuard<'static, VecDeque<Lease>> {
    RETURNED.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Notes which libraries the process has before the program runs.
pub(super) fn remember_libraries() {
    FIRST_LIBRARIES.get_or_init(loaded_libraries);
}

/// How many libraries the process has ever loaded.
fn loaded_libraries() -> u64 {
    /// # Safety
    /// `count` points to a `u64`.
    unsafe extern "C" fn read(library: *mut libc::dl_phdr_info, _: usize, count: *mut c_void) -> i32 {
        *count.cast() = (*library).dlpi_adds;
        1
    }
    let mut count = 0_u64;
    // SAFETY: the callback writes only that local.
    unsafe { libc::dl_iterate_phdr(Some(read), (&raw mut count).cast()) };
    count
}
