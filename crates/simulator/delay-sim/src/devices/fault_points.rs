//! The steps at which a node may crash, a program may be killed, or a call on a file may fail.
//!
//! Such a fault is one deviation. For a crash, its alternative also picks the state of the disk (`disk/crash.rs`).
//!
//! If a node reaches its next crash point without a sync, a send or a confirmation, that later point has all disk states of the
//! earlier one. The earlier point then offers only the state that loses nothing.

use super::{
    disk::{Disk, Inode},
    hosts::Hosts,
};
use crate::{
    history::log::Offer,
    scheduler::Scheduler,
    wire::{Act, Branch, Effect, Fact, Fault, FaultPoint, Kind, Limits, Schedule, Site, Switch, mix, mix_bytes},
};
use std::collections::BTreeMap;

/// The maximum number of disk states of one crash. A step cannot have more alternatives.
pub(crate) const STATES_MAX: u8 = u8::MAX;

/// What comes after a crash point.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Before {
    FileCall,
    /// The sync of this file or directory, or of all. A crash here stands for one during that sync.
    Sync(Option<Inode>),
    /// A send, a confirmation, or the end of a workload.
    Output,
}

struct Point {
    step: u32,
    fault: Fault,
    /// A hash of the user's lines that have led to it.
    lines: u64,
    /// Equal for crash points whose unsynced changes come from the same calls.
    shape: u64,
}

pub(crate) struct FaultPoints {
    /// The search has asked this execution for its fault points.
    pub(crate) are_reported: bool,
    /// Kept only in an execution that reports them.
    points: Vec<Point>,
    /// By host: the step of its last crash point, if that was before a file call, and the generation of the disk then.
    last: BTreeMap<usize, (u32, u64)>,
}

impl FaultPoints {
    pub(super) fn new(schedule: &Schedule, limits: Limits) -> Self {
        let are_reported = limits.is_proving && schedule.deviations.is_empty();
        Self { are_reported, points: Vec::new(), last: BTreeMap::new() }
    }

    /// A step with this many `alternatives`. Returns 0, or the number of one from 1.
    fn fault_step(
        &mut self,
        scheduler: &mut Scheduler,
        fault: Fault,
        site: Site,
        call: &str,
        alternatives: u8,
        [lines, shape]: [u64; 2],
    ) -> u32 {
        let alternative = scheduler.step(Kind::Choice, site, mix_bytes(0, call) as usize, alternatives);
        scheduler.budgets.applicable.insert(fault);
        if self.are_reported {
            self.points.push(Point { step: scheduler.steps, fault, lines, shape });
        }
        alternative
    }

    /// If the schedule crashes the running node now: the index of the state of its disk. `outermost` is the outermost call in the
    /// user's code, such as a line of a workload that calls a helper.
    pub(crate) fn chooses_crash(
        &mut self,
        scheduler: &mut Scheduler,
        hosts: &Hosts,
        disk: &Disk,
        site: Site,
        outermost: u32,
        before: Before,
    ) -> Option<usize> {
        let host = scheduler.disk_host();
        if !scheduler.budgets.may_deviate_with(Fault::Crash) || !hosts.may_crash(scheduler, host) {
            return None;
        }
        let text = format!("crashes with {}", hosts.nodes[host - 1]);
        scheduler.facts.learn(Fact::MayCrash);
        let generation = disk.generation;
        if let Some((step, _)) = self.last.remove(&host).filter(|last| last.1 == generation) {
            // This leaves it one alternative.
            scheduler.history.log.set_offer(step, Offer::Made);
        }
        let subsets = 1_u32 << disk.unsynced(host).take(8).count();
        let shape = if self.are_reported { disk.shape(host) } else { 0 };
        let lines = mix(outermost.into(), scheduler.user_site(site).own.into());
        let alternative =
            self.fault_step(scheduler, Fault::Crash, site, &text, subsets.min(STATES_MAX.into()) as u8, [lines, shape]);
        if alternative == 0 {
            self.last.extend((before != Before::Output).then_some((host, (scheduler.steps, generation))));
            return None;
        }
        scheduler.spend_fault(Fault::Crash);
        // The end of a workload is at no line.
        let site = if before == Before::Output && site.caller == 0 { site } else { scheduler.user_site(site) };
        scheduler.narrate_act(Act::Crash, host, site, || format!("{} crashes", hosts.name(host)));
        scheduler.log(Kind::Deviation, site, 0, text);
        Some(alternative as usize - 1)
    }

    /// Whether the schedule kills the running program now, before a call on a file at this `site`.
    pub(crate) fn chooses_kill(&mut self, scheduler: &mut Scheduler, site: Site) -> bool {
        // The search with forced yields is short, and the other searches have tried the kills.
        scheduler.budgets.may_deviate_with(Fault::Kill)
            && !scheduler.has(Switch::Yields)
            && self.chooses_fault(scheduler, Fault::Kill, site)
    }

    /// Whether the schedule has a kill at this `site`, or for any other `fault` a full disk. The caller has to look at the budget.
    pub(crate) fn chooses_fault(&mut self, scheduler: &mut Scheduler, fault: Fault, site: Site) -> bool {
        let outcome = if fault == Fault::Kill { "is killed by SIGKILL" } else { "finds the disk full" };
        let line = scheduler.user_site(site).own.into();
        let is_chosen = self.fault_step(scheduler, fault, site, outcome, 1, [line, 0]) > 0;
        if is_chosen {
            scheduler.spend_fault(fault);
            scheduler.note(Kind::Deviation, scheduler.user_site(site), 0, outcome.to_owned());
        }
        is_chosen
    }

    /// The test itself restarts a node, whose disk has this many `states`. Returns the index of one.
    pub(crate) fn chooses_state_at_restart(&mut self, scheduler: &mut Scheduler, site: Site, states: usize) -> usize {
        if states < 2 {
            return 0;
        }
        let state = self.fault_step(scheduler, Fault::Crash, site, "restart", (states - 1) as u8, [0; 2]);
        if state > 0 {
            scheduler.history.set_effect(Effect::Fault);
            scheduler.log(Kind::Deviation, site, 0, "loses unsynced changes of the node".to_owned());
        }
        state as usize
    }

    /// If the schedule lets this `call` fail: the index of one of its `outcomes`.
    pub(crate) fn chooses_io_error(
        &mut self,
        scheduler: &mut Scheduler,
        site: Site,
        call: &str,
        outcomes: usize,
    ) -> Option<usize> {
        // The search with forced yields is short, and others have tried the errors.
        if !scheduler.budgets.may_deviate_with(Fault::IoError) || scheduler.has(Switch::Yields) {
            return None;
        }
        let line = scheduler.user_site(site).own.into();
        let outcome =
            self.fault_step(scheduler, Fault::IoError, site, call, outcomes as u8, [line, 0]).checked_sub(1)?;
        scheduler.spend_fault(Fault::IoError);
        Some((outcome as usize).min(outcomes - 1))
    }

    /// The value of [`Fact::FaultPoints`].
    pub(crate) fn fault_points(&self, scheduler: &Scheduler) -> Option<Vec<FaultPoint>> {
        let (entries, mut seen) = (&scheduler.history.log.entries[scheduler.history.log.set_up..], BTreeMap::new());
        let offered = |&Point { step, fault, lines, shape }: &Point| {
            let entry = entries.get(entries.partition_point(|entry| entry.step < step));
            let entry = entry.filter(|it| it.step == step && it.kind == Kind::Choice && it.alternatives > 0)?;
            let place = entry.place_before()?;
            let alike: &mut u32 = seen.entry((place, lines, (entry.alternatives > 1).then_some(shape))).or_default();
            *alike += 1;
            let deviation = scheduler.deviation(entry, entry.alternatives.into());
            Some(FaultPoint { fault, place, nth: *alike, deviation })
        };
        Some(self.points.iter().filter_map(offered).collect::<Vec<_>>()).filter(|points| !points.is_empty())
    }

    /// The value of [`Fact::CrashPoints`].
    pub(crate) fn crash_points(&self, scheduler: &Scheduler) -> Option<u64> {
        let is_explored = |point: &&Point| point.fault == Fault::Crash && scheduler.history.log.is_explored(point.step);
        Some(self.points.iter().filter(is_explored).count() as u64).filter(|all| *all > 0)
    }
}

/// Tells the search that the crash which the schedule has just chosen has at most so many `states`.
pub(crate) fn learn_crash_states(scheduler: &mut Scheduler, states: usize) {
    let Some(taken) = scheduler.history.taken.last() else { return };
    let mut crash = Branch { after: scheduler.history.taken.len() - 1, deviation: taken.deviation.clone() };
    crash.deviation.alternative = states as u32;
    scheduler.facts.push_new(Fact::Crashes, &crash);
}
