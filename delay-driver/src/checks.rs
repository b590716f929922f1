//! The table of checks: for each, whether the user or the test has asked for it, and how much of it the executions have done.
//!
//! Invariant: if a requested check did no work at all, the result is `OPEN` and not `PASS`. [`Account::settle`] applies that rule to every row,
//! and drops the claims of such a row.
//! The match in [`Account::row`] is exhaustive, so a new check or a new kind of risk does not compile without a row.

use crate::{
    driver::Driver,
    random_incidents,
    risk::Risk,
    search::Searched,
    shortcuts::{Difference, Shortcut},
    strategies::Coverage,
    survey::Survey,
};
use delay_formats::numbers::{count, grouped};
use delay_sim::wire::{Fact, Fault, Switch};

/// A cluster that runs out of time with fewer incidents than this is `OPEN`.
const INCIDENTS_MIN: u64 = 20;

const SLEEPS_TOO_LONG: &str =
    "it sleeps for too long to be run in real time, which is the time of its server or child process (see --budget)";
const TOO_LONG: &str = "delays were tried only in the first million operations of an execution";
const NO_CLOCK_IS_WRONG: &str =
    "`skew` and `drift` applied nowhere: they need a `Node`, and a test without real servers or child processes";
const NOTHING_CAN_CRASH: &str =
    "nothing in it can crash; run its storage code in `delay_testkit::crash_test`, or on a `Node`";
const NO_INCIDENTS: &str = "no random incident ran, because the clock of a real server or a running child process would not \
                            follow its outages; end such work before the first `Node` starts";
const NODES_WITHOUT_FAULTS: &str = "its nodes had no random faults; allow some with `faults` or --faults";
const CHILDREN: &str = "child processes ran for real, so the races inside them were not explored";
const FILES_STAY: &str =
    "its changes outside TMPDIR and the workspace were not reset, so a race to create those files can be missed";
const OTHER_ALLOCATOR: &str = "heap memory was not checked, because the test has an allocator of its own; \
                               use the system's allocator in tests";
const ASSUMES_SEQ_CST: &str =
    "a pass assumes that there are no data races, and treats all atomics as SeqCst; --check-memory checks both";
const POISONS: &str = "freed memory was poisoned, and a second free would have failed";
const NO_QUARANTINE: &str =
    "freed memory was not checked, because the test passes only if the allocator reuses addresses at once";
const NO_POISON: &str = "the test has an allocator of its own, so freed memory was not checked";
const FAST_BUILD_FAILS: &str = "an incident failed in the fast build, but did not repeat in the ordinary build. \
                                Does the program depend on addresses, for example through a hash map's order?";
const NO_ACCESSES: &str = "no plain access has reached the checks; does a wrapper of rustc drop `-C` flags?";

/// A row of the table: one kind of work that the user or the test can request, such as incidents or the memory checks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Check {
    Connections,
    Shortcut(Shortcut),
    Faults,
    CrashPoints,
    Memory,
    Incidents,
    Baseline,
    Risk(Risk),
    Requests,
    Children,
}

/// A sentence about what a check did or did not do. The variant says how the test's result shows that sentence.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Remark {
    /// The first line of a pass includes this clause.
    Claim(String),
    /// The result is `OPEN`, with this sentence as its cause.
    Open(String),
    /// The test can pass, with this sentence as a footnote.
    Note(String),
    /// Only `-v` shows this.
    Detail(String),
}

#[derive(Default)]
struct Row {
    /// Set if the check was asked for: the cause of the `OPEN` result if nothing was done.
    cause_if_undone: Option<String>,
    /// What the executions have counted, such as incidents or plain accesses.
    done: u64,
    /// The claims of the check, and its gaps if it was done in part or had nothing to apply to.
    remarks: Vec<Remark>,
}

impl Row {
    fn with_remarks(remarks: impl IntoIterator<Item = Remark>) -> Self {
        Self { remarks: remarks.into_iter().collect(), ..Self::default() }
    }
}

/// What is known about a test whose searches have ended without a failure.
#[derive(Clone, Copy)]
pub(crate) struct Account<'a> {
    pub(crate) survey: &'a Survey,
    pub(crate) driver: &'a Driver,
}

impl Account<'_> {
    /// What the result says about all checks. Its first [`Remark::Open`] is the most important.
    pub(crate) fn settle(self) -> Vec<Remark> {
        let checks = [Check::Connections].into_iter().chain(Shortcut::ALL.map(Check::Shortcut));
        let checks =
            checks.chain([Check::Memory, Check::CrashPoints, Check::Faults, Check::Incidents, Check::Baseline]);
        let checks = checks.chain(Risk::ALL.map(Check::Risk)).chain([Check::Requests, Check::Children]);
        let mut all = Vec::new();
        for Row { cause_if_undone, done, mut remarks } in checks.map(|check| self.row(check)) {
            let cause = cause_if_undone.filter(|_| done == 0).map(Remark::Open);
            remarks.retain(|remark| cause.is_none() || !matches!(remark, Remark::Claim(_)));
            for remark in cause.into_iter().chain(remarks) {
                all.extend((!all.contains(&remark)).then_some(remark));
            }
        }
        all
    }

    fn row(self, check: Check) -> Row {
        let Survey { first, requested, races, .. } = self.survey;
        let open_if = |applies: bool, cause: &str| applies.then(|| Remark::Open(cause.to_owned()));
        match check {
            Check::Connections => Row::with_remarks(
                self.driver.outside.refusal.iter().map(|why| Remark::Open(format!("under some schedules {why}"))),
            ),
            Check::Shortcut(shortcut) => self.shortcut(shortcut),
            Check::Faults => self.faults(),
            Check::CrashPoints => {
                let is_asked = requested.faults.iter().any(|&(fault, most)| fault == Fault::Crash && most > 0);
                let cause_if_undone = is_asked.then(|| NOTHING_CAN_CRASH.to_owned());
                Row { cause_if_undone, done: first.has(Fact::MayCrash).into(), remarks: Vec::new() }
            }
            Check::Memory => self.memory(),
            Check::Incidents => self.incidents(),
            Check::Baseline => {
                let mut row = self.searches(&self.survey.as_written, "", &[]);
                row.remarks.extend(open_if(self.survey.sleeps_too_long, SLEEPS_TOO_LONG));
                row.remarks.extend(open_if(first.has(Fact::IsTooLong), TOO_LONG));
                let has_later_schedules = self.survey.searches().next().is_some();
                row.remarks.extend(
                    (first.has(Fact::LeavesFiles) && has_later_schedules).then(|| Remark::Note(FILES_STAY.to_owned())),
                );
                row
            }
            Check::Risk(Risk::Flavor) => {
                self.searches(self.survey.multi_thread_search(), "on several threads, ", &[Risk::Flavor])
            }
            Check::Risk(Risk::SlowTasks | Risk::Cancellation) => {
                self.searches(&self.survey.late, "with a slow task, ", &Risk::LATE)
            }
            Check::Risk(Risk::Yields) => self.searches(&self.survey.yields, "with forced yields, ", &[Risk::Yields]),
            Check::Risk(Risk::DataRace | Risk::WeakMemory) => {
                self.searches(&self.survey.memory, "with --check-memory, ", &Risk::MEMORY)
            }
            // The rows of the baseline, of the incidents and of the requests cover these.
            Check::Risk(Risk::ShortIo | Risk::TaskPanics | Risk::Outages | Risk::Requests) => Row::default(),
            Check::Requests => Row::with_remarks(races.doubts.iter().cloned().map(Remark::Open)),
            Check::Children => {
                Row::with_remarks(first.has(Fact::HasChildren).then(|| Remark::Note(CHILDREN.to_owned())))
            }
        }
    }

    fn shortcut(self, shortcut: Shortcut) -> Row {
        let done = self.driver.shortcuts.uses.get(&shortcut).copied().unwrap_or(0);
        let (name, uses) = match shortcut {
            Shortcut::KeptStart => {
                let name = "began from a copy of the started cluster";
                (name, Some(format!("{} {name}", count(done, "incident"))))
            }
            Shortcut::Cores => ("ran on a further core", None),
            Shortcut::FastBuild => {
                ("ran in the fast build", Some(format!("the fast build ran {}", count(done, "execution"))))
            }
        };
        let retired = self.driver.shortcuts.retired.get(&shortcut).map(|difference| match difference {
            Difference::FailureDoesNotRepeat if shortcut == Shortcut::FastBuild => {
                Remark::Open(FAST_BUILD_FAILS.to_owned())
            }
            Difference::FailureDoesNotRepeat => {
                Remark::Note(format!("an incident failed only when it {name}, so later incidents did without that"))
            }
            Difference::OtherTurns => Remark::Detail(format!(
                "an incident went differently when it {name}, so later incidents did without that"
            )),
        });
        Row::with_remarks(uses.filter(|_| done > 0).map(Remark::Detail).into_iter().chain(retired))
    }

    fn faults(self) -> Row {
        let faults = &self.driver.faults;
        let mut remarks: Vec<_> = faults.doubt().map(Remark::Open).into_iter().collect();
        remarks.extend(faults.overridden(&self.survey.requested).map(Remark::Note));
        let tried = self.survey.as_written.as_ref().and_then(faults_tried);
        remarks.extend(tried.clone().map(Remark::Detail));
        // In a cluster, the single crashes are only a small part of the faults.
        remarks.extend(tried.filter(|_| self.survey.incidents.is_none()).map(Remark::Claim));
        for (conjunction, text) in [("", faults.injected()), ("but ", faults.inert())] {
            remarks.extend(
                text.into_iter().flat_map(|text| [Remark::Claim(format!("{conjunction}{text}")), Remark::Detail(text)]),
            );
        }
        Row::with_remarks(remarks)
    }

    fn memory(self) -> Row {
        let Survey { first, requested, memory, memory_obstacle, has_unsafe, .. } = self.survey;
        // Once both a data race and a stale read have been reported, no memory search is left, and nothing is missing.
        let is_asked =
            memory_obstacle.is_some() || self.survey.without_known_risks(&self.survey.requested).checks_memory();
        let why = match memory_obstacle {
            Some(why) => why,
            None if memory.iter().all(|searched| searched.schedules() == 0) => "the time ran out (see --budget)",
            None => NO_ACCESSES,
        };
        let done = memory.iter().map(|searched| searched.checked_accesses).sum();
        let freed = match first.has(Fact::HasOtherAllocator) {
            true => NO_POISON,
            false if requested.has(Switch::NoQuarantine) => NO_QUARANTINE,
            false => POISONS,
        };
        // A pass shows its assumptions if the workspace has code that could break them.
        let assumption = if *has_unsafe || first.has(Fact::HasWeakAtomics) { Remark::Note } else { Remark::Detail };
        let mut remarks = vec![if freed == NO_POISON { assumption } else { Remark::Detail }(freed.to_owned())];
        remarks.extend((!requested.checks_memory() && !is_asked).then(|| assumption(ASSUMES_SEQ_CST.to_owned())));
        remarks.extend((is_asked && freed == NO_POISON).then(|| Remark::Open(OTHER_ALLOCATOR.to_owned())));
        remarks.extend(memory.iter().find_map(|searched| searched.assembly.as_ref()).map(|place| {
            Remark::Open(format!(
                "the checks of memory stopped at the atomic operation in assembly at {place}; use std's atomics there in tests"
            ))
        }));
        if let Some(claim) = memory_claim(memory).filter(|_| done > 0) {
            remarks.extend([Remark::Detail(format!("{claim} further schedules")), Remark::Claim(claim)]);
        }
        let cause = format!("data races and weak orderings were not checked, because {why}");
        Row { cause_if_undone: is_asked.then_some(cause), done, remarks }
    }

    fn incidents(self) -> Row {
        let (first, incidents) = (&self.survey.first, self.survey.incidents.as_ref());
        let is_blocked = random_incidents::are_wanted(first) && !random_incidents::applies(first);
        let done = incidents.map_or(0, |it| it.samples);
        let mut remarks = Vec::new();
        if first.has(Fact::AllowsWrongClocks) && !random_incidents::applies(first) {
            remarks.push(Remark::Open(NO_CLOCK_IS_WRONG.to_owned()));
        }
        if self.has_few_incidents() && done < INCIDENTS_MIN {
            let option = self.driver.budget.limiting_option();
            remarks.push(Remark::Open(format!(
                "the time ran out after {} (see {option})",
                count(done, "random incident")
            )));
        }
        if first.has(Fact::HasNodes) && !first.has(Fact::AllowedFaults) && !first.has(Fact::StatesEnvironment) {
            remarks.push(Remark::Note(NODES_WITHOUT_FAULTS.to_owned()));
        }
        for (why, can_fail_the_run) in incidents.iter().flat_map(|it| &it.unknown) {
            let text = format!("under some random incidents {why}");
            remarks.push(if *can_fail_the_run { Remark::Open(text) } else { Remark::Detail(text) });
        }
        // A test without nodes can pass without incidents, because its baseline tries each fault at each place.
        let is_required = is_blocked && first.has(Fact::HasNodes);
        Row { cause_if_undone: is_required.then(|| NO_INCIDENTS.to_owned()), done, remarks }
    }

    /// The row of the `searches` under one `condition`. Their failures are of these `risks`, or else fail the test.
    fn searches<'s>(self, searches: impl IntoIterator<Item = &'s Searched>, condition: &str, risks: &[Risk]) -> Row {
        let can_fail_the_run = risks.is_empty() || risks.iter().any(|risk| self.survey.is_denied(*risk));
        let (needs_baseline, option) = (!self.has_partial_baseline(), self.driver.budget.limiting_option());
        let remark = |is_open, text| if is_open { Remark::Open(text) } else { Remark::Detail(text) };
        let mut row = Row::default();
        for searched in searches {
            row.done += searched.schedules();
            let missing = missing_baseline(searched.sampler.coverage(), needs_baseline);
            row.remarks
                .extend(missing.map(|missing| remark(needs_baseline, format!("{condition}{missing} (see {option})"))));
            // A schedule without a verdict matters only where its failure would have failed the run.
            let unknown = searched.unknown.iter().map(|why| format!("{condition}under some schedules {why}"));
            row.remarks.extend(unknown.map(|text| remark(can_fail_the_run, text)));
        }
        row
    }

    /// Whether the test is a cluster whose other searches have used up their time before their baseline was complete.
    pub(crate) fn has_partial_baseline(self) -> bool {
        let has_incidents = self.survey.incidents.as_ref().is_some_and(|it| it.samples > 0);
        self.driver.budget.is_cluster && !self.survey.has_baseline() && has_incidents
    }

    /// Whether the time has ended the incidents of a cluster before their required number.
    pub(crate) fn has_few_incidents(self) -> bool {
        let are_few = self.survey.incidents.as_ref().is_some_and(|it| !it.has_required(&self.driver.budget));
        self.driver.budget.is_cluster && are_few && !self.survey.has_outage_risk()
    }
}

/// How far the baseline has got, unless it is complete. `is_required` says whether a pass needs the whole baseline.
fn missing_baseline(coverage: &Coverage, is_required: bool) -> Option<String> {
    let schedules = count(coverage.schedules, "schedule");
    if coverage.lacks_default {
        return Some("the first schedule ran out of time".to_owned());
    }
    if coverage.lacks_baseline_faults {
        return Some(format!("some crashes or disk errors were not tried in {schedules}"));
    }
    if !coverage.has_baseline() {
        let places = coverage.baseline().count() as u64;
        let tried = grouped(places - coverage.untried().count() as u64);
        let which = if is_required { "that a pass needs" } else { "that are searched first" };
        return Some(format!("{schedules} tried {tried} of the {} in your code {which}", count(places, "place")));
    }
    (!coverage.places.is_empty() && coverage.allows_no_delay).then(|| format!("no delay in {schedules}"))
}

/// How many single crashes and I/O errors a search has tried, if any.
fn faults_tried(searched: &Searched) -> Option<String> {
    let Coverage { faults, has_untried_faults, crash_points, tried_crash_points, .. } = searched.sampler.coverage();
    let points = format!("{} of {}", grouped(*tried_crash_points), count(*crash_points, "crash point"));
    let text = |(fault, tried): (&Fault, &u64)| match fault {
        Fault::Crash => format!("{} at {points}", count(*tried, "crash state")),
        _ => count(*tried, "I/O error"),
    };
    let counts: Vec<String> = faults.iter().map(text).collect();
    (!counts.is_empty()).then(|| counts.join(" and ") + if *has_untried_faults { ", with more left" } else { "" })
}

/// Says which checks of `--check-memory` have found nothing, and in how many schedules.
fn memory_claim(searches: &[Searched]) -> Option<String> {
    let settings = searches.first()?.sampler.settings();
    let checks = [(Switch::DataRaces, "data races"), (Switch::StaleReads, "stale reads")];
    let names: Vec<&str> =
        checks.into_iter().filter(|(switch, _)| settings.has(*switch)).map(|(_, name)| name).collect();
    let schedules = searches.iter().map(Searched::schedules).sum();
    Some(format!("{} checked in {}", names.join(" and "), grouped(schedules)))
}
