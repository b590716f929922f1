//! The one loop that runs the phases of a test.
//!
//! Reading order: `table.rs` (the phases), `facts.rs` (what decides between them), this loop, `work.rs` (what each does), `refine.rs`
//! (what follows when one refutes an assumption).

mod facts;
mod refine;
pub(super) mod table;
#[cfg(test)]
mod tests;
mod work;

use super::{Failure, Report, session::Session};
use delay_core::{
    live::has_ever_returned,
    world::assume::{Refuted, refine},
};
use delay_explorers::{
    any::AnyExplorer,
    search::{Outcome, budget::Budget, saved::Saved},
};
use delay_formats::{
    coverage::{Bounded, Corner, Coverage, LiveOnlyReason},
    settings::{
        Cache, Premises,
        splits::{Class, Splits},
    },
    verdict::{Conclusion, Stop, Unsupported},
};
use facts::{Fact, Facts, WarmUp};
use refine::{Change, Doubted};
use table::{More, Phase, Share, Stage};
use work::Came;

/// A test on its way through the table.
struct Run<'r, 's, 'b> {
    session: &'r mut Session<'s, 'b>,
    explorer: &'r AnyExplorer,
    first: WarmUp,
    facts: Facts,
    /// The present row, and its time once it has begun. That is not renewed when it begins anew.
    row: usize,
    time: Option<Budget<'s>>,
    /// The saved search to go on from.
    from: Option<Saved>,
    /// The cache that the test asked for.
    cache: Cache,
    /// The cores that it was given.
    jobs: u32,
    /// What gives back the splits of the phases aside.
    give_back: Option<Change>,
    /// What the survey has found, under these premises and with memory watched or not.
    surveyed: Option<((Premises, bool), Splits)>,
    doubted: Option<Doubted>,
    /// The search that the test would report now, and its failure.
    outcome: Outcome,
    failure: Option<Failure>,
    /// The highest bound that any phase has covered, and what those phases could not look into.
    bounded: Option<Bounded>,
    corners: u32,
    merged_ops: bool,
}

/// Runs the phases. A failure is recorded, and not yet minimised.
pub(super) fn run(session: &mut Session<'_, '_>, explorer: &AnyExplorer) -> Report {
    let outcome = Outcome { coverage: Coverage::new(&session.settings), stop: Stop::Memory.into() };
    let mut run = Run {
        first: WarmUp::default(),
        cache: session.settings.cache,
        jobs: session.settings.jobs,
        session,
        explorer,
        facts: Facts::default(),
        row: 0,
        time: None,
        from: None,
        give_back: None,
        surveyed: None,
        doubted: None,
        outcome,
        failure: None,
        bounded: None,
        corners: 0,
        merged_ops: false,
    };
    if !run.session.budget.room().stays_full() {
        run.first = refine(|| run.warm_up());
    }
    run.session.settings.plan.cuts_samples = run.session.cuts_samples(run.first);
    run.facts.set(Fact::Long, run.first.is_long);
    run.assume(&Change::Begin);
    refine(|| run.go_on());
    run.report()
}

impl<'s> Run<'_, 's, '_> {
    /// Runs phases until one ends the test, or none is left.
    fn go_on(&mut self) -> Result<(), Refuted> {
        if let Some(outcome) = self.retrace() {
            self.outcome = self.judge(outcome)?;
            return Ok(());
        }
        while let Some(phase) = self.next_phase() {
            let budget = self.enter(phase);
            let (outcome, is_main) = match self.perform(phase.work, &budget) {
                Came::Nothing => (None, false),
                Came::Main(outcome) => (Some(outcome), true),
                Came::Other(outcome) => (Some(outcome), false),
            };
            if let Some(outcome) = outcome {
                let outcome = self.judge(outcome)?;
                if is_main || phase.stage != Stage::Early {
                    self.check_splits(&outcome, is_main)?;
                }
                if !outcome.stop.is_open() || outcome.stop == Stop::Interrupted {
                    self.outcome = outcome;
                    break;
                }
                if is_main {
                    self.adopt(outcome);
                }
            }
            (self.row, self.time) = (self.row + 1, None);
        }
        Ok(())
    }

    fn next_phase(&mut self) -> Option<&'static Phase> {
        if self.session.budget.room().stays_full() {
            if !self.outcome.stop.is_end() {
                self.outcome.stop = Stop::Memory.into();
            }
            return None;
        }
        if !self.facts.has(Fact::Searched) {
            self.session.note_settings(self.first, self.cache, &mut self.facts);
        }
        let skipped = self.session.phases[self.row..].iter().position(|phase| phase.applies(self.facts))?;
        self.row += skipped;
        self.time.take_if(|_| skipped > 0);
        Some(&self.session.phases[self.row])
    }

    /// Gives a phase its splits and its time.
    fn enter(&mut self, phase: &Phase) -> Budget<'s> {
        let options = &self.session.program.options;
        if phase.stage == Stage::Aside {
            self.give_back.get_or_insert(Change::GiveBack(options.splits, options.patience));
        } else if let Some(change) = self.give_back.take() {
            self.assume(&change);
        }
        let budget = self.time.unwrap_or_else(|| self.budget(phase.share));
        self.time = Some(budget);
        if let Stage::Late(more) = phase.stage {
            self.assume(&Change::Claim);
            let splits = match more {
                More::None => Splits::NONE,
                More::Lacking => self.outcome.coverage.totals.lacks,
                More::Eager => {
                    Splits::NONE.everywhere(Class::Poll).everywhere(Class::Attempt).everywhere(Class::Select)
                }
                More::All => Splits::ALL,
            };
            if !splits.is_empty() {
                self.assume(&Change::Split(splits));
            }
        }
        budget
    }

    fn budget(&self, share: Share) -> Budget<'s> {
        let whole = self.session.budget;
        match share {
            Share::Until(percent) if self.facts.has(Fact::Default) => whole.until(percent),
            Share::Until(_) => *whole,
            Share::Part(parts) => whole.part(parts),
            Share::PartUntil(parts, percent) => {
                std::cmp::min_by_key(whole.part(parts), whole.until(percent), |it| it.limits().time)
            }
            Share::Most => whole.until(table::MOST_PERCENT),
            Share::Overtime => whole.overtime(),
            Share::Extended => whole.extended(),
        }
    }

    /// This is the search that the test reports.
    fn adopt(&mut self, mut outcome: Outcome) {
        let coverage = &mut outcome.coverage;
        let bounds = coverage.bounded.into_iter().chain(coverage.exact_bound());
        coverage.bounded = bounds.max_by_key(|bound| bound.delays).filter(|_| self.facts.has(Fact::Default));
        self.note_bound(coverage);
        // The phase that has covered a bound had the splits for it.
        let is_covered = self.facts.has(Fact::Passed) && !outcome.stop.is_end();
        coverage.totals.merged_ops |= !coverage.totals.lacks.is_empty() && !is_covered;
        if self.session.settings.cache != self.cache {
            coverage.totals.beyond_learning |= LiveOnlyReason::Differences.bit();
        }
        self.session.note_search(&outcome, &mut self.facts);
        self.outcome = outcome;
    }

    fn note_bound(&mut self, coverage: &Coverage) {
        // Who names a mode and no bound asks for all states.
        let counts = self.facts.has(Fact::Default) || self.session.settings.max_delays.is_some();
        if let Some(bounded) = coverage
            .bounded
            .filter(|new| counts && self.bounded.is_none_or(|old| (new.delays, new.idle) > (old.delays, old.idle)))
        {
            (self.bounded, self.corners, self.merged_ops) =
                (Some(bounded), coverage.totals.corners, coverage.totals.merged_ops);
            self.facts.set(Fact::Passed, bounded.delays >= self.session.passing_delays(self.first));
        }
    }

    fn report(self) -> Report {
        let Outcome { mut coverage, stop } = self.outcome;
        let stop = match stop {
            Conclusion::Finished(stop) => stop,
            Conclusion::Unsupported(why) => {
                let (corner, what) = match why {
                    Unsupported::Stuck(task) => (Corner::Stuck, task),
                    Unsupported::Unmodelled(what) => (Corner::Unmodelled, what),
                };
                (coverage.totals.corners, coverage.totals.still_running) =
                    (coverage.totals.corners | corner.bit(), Some(what));
                Stop::Time
            }
            Conclusion::Refuted(_) => crate::bug!("a refuted search is reported"),
        };
        let is_open = stop.is_open() && !self.facts.has(Fact::Exhausted);
        coverage.bounded = self.bounded.filter(|_| is_open);
        let has_aim = self.facts.has(Fact::Default) || self.bounded.is_some();
        coverage.passing_delays = (is_open && has_aim).then(|| self.session.passing_delays(self.first));
        coverage.totals.merged_ops |= is_open && self.merged_ops;
        coverage.totals.corners |= if is_open { self.corners } else { 0 };
        if self.facts.has(Fact::Unreturned) && stop.is_open() && !self.facts.has(Fact::Exhausted) {
            coverage.totals.corners |= Corner::LongBody.bit();
        }
        if self.facts.has(Fact::Unreturned) && coverage.executions == 0 && !has_ever_returned() {
            coverage.totals.corners |= Corner::NoReturn.bit();
        }
        Report { coverage, stop, failure: self.failure }
    }
}
