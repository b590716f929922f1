//! What a statement says about long executions, loops, and a search that was slow or ran out of time.

use super::{Coverage, count};
use crate::{
    coverage::CycleSearchStats,
    settings::{Algorithm, Cache},
    verdict::Stop,
};

impl Coverage {
    pub(super) fn left_open(&self, add: &mut impl FnMut(String)) {
        for bounded in self.bounds() {
            add(format!("no failure found in {}: {}", bounded.words(), count(bounded.states, "state")));
        }
        if let Some((faults, schedules)) = self.swept_faults() {
            add(format!("no failure found with {faults}: {}", count(schedules, "schedule")));
        }
        if let Some(baseline) = self.baseline.as_ref().filter(|baseline| !baseline.is_complete()) {
            add(baseline.progress());
        } else if let Some(baseline) = self.baseline.as_ref().filter(|baseline| baseline.schedules > 0) {
            add(format!("the baseline is complete: {}", count(baseline.schedules, "schedule")));
            baseline.long_wait.iter().for_each(|wait| add(wait.words()));
        }
        if let Some((time, states)) = self.proved {
            let (time, states) = (std::time::Duration::from_nanos(time), count(states, "state"));
            add(format!("nothing fails before {time:?} of virtual time: all {states} until then were visited"));
        }
        if self.probed > 0 {
            add(format!("{} also sampled", count(self.probed, "execution")));
        }
        if self.truncated == 0 {
            return;
        }
        let limit = match self.algorithm {
            Algorithm::Irs => "at the depth bound, max_steps or the horizon",
            _ => "at max_steps or the horizon",
        };
        add(format!("{} cut {limit}: later steps were not checked", count(self.truncated, "execution")));
        if let Some(task) = &self.totals.still_running {
            add(format!("still running at that limit: {task}"));
            add("if it never ends, call `checkpoint` in its loop, or set `end = \"body\"` or a `horizon`".to_owned());
        }
    }

    /// Why a search that was to learn what tasks do has executed them: that takes longer, and changes nothing else.
    pub(super) fn executed_live(&self) -> Option<String> {
        let names: Vec<&str> = self.totals.reasons_to_execute().collect();
        let (last, others) = names.split_last()?;
        if self.cache == Cache::Off && self.totals.shares_memory() {
            return Some("no states were merged: tasks share memory that delay does not see".to_owned());
        }
        let all = if others.is_empty() { (*last).to_owned() } else { format!("{} and {last}", others.join(", ")) };
        Some(format!("slower search: your code ran again at each step, because of {all}"))
    }

    /// What is said of loops in which a monitor stays hot.
    pub(super) fn loops(&self, stop: &Stop, looked: &CycleSearchStats) -> String {
        let CycleSearchStats { states, transitions, unconfirmed } = *looked;
        let graph = format!("{} and {}", count(states, "state"), count(transitions, "transition"));
        match unconfirmed {
            0 if self.is_complete(stop) && self.shared.is_none() => {
                format!("no fair loop stays hot, so no monitor waits for ever: checked all {graph}")
            }
            0 => format!(
                "found no fair loop in which a monitor stays hot in the {graph} visited; other states were not checked"
            ),
            loops => format!(
                "{} in {graph} seemed to stay hot or to keep the body from returning, but running the loop did not confirm that, so loops remain unchecked; raise `max_steps`, or set `fingerprints = 128`",
                count(loops, "fair loop")
            ),
        }
    }
}
