//! Our end of the hooks that `cargo delay` links into a test binary (`cargo-delay/src/model/watch/hooks.rs`): each atomic operation and each
//! allocation comes by here.

use super::{executable, raw};
use crate::live::native::{
    hooks::{Access, HANDLER, Kind},
    stack,
};
use delay_formats::coverage::Corner;
use std::{
    cell::Cell,
    hint::black_box,
    ops::Range,
    ptr,
    sync::{
        OnceLock,
        atomic::{AtomicU16, AtomicU32, AtomicU64, Ordering::Relaxed},
    },
};

/// The frames that tell one use of an atomic from another, and one allocation from another. Unoptimised, std takes ten for a `Box`.
const ACCESS_FRAMES: usize = 14;
const ALLOCATION_FRAMES: usize = 22;

type OnAccess = unsafe fn(usize, usize, u8, &dyn Fn() -> u64, &mut dyn FnMut() -> bool);
type OnAllocation = fn(usize, usize);
/// Fills a slice with the return addresses on the present stack, and returns how many they are.
type Walk = unsafe fn(Range<usize>, &mut [usize]) -> usize;

static WALK: OnceLock<Walk> = OnceLock::new();

thread_local! {
    /// Which hooks were reached outside a task, a bit each.
    static REACHED: Cell<u8> = const { Cell::new(0) };
}

#[cfg(delay_watched)]
fn install(on_access: OnAccess, on_allocation: OnAllocation) -> Option<Walk> {
    // SAFETY: the object that this compiler has made of the hooks defines it so.
    unsafe extern "Rust" {
        safe fn delay_watch(on_access: OnAccess, on_allocation: OnAllocation) -> Walk;
    }
    Some(delay_watch(on_access, on_allocation))
}

#[cfg(not(delay_watched))]
fn install(_: OnAccess, _: OnAllocation) -> Option<Walk> {
    None
}

/// Has the hooks call, and checks that they do.
pub(in crate::live) fn watch_memory() -> Result<(), Corner> {
    static CHECKED: OnceLock<Result<(), Corner>> = OnceLock::new();
    *CHECKED.get_or_init(|| {
        _ = WALK.set(install(on_access, on_allocation).ok_or(Corner::Unwatched)?);
        delay_formats::watched::touch(black_box(Box::new(AtomicU32::new(0))).as_ref());
        if REACHED.get() == 3 { Ok(()) } else { Err(Corner::Unhooked) }
    })
}

/// # Safety
/// The program is about to use an atomic of this size at this address.
unsafe fn on_access(
    address: usize,
    bytes: usize,
    kind: u8,
    value: &dyn Fn() -> u64,
    perform: &mut dyn FnMut() -> bool,
) {
    let kind = [Kind::Load, Kind::Store, Kind::Exchange, Kind::Update][usize::from(kind)];
    let watched = stack::from_foreign(|handler| {
        let executable = executable();
        let offset = executable.contains(&address).then(|| address - executable.start);
        if offset.is_none() && (handler.is_own)(address) {
            perform();
            return;
        }
        let mut frames = [0; ACCESS_FRAMES];
        let (is_on_stack, calls) = (stack::bounds().contains(&address), calls(&mut frames));
        // SAFETY: the caller's. The closure does not outlive this call.
        let set = &|value| unsafe { write(address, value, bytes) };
        (handler.access)(
            &Access { address, bytes, kind, offset, is_on_stack, calls, path: hash(calls), value, set },
            perform,
        );
    });
    if watched.is_none() {
        REACHED.set(REACHED.get() | 1);
        perform();
        HANDLER.get().inspect(|handler| (handler.elsewhere)(value));
    }
}

fn on_allocation(address: usize, bytes: usize) {
    REACHED.set(REACHED.get() | 2);
    HANDLER.get().inspect(|handler| (handler.allocated)(address, bytes, &|| hash(calls(&mut [0; ALLOCATION_FRAMES]))));
}

/// # Safety
/// There is an atomic of this size at the address.
unsafe fn write(address: usize, value: u64, bytes: usize) {
    let word = ptr::with_exposed_provenance_mut::<u64>(address);
    // SAFETY: the caller's.
    unsafe {
        match bytes {
            2 => AtomicU16::from_ptr(word.cast()).store(value as u16, Relaxed),
            4 => AtomicU32::from_ptr(word.cast()).store(value as u32, Relaxed),
            8 => AtomicU64::from_ptr(word).store(value, Relaxed),
            _ => {}
        }
    }
}

/// Whether the word of a std mutex is zero, which means that it is free. The kernel reads it, because the mutex may be gone.
pub(super) fn is_unlocked(address: usize) -> bool {
    let (word, compare) = (address.cast_signed() as libc::c_long, libc::FUTEX_CMP_REQUEUE | libc::FUTEX_PRIVATE_FLAG);
    // SAFETY: the kernel checks the address. With no waiter to wake or to move, the call only compares the word with zero.
    unsafe { raw(libc::SYS_futex, [word, compare.into(), 0, 0, word, 0]) == 0 }
}

/// The calls that have led here within the running call, as places in the executable. They are the same in each run of it.
#[inline]
fn calls(frames: &mut [usize]) -> &[usize] {
    // SAFETY: the bounds are empty, or those of the stack that this code runs on.
    let (count, executable) = (WALK.get().map_or(0, |walk| unsafe { walk(stack::bounds(), frames) }), executable());
    let count = frames[..count].iter().take_while(|address| executable.contains(address)).count();
    frames[..count].iter_mut().for_each(|address| *address -= executable.start);
    &frames[..count]
}

#[inline]
fn hash(calls: &[usize]) -> u64 {
    calls.iter().fold(0, |hash: u64, call| (hash.rotate_left(23) ^ *call as u64).wrapping_mul(0x9E37_79B9_7F4A_7C15))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_word_of_zero_is_unlocked() {
        let words = [0, 1, 2].map(AtomicU32::new);
        assert_eq!(words.each_ref().map(|word| is_unlocked(word.as_ptr().expose_provenance())), [true, false, false]);
        assert!(!is_unlocked(8), "nothing is mapped there");
    }
}
