//! Why steps were executed that were to be learnt.

/// Something that has to be executed. The numbers stand in saved reports: those of what is learnt by now (1 to 5, 10) are not used again.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum LiveOnlyReason {
    /// Going on with a wait that was given up, in a program that reads no clock.
    Time = 0,
    /// Only in older reports.
    Nodes = 6,
    /// Only in older reports.
    Storage,
    /// Only in older reports.
    Faults,
    /// Dropping a lost message that holds a handle.
    Lost,
    /// Looking at how many weak handles there are.
    Looks = 11,
    /// Only in older reports.
    Endpoints,
    /// Only in older reports.
    Monitors,
    /// Dropping a future that another process waits for.
    Drops,
    /// Wakes by code that the engine does not control.
    Wakes,
    /// A process did something else than one that had seen the same.
    Differences,
    /// Using a handle that an object tells apart, and that a process has from another, where some process forgets what it has seen.
    Handles,
    /// An invariant that is registered in a step.
    Invariants,
    /// Only in older reports.
    Order,
    /// Blocking, and gates: which object a process uses next depends on who has used it first.
    Threads,
    /// Which outcomes a condition has depends on what other processes have decided.
    Inputs,
    /// Which panics are yet to be joined is not in the World.
    Panics,
}

impl LiveOnlyReason {
    /// All, in the order in which they are told.
    pub const ALL: [Self; 17] = [
        Self::Time,
        Self::Nodes,
        Self::Storage,
        Self::Faults,
        Self::Lost,
        Self::Looks,
        Self::Endpoints,
        Self::Monitors,
        Self::Invariants,
        Self::Handles,
        Self::Drops,
        Self::Order,
        Self::Threads,
        Self::Inputs,
        Self::Panics,
        Self::Wakes,
        Self::Differences,
    ];

    /// The bit of this reason in a bit set.
    #[inline]
    pub const fn bit(self) -> u32 {
        1 << self as u32
    }

    /// What people call it.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Time => "waits until a point in time",
            Self::Nodes => "nodes",
            Self::Storage => "storage",
            Self::Faults => "fault budgets set in the middle of an execution",
            Self::Lost => "lost messages that hold handles",
            Self::Looks => "counting weak handles",
            Self::Endpoints => "endpoints made in the middle of an execution",
            Self::Monitors => "monitors registered in the middle of an execution",
            Self::Invariants => "invariants registered in the middle of an execution",
            Self::Handles => "receivers that move between tasks in a test with checkpoints",
            Self::Drops => "dropping what another task waits for",
            Self::Order => "a timeout or biased select! around a future that is already ready",
            Self::Threads => "threads, and data shared through std's types",
            Self::Inputs => "symbolic inputs",
            Self::Panics => "tasks that panic",
            Self::Wakes => "wakes by code delay does not control",
            Self::Differences => "tasks that share memory that delay does not see",
        }
    }
}
