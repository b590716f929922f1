//! What the strategies of one search have in common.

use super::{
    Ended, Facts, Parts,
    risk::{Judge, Judgement, end_search},
};
use crate::{
    any::AnyExplorer,
    search::{
        budget::{Budget, Progress},
        context::{Context, Outcome, Program},
        execution::driven::{Driven, Position},
        liveness::detector::Detector,
        sampling::guided::KEPT_STEPS_MAX,
        surveys::scout::Splitter,
    },
};
use delay_core::live::{Live, take_paths_to_conditions};
use delay_formats::{
    coverage::{Baseline, Corner, Coverage, Totals},
    hash::Fingerprint,
    limits::LONG_STEPS,
    settings::{Premises, Settings, splits::Splits},
    verdict::{Conclusion, Finding},
};
use std::time::Duration;

/// What outlasts a search that starts again under other assumptions.
#[derive(Clone, Debug)]
pub struct Resources<'s> {
    /// The test's budget.
    pub budget: Budget<'s>,
    /// The budget of the baseline, if it has its own and has not run yet. The test's begins after it.
    pub baseline_budget: Option<Budget<'s>>,
    /// The baseline, once all of it has run.
    pub baseline: Option<Baseline>,
    /// The samples of the earlier searches. They count in the result, since they have found no failure either.
    pub samples: u64,
    /// How many searches have come before. Each search draws other random numbers.
    pub restarts: u64,
    /// The titles of the failures that a further lane has found, and that did not happen again in the first lane.
    pub unconfirmed: Vec<String>,
    /// Adds splits to the program.
    pub splitter: Splitter,
    /// The other explorers of the portfolio.
    pub others: Vec<AnyExplorer>,
    /// The strategies and stages that run.
    pub parts: Parts,
}

/// See the module.
pub(super) struct Shared<'s, 'b> {
    /// The program with as few splits as all strategies need. Bugs are usually found soonest in this program.
    pub(super) program: Program<'b>,
    pub(super) explorer: AnyExplorer,
    pub(super) settings: Settings,
    pub(super) facts: Facts,
    pub(super) budget: Budget<'s>,
    pub(super) splitter: Splitter,
    /// The splits that some strategy has lacked.
    pub(super) lacked: Splits,
    /// A further lane never ends early, and keeps the `lacked` splits with which it started.
    pub(super) is_further_lane: bool,
    pub(super) detector: Detector,
    pub(super) judge: Judge<'s>,
    /// See [`Resources::restarts`].
    restarts: u64,
    /// See [`Resources::unconfirmed`].
    pub(super) unconfirmed: Vec<String>,
    /// How long the judge has taken so far.
    judging_time: Duration,
    /// The time that `budget` leaves out, and the budgets of [`Resources`] do not yet.
    pub(super) exempt_time: Duration,
    /// The positions at which a `sometimes!` has first held for some strategy, each with the splits and premises of its steps.
    /// Guided samples take them from here.
    pub(super) tips: Vec<((Splits, Premises), Position)>,
    /// There has been such a position.
    pub(super) has_met_condition: bool,
    /// What the strategies other than the lead have covered.
    pub(super) coverage: Coverage,
    /// What the exhaustive search with the test's explorer, the *lead*, has covered so far.
    pub(super) lead_so_far: Coverage,
    /// How the lead has ended.
    pub(super) lead: Option<Ended>,
}

/// Which splits a sample is taken with.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Grain {
    /// Those that all strategies have.
    Coarse,
    /// Also those that some strategy has lacked.
    Racing,
    /// A step for every op, which can show races on memory that the World does not see.
    Fine,
}

impl Grain {
    pub(super) const ALL: [Self; 3] = [Self::Coarse, Self::Racing, Self::Fine];
}

impl<'s, 'b> Shared<'s, 'b> {
    pub(super) fn new(
        program: Program<'b>,
        explorer: &AnyExplorer,
        settings: &Settings,
        facts: Facts,
        resources: &Resources<'s>,
    ) -> Self {
        let mut coverage = Coverage::new(settings);
        (coverage.baseline, coverage.probed) = (resources.baseline.clone(), resources.samples);
        Self {
            program,
            explorer: explorer.clone(),
            settings: *settings,
            facts,
            budget: resources.budget,
            splitter: resources.splitter.clone(),
            lacked: Splits::NONE,
            is_further_lane: false,
            detector: Detector::new(facts.body_steps),
            judge: &end_search,
            restarts: resources.restarts,
            unconfirmed: Vec::new(),
            judging_time: Duration::ZERO,
            exempt_time: Duration::ZERO,
            tips: Vec::new(),
            has_met_condition: false,
            coverage,
            lead_so_far: Coverage::new(settings),
            lead: None,
        }
    }

    /// The seed of the strategy with this name. A strategy derives its random numbers from this and its own counts alone.
    pub(super) fn seed_of(&self, name: &str) -> u64 {
        // The first shard draws the numbers of an undivided search.
        let shard = Some(self.facts.shard.number().into()).filter(|number| *number > 1);
        name.bytes()
            .map(u64::from)
            .chain(shard)
            .chain((self.restarts > 0).then_some(!self.restarts))
            .fold(Fingerprint::default().with(self.settings.seed), Fingerprint::with)
            .short()
    }

    /// Makes the next turn report the counts that the result would have now, whichever strategy takes it.
    pub(super) fn update_progress(&mut self) {
        let (lead, others) = (&self.lead_so_far, &self.coverage.totals);
        self.budget = self.budget.reporting(Progress {
            executions: lead.totals.executions + others.executions,
            steps: lead.totals.steps + others.steps,
            states: lead.states,
            frontier: lead.frontier,
            delays: lead.bound,
        });
    }

    /// Whether the default schedule is long, or an execution of the lead.
    pub(super) fn has_long_execution(&self) -> bool {
        self.lead_so_far.longest.max(self.facts.default_steps.into()) >= LONG_STEPS.into()
    }

    /// A program with these splits too.
    pub(super) fn split(&mut self, program: Program<'b>, more: &Splits) -> Program<'b> {
        let context = Context { program, explorer: &self.explorer, settings: &self.settings, budget: self.budget };
        self.splitter.split(&context, more)
    }

    /// The program with the splits of a grain. It does not ask for further ones by itself.
    pub(super) fn program_of(&mut self, grain: Grain) -> Program<'b> {
        let (mut program, mut more) = (self.program, self.lacked);
        if grain == Grain::Fine {
            more.extend(&Splits::ALL);
            program.options.premises_are_given = true;
        }
        if grain != Grain::Coarse && !more.is_empty() {
            program = self.split(program, &more);
        }
        program.options.patience = u64::MAX;
        program
    }

    /// Takes note of what the executions of a strategy have shown of the program.
    ///
    /// # Errors
    /// Memory cannot be watched in this build, so the search has to start again without.
    pub(super) fn learn(&mut self, program: &Program<'b>, totals: &Totals) -> Result<(), Box<Ended>> {
        if !self.is_further_lane {
            self.lacked.extend(&totals.lacks);
        }
        let known = &mut self.coverage.totals;
        known.add(&Totals { executions: 0, steps: 0, unheard: 0, unseen: 0, foreign_wakes: 0, ..totals.clone() });
        known.foreign_wakes = known.foreign_wakes.max(totals.foreign_wakes);
        if program.options.splits.watches_memory() && totals.corners & Corner::Unfamiliar.bit() != 0 {
            return Err(self.end(program, Conclusion::Refuted(program.options.premises), totals));
        }
        Ok(())
    }

    /// Ends the turn of a strategy that runs whole executions. Returns the steps of the turn; `counted` has those of earlier ones.
    ///
    /// # Errors
    /// As [`Shared::learn`].
    pub(super) fn end_turn(
        &mut self,
        program: &Program<'b>,
        live: &mut Live<'_>,
        counted: &mut Totals,
    ) -> Result<u64, Box<Ended>> {
        self.collect_tips(live);
        let steps = self.count_turn(live, counted);
        let mut totals = counted.clone();
        if program.options.premises_are_given && !self.program.options.premises_are_given {
            // What only steps of single ops run into limits no claim.
            let Totals { links, releases, possible_faults, .. } = totals;
            totals = Totals { links, releases, possible_faults, ..Totals::default() };
        }
        self.learn(program, &totals)?;
        Ok(steps)
    }

    /// The same without taking note of what the executions have shown.
    pub(super) fn count_turn(&mut self, live: &mut Live<'_>, counted: &mut Totals) -> u64 {
        let before = std::mem::replace(counted, live.totals());
        live.tear_down();
        let (executions, steps) = (counted.executions - before.executions, counted.steps - before.steps);
        self.coverage.totals.executions += executions;
        self.coverage.totals.steps += steps;
        executions + steps
    }

    /// Asks the judge about a sample beyond the bound. The budget's clock stops meanwhile, until judging has taken a whole budget.
    pub(super) fn judge(&mut self, ended: Ended) -> Judgement {
        let began = self.budget.elapsed();
        let judgement = (self.judge)(ended);
        if self.budget.limits().time.is_none_or(|time| self.judging_time < time) {
            let time = self.exempt_since(began);
            self.judging_time += time;
        }
        judgement
    }

    /// Sets the budget's clock back to an earlier reading. Returns the time that no longer counts.
    pub(super) fn exempt_since(&mut self, began: Duration) -> Duration {
        let time = self.budget.elapsed().saturating_sub(began);
        (self.budget, self.exempt_time) = (self.budget.exempting(time), self.exempt_time + time);
        time
    }

    /// Runs the paths to new conditions again, to turn them into positions that the executions of another strategy can follow.
    fn collect_tips(&mut self, live: &mut Live<'_>) {
        for path in take_paths_to_conditions(live).into_iter().filter(|path| path.len() < KEPT_STEPS_MAX as usize) {
            let mut driven = Driven::begin(live, &self.explorer);
            if path.into_iter().all(|choice| driven.step(choice).is_some()) {
                self.tips.push((assumptions(driven.live), driven.at));
                self.has_met_condition = true;
            }
        }
    }

    /// The oldest tip that the executions of `live` can follow.
    pub(super) fn take_tip(&mut self, live: &Live<'_>) -> Option<Position> {
        let index = self.tips.iter().position(|(assumed, _)| *assumed == assumptions(live))?;
        Some(self.tips.remove(index).1)
    }

    /// The end of the search for a reason that a strategy other than the lead has met.
    pub(super) fn end(&self, program: &Program<'b>, mut stop: Conclusion, totals: &Totals) -> Box<Ended> {
        let mut options = program.options;
        // A strategy that has added the time of day for itself does not pass that premise on to the next search.
        if let Conclusion::Refuted(premises) = &mut stop
            && options.premises.reads_clock
            && !self.program.options.premises.reads_clock
        {
            (premises.reads_clock, options.premises.reads_clock) = (false, false);
        }
        let mut coverage = self.lead_so_far.clone();
        (coverage.totals, coverage.probed) = (totals.clone(), self.coverage.probed);
        Box::new(Ended { outcome: Outcome { coverage, stop }, options })
    }

    /// The same for a failure in a sample.
    pub(super) fn found(&self, program: &Program<'b>, finding: Finding, live: &mut Live<'_>) -> Box<Ended> {
        let is_first_schedule = finding.deviations.is_empty() && self.lead_so_far.states == 0;
        let mut ended = self.end(program, finding.into(), &live.totals());
        ended.outcome.coverage.probed = if is_first_schedule { 0 } else { self.coverage.probed + 1 };
        ended
    }
}

fn assumptions(live: &Live<'_>) -> (Splits, Premises) {
    (live.options().splits, live.options().premises)
}

/// The work that a live execution has done. An execution without steps counts as one.
pub(super) fn steps_of(live: &mut Live<'_>) -> u64 {
    let totals = live.totals();
    totals.steps + totals.executions
}
