//! The state of the running execution's symbolic inputs, and what all executions so far have shown about those inputs. Read this file
//! first. `solving.rs` has the part that needs a solver.

#[cfg(feature = "inputs")]
mod solving;

use crate::ids::Process;
use delay_formats::{
    coverage::InputTotals,
    hash::IdMap,
    settings::Inputs,
    site::{Site, is_users},
};
#[cfg(feature = "inputs")]
pub use solving::{Outcome, suppose, within};
use std::collections::BTreeMap;

/// A comparison in the program.
struct Branch {
    site: Site,
    seen: [bool; 2],
    /// True if the comparison has depended on an input.
    is_open: bool,
}

#[derive(Default)]
pub struct InputState {
    #[cfg(feature = "inputs")]
    pub solving: solving::Solving,
    #[cfg(feature = "inputs")]
    pub showing: Option<crate::live::task::showing::Purpose>,
    /// Who waits for the outcome of a condition. Nothing else happens meanwhile.
    pub(crate) asker: Option<Process>,
    /// The steps of this execution that decided one.
    pub(crate) decisions: Vec<u32>,
    /// An assumption has ended this execution.
    pub(crate) is_discarded: bool,
    /// The names and values in the trace that is being told.
    pub(crate) told: Vec<(String, String)>,
    is_used: bool,
    branches: IdMap<Site, Branch>,
    pub(crate) noticed: InputTotals,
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
    pub(crate) fn reset(&mut self) {
        if self.is_used {
            #[cfg(feature = "inputs")]
            self.solving.reset();
            self.decisions.clear();
            (self.asker, self.is_discarded) = (None, false);
        }
    }

    #[inline]
    pub(crate) fn is_deciding(&self) -> bool {
        self.asker.is_some()
    }

    /// The program has compared two `Sym`s.
    #[cfg(feature = "inputs")]
    pub fn branch(&mut self, site: Site, outcome: bool, is_open: bool) {
        let branch = self.branches.entry(site).or_insert(Branch { site, seen: [false; 2], is_open });
        branch.seen[usize::from(outcome)] = true;
        branch.is_open |= is_open;
    }

    pub(crate) fn totals(&self, cost: Inputs) -> Option<Box<InputTotals>> {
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
