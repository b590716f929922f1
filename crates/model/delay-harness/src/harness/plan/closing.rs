//! The closing checks, which follow a search that has finished without a finding. They look at what its claim takes for granted.
//!
//! The last checks are two rounds of random executions. They are needed because memory that only assertions read
//! changes no learned reaction. The second round can switch tasks at every op and in the plain code between two ops,
//! which finds races on memory that the engine does not see. Shards, `ss` and `"dpor"` omit these rounds.

use super::{Run, refine::Change};
use delay_core::world::assume::Refuted;
use delay_explorers::search::{self, Outcome, saved::Keep, strategies::Part, surveys::scout};
use delay_formats::{
    coverage::Corner,
    settings::{
        Family, Reduction, Settings,
        splits::{Class, Splits},
    },
    verdict::{Conclusion, Stop},
};

/// The maximum number of states of a search that is repeated with eager futures, and of that second search.
const LAZY_STATES: u64 = 1 << 10;
const EAGER_STATES: u64 = 1 << 14;

/// The steps of random executions for each transition of the search, and their most.
const PROBE_STEPS: (u64, u64) = (128, 1 << 14);

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Check {
    /// The search once more, with futures that take what is ready when they are polled.
    Eager,
    /// Whether tasks change thread-locals, which the claim then has to mention.
    Locals,
    /// Random executions. They find races on memory that the search cannot see.
    Probes,
    /// The same with a step for every op.
    FineProbes,
}

const CHECKS: [Check; 4] = [Check::Eager, Check::Locals, Check::Probes, Check::FineProbes];

impl Check {
    fn part(self) -> Part {
        match self {
            Self::Eager => Part::Eager,
            Self::Locals => Part::Locals,
            Self::Probes => Part::Probes,
            Self::FineProbes => Part::FineProbes,
        }
    }
}

impl Run<'_, '_, '_> {
    /// Runs the checks that are left. Returns their failure, or the search's outcome.
    pub(super) fn close(&mut self) -> Result<Outcome, Refuted> {
        loop {
            let Some(searched) = self.searched.clone() else { crate::bug!("closing checks without a search") };
            self.session.program.options = self.base;
            let Some(check) = CHECKS.get(self.checks_done).filter(|_| self.is_checked(&searched)) else {
                return Ok(searched);
            };
            if self.resources.parts.has(check.part())
                && let Some(stop) = self.check(*check, &searched)?
            {
                let mut coverage = searched.coverage;
                coverage.probed += 1;
                return self.judge(Outcome { coverage, stop });
            }
            self.checks_done += 1;
        }
    }

    fn is_checked(&self, searched: &Outcome) -> bool {
        let settings = &self.session.settings;
        let has_finished = match settings.mode.family() {
            Family::Exhaustive | Family::Hybrid => is_exhausted(searched) && settings.reduction == Reduction::None,
            Family::Random => searched.stop == Stop::Samples,
            Family::Stratified => false,
        };
        has_finished
            && self.session.has_probes(self.cache)
            && settings.shard.is_whole()
            && !self.session.budget.room().stays_full()
    }

    /// Returns what a check has found.
    fn check(&mut self, check: Check, searched: &Outcome) -> Result<Option<Conclusion>, Refuted> {
        let (coverage, budget) = (&searched.coverage, self.session.budget.overtime());
        match check {
            Check::Eager => {
                let is_lazy = coverage.has_met(Corner::Together) && coverage.states <= LAZY_STATES;
                return if is_lazy && self.takes_turns() { self.search_eagerly() } else { Ok(None) };
            }
            Check::Locals => {
                if is_exhausted(searched) && scout::changes_locals(&self.session.context(self.explorer, &budget)) {
                    self.change_corners(|corners| corners | Corner::Locals.bit());
                }
                return Ok(None);
            }
            Check::Probes => {}
            Check::FineProbes => self.assume(&Change::Split(Splits::ALL)),
        }
        let steps = (coverage.transitions + 4).saturating_mul(PROBE_STEPS.0).min(PROBE_STEPS.1);
        Ok(scout::probe(&self.session.context(self.explorer, &budget), steps).map(Conclusion::from))
    }

    /// Closes what lazy futures have left open.
    fn search_eagerly(&mut self) -> Result<Option<Conclusion>, Refuted> {
        self.assume(&Change::Split(
            Splits::NONE.everywhere(Class::Poll).everywhere(Class::Attempt).everywhere(Class::Select),
        ));
        let (mut program, budget) = (self.session.program, self.session.budget.extended().up_to(EAGER_STATES));
        // The eager search proves nothing if it breaks the premises.
        (program.options.patience, program.options.premises_are_given) = (u64::MAX, false);
        let settings = Settings { jobs: 1, ..self.session.settings.with_movers(false) };
        let eager = search::search(program, self.explorer, &settings, &budget, &Keep::nowhere());
        if matches!(eager.stop, Conclusion::Finished(Stop::Found(_) | Stop::Unsupported(_))) {
            return Ok(Some(eager.stop));
        }
        if let Some(splits) = eager.missing_splits(&program, &budget).filter(|_| eager.stop == Stop::Exhausted) {
            return Err(self.begin_anew(&Change::Split(splits)));
        }
        let totals = &eager.coverage.totals;
        if is_exhausted(&eager) && eager.coverage.has_no_gaps() && !totals.merged_ops && totals.lacks.is_empty() {
            self.change_corners(|corners| (corners | totals.corners) & !Corner::Together.bit());
        }
        Ok(None)
    }

    fn change_corners(&mut self, change: impl FnOnce(u32) -> u32) {
        if let Some(Outcome { coverage, .. }) = &mut self.searched {
            coverage.totals.corners = change(coverage.totals.corners);
        }
    }
}

/// Whether a search has visited everything, and cut nothing.
fn is_exhausted(Outcome { coverage, stop }: &Outcome) -> bool {
    *stop == Stop::Exhausted && coverage.truncated == 0
}
