//! Makes a loop of the graph concrete: the way to it and twice around, live, along the explorer.
//!
//! The watch of `live/run/lasso.rs` judges: the same state each time around, a monitor hot all along, fair.

use super::{
    graph::{Edge, Graph},
    walk::Walk,
};
use crate::{
    any::AnyExplorer,
    search::{
        context::finding,
        execution::driven::{Driven, Position},
    },
};
use delay_core::{
    live::{Live, Status},
    world::Choice,
};
use delay_formats::verdict::{Finding, Forever, Lasso};

/// Goes along a walk. None if the program does not do what the graph says: two states shared a fingerprint.
pub(super) fn confirm(live: &mut Live<'_>, explorer: &AnyExplorer, graph: &Graph, walk: &Walk) -> Option<Finding> {
    live.watch(Some(Forever::Loop(Lasso { start: walk.stem.len() as u32, length: walk.around.len() as u32 })));
    let end = position(live, explorer, graph, &[&walk.stem[..], &walk.around, &walk.around].concat());
    let is_loop = live.violation().is_some_and(|violation| violation.forever().is_some());
    let found = end.filter(|_| is_loop).map(|end| finding(live, end.deviations));
    live.watch(None);
    found
}

/// Goes along edges from the initial state.
pub(super) fn position(live: &mut Live<'_>, explorer: &AnyExplorer, graph: &Graph, edges: &[Edge]) -> Option<Position> {
    let mut driven = Driven::begin(live, explorer);
    edges.iter().try_for_each(|edge| follow(&mut driven, explorer, graph, edge))?;
    Some(driven.at)
}

/// Makes the step that an edge stands for. Where the order of arrival orders the alternatives, its choice may stand at
/// another place now; then it is the one that leads to the same state by the same messages.
fn follow(driven: &mut Driven<'_, '_>, explorer: &AnyExplorer, graph: &Graph, edge: &Edge) -> Option<()> {
    let before = driven.at.clone();
    let mut choices: Vec<Choice> = driven.choices().collect();
    choices.sort_by_key(|choice| *choice != edge.choice);
    for (number, choice) in choices.into_iter().enumerate() {
        if number > 0 {
            driven.restart(explorer);
            driven.go_to(&before)?;
        }
        let moved = driven.live.world().fairness().moved_by(choice);
        driven.step(choice)?;
        if driven.live.status() != Status::Diverged
            && driven.live.fingerprint() == graph.state(edge.to).print
            && driven.live.world().fairness().met(moved) == graph.demands(edge.met)
        {
            return Some(());
        }
    }
    None
}
