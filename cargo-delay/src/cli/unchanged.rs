//! The options of `cargo delay test` for unchanged tests.

use crate::cli::{
    faults::{self, FaultBudget},
    named_server::{AddressParser, ServerAddress},
    search::SEARCH,
};
use clap::{Args, ValueEnum, builder::PossibleValue};
use delay_driver::risk::Risk;
use delay_formats::{numbers::parse_milliseconds, protocol::BEYOND_BOUND_RISK};
use serde::Deserialize;
use std::{collections::BTreeSet, slice, sync::LazyLock};

// No doc comment: clap would take it for the command's.
#[derive(Debug, Default, Args)]
#[command(next_help_heading = "Options for unchanged tests")]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub(crate) struct UnchangedArgs {
    /// Fail the run on these kinds of RISK. --strict fails it on all kinds.
    #[arg(long, value_enum, value_name = "KIND", value_delimiter = ',')]
    pub(crate) deny: Vec<RiskName>,
    /// Do not search for these kinds of RISK, even if they are denied. The kinds are those of --deny.
    #[arg(long, value_enum, value_name = "KIND", value_delimiter = ',', hide_possible_values = true)]
    pub(crate) without: Vec<RiskName>,
    /// Accept each RISK that this run finds, by adding it to .config/delay.toml.
    ///
    /// An accepted risk also hides new bugs of the same kind that fail the same assertion.
    #[arg(long)]
    pub(crate) accept_risks: bool,
    /// Go on searching a test after a failure, and report each distinct failure once.
    #[arg(long)]
    pub(crate) all_findings: bool,
    /// Race each HTTP request of a test against its copy and the test's next write, and each write against the next read.
    #[arg(long)]
    pub(crate) race_requests: bool,
    /// Also search for data races, and for atomic orderings that are too weak. The tests get a build of their own for this.
    #[arg(long)]
    pub(crate) check_memory: bool,
    /// The runtimes on which a `#[tokio::test]` is explored [default: multi-thread].
    #[arg(long, value_enum)]
    pub(crate) flavor: Option<Flavor>,
    /// When timers may fire. This replaces the searches for the risks slow-tasks and cancellation.
    #[arg(long, value_enum)]
    pub(crate) time: Option<Time>,
    /// Allow this many faults in one schedule, such as drop=1,crash=1. If a delay test's attribute allows more, that number applies.
    ///
    /// The kinds drop, duplicate, crash, partition and partial-partition apply to all tests.
    /// Only delay tests have restart, reorder and delay, and only unchanged tests have pause, io-error and kill.
    /// In a delay test, a node that crashes stays down unless you allow a restart.
    #[arg(long, value_name = "KIND=N", value_delimiter = ',', value_parser = faults::parse, help_heading = SEARCH)]
    pub(crate) faults: Vec<FaultBudget>,
    /// Search the whole suite for this long, after the build.
    ///
    /// The baselines of all tests come first. The rest of the time goes mostly to the tests that reach places which few others do. Without
    /// this flag, the tests share about 20s beyond their first passes.
    #[arg(long, value_name = "TIME", value_parser = parse_milliseconds)]
    pub(crate) run_budget: Option<u64>,
    #[command(flatten)]
    pub(crate) servers: ServerArgs,
}

impl UnchangedArgs {
    /// Whether the options ask for the checks of memory. Denying one of their risks by name does, or else the run would pass without looking.
    pub(crate) fn checks_memory(&self) -> bool {
        self.check_memory || RiskName::has_memory_risk(&self.deny)
    }
}

// No doc comment, as above.
#[derive(Debug, Default, Args)]
pub(crate) struct ServerArgs {
    /// Let unchanged tests connect to this real server: HOST:PORT, HOST or a Unix socket; may be repeated.
    #[arg(long = "server", value_name = "ADDRESS", value_parser = AddressParser)]
    pub(crate) addresses: Vec<ServerAddress>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Flavor {
    /// Also use the multi-threaded runtime, unless the test names its flavor or pauses time.
    #[value(alias = "multi_thread")]
    #[serde(alias = "multi_thread")]
    MultiThread,
    /// Use only the test's own runtime, like `--without flavor`.
    AsWritten,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(crate) enum Time {
    /// The clock moves only when all tasks wait. Two equal waits that begin within 50 µs end together.
    Ordered,
    /// A delayed task may miss any timeout, and a resulting failure is a FAIL.
    Real,
}

/// What `--deny`, `--without` and the settings file take.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(try_from = "String")]
pub(crate) enum RiskName {
    Kind(Risk),
    Risks,
    BeyondBound,
    Workers,
}

impl RiskName {
    /// The simulator's risks that the `names` stand for.
    pub(crate) fn risks<'a>(names: impl IntoIterator<Item = &'a Self>) -> BTreeSet<Risk> {
        let risks = |name: &'a Self| match name {
            Self::Kind(risk) => slice::from_ref(risk),
            Self::Risks => &Risk::ALL,
            Self::BeyondBound | Self::Workers => &[],
        };
        names.into_iter().flat_map(risks).copied().collect()
    }

    /// Whether one of the `names` is that of a risk which needs `--check-memory`. The word `risks` asks for no search.
    pub(crate) fn has_memory_risk(names: &[Self]) -> bool {
        Risk::MEMORY.iter().any(|risk| names.contains(&Self::Kind(*risk)))
    }

    /// Whether the name covers the only kind of risk that a delay test has.
    pub(crate) fn includes_beyond_bound(self) -> bool {
        matches!(self, Self::BeyondBound | Self::Risks)
    }

    fn name_and_help(self) -> (&'static str, &'static str) {
        match self {
            Self::Kind(risk) => (risk.name(), risk.help()),
            Self::Risks => ("risks", "All kinds above. Denying them turns on no further search"),
            Self::BeyondBound => (BEYOND_BOUND_RISK, "A delay test fails with more deviations than its `max_delays`"),
            Self::Workers => ("workers", "Only for --without: tasks never wait for a free worker thread"),
        }
    }
}

impl ValueEnum for RiskName {
    fn value_variants<'a>() -> &'a [Self] {
        static ALL: LazyLock<Vec<RiskName>> = LazyLock::new(|| {
            [&Risk::ALL.map(RiskName::Kind)[..], &[RiskName::BeyondBound, RiskName::Risks, RiskName::Workers]].concat()
        });
        &ALL
    }

    fn to_possible_value(&self) -> Option<PossibleValue> {
        let (name, help) = self.name_and_help();
        Some(PossibleValue::new(name).help(help))
    }
}

impl TryFrom<String> for RiskName {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        Self::from_str(&text, false).map_err(|_| {
            let names: Vec<_> = Self::value_variants().iter().map(|it| it.name_and_help().0).collect();
            format!("unknown variant `{text}`, expected one of `{}`", names.join("`, `"))
        })
    }
}
