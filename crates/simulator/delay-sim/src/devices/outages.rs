//! The outages that are in force: cut and held links, nodes that are down or paused, and the environment of an incident.
//!
//! An outage comes from the test's script or from an incident. Outages may overlap, so after each change the state of the links
//! and of the hosts is derived from all of them.

use super::hosts::Hosts;
use crate::{
    devices::kernel::KernelDevice,
    kernel::{Barrier, Link},
    scheduler::{Scheduler, Wait, node_clock::NodeClock, queue::Turn},
    wire::{Act, Kind, MILLISECOND, Site},
};
use std::collections::BTreeMap;

/// Hosts are given by their indices.
#[derive(Clone, PartialEq, Eq)]
pub(crate) enum Outage {
    Partition([Vec<usize>; 2]),
    /// The node reaches no other node, also of those that start later. It still reaches the test's host.
    Isolation(usize),
    Cut(Link),
    Hold(Link),
    Down(usize),
    PoweredOff(usize),
    Pause(usize),
    /// With the most milliseconds that a packet takes.
    Latency(u32),
    /// With the most milliseconds that a write or a sync takes.
    SlowDisks(u32),
    Unreachable,
    SmallBuffers,
    /// With the node and the milliseconds.
    Skew(usize, u32),
    /// With the node and the parts per million.
    Drift(usize, u32),
}

impl Outage {
    /// The links that it stops, among so many `hosts`.
    fn links(&self, hosts: usize) -> Vec<Link> {
        let between = |near: &[usize], far: &[usize]| {
            let pairs = near.iter().flat_map(|a| far.iter().flat_map(move |b| [(*a, *b), (*b, *a)]));
            pairs.filter(|(a, b)| a != b).collect()
        };
        match self {
            Self::Partition([near, far]) => between(near, far),
            Self::Isolation(node) => between(&[*node], &(1..hosts).collect::<Vec<_>>()),
            Self::PoweredOff(node) => between(&[*node], &(0..hosts).collect::<Vec<_>>()),
            Self::Cut(link) | Self::Hold(link) => vec![*link],
            Self::Down(_)
            | Self::Pause(_)
            | Self::Latency(_)
            | Self::SlowDisks(_)
            | Self::Unreachable
            | Self::SmallBuffers
            | Self::Skew(..)
            | Self::Drift(..) => Vec::new(),
        }
    }

    /// Whether this is a property of the machines, such as their clocks, which not even `end_faults` ends.
    pub(crate) fn is_permanent(&self) -> bool {
        matches!(self, Self::Unreachable | Self::SmallBuffers | Self::Skew(..) | Self::Drift(..))
    }

    /// The sentences for its beginning and for its end.
    fn sentences(&self, hosts: &Hosts) -> [String; 2] {
        let name = |host: &usize| hosts.name(*host);
        let group = |group: &[usize]| group.iter().map(name).collect::<Vec<_>>().join(", ");
        let (subject, begins, ends) = match self {
            Self::Partition([near, far]) => {
                (format!("the partition {} | {}", group(near), group(far)), "begins", "heals")
            }
            Self::Isolation(node) => (name(node).to_owned(), "is cut off from all other nodes", "rejoins"),
            Self::Cut((from, to)) => (format!("the link from {} to {}", name(from), name(to)), "is cut", "heals"),
            Self::Hold((from, to)) => {
                (format!("the messages from {} to {}", name(from), name(to)), "are held", "are released")
            }
            Self::Down(node) => (name(node).to_owned(), "crashes", "starts again"),
            Self::PoweredOff(node) => (name(node).to_owned(), "loses power, and closes no connection", "starts again"),
            Self::Pause(node) => (name(node).to_owned(), "pauses", "resumes"),
            Self::Latency(most) => (format!("a latency of up to {most} ms"), "begins", "ends"),
            Self::SlowDisks(most) => (format!("a disk latency of up to {most} ms"), "begins", "ends"),
            Self::Unreachable => ("a cut link".to_owned(), "gives EHOSTUNREACH from here on", ""),
            Self::SmallBuffers => ("socket buffers".to_owned(), "start small from here on", ""),
            Self::Skew(node, skew) => (format!("the date of {} is {skew} ms", name(node)), "ahead", ""),
            Self::Drift(node, drift) => (format!("the clock of {} runs {drift} ppm", name(node)), "fast", ""),
        };
        [begins, ends].map(|verb| format!("{subject} {verb}"))
    }

    /// Tells a report of its beginning, or with [`Act::Recovery`] of its end.
    fn narrate(&self, scheduler: &mut Scheduler, hosts: &Hosts, act: Act, source: Source, site: Site) {
        let text = || self.sentences(hosts)[usize::from(act == Act::Recovery)].clone();
        if source == Source::Script {
            scheduler.note(Kind::Note, site, 0, text());
        }
        let Some(timeline) = scheduler.timeline() else { return };
        let (act, link) = match self {
            // The node itself tells of its start.
            Self::Down(_) | Self::PoweredOff(_) if act == Act::Recovery => return,
            Self::Down(node) | Self::PoweredOff(node) => (Act::Crash, (*node, *node)),
            Self::Isolation(node) | Self::Pause(node) => (act, (*node, *node)),
            _ => (act, self.links(0).first().copied().unwrap_or_default()),
        };
        // The call at which a random outage of the network begins has no part in that outage.
        let is_at_call = source == Source::Script || act == Act::Crash || matches!(self, Self::Pause(_));
        timeline.add(act, link, &text()).site = if is_at_call { site } else { Site::default() };
    }

    pub(crate) fn keeps_down(&self, host: usize) -> bool {
        matches!(self, Self::Down(node) | Self::PoweredOff(node) if *node == host)
    }
}

/// Who has begun an outage.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Source {
    Script,
    /// The injection with this index.
    Incident(usize),
}

#[derive(Default)]
pub(crate) struct Outages(Vec<(Outage, Source)>);

impl Outages {
    /// The maximum number of milliseconds that a write or a sync takes now, if disks are slow.
    pub(crate) fn disk_latency(&self) -> Option<u32> {
        self.0.iter().find_map(|(outage, _)| if let Outage::SlowDisks(most) = outage { Some(*most) } else { None })
    }

    pub(crate) fn is_down(&self, host: usize) -> bool {
        self.0.iter().any(|(outage, _)| outage.keeps_down(host))
    }

    pub(crate) fn begin(
        &mut self,
        scheduler: &mut Scheduler,
        kernel: &mut KernelDevice,
        hosts: &Hosts,
        outage: Outage,
        source: Source,
        site: Site,
    ) {
        if self.0.iter().all(|known| (&known.0, known.1) != (&outage, source)) {
            outage.narrate(scheduler, hosts, Act::Outage, source, site);
            self.0.push((outage, source));
            self.apply(scheduler, kernel, hosts);
        }
    }

    /// Ends each outage that `is_over`.
    pub(crate) fn end(
        &mut self,
        scheduler: &mut Scheduler,
        kernel: &mut KernelDevice,
        hosts: &Hosts,
        site: Site,
        is_over: impl Fn(&Outage, Source) -> bool,
    ) {
        for (outage, source) in self.0.extract_if(.., |(outage, source)| is_over(outage, *source)) {
            outage.narrate(scheduler, hosts, Act::Recovery, source, site);
            if let Outage::Down(node) | Outage::PoweredOff(node) = outage {
                scheduler.wake(1, |wait| *wait == Wait::Crash(node));
            }
        }
        self.apply(scheduler, kernel, hosts);
    }

    /// Brings the links, the clocks and the paused hosts up to date. A new host needs that too.
    pub(crate) fn apply(&self, scheduler: &mut Scheduler, kernel: &mut KernelDevice, hosts: &Hosts) {
        let (mut barriers, mut paused, mut jitter) = (BTreeMap::new(), Vec::new(), None);
        scheduler.node_clocks.resize(hosts.nodes.len() + 1, NodeClock::default());
        for (outage, _) in &self.0 {
            let barrier = if matches!(outage, Outage::Hold(_)) { Barrier::Hold } else { Barrier::Cut };
            for link in outage.links(hosts.nodes.len() + 1) {
                barriers.entry(link).and_modify(|other| *other = barrier.max(*other)).or_insert(barrier);
            }
            match outage {
                Outage::Pause(node) => paused.push(*node),
                Outage::Latency(most) => jitter = Some((scheduler.schedule.seed, *most)),
                Outage::Unreachable => kernel.as_it_is(scheduler).links.reports_unreachable = true,
                Outage::SmallBuffers => kernel.as_it_is(scheduler).links.has_small_buffers = true,
                Outage::Skew(node, skew) => scheduler.node_clocks[*node].skew = u64::from(*skew) * MILLISECOND,
                Outage::Drift(node, drift) => scheduler.node_clocks[*node].start_drift(*drift, scheduler.clock.now()),
                _ => {}
            }
        }
        kernel.now(scheduler).links.jitter = jitter;
        kernel.as_it_is(scheduler).set_barriers(barriers);
        scheduler.paused_hosts = paused;
        for process in std::mem::take(&mut scheduler.suspended) {
            scheduler.enqueue(process, Turn::Ranked);
        }
    }
}
