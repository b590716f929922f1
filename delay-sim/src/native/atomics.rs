//! Every atomic operation of the program is a step.
//!
//! LLVM's pass for ThreadSanitizer replaces them by calls of these functions, also on stable Rust. Every lock and channel is made of
//! atomics, so this covers std, tokio and any other crate alike. All orderings are treated as `SeqCst`.

use super::{frames, turns::Sim};
use crate::wire::{Code, Kind};
use std::{
    cell::UnsafeCell,
    sync::atomic::{AtomicU8, AtomicU16, AtomicU32, AtomicU64, Ordering, Ordering::SeqCst, fence},
};

impl Sim {
    /// `may_be_last`: if this drops an `Arc`, another task may be about to drop the only other one.
    pub(super) fn access(&mut self, kind: Kind, address: usize, may_be_last: bool) {
        match frames::walk() {
            (_, Some(Code::Parking)) => {}
            (site, purpose) => {
                self.point(kind, (site.caller != 0 && (purpose.is_none() || may_be_last)).then_some(site), address);
            }
        }
    }
}

/// Does `operation` on the word at `address` as one step.
fn step<T>(kind: Kind, address: usize, may_be_last: bool, operation: impl FnOnce() -> T) -> T {
    let Some(mut sim) = Sim::enter() else { return operation() };
    sim.access(kind, address, may_be_last);
    let result = operation();
    if sim.model.me().pauses_after.is_some() {
        sim.model.pause();
        sim.switch();
    }
    result
}

/// An operation that is about to change nothing counts as a read, so that a loop which tries a lock is seen to spin.
fn writes_if(changes: bool) -> Kind {
    if changes { Kind::Write } else { Kind::Read }
}

macro_rules! atomics {
    ($($bits:literal $atomic:ident $type:ty;)*) => {$(const _: () = {
        #[unsafe(export_name = concat!("__tsan_atomic", $bits, "_load"))]
        unsafe extern "C" fn load(atomic: *const $atomic, _: i32) -> $type {
            step(Kind::Read, atomic.addr(), false, || (*atomic).load(SeqCst))
        }

        #[unsafe(export_name = concat!("__tsan_atomic", $bits, "_store"))]
        unsafe extern "C" fn store(atomic: *const $atomic, value: $type, _: i32) {
            step(Kind::Write, atomic.addr(), false, || (*atomic).store(value, SeqCst));
        }

        #[unsafe(export_name = concat!("__tsan_atomic", $bits, "_compare_exchange_val"))]
        unsafe extern "C" fn compare_exchange(atomic: *const $atomic, expected: $type, value: $type, _: i32, _: i32) -> $type {
            step(writes_if((*atomic).load(SeqCst) == expected), atomic.addr(), false, || {
                (*atomic).compare_exchange(expected, value, SeqCst, SeqCst).unwrap_or_else(|found| found)
            })
        }

        #[unsafe(export_name = concat!("__tsan_atomic", $bits, "_exchange"))]
        unsafe extern "C" fn swap(atomic: *const $atomic, value: $type, _: i32) -> $type {
            step(writes_if((*atomic).load(SeqCst) != value), atomic.addr(), false, || (*atomic).swap(value, SeqCst))
        }

        atomics!(@update $bits $atomic $type: fetch_add fetch_sub fetch_and fetch_or fetch_xor fetch_nand);
    };)*};
    (@update $bits:literal $atomic:ident $type:ty: $($method:ident)*) => {$(
        #[unsafe(export_name = concat!("__tsan_atomic", $bits, "_", stringify!($method)))]
        // A raw pointer, because another thread may free an `Arc` before the call that has counted it down returns.
        unsafe extern "C" fn $method(atomic: *const $atomic, value: $type, _: i32) -> $type {
            let may_be_last = stringify!($method) == "fetch_sub" && (*atomic).load(SeqCst) <= 2;
            step(Kind::Write, atomic.addr(), may_be_last, || (*atomic).$method(value, SeqCst))
        }
    )*};
}

atomics! { 8 AtomicU8 u8; 16 AtomicU16 u16; 32 AtomicU32 u32; 64 AtomicU64 u64; 128 AtomicU128 u128; }

/// Stable Rust has none. It has to be the processor's own, since crates use assembly on the same words.
#[repr(C, align(16))]
struct AtomicU128(UnsafeCell<u128>);

macro_rules! updates {
    ($($method:ident $new:expr;)*) => {$(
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
    unsafe fn compare_exchange(&self, expected: u128, value: u128, _: Ordering, _: Ordering) -> Result<u128, u128> {
        #[cfg(target_arch = "x86_64")]
        let found = {
            let (low, high): (u64, u64);
            // The compiler keeps rbx for itself.
            std::arch::asm!(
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
            std::arch::asm!(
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

    unsafe fn load(&self, order: Ordering) -> u128 {
        self.compare_exchange(0, 0, order, order).unwrap_or_else(|found| found)
    }

    unsafe fn store(&self, value: u128, order: Ordering) {
        self.swap(value, order);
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
extern "C" fn __tsan_atomic_thread_fence(_: i32) {
    fence(SeqCst);
}

#[unsafe(no_mangle)]
extern "C" fn __tsan_atomic_signal_fence(_: i32) {}
