//! Random programs for the access test: tasks that share one object of each kind, and do what their handles allow.

use crate::{
    ids::{Object, Process},
    random::SplitMix64,
    world::{
        Next, World,
        cell::spy::{self, Report, Source},
        op::{BroadcastOp as B, MailboxOp as M, SemaphoreOp as P, SendersOp as S, WatchOp as W, *},
        record::access::Access,
        rules::Plan,
    },
};
use delay_formats::{
    hash::{Domain, Fingerprint},
    settings::{
        Delivery, Fates, Keeps, Premises,
        fault::{BudgetId, Mail},
        splits::Splits,
    },
    site::Site,
};
use std::{cell::RefCell, collections::BTreeSet};

const SITE: Site = Site::caller();
/// Stands for the end of a task.
const FINISH: Op = Op::Turn(Turn::Cancel);

/// What a task sees whose attempt has joined a queue.
pub(super) const QUEUED: [Option<u64>; 1] = [None];

thread_local! {
    /// The reports that were made.
    pub(super) static SOURCES: RefCell<BTreeSet<Source>> = RefCell::default();
}

pub(super) struct Program {
    pub(super) world: World,
    pub(super) tasks: Vec<Process>,
    /// The ops that need no handle.
    free: Vec<Op>,
    /// The handles of each task, by the ops that drop them.
    pub(super) has: Vec<Vec<Op>>,
}

/// What an op has done. Cells go by their numbers.
pub(super) struct Ran {
    /// The op, also where it went on from a slot.
    pub(super) op: Op,
    pub(super) seen: Vec<Option<u64>>,
    pub(super) reports: Vec<(usize, Report)>,
    pub(super) changed: Vec<usize>,
    pub(super) written: Vec<Fingerprint>,
    pub(super) has_changed_outside: bool,
    /// None if partial-order reduction refuses it.
    pub(super) accesses: Option<Vec<Access>>,
}

/// Each kind of `rules/shared/`: how it is made, its ops that need no handle, and the op that adds a sender. The ops of its handles stand
/// in the functions below.
fn kinds() -> Vec<(Blueprint, Vec<SharedOp>, Option<SharedOp>)> {
    use SemaphoreOp::*;
    let permits =
        [Acquire(1), Acquire(2), TryAcquire(1), Add(1), ForgetFree(1), Close, Free, IsClosed].map(SharedOp::Semaphore);
    let notify = [NotifyOp::Listen, NotifyOp::One(End::First), NotifyOp::One(End::Last), NotifyOp::All];
    let [read, attempt, write] = [Usage::Read, Usage::Try, Usage::Write].map(GateOp::Visit);
    let [revive, add] = [SendersOp::Revive, SendersOp::Add].map(|op| SharedOp::Broadcast(B::Senders(op)));
    vec![
        (Blueprint::Semaphore(2), permits.into(), None),
        (Blueprint::Lock(2, Change::Opaque), permits[..3].into(), None),
        (Blueprint::Notify, notify.map(SharedOp::Notify).into(), None),
        (Blueprint::Watch(Change::None), Vec::new(), Some(SharedOp::Watch(W::Senders(S::Add)))),
        (Blueprint::Broadcast(2), vec![revive], Some(add)),
        (Blueprint::Gate, [read, attempt, write, GateOp::Until(Until::Set(1))].map(SharedOp::Gate).into(), None),
    ]
}

/// What a task can do with a handle, beside dropping it.
fn uses(handle: Op) -> Vec<Op> {
    match handle {
        Op::Mailbox(of, op) => mailbox_uses(of, op).into_iter().map(|op| Op::Mailbox(of, op)).collect(),
        Op::Shared(of, op) => shared_uses(op).into_iter().map(|op| Op::Shared(of, op)).collect(),
        Op::Task(_, TaskOp::GiveUp(slot)) => vec![Op::Poll(slot)],
        _ => Vec::new(),
    }
}

fn mailbox_uses(of: Object, handle: M) -> Vec<M> {
    let send = |by| M::Send(Letter { by, ..Letter::of(None) });
    match handle {
        // The second is an endpoint.
        M::DropSender if of.index() == 1 => vec![send(None), send(Some(Process::of_endpoint(of)))],
        M::DropSender => {
            let looks = [M::Room, M::Senders, M::IsClosed, M::See(0), M::Closed];
            [[send(None), M::Reserve, M::TrySend(None), M::TryReserve, M::AddSender], looks].concat()
        }
        M::DropReceiver(Reception::Open) => {
            vec![M::Receive, M::Receive, M::Bind, M::TryReceive, M::Close, M::Len, M::IsEmpty, M::HasSenders, M::IsOver]
        }
        M::Release => vec![M::SendReserved(None)],
        _ => Vec::new(),
    }
}

fn shared_uses(handle: SharedOp) -> Vec<SharedOp> {
    match handle {
        SharedOp::Semaphore(P::Release(_, 2, _)) => vec![SharedOp::Semaphore(P::Reach)],
        SharedOp::Notify(_) => [NotifyOp::Notified, NotifyOp::Enable].map(SharedOp::Notify).into(),
        SharedOp::Watch(W::DropReceiver) => {
            let looks = [W::Changed, W::IsMarked, W::HasChanged, W::Senders(S::AreGone)];
            looks.into_iter().chain([W::CloneReceiver, W::Mark(true), W::Mark(false)]).map(SharedOp::Watch).collect()
        }
        SharedOp::Watch(_) => {
            let looks = [W::Deserted, W::Receivers, W::HasReceivers, W::Borrow, W::Senders(S::Count)];
            let handles = [W::Subscribe, W::Hold(true), W::Hold(false), W::Senders(S::Add)];
            let changes = [W::Send(Change::Opaque), W::Modify(Change::Opaque)];
            looks.into_iter().chain(handles).chain(changes).map(SharedOp::Watch).collect()
        }
        SharedOp::Broadcast(B::DropReceiver) => [B::Next, B::TryTake, B::Behind].map(SharedOp::Broadcast).into(),
        SharedOp::Broadcast(_) => {
            let changes = [B::Send(None), B::Send(None), B::Subscribe, B::Senders(S::Add)];
            changes.into_iter().chain([B::Deserted, B::Len, B::Receivers, B::See(0)]).map(SharedOp::Broadcast).collect()
        }
        _ => Vec::new(),
    }
}

/// The handle that an op has given its task.
fn gain(task: Process, op: Op, answer: Answer) -> Option<Op> {
    let is_ok = matches!(answer, Answer::Done | Answer::Value(1));
    Some(match (op, answer) {
        (Op::Mailbox(of, M::AddSender), _) => Op::Mailbox(of, M::DropSender),
        (Op::Mailbox(of, M::Reserve | M::TryReserve), _) if is_ok => Op::Mailbox(of, M::Release),
        (Op::Mailbox(of, M::Receive), Answer::Closed) => Op::Mailbox(of, M::DropReceiver(Reception::Over)),
        (Op::Shared(of, op), Answer::Ticket(ticket)) => match op {
            SharedOp::Notify(_) => NotifyOp::Unlisten.on((of.object, ticket)),
            SharedOp::Watch(_) => W::DropReceiver.on((of.object, ticket)),
            _ => B::DropReceiver.on((of.object, ticket)),
        },
        (Op::Shared(of, SharedOp::Semaphore(P::Acquire(n) | P::TryAcquire(n))), _) if is_ok => {
            P::Release(task, n.into(), Change::None).on(of)
        }
        (Op::Shared(of, SharedOp::Watch(W::Senders(S::Add))), _) => W::Senders(S::Drop).on(of),
        (Op::Shared(of, SharedOp::Broadcast(B::Senders(S::Add | S::Revive))), _) if is_ok => B::Senders(S::Drop).on(of),
        _ => return None,
    })
}

/// What `delay-api` goes on with in the same op, and the handle that is used up.
fn sequel(task: Process, op: Op, answer: Answer) -> (Option<Op>, Op) {
    let own = Fingerprint::default().with(task.number().into());
    match op {
        Op::Shared(of, SharedOp::Notify(NotifyOp::Notified)) => {
            (Some(NotifyOp::Heard.on(of)), NotifyOp::Unlisten.on(of))
        }
        Op::Shared(of, SharedOp::Broadcast(B::Next)) => (Some(B::Take.on(of)), op),
        Op::Shared(of, SharedOp::Gate(GateOp::Visit(Usage::Write))) => {
            (Some(GateOp::Set(task.number(), own).on(of)), op)
        }
        Op::Task(of, TaskOp::AbandonResult) => (Some(Op::Task(of, TaskOp::DropHandle)), op),
        Op::Monitor(MonitorOp::Tell(monitor)) => (Some(Op::Monitor(MonitorOp::Set(monitor, own, false))), op),
        Op::Mailbox(of, M::SendReserved(_)) => (None, Op::Mailbox(of, M::Release)),
        Op::Mailbox(of, M::Receive) if answer == Answer::Closed => {
            (None, Op::Mailbox(of, M::DropReceiver(Reception::Open)))
        }
        op => (None, op),
    }
}

impl Program {
    pub(super) const TASKS: usize = 3;

    pub(super) fn at_random(seed: u64) -> Self {
        let mut random = SplitMix64::new(!seed);
        let premises =
            Premises { fates: [Fates::AtReceive, Fates::AtSend][usize::from(random.below(4) == 0)], reads_clock: true };
        let mut world = World::new(Plan { premises, ..Plan::default() }, &Splits::NONE);
        world.ledger.recorder.note_accesses(true);
        world.ledger.assumptions.assume_movers((random.below(2) == 0).then_some(&[]));
        world.reset();
        let tasks: Vec<Process> =
            (0..=Self::TASKS).map(|_| world.apply(Op::Own(OwnOp::Spawn), SITE).process()).collect();
        let mut program = Self { world, tasks, free: Vec::new(), has: vec![Vec::new(); Self::TASKS] };
        program.set_up(&mut random);
        program
    }

    /// Makes the objects of one kind, so that ops meet.
    fn set_up(&mut self, random: &mut SplitMix64) {
        let (world, node) = (&mut self.world, self.tasks[Self::TASKS]);
        let mut apply = |op| world.apply(op, SITE);
        let capacity = [u32::MAX, 1, 2][random.below(3)];
        let channel = apply(Op::NewMailbox(Delivery::Fifo, capacity, false)).object();
        let delivery = [Delivery::Fifo, Delivery::PerSender, Delivery::Unordered][random.below(3)];
        let endpoint = apply(Op::NewMailbox(delivery, u32::MAX, false)).object();
        apply(Op::Mailbox(endpoint, M::JoinNetwork(false)));
        let (mut sender, mut receiver, mut kinds) = (None, None, kinds());
        match random.below(6 + kinds.len()) {
            kind @ 0..=3 => {
                let of = if kind == 0 { endpoint } else { channel };
                [sender, receiver] =
                    [M::AddSender, M::DropReceiver(Reception::Open)].map(|op| Some(Op::Mailbox(of, op)));
            }
            kind @ 6.. => {
                let (blueprint, free, add) = kinds.swap_remove(kind - 6);
                let of = apply(Op::NewShared(blueprint)).object().into();
                self.free = free.into_iter().map(|op| Op::Shared(of, op)).collect();
                sender = add.map(|op| Op::Shared(of, op));
            }
            4 => {
                use TaskOp::*;
                let ops = [Join, TryJoin, IsOver, AbandonResult, Abort, GiveUp(crate::ids::Slot(0))];
                self.free = ops.map(|op| Op::Task(self.tasks[0], op)).into();
                self.free.extend([FINISH, FINISH, Op::Own(OwnOp::Spawn)]);
            }
            _ => {
                let (state, log) = (Fingerprint::of(Domain::Monitor), Keeps::All { torn: false });
                let Answer::Store(store) = apply(Op::OpenStore(state, log)) else { unreachable!() };
                apply(Op::Monitor(MonitorOp::Add(state, false)));
                apply(Op::Node(node, NodeOp::Start(Mail::Lost, BudgetId::TEST)));
                let monitors = [
                    MonitorOp::Add(state, false),
                    MonitorOp::Count,
                    MonitorOp::Tell(0),
                    MonitorOp::Observe(state, state),
                ];
                self.free = monitors.map(Op::Monitor).into();
                self.free.extend([NodeOp::Crash, NodeOp::Down, NodeOp::IsUp].map(|op| Op::Node(node, op)));
                self.free.extend([Op::Store(store, StoreOp::Write(None)), Op::Store(store, StoreOp::Read)]);
                self.free.extend([ClockOp::Now, ClockOp::Sleep(1)].map(Op::Clock));
            }
        }
        // The first task has the first sender, the second a clone, and the last the receiver.
        self.has[0].extend(sender.and_then(|op| gain(Process::BODY, op, Answer::Done)));
        self.has[Self::TASKS - 1].extend(receiver);
        if receiver.is_none() || random.below(2) == 0 {
            sender.and_then(|op| self.run(1, op));
        }
    }

    /// An op that a task can do. One that waits can only go on or give up.
    pub(super) fn draw(&self, task: usize, random: &mut SplitMix64) -> Option<Op> {
        let waits = self.has[task].iter().find(|handle| matches!(handle, Op::Task(..)));
        let handles = waits.map_or(&self.has[task][..], std::slice::from_ref);
        let free = self
            .free
            .iter()
            .copied()
            .filter(|op| waits.is_none() && !matches!(op, Op::Task(of, _) if *of == self.tasks[task]));
        // No channel without bounds has permits. What refutes an assumption changes the fingerprints of all states.
        let mailbox = |of: &Object| &self.world.state.mailboxes[*of];
        let is_offered = |op: &Op| match op {
            Op::Mailbox(of, M::Reserve | M::TryReserve | M::Room) => mailbox(of).capacity() < u32::MAX,
            Op::Mailbox(of, M::TryReceive) => mailbox(of).delivery() == Delivery::Fifo,
            _ => true,
        };
        // First a handle and then its op, so that handles with few ops get their turn.
        let groups = handles.iter().map(|handle| [uses(*handle), vec![*handle]].concat()).chain([free.collect()]);
        let mut groups: Vec<Vec<Op>> = groups.filter(|ops| !ops.is_empty()).collect();
        let mut ops = (!groups.is_empty()).then(|| groups.swap_remove(random.below(groups.len())))?;
        ops.retain(is_offered);
        (!ops.is_empty()).then(|| ops[random.below(ops.len())])
    }

    /// The cells of the state by address and hash, and a hash of the other fields of the shared objects.
    fn cells(&self) -> (Vec<(usize, Fingerprint)>, Fingerprint) {
        let state = &self.world.state;
        let mailboxes = state.mailboxes.present().iter().map(|object| &state.mailboxes[*object]);
        let mailboxes: Vec<_> =
            mailboxes.map(|mailbox| (&mailbox.queue, &mailbox.senders, &mailbox.closed, &mailbox.host)).collect();
        let shared: Vec<_> = state.shared.present().iter().map(|object: &Object| &state.shared[*object].kind).collect();
        let nodes: Vec<_> = state.environment.nodes.all.iter().map(|node| &node.is_up).collect();
        let checks = &state.specifications.now;
        spy::CELLS.set(Some(Vec::new()));
        let outside = Fingerprint::of_value(
            Domain::Part,
            &(mailboxes, shared, nodes, &state.stores.0, &state.clock.now, &checks.count, &checks.shown),
        );
        let tasks: Vec<_> =
            state.tasks.present().iter().map(|task| (&state.tasks[*task].life, &state.tasks[*task].aborted)).collect();
        Fingerprint::of_value(Domain::Part, &(checks.monitors.first().map(|monitor| &monitor.state), tasks));
        (spy::CELLS.take().unwrap_or_default(), outside)
    }

    /// Whether the alternatives of all tasks, and the cached prints, are what they would be if made anew.
    pub(super) fn is_current(&mut self) -> bool {
        let World { state, ledger, .. } = &mut self.world;
        let print = state.fingerprint(ledger);
        state.tasks.present().iter().for_each(|task| ledger.histories.mark_dirty(*task));
        state.mailboxes.present().to_vec().into_iter().for_each(|object| state.mailboxes.mark_dirty(object));
        state.shared.present().to_vec().into_iter().for_each(|object| state.shared.mark_dirty(object));
        state.fingerprint(ledger) == print
            && state
                .tasks
                .present()
                .iter()
                .all(|task| state.tasks[*task].alternatives == state.count(*task, &state.tasks[*task]))
    }

    /// A task does an op in a step of its own. None if it has to wait, or cannot run.
    pub(super) fn run(&mut self, task: usize, op: Op) -> Option<Ran> {
        let actor = self.tasks[task];
        if !self.world.task(actor).is_live() || self.world.task(actor).is_aborted() {
            return None;
        }
        let World { state, ledger, .. } = &mut self.world;
        ledger.begin_grant();
        ledger.recorder.accesses.refused = None;
        state.tasks.begin_step(actor, ledger);
        let (before, outside) = self.cells();
        spy::REPORTS.take();
        let asked = if let Op::Poll(slot) = op { self.world.task(actor).pending.get(slot.index())?.op } else { op };
        let seen = self.perform(task, op);
        self.world.settle(actor);
        let ((after, outside_now), reports) = (self.cells(), spy::REPORTS.take());
        SOURCES.with_borrow_mut(|sources| sources.extend(reports.iter().map(|report| report.source)));
        let number = |address| {
            after.iter().position(|cell| cell.0 == address).or(before.iter().position(|cell| cell.0 == address))
        };
        // A new task has not been aborted: that is no change.
        let changed = (0..after.len())
            .filter(|cell| before.get(*cell).map_or(*cell == before.len(), |old| old.1 != after[*cell].1));
        let (changed, accesses): (Vec<usize>, _) = (changed.collect(), &self.world.ledger.recorder.accesses);
        Some(Ran {
            op: asked,
            seen: seen?,
            reports: reports.into_iter().map(|report| (number(report.cell).unwrap_or(usize::MAX), report)).collect(),
            written: changed.iter().map(|cell| after[*cell].1).collect(),
            changed,
            has_changed_outside: outside != outside_now,
            accesses: accesses.refused.is_none().then(|| accesses.list.clone()),
        })
    }

    fn perform(&mut self, task: usize, mut op: Op) -> Option<Vec<Option<u64>>> {
        let (world, actor, has) = (&mut self.world, self.tasks[task], &mut self.has[task]);
        if op == FINISH {
            world.finish(actor);
            return Some(Vec::new());
        }
        let (mut answer, mut seen) =
            if let Op::Poll(slot) = op { (Answer::Pending(slot), None) } else { world.apply_again(&op, SITE) };
        if let Answer::Pending(slot) = answer {
            let pending = *world.task(actor).pending.get(slot.index()).filter(|pending| pending.is_in_use())?;
            has.retain(|handle| !matches!(handle, Op::Task(..)));
            has.push(Op::Task(actor, TaskOp::GiveUp(slot)));
            match (world.state.ready(actor, &pending) > 0 || pending.op.deadline().is_some())
                .then(|| world.perform(slot, 0))?
            {
                Next::Stay(_) => return Some(QUEUED.into()),
                Next::Crash(root, _) => _ = world.crash(root),
                _ => {}
            }
            has.pop();
            (op, answer) = (pending.op, world.apply(Op::Poll(slot), SITE));
            seen = op.object().map(|_| world.ledger.local(actor).short());
        }
        let (next, spent) = sequel(actor, op, answer);
        has.iter().position(|handle| *handle == spent).map(|at| has.remove(at));
        has.extend(gain(actor, op, answer));
        Some(vec![seen, next.and_then(|op| world.apply_again(&op, SITE).1)])
    }
}
