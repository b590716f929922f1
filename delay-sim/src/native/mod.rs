//! The border with the program and the kernel, and all of the simulator's `unsafe`.
//!
//! The argument is the same throughout. A function in `wrap!` has the contract of its namesake in libc, and `__tsan_*` that of the atomic
//! operation it replaces. Each reads and writes only what that contract allows, or hands its arguments on. Other calls of libc get
//! pointers to locals. What goes beyond this has a comment of its own.
//!
//! The loader finds these functions before libc's (`server.rs`), for every library of the process and for this one too. While the
//! simulator runs, a thread counts as outside the simulation, so the simulator's own calls are passed on.

#![expect(unsafe_code, unsafe_op_in_unsafe_fn, reason = "see above")]
#![expect(clippy::cast_sign_loss, clippy::cast_possible_wrap, reason = "libc mixes signed and unsigned sizes")]

/// Defines `NAME`, which is libc's outside a simulation, and `NAME::real`, which always is. Outside a simulation, the block after
/// `else` runs before libc's function.
macro_rules! wrap {
    ($(fn $name:ident($sim:ident $(, $argument:ident: $type:ty)* $(,)?) -> $result:ty $body:block $(else $check:block)?)*) => {$(
        pub(in crate::native) mod $name {
            #[allow(unused_imports, clippy::allow_attributes, clippy::wildcard_imports, reason = "the types of the signature")]
            use super::*;

            #[used]
            #[unsafe(link_section = "delay_sim_functions")]
            static FUNCTION: crate::native::Function = crate::native::Function::named(concat!(stringify!($name), "\0"));

            pub(in crate::native) unsafe fn real($($argument: $type),*) -> $result {
                let address = FUNCTION.address();
                // On both architectures variadic integers are passed as fixed ones are.
                std::mem::transmute::<usize, unsafe extern "C" fn($($type),*) -> $result>(address)($($argument),*)
            }
        }

        #[unsafe(no_mangle)]
        pub(in crate::native) unsafe extern "C" fn $name($($argument: $type),*) -> $result {
            let Some($sim) = &mut crate::native::turns::Sim::enter() else {
                $($check;)?
                return $name::real($($argument),*);
            };
            $body
        }
    )*};
}

mod abandoned;
mod activity;
mod address;
mod ancillary;
mod atomics;
mod children;
mod confined;
mod context;
mod descriptors;
mod disk;
mod file_locks;
mod files;
mod frames;
mod gates;
mod heap;
mod hooks;
mod http_client;
mod io;
mod links;
mod locks;
mod outside;
mod profile;
mod races;
mod readiness;
mod real_time;
mod repeatable;
mod runner;
mod server;
mod shared;
mod snapshot;
mod sockets;
mod syscalls;
mod temporary_files;
mod threads;
mod timers;
mod transfer;
mod turns;
mod watch;

use atomics::on_atomic;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};

/// A function of libc that has a wrapper. The linker puts all of these side by side.
struct Function {
    /// It ends in a zero byte.
    name: &'static str,
    address: AtomicUsize,
}

impl Function {
    const fn named(name: &'static str) -> Self {
        Self { name, address: AtomicUsize::new(0) }
    }

    unsafe fn address(&self) -> usize {
        if self.address.load(Relaxed) == 0 {
            // Before 2.36, glibc answers with the oldest version of a function, and these have changed.
            let is_versioned = cfg!(target_arch = "x86_64") && self.name.starts_with("pthread_cond");
            let name = self.name.as_ptr().cast();
            // Unless it was preloaded, this library comes after libc.
            let found = [libc::RTLD_NEXT, libc::RTLD_DEFAULT].into_iter().map(|from| {
                if is_versioned { libc::dlvsym(from, name, c"GLIBC_2.3.2".as_ptr()) } else { libc::dlsym(from, name) }
            });
            self.address
                .store(found.map(|address| address as usize).find(|address| *address != 0).unwrap_or(0), Relaxed);
        }
        self.address.load(Relaxed)
    }
}

/// Looks up all wrapped functions, which each execution would otherwise do again.
unsafe fn find_all() {
    unsafe extern "C" {
        static __start_delay_sim_functions: u8;
        static __stop_delay_sim_functions: u8;
    }
    let section =
        (&raw const __start_delay_sim_functions).expose_provenance()..(&raw const __stop_delay_sim_functions).addr();
    for address in section.step_by(size_of::<Function>()) {
        (*std::ptr::with_exposed_provenance::<Function>(address)).address();
    }
}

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

/// A result of the simulated kernel, as a function of libc gives it.
fn answer<T: From<i8>>(result: Result<T, i32>) -> T {
    result.unwrap_or_else(fail)
}

/// A result of a function of libc, as the simulated kernel gives it.
fn checked(result: isize) -> Result<usize, i32> {
    usize::try_from(result).map_err(|_| errno())
}
