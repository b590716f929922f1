//! How long an execution goes on after its last deviation.
//!
//! A lease runs out while nothing new seems to happen, so a lack of new states is no reason to stop. The execution goes on until virtual time
//! has passed the longest duration that the program has used. That count starts again whenever a task reaches a wait for the first time.

use super::{driven::Driven, places::wait_of_actor};
use crate::search::budget::{Meter, Progress, Spent};
use delay_core::{
    live::Status,
    world::{Choice, record::Wait},
};
use delay_formats::{
    coverage::{Baseline, LongWait},
    hash::IdSet,
    limits::RUN_ON_STEPS,
    verdict::{Goal, place},
};

/// A task that counts ticks has no timer for the whole of its wait, so an execution also makes at least so many steps.
const STEPS_MIN: u64 = 256;

/// How an execution has stopped.
#[derive(Clone, Copy, Debug)]
pub(crate) enum RanOn {
    /// The execution has ended, or has outlived the longest wait.
    FarEnough,
    /// The limit on steps came before the end of this wait.
    StepLimit(Wait),
    /// The test's `max_steps` came before both.
    MaxSteps,
}

impl RanOn {
    /// Records the wait that the execution has not outlived, if it is the longest so far.
    pub(crate) fn note_long_wait(self, baseline: &mut Baseline) {
        if let Self::StepLimit(wait) = self {
            baseline.long_wait.take_if(|known| known.nanos < wait.nanos);
            baseline.long_wait.get_or_insert_with(|| LongWait { nanos: wait.nanos, place: wait.site.map(place) });
        }
    }
}

/// The rule for one execution.
#[derive(Debug)]
pub(crate) struct RunOn {
    /// The maximum number of steps after the deviation.
    pub(crate) steps_max: u64,
    /// The execution does not stop before this step, whatever the limit.
    pub(crate) until_step: u64,
    /// Within the limit, it does not stop before the body has returned.
    pub(crate) awaits_body: bool,
    /// The waits that tasks have reached.
    seen: IdSet<u64>,
}

impl Default for RunOn {
    fn default() -> Self {
        Self { steps_max: RUN_ON_STEPS.into(), until_step: 0, awaits_body: false, seen: IdSet::default() }
    }
}

impl RunOn {
    /// Notes the step that was just made. Returns whether its task has reached a new wait.
    pub(crate) fn note(&mut self, driven: &Driven<'_, '_>) -> bool {
        self.seen.insert(wait_of_actor(driven.live))
    }

    /// Whether an execution without deviations, which has ended or made the most steps, has run far enough.
    pub(crate) fn judge(driven: &Driven<'_, '_>) -> RanOn {
        let (world, wait) = (driven.live.world(), longest_wait(driven));
        let has_ended = driven.first().is_none() && world.steps() < driven.live.options().max_steps.into();
        if has_ended || has_outlived(wait, world.state.clock.now(), world.steps()) {
            RanOn::FarEnough
        } else if world.steps() >= RUN_ON_STEPS.into() {
            RanOn::StepLimit(wait)
        } else {
            RanOn::MaxSteps
        }
    }

    /// Goes on from the present step in the explorer's order.
    pub(crate) fn run(&mut self, driven: &mut Driven<'_, '_>, meter: &mut Meter<'_>) -> Result<RanOn, Spent> {
        fn first(driven: &Driven<'_, '_>) -> Option<Choice> {
            driven.first()
        }
        self.run_with(driven, meter, first)
    }

    /// The same with the choices of `choose`, which may end the run by having none.
    pub(crate) fn run_with(
        &mut self,
        driven: &mut Driven<'_, '_>,
        meter: &mut Meter<'_>,
        mut choose: impl FnMut(&Driven<'_, '_>) -> Option<Choice>,
    ) -> Result<RanOn, Spent> {
        let here = |driven: &Driven<'_, '_>| (driven.live.world().state.clock.now(), driven.live.world().steps());
        let (began, mut last_new) = (here(driven), here(driven));
        loop {
            let ((now, steps), wait) = (here(driven), longest_wait(driven));
            let outlives = |since: (u64, u64)| has_outlived(wait, now - since.0, steps - since.1);
            let is_at_limit = steps - began.1 >= self.steps_max;
            let is_awaited = self.awaits_body && driven.live.world().fairness().owes(Goal::Body);
            let is_quiet = outlives(last_new) && steps - last_new.1 >= STEPS_MIN && !is_awaited;
            if (is_quiet || is_at_limit) && steps >= self.until_step {
                return Ok(if outlives(began) { RanOn::FarEnough } else { RanOn::StepLimit(wait) });
            }
            if choose(driven).and_then(|choice| driven.step(choice)).is_none() {
                let is_cut =
                    driven.live.status() == Status::Truncated && steps >= driven.live.options().max_steps.into();
                return Ok(match (is_cut && !outlives(began), is_at_limit) {
                    (false, _) => RanOn::FarEnough,
                    (true, true) => RanOn::StepLimit(wait),
                    (true, false) => RanOn::MaxSteps,
                });
            }
            if self.note(driven) {
                last_new = here(driven);
            }
            meter.tick(Progress::default).map_or(Ok(()), Err)?;
        }
    }
}

/// Whether so much time and so many steps are more than a wait. In a program without timers only steps count.
fn has_outlived(wait: Wait, nanos: u64, steps: u64) -> bool {
    if wait.nanos == 0 { steps >= STEPS_MIN } else { nanos > wait.nanos }
}

/// The wait that an execution has to outlive. With a horizon that is the horizon, so the execution runs to its end.
fn longest_wait(driven: &Driven<'_, '_>) -> Wait {
    let longest = driven.live.world().ledger.recorder.longest_wait;
    driven
        .live
        .options()
        .clocks
        .horizon
        .filter(|_| longest.nanos > 0)
        .map_or(longest, |nanos| Wait { nanos, site: None })
}
