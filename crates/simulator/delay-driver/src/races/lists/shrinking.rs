//! Proposes smaller scenarios in place of a failing one.

use crate::execution::Execution;
use delay_sim::scenario::Scenario;
use std::collections::VecDeque;

/// Longer rows of calls fill a value or read all its entries, and are not shortened call by call.
const BEFORE_CALLS_MAX: usize = 8;
const AFTER_CALLS_MAX: usize = 32;

/// The scenarios that have fewer calls, or fewer racing ones. Those that lose the most come first.
pub(super) fn smaller(scenario: &Scenario, failure: &Execution) -> VecDeque<Scenario> {
    let mut candidates = VecDeque::new();
    let mut add = |change: &dyn Fn(&mut Scenario)| {
        let mut candidate = scenario.clone();
        change(&mut candidate);
        candidate.callers.retain(|calls| !calls.is_empty());
        if candidate != *scenario && !candidate.callers.is_empty() && !candidates.contains(&candidate) {
            candidates.push_back(candidate);
        }
    };
    let mut later_rows = failure.mismatch.iter().flat_map(|it| it.rows.iter().skip(scenario.racing_slots().end));
    add(&|it| it.after.clear());
    if let Some(wrong) = later_rows.position(|row| row.differs) {
        add(&|it| it.after = vec![it.after[wrong]]);
        add(&|it| it.after.truncate(wrong + 1));
    }
    add(&|it| it.before.clear());
    for (caller, racing) in scenario.callers.iter().enumerate() {
        (0..racing.len()).for_each(|nth| add(&|it| _ = it.callers[caller].remove(nth)));
        add(&|it| it.before.push(it.callers[caller].remove(0)));
    }
    if scenario.before.len() <= BEFORE_CALLS_MAX {
        (0..scenario.before.len()).for_each(|nth| add(&|it| _ = it.before.remove(nth)));
    }
    if scenario.after.len() <= AFTER_CALLS_MAX {
        scenario.after.iter().for_each(|call| add(&|it| it.after = vec![*call]));
        (0..scenario.after.len()).rev().for_each(|nth| add(&|it| _ = it.after.remove(nth)));
    } else {
        add(&|it| it.after.truncate(it.after.len() / 2));
        add(&|it| it.after = it.after.split_off(it.after.len() / 2));
    }
    candidates
}
