//! Writes the `PASS` or `OPEN` result of a test that has no failure: what its searches have covered, and what they leave open.
//!
//! Invariant: the statement has a doubt unless every search that applies to the test has completed its baseline (`checks.rs`). A cluster
//! is the exception: a cluster passes if its random incidents pass, and its result line then says that the baseline is incomplete.

use crate::{
    driver::Driver,
    result::checks::{Account, Remark, of_partners},
    search::{Searched, strategies::Coverage},
    survey::Survey,
};
use delay_formats::{
    coverage::{Limit, LimitKind, Summary},
    numbers::{count, grouped},
    protocol::{Finished, Partners},
};
use delay_sim::wire::{Fact, Switch};

const NO_CHOICE: &str = "its first schedule offers no choice";

const ONE_THREAD: &str = "explored on current_thread only; update tokio or enable its feature `rt-multi-thread`";

/// The result of a test without a failure, in words.
#[derive(Debug)]
pub struct Statement {
    /// The summary of a pass.
    pass: Summary,
    /// What a test with a risk says about its baseline, unless it has a doubt.
    baseline: String,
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
        let (account, set_aside) = (Account { survey, driver }, &driver.set_aside);
        let (mut lines, mut doubts) = (vec![headline(survey)], Vec::new());
        let excuses =
            set_aside.counts().into_keys().map(|it| format!("failures were set aside because {}", it.explanation()));
        let mut limits: Vec<_> =
            excuses.map(|text| LimitKind::Remark.of(text)).chain(one_thread_warning(survey)).collect();
        lines.extend(flavor_failure.map(|title| {
            format!("(the test needs a single thread: on several threads every schedule ends with {title})")
        }));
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
                Remark::NoteOn(note, cases) => {
                    let limit = Limit { cases, ..LimitKind::Remark.of(note) };
                    lines.push(limit.sentence());
                    limits.push(limit);
                }
                Remark::Detail(line) => lines.push(line),
            }
        }
        lines.extend(one_thread_warning(survey).map(|it| it.to_string()).into_iter().chain(set_aside.lines()));
        let has_generated = survey.races.schedules + survey.commands.schedules > 0;
        let pass = Summary {
            clauses: [counts.join(", ")].into_iter().chain(later_clauses(account)).collect(),
            limits,
            is_sequential: is_sequential(survey) && !has_generated,
            has_no_choice: (survey.as_written.is_none() || survey.seed_search().is_some())
                && survey.multi_thread_search().is_none()
                && !has_generated,
            has_only_failures: false,
        };
        let extent = if account.has_partial_baseline() { "partial" } else { "complete" };
        let baseline = format!("apart from that, the baseline is {extent} ({})", work(account));
        Self { pass, baseline, set_aside: set_aside.summary(), lines, doubts }
    }

    /// The first doubt, or what the pass means.
    pub fn summary(&self) -> Summary {
        if self.doubts.is_empty() { self.pass.clone() } else { self.summary_beside_risk() }
    }

    /// The same for a test that has a risk, of which no pass is claimed.
    pub fn summary_beside_risk(&self) -> Summary {
        let baseline = self.doubts.first().map_or(self.baseline.clone(), |doubt| format!("inconclusive: {doubt}"));
        Summary { clauses: [baseline].into_iter().chain(self.set_aside.clone()).collect(), ..Summary::default() }
    }

    /// The whole statement, for `-v` and the JSON.
    pub fn details(&self) -> String {
        let doubts = self.doubts.iter().map(|doubt| format!("inconclusive: {doubt}"));
        self.lines.iter().cloned().chain(doubts).collect::<Vec<_>>().join("\n  ")
    }
}

/// Adds what has become of its `partners` to the result of a test that has passed.
pub fn add_partners(Finished { coverage, summary, .. }: &mut Finished, partners: Partners) {
    let summary = summary.get_or_insert_default();
    for remark in of_partners(partners) {
        if let Remark::Claim(text) | Remark::Note(text) = &remark {
            coverage.extend(["\n  ", text]);
        }
        match remark {
            Remark::Claim(claim) => summary.clauses.iter_mut().take(1).for_each(|first| first.extend([", ", &claim])),
            Remark::Note(note) => summary.limits.push(LimitKind::Remark.of(note)),
            _ => {}
        }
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
fn work(account @ Account { survey, driver }: Account<'_>) -> String {
    let all = count(driver.budget.earlier_schedules + survey.schedules(), "schedule");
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
    let has_nothing_to_delay = || survey.searches().all(|it| it.sampler.coverage().places.is_empty());
    if survey.races.schedules > 0 || survey.commands.schedules > 0 && (is_sequential(survey) || has_nothing_to_delay())
    {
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
        _ if let Some(seeds) = survey.seed_search().filter(|_| survey.multi_thread_search().is_none()) => {
            let earlier = if survey.searches().count() == 1 && survey.processors.is_empty() {
                driver.budget.earlier_schedules
            } else {
                0
            };
            clauses.push(count(earlier + seeds.schedules(), "seed"));
        }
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

/// Whether the test has never had two tasks or threads ready at once.
fn is_sequential(survey: &Survey) -> bool {
    !survey.first.has(Fact::HasTasks)
        && !survey.first.has(Fact::HasOrders)
        && survey.searches().all(|searched| !searched.sampler.coverage().has_overlap)
}

fn headline(survey: &Survey) -> String {
    match (survey.as_written.as_ref().filter(|_| survey.seed_search().is_none()), survey.multi_thread_search()) {
        (Some(written), Some(threads)) => format!("{}; on several threads {}", reach(written), reach(threads)),
        (Some(written), None) => reach(written),
        (None, Some(threads)) => format!("no choice on its own thread; on several threads {}", reach(threads)),
        (None, None) if survey.races.schedules > 0 => {
            format!("{} of generated races", count(survey.races.schedules, "schedule"))
        }
        (None, None) if let Some(seeds) = survey.seed_search() => {
            format!("{NO_CHOICE}; {}", count(seeds.schedules(), "seed"))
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

/// The warning if the test should have run on several threads too, and its tokio has no such runtime.
fn one_thread_warning(Survey { first, requested, .. }: &Survey) -> Option<Limit> {
    let applies = first.has(Fact::CannotConvert) && first.has(Fact::HasTasks) && !requested.has(Switch::AsWritten);
    applies.then(|| LimitKind::Warning.of(ONE_THREAD))
}
