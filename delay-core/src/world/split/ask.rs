//! Symbolic inputs as the World has them: a condition is a choice in the middle of a poll, and the path condition is a print.
//!
//! Whether a condition is a choice depends on what other processes have decided. So a process's history and the ends of its steps are
//! the same either way.

use super::point::Phase;
use crate::{
    ids::Slot,
    world::{
        World,
        access::{Kind, Place},
        op::{Observation, Outcomes},
    },
};
use delay_formats::{coverage::LiveOnlyReason, hash::Fingerprint, site::Site};

/// In a history: an input was made, a condition is asked, it is decided.
const INPUT: u64 = 24 << 8;
const ASKED: u64 = 25 << 8;
const DECIDED: u64 = 26 << 8;

/// A choice that is under way, and what it must leave as it was.
pub struct Asked {
    slot: Slot,
    local: Fingerprint,
    phase: Phase,
}

impl World {
    /// The program has inputs: from here on polls have stacks, and are executed.
    pub fn meet_inputs(&mut self) {
        self.splitting.is_any = true;
        self.beyond_journal(LiveOnlyReason::Inputs);
        self.unfollowed();
    }

    /// The names of later inputs depend on it, also after a checkpoint.
    pub(crate) fn add_input(&mut self, input: Fingerprint) {
        self.observe_of_kind(self.actor, 0, INPUT, Some(input));
        self.sum = self.sum.plus(input);
    }

    pub(crate) fn replace_path_condition(&mut self, before: Fingerprint, now: Fingerprint) {
        self.sum = self.sum.minus(before).plus(now);
    }

    /// Whether what the actor does now is lost: the execution is over or will be made again, or its node crashes.
    pub(crate) fn counts_for_nothing(&self) -> bool {
        self.journal.is_over || self.notes.early.is_some() || self.is_crashing()
    }

    pub(crate) fn consults_inputs(&mut self) {
        self.apart_from_inside();
        self.touch(Place::INPUTS, Kind::Read);
    }

    pub(crate) fn restricts_inputs(&mut self) {
        self.meet_inputs();
        if !self.is_alone() {
            self.apart_from_inside();
            self.need_own_step();
            self.touch(Place::INPUTS, Kind::Write);
        }
    }

    /// Interrupts the actor until the search has chosen an outcome, if that is possible.
    pub(crate) fn ask(&mut self, condition: Fingerprint, site: Site) -> Option<Asked> {
        let (local, phase) = (self.local_of(self.actor), self.splitting.phase);
        let slot = self.choose_in_poll(Outcomes::new(2, false), site)?;
        self.observe_of_kind(self.actor, 0, ASKED, Some(condition));
        Some(Asked { slot, local, phase })
    }

    /// The alternative that was chosen; `None` if the poll is drained.
    pub(crate) fn answer(&mut self, Asked { slot, local, phase }: Asked) -> Option<u32> {
        let (actor, seen) = (self.actor, self.look_at(self.actor, slot));
        if seen.is_none() {
            self.cancel(actor, slot);
        }
        (self.histories[actor.index()].local, self.splitting.phase) = (local, phase);
        self.touch_print(actor);
        if let Some(Observation::Outcome(alternative)) = seen { Some(alternative) } else { None }
    }

    /// The actor goes on knowing that this condition holds.
    pub(crate) fn decided(&mut self, condition: Fingerprint) {
        self.observe_of_kind(self.actor, 0, DECIDED, Some(condition));
        self.accesses.decided = self.accesses.decided.wrapping_add(condition.short());
    }
}
