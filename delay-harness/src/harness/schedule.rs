//! The events of an execution in columns.

use super::places::{Places, dependency};
use crate::replay::{
    neighbours::Ending,
    story::{Story, Turn},
};
use delay_core::live::event::Event;
use delay_formats::{
    coverage::count,
    site::Site,
    trace::{action, wrap::wrap},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    ffi::OsStr,
    fmt::Write as _,
    path::Path,
    time::Duration,
};

/// The width of the mark and the step's number.
const MARGIN: usize = 8;
/// On a very narrow screen lines get too long rather than their text narrower than this.
const TEXT_MIN: usize = 24;

/// A story with the widths of its columns.
pub(super) struct Table<'s> {
    story: &'s Story,
    who: usize,
    what: usize,
    when: usize,
    columns: usize,
    /// How the places in the texts are written.
    places: Places,
    /// How each source file is written.
    files: BTreeMap<&'static str, &'static str>,
}

/// Why an event may be left out.
#[derive(Clone, Copy, PartialEq)]
enum Fold {
    Repeated,
    Dependency(&'static OsStr),
}

impl<'s> Table<'s> {
    pub(super) fn of(story: &'s Story, columns: usize) -> Self {
        Self::of_events(story, &(0..story.events.len()).collect(), &Places::default(), columns)
    }

    /// A table with columns that are wide enough for the events with these indices.
    pub(super) fn of_events(story: &'s Story, shown: &BTreeSet<usize>, places: &Places, columns: usize) -> Self {
        let events = || shown.iter().map(|at| &story.events[*at]);
        let widest = |width: &dyn Fn(&Event) -> usize| events().map(width).max().unwrap_or(0);
        let who = widest(&|event| width(&places.shorten(&event.process))).min(24);
        let when = widest(&|event| if event.now == 0 { 0 } else { width(&time(event)) + 2 });
        let first_line = |event: &Event| width(&places.shorten(action::first_line(&event.text)));
        let what = widest(&|event| event.user_site().map_or(0, |_| first_line(event)));
        let files = story.events.iter().filter_map(Event::user_site).map(|site| (site.file(), site.file())).collect();
        let mut table = Self { story, places: places.clone(), who, what: what.min(60), when, columns, files };
        // Editors can open a whole path, so it stays unless it takes much room that the events need.
        if table.room() < table.what && table.files.keys().any(|file| width(file) > columns / 5) {
            table.files = table.files.keys().map(|file| (*file, table.shortest(file))).collect();
        }
        Self { what: table.what.min(table.room()), ..table }
    }

    /// What the other columns leave for the text.
    fn room(&self) -> usize {
        let place = self.story.events.iter().map(|event| width(&self.place(event))).max().unwrap_or(0);
        self.columns.saturating_sub(MARGIN + self.who + 4 + self.when + place)
    }

    /// The shortest end of a path that tells it from the other files.
    fn shortest(&self, file: &'static str) -> &'static str {
        let is_unique = |end: &str| self.files.keys().all(|other| *other == file || !Path::new(other).ends_with(end));
        let mut ends = file.rmatch_indices(['/', '\\']).map(|(at, _)| &file[at + 1..]);
        ends.find(|end| *end != "mod.rs" && is_unique(end)).unwrap_or(file)
    }

    fn place(&self, event: &Event) -> String {
        let written = |site: Site| self.places.shorten(&format!("{}:{}", self.files[site.file()], site.line()));
        event.user_site().map(written).unwrap_or_default()
    }

    /// The schedule of a report.
    pub(super) fn folded(&self) -> String {
        let events = &self.story.events;
        let folds: Vec<(usize, Option<Fold>)> = (0..events.len()).map(|at| (at, self.fold(at))).collect();
        let (mut text, mut now) = (String::new(), 0);
        for run in folds.chunk_by(|a, b| a.1.is_some() && a.1 == b.1) {
            let &[(first, Some(fold)), .., (last, _)] = run else {
                self.delay(&mut text, run[0].0);
                self.row(&mut text, run[0].0, now);
                now = events[run[0].0].now;
                continue;
            };
            let which = match fold {
                Fold::Repeated => "like the one above".to_owned(),
                Fold::Dependency(name) => format!("in {}", name.display()),
            };
            let (first, last) = (events[first].step, events[last].step);
            let steps = if first == last { format!("step {first}") } else { format!("steps {first} to {last}") };
            let _ = writeln!(text, "        .. {steps}: {} {which}", count(run.len() as u64, "event"));
        }
        text
    }

    /// Only the events with these indices, and no delays.
    pub(super) fn rows(&self, shown: &BTreeSet<usize>) -> String {
        let (mut text, mut now) = (String::new(), 0);
        for at in shown {
            self.row(&mut text, *at, std::mem::replace(&mut now, self.story.events[*at].now));
        }
        text
    }

    /// All events of one step.
    pub(super) fn step(&self, step: u64) -> String {
        let events = &self.story.events;
        let mut text = String::new();
        for at in events.partition_point(|event| event.step < step)..events.partition_point(|event| event.step <= step)
        {
            self.delay(&mut text, at);
            self.row(&mut text, at, at.checked_sub(1).map_or(0, |before| events[before].now));
        }
        text
    }

    fn fold(&self, at: usize) -> Option<Fold> {
        let Story { events, chain, .. } = self.story;
        let event = &events[at];
        let is_same = |other: &Event| {
            (other.step, &other.process, &other.text, other.place)
                == (event.step, &event.process, &event.text, event.place)
        };
        if event.is_fault() || chain.contains(&at) || at + 1 == events.len() || self.turn(at).is_some() {
            None
        } else if events[..at].last().is_some_and(is_same) {
            Some(Fold::Repeated)
        } else {
            event.user_site().and_then(|site| dependency(site.file())).map(Fold::Dependency)
        }
    }

    /// The deviation that comes right before an event.
    fn turn(&self, at: usize) -> Option<&Turn> {
        let Story { events, turns, .. } = self.story;
        let step = events[at].step;
        let found = turns.binary_search_by_key(&step, |turn| u64::from(turn.deviation.step) + 1).ok()?;
        events[..at].last().is_none_or(|before| before.step < step).then(|| &turns[found])
    }

    /// Writes the delays that come right before an event.
    fn delay(&self, text: &mut String, at: usize) {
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
            let turn = format!("{}: now {process}{matters}", count(deviation.delays.into(), "delay"));
            text.push_str(&hanging("        -- ", &turn, self.columns));
        }
    }

    /// Writes one event, with its time unless that is `shown_time`.
    fn row(&self, text: &mut String, at: usize, shown_time: u64) {
        let Self { story, who, what, when, columns, .. } = *self;
        let event = &story.events[at];
        let mark = if story.chain.contains(&at) { '>' } else { ' ' };
        let step = if event.step == 0 { String::new() } else { event.step.to_string() };
        let time = if event.now == shown_time { String::new() } else { time(event) };
        let site = self.place(event);
        let said = self.places.shorten(&event.text);
        let mut lines = said.lines();
        let first = lines.next().unwrap_or_default();
        let head = format!("{mark} {step:>4}  {:<who$}  ", self.places.shorten(&event.process));
        let said = hanging(&head, first, columns);
        let (said, column) = (said.trim_end(), MARGIN + who + 4 + what);
        let (tail, column) =
            if time.is_empty() { (site, column + when) } else { (format!("{time:<when$}{site}"), column) };
        let used = said.lines().last().map_or(0, width);
        // Time and place keep their column if they can, then their line.
        let row = if used + 2 <= column {
            format!("{said}{}{tail}", " ".repeat(column - used))
        } else if used + 2 + width(tail.trim()) <= columns {
            format!("{said}  {}", tail.trim())
        } else {
            format!("{said}\n{:column$}{tail}", "")
        };
        let _ = writeln!(text, "{}", row.trim_end());
        text.extend(lines.map(|more| hanging(&" ".repeat(width(&head)), more, columns)));
    }
}

/// The width for reports: `COLUMNS`, which `cargo delay` sets to its terminal's, or this terminal's, or 80.
pub(super) fn columns() -> usize {
    let columns = std::env::var("COLUMNS").ok().and_then(|columns| columns.parse().ok());
    #[cfg(all(unix, not(delay_portable)))]
    let columns = columns
        .or_else(|| Some(super::quiet::aloud(|| rustix::termios::tcgetwinsize(std::io::stderr())).ok()?.ws_col.into()));
    columns.filter(|columns| *columns > 0).unwrap_or(80)
}

/// `head` and `text` in whole lines, with `text` continued under its own beginning.
pub(super) fn hanging(head: &str, text: &str, columns: usize) -> String {
    let lines = wrap(text, columns.saturating_sub(width(head)).max(TEXT_MIN), width);
    format!("{head}{}\n", lines.join(&format!("\n{}", " ".repeat(width(head)))))
}

fn width(text: &str) -> usize {
    text.chars().count()
}

fn time(event: &Event) -> String {
    format!("at {:?}", Duration::from_nanos(event.now))
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_core::live::event::Subject;

    #[test]
    fn long_texts_are_wrapped_and_long_paths_shortened() {
        let event = Event {
            step: 1,
            now: 5,
            process: "main".into(),
            text: "word ".repeat(40),
            place: None,
            site: None,
            subject: Subject::default(),
        };
        let story = Story { events: vec![event], ..Story::default() };
        let files = ["src/a/net.rs", "src/b/net.rs", "src/a/mod.rs", "tests/subnet.rs"];
        let table = Table { files: files.map(|file| (file, file)).into(), ..Table::of(&story, 80) };
        assert_eq!(files.map(|file| table.shortest(file)), ["a/net.rs", "b/net.rs", "a/mod.rs", "subnet.rs"]);
        let text = table.folded();
        assert!(text.lines().all(|line| line.len() <= 80) && text.matches("word").count() == 40, "{text}");
    }
}
