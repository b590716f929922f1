//! The macro that replaces a function of libc, and the addresses of libc's own functions.

use crate::{catalogue::functions, loader::Loader, real::guard, turns::Sim};
use std::{
    ptr,
    sync::atomic::{AtomicUsize, Ordering::Relaxed},
};

/// Defines `NAME`, which is libc's outside a simulation, and `NAME::real`, which always is. Outside a simulation, the block after
/// `else` runs before libc's function. A call that does not meet the condition after `where` is always libc's.
///
/// A function on files names its `Signature` after `as`. Each call of `NAME::real` then passes through the guard (`real/guard/`).
///
/// The list begins with `@kernel` if threads can communicate through its functions. The checks of memory then order all those calls.
macro_rules! wrap {
    (@kernel $($functions:tt)*) => { wrap! { @synchronises true, $($functions)* } };
    (fn $($functions:tt)*) => { wrap! { @synchronises false, fn $($functions)* } };
    (@synchronises $synchronises:literal, $(
        fn $name:ident($sim:ident $(, $argument:ident: $type:ty)* $(,)?) -> $result:ty $(as $signature:ident)?
            $(where $condition:expr =>)? $body:block $(else $check:block)?
    )*) => {$(
        #[allow(non_snake_case, clippy::allow_attributes, reason = "the names of libraries")]
        pub(in crate::calls) mod $name {
            #[allow(unused_imports, clippy::allow_attributes, clippy::wildcard_imports, reason = "the types of the signature")]
            use super::*;

            #[used]
            #[unsafe(link_section = "delay_sim_functions")]
            static FUNCTION: crate::calls::wrap::Function = crate::calls::wrap::Function::named(concat!(stringify!($name), "\0"));

            /// # Safety
            /// As for libc's function.
            pub(in crate::calls) unsafe fn real($($argument: $type),*) -> $result {
                // On both architectures variadic integers are passed as fixed ones are.
                let function = std::mem::transmute::<usize, unsafe extern "C" fn($($type),*) -> $result>(FUNCTION.address());
                guarded!([$($signature)?] function($($argument),*))
            }
        }

        /// # Safety
        /// As for libc's function: see `calls/mod.rs`.
        #[unsafe(no_mangle)]
        pub(in crate::calls) unsafe extern "C" fn $name($($argument: $type),*) -> $result {
            let entered = if true $(&& $condition)? { crate::turns::Sim::enter() } else { None };
            let Some(mut sim) = entered else {
                $($check;)?
                return $name::real($($argument),*);
            };
            let call = |$sim: &mut crate::turns::Sim| -> $result { $body };
            if $synchronises { sim.memory.synchronise(crate::memory::KERNEL); }
            let result = call(&mut sim);
            crate::calls::wrap::end_if_refused(&mut sim);
            if $synchronises { sim.memory.synchronise(crate::memory::KERNEL); }
            result
        }
    )*};
}

/// Calls a `function`, unless the guard refuses a call with this signature and these arguments.
macro_rules! guarded {
    ([] $function:ident($($argument:ident),*)) => { $function($($argument),*) };
    ([$signature:ident] $function:ident($($argument:ident),*)) => {{
        use crate::calls::wrap::Register;
        let mut arguments = crate::places::signatures::Arguments::default();
        arguments.iter_mut().zip([$($argument.to_register()),*]).for_each(|(slot, value)| *slot = value);
        match crate::real::guard::check(crate::places::signatures::Signature::$signature, &mut arguments) {
            None => Register::FAILURE,
            Some(_paths) => {
                let [$($argument,)* ..] = arguments;
                $function($(Register::from_register($argument)),*)
            }
        }
    }};
}

/// Ends the execution if the guard of the user's files has refused a call.
#[inline]
pub(super) fn end_if_refused(sim: &mut Sim) {
    if let Some((end, text)) = guard::refusal() {
        sim.end(*end, text);
    }
}

/// An argument or a result of a function of libc.
pub(super) trait Register {
    /// The result of a call that has failed.
    const FAILURE: Self;

    fn to_register(self) -> usize;

    fn from_register(register: usize) -> Self;
}

macro_rules! registers {
    ($($integer:ty)*) => {$(
        impl Register for $integer {
            const FAILURE: Self = !0;

            fn to_register(self) -> usize {
                self as usize
            }

            fn from_register(register: usize) -> Self {
                register as Self
            }
        }
    )*};
}

registers!(i32 u32 i64 isize usize);

impl<T> Register for *const T {
    const FAILURE: Self = ptr::null();

    fn to_register(self) -> usize {
        self.expose_provenance()
    }

    fn from_register(register: usize) -> Self {
        ptr::with_exposed_provenance(register)
    }
}

impl<T> Register for *mut T {
    const FAILURE: Self = ptr::null_mut();

    fn to_register(self) -> usize {
        self.expose_provenance()
    }

    fn from_register(register: usize) -> Self {
        ptr::with_exposed_provenance_mut(register)
    }
}

/// A function of libc that has a wrapper. The linker puts all of these side by side.
pub(super) struct Function {
    /// The function's name, with a zero byte at the end.
    name: &'static str,
    address: AtomicUsize,
}

impl Function {
    pub(super) const fn named(name: &'static str) -> Self {
        Self { name, address: AtomicUsize::new(0) }
    }

    pub(super) fn address(&self) -> usize {
        // SAFETY: the name ends in a zero byte, and a lookup has no other preconditions.
        unsafe {
            if self.address.load(Relaxed) == 0 {
                // Before 2.36, glibc answers with the oldest version of a function, and these have changed.
                let version = match self.name {
                    _ if !cfg!(target_arch = "x86_64") => None,
                    "realpath\0" => Some(c"GLIBC_2.3"),
                    name => name.starts_with("pthread_cond").then_some(c"GLIBC_2.3.2"),
                };
                let name = self.name.as_ptr().cast();
                // Unless it was preloaded, this library comes after libc.
                let found = [libc::RTLD_NEXT, libc::RTLD_DEFAULT].into_iter().map(|from| match version {
                    Some(version) => libc::dlvsym(from, name, version.as_ptr()),
                    None => libc::dlsym(from, name),
                });
                self.address
                    .store(found.map(|address| address as usize).find(|address| *address != 0).unwrap_or(0), Relaxed);
            }
            self.address.load(Relaxed)
        }
    }
}

/// Looks up all wrapped functions, which each execution would otherwise do again.
///
/// # Panics
/// If the workspace has executables, and the catalogue does not say whether those may use some wrapper.
pub(crate) fn find_all() {
    // SAFETY: the linker puts nothing but `Function`s between these two symbols.
    unsafe {
        unsafe extern "C" {
            static __start_delay_sim_functions: u8;
            static __stop_delay_sim_functions: u8;
        }
        let section = (&raw const __start_delay_sim_functions).expose_provenance()
            ..(&raw const __stop_delay_sim_functions).addr();
        for address in section.step_by(size_of::<Function>()) {
            let function = &*ptr::with_exposed_provenance::<Function>(address);
            let name = function.name.trim_end_matches('\0');
            assert!(Loader::get().is_none() || functions::is_listed(name), "the catalogue lacks the wrapper `{name}`");
            function.address();
        }
    }
}
