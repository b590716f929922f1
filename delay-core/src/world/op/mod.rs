//! The operations, or *ops*, that a task can perform, and their answers. Read `Op` in this file first. An op that has to wait is answered
//! [`Answer::Pending`], and completes later, when the search chooses it and the World *grants* it.

mod place;
mod shared;

use crate::ids::{Message, Object, Process, Slot};
use delay_formats::{
    hash::Fingerprint,
    settings::{
        Delivery, Keeps,
        fault::{BudgetId, Faults, Mail},
        splits::{Class, Key},
    },
};
pub use place::Place;
pub use shared::*;

/// One thing that a task does.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum Op {
    /// Makes a mailbox: its delivery, its capacity (`u32::MAX` if unbounded), and whether it never holds more than one message.
    NewMailbox(Delivery, u32, bool),
    NewShared(Blueprint),
    /// Sets a budget of its own for some messages or nodes.
    NewBudget(Faults),
    /// Opens the store with this name on the actor's node.
    OpenStore(Fingerprint, Keeps),
    Mailbox(Object, MailboxOp),
    Shared(Handle, SharedOp),
    Task(Process, TaskOp),
    Own(OwnOp),
    /// Waits for nothing but its turn.
    Turn(Turn),
    Clock(ClockOp),
    /// By the node's first task.
    Node(Process, NodeOp),
    Store(Store, StoreOp),
    Monitor(MonitorOp),
    Input(InputOp),
    /// Looks at what an op was granted. That frees its slot.
    Poll(Slot),
    /// Polls an eager future: its op is granted if it is ready, unless the poll has spent tokio's cooperative budget.
    Attempt(Slot, Budget),
    /// The timer that was just set has run out already.
    Expire(Slot),
    /// This timer runs on when its future is dropped.
    Keep(Slot),
    /// The first of these ops were polled, then the others.
    InOrder(Slots, Slots),
    /// An op that does not wait comes next. Answers whether the task is interrupted first.
    Point(Class),
    /// Stops in the middle of a poll, until an op is granted.
    Interrupt,
    Hint(Hint),
}

/// tokio's cooperative budget of a poll.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum Budget {
    Left,
    Spent,
    Unconstrained,
}

/// The first four wait.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum MailboxOp {
    Send(Letter),
    /// Takes room without sending yet.
    Reserve,
    Receive,
    /// Waits until the receiver is gone.
    Closed,
    TrySend(Content),
    TryReserve,
    SendReserved(Content),
    /// Gives reserved room back unused.
    Release,
    TryReceive,
    Close,
    /// Answers false if that means nothing to an endpoint: its node crashes, or it is dropped on another.
    DropReceiver(Reception),
    AddSender,
    DropSender,
    Room,
    Len,
    IsEmpty,
    Senders,
    HasSenders,
    IsClosed,
    /// Whether it is closed, or every sender is gone.
    IsOver,
    /// Sees this number, which the World does not keep.
    See(u64),
    /// Makes the mailbox an endpoint of a network. The flag is true if its messages can be duplicated.
    JoinNetwork(bool),
    /// Binds the endpoint on the actor's node. Answers whether it was free.
    Bind,
    /// From now on this mailbox is closed when the actor's connection to an endpoint breaks.
    WatchConnection(Object),
    ForgetConnection,
}

/// The fingerprint of a value; none for an opaque one, which is named by its origin.
pub type Content = Option<Fingerprint>;

/// A message that a task waits to send.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub struct Letter {
    pub content: Content,
    /// Pays for its faults.
    pub budget: BudgetId,
    /// The endpoint in whose place the task sends, if it is the endpoint's messages that keep their order.
    pub by: Option<Process>,
}

impl Letter {
    /// One of a channel.
    #[inline]
    pub const fn of(content: Content) -> Self {
        Self { content, budget: BudgetId::TEST, by: None }
    }
}

/// What a task has seen of the receiver that it drops.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum Reception {
    /// More may have come.
    Open,
    /// Nothing will come, so no sender can tell when it is dropped.
    Over,
}

/// What one task does to another. Only `Join` waits.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum TaskOp {
    Join,
    /// Answers whether it has ended, and is joined.
    TryJoin,
    IsOver,
    Abort,
    /// A handle exists through which an abort can hit it between any two ops.
    AddHandle,
    /// Answers whether it has ended: then the actor drops its result.
    DropHandle,
    /// The task's result has a destructor, and the task will not be joined.
    AbandonResult,
    /// The task has a thread of its own, and does not belong to a runtime.
    MakeThread,
    /// The end of the task will be reported to this mailbox.
    ReportTo(Object),
    /// Tells the explorer something about it.
    Call(u32),
    /// The future of its op in this slot is dropped.
    GiveUp(Slot),
    /// That future is polled by the actor. Answers its new slot, or `Empty` if it has to ask anew.
    TakeOver(Slot),
}

/// What concerns the actor alone.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum OwnOp {
    Spawn,
    /// So many of the next spawns are copies of one task.
    Copies(u32),
    /// What the actor does from now on depends on this state alone. Answers false, and changes nothing, while the actor
    /// waits for an op.
    Checkpoint(Fingerprint),
    /// Answers the seed of its next random draw: a function of this seed, its name and how often it drew.
    Draw(u64),
    See(Fingerprint),
}

/// Why a task waits for its turn.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum Turn {
    /// The task's start is a step of its own.
    Start,
    Yield,
    /// An await that never has to wait.
    Ready,
    /// The task was interrupted before an op of this class.
    Resume(Class),
    /// Code that the engine does not control has woken it.
    Woken,
    /// The task was aborted, and is to be dropped.
    Cancel,
    /// An explicit choice, which is resolved before anything else happens.
    Choose(Outcomes),
}

/// What an explicit choice is among.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub struct Outcomes {
    pub count: u32,
    /// A choice repeated forever takes every outcome.
    pub is_fair: bool,
    /// The step that came to the choice was committed. Nothing comes between the two, so that of the choice is too.
    pub(super) is_committed: bool,
}

impl Outcomes {
    pub const fn new(count: u32, is_fair: bool) -> Self {
        Self { count, is_fair, is_committed: false }
    }
}

/// Times are virtual nanoseconds, by the clock of the actor's node. The first two wait.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum ClockOp {
    Sleep(u64),
    /// How the journal has a sleep where the time of day is not part of the state.
    SleepFor(u64),
    Now,
    /// Learns a point in time. From then on the time of day is part of the state.
    See(u64),
    /// Is handed a point in time, and does not look at it.
    Hold(u64),
    /// Computes a time that it may compare later.
    Compute(u64),
    /// Fixes a deadline that it may not wait for until later.
    Fix(u64),
}

/// The first four wait.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum NodeOp {
    Crash,
    Restart,
    Link(LinkOp),
    /// Waits until it is down.
    Down,
    /// The task that was just spawned is the first of a new node.
    Start(Mail, BudgetId),
    /// A handle exists through which it can crash between any two ops of its tasks.
    AddHandle,
    DropHandle,
    IsUp,
}

/// What a test does to the links of a node: to all of them, or to the link to the node with this root.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum LinkOp {
    Isolate,
    Rejoin,
    Cut(Process),
    CutOneWay(Process),
    Heal(Process),
    Hold(Process),
    Release(Process),
}

impl NodeOp {
    /// The node at the other end, if the op is about one link.
    pub const fn peer(self) -> Option<Process> {
        let Self::Link(op) = self else { return None };
        match op {
            LinkOp::Isolate | LinkOp::Rejoin => None,
            LinkOp::Cut(peer)
            | LinkOp::CutOneWay(peer)
            | LinkOp::Heal(peer)
            | LinkOp::Hold(peer)
            | LinkOp::Release(peer) => Some(peer),
        }
    }
}

impl LinkOp {
    /// What tells the kinds apart in a history.
    const fn tag(self) -> u64 {
        match self {
            Self::Isolate => 40,
            Self::Rejoin => 41,
            Self::Cut(_) => 42,
            Self::CutOneWay(_) => 43,
            Self::Heal(_) => 44,
            Self::Hold(_) => 45,
            Self::Release(_) => 46,
        }
    }
}

/// A store, by its node and its name, whatever the order in which stores are opened.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub struct Store(pub(super) u64);

/// All of them wait.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum StoreOp {
    Write(Content),
    Sync,
    Read,
}

/// Monitors go by their numbers. A state comes with whether it is hot.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum MonitorOp {
    Add(Fingerprint, bool),
    Count,
    /// Is about to tell it an event.
    Tell(usize),
    Set(usize, Fingerprint, bool),
    /// Registers the invariant with this name, which is the first or not.
    AddInvariant(Fingerprint, bool),
    /// Shows a value to the invariants: its name, and the print of both.
    Observe(Fingerprint, Fingerprint),
}

/// Symbolic inputs, and conditions on them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum InputOp {
    Add(Fingerprint),
    /// Asks what the path condition allows.
    Consult,
    /// Is about to assume something.
    Restrict,
    /// The path condition changes from one print to another.
    Replace(Fingerprint, Fingerprint),
    /// Goes on knowing that this condition holds.
    Decided(Fingerprint),
}

/// Concerns what the search assumes, and not the state, so the journal leaves it out.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum Hint {
    /// Answers whether this split applies now.
    Splits(Key),
    /// Executions may be missed without this split.
    Need(Key),
    /// This execution may be impossible without it.
    Doubt(Key),
    /// Both. Answers whether a search could add it.
    Demand(Key),
    /// The actor has acted on a lazy future's being pending.
    NeedEager,
    /// The actor goes on while its lazy futures are pending, in an order that tokio may not have.
    DoubtLazy,
    /// Answers whether it matters which of two deadlines is the earlier.
    OrdersTimers,
    /// Answers whether a timer with this deadline, polled before other futures, must be ready.
    IsOverdue(u64),
    /// Answers whether the timer in this slot must be ready, since a later one of the actor has fired.
    IsOvertaken(Slot),
    /// The actor asks how much is left until a time that it has computed.
    Remains(u64),
    /// The actor compares equal readings of the clock by different tasks.
    Tie,
    /// The actor has panicked, and the panic is kept for the task that joins the actor.
    Panicked,
    /// The actor compares a time that it has computed.
    Compare(u64),
    /// The actor polls a timer whose deadline it fixed earlier.
    ResumeDeadline,
    /// What it does depends on the time of day.
    TimeOfDay,
    /// The program tells this task from its copies.
    TellApart(Process),
    /// The actor checks whether this task has ended, as one of several that it checks in the order of their spawning.
    AskInOrder(Process),
    /// The actor may block in the middle of a poll.
    Threads,
    /// The actor has symbolic inputs.
    Inputs,
    /// The actor has dropped lost messages when the journal had so many entries. Nothing tells that they were lost.
    DroppedLost(usize),
}

/// What a task is told.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Answer {
    Done,
    /// The op waits in this slot.
    Pending(Slot),
    /// A number that follows from the actor's history.
    Known(u64),
    Object(Object),
    Process(Process),
    Ticket(Ticket),
    Store(Store),
    /// A number that other tasks have a say in.
    Value(u64),
    Sent(Message),
    /// The message was sent, and is lost. The sender cannot tell.
    Lost(Message),
    Received(Message),
    Empty,
    Full,
    /// The other side is gone.
    Closed,
}

impl Answer {
    #[inline]
    pub fn number(self) -> u64 {
        let (Self::Value(number) | Self::Known(number)) = self else { self.is_no("number") };
        number
    }

    #[inline]
    pub fn is_true(self) -> bool {
        self != Self::Done && self.number() != 0
    }

    #[inline]
    pub fn slot(self) -> Slot {
        let Self::Pending(slot) = self else { self.is_no("slot") };
        slot
    }

    pub fn object(self) -> Object {
        let Self::Object(object) = self else { self.is_no("object") };
        object
    }

    pub fn process(self) -> Process {
        let Self::Process(process) = self else { self.is_no("task") };
        process
    }

    pub fn ticket(self) -> Ticket {
        let Self::Ticket(ticket) = self else { self.is_no("ticket") };
        ticket
    }

    #[cold]
    fn is_no(self, what: &str) -> ! {
        crate::bug!("{self:?} is no {what}")
    }

    /// What other tasks had a say in, without the numbers of messages; none if they had none.
    #[inline]
    pub(super) const fn news(self) -> Option<u64> {
        match self {
            Self::Value(number) => Some(number),
            Self::Sent(_) | Self::Lost(_) | Self::Received(_) => Some(u64::MAX),
            Self::Empty => Some(u64::MAX - 1),
            Self::Full => Some(u64::MAX - 2),
            Self::Closed => Some(u64::MAX - 3),
            _ => None,
        }
    }
}

impl From<bool> for Answer {
    #[inline]
    fn from(flag: bool) -> Self {
        Self::Value(u64::from(flag))
    }
}

impl Op {
    /// What tells the ops that wait apart in a history.
    #[inline]
    pub const fn tag(&self) -> u64 {
        self.order().1
    }

    /// The rank of an op that waits among those of its task, and its tag.
    #[inline(always)]
    pub(super) const fn order(&self) -> (u32, u64) {
        match self {
            Self::Turn(Turn::Cancel) => (0, 11),
            Self::Turn(Turn::Woken) => (1, 10),
            Self::Turn(Turn::Start) => (2, 1),
            Self::Turn(Turn::Yield | Turn::Ready | Turn::Resume(_)) => (3, 2),
            Self::Turn(Turn::Choose(_)) => (4, 9),
            Self::Task(..) => (5, 7),
            Self::Mailbox(_, op) => op.order(),
            Self::Clock(_) => (10, 8),
            Self::Node(_, NodeOp::Crash) => (11, 12),
            Self::Node(_, NodeOp::Restart) => (12, 13),
            Self::Node(_, NodeOp::Link(op)) => (13, op.tag()),
            Self::Node(..) => (13, 14),
            Self::Store(_, StoreOp::Write(_)) => (14, 15),
            Self::Store(_, StoreOp::Sync) => (14, 16),
            Self::Store(_, StoreOp::Read) => (14, 17),
            _ => (15, 18),
        }
    }

    /// The object that it is about.
    #[inline]
    pub const fn object(&self) -> Option<Object> {
        match *self {
            Self::Mailbox(object, _) | Self::Shared(Handle { object, .. }, _) => Some(object),
            _ => None,
        }
    }

    /// The mailbox in which it waits for room.
    #[inline]
    pub const fn needs_room(&self) -> Option<Object> {
        if let Self::Mailbox(to, MailboxOp::Send(_) | MailboxOp::Reserve) = *self { Some(to) } else { None }
    }

    /// When it fires, if it is a timer.
    #[inline]
    pub const fn deadline(&self) -> Option<u64> {
        if let Self::Clock(ClockOp::Sleep(deadline)) = *self { Some(deadline) } else { None }
    }

    /// Whether it carries a value, which is named by what its task has seen.
    #[inline]
    pub(super) const fn has_value(&self) -> bool {
        matches!(self, Self::Mailbox(_, MailboxOp::Send(_)) | Self::Store(..))
    }
}

impl MailboxOp {
    #[inline]
    pub(super) const fn order(&self) -> (u32, u64) {
        match self {
            Self::Receive | Self::TryReceive => (6, 5),
            Self::Send(_) | Self::TrySend(_) | Self::SendReserved(_) => (7, 3),
            Self::Reserve | Self::TryReserve => (8, 4),
            _ => (9, 6),
        }
    }
}

/// Some of the ops that a task waits for, a bit for each slot. Those past the last bit are in no set.
pub type Slots = u64;

impl Slot {
    #[inline]
    pub(crate) const fn bit(self) -> Slots {
        if self.0 < Slots::BITS { 1 << self.0 } else { 0 }
    }

    pub(super) fn each(slots: Slots) -> impl Iterator<Item = Self> {
        (0..slots.bit_width()).map(Self).filter(move |slot| slots & slot.bit() != 0)
    }
}

/// One alternative of one process.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub struct Choice {
    /// Who moves; [`Process::CLOCK`] if a timer fires, [`Process::FAULTS`] if something goes wrong.
    pub process: Process,
    /// Which of its alternatives, from 0.
    pub alternative: u32,
}
