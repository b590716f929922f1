//! Restarts a search when the program breaks one of its assumptions. A search begins with the cheapest assumptions, which
//! `delay-core/src/world/assume/mod.rs` lists, and ends only once it has broken none of those that remain.
//!
//! An exhaustive search continues without the splits (`delay-core/src/world/assume/splits.rs`) that it lacks for two million
//! steps, or for a sixteenth of that without `max_delays`. A bug usually needs no splits, and its schedule then stays short.
//! Shards and saved searches split at once, and so do sampling and `"dpor"` if the test expects a pass.
//!
//! Before the first split, and for a failing path, a survey of 32 random executions finds the places that must not be
//! split (`delay-core/src/live/task/survey.rs`). In a program that never ends, the first survey waits until a search needs it.
//! If merged states turn out to differ, the next search merges none.
//!
//! Invariants: only [`Run::assume`] changes an assumption; a search that begins anew has given one up, and a program has finitely many.

use super::{Run, doubted::Doubted, warm_up::WarmUp};
use crate::harness::{checkpoint::Checkpoint, config::Expect, session::Recorded};
use delay_core::{
    live::{Options, statics},
    world::assume::Refuted,
};
use delay_explorers::search::{Outcome, surveys::scout};
use delay_formats::{
    coverage::{Corner, Coverage},
    limits,
    settings::{
        Cache, Family, Premises, Reduction,
        splits::{Class, Splits},
    },
    verdict::{Conclusion, Finding, Stop, Unsupported},
};

/// A change of what searches assume.
#[derive(Clone, Copy, Debug)]
pub(super) enum Change {
    /// The first assumptions, or those of the saved search.
    Begin,
    Premises(Premises),
    Split(Splits),
    /// The same for a finding that is in doubt. It was made without watching memory, and needs none.
    Doubt(Splits),
    /// Splits without the full survey: starts and ready ops need none, and a finding in a cluster has its path surveyed.
    Unsurveyed(Splits),
    /// States are no longer merged.
    NoCache,
    /// Memory is no longer watched.
    Unwatched,
    /// `max_delays` no longer holds.
    Unbounded,
}

impl Run<'_, '_, '_> {
    /// Changes the present options and those of the next attempt alike.
    pub(super) fn assume(&mut self, change: &Change) {
        let saved =
            matches!(change, Change::Begin).then(|| self.session.checkpoint.and_then(Checkpoint::take)).flatten();
        (self.session.program.options, self.base) =
            (self.changed(self.session.program.options, change), self.changed(self.base, change));
        if let Some((assumed, saved)) = saved {
            (self.base.premises, self.base.splits, self.from) = (assumed.premises, assumed.splits, Some(saved));
        }
        let settings = &mut self.session.settings;
        match change {
            // The reduction knows neither gates, nor a clock that moves by itself, nor a poll that races with the drop of a sender.
            Change::Split(more) | Change::Doubt(more)
                if more.watches_memory()
                    || [Class::Poll, Class::Deadline, Class::Stamp].into_iter().any(|class| more.has_class(class)) =>
            {
                settings.reduction = Reduction::None;
            }
            Change::NoCache => settings.cache = Cache::Off,
            Change::Unbounded => (settings.max_delays, self.resources.baseline) = (None, None),
            _ => {}
        }
        // Watched memory includes the statics of std, such as the lock of standard output.
        if statics::changed().is_some() || self.base.splits.watches_memory() {
            settings.jobs = 1;
        }
    }

    /// The `options` after a change.
    pub(super) fn changed(&mut self, mut options: Options, change: &Change) -> Options {
        let mut context = self.session.context(self.explorer, &self.session.budget);
        context.program.options = options;
        let splitter = &mut self.resources.splitter;
        match *change {
            Change::Begin => {
                #[cfg(feature = "test-hooks")]
                options.splits.extend(options.first_splits.unwrap_or(&Splits::NONE));
                if scout::needs_survey(&options.splits) {
                    options.splits.extend(&splitter.survey(&context));
                }
                options.patience = self.patience();
            }
            Change::Premises(premises) => options.premises = premises,
            Change::Split(more) | Change::Doubt(more) => {
                context.program.options.watches &= matches!(change, Change::Split(_)) || more.watches_memory();
                options = Options { watches: options.watches, ..splitter.split(&context, &more).options };
            }
            Change::Unsurveyed(more) => options.splits.extend(&more),
            Change::Unwatched => (options.splits, options.watches) = (options.splits.unwatched(), false),
            Change::NoCache | Change::Unbounded => {}
        }
        options
    }

    pub(super) fn warm_up(&mut self) -> Result<WarmUp, Refuted> {
        let budget = self.resources.baseline_budget.unwrap_or(self.session.budget);
        self.session.warm_up(self.explorer, &budget).map_err(|splits| self.begin_anew(&Change::Unsurveyed(*splits)))
    }

    /// For how many steps a search goes on although it lacks splits.
    fn patience(&self) -> u64 {
        let (settings, passes) = (&self.session.settings, self.session.expect == Expect::Pass);
        match settings.mode.family() {
            // What is lacking is neither saved nor told to other shards.
            _ if self.session.checkpoint.is_some() || !settings.shard.is_whole() && !self.takes_turns() => 0,
            // Samples are as good with splits, unless a seed was chosen that finds a known bug.
            Family::Stratified | Family::Random if passes => 0,
            // A reduced search executes every class, so a search without splits would cost as much again.
            Family::Exhaustive if settings.reduction != Reduction::None && passes => 0,
            // Without a bound on delays no bug gets out of reach.
            Family::Exhaustive if settings.max_delays.is_none() => limits::UNSPLIT_STEPS / 16,
            _ => limits::UNSPLIT_STEPS,
        }
    }

    pub(super) fn begin_anew(&mut self, change: &Change) -> Refuted {
        self.assume(change);
        Refuted
    }

    /// The outcome of a search, unless it has broken an assumption. A finding that stands is recorded.
    pub(super) fn judge(&mut self, mut outcome: Outcome) -> Result<Outcome, Refuted> {
        // If there is another attempt, the other shards have divided another search.
        self.session.settings.divides &= outcome.coverage.shared.is_none();
        if self.session.program.options.splits.watches_memory() && outcome.coverage.has_met(Corner::Unfamiliar) {
            return Err(self.begin_anew(&Change::Unwatched));
        }
        if let Conclusion::Finished(Stop::Found(finding)) = outcome.stop {
            outcome.stop = self.confirm(finding, &outcome.coverage)?;
        }
        let change = match outcome.stop {
            // A search that ended for its premises has not had its time without splits.
            Conclusion::Refuted(premises) if premises != self.session.program.options.premises => {
                Some(Change::Premises(premises))
            }
            Conclusion::Refuted(_) => Some(Change::Split(outcome.coverage.totals.lacks)),
            Conclusion::Finished(Stop::Nondeterministic(_)) if self.is_survey_due => {
                self.catch_up_on_survey();
                return Err(Refuted);
            }
            Conclusion::Finished(Stop::Nondeterministic(_)) if self.searched.is_none() => {
                self.explain_difference(&outcome.coverage)
            }
            Conclusion::Finished(_) => None,
        };
        change.map_or(Ok(outcome), |change| Err(self.begin_anew(&change)))
    }

    /// Has a search that found nothing begin anew, if it has lacked splits or was too short for those that it had.
    pub(super) fn check_splits(&mut self, outcome: &Outcome) -> Result<(), Refuted> {
        let splits = self.session.program.options.splits;
        if let Some(lacks) = outcome.missing_splits(&self.session.program, &self.session.budget) {
            return Err(self.begin_anew(&Change::Split(lacks)));
        }
        // The bound was chosen for longer steps.
        let is_missed = outcome.stop == Stop::Delays && self.session.expect == Expect::Fail;
        if is_missed && !splits.is_empty() && self.session.settings.max_delays.is_some() {
            return Err(self.begin_anew(&Change::Unbounded));
        }
        Ok(())
    }

    /// The assumption that may have made two executions of one schedule differ.
    fn explain_difference(&self, Coverage { totals, .. }: &Coverage) -> Option<Change> {
        let (session, lacks) = (&*self.session, totals.lacks);
        let (settings, splits) = (&session.settings, session.program.options.splits);
        if statics::are_counters() && !splits.has_class(Class::Fresh) {
            return Some(Change::Split(Splits::NONE.everywhere(Class::Fresh)));
        }
        // While a task has both lazy and eager futures, its history may not tell which of its ops came first.
        if splits.has_class(Class::Poll) && !lacks.is_empty() || lacks.watches_memory() {
            return Some(Change::Split(lacks));
        }
        // Equal states had different futures. With checkpoints it is likelier that one of them leaves something out.
        let merges = matches!(settings.mode.family(), Family::Exhaustive | Family::Hybrid)
            && settings.cache != Cache::Off
            && settings.reduction == Reduction::None;
        let may_unmerge = merges && session.checkpoint.is_none() && !totals.has_checkpoints;
        if may_unmerge && scout::repeats(&session.context(self.explorer, &session.budget.overtime())) {
            return Some(Change::NoCache);
        }
        // A `select!` of another crate that the survey did not reach.
        if splits.has_class(Class::Poll) && splits.everywhere(Class::Shuffled) != splits {
            return Some(Change::Split(Splits::NONE.everywhere(Class::Shuffled)));
        }
        // A library goes by addresses, the clock, or what earlier executions have left.
        splits.watches_memory().then_some(Change::Unwatched)
    }

    /// Makes sure that tokio can show a finding. If it may not, the splits that tell are added.
    fn confirm(&mut self, finding: Finding, coverage: &Coverage) -> Result<Conclusion, Refuted> {
        if let Some(mistake) = finding.violation.own_mistake() {
            return Ok(Stop::Impossible(mistake).into());
        }
        let (before, explorer) = (self.session.program, self.explorer);
        let Recorded { failure, path, doubts, relies_on_waker } = match self.session.record(explorer, &finding) {
            Ok(recorded) => recorded,
            Err(divergence) => return Ok(Stop::Nondeterministic(divergence).into()),
        };
        if let Some(task) = relies_on_waker {
            let what = format!(
                "{task} relies on a waker that tokio keeps after a future is dropped or reset; poll a kept future last"
            );
            return Ok(Stop::Unsupported(Unsupported::Unmodelled(what)).into());
        }
        let budget = self.session.budget.overtime();
        let survey_near = || scout::survey_near(before, explorer, &path, &budget);
        if doubts.is_empty() {
            let has_splits = !failure.trace.splits.is_empty() && scout::needs_survey(&before.options.splits);
            if has_splits && !self.is_survey_due {
                self.assume(&Change::Split(survey_near()));
            }
        } else if self.first.is_endless && self.takes_turns() && !doubts.watches_memory() {
            if !std::mem::replace(&mut self.is_survey_due, true) {
                self.assume(&Change::Unsurveyed(survey_near()));
            }
            self.assume(&Change::Unsurveyed(doubts));
        } else {
            self.assume(&Change::Doubt(doubts));
        }
        if self.session.program.options.splits != before.options.splits {
            self.doubted = Some(Doubted { finding, options: before.options, coverage: coverage.clone() });
            return Err(Refuted);
        }
        self.failure = Some(failure);
        Ok(finding.into())
    }

    /// Runs the full survey, if a doubted finding has put it off.
    pub(super) fn catch_up_on_survey(&mut self) {
        if std::mem::take(&mut self.is_survey_due) {
            let found = self.resources.splitter.survey(&self.session.context(self.explorer, &self.session.budget));
            self.assume(&Change::Split(found));
        }
    }
}
