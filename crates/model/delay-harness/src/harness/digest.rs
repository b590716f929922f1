//! The middle of the report of a long execution: its deviations, then as many of its most important events as there is room for.

use super::{
    places::{Places, is_own, short},
    schedule,
    sentences::{Sentences, sentence},
};
use crate::replay::{
    deviations::{Deviation, Kind, Stall},
    story::Story,
};
use delay_formats::{
    coverage::count,
    report::{Report, Row},
    verdict::{Goal, Violation, place},
};
use std::{cmp::Reverse, collections::BTreeSet, time::Duration};

/// The maximum number of deviations that are listed.
const DEVIATIONS_MAX: usize = 6;
/// The row about a message that was received late shows at most this many characters of that event.
const RECEIPT_COLUMNS_MAX: usize = 48;
/// The maximum number of tasks whose waits are listed.
const WAITS_MAX: usize = 3;
/// The tasks of so many of the most important events count as involved in the failure.
const INVOLVING_EVENTS: usize = 12;
/// So many events are shown even if the rest of the report leaves no room.
const EVENTS_MIN: usize = 10;

/// A story with its events in the order of their importance.
pub(super) struct Digest<'s> {
    story: &'s Story,
    highlights: Vec<usize>,
    columns: usize,
    pub(super) sentences: Sentences,
}

impl<'s> Digest<'s> {
    pub(super) fn of(story: &'s Story, columns: usize) -> Self {
        let sentences = Sentences { places: Places::brief(story, columns) };
        Self { story, highlights: story.highlights(is_own), columns, sentences }
    }

    /// The list of deviations. If there are too many, faults and long stalls are preferred.
    pub(super) fn deviations(&self) -> Vec<Row> {
        let mut listed: Vec<&Deviation> = self.story.deviations.iter().collect();
        listed.sort_by_key(|deviation| match &deviation.kind {
            Kind::Fault(_) | Kind::Recovery(_) => Reverse(Duration::MAX),
            Kind::Pause(Stall { lasts, .. }) | Kind::LateInput { lasts, .. } => Reverse(*lasts),
            Kind::EarlyTimer(_) | Kind::Choice(_) => Reverse(Duration::from_nanos(1)),
        });
        let others = listed.split_off(listed.len().min(DEVIATIONS_MAX));
        listed.sort_by_key(|deviation| deviation.step);
        if listed.is_empty() {
            return Vec::new();
        }
        let mut rows = vec![Row::BLANK, Row::verbatim("how this schedule differs from the default one:")];
        for deviation in listed {
            let (kind, what) = self.describe(deviation);
            rows.push(self.sentences.item(&format!("{kind} in step {}: {what}", deviation.step)));
        }
        if !others.is_empty() {
            rows.push(Row::Item(format!("and {} more", others.len())));
        }
        rows
    }

    fn describe(&self, deviation: &Deviation) -> (&'static str, String) {
        let event = |at: &usize| sentence(&self.story.events[*at]);
        match &deviation.kind {
            Kind::Fault(at) => ("fault", event(at)),
            Kind::Recovery(at) => ("recovery", event(at)),
            Kind::EarlyTimer(at) => ("early timer", event(at)),
            Kind::Choice(at) => ("choice", event(at)),
            Kind::LateInput { process, lasts, taken } => {
                let how_long = if lasts.is_zero() { String::new() } else { format!(" for {lasts:?}") };
                let until = taken.as_ref().map_or("the end".to_owned(), |at| {
                    let event = &self.story.events[*at];
                    let text = event.action.first_line();
                    // The list of events has the whole of a long message.
                    let cut =
                        text.char_indices().nth(RECEIPT_COLUMNS_MAX).map(|(end, _)| format!("{}..", &text[..end]));
                    format!("step {}, where it {}", event.step, cut.unwrap_or(text))
                });
                ("late input", format!("{process} leaves an input waiting{how_long}, until {until}"))
            }
            Kind::Pause(Stall { process, lasts, until, after, .. }) => {
                let site = after.and_then(|at| self.story.events[at].user_site());
                let after = site.map_or_default(|site| format!(" after {}", short(&place(site))));
                let until = until.map_or("the end".to_owned(), |step| format!("step {step}"));
                if lasts.is_zero() {
                    ("order", format!("{process} lets others go first{after}, until {until}"))
                } else {
                    ("stall", format!("{process} stands still for {lasts:?}{after}, until {until}"))
                }
            }
        }
    }

    /// What the tasks that are involved in the failure wait for, those that have waited longest first.
    pub(super) fn waits(&self) -> Vec<Row> {
        let Story { events, waits, violation, .. } = self.story;
        // Many tasks announce something that has no part in the failure.
        let involving =
            self.highlights.iter().map(|at| &events[*at]).filter(|event| !event.action.verb.is_announcement());
        let rank = |process: &str| involving.clone().take(INVOLVING_EVENTS).position(|event| event.process == process);
        // A body that hangs may wait for a task that has no part in the last events.
        let is_hang = matches!(violation, Some(Violation::DeadEnd { at, .. }) if at.goal == Goal::Body);
        let mut involved: Vec<_> = waits.iter().filter(|it| is_hang || rank(&it.wait.process).is_some()).collect();
        involved.sort_by_key(|it| (it.since, rank(&it.wait.process).unwrap_or(usize::MAX)));
        self.sentences.blocked(involved.into_iter().take(WAITS_MAX))
    }

    /// The most important events in about so many lines, in the order in which they happen.
    pub(super) fn schedule(&self, lines: usize) -> Vec<Row> {
        let places = &self.sentences.places;
        let table = |shown: usize| {
            let shown: BTreeSet<usize> = self.highlights.iter().copied().take(shown).collect();
            let mut rows: Vec<Row> = shown.iter().map(|at| schedule::row(self.story, *at, places)).collect();
            let mut notes = vec![format!("{} of {}", shown.len(), count(self.story.events.len() as u64, "event"))];
            notes.push("`cargo delay show` has all".to_owned());
            notes.extend(shown.iter().any(|at| self.story.chain.contains(at)).then(|| "> marks causes".to_owned()));
            notes.extend(places.legend());
            rows.push(Row::sentence("(", notes.join("; ") + ")"));
            Report { rows, columns: Some(self.columns) }
        };
        let counts = (EVENTS_MIN + 1..=self.highlights.len().min(lines)).rev();
        counts.map(table).find(|report| report.height() <= lines).unwrap_or_else(|| table(EVENTS_MIN)).rows
    }
}
