//! All values of the setting `mode`.

use super::{ConfigError, either};
use std::str::FromStr;

/// How the executions are visited. [`Algorithm`] has more choices.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash, Default)]
#[cfg_attr(feature = "results", derive(serde::Serialize, serde::Deserialize), serde(rename_all = "kebab-case"))]
pub enum Mode {
    /// Stratified exhaustive search, Figure 5.
    #[default]
    Ses,
    /// Stratified sampling, Figure 7 corrected.
    ///
    /// With n samples, it misses a bug that needs d delays with probability at most (1 - 1/U^d)^n. U is the largest
    /// number of choice points that an execution had, and a point that also offers a timer or a fault counts twice.
    /// Above 32 points, half of the random draws favour early points and rare kinds of choice, so the formula uses 2U
    /// instead of U.
    Ss,
    /// Exhaustive until its budget, then sampling from the frontier.
    #[cfg_attr(feature = "results", serde(rename = "ses+ss"))]
    SesSs,
    /// A uniform choice at each step, as a baseline.
    Random,
}

impl Mode {
    /// All modes.
    pub const ALL: [Self; 4] = [Self::Ses, Self::Ss, Self::SesSs, Self::Random];

    /// The mode's name in attributes, flags and traces.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Ses => "ses",
            Self::Ss => "ss",
            Self::SesSs => "ses+ss",
            Self::Random => "random",
        }
    }
}

/// A search algorithm: any value of the setting `mode`.
///
/// [`Mode`] has only the first four. It is exhaustive, so adding to it would break code that matches on it.
///
/// ```
/// use delay_formats::settings::Algorithm;
///
/// assert_eq!("pct-5000".parse(), Ok(Algorithm::Pct5000));
/// ```
///
/// If a program does not end, the samplers that exist for comparison, such as `random` and `pct`, cut half of their
/// executions after 512 steps, a quarter after 1,024, and so on. With `samples`, `temperature`, shards or a saved
/// search, they run each execution to `max_steps`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
#[non_exhaustive]
#[cfg_attr(feature = "results", derive(serde::Serialize, serde::Deserialize), serde(rename_all = "kebab-case"))]
pub enum Algorithm {
    /// Stratified exhaustive search.
    Ses,
    /// Stratified sampling.
    Ss,
    /// Exhaustive search, then sampling from its frontier.
    #[cfg_attr(feature = "results", serde(rename = "ses+ss"))]
    SesSs,
    /// A uniform choice at each step.
    Random,
    /// A uniform choice at each step, up to a depth that rises.
    Irs,
    /// Probabilistic concurrency testing, with depth 5 and an estimated number of steps.
    Pct,
    /// Probabilistic concurrency testing, with depth 5 and 5,000 steps.
    #[cfg_attr(feature = "results", serde(rename = "pct-5000"))]
    Pct5000,
    /// Iterative preemption bounding with state caching.
    Pb,
    /// Partial order sampling.
    Pos,
    /// Probabilistic concurrency testing with chain partitioning.
    Pctcp,
    /// Uniform random walk.
    Urw,
    /// Selectively uniform random walk.
    Surw,
    /// The explorer's order, with a uniform choice at a few steps.
    Sparse,
    /// Exhaustive search, taking turns with other explorers and with samplers.
    Portfolio,
    /// Depth-first search over schedules and symbolic inputs.
    Concolic,
}

impl Algorithm {
    /// All algorithms.
    pub const ALL: &[Self] = &[
        Self::Ses,
        Self::Ss,
        Self::SesSs,
        Self::Random,
        Self::Irs,
        Self::Pct,
        Self::Pct5000,
        Self::Pb,
        Self::Pos,
        Self::Pctcp,
        Self::Urw,
        Self::Surw,
        Self::Sparse,
        Self::Portfolio,
        Self::Concolic,
    ];

    /// Returns its name in attributes and flags.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Ses | Self::Ss | Self::SesSs | Self::Random => self.mode().name(),
            Self::Irs => "irs",
            Self::Pct => "pct",
            Self::Pct5000 => "pct-5000",
            Self::Pb => "pb",
            Self::Pos => "pos",
            Self::Pctcp => "pctcp",
            Self::Urw => "urw",
            Self::Surw => "surw",
            Self::Sparse => "sparse",
            Self::Portfolio => "portfolio",
            Self::Concolic => "concolic",
        }
    }

    pub fn named(name: &str) -> Option<Self> {
        Self::ALL.iter().copied().find(|algorithm| algorithm.name() == name)
    }

    pub const fn of(mode: Mode) -> Self {
        match mode {
            Mode::Ses => Self::Ses,
            Mode::Ss => Self::Ss,
            Mode::SesSs => Self::SesSs,
            Mode::Random => Self::Random,
        }
    }

    /// The mode that it is, or is a variant of.
    pub const fn mode(self) -> Mode {
        match self {
            Self::Ses | Self::Pb | Self::Portfolio | Self::Concolic => Mode::Ses,
            Self::Ss => Mode::Ss,
            Self::SesSs => Mode::SesSs,
            Self::Random
            | Self::Irs
            | Self::Pct
            | Self::Pct5000
            | Self::Pos
            | Self::Pctcp
            | Self::Urw
            | Self::Surw
            | Self::Sparse => Mode::Random,
        }
    }

    /// Itself, unless it is one of the four modes.
    pub fn variant(self) -> Option<Self> {
        (self != Self::of(self.mode())).then_some(self)
    }
}

impl From<Mode> for Algorithm {
    fn from(mode: Mode) -> Self {
        Self::of(mode)
    }
}

impl FromStr for Algorithm {
    type Err = ConfigError;

    fn from_str(text: &str) -> Result<Self, ConfigError> {
        let names: Vec<&str> = Self::ALL.iter().map(|algorithm| algorithm.name()).collect();
        Self::named(text).ok_or_else(|| ConfigError::new("mode", text, &either(&names)))
    }
}
