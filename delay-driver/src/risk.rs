//! The conditions that a test was not written for, and that the simulator tries all the same.

use delay_sim::wire::{Settings, Switch};
use serde::{Deserialize, Serialize};
use std::fmt;

/// A kind of `RISK`. Those that show the most real bugs come first. Of the risks that a finding needs, the last is the one that is
/// turned off, and that the report offers for `--without`.
///
/// "Add a kind of risk" in `CONTRIBUTING.md` lists the places where the compiler does not ask for a new variant.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Risk {
    Flavor,
    ShortIo,
    TaskPanics,
    SlowTasks,
    Cancellation,
    Yields,
    Requests,
    Outages,
}

impl Risk {
    pub const ALL: [Self; 8] = [
        Self::Flavor,
        Self::ShortIo,
        Self::TaskPanics,
        Self::SlowTasks,
        Self::Cancellation,
        Self::Yields,
        Self::Requests,
        Self::Outages,
    ];
    /// The risks of release 0.4, which `--deny risks` and `--tokio` stand for. A later kind is denied only by its name.
    pub const ORIGINAL: &[Self] = Self::ALL.split_at(7).0;
    /// The risks in which a task is late.
    pub const LATE: [Self; 2] = [Self::SlowTasks, Self::Cancellation];
    /// The risks that have short searches of their own, and are left out of the others. `--tokio` turns them off instead of denying them.
    pub const SIDE_SEARCHES: [Self; 3] = [Self::SlowTasks, Self::Cancellation, Self::Yields];

    /// `settings`, changed so that no schedule has one of the `risks`.
    pub fn excluded<'a>(risks: impl IntoIterator<Item = &'a Self>, settings: &Settings) -> Settings {
        risks.into_iter().fold(settings.clone(), |settings, risk| match risk {
            Self::Flavor => settings.with(Switch::AsWritten),
            Self::ShortIo => settings.with(Switch::NoShortIo),
            Self::TaskPanics => settings.with(Switch::NoTaskPanics),
            Self::SlowTasks => settings.without(Switch::SlowTasks),
            Self::Cancellation => settings.without(Switch::Cancellation),
            Self::Yields => settings.without(Switch::Yields),
            Self::Requests => settings.without(Switch::RaceRequests),
            Self::Outages => settings.with(Switch::NoOutages),
        })
    }

    /// The harsher condition, as a report explains it.
    pub fn assumption(self) -> &'static str {
        match self {
            Self::Flavor => "the test runs on one thread (current_thread), but this schedule needs several threads",
            Self::ShortIo => "a socket may move fewer bytes than asked, though on loopback it seldom does",
            Self::TaskPanics => {
                "a task panics whenever it gets that far, and nobody awaits it; the test may intend that"
            }
            Self::SlowTasks => "a task is late, as on a loaded machine, and a sleep or a timeout ends meanwhile",
            Self::Cancellation => "a timeout drops a future halfway; the test goes on, and breaks later",
            Self::Yields => "a busy task uses up its cooperative budget, and tokio makes it yield at this `await`",
            Self::Requests => "the test sends its requests one at a time, but two clients can send these at once",
            Self::Outages => {
                "real networks have latency and outages of any length; `limit_outages` states which ones the test has to survive"
            }
        }
    }
}

impl fmt::Display for Risk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Flavor => "flavor",
            Self::ShortIo => "short-io",
            Self::TaskPanics => "task-panics",
            Self::SlowTasks => "slow-tasks",
            Self::Cancellation => "cancellation",
            Self::Yields => "yields",
            Self::Requests => "requests",
            Self::Outages => "outages",
        })
    }
}
