//! What is known of the spin loops of an execution. `delay-api` finds them, in `std/spin.rs`.

use super::context::Context;
use crate::{
    ids::{Object, Process},
    world::op::Hint,
};
use delay_formats::{hash::Fingerprint, settings::splits::Key, site::Site};
use std::collections::BTreeMap;

#[derive(Debug, Default)]
pub struct Spins {
    pub of: BTreeMap<Process, Spin>,
    /// The actor runs on alone, for want of this split.
    pub alone: Option<Key>,
}

/// What a process has read since it last did anything else.
#[derive(Debug, Default)]
pub struct Spin {
    /// The poll and its count of ops after the last read: tells whether other ops have come since.
    pub at: (u64, u32),
    pub reads: Vec<(Object, Site, Fingerprint)>,
    pub has_read: bool,
    pub has_news: bool,
    pub rounds: u32,
    /// Pauses, and reads while it runs alone, in this round.
    pub repeats: usize,
}

impl Context {
    /// The actor does something else than go round.
    pub fn stop_spinning(&mut self) {
        if let Some(key) = self.threads.spins.alone.take() {
            self.hint(Hint::Need(key));
        }
    }

    pub fn spin(&mut self) -> &mut Spin {
        self.threads.spins.of.entry(self.world.actor()).or_default()
    }

    pub fn forget_reads(&mut self) {
        self.stop_spinning();
        *self.spin() = Spin::default();
    }

    pub fn forget_older_reads(&mut self) {
        if (self.polling.began, self.polling.ops) != self.spin().at {
            self.forget_reads();
        }
    }
}
