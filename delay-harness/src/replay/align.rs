//! Aligns the events of a growing execution with those of a trace: an edit distance, computed one event at a time.

use delay_formats::trace::{Line, action};
use std::collections::BTreeSet;

/// The cost of an event that the trace does not have.
const ADDED: usize = 4;
/// The cost of skipping an event of the trace.
const SKIPPED: usize = 12;
/// The cost of each event that is never reached. It exceeds `SKIPPED`, so that giving up does not pay.
const UNREACHED: usize = 24;
/// Most events that are skipped in a row.
const SKIPS_MAX: usize = 32;
/// Most alignments that are kept for one execution.
const ALIGNMENTS_MAX: usize = 6;

/// The events to follow.
pub(super) struct Wanted<'t> {
    lines: &'t [Line],
    processes: BTreeSet<&'t str>,
}

/// One way to pair the events so far with the first `next` wanted ones.
#[derive(Clone, Default)]
pub(super) struct Alignment {
    pub(super) cost: usize,
    pub(super) next: usize,
    /// The wanted events before `next` that were skipped or read differently now.
    pub(super) unmatched: Vec<usize>,
}

impl<'t> Wanted<'t> {
    pub(super) fn new(lines: &'t [Line]) -> Self {
        Self { lines, processes: lines.iter().map(|line| line.process.as_str()).collect() }
    }

    /// The alignments after one more event, cheapest first.
    pub(super) fn advance(&self, alignments: &[Alignment], event: &Line) -> Vec<Alignment> {
        let mut all = Vec::new();
        for from in alignments {
            let mut added = if event.process == action::FAULTS { UNREACHED } else { ADDED };
            for (at, line) in self.lines.iter().enumerate().skip(from.next).take(SKIPS_MAX) {
                let Some(distance) = self.distance(line, event) else { continue };
                if distance == 0 {
                    // An event that comes too early will be missing later.
                    added = added.max(ADDED + SKIPPED);
                }
                let cost = from.cost + SKIPPED * (at - from.next) + distance;
                all.push((cost, at + 1, from, at + usize::from(distance > 0)));
            }
            all.push((from.cost + added, from.next, from, from.next));
        }
        all.sort_by_key(|(cost, ..)| *cost);
        let mut seen = BTreeSet::new();
        let best = all.into_iter().filter(|(_, next, ..)| seen.insert(*next)).take(ALIGNMENTS_MAX);
        best.map(|(cost, next, from, unmatched_end)| {
            let unmatched = from.unmatched.iter().copied().chain(from.next..unmatched_end).collect();
            Alignment { cost, next, unmatched }
        })
        .collect()
    }

    /// The cost of an alignment if no more events come.
    pub(super) fn total(&self, alignment: &Alignment) -> usize {
        alignment.cost + UNREACHED * (self.lines.len() - alignment.next)
    }

    /// How much two events differ, or `None` if their verbs do. Edits change values and names.
    fn distance(&self, then: &Line, now: &Line) -> Option<usize> {
        if action::verb(&then.text) != action::verb(&now.text) {
            return None;
        }
        let who = match now.process.as_str() {
            same if same == then.process => 0,
            other if self.processes.contains(other) => ADDED + 2,
            _renamed => 1,
        };
        if then.text == now.text {
            return Some(who);
        }
        let left: BTreeSet<&str> = action::words(&now.text).collect();
        Some(who + 1 + action::words(&then.text).filter(|word| !left.contains(word)).take(ADDED).count())
    }
}
