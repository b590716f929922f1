//! The steps at which a node may crash or a call on a file may fail.
//!
//! Such a fault is one deviation. For a crash, its alternative also picks the state of the disk (`disk/crash.rs`).
//!
//! If a node reaches its next crash point without a sync, a send or a confirmation, that later point has all disk states of the
//! earlier one. The earlier point then offers only the state that loses nothing.

use super::{
    Model,
    disk::crash::{Crash, Fate},
    log::Offer,
};
use crate::wire::{Branch, Fact, Fault, FaultPoint, Kind, MISSING_SYNC, Site, Switch, mix, mix_bytes};
use std::collections::{BTreeMap, BTreeSet};

/// The most disk states of one crash. A step cannot have more alternatives.
pub(crate) const STATES_MAX: u8 = u8::MAX;

/// The newest so many unsynced changes decide whether two crash points are alike.
const SHAPE_CHANGES: usize = 256;

/// What comes after a crash point.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Before {
    FileCall,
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

#[derive(Default)]
pub(super) struct FaultPoints {
    /// Kept only in an execution that reports them.
    points: Vec<Point>,
    /// By host: the step of its last crash point, if that was before a file call, and the generation of the disk then.
    last: BTreeMap<usize, (u32, u64)>,
}

impl Model {
    /// Whether the test was allowed `fault`, also if that budget is spent.
    pub(crate) fn allows(&self, fault: Fault) -> bool {
        self.budgets.contains_key(&fault)
    }

    pub(super) fn has_budget(&self, fault: Fault) -> bool {
        self.budgets.get(&fault).is_some_and(|left| *left > 0)
    }

    pub(crate) fn reports_fault_points(&self) -> bool {
        self.limits.is_proving && self.schedule.deviations.is_empty()
    }

    /// A step with this many `alternatives`. Returns 0, or the number of one from 1.
    fn fault_step(&mut self, fault: Fault, site: Site, call: &str, alternatives: u8, [lines, shape]: [u64; 2]) -> u32 {
        let alternative = self.step(Kind::Choice, site, mix_bytes(0, call) as usize, alternatives);
        if self.reports_fault_points() {
            self.fault_points.points.push(Point { step: self.steps, fault, lines, shape });
        }
        alternative
    }

    fn spend(&mut self, fault: Fault) {
        self.budgets.entry(fault).and_modify(|left| *left -= 1);
    }

    /// If the schedule crashes the running node now: the index of the state of its disk. `outermost` is the outermost call in the
    /// user's code, such as a line of a workload that calls a helper.
    pub(crate) fn chooses_crash(&mut self, site: Site, outermost: u32, before: Before) -> Option<usize> {
        let host = self.disk_host();
        if !self.has_budget(Fault::Crash) || !self.may_crash(host) {
            return None;
        }
        let text = format!("crashes with {}", self.hosts.nodes[host - 1]);
        if !self.schedule.settings.has_power_cuts() {
            return (self.choose_fault(Fault::Crash, site, &[&text]) > 0).then_some(0);
        }
        self.learn(Fact::MayCrash, "");
        let generation = self.disk.generation;
        if let Some((step, _)) = self.fault_points.last.remove(&host).filter(|last| last.1 == generation) {
            // This leaves it one alternative.
            self.log.set_offer(step, Offer::Made);
        }
        let subsets = 1_u32 << self.disk.unsynced(host).take(8).count();
        let shape = if self.reports_fault_points() { self.shape(host) } else { 0 };
        let lines = mix(outermost.into(), self.user_site(site).own.into());
        let alternative =
            self.fault_step(Fault::Crash, site, &text, subsets.min(STATES_MAX.into()) as u8, [lines, shape]);
        if alternative == 0 {
            self.fault_points.last.extend((before == Before::FileCall).then_some((host, (self.steps, generation))));
            return None;
        }
        self.spend(Fault::Crash);
        self.note(Kind::Deviation, self.user_site(site), 0, text);
        Some(alternative as usize - 1)
    }

    fn shape(&self, host: usize) -> u64 {
        let changes = self.disk.unsynced(host).take(SHAPE_CHANGES);
        let hashes = changes.map(|(site, is_data)| mix(mix(site.caller.into(), site.own.into()), is_data.into()));
        hashes.collect::<BTreeSet<_>>().into_iter().fold(0, mix)
    }

    /// Tells the search that the crash which the schedule has just chosen has at most so many `states`.
    pub(crate) fn learn_crash_states(&mut self, states: usize) {
        let Some(taken) = self.taken.last() else { return };
        let mut crash = Branch { after: self.taken.len() - 1, deviation: taken.deviation.clone() };
        crash.deviation.alternative = states as u32;
        self.learn_item(Fact::Crashes, &crash.to_string());
    }

    /// The test itself restarts a node, whose disk has this many `states`. Returns the index of one.
    pub(crate) fn chooses_state_at_restart(&mut self, site: Site, states: usize) -> usize {
        if states < 2 {
            return 0;
        }
        let state = self.fault_step(Fault::Crash, site, "restart", (states - 1) as u8, [0; 2]);
        if state > 0 {
            self.note(Kind::Deviation, site, 0, "loses unsynced changes of the node".to_owned());
        }
        state as usize
    }

    /// If the schedule lets this `call` fail: the index of one of its `outcomes`.
    pub(crate) fn chooses_io_error(&mut self, site: Site, call: &str, outcomes: usize) -> Option<usize> {
        // The search with forced yields is short, and others have tried the errors.
        if !self.has_budget(Fault::IoError) || self.has(Switch::Yields) {
            return None;
        }
        let line = self.user_site(site).own.into();
        let outcome = self.fault_step(Fault::IoError, site, call, outcomes as u8, [line, 0]).checked_sub(1)?;
        self.spend(Fault::IoError);
        Some((outcome as usize).min(outcomes - 1))
    }

    /// The text of [`Fact::FaultPoints`].
    pub(super) fn fault_points(&self) -> Option<String> {
        let (entries, mut seen) = (&self.log.entries[self.log.set_up..], BTreeMap::new());
        let text = |&Point { step, fault, lines, shape }: &Point| {
            let entry = entries.get(entries.partition_point(|entry| entry.step < step));
            let entry = entry.filter(|it| it.step == step && it.kind == Kind::Choice && it.alternatives > 0)?;
            let place = entry.place_before()?;
            let alike: &mut u32 = seen.entry((place, lines, (entry.alternatives > 1).then_some(shape))).or_default();
            *alike += 1;
            let deviation = self.deviation(entry, entry.alternatives.into());
            Some(FaultPoint { fault, place, nth: *alike, deviation }.to_string() + "\t")
        };
        Some(self.fault_points.points.iter().filter_map(text).collect::<String>()).filter(|text| !text.is_empty())
    }

    /// The text of [`Fact::CrashPoints`].
    pub(super) fn crash_points(&self) -> Option<String> {
        let is_explored = |point: &&Point| point.fault == Fault::Crash && self.log.is_explored(point.step);
        Some(self.fault_points.points.iter().filter(is_explored).count())
            .filter(|all| *all > 0)
            .map(|all| all.to_string())
    }

    /// Whether some crash point has more disk states than it offers.
    pub(super) fn omits_crash_states(&self) -> bool {
        self.log.entries.iter().any(|entry| entry.alternatives == STATES_MAX)
    }

    /// Notes for the report which changes are `lost`, and which later ones are kept. Returns the syncs that would have saved them.
    pub(crate) fn narrate_losses(&mut self, crash: &Crash, lost: &[bool]) -> Vec<String> {
        let (mut missing, mut unsynced) = (Vec::new(), BTreeSet::new());
        let unit = if self.schedule.settings.has_strict_disk() { "sectors" } else { "blocks" };
        let is_kept = |fate: &Fate<'_>| fate.lost_sectors + fate.lost_metadata == 0;
        let fates = if self.limits.is_narrated { crash.fates(lost) } else { Vec::new() };
        for fate in fates.iter().skip_while(|fate| is_kept(fate)) {
            let Fate { call, inode, sectors, lost_sectors, metadata, lost_metadata } = *fate;
            let what = match (lost_sectors, lost_metadata) {
                (0, 0) => "kept:".to_owned(),
                lost if lost == (sectors, metadata) => "lost:".to_owned(),
                (0, _) => "lost: the new length from".to_owned(),
                (_, 0) if lost_sectors == sectors => "lost: the data of".to_owned(),
                (_, 0) => format!("lost: {lost_sectors} of {sectors} {unit} of"),
                _ => format!("lost: the new length and {lost_sectors} of {sectors} {unit} of"),
            };
            self.note(Kind::Disk, call.site, 0, format!("{what} {}", call.text));
            missing
                .extend((!is_kept(fate) && unsynced.insert(inode)).then(|| format!("{MISSING_SYNC}{}", call.target)));
        }
        missing
    }
}
