//! The events of an execution in columns.

use crate::{
    coverage::count,
    replay::story::{Ending, Story, Turn},
    trace::event::Event,
    verdict::place,
};
use std::{ffi::OsStr, fmt::Write as _, path::Path, time::Duration};

/// Only this many events at the end are shown in full.
const EVENTS_MAX: usize = 200;

/// A story with the widths of its columns.
pub(super) struct Table<'s> {
    story: &'s Story,
    who: usize,
    what: usize,
    when: usize,
}

/// Why an event may be left out.
#[derive(Clone, Copy, PartialEq)]
enum Fold {
    Early,
    Repeated,
    Dependency(&'static OsStr),
}

impl<'s> Table<'s> {
    pub(super) fn of(story: &'s Story) -> Self {
        let widest = |width: fn(&Event) -> usize| story.events.iter().map(width).max().unwrap_or(0);
        Self {
            story,
            who: widest(|event| event.process.chars().count()).min(24),
            what: widest(|event| event.text.chars().count()).min(60),
            when: widest(|event| if event.now == 0 { 0 } else { time(event).chars().count() + 2 }),
        }
    }

    /// The schedule of a report.
    pub(super) fn folded(&self) -> String {
        let events = &self.story.events;
        let folds: Vec<(usize, Option<Fold>)> = (0..events.len()).map(|at| (at, self.fold(at))).collect();
        let (mut text, mut now) = (String::new(), 0);
        for run in folds.chunk_by(|a, b| a.1.is_some() && a.1 == b.1) {
            let &[(first, Some(fold)), .., (last, _)] = run else {
                self.row(&mut text, run[0].0, now);
                now = events[run[0].0].now;
                continue;
            };
            let which = match fold {
                Fold::Early => "not shown".to_owned(),
                Fold::Repeated => "like the one above".to_owned(),
                Fold::Dependency(name) => format!("in {}", name.display()),
            };
            let (first, last) = (events[first].step, events[last].step);
            let steps = if first == last { format!("step {first}") } else { format!("steps {first} to {last}") };
            let _ = writeln!(text, "        .. {steps}: {} {which}", count(run.len() as u64, "event"));
        }
        text
    }

    /// All events of one step.
    pub(super) fn step(&self, step: u64) -> String {
        let events = &self.story.events;
        let mut text = String::new();
        for at in events.partition_point(|event| event.step < step)..events.partition_point(|event| event.step <= step)
        {
            self.row(&mut text, at, at.checked_sub(1).map_or(0, |before| events[before].now));
        }
        text
    }

    fn fold(&self, at: usize) -> Option<Fold> {
        let Story { events, chain, .. } = self.story;
        let event = &events[at];
        let is_fault =
            event.process == "faults" || ["crashes ", "restarts "].iter().any(|verb| event.text.starts_with(verb));
        let is_same = |other: &Event| {
            (other.step, &other.process, &other.text, other.site)
                == (event.step, &event.process, &event.text, event.site)
        };
        if is_fault
            || chain.contains(&at)
            || at + 1 == events.len()
            || self.turn(at).is_some_and(|turn| turn.without.is_some())
        {
            None
        } else if at + EVENTS_MAX < events.len() {
            Some(Fold::Early)
        } else if events[..at].last().is_some_and(is_same) {
            Some(Fold::Repeated)
        } else {
            event
                .user_site()
                .filter(|_| self.turn(at).is_none())
                .and_then(|site| dependency(site.file()))
                .map(Fold::Dependency)
        }
    }

    /// The deviation that comes right before an event.
    fn turn(&self, at: usize) -> Option<&Turn> {
        let Story { events, turns, .. } = self.story;
        let step = events[at].step;
        let found = turns.binary_search_by_key(&step, |turn| u64::from(turn.deviation.step) + 1).ok()?;
        events[..at].last().is_none_or(|before| before.step < step).then(|| &turns[found])
    }

    /// Writes one event, with its time unless that is `shown_time`.
    fn row(&self, text: &mut String, at: usize, shown_time: u64) {
        let Self { story, who, what, when } = *self;
        if let Some(Turn { deviation, process, without }) = self.turn(at) {
            let matters = match without {
                None => String::new(),
                Some(Ending::Passes) => " (needed: passes without)".to_owned(),
                Some(Ending::Cut(steps)) => {
                    format!(" (needed: no failure in {} without)", count(*steps as u64, "step"))
                }
                Some(Ending::FailsOtherwise) => " (needed: fails differently without)".to_owned(),
                Some(Ending::FailsAlike) => " (not needed: also fails without)".to_owned(),
            };
            let _ = writeln!(text, "        -- {}: now {process}{matters}", count(deviation.delays.into(), "delay"));
        }
        let event = &story.events[at];
        let mark = if story.chain.contains(&at) { '>' } else { ' ' };
        let step = if event.step == 0 { String::new() } else { event.step.to_string() };
        let time = if event.now == shown_time { String::new() } else { time(event) };
        let site = event.user_site().map(place).unwrap_or_default();
        let mut lines = event.text.lines();
        let first = lines.next().unwrap_or_default();
        let row = format!("{mark} {step:>4}  {:<who$}  {first:<what$}  {time:<when$}{site}", event.process);
        let _ = writeln!(text, "{}", row.trim_end());
        for more in lines {
            let _ = writeln!(text, "        {:<who$}  {more}", "");
        }
    }
}

fn time(event: &Event) -> String {
    format!("at {:?}", Duration::from_nanos(event.now))
}

/// The directory of the crate that holds a file, unless it is in the workspace: cargo gives those relative paths.
fn dependency(file: &str) -> Option<&OsStr> {
    let sources =
        Path::new(file).ancestors().find(|directory| directory.is_absolute() && directory.ends_with("src"))?;
    sources.parent()?.file_name()
}
