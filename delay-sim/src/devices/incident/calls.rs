//! The calls at which a fault of an incident can come, and which of them deserve one most.
//!
//! Most calls of a cluster are heartbeats. A fault shows more near a write to the disk, or at a message of a kind that is rare.

use crate::{
    devices::hosts::Hosts,
    wire::{Disruption, Fault},
};
use std::collections::BTreeMap;

/// A call is rare if it is among so many first ones of its kind.
const RARE_CALLS: u32 = 2;

/// What a host is about to do. The sockets' calls have the receiving host, and then the number of bytes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Call {
    Connect(usize),
    Send(usize, usize),
    Datagram(usize, usize),
    Write,
    Sync,
}

impl Call {
    pub(super) fn peer(self) -> Option<usize> {
        match self {
            Self::Connect(peer) | Self::Send(peer, _) | Self::Datagram(peer, _) => Some(peer),
            Self::Write | Self::Sync => None,
        }
    }

    /// Whether `disruption` can come just before this call.
    pub(super) fn admits(self, disruption: Disruption) -> bool {
        match disruption {
            Disruption::Drop => self.peer().is_some(),
            Disruption::NoAnswer => matches!(self, Self::Connect(_)),
            Disruption::Duplicate => matches!(self, Self::Datagram(..)),
            Disruption::Crash | Disruption::PowerCut => !matches!(self, Self::Connect(_)),
            _ => true,
        }
    }

    /// Whether this call of `host` is an occasion for `fault`.
    pub(super) fn is_occasion_for(self, fault: Fault, host: usize, hosts: &Hosts) -> bool {
        match fault {
            Fault::Drop => self.admits(Disruption::Drop),
            Fault::Duplicate => self.admits(Disruption::Duplicate),
            Fault::Partition | Fault::PartialPartition => self.peer().is_some_and(|peer| peer != host),
            Fault::Crash | Fault::Pause => hosts.is_node(host) || self.peer().is_some_and(|peer| hosts.is_node(peer)),
            Fault::IoError => false,
        }
    }
}

/// A call, and what sets it apart from the others.
#[derive(Clone, Copy)]
pub(super) struct Occasion {
    pub(super) host: usize,
    pub(super) call: Call,
    /// The virtual millisecond, and the number of the call among those of its host in that millisecond.
    pub(super) at: u64,
    pub(super) nth: u32,
    pub(super) is_near_write: bool,
    pub(super) is_rare: bool,
}

#[derive(Default)]
pub(super) struct Calls {
    /// The last call of each host.
    last: BTreeMap<usize, Occasion>,
    /// Messages of one length on one link are taken to be of one kind.
    counts: BTreeMap<(usize, Call), u32>,
}

impl Calls {
    pub(super) fn add(&mut self, host: usize, call: Call, at: u64) -> Occasion {
        let count = *self.counts.entry((host, call)).and_modify(|count| *count += 1).or_insert(1);
        let before = self.last.get(&host).filter(|last| last.at == at);
        let is_near_write = call.peer().is_none() || before.is_some_and(|last| last.is_near_write);
        let nth = before.map_or(1, |last| last.nth + 1);
        let occasion = Occasion { host, call, at, nth, is_near_write, is_rare: count <= RARE_CALLS };
        self.last.insert(host, occasion);
        occasion
    }
}
