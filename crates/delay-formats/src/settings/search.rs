//! The words for how executions are searched.

use super::{Algorithm, Shard};
use crate::{limits::KEPT_PER_CACHE, memory};
use std::time::Duration;

/// What counts as visited.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash, Default)]
#[cfg_attr(feature = "results", derive(serde::Serialize, serde::Deserialize), serde(rename_all = "kebab-case"))]
pub enum Cache {
    /// The program state: the paper's.
    #[default]
    State,
    /// Program state and explorer state, with the fewest delays.
    #[cfg_attr(feature = "results", serde(rename = "state+explorer"))]
    StateExplorer,
    /// Nothing: every execution is visited.
    Off,
}

impl Cache {
    /// All that can count as visited.
    pub const ALL: [Self; 3] = [Self::State, Self::StateExplorer, Self::Off];

    /// The name of this value in attributes and flags.
    #[inline]
    pub const fn name(self) -> &'static str {
        match self {
            Self::State => "state",
            Self::StateExplorer => "state+explorer",
            Self::Off => "off",
        }
    }
}

/// How much of a fingerprint is kept of what was visited.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash, Default)]
#[cfg_attr(feature = "results", derive(serde::Serialize, serde::Deserialize), serde(rename_all = "kebab-case"))]
pub enum Fingerprints {
    /// 64 bits: 9 to 18 bytes a state, 1 GiB for a hundred million. Among a million states two share one with a probability of 3 in a hundred million.
    /// Among n states, the probability is at most n²/2⁶⁵.
    #[default]
    #[cfg_attr(feature = "results", serde(rename = "64"))]
    Bits64,
    /// 128 bits, and twice the memory.
    #[cfg_attr(feature = "results", serde(rename = "128"))]
    Bits128,
}

impl Fingerprints {
    /// All widths.
    pub const ALL: [Self; 2] = [Self::Bits64, Self::Bits128];

    /// How many bits.
    #[inline]
    pub const fn bits(self) -> u32 {
        match self {
            Self::Bits64 => 64,
            Self::Bits128 => 128,
        }
    }
}

/// Which executions an exhaustive search leaves out because others stand for them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash, Default)]
#[cfg_attr(feature = "results", derive(serde::Serialize, serde::Deserialize), serde(rename_all = "kebab-case"))]
#[non_exhaustive]
pub enum Reduction {
    /// None for the order of their steps. A test that names no reduction differs: its search, if large, makes independent steps in one order.
    #[default]
    None,
    /// Of those that differ only in the order of steps that commute, all but one: partial-order reduction.
    ///
    /// These pairs of steps do not commute:
    ///
    /// - two sends to one FIFO queue, or two events for one monitor;
    /// - a `try_recv` that finds nothing, and the send that it missed;
    /// - inspecting a channel and changing it, or closing a channel and sending to it;
    /// - any two operations on one lock, `Notify`, `broadcast` or `watch`, except two reads of a `watch`.
    ///
    /// This search always runs your code, uses one thread, and cannot be saved or sharded. It refuses:
    ///
    /// - `observe` and liveness monitors, which need every state, and `end = "body"`;
    /// - faults, nodes, storage, timers, `delay::stdlib` and wakes by uncontrolled code;
    /// - a biased `select!` whose branches are ready at once;
    /// - `try_recv` on an endpoint whose messages may overtake each other;
    /// - `try_send` and `try_reserve` on a bounded channel, and a bounded send inside `select!` or `join!`.
    ///
    /// This search falls back to the ordinary search if futures must be ready in their first poll, as for `now_or_never`. If a
    /// send to a bounded channel may wait for ever, it can miss schedules, so it ends with an error instead of passing.
    Dpor,
}

impl Reduction {
    /// All reductions.
    pub const ALL: [Self; 2] = [Self::None, Self::Dpor];

    /// The reduction's name in attributes and flags.
    #[inline]
    pub const fn name(self) -> &'static str {
        match self {
            Self::None => "none",
            Self::Dpor => "dpor",
        }
    }
}

/// How an exhaustive search knows what a process does next.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash, Default)]
#[non_exhaustive]
pub enum Execution {
    /// By what it was seen doing before; live where that is not known, or the program does not lend itself to it.
    ///
    /// The search falls back to live execution when the program:
    ///
    /// - has more than 512 tasks, in which case live execution is faster;
    /// - uses `delay::stdlib`, symbolic inputs or shared memory, or is woken by uncontrolled code;
    /// - abandons and resumes a wait for an `Interval`, with ordered time and without reading the clock;
    /// - loses a message that holds a handle such as a `Sender`, or drops a future that another task has polled;
    /// - registers its first invariant or counts weak senders after its first step;
    /// - calls `checkpoint`, and uses a `watch` or `broadcast` receiver in another task than the one that created it.
    #[default]
    Learned,
    /// By executing it, each time.
    Live,
}

/// By how much the delay bound rises from one stratum to the next.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Delta {
    /// By one, and from 8 delays on by a quarter of the bound. A state with many choices waits in the frontier for each stratum in which it
    /// makes some of them, and is gone to again each time: so most of a search without a bound would be ways.
    /// A bug usually needs fewer than 8 delays, so each bound up to 8 is still completed separately.
    #[default]
    Rising,
    /// By so many.
    By(u32),
}

impl Delta {
    /// How much more the bound after this one is.
    #[inline]
    pub const fn after(self, bound: u32) -> u32 {
        match self {
            Self::Rising if bound < 8 => 1,
            Self::Rising => bound / 4,
            Self::By(delays) => delays,
        }
    }

    /// The bound after this one, if there is one within so many delays. The last is as many as may be spent.
    ///
    /// ```
    /// use delay_formats::settings::Delta;
    ///
    /// let bounds = |delta: Delta, max| {
    ///     std::iter::successors(Some(0), move |bound| delta.next(*bound, Some(max)))
    ///         .collect::<Vec<_>>()
    /// };
    /// assert_eq!(bounds(Delta::Rising, 20), [0, 1, 2, 3, 4, 5, 6, 7, 8, 10, 12, 15, 18, 20]);
    /// assert_eq!(bounds(Delta::By(2), 5), [0, 2, 4, 5]);
    /// ```
    #[inline]
    pub fn next(self, bound: u32, max_delays: Option<u32>) -> Option<u32> {
        let max = max_delays.unwrap_or(u32::MAX);
        (bound < max).then(|| bound.saturating_add(self.after(bound)).min(max))
    }
}

/// What a large exhaustive search does unless a test says otherwise (`search/strategies/`).
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent settings")]
pub struct Plan {
    /// True if the search counts as large from the start, which tests of the engine need.
    pub is_large: bool,
    /// True if the search shares its budget with sampling. Asking for a mode turns that off.
    pub samples: bool,
    /// True if the search makes independent steps at once, in one order (movers: `delay-core/src/world/state/reduction.rs`).
    /// Asking for a reduction turns that off.
    pub movers: bool,
    /// Random executions run beside the search, whatever its size and mode.
    pub probes: bool,
    /// The program does not end, so a sampler cuts most of its executions short.
    pub cuts_samples: bool,
}

impl Plan {
    /// That of a test without settings.
    pub const DEFAULT: Self = Self { is_large: false, samples: true, movers: true, probes: true, cuts_samples: false };
}

/// The bounds of a search.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Limits {
    /// Longest time.
    pub time: Option<Duration>,
    /// The maximum number of states in the cache, or of visited states if there is no cache.
    pub states: Option<u64>,
    /// The maximum size of the cache, in bytes.
    pub cache: Option<u64>,
    /// The maximum number of bytes that this one test adds to its process.
    pub memory: Option<u64>,
    /// The maximum number of resident bytes of all test processes of the run together. This limit overrides `memory`.
    pub run_memory: Option<u64>,
    /// How many test processes run side by side and share the run's memory; none for one.
    pub processes: Option<u32>,
}

impl Limits {
    /// The maximum size of the cache, in bytes.
    #[inline]
    pub fn cache_max(&self) -> u64 {
        self.cache.unwrap_or(crate::limits::CACHE_BYTES_DEFAULT)
    }

    /// The maximum number of resident bytes of this process: its share of the run's limit. The call may read files, so keep the
    /// answer.
    pub fn process_memory(&self) -> u64 {
        let share = |bytes: u64| bytes / u64::from(self.processes.unwrap_or(1).max(1));
        match self.run_memory {
            Some(bytes) => share(bytes),
            None => share(memory::run_default()).max(self.memory.unwrap_or(0)).max(self.room_for_cache()),
        }
    }

    /// The maximum number of bytes that the test adds to its process; `u64::MAX` if only the run has a limit.
    pub fn test_memory(&self) -> u64 {
        match self.run_memory {
            Some(_) => u64::MAX,
            None => {
                self.memory.unwrap_or(memory::TEST_DEFAULT.max(self.room_for_cache().saturating_mul(KEPT_PER_CACHE)))
            }
        }
    }

    /// What a search needs to fill a cache whose size the user has set.
    fn room_for_cache(&self) -> u64 {
        self.cache.unwrap_or(0).saturating_mul(2)
    }
}

/// What a search is asked to do.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Settings {
    /// Which search.
    pub mode: Algorithm,
    /// The maximum number of delays in an execution; `None` for no bound.
    pub max_delays: Option<u32>,
    /// By how much the delay bound rises from one stratum to the next.
    pub delta: Delta,
    /// What counts as visited.
    pub cache: Cache,
    /// How much of a fingerprint is kept of it.
    pub fingerprints: Fingerprints,
    /// Which executions are left out; with a reduction there is no cache.
    pub reduction: Reduction,
    /// How it is known what a process does next.
    pub execution: Execution,
    /// Samples per stratum; none for the paper's 100 + 3^delays.
    pub samples: Option<u64>,
    /// Seed of the samplers.
    pub seed: u64,
    /// Threads that search.
    pub jobs: u32,
    /// What several threads find is what one would.
    pub deterministic: bool,
    /// Which part of it.
    pub shard: Shard,
    /// An exhaustive search leaves their parts to the other shards.
    pub divides: bool,
    /// What SES does if it is large.
    pub plan: Plan,
    /// When to stop.
    pub limits: Limits,
}

impl Settings {
    /// The same, with or without movers.
    #[inline]
    #[must_use]
    pub fn with_movers(self, movers: bool) -> Self {
        Self { plan: Plan { movers, ..self.plan }, ..self }
    }
}

impl Default for Settings {
    #[inline]
    fn default() -> Self {
        Self {
            mode: Algorithm::Ses,
            max_delays: None,
            delta: Delta::default(),
            cache: Cache::State,
            fingerprints: Fingerprints::default(),
            reduction: Reduction::None,
            execution: Execution::default(),
            samples: None,
            seed: 0,
            jobs: 1,
            deterministic: false,
            shard: Shard::WHOLE,
            divides: true,
            plan: Plan { movers: false, ..Plan::DEFAULT },
            limits: Limits::default(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_run_shares_its_memory_and_only_defaults_are_raised() {
        let both = |limits: Limits| (limits.process_memory(), limits.test_memory());
        let four = Limits { processes: Some(4), ..Limits::default() };
        let (share, huge) = (memory::run_default() / 4, 1 << 62);
        assert_eq!(both(four), (share, memory::TEST_DEFAULT));
        assert_eq!(both(Limits { memory: Some(9), ..four }), (share, 9));
        assert_eq!(both(Limits { memory: Some(huge), ..four }), (huge, huge));
        let cached = Limits { cache: Some(huge), ..four };
        assert_eq!(both(cached), (2 * huge, u64::MAX));
        assert_eq!(both(Limits { memory: Some(9), ..cached }), (2 * huge, 9));
        assert_eq!(both(Limits { memory: Some(huge), run_memory: Some(400), ..cached }), (100, u64::MAX));
    }
}
