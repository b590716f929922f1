//! Looks for a dead end or a fair loop at the end of a staged incident (see `stage.rs`). No single execution shows such a failure
//! by itself.

use delay_core::live::Live;
use delay_explorers::{
    any::AnyExplorer,
    search::{
        execution::driven::{Driven, Position},
        liveness::dead_end::Walks,
    },
};
use delay_formats::{
    hash::IdMap,
    verdict::{Finding, Forever, Goal, Lasso},
};

/// A dead end for one of the goals, on the way to `end`.
pub(super) fn dead_end(walks: &mut Walks<'_, '_, '_>, end: &Position, goals: &[Goal]) -> Option<Finding> {
    goals
        .iter()
        .find_map(|goal| walks.seems_dead(end, *goal).then(|| walks.locate_from(None, end, *goal, &mut None))?)
}

/// The longest loop on the way to `end` in which a monitor stays hot, if that loop is fair.
pub(super) fn lasso(live: &mut Live<'_>, explorer: &AnyExplorer, end: &Position) -> Option<Finding> {
    let (mut driven, mut first_visits) = (Driven::begin(live, explorer), IdMap::default());
    let mut longest = Lasso { start: 0, length: 0 };
    loop {
        if let Some(since) = driven.live.world().state.specifications.hot().map(|(_, since)| since).min() {
            let start = *first_visits.entry((driven.live.fingerprint().short(), since)).or_insert(driven.at.steps);
            if driven.at.steps - start > longest.length {
                longest = Lasso { start, length: driven.at.steps - start };
            }
        }
        if driven.at.steps == end.steps || driven.follow(end).is_none() {
            break;
        }
    }
    let Lasso { start, length: length @ 1.. } = longest else { return None };
    let round = live.path()[start as usize..][..length as usize].to_vec();
    live.watch(Some(Forever::Loop(longest)));
    let mut driven = Driven::begin(live, explorer);
    let went = driven.go_to(&end.until(start + length)).and_then(|()| round.iter().try_for_each(|it| driven.step(*it)));
    let found = went.and_then(|()| driven.finding());
    live.watch(None);
    found
}
