//! The searches that are compared.
//!
//! `ses` and `ss` with the name of an explorer are the paper's exhaustive search and sampling, without our random
//! probes and reductions. The explorer `custom` was written for the suite: it crashes a server once the chain is
//! stable, and elsewhere runs the newest task first. `default` is a `#[delay_test]` with only the faults and the kind
//! of time that the bug needs. The others are values of `mode`.

#[path = "../../../examples/protocols/tests/explorers/newest_first.rs"]
mod newest_first;
#[path = "../../../examples/protocols/tests/explorers/once_stable.rs"]
mod once_stable;

use crate::bugs::{Family, Row, Version};
use delay::{Algorithm, Cache, Measured, Mode, Reduction};
use delay_explorers::search::strategies::{Part, Parts};
use newest_first::NewestFirst;
use once_stable::OnceStable;
use std::time::Duration;

/// Stands for the explorer that was written for a family of bugs.
const CUSTOM: &str = "custom";

/// The explorers of the paper.
const EXPLORERS: [&str; 4] = ["rr", "rtc", "prr", CUSTOM];

pub(crate) const BUILT_IN: [&str; 5] = ["rr", "rtc", "prr", "ordered", "rtc-recv"];

/// The bound up to which the fewest delays of a bug are found out.
pub(crate) const DEPTH_MAX: u32 = 3;

/// The `max_delays` of [`Column::Bounded`].
const BOUND: u32 = 3;

/// The states after which the small SES counts as out of memory.
const SMALL_STATES: u64 = 10_000;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Column {
    /// A published algorithm alone, without probes and movers.
    Alone(Algorithm, &'static str),
    /// SES or `ses+ss` with little memory.
    Small(Algorithm),
    /// `mode = "ses"` as a test has it, with movers, and with the portfolio's time.
    Patient,
    /// A test with `explorer = "rtc", mode = "ses", max_delays = 3`. Only a `FAIL` counts, and no `RISK`.
    Bounded,
    Portfolio,
    /// What `#[delay_test]` does.
    Default,
    /// The same without one of its strategies or stages, which has this name.
    Without(Part, &'static str),
    /// The same with a single strategy.
    Only(Part, &'static str),
    /// Visits all executions within `DEPTH_MAX` delays, fewest first.
    Depth(&'static str),
}

impl Column {
    pub(crate) const BASELINES: [Self; 5] = [
        Self::plain(Algorithm::Random),
        Self::plain(Algorithm::Irs),
        Self::plain(Algorithm::Pct5000),
        Self::plain(Algorithm::Pct),
        Self::plain(Algorithm::Pb),
    ];

    /// With the default explorer.
    pub(crate) const fn plain(algorithm: Algorithm) -> Self {
        Self::Alone(algorithm, "rtc")
    }

    pub(crate) fn delaying() -> impl Iterator<Item = Self> {
        [Algorithm::Ss, Algorithm::Ses]
            .into_iter()
            .flat_map(|mode| EXPLORERS.map(|explorer| Self::Alone(mode, explorer)))
    }

    /// Those of the paper's Table 1.
    fn of_paper() -> Vec<Self> {
        Self::BASELINES.into_iter().chain(Self::delaying()).collect()
    }

    fn beyond_paper() -> Vec<Self> {
        let algorithms =
            [Algorithm::Pos, Algorithm::Pctcp, Algorithm::Urw, Algorithm::Surw, Algorithm::Sparse, Algorithm::SesSs];
        algorithms.map(Self::plain).into_iter().chain([Self::Portfolio, Self::Default]).collect()
    }

    pub(crate) fn ranked() -> Vec<Self> {
        [Self::of_paper(), Self::beyond_paper()].concat()
    }

    pub(crate) fn all() -> Vec<Self> {
        let small = [Algorithm::Ses, Algorithm::SesSs].map(Self::Small);
        Self::ranked().into_iter().chain(small).chain([Self::Patient]).chain(BUILT_IN.map(Self::Depth)).collect()
    }

    /// Those of the scoreboard, unless others are named.
    pub(crate) fn scored() -> Vec<Self> {
        use Algorithm::{Pct, Pctcp, Pos, Random, Ses, Sparse, Ss};
        let alone = [Pct, Pos, Pctcp, Random, Sparse, Ss, Ses].map(Self::plain);
        [&[Self::Default], &alone[..], &[Self::Portfolio]].concat()
    }

    /// Those that the scoreboard can be asked for. One that is here and not in `all` is on no page.
    pub(crate) fn selectable() -> impl Iterator<Item = Self> {
        let without = Part::STRATEGIES.into_iter().chain(Part::STAGES).map(|(part, name)| Self::Without(part, name));
        let only = Part::STRATEGIES.map(|(part, name)| Self::Only(part, name));
        Self::all().into_iter().chain([Self::Bounded]).chain(without).chain(only)
    }

    pub(crate) fn name(self) -> String {
        match self {
            Self::Alone(mode @ (Algorithm::Ss | Algorithm::Ses), explorer) => format!("{} {explorer}", mode.name()),
            Self::Alone(algorithm, _) => algorithm.name().to_owned(),
            Self::Small(mode) => format!("small {}", mode.name()),
            Self::Patient => "patient ses".to_owned(),
            Self::Bounded => format!("ses rtc {BOUND}"),
            Self::Portfolio => "portfolio".to_owned(),
            Self::Default => "default".to_owned(),
            Self::Without(_, name) => format!("without {name}"),
            Self::Only(_, name) => format!("only {name}"),
            Self::Depth(explorer) => format!("depth {explorer}"),
        }
    }

    /// Whether the paper gives its cost in states, and not in schedules.
    pub(crate) fn counts_states(self) -> bool {
        matches!(
            self,
            Self::Alone(Algorithm::Ses | Algorithm::Pb, _)
                | Self::Small(Algorithm::Ses)
                | Self::Patient
                | Self::Depth(_)
        )
    }

    /// How many of these seeds give different runs.
    pub(crate) fn seeds(self, seeds: u64) -> u64 {
        if self.counts_states() && !matches!(self, Self::Alone(_, "prr")) { 1 } else { seeds }
    }

    /// The portfolio is to find every bug in the end, and a depth is of no use unless its search ends.
    pub(crate) fn budget(self, usual: Duration) -> Duration {
        if matches!(self, Self::Patient | Self::Portfolio | Self::Depth(_)) { 30 * usual } else { usual }
    }

    /// Searches for exactly the time of `budget`.
    pub(crate) fn measure(self, row: &Row, version: Version, seed: u64, budget: Duration) -> Measured {
        let base = row.environment.seed(seed).budget(budget);
        let alone = |algorithm| base.algorithm(algorithm).probes(false).reduction(Reduction::None);
        let body = || (row.body)(version);
        match self {
            Self::Alone(mode, CUSTOM) if row.family == Family::Chain => {
                alone(mode).measure_with(|_| OnceStable::default(), body)
            }
            Self::Alone(mode, CUSTOM) => alone(mode).measure_with(|_| NewestFirst::default(), body),
            Self::Alone(algorithm, explorer) => alone(algorithm).explorer(explorer).measure(body),
            Self::Small(mode) => alone(mode).max_states(SMALL_STATES).measure(body),
            Self::Patient => base.algorithm(Algorithm::Ses).probes(false).measure(body),
            Self::Bounded => base.explorer("rtc").mode(Mode::Ses).max_delays(BOUND).measure(body),
            Self::Portfolio => base.algorithm(Algorithm::Portfolio).measure(body),
            Self::Default => base.measure(body),
            Self::Without(part, _) => base.parts(Parts::ALL.without(part)).measure(body),
            Self::Only(part, _) => base.parts(Parts::only(part)).measure(body),
            Self::Depth(explorer) => {
                alone(Algorithm::Ses).explorer(explorer).cache(Cache::StateExplorer).max_delays(DEPTH_MAX).measure(body)
            }
        }
    }
}
