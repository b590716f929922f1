//! Carries out the faults of an incident.

use super::{Sim, crashes::Node};
use crate::{
    devices::{
        Devices,
        fault_points::Before,
        incident::{Call, Strike},
        outages::Outage,
    },
    machine::frames,
    real::files::crash::Cause,
    scheduler::queue::Turn,
    wire::{Disruption, Fact, Injection, Kind, Site},
};

impl Sim {
    /// Injects the faults that are due before a `call` on a socket. Returns the fault that strikes the call itself, if any.
    pub(crate) fn inject_before(&mut self, call: Call) -> Option<Injection> {
        self.scheduler.facts.learn(Fact::UsesNetwork, "");
        self.inject_at_crash_point(call, Before::Output)
    }

    /// The same for any call. This does not return if the running node crashes.
    pub(super) fn inject_at_crash_point(&mut self, call: Call, before: Before) -> Option<Injection> {
        let due = self.devices.injector.as_mut()?.before_call(self.scheduler, &self.devices.hosts, call);
        if due.is_empty() {
            return None;
        }
        let site = self.scheduler.user_site(frames::site());
        let of_call = due.into_iter().fold(None, |earlier, it| self.inject(it, site, before).or(earlier));
        if let Some(Injection { disruption, .. }) = of_call {
            let text = match (disruption, call) {
                (Disruption::Duplicate, _) => "has a datagram duplicated",
                (Disruption::NoAnswer, _) => "gets no answer to its connect, as from a full backlog",
                (_, Call::Connect(_)) => "finds its connection refused",
                (_, Call::Send(..)) => "finds its connection reset",
                _ => "loses a datagram",
            };
            self.scheduler.note(Kind::Deviation, site, 0, text.to_owned());
        }
        self.stop_with_host();
        of_call
    }

    /// If the host of the running process is paused or has crashed, lets others run until it resumes.
    pub(crate) fn stop_with_host(&mut self) {
        if self.scheduler.me().has_crashed || self.scheduler.is_paused(self.scheduler.current) {
            self.scheduler.enqueue(self.scheduler.current, Turn::Ranked);
            self.switch();
        }
    }

    /// All processes wait. Returns whether a fault was due.
    pub(super) fn inject_when_idle(&mut self) -> bool {
        let due = self.devices.injector.as_mut().and_then(|injector| injector.when_idle(self.scheduler));
        due.map(|injection| self.inject(injection, Site::default(), Before::Output)).is_some()
    }

    /// Begins the outage of `injection`. A fault without an outage strikes one call, and is returned to that call.
    fn inject(&mut self, injection: Injection, site: Site, before: Before) -> Option<Injection> {
        let Devices { injector, hosts, outages, .. } = &mut *self.devices;
        let Strike { injection, outage } = injector.as_mut()?.admit(self.scheduler, hosts, outages, injection)?;
        let Some((outage, source)) = outage else { return Some(injection) };
        outages.begin(self.scheduler, hosts, outage.clone(), source, site);
        if let Outage::PoweredOff(host) = outage {
            self.scheduler.kernel_now().cut_power(host);
        }
        if let Outage::Down(host) | Outage::PoweredOff(host) = outage {
            self.files.record_stores(self.scheduler);
            Node { sim: self, host }.crash(Cause::Fault(injection.amount as usize, before));
        }
        None
    }

    /// Ends the outages that have had their time.
    pub(super) fn end_outages(&mut self) {
        let Devices { injector, hosts, outages, .. } = &mut *self.devices;
        if injector.as_mut().is_some_and(|injector| injector.end_outages(self.scheduler, hosts, outages)) {
            self.deliver();
        }
    }
}
