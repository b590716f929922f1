//! What a test is configured with: data that a `const` can hold, and where each setting can be overridden.
//!
//! Precedence: flag (through the request) > `DELAY_*` variable > attribute > default. For `inconclusive` and for
//! `beyond_bound = "off"`, the attribute comes first, as with lints.

use super::{
    bound::{BeyondBound, Bound},
    checkpoint::{self, Place},
};
use delay_core::live::Options;
use delay_explorers::search::strategies::Parts;
use delay_formats::{
    limits,
    overrides::{REPLAY_ENV, STOP_AT_ENV, variable},
    protocol::{ErrorKind, INCONCLUSIVE, Overrides},
    settings::{
        Algorithm, Cache, Clocks, ConfigError, Delta, End, Execution, Fingerprints, Granularity, Inputs, Limits,
        Panics, Plan, Reduction, Settings, Shard, Waiting, either,
        fault::{Faults, Kind, Time},
        splits::Splits,
    },
};
use std::{env, num::NonZeroU64, str::FromStr, thread, time::Duration};

/// What a test expects of itself.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash, Default)]
pub enum Expect {
    /// That nothing is found.
    #[default]
    Pass,
    /// That a bug is found: a known or seeded one.
    Fail,
}

/// Which of tokio's runtimes is explored.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub enum Flavor {
    /// Other tasks can come in between any two operations.
    #[default]
    MultiThread,
    /// Tasks switch only where a poll returns pending.
    CurrentThread,
}

/// What a test does if its search finds nothing but proves little, for example because it ran out of time.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub enum Inconclusive {
    /// The test passes.
    Allow,
    /// The test passes, and prints a warning that the test runner does not capture.
    #[default]
    Warn,
    /// The test fails.
    Deny,
}

impl FromStr for Inconclusive {
    type Err = ConfigError;

    fn from_str(text: &str) -> Result<Self, ConfigError> {
        match text {
            "allow" => Ok(Self::Allow),
            "warn" => Ok(Self::Warn),
            "deny" => Ok(Self::Deny),
            _ => Err(ConfigError::new("inconclusive", text, &either(&INCONCLUSIVE))),
        }
    }
}

/// The settings of one test.
#[derive(Clone, Copy, Debug)]
pub(super) struct Config {
    pub(super) explorer: &'static str,
    pub(super) seed: u64,
    pub(super) mode: Algorithm,
    pub(super) plan: Plan,
    /// The strategies and stages of the default search that run.
    pub(super) parts: Parts,
    pub(super) max_delays: Option<u32>,
    pub(super) beyond_bound: BeyondBound,
    pub(super) delta: Delta,
    pub(super) max_steps: u32,
    pub(super) granularity: Granularity,
    pub(super) end: End,
    pub(super) endless: bool,
    pub(super) cache: Cache,
    pub(super) fingerprints: Fingerprints,
    pub(super) reduction: Reduction,
    pub(super) execution: Execution,
    pub(super) budget: Duration,
    pub(super) has_own_budget: bool,
    pub(super) max_states: Option<u64>,
    pub(super) max_cache: Option<u64>,
    pub(super) max_memory: Option<NonZeroU64>,
    pub(super) samples: Option<u64>,
    pub(super) jobs: u32,
    pub(super) deterministic: bool,
    pub(super) shard: Shard,
    pub(super) expect: Expect,
    pub(super) inconclusive: Option<Inconclusive>,
    pub(super) waiting: Waiting,
    pub(super) panics: Panics,
    pub(super) flavor: Flavor,
    pub(super) inputs: Inputs,
    pub(super) faults: Faults,
    pub(super) time: Time,
    pub(super) skew: Duration,
    pub(super) drift: u32,
    pub(super) horizon: Option<Duration>,
    pub(super) temperature: Option<u32>,
    #[cfg(feature = "test-hooks")]
    pub(super) first_splits: Option<&'static Splits>,
    #[cfg(feature = "test-hooks")]
    pub(super) masked: Option<delay_core::world::Mask>,
    #[cfg(feature = "test-hooks")]
    pub(super) wire: Option<delay_core::world::rules::Wire>,
    #[cfg(feature = "test-hooks")]
    pub(super) clock: Option<fn() -> Duration>,
}

impl Config {
    pub(super) const DEFAULT: Self = Self {
        explorer: "rtc",
        seed: 0,
        mode: Algorithm::Ses,
        plan: Plan::DEFAULT,
        parts: Parts::ALL,
        max_delays: None,
        beyond_bound: BeyondBound::Auto,
        delta: Delta::Rising,
        max_steps: limits::STEPS_DEFAULT,
        granularity: Granularity::Send,
        end: End::Quiescent,
        endless: false,
        cache: Cache::State,
        fingerprints: Fingerprints::Bits64,
        reduction: Reduction::None,
        execution: Execution::Learned,
        budget: Duration::from_secs(limits::BUDGET_DEFAULT_SECONDS),
        has_own_budget: false,
        max_states: None,
        max_cache: None,
        max_memory: None,
        samples: None,
        jobs: 1,
        deterministic: false,
        shard: Shard::WHOLE,
        expect: Expect::Pass,
        inconclusive: None,
        waiting: Waiting::Allow,
        panics: Panics::Fail,
        flavor: Flavor::MultiThread,
        inputs: Inputs::Delays,
        faults: Faults::NONE,
        time: Time::Real,
        skew: Duration::ZERO,
        drift: 0,
        horizon: None,
        temperature: None,
        #[cfg(feature = "test-hooks")]
        masked: None,
        #[cfg(feature = "test-hooks")]
        first_splits: None,
        #[cfg(feature = "test-hooks")]
        wire: None,
        #[cfg(feature = "test-hooks")]
        clock: None,
    };

    /// The error that it is to end early without a finding.
    pub(super) fn error_if_open(&self) -> Option<ErrorKind> {
        match self.expect {
            Expect::Fail => Some(ErrorKind::NotFound),
            Expect::Pass => (self.inconclusive == Some(Inconclusive::Deny)).then_some(ErrorKind::Inconclusive),
        }
    }

    /// Mode "random" ignores `max_delays`.
    pub(super) fn bound(&self) -> Bound {
        Bound { max_delays: self.max_delays.filter(|_| self.mode != Algorithm::Random), level: self.beyond_bound }
    }

    /// Whether a search may end before its time is up. A test that sets a limit wants it used, and `deny` asks for a search that finished.
    pub(super) fn may_end_early(&self) -> bool {
        let has_limit = self.has_own_budget || self.max_states.is_some() || self.max_steps != limits::STEPS_DEFAULT;
        !has_limit && (self.inconclusive != Some(Inconclusive::Deny) || self.max_delays.is_some())
    }
}

/// A configuration after all overrides.
#[derive(Clone, Debug)]
pub(super) struct Resolved {
    pub(super) explorer: String,
    pub(super) config: Config,
    /// Where the search is saved, if it is.
    pub(super) place: Option<Place>,
    /// The names of the failures beyond the bound that the settings file accepts.
    pub(super) accepted_findings: Vec<String>,
    /// The faults that the test allows by itself, and those that `--faults` asks for. `config` has the larger number of each kind.
    pub(super) own_faults: Faults,
    pub(super) requested_faults: Faults,
    /// The limit of the whole run, and how many processes share it. No attribute sets these.
    run_memory: Option<u64>,
    processes: Option<u32>,
}

impl Resolved {
    /// Without overrides but for the run's limit on memory, which holds for every check.
    pub(super) fn as_written(explorer: &str, config: Config) -> Result<Self, ConfigError> {
        let memory = Overrides::default().or_variables(|name| variable(name).filter(|_| name == "DELAY_MAX_MEMORY"))?;
        let (run_memory, processes) = (memory.max_memory, processes());
        Ok(Self {
            explorer: explorer.to_owned(),
            config,
            place: None,
            accepted_findings: Vec::new(),
            own_faults: config.faults,
            requested_faults: Faults::NONE,
            run_memory,
            processes,
        })
    }

    /// Applies what the environment and the request override.
    ///
    /// # Errors
    /// A variable or flag with a value that cannot be, with what is allowed.
    pub(super) fn new(config: Config, flags: &Overrides) -> Result<Self, ConfigError> {
        let overrides = &flags.clone().or_variables(variable)?;
        let mut resolved = Self::as_written(config.explorer, config)?;
        resolved.apply(overrides)?;
        let level = overrides.inconclusive.as_deref();
        resolved.config.inconclusive = config.inconclusive.or(level.map(str::parse).transpose()?);
        if config.beyond_bound == BeyondBound::Off {
            resolved.config.beyond_bound = config.beyond_bound;
        }
        resolved.accepted_findings.clone_from(&overrides.accepted_findings);
        resolved.place = place(overrides)?;
        Ok(resolved)
    }

    fn apply(&mut self, overrides: &Overrides) -> Result<(), ConfigError> {
        let Overrides { explorer, mode, reduction, .. } = overrides;
        let Overrides { max_delays, seed, budget_ms, samples, max_states, .. } = overrides;
        let Overrides { max_cache, max_memory, processes, fingerprints, max_steps, jobs, shard, .. } = overrides;
        let config = &mut self.config;
        if let Some(explorer) = explorer {
            self.explorer.clone_from(explorer);
        }
        if let Some(mode) = mode {
            (config.mode, config.plan.samples) = (*mode, false);
        }
        if let Some(reduction) = reduction {
            (config.reduction, config.plan.movers) = (*reduction, false);
        }
        if let Some(level) = overrides.beyond_bound.as_deref() {
            config.beyond_bound = level.parse()?;
        }
        config.max_delays = max_delays.or(config.max_delays);
        config.seed = seed.unwrap_or(config.seed);
        config.budget = budget_ms.map_or(config.budget, Duration::from_millis);
        config.has_own_budget |= budget_ms.is_some();
        config.samples = samples.or(config.samples);
        config.max_states = max_states.or(config.max_states);
        config.max_cache = max_cache.or(config.max_cache);
        self.run_memory = max_memory.or(self.run_memory);
        self.processes = processes.or(self.processes);
        for kind in Kind::ALL {
            let requested = overrides.faults.get(kind.name()).copied().unwrap_or(0);
            self.requested_faults = self.requested_faults.with(kind, requested);
            config.faults = config.faults.with(kind, requested.max(config.faults.left(kind)));
        }
        config.fingerprints = fingerprints.unwrap_or(config.fingerprints);
        if let Some(steps) = max_steps {
            let steps = u32::try_from(*steps).ok().filter(|steps| *steps > 0);
            config.max_steps =
                steps.ok_or_else(|| ConfigError::new("max_steps", "0 or too large", "1 to 4294967295"))?;
        }
        config.jobs = jobs.unwrap_or(config.jobs);
        config.shard = shard.unwrap_or(config.shard);
        Ok(())
    }

    /// The time that the baseline may take before the budget begins. `None` if the user has set a budget, which includes the baseline.
    pub(super) fn baseline_time(&self) -> Option<Duration> {
        let time = Duration::from_secs(limits::BASELINE_SECONDS).max(self.config.budget);
        (!self.config.has_own_budget).then_some(time)
    }

    pub(super) fn options(&self) -> Options {
        let Config { granularity, end, waiting, max_steps, seed, faults, time, skew, temperature, .. } = self.config;
        let nanos = |time: Duration| u64::try_from(time.as_nanos()).unwrap_or(u64::MAX);
        Options {
            granularity,
            end,
            waiting,
            panics: self.config.panics,
            is_endless: self.config.endless,
            preempts: self.config.reduction == Reduction::None,
            poll_seconds: self.settings().limits.time.map_or(limits::POLL_SECONDS_DEFAULT, |time| {
                ((time.as_secs() / 3).min(1 << 20) as u32).max(limits::POLL_SECONDS_MIN)
            }),
            inputs: self.config.inputs,
            max_steps,
            seed,
            faults,
            splits: match self.config.flavor {
                Flavor::MultiThread => Splits::NONE,
                Flavor::CurrentThread => Splits::CURRENT_THREAD,
            },
            time,
            skew: nanos(skew),
            clocks: Clocks { drift: self.config.drift, horizon: self.config.horizon.map(nanos) },
            temperature,
            #[cfg(feature = "test-hooks")]
            masked: self.config.masked,
            #[cfg(feature = "test-hooks")]
            first_splits: self.config.first_splits,
            #[cfg(feature = "test-hooks")]
            wire: self.config.wire,
            ..Options::default()
        }
    }

    pub(super) fn settings(&self) -> Settings {
        let Config { mode, max_delays, delta, cache, fingerprints, reduction, execution, samples, seed, .. } =
            self.config;
        let Config { max_states, max_cache, jobs, deterministic, shard, .. } = self.config;
        let (memory, run_memory, processes) =
            (self.config.max_memory.map(NonZeroU64::get), self.run_memory, self.processes);
        let limits = Limits {
            time: Some(self.config.budget),
            states: max_states,
            cache: max_cache,
            memory,
            run_memory,
            processes,
        };
        Settings {
            divides: true,
            plan: self.config.plan,
            mode,
            max_delays,
            delta,
            cache: if mode == Algorithm::Concolic { Cache::Off } else { cache },
            fingerprints,
            reduction,
            execution,
            samples,
            seed,
            jobs,
            deterministic,
            shard,
            limits,
        }
    }
}

/// Where a search is saved, and how often.
fn place(overrides: &Overrides) -> Result<Option<Place>, ConfigError> {
    let every = overrides.checkpoint_every_ms.map(Duration::from_millis);
    let is_resumed = overrides.resume.unwrap_or(false);
    let Some(directory) = &overrides.checkpoint else {
        let alone = if is_resumed { Some("DELAY_RESUME") } else { every.map(|_| "DELAY_CHECKPOINT_EVERY") };
        let where_it_is = "name its directory (--checkpoint, DELAY_CHECKPOINT)";
        return match alone {
            Some(what) => Err(ConfigError::meaningless(what, "without a saved search", where_it_is)),
            None => Ok(None),
        };
    };
    Ok(Some(Place {
        directory: checkpoint::directory(directory),
        every: every.unwrap_or(Duration::from_secs(limits::CHECKPOINT_DEFAULT_SECONDS)),
        resumes: is_resumed,
    }))
}

/// Names of set `DELAY_*` variables that mean nothing.
pub(super) fn unknown_variables() -> Vec<String> {
    let names = env::vars_os().filter_map(|(name, _)| name.into_string().ok());
    let is_known = |name: &str| Overrides::VARIABLES.contains(&name) || [REPLAY_ENV, STOP_AT_ENV].contains(&name);
    let unknown = names.filter(|name| name.starts_with("DELAY_") && !is_known(name));
    let mut unknown: Vec<String> = unknown.collect();
    unknown.sort();
    unknown
}

fn processes() -> Option<u32> {
    variable("NEXTEST").map(|_| nextest_processes(variable("NEXTEST_TEST_THREADS").as_deref()))
}

/// How many tests nextest runs at a time. A negative number counts back from the number of cores, which is its default.
fn nextest_processes(test_threads: Option<&str>) -> u32 {
    let cores = thread::available_parallelism().map_or(1, |cores| cores.get() as u32);
    let threads: i32 = test_threads.and_then(|text| text.parse().ok()).unwrap_or(0);
    if threads > 0 { threads.unsigned_abs() } else { cores.saturating_add_signed(threads).max(1) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flag_wins_over_the_attribute() {
        let overrides = Overrides { mode: Some(Algorithm::Ss), max_delays: Some(7), ..Overrides::default() };
        let resolved = Resolved::new(Config { max_delays: Some(3), ..Config::DEFAULT }, &overrides);
        let config = resolved.map(|resolved| resolved.config).ok();
        assert_eq!(config.map(|config| (config.mode, config.max_delays)), Some((Algorithm::Ss, Some(7))));
        let error =
            Overrides::default().or_variables(|name| (name == "DELAY_MODE").then(|| "dfs".to_owned())).unwrap_err();
        assert!(
            error.to_string().starts_with("DELAY_MODE is \"dfs\", expected \"ses\", \"ss\", \"ses+ss\", "),
            "{error}"
        );
    }

    #[test]
    fn a_search_that_cannot_be_saved_refuses_a_checkpoint() {
        let overrides = Overrides { checkpoint: Some("saved".to_owned()), ..Overrides::default() };
        let resolve = |mode| Resolved::new(Config { mode, ..Config::DEFAULT }, &overrides).unwrap().fits();
        assert_eq!(
            resolve(Algorithm::Pb).unwrap_err().to_string(),
            "`checkpoint` has no meaning in mode \"pb\": it cannot be saved"
        );
        assert!(resolve(Algorithm::Portfolio).is_err() && resolve(Algorithm::Pct).is_ok());
    }

    #[test]
    fn limits_on_memory_reach_the_search_and_leave_it_the_same_search() {
        let overrides = Overrides { max_memory: Some(800), processes: Some(4), ..Overrides::default() };
        let resolved = Resolved::new(Config { max_memory: NonZeroU64::new(7), ..Config::DEFAULT }, &overrides).unwrap();
        let Limits { memory, run_memory, processes, .. } = resolved.settings().limits;
        assert_eq!((memory, run_memory, processes), (Some(7), Some(800), Some(4)));
        assert_eq!(resolved.words(), Resolved::new(Config::DEFAULT, &Overrides::default()).unwrap().words());
        assert_eq!(["3", "-99999", "num-cpus"].map(Some).map(nextest_processes), [3, 1, nextest_processes(None)]);
    }
}
