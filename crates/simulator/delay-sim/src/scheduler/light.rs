//! Makes the steps of an incident cheap, unless the execution is narrated (`wire/schedule.rs`).
//!
//! An incident has no deviations, so nothing has to name its steps. A *light* execution therefore walks no stack, keeps no log of
//! steps, finds no races, and offers nothing to the search. A failing execution is then run again with all of these, and has to
//! do the same. So in an incident, light or not, nothing depends on the site of a step:
//!
//! - Every atomic operation is a step, and can end the turn of its process.
//! - A process's random position in the ready queue depends on how many turns the process has had, and not on how many steps.
//! - The digest covers the turns, and not the log.
//! - Every reading of the clock takes the same time, whoever makes it.
//!
//! Atomic operations take no virtual time in an incident, unless the program stays busy. So an edit that only adds or removes such
//! operations leaves the times of all messages as they are.

use super::{Scheduler, queue::Turn};
use crate::wire::{IDLE_STEPS, Kind};

/// In an incident, a process is not suspected of spinning during this many first steps of its turn. A turn is usually shorter.
const SHORT_TURN_STEPS: u32 = 256;

/// The scheduler skips some checks while the same process keeps running. Each field is the last step for which a check is skipped.
#[derive(Default)]
pub(crate) struct ShortTurn {
    /// The last step at which the process is neither suspected of spinning, nor interrupted by the kernel.
    pub(super) end: u32,
    /// Up to this step, an atomic operation has only to be counted.
    quiet_end: u32,
}

impl ShortTurn {
    /// Works out these limits for the turn that begins now. Outside an incident both are 0.
    pub(super) fn begin(scheduler: &Scheduler) -> Self {
        let Scheduler { steps, limits, queue, .. } = scheduler;
        if !scheduler.is_incident {
            return Self::default();
        }
        let end = steps + SHORT_TURN_STEPS;
        let idle_check = if *steps <= IDLE_STEPS { IDLE_STEPS } else { u32::MAX };
        let quiet_end = end.min(limits.steps).min(idle_check).min(queue.last_step_before_look(*steps));
        Self { end, quiet_end: if scheduler.is_light && limits.stop == 0 { quiet_end } else { 0 } }
    }

    /// Counts the step of an atomic operation, if nothing else can happen at that step. Returns whether the step is counted.
    #[inline]
    pub(crate) fn takes_quiet_step(scheduler: &mut Scheduler) -> bool {
        let is_quiet = scheduler.steps < scheduler.short_turn.quiet_end && !scheduler.delays.has_passed;
        if is_quiet {
            scheduler.count_step(usize::MAX);
        }
        is_quiet
    }
}

impl Scheduler {
    /// A step that the search is not told of. Returns whether the running process has to let others run first.
    #[inline]
    pub(super) fn point_without_site(&mut self, kind: Kind, address: usize) -> bool {
        self.count_step(address);
        if self.delays.has_passed && self.is_incident {
            self.enqueue(self.current, Turn::Next);
            self.me().is_delayed = true;
            return true;
        }
        self.is_preempted(kind, address)
    }
}
