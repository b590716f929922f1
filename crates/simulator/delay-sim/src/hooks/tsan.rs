//! What LLVM's pass for ThreadSanitizer calls in place of each atomic operation. The real operation is always `SeqCst`, and the
//! engine is told the ordering that the program has asked for.
//!
//! Each function has the contract of the operation that it replaces. It takes a raw pointer, because another thread may
//! free an `Arc` before the call that has counted it down returns.
//!
//! The command also compiles this file into the model's hooks (`cargo-delay/src/model/watch/hooks.rs`). So it uses nothing but
//! `core` and its parent's functions.

use super::{on_atomic, on_compiler_fence, on_fence};
use core::{
    cell::UnsafeCell,
    sync::atomic::{AtomicU8, AtomicU16, AtomicU32, AtomicU64, Ordering, Ordering::SeqCst, fence},
};

/// What an operation does to its word.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Verb {
    Load,
    Store,
    /// The operation writes this value.
    Swap(u128),
    /// The operation writes only if it finds this value.
    CompareExchange(u128),
    Subtract,
    /// Any other read-modify-write.
    Update,
}

/// Hands an operation to an `engine`, which performs it once or returns an older value in its place. The operation is `Err` for a
/// compare-and-swap that fails. The `orderings` are LLVM's numbers for success and for failure.
macro_rules! hook {
    ($engine:path, $at:ident, $verb:expr, $orderings:expr, $operation:expr) => {{
        let mut result = Ok(0);
        let perform = || {
            result = $operation;
            result.is_ok()
        };
        let stale = $engine($at.expose_provenance(), $verb, $orderings, || (*$at).load(SeqCst), perform);
        stale.unwrap_or(result.unwrap_or_else(|found| found))
    }};
}

macro_rules! atomics {
    ($($bits:literal $word:ident $type:ty;)*) => {$(
        atomics!(@hook $bits $word $type, "load", |word| Verb::Load, Ok((*word).load(SeqCst)));
        // The caller of a store ignores the result.
        atomics!(@hook $bits $word $type, "store", |word, value| Verb::Store, Ok((*word).swap(value, SeqCst)));
        atomics!(@hook $bits $word $type, "exchange", |word, value| Verb::Swap(value.into()), Ok((*word).swap(value, SeqCst)));
        atomics!(@hook $bits $word $type, "compare_exchange_val",
            |word, old, new| Verb::CompareExchange(old.into()), (*word).compare_exchange(old, new, SeqCst, SeqCst), failure);
        atomics!(@updates $bits $word $type: fetch_sub Subtract, fetch_add Update, fetch_and Update, fetch_or Update,
            fetch_xor Update, fetch_nand Update);
    )*};
    (@updates $bits:literal $word:ident $type:ty: $($method:ident $verb:ident),*) => {$(
        atomics!(@hook $bits $word $type, stringify!($method), |word, value| Verb::$verb, Ok((*word).$method(value, SeqCst)));
    )*};
    (@hook $bits:literal $word:ident $type:ty, $name:expr, |$at:ident $(, $operand:ident)*| $verb:expr, $operation:expr $(, $failure:ident)?) => {
        const _: () = {
            /// # Safety
            /// The pointer is valid for the atomic operation that this call replaces.
            #[unsafe(export_name = concat!("__tsan_atomic", $bits, "_", $name))]
            unsafe extern "C-unwind" fn __tsan_atomic($at: *const $word $(, $operand: $type)*, ordering: i32 $(, $failure: i32)?) -> $type {
                hook!(on_atomic, $at, $verb, [ordering, (ordering $(, $failure)?, ordering).1], $operation)
            }

            /// A build for `--check-memory` has hooks in std's compiled code too, under these names.
            ///
            /// # Safety
            /// As above.
            #[cfg(feature = "simulator")]
            #[unsafe(export_name = concat!("__wrap___tsan_atomic", $bits, "_", $name))]
            unsafe extern "C-unwind" fn in_std($at: *const $word $(, $operand: $type)*, ordering: i32 $(, $failure: i32)?) -> $type {
                hook!(super::on_atomic_in_std, $at, $verb, [ordering, (ordering $(, $failure)?, ordering).1], $operation)
            }
        };
    };
}

atomics! { 8 AtomicU8 u8; 16 AtomicU16 u16; 32 AtomicU32 u32; 64 AtomicU64 u64; 128 AtomicU128 u128; }

/// Stable Rust has none. It has to be the processor's own, since crates use assembly on the same words.
#[repr(C, align(16))]
struct AtomicU128(UnsafeCell<u128>);

macro_rules! updates {
    ($($method:ident $new:expr;)*) => {$(
        /// # Safety
        /// As for [`AtomicU128::compare_exchange`].
        unsafe fn $method(&self, value: u128, order: Ordering) -> u128 {
            let (new, mut old): (fn(u128, u128) -> u128, _) = ($new, self.load(order));
            while let Err(found) = self.compare_exchange(old, new(old, value), order, order) {
                old = found;
            }
            old
        }
    )*};
}

impl AtomicU128 {
    /// # Safety
    /// The word can be written, also for a load. On x86-64 the processor has `cmpxchg16b`.
    unsafe fn compare_exchange(&self, expected: u128, value: u128, _: Ordering, _: Ordering) -> Result<u128, u128> {
        #[cfg(target_arch = "x86_64")]
        let found = {
            let (low, high): (u64, u64);
            // The compiler keeps rbx for itself.
            core::arch::asm!(
                "xchg rsi, rbx", "lock cmpxchg16b [rdi]", "mov rbx, rsi",
                in("rdi") self.0.get(), inout("rsi") value as u64 => _, in("rcx") (value >> 64) as u64,
                inout("rax") expected as u64 => low, inout("rdx") (expected >> 64) as u64 => high,
            );
            u128::from(high) << 64 | u128::from(low)
        };
        #[cfg(target_arch = "aarch64")]
        let found = {
            let (low, high): (u64, u64);
            // What was read is written back if it differs: only a store that succeeds shows that both halves were read at once.
            core::arch::asm!(
                "2:", "ldaxp {low}, {high}, [{word}]",
                "cmp {low}, {old_low}", "ccmp {high}, {old_high}, #0, eq",
                "csel {a}, {new_low}, {low}, eq", "csel {b}, {new_high}, {high}, eq",
                "stlxp {failed:w}, {a}, {b}, [{word}]", "cbnz {failed:w}, 2b",
                word = in(reg) self.0.get(), low = out(reg) low, high = out(reg) high,
                old_low = in(reg) expected as u64, old_high = in(reg) (expected >> 64) as u64,
                new_low = in(reg) value as u64, new_high = in(reg) (value >> 64) as u64,
                a = out(reg) _, b = out(reg) _, failed = out(reg) _,
            );
            u128::from(high) << 64 | u128::from(low)
        };
        if found == expected { Ok(found) } else { Err(found) }
    }

    /// # Safety
    /// The word can be written, also for a load. On x86-64 the processor has `cmpxchg16b`.
    unsafe fn load(&self, order: Ordering) -> u128 {
        self.compare_exchange(0, 0, order, order).unwrap_or_else(|found| found)
    }

    updates! {
        swap |_, value| value;
        fetch_add u128::wrapping_add;
        fetch_sub u128::wrapping_sub;
        fetch_and |old, value| old & value;
        fetch_or |old, value| old | value;
        fetch_xor |old, value| old ^ value;
        fetch_nand |old, value| !(old & value);
    }
}

#[unsafe(no_mangle)]
extern "C" fn __tsan_atomic_thread_fence(ordering: i32) {
    fence(SeqCst);
    on_fence(ordering);
}

#[unsafe(no_mangle)]
extern "C" fn __tsan_atomic_signal_fence(ordering: i32) {
    on_compiler_fence(ordering);
}
