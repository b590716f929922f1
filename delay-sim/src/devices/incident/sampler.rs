//! Draws a random incident while the execution runs, so that each fault can strike whichever host is active then.
//!
//! An incident counts either all calls, or those near writes, or the rare ones. Its first fault comes at a random one of these.
//! The gaps between its faults, like the durations, are uniform on a logarithmic scale. So most faults come close together.

use super::calls::{Call, Occasion};
use crate::{
    devices::hosts::Hosts,
    scheduler::Scheduler,
    wire::{Disruption, Fault, Injection, LATENESS, Sample, Scale, Stream},
};

/// A long outage lasts at least this many milliseconds, since a program may compare times without ever waiting for that long.
const LONG_OUTAGE_MIN: u64 = 120_000;

/// Unless the test states its limits, a packet takes at most this part of the program's shortest wait.
const LATENCY_DIVISOR: u64 = 8;

/// The calls that an incident counts.
#[derive(Clone, Copy)]
enum Focus {
    All,
    NearWrites,
    Rare,
}

impl Focus {
    fn calls(self, scale: Scale) -> u64 {
        u64::from(match self {
            Self::All => scale.calls,
            Self::NearWrites => scale.calls_near_writes,
            Self::Rare => scale.rare_calls,
        })
    }

    fn has(self, occasion: Occasion) -> bool {
        match self {
            Self::All => true,
            Self::NearWrites => occasion.is_near_write,
            Self::Rare => occasion.is_rare,
        }
    }
}

pub(super) struct Sampler {
    pub(super) sample: Sample,
    random: Stream,
    focus: Focus,
    /// How many calls in focus pass before the next fault.
    gap: u64,
    /// The kind of the next fault, while it waits for a call that is an occasion for it.
    next: Option<Fault>,
}

impl Sampler {
    pub(super) fn new(sample: Sample, seed: u64) -> Self {
        let mut random = Stream::new(seed, "incident");
        let focuses = [Focus::All, Focus::NearWrites, Focus::Rare].into_iter().filter(|it| it.calls(sample.scale) > 0);
        let focus = random.pick(focuses).unwrap_or(Focus::All);
        Self { gap: random.below(focus.calls(sample.scale)), sample, random, focus, next: None }
    }

    /// The faults to inject at this call or soon after it. The call is an occasion for these `faults`.
    pub(super) fn draw(
        &mut self,
        scheduler: &Scheduler,
        hosts: &Hosts,
        occasion: Occasion,
        faults: &[Fault],
    ) -> Vec<Injection> {
        let Sample { scale, steps, most_faults, .. } = self.sample;
        let mut injections = Vec::new();
        if scale.skips_set_up || scheduler.steps > steps || most_faults == 0 {
            return injections;
        }
        let here = Injection::new(Disruption::Latency, hosts.name(occasion.host), occasion.at, occasion.nth);
        if !hosts.nodes.is_empty() && std::mem::take(&mut self.sample.may_have_latency) {
            injections.extend(self.latency(scheduler, &here));
        }
        if !self.focus.has(occasion) {
            return injections;
        }
        if self.gap > 0 {
            self.gap -= 1;
            return injections;
        }
        let is_left = |fault: &Fault| super::may_inject(scheduler, *fault);
        let applies = |fault: &Fault| scale.faults >> *fault as u32 & 1 == 1 || faults.contains(fault);
        let kinds = Fault::ALL.iter().copied().filter(is_left).filter(applies);
        self.next = self.next.filter(is_left).or_else(|| self.random.pick(kinds));
        if let Some(fault) = self.next.take_if(|fault| faults.contains(fault)) {
            injections.push(self.injection(scheduler, hosts, occasion, fault, here));
            self.sample.most_faults -= 1;
            self.gap = self.random.log_uniform(1, self.focus.calls(scale).max(4)) - 1;
        }
        injections
    }

    fn latency(&mut self, scheduler: &Scheduler, here: &Injection) -> Option<Injection> {
        let usual = (self.sample.scale.shortest_wait / LATENCY_DIVISOR).clamp(1, LATENESS.into());
        let most = scheduler.budgets.outage_limits.map_or(usual, |limits| limits.latency);
        let amount = u32::try_from(most.div_ceil(1 << (2 * self.random.below(2)))).unwrap_or(u32::MAX);
        let has_latency = amount > 0 && scheduler.allows_outages() && self.random.below(4) > 0;
        has_latency.then(|| Injection { amount, lasts: self.long_duration(), ..here.clone() })
    }

    fn long_duration(&self) -> u64 {
        let Scale { span, longest_wait, .. } = self.sample.scale;
        LONG_OUTAGE_MIN.max(3 * longest_wait.max(span))
    }

    /// A time between a fraction of the program's shortest wait and the length of the whole test.
    fn time(&mut self) -> u64 {
        let Scale { span, shortest_wait, .. } = self.sample.scale;
        self.random.log_uniform((shortest_wait / 2).max(1), 2 * span.max(2 * shortest_wait).max(1))
    }

    fn duration(&mut self) -> u64 {
        match self.random.below(8) {
            _ if std::mem::take(&mut self.sample.is_long) => self.long_duration(),
            0 => self.random.log_uniform(1, self.long_duration()),
            1 | 2 => self.long_duration(),
            _ => self.time(),
        }
    }

    fn injection(
        &mut self,
        scheduler: &Scheduler,
        hosts: &Hosts,
        occasion: Occasion,
        fault: Fault,
        here: Injection,
    ) -> Injection {
        let (is_harsh, coin) = (scheduler.allows_outages(), self.random.below(2) == 0);
        let disruption = match fault {
            Fault::Drop if coin && matches!(occasion.call, Call::Connect(_)) => Disruption::NoAnswer,
            Fault::Drop | Fault::IoError => Disruption::Drop,
            Fault::Duplicate => Disruption::Duplicate,
            Fault::Partition => Disruption::Partition,
            Fault::PartialPartition if coin => Disruption::OneWayCut,
            Fault::PartialPartition => Disruption::Cut,
            Fault::Crash if is_harsh && self.random.below(4) == 0 => Disruption::PowerCut,
            Fault::Crash => Disruption::Crash,
            Fault::Pause => Disruption::Pause,
        };
        let is_instant = fault == Fault::Drop || matches!(fault, Fault::Crash | Fault::Duplicate) && coin;
        let lasts = if is_instant || !is_harsh { 0 } else { self.duration() };
        let mut injection = Injection { disruption, lasts, ..here };
        let mut ends = [occasion.host, occasion.call.peer().unwrap_or(occasion.host)];
        ends.rotate_left(usize::from(self.random.below(3) == 0));
        match fault {
            Fault::Drop | Fault::Duplicate | Fault::IoError => return injection,
            Fault::Partition => injection.groups = self.groups(scheduler, hosts, ends),
            Fault::PartialPartition => injection.groups = ends.map(|host| vec![hosts.name(host).to_owned()]),
            Fault::Crash | Fault::Pause => {
                let node = ends[usize::from(!hosts.is_node(ends[0]))];
                if node != occasion.host {
                    // The fault comes when the peer reacts to this message.
                    injection = Injection { host: hosts.name(node).to_owned(), call: 1, ..injection };
                }
                // The first state loses nothing, and the next ones lose all unsynced changes of one file.
                let states = [1, 1, self.random.below(4), self.random.log_uniform(1, 64)];
                injection.amount = self.random.pick(states).filter(|_| fault == Fault::Crash).unwrap_or(0) as u32;
            }
        }
        // The fault may also wait until the host has done all that it is about to do, or until the host is idle.
        // All tasks may have waited earlier in this millisecond, and a replay would inject the fault there. So it takes a later one.
        match self.random.below(8) {
            0..3 if is_harsh => Injection { call: 0, at: injection.at + 1, ..injection },
            3 if is_harsh => Injection { call: 0, at: injection.at + self.time(), ..injection },
            _ => injection,
        }
    }

    /// Two groups that separate the `ends` of a link. Most partitions isolate one host, and most of those spare the clients.
    fn groups(&mut self, scheduler: &Scheduler, hosts: &Hosts, ends: [usize; 2]) -> [Vec<String>; 2] {
        let (mut groups, shape) = (ends.map(|host| vec![host]), self.random.below(8));
        for host in (0..=hosts.nodes.len()).filter(|host| !ends.contains(host)) {
            let side = match shape {
                0..3 => scheduler.kernel.has_server(host).then_some(1),
                3 => Some(1),
                4 | 5 => None,
                _ => Some(self.random.below(3) as usize).filter(|side| *side < 2),
            };
            if let Some(side) = side {
                groups[side].push(host);
            }
        }
        groups.map(|mut group| {
            group.sort_unstable();
            group.into_iter().map(|host| hosts.name(host).to_owned()).collect()
        })
    }
}
