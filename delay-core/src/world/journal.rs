//! What a process did while it was polled, as data, and doing it again without the process.
//!
//! Invariant: between two [`Act::Answered`] the acts of a process are a function of its state before them; what it was told by
//! the World stands in the answers. An act that is not a function of that, or that nobody has taught to be done again, makes
//! the World say so (`live_only.rs`).

use super::{
    World,
    look::MailboxQuery,
    mailbox::Reception,
    op::{Immediate, Op},
    order::Slots,
    shared::again::SharedAct,
};
use crate::ids::{Object, Process, Slot};
use delay_formats::{
    hash::{Domain, Fingerprint},
    settings::{
        Delivery, Keeps,
        fault::{Faults, Mail, Rule},
        splits::Class,
    },
    site::Site,
};

/// Something a process did, or was told.
#[derive(Clone, Copy, PartialEq, Debug)]
pub enum Act {
    /// It started waiting.
    Wait(Op, Site),
    /// It started waiting for so much time to pass.
    Sleep(u64, Site),
    /// It read the clock. What that showed is part of its place.
    ReadClock,
    /// It learnt a point in time.
    SeeTime(u64),
    /// It was handed one, and has not looked at it.
    HoldTime(u64),
    /// It computed one.
    AddDeadline(u64),
    /// It made the process that it had just spawned the root of a node.
    AddNode(Process, Mail, Rule),
    /// It got a handle through which a node can be crashed.
    AddNodeHandle(Process),
    /// It gave such a handle up.
    ReleaseNodeHandle(Process),
    /// It saw whether a node is up.
    LookAtNode(Process),
    /// It began to watch a connection: the signal, and the peer.
    WatchConnection(Object, Object),
    /// It stopped watching.
    ForgetConnection(Object),
    /// It made a mailbox an endpoint, whose messages can be copied or not.
    JoinNetwork(Object, bool),
    /// It registered a monitor.
    AddMonitor(Fingerprint, bool),
    /// It set a budget for faults.
    AddBudget(Faults),
    /// It opened a store of its node.
    OpenStore(Fingerprint, Keeps),
    /// It looked at what it waits for.
    LookAtWait(Slot),
    /// It asked for some ops before others.
    AskInOrder(Slots, Slots),
    /// It came to a point before an op; where there are splits, it saw whether it was interrupted.
    Point(Class),
    /// It polled an eager future, and saw what came of it.
    Attempt(Slot),
    /// It found a timer run out.
    Expire(Slot),
    /// It waits for a choice in the middle of a poll.
    Interrupt,
    /// It had the end of a process reported to a mailbox.
    ReportTo(Process, Object),
    /// It stopped waiting.
    Cancel(Slot),
    /// It spawned.
    Spawn(Site),
    /// So many that it is about to spawn are copies of one another.
    Copies(u32),
    /// It got a handle through which a process can be aborted.
    AddHandle(Process),
    /// It gave such a handle up, and saw whether the process was over: then its result is dropped here.
    ReleaseHandle(Process),
    /// [`World::abandon_result`].
    AbandonResult(Process),
    /// It aborted a process.
    Abort(Process, Site),
    /// It made a mailbox.
    Create {
        /// In which order messages are received.
        delivery: Delivery,
        /// Most messages.
        capacity: u32,
        /// It never holds more than one.
        one_message: bool,
    },
    /// It bound an endpoint, and saw whether it was free.
    Bind(Object),
    /// It cloned a sender.
    AddSender(Object),
    /// It dropped one.
    DropSender(Object),
    /// It sent without waiting, and saw whether it could.
    SendNow(Object, Option<Fingerprint>),
    /// It reserved without waiting, and saw whether it could.
    ReserveNow(Object),
    /// It sent through a permit.
    SendReserved(Object, Option<Fingerprint>),
    /// It gave a permit back.
    Release(Object),
    /// It received without waiting, and saw what.
    ReceiveNow(Object),
    /// It saw how far a process has come.
    LookAtProcess(Process),
    /// It joined without waiting, and saw what.
    JoinNow(Process),
    /// It closed a mailbox.
    Close(Object),
    /// It dropped a receiver, and with it what was queued.
    ReceiverGone(Object, Reception),
    /// It forgot what it had seen.
    Checkpoint(Fingerprint),
    /// It drew a random number.
    Draw(u64),
    /// It told the explorer something.
    Call(Process, u32),
    /// It saw how many monitors there are.
    CountMonitors,
    /// It saw in which state a monitor is.
    AskMonitor(usize),
    /// It announced something that a monitor hears.
    Announce,
    /// It brought a monitor into a state.
    SetMonitor(usize, Fingerprint, bool),
    /// It did something with what processes share other than mailboxes.
    Shared(SharedAct),
    /// It looked at a mailbox, and saw a number.
    LookAt(Object, MailboxQuery),
    /// It showed a value under a name to the invariants.
    Observe(Fingerprint, Fingerprint),
    /// What the World told it at the act before.
    Answered(u64),
}

impl Act {
    /// What it is about, if that is an object.
    #[inline]
    pub(super) const fn object(&self) -> Option<Object> {
        match *self {
            Self::Bind(object)
            | Self::WatchConnection(_, object)
            | Self::ForgetConnection(object)
            | Self::AddSender(object)
            | Self::DropSender(object)
            | Self::SendNow(object, _)
            | Self::ReserveNow(object)
            | Self::SendReserved(object, _)
            | Self::Release(object)
            | Self::ReceiveNow(object)
            | Self::Close(object)
            | Self::ReceiverGone(object, _)
            | Self::LookAt(object, _)
            | Self::Wait(
                Op::Send { to: object, .. }
                | Op::Reserve(object)
                | Op::Receive(object)
                | Op::Closed(object)
                | Op::Shared { object, .. },
                _,
            ) => Some(object),
            Self::Shared(act) => act.object(),
            _ => None,
        }
    }
}

/// The acts of a poll.
#[derive(Debug, Default)]
pub struct Journal {
    acts: Vec<Act>,
    is_open: bool,
    /// What some execution did and what cannot be done again, a bit each.
    pub(super) cannot: u32,
    /// The same, of what would only have mattered while acts were written down.
    pub(super) also: u32,
    /// What is done now are no steps: the execution is torn down.
    pub(super) is_over: bool,
}

impl Journal {
    /// From here on, acts are written down.
    #[inline]
    fn open(&mut self) {
        self.acts.clear();
        self.is_open = true;
    }

    /// What was written down. Nothing more is.
    #[inline]
    pub fn close(&mut self) -> &[Act] {
        self.is_open = false;
        &self.acts
    }

    /// How many acts were written down.
    pub fn acts(&self) -> usize {
        self.acts.len()
    }

    /// Whether acts are written down.
    #[inline]
    pub(super) fn is_open(&self) -> bool {
        self.is_open
    }

    #[inline]
    pub(super) fn note(&mut self, act: impl FnOnce() -> Act) {
        if self.is_open {
            self.write(act);
        }
    }

    /// Apart, since acts are large, and most executions write none down.
    #[inline(never)]
    fn write(&mut self, act: impl FnOnce() -> Act) {
        self.acts.push(act());
    }
}

impl World {
    /// Does what the actor did before. Says what it was told, or whom it spawned.
    #[inline]
    pub fn do_again(&mut self, act: Act) -> Answer {
        let actor = self.actor;
        match act {
            Act::Wait(op, site) => _ = self.wait(op, site),
            Act::LookAtWait(slot) => _ = self.look_at(actor, slot),
            Act::AskInOrder(first, then) => self.asked_in_order(first, then),
            Act::Point(class) => {
                let is_interrupted = self.point(class);
                if self.has_splits() {
                    return Answer::Value(u64::from(is_interrupted));
                }
            }
            Act::Attempt(slot) => {
                self.attempt(slot);
                return Answer::Value(self.local_of(actor).short());
            }
            Act::Interrupt => self.interrupt(),
            Act::ReportTo(process, object) => self.report_to(process, object),
            Act::Cancel(slot) => self.cancel(actor, slot),
            Act::Spawn(site) => return Answer::Spawned(self.spawn(site)),
            Act::Copies(count) => self.declare_copies(count),
            Act::AddHandle(process) => self.add_handle(process),
            Act::ReleaseHandle(process) => return Answer::Value(u64::from(self.release_handle(process))),
            Act::AbandonResult(process) => self.abandon_result(process),
            Act::Abort(process, site) => self.abort(process, site),
            Act::Create { delivery, capacity, one_message } => _ = self.create(delivery, capacity, one_message),
            Act::Bind(object) => return Answer::Value(u64::from(self.bind(object))),
            Act::AddSender(object) => self.add_sender(object),
            Act::DropSender(object) => self.drop_sender(object),
            Act::SendNow(to, content) => return Answer::Value(told(self.send_now(to, content))),
            Act::ReserveNow(to) => return Answer::Value(self.reserve_now(to).err().map_or(0, told)),
            Act::SendReserved(to, content) => _ = self.send_reserved(to, content),
            Act::Release(object) => self.release(object),
            Act::ReceiveNow(from) => {
                self.receive_now(from);
                return Answer::Value(self.local_of(actor).short());
            }
            Act::LookAtProcess(process) => return Answer::Value(self.look_at_process(process) as u64),
            Act::JoinNow(process) => {
                self.join_now(process);
                return Answer::Value(self.local_of(actor).short());
            }
            Act::Close(object) => self.close(object),
            Act::ReceiverGone(object, reception) => {
                let queued = self.queued_print(object);
                let gone = self.receiver_gone(object, reception);
                return Answer::Value(queued ^ u64::from(gone));
            }
            Act::Checkpoint(state) => _ = self.checkpoint(state),
            Act::Draw(seed) => _ = self.draw(seed),
            Act::Call(process, value) => self.call(process, value),
            Act::CountMonitors => return Answer::Value(self.count_monitors() as u64),
            Act::AskMonitor(monitor) => return Answer::Value(self.ask_monitor(monitor)),
            Act::Announce => self.announce(),
            Act::SetMonitor(monitor, state, is_hot) => self.set_monitor(monitor, state, is_hot),
            Act::Observe(name, value) => self.observe_value(name, value),
            Act::Shared(act) => return self.do_shared_again(act),
            Act::LookAt(object, look) => return Answer::Value(self.look(object, look)),
            act => return self.do_again_in_environment(act),
        }
        Answer::Nothing
    }

    /// The same for clocks, nodes, stores and the set-up.
    fn do_again_in_environment(&mut self, act: Act) -> Answer {
        match act {
            Act::Sleep(span, site) => _ = self.wait(Op::Sleep(self.actors_now().saturating_add(span)), site),
            Act::Expire(slot) => self.expire(slot),
            Act::JoinNetwork(object, copies) => self.join_network(object, copies),
            Act::AddMonitor(state, is_hot) => _ = self.add_monitor(state, is_hot),
            Act::AddBudget(faults) => _ = self.add_budget(faults),
            Act::ReadClock => self.read_clock(),
            Act::SeeTime(time) => self.see_time(time),
            Act::HoldTime(time) => self.hold_time(time),
            Act::AddDeadline(time) => self.add_deadline(time),
            Act::AddNode(root, mail, rule) => self.add_node(root, mail, rule),
            Act::AddNodeHandle(root) => self.add_node_handle(root),
            Act::ReleaseNodeHandle(root) => self.release_node_handle(root),
            Act::LookAtNode(root) => return Answer::Value(u64::from(self.look_at_node(root))),
            Act::WatchConnection(signal, to) => self.watch_connection(signal, to),
            Act::ForgetConnection(signal) => self.forget_connection(signal),
            Act::OpenStore(name, keeps) => _ = self.open_store(name, keeps),
            act => crate::bug!("{act:?} cannot be done again"),
        }
        Answer::Nothing
    }

    /// Whether an act is about a node or a store that this execution does not have.
    #[inline]
    pub(super) fn names_unknown_host(&self, act: &Act) -> bool {
        match *act {
            Act::AddNodeHandle(root)
            | Act::ReleaseNodeHandle(root)
            | Act::LookAtNode(root)
            | Act::Wait(Op::Crash(root) | Op::Restart(root) | Op::Down(root), _) => {
                self.environment.nodes.iter().all(|node| node.root != root)
            }
            Act::Wait(Op::Store(store, _), _) => self.find_store(store).is_none(),
            _ => false,
        }
    }

    /// The actor sets up what other processes find without an op.
    pub(super) fn note_set_up(&mut self, act: Act) {
        self.journal.note(|| act);
        if self.choices > 0 {
            let by = self.histories[self.actor.index()].of(self.names.process_print(self.actor));
            self.notes.late_set_up = self.notes.late_set_up.and(by);
        }
    }

    /// From here on, what the actor does is written down.
    #[inline]
    pub fn open_journal(&mut self) {
        self.close_fast_path();
        self.journal.open();
    }

    /// All a process has seen, which tells what it was told just now.
    #[inline]
    pub(super) fn local_of(&self, process: Process) -> Fingerprint {
        self.histories[process.index()].local
    }

    /// What is in a mailbox, for one who drops it.
    pub(super) fn queued_print(&self, object: Object) -> u64 {
        let queue = &self.mailboxes[object.index()].queue;
        queue.iter().fold(Fingerprint::of(Domain::Mailbox), |print, queued| print.and(queued.id)).short()
    }

    /// Which slots timers and queues name. A combinator that polls in random order fills others each time.
    pub(crate) fn named_slots(&self) -> Fingerprint {
        let slots = self.present.iter().flat_map(|process| self.process(*process).pending.iter().zip(0..));
        let named =
            slots.filter(|(pending, _)| pending.is_in_use() && matches!(pending.op, Op::Sleep(_) | Op::Shared { .. }));
        named.fold(Fingerprint::default(), |print, (pending, slot)| print.with(pending.mark()).with(slot))
    }

    /// Where a process stands, as far as it can tell: all it has seen, and where it keeps what it waits for. What it does next is a
    /// function of this.
    #[inline]
    pub fn place_of(&self, process: Process) -> Fingerprint {
        let state = &self.processes[process.index()];
        let history = &self.histories[process.index()];
        let mut seen = history.of(self.names.process_print(process));
        if history.made != Fingerprint::default() {
            seen = seen.and(history.made);
        }
        if self.notes.late_set_up != Fingerprint::default() {
            seen = seen.and(self.notes.late_set_up);
        }
        if self.reads_clock() {
            seen = seen.and(self.times_of(process));
        }
        if let Some(root) = state.node {
            // Tests often keep a node's disk in memory that the World does not see.
            seen = seen.and(self.node(root).past);
        }
        let kept = state.pending.iter().enumerate().filter(|(_, pending)| pending.is_in_use());
        // Whoever ends last drops the result.
        let place = seen.with(u64::from(history.handed) << 1 | u64::from(state.handles > 0));
        kept.fold(place, |print, (slot, pending)| {
            let site = u64::from(pending.site.line()) << 32 | u64::from(pending.site.column()) << 16;
            print.with(site ^ (slot as u64) << 8 ^ pending.stage())
        })
    }
}

/// What an act brought.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Answer {
    /// Nothing the process could see.
    Nothing,
    /// It saw this.
    Value(u64),
    /// A process that has to be polled for the first time.
    Spawned(Process),
}

/// What a process is told by an op that does not wait, but for the message.
pub(super) const fn told(result: Immediate) -> u64 {
    match result {
        Immediate::Done(_) => 0,
        Immediate::Empty => 1,
        Immediate::Full => 2,
        Immediate::Closed => 3,
    }
}
