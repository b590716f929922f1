//! The chain of causes: from a failure back to the last thing its task learnt from another, and so on from there.

use crate::{trace::event::Event, verdict::Violation};
use std::collections::BTreeSet;

/// Most hops from task to task that are followed.
const HOPS_MAX: usize = 8;
/// Most events that one hop looks back over: each may need a scan of all before it.
const DISTANCE_MAX: usize = 1_000;

/// An event that begins with the first text depends on the latest event on its object that begins with one of the others.
const DEPENDENCIES: [(&str, &[&str]); 9] = [
    ("reads ", &["changes ", "writes ", "appends ", "loses "]),
    ("sees a change ", &["changes "]),
    ("acquires ", &["acquires "]),
    ("cannot acquire ", &["acquires "]),
    ("locks ", &["unlocks "]),
    ("fails to lock ", &["locks "]),
    ("is notified ", &["notifies "]),
    ("is woken ", &["notifies "]),
    ("takes ", &["gives "]),
];

/// The indices of the events that lead to a violation. Empty if no other task had a part in it.
pub(super) fn chain(events: &[Event], violation: &Violation) -> BTreeSet<usize> {
    let last_of = |process: &str| events.iter().rposition(|event| event.process == process);
    let ends: Vec<usize> = match violation {
        Violation::Panic { process, .. }
        | Violation::Monitor { process, .. }
        | Violation::Invariant { process, .. }
        | Violation::Unhandled { process, .. } => last_of(process).into_iter().collect(),
        Violation::Error { .. } => last_of("main").into_iter().collect(),
        Violation::Deadlock { waits } | Violation::Waiting { waits } => {
            waits.iter().filter_map(|wait| last_of(&wait.process)).collect()
        }
        // What did not happen has no chain.
        _ => Vec::new(),
    };
    let mut chain = BTreeSet::new();
    for mut at in ends {
        for _ in 0..HOPS_MAX {
            let Some((effect, cause)) = hop(events, at) else { break };
            chain.extend([at, effect, cause]);
            at = cause;
        }
    }
    chain
}

/// The latest event of the same task, up to `from`, that another one caused, and that cause.
fn hop(events: &[Event], from: usize) -> Option<(usize, usize)> {
    let task = &events[from].process;
    // Two faults have nothing to do with each other.
    let first = if task == "faults" { from } else { from.saturating_sub(DISTANCE_MAX) };
    (first..=from).rev().take_while(|at| events[*at].step > 0).find_map(|at| {
        if events[at].process == *task {
            return cause(&events[..at], &events[at])
                .filter(|cause| events[*cause].process != *task)
                .map(|cause| (at, cause));
        }
        let verbs = ["spawns ", "starts node ", "restarts ", "aborts "];
        let target = verbs.iter().find_map(|verb| events[at].text.strip_prefix(verb))?;
        (target == task || target.strip_prefix(task)?.starts_with(" (")).then_some((from, at))
    })
}

fn cause(before: &[Event], event: &Event) -> Option<usize> {
    if let Some(child) = event.text.strip_prefix("joins ") {
        return before.iter().rposition(|other| other.process == child);
    }
    let mut related = before.iter().enumerate().filter(|(_, other)| other.subject == event.subject);
    let found = if event.text.starts_with("sends ") {
        None
    } else if event.subject.message.is_some() {
        related.rfind(|(_, other)| !other.text.starts_with("receives "))
    } else if event.text.starts_with("receives ") {
        // Broadcasts and std's channels have no message ids, but keep their order.
        let earlier = related.clone().filter(|(_, other)| other.process == event.process && other.text == event.text);
        let sent = format!("sends{} to ", event.text.strip_prefix("receives")?.rsplit_once(" from ")?.0);
        related.filter(|(_, other)| other.text.starts_with(&sent)).nth(earlier.count())
    } else {
        let (_, writes) = DEPENDENCIES.iter().find(|(read, _)| event.text.starts_with(read))?;
        related.rfind(|(_, other)| writes.iter().any(|write| other.text.starts_with(write)))
    };
    found.map(|(at, _)| at)
}
