//! Draws a trace as a diagram, with a lane for each task and node and a row for each event. Start with `Diagram` in this file. `text.rs`,
//! `mermaid.rs` and `html.rs` each draw one format.
//!
//! Invariants: this module reads only the trace and its notes, and runs no test. An event of an unknown kind still gets a row with its
//! text. No text in a diagram has control characters.

pub(crate) mod html;
pub(crate) mod mermaid;
mod messages;
mod row;
pub(crate) mod text;

use crate::report::printable::printable;
use delay_formats::{
    coverage::count,
    event::{Action, Connection, Event, FAULTS, LOOP, Mark, Verb},
    report::Report,
    trace::{
        Trace, Verdict,
        notes::{MonitorState, Notes},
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
    /// How a passing execution differs.
    why: Vec<String>,
    /// The rows of that execution, which has the same lanes.
    passing: Option<Vec<Row>>,
}

impl Diagram {
    /// The diagram of `trace`.
    pub(crate) fn of(trace: &Trace, notes: &Notes) -> Self {
        let is_unchanged = trace.is_unchanged();
        let mut rows = rows(trace, notes);
        let mut passing = notes.passing.as_ref().map(|passing| passing.iter().map(Row::of).collect::<Vec<_>>());
        let lanes = assign_lanes(rows.iter_mut().chain(passing.iter_mut().flatten()).collect(), is_unchanged);
        let messages = messages::connect(&mut rows);
        // Unless the notes name another event, the last one fails. But a loop fails as a whole, and a fault keeps its own mark.
        if trace.verdict == Verdict::Fail
            && rows.iter().all(|row| row.kind != Kind::Failure)
            && let Some(last) = rows.last_mut().filter(|row| matches!(row.kind, Kind::Event | Kind::Announcement))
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
            violation: lines(&notes.head),
            lanes,
            rows,
            messages,
            monitors: notes
                .monitors
                .iter()
                .map(|state| MonitorState { text: one_line(&state.text), ..*state })
                .collect(),
            is_unchanged,
            why: lines(&notes.why),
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
        self.arrival(row).map_or_default(words)
    }
}

impl Row {
    fn of(event: &Event) -> Self {
        let Event { step, now, process, action, place, source, sent, connection, mark, is_cause } = event;
        let kind = match mark {
            Some(Mark::Fault) => Kind::Fault,
            Some(Mark::Delay) => Kind::Delay,
            Some(Mark::Difference) => Kind::Difference,
            _ if process == FAULTS || action.node().is_some() => Kind::Fault,
            _ if process == LOOP => Kind::Loop,
            Some(Mark::Failure) => Kind::Failure,
            _ if action.verb.is_announcement() => Kind::Announcement,
            _ => Kind::Event,
        };
        let [value, object, peer] = [&action.value, &action.object, &action.peer].map(|text| one_line(text));
        Self {
            step: *step,
            now: *now,
            is_cause: *is_cause,
            actor: if process == FAULTS || process == LOOP { String::new() } else { printable(process) },
            text: one_line(&action.to_string()),
            action: Action { value, object, peer, ..action.clone() },
            kind,
            place: place.as_deref().map(printable),
            source: source.as_ref().map(|it| it.lines().map(printable).collect::<Vec<_>>().join("\n")),
            connection: connection.as_ref().map(|it| Connection { server: printable(&it.server), ..*it }),
            route: None,
            sent: *sent,
            lane: None,
            message: None,
        }
    }

    /// If it uses a connection: its own lane, that of the connection, and the lane at which its arrow ends.
    fn path(&self) -> Option<[usize; 3]> {
        let (from, [connection, server]) = self.lane.zip(self.route)?;
        Some([from, connection, if from == server { connection } else { server }])
    }

    /// What follows its text, in formats without a column for it.
    fn at(&self) -> String {
        self.place.as_ref().map_or_default(|place| format!(", at {place}"))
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

fn lines(report: &Report) -> Vec<String> {
    report.to_string().lines().map(printable).collect()
}

fn one_line(text: &str) -> String {
    printable(&text.lines().map(str::trim).collect::<Vec<_>>().join(" "))
}

/// The events, with each deviation before the step that it chose.
fn rows(trace: &Trace, notes: &Notes) -> Vec<Row> {
    let mut rows: Vec<Row> = Vec::new();
    // An execution that left its trace was not made by the trace's deviations. Those of an unchanged test have events of their own.
    let is_followed = matches!(trace.verdict, Verdict::Fail | Verdict::Pass) && !trace.is_unchanged();
    let mut deviations = trace.schedule.iter().zip(&notes.chosen).filter(|_| is_followed).peekable();
    for line in &notes.events {
        while let Some((deviation, mover)) = deviations.next_if(|(deviation, _)| u64::from(deviation.step) < line.step)
        {
            let action = Verb::Other.with(format!("{}: now {mover}", count(deviation.delays.into(), "delay")));
            let (step, now) = (u64::from(deviation.step) + 1, rows.last().map_or(0, |row| row.now));
            rows.push(Row::of(&Event { step, now, action, mark: Some(Mark::Delay), ..Event::default() }));
        }
        rows.push(Row::of(line));
    }
    rows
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
        let name = row.action.node().filter(|_| !is_unchanged).unwrap_or(&row.actor);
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
