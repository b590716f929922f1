//! How long and how deep a tokio test is searched: by flag, then `DELAY_*` variable, then default.

use crate::cli::parse_budget;
use delay_formats::protocol::{INCONCLUSIVE, Overrides};
use delay_sim::wire::{Explorer, Limits};
use std::{env, fmt::Display, io, num::NonZeroU64, time::Duration};

const TIME: Duration = Duration::from_secs(10);
const DELAYS: u32 = 3;

/// A few seconds of a debug build.
const STEPS: u64 = 5_000_000;

#[derive(Clone, Copy)]
pub(super) struct Budget {
    time: Option<Duration>,
    pub(super) samples: Option<u64>,
    pub(super) max_delays: u32,
    pub(super) max_steps: u32,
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
    pub(super) fn new(flags: &Overrides) -> io::Result<Self> {
        let max_steps = setting(flags.max_steps, "DELAY_MAX_STEPS", str::parse)?.unwrap_or(STEPS);
        Ok(Self {
            time: setting(flags.budget_ms, "DELAY_BUDGET", parse_budget)?.map(Duration::from_millis),
            samples: setting(flags.samples, "DELAY_SAMPLES", |text| text.parse().map(NonZeroU64::get))?,
            max_delays: setting(flags.max_delays, "DELAY_MAX_DELAYS", str::parse)?.unwrap_or(DELAYS),
            max_steps: max_steps.min(1 << 31) as u32,
            seed: setting(flags.seed, "DELAY_SEED", str::parse)?.unwrap_or(0),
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
    pub(super) fn time(&self) -> Duration {
        self.time.unwrap_or(if self.samples.is_some() { Duration::MAX } else { TIME })
    }

    /// Whether the search may end by itself once it has tried each place often.
    pub(super) fn is_default(&self) -> bool {
        self.time.is_none() && self.samples.is_none()
    }

    /// The real time that one execution may take.
    pub(super) fn patience(&self) -> Duration {
        self.time.unwrap_or_default().max(3 * TIME)
    }

    pub(super) fn limits(&self) -> Limits {
        Limits {
            steps: self.max_steps,
            seconds: self.patience().as_secs().try_into().unwrap_or(u32::MAX),
            is_narrated: false,
        }
    }
}
