//! What the hooks in the patched tokio tell the simulator.
//!
//! cargo-delay copies this file into tokio, so that both sides compile the same types. It may therefore use nothing else, and has
//! to compile in edition 2021. Each hook is answered with a `bool`. The answer is false outside a simulation. Inside one it is
//! true, unless the hook's comment gives it a meaning.

/// A hook, by its subject.
#[derive(Clone, Copy, Debug)]
#[repr(C, u8)]
pub enum Hook {
    /// The task that is being polled.
    Task(Task),
    /// The runtime that is being built, or whose `block_on` is under way.
    Runtime(Runtime),
    /// The multi-threaded runtime at this address.
    Pool(usize, Pool),
    /// One of tokio's timers.
    Timer(Timer),
}

/// A `u64` is tokio's id of a task, and a `usize` the address of a waker's data.
#[derive(Clone, Copy, Debug)]
#[repr(C, u8)]
pub enum Task {
    /// A poll of this task begins.
    Runs(u64),
    /// The task is polled with this waker.
    GetsWaker(usize),
    /// The task polls a resource with this waker. The answer says whether the task has used up its cooperative budget.
    UsesBudget(usize),
    /// The task polls a resource, and has no budget left.
    LacksBudget,
    /// The task calls `yield_now`.
    Yields,
    /// A `select!` is about to poll the branch at the index `first`. The answer says whether to begin with the next one instead.
    Selects {
        first: u32,
        branches: u32,
    },
    /// A `select!` ends with the branch at this index.
    TakesBranch(u32),
    /// The task calls `block_in_place`. Before tokio 1.50, that does not wake the tasks which have yielded on its worker.
    BlocksInPlace {
        wakes_yielded: bool,
    },
    /// The task has polled a `JoinHandle`.
    Joins,
    /// The output of this task is taken.
    IsJoined(u64),
    Panics(u64),
    /// The future or the output of this task is dropped. After a panic, that means that the task's `JoinHandle` is gone.
    IsDropped(u64),
    /// This task is about to count as finished.
    Ends(u64),
}

/// The first variants come in this order while a runtime is built, and the others during its `block_on`.
#[derive(Clone, Copy, Debug)]
#[repr(C, u8)]
pub enum Runtime {
    /// `#[tokio::test]` is about to build it. Its flavor cannot be converted if tokio lacks the multi-threaded runtime.
    IsForTest { cannot_convert: bool },
    /// The test leaves the flavor open. The answer says whether to build the multi-threaded runtime.
    MayConvert,
    /// The builder has these settings. Each is 0 if the program has not set it.
    IsConfigured { stack_bytes: usize, workers: usize },
    /// The runtime's drivers have been built.
    IsBuilt,
    /// The address is that of a function which captures the current runtime for `delay-testkit`.
    BlocksOn { capture: usize },
    /// `block_on` polls its future.
    Polls,
    /// That future is pending.
    Waits,
    /// That future is ready. The answer says whether to keep its result, and let the runtime go round once more.
    MayLinger,
    /// `block_on` returns or unwinds.
    Returns,
    /// The program calls `time::pause`.
    WillPause,
    /// The clock is paused, perhaps by `start_paused`.
    IsPaused,
    /// The program calls `Handle::metrics`.
    IsMeasured,
}

/// The workers of a multi-threaded runtime.
#[derive(Clone, Copy, Debug)]
#[repr(C, u8)]
pub enum Pool {
    /// tokio starts this many workers.
    Opens { workers: usize },
    /// The answer says whether the simulator polls the tasks, instead of this many workers.
    MayDivert { workers: usize },
    /// The runtime has hooks for the start or the end of its threads.
    HasThreadHooks,
    /// The answer says whether the simulator wants to poll tasks on the calling thread, which tokio has started.
    MayLendThread,
    /// The program asks for the number of workers.
    IsCounted,
    /// The shutdown is about to drop the tasks.
    DropsTasks,
    /// The shutdown is about to stop the drivers.
    StopsDrivers,
    /// A worker thread is about to exit, which happens when its runtime shuts down.
    WorkerEnds,
}

/// A `usize` is the address of a `Sleep`.
#[derive(Clone, Copy, Debug)]
#[repr(C, u8)]
pub enum Timer {
    /// The program makes a `Sleep`.
    IsMade,
    /// The answer says whether the simulator wants [`Timer::HasLeft`] too, for which the hook has to read the clock.
    IsPolled(usize),
    /// The `Sleep` that is polled has so many nanoseconds left. The answer says whether it has expired all the same.
    HasLeft(u64),
    /// The `Sleep` that is polled is ready.
    Fires,
    /// The answer says whether the schedule has let this `Sleep` expire.
    IsElapsed(usize),
    /// This `Sleep` is dropped or reset.
    Ends(usize),
    /// A `timeout` is about to poll its future. The answer says whether to leave that future unpolled.
    GuardsWork,
    /// That future is pending, so the next `Sleep` that is polled belongs to the `timeout`.
    IsTimeout,
}
