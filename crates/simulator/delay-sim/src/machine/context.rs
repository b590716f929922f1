//! Suspends and resumes stacks on one kernel thread, each with its own thread-local storage.
//!
//! # Why this is sound
//! To the compiler, [`switch`] is an ordinary `extern "C"` call that returns late. It preserves all that the System V ABI lets a
//! caller rely on: the callee-saved registers, the floating-point control words, the stack, and the thread pointer. A stack is
//! always resumed with the thread pointer that it was suspended with, so an address of a thread-local that the compiler has kept
//! across the call stays right. Only one stack runs at a time, so the switch orders all memory accesses.
//!
//! # Conditions
//! - The processor is x86-64, and Linux lets user code set the thread pointer. [`is_supported`] checks that.
//! - There is no shadow stack, which would refuse a return on another stack. [`is_supported`] checks that too.
//! - A context is resumed once for each time that it was suspended. `gates.rs` checks that for threads. The runner resumes the
//!   main thread again and again, but first restores that thread's stack from a snapshot.
//! - Assumed: `fs:[0]` holds the thread pointer itself, as the ELF ABI for thread-local storage requires.

use libc::c_void;
pub(crate) use machine::{call_on_stack, is_supported, sleep_for_good, suspend, switch};
use std::sync::atomic::{AtomicUsize, Ordering};

/// The stack pointer of suspended code. The code's registers and its thread pointer lie on that stack.
#[derive(Default)]
#[repr(transparent)]
pub(crate) struct Context(AtomicUsize);

impl Context {
    pub(crate) const fn at(stack_pointer: usize) -> Self {
        Self(AtomicUsize::new(stack_pointer))
    }

    pub(crate) fn stack_pointer(&self) -> usize {
        self.0.load(Ordering::Acquire)
    }

    /// Notes that the code has been resumed, so that this context no longer holds it.
    pub(crate) fn clear(&self) {
        self.0.store(0, Ordering::Relaxed);
    }
}

/// The top of a new stack in the simulator's heap.
pub(crate) fn new_stack(bytes: usize) -> usize {
    Box::leak(Box::<[u128]>::new_uninit_slice(bytes / size_of::<u128>())).as_mut_ptr_range().end.expose_provenance()
}

#[cfg(target_arch = "x86_64")]
mod machine {
    use super::{Context, c_void};
    use std::arch::{asm, naked_asm};

    /// The bit of `AT_HWCAP2` with which Linux allows `wrfsbase`.
    const HWCAP2_FSGSBASE: u64 = 2;

    /// The request of `arch_prctl` for the features of the shadow stack that are on. Older kernels refuse it, and have none.
    const ARCH_SHSTK_STATUS: usize = 0x5005;

    pub(crate) fn is_supported() -> bool {
        let mut shadow_stack = 0_u64;
        // SAFETY: the first call writes at most that local, and the second has no preconditions.
        unsafe {
            libc::syscall(
                libc::SYS_arch_prctl,
                ARCH_SHSTK_STATUS,
                &raw mut shadow_stack,
                0_usize,
                0_usize,
                0_usize,
                0_usize,
            );
            libc::getauxval(libc::AT_HWCAP2) & HWCAP2_FSGSBASE != 0 && shadow_stack == 0
        }
    }

    /// Pushes all that a callee has to preserve, and stores the stack pointer in the context at `rdi`.
    macro_rules! save {
        () => {
            "push rbp; push rbx; push r12; push r13; push r14; push r15; push qword ptr fs:[0]
             sub rsp, 8; stmxcsr [rsp]; fnstcw [rsp + 4]
             mov [rdi], rsp"
        };
    }

    /// Suspends the caller in `save`, and resumes `next`, whose own call of this function or of [`suspend`] returns `next`.
    ///
    /// # Safety
    /// [`is_supported`] holds. `next` holds suspended code, whose stack is as that code has left it.
    #[unsafe(naked)]
    pub(crate) unsafe extern "C" fn switch(save: &Context, next: &Context) -> *const Context {
        naked_asm!(
            save!(),
            "mov rsp, [rsi]",
            "ldmxcsr [rsp]; fldcw [rsp + 4]; add rsp, 8",
            "pop rax; wrfsbase rax",
            "pop r15; pop r14; pop r13; pop r12; pop rbx; pop rbp",
            "mov rax, rsi; ret",
        )
    }

    /// Suspends the caller in `save`, and calls `then(argument)` on the stack that ends at `top`.
    ///
    /// # Safety
    /// [`is_supported`] holds. `top` is the aligned end of a stack that nothing else uses, and `then` may be called with `argument`.
    #[unsafe(naked)]
    pub(crate) unsafe extern "C" fn suspend(
        save: &Context,
        top: usize,
        then: unsafe extern "C" fn(*const c_void) -> !,
        argument: *const c_void,
    ) -> *const Context {
        naked_asm!(save!(), "mov rsp, rsi; xor ebp, ebp; mov rdi, rcx; call rdx; ud2")
    }

    /// Calls `function(argument)` further down on the present stack, at `top`. Unwinders and frame pointers lead across the gap.
    ///
    /// # Safety
    /// If `top` is below the stack pointer, it lies within the present stack.
    #[unsafe(naked)]
    pub(crate) unsafe extern "C" fn call_on_stack(
        argument: *mut c_void,
        function: extern "C" fn(*mut c_void) -> *mut c_void,
        top: usize,
    ) -> *mut c_void {
        naked_asm!(
            ".cfi_startproc",
            "push rbp; .cfi_def_cfa_offset 16; .cfi_offset rbp, -16",
            "mov rbp, rsp; .cfi_def_cfa_register rbp",
            "cmp rdx, rsp; cmovb rsp, rdx; and rsp, -16",
            "call rsi",
            "leave; .cfi_def_cfa rsp, 8",
            "ret",
            ".cfi_endproc",
        )
    }

    /// Sets the futex at `word` to 1, wakes its waiter, and sleeps. After the store this touches no memory.
    ///
    /// # Safety
    /// `word` is a futex that lives until it has been set.
    pub(crate) unsafe extern "C" fn sleep_for_good(word: *const c_void) -> ! {
        asm!(
            "mov dword ptr [rdi], 1; syscall",
            "2: mov eax, {pause}; syscall; jmp 2b",
            pause = const libc::SYS_pause,
            in("rax") libc::SYS_futex, in("rdi") word, in("rsi") libc::FUTEX_WAKE | libc::FUTEX_PRIVATE_FLAG, in("rdx") 1,
            options(noreturn, nostack),
        )
    }
}

#[cfg(not(target_arch = "x86_64"))]
mod machine {
    use super::{Context, c_void};

    pub(crate) fn is_supported() -> bool {
        false
    }

    /// # Safety
    /// Any call is safe here. The signature is that of x86-64.
    pub(crate) unsafe fn switch(_: &Context, _: &Context) -> *const Context {
        unreachable!("contexts are not supported")
    }

    /// # Safety
    /// Any call is safe here. The signature is that of x86-64.
    pub(crate) unsafe fn suspend(
        _: &Context,
        _: usize,
        _: unsafe extern "C" fn(*const c_void) -> !,
        _: *const c_void,
    ) -> *const Context {
        unreachable!("contexts are not supported")
    }

    /// # Safety
    /// Any call is safe here. The signature is that of x86-64.
    pub(crate) unsafe fn call_on_stack(
        _: *mut c_void,
        _: extern "C" fn(*mut c_void) -> *mut c_void,
        _: usize,
    ) -> *mut c_void {
        unreachable!("contexts are not supported")
    }

    /// # Safety
    /// Any call is safe here. The signature is that of x86-64.
    pub(crate) unsafe extern "C" fn sleep_for_good(_: *const c_void) -> ! {
        unreachable!("contexts are not supported")
    }
}
