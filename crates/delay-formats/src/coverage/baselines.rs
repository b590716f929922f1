//! What a statement says about the algorithms that do not use delays.

use super::{Coverage, count};
use crate::{settings::Algorithm, verdict::Stop};

impl Coverage {
    pub(super) fn sampled_at_random(&self) -> String {
        let how = match self.algorithm {
            Algorithm::Irs => "a uniform choice at each step, up to a rising depth",
            Algorithm::Pct => "PCT (d = 5, k estimated)",
            Algorithm::Pct5000 => "PCT (d = 5, k = 5,000)",
            Algorithm::Pos => "partial order sampling",
            Algorithm::Pctcp => "PCT over causal chains (d = 5)",
            Algorithm::Urw => "a walk weighted by the steps left",
            Algorithm::Surw => "a walk weighted by the steps left on one object",
            Algorithm::Sparse => "the explorer, with a uniform choice at a few steps",
            _ => "a uniform choice at each step",
        };
        format!("{} sampled by {how}; other executions were not checked", count(self.executions, "execution"))
    }

    pub(super) fn preemption_bounded(&self, stop: &Stop) -> String {
        let counts = format!("{} and {}", count(self.states, "state"), count(self.transitions, "transition"));
        let left = if *stop == Stop::Exhausted { "none left".to_owned() } else { self.completed() };
        format!(
            "{counts} visited within {} ({left}); loops, and memory that tasks share, were not checked",
            self.preemptions()
        )
    }

    pub(super) fn preemptions(&self) -> String {
        count(u64::from(self.bound), "preemption")
    }
}
