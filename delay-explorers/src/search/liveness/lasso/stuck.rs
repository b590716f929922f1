//! The states of the graph from which the body cannot return, whatever happens.

use super::{
    graph::{Edge, Graph, Number},
    walk::nearest,
};

/// What is known of a state beside its edges.
#[derive(Clone, Copy, Debug)]
pub(super) struct Body {
    pub(super) has_returned: bool,
    pub(super) is_locked_out: bool,
    /// The choices of the state. Until each has its edge, anything may follow.
    pub(super) choices: u32,
}

/// The shortest way to such a state. A body that returns from nowhere may be meant not to, unless it waits for a lock.
pub(super) fn way(graph: &Graph, bodies: &[Body]) -> Option<Vec<Edge>> {
    let mut before = vec![Vec::new(); bodies.len()];
    for (from, state) in graph.states().iter().enumerate() {
        state.edges.iter().for_each(|edge| before[edge.to as usize].push(from));
    }
    let is_open = |(state, body): (&super::graph::State, &Body)| {
        body.has_returned || body.choices == 0 || state.edges.len() < body.choices as usize
    };
    let mut may_return: Vec<bool> = graph.states().iter().zip(bodies).map(is_open).collect();
    let mut open: Vec<usize> = (0..bodies.len()).filter(|state| may_return[*state]).collect();
    while let Some(state) = open.pop() {
        open.extend(before[state].iter().filter(|from| !std::mem::replace(&mut may_return[**from], true)));
    }
    let returns = bodies.iter().any(|body| body.has_returned);
    let is_stuck = |state: Number| !may_return[state as usize] && (returns || bodies[state as usize].is_locked_out);
    if is_stuck(0) {
        return Some(Vec::new());
    }
    nearest(0, |from| graph.state(from).edges.iter(), |_, edge| is_stuck(edge.to))
}
