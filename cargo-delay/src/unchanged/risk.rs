//! The things that a test does not promise to bear, and that the simulator tries all the same.

use clap::ValueEnum;
use delay_sim::wire::Switch;
use serde::{Deserialize, Serialize};
use std::{collections::BTreeSet, fmt};

/// A kind of `RISK`. Those that show the most real bugs come first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) enum Risk {
    Flavor,
    ShortIo,
    TaskPanics,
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
    /// All of these.
    Risks,
}

impl Risk {
    pub(super) const ALL: [Self; 3] = [Self::Flavor, Self::ShortIo, Self::TaskPanics];

    pub(super) fn named<'a>(names: impl IntoIterator<Item = &'a Named>) -> BTreeSet<Self> {
        let risks = |name: &Named| match name {
            Named::Flavor => &[Self::Flavor][..],
            Named::ShortIo => &[Self::ShortIo],
            Named::TaskPanics => &[Self::TaskPanics],
            Named::Risks => &Self::ALL,
        };
        names.into_iter().flat_map(risks).copied().collect()
    }

    /// What keeps it out of a schedule.
    pub(super) fn switch(self) -> Switch {
        match self {
            Self::Flavor => Switch::AsWritten,
            Self::ShortIo => Switch::NoShortIo,
            Self::TaskPanics => Switch::NoTaskPanics,
        }
    }

    pub(super) fn assumption(self) -> &'static str {
        match self {
            Self::Flavor => "the test runs on one thread (current_thread), and this is a schedule of several",
            Self::ShortIo => "a socket may move fewer bytes than asked, though on loopback it seldom does",
            Self::TaskPanics => "a task panics whenever it gets that far, and nobody awaits it; the test may mean that",
        }
    }
}

impl fmt::Display for Risk {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Flavor => "flavor",
            Self::ShortIo => "short-io",
            Self::TaskPanics => "task-panics",
        })
    }
}
