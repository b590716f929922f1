//! What is said of a test that has no failure: how far its searches reach, and what they leave open.
//!
//! Invariant: the statement has a doubt unless every search that applies to the test has completed its baseline (`checks.rs`). A cluster
//! is the exception: a cluster passes if its random incidents pass, and its result line then says that the baseline is incomplete.

use crate::{
    checks::{Account, Remark},
    driver::Driver,
    search::Searched,
    strategies::Coverage,
    survey::Survey,
};
use delay_formats::{
    coverage::{Limit, LimitKind, Summary},
    numbers::{count, grouped},
};
use delay_sim::wire::{Fact, Switch};

const NO_CHOICE: &str = "its first schedule offers no choice";

const ONE_THREAD: &str = "explored on current_thread only; update tokio or enable its feature `rt-multi-thread`";

const LEAPT: &str = "past --max-steps the clock was set forward, and no task was delayed";

const FEW_INCIDENTS: &str = "the search ended after few incidents, so rare failures are easily missed; \
                             give the test more time with --budget, or ask for a number of incidents with --samples";

const PARTIAL_BASELINE: &str = "a cluster spends most of its time on incidents, so single delays and faults were tried at only some places; \
                                -v has the numbers, and a larger --budget tries more";

const SAMPLED: &str = "\"complete\" covers one seed, and delays that last until the other tasks wait; other schedules are sampled, \
                       so a pass is no proof";

/// The result of a test without a failure, in words.
#[derive(Debug)]
pub struct Statement {
    /// The summary of a pass.
    pass: Summary,
    /// The number of schedules and incidents, in words.
    work: String,
    /// The test is a cluster whose other searches have used up their time before their baseline was complete.
    has_partial_baseline: bool,
    /// How many failing schedules were set aside, if any.
    set_aside: Option<String>,
    /// The numbers of each search, and remarks.
    pub lines: Vec<String>,
    /// The reasons why the test has not passed. The first is the most important.
    pub doubts: Vec<String>,
}

impl Statement {
    /// Makes the verdict, the claim and the notes. `flavor_failure` says in one line how [`Survey::always_failing`] ends.
    pub fn new(survey: &Survey, driver: &Driver, flavor_failure: Option<&str>) -> Self {
        let (account, Driver { set_aside, conditions, budget, .. }) = (Account { survey, driver }, driver);
        let (mut lines, mut doubts, mut limits) = (vec![headline(survey)], Vec::new(), limits(account));
        lines.extend(flavor_failure.map(|title| {
            format!("(the test needs a single thread: on several threads every schedule ends with {title})")
        }));
        lines.extend(survey.incidents.as_ref().map(|it| count(it.samples, "random incident")));
        lines.extend(account.has_few_incidents().then(|| FEW_INCIDENTS.to_owned()));
        lines.extend(side_search_line("with a slow task or a timeout", &survey.late));
        lines.extend(side_search_line("with forced yields", survey.yields.as_slice()));
        lines.extend(survey.races.claims.iter().chain(&survey.races.lines).cloned());
        // The first clause is never left out, so it holds all counts of work that was skipped or discarded.
        let mut counts: Vec<_> = [work(account)].into_iter().chain(set_aside.summary()).collect();
        for remark in accepted(account).into_iter().chain(account.settle()) {
            match remark {
                Remark::Claim(claim) => counts.push(claim),
                Remark::Open(cause) => doubts.push(cause),
                Remark::Note(note) => {
                    limits.push(LimitKind::Remark.of(&note));
                    lines.push(note);
                }
                Remark::Detail(line) => lines.push(line),
            }
        }
        let is_exhausted = survey.searches().all(|searched| searched.sampler.is_exhausted());
        let remedy = if is_exhausted {
            "; no schedule is left to try".to_owned()
        } else {
            format!(" (see {})", budget.limiting_option())
        };
        doubts.extend(conditions.unmet().map(|unmet| format!("{unmet}{remedy}")));
        lines.extend(conditions.lines());
        lines.extend(remarks(survey).chain(one_thread_warning(survey).map(|it| it.to_string())));
        lines.extend(set_aside.lines());
        let pass = Summary {
            clauses: [counts.join(", ")].into_iter().chain(later_clauses(account)).collect(),
            limits,
            is_sequential: is_sequential(survey) && survey.races.schedules == 0,
            has_no_choice: survey.as_written.is_none()
                && survey.multi_thread_search().is_none()
                && survey.races.schedules == 0,
            has_only_failures: false,
        };
        let has_partial_baseline = account.has_partial_baseline();
        Self { pass, work: work(account), has_partial_baseline, set_aside: set_aside.summary(), lines, doubts }
    }

    /// The first doubt, or what the pass means.
    pub fn summary(&self) -> Summary {
        if self.doubts.is_empty() { self.pass.clone() } else { self.summary_beside_risk() }
    }

    /// The same for a test that has a risk, of which no pass is claimed.
    pub fn summary_beside_risk(&self) -> Summary {
        let extent = if self.has_partial_baseline { "partial" } else { "complete" };
        let complete = || format!("apart from that, the baseline is {extent} ({})", self.work);
        let baseline = self.doubts.first().map_or_else(complete, |doubt| format!("inconclusive: {doubt}"));
        Summary { clauses: [baseline].into_iter().chain(self.set_aside.clone()).collect(), ..Summary::default() }
    }

    /// The whole statement, for `-v` and the JSON.
    pub fn details(&self) -> String {
        let doubts = self.doubts.iter().map(|doubt| format!("inconclusive: {doubt}"));
        self.lines.iter().cloned().chain(doubts).collect::<Vec<_>>().join("\n  ")
    }
}

/// Names the risks that the user has accepted, since no search has tried those, and the accepted findings that the searches have met.
fn accepted(Account { survey, driver }: Account<'_>) -> Vec<Remark> {
    let risks: Vec<String> = survey.accepted_risks.iter().map(|risk| format!("`{risk}`")).collect();
    let mut found = driver.accepted.results(&survey.requested);
    found.retain(|(_, is_found)| *is_found);
    let claims = [
        (!risks.is_empty()).then(|| format!("without the accepted {}", risks.join(" and "))),
        (!found.is_empty()).then(|| count(found.len() as u64, "accepted finding")),
    ];
    let details = found.iter().map(|(name, _)| Remark::Detail(format!("accepted: {name}")));
    claims.into_iter().flatten().map(Remark::Claim).chain(details).collect()
}

/// How many schedules the searches and the incidents have run, without those of generated races.
fn schedules(survey: &Survey) -> u64 {
    survey.searches().map(Searched::schedules).sum::<u64>() + survey.incidents.as_ref().map_or(0, |it| it.samples)
}

/// The number of all schedules, with the incidents and the first claim about races.
fn work(account @ Account { survey, .. }: Account<'_>) -> String {
    // Without any search, the default schedule has still run.
    let all = count(schedules(survey).max(1) + survey.races.schedules, "schedule");
    let only = if account.has_few_incidents() { "only " } else { "" };
    let total = match &survey.incidents {
        Some(it) => format!("{only}{} among {all}", count(it.samples, "incident")),
        None => all,
    };
    survey.races.claims.first().map_or(total.clone(), |race| format!("{race} in {total}"))
}

/// The clauses of a pass that follow its counts: the conditions that have held, and what was exhaustive.
fn later_clauses(account @ Account { survey, driver }: Account<'_>) -> Vec<String> {
    let mut clauses: Vec<_> = driver.conditions.all_held().into_iter().collect();
    clauses.extend(survey.races.claims.iter().skip(1).cloned());
    // The remaining clauses would describe only the serial runs of the test.
    if survey.races.schedules > 0 {
        return clauses;
    }
    if account.has_partial_baseline() {
        clauses.push("single delays and faults at only some places".to_owned());
        return clauses;
    }
    clauses.extend(is_sequential(survey).then(|| "sequential".to_owned()));
    // A bound is claimed only if it is complete in each flavor. Searches with a late task are always sampled.
    let flavors = survey.as_written.iter().chain(survey.multi_thread_search());
    let bounds = flavors.map(|searched| searched.sampler.coverage().complete.map_or(0, |bound| bound.delays));
    let coverages = || survey.searches().map(|searched| searched.sampler.coverage());
    match bounds.min() {
        _ if schedules(survey) == 0 && survey.first.has(Fact::HasChildren) => {}
        _ if schedules(survey) == 0 => clauses.push("there is no other order to try".to_owned()),
        _ if coverages().all(|it| it.places.is_empty()) => clauses.push("nothing raced".to_owned()),
        Some(delays @ 1..) => clauses.push(format!("exhaustive up to {} for one seed", count(delays as u64, "delay"))),
        _ if coverages().all(Coverage::has_all_calls) && coverages().any(|it| !it.calls.is_empty()) => {
            clauses.push("each racing call was delayed".to_owned());
        }
        _ if coverages().any(|it| it.has_overlap) => {
            clauses.push("each racing line of your code was delayed".to_owned());
        }
        _ => clauses.push("no race seen in your own code".to_owned()),
    }
    clauses
}

/// The limits of a pass. Unlike its clauses, none of these is ever left out.
fn limits(account @ Account { survey, driver }: Account<'_>) -> Vec<Limit> {
    let has_unknown =
        survey.searches().any(|it| !it.unknown.is_empty()) || survey.incidents.iter().any(|it| !it.unknown.is_empty());
    let gaps = [
        (account.has_few_incidents(), FEW_INCIDENTS),
        (account.has_partial_baseline(), PARTIAL_BASELINE),
        (has_unknown, "some schedules neither passed nor failed; -v says why"),
        (survey.first.has(Fact::HasLeapt), LEAPT),
    ];
    let excuses = driver.set_aside.counts().into_keys();
    let excuses = excuses.map(|excuse| format!("failures were set aside because {}", excuse.explanation()));
    let remarks = excuses.chain(gaps.into_iter().filter(|(applies, _)| *applies).map(|(_, text)| text.to_owned()));
    remarks.map(|text| LimitKind::Remark.of(text)).chain(one_thread_warning(survey)).collect()
}

/// Whether the test has never had two tasks or threads ready at once.
fn is_sequential(survey: &Survey) -> bool {
    !survey.first.has(Fact::HasTasks)
        && !survey.first.has(Fact::HasOrders)
        && survey.searches().all(|searched| !searched.sampler.coverage().has_overlap)
}

fn headline(survey: &Survey) -> String {
    match (&survey.as_written, survey.multi_thread_search()) {
        (Some(written), Some(threads)) => format!("{}; on several threads {}", reach(written), reach(threads)),
        (Some(written), None) => reach(written),
        (None, Some(threads)) => format!("no choice on its own thread; on several threads {}", reach(threads)),
        (None, None) if survey.races.schedules > 0 => {
            format!("{} of generated races", count(survey.races.schedules, "schedule"))
        }
        (None, None) if survey.first.has(Fact::HasTasks) => format!("{NO_CHOICE}: its tasks run on one thread"),
        (None, None) => NO_CHOICE.to_owned(),
    }
}

/// The numbers of one search.
fn reach(searched: &Searched) -> String {
    let Coverage { schedules, most_delays, places, tried, complete, .. } = searched.sampler.coverage();
    let schedules = count(*schedules, "schedule");
    if places.is_empty() {
        let remark = if searched.unknown.is_empty() { ", in which no two tasks or threads raced" } else { "" };
        return schedules + remark;
    }
    let (delays, tried) = (count(*most_delays as u64, "delay"), grouped(tried.len() as u64));
    let bound = complete.map_or_else(String::new, |bound| {
        format!("; complete up to {} ({})", count(bound.delays as u64, "delay"), count(bound.schedules, "schedule"))
    });
    format!("{schedules} with up to {delays}, at {tried} of {}{bound}", count(places.len() as u64, "place"))
}

fn side_search_line(condition: &str, searches: &[Searched]) -> Option<String> {
    let sum = |of: fn(&Coverage) -> u64| searches.iter().map(|searched| of(searched.sampler.coverage())).sum();
    let places @ 1.. = sum(|it| it.places.len() as u64) else { return None };
    let (schedules, tried) = (count(sum(|it| it.schedules), "schedule"), grouped(sum(|it| it.tried.len() as u64)));
    Some(format!("{condition}: {schedules}, at {tried} of {}", count(places, "place")))
}

/// The warning if the test should have run on several threads too, and its tokio has no such runtime.
fn one_thread_warning(Survey { first, requested, .. }: &Survey) -> Option<Limit> {
    let applies = first.has(Fact::CannotConvert) && first.has(Fact::HasTasks) && !requested.has(Switch::AsWritten);
    applies.then(|| LimitKind::Warning.of(ONE_THREAD))
}

fn remarks(survey: &Survey) -> impl Iterator<Item = String> {
    let is_sampled = survey.as_written.is_some() || survey.multi_thread_search().is_some();
    let is_punctual = !survey.requested.has(Switch::RealTime) && !survey.requested.has_lateness();
    let lacks_late_search = survey.lateness_settings().is_some() && survey.late.is_empty() && survey.risks.is_empty();
    let remarks = [
        (lacks_late_search, "no task was made late, because only dependencies have timers (see --budget)"),
        (is_sampled, SAMPLED),
        (is_sampled && is_punctual, "timers fired only when all tasks waited (see --time)"),
        (survey.first.has(Fact::HasLeapt), LEAPT),
        (survey.first.has(Fact::SkipsSetUp), "no delays or faults before `explore_from_here`"),
    ];
    remarks.into_iter().filter(|(applies, _)| *applies).map(|(_, text)| text.to_owned())
}
