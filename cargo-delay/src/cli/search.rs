//! The options that override the settings of a search.

use clap::{
    Args,
    builder::{PossibleValuesParser, TypedValueParser},
};
use delay_formats::{
    numbers::parse_milliseconds,
    protocol::{INCONCLUSIVE, JOBS_MAX, Overrides, Shard},
    settings::{Algorithm, Fingerprints, Reduction},
};
use std::{
    collections::BTreeMap,
    hash::{BuildHasher as _, RandomState},
    path::PathBuf,
};

/// The built-in explorers. Their crate holds the compiled searches, so a test compares the lists instead.
const EXPLORERS: [&str; 5] = ["rtc", "rr", "prr", "ordered", "rtc-recv"];

/// The heading of the flags that apply to the searches of both engines.
pub(super) const SEARCH: &str = "Search options (override attributes and DELAY_* variables)";

const LONG_SEARCHES: &str = "Limits and long searches";

/// The heading of the flags that the book lists on its page for research.
pub(super) const RESEARCH: &str = "Options for research";

/// Settings that win over the tests' own.
#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = SEARCH)]
pub(crate) struct SearchArgs {
    /// How long to search each test, such as 30s or 5m [default: 10s, plus up to 30s for the baseline].
    ///
    /// Without this flag, an unchanged test may need less than 10s, and in a suite it gets little more than its baseline.
    /// Its random incidents get another 10s at most, or 30s if the test has nodes.
    #[arg(long, value_name = "TIME", value_parser = parse_milliseconds)]
    pub(crate) budget: Option<u64>,
    /// The seed of all random decisions, or `random` for a new one, which is printed [default: 0].
    #[arg(long, value_name = "N", value_parser = Seed::parse)]
    pub(crate) seed: Option<Seed>,
    /// How many schedules to sample.
    ///
    /// An unchanged test runs this many for each runtime flavor, and again for late tasks and for yields. Without
    /// --budget it then has no time limit, so every run gives the same result unless the test depends on the date.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..))]
    pub(crate) samples: Option<u64>,
    /// The maximum number of delays in one schedule.
    ///
    /// A delay test also runs random schedules with more delays. If one of them fails, the result is a FAIL if the failure needs at most
    /// N deviations, such as stalled tasks and faults, and a RISK otherwise.
    ///
    /// For unchanged tests the default is 3, although a long test also gets schedules with many more. With 1 or 2, the
    /// search tries all schedules within the limit before it samples.
    #[arg(long, value_name = "N")]
    pub(crate) max_delays: Option<u32>,
    /// The scheduler that sets the default order of tasks.
    ///
    /// For unchanged tests, rr, rtc, prr and ordered take turns by default, and rtc-recv is refused.
    #[arg(long, value_name = "NAME", value_parser = EXPLORERS)]
    pub(crate) explorer: Option<String>,
    /// The search algorithm: ses (exhaustive), ss (sampling), portfolio (several in turn), or one of the book's modes
    /// for research.
    ///
    /// Unchanged tests accept only ss.
    #[arg(long, value_name = "MODE", value_parser = named(Algorithm::ALL, Algorithm::name), hide_possible_values = true)]
    pub(crate) mode: Option<Algorithm>,
    /// How many threads search one delay test, or how many cores all unchanged tests share [default: all cores].
    #[arg(short, long, value_name = "N", value_parser = clap::value_parser!(u32).range(1..=i64::from(JOBS_MAX)))]
    pub(crate) jobs: Option<u32>,
    /// Whether an OPEN test passes, warns or fails, unless its attribute says so. Unlike --strict, deny also fails a delay test
    /// that has neither finished its search nor covered its `max_delays`.
    #[arg(long, value_name = "LEVEL", value_parser = INCONCLUSIVE)]
    pub(crate) inconclusive: Option<String>,
    /// The memory for all tests that run at a time [default: half of the machine's, and 4GiB for each test].
    #[arg(long, value_name = "SIZE", value_parser = parse_size, help_heading = LONG_SEARCHES)]
    pub(crate) max_memory: Option<u64>,
    /// The number of steps after which an execution is cut off.
    ///
    /// By default, the first schedule of an unchanged test may take twenty million steps, and later ones five million
    /// or four times the steps of the first.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..), help_heading = LONG_SEARCHES)]
    pub(crate) max_steps: Option<u64>,
    /// The maximum number of states that the search of a delay test visits.
    #[arg(long, value_name = "N", value_parser = clap::value_parser!(u64).range(1..), help_heading = LONG_SEARCHES)]
    pub(crate) max_states: Option<u64>,
    /// The memory for the visited states of a delay test, such as 512MiB.
    #[arg(long, value_name = "SIZE", value_parser = parse_size, help_heading = LONG_SEARCHES)]
    pub(crate) max_cache: Option<u64>,
    /// How the exhaustive search of a delay test skips equivalent schedules.
    #[arg(long, value_name = "NAME", value_parser = named(&Reduction::ALL, Reduction::name), help_heading = LONG_SEARCHES)]
    pub(crate) reduction: Option<Reduction>,
    /// Search only one part of each delay test's schedules, or of an unchanged test's random incidents, such as 2/4. Other machines search the other parts.
    #[arg(long, value_name = "I/N", help_heading = LONG_SEARCHES)]
    pub(crate) shard: Option<Shard>,
    /// Save the search of each delay test in this directory, so that --resume can continue it.
    #[arg(long, value_name = "DIR", help_heading = LONG_SEARCHES)]
    pub(crate) checkpoint: Option<PathBuf>,
    /// How often to save a search [default: 30s, but saving takes at most a twentieth of the time].
    #[arg(long, value_name = "TIME", value_parser = parse_milliseconds, requires = "checkpoint", help_heading = LONG_SEARCHES)]
    pub(crate) checkpoint_every: Option<u64>,
    /// Continue the searches that --checkpoint has saved.
    #[arg(long, requires = "checkpoint", help_heading = LONG_SEARCHES)]
    pub(crate) resume: bool,
}

// No doc comment: clap would take it for the command's.
#[derive(Debug, Clone, Default, Args)]
#[command(next_help_heading = RESEARCH)]
pub(crate) struct ResearchArgs {
    /// How many bits the search keeps of the hash of a visited state: 64 or 128.
    #[arg(long, value_name = "BITS", value_parser = parse_bits)]
    pub(crate) fingerprints: Option<Fingerprints>,
}

/// The value of `--seed`.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Seed {
    number: u64,
    /// The command has drawn the number, so the user does not know it yet.
    is_drawn: bool,
}

impl Seed {
    fn parse(text: &str) -> Result<Self, String> {
        let is_drawn = text == "random";
        // Each `RandomState` has keys from the operating system.
        let number = if is_drawn { Ok(RandomState::new().hash_one(()) >> u32::BITS) } else { text.parse() };
        number.map(|number| Self { number, is_drawn }).map_err(|_| "expected a number, or `random`".to_owned())
    }
}

impl SearchArgs {
    /// The line that tells the user a seed that was drawn.
    pub(crate) fn seed_announcement(&self) -> Option<String> {
        let seed = self.seed.filter(|seed| seed.is_drawn)?.number;
        Some(format!("note: the seed is {seed}, so `--seed {seed}` repeats this run"))
    }

    /// The settings as the protocol carries them.
    pub(crate) fn overrides(&self, research: &ResearchArgs) -> Overrides {
        let Self { explorer, mode, reduction, max_delays, seed, budget, samples, .. } = self;
        let Self { max_states, max_cache, max_memory, max_steps, jobs, .. } = self;
        let Self { shard, checkpoint, checkpoint_every, resume, inconclusive, .. } = self;
        let absolute = |directory: &PathBuf| std::path::absolute(directory).unwrap_or_else(|_| directory.clone());
        Overrides {
            explorer: explorer.clone(),
            mode: *mode,
            reduction: *reduction,
            max_delays: *max_delays,
            seed: seed.map(|seed| seed.number),
            budget_ms: *budget,
            samples: *samples,
            max_states: *max_states,
            max_cache: *max_cache,
            max_memory: *max_memory,
            processes: None,
            fingerprints: research.fingerprints,
            max_steps: *max_steps,
            jobs: *jobs,
            shard: *shard,
            checkpoint: checkpoint.as_ref().map(|directory| absolute(directory).to_string_lossy().into_owned()),
            checkpoint_every_ms: *checkpoint_every,
            resume: resume.then_some(true),
            inconclusive: inconclusive.clone(),
            // `--faults` applies to both delay tests and unchanged tests. It is declared once, in `UnchangedArgs`.
            faults: BTreeMap::new(),
            // The settings file can give each test another level.
            beyond_bound: None,
            accepted_findings: Vec::new(),
        }
    }
}

/// The bytes of `512MiB` and the like.
pub(crate) fn parse_size(text: &str) -> Result<u64, String> {
    delay_formats::coverage::parse_bytes(text)
        .ok_or_else(|| "expected a number and a unit, KiB, MiB or GiB, such as 512MiB".to_owned())
}

fn parse_bits(text: &str) -> Result<Fingerprints, String> {
    Fingerprints::ALL
        .into_iter()
        .find(|it| text.parse() == Ok(it.bits()))
        .ok_or_else(|| "expected 64 or 128".to_owned())
}

/// Takes the `name` of any value among `all`.
fn named<T: Copy + Send + Sync>(all: &'static [T], name: fn(T) -> &'static str) -> impl TypedValueParser<Value = T> {
    PossibleValuesParser::new(all.iter().copied().map(name))
        .try_map(move |text| all.iter().copied().find(|it| name(*it) == text).ok_or("the name is unknown"))
}
