//! How a test spends its budget: on the search, on shorter executions first if they are long, and on samples before and after.

use super::session::{Session, Work};
use delay_core::live::mechanism;
use delay_explorers::{
    any::AnyExplorer,
    search::{
        Outcome,
        budget::Budget,
        concolic, deepen, portfolio,
        saved::Saved,
        scout::{self, Probe},
    },
};
use delay_formats::{
    coverage::{Corner, Coverage},
    settings::{Algorithm, Cache, End, Execution, Granularity, Mode, Reduction, Settings, splits::Splits},
    verdict::{Finding, Stop, Violation},
};
use std::collections::VecDeque;

/// After a failure with needless delays, a search for one with few visits this many states more than it took to find it.
const PLAIN_STATES: u64 = 1 << 16;

/// Percent of the time after which the search gives way to samples, and these to samples with a step for every operation.
const SEARCH_PERCENT: u32 = 80;
const LONG_STEPS_PERCENT: u32 = 95;

/// What earlier searches have shown of a program.
#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct Size {
    pub(super) has_long_executions: bool,
    pub(super) has_many_states: bool,
    /// It could not be learnt, so its steps may depend on each other in ways that the World does not see.
    pub(super) is_live: bool,
    /// The short probe has been made under the present assumptions.
    pub(super) is_probed: bool,
}

/// Random schedules, each kind with the splits that it adds and its time.
pub(super) type Probes<'s> = VecDeque<(Probe, Splits, Budget<'s>)>;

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
            let outcome = self.deepen(explorer, &alone, &budget.up_to(plain.plan.small_states), size);
            if outcome.stop != Stop::States {
                return outcome;
            }
            size.is_live = outcome.coverage.totals.beyond_learning != 0;
            small = Some(outcome);
        }
        let sampled =
            small.clone().filter(|_| self.also_samples()).and_then(|small| self.sample_first(explorer, small, &budget));
        size.has_many_states = sampled.is_none();
        size.is_probed = small.is_some() && self.also_samples();
        let large = sampled
            .unwrap_or_else(|| self.deepen(explorer, &plain.with_movers(takes_movers && !size.is_live), &budget, size));
        let is_failure = |outcome: &Outcome| matches!(&outcome.stop, Stop::Found(finding) if !matches!(finding.violation, Violation::Premises(_)));
        let coverage = &large.coverage;
        let has_needless_delays = is_failure(&large) && (coverage.has_movers || coverage.probed > 0);
        let better = if has_needless_delays && plain.plan.small_states > 0 && !matches!(self.work, Work::Find) {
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

    fn sample_first(&self, explorer: &AnyExplorer, mut small: Outcome, budget: &Budget<'_>) -> Option<Outcome> {
        let finding = scout::probe(self.program, explorer, &self.settings, budget, Probe::Short, &mut small.coverage)?;
        small.coverage.probed += 1;
        Some(Outcome { stop: Stop::Found(finding), ..small })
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
        let is_due = match settings.mode {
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
            || outcome.coverage.has_met(Corner::Stuck)
            || !settings.plan.probes
            || !settings.shard.is_whole()
            || self.is_hooked()
        {
            return VecDeque::new();
        }
        self.program.options.premises_are_given = true;
        // Long steps first: each order of them is likelier.
        let (probe, rounds) = if outcome.stop == Stop::Time && self.also_samples() {
            (
                Probe::Timed,
                [
                    (outcome.coverage.totals.lacks, self.budget.until(LONG_STEPS_PERCENT)),
                    (Splits::ALL, self.budget.until(100)),
                ],
            )
        } else {
            (Probe::Short, [(Splits::NONE, self.budget.overtime()), (Splits::ALL, self.budget.overtime())])
        };
        let rounds = rounds.into_iter().skip(usize::from(probe == Probe::Short && size.is_probed));
        rounds.map(|(splits, budget)| (probe, splits, budget)).collect()
    }

    /// The first finding of these. A probe that has one is not over.
    pub(super) fn probe(
        &mut self,
        explorer: &AnyExplorer,
        probes: &mut Probes<'_>,
        coverage: &mut Coverage,
    ) -> Option<Finding> {
        while let Some((probe, splits, budget)) = probes.front() {
            if !splits.is_empty() {
                self.split(explorer, splits);
            }
            if let Some(finding) = scout::probe(self.program, explorer, &self.settings, budget, *probe, coverage) {
                return Some(finding);
            }
            probes.pop_front();
        }
        None
    }
}
