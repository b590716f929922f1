//! Tells what the hosts of an execution have sent and written, and which faults they have met, in virtual time.

mod differences;
mod payload;
mod ranks;
mod rows;
mod senders;
mod sentences;

use super::{
    Story,
    page::Page,
    places::{Within, first_line},
};
use delay_binaries::names::Frame;
use delay_formats::{
    event::{Event, FAULTS, Mark, Verb},
    numbers::count,
    report,
};
use delay_sim::wire::{Act, Activity, Effect, Fate, Injection, Kind, MILLISECOND, Site};
use rows::{Row, is_turning_point};
use senders::Senders;
use sentences::Wording;
pub(crate) use sentences::fault_name;
use std::{
    collections::{HashMap, HashSet},
    rc::Rc,
};

/// How much of a message a diagram shows.
pub(super) const DIAGRAM_COLUMNS: usize = 80;

/// Fewer consecutive rows than this are not left out, because the mark of their gap would take almost as much room.
const GAP_ROWS_MIN: usize = 3;

/// The most rows in a trace or a diagram, and the most activities of each row.
const SAVED_ROWS_MAX: usize = 150;
const SAVED_PARTS_MAX: usize = 4;

/// The lines of a timeline that shows the ranks below `limit`. Each is one row, or several that are left out.
fn runs<'r, 'a>(rows: &'r [Row<'a>], limit: usize) -> impl Iterator<Item = &'r [Row<'a>]> {
    let runs = rows.chunk_by(move |a, b| a.rank >= limit && b.rank >= limit);
    runs.flat_map(|run| run.chunks(if run.len() < GAP_ROWS_MIN { 1 } else { run.len() }))
}

impl<'a> Story<'a> {
    /// The timeline up to the failure.
    fn activities(&self) -> &'a [Activity] {
        let (all, panic) = (&self.execution.timeline, self.events.last().filter(|it| it.kind == Kind::Panic));
        let end = panic.and_then(|panic| all.iter().position(|it| it.act == Act::Panic && it.source == panic.address));
        &all[..end.map_or(all.len(), |at| at + 1)]
    }

    /// Whether the timeline says more than the steps of the tasks do, because the execution has no deviations but faults.
    pub(super) fn is_about_hosts(&self) -> bool {
        !self.activities().is_empty() && self.execution.taken.iter().all(|it| it.effect == Effect::Fault)
    }

    /// Whether the execution has a timeline and a fault, and no deviation that is not a fault.
    pub(super) fn is_about_faults(&self) -> bool {
        self.is_about_hosts() && self.activities().iter().any(Activity::is_disruption)
    }

    /// Whether a node has crashed, or the network has had an outage.
    pub(super) fn has_outage(&self) -> bool {
        self.activities().iter().any(|it| matches!(it.act, Act::Crash | Act::Outage))
    }

    /// Such as "of a at 7 ms", if the timeline has a crash whose state of the disk is chosen at this `step`.
    pub(super) fn crash_at(&self, step: u32) -> Option<String> {
        let is_it = |it: &&Activity| it.act == Act::Crash && (it.step..=it.step + 1).contains(&step);
        let (crashes, hosts) = (self.execution.timeline.iter().filter(is_it), self.execution.hosts());
        let crashes: Vec<_> = crashes.map(|it| format!("of {} at {} ms", hosts[it.host], it.time)).collect();
        (!crashes.is_empty()).then(|| super::listed(&crashes))
    }

    /// The rows with their ranks. Only a report has `prints`, so that no trace depends on them.
    fn rows(&self, prints: bool) -> Vec<Row<'a>> {
        let crashes: Vec<_> = self.activities().iter().filter(|it| it.act == Act::Crash).collect();
        let (mut closed, mut last_deviation, mut last_panic) = (HashSet::new(), None, None);
        let panic = self.events.last().filter(|it| it.kind == Kind::Panic);
        let (message, mut last_send) = (panic.map(|it| self.execution.panic_text(it).1).unwrap_or_default(), None);
        ranks::ranked(self.activities(), &message, |it| match it.act {
            Act::Panic => {
                last_panic = Some(it.step);
                true
            }
            // The messages of panics and of the test harness are not the program's prints.
            Act::Print => prints && last_panic != Some(it.step) && (it.host != 0 || it.site.own != 0),
            Act::Send => {
                last_send = Some((it.host, it.connection, it.time));
                true
            }
            Act::Timer => it.site.own != 0 && self.calls.at(it.stack, it.site, true).is_timeout,
            Act::Start => crashes.iter().any(|crash| crash.host == it.host && crash.step <= it.step),
            Act::Deviation => {
                last_deviation = Some(it.step);
                true
            }
            // The deviation has said so.
            Act::Failure => last_deviation != Some(it.step),
            // The second end of a connection only follows the first.
            Act::Close if !closed.insert(it.connection) => false,
            // A server that answers and hangs up has said all in its answer.
            Act::Close if last_send == Some((it.host, it.connection, it.time)) => false,
            // A crash closes all connections of its node.
            Act::Close => {
                !crashes.iter().any(|crash| crash.host == it.host && (crash.step..=crash.step + 1).contains(&it.step))
            }
            _ => true,
        })
    }

    /// The user's frames of an `activity`, or those of a dependency if it has none.
    fn frames(&self, activity: &Activity) -> Vec<Rc<Frame>> {
        let call = self.calls.at(activity.stack, activity.site, false);
        if call.own.is_empty() { call.library.clone() } else { call.own.clone() }
    }

    /// The frame that has sent or written each message and record, by its stack and site.
    fn senders(&self) -> HashMap<(u32, Site), Rc<Frame>> {
        let writes = self.activities().iter().filter(|it| matches!(it.act, Act::Send | Act::Write));
        let writes: HashMap<_, _> = writes.map(|it| ((it.stack, it.site), it)).collect();
        let mut senders = Senders::default();
        for write in writes.values() {
            senders.add(&self.frames(write));
        }
        writes.into_iter().filter_map(|(key, it)| Some((key, senders.of(&self.frames(it))?))).collect()
    }

    /// The user's line, or else the line in a dependency.
    fn activity_place(&self, activity: &Activity, wording: &Wording<'_>) -> Option<String> {
        let call = self.calls.at(activity.stack, activity.site, false);
        let in_library =
            || Within::deepest(&call).filter(|_| activity.act == Act::Panic).map(|it| it.line().to_owned());
        wording.sender(activity).and_then(|it| it.line.clone()).or_else(|| first_line(&call.own)).or_else(in_library)
    }

    /// A second line in the same file is shown by its number.
    fn row_place(&self, row: &Row<'_>, wording: &Wording<'_>) -> String {
        let [first, last] =
            [0, row.parts.len() - 1].map(|at| self.activity_place(row.parts[at], wording).unwrap_or_default());
        match last.rsplit_once(':').filter(|_| first != last) {
            Some((file, line)) if first.starts_with(file) => format!("{first}, {line}"),
            _ => first,
        }
    }

    /// Adds the faults of the incident and the timeline. `most` limits the lines of the timeline, and `columns` each payload.
    pub(super) fn push_timeline(&self, page: &mut Page, most: usize, columns: usize) {
        let rows = self.rows(self.shows_bytes);
        let Some(end) = rows.last().map(|row| row.parts[0].time) else { return };
        let (mut lines, faults) = (Vec::new(), self.injections());
        lines.extend(faults.first().into_iter().flat_map(|_| [report::Row::BLANK, report::Row::verbatim("incident:")]));
        for fault in &faults {
            let text = fault_name(fault) + &sentences::duration(fault, self.activities(), end);
            lines.push(report::Row::Turn { now: Some(fault.at * MILLISECOND), text });
        }
        lines.extend([report::Row::BLANK, report::Row::verbatim("timeline, in virtual time:")]);
        let limit = (0..=most).rfind(|limit| runs(&rows, *limit).count() <= most).unwrap_or(0);
        let shown = runs(&rows, limit).filter(|run| run.len() == 1).flatten();
        let wording = Wording::new(self.execution, self.senders(), shown, self.shows_bytes.then_some(columns));
        lines.extend(runs(&rows, limit).map(|run| {
            let [row] = run else {
                return report::Row::Aside(format!("({} left out)", count(run.len() as u64, "row")));
            };
            let (first, text, place) = (row.parts[0], wording.row(row), self.row_place(row, &wording));
            let (now, place) = (first.time * MILLISECOND, Some(place).filter(|place| !place.is_empty()));
            if is_turning_point(first) {
                return report::Row::Turn {
                    now: Some(now),
                    text: text + &place.map(|it| format!(", at {it}")).unwrap_or_default(),
                };
            }
            let (process, action) = (wording.host(first).to_owned(), Verb::Other.with(text));
            report::Row::Moment(Box::new(Event {
                step: first.step.into(),
                now,
                process,
                action,
                place,
                ..Event::default()
            }))
        }));
        page.push_extra(lines);
    }

    /// The faults of the incident that have come before the failure.
    pub(super) fn injections(&self) -> Vec<Injection> {
        let end = self.activities().last().map_or(0, |it| it.time);
        self.execution.injections().into_iter().filter(|it| it.at <= end).collect()
    }

    /// The most telling activities as events, for a diagram or a trace. Without `columns` they hold no bytes.
    pub(super) fn timeline_notes(&self, columns: Option<usize>) -> Vec<Event> {
        let (all, mut rows) = (self.activities(), self.rows(false));
        rows.retain(|row| row.rank < SAVED_ROWS_MAX);
        let wording = Wording::new(self.execution, self.senders(), &rows, columns.filter(|_| self.shows_bytes));
        let saved: HashSet<_> = rows.into_iter().flat_map(|row| row.parts.into_iter().take(SAVED_PARTS_MAX)).collect();
        let mut notes = Vec::new();
        for activity in all {
            let sent = if activity.act == Act::Receive { &all[activity.source] } else { activity };
            if !saved.contains(sent) {
                continue;
            }
            let (host, peer, time) = (wording.host(activity), &wording.hosts[activity.peer], sent.time);
            let value = format!("{} (at {time} ms)", wording.payload(&[sent]));
            let sentence = || Verb::Other.with(format!("{} (at {time} ms)", wording.parts(&[activity], true)));
            let (process, action) = match activity.act {
                Act::Send => (host, Verb::Sends.with(&value).on(peer)),
                Act::Receive => (host, Verb::Receives.with(&value).on(peer)),
                Act::Panic => (host, Verb::PanicsSilently.into()),
                _ if is_turning_point(activity) => (FAULTS, sentence()),
                _ => (host, sentence()),
            };
            let place = self.activity_place(activity, &wording);
            let source = place.as_ref().and_then(|place| Some(format!("{place}: {}", self.names.source(place)?)));
            let (step, sent, mark) =
                (activity.step.into(), Some(sent.step.into()), (activity.act == Act::Loss).then_some(Mark::Fault));
            notes.push(Event {
                step,
                process: process.to_owned(),
                action,
                place,
                sent,
                source,
                mark,
                ..Event::default()
            });
            if activity.act == Act::Send && matches!(activity.fate, Fate::Lost | Fate::Unsent) {
                notes.push(Event {
                    step,
                    process: FAULTS.to_owned(),
                    action: Verb::Loses.with(value).on(peer),
                    ..Event::default()
                });
            }
        }
        notes
    }
}
