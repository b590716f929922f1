//! All that the simulator keeps so that the traces and pins of earlier releases still show their failures.
//!
//! A new search follows every [`Rule`]. A saved trace follows only the rules of its revision. Revisions 1 and 3 to 7 belong to releases.
//!
//! Replaying an old trace under the present rules would not do, for two reasons.
//!
//! - **A deviation is a count**, such as "the third step of this task at this call" or "the second state of the disk". A rule that
//!   adds steps, choices or states makes the same count mean something else. So does a rule that moves the clock or draws a random
//!   number, because the steps that follow differ.
//! - **Some old outcomes no longer exist.** A crash of revision 1 could keep half of a write of four bytes. The present disk tears
//!   a write only between sectors, so no schedule leads to that file. `cargo-delay/tests/traces/half-a-write.trace` is such a
//!   trace, and the test that replays it also shows that a new search does not find its failure.
//!
//! A change that has one of these effects gets a new `Rule`, in a revision that has not been released yet.

use std::{
    fs::{self, File},
    io::{self, Seek as _, SeekFrom, Write as _},
    path::Path,
};

/// The revision of the rules of a new search. A trace that names no revision has the first.
pub const REVISION: u32 = 7;

/// Without [`Rule::RequestTime`], a request is held back for fewer requests and steps, by this factor.
pub const SHORT_HOLD_DIVISOR: u32 = 10;

/// What a crash without [`Rule::PowerCuts`] can do to a file, beside losing all its unsynced writes.
pub const WHOLE_FILE_OUTCOMES: [&str; 2] =
    ["keeps the unsynced writes to a file", "keeps half of the unsynced end of a file"];

/// A behaviour of the simulator that some saved traces lack. Each comment says what those traces have instead.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Rule {
    /// Starting a child process is a choice whether to delay the child. Before, there was no such step.
    ChildDelays,
    /// A program that looks at its runtime's workers gets as many as tokio says. Before, it kept any number.
    ExactWorkers,
    /// Each poll runs the runtime's park and poll hooks. Before, their operations were no part of the poll.
    WorkerHooks,
    /// `F_OFD_SETLK` is a step. Before, it was passed on.
    RangeLocks,
    /// `sendfile` to a socket or a pipe is a read and a write. Before, it failed, and the program fell back on its own copy.
    SendfileToStreams,
    /// A reading of the processor's counter draws a random number. Before, it left the later draws as they were.
    CounterJitter,
    /// The handler of a signal that the test sends to itself takes steps. Before, it ran outside the simulation.
    SimulatedSignalHandlers,
    /// Each poll of a `Sleep` is a choice whether it expires. Before, only `timeout` and `select!` had that step.
    SleepsAsTimeouts,
    /// Any expired timer may be a guard against a hang, which sets the failure aside. Before, more failures counted.
    SuspectedGuards,
    /// The events of a pin are worded as in a report of this release. Those of an older pin are left as they are.
    PresentWording,
    /// Reports and traces have a timeline of the hosts, and name a task after its node. Before, they knew only tasks.
    Timeline,
    /// The name of a request has its operation, and hides tokens that consist of letters. Before, it had only the method and the route.
    RequestNames,
    /// The test's requests include those beside a long poll, and none from the service's background tasks. Before, a request was
    /// the test's whenever no other one was open, so the requests had other numbers.
    RequestSenders,
    /// A crash can lose any unsynced block, length or name. Before, it was [`crash_whole_file`] for each file.
    PowerCuts,
    /// Calls such as `pwrite`, `openat` and `renameat` are steps, also by their numbers. Before, they were passed on.
    AllFileCalls,
    /// A crash can come at every call on a file, tear a block, and undo a rename whose new directory is not synced. Before, it had
    /// fewer states, in another order.
    StrictDisk,
    /// System calls on paths, such as `SYS_rename`, are steps, and so is `SYS_sync`. Before, they were passed on.
    PathSystemCalls,
    /// `mkstemp` and its relatives are steps, and draw their names from the seed. Before, they were passed on.
    TemporaryFiles,
    /// The hooks in axum and actix-web show their requests to a race. Before, only sockets and `RaceLayer` did.
    FrameworkRequests,
    /// The response to a held request has the ids of the present execution. Before, it kept those of the default schedule.
    PresentValues,
    /// Events show SQLite's statements, and in a race of requests their callers and functions. Older pins have none of these.
    HandlerEvents,
    /// A request to a server takes virtual time. Before, it took none, and see [`SHORT_HOLD_DIVISOR`].
    RequestTime,
    /// A delayed child process stays stopped while the test sleeps. Before, it went on.
    LateChildren,
    /// An execution ends soon after the panic of a task that nobody can join. Before, it ran to its end or its limit.
    EndAfterPanic,
    /// TCP retransmits with backoff on a cut link, and gives up in the end. `kernel/tcp/old_traces.rs` has the older rules.
    Retransmission,
    /// The closure of `Node::start` and all tasks on a node's runtime belong to that node, and crash with it. In older traces the
    /// closure belongs to the test's host, and each task to the host that has spawned it.
    WholeNodes,
    /// The look-up of a node ignores case, finds a node that has not started yet, and can fail as a fault. In older traces it
    /// never fails, and finds only a started node with exactly that name.
    Lookups,
    /// In an incident, every reading of the clock takes a microsecond, and only a long turn is ever interrupted. In older traces a
    /// reading takes that long only if the stack shows the user's own code, and every turn is checked for spinning and for packets.
    IncidentsWithoutStacks,
    /// In an incident, the eventfd that wakes a runtime is simulated. In older traces it is real, so epoll reports it first.
    SimulatedWakers,
    /// Freed memory is poisoned and not reused at once, and a fatal signal has a thread and a place. In older traces the allocator
    /// reuses a block at once, and a crash is reported only as "killed by signal 11".
    FreedMemory,
    /// `pthread_spin_lock` is a step, and waits like a mutex. In older traces it is passed on.
    SpinLocks,
    /// A simulated object may have a placeholder for its descriptor. In older traces each has a real object, so the descriptors have
    /// other numbers, and a crash closes them in another order.
    Placeholders,
    /// A finished thread's stack serves a later thread, and the number of threads has a limit. In older traces each thread has new addresses.
    ThreadReuse,
    /// The workspace's executables run inside the simulation. In older traces every child process is real.
    Programs,
    /// A node fails as a process does, a program that listens becomes a node, and a set-up's writes count as synced. In older traces
    /// `exit` ends the whole test, a crash stops a library's threads, and the loss of a directory takes other nodes' files along.
    NodeProcesses,
    /// Each real child process takes a millisecond of virtual time. In older traces a quick child takes none.
    ChildTime,
    /// The times of a file that was just changed are those of the test's clock. In older traces they are the real ones.
    FileTimes,
    /// A thread that has yielded very often lets the waiter that it wakes run first. In older traces it can starve that waiter.
    FairWakes,
    /// The threads of a runtime end only after its polls that have called `block_in_place`. In older traces they end at once.
    PollsInPlace,
    /// A logger's check of its level does not show that a task has gone on after a timeout. In older traces it does.
    LogFilters,
    /// A real child process can connect to the test's listeners. In older traces the child's connection is refused.
    InboundConnections,
}

impl Rule {
    /// The first revision that has this rule.
    pub(super) fn since(self) -> u32 {
        match self {
            Self::ChildDelays
            | Self::ExactWorkers
            | Self::WorkerHooks
            | Self::RangeLocks
            | Self::SendfileToStreams
            | Self::CounterJitter
            | Self::SimulatedSignalHandlers
            | Self::SleepsAsTimeouts
            | Self::SuspectedGuards => 2,
            Self::PowerCuts | Self::AllFileCalls => 3,
            Self::StrictDisk
            | Self::PathSystemCalls
            | Self::TemporaryFiles
            | Self::RequestTime
            | Self::LateChildren => 4,
            Self::Timeline
            | Self::EndAfterPanic
            | Self::RequestNames
            | Self::RequestSenders
            | Self::FrameworkRequests
            | Self::PresentValues
            | Self::HandlerEvents => 5,
            Self::Retransmission
            | Self::WholeNodes
            | Self::Lookups
            | Self::IncidentsWithoutStacks
            | Self::SimulatedWakers
            | Self::FreedMemory
            | Self::SpinLocks => 6,
            Self::Placeholders
            | Self::ThreadReuse
            | Self::Programs
            | Self::NodeProcesses
            | Self::ChildTime
            | Self::FileTimes
            | Self::FairWakes
            | Self::PollsInPlace
            | Self::LogFilters
            | Self::InboundConnections
            | Self::PresentWording => 7,
        }
    }
}

/// Crashes the file at `path` as before [`Rule::PowerCuts`].
///
/// `outcome` is 0, or the number of one of the [`WHOLE_FILE_OUTCOMES`] from 1. `revert` undoes all unsynced writes to the file.
/// `synced_length` is the length that the file then has, if those writes have changed its length.
pub fn crash_whole_file(
    path: &Path,
    outcome: u32,
    synced_length: Option<u64>,
    revert: impl FnOnce() -> io::Result<()>,
) -> io::Result<()> {
    let newest = fs::read(path)?;
    if outcome != 1 {
        revert()?;
    }
    let (2, Some(synced)) = (outcome, synced_length) else { return Ok(()) };
    let (end, mut file) = (newest.get(synced as usize..).unwrap_or_default(), File::options().write(true).open(path)?);
    file.seek(SeekFrom::Start(synced))?;
    file.write_all(&end[..end.len() / 2])
}
