//! Turns the rows of a report into lines of text.

use super::{Report, Row, wrap};
use crate::{
    event::{Event, FAULTS, LOOP, Mark},
    wording::shown,
};
use std::{collections::BTreeSet, fmt, path::Path, time::Duration};

/// The column of steps or times has at least this many digits.
const DIGITS_MIN: usize = 4;
/// A longer name or sentence does not widen its column.
const NAME_COLUMNS_MAX: usize = 24;
const TEXT_COLUMNS_MAX: usize = 60;
/// On a very narrow screen, a sentence still gets this many columns, and its line becomes too long.
const TEXT_COLUMNS_MIN: usize = 24;

const MILLISECOND: u64 = 1_000_000;

/// Why a terminal shows a row in colour.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Tone {
    /// A delay, a change of the conditions, or the mark of a loop.
    Turn,
    /// A fault.
    Fault,
    /// The event at which the execution fails.
    Failure,
}

impl Row {
    /// `None` for a row without colour.
    pub fn tone(&self) -> Option<Tone> {
        match (self, self.event()) {
            (Self::Turn { .. }, _) => Some(Tone::Turn),
            (_, Some(event)) if event.process == FAULTS || event.mark == Some(Mark::Fault) => Some(Tone::Fault),
            (_, Some(event)) if event.process == LOOP => Some(Tone::Turn),
            (_, event) => (event?.mark == Some(Mark::Failure)).then_some(Tone::Failure),
        }
    }

    fn is_in_table(&self) -> bool {
        !matches!(self, Self::Verbatim(_) | Self::Sentence { .. } | Self::Item(_))
    }
}

impl Report {
    /// The text of each row, without a final line break. A row can take several lines.
    pub fn texts(&self) -> Vec<String> {
        let columns = self.columns.unwrap_or(usize::MAX);
        let runs = self.rows.chunk_by(|one, next| one.is_in_table() && next.is_in_table());
        runs.flat_map(|rows| {
            let mut table = Table::of(rows, columns);
            rows.iter().map(move |row| table.text(row).trim_end().to_owned())
        })
        .collect()
    }

    /// How many lines the report takes.
    pub fn height(&self) -> usize {
        self.texts().iter().map(|text| text.lines().count().max(1)).sum()
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.texts().iter().try_for_each(|text| writeln!(f, "{text}"))
    }
}

/// The widths of the columns of one table.
struct Table<'r> {
    columns: usize,
    /// The digits of the steps or times, and what follows them.
    digits: usize,
    unit: &'static str,
    who: usize,
    what: usize,
    /// In a schedule, an event shows its time if that differs from the time of the previous event, which is `now`.
    when: usize,
    now: u64,
    /// The files of all places if paths are to be shortened, and otherwise empty.
    files: BTreeSet<&'r str>,
}

impl<'r> Table<'r> {
    fn of(rows: &'r [Row], columns: usize) -> Self {
        let is_timeline = rows.iter().any(|row| matches!(row, Row::Moment(_) | Row::Turn { now: Some(_), .. }));
        let events = || rows.iter().filter_map(Row::event);
        let widest = |width: &dyn Fn(&Event) -> usize| events().map(width).max().unwrap_or(0);
        let mut table = Self {
            columns,
            digits: rows.iter().filter_map(position).max().unwrap_or(0).to_string().len().max(DIGITS_MIN),
            unit: if is_timeline { " ms" } else { "" },
            who: widest(&|event| width(&event.process)).min(NAME_COLUMNS_MAX),
            what: widest(&|it| it.place.as_ref().map_or(0, |_| width(&it.action.first_line()))).min(TEXT_COLUMNS_MAX),
            when: widest(&|event| if event.now == 0 || is_timeline { 0 } else { width(&time(event)) + 2 }),
            now: 0,
            files: BTreeSet::new(),
        };
        let room = |table: &Self| {
            let others = table.margin() + table.who + 4 + table.when + widest(&|event| width(&table.place(event)));
            columns.saturating_sub(others)
        };
        // Editors can open a whole path, so paths are shortened only if they take much room that the sentences need.
        let files: BTreeSet<_> = events().filter_map(|it| Some(it.place.as_ref()?.rsplit_once(':')?.0)).collect();
        if room(&table) < table.what && files.iter().any(|file| width(file) > columns / 5) {
            table.files = files;
        }
        Self { what: table.what.min(room(&table)), ..table }
    }

    /// The width of the mark and of the step or time.
    fn margin(&self) -> usize {
        2 + self.digits + self.unit.len() + 2
    }

    /// The shortest end of a path that tells it from the other files.
    fn shortest<'f>(&self, file: &'f str) -> &'f str {
        let is_unique = |end: &str| self.files.iter().all(|other| *other == file || !Path::new(other).ends_with(end));
        let mut ends = file.rmatch_indices(['/', '\\']).map(|(at, _)| &file[at + 1..]);
        ends.find(|end| *end != "mod.rs" && is_unique(end)).unwrap_or(file)
    }

    fn place(&self, event: &Event) -> String {
        let place = event.place.as_deref().unwrap_or_default();
        let shortened = place.rsplit_once(':').filter(|(file, _)| self.files.contains(file));
        shortened.map_or_else(|| place.to_owned(), |(file, line)| format!("{}:{line}", self.shortest(file)))
    }

    fn text(&mut self, row: &Row) -> String {
        let mark = if row.event().is_some_and(|event| event.is_cause) { '>' } else { ' ' };
        let position = position(row).map_or_default(|number| format!("{number}{}", self.unit));
        let margin = format!("{mark} {position:>width$}  ", width = self.digits + self.unit.len());
        match row {
            Row::Verbatim(text) => shown(text.clone()),
            Row::Sentence { label, text } => shown(hanging(label, text, self.columns)),
            // The later lines of an item are indented further than its first.
            Row::Item(text) => shown(hanging("    ", text, self.columns).split_off(2)),
            Row::Turn { text, .. } => shown(hanging(&(margin + "-- "), text, self.columns)),
            Row::Aside(text) => shown(margin + text),
            Row::Step(event) | Row::Moment(event) => self.event(&margin, event),
        }
    }

    fn event(&mut self, margin: &str, event: &Event) -> String {
        let Self { columns, who, what, when, .. } = *self;
        let (head, sentence) = (format!("{margin}{:<who$}  ", event.process), event.action.to_string());
        let mut lines = sentence.lines();
        let (first, column) =
            (hanging(&head, lines.next().unwrap_or_default(), columns), self.margin() + who + 4 + what);
        let (tail, column) = if when > 0 && std::mem::replace(&mut self.now, event.now) != event.now {
            (format!("{:<when$}{}", time(event), self.place(event)), column)
        } else {
            (self.place(event), column + when)
        };
        let used = first.lines().last().map_or(0, width);
        // The time and the place keep their column if they can, and otherwise their line.
        let row = if used + 2 <= column {
            format!("{first}{}{tail}", " ".repeat(column - used))
        } else if used + 2 + width(tail.trim()) <= columns {
            format!("{first}  {}", tail.trim())
        } else {
            format!("{first}\n{:column$}{tail}", "")
        };
        let indent = " ".repeat(width(&head));
        lines.fold(row.trim_end().to_owned(), |row, more| row + "\n" + &hanging(&indent, more, columns))
    }
}

/// The step or the millisecond that stands before a row. The set-up has no step.
fn position(row: &Row) -> Option<u64> {
    match row {
        Row::Step(event) => Some(event.step).filter(|step| *step > 0),
        Row::Moment(event) => Some(event.now / MILLISECOND),
        Row::Turn { now, .. } => now.map(|now| now / MILLISECOND),
        Row::Verbatim(_) | Row::Sentence { .. } | Row::Item(_) | Row::Aside(_) => None,
    }
}

/// `head` and `text`, with `text` continued under its own beginning.
fn hanging(head: &str, text: &str, columns: usize) -> String {
    let lines = wrap(text, columns.saturating_sub(width(head)).max(TEXT_COLUMNS_MIN), width);
    format!("{head}{}", lines.join(&format!("\n{}", " ".repeat(width(head)))))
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
    use crate::event::Verb;

    fn event(step: u64, process: &str, text: &str, place: &str) -> Box<Event> {
        let (action, place) = (Verb::Other.with(text), Some(place.to_owned()));
        Box::new(Event { step, now: step * MILLISECOND, process: process.into(), action, place, ..Event::default() })
    }

    #[test]
    fn a_schedule_and_a_timeline_have_columns_of_their_own() {
        let cause = Box::new(Event { is_cause: true, ..*event(12_345, "b", "reads", "b.rs:2") });
        let rows = vec![
            Row::Moment(event(7, "node", "sends a ping", "a.rs:1")),
            Row::Turn { now: Some(8 * MILLISECOND), text: "node crashes".into() },
            Row::Aside("(2 rows left out)".into()),
            Row::BLANK,
            Row::Step(event(0, "main", "spawns b", "a.rs:1")),
            Row::Turn { now: None, text: "b is delayed".into() },
            Row::Step(cause),
        ];
        let expected = [
            "     7 ms  node  sends a ping  a.rs:1",
            "     8 ms  -- node crashes",
            "           (2 rows left out)",
            "",
            "         main  spawns b              a.rs:1",
            "         -- b is delayed",
            "> 12345  b     reads     at 12.345s  b.rs:2",
        ];
        assert_eq!(Report::from(rows).texts(), expected);
    }

    #[test]
    fn long_texts_are_wrapped_and_long_paths_shortened() {
        let files = ["src/deep/down/a/net.rs", "src/b/net.rs", "src/a/mod.rs", "tests/subnet.rs"];
        let rows = files.map(|file| Row::Step(event(1, "main", &"word ".repeat(40), &format!("{file}:1")))).to_vec();
        let text = Report { rows, columns: Some(80) }.to_string();
        let places: Vec<_> = text.split_whitespace().filter_map(|word| word.strip_suffix(":1")).collect();
        assert_eq!(places, ["a/net.rs", "b/net.rs", "a/mod.rs", "subnet.rs"]);
        assert!(text.lines().all(|line| line.len() <= 80) && text.matches("word").count() == 160, "{text}");
    }

    #[test]
    fn turns_faults_and_the_failure_stand_out() {
        let failure = Box::new(Event { mark: Some(Mark::Failure), ..*event(3, "a", "panics", "") });
        let rows = [
            Row::verbatim("-- a panic's text"),
            Row::Step(event(1, "a", "sends", "")),
            Row::Turn { now: None, text: String::new() },
            Row::Step(event(2, FAULTS, "crashes b", "")),
            Row::Step(failure),
        ];
        assert_eq!(rows.map(|row| row.tone()), [None, None, Some(Tone::Turn), Some(Tone::Fault), Some(Tone::Failure)]);
    }
}
