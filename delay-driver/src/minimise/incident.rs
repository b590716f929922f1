//! Makes an incident as mild as its failure allows: fewer faults, then smaller partitions and shorter outages.

use super::Minimiser;
use crate::driver::Runner;
use delay_formats::shrink::remove_unneeded;
use delay_sim::wire::{Disruption, Explorer, Incident, Injection, MILLISECOND, Schedule};
use std::io;

/// A change to one fault can make another unnecessary, so all are tried again, up to this many times.
const ROUNDS_MAX: usize = 3;

fn with(schedule: &Schedule, injections: &[Injection]) -> Schedule {
    let mut schedule = schedule.clone();
    schedule.settings.incident = Some(Incident(injections.to_vec()));
    schedule
}

/// The faults that are one step milder than `injection`, in an execution that ends in the millisecond `end`.
fn milder(injection: &Injection, end: u64) -> Vec<Injection> {
    let (&Injection { disruption, at, call, lasts, amount, .. }, same) = (injection, || injection.clone());
    let mut others = Vec::new();
    if disruption == Disruption::PowerCut {
        others.push(Injection { disruption: Disruption::Crash, ..same() });
    }
    if disruption == Disruption::Latency {
        return Vec::from_iter((amount > 1).then(|| Injection { amount: 1, ..same() }));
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

impl<R: Runner> Minimiser<'_, R> {
    pub(super) fn reduce_incident(&mut self, schedule: &Schedule, incident: &Incident) -> io::Result<Schedule> {
        let (mut schedule, mut injections) = (schedule.clone(), incident.0.clone());
        for _ in 0..ROUNDS_MAX {
            let before = with(&schedule, &injections);
            let mut round_robin = before.clone();
            round_robin.settings.explorer = Explorer::Rr;
            if round_robin != before && self.still_fails(&round_robin)? {
                schedule = round_robin;
            }
            injections = remove_unneeded(injections, |rest| self.still_fails(&with(&schedule, rest)))?;
            for index in 0..injections.len() {
                while self.soften(&schedule, &mut injections, index)? {}
            }
            if with(&schedule, &injections) == before {
                break;
            }
        }
        let smallest = with(&schedule, &injections);
        Ok(self.driver.run_to_end(&smallest)?.resolved(&smallest))
    }

    /// Replaces the fault at `index` with a milder one that keeps the failure. Returns whether there was one.
    fn soften(&mut self, schedule: &Schedule, injections: &mut [Injection], index: usize) -> io::Result<bool> {
        let original = injections[index].clone();
        for other in milder(&original, self.failure.totals.nanoseconds / MILLISECOND) {
            injections[index] = other;
            if self.still_fails(&with(schedule, injections))? {
                return Ok(true);
            }
        }
        injections[index] = original;
        Ok(false)
    }
}
