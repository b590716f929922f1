//! How many faults of each kind an execution may still have.

use crate::wire::Fault;
use std::collections::BTreeMap;

pub(crate) struct Budgets(BTreeMap<Fault, u32>);

impl Budgets {
    pub(super) fn new(faults: &[(Fault, u32)]) -> Self {
        Self(faults.iter().copied().collect())
    }

    /// Whether the test was allowed `fault`, also if that budget is spent.
    pub(crate) fn allows(&self, fault: Fault) -> bool {
        self.0.contains_key(&fault)
    }

    pub(crate) fn has_left(&self, fault: Fault) -> bool {
        self.0.get(&fault).is_some_and(|left| *left > 0)
    }

    pub(super) fn spend(&mut self, fault: Fault) {
        self.0.entry(fault).and_modify(|left| *left -= 1);
    }

    pub(crate) fn set(&mut self, fault: Fault, most: u32) {
        self.0.insert(fault, most);
    }

    /// The same, unless `fault` has a budget already.
    pub(crate) fn set_default(&mut self, fault: Fault, most: u32) {
        self.0.entry(fault).or_insert(most);
    }

    pub(crate) fn clear(&mut self) {
        self.0.clear();
    }
}
