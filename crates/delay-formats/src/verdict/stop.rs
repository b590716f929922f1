//! Why a search stopped, and what it found.

use super::{Divergence, Violation};
use serde::{Deserialize, Serialize};

/// Delays spent at one step of an execution.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash, Serialize, Deserialize)]
pub struct Deviation {
    /// Which choice of the execution, from 0.
    pub step: u32,
    /// How many delays are spent there.
    pub delays: u32,
}

impl Deviation {
    /// Those of an execution, from the delays spent at each of its steps.
    #[inline]
    pub fn along(spent: impl IntoIterator<Item = u32>) -> Vec<Self> {
        (0..).zip(spent).filter(|(_, delays)| *delays > 0).map(|(step, delays)| Self { step, delays }).collect()
    }

    /// Delays spent in all.
    #[inline]
    pub fn sum(deviations: &[Self]) -> u32 {
        deviations.iter().map(|deviation| deviation.delays).sum()
    }
}

/// A violation and the execution that shows it.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Finding {
    /// Where the execution deviates from the explorer.
    pub deviations: Vec<Deviation>,
    /// What it violates.
    pub violation: Violation,
    /// Faults that happen in it.
    pub faults: u32,
    /// Steps of the execution.
    pub steps: u64,
}

impl Finding {
    /// Delays spent in all.
    #[inline]
    pub fn delays(&self) -> u32 {
        Deviation::sum(&self.deviations)
    }
}

/// Why a search stopped.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Stop {
    /// Nothing was left to visit.
    Exhausted,
    /// The next stratum would exceed `max_delays`.
    Delays,
    /// The samples asked for were taken.
    Samples,
    /// The time was up, unless `Report::unsupported` gives another reason. A variant for that reason would break exhaustive matches.
    Time,
    /// The state budget was used up.
    States,
    /// `max_cache` or the limit on memory was reached.
    Memory,
    /// Ctrl-C.
    Interrupted,
    /// A violation was found.
    Found(Finding),
    /// The program did something else when a path was re-executed.
    Nondeterministic(Divergence),
    /// The explorer named a process that cannot run.
    Unsound(String),
    /// The test asks for faults that nothing can happen to, or has met a bug of `delay`.
    Impossible(String),
    /// The program does what it is not known to commute with what.
    Irreducible(String),
}

impl Stop {
    /// Whether the search came to its end: nothing stopped it before.
    #[inline]
    pub fn is_end(&self) -> bool {
        matches!(self, Self::Exhausted | Self::Delays | Self::Samples)
    }

    /// Whether it could go on with nothing missed on the way, or has come to its end.
    #[inline]
    pub fn is_open(&self) -> bool {
        self.is_end() || matches!(self, Self::Time | Self::States | Self::Memory | Self::Interrupted)
    }
}
