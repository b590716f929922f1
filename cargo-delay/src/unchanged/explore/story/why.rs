//! Ends a report with the first difference from a passing schedule.

use super::{
    Story,
    lines::{Line, Weight},
    requests::is_request,
};
use delay_driver::neighbour::Neighbour;
use delay_formats::numbers::count;
use delay_sim::wire::{Fact, Kind, Schedule};
use std::{collections::HashSet, rc::Rc};

/// What makes two lines of different executions the same.
fn key<'a>(line: &'a Line<'_>) -> (&'a str, &'a str, Option<u32>) {
    (&line.event.task, &line.text, line.frames.first().map(|frame| frame.address))
}

impl Story<'_> {
    /// `schedule` is the failing one, whose story this is.
    pub(crate) fn why(&self, schedule: &Schedule, neighbour: &Neighbour) -> String {
        if self.execution.has(Fact::IsConverted) && !neighbour.execution.has(Fact::IsConverted) {
            return "why: the test passes on one thread".to_owned();
        }
        // The first difference would be the crash itself.
        if self.execution.has(Fact::Crashes) && !neighbour.execution.has(Fact::Crashes) {
            return "why: the test passes without the crash".to_owned();
        }
        let passing = Story::of(
            Rc::clone(&self.names),
            &neighbour.execution,
            &neighbour.execution.panics(),
            self.may_hold_secrets,
        );
        let other = &neighbour.schedule;
        let is_prefix = (&other.settings, other.seed) == (&schedule.settings, schedule.seed);
        let removed = self.execution.taken.get(neighbour.execution.taken.len()).filter(|_| is_prefix);
        let condition =
            match (removed, schedule.deviations.len() - other.deviations.len().min(schedule.deviations.len())) {
                (Some(_), 1) if other.deviations.is_empty() => "without the delay".to_owned(),
                (Some(_), 1) => "without the last delay".to_owned(),
                (Some(_), _) => "without the delays".to_owned(),
                (None, _) => {
                    let delays = count(neighbour.execution.taken.len() as u64, "delay");
                    format!("with {delays} of explorer \"{}\" (seed {})", other.settings.explorer, other.seed)
                }
            };
        // Whether a line is shown depends on the rest of its execution, so a line counts if either story shows it.
        let is_shown = |line: &&Line<'_>| line.weight > Weight::Hidden && !line.frames.is_empty();
        let shown: HashSet<_> = self.lines.iter().chain(&passing.lines).filter(is_shown).map(key).collect();
        let from = removed.map_or(0, |taken| taken.step);
        let counts = |line: &&Line<'_>| match line.event.kind {
            Kind::Deviation => false,
            Kind::Panic => true,
            _ => {
                line.event.step >= from
                    && shown.contains(&key(line))
                    && (!line.is_resumed || line.weight > Weight::Hidden)
            }
        };
        let (mut here, mut instead) = (self.lines.iter().filter(counts), passing.lines.iter().filter(counts));
        let pairs =
            std::iter::from_fn(|| Some((here.next(), instead.next())).filter(|pair| !matches!(pair, (None, None))));
        let mut differences = pairs.filter(|(here, instead)| here.map(key) != instead.map(key));
        let Some((here, instead)) = differences.next() else { return format!("why: the test passes {condition}") };
        let here = here.map_or("nothing more happens".to_owned(), |line| self.sentence(line));
        let instead = instead.map_or("the test ends".to_owned(), |line| passing.sentence(line));
        // Two calls on one line may read the same.
        if here == instead {
            return format!("why: the test passes {condition}");
        }
        format!(
            "why: the test passes {condition}; the first difference in your code is\n  here:     {here}\n  instead:  {instead}"
        )
    }

    /// Without the number of a lock, which may be another in each story.
    fn sentence(&self, line: &Line<'_>) -> String {
        let note = self.note(line);
        let (verb, text) = match line.event.kind {
            Kind::Panic => ("", note.text.as_str()),
            kind if kind.is_operation() && !line.drops_future => {
                (if line.is_resumed { "resumes " } else { "calls " }, &*line.text)
            }
            _ if is_request(line) => ("sends ", &*line.text),
            _ => ("", &*line.text),
        };
        format!("{} {verb}{text}{}", note.process, note.place.map_or_else(String::new, |place| format!(", at {place}")))
    }
}
