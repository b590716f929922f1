//! Points: the places in a poll at which a step may end. One stands before each op that does not wait.
//!
//! A step is right-movers, one op that commits it, then left-movers. An op after the commit is *joined* to the step, unless its
//! class is split: then its process is interrupted and waits for [`Op::Turn`].
//!
//! Invariant: a process cannot tell whether it was interrupted, and neither can its history.

use crate::{
    ids::{Process, Slot},
    world::{
        World,
        journal::Act,
        op::{Op, Outcomes},
    },
};
use delay_formats::{
    hash::Fingerprint,
    settings::splits::{Class, Key},
    site::Site,
};
use std::panic::Location;

const SITE: Site = Location::caller();

/// In a history: a point that is split was reached, or left.
pub(super) const POINT: u64 = 20 << 8;

/// How far the running step has come.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Phase {
    pub(super) is_committed: bool,
    /// The split that would make a step of the present op, if that is joined.
    pub(super) joined: Option<Key>,
    /// The place of the step, if it is assumed to be a mover.
    pub(super) mover: Option<Key>,
    last: Option<Class>,
    has_observed: bool,
    pub(super) attempts: u32,
    /// The last thing that happened was that the actor's only op was not ready: its history before and after that.
    pub(super) missed: Option<(Fingerprint, Fingerprint)>,
}

impl World {
    /// An op is granted.
    #[inline]
    pub(in crate::world) fn begin_phase(&mut self, is_committed: bool) {
        self.splitting.phase = Phase { is_committed, ..Phase::default() };
    }

    /// A further op is granted inside the step, or a task that it spawned is polled.
    #[inline]
    pub(in crate::world) fn continue_phase(&mut self) {
        self.splitting.phase = Phase { mover: self.splitting.phase.mover, ..Phase::default() };
    }

    /// The actor did what is no right-mover.
    #[inline]
    pub(in crate::world) fn commit(&mut self) {
        (self.splitting.phase.is_committed, self.splitting.phase.missed) = (true, None);
    }

    /// Whether the running step may have done what is no right-mover.
    pub(in crate::world) fn is_committed(&self) -> bool {
        self.splitting.phase.is_committed || self.inside.is_some()
    }

    /// Whether the actor is the only process there ever was.
    #[inline]
    pub fn is_alone(&self) -> bool {
        self.actor == Process::BODY && self.histories[Process::BODY.index()].spawned == 0
    }

    /// The actor is about to perform an op. Returns true if it is interrupted first.
    #[inline]
    pub(crate) fn point(&mut self, class: Class) -> bool {
        if self.splitting.is_any || self.journal.is_open() || self.has_nodes() || class == Class::Observe {
            return self.point_in_full(class);
        }
        self.join(class);
        false
    }

    /// The next op stays in the running step.
    #[inline]
    fn join(&mut self, class: Class) {
        // A clone commits nothing, so that it costs nothing where handles are not counted.
        let is_joined = self.splitting.phase.is_committed || class == Class::Clone;
        self.splitting.phase.joined = is_joined.then(|| class.at(self.origin()));
        self.splitting.phase.last = Some(class);
    }

    #[inline(never)]
    fn point_in_full(&mut self, class: Class) -> bool {
        self.journal.note(|| Act::Point(class));
        let is_interrupted = self.reach_point(class);
        if self.splitting.is_any {
            self.journal.note(|| Act::Answered(u64::from(is_interrupted)));
        }
        is_interrupted
    }

    #[inline]
    fn reach_point(&mut self, class: Class) -> bool {
        let (key, is_alone) = (class.at(self.origin()), self.is_alone());
        if class == Class::After {
            return !(is_alone && self.choices == 0) && self.splits(key) && self.split_at(class, false);
        }
        let phase = &mut self.splitting.phase;
        let last = phase.last.replace(class);
        (phase.missed, phase.joined) = (None, None);
        if class == Class::Observe && last == Some(class) || is_alone && self.choices == 0 {
            return false;
        }
        let is_first = !phase.is_committed && self.splits(Class::Before.at(key.origin()));
        if self.splits(key) {
            return self.split_at(class, is_first);
        }
        if is_first {
            // Whether an op is the first of its step is not in the history otherwise.
            self.observe_of_kind(self.actor, 0, POINT | 1, None);
            return self.split_at(class, true);
        }
        self.join(class);
        let phase = &mut self.splitting.phase;
        let hides_values = class == Class::Observe && std::mem::replace(&mut phase.has_observed, true);
        let outlives =
            matches!(class, Class::Signal | Class::Send | Class::Announce | Class::Observe) && self.has_nodes();
        if hides_values || outlives && self.node_of(self.actor).is_some_and(|root| self.may_crash(root)) {
            self.need_own_step();
        }
        false
    }

    /// The present op commutes with nothing.
    pub(in crate::world) fn need_own_step(&mut self) {
        self.rule_out_mover();
        if let Some(key) = self.splitting.phase.joined {
            self.need(key);
        }
        self.commit();
    }

    fn split_at(&mut self, class: Class, is_first: bool) -> bool {
        let (actor, origin) = (self.actor, self.origin());
        self.apart_from_inside();
        self.pass_point(actor);
        let is_due = self.splitting.phase.is_committed || is_first;
        let is_set_up = self.choices == 0 && self.splits(Class::SetUp.at(origin));
        self.splitting.is_refused |= is_due && is_set_up;
        // What was granted has not taken effect until it is seen.
        if is_due && !is_set_up && self.may_interrupt() && self.processes[actor.index()].unseen == 0 {
            let state = &mut self.processes[actor.index()];
            state.insert(Op::Turn(class), SITE);
            state.is_interrupted = true;
            return true;
        }
        self.pass_point(actor);
        self.commit();
        false
    }

    fn pass_point(&mut self, process: Process) {
        self.observe_of_kind(process, 0, POINT, None);
    }

    fn may_interrupt(&self) -> bool {
        !self.splitting.is_draining && self.choosing.iter().all(|(process, ..)| *process != self.actor)
    }

    /// An interrupted process goes on.
    pub(in crate::world) fn perform_turn(&mut self, process: Process, slot: Slot, class: Class) {
        self.processes[process.index()].resume(slot);
        self.pass_point(process);
        self.splitting.phase = Phase { is_committed: true, last: Some(class), ..Phase::default() };
    }

    /// Whether the plain code after an op may be a step.
    #[inline]
    pub(crate) fn may_split_after(&self) -> bool {
        let super::Splitting { is_any, has, followed, .. } = &self.splitting;
        *is_any && (followed.is_some() || has.contains(Class::After.at(self.origin())))
    }

    /// Interrupts the actor until an outcome is chosen, if that is possible.
    pub(crate) fn choose_in_poll(&mut self, outcomes: Outcomes, site: Site) -> Option<Slot> {
        self.may_interrupt().then(|| {
            let slot = self.wait(Op::Choose(outcomes), site);
            self.interrupt();
            slot
        })
    }

    pub(in crate::world) fn interrupt(&mut self) {
        self.journal.note(|| Act::Interrupt);
        self.apart_from_inside();
        self.processes[self.actor.index()].is_interrupted = true;
    }

    /// While interrupted processes are drained, none is interrupted again.
    pub(crate) fn set_draining(&mut self, is_draining: bool) {
        self.splitting.is_draining = is_draining;
    }

    #[inline]
    pub(crate) fn is_draining(&self) -> bool {
        self.splitting.is_draining
    }

    /// Makes a process the actor out of turn; if it is interrupted, it goes on.
    pub(crate) fn drain(&mut self, process: Process) {
        self.apart_from_inside();
        self.actor = process;
        if process.is_environment() {
            return;
        }
        let state = &mut self.processes[process.index()];
        state.is_interrupted = false;
        let turn = (0..).zip(&state.pending).find_map(|(slot, pending)| match pending.op {
            Op::Turn(class) if pending.is_in_use() => Some((Slot(slot), class)),
            _ => None,
        });
        if let Some((slot, class)) = turn {
            self.perform_turn(process, slot, class);
        }
    }
}
