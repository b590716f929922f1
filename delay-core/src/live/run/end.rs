//! Where an execution stands after a step: running, at its end, cut, or in violation.

use super::{Context, Live, Status};
use crate::{
    ids::Process,
    live::memory,
    world::{
        World,
        op::Op,
        rules::{NEVER, task::Pending},
    },
};
use delay_formats::{
    coverage::Corner,
    settings::{End, Waiting},
    verdict::{Violation, Wait, place},
};
use std::cell::LazyCell;

impl Live<'_> {
    /// Whether there is nothing to say of the execution but that it goes on, as there is after most steps. If not,
    /// [`Live::decide`] says what there is.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "asked after every step")]
    pub(super) fn goes_on(&self) -> bool {
        let Context { world, violation, .. } = self.outside();
        violation.is_none()
            && world.state.enabled() > 0
            && world.ledger.can_continue()
            && self.watch.is_none()
            && self.options.temperature.is_none()
            && (self.options.end == End::Quiescent || world.task(Process::BODY).is_live())
            && world.steps() < u64::from(self.options.max_steps)
            && world.choices() < self.options.max_choices
    }

    /// Decides where the execution stands.
    pub(super) fn decide(&mut self) -> Status {
        let (end, max_steps) = (self.options.end, u64::from(self.options.max_steps));
        let context = self.outside();
        // First: what else went wrong may be due to them.
        if let Some(premises) =
            context.world.ledger.assumptions.lacking_premises().filter(|_| !self.options.premises_are_given)
        {
            self.outside_mut().violation = Some(Violation::Premises(premises));
            return Status::Violated;
        }
        if context.inputs.is_discarded {
            self.outside_mut().violation = None;
            return Status::Finished;
        }
        if context.violation.is_some() {
            return Status::Violated;
        }
        if let Some(message) = context.world.ledger.refusal() {
            return self.fail(Violation::Refused { message: message.to_owned() });
        }
        if context.world.state.environment.has_too_many_nodes() {
            let message =
                "partitions are explored among at most 8 nodes: start fewer, or leave `partition` out of faults(..)";
            return self.fail(Violation::Refused { message: message.to_owned() });
        }
        let body_ended = !context.world.task(Process::BODY).is_live();
        if body_ended && end == End::Body {
            return self.finished_cold();
        }
        if context.world.state.is_quiescent() {
            return self.quiescent(body_ended);
        }
        if let Some(violation) = self.too_hot() {
            return self.fail(violation);
        }
        let is_cut = self.world().steps() >= max_steps || self.world().choices() >= self.options.max_choices;
        match self.watch.take() {
            Some(watch) => self.watched(watch),
            None if is_cut => self.cut(),
            None => Status::Running,
        }
    }

    /// After a step in which something was observed.
    #[cold]
    pub(super) fn check_invariants(&mut self) {
        let context = self.outside_mut();
        let actor = context.world.actor();
        let mut observations = std::mem::take(&mut context.specifications.observations);
        observations.changed = false;
        // Checking the invariants is not a poll, so their comparisons cannot be choices.
        #[cfg(feature = "inputs")]
        let broken =
            self.call(actor, || crate::live::task::inputs::suppose(crate::live::task::SITE, |_| observations.broken()));
        #[cfg(not(feature = "inputs"))]
        let broken = self.call(actor, || observations.broken());
        let context = self.outside_mut();
        context.specifications.observations = observations;
        if let Some((name, message)) = broken.flatten() {
            let process = context.labels.process(&context.world, actor);
            context.violate(Violation::Invariant { name, process, message });
        } else {
            context.world.state.specifications.note_invariants_hold();
        }
    }

    /// The execution ends in a violation.
    pub(super) fn fail(&mut self, violation: Violation) -> Status {
        self.outside_mut().violate(violation);
        Status::Violated
    }

    #[cold]
    fn cut(&mut self) -> Status {
        let Context { world, labels, .. } = self.outside();
        let actor = world.actor();
        if self.totals.still_running.is_none() && world.state.tasks.is_live(actor) {
            let state = world.task(actor);
            let task = match state.waiting().next().filter(|_| !state.is_interrupted()) {
                Some(pending) => format!("{} at {}", labels.process(world, actor), place(pending.site)),
                None => labels.process_at(world, actor),
            };
            (self.totals.still_running, self.totals.is_body_running) = (Some(task), actor == Process::BODY);
        }
        Status::Truncated
    }

    #[cold]
    fn quiescent(&mut self, body_ended: bool) -> Status {
        if self.totals.unbound.is_none() {
            let context = self.outside();
            self.totals.unbound =
                context.world.state.unbound().map(|object| context.labels.object(&context.world, object));
        }
        if !body_ended && memory::ends_outside(self.outside()) {
            return self.again();
        }
        if !body_ended && self.outside().threads.spinning > 0 {
            self.totals.corners |= Corner::Spinning.bit();
            return Status::Truncated;
        }
        if let Some((_, panic)) = self.outside().tasks.unjoined.first() {
            return self.fail(panic.clone());
        }
        if let Some(waiter) = self.waits_uncontrolled()
            && (!body_ended || self.inbox.has_any())
        {
            if self.may_be_woken() && self.inbox.wait() {
                self.take_foreign_wakes();
                return self.decide();
            }
            let context = self.outside();
            let process = context.labels.process_at(&context.world, waiter);
            return self.fail(Violation::Uncontrolled { process });
        }
        let waits = self.waits();
        let world = self.world();
        // A server may wait for ever, but not for a lock that blocks its thread.
        let forbids_waiting = self.options.waiting == Waiting::Deny
            || world.state.tasks.present().iter().any(|process| is_locked_out(world, *process));
        let is_owed = !body_ended || world.state.specifications.hot().next().is_some() || forbids_waiting;
        if is_owed
            && world.state.tasks.present().iter().flat_map(|process| world.task(*process).waiting()).any(|pending| {
                pending
                    .op
                    .deadline()
                    .is_some_and(|deadline| deadline != NEVER && world.state.environment.plan.is_past_horizon(deadline))
            })
        {
            // What is still owed might have happened after the horizon.
            return Status::Truncated;
        }
        // Pitfall B.20: only the body must come to its end; a server that waits is no deadlock.
        if !body_ended {
            return self.fail(Violation::Deadlock { waits });
        }
        // The task of a scripted link need not get a message in every execution.
        let is_left_waiting = |task: &Process| {
            world.state.tasks.is_live(*task) && self.outside().cluster.holds_message(world, *task) != Some(false)
        };
        if forbids_waiting && world.state.tasks.present().iter().any(is_left_waiting) {
            return self.fail(Violation::Waiting { waits });
        }
        self.finished_cold()
    }

    /// A monitor has been hot for too many choices.
    #[inline]
    fn too_hot(&self) -> Option<Violation> {
        let most = self.options.temperature?;
        let world = self.world();
        let (monitor, since) =
            world.state.specifications.hot().find(|(_, since)| world.choices() - since > u64::from(most))?;
        Some(Violation::Temperature { monitor: self.outside().monitor_name(monitor), since, most })
    }

    /// The execution is at its end: nothing may be owed.
    fn finished_cold(&mut self) -> Status {
        let Context { world, cluster, .. } = self.outside();
        if cluster.couriers.iter().any(|(courier, _)| cluster.holds_message(world, *courier) == Some(true)) {
            self.totals.corners |= Corner::StillHeld.bit();
        }
        let context = self.outside_mut();
        context.inputs.noticed.has_kept = true;
        if let Some((_, panic)) = context.tasks.unjoined.first().cloned() {
            return self.fail(panic);
        }
        let Some((monitor, since)) = context.world.state.specifications.hot().next() else { return Status::Finished };
        let monitor = context.monitor_name(monitor);
        self.fail(Violation::Hot { monitor, since })
    }

    /// Whether uncontrolled code could wake a task. Steps that were looked up know of no wakers; a failure is executed anyway.
    fn may_be_woken(&self) -> bool {
        self.is_attached()
            && (self.world().state.tasks.present().iter().any(|process| self.is_waker_held(process.index()))
                || self.inbox.has_arrived())
    }

    /// A live process that waits for nothing the engine knows. A task that is parked in `pending()` is part of an ordinary deadlock.
    fn waits_uncontrolled(&self) -> Option<Process> {
        let world = self.world();
        let may_be_woken = LazyCell::new(|| self.may_be_woken());
        let lost = |process: &&Process| {
            let state = world.task(**process);
            state.is_live()
                && state.waiting().next().is_none()
                && (**process == Process::BODY && !state.has_ops() || *may_be_woken)
        };
        world.state.tasks.present().iter().find(lost).copied()
    }

    /// Who waits for what.
    pub fn waits(&self) -> Vec<Wait> {
        let Context { world, labels, .. } = self.outside();
        let live = world.state.tasks.present().iter().filter(|process| world.task(**process).is_live());
        live.map(|process| {
            let pending: Vec<_> = world.task(*process).waiting().collect();
            Wait {
                process: labels.process(world, *process),
                ops: pending.iter().map(|pending| labels.op(world, pending.op)).collect(),
                sites: pending.iter().map(|pending| place(labels.awaited_at(*process, pending.site))).collect(),
            }
        })
        .collect()
    }
}

/// Whether a task blocks on a lock, unless it waits for its turn behind an idle worker that blocks with that lock held.
fn is_locked_out(world: &World, task: Process) -> bool {
    let is_idle = |holder: &Process| world.task(*holder).is_blocked() && !world.task(*holder).waits_for_lock();
    let has_idle_holder = |pending: &Pending| match pending.op {
        Op::Shared(gate, _) => world.state.shared[gate.object].holders().iter().any(is_idle),
        _ => false,
    };
    world.task(task).waits_for_lock()
        && !world.task(task).waiting().filter(|pending| pending.is_blocking()).any(has_idle_holder)
}

impl Context {
    /// Empty for a monitor that a learnt step has registered, until the path is executed.
    fn monitor_name(&self, monitor: usize) -> String {
        self.specifications.monitors.get(monitor).map_or_default(|monitor| (monitor.name)())
    }
}
