//! The one loop over strategies. The baseline runs first, in a [cluster](super) by turns with incidents. Then the strategy that is
//! furthest behind its share of the steps gets the next turn.

use super::{
    Ended, Entry, Facts, Judge, Part, Resources, Samplers, baseline::Baseline, entry, lanes, lead, sampling,
    shared::Shared, systematic,
};
use crate::{
    any::AnyExplorer,
    search::context::{Outcome, Program},
};
use delay_core::live::statics;
use delay_formats::{
    coverage::{self},
    settings::{Settings, splits::Splits},
    verdict::{Conclusion, Stop},
};
use std::{convert::Infallible, time::Duration};

/// The steps of a first turn, for each unit of weight.
const TURN_MIN: u64 = 512;

/// Later turns add one part in so many to a strategy's steps, so that pausing costs ever less.
const TURN_PARTS: u64 = 8;

/// The steps that the exhaustive search of a program that ends gets before the turns begin. A test usually needs no more.
const HEAD_START: u64 = 1 << 14;

/// The steps for each unit of weight that a strategy gets before the search ends early, or at `max_states`.
const SHARE_MIN: u64 = 1 << 11;

/// In a cluster, incidents get so many steps before the baseline begins, and at most so many before it is complete.
const OPENING_STEPS: (u64, u64) = (1 << 15, 1 << 19);

/// Between those two, incidents get so many steps for each step of the baseline.
const OPENING_FACTOR: u64 = 3;

/// The steps of each turn until the baseline is complete.
const OPENING_TURN: u64 = 1 << 12;

/// Runs the strategies until one of them ends the search.
pub fn search(
    program: Program<'_>,
    explorer: &AnyExplorer,
    settings: &Settings,
    facts: Facts,
    resources: &mut Resources<'_>,
    judge: Judge<'_>,
) -> Ended {
    let mut shared = Shared::new(program, explorer, settings, facts, resources);
    let (parts, mut lead) = (resources.parts, lead(&shared));
    let mut baseline = entry(Part::Baseline, 2, Baseline::default());
    baseline.is_done = !parts.has(Part::Baseline) || !facts.has_probes || resources.baseline.is_some();
    let has_head_start = !facts.is_endless && parts.has(Part::Exhaustive) && parts.has(Part::HeadStart);

    (shared.budget, shared.judge) = (resources.baseline_budget.unwrap_or(resources.budget), judge);
    let mut samplers = sampling(&shared, &resources.others);
    let has_opening = facts.is_cluster() && (settings.max_delays.is_none() || facts.may_exceed_bound);
    let incidents = samplers.first_mut().filter(|entry| has_opening && parts.has(entry.part));
    let own_time = resources.baseline_budget.and(resources.budget.limits().time);
    let mut stop = open(&mut baseline, incidents, own_time, &mut shared).err();
    resources.take_exempt_time(&mut shared);
    if resources.baseline_budget.is_some() && stop.as_ref().is_none_or(|it| it.outcome.stop == Stop::Time) {
        (resources.baseline_budget, resources.budget, stop) = (None, resources.budget.renewed(), None);
    }
    shared.budget = resources.budget;
    let stop = stop.or_else(|| lead.run_ahead(&mut shared, if has_head_start { HEAD_START } else { 0 }).err());
    let others = systematic(&shared, &resources.others).into_iter().chain(samplers);
    let mut scheduler = Scheduler::new([lead, baseline].into_iter().chain(others), resources);
    let ended = stop.unwrap_or_else(|| match lanes::count(&mut shared) {
        None => scheduler.run(&mut shared, &mut |_| Ok(())),
        Some(lanes) => lanes::run(lanes, &mut shared, resources, &mut scheduler),
    });
    let ended = if ended.outcome.stop.is_open() { scheduler.conclude(&mut shared, &ended) } else { *ended };
    resources.take_exempt_time(&mut shared);
    resources.baseline = shared.coverage.baseline.filter(|baseline| baseline.pending == 0);
    resources.samples = shared.coverage.probed;
    resources.unconfirmed.extend(shared.unconfirmed);
    resources.splitter = shared.splitter;
    ended
}

/// Runs the baseline to its end. Incidents find most bugs of a cluster sooner, so they get most of the steps at first.
///
/// If the baseline has a budget of its own, the incidents take nothing from that, and stop after `own_time` instead.
fn open<'s, 'b>(
    baseline: &mut Entry<'s, 'b>,
    incidents: Option<&mut Entry<'s, 'b>>,
    mut own_time: Option<Duration>,
    shared: &mut Shared<'s, 'b>,
) -> Result<(), Box<Ended>> {
    if let Some(incidents) = incidents.filter(|_| !baseline.is_done) {
        shared.coverage.baseline = Some(coverage::Baseline { pending: 1, ..Default::default() });
        shared.detector.skips_body = shared.facts.body_steps == 0;
        while !baseline.is_done && !incidents.is_done && own_time != Some(Duration::ZERO) {
            let share = (OPENING_STEPS.0 + OPENING_FACTOR * baseline.early_steps).min(OPENING_STEPS.1);
            if incidents.early_steps < share {
                let began = shared.budget.elapsed();
                incidents.run_ahead(shared, OPENING_TURN)?;
                own_time = own_time.map(|left| left.saturating_sub(shared.exempt_since(began)));
            } else {
                baseline.run_ahead(shared, OPENING_TURN)?;
            }
        }
    }
    baseline.run_ahead(shared, u64::MAX)
}

impl Resources<'_> {
    fn take_exempt_time(&mut self, shared: &mut Shared<'_, '_>) {
        let time = std::mem::take(&mut shared.exempt_time);
        self.budget = self.budget.exempting(time);
        self.baseline_budget = self.baseline_budget.map(|budget| budget.exempting(time));
    }
}

impl<'s, 'b> Entry<'s, 'b> {
    fn take_turn(&mut self, shared: &mut Shared<'s, 'b>, steps: u64) -> Result<u64, Box<Ended>> {
        shared.update_progress();
        let turn = self.strategy.take_turn(shared, steps)?;
        self.is_done = turn.is_done;
        Ok(turn.steps.max(1))
    }

    /// Runs for up to so many steps, which do not count towards its share.
    fn run_ahead(&mut self, shared: &mut Shared<'s, 'b>, mut steps: u64) -> Result<(), Box<Ended>> {
        while steps > 0 && !self.is_done {
            let taken = self.take_turn(shared, steps.min(HEAD_START))?;
            (steps, self.early_steps) = (steps.saturating_sub(taken), self.early_steps + taken);
        }
        Ok(())
    }

    fn is_required(&self, shared: &Shared<'s, 'b>) -> bool {
        !self.is_done && self.strategy.is_required(shared, self.steps)
    }

    fn lacks_share(&self, shared: &Shared<'s, 'b>) -> bool {
        !self.is_done && self.strategy.has_work(shared) && self.steps + self.early_steps < SHARE_MIN * self.weight
    }

    /// Whether the strategy gets further turns. After the lead has ended, that depends on why it has.
    fn goes_on(&self, shared: &Shared<'s, 'b>) -> bool {
        let has_samplers = shared.facts.samplers != Samplers::None;
        match shared.lead.as_ref().map(|lead| &lead.outcome.stop) {
            _ if !self.strategy.has_work(shared) => false,
            None => !self.is_done,
            Some(Conclusion::Finished(Stop::Delays)) => self.is_required(shared),
            // One long execution can use up all the lead's states.
            Some(Conclusion::Finished(Stop::States)) => {
                shared.has_long_execution() && self.is_required(shared) || has_samplers && self.lacks_share(shared)
            }
            // A test that sets `max_cache` asks for a search of that size.
            Some(Conclusion::Finished(Stop::Memory)) => {
                !self.is_done && (has_samplers || shared.facts.is_cluster()) && shared.settings.limits.cache.is_none()
            }
            Some(_) => false,
        }
    }
}

/// Work that is done before each turn. An error ends the search.
pub(super) type BetweenTurns<'f, 's, 'b> = &'f mut dyn FnMut(&mut Shared<'s, 'b>) -> Result<(), Box<Ended>>;

/// The strategies of one lane.
pub(super) struct Scheduler<'s, 'b> {
    entries: Vec<Entry<'s, 'b>>,
}

impl<'s, 'b> Scheduler<'s, 'b> {
    pub(super) fn new(entries: impl IntoIterator<Item = Entry<'s, 'b>>, resources: &Resources<'_>) -> Self {
        Self { entries: entries.into_iter().filter(|entry| resources.parts.has(entry.part)).collect() }
    }

    /// Hands out turns until the search ends.
    pub(super) fn run(&mut self, shared: &mut Shared<'s, 'b>, between_turns: BetweenTurns<'_, 's, 'b>) -> Box<Ended> {
        let Err(ended) = self.take_turns(shared, between_turns);
        ended
    }

    fn take_turns(
        &mut self,
        shared: &mut Shared<'s, 'b>,
        between_turns: BetweenTurns<'_, 's, 'b>,
    ) -> Result<Infallible, Box<Ended>> {
        loop {
            between_turns(shared)?;
            let reason = self.reason_to_stop(shared);
            let waiting = self.entries.iter_mut().filter(|entry| entry.goes_on(shared));
            let (None, Some(entry)) = (&reason, waiting.min_by_key(|entry| entry.steps / entry.weight)) else {
                let stop = shared.lead.as_ref().map(|lead| lead.outcome.stop.clone()).or(reason);
                return Err(shared.end(&shared.program, stop.unwrap_or(Stop::States.into()), &shared.coverage.totals));
            };
            entry.steps += entry.take_turn(shared, (TURN_MIN * entry.weight).max(entry.steps / TURN_PARTS))?;
        }
    }

    /// Why the search stops although strategies have work left.
    fn reason_to_stop(&self, shared: &Shared<'s, 'b>) -> Option<Conclusion> {
        let ends_early = shared.facts.may_end_early
            && shared.lead.is_none()
            && !shared.is_further_lane
            && !self.entries.iter().any(|entry| entry.is_required(shared) || entry.lacks_share(shared))
            && shared.program.body.conditions().have_all_held();
        ends_early.then_some(Stop::Delays.into()).or(shared.budget.is_spent().then_some(Stop::Time.into()))
    }

    /// Puts together what all strategies have covered, unless their last steps find something.
    fn conclude(&mut self, shared: &mut Shared<'s, 'b>, last: &Ended) -> Ended {
        let has_lead_ended = shared.lead.is_some();
        if let Err(ended) = self.entries.iter_mut().try_for_each(|entry| entry.strategy.finish(shared)) {
            return *ended;
        }
        let Some(Ended { outcome: Outcome { mut coverage, stop }, options }) = shared.lead.take() else {
            let mut coverage = shared.coverage.clone();
            coverage.met_choice = true;
            return Ended { outcome: Outcome { coverage, ..last.outcome.clone() }, options: shared.program.options };
        };
        let is_lead_final = has_lead_ended && stop != Stop::States && last.outcome.stop != Stop::Interrupted;
        let stop = if is_lead_final { stop } else { last.outcome.stop.clone() };
        let others = &shared.coverage;
        if !(stop == Stop::Exhausted && coverage.truncated == 0) {
            coverage.exact_bound().into_iter().chain(others.bounds()).for_each(|bound| coverage.add_bound(bound));
            (coverage.baseline, coverage.proved) = (others.baseline.clone(), others.proved);
            coverage.totals.one_fault = others.totals.one_fault;
            coverage.met_choice |= others.met_choice;
        }
        if !is_lead_final || !stop.is_end() {
            coverage.totals.add(&others.totals);
            // The bounds were covered with all the splits that they need.
            coverage.totals.lacks = Splits::NONE;
        }
        coverage.probed = others.probed;
        Ended { outcome: Outcome { coverage, stop }, options }
    }
}

/// Whether executions on several threads could meet in statics. With watched memory those of std count, such as the lock of standard output.
pub(super) fn shares_statics(program: &Program<'_>) -> bool {
    statics::changed().is_some() || program.options.splits.watches_memory()
}
