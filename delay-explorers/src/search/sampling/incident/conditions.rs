//! The lasting conditions of an incident, and the choices that they leave.

use crate::search::execution::driven::choices_of;
use delay_core::{
    ids::Process,
    world::{
        Choice, Demand, World,
        state::offers::{Cause, Offer},
    },
};

/// Something that lasts for a while.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Condition {
    PausedTask(Process),
    /// All tasks of a host pause, and the messages that the host has sent wait too.
    Outage(Process),
    /// A task gets no messages from one sender.
    SlowLink {
        from: Process,
        to: Process,
    },
    /// A node is down, a link is cut or a message is held back, until the environment meets this demand.
    Fault(Demand),
}

impl Condition {
    fn prevents(self, world: &World, offer: Offer) -> bool {
        match self {
            Self::PausedTask(task) => offer.task == task,
            Self::Outage(host) => {
                let is_out = |process| world.fairness().host_of(process) == host;
                is_out(offer.task) || matches!(offer.cause, Cause::Message { sender } if is_out(sender))
            }
            Self::SlowLink { from, to } => {
                offer.task == to && matches!(offer.cause, Cause::Message { sender } if sender == from)
            }
            Self::Fault(_) => false,
        }
    }
}

/// A condition ends at this virtual time or at this step, whichever comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(super) struct End {
    pub(super) time: u64,
    pub(super) step: u32,
}

/// The conditions that hold now.
#[derive(Debug, Default)]
pub(super) struct Conditions(Vec<(Condition, End)>);

impl Conditions {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// A condition that holds already keeps its end.
    pub(super) fn begin(&mut self, condition: Condition, end: End) {
        if self.0.iter().all(|(other, _)| *other != condition) {
            self.0.insert(self.0.partition_point(|(_, other)| *other <= end), (condition, end));
        }
    }

    /// Ends the outage of the `previous` host, and begins one of this `host`.
    pub(super) fn move_outage(&mut self, previous: Option<Process>, host: Process, end: End) {
        self.0.retain(|(condition, _)| Some(*condition) != previous.map(Condition::Outage));
        self.begin(Condition::Outage(host), end);
    }

    pub(super) fn allow(&self, world: &World, offer: Offer) -> bool {
        !self.0.iter().any(|(condition, _)| condition.prevents(world, offer))
    }

    /// Removes the first condition that has ended by this time or step.
    pub(super) fn take_ended(&mut self, by: End) -> Option<Condition> {
        let index = self.0.iter().position(|(_, end)| end.time <= by.time || end.step <= by.step)?;
        Some(self.0.remove(index).0)
    }
}

/// The choices that end a fault, each with the demand that it meets.
pub(super) fn recoveries(world: &World) -> impl Iterator<Item = (Choice, Demand)> {
    let with_demand = |choice| Some((choice, world.fairness().moved_by(choice)?));
    let arrivals = choices_of(world, Process::CLOCK).filter_map(with_demand);
    let arrivals = arrivals.filter(|(_, demand)| matches!(demand, Demand::Late(..)));
    choices_of(world, Process::FAULTS).map_while(with_demand).chain(arrivals)
}
