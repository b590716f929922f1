//! Draws what one fault of a random incident looks like: whom it strikes, at which moment, and for how long.
//!
//! In a healthy cluster, an outage has to outlast a timeout to change anything. In one that has an outage already, another long
//! one mostly stops all progress. So there, most crashes are instant and most partitions cut a single link.

use super::calls::{Call, Focus, Occasion};
use crate::{
    devices::hosts::Hosts,
    kernel::Kernel,
    scheduler::Scheduler,
    wire::{Disruption, Fault, Injection, Sample, Scale, Stream},
};

/// The state of the cluster when a fault comes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Phase {
    /// The nodes exchange their first message, and further faults will follow.
    Start,
    Healthy,
    /// An outage is in force.
    Degraded,
}

/// Which hosts a partition separates, beside the two ends of a link.
#[derive(Clone, Copy)]
enum Split {
    /// One end reaches only the clients.
    FromServers,
    FromAll,
    OneLink,
    /// Each other host is on either side, or reaches both.
    Random,
}

pub(super) struct Shapes<'a> {
    pub(super) random: &'a mut Stream,
    pub(super) sample: &'a mut Sample,
    pub(super) scheduler: &'a Scheduler,
    pub(super) kernel: &'a Kernel,
    pub(super) hosts: &'a Hosts,
    pub(super) occasion: Occasion,
}

impl Shapes<'_> {
    fn at_this_call(&self, disruption: Disruption) -> Injection {
        Injection::new(disruption, self.hosts.name(self.occasion.host), self.occasion.at, 1)
    }

    fn duration(&mut self, fault: Fault, phase: Phase) -> u64 {
        let Scale { span, shortest_wait, longest_wait, .. } = self.sample.scale;
        let (shortest, longest) = (shortest_wait.max(1), longest_wait.max(1));
        let durations = [
            0,
            self.random.log_uniform(shortest.div_ceil(8), shortest),
            self.random.log_uniform(shortest, longest),
            longest + self.random.below(2 * longest),
            // A protocol that counts its ticks has timeouts that are longer than all its waits.
            1 + self.random.below(span),
            self.sample.scale.long_outage(),
        ];
        let weights = match (fault, phase) {
            _ if fault == Fault::Drop || !self.scheduler.budgets.allows_outages() => return 0,
            _ if std::mem::take(&mut self.sample.is_long) => [0, 0, 0, 0, 0, 1],
            (_, Phase::Start) => [0, 0, 0, 0, 1, 1],
            (Fault::Duplicate, _) => [4, 1, 1, 1, 1, 0],
            (Fault::Crash, Phase::Healthy) => [3, 1, 1, 2, 1, 2],
            (Fault::Crash, Phase::Degraded) => [8, 1, 1, 1, 1, 1],
            _ => [0, 1, 1, 3, 2, 3],
        };
        let limit = self.scheduler.budgets.outage_limits.map_or(u64::MAX, |limits| limits.longest);
        self.random.weighted(weights.into_iter().zip(durations)).min(limit)
    }

    pub(super) fn injection(&mut self, fault: Fault, phase: Phase) -> Injection {
        let (Occasion { host, call, focus, at, .. }, is_harsh) =
            (self.occasion, self.scheduler.budgets.allows_outages());
        let disruption = match (fault, self.random.below(2) == 0) {
            (Fault::Drop, _) if matches!(call, Call::Lookup(_)) => Disruption::FailedLookup,
            (Fault::Drop, true) if matches!(call, Call::Connect(_)) => Disruption::NoAnswer,
            (Fault::Drop, true) if matches!(call, Call::Send(..)) => Disruption::LostWrite,
            (Fault::Drop | Fault::IoError | Fault::Kill, _) => Disruption::Drop,
            (Fault::Duplicate, _) => Disruption::Duplicate,
            (Fault::Partition, _) => Disruption::Partition,
            (Fault::PartialPartition, true) => Disruption::OneWayCut,
            (Fault::PartialPartition, false) => Disruption::Cut,
            (Fault::Crash, true) if is_harsh => Disruption::PowerCut,
            (Fault::Crash, _) => Disruption::Crash,
            (Fault::Pause, _) => Disruption::Pause,
        };
        let mut injection = Injection { lasts: self.duration(fault, phase), ..self.at_this_call(disruption) };
        // A node that has just announced a write shows best what a crash makes it forget.
        let strikes_writer = fault == Fault::Crash && focus == Focus::Announcements;
        let mut ends = [host, call.peer().unwrap_or(host)];
        ends.rotate_left(usize::from(self.random.below(if strikes_writer { 4 } else { 2 }) == 0));
        if !self.hosts.is_node(ends[0]) && fault != Fault::PartialPartition {
            ends.reverse();
        }
        match fault {
            Fault::Drop | Fault::Duplicate | Fault::IoError | Fault::Kill => return injection,
            Fault::Partition => injection.groups = self.groups(ends, phase),
            Fault::PartialPartition => injection.groups = ends.map(|host| vec![self.hosts.name(host).to_owned()]),
            // The peer is struck when it reacts to this message.
            Fault::Crash | Fault::Pause => self.hosts.name(ends[0]).clone_into(&mut injection.host),
        }
        if fault == Fault::Crash {
            // The first state of the disk loses nothing, and the next ones lose all unsynced changes of one file.
            let states = [(2, 1), (1, self.random.below(4)), (1, self.random.log_uniform(1, 64))];
            injection.amount = self.random.weighted(states) as u32;
        }
        // Before this call, before the next one of its host, in the next millisecond, or during the silence after that. A fault without
        // a call cannot have the present millisecond, because a replay would inject that fault at the start of the millisecond.
        let moments =
            [(at, 1), (at, 2), (at + 1, 0), (at + 1 + self.random.below(2 * self.sample.scale.shortest_wait), 0)];
        let weights = match phase {
            Phase::Start => [1, 0, 0, 0],
            _ if !is_harsh => [1, 1, 0, 0],
            _ if strikes_writer => [1, 2, 2, 0],
            _ => [4, 0, 4, 1],
        };
        (injection.at, injection.call) = self.random.weighted(weights.into_iter().zip(moments));
        injection
    }

    /// Two groups that separate the `ends` of a link.
    fn groups(&mut self, ends: [usize; 2], phase: Phase) -> [Vec<String>; 2] {
        let weights = if phase == Phase::Healthy { [3, 1, 2, 3] } else { [1, 0, 3, 1] };
        let splits = [Split::FromServers, Split::FromAll, Split::OneLink, Split::Random];
        let (split, mut groups) = (self.random.weighted(weights.into_iter().zip(splits)), [Vec::new(), Vec::new()]);
        for host in 0..=self.hosts.nodes.len() {
            let side = ends.iter().position(|end| *end == host).or_else(|| match split {
                Split::FromServers => self.kernel.has_server(host).then_some(1),
                Split::FromAll => Some(1),
                Split::OneLink => None,
                Split::Random => self.random.pick([Some(0), Some(1), None]).flatten(),
            });
            if let Some(side) = side {
                groups[side].push(self.hosts.name(host).to_owned());
            }
        }
        groups
    }
}
