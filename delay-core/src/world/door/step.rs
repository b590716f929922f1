//! Granting one choice, and the lives of tasks and nodes that follow from it.
//!
//! A step is: [`World::grant`], then its task is polled, then [`World::go_on`] as long as the granularity lets the step go on, then
//! [`World::settle`]. The tasks that it spawned are polled to their first op, each within the step.
//!
//! With the granularity `send`, a receive is taken inside the running step if it is the task's only op, the mailbox is
//! an unbounded FIFO, and no abort, fault or overtaking message could come first. If other tasks turn out to see the
//! rest of the step, the receive becomes a step of its own and the path runs again. The granularity `macro` treats
//! sends and yields in the same way. The World decides all this, so that the futures in `delay-api` do not depend on
//! the granularity.
//!
//! Dropping one end of a channel counts as visible even if other ends remain. Whether it is the last end depends on
//! other tasks, and the steps of a path must not change with what the search has seen elsewhere.

use super::World;
use crate::{
    explorer::Event,
    ids::{Object, Process, Slot},
    world::{
        assume::Point,
        cell::{Aborted, EnvironmentEvent, Life, Phase, Probe, Status},
        op::{Answer, Choice, Letter, MailboxOp, NodeOp, Op, Place, Turn},
        record::{Mask, waiters::leave},
        rules::{
            faults::Move,
            mailbox::{After, Granted, Mailbox, kind_of},
            node::Decision,
            shared::Wait,
            task::{Flags, Manner, Pending, Queueing, Stage, Tasks},
        },
        state::{Carrier, Tick},
    },
};
use delay_formats::{
    hash::Fingerprint,
    settings::{
        Delivery, Granularity,
        fault::{BudgetId, Kind, Mail},
        splits::{Class, Origin},
    },
    site::Site,
};
use std::mem;

/// In a history: an eager future was woken.
const WOKEN: u64 = 22 << 8;

/// What a granted choice asks for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Next {
    /// Poll the task; the op in this slot was granted.
    Poll(Process, Slot),
    /// Drop the task: it was aborted.
    Drop(Process),
    /// The same in a poll, which other tasks can interrupt.
    Cancel(Process, Slot),
    /// Nothing: no task was told anything.
    Stay(Process),
    /// Drop all tasks of a node; then poll the task that asked for it.
    Crash(Process, Option<(Process, Slot)>),
    /// Start a node again; then poll the task that asked for it.
    Restart(Process, Option<(Process, Slot)>),
}

/// The op that a step goes on with: its slot, and the mailbox if it is a receive.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Further(Slot, Option<Object>);

impl World {
    /// Grants a choice of the current state. None if it has no such choice: then the program did not do what it did before.
    #[inline]
    pub fn grant(&mut self, choice: Choice) -> Option<Next> {
        let Self { state, ledger, .. } = self;
        ledger.begin_grant();
        if !state.is_settled() || choice.process.is_environment() {
            return self.grant_apart(choice);
        }
        let (task, (slot, alternative)) = (choice.process, state.locate(choice, &ledger.names)?);
        state.tasks.begin_step(task, ledger);
        if self.ledger.assumptions.has_movers() {
            self.ledger.phase.mover = self.reduction().mover(task);
            if self.ledger.phase.mover.is_some() {
                // The step is a mover only if no other task can abort this task first.
                self.state.tasks[task].aborted.census(&mut self.ledger.at(Place::process(task)));
            }
        }
        if self.state.environment.plan.is_carried()
            && (Carrier { state: &mut self.state, ledger: &mut self.ledger }).loses(task, slot, alternative)
        {
            return Some(Next::Stay(task));
        }
        Some(self.grant_op(slot, alternative))
    }

    /// Grants a choice if it takes the fast path.
    #[inline(always)]
    pub(crate) fn grant_in_fast_path(&mut self, choice: Choice) -> bool {
        if !self.ledger.recorder.is_idle || !self.state.is_settled() {
            return false;
        }
        let granted = self.state.fast_path(&mut self.ledger).grant(choice);
        if let Some(Granted::Send { to, must_wake }) = granted {
            self.wake().after_fast_send(to, must_wake);
        }
        granted.is_some()
    }

    /// What comes after the actor was polled, if that takes the fast path.
    #[inline(always)]
    pub(crate) fn after_poll(&mut self) -> After {
        let environment = &self.state.environment;
        let is_plain = self.ledger.recorder.is_idle
            && environment.plan.granularity == Granularity::Send
            && !environment.nodes.is_any();
        if is_plain { self.state.fast_path(&mut self.ledger).after_poll() } else { After::Outside }
    }

    /// Grants what is no op that is ready: a decision that comes before all else, or a move of the environment.
    fn grant_apart(&mut self, Choice { process, alternative }: Choice) -> Option<Next> {
        let Self { state, ledger, .. } = self;
        if state.choosing().is_some_and(|(chooser, outcomes)| chooser != process || alternative >= outcomes) {
            return None;
        }
        if process == Process::CLOCK {
            return self.grant_tick(alternative);
        }
        let fault = if state.is_settled() { Some(state.faults().nth(alternative as usize)?) } else { None };
        state.tasks.begin_step(process, ledger);
        ledger.progress.steps += 1;
        if let Some(fault) = fault {
            return Some(self.grant_fault(fault));
        }
        if process == Process::FAULTS {
            match state.environment.nodes.decisions.pop_front()? {
                Decision::Lose(store) => state.stores[store].lose(alternative, ledger),
                Decision::Skew(root) => {
                    state.environment.nodes.set_clock(root, alternative, &state.environment.plan, ledger);
                }
            }
            return Some(Next::Stay(process));
        }
        let ((_, slot, outcomes), task) = (state.tasks.choosing.remove(0), &mut state.tasks[process]);
        task.is_interrupted = false;
        let mover = ledger.assumptions.has_movers().then(|| task.mover_at(task.pending[slot.index()].site));
        ledger.phase = Phase { is_committed: outcomes.is_committed, mover, ..Phase::default() };
        let seen = Fingerprint::default().with(u64::from(alternative));
        ledger.recorder.views.value(seen);
        Some(self.conclude(slot, Answer::Value(alternative.into()), Some(seen)))
    }

    fn grant_tick(&mut self, alternative: u32) -> Option<Next> {
        let Self { state, ledger, .. } = self;
        let tick = state.tick(alternative)?;
        if state.environment.plan.time.is_real()
            && !matches!(tick, Tick::Arrive(..))
            && (alternative > 0 || state.enabled() > 0)
        {
            ledger.progress.first_slow.get_or_insert(ledger.progress.choices + 1);
        }
        if let Tick::Fire(timer) = tick {
            state.tasks.begin_step(timer.task, ledger);
            return Some(self.grant_op(timer.slot, 0));
        }
        state.tasks.begin_step(Process::CLOCK, ledger);
        ledger.progress.steps += 1;
        if let Tick::Arrive(index, ahead_of) = tick {
            let (to, late) = state.environment.transit.late.remove(index);
            ledger.happened.push(EnvironmentEvent::Arrived(to, late.message, ahead_of));
            self.wake()
                .on_mailbox(to, |mailbox, around, cx| mailbox.arrive_late(late, ahead_of, around.environment, cx));
        } else if let Tick::Pass(time) = tick {
            state.time(ledger).pass(time);
        }
        Some(Next::Stay(Process::CLOCK))
    }

    fn grant_fault(&mut self, fault: Move) -> Next {
        let environment = &mut self.state.environment;
        match fault {
            Move::Crash(root) => {
                environment.spend(environment.nodes[root].budget, Kind::Crash);
                return Next::Crash(root, None);
            }
            Move::Restart(root) => {
                environment.spend(environment.nodes[root].budget, Kind::Restart);
                return Next::Restart(root, None);
            }
            Move::Nothing => environment.budgets.is_over = true,
            Move::Heal => environment.nodes.cut(0, &mut self.ledger),
            Move::Cut(cut) => {
                environment.spend(BudgetId::TEST, Kind::Partition);
                environment.nodes.cut(cut, &mut self.ledger);
                self.links().break_connections();
            }
            Move::HealLink(link) => environment.nodes.heal_link(link, &mut self.ledger),
            Move::CutLink(link) => {
                environment.spend(BudgetId::TEST, Kind::PartialPartition);
                environment.nodes.cut_link(link, &mut self.ledger);
                self.links().break_connections();
            }
        }
        Next::Stay(Process::FAULTS)
    }

    /// Grants what the actor waits for. An eager future is only woken: its op is performed if it is polled.
    #[inline(always)]
    fn grant_op(&mut self, slot: Slot, alternative: u32) -> Next {
        let (task, state) = (self.actor(), self.task(self.actor()));
        let Pending { op, manner, .. } = &state.pending[slot.index()];
        if let Op::Turn(Turn::Resume(class)) = *op {
            self.state.points(&mut self.ledger).resume(task, slot, class);
        } else if *manner == Manner::Eager {
            let op = *op;
            self.pass_over_others(slot);
            self.state.tasks[task].pending[slot.index()].manner = Manner::Woken;
            self.probe(&op, Probe::Polled);
            self.state.tasks.observe_which(task, slot, &mut self.ledger);
            self.ledger.observe(task, 0, WOKEN, None);
        } else {
            if state.is_aborted() {
                self.lazy().doubt(task);
            }
            return self.perform(slot, alternative);
        }
        self.ledger.progress.steps += 1;
        Next::Poll(task, slot)
    }

    /// The actor goes on by the op in this slot and by none of its others, nor will once they can be granted.
    #[inline(always)]
    fn pass_over_others(&mut self, granted: Slot) {
        if self.ledger.recorder.accesses.is_wanted && self.task(self.actor()).in_use > 1 {
            self.probe_others(self.actor(), granted);
        }
    }

    #[inline(never)]
    fn probe_others(&mut self, task: Process, granted: Slot) {
        for slot in self.task(task).slots().filter(|slot| *slot != granted) {
            let pending = self.task(task).pending[slot.index()];
            if pending.is_waiting() && (self.state.ready(task, &pending) == 0 || self.reduction().grows(&pending.op)) {
                self.probe(&pending.op, Probe::PassedOver);
            }
        }
    }

    /// Performs an op of the actor that has waited.
    #[inline(always)]
    pub(super) fn perform(&mut self, slot: Slot, alternative: u32) -> Next {
        self.ledger.progress.steps += 1;
        self.pass_over_others(slot);
        self.ledger.end_wait(self.task(self.actor()).pending[slot.index()].waiter(self.actor(), slot), true);
        match self.task(self.actor()).pending[slot.index()].op {
            Op::Mailbox(from, MailboxOp::Receive) => self.perform_receive(slot, from, alternative),
            _ => self.perform_other(slot, alternative),
        }
    }

    #[inline(never)]
    fn perform_receive(&mut self, slot: Slot, from: Object, alternative: u32) -> Next {
        let task = self.actor();
        let (answer, taken) = self.wake().on_mailbox(from, |mailbox, around, cx| {
            let Some(fault) = mailbox.fault_behind(alternative, around.environment) else {
                return mailbox.receive(alternative, cx);
            };
            let taken = mailbox.suffer(fault, around.environment, cx);
            (taken.map_or(Answer::Pending(slot), |queued| Answer::Received(queued.message)), taken)
        });
        if let Answer::Pending(_) = answer {
            return Next::Stay(task);
        }
        let Self { state, ledger, .. } = self;
        let waiter = &mut state.tasks[task];
        waiter.grant(slot, answer);
        waiter.pending[slot.index()].taken = taken;
        if waiter.waits_for_several() {
            state.tasks.observe_which(task, slot, ledger);
        }
        ledger.observe(
            task,
            ledger.names.object_short(from),
            MailboxOp::Receive.order().1 << 8 | kind_of(answer),
            taken.map(|queued| queued.id),
        );
        Next::Poll(task, slot)
    }

    #[inline(never)]
    fn perform_other(&mut self, slot: Slot, alternative: u32) -> Next {
        let Self { state, ledger, .. } = self;
        let task = ledger.actor();
        let op = state.tasks[task].pending[slot.index()].op;
        // First, so that its value is named by it: two that send at once send different values.
        if op.has_value() && ledger.keeps_histories() && state.tasks[task].waits_for_several() {
            state.tasks.observe_which(task, slot, ledger);
        }
        let (answer, seen) = match op {
            Op::Mailbox(object, op) => {
                let answer =
                    self.wake().on_mailbox(object, |mailbox, around, cx| mailbox.grant(&op, alternative, around, cx));
                if self.task(task).pending[slot.index()].manner != Manner::Lazy {
                    self.leave_backlog(task, &{ self.task(task).pending[slot.index()] });
                }
                (answer, None)
            }
            Op::Shared(handle, op) => {
                let waiter = state.tasks[task].pending[slot.index()].waiter(task, slot);
                let (answer, seen) = self.on_shared(handle, op, Some(waiter), |rule, cx| (rule.apply(op, cx), cx.seen));
                if let Answer::Pending(_) = answer {
                    if op.waits() == Some(Wait::Queue) {
                        self.state.tasks[task].pending[slot.index()].queueing = Queueing::Queued;
                    }
                    return Next::Stay(task);
                }
                leave(&mut self.state.shared[handle.object].waiters, task);
                (answer, seen)
            }
            Op::Task(child, _) => {
                let status = state.tasks[child].life.join(&mut ledger.at(Place::process(child)));
                (Answer::Done, Some(Tasks::result(child, status, ledger)))
            }
            Op::Store(store, op) => state.stores[store].grant(op, ledger),
            Op::Node(root, op) => return self.perform_on_node(slot, root, op),
            Op::Turn(Turn::Cancel) => return self.cancel(slot),
            Op::Turn(Turn::Start | Turn::Woken) => {
                // No future stands for these.
                let next = self.conclude(slot, Answer::Done, None);
                self.state.tasks[task].collect(slot);
                return next;
            }
            op => {
                if let Some(deadline) = op.deadline() {
                    if !state.environment.plan.lets_time_pass() {
                        self.lazy().doubt_all();
                    }
                    self.state.time(&mut self.ledger).fire(slot, deadline);
                }
                (Answer::Done, None)
            }
        };
        self.conclude(slot, answer, seen)
    }

    /// The actor was aborted. tokio runs its destructors one by one, and ends it after them.
    fn cancel(&mut self, slot: Slot) -> Next {
        let task = self.actor();
        let key = Class::Cancel.at(self.task(task).origin);
        if self.ledger.splits(key) {
            self.conclude(slot, Answer::Done, None);
            self.state.tasks[task].collect(slot);
            return Next::Cancel(task, slot);
        }
        self.ledger.phase.joined = Some(key);
        self.end(task, Status::Cancelled);
        Next::Drop(task)
    }

    fn perform_on_node(&mut self, slot: Slot, root: Process, op: NodeOp) -> Next {
        let (task, nodes) = (self.ledger.actor(), &mut self.state.environment.nodes);
        let is_up = *nodes[root].is_up.commit(&mut self.ledger.at(Place::NODES));
        if op == NodeOp::Down {
            leave(&mut nodes[root].watchers, task);
        }
        if let NodeOp::Link(op) = op {
            self.links().script(root, op);
        }
        let peer = op.peer().map(|peer| self.ledger.names.process_print(peer));
        let poll = self.conclude(slot, Answer::Done, peer);
        match op {
            NodeOp::Crash if is_up => Next::Crash(root, Some((task, slot))),
            NodeOp::Restart if !is_up => Next::Restart(root, Some((task, slot))),
            _ => poll,
        }
    }

    /// Marks an op of the actor granted, and folds the op, what it is about and what was seen into its history.
    #[inline(always)]
    fn conclude(&mut self, slot: Slot, answer: Answer, seen: Option<Fingerprint>) -> Next {
        let Self { state, ledger, .. } = self;
        let task = ledger.actor();
        state.tasks[task].grant(slot, answer);
        let (waiter, names) = (state.tasks.unnoted(task), &ledger.names);
        let op = &waiter.pending[slot.index()].op;
        let about = match *op {
            _ if !ledger.keeps_histories() => 0,
            Op::Mailbox(object, _) => names.object_short(object),
            Op::Shared(handle, op) => names.object_print(handle.object).with(state.mark(handle, op)).short(),
            Op::Task(other, _) | Op::Node(other, _) => names.process_short(other),
            Op::Store(store, _) => state.stores[store].name.short(),
            _ => 0,
        };
        if waiter.waits_for_several() && !op.has_value() {
            state.tasks.observe_which(task, slot, ledger);
        }
        if !(ledger.recorder.masks(Mask::Empty) && *op == Op::Turn(Turn::Yield)) {
            ledger.observe(task, about, op.tag() << 8 | kind_of(answer), seen);
        }
        Next::Poll(task, slot)
    }

    /// The actor's only op, if the granularity lets the step go on with it.
    #[inline(always)]
    pub(crate) fn further(&self) -> Option<Further> {
        let is_possible = self.state.environment.plan.granularity != Granularity::Op && !self.actor().is_environment();
        let state = is_possible.then(|| self.task(self.actor()))?;
        let slot = state.sole()?;
        match (self.state.environment.plan.granularity, &state.pending[slot.index()].op) {
            (Granularity::Macro, _) | (_, Op::Mailbox(_, MailboxOp::Receive)) => self.further_by(slot),
            _ => None,
        }
    }

    fn further_by(&self, slot: Slot) -> Option<Further> {
        let (task, environment) = (self.actor(), &self.state.environment);
        let state = self.task(task);
        if environment.exposes(|| state.node) || !state.is_live() || state.handles > 0 || state.is_interrupted {
            return None;
        }
        let pending = Some(&state.pending[slot.index()]).filter(|pending| pending.manner == Manner::Lazy)?;
        let is_certain = || self.state.ready(task, pending) == 1;
        match (environment.plan.granularity, &pending.op) {
            (Granularity::Send, Op::Mailbox(from, MailboxOp::Receive)) => {
                let (mailbox, buffer) =
                    (&self.state.mailboxes[*from], self.state.mailboxes.unnoted(*from).queue.peek());
                let is_fifo = buffer.delivery == Delivery::Fifo && !buffer.is_bounded() && !self.state.tasks.are_many();
                let goes_on = is_fifo && !buffer.messages.is_empty() && pending.is_waiting() && !state.is_aborted();
                // Where the network may do something, it is a choice.
                let is_still = || !(mailbox.is_networked && environment.allows(Kind::Reorder)) && is_certain();
                (goes_on && (mailbox.is_beyond_network(environment) || is_still()))
                    .then_some(Further(slot, Some(*from)))
            }
            (Granularity::Macro, Op::Mailbox(to, MailboxOp::Send(_)))
                if !self.state.mailboxes[*to].commutes_with_others(environment) =>
            {
                None
            }
            (Granularity::Macro, Op::Mailbox(_, MailboxOp::Send(_)) | Op::Turn(Turn::Yield | Turn::Ready)) => {
                is_certain().then_some(Further(slot, None))
            }
            _ => None,
        }
    }

    /// Grants that op without a scheduling point, unless it was seen that it has to be a step of its own.
    #[inline]
    pub(crate) fn go_on(&mut self, Further(slot, from): Further) -> Option<Next> {
        let Self { state, ledger, .. } = self;
        if ledger.assumptions.splits.may_split(Class::Ready)
            && ledger.splits(Class::Ready.at(state.tasks[ledger.actor()].origin))
        {
            return None;
        }
        let local = ledger.local(ledger.actor());
        let history = from.map_or(local, |from| {
            Mailbox::after_receive(
                local,
                ledger.names.object_short(from),
                state.mailboxes[from].queue.peek().messages[0].id,
            )
        });
        let point = Point::Op(ledger.progress.name_of_point(history));
        if ledger.assumptions.is_boundary(point) {
            return None;
        }
        ledger.continue_phase();
        ledger.recorder.accesses.begin_op(ledger.actor());
        // Only what follows the op must be invisible to other tasks, not the op itself.
        ledger.inside = None;
        let next = self.perform(slot, 0);
        self.ledger.inside = Some(point);
        Some(next)
    }

    /// Ends the step for a task that was polled: tells the explorer whether it can go on.
    #[inline]
    pub(crate) fn settle(&mut self, task: Process) {
        if task.is_environment() {
            return;
        }
        if self.state.environment.plan.is_carried() {
            Carrier { state: &mut self.state, ledger: &mut self.ledger }.return_received(task);
        }
        // A send for which there is room may lose it to others while its task goes on by another op: that it was there is not modelled.
        let is_bounded = |pending: &Pending| {
            pending.op.needs_room().is_some_and(|to| self.state.mailboxes[to].queue.peek().is_bounded())
        };
        if self.ledger.recorder.accesses.is_wanted
            && self.task(task).in_use > 1
            && self.task(task).waiting().any(is_bounded)
        {
            self.ledger
                .recorder
                .accesses
                .refuse("a send to a bounded channel while the task also waits for other operations (select!, join!)");
        }
        self.wake().task(task);
    }

    /// The new task is polled to its first op right after the actor, unless its start is a step of its own: then it waits for that.
    pub(super) fn spawn(&mut self, site: Site) -> Process {
        let Self { state, ledger, .. } = self;
        let (child, origin) = (state.tasks.spawn(site, ledger), state.tasks[ledger.actor()].origin);
        let is_split = ledger.splits(Class::Start.at(origin)) || ledger.splits(Class::Begin.at(Origin::of(site)));
        if is_split || ledger.assumptions.is_boundary(Point::Start(ledger.progress.name_of_point(ledger.local(child))))
        {
            if !is_split {
                ledger.assumptions.splits.record_start();
            }
            self.give_turn(child, Turn::Start, site);
        }
        child
    }

    /// A task waits for a turn that it has not asked for.
    pub(crate) fn give_turn(&mut self, task: Process, turn: Turn, site: Site) {
        self.state.tasks[task].insert(Op::Turn(turn), site);
        self.wake().task(task);
    }

    /// A task that was just spawned is about to be polled within its spawner's step.
    pub(crate) fn begin_first_poll(&mut self, child: Process) {
        let ledger = &mut self.ledger;
        (ledger.progress.actor, ledger.is_first_poll) = (child, child != Process::BODY);
        ledger.continue_phase();
        ledger.inside = ledger.is_first_poll.then(|| Point::Start(ledger.progress.name_of_point(ledger.local(child))));
    }

    /// The tasks that can run now can so because of the spawner's step.
    pub(crate) fn end_first_poll(&mut self, child: Process, spawner: Process) {
        (self.ledger.is_first_poll, self.ledger.inside, self.ledger.progress.actor) = (false, None, spawner);
        if self.task(child).is_live() {
            let carried = self.state.carried.take();
            self.settle(child);
            self.state.carried = carried;
        }
    }

    /// A task has returned, or the poll in which it was cancelled.
    pub(crate) fn finish(&mut self, task: Process) {
        if self.ledger.is_first_poll && self.task(task).handles > 0 {
            // An abort could have come first.
            self.state.tasks[task].aborted.notice(&mut self.ledger.at(Place::process(task)));
        }
        let state = self.task(task);
        let is_cancelled = state.is_aborted() && state.waiting().all(|pending| pending.op != Op::Turn(Turn::Cancel));
        self.end(task, if is_cancelled { Status::Cancelled } else { Status::Finished });
    }

    fn end(&mut self, task: Process, status: Status) {
        let mut pending = mem::take(&mut self.state.tasks[task].pending);
        for (op, slot) in pending.iter_mut().zip((0..).map(Slot)) {
            if op.is_in_use() && status == Status::Finished {
                self.lazy().need_place(op);
            }
            if op.is_in_use() && !self.holds_place(task, op) {
                self.withdraw(task, slot, op);
                op.stage = Stage::Free;
            }
            op.behind = 0;
        }
        let in_use = pending.iter().filter(|op| op.is_in_use()).count() as u32;
        if in_use == 0 {
            pending.clear();
        }
        let state = &mut self.state.tasks[task];
        (state.pending, state.in_use, state.unseen, state.fast_path) = (pending, in_use, 0, None);
        (state.is_interrupted, state.flags) = (false, Flags::default());
        if status == Status::Finished {
            // An abort that came too late leaves no trace.
            state.aborted = Aborted::default();
        }
        state.life.end(status, &mut self.ledger.at(Place::process(task)));
        if let Some(to) = state.reports_to
            && let Answer::Sent(message) =
                self.wake().on_mailbox(to, |mailbox, around, cx| mailbox.deliver(task, Letter::of(None), around, cx))
        {
            self.state.tasks.note_report(message, task);
        }
        self.ledger.histories.mark_dirty(task);
        self.wake().task(task);
        self.ledger.events.push(Event::Finish(task));
        for at in 0..self.task(task).joiners.len() {
            let joiner = self.task(task).joiners[at];
            self.wake().task(joiner);
        }
    }

    /// A task is to be dropped where it waits.
    pub(super) fn abort(&mut self, target: Process, site: Site) -> Answer {
        let state = &self.state.tasks[target];
        let cx = &mut self.ledger.at(Place::process(target));
        if !state.aborted.is_first(cx) || *state.life.notice(cx) != Status::Live {
            return Answer::Done;
        }
        let lingers = self.lazy().lingers(target);
        let Self { state, ledger, .. } = self;
        let task = &mut state.tasks[target];
        task.aborted.set(&mut ledger.at(Place::process(target)));
        task.flags.lingers = lingers;
        task.insert(Op::Turn(Turn::Cancel), site);
        // The aborted task never runs on, whatever its timers do.
        for slot in task.slots() {
            let pending = &state.tasks[target].pending[slot.index()];
            if let Some(deadline) = pending.op.deadline().filter(|_| !pending.is_blocking()) {
                state.time(ledger).remove(target, slot, deadline);
            }
        }
        state.tasks.choosing.retain(|(task, ..)| *task != target);
        ledger.histories.mark_dirty(target);
        self.wake().others(&[target]);
        Answer::Done
    }

    /// Makes a task the actor out of turn; if it is interrupted, it goes on.
    pub(crate) fn drain(&mut self, task: Process) {
        self.state.points(&mut self.ledger).drain(task);
    }

    /// A node crashes: its tasks end here and now. Returns them; each is to be dropped as the actor.
    pub(crate) fn crash(&mut self, root: Process) -> Vec<Process> {
        let (tasks, node) = (&self.state.tasks, &mut self.state.environment.nodes[root]);
        let all = tasks.present().iter().filter(|task| tasks[**task].node == Some(root));
        node.past = node.past.and(all.fold(Fingerprint::default(), |bag, task| bag.plus(self.ledger.local(*task))));
        *node.is_up.amend(&mut self.ledger.at(Place::NODES)) = false;
        let members = tasks.members(root);
        for task in &members {
            self.end(*task, Status::Cancelled);
        }
        self.wake().watchers(root);
        self.state.environment.nodes.decisions.extend(self.state.stores.endangered(root).map(Decision::Lose));
        self.links().unbind(root);
        members
    }

    /// A node that is down starts again: its root is about to be polled for the first time.
    pub(crate) fn restart(&mut self, root: Process, site: Site) {
        let node = &mut self.state.environment.nodes[root];
        *node.is_up.amend(&mut self.ledger.at(Place::NODES)) = true;
        if node.mail == Mail::Lost {
            node.first_message = self.ledger.progress.messages;
        }
        let initial = node.initial;
        self.wake().watchers(root);
        // With nothing left but its name, and what counts what it made: names are given once.
        let (task, history) = (&mut self.state.tasks[root], &mut self.ledger.histories[root]);
        (task.life, task.aborted, history.local, history.has_forgotten) =
            (Life::new(Status::Live), Aborted::default(), initial, false);
        self.ledger.histories.mark_dirty(root);
        self.ledger.events.push(Event::Start(root));
        if self.ledger.assumptions.is_boundary(Point::Start(self.ledger.progress.name_of_point(initial))) {
            self.give_turn(root, Turn::Start, site);
        }
    }
}
