//! Carries out the faults of an incident.

use super::{Sim, crashes::Node};
use crate::{
    devices::{
        Devices,
        fault_points::Before,
        incident::{Call, Strike},
        outages::Outage,
    },
    kernel::cut_power,
    machine::frames,
    real::files::crash::Cause,
    scheduler::queue::Turn,
    wire::{Disruption, Fact, Injection, Kind, Site},
};

/// The faults that may be due at the present call.
pub(crate) struct Faults<'a> {
    sim: &'a mut Sim,
}

impl<'a> Faults<'a> {
    pub(crate) fn of(sim: &'a mut Sim) -> Self {
        Self { sim }
    }

    /// Injects the faults that are due before a `call` on a socket. Returns the fault that strikes the call itself, if any.
    pub(crate) fn inject_before(&mut self, call: Call) -> Option<Injection> {
        self.sim.scheduler.facts.learn(Fact::UsesNetwork, "");
        self.inject_at_crash_point(call, Before::Output)
    }

    /// The same for any call. This does not return if the running node crashes.
    pub(super) fn inject_at_crash_point(&mut self, call: Call, before: Before) -> Option<Injection> {
        let due = self.sim.devices.injector.as_mut()?.before_call(self.sim.scheduler, &self.sim.devices.hosts, call);
        if due.is_empty() {
            return None;
        }
        let site = self.sim.scheduler.user_site(frames::site());
        let of_call = due.into_iter().fold(None, |earlier, it| self.inject(it, site, before).or(earlier));
        if let Some(Injection { disruption, .. }) = of_call {
            let text = match (disruption, call) {
                (Disruption::Duplicate, _) => "has a datagram duplicated",
                (Disruption::NoAnswer, _) => "gets no answer to its connect, as from a full backlog",
                (_, Call::Connect(_)) => "finds its connection refused",
                (_, Call::Send(..)) => "finds its connection reset",
                _ => "loses a datagram",
            };
            self.sim.scheduler.note(Kind::Deviation, site, 0, text.to_owned());
        }
        self.stop_with_host();
        of_call
    }

    /// If the host of the running process is paused or has crashed, lets others run until it resumes.
    pub(crate) fn stop_with_host(&mut self) {
        let host = self.sim.scheduler.me().host;
        if self.sim.scheduler.me().has_crashed || self.sim.scheduler.paused_hosts.contains(&host) {
            self.sim.scheduler.enqueue(self.sim.scheduler.current, Turn::Ranked);
            self.sim.switch();
        }
    }

    /// All processes wait. Returns whether a fault was due.
    pub(super) fn inject_when_idle(&mut self) -> bool {
        let due = self.sim.devices.injector.as_mut().and_then(|injector| injector.when_idle(self.sim.scheduler));
        due.map(|injection| self.inject(injection, Site::default(), Before::Output)).is_some()
    }

    /// Begins the outage of `injection`. A fault without an outage strikes one call, and is returned to that call.
    fn inject(&mut self, injection: Injection, site: Site, before: Before) -> Option<Injection> {
        let Devices { injector, hosts, outages, .. } = &mut *self.sim.devices;
        let Strike { injection, outage } = injector.as_mut()?.admit(self.sim.scheduler, hosts, outages, injection)?;
        let Some((outage, source)) = outage else { return Some(injection) };
        outages.begin(self.sim.scheduler, hosts, outage.clone(), source, site);
        if let Outage::PoweredOff(host) = outage {
            cut_power(self.sim.scheduler.kernel_now(), host);
        }
        if let Outage::Down(host) | Outage::PoweredOff(host) = outage {
            self.sim.files.record_stores(self.sim.scheduler);
            Node { sim: self.sim, host }.crash(Cause::Fault(injection.amount as usize, before));
        }
        None
    }

    /// Ends the outages that have had their time.
    pub(super) fn end_outages(&mut self) {
        let Devices { injector, hosts, outages, .. } = &mut *self.sim.devices;
        if injector.as_mut().is_some_and(|injector| injector.end_outages(self.sim.scheduler, hosts, outages)) {
            self.sim.deliver();
        }
    }
}
