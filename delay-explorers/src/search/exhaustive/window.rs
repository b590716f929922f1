//! What SES notes when it cuts executions after a fixed number of steps, its *window*.

use crate::search::{execution::driven::Position, liveness::dead_end};
use delay_core::live::Live;
use delay_formats::verdict::Deviation;
use std::collections::VecDeque;

/// The maximum number of cut executions that wait to be checked for a dead end. Further ones are not checked.
const OWING_MAX: usize = 1 << 10;

/// Where the executions of one search were cut.
#[derive(Debug, Default)]
pub(crate) struct Cuts {
    /// For each number of delays, the earliest virtual time at which an execution with so many was cut.
    earliest: Vec<Option<u64>>,
    /// Executions in which the body or a monitor was still waiting at the cut, those with the fewest delays first.
    pub(crate) owing: VecDeque<Position>,
}

impl Cuts {
    /// Notes the execution at which `live` stands.
    pub(super) fn note(&mut self, live: &Live<'_>, deviations: &[Deviation], delays: u32) {
        let (world, options) = (live.world(), live.options());
        let is_at_window = world.steps() >= options.max_steps.into();
        let time = options.clocks.horizon.filter(|_| !is_at_window).unwrap_or(world.state.clock.now());
        self.earliest.resize(self.earliest.len().max(delays as usize + 1), None);
        let earliest = &mut self.earliest[delays as usize];
        *earliest = Some(earliest.map_or(time, |earliest| earliest.min(time)));
        if is_at_window && self.owing.len() < OWING_MAX && !dead_end::owed(world).is_empty() {
            self.owing.push_back(Position { deviations: deviations.to_vec(), steps: live.path().len() as u32 });
        }
    }

    /// The virtual time before which no execution with up to so many delays was cut; none if all ran to their ends.
    pub(crate) fn reach(&self, delays: u32) -> Option<u64> {
        self.earliest.iter().take(delays as usize + 1).flatten().copied().min()
    }
}
