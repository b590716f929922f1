//! Reads from the trace of an unchanged test what a pin has to repeat: its delays and faults, its racing calls and its messages.

use delay_driver::pins::{Incident, Message};
use delay_formats::{
    event::{Event, Verb},
    trace::{self, Trace},
};
use delay_sim::{
    scenario::{CALLER, Scenario},
    wire::{Deviation, Label, Schedule, Settings},
};
use std::{collections::BTreeSet, io};

/// Stands between a task and the text of a label, as in `task 1, at Mutex::lock in Cart::add`.
pub(super) const BEFORE_LABEL: &str = ", ";

pub(super) fn deviation_of(saved: &trace::Deviation) -> Deviation {
    let labelled = saved.process.split_once(BEFORE_LABEL).map(|(process, text)| (process, Label::of(text)));
    let (process, label) = labelled.unwrap_or((&saved.process, Label::ANY));
    Deviation { process: process.replace([',', '\t', '\n'], ""), label, nth: saved.nth, alternative: saved.delays }
}

/// Whether a deviation is no delay, but an outcome such as a fault or a short read.
fn is_choice(saved: &trace::Deviation) -> bool {
    saved.process.split_once(BEFORE_LABEL).is_some_and(|(_, label)| label.starts_with("within "))
}

/// The names of the racing calls by slot. A long trace leaves events out, and only some titles name the calls.
fn racing_calls(trace: &Trace, scenario: &Scenario) -> Vec<String> {
    let begun_by = |caller| {
        let events = trace.events.iter().filter(move |it| it.process == format!("{CALLER}{caller}"));
        events.map(trace::Line::action).filter(|action| action.verb == Verb::Begins).map(|action| action.value)
    };
    let in_events = (1..=scenario.callers.len()).flat_map(begun_by).collect();
    let in_title = trace.violation.first().map_or_else(Vec::new, |title| calls_in_title(title));
    let names = [in_title, in_events].into_iter().find(|names| names.len() == scenario.racing_slots().len());
    names.unwrap_or_default()
}

/// The calls that the title of a race names. A name with a comma comes back in parts.
fn calls_in_title(title: &str) -> Vec<String> {
    let names = title.strip_prefix("no serial order of ").and_then(|rest| rest.strip_suffix(" gives this outcome"));
    names
        .into_iter()
        .flat_map(|names| names.split(" and "))
        .flat_map(|names| names.split(", "))
        .map(str::to_owned)
        .collect()
}

/// The messages among the events of a trace, oldest first. The value of each reads like "12 bytes (at 7 ms)".
fn saved_messages(trace: &Trace) -> Vec<Message> {
    let messages = trace.events.iter().filter_map(|line| {
        let send = Some(line.action()).filter(|action| action.verb == Verb::Sends)?;
        let [length, _, "(at", time, "ms)"] = send.value.split(' ').collect::<Vec<_>>()[..] else { return None };
        Some(Message {
            time: time.parse().ok()?,
            length: length.parse().ok()?,
            hosts: [line.process.clone(), send.object],
        })
    });
    messages.collect()
}

pub(super) fn incident_of(trace: &Trace) -> io::Result<Incident> {
    let settings: Settings =
        trace.explorer.parse().map_err(|why| io::Error::other(format!("cannot follow the trace: {why}")))?;
    Ok(Incident {
        calls: settings.scenario.as_ref().map_or_else(Vec::new, |scenario| racing_calls(trace, scenario)),
        messages: saved_messages(trace),
        choices: trace.schedule.iter().filter(|it| is_choice(it)).map(|it| deviation_of(it).label).collect(),
        schedule: Schedule::new(settings, trace.seed, trace.schedule.iter().map(deviation_of).collect()),
    })
}

/// Keeps only the letters of an event's text, so that the text still matches after an edit has changed a task's number or a list's length.
pub(super) fn letters(text: &str) -> String {
    text.replace(|it: char| !it.is_alphabetic(), "")
}

/// The first outcome that a deviation of a `trace` has chosen, and that is not among the `events` of an execution. A deviation holds
/// only the number of its outcome, and another revision of the simulator may give that number to another one.
pub(super) fn lost_outcome(trace: &Trace, events: &[Event]) -> Option<String> {
    let now: BTreeSet<_> = events.iter().map(|it| letters(&it.action.saved())).collect();
    let is_chosen =
        |line: &&trace::Line| trace.schedule.iter().any(|it| is_choice(it) && u64::from(it.step) + 1 == line.step);
    let lost = trace.events.iter().filter(is_chosen).find(|line| !now.contains(&letters(&line.text)))?;
    Some(format!("{} {}", lost.process, lost.text))
}

/// Whether most kinds of event in a `trace` are not among the `events` of an execution. The delays and the panic do not count, nor do remarks in brackets.
pub(super) fn is_mostly_gone(trace: &Trace, events: &[Event]) -> bool {
    let kind = |text: &str| letters(text.split(" (").next().unwrap_or_default());
    let recorded = trace.events.iter().filter(|it| !it.text.starts_with("is ") && !it.text.starts_with("panics"));
    let then: BTreeSet<_> = recorded.map(|it| kind(&it.text)).collect();
    let now = events.iter().map(|it| kind(&it.action.saved())).collect();
    2 * then.difference(&now).count() > then.len()
}
