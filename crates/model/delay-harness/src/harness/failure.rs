//! The report that a person reads when a test fails.

use super::{
    digest::Digest,
    schedule,
    sentences::{Sentences, waits},
    session::Failure,
    why,
};
use crate::replay::story::{Story, TURNS_MAX, Unit};
use delay_core::live::event::Event;
use delay_formats::{
    coverage::count,
    report::{Report, Row},
    trace::Trace,
    verdict::Violation,
};

/// A report shows all events if it then has at most so many lines. With the commands below it, that makes 60.
const LINES_MAX: usize = 57;
/// A longer message of the user's takes no more of those lines than these.
const HEAD_LINES: usize = 6;
/// A report also shows all events if there are no more events than these.
const FEW_EVENTS: usize = 20;
/// A report never shows all events if there are more than these, even if events in dependencies would be folded.
const EVENTS_MAX: usize = 1_000;

/// The violation with the names of the schedule below it.
fn violation(failure: &Failure) -> &Violation {
    failure.story.violation.as_ref().unwrap_or(&failure.violation)
}

/// One line: what was violated.
pub fn title(failure: &Failure) -> String {
    violation(failure).title()
}

/// The whole report. `how` says how it was found, `replay` how to see it again.
pub fn report(failure: &Failure, how: &str, replay: Option<&str>) -> String {
    report_within(usize::MAX, failure, how, replay).to_string()
}

/// The report for a screen that is `columns` wide. The user's message and commands stay whole.
pub fn report_within(columns: usize, failure: &Failure, how: &str, replay: Option<&str>) -> Report {
    let Failure { story, trace, .. } = failure;
    let size = |unit| {
        let (steps, Trace { explorer, seed, .. }) = (count(trace.steps, "step"), trace);
        let distance = match unit {
            Unit::Delays => format!("{} of", count(trace.delays, "delay")),
            Unit::Deviations => format!("{} from", count(story.deviation_count, "deviation")),
        };
        paragraph([Row::sentence(
            "schedule: ",
            format!("{steps} and {distance} explorer \"{explorer}\" (seed {seed}); {how}"),
        )])
    };
    let report = |parts: &[&[Row]]| Report { rows: parts.concat(), columns: Some(columns) };
    let head = head(failure);
    let note = paragraph(note(failure).map(|note| Row::sentence("note: ", note)));
    let end = |sentences: &Sentences, waits: Vec<Row>| {
        [paragraph(why::rows(story, sentences)), paragraph([sentences.afterwards(story), waits].concat()), note.clone()]
            .concat()
    };
    let replay = paragraph(replay.map(|replay| Row::verbatim(format!("replay it with: {replay}"))));
    let room = LINES_MAX - report(&[&head]).height().min(HEAD_LINES);
    if story.events.len() <= EVENTS_MAX && story.turns.len() <= TURNS_MAX || story.events.len() <= FEW_EVENTS {
        let sentences = Sentences::default();
        let is_dead_end = matches!(violation(failure), Violation::DeadEnd { .. });
        let waits = sentences.blocked(story.waits.iter().filter(|_| is_dead_end));
        let mut events = schedule::folded(story);
        events.extend(
            story.chain.first().map(|_| Row::verbatim("(> marks the chain of causes that ends in the failure)")),
        );
        let size = size(story.unit.unwrap_or(Unit::Delays));
        let whole = report(&[&sentences.stall(story), &size, &events, &end(&sentences, waits)]);
        if whole.height() <= room || story.events.len() <= FEW_EVENTS {
            return report(&[&head, &whole.rows, &replay]);
        }
    }
    let digest = Digest::of(story, columns);
    let lead = [digest.deviations(), size(story.unit.unwrap_or(Unit::Deviations))].concat();
    let with_waits = |waits: Vec<Row>| {
        let end = end(&digest.sentences, waits);
        let events = digest.schedule(room.saturating_sub(report(&[&lead, &end]).height()));
        report(&[&lead, &events, &end])
    };
    // The list of waiting tasks gives way if even the shortest list of events does not fit beside it.
    let body = Some(with_waits(digest.waits())).filter(|body| body.height() <= room);
    report(&[&head, &body.unwrap_or_else(|| with_waits(Vec::new())).rows, &replay])
}

/// The `rows` after an empty line, or nothing if there are none.
fn paragraph(rows: impl IntoIterator<Item = Row>) -> Vec<Row> {
    let mut rows = rows.into_iter().peekable();
    rows.peek().map(|_| Row::BLANK).into_iter().chain(rows).collect()
}

/// The events of a replay that has not failed.
pub(super) fn passing_schedule(story: &Story, columns: usize) -> Report {
    let report = |rows| Report { rows, columns: Some(columns) };
    let whole = (story.events.len() <= EVENTS_MAX).then(|| report(schedule::folded(story)));
    whole
        .filter(|whole| whole.height() <= LINES_MAX)
        .unwrap_or_else(|| report(Digest::of(story, columns).schedule(LINES_MAX)))
}

/// What was violated, where, and with which inputs.
fn head(failure: &Failure) -> Vec<Row> {
    let mut rows = match violation(failure) {
        Violation::Deadlock { waits: all }
        | Violation::Waiting { waits: all }
        | Violation::DeadEnd { waits: all, .. } => {
            let waits = all.iter().map(|wait| Row::sentence("  ", waits(wait)));
            [Row::verbatim(title(failure))].into_iter().chain(waits).collect()
        }
        violation => vec![Row::verbatim(violation.to_string())],
    };
    if let Violation::Panic { place: Some(place), .. } = &failure.violation {
        rows.push(Row::verbatim(format!("  at {place}")));
    }
    rows.extend(paragraph(failure.story.explanation.as_ref().map(Row::verbatim)));
    let inputs: Vec<String> = failure.trace.inputs().map(|(name, value)| format!("{name} = {value}")).collect();
    rows.extend(paragraph((!inputs.is_empty()).then(|| Row::sentence("inputs: ", inputs.join(", ")))));
    rows
}

/// What the failure may be due to, if the program is right.
fn note(Failure { story, violation, trace, .. }: &Failure) -> Option<String> {
    const GUARD: &str = "if it only guards against a hang, remove it: delay finds hangs without it";
    Some(match (story.slow, violation) {
        (Some(step), _) if story.is_timed_out => {
            format!("a `timeout` in the body ran out, as a task is slow in step {step}; {GUARD}")
        }
        (None, _) if story.is_timed_out => format!("a `timeout` in the body ran out; {GUARD}, and shows who waits"),
        (Some(step), _) => format!(
            "a task is slow: time passes in step {step} although the task could run; \
             if the program may assume that no task is that slow, add `time = \"ordered\"` to the attribute"
        ),
        (None, Violation::DeadEnd { monitor: None, .. }) if trace.delays == 0 && !story.events.iter().any(Event::is_fault) => {
            "this needs no delay: look for a sender that is never dropped, or a signal that is never sent; if the body is meant to wait for ever, set `endless = true`".to_owned()
        }
        (None, _) => return None,
    })
}
