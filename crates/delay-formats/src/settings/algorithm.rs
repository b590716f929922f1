//! All values of the setting `mode`.

use super::{ConfigError, either};
use std::str::FromStr;

/// A search algorithm: any value of the setting `mode`.
///
/// `delay::Mode` and `delay::Algorithm` are two names for this type.
///
/// ```
/// # use delay_formats::settings as delay;
/// use delay::Algorithm;
///
/// assert_eq!("pct-5000".parse(), Ok(Algorithm::Pct5000));
/// ```
///
/// If a program does not end, the samplers that exist for comparison, such as `random` and `pct`, cut half of their
/// executions after 512 steps, a quarter after 1,024, and so on. With `samples`, `temperature`, shards or a saved
/// search, they run each execution to `max_steps`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash, Default)]
#[non_exhaustive]
#[cfg_attr(feature = "results", derive(serde::Serialize, serde::Deserialize), serde(rename_all = "kebab-case"))]
pub enum Algorithm {
    /// Stratified exhaustive search.
    #[default]
    Ses,
    /// Stratified sampling.
    ///
    /// With n samples, it misses a bug that needs d delays with probability at most (1 - 1/U^d)^n. U is the largest
    /// number of choice points that an execution had, and a point that also offers a timer or a fault counts twice.
    /// Above 32 points, half of the random draws favour early points and rare kinds of choice, so the formula uses 2U
    /// instead of U.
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

/// A group of algorithms that share a search loop, and whose results are counted in the same way.
///
/// Users do not see this type, so the other crates can match on it exhaustively.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Family {
    /// The exhaustive searches, which count states. SES is Figure 5 of the paper.
    Exhaustive,
    /// Stratified sampling, which counts samples for each number of delays. It is Figure 7 of the paper, corrected.
    Stratified,
    /// An exhaustive search until its budget ends, and then stratified sampling from its frontier.
    Hybrid,
    /// The samplers that know no delays, and count only executions.
    Random,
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
            Self::Ses => "ses",
            Self::Ss => "ss",
            Self::SesSs => "ses+ss",
            Self::Random => "random",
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

    /// The family that the algorithm belongs to.
    #[doc(hidden)]
    #[inline]
    pub const fn family(self) -> Family {
        match self {
            Self::Ses | Self::Pb | Self::Portfolio | Self::Concolic => Family::Exhaustive,
            Self::Ss => Family::Stratified,
            Self::SesSs => Family::Hybrid,
            Self::Random
            | Self::Irs
            | Self::Pct
            | Self::Pct5000
            | Self::Pos
            | Self::Pctcp
            | Self::Urw
            | Self::Surw
            | Self::Sparse => Family::Random,
        }
    }
}

impl FromStr for Algorithm {
    type Err = ConfigError;

    fn from_str(text: &str) -> Result<Self, ConfigError> {
        let names: Vec<&str> = Self::ALL.iter().map(|algorithm| algorithm.name()).collect();
        Self::named(text).ok_or_else(|| ConfigError::new("mode", text, &either(&names)))
    }
}
