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
    static FOUND: OnceLock<(Local, usize)> = OnceLock::new();
    let (first, count) = *FOUND.get_or_init(|| {
        let (start, count) = find_block();
        (Local(start.expose_provenance().wrapping_sub(Local::anchor())), count)
    });
    (ptr::with_exposed_provenance_mut(Local::anchor().wrapping_add(first.0)), count)
}

fn find_block() -> (*mut usize, usize) {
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
    let (keys, mut words) = (keys_cell(), all_words());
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
fn next_keys() -> Option<[usize; 2]> {
    // SAFETY: it has the size of its two keys, and so no padding.
    (size_of::<RandomState>() == size_of::<[usize; 2]>())
        .then(|| unsafe { std::mem::transmute_copy(&RandomState::new()) })
}

fn keys_cell() -> Option<Local> {
    static FOUND: OnceLock<Option<Local>> = OnceLock::new();
    *FOUND.get_or_init(|| {
        let ([first, second], words) = (next_keys()?, all_words());
        Local::only(|at| words.get(at..at + 2) == Some(&[first.wrapping_add(1), second]))
    })
}

/// Takes the keys of the next map of this thread. None if they cannot be set.
pub(in crate::live) fn hasher_keys() -> Option<[u64; 2]> {
    keys_cell().and_then(|_| next_keys()).map(|keys| keys.map(|key| key as u64))
}

/// The next map that std makes on this thread has these keys.
pub(in crate::live) fn set_hasher_keys(keys: [u64; 2]) {
    // The first use draws them, which would overwrite these.
    if let (Some(_), Some(cell)) = (next_keys(), keys_cell()) {
        // SAFETY: std keeps the two in a `Cell`.
        unsafe { cell.set(&keys.map(|key| key as usize)) };
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::hash::BuildHasher;

    #[test]
    fn maps_follow_the_keys_and_are_counted() {
        let hashes = |keys| {
            set_hasher_keys(keys);
            [(); 2].map(|()| RandomState::new().hash_one(0))
        };
        let first = hashes([7, 1]);
        assert_eq!(hasher_keys(), Some([9, 1]));
        assert_eq!(hashes([7, 1]), first);
        assert!(first[0] != first[1] && hashes([7, 2]) != first);
    }

    #[test]
    fn the_count_of_panics_is_found() {
        assert!(knows_panics());
    }
}
