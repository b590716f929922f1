//! Our end of the hooks that `cargo delay` links into a test binary (`cargo-delay/src/watch/hooks.rs`): each atomic operation and each
//! allocation comes by here.

use super::executable;
use crate::live::{
    memory::{self, Access, Kind},
    native::stack,
};
use delay_formats::{coverage::Corner, site::Site};
use std::{
    arch::asm,
    cell::Cell,
    hint::black_box,
    panic::Location,
    ptr,
    sync::{
        OnceLock,
        atomic::{AtomicU8, AtomicU16, AtomicU32, AtomicU64, Ordering},
    },
};

/// The frames that tell one use of an atomic from another, and one allocation from another. Unoptimised, std takes ten for a `Box`.
const ACCESS_FRAMES: usize = 12;
const ALLOCATION_FRAMES: usize = 20;

type OnAccess = fn(usize, usize, u8, &mut dyn FnMut() -> bool);
type OnAllocation = fn(usize, usize);

thread_local! {
    /// Which hooks were reached outside a task, a bit each.
    static REACHED: Cell<u8> = const { Cell::new(0) };
}

#[cfg(delay_watched)]
fn install(on_access: OnAccess, on_allocation: OnAllocation) -> bool {
    // SAFETY: the object that this compiler has made of the hooks defines it so.
    unsafe extern "Rust" {
        safe fn delay_watch(on_access: OnAccess, on_allocation: OnAllocation);
    }
    delay_watch(on_access, on_allocation);
    true
}

#[cfg(not(delay_watched))]
fn install(_: OnAccess, _: OnAllocation) -> bool {
    false
}

/// Has the hooks call, and checks that they do.
pub(in crate::live) fn watch_memory() -> Result<(), Corner> {
    static CHECKED: OnceLock<Result<(), Corner>> = OnceLock::new();
    *CHECKED.get_or_init(|| {
        if !install(on_access, on_allocation) {
            return Err(Corner::Unwatched);
        }
        delay_formats::profile::touch(black_box(Box::new(AtomicU32::new(0))).as_ref());
        if REACHED.get() == 3 { Ok(()) } else { Err(Corner::Unhooked) }
    })
}

fn on_access(address: usize, bytes: usize, kind: u8, perform: &mut dyn FnMut() -> bool) {
    let kind = [Kind::Load, Kind::Store, Kind::Update][usize::from(kind)];
    let watched = stack::from_foreign(|| {
        let executable = executable();
        let offset = executable.contains(&address).then(|| address - executable.start);
        let is_on_stack = stack::bounds().contains(&address);
        let value = || read(address, bytes);
        memory::access(
            &Access { address, kind, offset, is_on_stack, path: path(ACCESS_FRAMES), value: &value },
            perform,
        );
    });
    if watched.is_none() {
        REACHED.set(REACHED.get() | 1);
        perform();
    }
}

fn on_allocation(address: usize, bytes: usize) {
    REACHED.set(REACHED.get() | 2);
    memory::allocated(address, bytes, || path(ALLOCATION_FRAMES));
}

/// The value of an atomic that is in use.
fn read(address: usize, bytes: usize) -> u64 {
    let word = ptr::with_exposed_provenance_mut::<u64>(address);
    // SAFETY: the program is about to use an atomic of this size there, or holds it as a lock.
    unsafe {
        match bytes {
            1 => AtomicU8::from_ptr(word.cast()).load(Ordering::Relaxed).into(),
            2 => AtomicU16::from_ptr(word.cast()).load(Ordering::Relaxed).into(),
            4 => AtomicU32::from_ptr(word.cast()).load(Ordering::Relaxed).into(),
            _ => AtomicU64::from_ptr(word).load(Ordering::Relaxed),
        }
    }
}

/// The one word that a `Once` is.
pub(in crate::live) fn state_of(once: &std::sync::Once) -> u64 {
    read(ptr::from_ref(once).expose_provenance(), size_of_val(once))
}

/// The lowest byte of a lock that is held, which is zero once a mutex is free.
pub(super) fn read_lock(address: usize) -> u64 {
    read(address, 1)
}

/// A hash of so many calls that have led here, within the running call. It is the same in each run of the executable.
#[inline(never)]
fn path(frames: usize) -> u64 {
    let (mut frame, mut hash): (usize, u64);
    #[cfg(target_arch = "x86_64")]
    // SAFETY: it reads a register.
    unsafe {
        asm!("mov {}, rbp", out(reg) frame, options(nomem, nostack, preserves_flags));
    }
    #[cfg(target_arch = "aarch64")]
    // SAFETY: it reads a register.
    unsafe {
        asm!("mov {}, x29", out(reg) frame, options(nomem, nostack, preserves_flags));
    }
    let (mut stack, executable) = (stack::bounds(), executable());
    hash = 0;
    for _ in 0..frames {
        if !frame.is_multiple_of(8) || frame < stack.start || frame.saturating_add(16) > stack.end {
            break;
        }
        // SAFETY: both words lie in the stack that this code runs on.
        let [next, caller] = unsafe { ptr::with_exposed_provenance::<[usize; 2]>(frame).read_volatile() };
        if !executable.contains(&caller) {
            break;
        }
        hash = (hash.rotate_left(23) ^ (caller - executable.start) as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15);
        (stack.start, frame) = (frame + 16, next);
    }
    hash
}

/// A site for a line that the debug information names. std has no constructor, so it is one of ours with the file and the line exchanged.
pub(in crate::live) fn site_at(file: &str, line: u32) -> Site {
    let ours = Location::caller();
    let Ok(file) = std::ffi::CString::new(file) else { return ours };
    // SAFETY: it is an address, a length, and two numbers in one word. Which word is which is found by their values.
    let mut words: [usize; 3] = unsafe { std::mem::transmute(*ours) };
    let numbers = (ours.column() as usize) << 32 | ours.line() as usize;
    let places =
        [ours.file().as_ptr().addr(), ours.file().len(), numbers].map(|it| words.iter().position(|word| *word == it));
    let [Some(address), Some(length), Some(numbers)] = places else { return ours };
    (words[length], words[numbers]) = (file.count_bytes(), line as usize);
    words[address] = file.into_raw().expose_provenance();
    // SAFETY: the text is UTF-8, ends in a zero as std's own do, and is never freed.
    Box::leak(Box::new(unsafe { std::mem::transmute::<[usize; 3], Location<'static>>(words) }))
}
