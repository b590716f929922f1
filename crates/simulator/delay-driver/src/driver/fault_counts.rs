//! Counts the faults that the searches of a test have injected, and finds the allowed kinds that apply nowhere.

use crate::execution::Execution;
use delay_formats::numbers::{count, grouped};
use delay_sim::wire::{AllowedFault, Fact, Fault, Settings};
use std::collections::BTreeMap;

/// For each kind that the test allows, the sum over all executions.
#[derive(Debug, Clone, Default)]
pub struct FaultCounts(BTreeMap<Fault, AllowedFault>);

fn remedy(fault: Fault) -> &'static str {
    match fault {
        Fault::Drop => "`drop` needs TCP or UDP between the test's own sockets",
        Fault::Duplicate => "`duplicate` needs UDP",
        Fault::Partition | Fault::PartialPartition => {
            "to be cut off, a server has to run on a `Node` of its own; with `Node::share_loopback` it keeps its address"
        }
        Fault::Crash => {
            "to crash, code has to send or write files on a `Node` after the call of `faults`, or run in `crash_test`"
        }
        Fault::Pause => "`pause` needs a server on a `Node`, and the search for the risk `outages`",
        Fault::IoError => "`io-error` needs calls on files",
        Fault::Kill => "`kill` needs a simulated child process that uses files",
    }
}

impl FaultCounts {
    pub(crate) fn add(&mut self, execution: &Execution) {
        for new in execution.values(Fact::AllowedFaults) {
            let sum = self.0.entry(new.fault).or_insert(AllowedFault { injected: 0, ..new });
            sum.injected += new.injected;
            sum.applies |= new.applies;
            sum.is_own |= new.is_own;
            sum.most = sum.most.max(new.most);
        }
    }

    /// Such as "792 faults (412 partition, 380 crash)".
    pub(crate) fn injected(&self) -> Option<String> {
        let applied = self.0.values().filter(|it| it.applies);
        let counts: Vec<_> = applied.map(|it| format!("{} {}", grouped(it.injected), it.fault)).collect();
        (!counts.is_empty())
            .then(|| format!("{} ({})", count(self.0.values().map(|it| it.injected).sum(), "fault"), counts.join(", ")))
    }

    /// Names the allowed kinds that have applied nowhere.
    pub(crate) fn inert(&self) -> Option<String> {
        let names: Vec<_> =
            self.0.values().filter(|it| !it.applies && it.most > 0).map(|it| format!("`{}`", it.fault)).collect();
        (!names.is_empty()).then(|| format!("{} applied nowhere", names.join(" and ")))
    }

    /// Names the kinds for which the test's own call of `faults` has replaced another number in the `requested` settings.
    pub(crate) fn overridden(&self, requested: &Settings) -> impl Iterator<Item = String> {
        requested.faults.iter().filter_map(|(fault, asked)| {
            let own = self.0.get(fault).filter(|it| it.is_own && it.most != *asked)?.most;
            Some(format!("`{fault}={asked}` was ignored, because the test's own call of `faults` allows {own}"))
        })
    }

    /// Whether the test's own call of `faults` allows no `fault` at all.
    pub(crate) fn is_forbidden(&self, fault: Fault) -> bool {
        self.0.get(&fault).is_some_and(|it| it.most == 0)
    }

    /// Names the inert kinds with a remedy, if none of the kinds in the test's own calls of `faults` has applied.
    pub(crate) fn doubt(&self) -> Option<String> {
        let own = || self.0.values().filter(|it| it.is_own && it.most > 0);
        let first = own().next().filter(|_| own().all(|it| !it.applies))?;
        Some(format!("{}: {}", self.inert()?, remedy(first.fault)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_test_that_allows_no_crash_overrides_the_flag_and_is_not_in_doubt() {
        let own = AllowedFault { fault: Fault::Crash, is_own: true, most: 0, applies: false, injected: 0 };
        let counts = FaultCounts([(Fault::Crash, own)].into());
        let notes: Vec<_> = counts.overridden(&"tokio rr crash=1".parse().unwrap()).collect();
        assert_eq!(notes, ["`crash=1` was ignored, because the test's own call of `faults` allows 0"]);
        assert_eq!((counts.is_forbidden(Fault::Crash), counts.inert(), counts.doubt()), (true, None, None));
    }
}
