//! What LLVM's `tsan` pass calls in place of each atomic operation, and the linker in place of each allocation. Each does what it stands
//! for, and tells the engine once that has asked (`delay-core/src/live/native/linux/hooks.rs`).
//!
//! The command compiles this file by itself, without instrumentation, and links it into every executable.
#![no_std]
#![expect(unsafe_code, reason = "each use has its argument beside it")]

use core::{
    ffi::{c_int, c_void},
    mem, ptr,
    sync::atomic::{
        self, AtomicPtr, AtomicU8, AtomicU16, AtomicU32, AtomicU64,
        Ordering::{Relaxed, SeqCst},
    },
};

type OnAccess = fn(usize, usize, u8, &mut dyn FnMut() -> bool);
type OnAllocation = fn(usize, usize);

static ON_ACCESS: AtomicPtr<()> = AtomicPtr::new(ptr::null_mut());
static ON_ALLOCATION: AtomicPtr<()> = AtomicPtr::new(ptr::null_mut());

const LOAD: u8 = 0;
const STORE: u8 = 1;
const UPDATE: u8 = 2;

#[unsafe(no_mangle)]
fn delay_watch(on_access: OnAccess, on_allocation: OnAllocation) {
    ON_ACCESS.store(on_access as *mut (), Relaxed);
    ON_ALLOCATION.store(on_allocation as *mut (), Relaxed);
}

fn access<W, T: Default>(word: &W, kind: u8, op: impl Fn() -> T) -> T {
    try_access(word, kind, || Ok(op()))
}

fn try_access<W, T: Default>(word: &W, kind: u8, op: impl Fn() -> Result<T, T>) -> T {
    // SAFETY: it is null, or was such a function.
    let Some(on_access) = (unsafe { mem::transmute::<*mut (), Option<OnAccess>>(ON_ACCESS.load(Relaxed)) }) else {
        return op().unwrap_or_else(|found| found);
    };
    let mut result = Ok(T::default());
    on_access(ptr::from_ref(word).expose_provenance(), size_of::<W>(), kind, &mut || {
        result = op();
        result.is_ok()
    });
    result.unwrap_or_else(|found| found)
}

// The orderings that follow the operands are not read: the strongest is always right.
macro_rules! atomics {
    ($($bits:literal $word:ty, $value:ty;)*) => {$(const _: () = {
        #[unsafe(export_name = concat!("__tsan_atomic", $bits, "_load"))]
        extern "C-unwind" fn __tsan_atomic_load(word: &$word) -> $value {
            access(word, LOAD, || word.load(SeqCst))
        }

        #[unsafe(export_name = concat!("__tsan_atomic", $bits, "_store"))]
        extern "C-unwind" fn __tsan_atomic_store(word: &$word, value: $value) {
            access(word, STORE, || word.store(value, SeqCst));
        }

        #[unsafe(export_name = concat!("__tsan_atomic", $bits, "_compare_exchange_val"))]
        extern "C-unwind" fn __tsan_atomic_compare_exchange(word: &$word, old: $value, new: $value) -> $value {
            try_access(word, UPDATE, || word.compare_exchange(old, new, SeqCst, SeqCst))
        }

        atomics!(@update $bits $word, $value; "exchange" swap, "fetch_add" fetch_add, "fetch_sub" fetch_sub, "fetch_and" fetch_and,
            "fetch_or" fetch_or, "fetch_xor" fetch_xor, "fetch_nand" fetch_nand);
    };)*};
    (@update $bits:literal $word:ty, $value:ty; $($name:literal $method:ident),*) => {$(const _: () = {
        #[unsafe(export_name = concat!("__tsan_atomic", $bits, "_", $name))]
        extern "C-unwind" fn __tsan_atomic_update(word: &$word, value: $value) -> $value {
            access(word, UPDATE, || word.$method(value, SeqCst))
        }
    };)*};
}

atomics!(8 AtomicU8, u8; 16 AtomicU16, u16; 32 AtomicU32, u32; 64 AtomicU64, u64;);

// std's `Debug` for atomics is compiled already, and reads without a hook. Only the compiler knows its symbol.
macro_rules! shown {
    ($($word:ident)*) => {$(
        #[expect(non_snake_case, reason = "named after its type")]
        mod $word {
            use super::{LOAD, SeqCst, access, atomic::$word};
            use core::fmt::{self, Debug};

            fn __tsan_atomic_show(word: &$word, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                access(word, LOAD, || word.load(SeqCst)).fmt(f)
            }

            core::arch::global_asm!(".globl __wrap_{0}", ".set __wrap_{0}, {1}", sym <$word as Debug>::fmt, sym __tsan_atomic_show);
        }
    )*};
}

mod shown {
    use super::{LOAD, SeqCst, access, atomic};

    shown!(AtomicBool AtomicU8 AtomicU16 AtomicU32 AtomicU64 AtomicUsize AtomicI8 AtomicI16 AtomicI32 AtomicI64 AtomicIsize);
}

#[unsafe(no_mangle)]
extern "C" fn __tsan_atomic_thread_fence() {
    atomic::fence(SeqCst);
}

#[unsafe(no_mangle)]
extern "C" fn __tsan_atomic_signal_fence() {}

// SAFETY: the linker makes these libc's functions, which have these signatures.
unsafe extern "C" {
    safe fn __real_malloc(bytes: usize) -> *mut c_void;
    safe fn __real_calloc(count: usize, bytes: usize) -> *mut c_void;
    fn __real_realloc(old: *mut c_void, bytes: usize) -> *mut c_void;
    safe fn __real_posix_memalign(block: &mut *mut c_void, alignment: usize, bytes: usize) -> c_int;
}

fn allocated(block: *mut c_void, bytes: usize) -> *mut c_void {
    // SAFETY: it is null, or was such a function.
    let on_allocation = unsafe { mem::transmute::<*mut (), Option<OnAllocation>>(ON_ALLOCATION.load(Relaxed)) };
    on_allocation.filter(|_| !block.is_null()).inspect(|on_allocation| on_allocation(block.addr(), bytes));
    block
}

#[unsafe(no_mangle)]
extern "C" fn __wrap_malloc(bytes: usize) -> *mut c_void {
    allocated(__real_malloc(bytes), bytes)
}

#[unsafe(no_mangle)]
extern "C" fn __wrap_calloc(count: usize, bytes: usize) -> *mut c_void {
    allocated(__real_calloc(count, bytes), count.wrapping_mul(bytes))
}

#[unsafe(no_mangle)]
unsafe extern "C" fn __wrap_realloc(old: *mut c_void, bytes: usize) -> *mut c_void {
    // SAFETY: the caller's call, unchanged.
    allocated(unsafe { __real_realloc(old, bytes) }, bytes)
}

#[unsafe(no_mangle)]
extern "C" fn __wrap_posix_memalign(block: &mut *mut c_void, alignment: usize, bytes: usize) -> c_int {
    let error = __real_posix_memalign(block, alignment, bytes);
    if error == 0 {
        allocated(*block, bytes);
    }
    error
}
