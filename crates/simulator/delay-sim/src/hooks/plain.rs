//! What LLVM's pass for ThreadSanitizer calls before each plain access, in a build for `--check-memory`. None of these is a step.
//!
//! That build also links calls of `memcpy`, `memcmp` and the like to the `__wrap_` functions here.

use crate::{
    machine::frames,
    memory::Access,
    turns::memory::{enter_model, has_model, settle},
};
use libc::{c_void, memcmp, memcmp as bcmp, memcpy, memmove, memset};

#[inline]
fn on_access(address: *const c_void, bytes: usize, access: Access) {
    if let Some(mut sim) = enter_model() {
        let checked = sim.memory.access(sim.scheduler, address.addr()..address.addr().saturating_add(bytes), access);
        settle(&mut sim, checked);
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
    memmove(to, from, bytes)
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
    memset(to, value, bytes)
}

/// Defines the `__wrap_` function for a function of libc, whose `$pointer`s each have an `$access` of `bytes`.
macro_rules! wrapped {
    ($($name:ident($($argument:ident: $type:ty),*) -> $result:ty { $($pointer:ident $access:ident),* })*) => {$(
        const _: () = {
            /// # Safety
            /// As for the function of libc.
            #[unsafe(export_name = concat!("__wrap_", stringify!($name)))]
            unsafe extern "C" fn hook($($argument: $type,)* bytes: usize) -> $result {
                // C code may order its accesses with atomics that have no hooks.
                if has_model() && frames::is_called_by_rust() {
                    $(on_access($pointer, bytes, Access::$access);)*
                }
                $name($($argument,)* bytes)
            }
        };
    )*};
}

wrapped! {
    memcpy(to: *mut c_void, from: *const c_void) -> *mut c_void { from Read, to Write }
    memmove(to: *mut c_void, from: *const c_void) -> *mut c_void { from Read, to Write }
    memset(to: *mut c_void, value: i32) -> *mut c_void { to Write }
    memcmp(one: *const c_void, other: *const c_void) -> i32 { one Read, other Read }
    bcmp(one: *const c_void, other: *const c_void) -> i32 { one Read, other Read }
}
