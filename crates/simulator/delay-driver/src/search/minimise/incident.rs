//! Makes an incident as mild as its failure allows: fewer faults, then smaller partitions and shorter outages.

use super::Minimiser;
use crate::{driver::budget::Budget, need::Halt, search::random_incidents::Incidents};
use delay_formats::shrink::remove_unneeded;
use delay_sim::wire::{Disruption, Draw, Explorer, Fact, Fault, Injection, MILLISECOND, Schedule, Settings, Switch};

/// A change to one fault can make another unnecessary, so all are tried again, up to this many times.
const ROUNDS_MAX: usize = 3;

/// The maximum number of samples in one search for a milder incident.
const SAMPLES_MAX: u64 = 100;

/// The faults that are one step milder than `injection`, in an execution that ends in the millisecond `end`.
fn milder(injection: &Injection, end: u64) -> Vec<Injection> {
    let (&Injection { disruption, at, call, lasts, amount, .. }, same) = (injection, || injection.clone());
    let mut others = Vec::new();
    if disruption == Disruption::PowerCut {
        others.push(Injection { disruption: Disruption::Crash, ..same() });
    }
    if disruption == Disruption::LostWrite {
        others.push(Injection { disruption: Disruption::Drop, ..same() });
    }
    if disruption.fault().is_none() {
        return Vec::from_iter((disruption.is_slowness() && amount > 1).then(|| Injection { amount: 1, ..same() }));
    }
    if matches!(disruption, Disruption::Crash | Disruption::PowerCut | Disruption::Duplicate) {
        others.extend((lasts > 0).then(|| Injection { lasts: 0, ..same() }));
        others.extend((0..amount.min(3)).map(|amount| Injection { amount, ..same() }));
    }
    // An instant crash at a call is no outage.
    if (disruption, lasts, call) == (Disruption::Crash, 0, 0) {
        others.extend([at + 1, at].map(|at| Injection { at, call: 1, ..same() }));
    }
    for (side, group) in injection.groups.iter().enumerate().filter(|(_, group)| group.len() > 1) {
        for part in group.chunks(group.len().div_ceil(4)) {
            let mut smaller = same();
            smaller.groups[side].retain(|host| !part.contains(host));
            others.push(smaller);
        }
    }
    let half = lasts.min(end.saturating_sub(at)) / 2;
    others.extend((half > 0).then(|| Injection { lasts: half, ..same() }));
    others
}

impl Minimiser<'_> {
    /// Leaving out latency or a fault shifts all later events away from their faults. So after shrinking the incident, this samples
    /// new ones without latency: first without outages, so that a failure is not taken for a risk, and then with fewer faults.
    pub(super) fn reduce_incident(&mut self, schedule: &Schedule) -> Result<Schedule, Halt> {
        let smallest = self.shrink(schedule)?;
        let execution = self.driver.run_to_end(&smallest)?;
        let smallest = execution.resolved(&smallest);
        let injections = smallest.injections();
        let (size, is_risk) = (injections.len() as u32, execution.has(Fact::HasUnstatedOutage));
        let mild = smallest.settings.with(Switch::NoOutages);
        let mut other = None;
        if is_risk && injections.iter().filter_map(|it| it.disruption.fault()).all(Fault::can_be_instant) {
            other = self.sample_failure(&mild, size)?;
        }
        if other.is_none() && size > 1 {
            // A failure that has outages and is no risk is within the limits that the test has stated.
            let has_outages = is_risk || injections.iter().any(|it| it.lasts > 0);
            other = self.sample_failure(if has_outages { &smallest.settings } else { &mild }, size - 1)?;
        }
        other.map_or(Ok(smallest), |other| self.reduce_incident(&other))
    }

    /// Looks for the same failure among random incidents that have no latency or other environment, and at most so many `faults`.
    fn sample_failure(&mut self, settings: &Settings, faults: u32) -> Result<Option<Schedule>, Halt> {
        let Some(incidents) = Incidents::measure(self.driver, settings)? else { return Ok(None) };
        let max_delays = Some(faults.min(self.driver.budget.max_delays.unwrap_or(u32::MAX)));
        let budget = Budget { max_delays, explorer: Some(Explorer::Rr), ..self.driver.budget };
        for nth in 1..=SAMPLES_MAX {
            if self.search_time_left().is_none() {
                break;
            }
            let mut requested = incidents.sample(&budget, nth);
            if let Some(Draw::Sample(sample)) = &mut requested.draw {
                sample.has_environment = false;
            }
            if self.still_fails(&requested)? {
                return Ok(Some(self.driver.run_to_end(&requested)?.resolved(&requested)));
            }
        }
        Ok(None)
    }

    fn shrink(&mut self, schedule: &Schedule) -> Result<Schedule, Halt> {
        let (mut schedule, mut injections) = (schedule.clone(), schedule.injections().to_vec());
        for _ in 0..ROUNDS_MAX {
            let before = schedule.with_injections(&injections);
            let mut round_robin = before.clone();
            round_robin.settings.explorer = Explorer::Rr;
            if round_robin != before && self.still_fails(&round_robin)? {
                schedule = round_robin;
            }
            injections = remove_unneeded(injections, |rest| self.still_fails(&schedule.with_injections(rest)))?;
            for index in 0..injections.len() {
                while self.soften(&schedule, &mut injections, index)? {}
            }
            if schedule.with_injections(&injections) == before {
                break;
            }
        }
        Ok(schedule.with_injections(&injections))
    }

    /// Replaces the fault at `index` with a milder one that keeps the failure. Returns whether there was one.
    fn soften(&mut self, schedule: &Schedule, injections: &mut [Injection], index: usize) -> Result<bool, Halt> {
        let original = injections[index].clone();
        for other in milder(&original, self.failure.totals.nanoseconds / MILLISECOND) {
            injections[index] = other;
            if self.still_fails(&schedule.with_injections(injections))? {
                return Ok(true);
            }
        }
        injections[index] = original;
        Ok(false)
    }
}
