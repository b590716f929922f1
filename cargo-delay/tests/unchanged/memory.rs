//! Programs with and without bugs in their use of memory. Each name begins with the result that `--check-memory` has to give.

use std::{
    cell::UnsafeCell,
    io::{Read as _, Write as _},
    os::unix::net::UnixStream,
    ptr,
    sync::{
        Barrier, OnceLock, RwLock,
        atomic::{
            AtomicBool, AtomicPtr, AtomicUsize,
            Ordering::{self, AcqRel, Acquire, Relaxed, Release, SeqCst},
            fence,
        },
    },
    thread,
};

#[derive(Default)]
struct Shared(UnsafeCell<u64>);

unsafe impl Sync for Shared {}

impl Shared {
    fn increment(&self) {
        unsafe { *self.0.get() += 1 }
    }
}

fn on_two_threads(work: impl Fn(usize) + Sync) {
    thread::scope(|scope| {
        scope.spawn(|| work(1));
        work(0);
    });
}

/// One thread takes a value away and frees it, while the other may have loaded the pointer already.
fn use_while_freed<T>(value: T, using: impl Fn(&T) + Sync) {
    let current = AtomicPtr::new(Box::into_raw(Box::new(value)));
    on_two_threads(|thread| match thread {
        0 => unsafe { current.load(SeqCst).as_ref() }.into_iter().for_each(&using),
        _ => drop(unsafe { Box::from_raw(current.swap(ptr::null_mut(), SeqCst)) }),
    });
}

#[test]
fn fails_reading_a_number() {
    use_while_freed(7_u64, |number| assert_eq!(*number, 7));
}

#[test]
fn fails_following_a_pointer() {
    use_while_freed(&7_u8, |pointer| assert_eq!(**pointer, 7));
}

#[test]
fn fails_using_an_atomic() {
    use_while_freed(AtomicUsize::new(0), |counter| _ = counter.fetch_add(1, SeqCst));
}

#[test]
fn fails_freeing_twice() {
    let current = AtomicPtr::new(Box::into_raw(Box::new(7_u64)));
    on_two_threads(|_| {
        let value = current.load(SeqCst);
        current.store(ptr::null_mut(), SeqCst);
        if !value.is_null() {
            drop(unsafe { Box::from_raw(value) });
        }
    });
}

#[test]
fn races_under_a_read_lock() {
    let lock = RwLock::new(Shared::default());
    on_two_threads(|_| lock.read().unwrap().increment());
}

/// Each thread raises its flag, and enters unless it sees the flag of the other.
fn exclude_each_other(between: Ordering) {
    let (flags, entered) = ([const { AtomicBool::new(false) }; 2], AtomicUsize::new(0));
    on_two_threads(|thread| {
        flags[thread].store(true, Release);
        fence(between);
        if !flags[1 - thread].load(Acquire) {
            entered.fetch_add(1, Relaxed);
        }
    });
    assert!(entered.into_inner() < 2, "both have entered");
}

#[test]
fn is_stale_without_a_full_fence() {
    exclude_each_other(AcqRel);
}

#[test]
fn passes_with_a_full_fence() {
    exclude_each_other(SeqCst);
}

/// These primitives synchronise in std's compiled code, or in the kernel.
#[test]
fn passes_with_std_and_a_socket() {
    let (once, barrier, (sender, receiver)) = (OnceLock::new(), Barrier::new(2), UnixStream::pair().unwrap());
    on_two_threads(|thread| {
        let shared = once.get_or_init(Shared::default);
        if thread == 0 {
            shared.increment();
            barrier.wait();
            (&receiver).read_exact(&mut [0]).unwrap();
            shared.increment();
        } else {
            barrier.wait();
            shared.increment();
            (&sender).write_all(&[0]).unwrap();
        }
    });
}

/// LLVM turns `fetch_max` into a plain load and a loop.
#[test]
fn passes_with_a_maximum() {
    let highest = AtomicUsize::new(0);
    on_two_threads(|thread| _ = highest.fetch_max(thread + 1, Relaxed));
    assert_eq!(highest.into_inner(), 2);
}

/// rustc loads the payload of the option along with its tag, and discards the payload.
#[test]
fn passes_matching_an_option() {
    let (shared, lock) = (Some(Shared::default()), RwLock::new(()));
    on_two_threads(|_| {
        if let Some(shared) = &shared {
            let _guard = lock.write();
            shared.increment();
        }
    });
}

/// `cargo test` passes, because glibc overwrites only the start of a freed block.
#[test]
fn fails_in_every_schedule() {
    let mut numbers = vec![7_u64; 8];
    let last = &raw const numbers[7];
    numbers.reserve(1_000);
    assert_eq!(unsafe { *last }, 7);
}

#[test]
fn fails_on_a_null_pointer() {
    let current = AtomicPtr::new(Box::into_raw(Box::new(7_u64)));
    on_two_threads(|thread| match thread {
        0 => assert_eq!(unsafe { current.load(SeqCst).read_volatile() }, 7),
        _ => current.store(ptr::null_mut(), SeqCst),
    });
}

#[test]
fn passes_although_it_relies_on_the_allocator() {
    let mut bytes = vec![0_u8; 1_000];
    let before = bytes.as_ptr();
    bytes.truncate(10);
    bytes.shrink_to_fit();
    assert_eq!(bytes.as_ptr(), before);
}
