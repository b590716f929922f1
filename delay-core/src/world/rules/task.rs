//! Tasks: how far each has come, the ops that it waits for, and what others do to it. Histories are in `world/cell/ledger.rs`.
//!
//! Invariant: a slot is in use from when an op begins to wait until it was polled or given up.

use crate::{
    explorer::Event,
    ids::{Message, Object, Process, Slot},
    name::Class as Copies,
    world::{
        assume::Assumption,
        cell::{Aborted, Ledger, Life, Status, Waiter},
        op::{Answer, ClockOp, GateOp, MailboxOp, Op, Outcomes, OwnOp, Place, SharedOp, Slots, TaskOp, Turn, Until},
        record::{
            history::History,
            read_set::{Part, Queued, ReadSet},
            undo::{Kept, Table},
        },
    },
};
use delay_formats::{
    hash::{Domain, Fingerprint},
    limits,
    settings::splits::Origin,
    site::Site,
};
use std::{
    mem,
    ops::{Deref, DerefMut},
};

/// The table of tasks, which it dereferences to.
#[derive(Debug)]
pub struct Tasks {
    table: Table<Process, Task>,
    pub(in crate::world) totals: Totals,
    /// Explicit choices to be resolved before anything else happens, in order.
    pub(in crate::world) choosing: Kept<Vec<(Process, Slot, Outcomes)>>,
    /// The ends of tasks that were reported to mailboxes, by ascending message.
    reports: Vec<(Message, Process)>,
}

#[derive(Clone, Copy, Debug, Default)]
pub(in crate::world) struct Totals {
    /// Tasks with an alternative.
    pub(in crate::world) enabled: u32,
    pub(in crate::world) alternatives: u32,
    /// Some op of this execution is, or was, behind another.
    pub(in crate::world) has_order: bool,
}

/// The state of one task.
#[derive(Debug, Default)]
pub struct Task {
    pub(in crate::world) life: Life,
    pub(in crate::world) aborted: Aborted,
    pub(in crate::world) flags: Flags,
    /// True if the task is paused in the middle of a poll.
    pub(in crate::world) is_interrupted: bool,
    pub(in crate::world) pending: Vec<Pending>,
    /// How many of the slots are in use, and how many of these were granted and not polled.
    pub(in crate::world) in_use: u32,
    pub(in crate::world) unseen: u32,
    /// The slots whose timers are set.
    pub(in crate::world) timers: Slots,
    /// The mailbox that it waits to receive from, if that is all it waits for, by its first slot, and the fast path leads there. Forgotten
    /// with the next thing that is done to any of its slots.
    pub(in crate::world) fast_path: Option<Object>,
    /// As last told to the explorer: current between steps, and for every task but the actor within one too.
    pub(in crate::world) alternatives: u32,
    /// Where it was spawned.
    pub(in crate::world) origin: Origin,
    /// The mailbox that is told of its end.
    pub(in crate::world) reports_to: Option<Object>,
    pub(in crate::world) node: Option<Process>,
    /// Handles through which it can be aborted.
    pub(in crate::world) handles: u32,
    /// Tasks that wait for its end, once per join.
    pub(in crate::world) joiners: Vec<Process>,
    /// Cached part of the state's fingerprint.
    pub(in crate::world) print: Fingerprint,
}

/// What is seldom true of a task.
#[derive(Clone, Copy, Debug, Default, Hash)]
#[expect(clippy::struct_excessive_bools, reason = "facts that have nothing to do with each other")]
pub(in crate::world) struct Flags {
    /// True if the task was aborted, but may go on with lazy ops that are ready.
    pub(in crate::world) lingers: bool,
    /// True if the task has a thread of its own.
    pub(in crate::world) is_thread: bool,
    /// True if the task waits for its futures in the middle of a poll.
    pub(in crate::world) is_parked: bool,
    /// Another task blocks the one thread of their runtime.
    pub(in crate::world) is_held: bool,
}

/// An op that a task waits for.
#[derive(Clone, Copy, Debug)]
pub struct Pending {
    pub op: Op,
    /// Where the user asked for it.
    pub site: Site,
    pub(in crate::world) stage: Stage,
    /// The message that a granted receive took, until it is polled: a future that is dropped before gives it back.
    pub(in crate::world) taken: Option<Queued>,
    /// The op's number among its task's ops that wait at the same place in the program: the first that was free when it was
    /// asked for.
    pub(in crate::world) number: u32,
    /// The ops of its task that are ahead of it: it is not granted before them.
    pub(in crate::world) behind: Slots,
    pub(in crate::world) manner: Manner,
    pub(in crate::world) queueing: Queueing,
    pub(in crate::world) claim: Claim,
}

/// What fairness owes an op.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::world) enum Claim {
    Usual,
    /// A timer that runs on when its future is dropped.
    Kept,
    /// Nothing: it is a later branch of a biased `select!`.
    Outranked,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::world) enum Stage {
    Free,
    Waiting,
    Granted(Answer),
    /// The op was granted while its task did not poll it, and gave back what it took. The op waits again once it is polled.
    Dormant,
    /// The same of a send that keeps its room. It takes effect once it is polled.
    Held,
}

/// How a future comes by its op.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::world) enum Manner {
    /// The op is granted, then the future is polled. A task that waits for nothing else cannot tell, and needs no stack.
    Lazy,
    /// As in tokio: the future is woken when the op is ready, and its poll performs it.
    Eager,
    /// An eager one that was woken and not polled since.
    Woken,
    /// An eager one that is all its task waits for: its op is granted with the wake.
    Lone,
    /// There is no future: its task waits in the middle of a poll.
    Blocking,
}

/// Where an op stands in the queue of a shared object that hands over.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub(in crate::world) enum Queueing {
    No,
    Queued,
    Served,
}

impl Pending {
    /// What tells it from the other ops of its task: its place, and its number among those of that place.
    #[inline]
    pub(in crate::world) fn mark(&self) -> u64 {
        u64::from(self.site.line()) << 32 ^ u64::from(self.site.column()) << 16 ^ u64::from(self.number)
    }

    #[inline]
    pub(in crate::world) fn waiter(&self, task: Process, slot: Slot) -> Waiter {
        Waiter { task, slot, mark: self.mark() }
    }

    #[inline]
    pub(in crate::world) fn is_in_use(&self) -> bool {
        !matches!(self.stage, Stage::Free)
    }

    #[inline]
    pub(in crate::world) fn is_waiting(&self) -> bool {
        matches!(self.stage, Stage::Waiting)
    }

    pub(crate) fn is_blocking(&self) -> bool {
        self.manner == Manner::Blocking && self.is_in_use()
    }

    /// How far it has come, as far as its task can tell.
    #[inline]
    pub(in crate::world) fn progress(&self) -> u64 {
        match self.stage {
            Stage::Free => 0,
            Stage::Waiting => 1 | (self.manner as u64) << 3,
            // The sender drops what is lost.
            Stage::Granted(Answer::Lost(_)) => 5,
            Stage::Granted(_) => 2,
            Stage::Dormant => 3,
            Stage::Held => 4,
        }
    }

    /// All that steps can tell. Where an op is behind another, no step is known.
    pub(in crate::world) fn identity(&self) -> Fingerprint {
        let Self { op, site, stage: _, taken, number, behind: _, manner: _, queueing, claim: _ } = self;
        if !self.is_in_use() {
            return Fingerprint::of(Domain::Part);
        }
        // How far off a timer is, stands with the clock. What was granted is in the history, which each step of the task is known by.
        let op = if op.deadline().is_some() { &Op::Clock(ClockOp::Sleep(0)) } else { op };
        let identity = Fingerprint::of_value(Domain::Part, &(op, site, number, self.progress(), queueing));
        taken.as_ref().map_or(identity, |queued| identity.and(queued.identity()))
    }
}

impl Clone for Task {
    fn clone(&self) -> Self {
        self.with(self.pending.clone(), self.joiners.clone())
    }

    fn clone_from(&mut self, other: &Self) {
        self.pending.clone_from(&other.pending);
        self.joiners.clone_from(&other.joiners);
        *self = other.with(mem::take(&mut self.pending), mem::take(&mut self.joiners));
    }
}

impl Task {
    #[inline]
    fn with(&self, pending: Vec<Pending>, joiners: Vec<Process>) -> Self {
        Self { life: self.life.clone(), aborted: self.aborted.clone(), pending, joiners, ..*self }
    }

    #[inline]
    pub fn status(&self) -> Status {
        *self.life.peek()
    }

    /// Whether it has been spawned and has not ended.
    #[inline]
    pub fn is_live(&self) -> bool {
        self.status() == Status::Live
    }

    #[inline]
    pub fn is_aborted(&self) -> bool {
        *self.aborted.peek()
    }

    /// Where it was spawned.
    #[inline]
    pub fn origin(&self) -> Origin {
        self.origin
    }

    /// Whether it stands in the middle of a poll.
    pub fn is_interrupted(&self) -> bool {
        self.is_interrupted
    }

    /// The ops that it waits for and was not granted.
    pub fn waiting(&self) -> impl Iterator<Item = &Pending> {
        self.pending.iter().filter(|pending| pending.is_waiting())
    }

    /// Whether a yield of it was granted, and not polled yet.
    pub fn ends_yield(&self) -> bool {
        self.pending.iter().any(|it| it.op == Op::Turn(Turn::Yield) && matches!(it.stage, Stage::Granted(_)))
    }

    pub fn is_thread(&self) -> bool {
        self.flags.is_thread
    }

    /// Whether it has an op, even one that only a poll can make it wait for.
    pub(crate) fn has_ops(&self) -> bool {
        self.in_use > 0
    }

    pub(crate) fn is_blocked(&self) -> bool {
        self.flags.is_parked || self.waiting().any(Pending::is_blocking)
    }

    /// The op in a slot.
    pub(crate) fn op_in(&self, slot: Slot) -> Option<Op> {
        self.pending.get(slot.index()).map(|pending| pending.op)
    }

    /// Where it waits, as one number.
    pub fn marks(&self) -> u64 {
        self.waiting().fold(0, |sum, pending| sum.wrapping_add(Fingerprint::default().with(pending.mark()).short()))
    }

    /// Whether it blocks its thread until a lock is free.
    pub(crate) fn waits_for_lock(&self) -> bool {
        self.waiting().any(|pending| match pending.op {
            // With all bits it is the end of a scope.
            Op::Shared(_, SharedOp::Gate(GateOp::Until(Until::Clear(bits)))) => bits != u32::MAX,
            _ => false,
        })
    }

    /// Whether the op in a slot has yet to be performed.
    pub(crate) fn awaits(&self, slot: Slot) -> bool {
        matches!(self.pending[slot.index()].stage, Stage::Waiting | Stage::Dormant)
    }

    /// Whether others can tell that the op in a slot is given up: it may stand in a queue.
    pub(crate) fn may_be_queued(&self, slot: Slot) -> bool {
        self.pending.get(slot.index()).is_some_and(|pending| match pending.op {
            Op::Shared(_, op) => op.waits() == Some(super::shared::Wait::Queue),
            op => op.needs_room().is_some() && pending.manner != Manner::Lazy,
        })
    }

    pub(in crate::world) fn slots(&self) -> impl DoubleEndedIterator<Item = Slot> + use<> {
        (0..self.pending.len() as u32).map(Slot)
    }

    /// Whether each of its ops can be granted as soon as that op is ready.
    #[inline(always)]
    pub(in crate::world) fn is_unhindered(&self) -> bool {
        !(self.flags.is_held | self.flags.is_parked | self.is_interrupted | self.is_aborted())
    }

    /// Whether it has several ops, its cancellation aside.
    #[inline]
    pub(in crate::world) fn waits_for_several(&self) -> bool {
        self.in_use > 1 + u32::from(self.is_aborted())
    }

    /// The only op in use, if there is just one.
    #[inline]
    pub(in crate::world) fn sole(&self) -> Option<Slot> {
        if self.in_use == 1 {
            self.pending.iter().position(Pending::is_in_use).map(|index| Slot(index as u32))
        } else {
            None
        }
    }

    /// Whether what is said of its fast path is so.
    pub(in crate::world) fn waits_in_fast_path(&self, from: Object) -> bool {
        let is_it = |op| matches!(op, Op::Mailbox(object, MailboxOp::Receive | MailboxOp::Send(_)) if object == from);
        let waits = self.pending.first().is_some_and(|only| is_it(only.op) && only.is_waiting());
        waits && self.in_use == 1 && self.unseen == 0 && self.is_live() && !self.is_aborted()
    }

    /// The task begins to wait for an op.
    #[inline(always)]
    pub(in crate::world) fn insert(&mut self, op: Op, site: Site) -> Slot {
        self.in_use += 1;
        self.fast_path = None;
        let (free, number) = if self.in_use == 1 { (0, 0) } else { self.free_slot(site) };
        let (stage, manner, queueing) = (Stage::Waiting, Manner::Lazy, Queueing::No);
        if let Some(place) = self.pending.get_mut(free) {
            (place.op, place.site, place.stage, place.taken) = (op, site, stage, None);
            (place.number, place.manner, place.queueing, place.claim) = (number, manner, queueing, Claim::Usual);
        } else {
            self.pending.push(Pending {
                op,
                site,
                stage,
                taken: None,
                number,
                behind: 0,
                manner,
                queueing,
                claim: Claim::Usual,
            });
        }
        Slot(free as u32)
    }

    /// The first free slot, and the first number that no op has that waits in this place.
    #[inline(never)]
    fn free_slot(&self, site: Site) -> (usize, u32) {
        let (mut free, mut shares_line) = (self.pending.len(), false);
        for (index, pending) in self.pending.iter().enumerate().rev() {
            if pending.is_in_use() {
                shares_line |= pending.site.line() == site.line();
            } else {
                free = index;
            }
        }
        (free, if shares_line { self.free_number(site) } else { 0 })
    }

    #[inline(never)]
    fn free_number(&self, site: Site) -> u32 {
        let is_there = |pending: &&Pending| pending.is_in_use() && pending.site == site;
        let mut from = 0;
        loop {
            let (mut taken, mut count, mut end) = (0u128, 0, 0);
            for pending in self.pending.iter().filter(is_there) {
                taken |= 1u128.checked_shl(pending.number.wrapping_sub(from)).unwrap_or(0);
                (count, end) = (count + 1, end.max(pending.number + 1));
            }
            if count == end || taken != u128::MAX {
                return if count == end { end } else { from + taken.trailing_ones() };
            }
            from += u128::BITS;
        }
    }

    #[inline(always)]
    pub(in crate::world) fn grant(&mut self, slot: Slot, answer: Answer) {
        (self.fast_path, self.unseen) = (None, self.unseen + 1);
        self.pending[slot.index()].stage = Stage::Granted(answer);
    }

    /// What the op in a slot was granted, if it was; then the slot is free again.
    #[inline(always)]
    pub(in crate::world) fn collect(&mut self, slot: Slot) -> Option<Answer> {
        let pending = &mut self.pending[slot.index()];
        let Stage::Granted(answer) = pending.stage else { return None };
        (pending.stage, pending.taken) = (Stage::Free, None);
        (self.in_use, self.unseen) = (self.in_use - 1, self.unseen - 1);
        Some(answer)
    }

    /// What the future depends on. The ops that it waits for are a function of its history; when its timers run out is not, and stands in
    /// the clock's part of the fingerprint.
    pub(in crate::world) fn fingerprint(&self, name: Fingerprint) -> Fingerprint {
        // The rest follows from histories: its own, its spawner's, and those of the tasks that have handles or join it.
        let Self { life, aborted, pending, in_use, .. } = self;
        let print =
            Fingerprint::of(Domain::Process).and(name).with(*life.peek() as u64 | u64::from(*aborted.peek()) << 8);
        let behind = pending.iter().enumerate().filter(|(_, pending)| *in_use > 1 && pending.behind != 0);
        behind.fold(print, |print, (slot, pending)| print.with(slot as u64).with(pending.behind))
    }

    /// All that steps can tell, but for its alternatives.
    pub(in crate::world) fn identity(&self, task: Process) -> Fingerprint {
        let Self {
            life,
            aborted,
            flags,
            is_interrupted,
            pending,
            in_use,
            unseen,
            timers: _,
            fast_path: _,
            alternatives: _,
            origin,
            reports_to,
            node,
            handles,
            joiners,
            print: _,
        } = self;
        let flags = (*life.peek() as u8, aborted.peek(), flags, is_interrupted, origin, reports_to, node);
        let identity = Fingerprint::of_value(Domain::Part, &(task, flags, in_use, unseen, handles, joiners));
        pending.iter().map(Pending::identity).fold(identity, Fingerprint::and)
    }
}

impl Deref for Tasks {
    type Target = Table<Process, Task>;

    #[inline(always)]
    fn deref(&self) -> &Self::Target {
        &self.table
    }
}

impl DerefMut for Tasks {
    #[inline(always)]
    fn deref_mut(&mut self) -> &mut Self::Target {
        &mut self.table
    }
}

impl Tasks {
    pub(in crate::world) fn new(read_set: ReadSet) -> Self {
        Self {
            table: Table::new(Part::process, read_set),
            totals: Totals::default(),
            choosing: Kept::default(),
            reports: Vec::new(),
        }
    }

    pub(in crate::world) fn reset(&mut self) {
        for at in 0..self.present().len() {
            let task = self.present()[at];
            self[task].life = Life::default();
        }
        self.table.clear();
        self.choosing.clear();
        self.totals = Totals::default();
    }

    /// Whether a task exists in this execution and has not ended.
    #[inline]
    pub fn is_live(&self, task: Process) -> bool {
        self.get(task).is_some_and(Task::is_live)
    }

    /// Whether finding something out by executing the program again would cost more than it saves.
    #[inline]
    pub(crate) fn are_many(&self) -> bool {
        self.present().len() > limits::LEARNT_TASKS_MAX
    }

    pub fn node_of(&self, task: Process) -> Option<Process> {
        if task.is_environment() { None } else { self[task].node }
    }

    /// The live tasks of a node.
    pub fn members(&self, root: Process) -> Vec<Process> {
        self.present().iter().copied().filter(|task| self.is_live(*task) && self[*task].node == Some(root)).collect()
    }

    /// The task whose end this message reports.
    pub fn reported_by(&self, message: Message) -> Process {
        self.reports[self.reports.partition_point(|(other, _)| other.0 < message.0)].1
    }

    pub(in crate::world) fn note_report(&mut self, message: Message, task: Process) {
        // Later numbers are of steps that were taken back.
        self.reports.truncate(self.reports.partition_point(|(other, _)| other.0 < message.0));
        self.reports.push((message, task));
    }

    /// A task comes into being, and has seen so much.
    pub(in crate::world) fn begin(&mut self, task: Process, local: Fingerprint, ledger: &mut Ledger) -> &mut Task {
        *ledger.histories.add(task, |_| History::default()) = History::begin(local);
        ledger.histories.mark_dirty(task);
        ledger.events.push(Event::Start(task));
        let state = self.table.add(task, |_| Task::default());
        state.clone_from(&Task::default());
        state
    }

    /// Spawns a task from the actor.
    pub(in crate::world) fn spawn(&mut self, site: Site, ledger: &mut Ledger) -> Process {
        let (parent, history) = (ledger.actor(), ledger.own_history());
        history.spawned += 1;
        let (history, k) = (*history, history.spawned - 1);
        let (child, node) = (ledger.names.child(parent, k), self[parent].node);
        if let Err(why) = ledger.recorder.views.start(&ledger.names, child, &history, k) {
            ledger.refute(Assumption::Symmetric(why));
        }
        let state = self.begin(child, history.of_child(k), ledger);
        (state.node, state.origin) = (node, Origin::of(site));
        state.life.spawn(&mut ledger.at(Place::process(child)));
        ledger.histories[child].inherit(&history);
        child
    }

    /// An op on another task that concerns no third.
    pub(in crate::world) fn apply(&mut self, task: Process, op: TaskOp, ledger: &mut Ledger) -> Answer {
        let cx = &mut ledger.at(Place::process(task));
        match op {
            TaskOp::TryJoin => {
                let status = *self[task].life.read(cx);
                let seen =
                    if status == Status::Live { Fingerprint::default() } else { Self::result(task, status, ledger) };
                ledger.tell(seen);
                let (about, kind) = (ledger.names.process_short(task), Op::Task(task, op).tag() << 8 | 1);
                ledger.observe(ledger.actor(), about, kind, Some(seen));
                return (status != Status::Live).into();
            }
            TaskOp::IsOver => {
                let status = *self[task].life.read(cx);
                ledger.tell(Fingerprint::default().with(status as u64));
                ledger.observe_number(ledger.names.process_print(task), status as u64);
                return status.is_over().into();
            }
            TaskOp::AddHandle => self[task].handles += 1,
            TaskOp::DropHandle => {
                let state = &mut self[task];
                // The task may belong to an execution that is being dropped after its state was reset.
                state.handles = state.handles.saturating_sub(1);
                return state.life.glance(cx).is_over().into();
            }
            TaskOp::AbandonResult => self.unnoted(task).life.forgo(cx),
            TaskOp::MakeThread => self[task].flags.is_thread = true,
            TaskOp::ReportTo(mailbox) => self[task].reports_to = Some(mailbox),
            TaskOp::Call(value) => ledger.events.push(Event::Call { process: task, value }),
            TaskOp::Join | TaskOp::Abort | TaskOp::GiveUp(_) | TaskOp::TakeOver(_) => {
                crate::bug!("the door performs {op:?}")
            }
        }
        Answer::Done
    }

    /// What a task that joins another observes.
    pub(in crate::world) fn result(task: Process, status: Status, ledger: &mut Ledger) -> Fingerprint {
        ledger.follow(|views, names, histories| views.result(names, &histories[task], status as u64));
        ledger.histories[task].result(status as u64)
    }

    /// An op that concerns the actor alone.
    pub(in crate::world) fn apply_own(&self, op: OwnOp, ledger: &mut Ledger) -> Answer {
        let actor = ledger.actor();
        match op {
            OwnOp::Copies(count) => {
                ledger.recorder.views.spawns = count;
                let class = Copies { parent: actor, first: ledger.histories[actor].spawned, count };
                if count > 1 {
                    ledger.refute(Assumption::NoCopies(class));
                }
            }
            OwnOp::Checkpoint(state) => {
                // An op that it waits for is part of its state too.
                let is_own = |pending: &Pending| {
                    pending.is_in_use() && !matches!(pending.op, Op::Turn(Turn::Cancel | Turn::Woken))
                };
                if self[actor].pending.iter().any(is_own) {
                    return Answer::Known(0);
                }
                let history = ledger.own_history();
                (history.local, history.has_forgotten) = (state, true);
                ledger.progress.has_forgotten |= ledger.progress.choices > 0;
                ledger.recorder.views.value(state);
                return Answer::Known(1);
            }
            OwnOp::Draw(seed) => {
                if ledger.assumptions.exchanged().is_some_and(|class| ledger.names.copy_of(class, actor).is_some()) {
                    ledger.refute(Assumption::Symmetric(
                        "one of them draws random numbers, which are a function of its name",
                    ));
                }
                let (name, history) = (ledger.names.process_print(actor), ledger.own_history());
                history.drawn += 1;
                let draw = Fingerprint::of(Domain::Draw).and(name).with(seed).with(u64::from(history.drawn - 1));
                return Answer::Known(draw.short());
            }
            OwnOp::See(seen) => ledger.observe_print(actor, Fingerprint::of(Domain::Observation).and(seen)),
            OwnOp::Spawn => crate::bug!("the door spawns"),
        }
        Answer::Done
    }

    /// Which of several ops was granted decides what is left: two may look alike otherwise.
    #[inline(never)]
    pub(in crate::world) fn observe_which(&self, task: Process, slot: Slot, ledger: &mut Ledger) {
        let pending = &self[task].pending[slot.index()];
        ledger.follow(|views, names, _| views.mark(names, pending.mark(), pending.number, pending.op));
        ledger.observe_print(task, Fingerprint::of(Domain::Observation).with(pending.mark()));
    }

    /// A task has other alternatives than before, which stands in its state already. The explorer hears if it can run now, or no longer.
    #[inline(always)]
    pub(in crate::world) fn note_change(&mut self, task: Process, before: u32, now: u32, ledger: &mut Ledger) {
        self.totals.alternatives = self.totals.alternatives + now - before;
        if before == 0 {
            self.totals.enabled += 1;
            ledger.events.push(Event::Enabled { process: task, by: ledger.actor() });
        } else if now == 0 {
            self.totals.enabled -= 1;
            ledger.events.push(Event::Blocked(task));
        }
    }

    /// A choice is granted to a task, or to the environment. A task that is polled asks anew, but its timers keep their order.
    #[inline(always)]
    pub(in crate::world) fn begin_step(&mut self, actor: Process, ledger: &mut Ledger) {
        (ledger.progress.actor, ledger.progress.choices) = (actor, ledger.progress.choices + 1);
        if self.totals.has_order && !actor.is_environment() {
            self.keep_ahead(actor, self.unnoted(actor).timers, ledger);
        }
    }

    /// Only these ops of a task stay ahead of others.
    pub(in crate::world) fn keep_ahead(&mut self, task: Process, ahead: Slots, ledger: &mut Ledger) {
        for pending in self[task].pending.iter_mut().filter(|pending| pending.behind & !ahead != 0) {
            pending.behind &= ahead;
            ledger.histories.mark_dirty(task);
        }
    }

    /// Orders the ops of a task that are equal otherwise: by place, and by their numbers there.
    pub(in crate::world) fn cmp_slots(&self, task: Process, a: Slot, b: Slot) -> std::cmp::Ordering {
        let pending = &self.unnoted(task).pending;
        let (a, b) = (&pending[a.index()], &pending[b.index()]);
        a.site.cmp(&b.site).then(a.number.cmp(&b.number))
    }
}
