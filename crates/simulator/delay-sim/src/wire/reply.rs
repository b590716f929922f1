//! The lines with which an execution answers: its events, the deviations that it offers, and its size.

use super::{
    code::{Addresses, Site},
    commands::{ChangedFile, Command, Runs},
    end::End,
    fact_set::Learned,
    schedule::{Deviation, Label},
    timeline::Activity,
};
use crate::{
    scenario::{Call, Callable},
    text::{named, record},
};
use std::fmt;

/// The name of the thread that runs the test's body.
pub const MAIN: &str = "main";

/// The addresses that stand for all files, and for all sockets.
pub const FILES: usize = 1;
pub const SOCKETS: usize = 2;

/// The weight of a place inside one call of a lock or channel. Only samples try these places.
pub const WITHIN_CALL: u32 = 1;

/// The weight of a place at a request to a server. No other place has this weight.
pub const REQUEST: u32 = 48;

named! {
    /// What a place has to do with the workspace's code. Only the first execution of a search and its sweeps say this.
    Relevance {
        /// The race lies within dependencies.
        Dependency = "dependency",
        /// A line of the workspace overlaps with another, or a fault or one of the workspace's timers applies there.
        Workspace = "workspace",
        /// The same, and this place stands for its line in the baseline.
        Baseline = "baseline",
    }
}

named! {
    /// What an event is.
    Kind {
        /// An atomic load.
        Read = "read",
        /// An `Arc` is cloned, or dropped while at least two others are left.
        Count = "count",
        /// Any other operation.
        Write = "write",
        /// A poll begins, or a thread goes on after it was blocked.
        Resume = "resume",
        /// A task is about to count as finished.
        End = "end",
        /// The search may pick another outcome.
        Choice = "choice",
        /// The schedule has picked another outcome, or has delayed the process.
        Deviation = "deviation",
        /// A server gets a statement. The text holds no values.
        Request = "request",
        /// The same, and the other tasks go on before the server has answered.
        Unanswered = "unanswered",
        /// A server has closed a connection.
        HangsUp = "hangs-up",
        /// Only for the reader of a report. The text is a sentence without its subject.
        Note = "note",
        /// The text is the name of a new task or thread.
        Spawns = "spawns",
        /// A caller of a generated race begins the call that the text names.
        Begins = "begins",
        /// A change of a file or directory that a crash or a failed sync has lost. The site is that of the change.
        Lost = "lost",
        /// The same for an unsynced change that is kept.
        Kept = "kept",
        /// What follows from those changes, such as a missing sync.
        Disk = "disk",
        /// A crash has kept all unsynced changes.
        Intact = "intact",
        /// The address is that of its message in the output. The text names the task, if that is no process.
        Panic = "panic",
        /// The address is where the output has got to.
        Print = "print",
        /// `block_on` polls its future, or a task that is no process.
        Poll = "poll",
        /// One of tokio's timers is ready, or the wait of a thread times out.
        Fires = "fires",
        /// A `select!` polls the branch whose index is the address first. The text is the number of its branches.
        Selects = "selects",
        /// A `select!` takes the branch whose index is the address.
        Branch = "branch",
        /// After a forced yield, a further resource returns `Pending` in the same poll.
        Starves = "starves",
        /// A thread blocks in a call of the program.
        Blocks = "blocks",
        /// A call wakes threads that wait at a futex. The address is their number, which may be 0.
        Wakes = "wakes",
        /// A thread has returned, or its node has crashed.
        Exits = "exits",
        /// The last operation of a task that has not ended. If it is woken, the text says why it does not run.
        Waits = "waits",
        /// A thread gets a fatal signal, or uses freed memory.
        ///
        /// The text of `Fatal`, `Conflict`, `WeakOrdering` and `MissedStore` says what the thread did, without naming the thread.
        Fatal = "fatal",
        /// One of the two accesses of a data race, or the call that freed memory which is later used.
        Conflict = "conflict",
        /// An atomic operation that would prevent the data race or the stale read if it had a stronger ordering.
        WeakOrdering = "weak-ordering",
        /// The store that a stale read has missed.
        MissedStore = "missed-store",
    }
}

impl Kind {
    /// Whether it is a step that touches an address.
    pub fn is_operation(self) -> bool {
        matches!(self, Self::Read | Self::Count | Self::Write)
    }

    /// Whether the checks for unsafe code have added the event, to explain a failure.
    pub fn is_evidence(self) -> bool {
        matches!(self, Self::Fatal | Self::Conflict | Self::WeakOrdering | Self::MissedStore)
    }

    /// Whether only a narrated execution has such events.
    pub fn is_narration(self) -> bool {
        let is_step = self.is_operation() || matches!(self, Self::Resume | Self::End | Self::Choice);
        !is_step && !matches!(self, Self::Deviation | Self::Note | Self::Spawns | Self::Begins | Self::Panic)
    }
}

named! {
    /// What a deviation does. Reports use these names.
    Effect {
        Fault = "fault",
        ShortIo = "short transfer",
        Yield = "forced yield",
        Cancellation = "cancellation",
        StaleRead = "stale read",
        Delay = "delay",
    }
}

record! {
    /// A deviation that took place.
    Taken '\t' {
        step: u32,
        deviation: Deviation,
        effect: Effect,
        /// Of its label.
        text: String,
    }
}

record! {
    /// A deviation that may be worth adding to a schedule.
    Candidate '\t' {
        /// The same for all steps at one place in the code.
        place: u64,
        /// How often to try the place, relative to others.
        weight: u32,
        /// How many steps of the execution are at the place.
        steps: u32,
        /// How many deviations of the execution come before it. The later ones do not go with it.
        after: usize,
        /// True if the deviation is a short read or a fault, and not a delay.
        is_choice: bool,
        relevance: Relevance,
        /// The step of this execution at which it would take place.
        step: u32,
        deviation: Deviation,
    }
}

record! {
    /// What an event has to do with a real server.
    #[derive(Default)]
    ServerExchange ':' {
        /// The number of the connection, from 1. It is 0 if the event concerns no server.
        connection: u32,
        /// The name of the server's protocol, with a number from the second such server on.
        server: String,
        /// Hashes of the tables, or of the key, that a statement uses. A call on a file has the hash of that file here.
        topics: Addresses,
        /// The statement or the call is known to change nothing.
        only_reads: bool,
    }
}

impl ServerExchange {
    /// Begins the name of a server that speaks the protocol of Redis.
    pub const REDIS: &str = "Redis";
    pub const SQLITE: &str = "SQLite";
}

named! {
    /// What a call does to a file, as far as a report tells calls apart.
    #[derive(Default)]
    FileAction {
        #[default]
        Other = "",
        /// It only asks whether the file exists, or for its metadata.
        LooksUp = "looks-up",
        Creates = "creates",
        Truncates = "truncates",
        Reads = "reads",
        Writes = "writes",
        /// The text of the event has both names.
        Renames = "renames",
        Locks = "locks",
        Unlocks = "unlocks",
    }
}

record! {
    /// A call on a file, and its result.
    #[derive(Copy, Default)]
    FileCall ':' {
        action: FileAction,
        /// What the call has returned, such as a number of bytes.
        value: u64,
        /// `errno` if the call has failed, or else 0.
        error: i32,
    }
}

record! {
    /// Something that a task or thread did.
    Event '\t' {
        kind: Kind,
        step: u32,
        process: String,
        /// The same name, unless the process polls its tasks itself, as on `current_thread`.
        task: String,
        /// Among all steps of its process.
        nth: u32,
        label: Label,
        /// Among those with this label; 0 if it is no step.
        visit: u32,
        site: Site,
        /// What it touched, or 0.
        address: usize,
        /// The number of a [`Reply::Stack`], from 1; or 0. An event that is no operation has the stack of the one before.
        stack: u32,
        exchange: ServerExchange,
        file: FileCall,
        text: String,
    }
}

record! {
    /// The size of an execution.
    #[derive(Copy, Default)]
    Totals '\t' {
        steps: u32,
        /// The virtual time that has passed.
        nanoseconds: u64,
        /// Of all events.
        digest: u64,
    }
}

/// A line of the answer.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Reply {
    Candidate(Candidate),
    /// A place at which the sweep has deviated.
    Swept(u64),
    Taken(Taken),
    Event(Event),
    Activity(Activity),
    /// The calls that have led to some events, innermost first.
    Stack(Addresses),
    Callable(Callable),
    Call(Call),
    Command(Command),
    File(ChangedFile),
    Runs(Runs),
    Fact(Learned),
    /// An execution that does not say this has ended with [`End::Exit`].
    End(End, String),
    Totals(Totals),
    /// The last line: the status from `waitpid`.
    Exit(i32),
}

impl fmt::Display for Reply {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Candidate(candidate) => write!(f, "candidate {candidate}"),
            Self::Swept(swept) => write!(f, "swept {swept}"),
            Self::Taken(taken) => write!(f, "taken {taken}"),
            Self::Event(event) => write!(f, "event {event}"),
            Self::Activity(activity) => write!(f, "activity {activity}"),
            Self::Stack(stack) => write!(f, "stack {stack}"),
            Self::Callable(callable) => write!(f, "callable {callable}"),
            Self::Call(call) => write!(f, "call {call}"),
            Self::Command(command) => write!(f, "command {command}"),
            Self::File(file) => write!(f, "file {file}"),
            Self::Runs(runs) => write!(f, "runs {runs}"),
            Self::Fact(fact) => write!(f, "{fact}"),
            Self::End(end, text) => write!(f, "end {end} {text}"),
            Self::Totals(totals) => write!(f, "totals {totals}"),
            Self::Exit(status) => write!(f, "exit {status}"),
        }
    }
}

impl Reply {
    /// Reads a line without its end.
    pub fn parse(line: &str) -> Option<Self> {
        Some(match line.split_once([' '])? {
            ("candidate", rest) => Self::Candidate(rest.parse().ok()?),
            ("swept", rest) => Self::Swept(rest.parse().ok()?),
            ("taken", rest) => Self::Taken(rest.parse().ok()?),
            ("event", rest) => Self::Event(rest.parse().ok()?),
            ("activity", rest) => Self::Activity(rest.parse().ok()?),
            ("stack", rest) => Self::Stack(rest.parse().ok()?),
            ("callable", rest) => Self::Callable(rest.parse().ok()?),
            ("call", rest) => Self::Call(rest.parse().ok()?),
            ("command", rest) => Self::Command(rest.parse().ok()?),
            ("file", rest) => Self::File(rest.parse().ok()?),
            ("runs", rest) => Self::Runs(rest.parse().ok()?),
            ("end", rest) => {
                rest.split_once(' ').and_then(|(end, text)| Some(Self::End(end.parse().ok()?, text.into())))?
            }
            ("totals", rest) => Self::Totals(rest.parse().ok()?),
            ("exit", rest) => Self::Exit(rest.parse().ok()?),
            _ => Self::Fact(Learned::parse(line)?),
        })
    }
}
