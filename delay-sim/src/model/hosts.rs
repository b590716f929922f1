//! Hosts, their addresses, partitions and crashes. Host 0 is the test itself.

use super::{Model, Process, Wait};
use crate::wire::{Fault, Site};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::{IpAddr, Ipv4Addr},
};

const FIRST_ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 1);
const PARTITION_NANOSECONDS: u64 = 30_000_000_000;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum NodeEnd {
    Crashed,
    Finished,
}

#[derive(Default)]
pub(crate) struct Hosts {
    /// The names of the hosts from 1.
    pub(crate) nodes: Vec<String>,
    /// When two hosts, the lower first, can reach each other again.
    heals: BTreeMap<(usize, usize), u64>,
    /// The nodes whose work is done.
    finished: BTreeSet<usize>,
    /// The ends that the threads which start the nodes have not seen yet.
    pub(crate) ends: BTreeMap<usize, NodeEnd>,
}

impl Hosts {
    pub(crate) fn named(&self, name: &str) -> Option<usize> {
        self.nodes.iter().position(|node| node == name).map(|index| index + 1)
    }

    fn name(&self, host: usize) -> &str {
        host.checked_sub(1).map_or("the test's host", |index| &self.nodes[index])
    }

    pub(crate) fn address(host: usize) -> IpAddr {
        Ipv4Addr::from_bits(FIRST_ADDRESS.to_bits() + host as u32).into()
    }

    /// The host that `ip` means on the host `from`.
    pub(crate) fn route(&self, from: usize, ip: IpAddr) -> Option<usize> {
        let ip = ip.to_canonical();
        if ip.is_loopback() || ip.is_unspecified() {
            return Some(from);
        }
        (0..=self.nodes.len()).find(|host| Self::address(*host) == ip)
    }
}

impl Model {
    /// If the hosts are cut off from each other, or the schedule does that now: until when.
    pub(crate) fn partition(&mut self, from: usize, to: usize, site: Site) -> Option<u64> {
        let pair = (from.min(to), from.max(to));
        if from != to && self.choose_fault(Fault::Partition, site, &["is cut off from its peer for 30 s"]) > 0 {
            self.hosts.heals.insert(pair, self.clock.after(PARTITION_NANOSECONDS));
        }
        self.hosts.heals.get(&pair).copied().filter(|heals| *heals > self.clock.now())
    }

    /// Lets the schedule cut the link over which `from` is about to send, in that direction or in both. The kernel applies the cut.
    pub(crate) fn offer_partial_partition(&mut self, from: usize, to: usize, site: Site) {
        if from == to || !self.has_budget(Fault::PartialPartition) || self.kernel_now().cut_until(from, to).is_some() {
            return;
        }
        let (sender, receiver) = (self.hosts.name(from), self.hosts.name(to));
        let one_way = format!("finds the link from {sender} to {receiver} cut for 30 s, in that direction only");
        let two_way = format!("finds the link between {sender} and {receiver} cut for 30 s, in both directions");
        let directions = self.choose_fault(Fault::PartialPartition, site, &[&one_way, &two_way]);
        let heals = self.clock.after(PARTITION_NANOSECONDS);
        for (from, to) in [(from, to), (to, from)].into_iter().take(directions as usize) {
            self.kernel.cut(from, to, heals);
        }
    }

    /// Whether `host` can crash now.
    ///
    /// A process that the schedule has delayed may hold a static lock, which would outlive the crash and hang the test. So there is no
    /// crash until that process has come to a call on a file. A delay at that call leads to the same states of the disk. Older traces
    /// also have no crash beside a process that has yielded or was preempted.
    pub(super) fn may_crash(&self, host: usize) -> bool {
        let settings = &self.schedule.settings;
        let is_safe = |process: &Process| {
            process.host != host
                || settings.has_power_cuts() && process.is_at_file_call
                || settings.has_strict_disk() && !process.is_delayed
        };
        let mut interrupted = self.queue.interrupted().chain(self.stalled.clone()).chain(self.late_process());
        let is_running = host != 0 && !self.hosts.finished.contains(&host);
        is_running && (self.defers_crash_of(host) || interrupted.all(|it| is_safe(&self.processes[it])))
    }

    /// The running thread, and all that it starts, belong to `host`.
    pub(crate) fn enter_node(&mut self, host: usize) {
        self.me().host = host;
        self.hosts.finished.remove(&host);
    }

    /// The running thread has done the work of its node, which cannot crash until a thread enters it again.
    pub(crate) fn leave_node(&mut self) {
        let host = std::mem::take(&mut self.me().host);
        self.hosts.finished.insert(host);
        self.end_node(host, NodeEnd::Finished);
    }

    fn end_node(&mut self, host: usize, end: NodeEnd) {
        self.hosts.ends.insert(host, end);
        self.wake(1, |wait| *wait == Wait::Crash(host));
    }

    /// The processes of `host` never run again, not even their destructors.
    pub(crate) fn crash(&mut self, host: usize) {
        for process in self.processes.iter_mut().filter(|process| process.host == host) {
            (process.has_crashed, process.has_ended) = (true, true);
        }
        self.queue.retain(|process| !self.processes[process].has_crashed);
        self.blocked.retain(|blocked| !self.processes[blocked.process].has_crashed);
        self.end_node(host, NodeEnd::Crashed);
    }
}
