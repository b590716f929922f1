//! What is known of the spin loops of an execution. `delay-api` finds them in `std/spin.rs`, and `memory/word.rs` in watched memory.

use super::context::Context;
use crate::{
    ids::{Object, Process},
    world::op::{GateOp, Hint, Op, OwnOp, Until},
};
use delay_formats::{hash::Fingerprint, limits::SPINS_MAX, settings::splits::Key, site::Site};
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
    #[inline]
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

    /// Whether the poll has made so many ops that others get a turn. It counts anew then.
    pub fn is_due_to_yield(&mut self) -> bool {
        let is_due = self.polling.ops >= SPINS_MAX && !self.world.ledger.assumptions.splits.is_current_thread();
        if is_due {
            self.polling.ops = 1;
        }
        is_due
    }

    /// The actor waits for a change of what it has read, or does so no more. Returns what to block on.
    pub fn seat_spinner(&mut self, waits: bool) -> Vec<Op> {
        let (actor, mut ops) = (self.world.actor(), Vec::new());
        self.apply(Op::Own(OwnOp::See(Fingerprint::default())));
        for (object, ..) in self.spin().reads.clone() {
            let op = GateOp::Until(Until::Called(actor)).on(object);
            if !ops.contains(&op) {
                ops.push(op);
                self.apply(GateOp::Seat(actor, waits).on(object));
            }
        }
        ops
    }

    pub fn forget_older_reads(&mut self) {
        if (self.polling.began, self.polling.ops) != self.spin().at {
            self.forget_reads();
        }
    }
}
