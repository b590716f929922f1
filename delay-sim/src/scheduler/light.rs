//! The steps of an incident, which cost little unless the execution is narrated.
//!
//! An incident has no deviations, so nothing has to name its steps. A *light* execution therefore walks no stack at an atomic
//! operation, keeps no log of steps, finds no races, and offers nothing to the search. A failure is then run again with all of
//! these, and has to do the same. So in an incident, light or not, nothing depends on the site of a step:
//!
//! - Every atomic operation is a step, and can end the turn of its process.
//! - The random rank of a process depends on how many turns it has had, and not on how many steps.
//! - The digest covers the turns, and not the log.
//!
//! Atomic operations take no virtual time in an incident, unless the program stays busy. So an edit that only adds or removes such
//! operations leaves the times of all messages as they are.

use super::Scheduler;
use crate::wire::{Limits, Schedule, Switch};

/// Whether an execution can do without the sites of its steps.
pub(super) fn is_light(schedule: &Schedule, limits: Limits) -> bool {
    let Schedule { settings, deviations, sweep, .. } = schedule;
    let has_choices =
        !deviations.is_empty() || !sweep.is_empty() || settings.has_lateness() || settings.has(Switch::Yields);
    settings.incident.is_some() && !limits.is_narrated && !limits.is_proving && !has_choices
}

impl Scheduler {
    pub(crate) fn is_incident(&self) -> bool {
        self.schedule.settings.incident.is_some()
    }
}
