//! The options of `cargo delay test` for unchanged tests, and what they come to for one test.

use super::{
    risk::{Named, Risk},
    settings_file::{Entry, Expect, SettingsFile},
};
use crate::{
    cli::{TestArgs, parse_budget},
    discover::Test,
    error::Error,
};
use clap::{Args, ValueEnum};
use delay_sim::wire::{Explorer, Fault, Settings, Switch, parse_fault};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

// No doc comment: clap would take it for the command's.
#[derive(Debug, Default, PartialEq, Eq, Args)]
#[command(next_help_heading = "Options for unchanged tests")]
pub(crate) struct UnchangedArgs {
    /// The risks that fail the run.
    #[arg(long, value_enum, value_name = "KIND", value_delimiter = ',')]
    deny: Vec<Named>,
    /// The risks not to look for. This wins over --deny.
    #[arg(long, value_enum, value_name = "KIND", value_delimiter = ',')]
    without: Vec<Named>,
    /// The runtimes that a `#[tokio::test]` is explored on [default: multi-thread].
    #[arg(long, value_enum)]
    flavor: Option<Flavor>,
    /// When timers may fire, in place of the risks slow-tasks and cancellation.
    #[arg(long, value_enum)]
    time: Option<Time>,
    /// The most faults in one execution, such as drop=1,crash=1; also duplicate and partition.
    #[arg(long, value_name = "KIND=N", value_delimiter = ',', value_parser = parse_fault)]
    faults: Vec<(Fault, u32)>,
    /// The time that all tests share, after the build [default: 5m; with --budget or --samples, no limit].
    #[arg(long, value_name = "TIME", value_parser = parse_budget)]
    pub(super) run_budget: Option<u64>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Flavor {
    /// Its own, and then the multi-threaded one, unless it names its flavor or pauses time.
    #[value(alias = "multi_thread")]
    #[serde(alias = "multi_thread")]
    MultiThread,
    /// Only its own.
    AsWritten,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Time {
    /// Only when all tasks wait.
    Ordered,
    /// Also while a task is delayed.
    Real,
}

/// What to try on one test, and what to make of a finding.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct Policy {
    /// The text of [`Settings`].
    pub(super) settings: String,
    pub(super) denied: BTreeSet<Risk>,
    /// From the settings file.
    pub(super) accepted: BTreeSet<Risk>,
    pub(super) budget_ms: Option<u64>,
    pub(super) samples: Option<u64>,
    pub(super) max_memory: Option<u64>,
    pub(super) expects_failure: bool,
}

impl UnchangedArgs {
    /// `entries` are those of the settings file that match the test. The first that has a key counts, and a flag wins over all.
    pub(super) fn policy(&self, denies_all: bool, entries: &[&Entry]) -> Policy {
        let accepted = Risk::named(entries.iter().flat_map(|entry| &entry.accept));
        let mut without = &Risk::named(&self.without) | &accepted;
        if self.flavor.or(entries.iter().find_map(|entry| entry.flavor)) == Some(Flavor::AsWritten) {
            without.insert(Risk::Flavor);
        }
        let mut denied = Risk::named(self.deny.iter().chain(entries.iter().flat_map(|entry| &entry.deny)));
        let time = self.time.or(entries.iter().find_map(|entry| entry.time));
        without.extend(Risk::LATE.iter().filter(|risk| time.is_some() || denies_all && !denied.contains(risk)));
        denied.extend(Risk::ALL.iter().filter(|_| denies_all));
        let mut unwanted = self.without.iter().chain(entries.iter().flat_map(|entry| &entry.accept));
        let mut switches = vec![Switch::SlowTasks, Switch::Cancellation];
        switches.extend((!unwanted.any(|name| *name == Named::Workers)).then_some(Switch::Workers));
        switches.extend((time == Some(Time::Real)).then_some(Switch::RealTime));
        let all = Settings { explorer: Explorer::Rr, switches, faults: self.faults.clone() };
        Policy {
            settings: Risk::excluded(&without, &all).to_string(),
            denied,
            accepted,
            budget_ms: entries.iter().find_map(|entry| entry.budget).map(|budget| budget.0),
            samples: entries.iter().find_map(|entry| entry.samples).map(Into::into),
            max_memory: entries.iter().find_map(|entry| entry.max_memory).map(|bytes| bytes.0),
            expects_failure: entries.iter().find_map(|entry| entry.expect).is_some_and(|it| it == Expect::Fail),
        }
    }

    /// Gives each test its policy, and takes those out that the file skips.
    pub(crate) fn apply(&self, file: &SettingsFile<'_>, tests: &mut Vec<Test>) {
        tests.retain_mut(|test| {
            let entries = file.of(test);
            let Some(job) = &mut test.unchanged else { return true };
            job.policy = self.policy(job.denies_all, &entries);
            entries.iter().find_map(|entry| entry.skip) != Some(true)
        });
    }

    /// For a run without unchanged tests, which would ignore them.
    pub(crate) fn refuse_if_given(&self) -> Result<(), Error> {
        if *self == Self::default() {
            return Ok(());
        }
        Err(Error::Usage("--deny, --without, --flavor, --time, --faults and --run-budget need --unchanged".to_owned()))
    }

    /// For a run with unchanged tests, which would ignore them.
    pub(crate) fn refuse_exhaustive_options(TestArgs { search, runner, .. }: &TestArgs) -> Result<(), Error> {
        let options = [
            ("--mode", search.mode.as_ref().is_some_and(|mode| mode != "ss")),
            ("--explorer rtc-recv", search.explorer.as_ref().is_some_and(|name| name.parse::<Explorer>().is_err())),
            ("--reduction", search.reduction.is_some()),
            ("--max-states", search.max_states.is_some()),
            ("--max-cache", search.max_cache.is_some()),
            ("--fingerprints", search.fingerprints.is_some()),
            ("--shard", search.shard.is_some()),
            ("--checkpoint", search.checkpoint.is_some()),
            ("--reach", runner.reach),
        ];
        let Some((name, _)) = options.into_iter().find(|(_, is_given)| *is_given) else {
            return Ok(());
        };
        let instead = if name == "--shard" { "; --partition divides a run by its tests" } else { "" };
        Err(Error::Usage(format!("{name} does not apply to unchanged tests, whose schedules are sampled{instead}")))
    }
}
