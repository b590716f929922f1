//! Reads the incident of a trace, has the driver stage it, and says what is missing if the driver cannot.

use super::{
    session::Session,
    story::{
        Story, calls_in_title,
        timeline::{fault_name, saved_messages},
    },
};
use delay_driver::{
    execution::Execution,
    incident::{Incident, Missing, Staged},
};
use delay_formats::{
    protocol,
    trace::{self, Trace},
};
use delay_sim::{
    scenario::{CALLER, Scenario},
    wire::{Deviation, Label, MAIN, Pace, Schedule, Settings, Switch, TEST_HOST},
};
use std::{collections::BTreeSet, io};

/// Stands between a task and the text of a label, as in `task 1, at Mutex::lock in Cart::add`.
pub(super) const BEFORE_LABEL: &str = ", ";

/// Why the incident of a trace cannot be staged.
pub(super) struct Absence {
    pub(super) why: String,
    /// Too much is gone for a fix to be the cause. Otherwise the pin is dormant.
    pub(super) is_stale: bool,
}

fn deviation_of(saved: &trace::Deviation) -> Deviation {
    let labelled = saved.process.split_once(BEFORE_LABEL).map(|(process, text)| (process, Label::of(text)));
    let (process, label) = labelled.unwrap_or((&saved.process, Label::ANY));
    Deviation { process: process.replace([',', '\t', '\n'], ""), label, nth: saved.nth, alternative: saved.delays }
}

/// The names of the racing calls by slot. A long trace leaves events out, and only some titles name the calls.
fn racing_calls(trace: &Trace, scenario: &Scenario) -> Vec<String> {
    let begun_by = |caller| {
        let events = trace.events.iter().filter(move |it| it.process == format!("{CALLER}{caller}"));
        events.filter_map(|it| it.text.strip_prefix("begins "))
    };
    let in_events = (1..=scenario.callers.len()).flat_map(begun_by).collect();
    let in_title = trace.violation.first().map_or_else(Vec::new, |title| calls_in_title(title));
    let names = [in_title, in_events].into_iter().find(|names| names.len() == scenario.racing_slots().len());
    names.into_iter().flatten().map(str::to_owned).collect()
}

pub(super) fn incident_of(trace: &Trace) -> io::Result<Incident> {
    let settings: Settings =
        trace.explorer.parse().map_err(|why| io::Error::other(format!("cannot follow the trace: {why}")))?;
    let is_choice =
        |it: &trace::Deviation| it.process.split_once(BEFORE_LABEL).is_some_and(|it| it.1.starts_with("within "));
    Ok(Incident {
        calls: settings.scenario.as_ref().map_or_else(Vec::new, |scenario| racing_calls(trace, scenario)),
        messages: saved_messages(trace),
        choices: trace.schedule.iter().filter(|it| is_choice(it)).map(|it| deviation_of(it).label).collect(),
        schedule: Schedule::new(settings, trace.seed, trace.schedule.iter().map(deviation_of).collect()),
    })
}

/// Edits shift the numbers in a text, such as that of a task, and the lengths of lists.
fn letters(text: &str) -> String {
    text.replace(|it: char| !it.is_alphabetic(), "")
}

/// Whether most kinds of event in a `trace` are not in the `story`. The delays and the panic do not count, nor do remarks in brackets.
fn is_mostly_gone(trace: &Trace, story: &Story<'_>) -> bool {
    let kind = |text: &str| letters(text.split(" (").next().unwrap_or_default());
    let recorded = trace.events.iter().filter(|it| !it.text.starts_with("is ") && !it.text.starts_with("panics"));
    let then: BTreeSet<_> = recorded.map(|it| kind(&it.text)).collect();
    let now = story.notes().iter().map(|it| kind(&it.text)).collect();
    2 * then.difference(&now).count() > then.len()
}

impl Session<'_> {
    /// Replays the `incident` of a `trace`, and searches around it if the trace has a failure that the replay does not show.
    pub(super) fn stage(&mut self, incident: &Incident, trace: &Trace) -> io::Result<Staged> {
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
        staged
    }

    /// Names the event of `trace` that could not be staged, if there is one.
    pub(super) fn absence(&self, trace: &Trace, staged: &Staged) -> io::Result<Option<Absence>> {
        let (execution, Some(missing)) = (&staged.run.1, staged.missing) else { return Ok(None) };
        let (event, has_remains) = match missing {
            Missing::Race => match &incident_of(trace)?.calls[..] {
                [] => ("the race".to_owned(), false),
                calls => (format!("the race of {}", calls.join(" and ")), false),
            },
            Missing::Fault(index) => {
                let fault = incident_of(trace)?.schedule.injections()[index].clone();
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
        let is_stale = !has_remains && execution.passes() && is_mostly_gone(trace, &self.story(execution)?);
        Ok(Some(Absence { why: protocol::missing_event(&event), is_stale }))
    }
}
