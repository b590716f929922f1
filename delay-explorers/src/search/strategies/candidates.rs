//! The deviations of the baseline: the first one of each kind at each place in the code that the default schedule reaches.

use super::trial::{Action, Trial};
use crate::search::{
    budget::Spent,
    execution::places::{Place, kind_of},
};
use delay_core::{
    ids::Process,
    world::{Choice, Demand, World},
};
use delay_formats::{
    hash::{Domain, Fingerprint, IdMap, IdSet},
    settings::fault,
};

/// A place on a node is looked at the first so many times that it is reached. Later visits seldom offer a new kind of deviation.
const VISITS_MAX: u32 = 32;

/// The maximum number of alternatives of one process that are tried at one step, beside the cuts of the running node's own links.
const ALTERNATIVES_MAX: u32 = 16;

/// One deviation.
#[derive(Clone, Copy, Debug)]
pub(super) struct Candidate {
    /// The step of the default schedule that it replaces.
    pub(super) step: u32,
    pub(super) action: Action,
    kind: Kind,
}

impl Candidate {
    pub(super) fn is_fault(self) -> bool {
        self.kind == Kind::Fault
    }
}

/// The kinds of deviations, in the order in which they are tried.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Kind {
    Fault,
    EarlyTimer,
    Order,
    Stall,
}

/// A step of the default schedule.
#[derive(Clone, Copy, Debug)]
pub(super) struct Step {
    pub(super) place: Place,
    /// The task that ran, or whose timer fired.
    pub(super) actor: Process,
}

/// Collects the candidates of one default schedule.
pub(super) struct Collector<'c> {
    /// What the baseline has a deviation for, also from schedules with fewer splits.
    covered: &'c mut IdSet<u64>,
    /// If true, every allowed fault is tried, even one whose schedule needs more than `max_delays` delays.
    has_any_fault: bool,
    candidates: Vec<Candidate>,
}

impl<'c> Collector<'c> {
    pub(super) fn new(covered: &'c mut IdSet<u64>, has_any_fault: bool) -> Self {
        Self { covered, has_any_fault, candidates: Vec::new() }
    }

    /// Runs the default schedule, which has these steps, as far as it has candidates. Returns them with the first one last.
    pub(super) fn collect(mut self, mut trial: Trial<'_, '_, '_>, steps: &[Step]) -> Result<Vec<Candidate>, Spent> {
        let mut visits = IdMap::<u64, u32>::default();
        for (step, number) in steps.iter().zip(0..) {
            if *visits.entry(step.place.on_node).and_modify(|it| *it += 1).or_default() < VISITS_MAX {
                trial.go_to(number)?;
                self.add_all(&trial, *step);
            }
        }
        self.candidates.sort_by_key(|it| std::cmp::Reverse((it.kind, it.step)));
        Ok(self.candidates)
    }

    /// Adds the deviations from one step.
    fn add_all(&mut self, trial: &Trial<'_, '_, '_>, Step { place, actor }: Step) {
        let (world, step, mut choices) = (trial.world(), trial.driven.at.steps, Vec::from_iter(trial.choices()));
        if self.has_any_fault {
            let costly: Vec<Choice> = trial.faults().into_iter().filter(|fault| !choices.contains(fault)).collect();
            choices.extend(costly);
        }
        let mut choices = choices.into_iter().peekable();
        let (Some(first), Some(_)) = (choices.next(), choices.peek()) else { return };
        let node = (!actor.is_environment()).then(|| world.state.tasks.node_of(actor)).flatten();
        for choice in choices.filter(|it| it.alternative < ALTERNATIVES_MAX || cuts_link_from(world, *it, node)) {
            let is_other_task = choice.process != first.process && !choice.process.is_environment();
            let (kind, key) = if is_other_task {
                (Kind::Order, hash(place.in_code))
            } else {
                classify(world, choice, place.in_code, node)
            };
            self.add(step, Action::Choose(choice), kind, key);
        }
        if !actor.is_environment() && world.state.choosing().is_none() {
            self.add(step, Action::Stall(actor), Kind::Stall, place.in_code);
        }
    }

    /// The key says which deviations of a kind are the same.
    fn add(&mut self, step: u32, action: Action, kind: Kind, key: u64) {
        if self.covered.insert(hash((kind, key))) {
            self.candidates.push(Candidate { step, action, kind });
        }
    }
}

/// Whether a choice cuts a link that leads from this node. Such choices come after all crashes and partitions.
fn cuts_link_from(world: &World, choice: Choice, node: Option<Process>) -> bool {
    let fault = world.state.environment.may_cut_link().then(|| world.fairness().fault_of(choice)).flatten();
    fault.is_some_and(|fault| fault.kind == fault::Kind::PartialPartition && fault.node == node)
}

/// The kind of a choice of the running task or of the environment, and its key in the code.
fn classify(world: &World, choice: Choice, place: u64, node: Option<Process>) -> (Kind, u64) {
    let alternative = hash((choice.process.is_environment(), choice.alternative));
    if let Some(fault) = world.fairness().fault_of(choice) {
        // Where a task stands in its code matters to the faults of its own node.
        let is_of_nodes =
            matches!(fault.kind, fault::Kind::Crash | fault::Kind::Partition | fault::Kind::PartialPartition);
        let is_elsewhere = is_of_nodes && (node.is_none() || fault.node != node);
        let key = if is_elsewhere { (fault.kind, alternative) } else { (fault.kind, place) };
        return (Kind::Fault, hash(key));
    }
    if choice.process != Process::CLOCK {
        return (Kind::Order, hash((place, choice.process.is_environment())));
    }
    match world.fairness().moved_by(choice) {
        Some(Demand::Timer(task, mark)) => {
            // The next timer fires early at each place, and each other timer does so once.
            let key = if choice.alternative == 0 { hash(place) } else { hash((kind_of(world, task), mark)) };
            (Kind::EarlyTimer, key)
        }
        _ => (Kind::EarlyTimer, hash((place, "time passes"))),
    }
}

fn hash(value: impl std::hash::Hash) -> u64 {
    Fingerprint::of_value(Domain::Part, &value).short()
}
