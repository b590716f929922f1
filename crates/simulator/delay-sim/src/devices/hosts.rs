//! Hosts, their addresses, partitions and crashes. Host 0 is the test itself.

use crate::{
    devices::kernel::KernelDevice,
    kernel::{Endpoint, address_of},
    scheduler::{Process, Scheduler, Wait, library_threads, programs},
    wire::{Act, End, Fact, Fault, Kind, MILLISECOND, Site, TEST_HOST},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::{IpAddr, SocketAddr},
};

const PARTITION_MILLISECONDS: u64 = 30_000;

/// How many nanoseconds the partition of a deviation lasts, and the same in words.
fn partition_length(scheduler: &Scheduler) -> (u64, String) {
    let length = scheduler.budgets.outage_limits.map_or(u64::MAX, |it| it.longest).min(PARTITION_MILLISECONDS);
    (length * MILLISECOND, format!("{} s", f64::from(length as u32) / 1000.0))
}

/// Lets the schedule cut the link over which `from` is about to send, in both directions.
pub(crate) fn offer_partition(
    scheduler: &mut Scheduler,
    kernel: &mut KernelDevice,
    from: usize,
    to: usize,
    site: Site,
) {
    if from != to
        && scheduler.budgets.may_deviate_with(Fault::Partition)
        && let (length, words) = partition_length(scheduler)
        && scheduler.choose_fault(Fault::Partition, site, &[&format!("is cut off from its peer for {words}")]) > 0
    {
        let heals = scheduler.clock.after(length);
        for link in [(from, to), (to, from)] {
            kernel.now(scheduler).cut(link, heals);
        }
    }
}

/// The processes of `host` never run again, apart from the threads that may be global.
fn stop(scheduler: &mut Scheduler, host: usize) {
    library_threads::orphan(scheduler, host);
    programs::stop(scheduler, |process| process.host == host);
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum NodeEnd {
    Crashed,
    Finished,
}

/// An exit of a node with an error.
pub(crate) struct Exit {
    /// The virtual time from which the exit is a failure. The test may end before it gets a turn to read the status.
    pub(crate) counts_from: u64,
    /// The index of the exit in the log.
    pub(crate) entry: usize,
}

#[derive(Default)]
pub(crate) struct Hosts {
    /// The names of the hosts from 1.
    pub(crate) nodes: Vec<String>,
    /// The hosts whose names were looked up, and which the test has not started yet.
    reserved: BTreeSet<usize>,
    /// The hosts that run the workload of a `crash_test`.
    pub(crate) workloads: BTreeSet<usize>,
    /// The nodes that are programs which the test has started itself. Nothing could restart those, so they never crash.
    servers: BTreeSet<usize>,
    /// By program: an exit of a node with an error, whose status nobody has read yet.
    pub(crate) unread_exits: BTreeMap<usize, Exit>,
    /// The nodes whose work is done.
    finished: BTreeSet<usize>,
    /// The ends that the threads which start the nodes have not seen yet.
    pub(crate) ends: BTreeMap<usize, NodeEnd>,
}

impl Hosts {
    /// Names have no case, as in DNS.
    pub(crate) fn named(&self, name: &str) -> Option<usize> {
        self.nodes.iter().position(|node| node.eq_ignore_ascii_case(name)).map(|index| index + 1)
    }

    /// Adds a host for a node, unless its name has one reserved. Returns false if the name is taken.
    pub(crate) fn add(&mut self, name: &str) -> bool {
        match self.named(name) {
            Some(host) if self.reserved.remove(&host) => name.clone_into(&mut self.nodes[host - 1]),
            Some(_) => return false,
            None => self.nodes.push(name.to_owned()),
        }
        true
    }

    /// Gives an address to a node that may start later. Until then, the host refuses all connections.
    pub(crate) fn reserve(&mut self, name: &str) -> usize {
        self.nodes.push(name.to_owned());
        self.reserved.insert(self.nodes.len());
        self.nodes.len()
    }

    pub(crate) fn is_reserved(&self, host: usize) -> bool {
        self.reserved.contains(&host)
    }

    /// Adds a host for a program that listens, and returns its index.
    pub(crate) fn add_server(&mut self, name: &str) -> usize {
        self.nodes.push(name.to_owned());
        self.servers.insert(self.nodes.len());
        self.nodes.len()
    }

    /// Whether the test has called `Node::start`.
    pub(crate) fn has_started_nodes(&self) -> bool {
        (1..=self.nodes.len()).any(|host| self.is_started_node(host))
    }

    /// Whether `host` comes from `Node::start`, and so starts again after a crash.
    pub(crate) fn is_started_node(&self, host: usize) -> bool {
        self.is_node(host) && !self.servers.contains(&host)
    }

    /// Whether the test has a node of either kind.
    pub(crate) fn has_nodes(&self) -> bool {
        (1..=self.nodes.len()).any(|host| self.is_node(host))
    }

    /// As [`Self::named`], and also for the test's host.
    pub(crate) fn index(&self, name: &str) -> Option<usize> {
        self.named(name).or((name == TEST_HOST).then_some(0))
    }

    /// Whether `host` is a `Node`, or a program that listens.
    pub(crate) fn is_node(&self, host: usize) -> bool {
        host != 0 && !self.workloads.contains(&host) && !self.is_reserved(host)
    }

    pub(crate) fn name(&self, host: usize) -> &str {
        host.checked_sub(1).map_or(TEST_HOST, |index| &self.nodes[index])
    }

    /// The host that `ip` means on the host `from`.
    pub(crate) fn route(&self, from: usize, ip: IpAddr) -> Option<usize> {
        let ip = ip.to_canonical();
        if ip.is_loopback() || ip.is_unspecified() {
            return Some(from);
        }
        (0..=self.nodes.len()).find(|host| address_of(*host) == ip)
    }

    /// Lets the schedule cut the link over which `from` is about to send, in that direction or in both.
    pub(crate) fn offer_partial_partition(
        &self,
        scheduler: &mut Scheduler,
        kernel: &mut KernelDevice,
        from: usize,
        to: usize,
        site: Site,
    ) {
        if from == to
            || !scheduler.budgets.may_deviate_with(Fault::PartialPartition)
            || kernel.now(scheduler).cut_until(from, to).is_some()
        {
            return;
        }
        let [sender, receiver] = [from, to].map(|host| if host == 0 { "the test's host" } else { self.name(host) });
        let (length, words) = partition_length(scheduler);
        let one_way = format!("finds the link from {sender} to {receiver} cut for {words}, in that direction only");
        let two_way = format!("finds the link between {sender} and {receiver} cut for {words}, in both directions");
        let directions = scheduler.choose_fault(Fault::PartialPartition, site, &[&one_way, &two_way]);
        let heals = scheduler.clock.after(length);
        for (from, to) in [(from, to), (to, from)].into_iter().take(directions as usize) {
            kernel.as_it_is(scheduler).cut((from, to), heals);
        }
    }

    /// Whether `host` can crash now.
    ///
    /// A process that the schedule has delayed may hold a static lock, which would outlive the crash and hang the test. So there is no
    /// crash until that process has come to a call on a file. A delay at that call leads to the same states of the disk.
    pub(super) fn may_crash(&self, scheduler: &Scheduler, host: usize) -> bool {
        let is_safe = |process: &Process| process.host != host || process.is_at_file_call || !process.is_delayed;
        let mut interrupted =
            scheduler.queue.interrupted().chain(scheduler.delays.stalled.clone()).chain(scheduler.late_process());
        let is_running = host != 0 && !self.finished.contains(&host) && !self.servers.contains(&host);
        is_running
            && (scheduler.workloads.defers_crash_of(host) || interrupted.all(|it| is_safe(&scheduler.processes[it])))
    }

    /// The running thread, and all that it starts, belong to `host`.
    pub(crate) fn enter_node(&mut self, scheduler: &mut Scheduler, host: usize) {
        scheduler.me().host = host;
        scheduler.narrate_act(Act::Start, host, Site::default(), String::new);
        self.finished.remove(&host);
    }

    /// The running thread has done the work of its node, which cannot crash until a thread enters it again.
    pub(crate) fn leave_node(&mut self, scheduler: &mut Scheduler) {
        let host = std::mem::take(&mut scheduler.me().host);
        self.finished.insert(host);
        self.end_node(scheduler, host, NodeEnd::Finished);
    }

    fn end_node(&mut self, scheduler: &mut Scheduler, host: usize, end: NodeEnd) {
        self.ends.insert(host, end);
        scheduler.wake(1, |wait| *wait == Wait::Crash(host));
    }

    /// The node `host` has exited. The node stays down, and gets no crash faults, until the test restarts it.
    pub(crate) fn exit(&mut self, scheduler: &mut Scheduler, host: usize) {
        stop(scheduler, host);
        self.finished.insert(host);
    }

    /// Makes it a failure if a node has exited with an error that the test has not read.
    pub(crate) fn judge_exits(&self, scheduler: &mut Scheduler) {
        let counts = |exit: &&Exit| exit.counts_from <= scheduler.clock.now() || scheduler.end == End::Deadlock;
        if let Some(exit) = self.unread_exits.values().filter(counts).min_by_key(|exit| exit.entry) {
            scheduler.history.log.entries[exit.entry].kind = Kind::Fatal;
            scheduler.facts.learn(Fact::NodeExits);
        }
    }

    /// Stops `host` without running its destructors, and lets a node start again.
    pub(crate) fn crash(&mut self, scheduler: &mut Scheduler, host: usize) {
        stop(scheduler, host);
        self.end_node(scheduler, host, NodeEnd::Crashed);
    }

    /// Where a packet from `socket` to an address goes. There is no address if its family is not IP.
    pub(crate) fn destination(
        &self,
        scheduler: &mut Scheduler,
        kernel: &mut KernelDevice,
        socket: usize,
        to: Option<SocketAddr>,
    ) -> Result<Endpoint, i32> {
        let me = &kernel.sockets[socket];
        let address = match to {
            Some(address) if address.is_ipv6() == me.is_v6 => address,
            Some(address) if me.is_v6 && !me.is_stream() => address,
            Some(_) if me.is_v6 => return Err(libc::EINVAL),
            _ => return Err(libc::EAFNOSUPPORT),
        };
        if me.is_v6_only() && address.ip().to_canonical().is_ipv4() {
            return Err(libc::ENETUNREACH);
        }
        let host = self.route(me.host, address.ip());
        if host.is_none() {
            scheduler.facts.set_once(Fact::Unreachable, &address.to_string());
        }
        Ok(kernel.with_owner(me.is_stream(), Endpoint::destination(host.ok_or(libc::ENETUNREACH)?, address)))
    }
}
