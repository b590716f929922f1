//! The explored part of the state graph, as far as fairness needs it.
//!
//! Invariants: a state's number is its place in order of discovery, the initial state's is 0; sets are interned, ascending
//! and without repetition, so that equal ones have equal numbers.

use delay_core::world::{Choice, Demand};
use delay_formats::hash::{Fingerprint, IdMap};

/// Number of a state.
pub(super) type Number = u32;

/// Number of an interned set of demands.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Set(u32);

/// One explored transition.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Edge {
    pub(super) to: Number,
    pub(super) choice: Choice,
    /// Demands that it meets.
    pub(super) met: Set,
    /// Monitors that are hot all through it, as bits.
    pub(super) hot: u64,
}

/// One explored state.
#[derive(Debug)]
pub(super) struct State {
    pub(super) print: Fingerprint,
    /// Demands that are open in it.
    pub(super) open: Set,
    /// The number of outcomes of the fair choice that is to be made in it; 0 if none is. The alternative of an edge is then
    /// the outcome.
    pub(super) outcomes: u32,
    pub(super) edges: Vec<Edge>,
}

/// The graph.
#[derive(Debug, Default)]
pub(super) struct Graph {
    states: Vec<State>,
    numbers: IdMap<Fingerprint, Number>,
    sets: Vec<Box<[Demand]>>,
    set_numbers: IdMap<Box<[Demand]>, Set>,
    edges: u64,
    /// Monitors that are hot all through some edge, as bits.
    hot: u64,
}

impl Graph {
    /// The states, by number.
    pub(super) fn states(&self) -> &[State] {
        &self.states
    }

    /// One state.
    pub(super) fn state(&self, number: Number) -> &State {
        &self.states[number as usize]
    }

    /// About what it takes. Maps and lists are taken to be half full, and a set to have eight demands.
    pub(super) fn bytes(&self) -> usize {
        let state = size_of::<State>() + 2 * size_of::<(Fingerprint, Number)>();
        self.states.len() * state
            + 2 * (self.edges as usize * size_of::<Edge>() + self.sets.len() * 8 * size_of::<Demand>())
    }

    /// How many edges there are.
    pub(super) fn edges(&self) -> u64 {
        self.edges
    }

    /// Monitors that are hot all through some edge, as bits.
    pub(super) fn hot(&self) -> u64 {
        self.hot
    }

    /// The demands of a set.
    pub(super) fn demands(&self, set: Set) -> &[Demand] {
        &self.sets[set.0 as usize]
    }

    /// The number of a set; the demands must be ascending.
    pub(super) fn set(&mut self, demands: Vec<Demand>) -> Set {
        debug_assert!(demands.is_sorted_by(|a, b| a < b), "a set is ascending, without repetition");
        let demands = demands.into_boxed_slice();
        if let Some(known) = self.set_numbers.get(&demands) {
            return *known;
        }
        let set = Set(self.sets.len() as u32);
        self.sets.push(demands.clone());
        self.set_numbers.insert(demands, set);
        set
    }

    /// The number of a state, if it is known.
    pub(super) fn number(&self, print: Fingerprint) -> Option<Number> {
        self.numbers.get(&print).copied()
    }

    /// Adds a state that is not known yet.
    pub(super) fn add_state(&mut self, print: Fingerprint, open: Set, outcomes: u32) -> Number {
        let number = self.states.len() as Number;
        self.states.push(State { print, open, outcomes, edges: Vec::new() });
        self.numbers.insert(print, number);
        number
    }

    /// Adds an edge, unless it is known.
    pub(super) fn add_edge(&mut self, from: Number, edge: Edge) {
        let edges = &mut self.states[from as usize].edges;
        if !edges.contains(&edge) {
            // A state usually has few edges, and there are millions of states.
            edges.reserve_exact(1);
            edges.push(edge);
            self.edges += 1;
            self.hot |= edge.hot;
        }
    }
}
