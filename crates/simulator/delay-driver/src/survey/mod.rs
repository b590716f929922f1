//! Collects the results of all searches of one test in a *survey* ([`Survey`]).
//!
//! `begin.rs` runs the default schedule, and `classify.rs` decides whether a failing schedule is a failure or a risk.

mod begin;
mod classify;

use crate::{
    driver::Driver,
    execution::Execution,
    need::Halt,
    risk::{Risk, Search},
    search::{
        Searched,
        minimise::{Finding, Unconfirmed},
        random_incidents::Incidents,
    },
};
use delay_formats::protocol::{Further, Pairs};
use delay_sim::wire::{Command, Fact, Schedule, Settings, Switch};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    rc::Rc,
};

/// Why the exploration of a test ends before its searches do.
#[derive(Debug)]
pub enum Stop {
    /// A finding fails the test: it needs no risk, or only denied ones.
    Failed(Box<Finding>),
    /// A schedule has failed, and its repetition has not confirmed the failure.
    Unconfirmed(Unconfirmed),
    /// The default schedule has passed at first, and fails like this when it is run again.
    DefaultFailsLater(Rc<Execution>),
    /// The default schedule does not pass. The cause may be the test, or something that is not simulated.
    DefaultDoesNotPass(Box<Schedule>, Rc<Execution>),
    /// The default schedule has no verdict for this reason, such as its length. A data race has happened before that.
    RacesEarly(Box<Finding>, String),
    /// The default schedule passes with virtual sleeps, and fails like this with real ones.
    FailsInRealTime(Box<Schedule>, Rc<Execution>),
    /// The test needs something else, or the runner has failed.
    Halted(Halt),
}

impl<T: Into<Halt>> From<T> for Stop {
    fn from(halt: T) -> Self {
        Self::Halted(halt.into())
    }
}

/// What became of the multi-threaded runtime, for a test that is written for one thread.
#[derive(Default, Debug)]
pub(crate) enum MultiThread {
    #[default]
    NotTried,
    /// Every schedule that was tried fails, as this one does. So the test depends on its flavor.
    AlwaysFails(Box<Schedule>),
    Searched(Box<Searched>),
}

/// What the races of a test have covered.
#[derive(Default, Debug)]
pub(crate) struct Races {
    /// The concurrent and the serial ones.
    pub(crate) schedules: u64,
    /// For the summary of a pass.
    pub(crate) claims: Vec<String>,
    /// For the details.
    pub(crate) lines: Vec<String>,
    /// The reasons why the baseline is incomplete.
    pub(crate) doubts: Vec<String>,
    /// For each list that has been searched: the failing schedules that are still to be reported, with their origins.
    pub(crate) unreported: BTreeMap<u32, VecDeque<(Schedule, Rc<Execution>, String)>>,
}

impl Races {
    pub(crate) fn doubt(&mut self, text: String) {
        self.doubts.extend((!self.doubts.contains(&text)).then_some(text));
    }

    /// Counts a search that has found nothing. `name` says what it has raced.
    pub(crate) fn add(&mut self, searched: &Searched, name: &str) {
        self.schedules += searched.schedules();
        for why in &searched.unknown {
            self.doubt(format!("under some schedules of {name}, {why}"));
        }
    }
}

/// What the trials of one command have covered.
#[derive(Debug)]
pub(crate) struct Tried {
    /// For the details.
    pub(crate) line: String,
    /// The limit on work has left out some changes, or some racing lines.
    pub(crate) is_partial: bool,
}

/// What has become of the commands of a test.
#[derive(Default, Debug)]
pub(crate) struct Commands {
    pub(crate) schedules: u64,
    /// An error says why its command was not tried.
    pub(crate) results: Vec<(Command, Result<Tried, String>)>,
}

/// The results of a test's searches so far.
#[derive(Default, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent")]
pub struct Survey {
    /// The settings that the user has asked for, with all risks that are to be searched.
    pub requested: Settings,
    denied: BTreeSet<Risk>,
    /// The default schedule, and its passing execution.
    pub(crate) default: Schedule,
    pub first: Rc<Execution>,
    /// The findings that do not fail the run.
    pub risks: Vec<Finding>,
    pub(crate) incidents: Option<Incidents>,
    pub(crate) as_written: Option<Searched>,
    pub(crate) multi_thread: MultiThread,
    /// The searches with fewer and with more processors.
    pub(crate) processors: Vec<Searched>,
    /// The searches with a late task, one for each flavor.
    pub(crate) late: Vec<Searched>,
    pub(crate) yields: Option<Searched>,
    /// The searches for data races and with stale reads, one for each flavor.
    pub(crate) memory: Vec<Searched>,
    pub(crate) races: Races,
    pub(crate) commands: Commands,
    /// What has become of the pairs of its requests, if races are on.
    pub pairs: Option<Pairs>,
    /// The pairs of routes that are not to be raced.
    pub accepted_races: Vec<String>,
    /// The kinds of risk that the user has accepted for this test, and that are not searched.
    pub accepted_risks: BTreeSet<Risk>,
    /// The workspace has `unsafe` code.
    pub has_unsafe: bool,
    /// Why the binary cannot have the checks of memory that the user has asked for, as the end of a sentence.
    pub memory_obstacle: Option<String>,
    /// The exploration will go on after a failure.
    pub wants_all_findings: bool,
    /// The test has lacked the time for its baseline, and asks for another turn after those of the other tests.
    pub is_postponed: bool,
    /// The test has its baseline, and asks for a part of the suite's further work.
    pub further: Option<Further>,
    /// The default schedule sleeps for too long to be run beside its server's clock.
    pub(crate) sleeps_too_long: bool,
}

impl Survey {
    /// Runs the default schedule of a test with a server or a child process once more. No search would notice what the test has left in
    /// its server, or that it passes only because its sleeps take no time.
    pub(crate) fn check_surroundings(&mut self, driver: &mut Driver) -> Result<(), Stop> {
        self.sleeps_too_long = driver.check_default_in_real_time(&self.default, &self.first)?;
        Ok(())
    }

    pub(crate) fn has_baseline(&self) -> bool {
        self.searches().all(|searched| searched.sampler.coverage().has_baseline())
    }

    /// The first random incident that the limit on steps has left without a verdict.
    pub fn cut_incident(&self) -> Option<&Schedule> {
        self.incidents.as_ref()?.first_cut.as_ref()
    }

    /// The search of the test as it is written, if nothing but the seed can make a difference to that test.
    pub(crate) fn seed_search(&self) -> Option<&Searched> {
        self.as_written.as_ref().filter(|it| !self.first.offers_choices() && it.sampler.coverage().places.is_empty())
    }

    pub(crate) fn multi_thread_search(&self) -> Option<&Searched> {
        if let MultiThread::Searched(searched) = &self.multi_thread { Some(searched) } else { None }
    }

    /// A schedule that fails on several threads, if all that were tried there do.
    pub fn always_failing(&self) -> Option<&Schedule> {
        if let MultiThread::AlwaysFails(schedule) = &self.multi_thread { Some(schedule) } else { None }
    }

    /// Whether a test that is written for one thread has run on several, with a verdict for each schedule.
    pub(crate) fn works_on_several_threads(&self) -> bool {
        self.multi_thread_search().is_some_and(|searched| searched.unknown.is_empty())
    }

    /// The searches that have ended without a finding.
    pub(crate) fn searches(&self) -> impl Iterator<Item = &Searched> {
        self.as_written
            .iter()
            .chain(self.multi_thread_search())
            .chain(&self.late)
            .chain(&self.yields)
            .chain(&self.memory)
    }

    /// How many schedules the test has had. Without any search, that is still the default one.
    pub(crate) fn schedules(&self) -> u64 {
        let incidents = self.incidents.as_ref().map_or(0, |it| it.samples);
        let searched = self.searches().map(Searched::schedules).sum::<u64>() + incidents;
        let generated = self.races.schedules + self.commands.schedules;
        searched.max(1) + self.processors.iter().map(Searched::schedules).sum::<u64>() + generated
    }

    /// The risks that have ended the search for their kind.
    pub(crate) fn unaccepted_risks(&self) -> impl Iterator<Item = &Finding> {
        self.risks.iter().filter(|finding| !finding.is_accepted)
    }

    pub(crate) fn has_outage_risk(&self) -> bool {
        !self.is_denied(Risk::Outages) && self.unaccepted_risks().any(|finding| finding.risks.contains(&Risk::Outages))
    }

    pub(crate) fn is_denied(&self, risk: Risk) -> bool {
        self.denied.contains(&risk)
    }

    /// The settings of the search with a late task, if a late task can make a difference to this test.
    pub(crate) fn lateness_settings(&self) -> Option<Settings> {
        let Self { first, requested, .. } = self;
        let uses_time = first.has(Fact::UsesTime) || self.as_written.iter().any(|it| it.sampler.coverage().uses_time);
        let has_timers = uses_time && !first.has(Fact::PausesTime);
        (requested.has_lateness() && has_timers).then(|| Risk::only(&Risk::LATE, requested))
    }

    /// The settings of the search with forced yields, if the test uses a resource at which tokio can force one.
    pub(crate) fn yield_settings(&self) -> Option<Settings> {
        let applies = self.requested.has(Switch::Yields) && self.first.has(Fact::UsesBudget);
        applies.then(|| Risk::only(&[Risk::Yields], &self.requested.with(Switch::AsWritten)))
    }

    /// The settings of the search for data races and with stale reads, if the user has asked for that.
    pub(crate) fn memory_settings(&self) -> Option<Settings> {
        self.requested.checks_memory().then(|| Risk::only(&Risk::MEMORY, &self.requested))
    }

    /// `settings` without one risk of each finding so far. That is the risk that the user would accept, unless it is denied.
    pub(crate) fn without_known_risks(&self, settings: &Settings) -> Settings {
        let found = self.unaccepted_risks().filter_map(|finding| finding.risks.difference(&self.denied).last());
        // Other searches have no raced requests and no outages, and would begin anew if their settings changed.
        let settings = Risk::excluded(found.filter(|risk| risk.search() != Search::Generated), settings);
        // A late child is the one kind of slow task that needs no search of its own.
        let has_late_child = self.unaccepted_risks().any(|finding| finding.execution.has(Fact::HasLateChild));
        if has_late_child && !self.is_denied(Risk::SlowTasks) {
            settings.with(Switch::NoLateChildren)
        } else {
            settings
        }
    }
}
