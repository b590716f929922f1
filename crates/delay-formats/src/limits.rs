//! The built-in limits and defaults of executions, searches, recordings and stores, with what happens when a limit is exceeded.

/// The maximum number of processes in one search. One more spawn panics, and the panic is reported as a violation.
pub const PROCESSES_MAX: u32 = 1 << 24;
/// The maximum number of controlled objects in one search. Creating one more panics, and the panic is reported as a violation.
pub const OBJECTS_MAX: u32 = 1 << 26;
/// The maximum number of monitors in one execution. Registering one more panics, and the panic is reported as a violation.
pub const MONITORS_MAX: usize = 64;
/// How many objections of the monitors of a watch are kept for its end. All are told when they are made.
pub const OBJECTIONS_MAX: usize = 1_000;
/// The maximum number of bytes of a recording that wait for the disk. Further lines are dropped, and their count is recorded.
pub const RECORDING_BYTES_MAX: usize = 8 << 20;
/// How many events before a violation are shown of a recording.
pub const EVENTS_BEFORE: usize = 20;
/// How far the clock of another node may be ahead of this one's, in microseconds: one hour. What is beyond is not believed.
pub const AHEAD_MAX_MICROS: u64 = 3_600_000_000;
/// The maximum number of alternatives of one process at one state: `choose(n)` refuses a larger n.
pub const ALTERNATIVES_MAX: u32 = 1 << 16;
/// How often a process may wake itself within one step before it counts as spinning (`FuturesUnordered` wakes itself
/// once per 32 futures; nothing legitimate does it a thousand times without an op).
pub const SELF_WAKES_MAX: u32 = 1_000;
/// Polls of eager futures after which a task that nothing interrupts has to yield: tokio's cooperative budget.
pub const POLL_BUDGET: u32 = 128;
/// Looks and rounds of `select!` in one step after which a task counts as spinning: they become steps of their own.
pub const LOOKS_MAX: u32 = 1 << 16;

/// The maximum number of clock readings in a poll that cannot be interrupted.
pub const CLOCK_READS_MAX: u32 = 1 << 18;
/// Rounds without news after which a loop that calls `spin_loop` or `yield_now` counts as waiting; and ops on what threads share
/// after which any poll lets others move.
pub const SPINS_MAX: u32 = 1_000;
/// Sends, signals and looks of one poll after which the other tasks get a turn, which is a step.
pub const STREAK_MAX: u16 = 1 << 10;
/// The virtual time that they take, where tasks may be slow.
pub const STREAK_NANOS: u64 = 1_000_000;
/// Bytes of the stack of a task that can be interrupted; only what is used takes memory. Past it the test dies of a segmentation fault.
pub const STACK_BYTES: usize = 8 << 20;
/// Steps that a search goes on for although it lacks splits: most bugs need none, and are found sooner without.
pub const UNSPLIT_STEPS: u64 = 1 << 21;
/// The maximum number of acts of processes that learned execution keeps, about 100 bytes each. Beyond that nothing more is
/// learnt, and unknown steps are executed live each time.
pub const ACTS_MAX: usize = 1 << 24;
/// The maximum number of nodes in the trees of known steps, about 200 bytes each with what they lead to. Beyond that a search
/// makes each step on the World again.
pub const POINTS_MAX: usize = 1 << 20;
/// What a search may keep beside its cache (the frontier, the graph for loops, learnt steps, symbolic terms), in times `max_cache`.
pub const KEPT_PER_CACHE: u64 = 4;
/// A search may keep this many bytes beside its cache, however small `max_cache` is.
pub const KEPT_BYTES_MIN: u64 = 64 << 20;
/// The maximum size of the cache in bytes, if no limit on memory is known. When the cache is full, the search stops and says so,
/// or switches to sampling.
pub const CACHE_BYTES_DEFAULT: u64 = 4 << 30;
/// The maximum length of a line of a recording, in bytes. A file with a longer line is refused: it is no recording, or damaged.
pub const RECORDED_LINE_BYTES_MAX: u64 = 1 << 28;
/// The maximum number of choice points among which stratified sampling always draws uniformly. With more points, only half of the
/// draws are uniform, and the reported bound allows for that.
pub const UNIFORM_DRAWS_MAX: u32 = 32;
/// Steps of one execution, unless the test says otherwise.
pub const STEPS_DEFAULT: u32 = 100_000;
/// Steps from which an execution counts as long.
pub const LONG_STEPS: u32 = 2_048;
/// The maximum number of steps that an execution of the baseline makes after its deviation. If a wait lasts longer, the result
/// names that wait.
pub const RUN_ON_STEPS: u32 = 8_192;
/// The maximum number of tasks and objects in a state whose steps are cached: each new step looks at all of them.
pub const CACHED_PARTS_MAX: usize = 128;
/// The maximum number of tasks in a program whose steps are learnt. With more, nearly every step is new, and keeping it for undo
/// costs more than it saves.
pub const LEARNT_TASKS_MAX: usize = 512;
/// The maximum number of configurations of one part of an object whose linearizability is checked: from one state, 8 pending
/// calls have at most 109,601. With more, the monitor cannot decide, and the test is inconclusive.
pub const CONFIGURATIONS_MAX: usize = 1 << 17;
/// The maximum size of a stored value's encoding, in bytes. A larger write panics, and a larger length in a file counts as damage.
pub const STORED_BYTES_MAX: usize = 1 << 30;
/// Steps of the execution that comes before all others, in which lazy initialisation is done: one that goes round for ever does nothing new.
pub const WARM_UP_STEPS_MAX: u32 = 1 << 13;
/// How long the engine waits for a wake by uncontrolled code before it gives the execution up, in milliseconds.
pub const FOREIGN_WAIT_MS: u64 = 1_000;
/// Seconds after which a poll is cut off, at least; else a third of the time budget.
pub const POLL_SECONDS_MIN: u32 = 4;

/// The same without a time budget.
pub const POLL_SECONDS_DEFAULT: u32 = 60;

/// The maximum number of blocked polls that a search abandons, each with its stack. With more, the search ends as inconclusive.
pub const ABANDONED_MAX: u32 = 2_048;

/// Reads without a change after which memory that was not watched is, since a loop may wait for it.
pub const UNWATCHED_READS_MAX: u32 = 1 << 15;

/// Nanoseconds from which a timer never fires: 30 years, which tokio puts in the place of what it cannot represent.
pub const NEVER_NANOS: u64 = 30 * 365 * 86_400 * 1_000_000_000;

/// Steps between two looks at the clock.
pub const TICK_STEPS: u32 = 4_096;
/// Seconds a test explores by default under plain `cargo test`.
pub const BUDGET_DEFAULT_SECONDS: u64 = 10;
/// Seconds that the baseline may take before these, if no budget is set. Past it the baseline takes turns with the other strategies.
pub const BASELINE_SECONDS: u64 = 30;
/// Seconds between two checkpoints of a search, unless the test says otherwise.
pub const CHECKPOINT_DEFAULT_SECONDS: u64 = 30;

const _: () = assert!(PROCESSES_MAX < u32::MAX - 1, "Process::FAULTS and Process::CLOCK must not be tasks");
