//! The things that a test does not promise to bear, and that the simulator tries all the same.

use clap::ValueEnum;
use delay_sim::wire::{Settings, Switch};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, fmt};

/// A kind of `RISK`. Those that show the most real bugs come first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Risk {
    Flavor,
    ShortIo,
    TaskPanics,
    SlowTasks,
    Cancellation,
}

/// What `--deny`, `--without` and the settings file take.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Named {
    /// Several threads, for a `#[tokio::test]` that runs on one.
    Flavor,
    /// Short reads and writes on sockets.
    ShortIo,
    /// A task that panics in every run, and that nobody joins.
    TaskPanics,
    /// A task that is late, past a sleep or a timeout.
    SlowTasks,
    /// A future that `timeout` or `select!` drops at one of its awaits.
    Cancellation,
    /// All of these.
    Risks,
    /// Tasks wait for a free worker, as in tokio. What that shows is a failure, and no risk.
    Workers,
}

impl Risk {
    pub(super) const ALL: [Self; 5] =
        [Self::Flavor, Self::ShortIo, Self::TaskPanics, Self::SlowTasks, Self::Cancellation];
    /// Those in which a task is late.
    pub(super) const LATE: [Self; 2] = [Self::SlowTasks, Self::Cancellation];

    pub(super) fn named<'a>(names: impl IntoIterator<Item = &'a Named>) -> BTreeSet<Self> {
        let risks = |name: &Named| match name {
            Named::Flavor => &[Self::Flavor][..],
            Named::ShortIo => &[Self::ShortIo],
            Named::TaskPanics => &[Self::TaskPanics],
            Named::SlowTasks => &[Self::SlowTasks],
            Named::Cancellation => &[Self::Cancellation],
            Named::Risks => &Self::ALL,
            Named::Workers => &[],
        };
        names.into_iter().flat_map(risks).copied().collect()
    }

    /// `settings` under which no schedule has one of the `risks`.
    pub(super) fn excluded<'a>(risks: impl IntoIterator<Item = &'a Self>, settings: &Settings) -> Settings {
        risks.into_iter().fold(settings.clone(), |settings, risk| match risk {
            Self::Flavor => settings.with(Switch::AsWritten),
            Self::ShortIo => settings.with(Switch::NoShortIo),
            Self::TaskPanics => settings.with(Switch::NoTaskPanics),
            Self::SlowTasks => settings.without(Switch::SlowTasks),
            Self::Cancellation => settings.without(Switch::Cancellation),
        })
    }

    pub(super) fn assumption(self) -> &'static str {
        match self {
            Self::Flavor => "the test runs on one thread (current_thread), and this is a schedule of several",
            Self::ShortIo => "a socket may move fewer bytes than asked, though on loopback it seldom does",
            Self::TaskPanics => "a task panics whenever it gets that far, and nobody awaits it; the test may mean that",
            Self::SlowTasks => "a task is late, as on a loaded machine, and a sleep or a timeout ends meanwhile",
            Self::Cancellation => "a `timeout` or `select!` drops a future halfway; the test goes on, and breaks later",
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
        })
    }
}
