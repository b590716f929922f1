//! Checks that the schedule of a failure fails every time.

use super::{Run, pins::is_setup_mistake};
use crate::harness::{
    config::{Expect, Resolved},
    inspect::repeat::{REPEATED_STEPS_MAX, first_difference},
    session::{Failure, Shown},
};
use delay_formats::trace::Verdict;

/// A failure that depends on a coin toss repeats this often with probability 2^-16.
const REPEATS_MAX: u64 = 16;

impl Run<'_, '_> {
    /// Replays a failure several times and returns whether it ever passes. Warns if it only fails in other ways.
    pub(super) fn is_flaky(&self, resolved: &Resolved, failure: &Failure) -> bool {
        // Walks have repeated a dead end a hundred times.
        if is_setup_mistake(&failure.violation) || failure.trace.dead_end.is_some() {
            return false;
        }
        let (trace, mut difference) = (&failure.trace, None);
        // Spares each replay the work of explaining its failure.
        let mut resolved = resolved.clone();
        resolved.config.expect = Expect::Fail;
        for _ in 0..(REPEATED_STEPS_MAX / (trace.steps + 1)).clamp(1, REPEATS_MAX) {
            let Ok(now) = self.replay(&resolved, trace, &Shown::No) else { break };
            if now.trace.verdict == Verdict::Pass {
                return true;
            }
            difference = difference.or_else(|| first_difference(&failure.events, &now.events));
        }
        if let Some(difference) = difference {
            let name = &self.name.path;
            self.warn(format!("{name} may fail because of a static, a hash order or the real clock: {difference}"));
        }
        false
    }
}
