//! Decides whether a step is new behavior. States never repeat in a program that never ends, so a step is described by places in the code:
//! where the task has waited, which tasks it has woken, and where it waits now.

use crate::search::execution::places::who;
use delay_core::{
    explorer::Event,
    ids::Process,
    live::sometimes::Milestone,
    world::{Choice, World},
};
use delay_formats::hash::{Fingerprint, IdMap, IdSet};

/// A step counts as new the first so many times that an execution makes it: a second election is not the first again.
const TIMES_MAX: u8 = 4;

/// Most states of monitors that count: they may hold a time or a counter.
const MONITOR_STATES_MAX: usize = 256;

/// Most steps that are remembered. Their number grows with every new sequence of faults.
const SEEN_MAX: usize = 1 << 20;

/// For which archives a step is new.
#[derive(Clone, Copy, Debug)]
pub(super) struct IsNew {
    /// For the main archive. Conditions do not change this, so unrelated conditions cannot fill that archive with old behavior.
    pub(super) overall: bool,
    /// For the archives of the execution's milestone.
    pub(super) at_milestone: bool,
}

/// See the module.
#[derive(Debug, Default)]
pub(super) struct Novelty {
    seen: IdSet<u64>,
    /// The steps that were made after a `sometimes!` condition, each together with its milestone.
    seen_after_conditions: IdSet<u64>,
    monitors: IdSet<u64>,
    /// Of the present execution: where each task waits, and how often each step was made.
    places: IdMap<u32, u64>,
    times: IdMap<u64, u8>,
    /// What has gone wrong in it so far.
    faults: u64,
    /// The state of its monitors, and how often that has changed.
    monitored: u64,
    changes: u32,
}

impl Novelty {
    /// An execution begins.
    pub(super) fn begin(&mut self) {
        self.places.clear();
        self.times.clear();
        (self.faults, self.monitored, self.changes) = (0, 0, 0);
    }

    /// Makes all steps new again that follow a `sometimes!` condition.
    pub(super) fn forget_after_conditions(&mut self) {
        self.seen_after_conditions = IdSet::default();
    }

    /// How far the execution has come: its faults in order, and roughly how much its monitors have seen.
    pub(super) fn stage(&self, world: &World) -> u64 {
        let changes = if self.changes < 8 { self.changes } else { 5 + self.changes.ilog2() };
        Fingerprint::default()
            .with(self.faults)
            .with(world.state.environment.faults().into())
            .with(changes.into())
            .short()
    }

    /// Whether the step that was just made has reached something new.
    pub(super) fn is_new(&mut self, world: &World, choice: Choice, milestone: Milestone) -> IsNew {
        if choice.process == Process::FAULTS {
            self.faults = Fingerprint::default().with(self.faults).with(choice.alternative.into()).short();
            // After a fault, what was usual is new.
            self.times.clear();
        }
        let step = self.step(world).short();
        let times = self.times.entry(step).or_default();
        *times = times.saturating_add(1);
        let feature = Fingerprint::default().with(step).with(self.faults).with(world.state.environment.faults().into());
        let feature = feature.with((*times).min(TIMES_MAX).into());
        let insert =
            |seen: &mut IdSet<u64>, feature: Fingerprint| seen.len() < SEEN_MAX && seen.insert(feature.short());
        let is_new = insert(&mut self.seen, feature);
        let at_milestone = milestone.count > 0 && insert(&mut self.seen_after_conditions, feature.with(milestone.id()));
        let monitors = world.state.specifications.monitors();
        self.changes += u32::from(std::mem::replace(&mut self.monitored, monitors) != monitors);
        let has_new_monitors = self.monitors.len() < MONITOR_STATES_MAX && self.monitors.insert(monitors);
        IsNew { overall: is_new || has_new_monitors, at_milestone: at_milestone || has_new_monitors }
    }

    fn step(&mut self, world: &World) -> Fingerprint {
        let actor = world.actor();
        let (mut step, place) = (who(world, actor), if actor.is_environment() { 0 } else { world.task(actor).marks() });
        for event in world.events() {
            if let Event::Enabled { process, .. } | Event::Finish(process) = event {
                step = step.and(who(world, *process));
            }
        }
        step.with(self.places.insert(actor.number(), place).unwrap_or(0)).with(place)
    }
}
