//! What LLVM's pass for ThreadSanitizer calls before each plain access, in a build for `--check-memory`. None of these is a step.

use crate::{
    memory::Access,
    turns::memory::{end_if_freed, enter_model},
};
use libc::c_void;

#[inline]
fn on_access(address: *const c_void, bytes: usize, access: Access) {
    if let Some(mut sim) = enter_model() {
        let checked = sim.memory.access(sim.scheduler, address.addr()..address.addr().saturating_add(bytes), access);
        end_if_freed(&mut sim, checked);
    }
}

macro_rules! accesses {
    ($($bytes:literal)*) => {$(
        accesses!(@hooks $bytes, "read", Read);
        accesses!(@hooks $bytes, "write", Write);
        accesses!(@hooks $bytes, "unaligned_read", Read);
        accesses!(@hooks $bytes, "unaligned_write", Write);
        accesses!(@ignored $bytes, "volatile_read" "volatile_write" "unaligned_volatile_read" "unaligned_volatile_write");
    )*};
    (@hooks $bytes:literal, $name:literal, $access:ident) => {
        const _: () = {
            #[unsafe(export_name = concat!("__tsan_", $name, $bytes))]
            extern "C" fn hook(address: *const c_void) {
                on_access(address, $bytes, Access::$access);
            }
        };
    };
    // Sequence locks and work-stealing queues race on purpose, and use volatile accesses for that.
    (@ignored $bytes:literal, $($name:literal)*) => {$(
        const _: () = {
            #[unsafe(export_name = concat!("__tsan_", $name, $bytes))]
            extern "C" fn hook() {}
        };
    )*};
}

accesses!(1 2 4 8 16);

/// # Safety
/// As for `memmove`.
#[unsafe(no_mangle)]
unsafe extern "C" fn __tsan_memmove(to: *mut c_void, from: *const c_void, bytes: usize) -> *mut c_void {
    on_access(from, bytes, Access::Read);
    on_access(to, bytes, Access::Write);
    libc::memmove(to, from, bytes)
}

/// # Safety
/// As for `memmove`.
#[unsafe(no_mangle)]
unsafe extern "C" fn __tsan_memcpy(to: *mut c_void, from: *const c_void, bytes: usize) -> *mut c_void {
    __tsan_memmove(to, from, bytes)
}

/// # Safety
/// As for `memset`.
#[unsafe(no_mangle)]
unsafe extern "C" fn __tsan_memset(to: *mut c_void, value: i32, bytes: usize) -> *mut c_void {
    on_access(to, bytes, Access::Write);
    libc::memset(to, value, bytes)
}
