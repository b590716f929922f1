//! Turns the options and the settings file into each test's settings, and into the time that all tests share.

use super::{
    isolation::Isolations,
    settings_file::{Entry, Expect, SettingsFile},
};
use crate::{
    build::workspace::Workspace,
    cli::{Flavor, RiskName, ServerArgs, TestArgs, Time, UnchangedArgs, named_server::NamedServer},
    exit::error::Error,
    run::rounds::RunBudget,
    suite::{
        discover::Test,
        job::{Job, Policy},
    },
};
use delay_driver::{pairs::choice::Isolation, risk::Risk};
use delay_formats::settings::Algorithm;
use delay_sim::wire::{Explorer, Fault, Settings, Switch};
use std::time::Duration;

impl ServerArgs {
    /// Gives each unchanged test its servers, from the flags and the settings file, and its disposable paths.
    fn apply(&self, file: &SettingsFile<'_>, tests: &mut [Test]) {
        let directory = std::env::current_dir().unwrap_or_default();
        let flags: Vec<_> = self.addresses.iter().map(|address| address.clone().relative_to(&directory)).collect();
        let mut servers = file.servers();
        for address in &flags {
            if servers.iter().all(|server| server.address != *address) {
                servers.push(NamedServer { address: address.clone(), reset: None, parallel: false });
            }
        }
        for test in tests {
            let paths = file.disposable_paths(test);
            if let Some(job) = &mut test.unchanged {
                (job.servers, job.server_flags, job.disposable_paths) = (servers.clone(), flags.clone(), paths);
            }
        }
    }

    /// The same for the commands that follow traces, which need nothing else from the file.
    pub(crate) fn load_and_apply(&self, workspace: &Workspace, tests: &mut [Test]) -> Result<(), Error> {
        if tests.iter().any(|test| test.unchanged.is_some()) {
            self.apply(&SettingsFile::load(workspace)?, tests);
        }
        Ok(())
    }
}

impl UnchangedArgs {
    /// What the tests of a run share. `is_bounded` says that the user has given each test its length.
    pub(crate) fn shared_budget(&self, tests: &[Test], is_bounded: bool) -> RunBudget {
        // Each race of requests brings its own time.
        let races = |job: &Job| job.policy.settings.has(Switch::RaceRequests);
        let is_bounded = is_bounded || tests.iter().filter_map(|test| test.unchanged.as_ref()).any(races);
        match self.run_budget {
            Some(milliseconds) => RunBudget::Deep(Duration::from_millis(milliseconds)),
            None if is_bounded => RunBudget::None,
            None => RunBudget::Default,
        }
    }

    /// `entries` are those of the settings file that match the test. The first that has a key counts, and a flag wins over all.
    pub(super) fn policy(&self, entries: &[&Entry]) -> Policy {
        let accepted = RiskName::risks(entries.iter().flat_map(|entry| &entry.accept));
        let mut without = &RiskName::risks(&self.without) | &accepted;
        let mut unwanted = self.without.iter().chain(entries.iter().flat_map(|entry| &entry.accept));
        if self.flavor.or(entries.iter().find_map(|entry| entry.flavor)) == Some(Flavor::AsWritten) {
            without.insert(Risk::Flavor);
        }
        let mut denied = RiskName::risks(self.deny.iter().chain(entries.iter().flat_map(|entry| &entry.deny)));
        let time = self.time.or(entries.iter().find_map(|entry| entry.time));
        without.extend(Risk::LATE.iter().filter(|_| time.is_some()));
        denied.retain(|_| !self.accept_risks);
        let mut switches = Risk::default_switches();
        switches.extend((!unwanted.any(|name| *name == RiskName::Workers)).then_some(Switch::Workers));
        switches.extend(without.contains(&Risk::SlowTasks).then_some(Switch::NoLateChildren));
        switches.extend((time == Some(Time::Real)).then_some(Switch::RealTime));
        let races_requests = self.race_requests || entries.iter().find_map(|entry| entry.race_requests) == Some(true);
        switches.extend(races_requests.then_some(Switch::RaceRequests));
        if self.checks_memory() || entries.iter().find_map(|entry| entry.checks_memory()) == Some(true) {
            switches.extend(Risk::switches(Risk::MEMORY));
        }
        let from_file = entries.iter().find_map(|entry| entry.faults.as_ref()).map_or(&[][..], |faults| &faults.0);
        let flagged: Vec<_> = self.faults.iter().filter_map(|it| Some((it.unchanged?, it.most))).collect();
        let has_no_flag = |(fault, _): &&(Fault, u32)| flagged.iter().all(|(other, _)| other != fault);
        let all = Settings {
            real_binaries: entries.iter().flat_map(|entry| entry.real_binaries.clone()).collect(),
            ..Settings::new(switches, from_file.iter().filter(has_no_flag).chain(&flagged).copied().collect())
        };
        Policy {
            settings: Risk::excluded(&without, &all),
            denied,
            accepted,
            accepted_races: entries.iter().flat_map(|entry| &entry.accept_races).map(|pair| pair.0.clone()).collect(),
            accepts_new_risks: self.accept_risks,
            budget_ms: entries.iter().find_map(|entry| entry.budget).map(|budget| budget.0),
            samples: entries.iter().find_map(|entry| entry.samples).map(Into::into),
            max_memory: entries.iter().find_map(|entry| entry.max_memory).map(|bytes| bytes.0),
            expects_failure: entries.iter().find_map(|entry| entry.expect).is_some_and(|it| it == Expect::Fail),
            wants_all_findings: self.all_findings || entries.iter().find_map(|entry| entry.all_findings) == Some(true),
            isolation: Isolation::default(),
        }
    }

    /// The level of the only kind of risk that a delay test has. `None` leaves the test's own level.
    fn beyond_bound(&self, entries: &[&Entry]) -> Option<&'static str> {
        let is_in = |names: &[RiskName]| names.iter().any(|name| name.includes_beyond_bound());
        if is_in(&self.without) || entries.iter().any(|entry| is_in(&entry.accept)) {
            return Some("off");
        }
        let is_denied = is_in(&self.deny) || entries.iter().any(|entry| is_in(&entry.deny));
        (is_denied && !self.accept_risks).then_some("deny")
    }

    /// Gives each test its policy, and takes those out that the file skips.
    pub(crate) fn apply(&self, file: &SettingsFile<'_>, tests: &mut Vec<Test>, shows_details: bool) {
        self.servers.apply(file, tests);
        let isolations = Isolations::read(file.workspace);
        tests.retain_mut(|test| {
            let entries = file.of(test);
            let mut denied = self.deny.iter().chain(entries.iter().flat_map(|entry| &entry.deny));
            let isolation = isolations.of(test, denied.any(|name| *name == RiskName::Kind(Risk::OtherTests)));
            let findings = entries.iter().flat_map(|entry| &entry.accept_findings);
            test.accepted_findings = findings.filter(|name| name.is_for(test)).map(|name| name.0.clone()).collect();
            let Some(job) = &mut test.unchanged else {
                test.beyond_bound = self.beyond_bound(&entries);
                return true;
            };
            (job.policy, job.shows_details) = (Policy { isolation, ..self.policy(&entries) }, shows_details);
            entries.iter().find_map(|entry| entry.skip) != Some(true)
        });
    }

    /// Refuses these options in a run without unchanged tests, which would ignore them.
    pub(crate) fn refuse_if_given(&self) -> Result<(), Error> {
        let Self {
            deny,
            without,
            accept_risks: _,
            all_findings,
            race_requests,
            check_memory,
            flavor,
            time,
            faults,
            run_budget,
            servers,
        } = self;
        let has_other_kind = |names: &[RiskName]| names.iter().any(|name| !name.includes_beyond_bound());
        let options = [
            ("except for beyond-bound and risks, --deny", has_other_kind(deny)),
            ("except for beyond-bound and risks, --without", has_other_kind(without)),
            ("--all-findings", *all_findings),
            ("--race-requests", *race_requests),
            ("--check-memory", *check_memory),
            ("--flavor", flavor.is_some()),
            ("--time", time.is_some()),
            ("a fault of the kind pause, io-error or kill", faults.iter().any(|it| it.model.is_none())),
            ("--run-budget", run_budget.is_some()),
            ("--server", !servers.addresses.is_empty()),
        ];
        let Some((name, _)) = options.into_iter().find(|(_, is_given)| *is_given) else {
            return Ok(());
        };
        Err(Error::Usage(format!(
            "{name} applies only to unchanged tests, and this run has only delay tests; add --all-tests to explore the ordinary tests too"
        )))
    }

    /// Refuses the options of delay tests in a run with only unchanged tests, which would ignore them.
    pub(crate) fn refuse_exhaustive_options(
        TestArgs { search, runner, unchanged, research, .. }: &TestArgs,
    ) -> Result<(), Error> {
        let options = [
            ("--mode", search.mode.is_some_and(|mode| mode != Algorithm::Ss)),
            ("--explorer rtc-recv", search.explorer.as_ref().is_some_and(|name| name.parse::<Explorer>().is_err())),
            ("--reduction", search.reduction.is_some()),
            ("--max-states", search.max_states.is_some()),
            ("--max-cache", search.max_cache.is_some()),
            ("--fingerprints", research.fingerprints.is_some()),
            ("--checkpoint", search.checkpoint.is_some()),
            ("--reach", runner.reach),
            ("a fault of the kind restart, reorder or delay", unchanged.faults.iter().any(|it| it.unchanged.is_none())),
        ];
        let Some((name, _)) = options.into_iter().find(|(_, is_given)| *is_given) else {
            return Ok(());
        };
        Err(Error::Usage(format!("{name} applies only to delay tests, not to unchanged tests")))
    }
}
