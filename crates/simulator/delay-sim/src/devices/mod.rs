//! The simulated parts of tokio and of a program's surroundings, such as tasks, timers, hosts, the disk and connections to servers.
//! Each part with state of its own is a *device*. Start with [`Devices`] in this file, then `tasks.rs`. All of this is safe code.
//!
//! Each device owns its state. Its methods get the [`Scheduler`], and any other device that they need, as parameters.

pub(crate) mod children;
mod conditions;
pub(crate) mod disk;
pub(crate) mod fault_points;
pub(crate) mod footprint;
pub(crate) mod guards;
pub(crate) mod handlers;
pub(crate) mod hosts;
pub(crate) mod incident;
pub(crate) mod kernel;
pub(crate) mod outages;
pub(crate) mod race;
pub(crate) mod servers;
mod sleeps;
pub(crate) mod sqlite;
pub(crate) mod tasks;
#[cfg(test)]
mod tests;
pub(crate) mod workers;
mod yields;

use crate::{
    scheduler::Scheduler,
    wire::{Limits, Schedule},
};
use children::Children;
use conditions::Conditions;
use fault_points::FaultPoints;
use footprint::Footprint;
use guards::Guards;
use handlers::Handlers;
use hosts::Hosts;
use incident::Injector;
use kernel::KernelDevice;
use outages::Outages;
use race::Race;
use servers::Servers;
use sleeps::Sleeps;
use sqlite::Sqlite;
use tasks::Tasks;
use yields::Yields;

/// The devices of one execution. The [`disk::Disk`] is not among them: it belongs to the real files that it describes.
pub(crate) struct Devices {
    pub(crate) kernel: KernelDevice,
    pub(crate) tasks: Tasks,
    pub(crate) guards: Guards,
    pub(crate) sleeps: Sleeps,
    pub(crate) yields: Yields,
    pub(crate) hosts: Hosts,
    pub(crate) outages: Outages,
    pub(crate) injector: Option<Injector>,
    pub(crate) fault_points: FaultPoints,
    pub(crate) servers: Servers,
    pub(crate) children: Children,
    pub(crate) race: Race,
    pub(crate) handlers: Handlers,
    pub(crate) sqlite: Sqlite,
    pub(crate) conditions: Conditions,
    pub(crate) footprint: Footprint,
}

impl Devices {
    pub(crate) fn new(schedule: &Schedule, limits: Limits) -> Self {
        let (tasks, sleeps, yields, hosts, servers, children, conditions) = Default::default();
        let (guards, fault_points) = (Guards::new(schedule, limits), FaultPoints::new(schedule, limits));
        let race = Race::new(&schedule.settings);
        let (handlers, sqlite) = Default::default();
        let (outages, injector) = (Outages::default(), Injector::new(schedule));
        Self {
            kernel: KernelDevice::default(),
            tasks,
            guards,
            sleeps,
            yields,
            hosts,
            outages,
            injector,
            fault_points,
            servers,
            children,
            race,
            handlers,
            sqlite,
            conditions,
            footprint: Footprint::new(&schedule.settings, limits),
        }
    }

    /// Set if this execution measures the scale of random incidents.
    pub(crate) fn measurement(&mut self) -> Option<&mut incident::Measurement> {
        self.injector.as_mut()?.measurement.as_mut()
    }

    /// The running process polls a task, or with 0 the future of its `block_on`.
    pub(crate) fn begin_poll(&mut self, scheduler: &mut Scheduler, task: u64) {
        self.guards.polls(scheduler, task);
        self.handlers.polls(scheduler);
        self.yields.refills_budget(scheduler);
    }
}
