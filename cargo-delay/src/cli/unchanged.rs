//! The options of `cargo delay test` for unchanged tests.

use crate::named_server::ServerAddress;
use clap::{Args, ValueEnum};
use delay_driver::risk::Risk;
use delay_formats::numbers::parse_milliseconds;
use delay_sim::wire::{Fault, parse_fault};
use serde::Deserialize;
use std::collections::BTreeSet;

// No doc comment: clap would take it for the command's.
#[derive(Debug, Default, PartialEq, Eq, Args)]
#[command(next_help_heading = "Options for unchanged tests")]
pub(crate) struct UnchangedArgs {
    /// The risks that fail the run.
    #[arg(long, value_enum, value_name = "KIND", value_delimiter = ',')]
    pub(crate) deny: Vec<RiskName>,
    /// The risks not to look for. This wins over --deny.
    #[arg(long, value_enum, value_name = "KIND", value_delimiter = ',')]
    pub(crate) without: Vec<RiskName>,
    /// The runtimes that a `#[tokio::test]` is explored on [default: multi-thread].
    #[arg(long, value_enum)]
    pub(crate) flavor: Option<Flavor>,
    /// When timers may fire, in place of the risks slow-tasks and cancellation.
    #[arg(long, value_enum)]
    pub(crate) time: Option<Time>,
    /// The most faults in one execution, such as drop=1,crash=1; also duplicate, partition and io-error.
    #[arg(long, value_name = "KIND=N", value_delimiter = ',', value_parser = parse_fault)]
    pub(crate) faults: Vec<(Fault, u32)>,
    /// The time that all tests share, after the build [default: 5m; with --budget or --samples, no limit].
    #[arg(long, value_name = "TIME", value_parser = parse_milliseconds)]
    pub(crate) run_budget: Option<u64>,
    #[command(flatten)]
    pub(crate) servers: ServerArgs,
}

// No doc comment, as above.
#[derive(Debug, Default, PartialEq, Eq, Args)]
pub(crate) struct ServerArgs {
    /// A real server that unchanged tests may reach: HOST:PORT, HOST or the path of a Unix socket; may be repeated.
    #[arg(long = "server", value_name = "ADDRESS")]
    pub(crate) addresses: Vec<ServerAddress>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Flavor {
    /// Its own, and then the multi-threaded one, unless it names its flavor or pauses time.
    #[value(alias = "multi_thread")]
    #[serde(alias = "multi_thread")]
    MultiThread,
    /// Only its own.
    AsWritten,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Time {
    /// Only when all tasks wait.
    Ordered,
    /// Also while a task is delayed.
    Real,
}

/// What `--deny`, `--without` and the settings file take.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum RiskName {
    /// Several threads, for a `#[tokio::test]` that runs on one.
    Flavor,
    /// Short reads and writes on sockets.
    ShortIo,
    /// A task that panics in every run, and that nobody joins.
    TaskPanics,
    /// A task that is late, past a sleep or a timeout.
    SlowTasks,
    /// A future that a timeout drops at one of its awaits.
    Cancellation,
    /// A task that uses up its cooperative budget, and yields at one of tokio's resources.
    Yields,
    /// All of these.
    Risks,
    /// Tasks wait for a free worker, as in tokio. What that shows is a failure, and no risk.
    Workers,
}

impl RiskName {
    /// The risks that the `names` stand for.
    pub(crate) fn risks<'a>(names: impl IntoIterator<Item = &'a Self>) -> BTreeSet<Risk> {
        let risks = |name: &Self| match name {
            Self::Flavor => &[Risk::Flavor][..],
            Self::ShortIo => &[Risk::ShortIo],
            Self::TaskPanics => &[Risk::TaskPanics],
            Self::SlowTasks => &[Risk::SlowTasks],
            Self::Cancellation => &[Risk::Cancellation],
            Self::Yields => &[Risk::Yields],
            Self::Risks => &Risk::ALL,
            Self::Workers => &[],
        };
        names.into_iter().flat_map(risks).copied().collect()
    }
}
