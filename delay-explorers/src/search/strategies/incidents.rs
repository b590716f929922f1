//! Samples of an incident in a cluster: a short stretch in which faults follow each other closely, and messages and tasks are slow.
//!
//! The sweeps cannot try every pair of faults, or every duration of one. So each sample draws when its incident begins, how long it lasts,
//! and how often something is held up. All these numbers are drawn so that each order of magnitude is equally likely. Timers fire in their
//! order, unless their task is stalled. Each sample is a trial (`trial.rs`), so it keeps to `max_delays`.

use super::{
    Ended, Strategy, Turn,
    shared::{Grain, Shared},
    trial::{Runner, Stalled, Trial},
};
use crate::search::{
    budget::Spent,
    context::generator,
    execution::driven::{any_of, any_task},
};
use delay_core::{
    ids::{Message, Process},
    random::SplitMix64,
    world::{Choice, World},
};

/// Most incidents begin within so many steps, and mostly much earlier.
const START_MAX: u32 = 512;

/// The steps of the shortest incident and of the longest.
const LENGTHS: (u32, u32) = (16, 128);

/// One sample in so many outlives the longest wait after its incident. The others run on only briefly.
const RUN_ON_ONE_IN: u64 = 16;

/// One sample in so many may begin at any step of the default schedule: if that ends, and if it does not. These samples also run on.
const LATE_ONE_IN: (u64, u64) = (RUN_ON_ONE_IN, 16 * RUN_ON_ONE_IN);

/// See the module.
#[derive(Default)]
pub(super) struct Incidents<'b> {
    runner: Option<Runner<'b>>,
    number: u64,
}

/// What is held up for a while.
#[derive(Clone, Copy)]
enum Slow {
    Tasks(Stalled),
    /// A message of the network, and with it those that may not overtake it.
    Message(Message),
}

impl Slow {
    /// Draws a message, task or node that could move now. The explorer's choice is `first`.
    fn draw(world: &World, first: Choice, random: &mut SplitMix64) -> Option<Self> {
        let other = any_task(world, |_| true, random).and_then(|task| any_of(world, task, random));
        let choice = other.filter(|_| random.below(2) == 0).unwrap_or(first);
        if let Some(message) = message_of(world, choice).filter(|_| random.below(2) == 0) {
            return Some(Self::Message(message));
        }
        let stalls: Vec<Stalled> = Stalled::instead_of(world, choice).collect();
        stalls.get(random.below(stalls.len())).copied().map(Self::Tasks)
    }

    fn prevents(self, world: &World, choice: Choice) -> bool {
        match self {
            Self::Tasks(stalled) => !stalled.is_left_alone(world, choice),
            Self::Message(message) => !choice.process.is_environment() && message_of(world, choice) == Some(message),
        }
    }
}

fn message_of(world: &World, choice: Choice) -> Option<Message> {
    world.fairness().preview(choice)?.message
}

/// One sample.
struct Incident {
    random: SplitMix64,
    /// Explicit choices get random outcomes.
    draws_outcomes: bool,
    /// Tasks run in any order, and not in the explorer's.
    shuffles: bool,
    /// What is held up, and the step at which it goes on.
    slow: Vec<(Slow, u32)>,
}

impl Incident {
    /// Under `max_delays`, shuffling would spend all delays before the incident begins.
    fn new(mut random: SplitMix64, may_shuffle: bool) -> Self {
        Self {
            draws_outcomes: random.below(4) > 0,
            shuffles: random.below(2) == 0 && may_shuffle,
            slow: Vec::new(),
            random,
        }
    }

    /// Runs up to the end of an incident that begins within so many steps.
    fn run(&mut self, trial: &mut Trial<'_, '_, '_>, latest: u32) -> Result<(), Spent> {
        let start = self.below(latest + 1);
        self.go_on(trial, start)?;
        let length = self.magnitude(LENGTHS.0, LENGTHS.1);
        let (one_in, longest) = (self.magnitude(2, 32), self.magnitude(8, LENGTHS.1));
        let (mut next_fault, mut recoveries) = (self.below(length), Vec::new());
        for step in 0..length {
            let Some(first) = trial.driven.first() else { break };
            if trial.world().state.choosing().is_some() {
                // Nothing else can happen before an explicit choice is made.
            } else if let Some(due) = recoveries.iter().position(|at| *at <= step) {
                recoveries.remove(due);
                trial.recover()?;
            } else if let Some(fault) = (step >= next_fault).then(|| self.draw_fault(trial)).flatten() {
                trial.step(fault)?;
                next_fault = step + self.duration(length);
                recoveries.push(step + self.duration(longest));
            } else if self.below(one_in) == 0 {
                let until = trial.driven.at.steps + 2 + self.duration(longest);
                self.slow.extend(Slow::draw(trial.world(), first, &mut self.random).map(|slow| (slow, until)));
            }
            self.go_on(trial, 1)?;
        }
        let left = self.slow.iter().map(|(_, until)| until.saturating_sub(trial.driven.at.steps)).max();
        self.go_on(trial, left.unwrap_or(0))
    }

    fn below(&mut self, bound: u32) -> u32 {
        self.random.below(bound as usize) as u32
    }

    /// A power of two from `least` to `most`.
    fn magnitude(&mut self, least: u32, most: u32) -> u32 {
        least << self.below((most / least).ilog2() + 1)
    }

    /// A number of steps up to about `most`.
    fn duration(&mut self, most: u32) -> u32 {
        let magnitude = self.magnitude(1, most);
        magnitude / 2 + self.below(magnitude)
    }

    /// A fault that can happen now. It mostly hits the node that has just run, since the state of the other nodes is no news.
    fn draw_fault(&mut self, trial: &Trial<'_, '_, '_>) -> Option<Choice> {
        let world = Some(trial.world()).filter(|world| world.state.environment.has_faults_left())?;
        let mut faults: Vec<_> = trial.choices().filter_map(|it| Some((it, world.fairness().fault_of(it)?))).collect();
        let kind = faults.get(self.random.below(faults.len()))?.1.kind;
        faults.retain(|(_, fault)| fault.kind == kind);
        let node = (!world.actor().is_environment()).then(|| world.state.tasks.node_of(world.actor())).flatten();
        let own: Vec<_> = faults.iter().copied().filter(|(_, fault)| node.is_some() && fault.node == node).collect();
        let faults = if own.is_empty() || self.below(4) == 0 { faults } else { own };
        Some(faults[self.random.below(faults.len())].0)
    }

    /// Makes so many steps without a further fault.
    fn go_on(&mut self, trial: &mut Trial<'_, '_, '_>, steps: u32) -> Result<(), Spent> {
        for _ in 0..steps {
            let Some(first) = trial.driven.first() else { break };
            self.slow.retain(|(_, until)| *until > trial.driven.at.steps);
            let choice = self.choose(trial.world(), first).filter(|choice| trial.can_afford(*choice));
            trial.step(choice.unwrap_or(first))?;
        }
        Ok(())
    }

    /// The next choice; none for the explorer's own, which is `first`.
    fn choose(&mut self, world: &World, first: Choice) -> Option<Choice> {
        let Self { random, slow, .. } = self;
        if let Some((process, _)) = world.state.choosing() {
            return (self.draws_outcomes || process.is_environment()).then(|| any_of(world, process, random))?;
        }
        let is_free = |choice: &Choice| !slow.iter().any(|(slow, _)| slow.prevents(world, *choice));
        if (!self.shuffles || world.state.all_alternatives() <= 1) && is_free(&first) {
            return None;
        }
        let choices_of =
            |process| (0..world.state.alternatives_of(process)).map(move |alternative| Choice { process, alternative });
        let of_tasks = world.state.tasks.present().iter().copied().flat_map(choices_of);
        let moves = of_tasks.filter(|choice| world.fairness().fault_of(*choice).is_none()).filter(is_free);
        // Reservoir sampling: the move with number n replaces the earlier ones with probability 1/n.
        let drawn = moves.zip(1..).filter(|(_, number)| random.below(*number) == 0).last();
        drawn.map(|(choice, _)| choice).or_else(|| choices_of(Process::CLOCK).find(is_free))
    }
}

impl<'s, 'b> Strategy<'s, 'b> for Incidents<'b> {
    fn take_turn(&mut self, shared: &mut Shared<'s, 'b>, steps: u64) -> Result<Turn, Box<Ended>> {
        let runner = self.runner.get_or_insert_with(|| Runner::new(shared.program_of(Grain::Coarse)));
        let mut meter = shared.budget.meter();
        let ran = runner.repeat(steps, |live| {
            let mut incident = Incident::new(
                generator(shared.seed_of("incidents"), 0, self.number),
                shared.settings.max_delays.is_none(),
            );
            (self.number, shared.coverage.probed) = (self.number + 1, shared.coverage.probed + 1);
            let is_late =
                self.number.is_multiple_of(if shared.facts.is_endless { LATE_ONE_IN.1 } else { LATE_ONE_IN.0 });
            let early = incident.magnitude(8, START_MAX).min(incident.magnitude(8, START_MAX));
            let mut trial = Trial::begin(live, shared, &mut meter);
            incident.run(&mut trial, shared.facts.default_steps.min(if is_late { u32::MAX } else { early }))?;
            if self.number.is_multiple_of(RUN_ON_ONE_IN) {
                trial.finish(shared)?;
            } else {
                trial.finish_briefly(shared)?;
            }
            Ok(true)
        });
        Ok(Turn { steps: runner.end_turn(shared, ran)?, is_done: false })
    }
}
