//! Finds a passing schedule that is as close as possible to a failing one, so that a report can say where the two part.

use crate::{
    driver::{Driver, Runner},
    execution::{Execution, Outcome},
};
use delay_sim::wire::{Explorer, Fact, Schedule, Settings};
use std::{io, rc::Rc, time::Duration};

/// No further schedule is tried after this long. A report does not need a passing schedule.
const SEARCH_TIME_MAX: Duration = Duration::from_secs(5);

/// A passing schedule, with its narrated execution.
#[derive(Debug)]
pub struct Neighbour {
    pub schedule: Schedule,
    pub execution: Rc<Execution>,
}

impl<R: Runner> Driver<R> {
    /// Tries `failing` without its last deviation, then without any, then with other explorers, and last the first schedule that has passed.
    pub fn passing_neighbour(&mut self, failing: &Schedule) -> io::Result<Option<Neighbour>> {
        let prefix = |length| Schedule { deviations: failing.deviations[..length].to_vec(), ..failing.clone() };
        let mut candidates = vec![prefix(failing.deviations.len().saturating_sub(1)), prefix(0)];
        let with_explorer = |explorer: &Explorer| Settings { explorer: *explorer, ..failing.settings.clone() };
        let others = Explorer::ALL.iter().filter(|it| **it != failing.settings.explorer).map(with_explorer);
        let has_passed = self.passing_schedule.is_some();
        candidates
            .extend(others.filter(|_| has_passed).map(|settings| Schedule::new(settings, failing.seed, Vec::new())));
        candidates.extend(self.passing_schedule.clone().filter(|_| failing.settings.scenario.is_none()));
        candidates.dedup();
        let deadline = self.runner.elapsed() + SEARCH_TIME_MAX;
        for schedule in candidates.into_iter().filter(|schedule| schedule != failing) {
            if self.runner.is_interrupted() || self.runner.elapsed() > deadline {
                break;
            }
            let execution = self.narrate(&schedule)?;
            // A failure that was set aside is no example of a good end, unless only a race is compared.
            if execution.outcome == Outcome::Passed || execution.passes() && execution.has(Fact::Raced) {
                return Ok(Some(Neighbour { schedule, execution }));
            }
        }
        Ok(None)
    }
}
