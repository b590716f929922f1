//! Has the driver stage the incident of a trace, and says what is missing if the driver cannot.

use super::{
    migration::Saved,
    saved_incident::{deviation_of, is_mostly_gone, letters, lost_outcome},
    session::Session,
    story::{Story, timeline::fault_name},
};
use delay_driver::{
    execution::Execution,
    need::Halt,
    pins::{Missing, Staged},
};
use delay_formats::{protocol::PinState, trace::Verdict};
use delay_sim::wire::{Deviation, MAIN, Pace, Switch, TEST_HOST};
use std::io;

impl Session {
    /// Replays the incident of a trace, and searches around it if the trace has a failure that the replay does not show.
    pub(super) fn stage(&mut self, Saved { trace, incident, .. }: &Saved) -> Result<Staged, Halt> {
        let before = self.driver.budget;
        let has_real_sleeps = incident.schedule.settings.has(Switch::RealSleeps);
        if has_real_sleeps {
            self.driver.budget.pace = Pace::Sleeps;
            self.driver.budget.adapt_patience(before.longest_real_sleep());
        }
        let title = trace.violation.first();
        let is_saved_failure = |execution: &Execution| {
            let story = Story::titled(&self.names.get(self.job)?, execution, title, !self.job.servers.is_empty());
            Ok(story.has_title(title, letters))
        };
        // The result counts the schedules of the usual searches, so it must not count failures that are set aside here.
        let set_aside = std::mem::take(&mut self.driver.set_aside);
        let staged = match title {
            Some(_) => incident.stage(&mut self.driver, &is_saved_failure),
            None => incident.replay(&mut self.driver),
        };
        self.driver.set_aside = set_aside;
        if has_real_sleeps {
            self.driver.budget = before;
        }
        let mut staged = staged?;
        let (schedule, execution) = &mut staged.run;
        // After an edit, a fault may wait longer for the call at which it strikes. Reports have to name the time at which it did.
        if staged.fails && u64::from(execution.totals.steps) != trace.steps {
            *schedule = execution.resolved(schedule);
        }
        Ok(staged)
    }

    /// The state of a dormant or stale pin, if an event of its trace could not be staged. An old pin is never stale.
    pub(super) fn absence(&self, saved: &Saved, staged: &Staged) -> io::Result<Option<PinState>> {
        let (Saved { trace, incident, is_old }, execution) = (saved, &staged.run.1);
        let Some(missing) = staged.missing else {
            let is_in_doubt = *is_old && trace.verdict == Verdict::Fail && execution.passes();
            let missing = if is_in_doubt { lost_outcome(trace, &self.story(execution)?.notes()) } else { None };
            return Ok(missing.map(|missing| PinState::Dormant { missing }));
        };
        let (event, has_remains) = match missing {
            Missing::Race if let Some(pair) = &incident.schedule.settings.pair => {
                (format!("the other test `{}`", pair.partner), true)
            }
            Missing::Race if incident.schedule.settings.trial.is_some() => ("the command".to_owned(), false),
            Missing::Race => match &incident.calls[..] {
                [] => ("the race".to_owned(), false),
                calls => (format!("the race of {}", calls.join(" and ")), false),
            },
            Missing::Fault(index) => {
                let fault = incident.schedule.injections()[index].clone();
                let name = if fault.lasts > 0 {
                    format!("{} for {} ms", fault_name(&fault), fault.lasts)
                } else {
                    fault_name(&fault)
                };
                (name, fault.host != TEST_HOST && execution.hosts().contains(&fault.host))
            }
            Missing::Deviation(index) => {
                let Deviation { process, label, .. } = deviation_of(&trace.schedule[index]);
                let mut steps = execution.events.iter().filter(|it| it.visit > 0 && it.site.own != 0);
                let still_runs =
                    steps.any(|it| it.label.function == label.function || it.process == process && process != MAIN);
                (trace.schedule[index].process.clone(), still_runs)
            }
        };
        // Another failure may have ended the execution before the recorded events.
        let is_stale =
            !is_old && !has_remains && execution.passes() && is_mostly_gone(trace, &self.story(execution)?.notes());
        Ok(Some(if is_stale { PinState::Stale { missing: event } } else { PinState::Dormant { missing: event } }))
    }
}
