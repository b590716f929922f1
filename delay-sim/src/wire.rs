//! What cargo-delay and the simulator say to each other: a [`Schedule`] one way, and [`Reply`] lines the other.
//!
//! Both sides are built from the same sources, so only the text of [`Settings`], which traces hold, has to stay readable.

use crate::scenario::{Call, Callable, Scenario, Text};
use std::{fmt, str::FromStr};

/// Names the file with a [`Code`] for each [`CODE_BYTES`] of the executable. Without it the simulator passes every call on.
pub const MAP_ENV: &str = "CARGO_DELAY_SIM_MAP";

/// The extension of the file beside it that names functions: a line `START NAME` for each, in the order of addresses.
pub const FUNCTIONS_EXTENSION: &str = "functions";

/// Names the file for what an execution prints.
pub const OUTPUT_ENV: &str = "CARGO_DELAY_SIM_OUTPUT";

/// Holds one request, to run in this very process and on its terminal, as under a debugger.
pub const REQUEST_ENV: &str = "CARGO_DELAY_SIM_REQUEST";

/// The alignment of functions.
pub const CODE_BYTES: usize = if cfg!(target_arch = "x86_64") { 16 } else { 4 };

/// In the file of [`MAP_ENV`], this bit marks the code with which tokio's runtime keeps track of tasks, timers and sockets.
pub const HOUSEKEEPING: u8 = 0x80;

/// The name of the thread that runs the test's body.
pub const MAIN: &str = "main";

/// Begins the text of the note on a new task or thread. Its name follows.
pub const SPAWNS: &str = "spawns ";

/// Begins the text of a [`Kind::Disk`] event that names a file or directory which was not synced.
pub const MISSING_SYNC: &str = "missing: a sync of ";

/// The addresses that stand for all files, and for all sockets.
pub const FILES: usize = 1;
pub const SOCKETS: usize = 2;

/// The weight of a place inside one call of a lock or channel. Only samples try these places.
pub const WITHIN_CALL: u32 = 1;

/// The weight of a place at a request to a server. No other place has this weight.
pub const REQUEST: u32 = 48;

/// At this step an execution that only waits beside a ticker says so, in case it is ended for its time.
pub const IDLE_STEPS: u32 = 2_000_000;

/// In nanoseconds, the unit of virtual time.
pub const MILLISECOND: u64 = 1_000_000;

/// A loaded machine holds a task up for so many milliseconds. Only to make a timeout expire is one later than that.
pub const LATENESS: u32 = 100;

/// The revision of the simulator's rules. A rule that adds steps would shift the deviations of a saved trace, so such a rule
/// applies only from a new revision on. Traces that name no revision have the first.
pub const REVISION: u32 = 4;

/// The alternatives of a [`Deviation`] at an operation. Traces hold these numbers.
pub mod delay {
    /// Until the others wait.
    pub const LONG: u32 = 1;
    pub const ONE_TURN: u32 = 2;
    pub const PAST_TIMER: u32 = 3;
    /// As [`LONG`], but after the operation: what comes next is in code that has no steps.
    pub const AFTER: u32 = 4;
    /// As [`LONG`], and for each other task that comes to the same call.
    pub const ALL: u32 = 5;
    /// Until another has used the same word, and no longer. If none does, as [`LONG`].
    pub const UNTIL_PASSED: u32 = 6;
    /// The same, and again whenever the task comes back to this call.
    pub const EACH_TIME: u32 = 7;
    /// A number above this: for so many milliseconds.
    pub const LATE: u32 = 1000;
}

/// Defines an enum whose variants have names in text.
macro_rules! named {
    ($(#[$doc:meta])* $name:ident { $($(#[$meaning:meta])* $variant:ident = $word:literal,)* }) => {
        $(#[$doc])*
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
        pub enum $name { $($(#[$meaning])* $variant,)* }

        impl $name {
            /// All variants, in order.
            pub const ALL: &[Self] = &[$(Self::$variant),*];
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(match self { $(Self::$variant => $word,)* })
            }
        }

        impl FromStr for $name {
            type Err = String;

            fn from_str(word: &str) -> Result<Self, String> {
                match word {
                    $($word => Ok(Self::$variant),)*
                    _ => Err(format!("`{word}` is not one of {}", [$($word),*].join(", "))),
                }
            }
        }
    };
}

pub(crate) use named;

/// Whose code a function is. Of a type and a trait, the later variant wins.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Code {
    /// Only passes calls on.
    Glue,
    /// Drops a value of std or tokio.
    Cleanup,
    /// A logger. The order of its counters and locks decides nothing.
    Logging,
    /// Drops a value. It is the caller where there is no other, as when a task is aborted.
    Drop,
    /// Clones or drops an `Arc`.
    Refcount,
    /// A table of waiting threads, keyed by address. Its operations are no steps: their number depends on the heap.
    Parking,
    /// A lock, channel, atomic or socket.
    Primitive,
    /// The runtime, below which no caller is to blame.
    Runtime,
    /// A dependency.
    Crate,
    /// The user's workspace.
    Own,
}

impl Code {
    /// All variants, in order.
    pub const ALL: [Self; 10] = [
        Self::Glue,
        Self::Cleanup,
        Self::Logging,
        Self::Drop,
        Self::Refcount,
        Self::Parking,
        Self::Primitive,
        Self::Runtime,
        Self::Crate,
        Self::Own,
    ];

    /// Reads a byte of the file of [`MAP_ENV`].
    pub fn of(byte: u8) -> Self {
        Self::ALL[usize::from(byte & !HOUSEKEEPING)]
    }
}

named! {
    /// The order of ready tasks that costs no delay.
    Explorer {
        /// In the order in which they were woken.
        Rr = "rr",
        /// The last one woken first.
        Rtc = "rtc",
        /// By a random rank for each wake.
        Prr = "prr",
        /// By a random rank for each task.
        Ordered = "ordered",
    }
}

named! {
    /// A kind of fault with a budget.
    Fault {
        Drop = "drop",
        Duplicate = "duplicate",
        Partition = "partition",
        Crash = "crash",
        IoError = "io-error",
        PartialPartition = "partial-partition",
    }
}

named! {
    /// A setting that is on or off.
    Switch {
        /// `#[tokio::test]` keeps its flavor.
        AsWritten = "as-written",
        /// A delay may last until the next timer.
        RealTime = "real-time",
        /// Reads and writes are never cut short.
        NoShortIo = "no-short-io",
        /// A panic of a task that nobody joins is no failure.
        NoTaskPanics = "no-task-panics",
        /// When the body has returned, its tasks run until they wait.
        Lingers = "lingers",
        /// One task may be late by a span of time.
        SlowTasks = "slow-tasks",
        /// One timer may expire while the work beside it waits.
        Cancellation = "cancellation",
        /// A task waits for one of its runtime's workers, or in the LIFO slot of one.
        Workers = "workers",
        /// A task may use up its cooperative budget at any of tokio's resources. No task is delayed.
        Yields = "yields",
        /// The failure was found with real sleeps, so its replay needs them too. The simulator itself goes by [`Pace`].
        RealSleeps = "real-sleeps",
        /// The simulator follows the test's HTTP requests, so that a [`Scenario`] can race them.
        RaceRequests = "race-requests",
        /// A delayed child process goes on as soon as the test sleeps.
        NoLateChildren = "no-late-children",
        /// The crash of a `crash_test` stops no thread. The workload runs to its end, and then its later changes are undone.
        DeferredCrash = "deferred-crash",
        /// The driver sets no failure aside. The trace of a failure that was set aside has this switch.
        NoExcuses = "no-excuses",
    }
}

named! {
    /// Which waits take real time once the test has a server or a child process. Waits for an answer always do.
    Pace {
        Virtual = "virtual",
        /// Sleeps take real time, and the time of a slow request passes on the test's clock.
        Sleeps = "sleeps",
        /// So does the wait of a late task.
        All = "all",
    }
}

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
        /// It has done so.
        Deviation = "deviation",
        /// A server gets a statement. The text holds no values, and the address is a hash of its first table or key, or 0.
        Request = "request",
        /// The same, and the other tasks go on before the server has answered.
        Unanswered = "unanswered",
        /// Only for the reader.
        Note = "note",
        /// A change of a file or directory that a crash or a failed sync has lost or kept. The site is that of the change.
        Disk = "disk",
        /// The address is that of its message in the output. The text names the task, if that is no process.
        Panic = "panic",
        /// The address is where the output has got to.
        Print = "print",
        /// `block_on` polls its future, or a task that is no process.
        Poll = "poll",
        /// One of tokio's timers is ready.
        Fires = "fires",
        /// The last operation of a task that has not ended. If it is woken, the text says why it does not run.
        Waits = "waits",
    }
}

impl Kind {
    /// Whether it is a step that touches an address.
    pub fn is_operation(self) -> bool {
        matches!(self, Self::Read | Self::Count | Self::Write)
    }
}

named! {
    /// What an execution has shown about itself.
    Fact {
        /// libtest has started the test's thread through the simulator. Without this, nothing was simulated.
        HasBody = "has-body",
        HasRuntime = "has-runtime",
        /// Beside the body, tasks have run.
        HasTasks = "has-tasks",
        /// A `select!` has begun at a random branch.
        Selects = "selects",
        /// It has asked for random numbers, other than the keys of std's hash maps.
        Draws = "draws",
        /// The test has a named server and has asked for random bytes, which then differ in every execution.
        DrawsFresh = "draws-fresh",
        /// Two tasks or threads were ready at once.
        HasOrders = "has-orders",
        /// The test leaves its flavor to the default.
        MayConvert = "may-convert",
        /// It pauses tokio's clock, which only `current_thread` can do.
        PausesTime = "pauses-time",
        HasNodes = "has-nodes",
        /// It has come to a step at which a node may crash.
        MayCrash = "may-crash",
        /// With each [`FaultPoint`] and a tab after it. Only an execution without deviations says this, along with its branches.
        FaultPoints = "fault-points",
        /// With the number of all crash points, of which a long execution lists only some.
        CrashPoints = "crash-points",
        /// The workload of a `crash_test` shares a thread or a runtime with the rest of the test.
        SharesThreads = "shares-threads",
        /// With a [`Branch`] and a tab for each deviation that has crashed a node. Its alternative is an upper bound on the number of
        /// disk states, which is exact if the deviation has chosen the last state.
        Crashes = "crashes",
        /// If it fails, it has only stopped at an injected I/O error.
        StopsAtIoError = "stops-at-io-error",
        /// tokio is built without the multi-threaded runtime.
        CannotConvert = "cannot-convert",
        /// A read or write was cut short.
        HasShortIo = "has-short-io",
        /// The program has slept, or waited with a timeout.
        UsesTime = "uses-time",
        /// The workspace's code has done so itself. Only the first execution of a search says this.
        HasOwnTimer = "has-own-timer",
        /// Two lines of the workspace's code overlap. See [`Relevance`].
        Overlaps = "overlaps",
        /// A task was late. With the milliseconds.
        IsLate = "is-late",
        /// A delayed child process has stayed stopped while the test slept.
        HasLateChild = "has-late-child",
        /// A child process that was to be delayed has ended before the simulator could stop it.
        MissesChild = "misses-child",
        /// It was late for its own `timeout` or `select!`.
        Cancels = "cancels",
        /// If it fails, it has made no new call since a timeout expired. With the time of the expiry, less the lateness.
        GivesUp = "gives-up",
        /// With a [`Suspect`] and a space for each expired timer that may only guard against a hang.
        Suspects = "suspects",
        /// The timer of its probe has expired only after the work beside that timer had begun.
        ProbeCutsWork = "probe-cuts-work",
        /// With the scope of each timer that has fired, and a space after it.
        Fired = "fired",
        /// The user's code has polled one of tokio's resources with a limited cooperative budget.
        UsesBudget = "uses-budget",
        /// A task was made to use up that budget.
        Yields = "yields",
        /// If it fails, it has not waited for work that the schedule holds back for longer than a test has to expect.
        DoesNotWait = "does-not-wait",
        /// A timer was set when it ended.
        HasTimer = "has-timer",
        /// A `current_thread` test ran on the multi-threaded runtime.
        IsConverted = "is-converted",
        /// The test has asked that its set-up is not explored.
        SkipsSetUp = "skips-set-up",
        /// It has more events than are kept.
        IsTooLong = "is-too-long",
        Deadlock = "deadlock",
        /// It has reached its most steps.
        Cut = "cut",
        /// See [`IDLE_STEPS`].
        Idles = "idles",
        /// It went on beyond them, with a clock that leaps.
        HasLeapt = "has-leapt",
        /// Nothing has woken the body for long, and no timer did then.
        IsStuck = "is-stuck",
        /// With the callers of the first few, as [`Addresses`].
        Panic = "panic",
        /// With the name of the task or thread.
        Overflow = "overflow",
        /// It has had its real time.
        TimedOut = "timed-out",
        /// It has passed its limit on memory.
        OutOfMemory = "out-of-memory",
        /// With an [`Evaluation`] and a tab for each `sometimes!` line that it has evaluated.
        Conditions = "conditions",
        /// With the caller of the panic.
        UnjoinedPanic = "unjoined-panic",
        /// It ended at something that cannot be simulated, in words.
        Unsupported = "unsupported",
        /// With the names of the environment variables that it has found set, each after a space.
        ReadsVariables = "reads-variables",
        /// With each [`Branch`] and a tab after it. An execution that has too many does not say this.
        Branches = "branches",
        /// It has bound or sent a datagram to an address outside the test, in words.
        Unreachable = "unreachable",
        /// With the addresses and host names to which it got no connection, each before a tab.
        Refused = "refused",
        /// With the ports and Unix sockets at which the test or its children have listened, each before a tab.
        Binds = "binds",
        /// It has ended at its connection to this allowed address, which is not open yet.
        WantsServer = "wants-server",
        /// It has ended at the start of a child process, which may be meant to listen on a simulated free port.
        WantsRealPorts = "wants-real-ports",
        /// It has ended because a named server takes no connection. With the address and the error.
        ServerIsDown = "server-is-down",
        /// It has had a real connection.
        UsesServer = "uses-server",
        /// A server has closed a connection that the test still used.
        ServerHangsUp = "server-hangs-up",
        /// With each [`Database`] that a server has created or dropped, in order, and a tab after it.
        Databases = "databases",
        /// On its servers it has used only databases that it has created, and the Redis keys whose hashes follow, each before a tab.
        OwnData = "own-data",
        /// With the number of steps that take about as long as its servers and child processes have.
        OutsideWork = "outside-work",
        /// The test's clock has run ahead of that of a server or child process, or has stood still while one of them was slow.
        SkipsRealTime = "skips-real-time",
        /// The race of its [`Scenario`] has begun. With the first and the last step of the racing calls, and a space between them.
        Raced = "raced",
        /// With [`Addresses`]: for every few milliseconds of processor time, the running code of a dependency or 0.
        Samples = "samples",
    }
}

/// Everything that decides an execution but its seed and deviations.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Settings {
    pub explorer: Explorer,
    pub switches: Vec<Switch>,
    pub faults: Vec<(Fault, u32)>,
    /// See [`REVISION`].
    pub revision: u32,
    /// The Unix time at which the clock starts, in seconds. Without one, it starts on 2027-01-01.
    pub date: Option<u64>,
    pub scenario: Option<Scenario>,
}

impl Settings {
    /// What the text begins with. Saved traces hold it, also those of tests without tokio.
    pub const PREFIX: &str = "tokio ";

    /// Settings for a new search, still without a date.
    pub fn new(switches: Vec<Switch>, faults: Vec<(Fault, u32)>) -> Self {
        Self { explorer: Explorer::Rr, switches, faults, revision: REVISION, date: None, scenario: None }
    }

    /// Whether these are the settings of a trace that has the first [`REVISION`].
    pub fn is_legacy(&self) -> bool {
        self.revision < 2
    }

    /// Whether a crash can lose any unsynced block, length or name. Before revision 3 it only reverted whole files.
    pub fn has_power_cuts(&self) -> bool {
        self.revision >= 3
    }

    /// Whether a request to a server takes virtual time. Before revision 4 it took none.
    pub fn has_request_time(&self) -> bool {
        self.revision >= 4
    }

    /// Whether a crash can come at every call on a file, tear a block, and undo a rename whose new directory is not synced. Before
    /// revision 4, it could not, and fewer calls were followed.
    pub fn has_strict_disk(&self) -> bool {
        self.revision >= 4
    }

    /// Whether a delayed child process stays stopped while the test sleeps. Before revision 4 it went on.
    pub fn has_late_children(&self) -> bool {
        self.revision >= 4 && !self.has(Switch::NoLateChildren)
    }

    pub fn has(&self, switch: Switch) -> bool {
        self.switches.contains(&switch)
    }

    /// The same settings with `switch` on.
    #[must_use]
    pub fn with(&self, switch: Switch) -> Self {
        let mut settings = self.clone();
        settings.switches.extend((!self.has(switch)).then_some(switch));
        settings
    }

    /// The same settings with `switch` off.
    #[must_use]
    pub fn without(&self, switch: Switch) -> Self {
        Self { switches: self.switches.iter().copied().filter(|it| *it != switch).collect(), ..self.clone() }
    }

    /// Whether a task may be late, in either way.
    pub fn has_lateness(&self) -> bool {
        self.has(Switch::SlowTasks) || self.has(Switch::Cancellation)
    }
}

/// Reads `drop=1` and the like.
pub fn parse_fault(text: &str) -> Result<(Fault, u32), String> {
    let (kind, most) = text.split_once('=').ok_or("expected a fault and a number, such as drop=1")?;
    Ok((kind.trim().parse()?, most.trim().parse().map_err(|_| format!("`{most}` is not a number"))?))
}

impl fmt::Display for Settings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}{}", Self::PREFIX, self.explorer)?;
        self.switches.iter().try_for_each(|switch| write!(f, " {switch}"))?;
        self.faults.iter().try_for_each(|(fault, most)| write!(f, " {fault}={most}"))?;
        if !self.is_legacy() {
            write!(f, " revision={}", self.revision)?;
        }
        self.date.map_or(Ok(()), |date| write!(f, " date={date}"))?;
        self.scenario.as_ref().map_or(Ok(()), |scenario| write!(f, " race={scenario}"))
    }
}

impl FromStr for Settings {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let mut words = text.strip_prefix(Self::PREFIX).ok_or("it does not belong to an unchanged test")?.split(' ');
        let explorer = words.next().unwrap_or_default().parse()?;
        let mut settings = Self { explorer, revision: 1, ..Self::new(Vec::new(), Vec::new()) };
        for word in words {
            let invalid = |_| format!("`{word}` does not end in a number");
            match word.split_once('=') {
                None => settings.switches.push(word.parse()?),
                Some(("revision", number)) => settings.revision = number.parse().map_err(invalid)?,
                Some(("date", seconds)) => settings.date = Some(seconds.parse().map_err(invalid)?),
                Some(("race", scenario)) => settings.scenario = Some(scenario.parse()?),
                Some(_) => settings.faults.push(parse_fault(word)?),
            }
        }
        if settings.revision > REVISION {
            return Err("it was saved by a newer cargo-delay".to_owned());
        }
        Ok(settings)
    }
}

/// Defines a struct whose text is its fields with a separator after each.
macro_rules! record {
    ($(#[$doc:meta])* $name:ident $separator:literal { $($(#[$meaning:meta])* $field:ident: $type:ty,)* }) => {
        $(#[$doc])*
        #[derive(Clone, PartialEq, Eq, Hash, Debug)]
        pub struct $name { $($(#[$meaning])* pub $field: $type,)* }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                $(write!(f, "{}{}", self.$field, $separator)?;)*
                Ok(())
            }
        }

        impl FromStr for $name {
            type Err = ();

            fn from_str(text: &str) -> Result<Self, ()> {
                let mut fields = text.split([$separator]);
                Ok(Self { $($field: fields.next().and_then(|field| field.parse().ok()).ok_or(())?,)* })
            }
        }
    };
}

pub(crate) use record;

record! {
    /// What a step does and in which function, as the hashes of their names. Edits elsewhere leave it as it is.
    #[derive(Copy, Default)]
    Label ':' {
        operation: u32,
        function: u32,
    }
}

impl Label {
    /// Stands for any step but a [`Kind::Count`]. Traces that name no operation count these.
    pub const ANY: Self = Self { operation: 0, function: 0 };

    /// Of a text such as `at Mutex::lock in Cart::add`.
    pub fn of(text: &str) -> Self {
        let (operation, function) = text.split_once(" in ").unwrap_or((text, ""));
        Self { operation: mix_bytes(1, operation) as u32, function: mix_bytes(1, function) as u32 }
    }
}

record! {
    /// A departure from the explorer's order. It counts only its own task's steps with one label, so it stays valid
    /// when other deviations are removed, or the program is edited.
    Deviation ',' {
        process: String,
        label: Label,
        /// From 1.
        nth: u32,
        /// From 1.
        alternative: u32,
    }
}

record! {
    /// A deviation that took place.
    Taken '\t' {
        step: u32,
        deviation: Deviation,
        /// Of its label.
        text: String,
    }
}

record! {
    /// The `nth` step at a place, from 1.
    #[derive(Copy)]
    Visit ':' {
        place: u64,
        nth: u32,
    }
}

record! {
    /// Return addresses of an operation, from the start of the executable; 0 where there is none.
    #[derive(Copy, Default)]
    Site ',' {
        /// In the outermost [`Code::Primitive`].
        callee: u32,
        /// In the innermost [`Code::Crate`] or [`Code::Own`].
        caller: u32,
        /// In the innermost [`Code::Own`].
        own: u32,
    }
}

/// Return addresses, from the start of the executable.
#[derive(Clone, Default, PartialEq, Eq, Hash, Debug)]
pub struct Addresses(pub Vec<u32>);

impl fmt::Display for Addresses {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.iter().try_for_each(|address| write!(f, "{address},"))
    }
}

impl FromStr for Addresses {
    type Err = std::num::ParseIntError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        text.split_terminator(',').map(str::parse).collect::<Result<_, _>>().map(Self)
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
        /// It is a short read or a fault, and no delay.
        is_choice: bool,
        relevance: Relevance,
        /// The step of this execution at which it would take place.
        step: u32,
        deviation: Deviation,
    }
}

record! {
    /// A deviation that a complete search has to try.
    Branch ';' {
        /// As of a [`Candidate`].
        after: usize,
        deviation: Deviation,
    }
}

record! {
    /// A step at which a node may crash, or a call on a file may fail.
    FaultPoint ';' {
        fault: Fault,
        /// As of a [`Candidate`].
        place: u64,
        /// From 1, among the points that have the same call and unsynced changes from the same calls.
        nth: u32,
        /// With the highest alternative. For a crash, that is an upper bound on the number of disk states.
        deviation: Deviation,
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
        text: String,
    }
}

record! {
    /// A timer that has expired before a test failed.
    #[derive(Copy)]
    Suspect ':' {
        /// A hash of the calls in which the timer is polled. It is the same in every execution of one binary.
        scope: u64,
        /// When it expired, less the lateness.
        nanoseconds: u64,
    }
}

record! {
    /// A database that a server has created or dropped.
    #[derive(Copy)]
    Database ':' {
        /// A hash.
        name: u64,
        exists: bool,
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

record! {
    /// How far an execution may go, and what it tells.
    #[derive(Copy)]
    Limits ',' {
        steps: u32,
        /// Of real time.
        milliseconds: u32,
        /// Resident bytes.
        memory: u64,
        /// The step before which a debugger is to stop, or 0.
        stop: u32,
        /// Events instead of candidates.
        is_narrated: bool,
        /// Also [`Fact::Branches`] and, without deviations, the [`Relevance`] of each candidate.
        is_proving: bool,
        /// Also [`Fact::Samples`].
        is_profiled: bool,
        pace: Pace,
        /// In milliseconds, the longest silence that a paced execution waits through before its clock jumps.
        patience: u32,
        /// The scope of a [`Suspect`], or 0. The first timer there expires before the work beside it has begun.
        probe: u64,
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

    /// Reads what `Display` has written.
    pub fn parse(item: &str) -> Option<Self> {
        item.split_once(' ').map(|(step, text)| Self::new(text, step.parse().ok()))
    }
}

impl fmt::Display for Evaluation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let step = self.held_after.map_or("never".to_owned(), |step| step.to_string());
        write!(f, "{step} {}: {}", self.place, self.name)
    }
}

/// One execution.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Schedule {
    pub settings: Settings,
    pub seed: u64,
    pub deviations: Vec<Deviation>,
    /// Further deviations, by place, since each changes the numbers of the steps after it. The reply tells what they came to.
    pub sweep: Vec<Visit>,
    /// The responses that the test's requests have had in its default schedule, from the first request that the scenario races to
    /// the last. The test gets them in place of the responses that a race delays or changes.
    pub usual_responses: Vec<Text>,
}

impl Schedule {
    /// One without a sweep.
    pub fn new(settings: Settings, seed: u64, deviations: Vec<Deviation>) -> Self {
        Self { settings, seed, deviations, sweep: Vec::new(), usual_responses: Vec::new() }
    }

    /// The same schedule with `switch` on.
    #[must_use]
    pub fn with(&self, switch: Switch) -> Self {
        Self { settings: self.settings.with(switch), ..self.clone() }
    }

    /// The line that asks for this execution.
    pub fn request(&self, limits: Limits) -> String {
        let mut fields = vec![limits.to_string(), self.settings.to_string(), self.seed.to_string()];
        fields.push(self.sweep.iter().map(|visit| visit.to_string() + " ").collect());
        fields.push(self.usual_responses.len().to_string());
        fields.extend(self.usual_responses.iter().map(ToString::to_string));
        fields.extend(self.deviations.iter().map(ToString::to_string));
        fields.join("\t") + "\n"
    }

    /// Reads such a line.
    pub fn from_request(line: &str) -> Option<(Self, Limits)> {
        let mut fields = line.trim_end_matches('\n').split('\t');
        let (limits, settings, seed) =
            (fields.next()?.parse().ok()?, fields.next()?.parse().ok()?, fields.next()?.parse().ok()?);
        let sweep = fields.next()?.split_whitespace().map(str::parse).collect::<Result<_, _>>().ok()?;
        let responses = fields.next()?.parse().ok()?;
        let usual_responses = fields.by_ref().take(responses).map(str::parse).collect::<Result<_, _>>().ok()?;
        let deviations = fields.map(str::parse).collect::<Result<_, _>>().ok()?;
        Some((Self { settings, seed, deviations, sweep, usual_responses }, limits))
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
    /// The calls that have led to some events, innermost first.
    Stack(Addresses),
    Callable(Callable),
    Call(Call),
    Fact(Fact, String),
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
            Self::Stack(stack) => write!(f, "stack {stack}"),
            Self::Callable(callable) => write!(f, "callable {callable}"),
            Self::Call(call) => write!(f, "call {call}"),
            Self::Fact(fact, text) => write!(f, "{fact} {text}"),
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
            ("stack", rest) => Self::Stack(rest.parse().ok()?),
            ("callable", rest) => Self::Callable(rest.parse().ok()?),
            ("call", rest) => Self::Call(rest.parse().ok()?),
            ("totals", rest) => Self::Totals(rest.parse().ok()?),
            ("exit", rest) => Self::Exit(rest.parse().ok()?),
            (fact, rest) => Self::Fact(fact.parse().ok()?, rest.to_owned()),
        })
    }
}

/// SplitMix64's output function over two numbers. Saved traces depend on it, so it cannot come from a library that may change.
pub fn mix(a: u64, b: u64) -> u64 {
    let mut x = a.wrapping_add(1).wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ b;
    x = (x ^ (x >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    x = (x ^ (x >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    x ^ (x >> 31)
}

/// Mixes each of the `bytes` into `start`.
pub fn mix_bytes(start: u64, bytes: impl AsRef<[u8]>) -> u64 {
    bytes.as_ref().iter().fold(start, |hash, byte| mix(hash, (*byte).into()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_of_each_revision_keep_their_text() {
        for (text, revision, date) in [
            ("tokio rr workers drop=1", 1, None),
            ("tokio prr yields drop=1 revision=2 date=1800000000", 2, Some(1_800_000_000)),
            ("tokio rr crash=2 io-error=1 revision=3", 3, None),
            ("tokio rr real-sleeps revision=4", 4, None),
            ("tokio rr race-requests revision=4 race=0/1/1|2/", 4, None),
        ] {
            let settings: Settings = text.parse().unwrap();
            assert_eq!((settings.revision, settings.date, settings.to_string().as_str()), (revision, date, text));
        }
        assert!("tokio rr revision=5".parse::<Settings>().is_err());
        assert!("tokio rr date=today".parse::<Settings>().is_err());
    }
}
