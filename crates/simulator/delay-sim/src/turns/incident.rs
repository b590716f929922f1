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
    scheduler::{Wait, queue::Turn},
    wire::{Act, Disruption, Fact, Injection, Kind, MILLISECOND, Site, mix},
};

/// A write usually only reaches the page cache. On a slow disk, one write in this many has to wait.
const SLOW_WRITE_PERIOD: u64 = 8;

pub(crate) const LOSES_WRITE: &str = "has a write lost although it succeeds, and its connection reset";
pub(crate) const FAILS_LOOKUP: &str = "fails to look up a name";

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
        self.sim.scheduler.facts.learn(Fact::UsesNetwork);
        self.inject_at_crash_point(call, Before::Output)
    }

    /// The same for any call. This does not return if the running node crashes.
    pub(super) fn inject_at_crash_point(&mut self, call: Call, before: Before) -> Option<Injection> {
        let due = self.sim.devices.injector.as_mut()?.before_call(
            self.sim.scheduler,
            &mut self.sim.devices.kernel,
            &self.sim.devices.hosts,
            call,
        );
        if due.is_empty() {
            return None;
        }
        let site = self.sim.scheduler.user_site(frames::site());
        let of_call = due.into_iter().fold(None, |earlier, it| self.inject(it, site, before).or(earlier));
        if let Some(Injection { disruption, .. }) = of_call {
            let text = match (disruption, call) {
                (Disruption::Duplicate, _) => "has a datagram duplicated",
                (Disruption::NoAnswer, _) => "gets no answer to its connect, as from a full backlog",
                (Disruption::LostWrite, _) => LOSES_WRITE,
                (Disruption::FailedLookup, _) => FAILS_LOOKUP,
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
        super::nodes::stop_if_orphan(self.sim);
        let host = self.sim.scheduler.me().host;
        if self.sim.scheduler.me().has_crashed || self.sim.scheduler.paused_hosts.contains(&host) {
            self.sim.scheduler.enqueue(self.sim.scheduler.current, Turn::Ranked);
            self.sim.switch();
        }
    }

    /// Makes a `call` that writes or syncs a file, after its crash point. On a slow disk, the running thread waits meanwhile.
    ///
    /// The thread waits either before or after the call takes effect. So a crash during a sync can lose the data, and a sync need
    /// not cover what other threads write while it lasts.
    pub(crate) fn on_disk<T>(&mut self, kind: Call, call: impl FnOnce(&mut Sim) -> T) -> T {
        let (before, after) = match self.disk_wait(kind) {
            Some((time, true)) => (time, 0),
            Some((time, false)) => (0, time),
            None => return call(self.sim),
        };
        self.wait_for_disk(before);
        let result = call(self.sim);
        self.wait_for_disk(after);
        result
    }

    /// The nanoseconds that the present call on a file takes, and whether they pass before the call takes effect.
    fn disk_wait(&mut self, kind: Call) -> Option<(u64, bool)> {
        let Sim { scheduler, devices: Devices { injector, hosts, outages, .. }, .. } = &mut *self.sim;
        let (most, host) = (outages.disk_latency()?, scheduler.me().host);
        // `Node::start` returns when all threads wait. It would return too early if a starting node waited for its disk.
        if !hosts.is_node(host) || scheduler.waits().any(|wait| *wait == Wait::Idle) {
            return None;
        }
        let [time, order, turn] =
            [1, 2, 3].map(|nth| Some(mix(injector.as_ref()?.lot_of_last_call(scheduler, host), nth)));
        let is_slow = kind == Call::Sync || turn?.is_multiple_of(SLOW_WRITE_PERIOD);
        is_slow.then_some((time? % (u64::from(most) + 1) * MILLISECOND, order?.is_multiple_of(2)))
    }

    fn wait_for_disk(&mut self, time: u64) {
        if time > 0 {
            let deadline = self.sim.scheduler.clock.after(time);
            self.sim.pause(Wait::Time, Some(deadline));
            super::nodes::stop_if_orphan(self.sim);
        }
    }

    /// Gives the nodes the wrong clocks that are due, after the test has added a node or asked for wrong clocks.
    pub(crate) fn set_clocks(&mut self) {
        let Devices { injector, hosts, .. } = &mut *self.sim.devices;
        let due = injector.as_mut().map(|injector| injector.wrong_clocks(self.sim.scheduler, hosts));
        for injection in due.into_iter().flatten() {
            self.inject(injection, Site::default(), Before::Output);
        }
    }

    /// The test calls `end_faults`.
    pub(crate) fn end_all(&mut self) {
        let (Sim { scheduler, devices: Devices { injector, hosts, outages, kernel, .. }, .. }, site) =
            (&mut *self.sim, frames::site());
        scheduler.narrate_act(Act::EndFaults, 0, site, String::new);
        scheduler.budgets.exhaust();
        if let Some(injector) = injector {
            injector.end_faults(scheduler);
        }
        kernel.now(scheduler).end_faults();
        outages.end(scheduler, kernel, hosts, site, |outage, _| !outage.is_permanent());
        self.sim.deliver();
    }

    /// All processes wait. Returns whether a fault was due.
    pub(super) fn inject_when_idle(&mut self) -> bool {
        let due = self.sim.devices.injector.as_mut().and_then(|injector| injector.when_idle(self.sim.scheduler));
        due.map(|injection| self.inject(injection, Site::default(), Before::Output)).is_some()
    }

    /// Begins the outage of `injection`. A fault without an outage strikes one call, and is returned to that call.
    fn inject(&mut self, injection: Injection, site: Site, before: Before) -> Option<Injection> {
        let Devices { injector, hosts, outages, kernel, .. } = &mut *self.sim.devices;
        let Strike { injection, outage } = injector.as_mut()?.admit(self.sim.scheduler, hosts, outages, injection)?;
        let Some((outage, source)) = outage else { return Some(injection) };
        outages.begin(self.sim.scheduler, kernel, hosts, outage.clone(), source, site);
        if let Outage::PoweredOff(host) = outage {
            kernel.now(self.sim.scheduler).cut_power(host);
        }
        if let Outage::Down(host) | Outage::PoweredOff(host) = outage {
            self.sim.files.record_stores(self.sim.scheduler);
            Node { sim: self.sim, host }.crash(Cause::Fault(injection.amount as usize, before));
        }
        None
    }

    /// Ends the outages that have had their time.
    pub(super) fn end_outages(&mut self) {
        let Devices { injector, hosts, outages, kernel, .. } = &mut *self.sim.devices;
        if injector.as_mut().is_some_and(|injector| injector.end_outages(self.sim.scheduler, kernel, hosts, outages)) {
            self.sim.outside.deliver_rechecking(self.sim.scheduler, kernel);
        }
    }
}
