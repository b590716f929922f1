//! The links between hosts: which of them are cut or held, and the packets that are on their way.
//!
//! A cut stops a packet at its sender. A packet that has left arrives after the link's latency, whatever happens to the link.

use super::{Kernel, ports::Endpoint};
use crate::wire::{MILLISECOND, mix};
use std::collections::BTreeMap;

/// The sending and the receiving host.
pub(crate) type Link = (usize, usize);

/// The end of a cut that lasts until it is lifted.
pub(super) const UNTIL_LIFTED: u64 = u64::MAX;

/// What stops the packets of a link.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Barrier {
    /// Bytes, closes and datagrams wait. Handshakes and acknowledgements pass.
    Hold,
    /// All packets are lost.
    Cut,
}

pub(super) enum Segment {
    Bytes(Vec<u8>),
    Fin,
    Reset,
}

impl Segment {
    pub(super) fn bytes(&self) -> &[u8] {
        if let Self::Bytes(bytes) = self { bytes } else { &[] }
    }

    pub(super) fn length(&self) -> usize {
        self.bytes().len()
    }

    /// The timeline has a reset only as the failure that the reset causes.
    pub(super) fn is_recorded(&self) -> bool {
        !matches!(self, Self::Reset)
    }
}

/// A datagram that has not arrived yet.
pub(super) struct Addressed {
    pub(super) from: Endpoint,
    pub(super) to: Endpoint,
    pub(super) bytes: Vec<u8>,
    pub(super) class: i32,
    /// The datagram's index in the timeline, if there is a timeline.
    pub(super) index: usize,
}

pub(super) enum Packet {
    /// With the socket that has sent it.
    Segment(usize, Segment),
    Datagram(Addressed),
}

#[derive(Default)]
pub(crate) struct Links {
    /// When the cuts that deviations have made end.
    cuts: BTreeMap<Link, u64>,
    barriers: BTreeMap<Link, Barrier>,
    /// The latencies that the test has set, in nanoseconds.
    pub(crate) latencies: BTreeMap<Link, u64>,
    /// A seed, and the most milliseconds that a packet takes on top of that latency.
    pub(crate) jitter: Option<(u64, u32)>,
    /// ARP fails on a cut link, so TCP reports `EHOSTUNREACH`. Otherwise packets vanish, as at a firewall.
    pub(crate) reports_unreachable: bool,
    /// The connections between hosts begin with small buffers.
    pub(crate) has_small_buffers: bool,
    /// By their times of arrival, and then in the order of their departures.
    pub(super) in_flight: BTreeMap<(u64, u64), Packet>,
    departures: u64,
    /// For each link, the millisecond of its last packet, and how many it has had in that millisecond.
    last_packets: BTreeMap<Link, (u64, u64)>,
    pub(super) held_datagrams: Vec<Addressed>,
}

impl Links {
    /// If `link` is held or cut at the time `now`: until when.
    pub(super) fn held_until(&self, link: Link, now: u64) -> Option<u64> {
        self.barrier(link).map(|_| UNTIL_LIFTED).or(self.cuts.get(&link).copied().filter(|heals| *heals > now))
    }

    /// The mean time in nanoseconds that a packet on `link` and its answer take together.
    pub(super) fn usual_round_trip(&self, (from, to): Link) -> u64 {
        let fixed = [(from, to), (to, from)].map(|link| self.latencies.get(&link).copied().unwrap_or(0));
        let jitter = self.jitter.map_or(0, |(_, most)| u64::from(most) * MILLISECOND);
        fixed.into_iter().fold(jitter, u64::saturating_add)
    }

    pub(crate) fn barrier(&self, link: Link) -> Option<Barrier> {
        self.barriers.get(&link).copied()
    }

    /// The nanoseconds that the next packet on `link` takes. Earlier traffic has no influence, so that an incident keeps its
    /// course when one of its faults is left out.
    pub(super) fn latency(&mut self, link @ (from, to): Link, now: u64) -> u64 {
        let fixed = self.latencies.get(&link).copied().unwrap_or(0);
        let Some((seed, most)) = self.jitter.filter(|_| from != to) else { return fixed };
        let (now, last) = (now / MILLISECOND, self.last_packets.entry(link).or_default());
        *last = (now, if last.0 == now { last.1 + 1 } else { 0 });
        let lot = [from as u64, to as u64, now, last.1].into_iter().fold(seed, mix);
        fixed + lot % (u64::from(most) + 1) * MILLISECOND
    }
}

impl Kernel {
    /// If this direction is cut: until when.
    pub(crate) fn cut_until(&self, from: usize, to: usize) -> Option<u64> {
        match self.links.barrier((from, to)) {
            Some(Barrier::Cut) => Some(UNTIL_LIFTED),
            _ => self.links.cuts.get(&(from, to)).copied().filter(|heals| *heals > self.now),
        }
    }

    /// Loses all packets on `link` until the time `heals`.
    pub(crate) fn cut(&mut self, link: Link, heals: u64) {
        self.links.cuts.insert(link, heals);
        (0..self.sockets.len()).for_each(|socket| self.connection(socket).watch_peer());
    }

    /// Ends the cuts that [`Self::cut`] has made, and the faults that keep connects from being answered.
    pub(crate) fn end_faults(&mut self) {
        self.links.cuts.clear();
        self.answer_all_connects();
    }

    /// Replaces all barriers, and sends what those that are lifted have held back.
    pub(crate) fn set_barriers(&mut self, barriers: BTreeMap<Link, Barrier>) {
        if barriers == self.links.barriers {
            return;
        }
        let mut changed = std::mem::replace(&mut self.links.barriers, barriers);
        (0..self.sockets.len()).for_each(|socket| self.connection(socket).watch_peer());
        changed.retain(|link, barrier| self.links.barrier(*link) != Some(*barrier));
        if !changed.is_empty() {
            self.resume_streams(|link| changed.contains_key(&link));
            for datagram in std::mem::take(&mut self.links.held_datagrams) {
                self.route_datagram(datagram, 0);
            }
        }
    }

    /// Lets `packet` arrive at this time, which may be now.
    pub(super) fn launch(&mut self, packet: Packet, arrival: u64) {
        if arrival <= self.now {
            return self.land(packet);
        }
        self.links.departures += 1;
        self.links.in_flight.insert((arrival, self.links.departures), packet);
    }

    pub(super) fn land(&mut self, packet: Packet) {
        match packet {
            Packet::Segment(sender, segment) => self.connection(sender).land_segment(segment),
            Packet::Datagram(datagram) => self.land_datagram(datagram),
        }
    }
}
