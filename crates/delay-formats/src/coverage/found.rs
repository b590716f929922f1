//! What a statement says about a search that found a violation.

use super::{Corner, Coverage, count};
use crate::settings::{Algorithm, Cache, Family, Reduction};

impl Coverage {
    /// What a failure may be due to, beside the program.
    pub(super) fn condition_of_finding(&self) -> String {
        if self.has_met(Corner::Statics) {
            format!(
                ", with what earlier executions have left in {}",
                self.totals.statics.as_deref().unwrap_or("statics")
            )
        } else if self.has_met(Corner::Sleeps) {
            ", with `std::thread::sleep` taking no virtual time".to_owned()
        } else {
            String::new()
        }
    }

    /// What it took to find a violation.
    pub(super) fn until_found(&self) -> String {
        let visited = match (self.algorithm.family(), self.cache) {
            (Family::Random, _) => return format!("found after {}", count(self.executions, "execution")),
            (Family::Stratified, _) => {
                return format!(
                    "found in a sample with {} from the default order",
                    count(u64::from(self.bound), "departure")
                );
            }
            _ if self.reduction == Reduction::Dpor => count(self.executions, "execution"),
            (_, Cache::Off) => count(self.executions, "execution"),
            (_, Cache::State | Cache::StateExplorer) => count(self.states, "state"),
        };
        if self.probed > 0 {
            return format!("found in a sample after {visited}");
        }
        if self.algorithm == Algorithm::Pb {
            return format!("found within {} after {visited}", self.preemptions());
        }
        if self.has_movers || matches!(self.algorithm, Algorithm::Portfolio | Algorithm::Concolic) {
            return format!("found after {visited}");
        }
        let sampled = if self.strata.is_empty() { "" } else { ", then sampling from the frontier" };
        format!("found within {} after {visited}{sampled}", count(u64::from(self.bound), "delay"))
    }
}
