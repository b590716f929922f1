//! The schedule of a real cluster: tasks run, timers fire in order when none can, and now and then something departs from that.
//!
//! A departure is one draw, however many delays it takes: a fault, a timer that fires early, another task or message first, or a task or a
//! whole node that stalls for a while.

use crate::search::execution::driven::{any_of, any_task, first_move, recovery};
use delay_core::{
    ids::Process,
    random::SplitMix64,
    world::{Choice, Demand, World},
};
use delay_formats::hash::IdMap;

/// The maximum number of departures that a sample makes on average.
const DEPARTURES_MAX: usize = 8;

/// After a condition has held, the first departure comes within so many steps.
const SOON: usize = 8;

/// See the module.
#[derive(Debug)]
pub(super) struct Pace {
    length: u32,
    /// One step in so many departs.
    one_in: usize,
    /// The step that departs for certain.
    departs_at: u64,
    /// Tasks run in any order, and not in the explorer's.
    shuffles: bool,
    /// Each task with the step at which it goes on.
    stalled: Vec<(Process, u64)>,
    /// Whether nodes restart and partitions end unless a departure says so, and from which step on.
    heals: bool,
    recovers_at: u64,
    /// The last fault is mended at once: a node is back before the messages of its last life have arrived.
    bounces: bool,
    /// If the sample is to keep a task stalled: the last step of each task, until the sample has reached its starting point.
    last_steps: Option<IdMap<u32, u64>>,
}

impl Pace {
    /// The pace of `length` steps that begin at the step `from`, where a `sometimes!` condition has held.
    ///
    /// The code that handles the situation comes next, so the first departure comes early. A stall has often caused the situation, so in half
    /// of the samples the task that has waited longest goes on waiting.
    pub(super) fn new(from: u32, length: u32, random: &mut SplitMix64) -> Self {
        Self {
            length,
            one_in: length as usize / (1 + random.below(DEPARTURES_MAX)),
            departs_at: u64::from(from) + random.below(SOON).min(random.below(SOON)) as u64,
            shuffles: random.below(2) == 0,
            stalled: Vec::new(),
            // Two samples in three leave their faults unrepaired, for later samples to build on.
            heals: random.below(3) == 0,
            recovers_at: u64::from(from) + span(length, random),
            bounces: false,
            last_steps: (random.below(2) == 0).then(IdMap::default),
        }
    }

    /// Takes note of the step that was just made.
    pub(super) fn note_step(&mut self, world: &World) {
        if let Some(last_steps) = &mut self.last_steps {
            last_steps.insert(world.actor().number(), world.choices());
        }
    }

    /// The next choice, where the explorer's is `first`.
    pub(super) fn choose(&mut self, world: &World, first: Choice, random: &mut SplitMix64) -> Choice {
        let step = world.choices();
        if let Some(last_steps) = self.last_steps.take() {
            let enabled = world.state.tasks.present().iter().filter(|task| world.state.alternatives_of(**task) > 0);
            let until = step + 1 + random.below(self.length as usize) as u64;
            self.stalled.extend(enabled.min_by_key(|task| last_steps.get(&task.number())).map(|task| (*task, until)));
        }
        let departs = self.departs_at == step || random.below(self.one_in) == 0;
        if let Some((process, _)) = world.state.choosing() {
            let is_drawn = departs || (self.shuffles || process.is_environment()) && random.below(2) == 0;
            return if is_drawn { any_of(world, process, random).unwrap_or(first) } else { first };
        }
        self.stalled.retain(|(_, until)| *until > step);
        if let Some(choice) = std::mem::take(&mut self.bounces).then(|| recovery(world)).flatten() {
            return choice;
        }
        if let Some(choice) = departs.then(|| self.depart(world, first, random)).flatten() {
            return choice;
        }
        if self.heals && step >= self.recovers_at {
            self.recovers_at = step + span(self.length, random);
            if let Some(choice) = recovery(world) {
                return choice;
            }
        }
        self.usual(world, first, random).unwrap_or(first)
    }

    /// None if it makes no step by itself.
    fn depart(&mut self, world: &World, first: Choice, random: &mut SplitMix64) -> Option<Choice> {
        let until = world.choices() + span(self.length, random);
        let choice = match random.below(8) {
            0 | 1 => any_of(world, Process::FAULTS, random)
                .inspect(|_| (self.recovers_at, self.bounces) = (until, random.below(3) == 0)),
            2 => any_of(world, Process::CLOCK, random),
            3 | 4 => any_task(world, |_| true, random).and_then(|task| any_of(world, task, random)),
            _ => None,
        };
        if choice.is_some_and(|choice| choice != first) {
            return choice;
        }
        let tasks = &world.state.tasks;
        let task = match world.fairness().moved_by(first) {
            Some(Demand::Process(task) | Demand::Timer(task, _)) if random.below(4) > 0 => task,
            _ => *tasks.present().get(random.below(tasks.present().len()))?,
        };
        let node = tasks.node_of(task).filter(|_| random.below(2) == 0);
        let all =
            tasks.present().iter().filter(|other| **other == task || node.is_some() && tasks.node_of(**other) == node);
        self.stalled.extend(all.map(|task| (*task, until)));
        None
    }

    fn usual(&self, world: &World, first: Choice, random: &mut SplitMix64) -> Option<Choice> {
        let moves = |task| self.stalled.iter().all(|(other, _)| *other != task);
        if !self.shuffles && !first.process.is_environment() && moves(first.process) {
            return Some(first);
        }
        match any_task(world, moves, random) {
            Some(task) if self.shuffles && random.below(8) == 0 => any_of(world, task, random),
            Some(process) => Some(Choice { process, alternative: 0 }),
            None => first_move(world, Process::CLOCK, |met| !matches!(met, Demand::Timer(task, _) if !moves(task))),
        }
    }
}

/// A number of steps up to about `length`, each order of magnitude alike.
fn span(length: u32, random: &mut SplitMix64) -> u64 {
    let least = 2_u64 << random.below(length.ilog2() as usize);
    least + random.below(least as usize) as u64
}
