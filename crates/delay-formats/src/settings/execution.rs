//! The words for how one execution is run. A trace holds them.

/// Which awaited ops have a scheduling point before them. With each, an op that does not wait gets one where it races with another task.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash, Default)]
#[non_exhaustive]
pub enum Granularity {
    /// Before each awaited op, except a receive that finds a message in an unbounded FIFO queue, where no other task
    /// can tell the difference. This is the granularity of P.
    #[default]
    Send,
    /// Before each awaited op.
    Op,
    /// Before receives, joins, timers, choices, announcements and uses of locks and stores (jCUTE's macro-step). Sends
    /// count too if some task uses `try_recv` or drops an endpoint.
    ///
    /// This suits tasks that mostly receive, compute and send. It refuses a program with an `mpsc` channel or a `Fifo`
    /// network.
    Macro,
}

/// What ends an execution whose body has returned while other processes can still run.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash, Default)]
#[non_exhaustive]
pub enum End {
    /// The execution goes on until nothing can happen any more.
    #[default]
    Quiescent,
    /// The execution ends with the body; the rest is dropped.
    Body,
}

/// What the panic of a spawned task is.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub enum Panics {
    /// A failure.
    #[default]
    Fail,
    /// A `JoinError`, as in tokio. It is a failure only if nobody has taken that by the end.
    Joined,
}

/// Whether processes other than the body may be left waiting at the end.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash, Default)]
#[non_exhaustive]
pub enum Waiting {
    /// Servers may wait for ever.
    #[default]
    Allow,
    /// Any waiting process is a violation.
    Deny,
}

/// What a branch on inputs costs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash, Default)]
#[non_exhaustive]
pub enum Inputs {
    /// Each outcome but that for the values nearest to zero costs a delay.
    #[default]
    Delays,
    /// Nothing: an exhaustive search tries all inputs within each bound, and a sample draws the outcomes.
    Free,
}

/// How fast clocks run, and how far. With either, the time of day is part of the state.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Clocks {
    /// By how many parts per million the clock of a node may run fast.
    pub drift: u32,
    /// Nanoseconds since the start after which no timer fires.
    pub horizon: Option<u64>,
}

/// What a search takes for granted of the program. It begins anew with others when an execution shows them wrong.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash, Default)]
#[cfg_attr(feature = "results", derive(serde::Serialize, serde::Deserialize), serde(rename_all = "kebab-case"))]
pub struct Premises {
    /// When it is decided what becomes of a message.
    pub fates: Fates,
    /// The program looks at the clock: what time it is, is part of the state.
    pub reads_clock: bool,
}

impl Premises {
    /// What is right for programs of which either is right.
    #[inline]
    #[must_use]
    pub fn join(self, other: Self) -> Self {
        Self { fates: self.fates.max(other.fates), reads_clock: self.reads_clock | other.reads_clock }
    }
}

/// When it is decided what becomes of a message.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Hash, Default)]
#[cfg_attr(feature = "results", derive(serde::Serialize, serde::Deserialize), serde(rename_all = "kebab-case"))]
pub enum Fates {
    /// When it is received: as late as possible, so that what nobody waits for is not decided.
    #[default]
    AtReceive,
    /// When it is sent: needed where somebody looks without waiting, or can tell whether it was sent.
    AtSend,
}

impl Fates {
    /// The name of this value in a trace.
    pub fn name(self) -> &'static str {
        match self {
            Self::AtReceive => "at_receive",
            Self::AtSend => "at_send",
        }
    }
}
