//! Suspends and resumes stacks on one kernel thread, each with its own thread-local storage.
//!
//! This is written for x86-64, where user code can set the thread pointer. Elsewhere [`is_supported`] is false.

use std::{
    ffi::c_void,
    sync::atomic::{AtomicUsize, Ordering},
};

/// The stack pointer of suspended code. The code's registers and its thread pointer lie on that stack.
#[derive(Default)]
#[repr(transparent)]
pub(super) struct Context(AtomicUsize);

impl Context {
    pub(super) const fn at(stack_pointer: usize) -> Self {
        Self(AtomicUsize::new(stack_pointer))
    }

    pub(super) fn stack_pointer(&self) -> usize {
        self.0.load(Ordering::Acquire)
    }
}

/// The top of a new stack in the simulator's heap.
pub(super) fn new_stack(bytes: usize) -> usize {
    Box::leak(Box::<[u128]>::new_uninit_slice(bytes / size_of::<u128>())).as_mut_ptr_range().end.expose_provenance()
}

pub(super) use machine::{call_on_stack, is_supported, sleep_for_good, suspend, switch};

#[cfg(target_arch = "x86_64")]
mod machine {
    use super::{Context, c_void};
    use std::arch::{asm, naked_asm};

    /// The bit of `AT_HWCAP2` with which Linux allows `wrfsbase`.
    const HWCAP2_FSGSBASE: u64 = 2;

    pub(in crate::native) fn is_supported() -> bool {
        // SAFETY: it has no preconditions.
        unsafe { libc::getauxval(libc::AT_HWCAP2) & HWCAP2_FSGSBASE != 0 }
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
    #[unsafe(naked)]
    pub(in crate::native) unsafe extern "C" fn switch(save: &Context, next: &Context) -> *const Context {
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
    #[unsafe(naked)]
    pub(in crate::native) unsafe extern "C" fn suspend(
        save: &Context,
        top: usize,
        then: unsafe extern "C" fn(*const c_void) -> !,
        argument: *const c_void,
    ) -> *const Context {
        naked_asm!(save!(), "mov rsp, rsi; xor ebp, ebp; mov rdi, rcx; call rdx; ud2")
    }

    /// Calls `function(argument)` further down on the present stack, at `top`. Unwinders and frame pointers lead across the gap.
    #[unsafe(naked)]
    pub(in crate::native) unsafe extern "C" fn call_on_stack(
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
    pub(in crate::native) unsafe extern "C" fn sleep_for_good(word: *const c_void) -> ! {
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

    pub(in crate::native) fn is_supported() -> bool {
        false
    }

    pub(in crate::native) unsafe fn switch(_: &Context, _: &Context) -> *const Context {
        unreachable!("contexts are not supported")
    }

    pub(in crate::native) unsafe fn suspend(
        _: &Context,
        _: usize,
        _: unsafe extern "C" fn(*const c_void) -> !,
        _: *const c_void,
    ) -> *const Context {
        unreachable!("contexts are not supported")
    }

    pub(in crate::native) unsafe fn call_on_stack(
        _: *mut c_void,
        _: extern "C" fn(*mut c_void) -> *mut c_void,
        _: usize,
    ) -> *mut c_void {
        unreachable!("contexts are not supported")
    }

    pub(in crate::native) unsafe extern "C" fn sleep_for_good(_: *const c_void) -> ! {
        unreachable!("contexts are not supported")
    }
}
