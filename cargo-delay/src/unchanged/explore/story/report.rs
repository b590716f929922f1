//! Lays a story out as the rows of a report.

use super::{
    Story,
    page::{NEVER_SHOWN, Page},
    places::{Within, first_line},
    requests::is_request,
    why::Why,
};
use delay_formats::{numbers::count, trace::notes::Note};
use delay_sim::wire::{Effect, Kind, Schedule};
use std::collections::HashMap;

/// A longer text does not widen its column.
const TEXT_COLUMNS_MAX: usize = 48;

/// Only the lines below this rank decide how wide that column is.
const MEASURED_RANKS: usize = 30;

/// The schedule shows this much of a panic's message. The violation or the test's output has all of it.
const MESSAGE_COLUMNS_MAX: usize = 100;

/// A longer page shows more of each message, up to this many columns.
const PREVIEW_COLUMNS_MAX: usize = 400;

/// Beside a timeline of faults, the steps of the tasks get one row in this many.
const SCHEDULE_DIVISOR: usize = 6;

impl Story<'_> {
    /// The violation, the waits, the timeline, the schedule, the disk, and `why` another schedule passes, for a page of so many `rows`.
    pub(crate) fn report(&self, schedule: &Schedule, why: Option<&Why>, rows: usize) -> Page {
        let (mut page, mut rank) = (Page::default(), 0);
        for row in &self.violation {
            // The later lines of a long message say less and less.
            let is_message = self.execution.mismatch.is_none() && !row.starts_with("  at ");
            rank = if is_message { rank + 1 } else { 0 };
            page.push(row, rank);
        }
        self.push_waits(&mut page);
        let is_about_faults = self.is_about_faults();
        self.push_timeline(
            &mut page,
            if is_about_faults { rows * 3 / 2 } else { rows / 2 },
            (2 * rows).min(PREVIEW_COLUMNS_MAX),
        );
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
        self.push_schedule(
            &mut page,
            why.map_or(&[], |why| &why.failing),
            if is_about_faults { rows / SCHEDULE_DIVISOR } else { usize::MAX },
        );
        page.push_summary();
        self.push_disk(&mut page);
        if let Some(why) = why.filter(|why| !why.rows.is_empty()) {
            page.push_paragraph(&why.rows.join("\n"));
        }
        page
    }

    fn push_schedule(&self, page: &mut Page, differences: &[usize], most: usize) {
        let rows: Vec<_> = self
            .ranked(differences)
            .into_iter()
            .map(|(at, rank)| (at, self.note(&self.lines[at]), if rank < most { rank } else { NEVER_SHOWN }))
            .collect();
        let measured = || {
            rows.iter().filter(|(at, _, rank)| *rank < MEASURED_RANKS && self.lines[*at].event.kind != Kind::Deviation)
        };
        let names = rows
            .iter()
            .filter(|(.., rank)| *rank < NEVER_SHOWN)
            .map(|(_, note, _)| note.process.len())
            .max()
            .unwrap_or(0);
        let texts =
            measured().map(|(_, note, _)| note.text.len()).filter(|it| *it <= TEXT_COLUMNS_MAX).max().unwrap_or(0);
        let digits = rows.last().map_or(0, |(_, note, _)| note.step.to_string().len()).max(6);
        let indent = " ".repeat(digits + 3);
        let (mut ranks, marks_races) = (HashMap::new(), !self.is_about_faults());
        for (at, Note { step, process, text, place, .. }, rank) in &rows {
            let line = &self.lines[*at];
            // The places in a dependency are not repeated below a row that shows them.
            let best = ranks
                .entry((process, text, place))
                .and_modify(|best: &mut usize| *best = (*best).min(*rank))
                .or_insert(*rank);
            let is_repeated = *best < *rank && line.event.kind.is_operation();
            let place = first_line(&line.frames).filter(|_| is_repeated).or_else(|| place.clone()).unwrap_or_default();
            let is_panic = line.event.kind == Kind::Panic;
            let mark = if marks_races && line.races || is_panic || differences.contains(at) { '>' } else { ' ' };
            let text = console::truncate_str(text, if is_panic { MESSAGE_COLUMNS_MAX } else { usize::MAX }, "...");
            let row = match line.event.kind {
                Kind::Deviation if place.is_empty() => format!("{indent}-- {process} {text}"),
                Kind::Deviation if line.near.is_some() => format!("{indent}-- {process} {text}, {place}"),
                Kind::Deviation => format!("{indent}-- {process} {text}, at {place}"),
                _ => format!("{mark}{step:digits$}  {process:names$}  {text:texts$}  {place}"),
            };
            page.push(&row, *rank);
            if line.shows_callers || matches!(line.event.kind, Kind::Selects | Kind::Branch) && differences.contains(at)
            {
                page.push_callers(
                    indent.len() + 3,
                    line.within.first().map_or(&[], Within::frames),
                    &line.frames,
                    *rank,
                );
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
