//! What a statement says about long executions, and about a search that ran out of time.

use super::{Coverage, count};
use crate::search::Algorithm;

impl Coverage {
    pub(super) fn left_open(&self, add: &mut impl FnMut(String)) {
        if self.probed > 0 {
            add(format!("{} also sampled", count(self.probed, "execution")));
        }
        if self.truncated == 0 {
            return;
        }
        let limit = match self.cut_after {
            Some(steps) => format!("after {}", count(u64::from(steps), "step")),
            None if self.algorithm == Algorithm::Irs => "at the depth bound, max_steps or the horizon".to_owned(),
            None => "at max_steps or the horizon".to_owned(),
        };
        add(format!("{} cut {limit}: nothing is claimed of what follows", count(self.truncated, "execution")));
        if let Some(task) = &self.totals.still_running {
            add(format!("still running then: {task}"));
            add("if it never ends, call `checkpoint` in its loop, or set `end = \"body\"` or a `horizon`".to_owned());
        }
    }
}
