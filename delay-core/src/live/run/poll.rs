//! Polling: one granted op at a time, then what the granularity and fresh spawns add to the step.

use super::{Live, Status};
use crate::{
    ids::{Process, Slot},
    learned::Call,
    live::{
        native::stack::Pause,
        task::{
            SITE,
            context::{self, Context, Further, TaskFuture, Unwound},
            leaf::take_waker,
            panics, point,
            waker::Handle,
        },
    },
    world::{
        After, Choice, FAST_SLOT, Next,
        op::{Hint, Op, Turn},
    },
};
use delay_formats::{
    coverage::LiveOnlyReason,
    event::{Action, Verb},
    limits,
    panics::text_of,
    settings::{Panics, splits::Class},
    verdict::Violation,
};
use std::{
    any::Any,
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
    task::Waker,
};

/// How often the engine itself refers to a process's waker: the handle's two and the context's.
const OWN_REFERENCES: usize = 3;

/// Runs user code that may panic.
pub(super) fn guarded<R>(f: impl FnOnce() -> R) -> Result<R, Box<dyn Any + Send>> {
    catch_unwind(AssertUnwindSafe(f))
}

/// What polling a process came to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Polled {
    /// The process is paused in the middle of its poll.
    Paused(Pause),
    /// The process is pending, and took another message in the World's fast path.
    Took,
    /// The process is pending, and the World's fast path has settled the step.
    Settled,
    /// The process is pending.
    Pending,
    /// The process has returned.
    Over,
    /// There is no such process any more.
    Gone,
}

/// Polls a process whose execution is in place, unless the waker that is due does not wake it.
#[inline(always)]
#[expect(clippy::inline_always, reason = "once in every step of every execution")]
pub(super) fn poll_on(task: &mut TaskFuture<'_>, waker: &Waker, due: Option<Waker>, further: Further) -> Polled {
    if due.is_some_and(|due| !context::wake_own(due)) {
        context::with(|context| {
            context.hint(Hint::DoubtLazy);
            context.record(SITE, |_| Verb::HasAnotherWaker);
        });
        return Polled::Pending;
    }
    loop {
        if task.as_mut().poll(&mut std::task::Context::from_waker(waker)).is_ready() {
            return Polled::Over;
        }
        match context::after_pending(further) {
            // At once, and the execution stays in place.
            None => {}
            Some(After::Took) => return Polled::Took,
            Some(After::Settled) => return Polled::Settled,
            Some(After::Outside) => return Polled::Pending,
        }
    }
}

impl Context {
    /// A process has woken itself. Returns whether others may move before it is polled again.
    #[cold]
    fn defers_wake(&mut self, process: Process) -> bool {
        let task = self.world.task(process);
        let (key, is_woken) =
            (Class::Rewake.at(task.origin()), task.waiting().any(|it| it.op == Op::Turn(Turn::Woken)));
        let defers = !self.world.ledger.is_draining && self.hint(Hint::Splits(key));
        if defers && !is_woken {
            self.apply(Op::Turn(Turn::Woken));
        }
        defers
    }

    /// The process waited at `marks` and was polled again at once. That hides nothing if the poll did nothing, as is usual
    /// with `FuturesUnordered`.
    #[cold]
    fn note_repoll(&mut self, process: Process, marks: u64, is_over: bool) {
        let task = self.world.task(process);
        if is_over || self.polling.ops > 0 || task.marks() != marks {
            self.hint(Hint::Need(Class::Rewake.at(task.origin())));
        }
    }
}

impl<'b> Live<'b> {
    /// Grants one choice and polls.
    #[inline]
    pub(super) fn step_live(&mut self, choice: Choice) -> Status {
        debug_assert_eq!(self.status, Status::Running, "a step needs a running execution");
        if self.watch.is_some() {
            self.watch_choice(choice);
        }
        let mut after = None;
        if self.outside_mut().world.grant_in_fast_path(choice) {
            self.path.push(choice);
            after = Some(self.poll_granted(choice.process, FAST_SLOT));
        }
        // Usually a step needs nothing more.
        if after == Some(After::Settled) && self.has_nothing_further() {
            self.status = Status::Running;
            return self.status;
        }
        self.end_step(choice, after)
    }

    /// Whether there is nothing to do after a step that is settled, and nothing to say of the execution but that it goes on.
    #[inline]
    fn has_nothing_further(&self) -> bool {
        let Context { recorder, tasks, specifications, world, .. } = self.outside();
        recorder.is_none()
            && tasks.spawned.is_empty()
            && !self.inbox.has_any()
            && world.ledger.assumptions.lacking_boundary().is_none()
            && !specifications.observations.changed
            && self.goes_on()
    }

    /// What is left of a step after the first poll of one in the World's fast path; or all of it.
    #[inline(never)]
    fn end_step(&mut self, choice: Choice, after: Option<After>) -> Status {
        let polled = if let Some(after) = after {
            self.further(choice.process, after)
        } else {
            let Some(next) = self.outside_mut().world.grant(choice) else {
                self.status = Status::Diverged;
                return self.status;
            };
            self.path.push(choice);
            self.asks_for(next)
        };
        self.run_polled(polled);
        if self.learn_apart() {
            return self.again();
        }
        self.conclude()
    }

    /// Does what a granted choice asks for, as far as the step goes.
    pub(super) fn run(&mut self, next: Next) {
        let polled = self.asks_for(next);
        self.run_polled(polled);
    }

    /// Polls whom a granted choice asks to poll, as far as the step goes.
    fn run_polled(&mut self, mut polled: Option<(Process, Slot)>) {
        while let Some((process, slot)) = polled {
            let after = self.poll_granted(process, slot);
            polled = self.further(process, after);
        }
        let context = self.outside_mut();
        if context.recorder.is_some() {
            context.record_environment();
        }
        let process = context.world.actor();
        context.world.settle(process);
        if !context.tasks.spawned.is_empty() {
            self.poll_spawned(process);
        }
        if self.inbox.has_any() {
            self.take_foreign_wakes();
        }
    }

    /// Whom to poll further in the step, after a process was polled.
    #[inline]
    fn further(&mut self, process: Process, after: After) -> Option<(Process, Slot)> {
        match after {
            After::Took => Some((process, FAST_SLOT)),
            After::Settled => None,
            After::Outside if self.outside().violation.is_some() => None,
            After::Outside => self.go_on().and_then(|next| self.asks_for(next)),
        }
    }

    /// Polls a process that was granted the op in this slot.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "once in every step of every execution")]
    fn poll_granted(&mut self, process: Process, slot: Slot) -> After {
        let context = self.outside_mut();
        if !context.wakers.of_leaves.is_empty() {
            context.wakers.due = take_waker(&mut context.wakers.of_leaves, process, slot);
        }
        self.learn_from(process, Call::Granted, |live| live.poll(process, Further::Taken))
    }

    /// Grants the actor's only op, if the step goes on with it.
    pub(super) fn go_on(&mut self) -> Option<Next> {
        let world = &mut self.outside_mut().world;
        world.go_on(world.further()?)
    }

    /// Whom a granted choice asks to poll, after what it asks for besides.
    #[inline]
    fn asks_for(&mut self, granted: Next) -> Option<(Process, Slot)> {
        if let Next::Poll(process, slot) = granted { Some((process, slot)) } else { self.do_first(granted) }
    }

    /// Does what a choice asks for before a poll, or instead of one.
    fn do_first(&mut self, granted: Next) -> Option<(Process, Slot)> {
        match granted {
            Next::Poll(process, slot) => Some((process, slot)),
            Next::Crash(root, then) => self.crash(root, then),
            Next::Restart(root, then) => {
                self.restart_node(root, then.map(|(process, _)| process));
                then
            }
            Next::Stay(process) => {
                self.record_stay(process);
                None
            }
            Next::Cancel(process, slot) => {
                self.record(Verb::IsAborted);
                let task = self.tasks[process.index()].take();
                self.tasks[process.index()] = Some(Box::pin(async move {
                    drop(task);
                    drop(point::op(Class::End));
                }));
                Some((process, slot))
            }
            Next::Drop(process) => {
                self.record(Verb::IsAborted);
                self.learn_from(process, Call::Dropped, |live| live.drop_task(process));
                None
            }
        }
    }

    /// Writes down what the engine itself did with the actor, if this execution is being recorded.
    fn record(&mut self, action: impl Into<Action>) {
        self.outside_mut().record(SITE, |_| action);
    }

    /// Writes down what the actor waits for at its new place; unless it was the environment that did something.
    fn record_stay(&mut self, process: Process) {
        if process.is_environment() || !self.world().ledger.happened.is_empty() {
            return;
        }
        self.outside_mut().record(SITE, |context| {
            let ops =
                context.world.task(process).waiting().map(|pending| context.labels.op(&context.world, pending.op));
            Verb::Waits.on(ops.collect::<Vec<_>>().join(" or "))
        });
    }

    /// Polls a process until it is pending with nothing left to look at, or over. Says what comes after that; where that is another poll
    /// and nothing else, it is made here, with the execution still in place.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "once in every step of every execution")]
    pub(super) fn poll(&mut self, process: Process, further: Further) -> After {
        let (mut rounds, mut marks) = (0, None);
        loop {
            let (polled, self_woken) = self.poll_stacked(process, further);
            if let Some(marks) = marks {
                self.outside_mut().note_repoll(process, marks, matches!(polled, Ok(Polled::Over)));
            }
            match polled {
                Ok(Polled::Settled) => return After::Settled,
                Ok(Polled::Took) => return After::Took,
                Ok(Polled::Pending) if self_woken && !self.outside_mut().defers_wake(process) => {
                    marks = Some(self.world().task(process).marks());
                }
                Ok(Polled::Pending) => {
                    self.outside_mut().world.set_aside(process);
                    return After::Outside;
                }
                Ok(Polled::Over) => {
                    self.finished(process);
                    return After::Outside;
                }
                Ok(Polled::Gone | Polled::Paused(_)) => return After::Outside,
                Err(payload) => {
                    self.panicked(process, payload.as_ref());
                    return After::Outside;
                }
            }
            rounds += 1;
            if rounds > limits::SELF_WAKES_MAX {
                let context = self.outside_mut();
                let process = context.labels.process(&context.world, process);
                context.violate(Violation::Spinning { process });
                return After::Outside;
            }
        }
    }

    fn finished(&mut self, process: Process) {
        self.outside_mut().acts();
        self.drop_task(process);
        self.record(Verb::Ends);
        self.outside().known.has_returned.update(|has| has || process == Process::BODY);
        self.outside_mut().world.finish(process);
    }

    fn panicked(&mut self, process: Process, payload: &(dyn Any + Send)) {
        self.outside_mut().acts();
        if payload.is::<Unwound>() {
            let name = self.label(process);
            self.outside_mut().violate(Violation::Spinning { process: name });
            return self.drop_task(process);
        }
        self.totals.panics += 1;
        let (message, place) = context::take_panic().unwrap_or_else(|| (text_of(payload), String::new()));
        let message = match panics::hint_for(&message) {
            Some(hint) => format!("{message}\n  hint: {hint}"),
            None => message,
        };
        self.record(Verb::Panics.with(&*message));
        let context = self.outside_mut();
        let name = context.labels.process(&context.world, process);
        let place = (!place.is_empty()).then_some(place);
        if context.tasks.panics == Panics::Joined
            && context.world.task(process).is_aborted()
            && process != Process::BODY
        {
            let what = format!("a destructor of {name} panics after an abort, which its `JoinError` would report");
            context.violate(Violation::Unmodelled { what });
        }
        context.violate(Violation::Panic { process: name, message, place });
        self.drop_task(process);
    }

    /// Drops a process's future. Its destructors may perform ops, and may panic.
    pub(super) fn drop_task(&mut self, process: Process) {
        let Some(task) = self.tasks.get_mut(process.index()).and_then(Option::take) else {
            return;
        };
        let dropped = self.call(process, || guarded(|| drop(task)));
        self.wake_heirs(process);
        // A process that is killed runs no destructors.
        if let Some(Err(payload)) = dropped.filter(|_| !self.outside().is_killed()) {
            self.panicked(process, payload.as_ref());
        }
    }

    /// What a process waited for, and does not end with it, others wait for too: one of them has to ask now.
    fn wake_heirs(&mut self, process: Process) {
        let leaf_wakers = &mut self.outside_mut().wakers.of_leaves;
        if leaf_wakers.is_empty() {
            return;
        }
        let heirs: Vec<_> = leaf_wakers.extract_if(.., |(of, ..)| *of == process).collect();
        for (_, _, waker) in heirs {
            context::wake_leaf(process, waker);
        }
    }

    pub(super) fn add_task(&mut self, process: Process, task: TaskFuture<'b>) {
        while self.tasks.len() <= process.index() {
            self.tasks.push(None);
            let handle = Handle::new(Process::new(self.handles.len() as u32), &self.inbox);
            self.outside_mut().wakers.own.push(Waker::clone(&handle.waker));
            self.handles.push(handle);
        }
        self.tasks[process.index()] = Some(task);
        self.outside_mut().threads.hashers.iter_mut().for_each(|hashers| hashers.forget(process));
    }

    /// Polls a process for the first time, within its spawner's step.
    pub(super) fn first_poll(&mut self, process: Process, spawner: Process) {
        self.outside_mut().world.begin_first_poll(process);
        self.learn_from(process, Call::First, |live| live.poll(process, Further::Nothing));
        self.outside_mut().world.end_first_poll(process, spawner);
    }

    /// Polls what was spawned in this step to its first op, in order, and what that spawned in turn.
    pub(super) fn poll_spawned(&mut self, spawner: Process) {
        // The spawner's poll is not over, and may hold a lock or a thread-local.
        while !self.outside().inputs.is_deciding() {
            let mut spawned = std::mem::take(&mut self.outside_mut().tasks.spawned);
            for (process, task) in spawned.drain(..) {
                self.add_task(process, task);
                // A process that waits already has a start that is a step of its own.
                if self.outside().world.task(process).waiting().next().is_none() {
                    self.first_poll(process, spawner);
                }
            }
            let born = &mut self.outside_mut().tasks.spawned;
            if born.is_empty() {
                // For the room it has.
                *born = spawned;
                return;
            }
        }
    }

    /// Wakes by uncontrolled code.
    #[cold]
    pub(super) fn take_foreign_wakes(&mut self) {
        let woken = self.inbox.take();
        let context = self.outside_mut();
        context.world.ledger.recorder.force_live(LiveOnlyReason::Wakes);
        for process in woken {
            context.wakers.foreign += 1;
            if context.wakers.woken_first.is_none() {
                context.wakers.woken_first = Some(context.labels.process_at(&context.world, process));
            }
            context.world.ledger.recorder.accesses.refuse("wakes by code that delay does not control");
            let task = context.world.task(process);
            if task.is_live() && task.waiting().all(|pending| pending.op != Op::Turn(Turn::Woken)) {
                context.world.give_turn(process, Turn::Woken, SITE);
            }
        }
    }

    /// Whether the program has a waker of the process with this index.
    pub(super) fn is_waker_held(&self, index: usize) -> bool {
        Arc::strong_count(&self.handles[index].inner) > OWN_REFERENCES
    }

    /// Gives each process whose waker the program may still hold a new one: a late wake must not reach the next execution.
    pub(super) fn renew_wakers(&mut self) {
        for index in 0..self.handles.len() {
            if self.is_waker_held(index) {
                self.handles[index].retire();
                let handle = Handle::new(Process::new(index as u32), &self.inbox);
                self.outside_mut().wakers.own[index].clone_from(&handle.waker);
                self.handles[index] = handle;
            }
        }
    }
}
