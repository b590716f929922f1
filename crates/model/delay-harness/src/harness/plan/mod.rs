//! One search from start to end: a first execution, the search that the settings ask for, and last checks with random executions.
//!
//! Read this file first. The strategies and their scheduler are in `delay_explorers::search::strategies`.
//!
//! - `explore.rs` starts a search and completes its report. `pin.rs` does the same for a trace that the user has committed.
//! - `warm_up.rs` runs the first execution, which decides which strategies run.
//! - `refine.rs` restarts a search when the program breaks an assumption that made the search cheap, such as that it reads no clock.
//! - `doubted.rs` looks for a failure again after such a restart, so that it is not lost.
//! - `risk.rs` judges a failure that needs more than `max_delays` delays.
//! - `closing.rs` has the checks that follow a search without a finding.

mod closing;
mod doubted;
mod explore;
pub(super) mod pin;
mod refine;
mod risk;
mod warm_up;

use super::{
    report::Report,
    session::{Failure, Session, Unconfirmed, Work},
};
use delay_core::{
    live::{Options, has_ever_returned},
    world::assume::{Refuted, refine},
};
use delay_explorers::{
    any::AnyExplorer,
    search::{
        self, Outcome,
        exhaustive::concolic,
        liveness::{dead_end::is_tangled, hang},
        saved::{Keep, Saved},
        strategies::{self, Ended, Part, Resources},
        surveys::scout::Splitter,
    },
};
use delay_formats::{
    coverage::{self, Corner, Coverage, LiveOnlyReason},
    settings::{Algorithm, Cache, Reduction, Settings, Shard},
    verdict::{Conclusion, Stop, Violation},
};
use doubted::Doubted;
use refine::Change;
use risk::Judged;
use std::{cell::RefCell, mem};
use warm_up::WarmUp;

/// A test on its way to a report.
struct Run<'r, 's, 'b> {
    session: &'r mut Session<'s, 'b>,
    explorer: &'r AnyExplorer,
    first: WarmUp,
    /// The options with which the next attempt starts. The session has those of the strategy that ended the last one.
    base: Options,
    resources: Resources<'s>,
    /// The saved search to go on from.
    from: Option<Saved>,
    /// The cache and the cores that the test asked for.
    cache: Cache,
    jobs: u32,
    doubted: Option<Doubted>,
    /// A sampled failure that was set aside for one with fewer delays. It is checked next if that one cannot happen on tokio.
    displaced: Option<Ended>,
    /// Splits were added for a doubted finding after a survey of its path alone. A new search needs the full survey first.
    is_survey_due: bool,
    /// The search that has found nothing, and how many closing checks have followed it.
    searched: Option<Outcome>,
    checks_done: usize,
    failure: Option<Failure>,
}

/// Runs the search. A failure is recorded, and not yet minimised.
pub(super) fn run(session: &mut Session<'_, '_>, explorer: &AnyExplorer) -> Report {
    let mut run = Run::new(session, explorer);
    if !run.session.budget.room().stays_full() {
        run.first = refine(|| run.warm_up());
    }
    run.session.settings.plan.cuts_samples = run.session.cuts_samples(run.first);
    run.assume(&Change::Begin);
    let outcome = refine(|| run.attempt());
    run.report(outcome)
}

impl<'r, 's, 'b> Run<'r, 's, 'b> {
    fn new(session: &'r mut Session<'s, 'b>, explorer: &'r AnyExplorer) -> Self {
        let has_baseline = session.can_take_turns() && session.has_probes(session.settings.cache);
        Self {
            first: WarmUp::default(),
            base: session.program.options,
            resources: Resources {
                budget: session.budget,
                baseline_budget: session
                    .baseline_time
                    .filter(|_| has_baseline)
                    .map(|time| session.budget.lasting(time)),
                baseline: None,
                samples: 0,
                restarts: 0,
                unconfirmed: Vec::new(),
                splitter: Splitter::default(),
                others: session.others.clone(),
                parts: session.parts,
            },
            cache: session.settings.cache,
            jobs: session.settings.jobs,
            session,
            explorer,
            from: None,
            doubted: None,
            displaced: None,
            is_survey_due: false,
            searched: None,
            checks_done: 0,
            failure: None,
        }
    }

    /// Goes on under the present assumptions, until the test has a result or one of them is refuted.
    fn attempt(&mut self) -> Result<Outcome, Refuted> {
        if let Some(outcome) = self.retrace() {
            return self.judge(outcome);
        }
        if let Some(Ended { outcome, options }) = self.displaced.take() {
            self.session.program.options = options;
            return self.judge(outcome);
        }
        if self.searched.is_none() {
            self.session.program.options = self.base;
            let outcome = self.search();
            let mut outcome = self.judge(outcome)?;
            self.check_splits(&outcome)?;
            if !outcome.stop.is_open() {
                return Ok(outcome);
            }
            let totals = &mut outcome.coverage.totals;
            totals.merged_ops |= !totals.lacks.is_empty();
            if self.session.settings.cache != self.cache {
                totals.beyond_learning |= LiveOnlyReason::Differences.bit();
            }
            // A search that has visited every state without failing proves that its unconfirmed failures cannot happen.
            // The list is cleared here because the checks that follow the search can add failures that this proof does not cover.
            if outcome.stop == Stop::Exhausted && outcome.coverage.is_complete(&Stop::Exhausted) {
                self.session.unconfirmed.clear();
            }
            self.base = Options { premises_are_given: true, ..self.session.program.options };
            self.searched = Some(outcome);
        }
        self.close()
    }

    fn search(&mut self) -> Outcome {
        let (session, explorer) = (&*self.session, self.explorer);
        let (program, settings) = (session.program, &session.settings);
        let alone = |stop| Outcome { coverage: Coverage::new(settings), stop };
        if session.budget.room().stays_full() {
            return alone(Stop::Memory.into());
        }
        if self.takes_turns() {
            return self.take_turns();
        }
        if self.first.is_unreturned
            && session.has_probes(self.cache)
            && let Some(finding) = hang::search(program, explorer, &session.budget.extended())
        {
            return alone(finding.into());
        }
        if settings.mode == Algorithm::Concolic && settings.reduction == Reduction::None {
            return concolic::search(&session.context(explorer, &session.budget));
        }
        let save = |saved: &Saved| session.save(saved);
        let keep = session.checkpoint.map_or_else(Keep::nowhere, |it| Keep::by(&save, it.every, self.from.take()));
        search::search(program, explorer, &settings.with_movers(false), &session.budget, &keep)
    }

    /// Whether the search is a list of strategies. The shards of a program that ends divide the exhaustive search instead.
    fn takes_turns(&self) -> bool {
        let divides_samples = self.first.is_endless && self.session.has_probes(self.cache);
        self.session.can_take_turns() && (self.session.settings.shard.is_whole() || divides_samples)
    }

    /// Runs the strategies. The session gets the options of the one that has ended the search.
    fn take_turns(&mut self) -> Outcome {
        let (program, explorer, facts) =
            (self.session.program, self.explorer, self.session.facts(self.first, self.cache));
        let settings = Settings {
            jobs: self.jobs,
            shard: Shard::WHOLE,
            ..self.session.settings.with_movers(self.session.takes_movers())
        };
        let judged = RefCell::new(Judged { risks: mem::take(&mut self.session.risks), unconfirmed: Vec::new() });
        let (session, first) = (&*self.session, self.first);
        let judge = &|ended| risk::judge(session.clone(), explorer, first, ended, &mut judged.borrow_mut());
        let mut ended = strategies::search(program, explorer, &settings, facts, &mut self.resources, judge);
        if settings.deterministic && settings.jobs > 1 && !ended.outcome.stop.is_open() {
            // Which failure several threads find first depends on their speed.
            let resources = &mut Resources { baseline: None, ..self.resources.clone() };
            let again =
                strategies::search(program, explorer, &Settings { jobs: 1, ..settings }, facts, resources, judge);
            ended = Some(again).filter(|again| !again.outcome.stop.is_open()).unwrap_or(ended);
        }
        if self.resources.parts.has(Part::FewDelays)
            && self.may_have_simpler_failure(&ended.outcome)
            && let Some(simpler) =
                strategies::find_with_few_delays(program, explorer, &settings, facts, &self.resources)
        {
            // The next search draws other samples, whereas the baseline and the sweep would reach their failure again.
            let is_sample = |ended: &Ended| ended.outcome.stop.finding().is_some_and(|it| is_tangled(&it.deviations));
            self.displaced = Some(mem::replace(&mut ended, simpler)).filter(is_sample);
        }
        let Judged { risks, unconfirmed } = judged.into_inner();
        self.session.risks = risks;
        let unrepeated = self.resources.unconfirmed.drain(..).map(|title| Unconfirmed { title, trace: None });
        self.session.unconfirmed.extend(unconfirmed.into_iter().chain(unrepeated));
        self.resources.restarts += 1;
        let Ended { outcome, options } = ended;
        (self.session.program.options, self.session.budget) = (options, self.resources.budget);
        outcome
    }

    /// Samples and movers spend needless delays, and a dead end may be a fair loop, which is a proof.
    fn may_have_simpler_failure(&self, Outcome { coverage, stop }: &Outcome) -> bool {
        let Some(finding) = stop.finding() else { return false };
        let may_be_loop = self.first.repeats && matches!(finding.violation, Violation::DeadEnd { .. });
        let is_wanted = !matches!(self.session.work, Work::Find) && !self.first.is_endless;
        is_wanted && (coverage.probed > 0 || coverage.has_movers || may_be_loop)
    }

    fn report(self, Outcome { mut coverage, stop }: Outcome) -> Report {
        let stop = match stop {
            Conclusion::Finished(stop) => stop,
            Conclusion::Refuted(_) => crate::bug!("a refuted search is reported"),
        };
        if let Stop::Unsupported(reason) = &stop {
            coverage.record_unsupported(reason.clone());
        }
        let has_no_verdict = stop.is_open() || coverage.is_cut_off();
        if self.first.is_unreturned && has_no_verdict && coverage.executions == 0 && !has_ever_returned() {
            coverage.totals.corners |= Corner::NoReturn.bit();
            coverage.totals.corners |= if self.first.is_meant { 0 } else { Corner::LongBody.bit() };
        }
        // Executions outside the last search count too, such as those of the closing checks.
        coverage.totals.conditions.add(&self.session.program.body.conditions());
        coverage.part = coverage::Part::Of(self.session.settings.shard);
        Report { coverage, stop, failure: self.failure }
    }
}
