//! Where a lazy future does not behave as tokio's would: notes the splits that make it eager.
//!
//! A future is lazy by default: it is pending first, and its op is granted in a later step. A task that waits for nothing else cannot
//! tell the difference.
//!
//! A `select!` or `timeout` whose branches only wait cannot tell the difference either. An *eager* future takes what is
//! ready in the middle of a poll, as tokio's futures do, and in a `select!` over eager futures the search chooses which
//! branch is polled first. That costs states, so a future becomes eager only through a split:
//!
//! - The split is *needed* if the task acts on the pending result in the same poll, as `now_or_never` does. The search
//!   would otherwise miss executions.
//! - The split is *doubted* if the task only waits for more futures, as `join!` does. Lazy futures then have all of
//!   tokio's orders and some more, so a failure is reported only after it was found again with eager futures
//!   (`search/surveys/retrace.rs` in `delay-explorers`).
//!
//! Plain code can still notice that two lazy futures were never ready in one poll. A small search is therefore repeated
//! with eager futures, and a large one reports the gap.

use super::State;
use crate::{
    ids::Process,
    world::{
        assume::Assumption,
        cell::Ledger,
        op::{Op, Turn},
        rules::{
            shared::Wait,
            task::{Pending, Queueing, Stage},
        },
    },
};
use delay_formats::settings::splits::{Class, Key, Origin};

pub(in crate::world) struct Lazy<'w> {
    pub(in crate::world) state: &'w State,
    pub(in crate::world) ledger: &'w mut Ledger,
}

impl Lazy<'_> {
    /// The actor has acted on a lazy future's being pending: what it does if that is ready would never be seen.
    pub(in crate::world) fn need_eager(&mut self) {
        let actor = self.ledger.actor();
        self.each_split(actor, |ledger, key| ledger.refute(Assumption::Joined(key)));
        self.doubt(actor);
    }

    /// A task goes on beside its lazy futures, in an order that tokio may not have.
    #[inline(always)]
    pub(in crate::world) fn doubt(&mut self, task: Process) {
        if self.ledger.assumptions.splits.is_recorded() {
            self.doubt_recorded(task);
        }
    }

    fn doubt_recorded(&mut self, task: Process) {
        // A send that waits would have a place in a queue.
        let matters = |pending: &Pending| {
            !pending.is_waiting() || pending.op.needs_room().is_some() || self.state.ready_op(task, pending) > 0
        };
        if self.state.tasks[task].pending.iter().any(|pending| self.state.is_lazy(pending) && matters(pending)) {
            self.each_split(task, |ledger, key| ledger.assumptions.splits.doubt(key));
        }
    }

    /// Time passes although tasks take none: each has come as far as it can.
    pub(in crate::world) fn doubt_all(&mut self) {
        if self.ledger.assumptions.splits.is_recorded() {
            self.state.tasks.present().iter().for_each(|task| self.doubt_recorded(*task));
        }
    }

    /// The splits that make the lazy futures of a task eager, and let the timers before them keep up.
    fn each_split(&mut self, task: Process, note: fn(&mut Ledger, Key)) {
        let mut is_before_one = false;
        for pending in self.state.tasks[task].pending.iter().rev() {
            let is_timer = pending.op.deadline().is_some() && pending.is_waiting();
            if self.state.is_lazy(pending) {
                is_before_one = true;
                note(self.ledger, Class::Poll.at(Origin::of(pending.site)));
            } else if is_before_one && is_timer && self.state.environment.plan.lets_time_pass() {
                note(self.ledger, Class::Expire.at(Origin::of(pending.site)));
            }
        }
    }

    /// A future outlives its task, or moves to another. If it is lazy, it lacks the place in a queue that tokio would have given it.
    pub(in crate::world) fn need_place(&mut self, pending: &Pending) {
        let would_queue = match pending.op {
            Op::Shared(_, op) => op.waits() == Some(Wait::Queue) && pending.queueing != Queueing::Queued,
            op => op.needs_room().is_some(),
        };
        if would_queue && (self.state.is_lazy(pending) || pending.stage == Stage::Held) {
            self.ledger.demand(Class::Poll.at(Origin::of(pending.site)));
        }
    }

    /// A task is aborted. Returns whether it may go on with its lazy ops: tokio ends a task only where it has to wait.
    pub(in crate::world) fn lingers(&mut self, target: Process) -> bool {
        self.doubt(target);
        let (state, task) = (self.state, &self.state.tasks[target]);
        let may_run = |pending: &Pending| {
            let may_fire = pending.op.deadline().is_some() && state.environment.plan.lets_time_pass();
            pending.op != Op::Turn(Turn::Woken)
                && !state.is_deferred(pending)
                && (may_fire || state.ready(target, pending) > 0)
        };
        let has_begun = !task.is_interrupted && task.waiting().any(may_run);
        let goes_on = has_begun
            || target == self.ledger.actor()
            || task.is_interrupted
            || task.waiting().any(|op| state.is_deferred(op));
        for (class, is_needed) in [
            (Class::Begin, self.ledger.histories[target].is_fresh()),
            (Class::Before, has_begun),
            (Class::Linger, goes_on),
        ] {
            if is_needed {
                self.ledger.refute(Assumption::Joined(class.at(task.origin)));
            }
        }
        self.ledger.splits(Class::Linger.at(task.origin))
    }
}
