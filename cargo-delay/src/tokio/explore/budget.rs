//! How long and how deep a tokio test is searched: by flag, then `DELAY_*` variable, then default.

use delay_core::{harness, protocol::Overrides};
use delay_sim::wire::{Explorer, Limits};
use std::{io, time::Duration};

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

impl Budget {
    pub(super) fn new(flags: &Overrides) -> io::Result<Self> {
        let variables = harness::variables().map_err(io::Error::other)?;
        let explorer = variables.explorer.filter(|_| flags.explorer.is_none()).map(|name| name.parse()).transpose();
        let explorer = explorer.map_err(|error| io::Error::other(format!("the variable DELAY_EXPLORER: {error}")))?;
        Ok(Self {
            time: flags.budget_ms.or(variables.budget_ms).map(Duration::from_millis),
            samples: flags.samples.or(variables.samples),
            max_delays: flags.max_delays.or(variables.max_delays).unwrap_or(DELAYS),
            max_steps: flags.max_steps.or(variables.max_steps).unwrap_or(STEPS).min(1 << 31) as u32,
            seed: flags.seed.or(variables.seed).unwrap_or(0),
            explorer: flags.explorer.as_ref().and_then(|name| name.parse().ok()).or(explorer),
            denies_inconclusive: flags.inconclusive.clone().or(variables.inconclusive).is_some_and(|it| it == "deny"),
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
