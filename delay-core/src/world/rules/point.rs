//! Points: the places in a poll at which a step may end. One stands before each op that does not wait.
//!
//! An op after the commit of a step is *joined* to it, unless its class is split: then its task is interrupted, and waits for its turn.
//!
//! Invariant: a task cannot tell whether it was interrupted, and neither can its history.

use super::{
    faults::Environment,
    task::{Stage, Tasks},
};
use crate::{
    ids::{Process, Slot},
    world::{
        cell::{Ledger, Phase},
        op::{Op, Turn},
    },
};
use delay_formats::{
    settings::splits::{Class, Origin},
    site::Site,
};

const SITE: Site = Site::caller();

/// In a history: a point that is split was reached, or left.
const POINT: u64 = 20 << 8;

/// The rule of points.
pub(in crate::world) struct Points<'w> {
    pub(in crate::world) tasks: &'w mut Tasks,
    pub(in crate::world) environment: &'w Environment,
    pub(in crate::world) ledger: &'w mut Ledger,
}

impl Points<'_> {
    /// The actor is about to perform an op. Returns true if it is interrupted first.
    #[inline(always)]
    pub(in crate::world) fn reach(mut self, class: Class) -> bool {
        let Ledger { assumptions, recorder, .. } = &self.ledger;
        if assumptions.splits.is_any
            || recorder.journal.is_open()
            || self.environment.nodes.is_any()
            || class == Class::Observe
        {
            return self.reach_in_full(class);
        }
        self.join(class);
        false
    }

    #[inline(always)]
    fn origin(&self) -> Origin {
        self.tasks[self.ledger.actor()].origin
    }

    /// The next op stays in the running step.
    #[inline(always)]
    fn join(&mut self, class: Class) {
        // A clone commits nothing, so it is joined wherever it stands.
        let is_joined = self.ledger.phase.is_committed || class == Class::Clone;
        self.ledger.phase.joined = is_joined.then(|| class.at(self.origin()));
        self.ledger.phase.last = Some(class);
    }

    #[inline(never)]
    fn reach_in_full(mut self, class: Class) -> bool {
        let (key, actor) = (class.at(self.origin()), self.ledger.actor());
        let is_set_up = self.ledger.is_alone() && self.ledger.progress.choices == 0;
        if class == Class::After {
            return !is_set_up && self.ledger.splits(key) && self.split(class, false);
        }
        let phase = &mut self.ledger.phase;
        let last = phase.last.replace(class);
        (phase.missed, phase.joined) = (None, None);
        if class == Class::Observe && last == Some(class) || is_set_up {
            return false;
        }
        let is_first = !phase.is_committed && self.ledger.splits(Class::Before.at(key.origin()));
        if self.ledger.splits(key) {
            return self.split(class, is_first);
        }
        if is_first {
            // Whether an op is the first of its step is not in the history otherwise.
            self.ledger.observe(actor, 0, POINT | 1, None);
            return self.split(class, true);
        }
        self.join(class);
        let hides_values = class == Class::Observe && std::mem::replace(&mut self.ledger.phase.has_observed, true);
        let outlives = matches!(class, Class::Signal | Class::Send | Class::Announce | Class::Observe)
            && self.environment.nodes.is_any();
        if hides_values || outlives && self.tasks.node_of(actor).is_some_and(|root| self.environment.may_crash(root)) {
            let Ledger { assumptions, phase, .. } = &mut *self.ledger;
            assumptions.splits.is_coarse |= assumptions.splits.is_current_thread() && phase.joined.is_some();
            self.ledger.need_own_step();
        }
        false
    }

    fn split(&mut self, class: Class, is_first: bool) -> bool {
        let (actor, origin) = (self.ledger.actor(), self.origin());
        self.ledger.leave_inside();
        self.ledger.observe(actor, 0, POINT, None);
        let is_due = self.ledger.phase.is_committed || is_first;
        let is_set_up = self.ledger.progress.choices == 0 && self.ledger.splits(Class::SetUp.at(origin));
        self.ledger.assumptions.splits.is_refused |= is_due && is_set_up;
        // What was granted has not taken effect until it is seen.
        if is_due && !is_set_up && self.tasks.may_interrupt(self.ledger) && self.tasks[actor].unseen == 0 {
            self.tasks[actor].insert(Op::Turn(Turn::Resume(class)), SITE);
            self.tasks[actor].is_interrupted = true;
            return true;
        }
        self.ledger.observe(actor, 0, POINT, None);
        self.ledger.commit();
        false
    }

    /// A task that was interrupted before an op of this class goes on.
    pub(in crate::world) fn resume(self, task: Process, slot: Slot, class: Class) {
        let state = &mut self.tasks[task];
        state.pending[slot.index()].stage = Stage::Free;
        (state.in_use, state.is_interrupted) = (state.in_use - 1, false);
        self.ledger.observe(task, 0, POINT, None);
        self.ledger.phase = Phase { is_committed: true, last: Some(class), ..Phase::default() };
    }

    /// Makes a task the actor out of turn; if it is interrupted, it goes on.
    pub(in crate::world) fn drain(self, task: Process) {
        self.ledger.leave_inside();
        self.ledger.progress.actor = task;
        if task.is_environment() {
            return;
        }
        let state = &mut self.tasks[task];
        state.is_interrupted = false;
        let turn = (0..).zip(&state.pending).find_map(|(slot, pending)| match pending.op {
            Op::Turn(Turn::Resume(class)) if pending.is_in_use() => Some((Slot(slot), class)),
            _ => None,
        });
        if let Some((slot, class)) = turn {
            self.resume(task, slot, class);
        }
    }
}

impl Tasks {
    /// Whether the actor can be interrupted now.
    pub(crate) fn may_interrupt(&self, ledger: &Ledger) -> bool {
        !ledger.is_draining && self.choosing.iter().all(|(task, ..)| *task != ledger.actor())
    }
}
