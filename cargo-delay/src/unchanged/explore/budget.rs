//! How long and how deep an unchanged test is searched: by flag, then `DELAY_*` variable, then settings file, then default.

use super::Job;
use crate::cli::{parse_budget, parse_size};
use delay_formats::{
    protocol::{ErrorKind, INCONCLUSIVE, Overrides, Terms},
    settings,
};
use delay_sim::wire::{Explorer, Limits, mix, mix_bytes};
use std::{env, fmt::Display, fs, io, num::NonZeroU64, time::Duration};

const TIME: Duration = Duration::from_secs(10);

/// The real time of one execution: at least this even if the budget is spent, and at most this unless the budget is larger.
const EXECUTION_MIN: Duration = Duration::from_secs(2);
const EXECUTION_MAX: Duration = Duration::from_secs(30);

/// Executions that confirm a finding do not heed the budget. For the runner's deadline, so many count as a part of it.
const LATE_EXECUTIONS: u32 = 10;

/// The steps of the first schedule, and of the others unless it is long. They are about ten seconds, and a few.
const STEPS_MAX: u32 = 20_000_000;
const STEPS_MIN: u32 = 5_000_000;

#[derive(Clone, Copy)]
pub(super) struct Budget {
    time: Option<Duration>,
    /// Its part of the time of the run.
    share: Duration,
    spent: Duration,
    /// The search is to stop early, and ask for another turn.
    pub(super) is_first_look: bool,
    pub(super) samples: Option<u64>,
    pub(super) max_delays: Option<u32>,
    pub(super) max_steps: u32,
    has_default_steps: bool,
    /// The resident bytes of one execution.
    pub(super) memory: u64,
    /// The test's share of the run's memory.
    share_of_memory: u64,
    /// Of the first schedule. It differs from test to test, or two would draw the same names for their files.
    pub(super) seed: u64,
    pub(super) explorer: Option<Explorer>,
    pub(super) denies_inconclusive: bool,
}

fn setting<T, E: Display>(flag: Option<T>, name: &str, parse: fn(&str) -> Result<T, E>) -> io::Result<Option<T>> {
    let Some(text) = env::var(name).ok().filter(|text| flag.is_none() && !text.is_empty()) else { return Ok(flag) };
    parse(&text).map(Some).map_err(|error| io::Error::other(format!("the variable {name}: {error}")))
}

fn parse_inconclusive(text: &str) -> Result<String, String> {
    let known = INCONCLUSIVE.contains(&text).then(|| text.to_owned());
    known.ok_or_else(|| format!("`{text}` is none of {}", INCONCLUSIVE.join(", ")))
}

impl Budget {
    pub(super) fn new(flags: &Overrides, job: &Job) -> io::Result<Self> {
        let max_steps = setting(flags.max_steps, "DELAY_MAX_STEPS", str::parse)?;
        let name = mix_bytes(0, format!("{} {}", job.binary_id, job.path));
        let limits = settings::Limits {
            memory: job.policy.max_memory,
            run_memory: setting(flags.max_memory, "DELAY_MAX_MEMORY", parse_size)?,
            processes: flags.processes,
            ..settings::Limits::default()
        };
        let share_of_memory = limits.process_memory();
        Ok(Self {
            time: setting(flags.budget_ms, "DELAY_BUDGET", parse_budget)?
                .or(job.policy.budget_ms)
                .map(Duration::from_millis),
            share: job.turn.map_or(Duration::MAX, |turn| turn.share()),
            spent: job.turn.map_or(Duration::ZERO, |turn| turn.spent),
            is_first_look: job.turn.is_some_and(|turn| turn.is_first_look),
            samples: setting(flags.samples, "DELAY_SAMPLES", |text| text.parse().map(NonZeroU64::get))?
                .or(job.policy.samples),
            max_delays: setting(flags.max_delays, "DELAY_MAX_DELAYS", str::parse)?,
            max_steps: max_steps.map_or(STEPS_MAX, |steps: u64| steps.min(1 << 31) as u32),
            has_default_steps: max_steps.is_none(),
            memory: share_of_memory.min(limits.test_memory()),
            share_of_memory,
            seed: mix(name, setting(flags.seed, "DELAY_SEED", str::parse)?.unwrap_or(0)) >> 28,
            explorer: setting(
                flags.explorer.as_ref().and_then(|name| name.parse().ok()),
                "DELAY_EXPLORER",
                str::parse,
            )?,
            denies_inconclusive: setting(flags.inconclusive.clone(), "DELAY_INCONCLUSIVE", parse_inconclusive)?
                .is_some_and(|it| it == "deny"),
        })
    }

    /// A number of samples alone has no limit of time, so that its result is the same on every machine.
    pub(super) fn whole_time(&self) -> Duration {
        self.time.unwrap_or(if self.samples.is_some() { Duration::MAX } else { TIME })
    }

    /// What it has in this round.
    pub(super) fn time(&self) -> Duration {
        self.whole_time().saturating_sub(self.spent).min(self.share)
    }

    /// The first schedule has passed in so many `steps`. One that never ends is not to take much longer.
    pub(super) fn fit_to(&mut self, steps: u32) {
        if self.has_default_steps {
            self.max_steps = steps.saturating_mul(4).max(STEPS_MIN);
        }
    }

    /// Whether the search may end by itself once it has tried each place often.
    pub(super) fn is_default(&self) -> bool {
        self.time.is_none() && self.samples.is_none()
    }

    /// The option that would give the search more room.
    pub(super) fn option(&self) -> &'static str {
        match (self.time, self.samples) {
            _ if self.time() == self.share && self.share != Duration::MAX => "--run-budget",
            (None, Some(_)) => "--samples",
            (Some(_), Some(_)) => "--budget and --samples",
            (_, None) => "--budget",
        }
    }

    /// The real time that one execution may take, if the test has that much `left`.
    pub(super) fn patience(&self, left: Duration) -> Duration {
        left.clamp(EXECUTION_MIN, self.time.unwrap_or_default().max(EXECUTION_MAX))
    }

    pub(super) fn limits(&self, left: Duration) -> Limits {
        let milliseconds = self.patience(left).as_millis().try_into().unwrap_or(u32::MAX);
        Limits {
            steps: self.max_steps,
            milliseconds,
            memory: self.memory,
            stop: 0,
            is_narrated: false,
            is_proving: false,
        }
    }

    /// When the runner is to end this process and the test's.
    pub(super) fn terms(&self, job: &Job) -> Terms {
        let time = self.time().saturating_add(self.patience(Duration::MAX).saturating_mul(LATE_EXECUTIONS));
        // To report a finding, this process reads the binary's debug information.
        let names = fs::metadata(&job.binary).map_or(0, |file| 2 * file.len());
        Terms {
            expects_failure: job.policy.expects_failure,
            error_if_open: self.denies_inconclusive.then_some(ErrorKind::Inconclusive),
            ..Terms::new(time, self.share_of_memory.saturating_add(names))
        }
    }
}
