//! What an execution keeps of its symbolic inputs, and what all executions noticed of them. `solving.rs` has the part that needs a solver.

#[cfg(feature = "inputs")]
mod solving;

use super::Live;
use crate::ids::Process;
use delay_formats::{
    coverage::InputTotals,
    hash::IdMap,
    settings::Inputs,
    site::{Site, is_users},
    trace::Trace,
};
#[cfg(feature = "inputs")]
pub use solving::{Outcome, suppose, within};
use std::collections::BTreeMap;

/// A comparison in the program.
struct Branch {
    site: Site,
    seen: [bool; 2],
    /// It has depended on an input.
    is_open: bool,
}

#[derive(Default)]
pub struct InputState {
    #[cfg(feature = "inputs")]
    pub solving: solving::Solving,
    #[cfg(feature = "inputs")]
    pub showing: Option<crate::live::showing::Purpose>,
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

/// About what the symbolic terms of this thread take. They are never freed.
pub fn term_bytes() -> usize {
    #[cfg(feature = "inputs")]
    return delay_symbolic::Term::bytes_of_all();
    #[cfg(not(feature = "inputs"))]
    0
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
    pub fn branch(&mut self, site: Site, outcome: bool, is_open: bool) {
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
        asker.is_some() && self.world().state.choosing().map(|(process, _)| process) == asker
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
