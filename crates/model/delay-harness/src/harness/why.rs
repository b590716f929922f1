//! The paragraph `why:` of a report: the fault or delay to blame, and what it has made possible.
//!
//! Invariant: it compares the failing execution with one that was run and did not fail (`replay/neighbours.rs`).

use super::sentences::{Sentences, numbered, sentence};
use crate::replay::{
    contrast::Consequence,
    deviations::{Deviation, Kind, Stall},
    neighbours::{Ending, Neighbour},
    story::Story,
};
use delay_core::live::event::Event;
use delay_formats::{coverage::count, report::Row};
use std::time::Duration;

/// The rows of the paragraph. There are none if nothing is known.
pub(super) fn rows(story: &Story, sentences: &Sentences) -> Vec<Row> {
    let Some(nearest) = &story.nearest else { return without_neighbour(story, sentences) };
    let outcome = match nearest.ending {
        Ending::Cut(steps) => format!("runs {} without failing", count(steps as u64, "step")),
        _ => "passes".to_owned(),
    };
    let mut rows =
        vec![sentences.labelled("why: ", &format!("{}; otherwise the test {outcome}", cause(story, nearest)))];
    // If `why:` names a fault, the rows `here:` and `instead:` would only repeat it and show an unrelated step.
    let is_told = nearest.is_default && matches!(story.blamed(), Some(Deviation { kind: Kind::Fault(_), .. }));
    let difference = nearest.difference.iter().flatten().filter(|_| !is_told);
    for (label, event) in ["  here:     ", "  instead:  "].into_iter().zip(difference) {
        let later = if event.step == nearest.step { String::new() } else { format!("in step {}, ", event.step) };
        rows.push(sentences.labelled(label, &(later + &sentence(event))));
    }
    if let Some(Consequence { at, usual_time }) = story.consequence {
        let event = &story.events[at];
        let when = usual_time.map_or_default(|usual| {
            format!(" (at {:?} and not at {:?})", Duration::from_nanos(event.now), Duration::from_nanos(usual))
        });
        rows.push(sentences.labelled("  result:   ", &format!("in {}{when}", numbered(event))));
    }
    rows
}

/// What the failing execution does in the step in which its neighbour differs.
fn cause(story: &Story, nearest: &Neighbour) -> String {
    let Some(Deviation { step, kind }) = story.blamed() else {
        let step = nearest.step;
        return match &nearest.difference {
            Some([here, instead]) if here.process != instead.process => {
                format!("{} comes before {} in step {step}", here.process, instead.process)
            }
            Some([here, _]) => format!("{} takes the first of several choices in step {step}", here.process),
            None => format!("step {step} follows the default order"),
        };
    };
    let action = |at: usize| story.events[at].action.first_line();
    match kind {
        Kind::Fault(at) => {
            let end = recovery(story, *at).map(|end| format!(", and step {} {}", end.step, end.action.first_line()));
            format!("a fault {} in step {step}{}", action(*at), end.unwrap_or_default())
        }
        Kind::Recovery(at) => format!("a fault ends early, as step {step} {}", action(*at)),
        Kind::EarlyTimer(_) => format!("a timer fires early in step {step}"),
        Kind::Choice(at) => format!("{} passes over its first choice in step {step}", story.events[*at].process),
        Kind::Pause(Stall { process, lasts, .. }) if lasts.is_zero() => {
            format!("{process} lets others go first in step {step}")
        }
        Kind::Pause(Stall { process, lasts, .. }) => {
            format!("{process} stands still for {lasts:?} from step {step} on")
        }
        Kind::LateInput { process, .. } => format!("{process} leaves an input waiting from step {step} on"),
    }
}

/// The event that ends the fault with the index `at` sooner than the default order would.
fn recovery(story: &Story, at: usize) -> Option<&Event> {
    let fault = &story.events[at];
    story.deviations.iter().find_map(|deviation| {
        let Kind::Recovery(end) = deviation.kind else { return None };
        let event = &story.events[end];
        (end > at && (event.subject.message, event.action.node()) == (fault.subject.message, fault.action.node()))
            .then_some(event)
    })
}

fn without_neighbour(story: &Story, sentences: &Sentences) -> Vec<Row> {
    // If the failure needs a deviation, the script alone is not to blame.
    if let Some(at) = story.scripted_faults().last().filter(|_| story.turns.is_empty()) {
        let why = Row::verbatim("why: the test scripts this fault, and no other order of tasks was found to pass");
        return vec![why, sentences.item(&numbered(&story.events[at]))];
    }
    let failing = count(story.failing.into(), "nearby execution");
    let why = Row::verbatim(format!("why: no single decision was found to blame; {failing} failed too"));
    Vec::from_iter((story.failing > 0).then_some(why))
}
