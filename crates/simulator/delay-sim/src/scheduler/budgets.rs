//! How many faults of each kind an execution may still have.

use crate::wire::{AllowedFault, Fault, Settings, Switch};
use std::collections::{BTreeMap, BTreeSet};

/// What the test has passed to `limit_outages`, in milliseconds.
#[derive(Clone, Copy)]
pub(crate) struct OutageLimits {
    pub(crate) longest: u64,
    pub(crate) latency: u64,
}

#[derive(Default)]
pub(crate) struct Budgets {
    left: BTreeMap<Fault, u32>,
    /// The kinds that have had a budget above 0, whether the test has set that itself, and the largest budget.
    allowed: BTreeMap<Fault, (bool, u32)>,
    /// The kinds that could have come at some call.
    pub(crate) applicable: BTreeSet<Fault>,
    spent: Vec<Fault>,
    pub(crate) outage_limits: Option<OutageLimits>,
    /// What the test has passed to `skew`, in milliseconds, and to `drift`.
    pub(crate) skew: u32,
    pub(crate) drift: u32,
    allows_unstated_outages: bool,
    /// A schedule with an incident has no deviations.
    allows_deviations: bool,
}

impl Budgets {
    pub(super) fn new(settings: &Settings) -> Self {
        let left: BTreeMap<_, _> = settings.faults.iter().copied().collect();
        let allowed =
            left.iter().filter(|(_, most)| **most > 0).map(|(fault, most)| (*fault, (false, *most))).collect();
        let (allows_unstated_outages, allows_deviations) =
            (!settings.has(Switch::NoOutages), settings.incident.is_none());
        Self { left, allowed, allows_unstated_outages, allows_deviations, ..Self::default() }
    }

    /// Whether a random incident may have outages.
    pub(crate) fn allows_outages(&self) -> bool {
        self.allows_unstated_outages || self.outage_limits.is_some()
    }

    /// Whether the test has asked for latency or for wrong clocks, which need no fault.
    pub(crate) fn states_environment(&self) -> bool {
        self.outage_limits.is_some() || self.allows_wrong_clocks()
    }

    pub(crate) fn allows_wrong_clocks(&self) -> bool {
        self.skew > 0 || self.drift > 0
    }

    /// Whether a deviation may inject `fault`.
    pub(crate) fn may_deviate_with(&self, fault: Fault) -> bool {
        self.allows_deviations && self.has_left(fault)
    }

    /// Whether the test was allowed `fault`, also if that budget is spent.
    pub(crate) fn allows(&self, fault: Fault) -> bool {
        self.left.contains_key(&fault)
    }

    pub(crate) fn has_left(&self, fault: Fault) -> bool {
        self.left(fault) > 0
    }

    pub(crate) fn left(&self, fault: Fault) -> u32 {
        self.left.get(&fault).copied().unwrap_or(0)
    }

    pub(crate) fn spend(&mut self, fault: Fault) {
        self.left.entry(fault).and_modify(|left| *left -= 1);
        self.spent.push(fault);
    }

    /// The test sets a budget itself.
    pub(crate) fn set(&mut self, fault: Fault, most: u32) {
        self.left.insert(fault, most);
        if most > 0 || self.allowed.contains_key(&fault) {
            let (is_own, largest) = self.allowed.entry(fault).or_default();
            (*is_own, *largest) = (true, if *is_own { most.max(*largest) } else { most });
        }
    }

    /// Sets a budget unless `fault` has one already.
    pub(crate) fn set_default(&mut self, fault: Fault, most: u32) {
        if *self.left.entry(fault).or_insert(most) > 0 {
            self.allowed.entry(fault).or_insert((false, most));
        }
    }

    /// Allows no further fault of any kind.
    pub(crate) fn exhaust(&mut self) {
        self.left.values_mut().for_each(|left| *left = 0);
    }

    pub(crate) fn clear(&mut self) {
        self.left.clear();
    }

    /// The value of `Fact::AllowedFaults`, if any fault was allowed.
    pub(crate) fn allowed_faults(&self) -> Option<Vec<AllowedFault>> {
        let item = |(&fault, &(is_own, most))| {
            let injected = self.spent.iter().filter(|spent| **spent == fault).count() as u64;
            AllowedFault { fault, is_own, most, applies: self.applicable.contains(&fault), injected }
        };
        (!self.allowed.is_empty()).then(|| self.allowed.iter().map(item).collect())
    }
}
