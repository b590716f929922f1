//! Replays, minimises and explains an execution. A replay runs the user's code again (`delay_core::live::Live`), in the order
//! that the execution's explorer and deviations give.
//!
//! Read `replay` in this file first, then `minimise.rs`, and `story.rs` for what a report shows. `incident/` searches around a
//! pin that no longer fails.

pub mod afterwards;
mod causes;
mod conflicts;
pub mod contrast;
pub mod deviations;
mod highlights;
pub mod incident;
mod interventions;
pub mod minimise;
pub mod neighbours;
mod simplify;
pub mod story;

use delay_core::live::{Live, Status, event::Event, monitor_explanation};
use delay_explorers::{
    any::AnyExplorer,
    search::{Ran, budget::Meter, execution::driven::Position, liveness::dead_end::Walks, run},
};
use delay_formats::{
    event::{LOOP, Verb},
    trace,
    trace::{Line, Trace, Verdict},
    verdict::{DeadEnd, Deviation, Violation},
};
use story::Story;

/// What a replay showed.
#[derive(Clone, Debug)]
pub struct Replayed {
    /// The trace as it is now.
    pub trace: Trace,
    /// The events with their places in the code.
    pub events: Vec<Event>,
    /// The violation, if there was one.
    pub violation: Option<Violation>,
    /// What a report shows.
    pub story: Story,
}

/// The decisions of a trace.
pub fn deviations(trace: &Trace) -> Vec<Deviation> {
    trace.schedule.iter().map(|saved| Deviation { step: saved.step, delays: saved.delays }).collect()
}

/// How far a replay goes. Beside a ticker, that of a fixed bug would go on to `max_steps`.
///
/// The limit is a power of two, so that a trace which was cut there is cut at the same step again. Loops and dead ends need
/// longer walks.
pub(crate) fn choices_max(trace: &Trace) -> u64 {
    let steps = if trace.verdict == Verdict::Pass { trace.steps } else { trace.steps.saturating_mul(4) };
    let enough = steps.max(delay_formats::limits::LONG_STEPS.into()).checked_next_power_of_two();
    enough.filter(|_| trace.forever().is_none()).unwrap_or(u64::MAX)
}

/// Follows a trace and writes down what happens now. The result's verdict is `Diverged` if the program cannot follow.
pub fn replay(live: &mut Live<'_>, explorer: &AnyExplorer, trace: &Trace, meter: &mut Meter<'_>) -> Replayed {
    let deviations = deviations(trace);
    live.follow_splits(&trace.splits);
    live.watch(None);
    let has_way_back = trace.dead_end.is_some_and(|DeadEnd { step, goal }| {
        live.set_recording(false);
        !Walks { live, explorer, meter }.is_dead(&Position { deviations: deviations.clone(), steps: step }, goal)
    });
    live.set_recording(true);
    live.watch(trace.forever());
    let ran = run(live, explorer, &deviations, None, meter);
    live.set_recording(false);
    let schedule = name(live, &deviations);
    let diverged = match ran {
        Ran::Through(_) if has_way_back && meter.is_spent() => Some(cut(live, "the replay took too long")),
        Ran::Through(_) => first_difference(trace, &schedule),
        Ran::Missing(step) => Some(missing(live, trace, step)),
        Ran::Spent(_) => Some(cut(live, "the replay took too long")),
        Ran::Unsound(_) => Some(cut(live, "the explorer named a process that cannot run")),
    };
    let violation = live.violation().filter(|it| !(has_way_back && matches!(it, Violation::DeadEnd { .. }))).cloned();
    let verdict = match diverged {
        Some(diverged) => diverged,
        None if violation.is_some() && live.status() == Status::Violated => Verdict::Fail,
        None => Verdict::Pass,
    };
    let mut now = Trace { verdict, schedule, events: live.events().iter().map(Line::from).collect(), ..trace.clone() };
    if let Verdict::Diverged { .. } = now.verdict {
        // What it does after it has left the trace says nothing; the schedule stays the one that was asked for.
        now.schedule.clone_from(&trace.schedule);
    }
    now.violation = violation.as_ref().map_or_default(Violation::lines);
    now.steps = live.path().len() as u64;
    now.delays = now.schedule.iter().map(|deviation| u64::from(deviation.delays)).sum();
    let (story, events) = (Story::of(live, &deviations), live.events().iter().map(Event::with_text).collect());
    let story = Story { violation: violation.clone(), explanation: monitor_explanation(live), ..story };
    Replayed { trace: now, events, violation, story }
}

/// Whether a replay passes, and begins with the events of its trace.
pub(crate) fn has_same_events(then: &Trace, now: &Trace) -> bool {
    // The marks of a loop, a panic and the values of inputs belong to the outcome.
    let is_step = |line: &&Line| {
        line.process != LOOP && !matches!(line.action().verb, Verb::Panics | Verb::PanicsSilently | Verb::HasInput)
    };
    let mut events = now.events.iter().filter(is_step);
    now.verdict == Verdict::Pass && then.events.iter().filter(is_step).all(|line| events.next() == Some(line))
}

/// Names the process behind each deviation, as it is in the present execution.
pub fn name(live: &Live<'_>, deviations: &[Deviation]) -> Vec<trace::Deviation> {
    let path = live.path();
    let named = deviations.iter().filter_map(|deviation| {
        let step = deviation.step as usize;
        let process = path.get(step)?.process;
        let nth = path[..=step].iter().filter(|choice| choice.process == process).count() as u32;
        let process = live.saved_label(process);
        Some(trace::Deviation { step: deviation.step, delays: deviation.delays, process, nth })
    });
    named.collect()
}

/// Who moves at a deviation, in words.
fn mover(deviation: &trace::Deviation) -> String {
    format!("{} in its step {}", deviation.process, deviation.nth)
}

fn first_difference(trace: &Trace, now: &[trace::Deviation]) -> Option<Verdict> {
    let differs = trace.schedule.iter().zip(now).find(|(then, now)| then != now)?;
    Some(Verdict::Diverged { step: u64::from(differs.0.step) + 1, expected: mover(differs.0), saw: mover(differs.1) })
}

fn missing(live: &Live<'_>, trace: &Trace, step: u32) -> Verdict {
    let expected = trace.schedule.iter().find(|deviation| deviation.step == step);
    let expected = expected.map_or_else(|| "a choice".to_owned(), mover);
    let saw = if live.status() == Status::Running {
        "fewer processes that can run".to_owned()
    } else {
        format!("the end of the execution after {} steps", live.path().len())
    };
    Verdict::Diverged { step: u64::from(step) + 1, expected, saw }
}

fn cut(live: &Live<'_>, saw: &str) -> Verdict {
    Verdict::Diverged { step: live.path().len() as u64 + 1, expected: "a step".to_owned(), saw: saw.to_owned() }
}
