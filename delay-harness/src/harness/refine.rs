//! Assume, notice, begin anew: searches with the cheapest assumptions first, until one search has broken none of its own.
//!
//! Invariant: each round gives up an assumption for good, and a program has finitely many.

use super::{
    Checkpoint, Expect, Failure,
    plan::Size,
    session::{Recorded, Session},
};
use delay_explorers::{
    any::AnyExplorer,
    search::{Outcome, scout},
};
use delay_formats::{
    coverage::LiveOnlyReason,
    limits,
    settings::{
        Cache, Mode, Reduction,
        splits::{Class, Splits},
    },
    verdict::{Divergence, Finding, Stop, Violation},
};

impl Session<'_, '_> {
    /// The last search, and what it has found, recorded.
    pub(super) fn refine(&mut self, explorer: &AnyExplorer, mut size: Size) -> (Outcome, Option<Failure>) {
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
        let mut from = self.checkpoint.and_then(Checkpoint::take).map(|(assumed, saved)| {
            (self.program.options.premises, self.program.options.splits) = (assumed.premises, assumed.splits);
            saved
        });
        loop {
            let premises = self.program.options.premises;
            let mut outcome = self.search_by_size(explorer, from.take(), &mut size);
            let lacks = outcome.coverage.totals.lacks;
            // If there is another round, the other shards have divided another search.
            self.settings.divides &= outcome.coverage.shared.is_none();
            if let Stop::Found(finding) = &mut outcome.stop {
                let confirmed = if let Violation::Premises(premises) = finding.violation {
                    self.program.options.premises = premises;
                    Ok(None)
                } else {
                    self.confirm(explorer, finding)
                };
                match confirmed {
                    Ok(Some(failure)) => return (outcome, Some(failure)),
                    // A search that ended for its premises has not had its time without splits.
                    Ok(None) => {
                        if self.program.options.premises == premises {
                            self.split(explorer, &lacks);
                        }
                        continue;
                    }
                    Err(divergence) => outcome.stop = Stop::Nondeterministic(divergence),
                }
            }
            if self.gives_up_assumption(explorer, &outcome, &lacks) {
                continue;
            }
            let totals = &mut outcome.coverage.totals;
            totals.merged_ops |= !lacks.is_empty();
            if self.settings.cache != cache {
                totals.beyond_learning |= LiveOnlyReason::Differences.bit();
            }
            let failure = self.probe(explorer, &mut outcome, cache, size);
            return (outcome, failure);
        }
    }

    /// Makes sure that tokio can show a finding, or one like it. None if that takes another search, with the splits that were added.
    pub(super) fn confirm(
        &mut self,
        explorer: &AnyExplorer,
        finding: &mut Finding,
    ) -> Result<Option<Failure>, Divergence> {
        loop {
            let Recorded { failure, path, doubts } = self.record(explorer, finding)?;
            let before = self.program.options.splits;
            if !doubts.is_empty() {
                self.split(explorer, &doubts);
            } else if !failure.trace.splits.is_empty() {
                self.split(explorer, &scout::survey_near(self.program, explorer, &path, &self.budget.overtime()));
            }
            if self.program.options.splits == before {
                return Ok(Some(failure));
            }
            let Some(near) = scout::retrace(self.program, explorer, &path, &finding.violation, &self.budget.part(16))
            else {
                return Ok(None);
            };
            *finding = near;
        }
    }

    pub(super) fn split(&mut self, explorer: &AnyExplorer, more: &Splits) {
        if self.program.options.splits.is_empty() {
            self.survey(explorer);
            self.program.options.patience /= 8;
        }
        self.program.options.splits.extend(more);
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
            Stop::Nondeterministic(_) if splits.has_class(Class::Poll) && !lacks.is_empty() => {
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
