//! The *timeline* in a report: what the hosts of an execution have sent and written, and which faults they have met, in virtual time.
//! Start with this file, then read `rows.rs`, which makes the rows, and `ranks.rs`, which ranks them for a short report.

mod contrast;
mod differences;
mod logs;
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
use delay_binaries::{code_map::short_path, names::Frame};
use delay_driver::execution::Execution;
use delay_formats::{
    event::{Event, FAULTS, Mark, Verb},
    report,
};
use delay_sim::wire::{Act, Activity, Code, Effect, Fate, Injection, Kind, MILLISECOND, Site};
use logs::Header;
pub(crate) use logs::LogFilter;
use ranks::Ranking;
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

/// The columns that a row needs for its time, and between its parts.
const MARGIN_COLUMNS: usize = 18;
/// The minimum width of a row's text, however long the `file:line` beside it is.
const SENTENCE_COLUMNS_MIN: usize = 60;
/// The maximum number of rows in a trace or a diagram, and of activities in each row.
const SAVED_ROWS_MAX: usize = 150;
const SAVED_PARTS_MAX: usize = 4;

/// Turns a `place` such as `raft-0.7.0/src/log.rs:3` into `raft/log.rs:3`.
fn without_version(place: &str) -> String {
    let shorten = |(package, file): (&str, &str)| {
        let dash = package
            .match_indices('-')
            .map(|(at, _)| at)
            .find(|at| package[at + 1..].starts_with(|it: char| it.is_ascii_digit()))?;
        Some(format!("{}/{file}", &package[..dash]))
    };
    place.split_once("/src/").and_then(shorten).unwrap_or_else(|| place.to_owned())
}

/// What a report shows of a timeline.
pub(super) struct Excerpt<'p> {
    /// The executions that the timeline is compared with.
    pub(super) passing: &'p [Execution],
    /// The maximum numbers of rows and columns.
    pub(super) rows: usize,
    pub(super) columns: usize,
    /// The ranks of the rows on the page are multiples of this.
    pub(super) rank_step: usize,
    pub(super) has_set_up: bool,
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

    /// The rows with their ranks. For a report, `passing` has the executions to compare with. For a trace or a diagram it is `None`,
    /// and the rows leave out what the program has printed, so that a saved trace does not depend on the program's output.
    fn rows(&self, passing: Option<&[Execution]>) -> Vec<Row<'a>> {
        let crashes: Vec<_> = self.activities().iter().filter(|it| it.act == Act::Crash).collect();
        let (mut closed, mut last_deviation, mut last_panic, mut last_send) = (HashSet::new(), None, None, None);
        let (prints, sums) = (passing.is_some() && self.shows_bytes, passing.is_some() && !self.names.is_verbose);
        let (filter, mut last_log) = (LogFilter::from_environment(), None);
        let has_logs = self.activities().iter().any(|it| it.act == Act::Log);
        let panic = self.events.last().filter(|it| it.kind == Kind::Panic);
        let message = &panic.map_or_default(|it| self.execution.panic_text(it).1);
        let ranking = Ranking {
            execution: self.execution,
            activities: self.activities(),
            passing: passing.unwrap_or_default(),
            message,
            sums,
        };
        ranking.rows(|it| match it.act {
            // `tracing` may pass an event on to `log`.
            Act::Log => {
                let is_copy =
                    last_log.replace((it.host, it.time, it.text.clone())) == last_log && !it.bytes.0.ends_with(' ');
                prints && !is_copy && Header::of(it).is_some_and(|header| filter.shows(&header))
            }
            Act::Observe | Act::Call => prints,
            // The list of faults above the timeline already shows latency and other settings of the environment.
            Act::Outage if sums && (it.host, it.peer) == (0, 0) => false,
            Act::Print if has_logs && self.stack_of(it).any(|frame| frame.code == Code::Logging) => false,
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

    /// The calls that have led to an `activity`, innermost first.
    fn stack_of(&self, activity: &Activity) -> impl Iterator<Item = Rc<Frame>> {
        self.execution.numbered_stack(activity.stack).iter().map(|address| self.names.frame(*address))
    }

    /// The user's frames of an `activity`. A dependency's own task has none, although its site names the line that has started it.
    fn frames(&self, activity: &Activity) -> Vec<Rc<Frame>> {
        let own: Vec<_> = self.stack_of(activity).filter(|frame| frame.code == Code::Own).collect();
        let is_in_stack = own.iter().any(|frame| frame.address == activity.site.own);
        // A build script's code, such as a gRPC client, says less than its caller does.
        let is_written = |frame: &Rc<Frame>| {
            !frame.line.as_ref().is_some_and(|line| line.contains("/build/") && line.contains("/out/"))
        };
        own.into_iter().filter(|frame| is_in_stack && is_written(frame)).collect()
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
        if let Some(Header { place, .. }) = Header::of(activity) {
            return Some(short_path(place, &self.names.root)).filter(|place| !place.starts_with(':'));
        }
        if matches!(
            activity.act,
            Act::Send | Act::Write | Act::Receive | Act::Sync | Act::Change | Act::Call | Act::Observe
        ) {
            return wording
                .sender(activity)
                .and_then(|it| it.line.clone())
                .or_else(|| first_line(&self.frames(activity)));
        }
        let call = self.calls.at(activity.stack, activity.site, false);
        let in_library =
            || Within::deepest(&call).filter(|_| activity.act == Act::Panic).map(|it| it.line().to_owned());
        first_line(&call.own).or_else(in_library)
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

    /// Adds the faults of the incident, and an `excerpt` of the timeline.
    pub(super) fn push_timeline(&self, page: &mut Page, excerpt: &Excerpt<'_>) {
        let (mut rows, faults) = (self.rows(Some(excerpt.passing)), self.injections());
        let Some(end) = rows.last().map(|row| row.parts[0].time) else { return };
        if !faults.is_empty() {
            page.push_paragraph("incident:");
        }
        for fault in &faults {
            let text = fault_name(fault) + &sentences::duration(fault, self.activities(), end);
            page.push_row(report::Row::Turn { now: Some(fault.at * MILLISECOND), text }, 0);
        }
        page.push_paragraph("timeline, in virtual time:");
        let is_shown = |row: &Row<'_>| {
            row.rank <= excerpt.rows || excerpt.has_set_up && row.rank.wrapping_sub(ranks::SET_UP_RANK) <= excerpt.rows
        };
        page.leave_out(rows.iter().filter(|row| !is_shown(row)).count());
        rows.retain(is_shown);
        let mut wording =
            Wording::new(self.execution, self.senders(), &rows, self.shows_bytes.then_some(excerpt.columns / 2));
        wording.shows_binary = self.names.is_verbose;
        let name_columns = wording.hosts.iter().map(String::len).max().unwrap_or(0);
        for row in &rows {
            let (first, mut place) = (row.parts[0], self.row_place(row, &wording));
            if wording.row(row, usize::MAX).len() + place.len() + name_columns + MARGIN_COLUMNS > excerpt.columns {
                place = without_version(&place);
            }
            let columns = excerpt.columns.saturating_sub(MARGIN_COLUMNS + name_columns + place.len());
            let (text, now) = (wording.row(row, columns.max(SENTENCE_COLUMNS_MIN)), first.time * MILLISECOND);
            let place = Some(place).filter(|place| !place.is_empty());
            let line = if is_turning_point(first) {
                report::Row::Turn { now: Some(now), text: text + &place.map_or_default(|it| format!(", at {it}")) }
            } else {
                let (process, action, is_cause) = (
                    wording.host(first).to_owned(),
                    Verb::Other.with(text),
                    row.surprise == contrast::SURPRISE_MAX && !ranks::is_damaged(row),
                );
                report::Row::Moment(Box::new(Event {
                    step: first.step.into(),
                    now,
                    process,
                    action,
                    place,
                    is_cause,
                    ..Event::default()
                }))
            };
            page.push_row(line, row.rank % ranks::SET_UP_RANK * excerpt.rank_step);
        }
        if let Some(rank) = rows
            .iter()
            .filter(|row| row.surprise == contrast::SURPRISE_MAX && !ranks::is_damaged(row) && row.rank > 0)
            .map(|row| row.rank)
            .min()
        {
            page.push(
                &format!("(> marks what no passing execution has, of {} compared)", excerpt.passing.len()),
                rank % ranks::SET_UP_RANK * excerpt.rank_step,
            );
        }
    }

    /// The faults of the incident that have come before the failure.
    pub(super) fn injections(&self) -> Vec<Injection> {
        let end = self.activities().last().map_or(0, |it| it.time);
        self.execution.injections().into_iter().filter(|it| it.at <= end).collect()
    }

    /// The most telling activities as events, for a diagram or a trace. Without `columns` they hold no bytes.
    pub(super) fn timeline_notes(&self, columns: Option<usize>) -> Vec<Event> {
        let (all, mut rows) = (self.activities(), self.rows(None));
        rows.retain(|row| row.rank % ranks::SET_UP_RANK < SAVED_ROWS_MAX);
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
