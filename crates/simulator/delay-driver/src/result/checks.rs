//! Finds the checks that the user or the test has asked for, but that did not run. A table has a row for each check, which says
//! whether the check was asked for, and how much of the check the executions have done. A result's notes and its causes of `OPEN` are
//! worded here.
//!
//! Invariant: if a requested check did no work at all, the result is `OPEN` and not `PASS`. [`Account::settle`] applies that rule to every row,
//! and drops the claims of such a row.
//! The match in [`Account::row`] is exhaustive, so a new check or a new kind of risk does not compile without a row.

use crate::{
    driver::{Driver, budget::Limit, shortcuts::Difference},
    execution::Shortcut,
    need::Need,
    risk::Risk,
    search::{
        Searched,
        random_incidents::{self, Undecided},
        strategies::Coverage,
    },
    survey::{Survey, Tried},
};
use Remark::{Claim, Detail, Note, Open};
use delay_formats::{
    numbers::{count, grouped},
    protocol::Partners,
};
use delay_sim::wire::{Fact, Fault, Switch};
use std::{collections::BTreeSet, time::Duration};

/// A cluster that runs out of time with fewer incidents than this is `OPEN`.
const INCIDENTS_MIN: u64 = 20;

/// The note about real child processes gives at most this many reasons.
const REASONS_MAX: usize = 3;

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
const NOT_TRIED: &str = "some commands that change files were not interrupted or raced";
const PARTLY_TRIED: &str = "a long command was interrupted and raced at only some of its changes; \
                            -v has the numbers, and a larger --budget tries more";
const EXCLUDED_PAIRS: &str = "tests that share something did not run together if one has a server, a real child process, \
                              a disposable path or nodes";
const SKIPPED_PAIRS: &str =
    "not all tests that share something with this one ran with it; select fewer tests, or pass --run-budget";
const UNDECIDED_PAIRS: &str = "some tests that share something neither passed nor failed when they ran together";
const FILES_STAY: &str = "its changes to disposable paths or the target directory were real and were not reset, so a race to create those files can be missed";
const OTHER_ALLOCATOR: &str = "heap memory was not checked, because the test has an allocator of its own; \
                               use the system's allocator in tests";
const ASSUMES_SEQ_CST: &str =
    "a pass assumes that there are no data races, and treats all atomics as SeqCst; --check-memory checks both";
const POISONS: &str = "freed memory was poisoned, and a second free would have failed";
const NO_POISON: &str = "the test has an allocator of its own, so freed memory was not checked";
const FAST_BUILD_FAILS: &str = "an incident failed in the fast build, but did not repeat in the ordinary build. \
                                Does the program depend on addresses, for example through a hash map's order?";
const LEAPT: &str = "past --max-steps the clock was set forward, and no task was delayed";
const FEW_INCIDENTS: &str = "the search ended after few incidents, so rare failures are easily missed; \
                             give the test more time with --budget, or ask for a number of incidents with --samples";
const PARTIAL_BASELINE: &str = "a cluster spends most of its time on incidents, so single delays and faults were tried at only some places; \
                                -v has the numbers, and a larger --budget tries more";
const SAMPLED: &str = "\"complete\" covers one seed, and delays that last until the other tasks wait; other schedules are sampled, \
                       so a pass is no proof";
const FOLLOWS_CLOCK: &str = "the speed of this machine has decided which schedules ran, so the same seed can try others next time; \
                             with --samples, every run tries the same";
const NO_VERDICT: &str = "some schedules neither passed nor failed; -v says why";
const NO_LATE_TASK: &str = "no task was made late, because only dependencies have timers (see --budget)";
const STOPS_AT_ASSEMBLY: &str = "the checks of memory stopped at the atomic operation in assembly";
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
    /// What the test has been granted.
    Needs,
    /// The `sometimes!` conditions.
    Conditions,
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
    /// The same with a list of what the sentence applies to. A run gathers the lists of all tests in one footnote.
    NoteOn(String, Vec<String>),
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
    /// Adds each of the `texts` as this `kind` of remark.
    fn add(&mut self, kind: fn(String) -> Remark, texts: impl IntoIterator<Item = impl Into<String>>) {
        self.remarks.extend(texts.into_iter().map(|text| kind(text.into())));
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
        let checks = checks.chain(Risk::ALL.map(Check::Risk)).chain([
            Check::Requests,
            Check::Children,
            Check::Needs,
            Check::Conditions,
        ]);
        let mut all = Vec::new();
        for Row { cause_if_undone, done, mut remarks } in checks.map(|check| self.row(check)) {
            let cause = cause_if_undone.filter(|_| done == 0).map(Open);
            remarks.retain(|remark| cause.is_none() || !matches!(remark, Claim(_)));
            for remark in cause.into_iter().chain(remarks) {
                all.extend((!all.contains(&remark)).then_some(remark));
            }
        }
        all
    }

    fn row(self, check: Check) -> Row {
        let (Self { survey, driver }, mut row) = (self, Row::default());
        let Survey { first, requested, races, .. } = survey;
        match check {
            Check::Connections => {
                row.add(Open, driver.outside.refusal.iter().map(|why| format!("under some schedules {why}")));
            }
            Check::Shortcut(shortcut) => self.shortcut(&mut row, shortcut),
            Check::Faults => self.faults(&mut row),
            Check::CrashPoints => {
                let is_asked = requested.faults.iter().any(|&(fault, most)| fault == Fault::Crash && most > 0);
                let is_asked = is_asked && !driver.faults.is_forbidden(Fault::Crash);
                row.cause_if_undone = is_asked.then(|| NOTHING_CAN_CRASH.to_owned());
                row.done = first.has(Fact::MayCrash).into();
            }
            Check::Memory => self.memory(&mut row),
            Check::Incidents => self.incidents(&mut row),
            Check::Baseline => self.baseline(&mut row),
            Check::Risk(Risk::Flavor) => {
                self.searches(&mut row, survey.multi_thread_search(), "on several threads, ", &[Risk::Flavor]);
                self.processors(&mut row);
            }
            Check::Risk(Risk::SlowTasks | Risk::Cancellation) => {
                let is_skipped =
                    survey.lateness_settings().is_some() && survey.late.is_empty() && survey.risks.is_empty();
                row.add(Detail, is_skipped.then_some(NO_LATE_TASK));
                row.add(Detail, side_search_line("with a slow task or a timeout", &survey.late));
                self.searches(&mut row, &survey.late, "with a slow task, ", &Risk::LATE);
            }
            Check::Risk(Risk::Yields) => {
                row.add(Detail, side_search_line("with forced yields", survey.yields.as_slice()));
                self.searches(&mut row, &survey.yields, "with forced yields, ", &[Risk::Yields]);
            }
            Check::Risk(Risk::DataRace | Risk::WeakMemory) => {
                self.searches(&mut row, &survey.memory, "with --check-memory, ", &Risk::MEMORY);
            }
            Check::Risk(Risk::Commands) => self.commands(&mut row),
            // The rows of the baseline, of the incidents and of the requests cover these. Pairs of tests run after all other searches, so
            // the runner adds their row, which is `of_partners`.
            Check::Risk(Risk::ShortIo | Risk::TaskPanics | Risk::Outages | Risk::Requests | Risk::OtherTests) => {}
            Check::Requests => {
                row.add(Detail, races.claims.iter().chain(&races.lines));
                row.add(Open, &races.doubts);
            }
            Check::Children => row.remarks.extend(self.real_children()),
            Check::Needs => row.add(Note, driver.granted.iter().filter_map(|need| need.row().note)),
            Check::Conditions => {
                let is_exhausted = survey.searches().all(|searched| searched.sampler.is_exhausted());
                let option = format!(" (see {})", driver.budget.limiting_option());
                let remedy = if is_exhausted { "; no schedule is left to try" } else { &option };
                row.add(Open, driver.conditions.unmet().map(|unmet| format!("{unmet}{remedy}")));
                row.add(Detail, driver.conditions.lines());
            }
        }
        row
    }

    fn processors(self, row: &mut Row) {
        for searched @ Searched { sampler, unknown, .. } in &self.survey.processors {
            let machine = count(sampler.settings().processors().into(), "processor");
            row.add(Detail, [format!("with {machine}: {}", count(searched.schedules(), "schedule"))]);
            let causes = unknown.iter().map(|why| format!("with {machine}, under some schedules {why}"));
            row.add(if self.survey.is_denied(Risk::Flavor) { Open } else { Detail }, causes);
            row.add(Note, (!unknown.is_empty()).then_some(NO_VERDICT));
        }
    }

    fn commands(self, row: &mut Row) {
        let (mut tried, mut untried, mut reasons) = (0, 0, BTreeSet::new());
        for (command, result) in &self.survey.commands.results {
            match result {
                Ok(Tried { line, is_partial }) => {
                    tried += 1;
                    row.add(Detail, [line]);
                    row.add(Note, is_partial.then_some(PARTLY_TRIED));
                }
                Err(why) if command.is_closure() => {
                    row.add(Open, [format!("the closure of `check_command` was not tried, because {why}")]);
                }
                Err(why) => {
                    untried += 1;
                    reasons.insert(format!("{}, because {why}", command.name()));
                }
            }
        }
        row.add(Claim, (tried > 0).then(|| format!("{} interrupted and raced", count(tried, "command"))));
        if untried > 0 {
            row.add(Claim, [format!("{} not tried", count(untried, "command"))]);
            row.remarks.push(Remark::NoteOn(NOT_TRIED.to_owned(), reasons.into_iter().collect()));
        }
    }

    /// Says that child processes were not explored, and why.
    fn real_children(self) -> Option<Remark> {
        let Survey { first, requested, .. } = self.survey;
        // If the test has fallen back on real child processes, a separate note says why.
        let is_granted = self.driver.granted.iter().any(|need| matches!(need, Need::RealChildren(_)));
        let reasons: Vec<_> = first.values(Fact::HasChildren).filter(|_| !is_granted).take(REASONS_MAX).collect();
        let memory = if requested.checks_memory() { ", nor was their memory checked" } else { "" };
        first.has(Fact::HasChildren).then(|| Remark::NoteOn(format!("{CHILDREN}{memory}"), reasons))
    }

    fn baseline(self, row: &mut Row) {
        let survey @ Survey { first, requested, .. } = self.survey;
        self.searches(row, &survey.as_written, "", &[]);
        row.add(Open, survey.sleeps_too_long.then_some(SLEEPS_TOO_LONG));
        row.add(Open, first.has(Fact::IsTooLong).then_some(TOO_LONG));
        row.add(Note, self.has_partial_baseline().then_some(PARTIAL_BASELINE));
        row.add(Note, first.has(Fact::HasLeapt).then_some(LEAPT));
        row.add(Note, (first.has(Fact::LeavesFiles) && survey.searches().next().is_some()).then_some(FILES_STAY));
        let is_sampled =
            survey.as_written.is_some() && survey.seed_search().is_none() || survey.multi_thread_search().is_some();
        let is_punctual = !requested.has(Switch::RealTime) && !requested.has_lateness();
        let follows_clock = survey.searches().any(|it| it.is_out_of_time || it.sampler.has_followed_clock());
        row.add(Detail, (follows_clock && self.driver.budget.samples.is_none()).then_some(FOLLOWS_CLOCK));
        row.add(Detail, is_sampled.then_some(SAMPLED));
        row.add(Detail, (is_sampled && is_punctual).then_some("timers fired only when all tasks waited (see --time)"));
        row.add(Detail, first.has(Fact::SkipsSetUp).then_some("no delays or faults before `explore_from_here`"));
    }

    fn shortcut(self, row: &mut Row, shortcut: Shortcut) {
        let name = match shortcut {
            Shortcut::KeptStart => "began from a copy of the started cluster",
            Shortcut::Cores => "ran on a further core",
            Shortcut::FastBuild => "ran in the fast build",
        };
        // The number of cores must not change a result.
        let uses = self.driver.shortcuts.uses.get(&shortcut).filter(|_| shortcut != Shortcut::Cores);
        row.add(Detail, uses.map(|uses| format!("{} {name}", count(*uses, "incident"))));
        let retired = |verb| [format!("an incident {verb} when it {name}, so later incidents did without that")];
        match self.driver.shortcuts.retired.get(&shortcut) {
            Some(Difference::FailureDoesNotRepeat) if shortcut == Shortcut::FastBuild => {
                row.add(Open, [FAST_BUILD_FAILS]);
            }
            Some(Difference::FailureDoesNotRepeat) => row.add(Note, retired("failed only")),
            Some(Difference::OtherTurns) => row.add(Detail, retired("went differently")),
            None => {}
        }
    }

    fn faults(self, row: &mut Row) {
        let (faults, tried) = (&self.driver.faults, self.survey.as_written.as_ref().and_then(faults_tried));
        row.add(Open, faults.doubt());
        row.add(Note, faults.overridden(&self.survey.requested));
        row.add(Detail, [tried.clone(), faults.injected(), faults.inert()].into_iter().flatten());
        // In a cluster, the single crashes are only a small part of the faults.
        row.add(Claim, tried.filter(|_| self.survey.incidents.is_none()));
        row.add(Claim, faults.injected().into_iter().chain(faults.inert().map(|inert| format!("but {inert}"))));
    }

    fn memory(self, row: &mut Row) {
        let Survey { first, requested, memory, memory_obstacle, has_unsafe, .. } = self.survey;
        // Once both a data race and a stale read have been reported, no memory search is left, and nothing is missing.
        let is_asked = memory_obstacle.is_some() || self.survey.without_known_risks(requested).checks_memory();
        let why = match memory_obstacle {
            Some(why) => why,
            None if memory.iter().all(|searched| searched.schedules() == 0) => "the time ran out (see --budget)",
            None => NO_ACCESSES,
        };
        row.cause_if_undone =
            is_asked.then(|| format!("data races and weak orderings were not checked, because {why}"));
        row.done = memory.iter().map(|searched| searched.checked_accesses).sum();
        // A pass shows its assumptions if the workspace has code that could break them.
        let assumption = if is_asked || *has_unsafe || first.has(Fact::HasWeakAtomics) { Note } else { Detail };
        match first.has(Fact::HasOtherAllocator) {
            true if is_asked => row.add(Open, [OTHER_ALLOCATOR]),
            true => row.add(assumption, [NO_POISON]),
            false => row.add(Detail, (!requested.has(Switch::NoQuarantine)).then_some(POISONS)),
        }
        row.add(assumption, (!requested.checks_memory() && !is_asked).then_some(ASSUMES_SEQ_CST));
        let assembly = memory.iter().find_map(|searched| searched.assembly.as_ref());
        row.add(
            Open,
            assembly.map(|place| format!("{STOPS_AT_ASSEMBLY} at {place}; use std's atomics there in tests")),
        );
        let claim = memory_claim(memory).filter(|_| row.done > 0);
        row.add(Detail, claim.iter().map(|claim| format!("{claim} further schedules")));
        row.add(Claim, claim);
    }

    fn incidents(self, row: &mut Row) {
        let (first, incidents) = (&self.survey.first, self.survey.incidents.as_ref());
        let applies = random_incidents::applies(first);
        // A test without nodes can pass without incidents, because its baseline tries each fault at each place.
        let is_blocked = random_incidents::are_wanted(first) && !applies && first.has(Fact::HasNodes);
        row.cause_if_undone = is_blocked.then(|| NO_INCIDENTS.to_owned());
        row.done = incidents.map_or(0, |it| it.samples);
        let (done, option) = (count(row.done, "random incident"), self.driver.budget.limiting_option());
        row.add(Detail, incidents.map(|_| &done));
        row.add(Open, (first.has(Fact::AllowsWrongClocks) && !applies).then_some(NO_CLOCK_IS_WRONG));
        if self.has_few_incidents() {
            row.add(Open, (row.done < INCIDENTS_MIN).then(|| format!("the time ran out after {done} (see {option})")));
            row.add(Note, [FEW_INCIDENTS]);
        }
        let has_faults = first.has(Fact::AllowedFaults) || first.has(Fact::StatesEnvironment);
        row.add(Note, (first.has(Fact::HasNodes) && !has_faults).then_some(NODES_WITHOUT_FAULTS));
        for (why, Undecided { incidents, can_fail_the_run }) in incidents.iter().flat_map(|it| &it.unknown) {
            row.add(
                if *can_fail_the_run { Open } else { Detail },
                [format!("in {} of {done} {why}", grouped(*incidents))],
            );
            row.add(Note, [NO_VERDICT]);
        }
    }

    /// Fills the `row` of the `searches` under one `condition`. Their failures are of these `risks`, or else fail the test.
    fn searches<'s>(
        self,
        row: &mut Row,
        searches: impl IntoIterator<Item = &'s Searched>,
        condition: &str,
        risks: &[Risk],
    ) {
        // A schedule without a verdict matters only where its failure would have failed the run.
        let can_fail_the_run = risks.is_empty() || risks.iter().any(|risk| self.survey.is_denied(*risk));
        let needs_baseline = !self.has_partial_baseline() && self.driver.budget.earlier_schedules == 0;
        for Searched { sampler, unknown, .. } in searches {
            let missing = missing_baseline(sampler.coverage(), needs_baseline);
            let missing = missing.map(|missing| format!("{condition}{missing}{}", self.baseline_remedy()));
            row.add(if needs_baseline { Open } else { Detail }, missing);
            let causes = unknown.iter().map(|why| format!("{condition}under some schedules {why}"));
            row.add(if can_fail_the_run { Open } else { Detail }, causes);
            row.add(Note, (!unknown.is_empty()).then_some(NO_VERDICT));
        }
    }

    /// The end of a sentence about an incomplete baseline: the flag that has limited the search, with a time that should be enough.
    fn baseline_remedy(self) -> String {
        let option = self.driver.budget.limiting_option();
        let missing: Duration = self.survey.searches().map(Searched::time_for_untried_places).sum();
        // The estimate is doubled, because schedules vary in length and some of them reveal further places.
        let seconds = (2 * (self.driver.budget.spent + self.driver.runner.elapsed() + missing)).as_secs() + 1;
        let time = if seconds < 120 { format!("{seconds}s") } else { format!("{}m", seconds.div_ceil(60)) };
        match option {
            Limit::Budget if !missing.is_zero() => format!("; try --budget {time}"),
            Limit::RunBudget if !missing.is_zero() => format!("; raise --run-budget, or run it with --budget {time}"),
            _ => format!(" (see {option})"),
        }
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

/// The row for the pairs of a test. No pair is asked for by name, so none leaves the test open.
pub(crate) fn of_partners(Partners { tried, excluded, skipped, undecided }: Partners) -> Vec<Remark> {
    let (mut row, untried) = (Row::default(), excluded + undecided);
    row.add(Claim, (tried > 0).then(|| format!("also with {}", count(tried, "other test"))));
    row.add(Claim, (untried > 0).then(|| format!("{} not tried", count(untried, "pair"))));
    row.add(Note, (skipped > 0).then_some(SKIPPED_PAIRS));
    row.add(Note, (excluded > 0).then_some(EXCLUDED_PAIRS));
    row.add(Note, (undecided > 0).then_some(UNDECIDED_PAIRS));
    row.remarks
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
        Fault::Kill => count(*tried, "kill"),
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

fn side_search_line(condition: &str, searches: &[Searched]) -> Option<String> {
    let sum = |of: fn(&Coverage) -> u64| searches.iter().map(|searched| of(searched.sampler.coverage())).sum();
    let places @ 1.. = sum(|it| it.places.len() as u64) else { return None };
    let (schedules, tried) = (count(sum(|it| it.schedules), "schedule"), grouped(sum(|it| it.tried.len() as u64)));
    Some(format!("{condition}: {schedules}, at {tried} of {}", count(places, "place")))
}
