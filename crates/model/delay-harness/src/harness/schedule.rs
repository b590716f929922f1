//! Chooses the rows of a schedule: the events of an execution, with its delays.

use super::places::{Places, dependency};
use crate::replay::{
    neighbours::Ending,
    story::{Story, Turn, Unit},
};
use delay_core::live::event::Event;
use delay_formats::{coverage::count, report::Row};
use std::ffi::OsStr;

/// Why an event may be left out.
#[derive(Clone, Copy, PartialEq)]
enum Fold {
    Repeated,
    Dependency(&'static OsStr),
}

/// The row of the event with the index `at`.
pub(super) fn row(story: &Story, at: usize, places: &Places) -> Row {
    Row::Step(Box::new(places.shorten_event(story.marked(at))))
}

/// The row of an event. If delays come right before the event, a row for those delays comes first.
pub(super) fn with_delays(story: &Story, at: usize) -> impl Iterator<Item = Row> {
    let delays = turn(story, at).map(|Turn { deviation, process, without }| {
        let matters = match without {
            None => String::new(),
            Some(Ending::Passes) => " (needed: passes without)".to_owned(),
            Some(Ending::Cut(steps)) => format!(" (needed: no failure in {} without)", count(*steps as u64, "step")),
            Some(Ending::FailsOtherwise) => " (needed: fails differently without)".to_owned(),
            Some(Ending::FailsAlike) => " (not needed: also fails without)".to_owned(),
        };
        let delays = (story.unit != Some(Unit::Deviations)).then(|| count(deviation.delays.into(), "delay") + ": ");
        Row::Turn { now: None, text: format!("{}now {process}{matters}", delays.unwrap_or_default()) }
    });
    delays.into_iter().chain([row(story, at, &Places::default())])
}

/// All events and delays. Repeated events, and those within a dependency, are only counted.
pub(super) fn folded(story: &Story) -> Vec<Row> {
    let events = &story.events;
    let folds: Vec<(usize, Option<Fold>)> = (0..events.len()).map(|at| (at, fold(story, at))).collect();
    let mut rows = Vec::new();
    for run in folds.chunk_by(|a, b| a.1.is_some() && a.1 == b.1) {
        let &[(first, Some(fold)), .., (last, _)] = run else {
            rows.extend(with_delays(story, run[0].0));
            continue;
        };
        let which = match fold {
            Fold::Repeated => "like the one above".to_owned(),
            Fold::Dependency(name) => format!("in {}", name.display()),
        };
        let (first, last) = (events[first].step, events[last].step);
        let steps = if first == last { format!("step {first}") } else { format!("steps {first} to {last}") };
        rows.push(Row::Aside(format!(".. {steps}: {} {which}", count(run.len() as u64, "event"))));
    }
    rows
}

fn fold(story: &Story, at: usize) -> Option<Fold> {
    let Story { events, chain, .. } = story;
    let event = &events[at];
    let is_same = |other: &Event| {
        (other.step, &other.process, &other.action, other.place)
            == (event.step, &event.process, &event.action, event.place)
    };
    if event.is_fault() || chain.contains(&at) || at + 1 == events.len() || turn(story, at).is_some() {
        None
    } else if events[..at].last().is_some_and(is_same) {
        Some(Fold::Repeated)
    } else {
        event.user_site().and_then(|site| dependency(site.file())).map(Fold::Dependency)
    }
}

/// The deviation that comes right before an event.
fn turn(Story { events, turns, .. }: &Story, at: usize) -> Option<&Turn> {
    let step = events[at].step;
    let found = turns.binary_search_by_key(&step, |turn| u64::from(turn.deviation.step) + 1).ok()?;
    events[..at].last().is_none_or(|before| before.step < step).then(|| &turns[found])
}

/// The width for reports: `COLUMNS`, which `cargo delay` sets to its terminal's, or this terminal's, or 80.
pub(super) fn columns() -> usize {
    let columns = std::env::var("COLUMNS").ok().and_then(|columns| columns.parse().ok());
    #[cfg(all(unix, not(delay_portable)))]
    let columns = columns
        .or_else(|| Some(super::quiet::aloud(|| rustix::termios::tcgetwinsize(std::io::stderr())).ok()?.ws_col.into()));
    columns.filter(|columns| *columns > 0).unwrap_or(80)
}
