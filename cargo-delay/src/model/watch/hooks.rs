//! What LLVM's `tsan` pass calls in place of each atomic operation, and the linker in place of each allocation. Each does what it stands
//! for, and tells the engine once that has asked (`delay-core/src/live/native/linux/atomics.rs`).
//!
//! The command compiles this file without instrumentation, with the simulator's `hooks/tsan.rs` and `machine/stack.rs` beside it.
//! The command then links the result into every executable.
#![no_std]
#![expect(unsafe_code, reason = "each use has its argument beside it")]

mod stack;
mod tsan;

use core::{
    ffi::{c_int, c_void},
    mem,
    ops::Range,
    ptr,
    sync::atomic::{self, AtomicPtr, Ordering::{Relaxed, SeqCst}},
};
use stack::return_addresses;
use tsan::Verb;

type OnAccess = unsafe fn(usize, usize, u8, &dyn Fn() -> u64, &mut dyn FnMut() -> bool);
type OnAllocation = fn(usize, usize);
type Walk = unsafe fn(Range<usize>, &mut [usize]) -> usize;

static ON_ACCESS: AtomicPtr<()> = AtomicPtr::new(ptr::null_mut());
static ON_ALLOCATION: AtomicPtr<()> = AtomicPtr::new(ptr::null_mut());

#[unsafe(no_mangle)]
fn delay_watch(on_access: OnAccess, on_allocation: OnAllocation) -> Walk {
    ON_ACCESS.store(on_access as *mut (), Relaxed);
    ON_ALLOCATION.store(on_allocation as *mut (), Relaxed);
    walk
}

/// # Safety
/// That of [`return_addresses`].
unsafe fn walk(stack: Range<usize>, frames: &mut [usize]) -> usize {
    // SAFETY: the caller's.
    frames.iter_mut().zip(unsafe { return_addresses(stack) }).map(|(frame, address)| *frame = address).count()
}

core::arch::global_asm!(".weak __start___llvm_prf_cnts", ".weak __stop___llvm_prf_cnts");

/// The counters of `-Cinstrument-coverage`, which are atomics too.
fn coverage_counters() -> Range<usize> {
    // SAFETY: only their addresses are taken, which are both null without coverage.
    unsafe extern "C" {
        static __start___llvm_prf_cnts: u8;
        static __stop___llvm_prf_cnts: u8;
    }
    (&raw const __start___llvm_prf_cnts).addr()..(&raw const __stop___llvm_prf_cnts).addr()
}

// The model treats every operation as `SeqCst`, so it ignores orderings and fences, and never returns an older value.
fn on_fence(_: i32) {}
fn on_compiler_fence(_: i32) {}

#[inline(always)]
fn on_atomic<T: Into<u128>>(address: usize, verb: Verb, _: [i32; 2], peek: impl Fn() -> T, mut perform: impl FnMut() -> bool) -> Option<T> {
    // SAFETY: it is null, or was such a function.
    let on_access = unsafe { mem::transmute::<*mut (), Option<OnAccess>>(ON_ACCESS.load(Relaxed)) };
    let Some(on_access) = on_access.filter(|_| !coverage_counters().contains(&address)) else {
        perform();
        return None;
    };
    let kind = match verb {
        Verb::Load => 0,
        Verb::Store => 1,
        Verb::Swap(_) | Verb::CompareExchange(_) => 2,
        Verb::Subtract | Verb::Update => 3,
    };
    // Of a wide word the engine only asks whether it has changed.
    let fold = |value: u128| value as u64 ^ ((value >> 64) as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15);
    // SAFETY: each caller stands for an atomic operation on a `T` at this address.
    unsafe { on_access(address, size_of::<T>(), kind, &|| fold(peek().into()), &mut perform) };
    None
}

// std's `Debug` for atomics is compiled already, and reads without a hook. Only the compiler knows its symbol.
macro_rules! shown {
    ($($word:ident)*) => {$(
        #[expect(non_snake_case, reason = "named after its type")]
        mod $word {
            use super::{SeqCst, Verb, atomic::$word, on_atomic};
            use core::fmt::{self, Debug};

            fn __tsan_atomic_show(word: &$word, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                let mut value = word.load(SeqCst);
                on_atomic(word.as_ptr().expose_provenance(), Verb::Load, [0; 2], || word.load(SeqCst) as u64, || {
                    value = word.load(SeqCst);
                    true
                });
                value.fmt(f)
            }

            core::arch::global_asm!(".globl __wrap_{0}", ".set __wrap_{0}, {1}", sym <$word as Debug>::fmt, sym __tsan_atomic_show);
        }
    )*};
}

mod shown {
    use super::{SeqCst, Verb, atomic, on_atomic};

    shown!(AtomicBool AtomicU8 AtomicU16 AtomicU32 AtomicU64 AtomicUsize AtomicI8 AtomicI16 AtomicI32 AtomicI64 AtomicIsize);
}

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
