//! Chooses the rows that a report shows of a story (`mod.rs`).

use super::{
    Story,
    page::{NEVER_SHOWN, Page, Part},
    places::{Within, first_line},
    requests::is_request,
    timeline::Excerpt,
    why::Why,
};
use delay_driver::search::contrast::Contrast;
use delay_formats::{
    event::{Event, Mark},
    numbers::count,
    report::{Row, wrap},
};
use delay_sim::wire::{Effect, Kind, Schedule};
use std::{collections::HashMap, rc::Rc};

/// The schedule shows this much of a panic's message. The violation or the test's output has all of it.
const MESSAGE_COLUMNS_MAX: usize = 92;

/// The width of a cluster's default report, and of the report of a replay.
const COLUMNS: usize = 160;
const REPLAY_COLUMNS: usize = 400;
/// A long line of the failure's message takes at most this many rows of a cluster's default report.
const WRAPPED_ROWS_MAX: usize = 4;

/// Beside the timeline of a cluster, the steps of the tasks get one row in this many.
const SCHEDULE_DIVISOR: usize = 6;

/// The first rows of a `line` that may be too long for a screen.
fn wrapped(line: &str) -> Vec<String> {
    let mut rows = wrap(line, COLUMNS - 8, console::measure_text_width);
    if rows.len() > WRAPPED_ROWS_MAX {
        rows.truncate(WRAPPED_ROWS_MAX);
        rows[WRAPPED_ROWS_MAX - 1] += " ..";
    }
    let row = |(at, row): (usize, &String)| {
        console::truncate_str(&format!("{}{row}", if at > 0 { "    " } else { "" }), COLUMNS, "..").into_owned()
    };
    rows.iter().enumerate().map(row).collect()
}

/// How much room a report has.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Size {
    Screen,
    Replay,
}

/// What the report of a cluster compares. `logged` is the story of the failing execution with its log events.
pub(crate) struct Compared<'c> {
    pub(crate) logged: Option<Story<'c>>,
    pub(crate) contrast: &'c Contrast,
}

impl Story<'_> {
    /// Prepares a `contrast` for this story's report. `usual` are the panics that a passing execution has too.
    pub(crate) fn compared<'c>(&self, contrast: &'c Contrast, usual: &[u32]) -> Compared<'c> {
        let story = |execution| Story {
            shows_bytes: self.shows_bytes,
            ..Story::of(Rc::clone(&self.names), execution, usual, self.may_hold_secrets)
        };
        Compared { logged: contrast.logged.as_ref().map(story), contrast }
    }

    /// The maximum number of rows in this story's report. With the result and the heading, a screen has 50 lines,
    /// or 60 for a cluster.
    pub(crate) fn report_rows(&self, size: Size) -> usize {
        match size {
            Size::Replay => 500,
            Size::Screen if self.execution.timeline.is_empty() => 46,
            Size::Screen => 56,
        }
    }

    /// The violation, the waits, the timeline, the schedule, the disk, and `why` another schedule passes.
    pub(crate) fn report(&self, schedule: &Schedule, why: Option<&Why>, compared: &Compared<'_>, size: Size) -> Page {
        let (mut page, is_about_hosts, rows) = (Page::default(), self.is_about_hosts(), self.report_rows(size));
        let is_brief = size == Size::Screen && !self.execution.timeline.is_empty();
        for Part { text, rank } in &self.explanation {
            let lines = if is_brief { wrapped(text) } else { vec![text.clone()] };
            page.push(&lines.join("\n"), *rank);
        }
        if let Some(text) = self.explain_partner(schedule) {
            page.push_paragraph(&text);
        }
        self.push_waits(&mut page, if is_brief && is_about_hosts { 4 } else { 1 });
        let excerpt = Excerpt {
            passing: &compared.contrast.passing,
            rows,
            columns: if is_brief { COLUMNS } else { REPLAY_COLUMNS },
            rank_step: if is_about_hosts { 1 } else { 2 },
            has_set_up: !is_brief,
        };
        compared.logged.as_ref().unwrap_or(self).push_timeline(&mut page, &excerpt);
        // The steps of the tasks explain nothing if the faults are all that the failure needs.
        if !(is_brief && self.is_about_faults()) {
            let (steps, taken) = (count(self.execution.totals.steps.into(), "step"), &self.execution.taken);
            let order = if self.injections().is_empty() && taken.iter().all(|it| it.effect == Effect::Delay) {
                " of"
            } else {
                ", in the order of"
            };
            let Schedule { settings, seed, .. } = schedule;
            page.push_paragraph(&format!(
                "schedule: {steps} and {}{order} explorer \"{}\" (seed {seed})",
                self.departures(),
                settings.explorer
            ));
            let most = if is_about_hosts { rows / SCHEDULE_DIVISOR } else { usize::MAX };
            self.push_schedule(&mut page, why.map_or(&[], |why| &why.failing), most);
        }
        page.push_summary();
        self.push_disk(&mut page, is_brief);
        let conditions = self.conditions(schedule, &compared.contrast.without);
        let why = conditions.as_ref().map_or_else(|| why.map_or(&[][..], |why| &why.rows), Vec::as_slice);
        for row in why.first().map(|_| Row::BLANK).into_iter().chain(why.iter().cloned()) {
            page.push_row(row, 0);
        }
        page
    }

    fn push_schedule(&self, page: &mut Page, differences: &[usize], most: usize) {
        let rows: Vec<_> = self
            .ranked(differences)
            .into_iter()
            .map(|(at, rank)| (at, self.note(&self.lines[at]), if rank < most { rank } else { NEVER_SHOWN }))
            .collect();
        let (mut ranks, marks_races) = (HashMap::new(), !self.is_about_hosts());
        for (at, event @ Event { process, action, place, .. }, rank) in &rows {
            let line = &self.lines[*at];
            // The places in a dependency are not repeated below a row that shows them.
            let best = ranks
                .entry((process, action, place))
                .and_modify(|best: &mut usize| *best = (*best).min(*rank))
                .or_insert(*rank);
            let is_repeated = *best < *rank && line.event.kind.is_operation();
            let place = first_line(&line.frames).filter(|_| is_repeated).or_else(|| place.clone());
            let row = if line.event.kind == Kind::Deviation {
                let at = place.map(|place| format!(", {}{place}", if line.near.is_some() { "" } else { "at " }));
                Row::Turn { now: None, text: format!("{process} {action}{}", at.unwrap_or_default()) }
            } else {
                let (is_panic, mut action) = (line.event.kind == Kind::Panic, action.clone());
                action.remark.extend((!line.shows_callers).then(|| line.files()));
                if is_panic {
                    action.value = console::truncate_str(&action.value, MESSAGE_COLUMNS_MAX, "...").into_owned();
                }
                let is_cause =
                    marks_races && line.races || is_panic || line.event.kind.is_evidence() || differences.contains(at);
                Row::Step(Box::new(Event {
                    action,
                    place,
                    is_cause,
                    mark: (is_panic || line.event.kind == Kind::Fatal).then_some(Mark::Failure),
                    ..event.clone()
                }))
            };
            page.push_row(row, *rank);
            if line.shows_callers || matches!(line.event.kind, Kind::Selects | Kind::Branch) && differences.contains(at)
            {
                page.push_callers(Row::Aside, line.within.first().map_or(&[], Within::frames), &line.frames, *rank);
            }
        }
        if let Some((at, _, rank)) =
            rows.iter().filter(|(at, ..)| marks_races && self.lines[*at].races).min_by_key(|(.., rank)| rank)
        {
            let what = if is_request(&self.lines[*at]) { "data" } else { "memory" };
            page.push(&format!("(> marks what touches the same {what} as a delayed task)"), *rank);
        }
    }
}
