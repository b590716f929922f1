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
        notes::{Connection, Mark, MonitorState, Note, Notes},
    },
};
use messages::Message;
use row::{Kind, Row};
use std::collections::{BTreeMap, BTreeSet};

/// Further tasks share one lane: a wider picture shows nothing, and each row names its task anyway.
const LANES_MAX: usize = 40;

/// What all formats show.
#[derive(Debug)]
pub(crate) struct Diagram {
    test: String,
    /// The verdict and the size of the execution.
    summary: String,
    violation: Vec<String>,
    /// The tasks and nodes in order of their first event, then the connections and the servers; never empty.
    lanes: Vec<String>,
    rows: Vec<Row>,
    messages: Vec<Message>,
    monitors: Vec<MonitorState>,
    /// The test runs in the simulator, which knows neither messages nor monitors.
    is_unchanged: bool,
    /// How a passing execution differs, and its rows. It has the same lanes.
    why: Vec<String>,
    passing: Option<Vec<Row>>,
}

impl Diagram {
    /// The diagram of `trace`.
    pub(crate) fn of(trace: &Trace, notes: &Notes) -> Self {
        let is_unchanged = trace.explorer.starts_with(delay_sim::wire::Settings::PREFIX);
        let mut rows = if is_unchanged { unchanged_rows(&notes.events) } else { rows(trace, notes) };
        let mut passing = notes.passing.as_ref().map(|passing| unchanged_rows(&passing.events));
        let lanes = assign_lanes(rows.iter_mut().chain(passing.iter_mut().flatten()).collect(), is_unchanged);
        let messages = messages::connect(&mut rows);
        // A loop fails as a whole, and a fault keeps its own mark.
        if let Some(last) = rows.last_mut().filter(|row| matches!(row.kind, Kind::Event | Kind::Announcement))
            && trace.verdict == Verdict::Fail
        {
            last.kind = Kind::Failure;
        }
        // Without notes, only the wording of its events tells the delays of an unchanged test from its faults.
        let has_only_delays = rows.iter().filter(|row| row.kind == Kind::Delay).count() >= trace.schedule.len();
        let noun = if is_unchanged && !has_only_delays { "deviation" } else { "delay" };
        let deviations = notes
            .deviations
            .clone()
            .unwrap_or_else(|| format!("{} of explorer {}", count(trace.delays_told(), noun), trace.explorer));
        let summary = format!("{}: {} and {deviations}", trace.verdict, count(trace.steps, "step"));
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
            is_unchanged,
            why: notes.passing.iter().flat_map(|passing| &passing.why).map(|line| printable(line)).collect(),
            passing,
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
            source: None,
            connection: None,
            route: None,
            sent: None,
            lane: None,
            message: None,
        }
    }

    fn action(&self) -> Action<'_> {
        Action::of(&self.text)
    }

    /// If it uses a connection: its own lane, that of the connection, and the lane at which its arrow ends.
    fn path(&self) -> Option<[usize; 3]> {
        let (from, [connection, server]) = self.lane.zip(self.route)?;
        Some([from, connection, if from == server { connection } else { server }])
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
    let mut deviations = trace.schedule.iter().zip(&notes.chosen).filter(|_| is_followed).peekable();
    for line in &notes.events {
        while let Some((deviation, mover)) = deviations.next_if(|(deviation, _)| u64::from(deviation.step) < line.step)
        {
            let text = format!("{}: now {mover}", count(deviation.delays.into(), "delay"));
            rows.push(Row::new(u64::from(deviation.step) + 1, Kind::Delay, "", &text));
        }
        rows.push(Row::of(line));
    }
    rows
}

/// The events of an unchanged test, whose deviations have events of their own.
fn unchanged_rows(events: &[Note]) -> Vec<Row> {
    let row = |note: &Note| {
        let row = Row::of(note);
        let kind = match note.mark {
            Some(Mark::Fault) => Kind::Fault,
            Some(Mark::Delay) => Kind::Delay,
            Some(Mark::Difference) => Kind::Difference,
            None if action::is_delay(&note.text) => Kind::Delay,
            None => row.kind,
        };
        let source = note.source.as_ref().map(|it| it.lines().map(printable).collect::<Vec<_>>().join("\n"));
        let connection = note.connection.as_ref().map(|it| Connection { server: printable(&it.server), ..*it });
        Row { kind, source, connection, ..row }
    };
    events.iter().map(row).collect()
}

/// Puts each row in its lane and returns the names of the lanes.
fn assign_lanes(mut rows: Vec<&mut Row>, is_unchanged: bool) -> Vec<String> {
    let mut lanes: Vec<String> = Vec::new();
    let mut lane_of = |name: &str| {
        let lane = lanes.iter().position(|lane| lane == name).unwrap_or(lanes.len()).min(LANES_MAX);
        if lane == lanes.len() {
            lanes.push(if lane == LANES_MAX { "(others)" } else { name }.to_owned());
        }
        lane
    };
    for row in &mut rows {
        let name = row.action().node().filter(|_| !is_unchanged).unwrap_or(&row.actor);
        let is_server = row.connection.as_ref().is_some_and(|connection| connection.server == name);
        row.lane = (!name.is_empty() && !is_server).then(|| lane_of(name));
    }
    let numbers: BTreeSet<u32> = rows.iter().filter_map(|row| Some(row.connection.as_ref()?.number)).collect();
    let connections: BTreeMap<_, _> =
        numbers.into_iter().map(|it| (it, lane_of(&format!("connection {it}")))).collect();
    for row in rows {
        row.route = row.connection.as_ref().map(|it| [connections[&it.number], lane_of(&it.server)]);
        row.lane = row.lane.or(row.route.map(|[_, server]| server));
    }
    if lanes.is_empty() {
        lanes.push("main".to_owned());
    }
    lanes
}

#[cfg(test)]
mod tests;
