//! Finds loops that a program can repeat for ever while a monitor stays hot, that is, waits for something that must eventually happen. A
//! *lasso* is such a loop with the path that leads to it. Only *fair* loops count, which starve no task, timer or message
//! (`delay-core/src/world/state/fair.rs`).
//!
//! The exhaustive search records the states and steps that it explores as a graph. After each bound on delays, this module looks for a
//! lasso in the graph, and confirms it by running the program to the loop and twice around it. A lasso that is found is real even if the
//! graph is incomplete, but only a complete graph can show that a program has none.
//!
//! The graph is built on demand, so that other programs do not pay for it. The search restarts with a graph when it learns that a monitor
//! can be hot, or that the program can loop while the body waits.
//!
//! Read `graph.rs` first, then `scc.rs` and `walk.rs`, which find a loop, and `stuck.rs`, which finds states from which the body cannot
//! return. Those files work on the graph alone, while `concrete.rs` runs the program.
//!
//! Source: Emerson and Lei, "Modalities for model checking" (1987), for fairness. Hot and cold states come from the programming language
//! P, to which Desai, Qadeer and Seshia leave the checking of liveness.

mod concrete;
mod graph;
mod scc;
mod stuck;
#[cfg(test)]
mod tests;
mod walk;

use super::dead_end::Walks;
use delay_core::world::{Choice, Demand, World};
use delay_formats::{
    coverage::CycleSearchStats,
    hash::Fingerprint,
    verdict::{Finding, Goal},
};
use graph::{Edge, Graph, Number};

/// What a search has explored, and what was looked for in it.
#[derive(Debug, Default)]
pub(crate) struct Lassos {
    graph: Graph,
    /// By state.
    bodies: Vec<stuck::Body>,
    /// Edges of the graph when it was last searched.
    searched: u64,
    /// Loops of the graph that were none when they were gone around.
    unconfirmed: u64,
}

impl Lassos {
    /// Begins with the state the execution stands at, if any monitor can be hot.
    pub(crate) fn begin(state: Fingerprint, world: &World) -> Option<Self> {
        let mut lassos = Self::default();
        world.ledger.assumptions.sees_heat().then(|| {
            lassos.come_to(state, world);
            lassos
        })
    }

    fn come_to(&mut self, state: Fingerprint, world: &World) -> Number {
        self.graph.number(state).unwrap_or_else(|| {
            let (has_returned, is_locked_out) =
                (!world.fairness().owes(Goal::Body), world.fairness().is_body_locked_out());
            self.bodies.push(stuck::Body { has_returned, is_locked_out, choices: world.state.choice_count() });
            let open = self.graph.set(world.fairness().demands());
            self.graph.add_state(state, open, world.fairness().fair_outcomes())
        })
    }

    /// A choice at a known state, whose move met `moved`, has led to another one, at which the World stands.
    pub(crate) fn step(
        &mut self,
        from: Fingerprint,
        choice: Choice,
        moved: Option<Demand>,
        to: Fingerprint,
        world: &World,
    ) {
        let to = self.come_to(to, world);
        let met = self.graph.set(world.fairness().met(moved));
        if let Some(from) = self.graph.number(from) {
            self.graph.add_edge(from, Edge { to, choice, met, hot: world.fairness().steadily_hot() });
        }
    }

    /// Searches what is known, if there is more than the last time.
    pub(crate) fn find(&mut self, walks: &mut Walks<'_, '_, '_>) -> Option<Finding> {
        if std::mem::replace(&mut self.searched, self.graph.edges()) == self.graph.edges() {
            return None;
        }
        self.unconfirmed = 0;
        let hot = self.graph.hot();
        for monitor in (0..u64::BITS).map(|bit| 1 << bit).filter(|monitor| hot & monitor != 0) {
            for component in scc::fair_components(&self.graph, monitor) {
                let walk = walk::walk(&component);
                let found = walk.and_then(|walk| concrete::confirm(walks.live, walks.explorer, &self.graph, &walk));
                if found.is_some() {
                    return found;
                }
                self.unconfirmed += 1;
            }
        }
        let way = stuck::way(&self.graph, &self.bodies)?;
        let at = concrete::position(walks.live, walks.explorer, &self.graph, &way);
        // A replay has no graph, so walks have to agree.
        let found = at.and_then(|at| walks.confirm(&at, Goal::Body));
        self.unconfirmed += u64::from(found.is_none());
        found
    }

    /// About what the graph takes, and a search of it.
    pub(crate) fn bytes(&self) -> usize {
        2 * self.graph.bytes()
    }

    /// What was looked at.
    pub(crate) fn looked(&self) -> CycleSearchStats {
        let states = self.graph.states().len() as u64;
        CycleSearchStats { states, transitions: self.graph.edges(), unconfirmed: self.unconfirmed }
    }
}
