//! One test for each check of `--check-memory`, and for each kind of access that once escaped. Each has a bug that only its check finds.
//! The variables `OWN_ALLOCATOR` and `RUNS_ASSEMBLY` put an obstacle in the way.

use std::{
    alloc::{GlobalAlloc, Layout, System},
    cell::UnsafeCell,
    ffi::c_char,
    sync::atomic::{AtomicBool, AtomicUsize, Ordering::*},
    thread,
};

unsafe extern "C" {
    fn getenv(name: *const c_char) -> *const c_char;
}

struct Bump(AtomicUsize);

#[global_allocator]
static BUMP: Bump = Bump(AtomicUsize::new(0));
static mut ARENA: *mut u8 = std::ptr::null_mut();

unsafe impl GlobalAlloc for Bump {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        if unsafe { getenv(c"OWN_ALLOCATOR".as_ptr()) }.is_null() {
            return unsafe { System.alloc(layout) };
        }
        let used = self.0.fetch_add(layout.size() + layout.align(), Relaxed);
        if used == 0 {
            unsafe { ARENA = System.alloc(Layout::new::<[u8; 1 << 22]>()) };
        }
        let start = unsafe { ARENA.add(used) };
        start.wrapping_add(start.align_offset(layout.align()))
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        if self.0.load(Relaxed) == 0 {
            unsafe { System.dealloc(block, layout) };
        }
    }
}

#[derive(Default)]
struct Plain<T>(UnsafeCell<T>);

unsafe impl<T> Sync for Plain<T> {}

impl<T> Plain<T> {
    fn at(&self) -> *mut T {
        self.0.get()
    }
}

fn on_two_threads(spawned: impl FnOnce() + Send, main: impl FnOnce()) {
    if std::env::var_os("RUNS_ASSEMBLY").is_some() {
        #[cfg(target_arch = "x86_64")]
        unsafe { std::arch::asm!("mfence") };
        #[cfg(target_arch = "aarch64")]
        unsafe { std::arch::asm!("dmb ish") };
    }
    thread::scope(|scope| {
        scope.spawn(spawned);
        main();
    });
}

/// Publishes bytes with `Relaxed`, which orders nothing.
fn publish(bytes: &Plain<[u8; 8]>, write: fn(&mut [u8]), read: fn(&[u8]) -> bool) {
    let is_ready = AtomicBool::new(false);
    let writer = || {
        write(unsafe { &mut *bytes.at() });
        is_ready.store(true, Relaxed);
    };
    on_two_threads(writer, || assert!(!is_ready.load(Relaxed) || read(unsafe { &*bytes.at() })));
}

#[test]
fn data_race() {
    on_two_threads(slot::set, || _ = slot::get());
}

#[test]
fn race_on_the_heap() {
    publish(&Box::default(), |bytes| bytes[0] = 1, |bytes| bytes[0] == 1);
}

#[test]
fn race_in_a_generic_of_std() {
    publish(&Plain::default(), |bytes| bytes.copy_from_slice(b"12345678"), |bytes| bytes[0] == b'1');
}

#[test]
fn race_in_memcmp() {
    publish(&Plain::default(), |bytes| bytes[7] = 1, |bytes| bytes != &b"12345678"[..]);
}

#[test]
fn race_before_the_limit_on_steps() {
    on_two_threads(slot::set, || _ = slot::get());
    let rounds = AtomicUsize::new(0);
    while rounds.fetch_add(1, Relaxed) < 100_000 {}
}

#[test]
fn weak_memory() {
    let (is_woken, is_done, is_skipped) = (AtomicBool::new(true), AtomicBool::new(false), AtomicBool::new(false));
    let (mut is_seen, waker) = (false, || {
        is_done.store(true, Release);
        is_skipped.store(is_woken.swap(true, Relaxed), SeqCst);
    });
    on_two_threads(waker, || {
        is_woken.swap(false, Acquire);
        is_seen = is_done.load(Acquire);
    });
    assert!(is_seen || !is_skipped.into_inner(), "a wake-up is lost");
}

#[test]
fn freed_memory() {
    let pointer = Box::into_raw(Box::new(7_u64));
    on_two_threads(|| (), || drop(unsafe { Box::from_raw(pointer) }));
    std::hint::black_box(unsafe { *pointer });
}
