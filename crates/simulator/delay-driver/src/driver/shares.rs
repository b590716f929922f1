//! The table that divides the time of a test among its kinds of work.

use crate::driver::{
    Driver,
    budget::{Budget, CLUSTER_INCIDENT_TIME},
};
use std::time::Duration;

/// As [`CLUSTER_INCIDENT_TIME`], for a test without nodes.
const INCIDENT_TIME: Duration = Duration::from_secs(10);

/// The search with a late task and the one with forced yields each get one part in this many of a test's time and work.
pub(crate) const SIDE_SEARCH_SHARE: u32 = 6;

/// A kind of work that gets only a part of the test's time. The main searches get what the others leave.
#[derive(Clone, Copy, Debug)]
pub enum Work {
    /// The random incidents before the baseline.
    FirstIncidents,
    /// The random incidents after the baseline, which need a budget or a number of samples.
    LaterIncidents,
    MemoryChecks,
    SideSearch,
    /// The searches for a simpler schedule with the same failure.
    Minimising,
    /// The search for a passing schedule, after the default schedule has failed.
    Triage,
}

impl Budget {
    /// The time for this `work`, out of the time that is `left`. Also returns the part of that time which is kept for later incidents.
    fn share(&self, work: Work, left: Duration) -> (Duration, Duration) {
        let is_timed_cluster = self.is_cluster && self.time.is_some();
        let (parts, whole) = match work {
            Work::FirstIncidents if is_timed_cluster => (7, 8),
            Work::FirstIncidents if self.is_default() && self.is_cluster => (3, 4),
            Work::FirstIncidents if self.is_default() => (1, 2),
            Work::FirstIncidents | Work::Minimising => (1, 4),
            Work::LaterIncidents if is_timed_cluster => return (self.reserved.min(left), Duration::ZERO),
            Work::LaterIncidents => (3, 4),
            Work::MemoryChecks => (1, 2),
            Work::SideSearch => (1, SIDE_SEARCH_SHARE),
            Work::Triage => (1, 3),
        };
        let (share, is_split) = (left / whole * parts, is_timed_cluster && matches!(work, Work::FirstIncidents));
        (share, if is_split { share.saturating_sub(CLUSTER_INCIDENT_TIME) } else { Duration::ZERO })
    }
}

impl Driver {
    /// The time for this `work`, if it begins now.
    pub fn time_for(&self, work: Work) -> Duration {
        self.budget.share(work, self.time_left()).0
    }

    /// Adds `time` to a default budget, for work that begins now. Returns how much of that budget the other searches have used.
    pub(crate) fn begin_own_time(&mut self, time: Duration) -> Duration {
        let used = self.runner.elapsed().saturating_sub(self.budget.extra);
        self.budget.extra += time;
        used
    }

    /// Ends such work. The other searches have again `used` only as much of a default budget as before it.
    pub(crate) fn end_own_time(&mut self, used: Duration) {
        self.budget.extra = self.runner.elapsed().saturating_sub(used);
        self.runner.renew_deadline();
    }

    /// Runs a `search` of random incidents, and gives it its time. The search returns whether it wants to go on after the baseline.
    pub(crate) fn with_incident_time<E>(
        &mut self,
        work: Work,
        search: impl FnOnce(&mut Self, Duration) -> Result<bool, E>,
    ) -> Result<(), E> {
        let used = self.begin_own_time(if self.budget.is_cluster { CLUSTER_INCIDENT_TIME } else { INCIDENT_TIME });
        let (share, later) = self.budget.share(work, self.time_left().saturating_add(self.budget.reserved));
        self.budget.reserved = Duration::ZERO;
        let goes_on = search(self, share.saturating_sub(later));
        self.end_own_time(used);
        self.budget.reserved = if goes_on? { later } else { Duration::ZERO };
        Ok(())
    }
}
