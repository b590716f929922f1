//! The search around a saved schedule whose faults are tied to times, and not to steps.
//!
//! Each *round* has a seed, and a narrated execution without faults to which it aligns the incident (`alignment.rs`). The round
//! tries the best alignments, and then random changes of them. The first round has the saved seed.
//! A narrated execution is one that records all its events.

use super::{
    Missing, Run, Search,
    alignment::{Alignment, alignments, messages, nudge},
    first_missing,
};
use crate::{execution::Execution, need::Halt, search::allowance};
use delay_sim::wire::{Act, Activity, Fact, Schedule, Stream, mix};
use std::time::Duration;

const ROUNDS: u64 = 8;
const VARIANTS_PER_ROUND: usize = 32;

/// A round begins with this many alignments as they are.
const BEST_ALIGNMENTS: usize = 8;

/// These variants need no stacks, so a step takes a fraction of its usual time.
const WORK_MAX: u64 = 2 * allowance::WORK_MAX;

/// Whether a fault has come before `explore_from_here`, where no search would put one.
fn disturbs_set_up(execution: &Execution) -> bool {
    let set_up = execution.timeline.iter().rposition(|it| it.act == Act::Explore);
    set_up.is_none_or(|end| {
        let (earlier, end) = (&execution.timeline[..end], execution.timeline[end].time);
        let is_early = |at| at < end || earlier.iter().filter(|it| it.time == at).any(Activity::is_disruption);
        execution.injections().iter().any(|it| it.disruption.fault().is_some() && is_early(it.at))
    })
}

impl Search<'_> {
    /// Returns a run with the saved failure, if there is one.
    pub(super) fn move_faults(&mut self, deadline: Duration) -> Result<Option<Run>, Halt> {
        let saved = &self.incident.schedule;
        let (environment, faults): (Vec<_>, Vec<_>) =
            saved.injections().iter().cloned().partition(|it| it.disruption.fault().is_none());
        let mut random = Stream::new(saved.seed, "pin");
        let seeded = |nth| Schedule {
            seed: if nth == 0 { saved.seed } else { mix(saved.seed, nth) >> u32::BITS },
            ..saved.clone()
        };
        for round in 0..ROUNDS {
            let calm = self.execute(&seeded(round).with_injections(&environment), true, false)?;
            let present = messages(&calm);
            let found =
                faults.first().map_or_else(Vec::new, |first| alignments(first, &self.incident.messages, &present));
            for nth in 0..VARIANTS_PER_ROUND {
                let is_best = nth < BEST_ALIGNMENTS.min(found.len());
                let is_late = self.driver.runner.elapsed() >= deadline && (round > 0 || nth >= BEST_ALIGNMENTS);
                if is_late || self.work >= WORK_MAX && (round, nth) != (0, 0) {
                    return Ok(None);
                }
                let rank = if is_best { nth } else { random.log_uniform(1, 2 * found.len() as u64 + 2) as usize - 1 };
                let guess = || Some(Alignment::random(faults.first()?, &present, &mut random));
                let alignment = found.get(rank).cloned().or_else(guess).unwrap_or_default();
                let mut moved: Vec<_> =
                    environment.iter().cloned().chain(faults.iter().map(|it| alignment.fault(it))).collect();
                for _ in 0..if is_best { 0 } else { random.below(3) } {
                    nudge(&mut moved, &mut random);
                }
                // Without a fault to move, only the seed can change.
                let variant = seeded(if faults.is_empty() { random.draw() } else { round }).with_injections(&moved);
                let is_faithful =
                    rank < found.len() || moved.iter().zip(saved.injections()).all(|(new, old)| new.host == old.host);
                if let Some(run) = self.try_faults(&variant, is_faithful, calm.has(Fact::SkipsSetUp))? {
                    return Ok(Some(run));
                }
            }
        }
        Ok(None)
    }

    /// Runs a `variant`, and returns the run if it has the saved failure. A variant that `is_faithful` stands for the saved incident.
    fn try_faults(&mut self, variant: &Schedule, is_faithful: bool, has_set_up: bool) -> Result<Option<Run>, Halt> {
        if !self.seen.insert((variant.clone(), 0)) {
            return Ok(None);
        }
        let execution = self.execute(variant, false, false)?;
        let missing = first_missing(self.incident.schedule.injections(), &execution);
        if let (Some(Missing::Fault(furthest)), Some(index), true) = (&mut self.staged.missing, missing, is_faithful) {
            *furthest = index.max(*furthest);
        }
        let completes = is_faithful && missing.is_none() && self.staged.missing.is_some();
        if execution.failure().is_none() && !(completes && execution.passes()) {
            return Ok(None);
        }
        let schedule = execution.resolved(variant);
        let run = (schedule.clone(), self.execute(&schedule, true, false)?);
        if has_set_up && disturbs_set_up(&run.1) {
            return Ok(None);
        }
        if run.1.failure().is_some() && (self.is_saved_failure)(&run.1)? {
            return Ok(Some(run));
        }
        if completes {
            (self.staged.run, self.staged.missing) = (run.clone(), None);
        }
        self.note_other_failure(run);
        Ok(None)
    }
}
