//! Removes the interventions (see `interventions/mod.rs`) that a failure does not need. A sampled failure can have hundreds
//! around the one lost message that matters.

use super::interventions::{self, Effect, Intervention, Matching};
use delay_core::live::Live;
use delay_explorers::{
    any::AnyExplorer,
    search::{
        budget::Budget,
        execution::driven::{Driven, Position},
        liveness::dead_end::Walks,
    },
};
use delay_formats::verdict::{Deviation, Finding, Goal, Violation};

/// The maximum number of steps of all candidates together. A count gives the same result on every machine that has the time.
const STEPS_MAX: u64 = 1 << 20;
/// A candidate gets twice the steps of the finding and so many more, since the tasks that paused have their turns again.
const EXTRA_STEPS: u32 = 256;
/// About the steps of the walks that check one candidate for a dead end, not counting those that lead there.
const WALKED_STEPS: u64 = 1 << 11;

/// The same failure with fewer interventions, if one is found.
pub(super) fn simplify(
    live: &mut Live<'_>,
    explorer: &AnyExplorer,
    finding: &Finding,
    budget: &Budget<'_>,
) -> Option<Finding> {
    let mut driven = Driven::begin(live, explorer);
    driven.go_to(&Position::of(finding))?;
    let is_locked_out = driven.live.world().fairness().is_body_locked_out();
    let length = driven.at.steps.saturating_mul(2).saturating_add(EXTRA_STEPS);
    let mut trials = Trials { live, explorer, budget, like: &finding.violation, is_locked_out, length, steps: 0 };
    let Violation::DeadEnd { at, .. } = finding.violation else {
        let first = trials.read(Position::of(finding), None)?;
        return trials.minimise(first).finding;
    };
    let first = trials.reach_dead_end(&Position::of(finding))?;
    let best = trials.minimise(first);
    (best.at.deviations != finding.deviations).then(|| trials.locate(&best, at.goal))?
}

/// An execution that fails.
struct Failing {
    interventions: Vec<Intervention>,
    at: Position,
    /// `None` for the finding itself, and for a dead end, whose first step is not known yet.
    finding: Option<Finding>,
}

impl Failing {
    fn size(&self) -> (u64, usize, u32) {
        (interventions::count(&self.interventions), self.interventions.len(), Deviation::sum(&self.at.deviations))
    }
}

struct Trials<'t, 'b> {
    live: &'t mut Live<'b>,
    explorer: &'t AnyExplorer,
    budget: &'t Budget<'t>,
    like: &'t Violation,
    is_locked_out: bool,
    /// The steps of each candidate.
    length: u32,
    steps: u64,
}

impl Trials<'_, '_> {
    fn minimise(&mut self, mut best: Failing) -> Failing {
        self.remove_orders(&mut best);
        self.remove_runs(&mut best);
        while self.join_pauses(&mut best) || self.advance_faults(&mut best) || self.shorten_pauses(&mut best) {
            self.remove_runs(&mut best);
        }
        best
    }

    /// Many failures need only their faults, or no more than those and their stalls.
    fn remove_orders(&mut self, best: &mut Failing) {
        let is_pause = |it: &Intervention| matches!(it.effect, Effect::Pause(_));
        let is_brief = |it: &Intervention| matches!(it.effect, Effect::Pause(pause) if pause.nanos == 0);
        for is_removed in [Intervention::is_about_order, is_pause, is_brief] {
            let rest: Vec<_> = best.interventions.iter().copied().filter(|it| !is_removed(it)).collect();
            if rest.len() < best.interventions.len() {
                self.improve(best, &rest);
            }
        }
    }

    /// Removes ever shorter runs of interventions, until no single one can go.
    ///
    /// `shrink::remove_unneeded` does not fit here: each success replaces the whole list by the interventions of the new execution.
    fn remove_runs(&mut self, best: &mut Failing) {
        let mut run = best.interventions.len().div_ceil(2);
        while run > 0 {
            let (before, mut end) = (best.size(), best.interventions.len());
            // From the end, since the interventions before a removed one stay the same.
            while end > 0 {
                let start = end.saturating_sub(run);
                let rest = [&best.interventions[..start], &best.interventions[end..]].concat();
                self.improve(best, &rest);
                end = start.min(best.interventions.len());
            }
            run = if run > 1 { run / 2 } else { usize::from(best.size() < before) };
        }
    }

    /// Tries to replace two pauses of one task by a longer one. Returns whether that has helped.
    fn join_pauses(&mut self, best: &mut Failing) -> bool {
        let all = best.interventions.clone();
        let mut pairs = (0..all.len()).flat_map(|later| (0..later).map(move |earlier| (earlier, later)));
        pairs.any(|(earlier, later)| {
            all[earlier].joined_with(&all[later]).is_some_and(|joined| {
                self.improve(best, &[&all[..earlier], &[joined], &all[earlier + 1..later], &all[later + 1..]].concat())
            })
        })
    }

    /// Tries each fault at the beginning of the interventions before it, which may only lead up to it. Returns whether that has helped.
    fn advance_faults(&mut self, best: &mut Failing) -> bool {
        let all = best.interventions.clone();
        let mut pairs = (0..all.len()).rev().flat_map(|later| (0..later).map(move |earlier| (earlier, later)));
        pairs.any(|(earlier, later)| {
            all[later]
                .advanced_to(&all[earlier])
                .is_some_and(|advanced| self.improve(best, &[&all[..later], &[advanced], &all[later + 1..]].concat()))
        })
    }

    /// Halves each pause for as long as the failure stays. Returns whether any got shorter.
    fn shorten_pauses(&mut self, best: &mut Failing) -> bool {
        let (before, mut index) = (best.size(), 0);
        while let Some(intervention) = best.interventions.get(index) {
            let mut shorter = best.interventions.clone();
            let is_halved = intervention.halved().map(|halved| shorter[index] = halved).is_some();
            index += usize::from(!(is_halved && self.improve(best, &shorter)));
        }
        best.size() < before
    }

    /// Replaces `best` if these interventions lead to a smaller execution with the same failure. Returns whether they do.
    fn improve(&mut self, best: &mut Failing, interventions: &[Intervention]) -> bool {
        let mut tried = None;
        for matching in [Matching::ByText, Matching::ByTime] {
            if self.steps > STEPS_MAX || self.budget.is_spent() {
                break;
            }
            self.live.set_recording(true);
            let mut driven = Driven::begin(self.live, self.explorer);
            interventions::play(&mut driven, interventions, matching, self.length);
            self.steps += u64::from(driven.at.steps) + 1;
            let (finding, at) = (driven.finding(), driven.at);
            let is_repeated = tried.replace(at.clone()).is_some_and(|tried| tried == at);
            if is_repeated {
                continue;
            }
            let finding = finding.filter(|found| found.violation.is_like(self.like));
            if (finding.is_some() || self.seems_dead(&at))
                && let Some(smaller) = self.read(at, finding).filter(|it| it.size() < best.size())
            {
                *best = smaller;
                return true;
            }
        }
        false
    }

    fn read(&mut self, at: Position, finding: Option<Finding>) -> Option<Failing> {
        self.live.set_recording(true);
        self.steps += u64::from(at.steps);
        let interventions = interventions::read(self.live, self.explorer, &at)?;
        Some(Failing { interventions, at, finding })
    }

    /// Whether the execution that has just come to this position is in a dead end like that of the finding.
    fn seems_dead(&mut self, at: &Position) -> bool {
        let Violation::DeadEnd { at: dead_end, .. } = self.like else { return false };
        let fairness = self.live.world().fairness();
        let is_alike = dead_end.goal != Goal::Body || !self.is_locked_out || fairness.is_body_locked_out();
        if !is_alike || !fairness.owes(dead_end.goal) || self.live.violation().is_some() {
            return false;
        }
        self.steps += WALKED_STEPS + 4 * u64::from(at.steps);
        self.live.set_recording(false);
        Walks { live: self.live, explorer: self.explorer, meter: &mut self.budget.meter() }
            .seems_dead(at, dead_end.goal)
    }

    /// Continues a dead end in the explorer's order. Random walks repair faults early, and the failure may need that:
    /// a message that was held back does harm only if it arrives soon. The repairs then become part of the schedule.
    fn reach_dead_end(&mut self, dead_end: &Position) -> Option<Failing> {
        [false, true].into_iter().find_map(|recovers| {
            let mut driven = Driven::begin(self.live, self.explorer);
            driven.go_to(dead_end)?;
            if recovers && !driven.recover() {
                return None;
            }
            while let Some(first) = driven.first().filter(|_| driven.at.steps < self.length) {
                driven.step(first);
            }
            let at = driven.at;
            self.seems_dead(&at).then(|| self.read(at, None))?
        })
    }

    /// The first dead end of an execution. It lies after the last intervention, since the goal was reached without that one.
    fn locate(&mut self, failing: &Failing, goal: Goal) -> Option<Finding> {
        let from = failing.interventions.last().map_or(0, |last| last.step + 1);
        let last_delay = failing.at.until(failing.at.deviations.last().map_or(0, |last| last.step + 1));
        self.live.set_recording(false);
        let mut walks =
            Walks { live: self.live, explorer: self.explorer, meter: &mut self.budget.second_round().meter() };
        let end = if walks.seems_dead(&last_delay, goal) { &last_delay } else { &failing.at };
        walks.locate_from(Some(from), end, goal, &mut None)
    }
}
