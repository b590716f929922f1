//! SES with the test's own settings: the only strategy that can visit every state, and that finds fair loops.
//!
//! The strategy starts with the cheapest assumptions. It restarts with the splits that it found missing, and with movers
//! (`delay-core/src/world/state/reduction.rs`) once the program turns out to be large.

use super::{Ended, Facts, Resources, Strategy, Turn, scheduler::shares_statics, shared::Shared};
use crate::{
    any::AnyExplorer,
    search::{
        budget::Budget,
        context::{Outcome, Program},
        execution::run::{adopt, run},
        exhaustive::turns::{self, Resumable},
    },
};
use delay_formats::{
    coverage::Coverage,
    settings::Settings,
    verdict::{Conclusion, Finding, Stop},
};

/// A search with more states than this is large. A small one makes no movers, so its counts are exact and its failures have the fewest delays.
const SMALL_STATES: u64 = 1 << 12;

/// The other explorers of the portfolio each get one part in so many of the cache.
const CACHE_PARTS: u64 = 8;

/// The maximum number of steps of the search for a failure with fewer delays.
const FEW_DELAYS_STEPS: u64 = 1 << 17;

/// See the module.
pub(super) struct Exhaustive<'s, 'b> {
    program: Program<'b>,
    /// The explorer, unless it is the test's own.
    other: Option<AnyExplorer>,
    /// The search has yet to outgrow [`SMALL_STATES`].
    is_small: bool,
    has_movers: bool,
    search: Option<Box<dyn Resumable<'s> + 's>>,
    /// What the largest search that was given up had covered.
    earlier: Option<Coverage>,
}

/// Looks briefly for a failure without movers and with as few splits as possible. It has fewer delays than what samples find.
pub fn find_with_few_delays(
    program: Program<'_>,
    explorer: &AnyExplorer,
    settings: &Settings,
    facts: Facts,
    resources: &Resources<'_>,
) -> Option<Ended> {
    let settings = Settings { jobs: 1, ..settings.with_movers(false) };
    let mut shared = Shared::new(program, explorer, &settings, facts, resources);
    shared.budget = resources.budget.extended();
    let (mut search, mut left) = (Exhaustive::lead(&shared), FEW_DELAYS_STEPS);
    while left > 0 {
        match search.take_turn(&mut shared, left) {
            Ok(turn) if !turn.is_done => left = left.saturating_sub(turn.steps.max(1)),
            Ok(_) => break,
            Err(ended) => return Some(*ended).filter(|ended| ended.outcome.stop.finding().is_some()),
        }
    }
    None
}

impl<'s, 'b: 's> Exhaustive<'s, 'b> {
    pub(super) fn lead(shared: &Shared<'s, 'b>) -> Self {
        let plan = shared.settings.plan;
        let may_have_movers = plan.movers && !shared.facts.is_endless;
        let is_small = may_have_movers && !plan.is_large && shared.budget.states_max() > SMALL_STATES;
        let has_movers = may_have_movers && plan.is_large;
        Self { program: shared.program, other: None, is_small, has_movers, search: None, earlier: None }
    }

    /// A search that only looks for failures.
    pub(super) fn with_explorer(shared: &Shared<'s, 'b>, explorer: &AnyExplorer) -> Self {
        Self { other: Some(explorer.clone()), ..Self::lead(shared) }
    }

    fn budget(&self, shared: &Shared<'s, 'b>) -> Budget<'s> {
        let budget = if self.other.is_some() { shared.budget.sharing_cache(CACHE_PARTS) } else { shared.budget };
        if self.is_small { budget.up_to(SMALL_STATES) } else { budget }
    }

    fn start(&self, shared: &Shared<'s, 'b>) -> Box<dyn Resumable<'s> + 's> {
        // Several workers stop near a limit on states and not at it, so a small search has one worker.
        let is_small = self.budget(shared).states_max() <= SMALL_STATES;
        let is_alone = is_small || self.other.is_some() || shared.facts.is_endless || shares_statics(&self.program);
        let jobs = if is_alone { 1 } else { shared.settings.jobs };
        let settings = Settings { jobs, ..shared.settings.with_movers(self.has_movers) };
        turns::start(self.program, self.other.as_ref().unwrap_or(&shared.explorer), &settings, None)
    }

    /// Whether a search that has ended starts again.
    fn starts_again(&mut self, shared: &mut Shared<'s, 'b>, outcome: &Outcome) -> bool {
        if self.is_small && outcome.stop == Stop::States {
            // Steps that cannot be learnt may depend on each other in ways that the World does not see.
            (self.is_small, self.has_movers) = (false, outcome.coverage.totals.beyond_learning == 0);
        } else if let Some(splits) = outcome.missing_splits(&self.program, &shared.budget) {
            self.program = shared.split(self.program, &splits);
        } else {
            return false;
        }
        self.earlier.take_if(|earlier| earlier.states < outcome.coverage.states);
        self.earlier.get_or_insert_with(|| outcome.coverage.clone());
        true
    }

    /// Passes on how the last search has ended.
    fn conclude(&mut self, shared: &mut Shared<'s, 'b>, mut outcome: Outcome) -> Result<(), Box<Ended>> {
        let is_cut_short = outcome.stop == Stop::Time || outcome.stop == Stop::Interrupted;
        if let Some(earlier) = self.earlier.take().filter(|it| is_cut_short && it.states > outcome.coverage.states) {
            outcome.coverage = earlier;
        }
        if let (Some(other), Some(finding)) = (&self.other, outcome.stop.finding()) {
            outcome.stop = self.adopt(other, finding.clone(), shared);
        }
        let ended = Ended { outcome, options: self.program.options };
        if self.other.is_none() && ended.outcome.stop.is_open() {
            shared.lead = Some(ended.clone());
        }
        if is_cut_short || !ended.outcome.stop.is_open() { Err(Box::new(ended)) } else { Ok(()) }
    }

    /// Rewrites another explorer's finding as deviations from the test's own.
    fn adopt(&self, finder: &AnyExplorer, finding: Finding, shared: &Shared<'s, 'b>) -> Conclusion {
        let mut live = self.program.live();
        live.watch(finding.violation.forever());
        run(&mut live, finder, &finding.deviations, None, &mut shared.budget.unlimited().meter());
        let adopted = adopt(&mut live, &shared.explorer);
        adopted.map_or_else(Stop::Nondeterministic, |deviations| Stop::Found(Finding { deviations, ..finding })).into()
    }
}

impl<'s, 'b: 's> Strategy<'s, 'b> for Exhaustive<'s, 'b> {
    fn take_turn(&mut self, shared: &mut Shared<'s, 'b>, steps: u64) -> Result<Turn, Box<Ended>> {
        let mut search = self.search.take().unwrap_or_else(|| self.start(shared));
        let before = search.steps();
        let outcome = search.run(&self.budget(shared), steps);
        let steps = search.steps() - before;
        let coverage = outcome.as_ref().map_or_else(|| search.coverage(), |outcome| outcome.coverage.clone());
        self.search = outcome.is_none().then_some(search);
        shared.learn(&self.program, &coverage.totals)?;
        if self.other.is_none() {
            shared.lead_so_far = coverage;
        }
        match outcome.filter(|outcome| !self.starts_again(shared, outcome)) {
            Some(outcome) => self.conclude(shared, outcome).map(|()| Turn { steps, is_done: true }),
            None => Ok(Turn { steps, is_done: false }),
        }
    }

    /// A search that is stopped counts its frontier, and looks for fair loops once more.
    fn finish(&mut self, shared: &mut Shared<'s, 'b>) -> Result<(), Box<Ended>> {
        if self.other.is_some() || shared.lead.is_some() {
            return Ok(());
        }
        let stopped = self.budget(shared).until(0);
        let outcome = self.search.take().and_then(|mut search| search.run(&stopped, u64::MAX));
        let outcome = outcome.filter(|outcome| !matches!(outcome.stop, Conclusion::Refuted(_)));
        let stop = outcome.as_ref().and_then(|it| it.stop.finding().cloned()).map_or(Stop::Time, Stop::Found).into();
        let coverage = outcome.map_or_else(|| shared.lead_so_far.clone(), |outcome| outcome.coverage);
        self.conclude(shared, Outcome { coverage, stop })
            .or_else(|it| if it.outcome.stop.is_open() { Ok(()) } else { Err(it) })
    }
}
