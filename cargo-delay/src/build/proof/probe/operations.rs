//! Performs each kind of atomic operation, and uses std's locks. The probe has a copy of this crate for each pipeline.

use std::{
    hint::black_box,
    ptr,
    sync::{
        Mutex, Once, RwLock,
        atomic::{Ordering::*, *},
    },
};

#[inline(never)]
fn announce(pipeline: &str, operation: &str, address: usize, bytes: usize, writes: usize) {
    println!("check `{operation}` in {pipeline}\nexpect {address} {bytes} {writes}");
}

pub fn run(pipeline: &str) {
    // Each operation has an object of its own, so the address of an access identifies the operation.
    macro_rules! check {
        ($type:ty = $new:tt, $writes:literal: $($method:ident $arguments:tt),*) => {$({
            static OBJECT: $type = <$type>::new $new;
            let operation = concat!(stringify!($type), "::", stringify!($method));
            announce(pipeline, operation, &raw const OBJECT as usize, size_of::<$type>(), $writes);
            drop(black_box(&OBJECT).$method $arguments);
        })*};
    }
    macro_rules! exchanges {
        ($type:ty, $old:expr, $new:expr) => {
            check!($type = ($old), 0: load(Acquire));
            check!($type = ($old), 1: store($new, Release), swap($new, AcqRel),
                compare_exchange($old, $new, SeqCst, SeqCst), compare_exchange_weak($old, $new, Acquire, Relaxed));
        };
    }
    macro_rules! integers {
        ($($unsigned:ty, $signed:ty;)*) => {$(
            exchanges!($unsigned, 5, 6);
            check!($unsigned = (5), 1: fetch_add(1, Relaxed), fetch_sub(1, Release), fetch_and(1, SeqCst),
                fetch_or(2, SeqCst), fetch_xor(1, SeqCst), fetch_nand(1, SeqCst), fetch_max(9, SeqCst), fetch_min(1, Relaxed));
            // Only these two operations depend on the sign.
            check!($signed = (5), 1: fetch_max(9, Relaxed), fetch_min(-1, SeqCst));
        )*};
    }
    integers!(AtomicU8, AtomicI8; AtomicU16, AtomicI16; AtomicU32, AtomicI32; AtomicU64, AtomicI64;);
    exchanges!(AtomicBool, false, true);
    check!(AtomicBool = (true), 1: fetch_and(false, SeqCst), fetch_nand(true, SeqCst), fetch_not(SeqCst));
    check!(AtomicBool = (false), 1: fetch_or(true, SeqCst), fetch_xor(true, SeqCst));
    exchanges!(AtomicPtr<u8>, ptr::null_mut(), ptr::dangling_mut());
    check!(AtomicPtr<u8> = (ptr::dangling_mut()), 1: fetch_byte_add(1, SeqCst), fetch_byte_sub(1, SeqCst),
        fetch_and(0, SeqCst), fetch_or(2, SeqCst), fetch_xor(2, SeqCst));
    // A fence is no step, but its hook has to link.
    fence(SeqCst);
    compiler_fence(SeqCst);

    // One write takes a lock, and another releases it.
    check!(Mutex<()> = (()), 2: lock(), try_lock());
    check!(RwLock<()> = (()), 2: read(), write());
    check!(Once = (), 0: call_once(|| ()));
}
