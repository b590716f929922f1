//! What an execution reports about itself, and the records that some of those facts hold.

use super::{
    code::Addresses,
    fact_set::{Fact, Item},
    incident::{Incident, Scale},
    memory::Culprit,
    pairs::SharedUse,
    schedule::Deviation,
    settings::Fault,
};
use crate::{
    scenario::{Obstacle, Text},
    text::{named, record},
};
use std::{fmt, str::FromStr};

/// Declares each fact as a constant of [`Fact`], with the type of its value unless it is a flag.
macro_rules! facts {
    ($($(#[$meaning:meta])* $name:ident $(: $type:ty)? = $word:literal,)*) => {
        named! {
            /// Identifies a [`Fact`] of any type.
            FactName { $($name = $word,)* }
        }

        #[expect(non_upper_case_globals, reason = "these are used like the variants of an enum")]
        impl Fact {
            $($(#[$meaning])* pub const $name: Fact<$($type)?> = Fact::new(FactName::$name);)*
        }
    };
}

facts! {
    /// libtest has started the test's thread through the simulator. Without this, nothing was simulated.
    HasBody = "has-body",
    HasRuntime = "has-runtime",
    /// Beside the body, tasks have run.
    HasTasks = "has-tasks",
    /// A `select!` has begun at a random branch.
    Selects = "selects",
    /// The program has asked for random numbers, other than the keys of std's hash maps, and has got them from the seed.
    Draws = "draws",
    /// Code other than the runtime has made one of std's hash maps, whose keys come from the seed.
    DrawsHashKeys = "draws-hash-keys",
    /// Such code has read a clock, from which generators such as `fastrand` take their seeds.
    ReadsClock = "reads-clock",
    /// The test has a named server and has asked for random bytes, which then differ in every execution.
    DrawsFresh = "draws-fresh",
    /// The program has asked for random bytes, other than the keys of std's hash maps.
    DrawsRandom = "draws-random",
    /// The workspace's code has read the date, itself or through a dependency.
    ReadsDate = "reads-date",
    /// The workspace's code has itself read the monotonic clock.
    MeasuresTime = "measures-time",
    /// The workspace's code has itself read the metadata of a file.
    ReadsFileTimes = "reads-file-times",
    /// The program has asked for the metrics of a tokio runtime.
    ReadsMetrics = "reads-metrics",
    /// The workspace's code has itself asked for the number of processors.
    CountsProcessors = "counts-processors",
    /// The workspace's code or a dependency other than the runtime has asked for the number of processors, and has got this answer.
    Processors: u32 = "processors",
    /// The test or one of its programs has called `current_exe`.
    ReadsOwnPath = "reads-own-path",
    /// Two tasks or threads were ready at once.
    HasOrders = "has-orders",
    /// The test leaves its flavor to the default.
    MayConvert = "may-convert",
    /// The test pauses tokio's clock, which only `current_thread` can do.
    PausesTime = "pauses-time",
    /// The test has nodes, with these names.
    HasNodes: Vec<String> = "has-nodes",
    /// A program that listens has become a node, although the test has not started that program through `Node::start`.
    HasServerNodes = "has-server-nodes",
    /// A node has exited with an error, and the test has not read the status.
    NodeExits = "node-exits",
    /// A thread that a library has started on a node has left that node. The fast build cannot tell such threads from others.
    OutlivesNode = "outlives-node",
    /// The name of the first file to which two nodes have written.
    NodesShareFile: String = "nodes-share-file",
    /// The names of the hosts. Only an execution with a timeline reports this.
    Hosts: Vec<String> = "hosts",
    /// The stacks that use a socket. Only a narrated execution reports this.
    SocketTypes: Vec<SocketUse> = "socket-types",
    /// The runtime of the test's function has run a task on that function's thread.
    BodyRunsTasks = "body-runs-tasks",
    /// The program has sent or connected to a simulated socket.
    UsesNetwork = "uses-network",
    /// A test with a `Node` has called `limit_outages`, `skew` or `drift`. So it gets incidents even without any fault.
    StatesEnvironment = "states-environment",
    /// The test has called `skew` or `drift`.
    AllowsWrongClocks = "allows-wrong-clocks",
    /// The kinds of fault that have had a budget, if there are any.
    AllowedFaults: Vec<AllowedFault> = "allowed-faults",
    /// The incident that took place.
    Incident: Incident = "incident",
    /// The scale that the execution was asked to measure.
    Scale: Scale = "scale",
    /// The incident has had an outage, and the test had not stated the limits of outages.
    HasUnstatedOutage = "has-unstated-outage",
    /// The execution has come to a step at which a node may crash.
    MayCrash = "may-crash",
    /// Only an execution without deviations reports these points, along with its branches.
    FaultPoints: Vec<FaultPoint> = "fault-points",
    /// The number of all crash points, of which a long execution lists only some.
    CrashPoints: u64 = "crash-points",
    /// The workload of a `crash_test` shares a thread or a runtime with the rest of the test.
    SharesThreads = "shares-threads",
    /// The deviations that have crashed a node. A branch's alternative is an upper bound on the number of disk states, which is
    /// exact if the deviation has chosen the last state.
    Crashes: Vec<Branch> = "crashes",
    /// If the test fails, it has only stopped at an injected I/O error.
    StopsAtIoError = "stops-at-io-error",
    /// tokio is built without the multi-threaded runtime.
    CannotConvert = "cannot-convert",
    /// A read or write was cut short.
    HasShortIo = "has-short-io",
    /// The program has slept, or waited with a timeout.
    UsesTime = "uses-time",
    /// The workspace's code has done so itself. Only the first execution of a search says this.
    HasOwnTimer = "has-own-timer",
    /// Two lines of the workspace's code overlap. See [`Relevance`](super::Relevance).
    Overlaps = "overlaps",
    /// A task was late, by this many milliseconds.
    IsLate: u32 = "is-late",
    /// The test has started a real child process. The list says why those children were not simulated.
    HasChildren: Vec<String> = "has-children",
    /// The test has started simulated programs, from the executables with these names.
    HasPrograms: Vec<String> = "has-programs",
    /// A child process may have run at the same time as a node: the test has started, signalled or waited for a child after its
    /// first node began, or a child was still there at the end. Such a test gets no random incidents.
    HasLastingChild = "has-lasting-child",
    /// A delayed child process has stayed stopped while the test slept.
    HasLateChild = "has-late-child",
    /// A child process that was to be delayed has ended before the simulator could stop it.
    MissesChild = "misses-child",
    /// A task was late for its own `timeout` or `select!`.
    Cancels = "cancels",
    /// If the test fails, the failing task has made no new call since a timeout expired. The value is the time of the expiry in
    /// nanoseconds, less the lateness.
    GivesUp: u64 = "gives-up",
    /// If the test fails, the failing function has made no call since the one in which a timeout expired.
    FailsAfterSameCall = "fails-after-same-call",
    /// The expired timers that may only guard against a hang.
    Suspects: Vec<Suspect> = "suspects",
    /// The timer that the execution probes has expired only after the work beside that timer had begun.
    ProbeCutsWork = "probe-cuts-work",
    /// The scope of each timer that has fired.
    Fired: Vec<u64> = "fired",
    /// The user's code has awaited something, such as a channel, at which tokio can force a busy task to yield.
    UsesBudget = "uses-budget",
    /// The schedule has forced such a yield, by using up the cooperative budget of a task.
    Yields = "yields",
    /// If the test fails, it has not waited for work that the schedule holds back for longer than a test has to expect.
    DoesNotWait = "does-not-wait",
    /// A timer was still set when the execution ended.
    HasTimer = "has-timer",
    /// A `current_thread` test ran on the multi-threaded runtime.
    IsConverted = "is-converted",
    /// The test has asked that its set-up is not explored. The value is the last step before `explore_from_here`, or 0 if only a
    /// race has ended the set-up.
    SkipsSetUp: u32 = "skips-set-up",
    /// The execution has more events than the log keeps.
    IsTooLong = "is-too-long",
    /// See [`IDLE_STEPS`](super::IDLE_STEPS).
    Idles = "idles",
    /// The execution went on beyond its limit on steps, with a clock that leaps.
    HasLeapt = "has-leapt",
    /// Nothing has woken the body for long, and no timer did then.
    IsStuck = "is-stuck",
    /// The program has panicked. The value has the callers of the first few panics.
    Panic: Addresses = "panic",
    /// The stack of the task or thread with this name has overflowed.
    Overflow: String = "overflow",
    /// The earlier access of the execution's first data race.
    DataRace: Culprit = "data-race",
    /// The number of plain accesses that the checks of memory have seen, if there were any.
    CheckedAccesses: u64 = "checked-accesses",
    /// The checks of memory have stopped at an atomic operation in assembly. The value is its file and line.
    RunsAssembly: String = "runs-assembly",
    /// An atomic load has returned an older value than the newest one. The culprit is the first store that a load has missed.
    ReadsStale: Culprit = "reads-stale",
    /// The workspace's code has used an atomic with another ordering than `SeqCst`, beside other threads or tasks.
    HasWeakAtomics = "has-weak-atomics",
    /// The program does not get its memory from `malloc`, so only its statics and stacks can be checked.
    HasOtherAllocator = "has-other-allocator",
    /// The `sometimes!` lines that the execution has evaluated.
    Conditions: Vec<Evaluation> = "conditions",
    /// The execution has changed a file that other executions can see, or has bound a Unix socket. So two cannot run at once.
    SharesFiles = "shares-files",
    /// The execution has changed a disposable path or the released target directory, and later executions see that change.
    /// The value is the first such path.
    LeavesFiles: String = "leaves-files",
    /// The execution has changed the private view of the files. The value is the first path that it has changed.
    ChangesView: String = "changes-view",
    /// The test has looked for a file below `target/delay`, and has not found it. The test may have derived that path from
    /// `CARGO_BIN_EXE_*`, which lies deeper than under `cargo test`. The value is the first such path.
    MissesBuildPath: String = "misses-build-path",
    /// The execution has paused at `explore_from_here`, as [`Limits::keeps_start`](super::Limits) asks. The list has the inode
    /// numbers of the files that the process has in use.
    KeepsStart: Vec<u64> = "keeps-start",
    /// The execution did not begin at `main`, but is a fork of a process that has paused at `explore_from_here`.
    IsFromKeptStart = "is-from-kept-start",
    /// A task has panicked, and nobody has awaited the task. The list has the caller of that panic, or of all such panics.
    UnjoinedPanic: Vec<u32> = "unjoined-panic",
    /// The panics of threads that the workspace's code has joined. The driver finds out whether that code ignores the results.
    JoinedPanics: Vec<JoinedPanic> = "joined-panics",
    /// The driver has counted one of those as a panic that nobody has awaited.
    IgnoresJoin = "ignores-join",
    /// The names of the environment variables that any code of the test or of its programs has found set. Reports hide their values.
    FindsVariables: Vec<String> = "finds-variables",
    /// The names of the variables that were read with the test's own code on the stack. A report lists them, since a replay may need them.
    ReadsVariables: Vec<String> = "reads-variables",
    /// An execution with too many branches does not report them.
    Branches: Vec<Branch> = "branches",
    /// The program has tried to bind, connect or send a datagram to this address outside the test.
    Unreachable: String = "unreachable",
    /// The addresses and host names to which the program got no connection.
    Refused: Vec<String> = "refused",
    /// The ports and Unix sockets at which the test or its children have listened.
    Binds: Vec<String> = "binds",
    /// The execution has had a real connection.
    UsesServer = "uses-server",
    /// A server has closed a connection that the test still used.
    ServerHangsUp = "server-hangs-up",
    /// The databases that a server has created or dropped, in order.
    Databases: Vec<Database> = "databases",
    /// The origins whose databases the execution has all dropped again. An origin is a hash of the calls that create a database.
    Disposable: Vec<u64> = "disposable",
    /// The writing requests that a race cannot hold.
    Unraced: Vec<UnracedRequest> = "unraced",
    /// The obstacles behind which the test may have sent requests.
    HidesRequests: Vec<Obstacle> = "hides-requests",
    /// The test calls an actix `App` without a socket, so the callers of a race share one instance of that `App`.
    SharesApp = "shares-app",
    /// The execution's events name tasks after the callers of a race of requests.
    NamesHandlers = "names-handlers",
    /// On its servers, the execution has used only databases that it has created, and the Redis keys with these hashes.
    OwnData: Vec<u32> = "own-data",
    /// The number of steps that would take about as long as the execution's servers and child processes have taken.
    OutsideWork: u64 = "outside-work",
    /// The same for the starts of its simulated programs, and for its calls on files.
    KernelWork: u64 = "kernel-work",
    /// The test's clock has run ahead of that of a server or child process, or has stood still while one of them was slow.
    SkipsRealTime = "skips-real-time",
    /// The test has slept in virtual time between two child processes, so the second child sees less time pass than the test.
    SkipsTimeBeforeChild = "skips-time-before-child",
    /// The race of the [`Scenario`](crate::scenario::Scenario), or the [`Trial`](super::Trial), has begun.
    Raced: RacingSteps = "raced",
    /// The calls of a race run one after another, and the call with this name has begun and not returned.
    OpenCall: String = "open-call",
    /// What the test shares with the others of its binary. Only the default schedule reports this.
    Footprint: Vec<SharedUse> = "footprint",
    /// The program has given a thread a subscriber of its own, so `tracing`'s cache of call sites can be wrong for that thread.
    ScopesSubscriber = "scopes-subscriber",
    /// The test runs beside the partner with this name.
    HasPartner: String = "has-partner",
    /// Beside a partner, the test's function has ended.
    EndsInPair = "ends-in-pair",
    /// Beside a partner, libtest has reported the test as failed.
    FailsInPair = "fails-in-pair",
    /// The things that the test has used after its partner had changed them, with the most likely cause first. Each has two items: the
    /// partner's change, and the test's use. Only a narrated execution reports this.
    Disturbances: Vec<SharedUse> = "disturbances",
    /// For every few milliseconds of processor time, the running code of a dependency, or 0.
    Samples: Addresses = "samples",
}

/// Lets these types be the value of a fact, or the items of its list.
macro_rules! items {
    ($($type:ty),*) => { $(impl Item for $type {})* };
}

items!(u32, u64, String, Addresses, Culprit, Incident, Obstacle, Scale);
items!(
    AllowedFault,
    Branch,
    Database,
    Evaluation,
    FaultPoint,
    JoinedPanic,
    RacingSteps,
    SharedUse,
    SocketUse,
    Suspect,
    UnracedRequest
);

record! {
    /// A deviation that a complete search has to try.
    Branch ';' {
        /// As of a [`Candidate`](super::Candidate).
        after: usize,
        deviation: Deviation,
    }
}

record! {
    /// A step at which a node may crash, or a call on a file may fail.
    FaultPoint ';' {
        fault: Fault,
        /// As of a [`Candidate`](super::Candidate).
        place: u64,
        /// From 1, among the points that have the same call and unsynced changes from the same calls.
        nth: u32,
        /// The deviation with the highest alternative. For a crash, that is an upper bound on the number of disk states.
        deviation: Deviation,
    }
}

record! {
    /// A kind of fault that has had a budget.
    #[derive(Copy)]
    AllowedFault ':' {
        fault: Fault,
        /// True if the test has set the budget itself.
        is_own: bool,
        /// The largest budget. If the test has set its own, the settings' budget does not count.
        most: u32,
        /// True if the fault could have come at some call.
        applies: bool,
        injected: u64,
    }
}

record! {
    /// A timer that has expired before a test failed.
    #[derive(Copy)]
    Suspect ':' {
        /// A hash of the calls in which the timer is polled. It is the same in every execution of one binary.
        scope: u64,
        /// When the timer expired, less the lateness.
        nanoseconds: u64,
    }
}

record! {
    /// The panic of a thread that was joined.
    #[derive(Copy)]
    JoinedPanic ':' {
        /// The callers of the panic and of `join`.
        panic: u32,
        join: u32,
    }
}

record! {
    /// A database that a server has created or dropped.
    #[derive(Copy)]
    Database ':' {
        /// A hash of the database's name.
        name: u64,
        exists: bool,
    }
}

record! {
    /// The steps of the racing calls.
    #[derive(Copy)]
    RacingSteps ':' {
        first: u32,
        /// This is `u32::MAX` while the calls still race.
        last: u32,
    }
}

named! {
    /// The types of std's sockets, with their names there.
    SocketType {
        TcpStream = "TcpStream",
        UdpSocket = "UdpSocket",
        UnixStream = "UnixStream",
        UnixDatagram = "UnixDatagram",
    }
}

record! {
    /// A call on a socket.
    #[derive(Copy)]
    SocketUse ':' {
        /// The number of the call's stack.
        stack: u32,
        socket_type: SocketType,
    }
}

record! {
    /// A writing request that a race cannot hold.
    UnracedRequest '\t' {
        name: Text,
        obstacle: Obstacle,
    }
}

/// What an execution has made of one `sometimes!` line.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Evaluation {
    /// `file:line`.
    pub place: String,
    pub name: String,
    /// The last step before the condition first held, if it did.
    pub held_after: Option<u32>,
}

impl Evaluation {
    /// Reads the `text` that the macro has for its line: the place, a colon, a space and the name.
    pub fn new(text: &str, held_after: Option<u32>) -> Self {
        let text = text.replace(char::is_control, " ");
        let (place, name) = text.split_once(": ").unwrap_or_default();
        Self { place: place.to_owned(), name: name.to_owned(), held_after }
    }
}

impl FromStr for Evaluation {
    type Err = ();

    fn from_str(item: &str) -> Result<Self, ()> {
        item.split_once(' ').map(|(step, text)| Self::new(text, step.parse().ok())).ok_or(())
    }
}

impl fmt::Display for Evaluation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let step = self.held_after.map_or("never".to_owned(), |step| step.to_string());
        write!(f, "{step} {}: {}", self.place, self.name)
    }
}
