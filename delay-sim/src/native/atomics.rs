//! Every atomic operation of the program is a step.
//!
//! LLVM's pass for ThreadSanitizer replaces them by calls of these functions, also on stable Rust. Every lock and channel is made of
//! atomics, so this covers std, tokio and any other crate alike. All orderings are treated as `SeqCst`.

use super::{frames, turns::Sim};
use crate::wire::{Code, Kind};
use std::sync::atomic::{AtomicU8, AtomicU16, AtomicU32, AtomicU64, Ordering::SeqCst, fence};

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

fn before<T>(kind: Kind, atomic: &T, may_be_last: bool) {
    if let Some(mut sim) = Sim::enter() {
        sim.access(kind, std::ptr::from_ref(atomic).addr(), may_be_last);
    }
}

macro_rules! atomics {
    ($($bits:literal $atomic:ident $type:ty;)*) => {$(const _: () = {
        #[unsafe(export_name = concat!("__tsan_atomic", $bits, "_load"))]
        extern "C" fn load(atomic: &$atomic, _: i32) -> $type {
            before(Kind::Read, atomic, false);
            atomic.load(SeqCst)
        }

        #[unsafe(export_name = concat!("__tsan_atomic", $bits, "_store"))]
        extern "C" fn store(atomic: &$atomic, value: $type, _: i32) {
            before(Kind::Write, atomic, false);
            atomic.store(value, SeqCst);
        }

        #[unsafe(export_name = concat!("__tsan_atomic", $bits, "_compare_exchange_val"))]
        extern "C" fn compare_exchange(atomic: &$atomic, expected: $type, value: $type, _: i32, _: i32) -> $type {
            before(Kind::Write, atomic, false);
            atomic.compare_exchange(expected, value, SeqCst, SeqCst).unwrap_or_else(|found| found)
        }

        atomics!(@update $bits $atomic $type: swap "exchange" fetch_add "fetch_add" fetch_sub "fetch_sub" fetch_and "fetch_and"
            fetch_or "fetch_or" fetch_xor "fetch_xor" fetch_nand "fetch_nand");
    };)*};
    (@update $bits:literal $atomic:ident $type:ty: $($method:ident $name:literal)*) => {$(
        #[unsafe(export_name = concat!("__tsan_atomic", $bits, "_", $name))]
        // A raw pointer, because another thread may free an `Arc` before the call that has counted it down returns.
        unsafe extern "C" fn $method(atomic: *const $atomic, value: $type, _: i32) -> $type {
            before(Kind::Write, &*atomic, $name == "fetch_sub" && (*atomic).load(SeqCst) <= 2);
            (*atomic).$method(value, SeqCst)
        }
    )*};
}

atomics! { 8 AtomicU8 u8; 16 AtomicU16 u16; 32 AtomicU32 u32; 64 AtomicU64 u64; }

#[unsafe(no_mangle)]
extern "C" fn __tsan_atomic_thread_fence(_: i32) {
    fence(SeqCst);
}

#[unsafe(no_mangle)]
extern "C" fn __tsan_atomic_signal_fence(_: i32) {}
