//! Decides when the faults of a random incident come. It draws them while the execution runs, so that each fault can strike
//! whichever host is active then. `shapes.rs` draws what each fault looks like.
//!
//! A protocol usually survives one fault. So an incident first weakens the cluster with a partition, often from the start. Each
//! further fault follows within a few calls, or comes while the cluster recovers from an outage.

use super::{
    calls::{Focus, Occasion},
    environment, may_inject,
    shapes::{Phase, Shapes},
};
use crate::{
    devices::hosts::Hosts,
    kernel::Kernel,
    scheduler::Scheduler,
    wire::{Fault, Injection, Sample, Stream},
};

fn is_partition(fault: Fault) -> bool {
    matches!(fault, Fault::Partition | Fault::PartialPartition)
}

/// What passes before the next fault: from the millisecond `from` on, so many `calls` in `focus`.
#[derive(Clone, Copy)]
struct Gap {
    from: u64,
    focus: Focus,
    calls: u64,
}

pub(super) struct Sampler {
    pub(super) sample: Sample,
    random: Stream,
    /// The environment has random numbers of its own, so that a new kind of it does not redraw the faults.
    environment: Stream,
    /// The environment of the network and the disks has been drawn.
    has_drawn_environment: bool,
    gap: Gap,
    /// The kind of the next fault, while it waits for a call that is an occasion for it.
    next: Option<Fault>,
    /// A partition is to begin at the first message between two nodes.
    starts_degraded: bool,
    /// When the faults so far end.
    ends: Vec<u64>,
}

impl Sampler {
    pub(super) fn new(sample: Sample, seed: u64) -> Self {
        let mut random = Stream::new(seed, "incident");
        let focus =
            random.weighted([(1, Focus::All), (1, Focus::Notable), (2, Focus::Announcements)]).within(sample.scale);
        // An early fault leaves the most time for its consequences.
        let all = focus.calls(sample.scale).max(1);
        let calls = if random.below(2) == 0 { random.below(all) } else { random.log_uniform(1, all) - 1 };
        let (gap, starts_degraded) = (Gap { from: 0, focus, calls }, random.below(2) == 0);
        let environment = Stream::new(seed, "environment");
        Self {
            sample,
            random,
            environment,
            has_drawn_environment: false,
            gap,
            next: None,
            starts_degraded,
            ends: Vec::new(),
        }
    }

    /// Whether a node gets a wrong clock. As in the model, a clock is either right or as wrong as the test allows.
    pub(super) fn draws_wrong_clock(&mut self) -> bool {
        self.sample.has_environment && self.environment.below(2) == 0
    }

    /// The injections for this call or soon after it, whose `call` counts from this one. `faults` are the kinds that can come here.
    pub(super) fn draw(
        &mut self,
        scheduler: &Scheduler,
        kernel: &Kernel,
        hosts: &Hosts,
        occasion: Occasion,
        faults: &[Fault],
    ) -> Vec<Injection> {
        let Sample { scale, steps, most_faults, .. } = self.sample;
        if scale.skips_set_up || scheduler.steps > steps || most_faults == 0 {
            return Vec::new();
        }
        let mut injections = Vec::new();
        if self.sample.has_environment && hosts.has_nodes() && !std::mem::replace(&mut self.has_drawn_environment, true)
        {
            let host = hosts.name(occasion.host);
            injections = environment::draw(&mut self.environment, scheduler, scale, host, occasion.at);
        }
        if !faults.is_empty()
            && let Some((fault, phase)) = self.due_fault(scheduler, occasion, faults)
        {
            let mut shapes =
                Shapes { random: &mut self.random, sample: &mut self.sample, scheduler, kernel, hosts, occasion };
            let injection = shapes.injection(fault, phase);
            self.sample.most_faults -= 1;
            self.ends.push(injection.at + injection.lasts);
            if phase != Phase::Start {
                self.gap = self.next_gap(occasion.at);
            }
            injections.push(injection);
        }
        injections
    }

    fn due_fault(&mut self, scheduler: &Scheduler, occasion: Occasion, faults: &[Fault]) -> Option<(Fault, Phase)> {
        let Sample { scale, most_faults, .. } = self.sample;
        let applies = |fault: &Fault| scale.faults >> *fault as u32 & 1 == 1 || faults.contains(fault);
        let kinds = || Fault::ALL.iter().copied().filter(applies).filter(|fault| may_inject(scheduler, *fault));
        let is_between_nodes = occasion.host != 0 && occasion.call.peer().is_some_and(|peer| peer != 0);
        if is_between_nodes
            && std::mem::take(&mut self.starts_degraded)
            && kinds().map(|fault| scheduler.budgets.left(fault).min(2)).sum::<u32>().min(most_faults) > 1
            && let Some(partition) = self.random.pick(faults.iter().copied().filter(|fault| is_partition(*fault)))
        {
            return Some((partition, Phase::Start));
        }
        if occasion.at < self.gap.from || occasion.focus < self.gap.focus {
            return None;
        }
        if self.gap.calls > 0 {
            self.gap.calls -= 1;
            return None;
        }
        if self.next.is_none_or(|fault| !may_inject(scheduler, fault)) {
            let wants_partition = self.random.below(6) < if self.ends.is_empty() { 5 } else { 2 };
            let wanted = self.random.pick(kinds().filter(|fault| is_partition(*fault) == wants_partition));
            self.next = wanted.or_else(|| self.random.pick(kinds()));
        }
        // This kind of fault may have no occasion in the present focus.
        self.gap.focus = Focus::All;
        let is_degraded = self.ends.iter().any(|end| *end > occasion.at);
        Some((
            self.next.take_if(|fault| faults.contains(fault))?,
            if is_degraded { Phase::Degraded } else { Phase::Healthy },
        ))
    }

    /// The gap after a fault in the millisecond `now`.
    fn next_gap(&mut self, now: u64) -> Gap {
        let scale = self.sample.scale;
        // A long outage seldom ends before the test does.
        let recovery = self.ends.iter().copied().rfind(|end| (now + 1..scale.long_outage()).contains(end));
        let (from, focus, most) = self.random.weighted([
            (1, (0, Focus::All, 16)),
            (2, (0, Focus::Notable, 8)),
            (2, (0, Focus::Announcements, 4)),
            (1, (0, Focus::All, u64::from(scale.calls) / 2 + 1)),
            (recovery.map_or(0, |_| 5), (recovery.unwrap_or(0), Focus::All, 8)),
        ]);
        Gap { from, focus: focus.within(scale), calls: self.random.below(most) }
    }
}
