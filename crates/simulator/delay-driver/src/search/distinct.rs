//! Lets a search go on after a finding, and stop only at failures that are new.

use crate::{
    driver::Driver,
    execution::{Execution, signature::Signature},
    need::Halt,
    risk::Risk,
    search::{
        Pass, Searched, find_failure,
        minimise::{Finding, confirm},
    },
};
use delay_sim::wire::{Schedule, Settings};

impl Driver {
    pub(crate) fn has_known_failures(&self) -> bool {
        !self.known.signatures.is_empty()
    }

    /// Whether the `execution` of a `schedule` has a failure that is not known. Once any is known, that takes a second execution.
    pub(crate) fn is_new_failure(&mut self, schedule: &Schedule, execution: &Execution) -> Result<bool, Halt> {
        if execution.failure().is_none() || !self.has_known_failures() {
            return Ok(execution.failure().is_some());
        }
        let narrated = self.narrate(&execution.resolved(schedule))?;
        let signature = Signature::of(&narrated, &self.expected_panics());
        let is_new = narrated.failure().is_some() && !self.known.signatures.contains(&signature);
        if is_new {
            self.known.latest = Some(signature);
        }
        Ok(is_new)
    }

    /// Makes later searches pass over the failure of a `finding`. Returns false if that failure was known already.
    pub fn remember_failure(&mut self, finding: &Finding) -> bool {
        let signature = Signature::of(&finding.execution, &self.expected_panics());
        let is_new = !self.known.signatures.contains(&signature);
        // If a new failure has shrunk to a known one, the next search must not stop at it again.
        self.known.signatures.extend(if is_new { Some(signature) } else { self.known.latest.take() });
        is_new
    }

    /// Searches for a new failure that needs no risk. This is for a test whose default schedule fails, and which so has no survey.
    pub fn find_new_failure(&mut self, settings: &Settings) -> Result<Option<Finding>, Halt> {
        let searched = Searched::for_failure(Risk::excluded(&Risk::ALL, settings), &self.budget);
        let time = self.time_left();
        let searched = find_failure(self, searched, Pass::Second, time)?;
        let Some((schedule, execution)) = &searched.found else { return Ok(None) };
        Ok(confirm(self, schedule, execution, &searched.found_after())?.ok())
    }
}
