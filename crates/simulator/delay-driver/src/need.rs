//! Lists what a test can turn out to *need* beyond what it has, such as a server, a private copy of a file or more time.
//!
//! Whoever notices a [`Need`] returns it as a [`Halt`]. The table in [`Need::row`] says how the command grants it, how much then starts
//! again, and what the result notes. To add a need, add a variant and a row. If the simulator notices it, also add an `End`, and an
//! arm in [`Need::of`].

use crate::execution::Execution;
use delay_sim::{
    access::Address,
    places::{decode_path, view::Wanted},
    wire::{End, Fact, Settings, Switch},
};
use std::{io, path::PathBuf};

/// Something that the command has to provide before the exploration of a test can go on.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Need {
    /// The test connects for the first time to a server that `--server` or the settings file allows.
    Server(Address),
    /// A port of a named host has refused the connection, and the test is to see that refusal.
    ClosedPort(Address),
    /// Ports that are also free on the real machine, because a real child may use them.
    RealPorts,
    /// A private copy of something that the test is about to change.
    PrivateCopy(Wanted),
    /// The private view is useless, because it could not be reset.
    NoView,
    /// A real child process has to write to this directory, such as the target directory, outside the private view.
    RealDirectory(PathBuf),
    /// A real child would start the executable at this path, where only the view has the present build.
    BuildPaths(PathBuf),
    /// The workspace's binaries have to run as real processes instead of in the simulator. The text says why.
    RealChildren(String),
    /// The workload of a `crash_test` shares a thread with the rest of the test, so a crash cannot stop it.
    DeferredCrash,
    /// The test passes only if the allocator reuses an address at once.
    ReusedAddresses,
    /// The test passes only with the date that its real children see.
    RealDate,
    /// The test passes under `cargo test`, but fails if its sleeps take real time in the simulator.
    VirtualSleeps,
    /// A build in which these crates are optimised.
    OptimisedCrates(Vec<String>),
    /// The fast build, for the incidents of a cluster.
    FastBuild,
    /// Another turn, after the other tests of the run have had their first.
    MoreTime,
}

/// How a need is granted.
#[derive(Clone, Copy, Debug)]
pub enum Grant {
    /// By changing which servers and ports the executions may reach.
    Access,
    /// By changing where the executions may change files.
    Files,
    /// By changing the settings of all later schedules. Their traces save those settings.
    Settings(fn(&Settings) -> Settings),
    /// By leaving out the check that has failed. The check looks for the need among the driver's granted ones.
    Waiver,
    /// By the command's runner, which divides the time and builds the tests.
    Runner,
}

/// How much starts again once a need is granted. Each includes those before it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Restart {
    /// The schedule runs again, and the search does not notice.
    Schedule,
    /// The test binary starts anew.
    Binary,
    /// The exploration begins anew with the default schedule, and forgets all executions.
    Exploration,
    /// The test's process ends, and another starts in the run's next round.
    Round,
}

/// What the command does about one kind of need.
#[derive(Debug)]
pub struct Row {
    pub grant: Grant,
    pub restart: Restart,
    /// What the result says once the need is granted. For [`Restart::Round`], this is why the test is not explored if no round follows.
    pub note: Option<String>,
}

const REUSED_ADDRESSES: &str =
    "freed memory was not checked, because the test passes only if the allocator reuses addresses at once";
const REAL_DATE: &str = "the test had the real date, because it passes only with the date that its child processes see";
const VIRTUAL_SLEEPS: &str = "the test fails when its sleeps take real time in the simulator, but not under `cargo test`; \
                              does it depend on the speed of its server?";
const NOT_OPTIMISED: &str = "the run has ended before the code of the test was optimised";
const NO_TIME: &str = "the run had no time left for this test (see --run-budget)";

fn with_real_binaries(settings: &Settings) -> Settings {
    Settings { real_binaries: vec![Settings::ALL_BINARIES.to_owned()], ..settings.clone() }
}

impl Need {
    pub fn row(&self) -> Row {
        use Restart::{Binary, Exploration, Round, Schedule};
        let (grant, restart, note): (_, _, Option<&str>) = match self {
            Self::Server(_) | Self::ClosedPort(_) | Self::RealPorts => (Grant::Access, Schedule, None),
            Self::PrivateCopy(_) | Self::NoView | Self::RealDirectory(_) | Self::BuildPaths(_) => {
                (Grant::Files, Binary, None)
            }
            Self::RealChildren(why) => (
                Grant::Settings(with_real_binaries),
                Exploration,
                Some(&format!("the test's own binaries were not simulated, because {why}")),
            ),
            Self::DeferredCrash => (Grant::Settings(|it| it.with(Switch::DeferredCrash)), Exploration, None),
            Self::ReusedAddresses => {
                (Grant::Settings(|it| it.with(Switch::NoQuarantine)), Exploration, Some(REUSED_ADDRESSES))
            }
            Self::RealDate => (Grant::Settings(|it| it.with(Switch::RealDate)), Exploration, Some(REAL_DATE)),
            Self::VirtualSleeps => (Grant::Waiver, Exploration, Some(VIRTUAL_SLEEPS)),
            Self::OptimisedCrates(_) | Self::FastBuild => (Grant::Runner, Round, Some(NOT_OPTIMISED)),
            Self::MoreTime => (Grant::Runner, Round, Some(NO_TIME)),
        };
        Row { grant, restart, note: note.map(str::to_owned) }
    }

    /// The need for which the simulator has ended an `execution`, if any.
    pub fn of(execution: &Execution) -> Option<Self> {
        let text = &execution.end_text;
        match execution.end {
            End::WantsServer => text.parse().ok().map(Self::Server),
            End::ServerRefuses => text.parse().ok().map(Self::ClosedPort),
            End::WantsRealPorts => Some(Self::RealPorts),
            End::WantsCopy => text.parse().ok().map(Self::PrivateCopy),
            End::WantsRelease => decode_path(text).map(Self::RealDirectory),
            End::WantsBuildPaths => decode_path(text).map(Self::BuildPaths),
            End::WantsRealChildren => Self::real_children(execution, text),
            _ => None,
        }
    }

    /// Real children for the reason `why`, if the `execution` has started a simulated program. So a test whose children cannot be
    /// simulated is still searched. A test with nodes is exempt, because its faults could not reach real children.
    pub fn real_children(execution: &Execution, why: &str) -> Option<Self> {
        let applies = execution.has(Fact::HasPrograms) && !execution.has(Fact::HasNodes);
        applies.then(|| Self::RealChildren(why.to_owned()))
    }

    /// The `settings` of a test that has been granted this need.
    pub fn applied_to(&self, settings: Settings) -> Settings {
        if let Grant::Settings(change) = self.row().grant { change(&settings) } else { settings }
    }
}

/// Why no further schedule can run.
#[derive(Debug)]
pub enum Halt {
    /// The test has a need that cannot be granted in the middle of a search, so its exploration has to begin again.
    Needs(Need),
    Error(io::Error),
}

impl From<Need> for Halt {
    fn from(need: Need) -> Self {
        Self::Needs(need)
    }
}

impl From<io::Error> for Halt {
    fn from(error: io::Error) -> Self {
        Self::Error(error)
    }
}
