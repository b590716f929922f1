//! The calls at which a fault of an incident can come, and which of them deserve one most.
//!
//! The calls of a cluster are mostly heartbeats. A fault shows more near a write to the disk, or at a message of a kind that is rare.

use crate::{
    devices::hosts::Hosts,
    wire::{Disruption, Fault, Scale},
};
use std::collections::BTreeMap;

/// A call is rare if it is among so many first ones of its kind.
const RARE_CALLS: u32 = 2;

/// What a host is about to do. The sockets' calls have the receiving host, and then the number of bytes.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub(crate) enum Call {
    Lookup(usize),
    Connect(usize),
    Send(usize, usize),
    Datagram(usize, usize),
    Write,
    Sync,
}

impl Call {
    pub(super) fn peer(self) -> Option<usize> {
        match self {
            Self::Lookup(peer) | Self::Connect(peer) | Self::Send(peer, _) | Self::Datagram(peer, _) => Some(peer),
            Self::Write | Self::Sync => None,
        }
    }

    /// Whether `disruption` can come just before this call.
    pub(super) fn admits(self, disruption: Disruption) -> bool {
        match disruption {
            _ if disruption.fault().is_none() => true,
            _ if matches!(self, Self::Lookup(_)) => disruption == Disruption::FailedLookup,
            Disruption::FailedLookup => false,
            Disruption::Drop => self.peer().is_some(),
            Disruption::LostWrite => matches!(self, Self::Send(..)),
            Disruption::NoAnswer => matches!(self, Self::Connect(_)),
            Disruption::Duplicate => matches!(self, Self::Datagram(..)),
            Disruption::Crash | Disruption::PowerCut => !matches!(self, Self::Connect(_)),
            _ => true,
        }
    }

    /// Whether this call of `host` is an occasion for `fault`.
    pub(super) fn is_occasion_for(self, fault: Fault, host: usize, hosts: &Hosts) -> bool {
        match fault {
            Fault::Drop => self.peer().is_some(),
            _ if matches!(self, Self::Lookup(_)) => false,
            Fault::Duplicate => self.admits(Disruption::Duplicate),
            Fault::Partition | Fault::PartialPartition => self.peer().is_some_and(|peer| peer != host),
            Fault::Crash => self.peer().into_iter().chain([host]).any(|end| hosts.is_started_node(end)),
            Fault::Pause => self.peer().into_iter().chain([host]).any(|end| hosts.is_node(end)),
            Fault::IoError | Fault::Kill => false,
        }
    }
}

/// Sets of calls, each of which includes the later ones.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Focus {
    All,
    /// Rare calls, calls on files, and the calls that follow those in the same millisecond.
    Notable,
    /// The first message of a host after it has written to a file, such as a vote or an acknowledgement.
    Announcements,
}

impl Focus {
    pub(super) fn calls(self, scale: Scale) -> u64 {
        [scale.calls, scale.notable_calls, scale.announcements][self as usize].into()
    }

    /// This focus, or all calls if the program has none in this focus.
    pub(super) fn within(self, scale: Scale) -> Self {
        if self.calls(scale) > 0 { self } else { Self::All }
    }
}

/// A call, and its place in the execution.
#[derive(Clone, Copy)]
pub(super) struct Occasion {
    pub(super) host: usize,
    pub(super) call: Call,
    /// The virtual millisecond, and the number of the call among those of its host in that millisecond.
    pub(super) at: u64,
    pub(super) nth: u32,
    /// The narrowest focus that has the call.
    pub(super) focus: Focus,
}

#[derive(Default)]
struct HostCalls {
    /// As in the host's last [`Occasion`].
    at: u64,
    nth: u32,
    wrote_at: Option<u64>,
    has_unannounced_write: bool,
    /// Messages of one length to one host are taken to be of one kind.
    counts: BTreeMap<Call, u32>,
}

#[derive(Default)]
pub(super) struct Calls(BTreeMap<usize, HostCalls>);

impl Calls {
    /// The millisecond of the last call of `host`, and the number of that call within the millisecond.
    pub(super) fn last(&self, host: usize) -> (u64, u32) {
        self.0.get(&host).map_or((0, 0), |calls| (calls.at, calls.nth))
    }

    pub(super) fn add(&mut self, host: usize, call: Call, at: u64) -> Occasion {
        let calls = self.0.entry(host).or_default();
        (calls.at, calls.nth) = (at, if calls.at == at { calls.nth + 1 } else { 1 });
        if call.peer().is_none() {
            (calls.wrote_at, calls.has_unannounced_write) = (Some(at), true);
        }
        let count = *calls.counts.entry(call).and_modify(|count| *count += 1).or_insert(1);
        let focus = match call {
            Call::Send(..) | Call::Datagram(..) if std::mem::take(&mut calls.has_unannounced_write) => {
                Focus::Announcements
            }
            _ if count <= RARE_CALLS || calls.wrote_at == Some(at) => Focus::Notable,
            _ => Focus::All,
        };
        Occasion { host, call, at, nth: calls.nth, focus }
    }
}
