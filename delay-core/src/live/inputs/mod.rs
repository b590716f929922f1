//! What an execution keeps of its symbolic inputs, and what all executions noticed of them. `solving.rs` has the part that needs a solver.

#[cfg(feature = "inputs")]
mod solving;

use super::Live;
use crate::{
    hash::IdMap,
    ids::Process,
    trace::{Trace, event::is_users},
    world::op::Site,
};
#[cfg(feature = "inputs")]
pub(crate) use solving::Outcome;
use std::collections::{BTreeMap, BTreeSet};

/// What a branch on inputs costs.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash, Default)]
pub enum Inputs {
    /// Each outcome but that for the values nearest to zero costs a delay.
    #[default]
    Delays,
    /// Nothing: an exhaustive search tries all inputs within each bound, and a sample draws the outcomes.
    Free,
}

/// Why some values of the inputs were not tried.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Gap {
    /// A plain integer was made of one that has too many values.
    Plain,
    /// The solver gave up.
    Solver,
    /// A comparison stands where its task cannot be interrupted.
    Uninterruptible,
    /// An assumption or an invariant has too many ways through it.
    Ways,
}

impl Gap {
    /// All, in the order of their numbers in saved reports.
    pub const ALL: [Self; 4] = [Self::Plain, Self::Solver, Self::Uninterruptible, Self::Ways];
}

/// What a search noticed of inputs, by places in the code.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct InputTotals {
    /// Their branches cost no delays.
    pub are_free: bool,
    /// Whether each comparison was seen false, and true.
    pub branches: BTreeMap<String, [bool; 2]>,
    /// Where values were left out, for each [`Gap`].
    pub gaps: [BTreeSet<String>; Gap::ALL.len()],
    /// The assumptions that ended an execution.
    pub discarded: BTreeSet<String>,
    /// Some execution came to its own end.
    pub has_kept: bool,
}

impl InputTotals {
    /// Takes in what others noticed.
    pub fn add(&mut self, Self { are_free, branches, gaps, discarded, has_kept }: &Self) {
        (self.are_free, self.has_kept) = (self.are_free | are_free, self.has_kept | has_kept);
        for (place, seen) in branches {
            let known = self.branches.entry(place.clone()).or_default();
            *known = [known[0] | seen[0], known[1] | seen[1]];
        }
        for (known, places) in self.gaps.iter_mut().zip(gaps) {
            known.extend(places.iter().cloned());
        }
        self.discarded.extend(discarded.iter().cloned());
    }

    /// How many outcomes of comparisons were seen, and how many there are.
    pub fn taken(&self) -> (usize, usize) {
        (self.branches.values().flatten().filter(|seen| **seen).count(), 2 * self.branches.len())
    }
}

/// A comparison in the program.
struct Branch {
    site: Site,
    seen: [bool; 2],
    /// It has depended on an input.
    is_open: bool,
}

#[derive(Default)]
pub(crate) struct InputState {
    #[cfg(feature = "inputs")]
    pub(crate) solving: solving::Solving,
    #[cfg(feature = "inputs")]
    pub(crate) showing: Option<crate::api::showing::Purpose>,
    /// Who waits for the outcome of a condition. Nothing else happens meanwhile.
    asker: Option<Process>,
    /// The steps of this execution that decided one.
    decisions: Vec<u32>,
    /// An assumption has ended this execution.
    pub(super) is_discarded: bool,
    /// The names and values in the trace that is being told.
    told: Vec<(String, String)>,
    is_used: bool,
    /// By the address of their place.
    branches: IdMap<usize, Branch>,
    pub(super) noticed: InputTotals,
}

impl InputState {
    /// An execution begins.
    #[inline]
    pub(super) fn reset(&mut self) {
        if self.is_used {
            #[cfg(feature = "inputs")]
            self.solving.reset();
            self.decisions.clear();
            (self.asker, self.is_discarded) = (None, false);
        }
    }

    #[inline]
    pub(super) fn is_deciding(&self) -> bool {
        self.asker.is_some()
    }

    /// The program has compared two `Sym`s.
    #[cfg(feature = "inputs")]
    pub(crate) fn branch(&mut self, site: Site, outcome: bool, is_open: bool) {
        let branch =
            self.branches.entry(std::ptr::from_ref(site).addr()).or_insert(Branch { site, seen: [false; 2], is_open });
        branch.seen[usize::from(outcome)] = true;
        branch.is_open |= is_open;
    }

    pub(super) fn totals(&self, cost: Inputs) -> Option<Box<InputTotals>> {
        let mut totals =
            self.is_used.then(|| InputTotals { are_free: cost == Inputs::Free, ..self.noticed.clone() })?;
        let mut places: BTreeMap<String, ([bool; 2], bool)> = BTreeMap::new();
        for Branch { site, seen, is_open } in self.branches.values().filter(|branch| is_users(branch.site)) {
            let (known, was_open) = places.entry(site.to_string()).or_default();
            (*known, *was_open) = ([known[0] | seen[0], known[1] | seen[1]], *was_open | is_open);
        }
        totals.branches =
            places.into_iter().filter(|(_, (_, is_open))| *is_open).map(|(place, (seen, _))| (place, seen)).collect();
        Some(Box::new(totals))
    }
}

impl Live<'_> {
    /// Whether the present choice is the outcome of a condition on inputs.
    pub fn decides_input(&self) -> bool {
        let asker = self.outside().inputs.asker;
        asker.is_some() && self.world().choosing().map(|(process, _)| process) == asker
    }

    /// Whether the alternatives of the present choice cost no delays.
    #[inline]
    pub fn is_free_choice(&self) -> bool {
        self.options.inputs == Inputs::Free && self.decides_input()
    }

    /// The steps of this execution whose alternatives cost no delays.
    #[inline]
    pub fn free_steps(&self) -> &[u32] {
        if self.options.inputs == Inputs::Free { &self.outside().inputs.decisions } else { &[] }
    }

    /// Whether a failed assumption has ended this execution.
    pub fn is_discarded(&self) -> bool {
        self.outside().inputs.is_discarded
    }

    /// Has symbolic values shown as they are for the inputs of a trace.
    pub fn tell_inputs(&mut self, trace: &Trace) {
        self.outside_mut().inputs.told =
            trace.inputs().map(|(name, value)| (name.to_owned(), value.to_owned())).collect();
    }
}
