//! A bound as an answer, where a search has not come to a last state.

use super::{Coverage, count};
pub use crate::protocol::covered::Bounded;
use crate::verdict::Stop;

impl Coverage {
    /// This search as a claim up to a bound that it has completed.
    pub fn up_to(&self, delays: u32) -> Bounded {
        let states = self.states_per_bound.last().copied().unwrap_or(self.states);
        Bounded { delays, states, steps: self.longest, idle: None }
    }

    /// The highest bound within which this search has seen all executions to their ends.
    pub fn exact_bound(&self) -> Option<Bounded> {
        let is_exact = self.truncated == 0 && self.has_no_gaps() && self.totals.lacks.is_empty();
        self.completed_bound.filter(|_| is_exact).map(|delays| self.up_to(delays))
    }

    /// The bound by which the test passes although states are left.
    pub fn passing_bound(&self, stop: &Stop) -> Option<Bounded> {
        let counts = matches!(stop, Stop::Exhausted | Stop::Delays | Stop::Time | Stop::States) && !self.has_cut_off();
        self.bounded.filter(|bounded| counts && self.passing_delays.is_some_and(|least| bounded.delays >= least))
    }
}

impl Bounded {
    pub(super) fn words(&self) -> String {
        let Self { delays, states, steps, idle } = *self;
        let length = match idle {
            Some(idle) => {
                format!(", in executions of up to {}, the last {idle} with nothing new", count(steps, "step"))
            }
            // Each has come back to a state that was visited.
            None if steps == 0 => String::new(),
            None => format!(", in executions of up to {}", count(steps, "step")),
        };
        format!("no failure found within {}: {}{length}", count(delays.into(), "delay"), count(states, "state"))
    }
}
