//! Decides which of the executions that were cut are checked for a dead end. A check takes longer than most executions.

use super::dead_end::{self, Walks};
use crate::{
    any::AnyExplorer,
    search::{budget::Meter, execution::driven::Driven},
};
use delay_formats::verdict::{Finding, Goal};

/// The steps in which a goal has to be reached at first, so that no further walks are made.
const PATIENCE_MIN: u32 = 256;

const LONG_WALK: u32 = 1 << 10;

/// After a false alarm, a goal gets so many times the steps, and is checked so many times less often.
const BACKOFF: u32 = 4;

/// What the checks of one search have learnt.
#[derive(Clone, Debug, Default)]
pub(crate) struct Detector {
    /// The goals that had a false alarm.
    slow: Vec<Slow>,
    /// Whether the body returns in any schedule, once that is known.
    can_return: Option<bool>,
    /// The steps after which the body returns in the default schedule; 0 if it does not.
    pub(crate) usual_return: u32,
    checks: u64,
}

#[derive(Clone, Copy, Debug)]
struct Slow {
    goal: Goal,
    /// Its multiple of the first patience.
    factor: u32,
    /// Executions that owed it.
    occasions: u32,
}

impl Detector {
    /// The failure that an execution has ended in, or the dead end that it has come to for one of the `wanted` goals.
    pub(crate) fn check(
        &mut self,
        mut driven: Driven<'_, '_>,
        explorer: &AnyExplorer,
        meter: &mut Meter<'_>,
        wanted: impl Fn(Goal) -> bool,
    ) -> Option<Finding> {
        if let Some(finding) = driven.finding() {
            return Some(finding);
        }
        let is_at_max_steps = driven.live.world().steps() >= driven.live.options().max_steps.into();
        if driven.first().is_none() && !is_at_max_steps || driven.live.options().temperature.is_some() {
            return None;
        }
        // Walks need room, which an execution that `max_steps` has cut has only in its first half.
        let end = driven.at.until(if is_at_max_steps { driven.at.steps / 2 } else { driven.at.steps });
        let is_endless = self.can_return == Some(false) && !driven.live.world().fairness().is_body_locked_out();
        let mut goals = dead_end::owed(driven.live.world());
        goals.retain(|goal| wanted(*goal) && !(*goal == Goal::Body && is_endless));
        for goal in goals {
            let Some(patience) = self.patience(goal) else { continue };
            if driven.at != end {
                driven = Driven::begin(driven.live, explorer);
                driven.go_to(&end)?;
            }
            self.checks += 1;
            // Further walks would each repeat a long execution, so there this one is longer instead.
            let is_long = end.steps > LONG_WALK;
            let steps = if is_long { patience.max(LONG_WALK) } else { patience };
            if !dead_end::stays(&mut driven, goal, steps, self.checks, meter) {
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
                self.back_off(goal);
            }
        }
        None
    }

    /// The steps that a goal is given this time; none if it is not checked.
    fn patience(&mut self, goal: Goal) -> Option<u32> {
        let least = PATIENCE_MIN.max(if goal == Goal::Body { 2 * self.usual_return } else { 0 });
        let Some(slow) = self.slow.iter_mut().find(|slow| slow.goal == goal) else { return Some(least) };
        slow.occasions += 1;
        slow.occasions.is_multiple_of(slow.factor).then(|| least.saturating_mul(slow.factor))
    }

    fn back_off(&mut self, goal: Goal) {
        match self.slow.iter_mut().find(|slow| slow.goal == goal) {
            Some(slow) => slow.factor = slow.factor.saturating_mul(BACKOFF),
            None => self.slow.push(Slow { goal, factor: BACKOFF, occasions: 0 }),
        }
    }
}
