//! Replay by events: finds the decisions under which an edited program does what a trace recorded.
//!
//! This is for a person who replays a trace, and wants to see the closest execution. Pins look for a failure instead (`incident/`).
//!
//! A best-first search over prefixes of executions, ordered by the distance of their events from the trace's (`align.rs`).
//! Its bounds are counts, so the result is the same on every machine.

use super::{
    Replayed,
    align::{Alignment, Wanted},
    name, replay,
};
use delay_core::live::{Live, Status};
use delay_explorers::{
    any::AnyExplorer,
    search::{
        budget::{Meter, Progress},
        execution::driven::{Driven, Position},
    },
};
use delay_formats::{
    trace::{
        Line, Trace, Verdict,
        action::{self, Action, LOOP},
    },
    verdict::{DeadEnd, Deviation, Lasso},
};
use std::{cmp::Reverse, collections::BTreeMap};

/// Most choices that are tried in order to reach one event.
const TRIES_MAX: u32 = 256;
/// After this many steps the search no longer goes back to earlier events.
const BACKTRACKING_STEPS_MAX: u64 = 100_000;
/// After this many it settles for what it has.
const STEPS_MAX: u64 = 1_000_000;

/// The execution that comes closest to a trace's events.
#[derive(Clone, Debug)]
pub struct Repaired {
    /// The execution. Its trace replays by its decisions again.
    pub replayed: Replayed,
    /// The trace's events that no longer happen in this order or in these words. The failure itself is never among them.
    pub unfollowed: Vec<Line>,
}

impl Repaired {
    /// Says what could not be followed, if anything.
    pub fn problem(&self) -> Option<String> {
        let (Line { step, process, text }, rest) = self.unfollowed.split_first()?;
        let more = if rest.is_empty() { String::new() } else { format!(", and {} more", rest.len()) };
        Some(format!("could not follow `{process} {text}` of step {step}{more}"))
    }
}

/// Follows the events of a trace and ignores its decisions. Returns `None` if interrupted, or if the result cannot be confirmed.
pub fn repair(live: &mut Live<'_>, explorer: &AnyExplorer, trace: &Trace, meter: &mut Meter<'_>) -> Option<Repaired> {
    let repaired = follow(live, explorer, trace, meter)?;
    let is_exact = |it: &Repaired| it.unfollowed.is_empty() && it.replayed.trace.violation == trace.violation;
    if is_exact(&repaired) || trace.splits.is_empty() {
        return Some(repaired);
    }
    // A trace counts the occasions of its splits, and an edit shifts them.
    let mut splits: Vec<_> = trace.splits.iter().map(|(class, _)| (*class, 1..=u32::MAX)).collect();
    splits.dedup();
    follow(live, explorer, &Trace { splits, ..trace.clone() }, meter).filter(is_exact).or(Some(repaired))
}

fn follow(live: &mut Live<'_>, explorer: &AnyExplorer, trace: &Trace, meter: &mut Meter<'_>) -> Option<Repaired> {
    let mut lines: Vec<Line> = trace.events.iter().filter(|line| is_followed(line)).cloned().collect();
    let events = lines.len();
    // Opaque messages read alike, so only the outcome may tell two orders apart.
    lines.extend(trace.violation.first().filter(|_| trace.forever().is_none()).map(|text| outcome(text)));
    live.set_recording(true);
    live.watch(None);
    live.follow_splits(&trace.splits);
    let mut walker = Walker { driven: Driven::begin(live, explorer), explorer, is_lost: false, steps: 0 };
    let (prefix, Alignment { next, unmatched, .. }) = walker.closest(&Wanted::new(&lines), meter)?;
    walker.go_to(&prefix)?;
    let dead_end = trace.dead_end.map(|at| DeadEnd { step: prefix.steps, ..at });
    let found = Trace { schedule: name(live, &prefix.deviations), dead_end, ..trace.clone() };
    let mut replayed = if let Some(lasso) = trace.lasso {
        close_loop(live, explorer, &found, (lasso, prefix.steps), meter)
    } else {
        // A name can change when a later task takes the same one.
        replay(live, explorer, &found, meter);
        let schedule = name(live, &prefix.deviations);
        replay(live, explorer, &Trace { schedule, ..found }, meter)
    };
    replayed.trace.splits = live.world().ledger.assumptions.splits.applied();
    let unfollowed = unmatched.into_iter().chain(next..events).filter_map(|at| lines[..events].get(at).cloned());
    let has_diverged = matches!(replayed.trace.verdict, Verdict::Diverged { .. });
    // Only a search can settle whether tokio has such an order.
    let is_doubtful = replayed.violation.is_some() && !live.world().ledger.assumptions.splits.doubts().is_empty();
    (!has_diverged && !is_doubtful).then(|| Repaired { replayed, unfollowed: unfollowed.collect() })
}

/// Finds the loop anew in an execution that has gone around it twice after `steps`.
fn close_loop(
    live: &mut Live<'_>,
    explorer: &AnyExplorer,
    trace: &Trace,
    (old, steps): (Lasso, u32),
    meter: &mut Meter<'_>,
) -> Replayed {
    let mut with = |lasso| replay(live, explorer, &Trace { lasso: Some(lasso), ..trace.clone() }, meter);
    // The loop may end with steps that the trace has no event for.
    let loops =
        (steps..steps + 4).flat_map(|end| (1..=end / 2).map(move |length| Lasso { start: end - 2 * length, length }));
    let closed = loops.take(TRIES_MAX as usize).map(&mut with).find(|now| now.trace.verdict == Verdict::Fail);
    closed.unwrap_or_else(|| with(Lasso { start: steps.saturating_sub(old.length.saturating_mul(2)), ..old }))
}

/// The marks of a loop, a panic and the values of inputs belong to the outcome.
pub(super) fn is_followed(line: &Line) -> bool {
    line.process != LOOP && Action::of(&line.text) != Action::Panics && action::input(&line.text).is_none()
}

fn outcome(violation: &str) -> Line {
    Line { step: 0, process: String::new(), text: violation.lines().next().unwrap_or_default().to_owned() }
}

/// Moves a live execution between prefixes.
struct Walker<'w, 'b> {
    driven: Driven<'w, 'b>,
    explorer: &'w AnyExplorer,
    /// A step has failed, after which the explorer's state is of no use.
    is_lost: bool,
    steps: u64,
}

impl Walker<'_, '_> {
    /// The prefix whose events are closest to the wanted ones.
    fn closest(&mut self, wanted: &Wanted<'_>, meter: &mut Meter<'_>) -> Option<(Position, Alignment)> {
        let mut best = (Position::default(), Alignment::default());
        // Each entry has the alignments from before its last step.
        let mut open = BTreeMap::from([((0, Reverse(0), 0), (Position::default(), vec![Alignment::default()]))]);
        let (mut tries, mut furthest, mut serial) = (BTreeMap::<usize, u32>::new(), 0, 0_u64);
        while let Some(((cost, Reverse(next), _), (prefix, before))) = open.pop_first() {
            if cost >= wanted.total(&best.1) || self.steps > STEPS_MAX {
                break;
            }
            if meter.tick(Progress::default).is_some() {
                return None;
            }
            let tried = tries.entry(next).or_default();
            *tried += 1;
            furthest = furthest.max(next);
            let is_behind = next < furthest && self.steps > BACKTRACKING_STEPS_MAX;
            if *tried > TRIES_MAX || is_behind || self.go_to(&prefix).is_none() {
                continue;
            }
            let after = self.last_events().iter().fold(before, |before, event| wanted.advance(&before, event));
            for alignment in &after {
                if wanted.total(alignment) < wanted.total(&best.1) {
                    best = (prefix.clone(), alignment.clone());
                }
            }
            let choices = if self.driven.live.status() == Status::Running {
                self.driven.live.world().state.choice_count()
            } else {
                0
            };
            for delays in 0..choices.min(TRIES_MAX) {
                let mut longer = Position { steps: prefix.steps + 1, ..prefix.clone() };
                longer.deviations.extend((delays > 0).then_some(Deviation { step: prefix.steps, delays }));
                serial += 1;
                open.insert((after[0].cost, Reverse(after[0].next), serial), (longer, after.clone()));
            }
        }
        Some(best)
    }

    fn last_events(&self) -> Vec<Line> {
        let events = self.driven.live.events();
        let first = events.partition_point(|event| event.step < self.driven.live.path().len() as u64);
        let violation = self.driven.live.violation().map(|violation| outcome(&violation.to_string()));
        events[first..].iter().map(Line::from).filter(is_followed).chain(violation).collect()
    }

    /// Executes a prefix, from the present position if that lies on it. Returns `None` if the program has no such execution.
    fn go_to(&mut self, prefix: &Position) -> Option<()> {
        let at = &self.driven.at;
        if self.is_lost || at.steps > prefix.steps || *at != prefix.until(at.steps) {
            self.driven.restart(self.explorer);
        }
        let from = self.driven.at.steps;
        self.is_lost = self.driven.go_to(prefix).is_none();
        self.steps += u64::from(self.driven.at.steps - from);
        (!self.is_lost).then_some(())
    }
}
