//! The thread-locals of the executable as plain words, and two of std's own among them.
//!
//! std gives no way to reach those two. Each is found once, as the one word that changes in a known way; if it is not, it is left alone.

use libc::{c_int, c_void};
use std::{
    hash::RandomState,
    hint::black_box,
    panic::{catch_unwind, resume_unwind},
    ptr,
    sync::OnceLock,
};

/// Where they begin on this thread, and how many words they are.
fn block() -> (*mut usize, usize) {
    unsafe extern "C" fn first(info: *mut libc::dl_phdr_info, _: usize, block: *mut c_void) -> c_int {
        // SAFETY: glibc passes a description with so many headers, and the pointer that it was given below.
        unsafe {
            let headers = std::slice::from_raw_parts((*info).dlpi_phdr, (*info).dlpi_phnum.into());
            let bytes = headers.iter().find(|header| header.p_type == libc::PT_TLS).map_or(0, |header| header.p_memsz);
            *block.cast() = ((*info).dlpi_tls_data.cast::<usize>(), bytes as usize / size_of::<usize>());
        }
        1
    }
    let mut block: (*mut usize, usize) = (ptr::null_mut(), 0);
    // SAFETY: `first` writes a value of this type.
    unsafe { libc::dl_iterate_phdr(Some(first), (&raw mut block).cast()) };
    if block.0.is_null() { (block.0, 0) } else { block }
}

/// A copy of them, but for the keys of std's hashers, which change with each map.
pub(in crate::live) fn thread_locals() -> Vec<usize> {
    let (keys, mut words) = (hasher_keys(), all_words());
    if let Some(at) = keys.map(Local::index) {
        words[at..at + 2].fill(0);
    }
    words
}

fn all_words() -> Vec<usize> {
    let (start, count) = block();
    let mut words = vec![0; count];
    // By an opaque foreign call: the block has padding and borrowed parts, which Rust code may not read.
    let copy = black_box(libc::memcpy as unsafe extern "C" fn(*mut c_void, *const c_void, usize) -> *mut c_void);
    if count > 0 {
        // SAFETY: the block lives as long as this thread, and is as long as `words`.
        unsafe { copy(words.as_mut_ptr().cast(), start.cast(), size_of_val(&*words)) };
    }
    words
}

/// One of the words, by its distance from a thread-local of ours. That is the same on all threads.
#[derive(Clone, Copy)]
struct Local(usize);

impl Local {
    fn anchor() -> usize {
        thread_local!(static ANCHOR: std::cell::Cell<usize> = const { std::cell::Cell::new(0) });
        ANCHOR.with(|anchor| anchor.as_ptr().addr())
    }

    /// The only word of which something is true, by its index.
    fn only(is_it: impl Fn(usize) -> bool) -> Option<Self> {
        let (start, count) = block();
        let mut all = (0..count).filter(|at| is_it(*at));
        let address = start.wrapping_add(all.next()?).expose_provenance();
        all.next().is_none().then(|| Self(address.wrapping_sub(Self::anchor())))
    }

    fn index(self) -> usize {
        Self::anchor().wrapping_add(self.0).wrapping_sub(block().0.addr()) / size_of::<usize>()
    }

    /// # Safety
    /// The words from here on are in a `Cell` of integers.
    unsafe fn set(self, words: &[usize]) {
        let start = ptr::with_exposed_provenance_mut::<usize>(Self::anchor().wrapping_add(self.0));
        for (at, word) in words.iter().enumerate() {
            // SAFETY: the cell is this thread's own.
            unsafe { start.add(at).write_volatile(*word) };
        }
    }
}

/// How many panics are under way on a thread. Found on a thread of its own, which has none.
#[expect(clippy::disallowed_methods, reason = "no part of an execution, and joined here")]
fn panic_count() -> Option<Local> {
    struct Look<'a>(&'a std::sync::Mutex<Vec<usize>>);
    impl Drop for Look<'_> {
        fn drop(&mut self) {
            *self.0.lock().unwrap_or_else(std::sync::PoisonError::into_inner) = all_words();
        }
    }
    static FOUND: OnceLock<Option<Local>> = OnceLock::new();
    let find = || {
        let during = std::sync::Mutex::default();
        let _ = catch_unwind(|| {
            let _look = Look(&during);
            resume_unwind(Box::new(()))
        });
        let (during, after) = (during.into_inner().ok()?, all_words());
        Local::only(|at| (during[at], after[at]) == (1, 0))
    };
    *FOUND.get_or_init(|| cfg!(panic = "unwind").then(|| std::thread::spawn(find).join().ok().flatten()).flatten())
}

/// The panics under way on this thread were left behind with their stack. Returns whether it is as if they were over.
pub(in crate::live) fn forget_panics() -> bool {
    // SAFETY: std keeps the count in a `Cell`.
    !std::thread::panicking() || panic_count().map(|count| unsafe { count.set(&[0]) }).is_some()
}

/// Whether [`forget_panics`] can do that.
pub(super) fn knows_panics() -> bool {
    panic_count().is_some()
}

/// The keys of the next map that std makes. It draws those of a thread when they are first used, and adds 1 to the first for each map.
fn next_keys() -> [usize; 2] {
    // SAFETY: it is two integers.
    unsafe { std::mem::transmute(RandomState::new()) }
}

fn hasher_keys() -> Option<Local> {
    static FOUND: OnceLock<Option<Local>> = OnceLock::new();
    *FOUND.get_or_init(|| {
        let ([first, second], words) = (next_keys(), all_words());
        Local::only(|at| words.get(at..at + 2) == Some(&[first.wrapping_add(1), second]))
    })
}

/// From here on, the maps that std makes on this thread have the same keys in every execution. Returns whether one was made since the last call.
pub(in crate::live) fn seed_hashers(seed: u64) -> bool {
    let ([first, _], Some(keys)) = (next_keys(), hasher_keys()) else { return false };
    // SAFETY: std keeps the two in a `Cell`.
    unsafe { keys.set(&[seed as usize, 0]) };
    first != seed as usize
}
