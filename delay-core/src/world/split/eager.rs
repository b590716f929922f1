//! Eager futures: a poll takes what is ready, or else registers and waits to be woken, as in tokio.
//!
//! By default a future is lazy: it is pending first, and its op is granted in a later step. A task that waits for nothing else cannot
//! tell the difference, and no stack has to be kept for it.

use super::race::{Aspect, Use};
use crate::{
    ids::{Process, Slot},
    world::{
        Next, World,
        access::{Kind, Place},
        journal::Act,
        op::{Grant, Manner, Op, Pending},
        shared::Ask,
    },
};
use delay_formats::{
    limits,
    settings::splits::{Class, Origin},
};

/// In a history: a poll found its op not ready; a future was woken.
const MISSED: u64 = 21 << 8;
const WOKEN: u64 = 22 << 8;

impl World {
    /// Whether tokio completes this op in its first poll if it can. What takes time, or crosses a network, may always be pending.
    #[cfg_attr(not(debug_assertions), inline)]
    pub(crate) fn is_local(&self, op: &Op) -> bool {
        match op {
            Op::Send { to: object, .. } | Op::Reserve(object) | Op::Receive(object) | Op::Closed(object) => {
                !self.mailboxes[object.index()].is_networked
            }
            Op::Join(_) | Op::Shared { .. } | Op::Ready => true,
            _ => false,
        }
    }

    /// Whether the op of an eager future has yet to be performed. One that was set aside waits again.
    pub(crate) fn awaits_attempt(&mut self, slot: Slot) -> bool {
        matches!(self.process(self.actor).pending[slot.index()].state, Grant::Waiting | Grant::Dormant)
            && self.look_at(self.actor, slot).is_none()
    }

    /// The actor polls an eager future. If its op is ready, it is granted.
    pub(crate) fn attempt(&mut self, slot: Slot) {
        self.journal.note(|| Act::Attempt(slot));
        let actor = self.actor;
        self.apart_from_inside();
        let state = &mut self.processes[actor.index()];
        let is_lone = state.in_use == 1 && state.pending[slot.index()].manner == Manner::Lazy;
        (state.fast_path, state.pending[slot.index()].manner) = (None, Manner::Eager);
        let pending = state.pending[slot.index()];
        if state.unseen > 0 {
            // The op of a lazy future that is polled later has happened already.
            self.need_eager();
        }
        self.asks_whether_ready(pending.op, Use::Read);
        self.commit();
        self.splitting.phase.attempts += 1;
        let has_budget = self.splitting.phase.attempts <= limits::POLL_BUDGET && !self.is_crashing();
        // A drain may run in the middle of an aborted task's destructors, which a join waits for.
        let is_early = self.is_draining() && matches!(pending.op, Op::Join(_));
        let is_ready = has_budget && !is_early && self.ready_eager(actor, &pending) > 0;
        if !is_ready || self.perform_op(actor, slot, 0) == Next::Stay(actor) {
            let before = self.local_of(actor);
            self.observe_of_kind(actor, 0, MISSED, None);
            if has_budget {
                self.join_backlog(actor, &pending);
                self.splitting.phase.missed = is_lone.then(|| (before, self.local_of(actor)));
            }
        }
        let seen = self.local_of(actor).short();
        self.journal.note(|| Act::Answered(seen));
    }

    /// The timer that the actor has just set has run out already.
    pub(crate) fn expire(&mut self, slot: Slot) {
        self.journal.note(|| Act::Expire(slot));
        self.perform_op(self.actor, slot, 0);
    }

    /// The actor learns whether an op is ready.
    pub(in crate::world) fn asks_whether_ready(&mut self, op: Op, how: Use) {
        let (place, aspects): (_, &[Aspect]) = match op {
            Op::Send { to, .. } | Op::Reserve(to) => (Place::object(to), &[Aspect::Room, Aspect::Receivers]),
            Op::Closed(object) | Op::Shared { object, ask: Ask::Deserted } => {
                (Place::object(object), &[Aspect::Receivers])
            }
            Op::Receive(object) | Op::Shared { object, .. } => {
                (Place::object(object), &[Aspect::Contents, Aspect::Senders])
            }
            Op::Join(child) => (Place::process(child), &[Aspect::Contents]),
            _ => return,
        };
        self.touch(place, Kind::Write);
        for aspect in aspects {
            self.note_use(place, *aspect, how);
        }
    }

    /// Whether the op of an eager future could be performed.
    pub(in crate::world) fn ready_eager(&self, process: Process, pending: &Pending) -> u32 {
        self.ready_in_backlog(process, pending).map_or_else(|| self.ready_op(process, &pending.op), u32::from)
    }

    /// An eager future is woken. Its op is performed if it is polled.
    pub(in crate::world) fn wake_eager(&mut self, process: Process, slot: Slot) {
        self.touch_others(process, slot);
        let pending = &mut self.processes[process.index()].pending[slot.index()];
        pending.manner = Manner::Woken;
        let op = pending.op;
        self.asks_whether_ready(op, Use::Read);
        self.observe_which(process, slot);
        self.observe_of_kind(process, 0, WOKEN, None);
    }

    /// A poll has returned. If all it waits for is the op it has just missed, "waited, then took" is "took".
    #[inline]
    pub(in crate::world) fn forget_lone_miss(&mut self, process: Process) {
        let Some((before, after)) = self.splitting.phase.missed.take() else { return };
        let state = &mut self.processes[process.index()];
        let Some(slot) = state.sole().filter(|slot| state.pending[slot.index()].manner == Manner::Eager) else {
            return;
        };
        state.pending[slot.index()].manner = Manner::Lone;
        let history = &mut self.histories[process.index()];
        if history.local == after {
            history.local = before;
        }
    }

    /// Whether tokio might not have left this op pending.
    pub(in crate::world) fn is_deferred(&self, pending: &Pending) -> bool {
        pending.state == Grant::Waiting && self.is_lazy(pending)
    }

    /// The same, or it was granted ahead of its poll.
    fn is_lazy(&self, pending: &Pending) -> bool {
        matches!(pending.state, Grant::Waiting | Grant::Granted(_))
            && pending.manner == Manner::Lazy
            && self.is_local(&pending.op)
    }

    /// The actor has acted on a lazy future's being pending: what it does if that is ready would never be seen.
    pub fn need_eager(&mut self) {
        self.for_deferred(self.actor, Self::need);
        self.doubt_lazy(self.actor);
    }

    /// A future outlives its task, or moves to another. If it is lazy, it lacks the place in a queue that tokio would have given it.
    pub(in crate::world) fn need_place(&mut self, pending: &Pending) {
        if (self.is_lazy(pending) || pending.state == Grant::Held)
            && matches!(
                pending.op,
                Op::Send { .. } | Op::Reserve(_) | Op::Shared { ask: Ask::Acquire(_) | Ask::Woken(_), .. }
            )
        {
            self.demand(Class::Poll.at(Origin::of(pending.site)));
        }
    }

    /// A process goes on beside its lazy futures, in an order that tokio may not have.
    #[cfg_attr(not(debug_assertions), inline)]
    pub fn doubt_lazy(&mut self, process: Process) {
        if self.splitting.record.is_none() {
            return;
        }
        // A send that waits would have a place in a queue.
        let matters = |op: &Op| matches!(op, Op::Send { .. } | Op::Reserve(_)) || self.ready_op(process, op) > 0;
        let is_wrong =
            |pending: &Pending| self.is_lazy(pending) && (pending.state != Grant::Waiting || matters(&pending.op));
        if self.process(process).pending.iter().any(is_wrong) {
            self.for_deferred(process, Self::doubt);
        }
    }

    /// Time passes although tasks take none: each has come as far as it can.
    pub(in crate::world) fn doubt_all_lazy(&mut self) {
        if self.splitting.record.is_some() {
            for at in 0..self.present.len() {
                self.doubt_lazy(self.present[at]);
            }
        }
    }

    /// Notes the splits that make the lazy futures of a process eager, and let the timers before them keep up.
    fn for_deferred(&mut self, process: Process, note: fn(&mut Self, delay_formats::settings::splits::Key)) {
        let mut is_before_one = false;
        for slot in (0..self.process(process).pending.len()).rev() {
            let pending = self.process(process).pending[slot];
            if self.is_lazy(&pending) {
                is_before_one = true;
                note(self, Class::Poll.at(Origin::of(pending.site)));
            } else if is_before_one
                && matches!((pending.op, pending.state), (Op::Sleep(_), Grant::Waiting))
                && self.lets_time_pass()
            {
                note(self, Class::Expire.at(Origin::of(pending.site)));
            }
        }
    }

    /// A process is aborted. Returns whether it may go on with its lazy ops: tokio ends a task only where it has to wait.
    pub(in crate::world) fn lingers(&mut self, target: Process) -> bool {
        self.doubt_lazy(target);
        let state = self.process(target);
        let (key, origin) = (Class::Linger.at(state.origin), state.origin);
        let may_run = |pending: &Pending| {
            pending.op != Op::Woken
                && !self.is_deferred(pending)
                && (matches!(pending.op, Op::Sleep(_)) && self.lets_time_pass() || self.ready(target, pending) > 0)
        };
        let has_begun = !state.is_interrupted && state.waiting().any(may_run);

        let goes_on = has_begun
            || target == self.actor
            || state.is_interrupted
            || state.waiting().any(|pending| self.is_deferred(pending));
        if self.history(target).is_fresh() {
            self.need(Class::Begin.at(origin));
        }
        if has_begun {
            self.need(Class::Before.at(origin));
        }
        if goes_on {
            self.need(key);
        }
        self.splits(key)
    }
}
