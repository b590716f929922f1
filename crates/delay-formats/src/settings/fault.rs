//! What the environment may do wrong, and how often.

/// A way in which the environment can fail.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum Kind {
    /// A message is lost.
    Drop,
    /// A message arrives once more.
    Duplicate,
    /// A message overtakes those before it.
    Reorder,
    /// A message is held back: others, and timers, can come first.
    Delay,
    /// The nodes fall apart into two sides that do not reach each other, until the partition heals.
    Partition,
    /// A node loses its processes and all it has not stored.
    Crash,
    /// A node that crashed starts again.
    Restart,
    /// The link between two nodes is cut, in both directions or in one, until it heals. All other links still work.
    PartialPartition,
}

impl Kind {
    /// All kinds, in the order in which they are written down.
    pub const ALL: [Self; 8] = [
        Self::Drop,
        Self::Duplicate,
        Self::Reorder,
        Self::Delay,
        Self::Partition,
        Self::Crash,
        Self::Restart,
        Self::PartialPartition,
    ];

    /// The name of this kind of fault in attributes and traces.
    #[inline]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Drop => "drop",
            Self::Duplicate => "duplicate",
            Self::Reorder => "reorder",
            Self::Delay => "delay",
            Self::Partition => "partition",
            Self::Crash => "crash",
            Self::Restart => "restart",
            Self::PartialPartition => "partial_partition",
        }
    }

    /// The bit of this kind in a set of kinds.
    #[inline]
    pub const fn bit(self) -> u8 {
        1 << self as u8
    }

    /// Whether it happens to a message.
    #[inline]
    pub const fn is_of_messages(self) -> bool {
        matches!(self, Self::Drop | Self::Duplicate | Self::Reorder | Self::Delay)
    }
}

/// How many faults of each kind may happen: each kind has a budget of its own.
///
/// ```
/// # use delay_formats::settings::fault as delay;
/// use delay::Faults;
/// const LOSSY: Faults = Faults::NONE.drop(2).duplicate(1);
/// assert_ne!(LOSSY, Faults::NONE);
/// ```
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash, Default)]
pub struct Faults([u32; Kind::ALL.len()]);

impl Faults {
    /// Nothing goes wrong.
    pub const NONE: Self = Self([0; Kind::ALL.len()]);

    /// So many messages may be lost.
    #[inline]
    #[must_use]
    pub const fn drop(self, most: u32) -> Self {
        self.with(Kind::Drop, most)
    }

    /// So many messages may arrive twice.
    #[inline]
    #[must_use]
    pub const fn duplicate(self, most: u32) -> Self {
        self.with(Kind::Duplicate, most)
    }

    /// So many messages may overtake others, on a network that keeps their order otherwise.
    #[inline]
    #[must_use]
    pub const fn reorder(self, most: u32) -> Self {
        self.with(Kind::Reorder, most)
    }

    /// So many messages may be held back.
    #[inline]
    #[must_use]
    pub const fn delay(self, most: u32) -> Self {
        self.with(Kind::Delay, most)
    }

    /// The nodes may be partitioned so often.
    #[inline]
    #[must_use]
    pub const fn partition(self, most: u32) -> Self {
        self.with(Kind::Partition, most)
    }

    /// So many times the link between two nodes may be cut, in both directions or in one.
    ///
    /// Messages that are sent in a cut direction are lost, and those that were sent before the cut still arrive. Several
    /// links can be cut at once, also during a [`partition`](Self::partition). Each heals at any later step, and always in
    /// the end. Tasks outside any node are not affected.
    ///
    /// A connection needs both directions, so any cut completes `Endpoint::disconnected` on both nodes. Messages in the
    /// other direction still arrive.
    #[inline]
    #[must_use]
    pub const fn partial_partition(self, most: u32) -> Self {
        self.with(Kind::PartialPartition, most)
    }

    /// So many nodes may crash.
    #[inline]
    #[must_use]
    pub const fn crash(self, most: u32) -> Self {
        self.with(Kind::Crash, most)
    }

    /// So many nodes that crashed start again.
    #[inline]
    #[must_use]
    pub const fn restart(self, most: u32) -> Self {
        self.with(Kind::Restart, most)
    }

    #[inline]
    #[must_use]
    pub const fn with(mut self, kind: Kind, most: u32) -> Self {
        self.0[kind as usize] = most;
        self
    }

    /// How many faults of a kind may still happen.
    #[inline]
    pub const fn left(&self, kind: Kind) -> u32 {
        self.0[kind as usize]
    }

    /// Whether any may happen.
    #[inline]
    pub fn is_any(&self) -> bool {
        *self != Self::NONE
    }
}

/// Which budget the faults of a message, or of a node, are taken from.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub struct BudgetId(pub u16);

impl BudgetId {
    /// The budget of the test.
    pub const TEST: Self = Self(0);
}

/// What becomes of the messages to a node that is down.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash, Default)]
#[non_exhaustive]
pub enum Mail {
    /// The messages are lost, including those that wait at the node when it crashes.
    #[default]
    Lost,
    /// The messages wait until the node is up again.
    Kept,
}

/// Which timers may fire when.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash, Default)]
#[non_exhaustive]
pub enum Time {
    /// Any timer may fire at any time after it was set, as in P.
    Any,
    /// The timer with the earliest deadline fires, and only when nothing else can happen.
    Ordered,
    /// Deadlines pass in order, and tasks may be slow, as on a machine.
    #[default]
    Real,
}

impl Time {
    /// Whether this is [`Time::Real`].
    #[inline]
    pub const fn is_real(self) -> bool {
        matches!(self, Self::Real)
    }

    /// The name of this value in attributes and traces.
    #[inline]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Any => "any",
            Self::Ordered => "ordered",
            Self::Real => "real",
        }
    }
}
