//! How a test spends its budget: on the search, on shorter executions first if they are long, and on samples before and after.

use super::session::{Session, Work};
use delay_core::live::mechanism;
use delay_explorers::{
    any::AnyExplorer,
    search::{
        Outcome, Program,
        budget::Budget,
        concolic, deepen, horizon, portfolio,
        saved::{Keep, Saved},
        scout::{self, Probe},
        search,
    },
};
use delay_formats::{
    coverage::{Corner, Coverage},
    settings::{
        Algorithm, Cache, End, Execution, Granularity, Mode, Reduction, Settings,
        splits::{Class, Splits},
    },
    verdict::{Finding, Stop, Violation},
};
use std::collections::VecDeque;

/// After a failure with needless delays, a search for one with few visits this many states more than it took to find it.
const PLAIN_STATES: u64 = 1 << 16;

/// Percent of the time after which the search gives way to samples, and these to samples with a step for every operation.
const SEARCH_PERCENT: u32 = 80;
const LONG_STEPS_PERCENT: u32 = 95;

/// For a program that never ends, which no search exhausts: the percent after which the first samples, the search and the horizons end.
const ENDLESS_PERCENT: [u32; 3] = [60, 70, 80];

/// Steps of the samples that learn, before the search of such a program, and of one with some long executions.
const ENDLESS_STEPS: u64 = 1 << 21;
const LONG_PROGRAM_STEPS: u64 = 1 << 18;

/// Most states of a search that is made again with eager futures.
const EAGER_STATES: u64 = 1 << 14;

/// What earlier searches have shown of a program.
#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct Size {
    pub(super) has_long_executions: bool,
    /// The explorer's own execution does not end, and no `checkpoint` makes its states repeat.
    pub(super) is_endless: bool,
    pub(super) has_many_states: bool,
    /// It could not be learnt, so its steps may depend on each other in ways that the World does not see.
    pub(super) is_live: bool,
    /// The short probe has been made under the present assumptions.
    pub(super) is_probed: bool,
}

/// What follows a search, each with its time.
pub(super) type Probes<'s> = VecDeque<(After, Budget<'s>)>;

/// One such thing.
#[derive(Clone, Debug)]
pub(super) enum After {
    /// Random schedules, with these splits too.
    Samples(Probe, Box<Splits>),
    /// Searches up to ever later virtual times.
    Horizons,
    /// The search once more, with futures that take what is ready.
    Eager,
    /// A look at the thread-locals, which a claim has to speak of.
    Locals,
}

impl<'s> Session<'s, '_> {
    /// One search under the present assumptions.
    pub(super) fn search_by_size(&self, explorer: &AnyExplorer, from: Option<Saved>, size: &mut Size) -> Outcome {
        size.is_probed = false;
        if self.settings.variant == Some(Algorithm::Portfolio) {
            let settings = self.settings.with_movers(self.takes_movers());
            return portfolio::search(self.program, explorer, &self.others, &settings, self.budget);
        }
        if self.settings.variant == Some(Algorithm::Concolic) && self.settings.reduction == Reduction::None {
            return concolic::search(self.program, explorer, &self.settings, self.budget);
        }
        if !self.may_begin_anew() {
            return self.search(explorer, from);
        }
        let budget = self.budget.until(if self.also_samples() { SEARCH_PERCENT } else { 100 });
        let plain = self.settings.with_movers(false);
        let alone = Settings { jobs: 1, ..plain };
        let takes_movers = self.takes_movers();
        if !takes_movers && !self.also_samples() || budget.states_max() <= plain.plan.small_states {
            return self.deepen(explorer, &plain, &budget, size);
        }

        let mut small = None;
        if !size.has_many_states && plain.plan.small_states > 0 {
            // Each state of such a program takes a long execution, and samples get further.
            let states = plain.plan.small_states / if size.is_endless && self.also_samples() { 16 } else { 1 };
            let outcome = self.deepen(explorer, &alone, &budget.up_to(states), size);
            if outcome.stop != Stop::States {
                return outcome;
            }
            size.is_live = outcome.coverage.totals.beyond_learning != 0;

            small = Some(outcome);
        }
        let sampled = small
            .as_mut()
            .filter(|_| self.also_samples())
            .and_then(|small| self.sample_first(explorer, small, &budget, *size));
        let budget =
            if size.is_endless && self.also_samples() { self.budget.until(ENDLESS_PERCENT[1]) } else { budget };
        size.has_many_states = sampled.is_none();
        size.is_probed = small.is_some() && self.also_samples();
        let mut large = sampled
            .unwrap_or_else(|| self.deepen(explorer, &plain.with_movers(takes_movers && !size.is_live), &budget, size));
        let is_failure = |outcome: &Outcome| matches!(&outcome.stop, Stop::Found(finding) if !matches!(finding.violation, Violation::Premises(_)));
        if large.stop == Stop::Time {
            large.coverage.probed += small.as_ref().map_or(0, |small| small.coverage.probed);
        }
        let coverage = &large.coverage;
        let has_needless_delays = is_failure(&large) && (coverage.has_movers || coverage.probed > 0);
        // Where executions are long, minimising gets there sooner.
        let better = if has_needless_delays
            && !size.has_long_executions
            && plain.plan.small_states > 0
            && !matches!(self.work, Work::Find)
        {
            Some(self.deepen(explorer, &alone, &budget.up_to(coverage.states + PLAIN_STATES), size)).filter(is_failure)
        } else {
            let is_ahead = |small: &Outcome| large.stop == Stop::Time && small.coverage.states > coverage.states;
            small.filter(is_ahead).map(|small| Outcome { stop: Stop::Time, ..small })
        };
        better.unwrap_or(large)
    }

    fn deepen(&self, explorer: &AnyExplorer, settings: &Settings, budget: &Budget<'_>, size: &mut Size) -> Outcome {
        deepen::search(self.program, explorer, settings, budget, &mut size.has_long_executions)
    }

    fn sample_first(
        &self,
        explorer: &AnyExplorer,
        small: &mut Outcome,
        budget: &Budget<'_>,
        size: Size,
    ) -> Option<Outcome> {
        let mut probe = |probe, budget: &Budget<'_>| {
            scout::probe(self.program, explorer, &self.settings, budget, probe, &mut small.coverage)
        };
        // The small search may have taken any part of the time.
        let (steps, time) = if size.is_endless {
            (ENDLESS_STEPS, self.budget.until(ENDLESS_PERCENT[0]))
        } else if self.program.options.faults.is_any() {
            (ENDLESS_STEPS / 2, self.budget.part(4))
        } else {
            (LONG_PROGRAM_STEPS, self.budget.part(6))
        };
        let finding = probe(Probe::Short, budget)
            .or_else(|| size.has_long_executions.then(|| probe(Probe::Guided(steps), &time))?)?;
        small.coverage.probed += 1;
        Some(Outcome { stop: Stop::Found(finding), ..small.clone() })
    }

    /// Movers change what a delay is, rest on the state cache, and could come after the end of the body.
    fn takes_movers(&self) -> bool {
        let (settings, options) = (&self.settings, &self.program.options);
        settings.plan.movers
            && !mechanism::is_off("movers")
            && settings.max_delays.is_none()
            && (settings.cache, settings.execution) == (Cache::State, Execution::Learned)
            && options.granularity != Granularity::Op
            && options.end == End::Quiescent
            && (!self.is_hooked() || settings.plan.small_states == 0)
    }

    /// Whether this is plain SES that no file or other shard depends on.
    fn may_begin_anew(&self) -> bool {
        let settings = &self.settings;
        settings.algorithm() == Algorithm::Ses
            && settings.reduction == Reduction::None
            && settings.shard.is_whole()
            && self.checkpoint.is_none()
    }

    fn also_samples(&self) -> bool {
        let settings = &self.settings;
        settings.plan.samples
            && settings.plan.probes
            && settings.max_delays.is_none()
            && settings.execution == Execution::Learned
            && self.may_begin_anew()
            && !self.is_hooked()
    }

    /// Whether a test of the engine wants the search alone.
    #[cfg_attr(not(feature = "test-hooks"), expect(clippy::unused_self, reason = "there are no hooks"))]
    fn is_hooked(&self) -> bool {
        #[cfg(feature = "test-hooks")]
        {
            let options = &self.program.options;
            options.first_splits.is_some() || options.wire.is_some() || options.masked.is_some()
        }
        #[cfg(not(feature = "test-hooks"))]
        false
    }

    /// After a search that has found nothing: some schedules at random. `cache` is the one that the test asked for.
    pub(super) fn probes(&mut self, outcome: &Outcome, cache: Cache, size: Size) -> Probes<'s> {
        let settings = self.settings;
        // What is cut may be a dead end.
        let is_cut = outcome.stop == Stop::Exhausted
            && size.has_long_executions
            && outcome.coverage.truncated > 0
            && self.also_samples();
        let is_due = is_cut
            || match settings.mode {
                // A test that asks for each execution once, live, gets no others.
                Mode::Ses
                    if cache == Cache::Off && settings.execution == Execution::Live
                        || settings.reduction != Reduction::None =>
                {
                    false
                }
                Mode::Ses if outcome.stop == Stop::Time => settings.max_delays.is_none() && self.checkpoint.is_none(),
                Mode::Ses | Mode::SesSs => outcome.stop == Stop::Exhausted && outcome.coverage.truncated == 0,
                Mode::Random => outcome.stop == Stop::Samples,
                Mode::Ss => false,
            };

        if !is_due
            || outcome.coverage.is_cut_off()
            || !settings.plan.probes
            || !settings.shard.is_whole()
            || self.is_hooked()
        {
            return VecDeque::new();
        }
        self.program.options.premises_are_given = true;
        // Long steps first: each order of them is likelier.
        if is_cut {
            return [(After::Samples(Probe::Guided(LONG_PROGRAM_STEPS), Box::default()), self.budget.overtime())]
                .into();
        }
        let (probe, rounds) = if outcome.stop == Stop::Time && self.also_samples() {
            (
                if size.is_endless { Probe::Endless } else { Probe::Timed },
                [
                    (outcome.coverage.totals.lacks, self.budget.until(LONG_STEPS_PERCENT)),
                    (Splits::ALL, self.budget.until(100)),
                ],
            )
        } else {
            (Probe::Short, [(Splits::NONE, self.budget.overtime()), (Splits::ALL, self.budget.overtime())])
        };
        let rounds = rounds.into_iter().skip(usize::from(probe == Probe::Short && size.is_probed));
        let has_horizons = probe == Probe::Endless && self.program.options.clocks.horizon.is_none();
        let horizons = has_horizons.then(|| (After::Horizons, self.budget.until(ENDLESS_PERCENT[2])));
        let is_lazy =
            outcome.stop == Stop::Exhausted && outcome.coverage.has_met(Corner::Together) && self.may_begin_anew();
        let eager =
            (is_lazy && outcome.coverage.states <= EAGER_STATES / 16).then(|| (After::Eager, self.budget.part(4)));
        eager
            .into_iter()
            .chain((outcome.stop == Stop::Exhausted).then(|| (After::Locals, self.budget.overtime())))
            .chain(horizons)
            .chain(rounds.map(|(splits, budget)| (After::Samples(probe, Box::new(splits)), budget)))
            .collect()
    }

    /// The first finding of these. A probe that has one is not over.
    pub(super) fn probe(
        &mut self,
        explorer: &AnyExplorer,
        probes: &mut Probes<'_>,
        coverage: &mut Coverage,
    ) -> Option<Finding> {
        while let Some((after, budget)) = probes.front() {
            let found = match after {
                After::Samples(probe, splits) => {
                    if !splits.is_empty() {
                        self.split(explorer, splits);
                    }
                    scout::probe(self.program, explorer, &self.settings, budget, *probe, coverage)
                }
                After::Eager => self.search_eagerly(explorer, budget, coverage),
                After::Locals => {
                    let changes = scout::changes_locals(self.program, explorer, &self.settings, budget);
                    coverage.totals.corners |= if changes { Corner::Locals.bit() } else { 0 };
                    None
                }
                After::Horizons => self.raise_horizon(explorer, budget, coverage),
            };
            if found.is_some() {
                return found;
            }
            probes.pop_front();
        }
        None
    }

    /// Searches again until no split is lacking. One that breaks the premises of the main search proves nothing.
    fn with_splits(&mut self, explorer: &AnyExplorer, search: impl Fn(Program<'_>) -> Outcome) -> Outcome {
        loop {
            let mut program = self.program;
            (program.options.patience, program.options.premises_are_given) = (u64::MAX, false);
            let outcome = search(program);
            if matches!(outcome.stop, Stop::Found(Finding { violation: Violation::Premises(_), .. })) {
                return Outcome { stop: Stop::States, ..outcome };
            }
            if outcome.stop != Stop::Exhausted || outcome.coverage.totals.lacks.is_empty() {
                return outcome;
            }
            self.split(explorer, &outcome.coverage.totals.lacks);
            if self.program.options.splits == program.options.splits {
                return Outcome { stop: Stop::States, ..outcome };
            }
        }
    }

    /// Closes what lazy futures have left open, if the program is small enough.
    fn search_eagerly(
        &mut self,
        explorer: &AnyExplorer,
        budget: &Budget<'_>,
        coverage: &mut Coverage,
    ) -> Option<Finding> {
        let (settings, budget) = (Settings { jobs: 1, ..self.settings.with_movers(false) }, budget.up_to(EAGER_STATES));
        self.split(
            explorer,
            &Splits::NONE.everywhere(Class::Poll).everywhere(Class::Attempt).everywhere(Class::Select),
        );
        let eager =
            self.with_splits(explorer, |program| search(program, explorer, &settings, &budget, &Keep::nowhere()));
        let is_whole = eager.coverage.is_complete(&eager.stop) && !eager.coverage.totals.merged_ops;
        match eager.stop {
            Stop::Found(finding) => return Some(finding),
            _ if is_whole => {
                coverage.totals.corners =
                    (coverage.totals.corners | eager.coverage.totals.corners) & !Corner::Together.bit();
            }
            _ => {}
        }
        None
    }

    /// Visits all states up to one virtual time after another, and notes the last in the coverage.
    fn raise_horizon(
        &mut self,
        explorer: &AnyExplorer,
        budget: &Budget<'_>,
        coverage: &mut Coverage,
    ) -> Option<Finding> {
        let settings = self.settings.with_movers(self.takes_movers());
        for time in horizon::times(self.program, explorer) {
            let Outcome { coverage: covered, stop } =
                self.with_splits(explorer, |program| horizon::search(program, time, explorer, &settings, budget));
            let totals = &covered.totals;
            coverage.totals.corners |= totals.corners;
            match stop {
                Stop::Found(finding) => return Some(finding),
                Stop::Exhausted if !totals.merged_ops && covered.has_no_gaps() => {
                    coverage.proved = Some((time, covered.states));
                }
                _ => break,
            }
        }
        None
    }
}
