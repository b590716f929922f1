//! Connects the checks of `memory/` to the running thread.

use super::Sim;
use crate::{
    machine::gates::Gate,
    memory::{Memory, UseAfterFree},
    real::driver,
    wire::{End, Fact, Switch},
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

/// Whether the present execution checks for data races or tries stale reads.
#[inline]
pub(crate) fn has_model() -> bool {
    HAS_MODEL.load(Relaxed)
}

/// Like [`Sim::enter`], but returns `None` at once unless the execution [`has_model`].
#[inline]
pub(crate) fn enter_model() -> Option<Sim> {
    if has_model() { Sim::enter() } else { None }
}

/// The key by which the checks know the thread of this `gate`.
pub(crate) fn thread_key(gate: &Gate) -> usize {
    ptr::from_ref(gate).addr()
}

/// Acts on what a check has found. A use of freed memory ends the execution. A data race is sent to cargo-delay at once, because the
/// execution may later be killed at a limit.
#[inline]
pub(crate) fn settle<T>(sim: &mut Sim, checked: Result<T, UseAfterFree>) -> T {
    if sim.memory.take_new_race() {
        driver::tell_known(sim.scheduler, Fact::DataRace);
        if sim.scheduler.has(Switch::EndsAtRace) {
            sim.end(End::Exit, "");
        }
    }
    checked.unwrap_or_else(|UseAfterFree(culprit)| sim.end(End::FreedMemory, &culprit.to_string()))
}
