//! Blocking: a process waits in the middle of a poll, and only the ops that it blocks on can be granted.
//!
//! Invariant: once it goes on, its history does not say that it had to wait. The caller observes what it finds then.

use crate::{
    ids::{Process, Slot},
    world::{
        World,
        op::{Manner, Op, Pending},
    },
};
use delay_formats::{coverage::LiveOnlyReason, hash::Fingerprint, site::Site};

/// In a history: the process is blocked.
const BLOCKED: u64 = 23 << 8;

impl Pending {
    pub(in crate::world) fn is_blocking(&self) -> bool {
        self.manner == Manner::Blocking && self.is_in_use()
    }
}

impl World {
    /// The program may block: from here on polls have stacks. That changes no step.
    pub fn meet_threads(&mut self) {
        (self.splitting.is_any, self.splitting.has_threads) = (true, true);
        self.beyond_journal(LiveOnlyReason::Threads);
        self.cannot_reduce("threads, and what they share (delay::stdlib)");
        self.unfollowed();
    }

    pub(crate) fn has_threads(&self) -> bool {
        self.splitting.has_threads
    }

    /// Whether tasks switch only where a poll returns.
    pub fn is_current_thread(&self) -> bool {
        self.splitting.has.is_current_thread()
    }

    pub(crate) fn is_blocked(&self, process: Process) -> bool {
        self.process(process).waiting().any(Pending::is_blocking)
    }

    /// Interrupts the actor until one of these ops is granted. The result is for [`World::unblock`].
    pub fn block(&mut self, ops: &[Op], site: Site) -> Fingerprint {
        let actor = self.actor;
        // Others move before it looks at what its futures were granted.
        self.commit();
        self.set_aside(actor);
        for op in ops {
            let slot = self.wait(*op, site);
            let state = &mut self.processes[actor.index()];
            state.pending[slot.index()].manner = Manner::Blocking;
            if state.cancelled
                && let Op::Sleep(deadline) = state.pending[slot.index()].op
            {
                self.add_timer(actor, slot, deadline);
            }
        }
        self.interrupt();
        let before = self.local_of(actor);
        self.observe_of_kind(actor, 0, BLOCKED, None);
        before
    }

    /// The actor goes on. Returns the op that was granted; none if it was an explicit choice of one of its futures.
    pub fn unblock(&mut self, before: Fingerprint) -> Option<Op> {
        let (actor, mut granted) = (self.actor, None);
        self.processes[actor.index()].is_interrupted = false;
        for index in 0..self.process(actor).pending.len() {
            let (pending, slot) = (self.process(actor).pending[index], Slot(index as u32));
            if pending.is_blocking() {
                granted = self.look_at(actor, slot).map(|_| pending.op).or(granted);
                self.cancel(actor, slot);
                self.processes[actor.index()].pending[index].manner = Manner::Lazy;
            }
        }
        if matches!(granted, Some(Op::Shared { .. })) {
            self.histories[actor.index()].local = before;
            self.touch_print(actor);
        }
        granted
    }
}
