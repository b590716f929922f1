//! Every execution with one departure from the explorer's order, however many delays that takes. In a program whose steps are slow,
//! random departures rarely hit the one message that must be lost.
//!
//! The executions are as long as the explorer's own needs to settle: a cluster that only ticks shows nothing new.

use super::{KEPT_STEPS_MAX, novelty::Novelty};
use crate::search::{
    budget::{Meter, Progress},
    execution::driven::{Driven, Position},
};
use delay_formats::{
    hash::{Domain, Fingerprint, IdMap},
    verdict::{Deviation, Goal},
};

/// An execution has settled after so many steps without news. One that departs gets as many to recover.
const QUIET_STEPS: u32 = 256;

/// Most alternatives of one process at one step.
const ALTERNATIVES_MAX: u32 = 16;

/// See the module.
#[derive(Debug, Default)]
pub(super) struct Sweep {
    /// The next is last.
    departures: Vec<Deviation>,
    length: u32,
    /// The body returns in the explorer's own execution.
    pub(super) returns: bool,
}

impl Sweep {
    /// Runs the explorer's own execution, and notes the departures from it.
    pub(super) fn of(mut driven: Driven<'_, '_>, meter: &mut Meter<'_>) -> Self {
        let (mut novelty, mut settled) = (Novelty::default(), 0);
        let (mut departures, mut times) = (Vec::new(), IdMap::<u64, u32>::default());
        while let Some(first) = driven.first().filter(|_| driven.at.steps < KEPT_STEPS_MAX.min(settled + QUIET_STEPS)) {
            let (world, step) = (driven.live.world(), driven.at.steps);
            let place = if first.process.is_environment() { 0 } else { world.task(first.process).marks() };
            let mut next_task = None;
            for (delays, choice) in (1..).zip(driven.others()) {
                let is_switch = !choice.process.is_environment() && choice.process != first.process;
                if choice.alternative >= ALTERNATIVES_MAX || is_switch && next_task.replace(choice).is_some() {
                    continue;
                }
                let what = (!is_switch).then_some((choice.process, choice.alternative));
                let time = times
                    .entry(Fingerprint::of_value(Domain::Part, &(first.process, place, what)).short())
                    .or_default();
                *time += 1;
                departures.push((*time, is_switch, Deviation { step, delays }));
            }
            if driven.step(first).is_none() || meter.tick(Progress::default).is_some() {
                return Self::default();
            }
            if novelty.is_new(driven.live.world(), first) {
                settled = driven.at.steps;
            }
        }
        departures.retain(|(.., departure)| departure.step <= settled);
        // Each once before any a second time; faults, timers and outcomes before the order of tasks.
        departures.sort_by_key(|(time, is_switch, _)| (*time, *is_switch));
        Self {
            departures: departures.into_iter().rev().map(|(.., departure)| departure).collect(),
            length: settled + QUIET_STEPS,
            returns: !driven.live.world().fairness().owes(Goal::Body),
        }
    }

    /// The next execution, if one is left.
    pub(super) fn next(&mut self) -> Option<Position> {
        Some(Position { deviations: vec![self.departures.pop()?], steps: self.length })
    }
}
