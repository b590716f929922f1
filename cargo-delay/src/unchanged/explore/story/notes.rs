//! Turns the lines of a story (`mod.rs`) into events with a text and a source location, for reports, traces and diagrams.

use super::{
    Story, causes, handlers,
    lines::{Line, Weight},
    page::Page,
    places::{first_line, place},
    requests::{self, is_request},
    timeline::DIAGRAM_COLUMNS,
    why::Why,
};
use delay_formats::{
    event::{Connection, Event, Mark, Verb},
    trace::{Trace, notes::Notes},
};
use delay_sim::wire::{Effect, Fact, Kind};

/// The maximum number of events in a trace or a diagram.
const SAVED_MAX: usize = 500;

/// The maximum number of rows about waits and the disk above a diagram.
const HEADER_ROWS_MAX: usize = 40;

impl Story<'_> {
    /// The user's line, followed by the lines in a dependency if those matter.
    pub(super) fn place(&self, line: &Line<'_>) -> Option<String> {
        let own = first_line(&line.frames);
        if line.event.kind == Kind::Panic && line.within.is_empty() {
            return Some(self.panic(line.event).0).filter(|place| !place.is_empty());
        }
        place(&self.names, own.or_else(|| Some(format!("near {}", line.near.as_ref()?.line.as_ref()?))), &line.within)
    }

    /// The `text` of a `line`, which in a race of requests also names the user's function.
    pub(super) fn placed(&self, text: &str, line: &Line<'_>) -> String {
        if self.execution.has(Fact::NamesHandlers) { handlers::with_function(text, line) } else { text.to_owned() }
    }

    pub(super) fn note(&self, line: &Line<'_>) -> Event {
        let Line { event, lock, is_resumed, .. } = line;
        let remarks = if is_request(line) || event.kind == Kind::Deviation && event.exchange.connection > 0 {
            requests::remarks(line, &self.keys)
        } else {
            let lock =
                lock.and_then(|it| self.locks.get(&it)).filter(|_| self.locks.len() > 1).map(|it| format!("lock {it}"));
            let flags = [is_resumed.then_some("resumed"), line.unlocks.then_some("released")];
            lock.into_iter().chain(flags.into_iter().flatten().map(str::to_owned)).collect()
        };
        let action = match event.kind {
            Kind::Panic => Verb::Panics.with(self.panic(event).1.lines().next().unwrap_or_default()),
            Kind::Spawns | Kind::Begins => line.action(),
            _ if remarks.is_empty() => Verb::Other.with(self.placed(&line.text, line)),
            _ => Verb::Other.with(format!("{} ({})", self.placed(&line.text, line), remarks.join(", "))),
        };
        let process = if event.kind == Kind::HangsUp { &event.exchange.server } else { line.task }.to_owned();
        Event { step: event.step.into(), process, action, place: self.place(line), ..Event::default() }
    }

    /// All visible lines, and the timeline.
    pub(crate) fn notes(&self) -> Vec<Event> {
        let mut notes: Vec<_> =
            self.lines.iter().filter(|line| line.weight > Weight::Hidden).map(|line| self.note(line)).collect();
        if !self.execution.timeline.is_empty() {
            notes.extend(self.timeline_notes(None));
            notes.sort_by_key(|note| note.step);
        }
        notes
    }

    /// The events of a trace. They hold no bytes that were sent or written, and no names of files, which can differ in each run.
    pub(crate) fn trace_notes(&self) -> Vec<Event> {
        if !self.is_about_faults() {
            return self.saved_notes(&[]);
        }
        let mut events = self.timeline_notes(None);
        for value in events.iter_mut().map(|event| &mut event.action.value) {
            // The simulator puts the names of files between backticks.
            *value = value.split('`').step_by(2).collect::<Vec<_>>().join("a file");
        }
        events
    }

    /// The index and the rank of each line that can be shown. The `differences` come first, even if they are hidden otherwise.
    pub(super) fn ranked(&self, differences: &[usize]) -> Vec<(usize, usize)> {
        let ranks = causes::ranks(&self.lines, differences, self.guard().is_some()).into_iter().enumerate();
        ranks.filter_map(|(at, rank)| Some((at, rank?))).collect()
    }

    /// The lines that say the most, without any message that may hold secrets.
    fn saved_notes(&self, differences: &[usize]) -> Vec<Event> {
        let note = |(at, _): (usize, usize)| {
            let (line, mut note) = (&self.lines[at], self.note(&self.lines[at]));
            let (event, exchange) = (line.event, &line.event.exchange);
            let is_fault = self.execution.taken.iter().any(|it| (it.step, it.effect) == (event.step, Effect::Fault));
            match event.kind {
                Kind::Panic if self.may_hold_secrets => note.action = Verb::PanicsSilently.into(),
                Kind::Deviation => note.mark = Some(if is_fault { Mark::Fault } else { Mark::Delay }),
                _ if exchange.connection > 0 => {
                    note.connection = Some(Connection { number: exchange.connection, server: exchange.server.clone() });
                }
                _ => {}
            }
            note.mark = note.mark.or(differences.contains(&at).then_some(Mark::Difference));
            let places = first_line(&line.frames).into_iter().chain(line.within.iter().map(|it| it.line().to_owned()));
            let source: Vec<_> =
                places.filter_map(|place| Some(format!("{place}: {}", self.names.source(&place)?))).collect();
            Event { source: (!source.is_empty()).then(|| source.join("\n")), ..note }
        };
        self.ranked(differences).into_iter().filter(|(_, rank)| *rank < SAVED_MAX).map(note).collect()
    }

    /// What a diagram of this story's `trace` shows, perhaps beside a `passing` story.
    pub(crate) fn diagram_notes(&self, trace: &Trace, passing: Option<&(Self, Why)>) -> Notes {
        let mut header = Page::default();
        for row in &self.saved_violation() {
            header.push(row, 0);
        }
        self.push_waits(&mut header, 1);
        self.push_disk(&mut header, false);
        header.push_summary();
        let events = |story: &Self, differences: &[usize]| {
            if self.is_about_faults() {
                story.timeline_notes(Some(DIAGRAM_COLUMNS))
            } else {
                story.saved_notes(differences)
            }
        };
        Notes {
            head: header.fit(HEADER_ROWS_MAX),
            events: events(self, passing.map_or(&[], |(_, why)| &why.failing)),
            deviations: Some(self.departures()),
            why: passing.map_or_default(|(_, why)| why.rows.clone().into()),
            passing: passing.map(|(story, why)| events(story, &why.passing)),
            ..Notes::bare(trace)
        }
    }
}
