//! Choices(s): one flat list of alternatives.
//!
//! Tasks come in the explorer's order; within a task its ready ops by canonical name; within an op its messages by arrival. Last come
//! the moves of the environment: timers that may fire, messages that were held back, time that passes, then what may go wrong. An explicit
//! choice is resolved as soon as its task has reached it: it is a state of its own whose outcomes come in order.
//!
//! No other process moves while an explicit choice is open. That loses no outcome, because a choice commutes with every
//! other step. Two pending choices in one task are refused, because their order would depend on how a `select!` polls
//! them.

use super::State;
use crate::{
    ids::{Object, Process, Slot},
    name::Names,
    world::{
        cell::Look,
        op::{Choice, Handle, NodeOp, Op, SharedOp, Slots, Turn},
        record::read_set::Queued,
        rules::{
            clock::Timer,
            faults::Move,
            node::Decision,
            task::{Manner, Pending, Queueing, Stage, Task},
        },
    },
};
use std::cmp::Ordering;

/// A move of [`Process::CLOCK`].
#[derive(Clone, Copy, Debug)]
pub(in crate::world) enum Tick {
    Fire(Timer),
    /// The message that was held back at this index arrives, ahead of so many others.
    Arrive(usize, u32),
    /// The clock goes on to this time.
    Pass(u64),
}

impl State {
    /// How many alternatives there are in all: |Choices(s)|.
    #[inline]
    pub fn choice_count(&self) -> u32 {
        let is_still = self.is_settled() && self.clock.timers.is_empty() && self.clock.deadlines.is_empty();
        if is_still && !self.environment.is_hostile() && self.environment.transit.late.is_empty() {
            return self.tasks.totals.alternatives;
        }
        self.count_with_environment()
    }

    fn count_with_environment(&self) -> u32 {
        let all = || self.tasks.totals.alternatives + self.clock_choices() + self.fault_choices();
        self.choosing().map_or_else(all, |(_, outcomes)| outcomes)
    }

    /// Those of all tasks.
    #[inline]
    pub fn all_alternatives(&self) -> u32 {
        self.tasks.totals.alternatives
    }

    /// Those of a task, or of an environment; 0 if there is no such task.
    #[inline(always)]
    pub fn alternatives_of(&self, process: Process) -> u32 {
        if process.is_environment() {
            return self.alternatives_of_environment(process);
        }
        self.tasks.get(process).filter(|state| state.is_live()).map_or(0, |state| state.alternatives)
    }

    #[inline(never)]
    fn alternatives_of_environment(&self, process: Process) -> u32 {
        if process == Process::CLOCK { self.clock_choices() } else { self.fault_choices() }
    }

    /// How many tasks can make a step now.
    #[inline]
    pub fn enabled(&self) -> u32 {
        self.tasks.totals.enabled
    }

    /// Whether nothing can happen any more.
    #[inline]
    pub fn is_quiescent(&self) -> bool {
        self.enabled() == 0 && self.clock_choices() == 0 && self.is_settled() && self.fault_choices() == 0
    }

    /// Whether nothing has to be decided before anything else happens.
    #[inline]
    pub(in crate::world) fn is_settled(&self) -> bool {
        self.tasks.choosing.is_empty() && self.environment.nodes.decisions.is_empty()
    }

    /// Whose explicit choice is being resolved, and among how many outcomes.
    #[inline]
    pub fn choosing(&self) -> Option<(Process, u32)> {
        if self.is_settled() { None } else { self.first_to_choose() }
    }

    fn first_to_choose(&self) -> Option<(Process, u32)> {
        match self.environment.nodes.decisions.front() {
            Some(Decision::Skew(_)) => Some((Process::FAULTS, self.environment.plan.clock_settings())),
            Some(Decision::Lose(store)) => Some((Process::FAULTS, self.stores[*store].ways_to_lose())),
            None => self.tasks.choosing.first().map(|(task, _, outcomes)| (*task, outcomes.count)),
        }
    }

    /// Counts a task's alternatives anew.
    #[inline(always)]
    pub(in crate::world) fn count(&self, task: Process, state: &Task) -> u32 {
        match state.pending.first() {
            _ if !state.is_live() || state.in_use == 0 => 0,
            // What most tasks wait for.
            Some(only)
                if state.in_use == 1
                    && only.is_waiting()
                    && only.manner == Manner::Lazy
                    && !state.is_aborted()
                    && !state.flags.is_held =>
            {
                self.ready_op(task, only)
            }
            _ => self.count_all(task, state),
        }
    }

    #[inline(never)]
    fn count_all(&self, task: Process, state: &Task) -> u32 {
        let mut count = 0;
        for pending in &state.pending {
            count += self.ready_of(task, state, pending);
        }
        count
    }

    /// [`State::ready`], for a caller that goes through all ops of a task.
    #[inline(always)]
    fn ready_of(&self, task: Process, state: &Task, pending: &Pending) -> u32 {
        match pending.manner {
            _ if !pending.is_waiting() || pending.behind != 0 => 0,
            Manner::Lazy if state.is_unhindered() => self.ready_op(task, pending),
            _ => self.ready(task, pending),
        }
    }

    /// How many alternatives an op adds to its task's.
    #[inline(never)]
    pub(in crate::world) fn ready(&self, task: Process, pending: &Pending) -> u32 {
        if !pending.is_waiting() || pending.behind != 0 {
            return 0;
        }
        let state = &self.tasks[task];
        match pending.manner {
            Manner::Blocking => self.ready_op(task, pending),
            _ if state.flags.is_held || state.flags.is_parked && pending.op == Op::Turn(Turn::Cancel) => 0,
            _ if state.is_interrupted && !state.flags.is_parked => {
                u32::from(matches!(pending.op, Op::Turn(Turn::Resume(_) | Turn::Choose(_))))
            }
            _ if state.is_aborted()
                && !state.flags.is_parked
                && !(state.flags.lingers && self.is_deferred(pending)) =>
            {
                u32::from(pending.op == Op::Turn(Turn::Cancel))
            }
            Manner::Lazy => self.ready_op(task, pending),
            Manner::Eager | Manner::Lone => self.ready_eager(task, pending),
            Manner::Woken => 0,
        }
    }

    /// Whether the op of an eager future could be performed.
    pub(in crate::world) fn ready_eager(&self, task: Process, pending: &Pending) -> u32 {
        let Some((to, place)) = self.place_in_backlog(task, pending) else { return self.ready_op(task, pending) };
        u32::from(self.mailboxes[to].closed.peek() || place < self.mailboxes[to].queue.peek().unused() as usize)
    }

    /// The mailbox in whose backlog an op stands, and its place there.
    pub(in crate::world) fn place_in_backlog(&self, task: Process, pending: &Pending) -> Option<(Object, usize)> {
        let to = pending.op.needs_room()?;
        Some((to, self.mailboxes[to].queue.peek().backlog.iter().position(|entry| *entry == (task, pending.mark()))?))
    }

    /// How many alternatives an op has, whatever else its task waits for.
    #[inline(always)]
    pub(in crate::world) fn ready_op(&self, task: Process, pending: &Pending) -> u32 {
        match &pending.op {
            Op::Mailbox(object, op) => {
                self.mailboxes[*object].alternatives(op, task, &self.environment, &mut Look::default())
            }
            Op::Turn(_) => 1,
            // The clock grants it.
            Op::Clock(_) => 0,
            _ if pending.queueing != Queueing::No => u32::from(pending.queueing == Queueing::Served),
            op => self.look_at(task, op).0,
        }
    }

    /// Asks the rule of an op. Says too which cells that depends on.
    #[inline(never)]
    pub(in crate::world) fn look_at(&self, task: Process, op: &Op) -> (u32, Look) {
        let mut look = if let Op::Shared(handle, _) = op { Look::by(*handle) } else { Look::default() };
        let count = match op {
            Op::Mailbox(object, op) => self.mailboxes[*object].alternatives(op, task, &self.environment, &mut look),
            Op::Shared(handle, op) => self.shared[handle.object].kind.is_ready(*op, &mut look).into(),
            Op::Task(child, _) => self.tasks[*child].life.has_ended(&mut look).into(),
            Op::Node(root, NodeOp::Down) => (!self.environment.nodes[*root].is_up.peek()).into(),
            // The clock grants it.
            Op::Clock(_) => 0,
            _ => 1,
        };
        (count, look)
    }

    /// Whether tokio completes this op in its first poll if it can. What takes time, or crosses a network, may always be pending.
    #[inline(always)]
    pub(crate) fn is_local(&self, op: &Op) -> bool {
        match op {
            Op::Mailbox(object, _) => !self.mailboxes[*object].is_networked,
            op => matches!(op, Op::Task(..) | Op::Shared(..) | Op::Turn(Turn::Ready)),
        }
    }

    /// Whether tokio might not have left this op pending, or granted it ahead of its poll.
    pub(super) fn is_lazy(&self, pending: &Pending) -> bool {
        matches!(pending.stage, Stage::Waiting | Stage::Granted(_))
            && pending.manner == Manner::Lazy
            && self.is_local(&pending.op)
    }

    /// The first of these.
    pub(in crate::world) fn is_deferred(&self, pending: &Pending) -> bool {
        pending.is_waiting() && self.is_lazy(pending)
    }

    /// Which of these ops of a task would be ready if it were polled now.
    pub(in crate::world) fn ready_at_once(&self, task: Process, among: Slots) -> Slots {
        let ops = (0..).map(|slot| Slot(slot).bit() & among).zip(&self.tasks[task].pending);
        let ready =
            ops.filter(|(slot, pending)| *slot != 0 && self.is_deferred(pending) && self.ready_op(task, pending) > 0);
        ready.fold(0, |slots, (slot, _)| slots | slot)
    }

    /// Which op an alternative of a task belongs to, and which of that op's alternatives it is.
    #[inline]
    pub(in crate::world) fn locate(&self, choice: Choice, names: &Names) -> Option<(Slot, u32)> {
        let has_it = |state: &&Task| state.is_live() && choice.alternative < state.alternatives;
        let state = self.tasks.get(choice.process).filter(has_it)?;
        state.sole().map(|slot| (slot, choice.alternative)).or_else(|| self.locate_among(choice, names))
    }

    fn locate_among(&self, Choice { process: task, mut alternative }: Choice, names: &Names) -> Option<(Slot, u32)> {
        let (state, mut slots) = (&self.tasks[task], self.scratch.borrow_mut());
        let mut count = 0;
        slots.clear();
        for (pending, slot) in state.pending.iter().zip(0..) {
            let ready = self.ready_of(task, state, pending);
            if ready > 0 {
                slots.push(Slot(slot));
                count += ready;
            }
        }
        if let [only] = slots[..] {
            return (alternative < count).then_some((only, alternative));
        }
        let (op, ready) = (
            |slot: &Slot| state.pending[slot.index()].op,
            |slot: &Slot| self.ready(task, &state.pending[slot.index()]),
        );
        slots.sort_by(|a, b| self.cmp_ops(op(a), op(b), names).then_with(|| self.tasks.cmp_slots(task, *a, *b)));
        for slot in slots.iter() {
            let Some(rest) = alternative.checked_sub(ready(slot)) else { return Some((*slot, alternative)) };
            alternative = rest;
        }
        None
    }

    /// Canonical order of ops: by kind, then by the name of what they are about; never by order of registration.
    fn cmp_ops(&self, a: Op, b: Op, names: &Names) -> Ordering {
        a.order().0.cmp(&b.order().0).then_with(|| match (a, b) {
            (Op::Task(x, _), Op::Task(y, _)) | (Op::Node(x, _), Op::Node(y, _)) => names.cmp_processes(x, y),
            (Op::Mailbox(x, _), Op::Mailbox(y, _)) => names.cmp_objects(x, y),
            (Op::Shared(x, one), Op::Shared(y, other)) => {
                names.cmp_objects(x.object, y.object).then_with(|| self.mark(x, one).cmp(&self.mark(y, other)))
            }
            (Op::Store(x, _), Op::Store(y, _)) => self.stores[x].name.cmp(&self.stores[y].name),
            _ => Ordering::Equal,
        })
    }

    /// What tells an op on a shared object from its task's others on it.
    pub(in crate::world) fn mark(&self, handle: Handle, op: SharedOp) -> u64 {
        let rank = || self.shared[handle.object].kind.rank(&Look::by(handle)).unwrap_or(0);
        if handle.ticket().is_some() { 1 << 32 | rank() } else { op.mark() }
    }

    #[inline]
    fn clock_choices(&self) -> u32 {
        let landings = self.environment.transit.late.iter().map(|late| self.landings(late)).sum::<u32>();
        self.timer_choices() + landings + u32::from(self.clock.next_deadline(&self.tasks, &self.environment).is_some())
    }

    fn landings(&self, (to, late): &(Object, Queued)) -> u32 {
        self.mailboxes[*to].landings(late, &self.environment)
    }

    #[inline]
    fn timer_choices(&self) -> u32 {
        if self.clock.timers.is_empty() {
            0
        } else if !self.environment.plan.lets_time_pass() && self.enabled() > 0 {
            self.clock.ties(&self.tasks, &self.environment)
        } else if self.environment.plan.lets_time_pass() && !self.tasks.totals.has_order && !self.may_interrupt {
            self.clock.timers.len() as u32
        } else {
            self.clock.due(&self.tasks, &self.environment).count() as u32
        }
    }

    /// The move of the clock behind an alternative.
    pub(in crate::world) fn tick(&self, alternative: u32) -> Option<Tick> {
        let Some(mut rest) = alternative.checked_sub(self.timer_choices()) else {
            return self.clock.due(&self.tasks, &self.environment).nth(alternative as usize).copied().map(Tick::Fire);
        };
        for (index, late) in self.environment.transit.late.iter().enumerate() {
            let Some(further) = rest.checked_sub(self.landings(late)) else { return Some(Tick::Arrive(index, rest)) };
            rest = further;
        }
        self.clock.next_deadline(&self.tasks, &self.environment).filter(|_| rest == 0).map(Tick::Pass)
    }

    #[inline]
    fn fault_choices(&self) -> u32 {
        let environment = &self.environment;
        let has_moves = environment.is_hostile() && environment.nodes.is_any() && !environment.budgets.is_over;
        if has_moves { environment.count_moves(|| self.enabled() == 0 && self.clock_choices() == 0) } else { 0 }
    }

    /// The moves of [`Process::FAULTS`], in order.
    pub(in crate::world) fn faults(&self) -> impl Iterator<Item = Move> {
        let moves = self.environment.moves(|| self.enabled() == 0 && self.clock_choices() == 0);
        moves.take_while(|_| !self.environment.budgets.is_over)
    }
}
