//! How a test spends its budget: on the search, on shorter executions first if they are long, and on samples before and after.

use super::{Failure, session::Session};
use crate::{
    explorer::Explorer,
    limits,
    search::{
        Cache, Execution, Mode, Outcome, Reduction, Stop,
        budget::{Budget, Limits},
        deepen,
        saved::Saved,
        scout::{self, Probe},
    },
    world::split::Splits,
};

/// A search with more states than this lets a short probe go first.
const SMALL_STATES_MAX: u64 = 1 << 14;

/// Percent of the time after which the search gives way to samples, and these to samples with a step for every operation.
const SEARCH_PERCENT: u32 = 80;
const LONG_STEPS_PERCENT: u32 = 95;

/// What earlier searches have shown of a program.
#[derive(Clone, Copy, Debug)]
pub(super) struct Size {
    pub(super) has_long_executions: bool,
    pub(super) has_many_states: bool,
}

impl<'s> Session<'s, '_> {
    /// One search under the present assumptions.
    pub(super) fn search_by_size<E: Explorer>(&self, explorer: &E, from: Option<Saved>, size: &mut Size) -> Outcome {
        if !self.may_begin_anew() {
            return self.search(explorer, from, self.budget);
        }
        let deepens = self.program.options.max_steps > limits::LONG_STEPS && self.settings.max_delays != Some(0);
        let mut search = |budget: &Budget<'_>| {
            if deepens {
                deepen::search(self.program, explorer, &self.settings, budget, &mut size.has_long_executions)
            } else {
                self.search(explorer, None, budget)
            }
        };
        if !self.also_samples() {
            return search(self.budget);
        }
        let budget = self.until(SEARCH_PERCENT);
        if size.has_many_states || budget.states_max() <= SMALL_STATES_MAX {
            return search(&budget);
        }
        let mut small = search(&budget.with_limits(Limits { states: Some(SMALL_STATES_MAX), ..budget.limits() }));
        if small.stop != Stop::States {
            return small;
        }
        size.has_many_states = true;
        let found = scout::probe(self.program, explorer, &self.settings, &budget, (Probe::Short, &mut small.coverage));
        if let Some(finding) = found {
            small.coverage.probed += 1;
            return Outcome { stop: Stop::Found(finding), ..small };
        }
        let large = search(&budget);
        let is_behind = large.stop == Stop::Time && large.coverage.states < small.coverage.states;
        if is_behind { Outcome { stop: Stop::Time, ..small } } else { large }
    }

    /// Whether this is plain SES that no file or other shard depends on.
    fn may_begin_anew(&self) -> bool {
        let settings = &self.settings;
        settings.mode == Mode::Ses
            && settings.reduction == Reduction::None
            && settings.shard.is_whole()
            && self.checkpoint.is_none()
    }

    fn also_samples(&self) -> bool {
        let settings = &self.settings;
        settings.also_samples
            && settings.max_delays.is_none()
            && settings.execution == Execution::Learned
            && self.may_begin_anew()
            && !self.is_hooked()
    }

    /// Whether a test of the engine wants the search alone.
    fn is_hooked(&self) -> bool {
        #[cfg(feature = "test-hooks")]
        if self.program.options.first_splits.is_some() || self.program.options.wire.is_some() {
            return true;
        }
        !self.program.live().is_unmasked()
    }

    fn until(&self, percent: u32) -> Budget<'s> {
        let limits = self.budget.limits();
        self.budget.with_limits(Limits { time: limits.time.map(|time| time / 100 * percent), ..limits })
    }

    /// After a search that has found nothing: some schedules at random. `cache` is the one that the test asked for.
    pub(super) fn probe<E: Explorer>(&mut self, explorer: &E, outcome: &mut Outcome, cache: Cache) -> Option<Failure> {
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

        if !is_due || !settings.shard.is_whole() || self.is_hooked() {
            return None;
        }
        self.program.options.premises_are_given = true;
        // Long steps first: each order of them is likelier.
        let (probe, rounds) = if outcome.stop == Stop::Time && self.also_samples() {
            (
                Probe::Timed,
                [(outcome.coverage.totals.lacks, self.until(LONG_STEPS_PERCENT)), (Splits::ALL, self.until(100))],
            )
        } else {
            (Probe::Short, [(Splits::NONE, self.overtime()), (Splits::ALL, self.overtime())])
        };
        rounds.into_iter().find_map(|(splits, budget)| {
            if !splits.is_empty() {
                self.split(explorer, &splits);
            }
            let mut finding = scout::probe(self.program, explorer, &settings, &budget, (probe, &mut outcome.coverage))?;
            let confirmed = self.confirm(explorer, &mut finding);
            let failure = confirmed.map_err(|divergence| outcome.stop = Stop::Nondeterministic(divergence)).ok()??;
            outcome.coverage.probed += 1;
            outcome.stop = Stop::Found(finding);
            Some(failure)
        })
    }
}
