//! The border with the program and the kernel, and all of the simulator's `unsafe`.
//!
//! The argument is the same throughout. A function `__wrap_NAME` has the contract of libc's `NAME`, and `__tsan_*` that of the atomic
//! operation it replaces. Each reads and writes only what that contract allows, or hands its arguments on. Other calls of libc get
//! pointers to locals. What goes beyond this has a comment of its own.
//!
//! This library has its own copy of std, which is neither instrumented nor wrapped, so it never re-enters its wrappers.

#![expect(unsafe_code, unsafe_op_in_unsafe_fn, reason = "see above")]
#![expect(clippy::cast_sign_loss, clippy::cast_possible_wrap, reason = "libc mixes signed and unsigned sizes")]

/// Defines `__wrap_NAME`, which is libc's `NAME` outside a simulation.
macro_rules! wrap {
    ($(fn $name:ident($sim:ident $(, $argument:ident: $type:ty)* $(,)?) -> $result:ty $body:block)*) => {$(
        #[unsafe(export_name = concat!("__wrap_", stringify!($name)))]
        unsafe extern "C" fn $name($($argument: $type),*) -> $result {
            let Some($sim) = &mut super::turns::Sim::enter() else { return libc::$name($($argument),*) };
            $body
        }
    )*};
}

mod address;
mod atomics;
mod files;
mod frames;
mod heap;
mod hooks;
mod io;
mod readiness;
mod repeatable;
mod server;
mod sockets;
mod threads;
mod transfer;
mod turns;

fn errno() -> i32 {
    std::io::Error::last_os_error().raw_os_error().unwrap_or(0)
}

fn set_errno(errno: i32) {
    // SAFETY: errno is this thread's.
    unsafe { *libc::__errno_location() = errno };
}

/// Fails as a function of libc does.
fn fail<T: From<i8>>(errno: i32) -> T {
    set_errno(errno);
    T::from(-1)
}
