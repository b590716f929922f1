//! A short fair loop through a component, and the way to it.
//!
//! The loop is built greedily: always to the nearest edge that something still lacks, at last back to where it began. A fair
//! choice or a message met on the way adds to what is lacking, so that the loop built is fair, and not only the component.

use super::{
    graph::{Edge, Number},
    scc::Component,
};
use delay_core::world::Lacking;
use delay_formats::hash::IdSet;

/// The choices to a loop, and around it.
#[derive(Debug)]
pub(super) struct Walk {
    pub(super) stem: Vec<Edge>,
    pub(super) around: Vec<Edge>,
}

/// A loop through the component that is fair, and the shortest way to it.
pub(super) fn walk(component: &Component<'_>) -> Option<Walk> {
    let graph = component.graph;
    let is_there = |state: Number| component.states.binary_search(&state).is_ok();
    let stem = if is_there(0) {
        Vec::new()
    } else {
        nearest(0, |from| graph.state(from).edges.iter(), |_, edge| is_there(edge.to))?
    };
    let begin = stem.last().map_or(0, |edge| edge.to);
    Some(Walk { around: fair_loop(component, begin)?, stem })
}

/// Goes on from a state until nothing is lacking, and back. None if that cannot be: then the component is not fair.
fn fair_loop(component: &Component<'_>, begin: Number) -> Option<Vec<Edge>> {
    let graph = component.graph;
    let open = |state: Number| graph.demands(graph.state(state).open);
    let mut lacking = Lacking::at(begin, open(begin), graph.state(begin).outcomes);
    let (mut at, mut edges) = (begin, Vec::new());
    while !lacking.is_nothing() || at != begin || edges.is_empty() {
        let is_complete = lacking.is_nothing();
        let is_goal = |from, edge: &Edge| {
            if is_complete {
                edge.to == begin
            } else {
                lacking.is_helped_by(from, edge.choice.alternative, graph.demands(edge.met), open(edge.to))
            }
        };
        for edge in nearest(at, |from| component.edges(from), is_goal)? {
            lacking.leave(at, edge.choice.alternative, graph.demands(edge.met));
            lacking.come_to(edge.to, open(edge.to), graph.state(edge.to).outcomes);
            edges.push(edge);
            at = edge.to;
        }
    }
    Some(edges)
}

/// The shortest way from a state whose last edge is a goal.
pub(super) fn nearest<'g, I: Iterator<Item = &'g Edge>>(
    from: Number,
    edges: impl Fn(Number) -> I,
    is_goal: impl Fn(Number, &Edge) -> bool,
) -> Option<Vec<Edge>> {
    let mut seen = IdSet::default();
    seen.insert(from);
    // Each state met, with the edge it was met by and the place of the state before.
    let mut met: Vec<(Number, Option<(usize, Edge)>)> = vec![(from, None)];
    let mut place = 0;
    while let Some(&(state, _)) = met.get(place) {
        for edge in edges(state) {
            if is_goal(state, edge) {
                let before = std::iter::successors(met[place].1, |(place, _)| met[*place].1);
                let mut way: Vec<Edge> = std::iter::once(*edge).chain(before.map(|(_, edge)| edge)).collect();
                way.reverse();
                return Some(way);
            }
            if seen.insert(edge.to) {
                met.push((edge.to, Some((place, *edge))));
            }
        }
        place += 1;
    }
    None
}
