//! What a search asks that leaves out executions because their steps commute: by partial-order reduction, or by movers.
//!
//! A *mover* is a step that commutes with all that other tasks can do before it, so a search loses no failure by making it at once. A step
//! is assumed to be one by its op and its place in the code. Its uses go into the table of races under that place; if one of them races,
//! the assumption is refuted.
//!
//! A candidate is a start, yield, join, channel receive, send or store access that is the only op of a task that no
//! crash or partition can hit. Its place is its line and the line that spawned its task. A race rules out that place
//! and restarts the search, so only a finished search has checked all candidates.
//!
//! The search stores only the state after the last mover and tries all its choices, as in two-phase search (Nalumasu
//! and Gopalakrishnan, 2002). A cycle of movers therefore cannot hide other tasks. After 256 movers in a row the next
//! one is ruled out, and a mover may not lead to an explicit choice after a `checkpoint`.
//!
//! Movers belong to the search: steps and traces are the same without them, and a failing path is converted to ordinary
//! delays. That usually gives too many delays, so a short search without movers follows. Small searches use no movers,
//! because they are quick anyway and then try more orders of the memory that the engine does not see.

use super::State;
use crate::{
    ids::Process,
    world::{
        cell::Ledger,
        op::{Choice, MailboxOp, Op, Place, Turn},
        record::access::{Access, Kind},
        rules::task::{Manner, Task},
    },
};
use delay_formats::{
    hash::Fingerprint,
    settings::{
        Delivery,
        splits::{Class, Key, Origin},
    },
    site::Site,
};

#[derive(Clone, Copy)]
pub struct Reduction<'w> {
    pub(in crate::world) state: &'w State,
    pub(in crate::world) ledger: &'w Ledger,
}

impl Task {
    /// What a step of it at this place is called as a mover.
    #[inline]
    pub(in crate::world) fn mover_at(&self, site: Site) -> Key {
        Class::Mover.at(Origin::of(site).within(self.origin))
    }
}

impl<'w> Reduction<'w> {
    /// What the last step touched.
    #[inline]
    pub fn accesses(self) -> &'w [Access] {
        &self.ledger.recorder.accesses.list
    }

    /// Something the program did, or may do, of which it is not known with what it commutes.
    #[inline]
    pub fn irreducible(self) -> Option<&'static str> {
        let refused = self.ledger.recorder.accesses.refused;
        refused.or_else(|| self.state.environment.is_hostile().then_some("faults that may happen"))
    }

    /// The mover to make next: that of the first task by name, so that all workers agree.
    pub fn next_mover(self) -> Option<Process> {
        let is_mover = |task: &Process| self.state.tasks[*task].alternatives == 1 && self.mover(*task).is_some();
        let movers = self.state.tasks.present().iter().copied().filter(is_mover);
        movers.min_by_key(|task| self.ledger.names.process_short(*task)).filter(|_| self.state.is_settled())
    }

    /// The place of a task's only op, if its step is assumed to be a mover once it is ready.
    #[inline]
    pub(crate) fn mover(self, task: Process) -> Option<Key> {
        let State { tasks, mailboxes, environment, .. } = self.state;
        let state = tasks.unnoted(task);
        if !self.ledger.assumptions.has_movers() || state.is_aborted() || state.is_interrupted {
            return None;
        }
        let pending = &state.pending[state.sole()?.index()];
        let may_commute = match pending.op {
            Op::Turn(Turn::Start | Turn::Yield | Turn::Ready) | Op::Task(..) | Op::Store(..) => true,
            Op::Mailbox(from, MailboxOp::Receive) => !mailboxes.unnoted(from).is_networked,
            Op::Mailbox(to, MailboxOp::Send(_)) if mailboxes.unnoted(to).node().is_some() => {
                mailboxes[to].commutes_with_others(environment)
            }
            Op::Mailbox(to, MailboxOp::Send(_)) => !environment.plan.decides_at_send() || !mailboxes[to].is_networked,
            _ => false,
        };
        let is_plain = pending.is_waiting() && pending.manner == Manner::Lazy && !environment.exposes(|| state.node);
        (may_commute && is_plain)
            .then(|| state.mover_at(pending.site))
            .filter(|key| self.ledger.assumptions.is_mover(*key))
    }

    /// Whether an op that can be granted may get further alternatives.
    pub(in crate::world) fn grows(self, op: &Op) -> bool {
        matches!(op, Op::Mailbox(from, MailboxOp::Receive) if self.state.mailboxes[*from].delivery() != Delivery::Fifo)
    }

    /// What tells an alternative of a task from its others, whatever else comes and goes while the task does not move.
    #[inline]
    pub fn alternative(self, choice: Choice) -> u64 {
        let number = u64::from(choice.alternative);
        let Some(state) = self.state.tasks.get(choice.process).filter(|_| self.state.is_settled()) else {
            return number;
        };
        if state.sole().is_some_and(|slot| !self.grows(&state.pending[slot.index()].op)) {
            return number;
        }
        let Some((slot, mut which)) = self.state.locate(choice, &self.ledger.names) else { return number };
        let pending = &state.pending[slot.index()];
        if let Op::Mailbox(from, MailboxOp::Receive) = pending.op {
            let buffer = self.state.mailboxes[from].queue.peek();
            which = buffer.heads().nth(which as usize).map_or(u32::MAX, |place| buffer.messages[place].message.0);
        }
        // A combinator may ask in any order, and gets other slots then.
        Fingerprint::default().with(pending.mark()).with(u64::from(which)).short()
    }

    /// How many tasks can make a step, if each can make one only and nothing else can happen.
    #[inline]
    pub fn plainly_enabled(self) -> Option<u32> {
        Some(self.state.enabled()).filter(|enabled| self.state.is_settled() && self.state.choice_count() == *enabled)
    }

    /// A number for all that the tasks have seen, however often they were asked.
    #[inline]
    pub fn seen(self) -> u64 {
        self.state.tasks.present().iter().fold(0, |sum: u64, task| {
            sum.rotate_left(5).wrapping_add(self.ledger.local(*task).short()) ^ self.state.tasks[*task].status() as u64
        })
    }

    /// The ops that are waited for in vain, because others came before: sends that find no room.
    pub fn crowded_out(self) -> impl Iterator<Item = (Process, Access)> {
        let state = self.state;
        let may_wait = |task: &Task| task.is_live() && (task.in_use > 1 || task.alternatives == 0);
        state.tasks.present().iter().filter(move |task| may_wait(&state.tasks[**task])).flat_map(move |task| {
            state.tasks[*task].waiting().filter_map(move |pending| {
                let access = Access::new(Place::object(pending.op.needs_room()?), Kind::Send);
                (state.ready(*task, pending) == 0).then_some((*task, access))
            })
        })
    }
}
