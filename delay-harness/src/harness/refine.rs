//! Assume, notice, begin anew: searches with the cheapest assumptions first, until one search has broken none of its own.
//!
//! Invariant: each attempt gives up an assumption for good, and a program has finitely many.

use super::{
    Checkpoint, Expect, Failure,
    plan::{Probes, Size},
    quiet,
    session::{Recorded, Session},
};
use delay_core::world::assume::{Refuted, refine};
use delay_explorers::{
    any::AnyExplorer,
    search::{Outcome, Program, retrace::Lead, saved::Saved, scout},
};
use delay_formats::{
    coverage::{Corner, LiveOnlyReason},
    limits,
    settings::{
        Cache, Mode, Reduction,
        splits::{Class, Splits},
    },
    verdict::{Finding, Stop, Violation},
};
use std::mem;

/// What one attempt leaves to the next.
struct Run<'s> {
    from: Option<Saved>,
    size: Size,
    /// The cache that the test asked for.
    cache: Cache,
    /// The last search, while a finding of it or of a probe is in doubt; and that finding.
    searched: Option<Outcome>,
    doubted: Option<Lead>,
    /// Those that are left, once a search has broken no assumption.
    probes: Option<Probes<'s>>,
}

/// The search ends without a failure, and says why.
fn cut_off(outcome: &mut Outcome, corner: Corner, what: String) -> Option<Failure> {
    outcome.coverage.totals.corners |= corner.bit();
    (outcome.stop, outcome.coverage.totals.still_running) = (Stop::Time, Some(what));
    None
}

impl<'s> Session<'s, '_> {
    /// The last search, and what it has found, recorded.
    pub(super) fn refine(&mut self, explorer: &AnyExplorer, size: Size) -> (Outcome, Option<Failure>) {
        let cache = self.settings.cache;
        // What is lacking is neither saved nor told to other shards.
        let is_patient = self.checkpoint.is_none() && self.settings.shard.is_whole();
        self.program.options.patience = match self.settings.mode {
            _ if !is_patient => 0,
            // Samples are as good with splits, unless a seed was chosen that finds a known bug.
            Mode::Ss | Mode::Random if self.expect == Expect::Pass => 0,
            // It executes every class, so a search without splits would cost as much again.
            Mode::Ses if self.settings.reduction != Reduction::None && self.expect == Expect::Pass => 0,
            // Without a bound on delays no bug gets out of reach.
            Mode::Ses if self.settings.max_delays.is_none() => limits::UNSPLIT_STEPS / 16,
            _ => limits::UNSPLIT_STEPS,
        };
        #[cfg(feature = "test-hooks")]
        if let Some(splits) = self.program.options.first_splits {
            self.program.options.splits.extend(splits);
        }
        if !self.program.options.splits.is_empty() {
            self.survey(explorer);
        }
        let from = self.checkpoint.and_then(Checkpoint::take).map(|(assumed, saved)| {
            (self.program.options.premises, self.program.options.splits) = (assumed.premises, assumed.splits);
            saved
        });
        let mut run = Run { from, size, cache, searched: None, probes: None, doubted: None };
        refine(|| self.attempt(explorer, &mut run))
    }

    /// Searches, or goes on with the probes after the last search.
    fn attempt(&mut self, explorer: &AnyExplorer, run: &mut Run<'s>) -> Result<(Outcome, Option<Failure>), Refuted> {
        // Watched memory includes the statics of std, such as the lock of standard output.
        if delay_core::live::shares_statics() || self.program.options.splits.watches_memory() {
            self.settings.jobs = 1;
        }
        let mut near = run.doubted.take().and_then(|lead| self.retrace(explorer, &lead));
        let mut outcome = match run.searched.take() {
            Some(outcome) if run.probes.is_some() || near.is_some() => outcome,
            doubted => {
                if let Some(outcome) = doubted {
                    self.split(explorer, &outcome.coverage.totals.lacks);
                }
                let outcome = self.search_by_size(explorer, run.from.take(), &mut run.size);
                // If there is another attempt, the other shards have divided another search.
                self.settings.divides &= outcome.coverage.shared.is_none();
                outcome
            }
        };
        if run.probes.is_none() {
            outcome.stop = near.take().map_or(outcome.stop, Stop::Found);
            if let Some(failure) = self.judge(explorer, &mut outcome, run)? {
                return Ok((outcome, Some(failure)));
            }
            run.probes = Some(self.probes(&outcome, run.cache, run.size));
        }
        let Some(finding) = near.or_else(|| self.probe(explorer, run.probes.as_mut()?, &mut outcome.coverage)) else {
            return Ok((outcome, None));
        };
        let failure = self.confirm(explorer, finding, &mut outcome, run)?;
        outcome.coverage.probed += u64::from(failure.is_some());
        Ok((outcome, failure))
    }

    /// A finding that was in doubt, again. A search from the start might take long to come there.
    fn retrace(&mut self, explorer: &AnyExplorer, lead: &Lead) -> Option<Finding> {
        let follow = |program: Program<'_>| quiet::muted(|| lead.follow(program, explorer, &self.budget.extended()));
        // An eager future takes what is ready at once. Only a step before its poll keeps the order that lazy ones had.
        let (splits, mut stepwise) = (self.program.options.splits, self.program);
        stepwise.options.splits = splits.everywhere(Class::Attempt);
        let is_other = splits.has_class(Class::Poll) && stepwise.options.splits != splits;
        follow(self.program)
            .or_else(|| {
                let found = is_other.then(|| follow(stepwise))??;
                self.program = stepwise;
                Some(found)
            })
            .or_else(|| scout::look_near(self.program, explorer, &lead.path, &lead.violation, &self.budget.part(16)))
    }

    /// What a search has found, unless it has broken an assumption.
    fn judge(
        &mut self,
        explorer: &AnyExplorer,
        outcome: &mut Outcome,
        run: &mut Run<'_>,
    ) -> Result<Option<Failure>, Refuted> {
        let lacks = outcome.coverage.totals.lacks;
        if let Stop::Found(finding) = &outcome.stop {
            if let Violation::Premises(premises) = finding.violation {
                // A search that ended for its premises has not had its time without splits.
                if mem::replace(&mut self.program.options.premises, premises) == premises {
                    self.split(explorer, &lacks);
                }
                return Err(Refuted);
            }
            if let Some(failure) = self.confirm(explorer, finding.clone(), outcome, run)? {
                return Ok(Some(failure));
            }
        }
        if self.gives_up_assumption(explorer, outcome, &lacks) {
            return Err(Refuted);
        }
        let totals = &mut outcome.coverage.totals;
        totals.merged_ops |= !lacks.is_empty();
        if self.settings.cache != run.cache {
            totals.beyond_learning |= LiveOnlyReason::Differences.bit();
        }
        Ok(None)
    }

    /// Makes sure that tokio can show a finding, which then ends the outcome. If it may not, the splits that tell are added. None if the
    /// program does not repeat it.
    fn confirm(
        &mut self,
        explorer: &AnyExplorer,
        finding: Finding,
        outcome: &mut Outcome,
        run: &mut Run<'_>,
    ) -> Result<Option<Failure>, Refuted> {
        // It would only be stuck again, and the task that it waits for may not be to blame.
        match finding.violation {
            Violation::Stuck { process } => return Ok(cut_off(outcome, Corner::Stuck, process)),
            Violation::Unmodelled { what } => return Ok(cut_off(outcome, Corner::Unmodelled, what)),
            _ => {}
        }
        let Recorded { failure, path, doubts, relies_on_waker } = match self.record(explorer, &finding) {
            Ok(recorded) => recorded,
            Err(divergence) => {
                outcome.stop = Stop::Nondeterministic(divergence);
                return Ok(None);
            }
        };
        if let Some(task) = relies_on_waker {
            let what = format!(
                "{task} relies on a waker that tokio keeps after a future is dropped or reset; poll a kept future last"
            );
            return Ok(cut_off(outcome, Corner::Unmodelled, what));
        }
        let before = self.program;
        if !doubts.is_empty() {
            self.split(explorer, &doubts);
        } else if !failure.trace.splits.is_empty() {
            self.split(explorer, &scout::survey_near(self.program, explorer, &path, &self.budget.overtime()));
        }
        if self.program.options.splits != before.options.splits {
            (run.searched, run.doubted) =
                (Some(outcome.clone()), quiet::muted(|| Lead::of(before, explorer, &finding)));
            return Err(Refuted);
        }
        outcome.stop = Stop::Found(finding);
        Ok(Some(failure))
    }

    pub(super) fn split(&mut self, explorer: &AnyExplorer, more: &Splits) {
        if self.program.options.splits.is_empty() {
            self.survey(explorer);
            self.program.options.patience /= 8;
        }
        self.program.options.splits.extend(more);
        // The reduction knows neither gates, nor a clock that moves by itself, nor a poll that races with the drop of a sender.
        if more.watches_memory()
            || more.has_class(Class::Poll)
            || more.has_class(Class::Deadline)
            || more.has_class(Class::Stamp)
        {
            self.settings.reduction = Reduction::None;
        }
    }

    /// Changes what the next search assumes, if there is to be one.
    fn gives_up_assumption(&mut self, explorer: &AnyExplorer, outcome: &Outcome, lacks: &Splits) -> bool {
        let splits = self.program.options.splits;
        let may_unmerge = self.merges() && self.checkpoint.is_none() && !outcome.coverage.totals.has_checkpoints;
        let lazy = splits.everywhere(Class::Shuffled);
        match outcome.stop {
            Stop::Exhausted | Stop::Delays | Stop::Samples | Stop::States | Stop::Memory if !lacks.is_empty() => {
                self.split(explorer, lacks);
            }
            // While a task has both lazy and eager futures, its history may not tell which of its ops came first.
            Stop::Nondeterministic(_)
                if splits.has_class(Class::Poll) && !lacks.is_empty() || lacks.watches_memory() =>
            {
                self.split(explorer, lacks);
            }
            // Equal states had different futures. With checkpoints it is likelier that one of them leaves something out.
            Stop::Nondeterministic(_)
                if may_unmerge && scout::repeats(self.program, explorer, &self.settings, &self.budget.overtime()) =>
            {
                self.settings.cache = Cache::Off;
            }
            // A `select!` of another crate that the survey did not reach.
            Stop::Nondeterministic(_) if splits.has_class(Class::Poll) && lazy != splits => {
                self.program.options.splits = lazy;
            }
            // A library goes by addresses, the clock, or what earlier executions have left.
            Stop::Nondeterministic(_) if splits.watches_memory() => {
                (self.program.options.splits, self.program.options.watches) = (splits.unwatched(), false);
            }
            // The bound was chosen for longer steps.
            Stop::Delays if self.expect == Expect::Fail && !splits.is_empty() && self.settings.max_delays.is_some() => {
                self.settings.max_delays = None;
            }
            _ => return false,
        }
        true
    }

    fn merges(&self) -> bool {
        let settings = &self.settings;
        matches!(settings.mode, Mode::Ses | Mode::SesSs)
            && settings.cache != Cache::Off
            && settings.reduction == Reduction::None
    }

    fn survey(&mut self, explorer: &AnyExplorer) {
        let found = scout::survey(self.program, explorer, &self.settings, &self.budget.overtime());
        self.program.options.splits.extend(&found);
    }
}
