//! The table of checks: for each, whether the user or the test has asked for it, and how much of it the executions have done.
//!
//! Invariant: if a requested check did no work at all, the result is `OPEN` and not `PASS`. [`Account::gaps`] applies that rule to every row.
//! The match in [`Account::row`] is exhaustive, so a new check or a new kind of risk does not compile without a row.

use crate::{
    budget::Budget, fault_counts::FaultCounts, random_incidents, risk::Risk, search::Searched, strategies::Coverage,
    survey::Survey,
};
use delay_formats::numbers::{count, grouped};
use delay_sim::wire::{Fact, Fault};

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
const OTHER_ALLOCATOR: &str = "the test has an allocator of its own; use the system's allocator in tests";
const NO_ACCESSES: &str = "no plain access has reached the checks; does a wrapper of rustc drop `-C` flags?";

/// A row of the table: one kind of work that the user or the test can request, such as incidents or the memory checks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Check {
    Faults,
    CrashPoints,
    Memory,
    Incidents,
    Baseline,
    Risk(Risk),
    Requests,
    Children,
}

/// A sentence about work that a check did not do. The variant says how the test's result shows that sentence.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Gap {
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
    /// The gaps of a check that was done in part, or that had nothing to apply to.
    gaps: Vec<Gap>,
}

impl Row {
    fn with_gaps(gaps: impl IntoIterator<Item = Gap>) -> Self {
        Self { gaps: gaps.into_iter().collect(), ..Self::default() }
    }
}

/// What is known about a test whose searches have ended without a failure.
#[derive(Clone, Copy)]
pub(crate) struct Account<'a> {
    pub(crate) survey: &'a Survey,
    pub(crate) budget: &'a Budget,
    pub(crate) faults: &'a FaultCounts,
}

impl Account<'_> {
    /// The gaps of all checks, the most important first.
    pub(crate) fn gaps(self) -> Vec<Gap> {
        let first = [Check::Faults, Check::CrashPoints, Check::Memory, Check::Incidents, Check::Baseline];
        let checks = first.into_iter().chain(Risk::ALL.map(Check::Risk)).chain([Check::Requests, Check::Children]);
        let mut all = Vec::new();
        for Row { cause_if_undone, done, gaps } in checks.map(|check| self.row(check)) {
            for gap in cause_if_undone.filter(|_| done == 0).map(Gap::Open).into_iter().chain(gaps) {
                all.extend((!all.contains(&gap)).then_some(gap));
            }
        }
        all
    }

    fn row(self, check: Check) -> Row {
        let Survey { first, requested, races, .. } = self.survey;
        let open_if = |applies: bool, cause: &str| applies.then(|| Gap::Open(cause.to_owned()));
        match check {
            Check::Faults => Row::with_gaps(
                self.faults.doubt().map(Gap::Open).into_iter().chain(self.faults.overridden(requested).map(Gap::Note)),
            ),
            Check::CrashPoints => {
                let is_asked = requested.faults.iter().any(|&(fault, most)| fault == Fault::Crash && most > 0);
                let cause_if_undone = is_asked.then(|| NOTHING_CAN_CRASH.to_owned());
                Row { cause_if_undone, done: first.has(Fact::MayCrash).into(), gaps: Vec::new() }
            }
            Check::Memory => self.memory(),
            Check::Incidents => self.incidents(),
            Check::Baseline => {
                let mut row = self.searches(&self.survey.as_written, "", &[]);
                row.gaps.extend(open_if(self.survey.sleeps_too_long, SLEEPS_TOO_LONG));
                row.gaps.extend(open_if(first.has(Fact::IsTooLong), TOO_LONG));
                let has_later_schedules = self.survey.searches().next().is_some();
                row.gaps.extend(
                    (first.has(Fact::LeavesFiles) && has_later_schedules).then(|| Gap::Note(FILES_STAY.to_owned())),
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
            Check::Requests => Row::with_gaps(races.doubts.iter().cloned().map(Gap::Open)),
            Check::Children => Row::with_gaps(first.has(Fact::HasChildren).then(|| Gap::Note(CHILDREN.to_owned()))),
        }
    }

    fn memory(self) -> Row {
        let Survey { first, memory, memory_obstacle, .. } = self.survey;
        // Once both a data race and a stale read have been reported, no memory search is left, and nothing is missing.
        let is_asked =
            memory_obstacle.is_some() || self.survey.without_known_risks(&self.survey.requested).checks_memory();
        let why = match memory_obstacle {
            _ if first.has(Fact::HasOtherAllocator) => OTHER_ALLOCATOR,
            Some(why) => why,
            None if memory.iter().all(|searched| searched.schedules() == 0) => "the time ran out (see --budget)",
            None => NO_ACCESSES,
        };
        Row {
            cause_if_undone: is_asked.then(|| format!("data races and weak orderings were not checked, because {why}")),
            done: memory.iter().map(|searched| searched.checked_accesses).sum(),
            gaps: Vec::new(),
        }
    }

    fn incidents(self) -> Row {
        let (first, incidents) = (&self.survey.first, self.survey.incidents.as_ref());
        let is_blocked = random_incidents::are_wanted(first) && !random_incidents::applies(first);
        let done = incidents.map_or(0, |it| it.samples);
        let mut gaps = Vec::new();
        if first.has(Fact::AllowsWrongClocks) && !random_incidents::applies(first) {
            gaps.push(Gap::Open(NO_CLOCK_IS_WRONG.to_owned()));
        }
        if self.has_few_incidents() && done < INCIDENTS_MIN {
            let option = self.budget.limiting_option();
            gaps.push(Gap::Open(format!("the time ran out after {} (see {option})", count(done, "random incident"))));
        }
        if first.has(Fact::HasNodes) && !first.has(Fact::AllowedFaults) && !first.has(Fact::StatesEnvironment) {
            gaps.push(Gap::Note(NODES_WITHOUT_FAULTS.to_owned()));
        }
        for (why, can_fail_the_run) in incidents.iter().flat_map(|it| &it.unknown) {
            let text = format!("under some random incidents {why}");
            gaps.push(if *can_fail_the_run { Gap::Open(text) } else { Gap::Detail(text) });
        }
        // A test without nodes can pass without incidents, because its baseline tries each fault at each place.
        let is_required = is_blocked && first.has(Fact::HasNodes);
        Row { cause_if_undone: is_required.then(|| NO_INCIDENTS.to_owned()), done, gaps }
    }

    /// The row of the `searches` under one `condition`. Their failures are of these `risks`, or else fail the test.
    fn searches<'s>(self, searches: impl IntoIterator<Item = &'s Searched>, condition: &str, risks: &[Risk]) -> Row {
        let can_fail_the_run = risks.is_empty() || risks.iter().any(|risk| self.survey.is_denied(*risk));
        let (needs_baseline, option) = (!self.has_partial_baseline(), self.budget.limiting_option());
        let gap = |is_open, text| if is_open { Gap::Open(text) } else { Gap::Detail(text) };
        let mut row = Row::default();
        for searched in searches {
            row.done += searched.schedules();
            let missing = missing_baseline(searched.sampler.coverage(), needs_baseline);
            row.gaps.extend(missing.map(|missing| gap(needs_baseline, format!("{condition}{missing} (see {option})"))));
            // A schedule without a verdict matters only where its failure would have failed the run.
            let unknown = searched.unknown.iter().map(|why| format!("{condition}under some schedules {why}"));
            row.gaps.extend(unknown.map(|text| gap(can_fail_the_run, text)));
        }
        row
    }

    /// Whether the test is a cluster whose other searches have used up their time before their baseline was complete.
    pub(crate) fn has_partial_baseline(self) -> bool {
        let has_incidents = self.survey.incidents.as_ref().is_some_and(|it| it.samples > 0);
        self.budget.is_cluster && !self.survey.has_baseline() && has_incidents
    }

    /// Whether the time has ended the incidents of a cluster before their required number.
    pub(crate) fn has_few_incidents(self) -> bool {
        let are_few = self.survey.incidents.as_ref().is_some_and(|it| !it.has_required(self.budget));
        self.budget.is_cluster && are_few && !self.survey.has_outage_risk()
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
