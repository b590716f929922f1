//! Gives all turns of a sampler to one strategy, in order to measure that strategy.

use super::{Sampler, bounded::Priority, shared::Strategy};
use crate::driver::budget::Budget;
use delay_sim::wire::{Schedule, Settings};
use std::io;

type Choose = fn(&mut Sampler) -> Option<Schedule>;

impl Sampler {
    /// A sampler whose strategies do not wait for the samples to end.
    pub(crate) fn eager(settings: Settings, budget: &Budget) -> Self {
        let priority = if settings.has_lateness() { Priority::Never } else { Priority::BeforeSamples };
        let mut sampler = Self::new(settings, budget);
        (sampler.bounded.priority, sampler.shared.allowance.work) = (priority, 0);
        sampler.hurry();
        sampler
    }

    /// The default schedule at first, and then those of the strategy `name` until it has no more.
    pub(crate) fn next_schedule_of(&mut self, name: &str) -> io::Result<Option<Schedule>> {
        let choose: Choose = match name {
            "none" => |_| None,
            "faults" => |it| it.faults.next(&mut it.shared),
            "sweeps" => |it| it.sweeps.next(&mut it.shared),
            "baseline" => |it| it.baseline.next(&mut it.shared),
            "bounded" => |it| it.bounded.next(&mut it.shared),
            // This strategy only continues the executions of others.
            "guided" => |it| it.guided.next(&mut it.shared).or_else(|| it.stratified.next(&mut it.shared)),
            "stratified" => |it| it.stratified.next(&mut it.shared),
            _ => return Err(io::Error::other(format!("the simulator has no strategy `{name}`"))),
        };
        if self.coverage().schedules == 0 {
            return Ok(Some(self.next_schedule()));
        }
        let schedule = choose(self);
        self.shared.coverage.schedules += u64::from(schedule.is_some());
        Ok(schedule)
    }
}
