//! Iterative deepening of the length of executions, so that one endless loop cannot use up the budget.
//!
//! SES follows an execution to its end before it spends another delay. Once an execution turns out to be long, searches with
//! different limits on the length take turns, each with the same growing quota of states. Each starts with an empty cache: a state that
//! was cut off in one must not count as visited in the next. Quotas are counts, so the result is the same on every machine.

use crate::{
    any::AnyExplorer,
    search::{Outcome, Program, budget::Budget, exhaustive::ses, finding, run, saved::Keep},
};
use delay_formats::{
    coverage::Coverage,
    limits::LONG_STEPS,
    settings::Settings,
    verdict::{Conclusion::Finished, Finding, Stop},
};
use std::iter::successors;

const LENGTH_MIN: u32 = 128;
const QUOTA_MIN: u64 = 4_096;
const GROWTH: u32 = 4;

/// Runs SES. `is_long` says whether a long execution has been seen, by this search or before it. With a `depth_max` of
/// [`LONG_STEPS`] it stops at the first.
pub fn search(
    program: Program<'_>,
    explorer: &AnyExplorer,
    settings: &Settings,
    budget: &Budget<'_>,
    is_long: &mut bool,
) -> Outcome {
    if program.options.max_steps <= LONG_STEPS || settings.max_delays == Some(0) {
        return ses::search(
            program,
            explorer,
            &Settings { depth_max: u32::MAX, ..*settings },
            budget,
            &Keep::nowhere(),
        );
    }
    if *is_long {
        return by_turns(program, explorer, settings, budget);
    }
    let until_long = Settings { depth_max: LONG_STEPS, ..*settings };
    let first = ses::search(program, explorer, &until_long, budget, &Keep::nowhere());
    *is_long = first.stop == Stop::States && first.coverage.longest >= u64::from(LONG_STEPS);
    if !*is_long || settings.depth_max == LONG_STEPS {
        return first;
    }
    // What was covered before the long execution stays so: else a faster machine would get a worse result.
    let mut outcome = by_turns(program, explorer, settings, budget);
    let Coverage { bounded, totals, .. } = &mut outcome.coverage;
    *bounded = first.coverage.exact_bound().filter(|_| totals.lacks.is_empty());
    totals.corners |= first.coverage.totals.corners;
    totals.merged_ops |= first.coverage.totals.merged_ops;
    outcome
}

fn by_turns(program: Program<'_>, explorer: &AnyExplorer, settings: &Settings, budget: &Budget<'_>) -> Outcome {
    let max_steps = program.options.max_steps;
    let longer = |length: &u32| (*length < max_steps).then(|| length.saturating_mul(GROWTH).min(max_steps));
    let mut open: Vec<u32> = successors(Some(LENGTH_MIN.min(max_steps)), longer).collect();
    let (mut at, mut quota, mut visited) = (0, QUOTA_MIN, 0);
    let mut largest: Option<Outcome> = None;
    loop {
        let length = open[at];
        let states = if open.len() == 1 { u64::MAX } else { quota }.min(budget.states_max());

        let mut outcome = up_to(length, program, explorer, settings, &budget.up_to(states), &Keep::nowhere());
        visited += outcome.coverage.states;
        let was_cut = outcome.coverage.cut_after.is_some();
        let is_over = outcome.stop != Stop::States || states == budget.states_max();
        let wants_splits = !outcome.coverage.totals.lacks.is_empty() && visited >= program.options.patience / 8;
        match &outcome.stop {
            Finished(Stop::Found(_)) => {
                outcome.coverage.states = visited;
                return outcome;
            }
            Finished(Stop::Time | Stop::Interrupted) => {
                return Outcome { stop: outcome.stop.clone(), ..larger(largest, outcome) };
            }
            stop if !stop.is_open() || is_over && !was_cut || wants_splits => return outcome,
            Finished(Stop::Memory) if budget.room().stays_full() => return outcome,
            _ if is_over => _ = open.remove(at),
            _ => at += 1,
        }
        largest = Some(larger(largest, outcome));
        // A higher limit needs room for several executions, and changes nothing if this one was not reached.
        if !was_cut || open.get(at).is_none_or(|next| u64::from(*next) > quota / u64::from(GROWTH)) {
            if quota == QUOTA_MIN
                && let Some(finding) = without_delays(program, explorer, &budget.part(8))
            {
                return Outcome {
                    coverage: Coverage { states: visited, ..Coverage::new(settings) },
                    stop: finding.into(),
                };
            }
            (at, quota) = (0, quota.saturating_mul(u64::from(GROWTH)));
        }
    }
}

/// SES on executions of at most this length.
pub(super) fn up_to(
    length: u32,
    mut program: Program<'_>,
    explorer: &AnyExplorer,
    settings: &Settings,
    budget: &Budget<'_>,
    keep: &Keep<'_>,
) -> Outcome {
    let max_steps = std::mem::replace(&mut program.options.max_steps, length);
    program.options.uncut_steps = Some(max_steps);
    let mut outcome = ses::search(program, explorer, &settings.with_movers(false), budget, keep);
    outcome.coverage.cut_after =
        (length < max_steps && outcome.coverage.longest >= u64::from(length)).then_some(length);
    outcome
}

/// A failure at the end of every execution need not wait for the longest limit.
pub fn without_delays(program: Program<'_>, explorer: &AnyExplorer, budget: &Budget<'_>) -> Option<Finding> {
    let mut live = program.live();
    run(&mut live, explorer, &[], None, &mut budget.meter());
    live.violation().map(|_| finding(&live, Vec::new()))
}

/// The search that says more, with the splits that either lacked.
fn larger(before: Option<Outcome>, now: Outcome) -> Outcome {
    let Some(before) = before else { return now };
    let size = |outcome: &Outcome| (outcome.coverage.truncated > 0, outcome.coverage.states);
    let (mut larger, other) = if size(&before) >= size(&now) { (before, now) } else { (now, before) };
    larger.coverage.totals.lacks.extend(&other.coverage.totals.lacks);
    larger
}
