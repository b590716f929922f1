//! Finds who has called an operation, by the frame pointers on the stack.

use crate::wire::{CODE_BYTES, Code, Site};
use std::{arch::asm, cell::Cell, ffi::c_void, ptr, sync::OnceLock};

/// The address of the executable, and whose code each part of it is.
static MAP: OnceLock<(usize, Vec<u8>)> = OnceLock::new();

thread_local! {
    /// The addresses of this thread's stack.
    static STACK: Cell<(usize, usize)> = const { Cell::new((0, 0)) };
}

pub(super) fn set_map(map: Vec<u8>) {
    unsafe extern "C" fn first(info: *mut libc::dl_phdr_info, _: usize, start: *mut c_void) -> i32 {
        *start.cast() = (*info).dlpi_addr as usize;
        1
    }
    let mut start = 0_usize;
    // SAFETY: `first` writes a value of this type. The first object is the executable.
    unsafe { libc::dl_iterate_phdr(Some(first), (&raw mut start).cast()) };
    MAP.get_or_init(|| (start, map));
}

fn frame_pointer() -> usize {
    let frame;
    // SAFETY: it copies a register.
    unsafe {
        #[cfg(target_arch = "x86_64")]
        asm!("mov {}, rbp", out(reg) frame, options(nomem, nostack));
        #[cfg(target_arch = "aarch64")]
        asm!("mov {}, x29", out(reg) frame, options(nomem, nostack));
    }
    frame
}

pub(super) fn find_stack() {
    let (mut start, mut bytes) = (ptr::null_mut(), 0);
    // SAFETY: the attributes are used only if they were initialised.
    unsafe {
        let mut attributes = std::mem::zeroed();
        if libc::pthread_getattr_np(libc::pthread_self(), &raw mut attributes) == 0 {
            libc::pthread_attr_getstack(&raw const attributes, &raw mut start, &raw mut bytes);
            libc::pthread_attr_destroy(&raw mut attributes);
        }
    }
    STACK.set((start.addr(), start.addr() + bytes.saturating_sub(size_of::<[usize; 2]>())));
}

/// The site of the present call.
pub(super) fn site() -> Site {
    walk().0
}

/// The same, and [`Code::Refcount`] or [`Code::Parking`] if the call is on behalf of one of these.
pub(super) fn walk() -> (Site, Option<Code>) {
    let (mut site, mut purpose, mut depth, mut dropping) = (Site::default(), None, 0, None);
    let Some((start, map)) = MAP.get() else { return (site, None) };
    let (mut frame, (top, base)) = (frame_pointer(), STACK.get());
    while (top..base).contains(&frame) && frame.is_multiple_of(8) && site.own == 0 {
        // SAFETY: it is aligned, and in the used part of this thread's stack. C code without frame pointers
        // leaves other numbers in the chain; these end the walk or give a wrong site.
        let [older, address] = unsafe { ptr::with_exposed_provenance::<[usize; 2]>(frame).read_volatile() };
        let offset = address.wrapping_sub(start + 1);
        if let Some(code) = map.get(offset / CODE_BYTES) {
            depth += 1;
            let caller = if site.caller == 0 { offset as u32 } else { site.caller };
            match Code::ALL[usize::from(*code)] {
                Code::Runtime => break,
                Code::Refcount if depth <= 3 => (purpose, site.callee) = (Some(Code::Refcount), offset as u32),
                Code::Parking if site.caller == 0 => return (site, Some(Code::Parking)),
                Code::Primitive if site.caller == 0 => site.callee = offset as u32,
                Code::Drop => dropping = dropping.or(Some(Site { caller, ..site })),
                Code::Crate => site.caller = caller,
                Code::Own => (site.caller, site.own) = (caller, offset as u32),
                Code::Glue | Code::Refcount | Code::Parking | Code::Primitive => {}
            }
        }
        frame = if older > frame { older } else { base };
    }
    (dropping.filter(|_| site.caller == 0).unwrap_or(site), purpose)
}
