//! Movers: steps that commute with all that other processes can do before them. A search loses no failure by making such a step at once.
//!
//! A step is assumed to be a mover by its op and its place in the code. Its uses go into the table of `race.rs` under that place; if one
//! of them races, the place is *racy* and the search begins anew. `docs/design/reduction.md` has the argument.

use super::race::{Aspect, Use};
use crate::{
    ids::{Object, Process},
    world::{
        World,
        access::Place,
        op::{Grant, Manner, Op},
        process::ProcessState,
    },
};
use delay_formats::{
    settings::splits::{Class, Key, Origin},
    site::Site,
};

/// What a search assumes of movers.
#[derive(Debug, Default)]
pub(super) struct Movers {
    pub(super) is_on: bool,
    racy: Vec<Key>,
    /// A step, and the explicit choice that it ends in. Nothing comes between them, so the first is racy if the second is.
    links: Vec<(Key, Key)>,
}

fn key(state: &ProcessState, site: Site) -> Key {
    Class::Mover.at(Origin::of(site).within(state.origin))
}

impl World {
    /// Assumes movers at all places but these, or nowhere.
    pub fn assume_movers(&mut self, racy: Option<&[Key]>) {
        self.splitting.movers.is_on = racy.is_some();
        for key in racy.unwrap_or_default() {
            self.mark_racy(*key);
        }
    }

    /// The places that have no movers; `None` if no place has.
    pub fn racy_places(&self) -> Option<&[Key]> {
        self.assumes_movers().then_some(&self.splitting.movers.racy)
    }

    /// Whether any step may be a mover.
    #[inline]
    pub fn assumes_movers(&self) -> bool {
        self.splitting.movers.is_on
    }

    /// The mover to make next: that of the first process by name, so that all workers agree.
    pub fn next_mover(&self) -> Option<Process> {
        let movers = self
            .present
            .iter()
            .copied()
            .filter(|process| self.alternatives(*process) == 1 && self.mover(*process).is_some());
        movers.min_by_key(|process| self.names.process_short(*process)).filter(|_| self.is_settled())
    }

    /// The place of a process's only op, if its step is assumed to be a mover once it is ready.
    #[inline]
    pub(in crate::world) fn mover(&self, process: Process) -> Option<Key> {
        let state = self.processes.unnoted(process.index());
        if !self.assumes_movers() || state.cancelled || state.is_interrupted {
            return None;
        }
        let pending = &state.pending[state.sole()?.index()];
        let mailbox = |object: Object| self.mailboxes.unnoted(object.index());
        let may_commute = match pending.op {
            Op::Start | Op::Yield | Op::Ready | Op::Join(_) | Op::Store(..) => true,
            Op::Receive(from) => !mailbox(from).is_networked,
            Op::Send { to, .. } if mailbox(to).host.is_some() => self.commutes_with_others(to),
            Op::Send { to, .. } => !self.decides_at_send(to),
            _ => false,
        };
        let is_plain = pending.state == Grant::Waiting && pending.manner == Manner::Lazy && !self.is_exposed(process);
        (may_commute && is_plain)
            .then(|| key(state, pending.site))
            .filter(|key| !self.splitting.movers.racy.contains(key))
    }

    /// A step of a task begins.
    pub(in crate::world) fn begin_mover(&mut self, process: Process) {
        self.splitting.phase.mover = self.mover(process);
        if self.splitting.phase.mover.is_some() {
            // It must not be aborted first.
            self.note_for_movers(Place::process(process), Aspect::Handles, Use::Read);
        }
    }

    /// The step ends in an explicit choice.
    pub(in crate::world) fn link_choice(&mut self, site: Site) {
        let Some(mover) = self.splitting.phase.mover else { return };
        let link = (mover, key(self.process(self.actor), site));
        // Movers and choices could go round for ever after a checkpoint, and no other process would get a turn.
        if self.history(self.actor).has_forgotten || self.splitting.movers.racy.contains(&link.1) {
            self.mark_racy(mover);
        } else if !self.splitting.movers.links.contains(&link) {
            self.splitting.movers.links.push(link);
        }
    }

    /// The actor goes on from an explicit choice.
    pub(in crate::world) fn resume_mover(&mut self, site: Site) {
        self.splitting.phase.mover = self.assumes_movers().then(|| key(self.process(self.actor), site));
    }

    /// The running step commutes with nothing.
    #[inline]
    pub(crate) fn rule_out_mover(&mut self) {
        if let Some(key) = self.splitting.phase.mover.filter(|_| !self.journal.is_over) {
            self.mark_racy(key);
        }
    }

    /// The next step of a process is not to be taken for a mover.
    pub(crate) fn refuse_mover(&mut self, process: Process) {
        if let Some(key) = self.mover(process) {
            self.mark_racy(key);
        }
    }

    pub(super) fn mark_racy(&mut self, key: Key) {
        let Movers { is_on, racy, links } = &mut self.splitting.movers;
        if !*is_on || racy.contains(&key) {
            return;
        }
        racy.push(key);
        let before: Vec<_> = links.extract_if(.., |(_, choice)| *choice == key).collect();
        self.names.revise();
        for (mover, _) in before {
            self.mark_racy(mover);
        }
    }
}
