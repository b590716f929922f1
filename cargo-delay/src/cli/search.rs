//! The options that override the settings of a search.

use clap::Args;
use delay_formats::{
    numbers::parse_milliseconds,
    protocol::{INCONCLUSIVE, JOBS_MAX, MODES, Overrides, REDUCTIONS, Shard},
};
use std::path::PathBuf;

/// The built-in explorers. Their crate holds the compiled searches, so a test compares the lists instead.
const EXPLORERS: [&str; 5] = ["rtc", "rr", "prr", "ordered", "rtc-recv"];

/// Settings that win over the tests' own.
#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = "Search options (override attributes and DELAY_* variables)")]
pub(crate) struct SearchArgs {
    /// The explorer: the order that costs no delay.
    #[arg(long, value_name = "NAME", value_parser = EXPLORERS)]
    pub(crate) explorer: Option<String>,
    /// How executions are visited.
    #[arg(long, value_name = "MODE", value_parser = MODES)]
    pub(crate) mode: Option<String>,
    /// Which executions mode ses leaves out because others stand for them: none, or dpor for all but one of those that
    /// differ in the order of independent steps only.
    #[arg(long, value_name = "NAME", value_parser = REDUCTIONS)]
    pub(crate) reduction: Option<String>,
    /// The most delays in one execution.
    #[arg(long, value_name = "N")]
    pub(crate) max_delays: Option<u32>,
    /// The seed of sampling and of seeded explorers.
    #[arg(long, value_name = "N")]
    pub(crate) seed: Option<u64>,
    /// The time each test may search, such as 500ms, 10s, 5m, 1h.
    #[arg(long, value_name = "TIME", value_parser = parse_milliseconds)]
    pub(crate) budget: Option<u64>,
    /// How many executions to sample for each number of delays (random, pct and the like: in all; unchanged tests: for each flavor).
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) samples: Option<u64>,
    /// The most states to visit.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) max_states: Option<u64>,
    /// How much memory what was visited may take, such as 512MiB, 2GiB.
    #[arg(long, value_name = "SIZE", value_parser = parse_size)]
    pub(crate) max_cache: Option<u64>,
    /// How much memory the tests that run at a time may take together [default: half of the machine's, and 4GiB a test].
    #[arg(long, value_name = "SIZE", value_parser = parse_size)]
    pub(crate) max_memory: Option<u64>,
    /// How many bits of a fingerprint are kept of what was visited: 64, 128.
    #[arg(long, value_name = "BITS", value_parser = parse_bits)]
    pub(crate) fingerprints: Option<u32>,
    /// The most steps of one execution.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) max_steps: Option<u64>,
    /// Threads that search in each test [default: all cores, shared between the tests that run at a time]. For unchanged tests, the number of tests that run at a time.
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=i64::from(JOBS_MAX)))]
    pub(crate) jobs: Option<u32>,
    /// Search the i-th of n parts only, such as 2/4: for several machines at once. See `cargo delay merge`.
    #[arg(long, value_name = "I/N")]
    pub(crate) shard: Option<Shard>,
    /// Save each search now and then to a file in this directory. See --resume.
    #[arg(long, value_name = "DIR")]
    pub(crate) checkpoint: Option<PathBuf>,
    /// How often to save a search, such as 30s [default: 30s, and not more than a twentieth of the time].
    #[arg(long, value_name = "TIME", value_parser = parse_milliseconds, requires = "checkpoint")]
    pub(crate) checkpoint_every: Option<u64>,
    /// Go on from what is saved there, with what was not finished.
    #[arg(long, requires = "checkpoint")]
    pub(crate) resume: bool,
    /// With deny, a test that would be OPEN fails, unless its attribute sets `inconclusive`.
    #[arg(long, value_name = "LEVEL", value_parser = INCONCLUSIVE)]
    pub(crate) inconclusive: Option<String>,
}

impl SearchArgs {
    /// The settings as the protocol carries them.
    pub(crate) fn overrides(&self) -> Overrides {
        let Self { explorer, mode, reduction, max_delays, seed, budget, samples, .. } = self;
        let Self { max_states, max_cache, max_memory, fingerprints, max_steps, jobs, .. } = self;
        let Self { shard, checkpoint, checkpoint_every, resume, inconclusive, .. } = self;
        let absolute = |directory: &PathBuf| std::path::absolute(directory).unwrap_or_else(|_| directory.clone());
        Overrides {
            explorer: explorer.clone(),
            mode: mode.clone(),
            reduction: reduction.clone(),
            max_delays: *max_delays,
            seed: *seed,
            budget_ms: *budget,
            samples: *samples,
            max_states: *max_states,
            max_cache: *max_cache,
            max_memory: *max_memory,
            processes: None,
            fingerprints: *fingerprints,
            max_steps: *max_steps,
            jobs: *jobs,
            shard: *shard,
            checkpoint: checkpoint.as_ref().map(|directory| absolute(directory).to_string_lossy().into_owned()),
            checkpoint_every_ms: *checkpoint_every,
            resume: resume.then_some(true),
            inconclusive: inconclusive.clone(),
        }
    }
}

/// The bytes of `512MiB` and the like.
pub(crate) fn parse_size(text: &str) -> Result<u64, String> {
    delay_formats::coverage::parse_bytes(text)
        .ok_or_else(|| "expected a number and a unit, KiB, MiB or GiB, such as 512MiB".to_owned())
}

fn parse_bits(text: &str) -> Result<u32, String> {
    text.parse().ok().filter(|bits| [64, 128].contains(bits)).ok_or_else(|| "expected 64 or 128".to_owned())
}
