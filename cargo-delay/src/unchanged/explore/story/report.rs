//! Chooses the rows of the report of a story.

use super::{
    Story,
    page::{NEVER_SHOWN, Page},
    places::{Within, first_line},
    requests::is_request,
    why::Why,
};
use delay_formats::{
    event::{Event, Mark},
    numbers::count,
    report::Row,
};
use delay_sim::wire::{Effect, Kind, Schedule};
use std::collections::HashMap;

/// The schedule shows this much of a panic's message. The violation or the test's output has all of it.
const MESSAGE_COLUMNS_MAX: usize = 92;

/// A longer page shows more of each message, up to this many columns.
const PREVIEW_COLUMNS_MAX: usize = 400;

/// Beside the timeline of a cluster, the steps of the tasks get one row in this many.
const SCHEDULE_DIVISOR: usize = 6;

impl Story<'_> {
    /// The violation, the waits, the timeline, the schedule, the disk, and `why` another schedule passes, for a page of so many `rows`.
    pub(crate) fn report(&self, schedule: &Schedule, why: Option<&Why>, rows: usize) -> Page {
        let mut page = Page::default();
        self.explanation.iter().for_each(|part| page.push(&part.text, part.rank));
        self.push_waits(&mut page);
        let is_about_hosts = self.is_about_hosts();
        self.push_timeline(
            &mut page,
            if is_about_hosts { rows * 2 } else { rows / 2 },
            (3 * rows).min(PREVIEW_COLUMNS_MAX),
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
            if is_about_hosts { rows / SCHEDULE_DIVISOR } else { usize::MAX },
        );
        page.push_summary();
        self.push_disk(&mut page);
        if let Some(why) = why.filter(|why| !why.rows.is_empty()) {
            for row in [Row::BLANK].iter().chain(&why.rows) {
                page.push_row(row.clone(), 0);
            }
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
