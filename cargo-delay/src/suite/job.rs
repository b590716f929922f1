//! What the runner tells the process that explores one unchanged test.

use crate::{
    build::binary::in_place_of,
    cli::{
        attach::AttachArgs,
        named_server::{NamedServer, ServerAddress},
    },
};
use delay_driver::{
    driver::budget::Share,
    pairs::{Partner, choice::Isolation},
    risk::Risk,
};
use delay_formats::{coverage::Conditions, trace::TestName};
use delay_sim::wire::Settings;
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeSet,
    env, io,
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

/// Holds a [`Job`] as JSON.
pub(crate) const JOB_ENV: &str = "CARGO_DELAY_UNCHANGED_TEST";

/// An unchanged test, and how to explore it.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub(crate) struct Job {
    pub(crate) binary: PathBuf,
    pub(crate) binary_id: String,
    /// What cargo starts the binary with, if anything.
    pub(crate) runner: Vec<String>,
    pub(crate) map: PathBuf,
    /// The file that lists the workspace's executables, if the build has any.
    pub(crate) executables: Option<PathBuf>,
    pub(crate) outputs: Outputs,
    /// Of the workspace.
    pub(crate) root: String,
    pub(crate) traces: PathBuf,
    pub(crate) package: String,
    pub(crate) krate: String,
    pub(crate) path: String,
    pub(crate) file: String,
    pub(crate) line: u32,
    /// The `sometimes!` conditions that are written in the test's function.
    pub(crate) conditions: Conditions,
    /// The binary has the code of `Node`, so the simulator prepares more threads. That changes only its speed.
    pub(crate) may_start_nodes: bool,
    pub(crate) policy: Policy,
    /// Those of the settings file, and then those that only `--server` names.
    pub(crate) servers: Vec<NamedServer>,
    /// The `--server` options, which a replay needs again.
    pub(crate) server_flags: Vec<ServerAddress>,
    /// The absolute paths of the setting `disposable-paths`.
    pub(crate) disposable_paths: Vec<PathBuf>,
    /// The run prints or saves the details of each result.
    pub(crate) shows_details: bool,
    /// Reports also show the lines in the dependencies of dependencies.
    pub(crate) is_verbose: bool,
    /// If the run has a budget.
    pub(crate) turn: Option<Turn>,
    /// If the test has any partners, it has had its own searches, and only runs beside those tests.
    pub(crate) partners: Vec<Partner>,
    /// The crates that are optimised already. `None` if the build cannot optimise further ones.
    pub(crate) hot_crates: Option<BTreeSet<String>>,
    /// The test has had a turn before this one, so it cannot ask for another.
    pub(crate) was_postponed: bool,
    /// A trace to step through, in place of the runner's request.
    pub(crate) attach: Option<(PathBuf, AttachArgs)>,
    /// The locked version, if the binary has a newer one.
    pub(crate) replaced_tokio: Option<String>,
    /// The workspace's code in the binary has `unsafe` blocks.
    pub(crate) has_unsafe: bool,
    /// Why `--check-memory` cannot be trusted with this binary, as the end of a sentence.
    pub(crate) memory_obstacle: Option<String>,
}

impl Job {
    /// A command that explores the test, in the directory and environment of `plain`.
    pub(crate) fn command(&self, plain: &std::process::Command) -> io::Result<std::process::Command> {
        let mut command = in_place_of(plain, env::current_exe()?.as_ref());
        command.env(JOB_ENV, serde_json::to_string(self)?);
        Ok(command)
    }

    /// `path` from the root of the workspace.
    pub(crate) fn shown(&self, path: &Path) -> String {
        path.strip_prefix(&self.root).unwrap_or(path).display().to_string()
    }

    pub(crate) fn test_name(&self) -> TestName {
        let Self { package, krate, path, .. } = self.clone();
        TestName { package, krate, path }
    }
}

/// Where the executables of the build are, and where `cargo test` would have put them.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Outputs {
    /// The directory below which the build has a directory for each profile.
    pub(crate) built: PathBuf,
    /// The library that the build has linked into its binaries.
    pub(crate) simulator: PathBuf,
    /// The counterpart of the `built` directory for the test binaries of `cargo test`.
    pub(crate) for_tests: PathBuf,
    /// Its counterpart for binaries and examples.
    pub(crate) for_programs: PathBuf,
    /// The binaries and examples of the build.
    pub(crate) programs: Vec<PathBuf>,
    /// The path at which `cargo test` would have created a lockfile, and a copy of the one that the build has used.
    pub(crate) new_lockfile: Option<(PathBuf, PathBuf)>,
}

/// What to try on one test, and what to make of a finding.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Policy {
    #[serde(with = "settings_text")]
    pub(crate) settings: Settings,
    pub(crate) denied: BTreeSet<Risk>,
    /// From the settings file.
    pub(crate) accepted: BTreeSet<Risk>,
    /// Pairs of routes, also from the settings file.
    pub(crate) accepted_races: Vec<String>,
    /// The run has `--accept-risks`.
    pub(crate) accepts_new_risks: bool,
    pub(crate) budget_ms: Option<u64>,
    pub(crate) samples: Option<u64>,
    pub(crate) max_memory: Option<u64>,
    pub(crate) expects_failure: bool,
    /// The search goes on after a failure.
    pub(crate) wants_all_findings: bool,
    pub(crate) isolation: Isolation,
}

/// The place of a test in its round.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub(crate) struct Turn {
    /// The test may ask for another turn.
    pub(crate) is_first_pass: bool,
    /// The user has given the run its time, and wants all of that used.
    pub(crate) is_deep: bool,
    /// The time that its first turn has taken.
    pub(crate) spent: Duration,
    /// The schedules of its first turn if that has ended as a `PASS`, and otherwise 0.
    pub(crate) earlier_schedules: u64,
    /// `None` if the test searches as it would alone.
    pub(crate) work: Option<Share>,
    /// When the time of the round is up, and which part of the remaining time is the test's.
    pub(crate) ends: SystemTime,
    pub(crate) part: f64,
    /// The test gets at least this much time.
    pub(crate) least: Duration,
}

impl Turn {
    /// The test's part of what is left. What it does not use goes to those after it.
    pub(crate) fn share(&self) -> Duration {
        self.ends.duration_since(SystemTime::now()).unwrap_or_default().mul_f64(self.part).max(self.least)
    }

    /// Whether the test is to search for its whole share of the time.
    pub(crate) fn fills_its_time(&self) -> bool {
        self.is_deep && self.work.is_none()
    }
}

/// The simulator does not depend on serde, so its settings cross to the exploring process as their text.
mod settings_text {
    use delay_sim::wire::Settings;
    use serde::{Deserialize, Deserializer, Serializer, de::Error};

    pub(super) fn serialize<S: Serializer>(settings: &Settings, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(settings)
    }

    pub(super) fn deserialize<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Settings, D::Error> {
        String::deserialize(deserializer)?.parse().map_err(D::Error::custom)
    }
}
