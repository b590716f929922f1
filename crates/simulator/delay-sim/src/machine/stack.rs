//! Walks the stack by its frame pointers.
//!
//! The command also compiles this file into the model's hooks (`cargo-delay/src/model/watch/hooks.rs`). So it uses nothing but
//! `core`.

use core::{arch::asm, iter, ops::Range, ptr};

/// The return addresses of the present calls, innermost first. C code without frame pointers leaves other numbers in
/// the chain; these end the walk or give a wrong address.
///
/// # Safety
/// `stack` is empty or a stack that can be read.
#[inline(always)]
#[expect(clippy::inline_always, reason = "the frame has to outlive the walk")]
pub(crate) unsafe fn return_addresses(stack: Range<usize>) -> impl Iterator<Item = usize> + Clone {
    let frame: usize;
    #[cfg(target_arch = "x86_64")]
    asm!("mov {}, rbp", out(reg) frame, options(nomem, nostack));
    #[cfg(target_arch = "aarch64")]
    asm!("mov {}, x29", out(reg) frame, options(nomem, nostack));
    return_addresses_from(frame, stack)
}

/// Like [`return_addresses`], but starts at any `frame`, such as that of the code which a signal has interrupted.
///
/// # Safety
/// `stack` is empty or a stack that can be read.
#[inline]
pub(crate) unsafe fn return_addresses_from(
    mut frame: usize,
    stack: Range<usize>,
) -> impl Iterator<Item = usize> + Clone {
    const FRAME_BYTES: usize = size_of::<[usize; 2]>();
    let (mut lowest, limit) = (stack.start, stack.end.saturating_sub(FRAME_BYTES - 1));
    iter::from_fn(move || {
        (frame >= lowest && frame < limit && frame.is_multiple_of(8)).then(|| {
            let [older, address] = ptr::with_exposed_provenance::<[usize; 2]>(frame).read_volatile();
            (lowest, frame) = (frame + FRAME_BYTES, older);
            address
        })
    })
}
