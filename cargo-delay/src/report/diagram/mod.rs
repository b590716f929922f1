//! A trace as a space-time diagram: a lane for each task and node, a row for each event. One file a format draws it.
//!
//! Invariants: only the trace and its notes are read, and no test runs; an event whose wording is not known here is still a row with its
//! text; no text in a diagram has control characters.

pub(crate) mod html;
pub(crate) mod mermaid;
mod messages;
mod row;
pub(crate) mod text;

use crate::report::printable::printable;
use delay_formats::{
    coverage::count,
    trace::{
        Trace, Verdict,
        action::{self, Action, FAULTS, LOOP},
        notes::{MonitorState, Note, Notes},
    },
};
use messages::Message;
use row::{Kind, Row};

/// Further tasks share one lane: a wider picture shows nothing, and each row names its task anyway.
const LANES_MAX: usize = 40;

/// What all formats show.
#[derive(Debug)]
pub(crate) struct Diagram {
    test: String,
    /// The verdict and the size of the execution.
    summary: String,
    violation: Vec<String>,
    /// In order of their first event; never empty.
    lanes: Vec<String>,
    rows: Vec<Row>,
    messages: Vec<Message>,
    monitors: Vec<MonitorState>,
}

impl Diagram {
    /// The diagram of `trace`.
    pub(crate) fn of(trace: &Trace, notes: &Notes) -> Self {
        let mut rows = rows(trace, notes);
        let lanes = assign_lanes(&mut rows);
        let messages = messages::connect(&mut rows);
        // A loop fails as a whole, and a fault keeps its own mark.
        if let Some(last) = rows.last_mut().filter(|row| matches!(row.kind, Kind::Event | Kind::Announcement))
            && trace.verdict == Verdict::Fail
        {
            last.kind = Kind::Failure;
        }
        let (steps, delays) = (count(trace.steps, "step"), count(trace.delays_told(), "delay"));
        let summary = format!("{}: {steps} and {delays} of explorer {}", trace.verdict, trace.explorer);
        Self {
            test: printable(&trace.test.to_string()),
            summary: printable(&summary),
            violation: notes.violation.iter().map(|line| printable(line)).collect(),
            lanes,
            rows,
            messages,
            monitors: notes
                .monitors
                .iter()
                .map(|state| MonitorState { text: one_line(&state.text), ..*state })
                .collect(),
        }
    }

    /// The message that ends in `row`, and the row that sent it.
    fn arrival(&self, row: &Row) -> Option<(&Message, &Row)> {
        let message = &self.messages[row.message?];
        Some((message, &self.rows[message.sent]))
    }

    /// When the message of `row` was sent, for formats whose arrows cannot slope.
    fn sent_at(&self, row: &Row) -> String {
        let words = |(message, sent): (&Message, &Row)| {
            format!(" (sent at {}{})", sent.step, if message.is_guess { "?" } else { "" })
        };
        self.arrival(row).map(words).unwrap_or_default()
    }
}

impl Row {
    fn of(line: &Note) -> Self {
        let action = Action::of(&line.text);
        let (kind, actor) = match line.process.as_str() {
            FAULTS => (Kind::Fault, ""),
            LOOP => (Kind::Loop, ""),
            actor if action.node().is_some() => (Kind::Fault, actor),
            actor if action == Action::Announces => (Kind::Announcement, actor),
            actor => (Kind::Event, actor),
        };
        Self {
            place: line.place.as_deref().map(printable),
            sent: line.sent,
            ..Self::new(line.step, kind, actor, &line.text)
        }
    }

    fn new(step: u64, kind: Kind, actor: &str, text: &str) -> Self {
        Self {
            step,
            actor: printable(actor),
            text: one_line(text),
            kind,
            place: None,
            sent: None,
            lane: None,
            message: None,
        }
    }

    fn action(&self) -> Action<'_> {
        Action::of(&self.text)
    }

    /// What follows its text, in formats without a column for it.
    fn at(&self) -> String {
        self.place.as_ref().map(|place| format!(", at {place}")).unwrap_or_default()
    }

    /// What stands before its text.
    fn subject(&self) -> &str {
        match (self.actor.as_str(), self.kind) {
            ("", Kind::Fault) => "fault:",
            ("", _) => "--",
            (actor, _) => actor,
        }
    }
}

fn one_line(text: &str) -> String {
    printable(&text.lines().map(str::trim).collect::<Vec<_>>().join(" "))
}

/// The events, with each deviation before the step that it chose.
fn rows(trace: &Trace, notes: &Notes) -> Vec<Row> {
    let mut rows = Vec::new();
    // An execution that left its trace was not made by the trace's deviations.
    let is_followed = matches!(trace.verdict, Verdict::Fail | Verdict::Pass);
    // There a deviation names the task that is held back, and has an event of its own.
    let is_unchanged = trace.explorer.starts_with(delay_sim::wire::Settings::PREFIX);
    let mut deviations = trace.schedule.iter().zip(&notes.chosen).filter(|_| is_followed && !is_unchanged).peekable();
    for line in &notes.events {
        if is_unchanged && action::is_delay(&line.text) {
            let place = line.place.as_ref().map_or_else(String::new, |place| format!(", at {place}"));
            rows.push(Row::new(line.step, Kind::Delay, "", &format!("{} {}{place}", line.process, line.text)));
            continue;
        }
        while let Some((deviation, mover)) = deviations.next_if(|(deviation, _)| u64::from(deviation.step) < line.step)
        {
            let text = format!("{}: now {mover}", count(deviation.delays.into(), "delay"));
            rows.push(Row::new(u64::from(deviation.step) + 1, Kind::Delay, "", &text));
        }
        rows.push(Row::of(line));
    }
    rows
}

/// Puts each row in its lane and returns the names of the lanes.
fn assign_lanes(rows: &mut [Row]) -> Vec<String> {
    let mut lanes: Vec<String> = Vec::new();
    for row in rows {
        let name = row.action().node().unwrap_or(&row.actor);
        if name.is_empty() {
            continue;
        }
        let lane = lanes.iter().position(|lane| lane == name).unwrap_or(lanes.len()).min(LANES_MAX);
        if lane == lanes.len() {
            lanes.push(if lane == LANES_MAX { "(others)" } else { name }.to_owned());
        }
        row.lane = Some(lane);
    }
    if lanes.is_empty() {
        lanes.push("main".to_owned());
    }
    lanes
}

#[cfg(test)]
mod tests;
