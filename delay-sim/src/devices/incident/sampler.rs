//! Decides when the faults of a random incident come. It draws them while the execution runs, so that each fault can strike
//! whichever host is active then. `shapes.rs` draws what each fault looks like.
//!
//! A protocol usually survives one fault. So an incident first weakens the cluster with a partition, often from the start. Each
//! further fault follows within a few calls, or comes while the cluster recovers from an outage.

use super::{
    calls::{Focus, Occasion},
    may_inject,
    shapes::{Phase, Shapes},
};
use crate::{
    devices::hosts::Hosts,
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
        Self { sample, random, gap, next: None, starts_degraded, ends: Vec::new() }
    }

    /// The faults to inject at this call or soon after it. Their calls count from this one, which is an occasion for these `faults`.
    pub(super) fn draw(
        &mut self,
        scheduler: &Scheduler,
        hosts: &Hosts,
        occasion: Occasion,
        faults: &[Fault],
    ) -> Vec<Injection> {
        let Sample { scale, steps, most_faults, .. } = self.sample;
        if scale.skips_set_up || scheduler.steps > steps || most_faults == 0 {
            return Vec::new();
        }
        let due = self.due_fault(scheduler, occasion, faults);
        let may_have_latency = !hosts.nodes.is_empty() && std::mem::take(&mut self.sample.may_have_latency);
        let mut shapes = Shapes { random: &mut self.random, sample: &mut self.sample, scheduler, hosts, occasion };
        let mut injections = Vec::from_iter(may_have_latency.then(|| shapes.latency()).flatten());
        if let Some((fault, phase)) = due {
            let (injection, long) = (shapes.injection(fault, phase), shapes.long_duration());
            self.sample.most_faults -= 1;
            self.ends.push(injection.at + injection.lasts);
            if phase != Phase::Start {
                self.gap = self.next_gap(occasion.at, long);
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

    /// The gap after a fault in the millisecond `now`. An outage that is `long` seldom ends before the test does.
    fn next_gap(&mut self, now: u64, long: u64) -> Gap {
        let scale = self.sample.scale;
        let recovery = self.ends.iter().copied().rfind(|end| (now + 1..long).contains(end));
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
