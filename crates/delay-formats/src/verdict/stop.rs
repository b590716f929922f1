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
#[non_exhaustive]
pub enum Stop {
    /// Nothing was left to visit.
    Exhausted,
    /// The next stratum would exceed `max_delays`.
    Delays,
    /// The samples asked for were taken.
    Samples,
    /// The time was up.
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
    /// The program does something that no search can follow. More time would not help.
    Unsupported(Unsupported),
}

/// Why a search has stopped at something that it cannot follow. The test is then open, whatever its budget.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Unsupported {
    /// A poll of this task does not return.
    Stuck(String),
    /// tokio would go on in this way, which the model does not have.
    Unmodelled(String),
    /// A monitor has reached this limit of its own.
    Undecided(String),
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

/// The explanation that follows a report of nondeterminism.
pub const NONDETERMINISM: &str = "the same choices led to different behaviour; usual causes: iteration order of std HashMap or HashSet (use delay::collections), SystemTime or Instant (use delay::time), a random generator (use delay::rng), statics, Rc or Arc state shared between tasks, threads, a checkpoint that leaves part of the state out";

/// The error message for a `stop` after which nothing can be said of the program.
pub fn problem(stop: &Stop) -> Option<String> {
    match stop {
        Stop::Nondeterministic(divergence) => {
            Some(format!("uncontrolled nondeterminism: {divergence}\n  {NONDETERMINISM}"))
        }
        Stop::Unsound(process) => Some(format!(
            "the explorer is not sound: it chose {process}, which cannot run or was already chosen in the same state; check the explorer with delay::explorer::check_soundness"
        )),
        Stop::Impossible(what) => Some(what.clone()),
        Stop::Irreducible(what) => {
            Some(format!("reduction \"dpor\" does not support {what}: remove the key `reduction`"))
        }
        Stop::Exhausted
        | Stop::Delays
        | Stop::Samples
        | Stop::Time
        | Stop::States
        | Stop::Memory
        | Stop::Interrupted
        | Stop::Found(_)
        | Stop::Unsupported(_) => None,
    }
}
