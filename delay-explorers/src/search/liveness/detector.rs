//! Checks executions that were cut for a dead end. A short walk clears most of them, and only the others get the many walks of `dead_end.rs`.

use super::{
    dead_end::{self, Temper, Walk, Walks},
    timing::Timing,
};
use crate::{
    any::AnyExplorer,
    search::{budget::Meter, execution::driven::Driven},
};
use delay_core::live::{Live, Status};
use delay_formats::verdict::{Finding, Goal};

/// The steps in which a goal has to be reached at first, so that no further walks are made.
const PATIENCE_MIN: u32 = 256;

/// The checks of samples may take so many times the steps of the samples themselves.
const CHECK_FACTOR: u64 = 4;

const LONG_WALK: u32 = 1 << 10;

/// After a false alarm, a goal gets so many times the steps.
const BACKOFF: u32 = 4;

/// What the checks of one search have learnt.
#[derive(Clone, Debug, Default)]
pub(crate) struct Detector {
    /// The goals that have been checked.
    goals: Vec<Checked>,
    /// Whether the body returns in any schedule, once that is known.
    can_return: Option<bool>,
    /// The steps after which the body returns in the default schedule; 0 if it does not.
    pub(crate) usual_return: u32,
    /// The baseline has yet to find out whether the body is meant to return, so the body is not checked.
    pub(crate) skips_body: bool,
    checks: u64,
    /// The steps of all samples, and those of their checks.
    sample_steps: u64,
    check_steps: u64,
}

#[derive(Clone, Copy, Debug)]
struct Checked {
    goal: Goal,
    /// The steps that the first walk gets.
    patience: u32,
    timing: Timing,
}

impl Detector {
    /// For a program whose body returns after so many steps of the default schedule; 0 if it does not.
    pub(crate) fn new(usual_return: u32) -> Self {
        Self { usual_return, ..Self::default() }
    }

    /// Checks a sample. Walks to a goal that is far away can take much longer than the samples, so the checks get a limited share of the steps.
    pub(crate) fn check_sample(
        &mut self,
        driven: &mut Driven<'_, '_>,
        explorer: &AnyExplorer,
        meter: &mut Meter<'_>,
    ) -> Option<Finding> {
        if !self.can_check(driven.live) {
            return driven.finding();
        }
        self.check_and_count(driven, explorer, meter)
    }

    /// The same for a sample that has not kept the explorer informed. It is executed again if it has to be checked.
    pub(crate) fn check_path(
        &mut self,
        live: &mut Live<'_>,
        explorer: &AnyExplorer,
        meter: &mut Meter<'_>,
    ) -> Option<Finding> {
        let path = self.can_check(live).then(|| live.path().to_vec())?;
        self.check_steps += path.len() as u64;
        let mut driven = Driven::begin(live, explorer);
        path.into_iter().try_for_each(|choice| driven.step(choice))?;
        self.check_and_count(&mut driven, explorer, meter)
    }

    fn check_and_count(
        &mut self,
        driven: &mut Driven<'_, '_>,
        explorer: &AnyExplorer,
        meter: &mut Meter<'_>,
    ) -> Option<Finding> {
        let before = driven.live.totals().steps;
        let found = self.check(driven, explorer, meter, |_| true);
        self.check_steps += driven.live.totals().steps - before;
        found
    }

    /// Counts a sample's steps. Returns whether the sample owes a goal, and the checks are within their share.
    fn can_check(&mut self, live: &Live<'_>) -> bool {
        self.sample_steps += live.path().len() as u64;
        self.check_steps <= CHECK_FACTOR * self.sample_steps && !self.open_goals(live).is_empty()
    }

    /// The goals that an unfinished execution owes, without a body that is known to be endless. A `temperature` replaces these checks.
    fn open_goals(&self, live: &Live<'_>) -> Vec<Goal> {
        if live.status() != Status::Running && !is_at_max_steps(live) || live.options().temperature.is_some() {
            return Vec::new();
        }
        let is_endless = self.can_return == Some(false) && !live.world().fairness().is_body_locked_out();
        let mut goals = dead_end::owed(live.world());
        goals.retain(|goal| *goal != Goal::Body || !is_endless && !self.skips_body);
        goals
    }

    /// The failure that an execution has ended in, or the dead end that it has come to for one of the `wanted` goals.
    pub(crate) fn check(
        &mut self,
        driven: &mut Driven<'_, '_>,
        explorer: &AnyExplorer,
        meter: &mut Meter<'_>,
        wanted: impl Fn(Goal) -> bool,
    ) -> Option<Finding> {
        if let Some(finding) = driven.finding() {
            return Some(finding);
        }
        // Walks need room, which an execution that `max_steps` has cut has only in its first half.
        let end = driven.at.until(if is_at_max_steps(driven.live) { driven.at.steps / 2 } else { driven.at.steps });
        for goal in self.open_goals(driven.live).into_iter().filter(|goal| wanted(*goal)) {
            let index = self.index_of(goal, driven, explorer, meter);
            let Checked { patience, timing, .. } = self.goals[index];
            if driven.at != end {
                driven.restart(explorer);
                driven.go_to(&end)?;
            }
            self.checks += 1;
            // Further walks would each repeat a long execution, so there this one is longer instead.
            let is_long = end.steps > LONG_WALK;
            let steps = if is_long { patience.max(LONG_WALK) } else { patience };
            // A patient walk would raise false alarms in a program that only gets on once its timers drift apart.
            // A body that does not return by default may be waiting for a fault, which only a wild walk injects.
            let may_await_fault = goal == Goal::Body && self.usual_return == 0;
            let temper = if self.checks.is_multiple_of(2) && !may_await_fault { Temper::Calm } else { Temper::Wild };
            if !(Walk { goal, steps, temper, timing, number: self.checks }).stays(driven, meter) {
                match driven.finding() {
                    None => continue,
                    found => return found,
                }
            }
            let mut walks = Walks { live: driven.live, explorer, meter: &mut meter.budget().extended().meter() };
            if is_long || walks.seems_dead(&end, goal) {
                let found = walks.locate(&end, goal, &mut self.can_return);
                if found.is_some() {
                    return found;
                }
                self.goals[index].patience = patience.saturating_mul(BACKOFF);
            }
            // The walks have moved the execution.
            driven.restart(explorer);
        }
        None
    }

    /// Finds a goal in `goals`. Adding it there moves the execution.
    fn index_of(
        &mut self,
        goal: Goal,
        driven: &mut Driven<'_, '_>,
        explorer: &AnyExplorer,
        meter: &mut Meter<'_>,
    ) -> usize {
        self.goals.iter().position(|checked| checked.goal == goal).unwrap_or_else(|| {
            driven.restart(explorer);
            let patience = PATIENCE_MIN.max(if goal == Goal::Body { 2 * self.usual_return } else { 0 });
            self.goals.push(Checked { goal, patience, timing: Timing::measure(driven, goal, meter) });
            self.goals.len() - 1
        })
    }
}

fn is_at_max_steps(live: &Live<'_>) -> bool {
    live.world().steps() >= live.options().max_steps.into()
}
