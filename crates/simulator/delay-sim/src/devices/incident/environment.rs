//! Draws the *environment* of a random incident: latency, slow disks, small buffers, unreachable neighbours and wrong clocks.
//!
//! None of these conditions counts as a fault. Each incident has only some of them, because one condition can hide a bug that
//! another would show.

use crate::{
    scheduler::Scheduler,
    wire::{Disruption, Injection, LATENESS, Scale, Stream},
};

/// Unless the test states its limits, a packet or a call on a file takes at most this fraction of the program's shortest wait.
const LATENCY_DIVISOR: u64 = 8;

/// The environment of the network and the disks, which begins before the present call of `host`.
pub(super) fn draw(random: &mut Stream, scheduler: &Scheduler, scale: Scale, host: &str, at: u64) -> Vec<Injection> {
    let usual = (scale.shortest_wait / LATENCY_DIVISOR).clamp(1, LATENESS.into());
    let most = scheduler.budgets.outage_limits.map_or(usual, |limits| limits.latency);
    let little = most.min(usual).div_ceil(4);
    let amounts = [
        (Disruption::Latency, random.weighted([(1, 0), (1, little), (1, most)])),
        (Disruption::SlowDisks, random.weighted([(3, 0), (1, little), (2, most)])),
        (Disruption::Unreachable, random.below(2)),
        (Disruption::SmallBuffers, random.weighted([(2, 0), (1, 1)])),
    ];
    let injection = |(disruption, amount): (Disruption, u64)| {
        let mut injection = Injection::new(disruption, host, at, 1);
        if disruption.is_slowness() {
            (injection.amount, injection.lasts) = (amount.try_into().unwrap_or(u32::MAX), scale.long_outage());
        }
        (amount > 0 && (!injection.is_outage() || scheduler.budgets.allows_outages())).then_some(injection)
    };
    amounts.into_iter().filter_map(injection).collect()
}

/// The kinds of wrong clock that the test has asked for, each with its limit.
pub(super) fn clock_limits(scheduler: &Scheduler) -> impl Iterator<Item = (Disruption, u32)> + use<> {
    let limits = [(Disruption::Skew, scheduler.budgets.skew), (Disruption::Drift, scheduler.budgets.drift)];
    limits.into_iter().filter(|(_, limit)| *limit > 0)
}
