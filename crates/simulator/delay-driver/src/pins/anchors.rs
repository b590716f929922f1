//! Finds the steps of an execution at which a saved deviation may belong, and gives each step a rank (`mod.rs`).
//!
//! The *anchor* of a deviation is the operation and the function of the step at which the deviation was saved (its [`Label`]).

use crate::execution::Execution;
use delay_sim::wire::{Branch, Deviation, Event, Fact, FaultPoint, Kind, LATENESS, Label, delay};
use std::{cmp::Reverse, collections::HashMap};

/// Multiplies the rank of a pick that departs from the incident, such as another seed or a further delay.
pub(super) const DETOUR: usize = 4;

/// No search gets as far as a higher rank.
const RANK_MAX: usize = 128;

/// One way to place a saved deviation, or to leave it out.
pub(super) struct Pick {
    pub(super) deviation: Option<Deviation>,
    pub(super) rank: usize,
    /// The deviation still means what it meant when it was saved.
    pub(super) is_faithful: bool,
}

/// How close a step is to the anchor of a deviation.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Likeness {
    Same,
    SameFunction,
    /// The function may have been renamed, or the operation moved.
    SameOperation,
}

fn likeness(anchor: Label, step: Label) -> Option<Likeness> {
    match (anchor.function == step.function, anchor.operation == step.operation) {
        (true, true) => Some(Likeness::Same),
        (true, false) => Some(Likeness::SameFunction),
        (false, true) => Some(Likeness::SameOperation),
        (false, false) => None,
    }
}

/// The ways to add `saved` after the deviations of a narrated `execution`. A step can appear with several ranks.
/// `is_choice` says that `saved` is no delay, but an outcome such as a fault or a short read.
pub(super) fn picks(saved: &Deviation, is_choice: bool, execution: &Execution) -> Vec<Pick> {
    let mut offers = HashMap::<_, Vec<u32>>::new();
    for Branch { deviation: Deviation { process, label, nth, alternative }, .. } in execution.values(Fact::Branches) {
        offers.entry((process, label, nth)).or_default().push(alternative);
    }
    // An execution with many states of the disk reports no branches, but still its crash points.
    for FaultPoint { deviation: Deviation { process, label, nth, alternative }, .. } in
        execution.values(Fact::FaultPoints)
    {
        offers.entry((process, label, nth)).or_insert_with(|| (1..=alternative).take(RANK_MAX).collect());
    }
    let offered = |step: &Event| offers.get(&(step.process.clone(), step.label, step.visit));
    // A fault must not come where no search would put one, as in the set-up of a test.
    let is_allowed = |step: &Event| !is_choice || !execution.has(Fact::Branches) || offered(step).is_some();
    let from = execution.taken.last().map_or(0, |taken| taken.step);
    let steps =
        execution.events.iter().filter(|it| it.visit > 0 && it.step > from && (it.kind == Kind::Choice) == is_choice);
    let mut nearest: Vec<_> =
        steps.filter_map(|it| Some((likeness(saved.label, it.label)?, it))).filter(|it| is_allowed(it.1)).collect();
    // What was added before the incident does not change its distance from the end, and seldom races.
    let latest: Vec<_> = nearest.iter().rev().filter(|it| it.0 == Likeness::Same).copied().collect();
    nearest.sort_by_key(|(likeness, it)| (*likeness, it.visit.abs_diff(saved.nth), it.process != saved.process));
    let racing: Vec<_> = nearest.iter().filter(|it| offered(it.1).is_some()).copied().collect();

    let left_out = Pick { deviation: None, rank: if nearest.is_empty() { 1 } else { DETOUR }, is_faithful: false };
    let mut picks = Vec::from_iter(latest.is_empty().then_some(left_out));
    for (order, first_rank) in [(nearest, 1), (racing, 2), (latest, 3)] {
        for ((likeness, step), rank) in order.into_iter().zip(first_rank..RANK_MAX) {
            let is_faithful = likeness == Likeness::Same || likeness == Likeness::SameFunction && !is_choice;
            for (nth, alternative) in alternatives(saved.alternative, offered(step)).take(RANK_MAX / rank).enumerate() {
                let deviation =
                    Deviation { process: step.process.clone(), label: step.label, nth: step.visit, alternative };
                picks.push(Pick { deviation: Some(deviation), rank: rank * (nth + 1), is_faithful });
            }
        }
    }
    picks
}

/// The `saved` alternative, and then other durations, or whatever else the step has `offered`, such as other states of the disk.
fn alternatives(saved: u32, offered: Option<&Vec<u32>>) -> impl Iterator<Item = u32> {
    // A saved lateness is the least that showed the failure. Only one that had to outlast a timeout exceeds the usual limit.
    let others = match saved.saturating_sub(delay::LATE) {
        0 => offered.cloned().unwrap_or_default(),
        late @ 1..=LATENESS => [LATENESS, LATENESS.min(2 * late), late.div_ceil(2)].map(|it| delay::LATE + it).to_vec(),
        late => [2, 8].map(|factor| late.saturating_mul(factor).saturating_add(delay::LATE)).to_vec(),
    };
    [saved].into_iter().chain(others.into_iter().filter(move |it| *it != saved))
}

/// The delays that an `execution` offers, first those in the functions of the `saved` deviations. One of them may restore an order
/// that needed no delay before the edit.
pub(super) fn further_delays(saved: &[Deviation], execution: &Execution) -> impl Iterator<Item = Deviation> {
    let mut delays: Vec<_> = execution.candidates.iter().filter(|it| !it.is_choice).collect();
    let is_near = |delay: &Deviation| saved.iter().any(|it| it.label.function == delay.label.function);
    delays.sort_by_key(|it| Reverse((is_near(&it.deviation), it.weight)));
    delays.into_iter().take(RANK_MAX / DETOUR).map(|it| it.deviation.clone())
}
