//! Says when the faults of an incident begin and end. `turns/incident.rs` carries them out.
//!
//! A random incident is drawn while the execution runs, and its faults take the same path as those of a saved incident. The
//! execution reports the faults that took place, with their anchors (`wire/incident.rs`). Following that report repeats
//! the execution.

mod calls;
mod environment;
mod sampler;
mod scale;
mod shapes;

use super::{
    hosts::Hosts,
    outages::{Outage, Outages, Source},
};
use crate::{
    devices::kernel::KernelDevice,
    scheduler::Scheduler,
    wire::{Disruption, Draw, Fact, Fault, Incident, Injection, MILLISECOND, Schedule, Site, mix},
};
pub(crate) use calls::Call;
use calls::Calls;
use sampler::Sampler;
pub(crate) use scale::Measurement;
use std::collections::BTreeSet;

fn millisecond(scheduler: &Scheduler) -> u64 {
    scheduler.clock.now() / MILLISECOND
}

/// Whether a random incident may have one more `fault`.
fn may_inject(scheduler: &Scheduler, fault: Fault) -> bool {
    scheduler.budgets.has_left(fault) && (fault.can_be_instant() || scheduler.budgets.allows_outages())
}

pub(crate) struct Injector {
    /// The faults that are still to come, each with the number of calls that it still waits for.
    pending: Vec<(Injection, u32)>,
    /// The skews and drifts of a saved incident that have not begun yet.
    pending_clocks: Vec<Injection>,
    /// The pairs of a node and skew or drift for which the sampler has already decided.
    drawn_clocks: BTreeSet<(usize, Disruption)>,
    injected: Vec<Injection>,
    /// The indices of the injected faults whose outages have not ended.
    lasting: Vec<usize>,
    /// The test has called `end_faults`, so no latency begins any more.
    has_ended_faults: bool,
    calls: Calls,
    sampler: Option<Sampler>,
    pub(crate) measurement: Option<Measurement>,
}

/// A fault that begins now.
pub(crate) struct Strike {
    pub(crate) injection: Injection,
    pub(crate) outage: Option<(Outage, Source)>,
}

impl Injector {
    /// There is none unless the schedule has an incident.
    pub(super) fn new(Schedule { settings, seed, draw, .. }: &Schedule) -> Option<Self> {
        let (pending_clocks, others): (Vec<_>, Vec<_>) =
            settings.incident.as_ref()?.0.iter().cloned().partition(|it| it.disruption.is_of_clock());
        Some(Self {
            pending: others.into_iter().map(|it| (it.clone(), it.call)).collect(),
            pending_clocks,
            drawn_clocks: BTreeSet::new(),
            injected: Vec::new(),
            lasting: Vec::new(),
            has_ended_faults: false,
            calls: Calls::default(),
            sampler: if let Some(Draw::Sample(sample)) = draw { Some(Sampler::new(*sample, *seed)) } else { None },
            measurement: (*draw == Some(Draw::Measure)).then(Measurement::default),
        })
    }

    /// The test calls `explore_from_here`. An incident that shares its start switches to its own seed for the faults here.
    pub(crate) fn end_set_up(&mut self, schedule: &Schedule) {
        self.measurement.iter_mut().for_each(Measurement::skip_set_up);
        let Some(sampler) = self.sampler.as_mut().filter(|it| it.sample.scale.skips_set_up) else { return };
        if let Some(Draw::Sample(sample)) = schedule.draw.filter(|_| schedule.shares_start()) {
            *sampler = Sampler::new(sample, sample.branch);
        }
        sampler.sample.scale.skips_set_up = false;
    }

    /// The test calls `end_faults`, which ends the outages that are in force.
    pub(crate) fn end_faults(&mut self, scheduler: &mut Scheduler) {
        self.has_ended_faults = true;
        self.lasting.clear();
        self.set_alarm(scheduler);
    }

    /// The test has added a node, or asked for wrong clocks. Returns the wrong clocks that are due now.
    pub(crate) fn wrong_clocks(&mut self, scheduler: &Scheduler, hosts: &Hosts) -> Vec<Injection> {
        let (at, mut due) = (millisecond(scheduler), Vec::new());
        for node in (1..=hosts.nodes.len()).filter(|host| hosts.is_node(*host)) {
            for (disruption, limit) in environment::clock_limits(scheduler) {
                let is_saved = |it: &mut Injection| it.disruption == disruption && hosts.named(&it.host) == Some(node);
                let saved = self.pending_clocks.extract_if(.., is_saved).next().map(|it| it.amount.min(limit));
                let sampler = self.sampler.as_mut().filter(|_| self.drawn_clocks.insert((node, disruption)));
                let amount = saved.or(sampler.is_some_and(Sampler::draws_wrong_clock).then_some(limit));
                due.extend(
                    amount.map(|amount| Injection { amount, ..Injection::new(disruption, hosts.name(node), at, 0) }),
                );
            }
        }
        due
    }

    /// A random number for the last call of `host`. Earlier calls have no influence, so that an incident keeps its course when
    /// one of its faults is left out.
    pub(crate) fn lot_of_last_call(&self, scheduler: &Scheduler, host: usize) -> u64 {
        let (at, nth) = self.calls.last(host);
        [host as u64, at, nth.into()].into_iter().fold(scheduler.schedule.seed, mix)
    }

    /// The running host is about to make a `call`. Returns the faults that are due before it.
    pub(crate) fn before_call(
        &mut self,
        scheduler: &mut Scheduler,
        kernel: &mut KernelDevice,
        hosts: &Hosts,
        call: Call,
    ) -> Vec<Injection> {
        let (host, at) = (scheduler.me().host, millisecond(scheduler));
        let occasion = self.calls.add(host, call, at);
        let applies = |fault: &Fault| may_inject(scheduler, *fault) && call.is_occasion_for(*fault, host, hosts);
        let faults: Vec<Fault> = Fault::ALL.iter().copied().filter(applies).collect();
        if !faults.is_empty() {
            scheduler.budgets.applicable.extend(&faults);
            self.measurement.iter_mut().for_each(|it| it.add_call(occasion, &faults));
        }
        let may_begin = !faults.is_empty() || scheduler.budgets.outage_limits.is_some();
        if let Some(sampler) = self.sampler.as_mut().filter(|_| may_begin && self.pending.is_empty()) {
            self.pending.extend(
                sampler.draw(scheduler, kernel, hosts, occasion, &faults).iter().map(|it| (it.clone(), it.call)),
            );
        }
        let is_due = |(injection, calls_left): &mut (Injection, u32)| {
            let counts = injection.call > 0 && injection.at <= at && injection.host == hosts.name(host);
            *calls_left = calls_left.saturating_sub(counts.into());
            counts && *calls_left == 0 && call.admits(injection.disruption)
        };
        self.pending.extract_if(.., is_due).map(|(it, _)| Injection { at, call: occasion.nth, ..it }).collect()
    }

    /// All tasks wait. Returns a fault that is due now.
    pub(crate) fn when_idle(&mut self, scheduler: &mut Scheduler) -> Option<Injection> {
        let at = millisecond(scheduler);
        if self.sampler.take_if(|it| scheduler.steps > it.sample.steps && !it.sample.scale.skips_set_up).is_some() {
            self.pending.clear();
            for index in &self.lasting {
                let injection = &mut self.injected[*index];
                injection.lasts = injection.lasts.min(at + 1 - injection.at);
            }
        }
        let due = self.pending.extract_if(.., |(it, _)| it.call == 0 && it.at <= at).next();
        self.set_alarm(scheduler);
        due.map(|(injection, _)| Injection { at, ..injection })
    }

    fn set_alarm(&self, scheduler: &mut Scheduler) {
        let beginnings = self.pending.iter().filter(|(it, _)| it.call == 0).map(|(it, _)| it.at);
        let ends = self.lasting.iter().map(|index| self.injected[*index].at + self.injected[*index].lasts);
        scheduler.alarm = beginnings.chain(ends).min().map(|time| time * MILLISECOND);
    }

    /// Records a fault that is due, unless the test does not allow that fault now. Its duration is cut to the test's limit.
    pub(crate) fn admit(
        &mut self,
        scheduler: &mut Scheduler,
        hosts: &Hosts,
        outages: &Outages,
        mut injection: Injection,
    ) -> Option<Strike> {
        match scheduler.budgets.outage_limits {
            _ if injection.disruption.is_slowness() && self.has_ended_faults => return None,
            Some(limits) if injection.disruption.is_slowness() => {
                injection.amount = limits.latency.min(injection.amount.into()) as u32;
            }
            Some(limits) => injection.lasts = injection.lasts.min(limits.longest),
            None => {}
        }
        // A program has no statics in common with other hosts, so it can pause anywhere.
        let pauses_program = |node| injection.disruption == Disruption::Pause && !hosts.is_started_node(node);
        let is_up = |node: &usize| {
            hosts.is_node(*node)
                && !outages.is_down(*node)
                && (pauses_program(*node) || hosts.may_crash(scheduler, *node))
        };
        let node = hosts.named(&injection.host).filter(is_up);
        let groups =
            injection.groups.each_ref().map(|it| it.iter().filter_map(|it| hosts.index(it)).collect::<Vec<_>>());
        let link = groups[0].first().copied().zip(groups[1].first().copied());
        let outage = match injection.disruption {
            Disruption::Drop
            | Disruption::NoAnswer
            | Disruption::LostWrite
            | Disruption::FailedLookup
            | Disruption::Duplicate => None,
            Disruption::Partition | Disruption::Cut => Some(link.map(|_| Outage::Partition(groups))?),
            Disruption::OneWayCut => Some(Outage::Cut(link?)),
            Disruption::Crash => Some(Outage::Down(node?)),
            Disruption::PowerCut => Some(Outage::PoweredOff(node?)),
            Disruption::Pause => Some(Outage::Pause(node?)),
            Disruption::Latency => Some(Outage::Latency(injection.amount)),
            Disruption::SlowDisks => Some(Outage::SlowDisks(injection.amount)),
            Disruption::Unreachable => Some(Outage::Unreachable),
            Disruption::SmallBuffers => Some(Outage::SmallBuffers),
            Disruption::Skew => Some(Outage::Skew(hosts.named(&injection.host)?, injection.amount)),
            Disruption::Drift => Some(Outage::Drift(hosts.named(&injection.host)?, injection.amount)),
        };
        if let Some(fault) = injection.disruption.fault() {
            scheduler.budgets.has_left(fault).then(|| scheduler.budgets.spend(fault))?;
        }
        if injection.is_outage() && scheduler.budgets.outage_limits.is_none() {
            scheduler.facts.learn(Fact::HasUnstatedOutage);
        }
        let index = self.injected.len();
        self.injected.push(injection.clone());
        self.lasting.extend(outage.as_ref().is_some_and(|it| !it.is_permanent()).then_some(index));
        self.set_alarm(scheduler);
        Some(Strike { injection, outage: outage.map(|outage| (outage, Source::Incident(index))) })
    }

    /// Ends the outages that have had their time. Returns whether there were any.
    pub(crate) fn end_outages(
        &mut self,
        scheduler: &mut Scheduler,
        kernel: &mut KernelDevice,
        hosts: &Hosts,
        outages: &mut Outages,
    ) -> bool {
        let (now, injected, before) = (millisecond(scheduler), &self.injected, self.lasting.len());
        for index in self.lasting.extract_if(.., |index| injected[*index].at + injected[*index].lasts <= now) {
            outages.end(scheduler, kernel, hosts, Site::default(), |_, source| source == Source::Incident(index));
        }
        self.set_alarm(scheduler);
        self.lasting.len() < before
    }

    /// Tells the search which faults took place.
    pub(crate) fn report(&self, scheduler: &mut Scheduler) {
        scheduler.facts.set(Fact::Incident, &Incident(self.injected.clone()));
        if let Some(measurement) = &self.measurement {
            scheduler.facts.set(Fact::Scale, &measurement.scale(millisecond(scheduler)));
        }
    }
}
