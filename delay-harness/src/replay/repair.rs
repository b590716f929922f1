//! Replay by events: finds the decisions under which an edited program does what a trace recorded.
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
        execution::cursor::Cursor,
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
    live.tell_sent(explorer.hears_sent());
    let mut walker = Walker { live, explorer, cursor: Cursor::before(explorer.clone()), at: None, steps: 0 };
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

/// The first steps of an execution.
#[derive(Clone, Default, PartialEq)]
struct Prefix {
    deviations: Vec<Deviation>,
    steps: u32,
}

/// Moves a live execution between prefixes.
struct Walker<'w, 'b> {
    live: &'w mut Live<'b>,
    explorer: &'w AnyExplorer,
    cursor: Cursor,
    /// Where `live` and `cursor` stand, if that is known.
    at: Option<Prefix>,
    steps: u64,
}

impl Walker<'_, '_> {
    /// The prefix whose events are closest to the wanted ones.
    fn closest(&mut self, wanted: &Wanted<'_>, meter: &mut Meter<'_>) -> Option<(Prefix, Alignment)> {
        let mut best = (Prefix::default(), Alignment::default());
        // Each entry has the alignments from before its last step.
        let mut open = BTreeMap::from([((0, Reverse(0), 0), (Prefix::default(), vec![Alignment::default()]))]);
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
            let choices =
                if self.live.status() == Status::Running { self.live.world().state.choice_count() } else { 0 };
            for delays in 0..choices.min(TRIES_MAX) {
                let mut longer = Prefix { steps: prefix.steps + 1, ..prefix.clone() };
                longer.deviations.extend((delays > 0).then_some(Deviation { step: prefix.steps, delays }));
                serial += 1;
                open.insert((after[0].cost, Reverse(after[0].next), serial), (longer, after.clone()));
            }
        }
        Some(best)
    }

    fn last_events(&self) -> Vec<Line> {
        let events = self.live.events();
        let first = events.partition_point(|event| event.step < self.live.path().len() as u64);
        let violation = self.live.violation().map(|violation| outcome(&violation.to_string()));
        events[first..].iter().map(Line::from).filter(is_followed).chain(violation).collect()
    }

    /// Executes a prefix, from the present position if that lies on it. Returns `None` if the program has no such execution.
    fn go_to(&mut self, prefix: &Prefix) -> Option<()> {
        let before = |step| prefix.deviations.partition_point(|deviation| deviation.step < step);
        let at = self.at.take();
        let at = at.filter(|at| at.steps <= prefix.steps && at.deviations == prefix.deviations[..before(at.steps)]);
        if at.is_none() {
            self.live.restart();
            self.cursor.begin(self.explorer);
            self.cursor.tell(self.live.world().events());
        }
        for step in at.map_or(0, |at| at.steps)..prefix.steps {
            (self.live.status() == Status::Running).then_some(())?;
            self.cursor.come_to(self.live.world()).ok()?;
            let deviation = prefix.deviations.get(before(step)).filter(|deviation| deviation.step == step);
            for _ in 0..deviation.map_or(0, |deviation| deviation.delays) {
                self.cursor.delay(self.live.world()).ok()?.then_some(())?;
            }
            self.live.step(self.cursor.choice());
            self.cursor.tell(self.live.world().events());
            self.steps += 1;
        }
        self.at = Some(prefix.clone());
        Some(())
    }
}
