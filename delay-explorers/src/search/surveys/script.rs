//! Writes an execution down as a list of steps, each with the process that moves and its choice. `retrace.rs` can follow such a list after
//! splits were added. A list of deviations would not do, because it refers to steps by number, and splits change those numbers.

use crate::search::execution::driven::{Driven, Position, choices_of};
use delay_core::{
    ids::Process,
    world::{Choice, Demand, World},
};
use delay_formats::settings::fault::Kind;

/// One step.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Cue {
    pub(crate) choice: Choice,
    /// True if the step is the outcome of an explicit choice.
    pub(crate) is_outcome: bool,
    /// The virtual time before the step.
    pub(crate) time: u64,
    /// What the step does if it is not a task's ordinary operation, such as losing a message.
    /// Another execution finds the step by this value, because its index depends on which other steps are possible.
    purpose: Option<Purpose>,
    /// The position of the choice among those with the same purpose.
    nth: usize,
}

/// What a choice does, in terms that further splits do not change.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Purpose {
    /// A timer fires, or a node or a link recovers.
    Meets(Demand),
    /// A message that was held back arrives. Its id depends on the steps of its sender, but the order of such messages does not.
    Delivers,
    Injects(Kind),
}

impl Purpose {
    fn of(world: &World, choice: Choice) -> Option<Self> {
        if let Some(fault) = world.fairness().fault_of(choice) {
            return Some(Self::Injects(fault.kind));
        }
        let is_move = choice.process.is_environment() && world.state.choosing().is_none();
        Some(match is_move.then(|| world.fairness().moved_by(choice))?? {
            Demand::Late(..) => Self::Delivers,
            demand => Self::Meets(demand),
        })
    }

    fn choices(self, world: &World, process: Process) -> impl Iterator<Item = Choice> {
        choices_of(world, process).filter(move |choice| Self::of(world, *choice) == Some(self))
    }
}

impl Cue {
    /// That of a choice in this state.
    pub(crate) fn of(world: &World, choice: Choice) -> Self {
        let purpose = Purpose::of(world, choice);
        let nth = purpose.and_then(|it| it.choices(world, choice.process).position(|other| other == choice));
        let (is_outcome, time) = (world.state.choosing().is_some(), world.state.clock.now());
        Self { choice, is_outcome, time, purpose, nth: nth.unwrap_or(0) }
    }

    /// Whether the step is an ordinary op of a task, and neither a move of the environment nor a fault.
    pub(crate) fn is_op(self) -> bool {
        self.purpose.is_none() && !self.choice.process.is_environment()
    }

    /// The task whose timer fires.
    pub(crate) fn timed(self) -> Option<Process> {
        match self.purpose {
            Some(Purpose::Meets(Demand::Timer(task, _) | Demand::Op(task, _))) => Some(task),
            _ => None,
        }
    }

    pub(crate) fn choice_in(self, world: &World) -> Option<Choice> {
        let Choice { process, alternative } = self.choice;
        let count = match (world.state.choosing(), self.purpose) {
            (Some((chooser, outcomes)), _) if chooser == process && self.is_outcome => outcomes,
            (None, Some(purpose)) => return purpose.choices(world, process).take(self.nth + 1).last(),
            (None, None) if !self.is_outcome => world.state.alternatives_of(process),
            _ => 0,
        };
        Some(Choice { process, alternative: alternative.min(count.checked_sub(1)?) })
    }
}

/// Goes to a position.
pub(crate) fn write(driven: &mut Driven<'_, '_>, position: &Position) -> Option<Vec<Cue>> {
    let (mut cues, mut ahead) = (Vec::new(), position.deviations.iter().peekable());
    for step in 0..position.steps {
        let delays = ahead.next_if(|next| next.step == step).map_or(0, |next| next.delays);
        let choice = driven.choices().nth(delays as usize)?;
        cues.push(Cue::of(driven.live.world(), choice));
        driven.step(choice)?;
    }
    Some(cues)
}
