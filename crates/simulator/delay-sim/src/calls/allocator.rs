//! `free` and `realloc`, which poison a block and put it in quarantine (`memory/quarantine.rs`).

use crate::{
    memory::{Memory, quarantine::POISON},
    turns::{
        Sim,
        memory::{poisons, settle},
    },
    wire::Switch,
};
use libc::c_void;
use std::{
    ops::Range,
    ptr,
    sync::atomic::{AtomicBool, Ordering::Relaxed},
};

/// The address of the real `free` is known. `dlsym` itself frees memory, so `free` cannot look that address up. Until then, blocks leak.
static CAN_FREE: AtomicBool = AtomicBool::new(false);

/// Looks up the real `free`.
pub(crate) fn prepare() {
    // SAFETY: freeing a null pointer does nothing.
    unsafe { free::real(ptr::null_mut()) };
    CAN_FREE.store(true, Relaxed);
}

/// The memory of a block that the program is about to free or resize. Ends the execution if the block is already free.
///
/// # Safety
/// `block` has come from `malloc`, and is in use or in quarantine.
unsafe fn checked_range(sim: &mut Sim, block: *mut c_void) -> Range<usize> {
    let bytes = libc::malloc_usable_size(block);
    let begins_with_poison = bytes >= 8 && block.cast::<[u8; 8]>().read_volatile() == [POISON; 8];
    let checked = sim.memory.check_block(sim.scheduler, block.addr(), begins_with_poison);
    settle(sim, checked);
    block.expose_provenance()..block.addr() + bytes
}

/// Tells the checks that the program frees a `block`. Returns whether the block is now in quarantine.
///
/// # Safety
/// `block` is the result of [`checked_range`], and the program has given it up.
unsafe fn quarantine(sim: &mut Sim, block: Range<usize>) -> bool {
    let freed = sim.memory.free(sim.scheduler, block.clone());
    let is_kept = settle(sim, freed);
    if is_kept && !sim.scheduler.has(Switch::NoPoison) {
        ptr::with_exposed_provenance_mut::<u8>(block.start).write_bytes(POISON, block.len());
    }
    while let Some(oldest) = sim.memory.evict() {
        free::real(ptr::with_exposed_provenance_mut(oldest));
    }
    is_kept
}

/// # Safety
/// As for `realloc`, and `block` is not null.
unsafe fn resize(sim: &mut Sim, block: *mut c_void, bytes: usize) -> *mut c_void {
    let old = checked_range(sim, block);
    if !Memory::holds_back(sim.scheduler, old.len()) {
        quarantine(sim, old);
        return realloc::real(block, bytes);
    }
    if (old.len() / 2..=old.len()).contains(&bytes) {
        return block;
    }
    // The block always moves, so that a pointer which was taken before finds poison.
    let new = if bytes == 0 { ptr::null_mut() } else { libc::malloc(bytes) };
    if !new.is_null() {
        new.copy_from_nonoverlapping(block, bytes.min(old.len()));
    }
    if bytes == 0 || !new.is_null() {
        quarantine(sim, old);
    }
    new
}

// `Sim::enter` reads a thread-local. The loader calls `free(NULL)` while it sets up thread-locals, so entering there would recurse.
wrap! {
    fn free(sim, block: *mut c_void) -> () where poisons() && !block.is_null() => {
        let range = checked_range(sim, block);
        if !quarantine(sim, range) { free::real(block); }
    } else {
        if !CAN_FREE.load(Relaxed) { return; }
    }

    fn realloc(sim, block: *mut c_void, bytes: usize) -> *mut c_void where poisons() && !block.is_null() => {
        resize(sim, block, bytes)
    }
}
