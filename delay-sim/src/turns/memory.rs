//! Connects the checks of `memory/` to the running thread.

use super::Sim;
use crate::{
    machine::gates::Gate,
    memory::{Memory, UseAfterFree},
    wire::End,
};
use std::{
    ptr,
    sync::atomic::{AtomicBool, Ordering::Relaxed},
};

// These repeat what `Memory` knows, so that the hooks of a check that is off need not enter the simulator.
static HAS_MODEL: AtomicBool = AtomicBool::new(false);
static POISONS: AtomicBool = AtomicBool::new(false);

/// Tells the hooks which checks are on.
pub(crate) fn announce_checks(memory: &Memory) {
    HAS_MODEL.store(memory.has_model(), Relaxed);
    POISONS.store(memory.poisons(), Relaxed);
}

/// Whether the present execution poisons freed memory.
#[inline]
pub(crate) fn poisons() -> bool {
    POISONS.load(Relaxed)
}

/// Like [`Sim::enter`], but returns `None` at once unless this execution checks for data races or tries stale reads.
#[inline]
pub(crate) fn enter_model() -> Option<Sim> {
    if HAS_MODEL.load(Relaxed) { Sim::enter() } else { None }
}

/// The key by which the checks know the thread of this `gate`.
pub(crate) fn thread_key(gate: &Gate) -> usize {
    ptr::from_ref(gate).addr()
}

/// Ends the execution if a check has found a use of freed memory.
#[inline]
pub(crate) fn end_if_freed<T>(sim: &mut Sim, checked: Result<T, UseAfterFree>) -> T {
    checked.unwrap_or_else(|UseAfterFree(culprit)| sim.end(End::FreedMemory, &culprit.to_string()))
}
