//! Writes an execution down as a list of steps, each with the process that moves and its choice. `retrace.rs` can follow such a list after
//! splits were added. A list of deviations would not do, because it refers to steps by number, and splits change those numbers.

use crate::search::execution::driven::{Driven, Position, first_move};
use delay_core::{
    ids::Process,
    world::{Choice, Demand, World},
};

/// One step.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Cue {
    pub(crate) choice: Choice,
    /// True if the step is the outcome of an explicit choice.
    pub(crate) is_outcome: bool,
    /// The virtual time before the step.
    pub(crate) time: u64,
    /// Which timer fires or what recovers, whose number changes with all others.
    meets: Option<Demand>,
}

impl Cue {
    /// That of a choice in this state.
    pub(crate) fn of(world: &World, choice: Choice) -> Self {
        let is_outcome = world.state.choosing().is_some();
        let meets = (choice.process.is_environment() && !is_outcome).then(|| world.fairness().moved_by(choice));
        Self { choice, is_outcome, time: world.state.clock.now(), meets: meets.flatten() }
    }

    /// The task whose timer fires.
    pub(crate) fn timed(self) -> Option<Process> {
        if let Some(Demand::Timer(task, _) | Demand::Op(task, _)) = self.meets { Some(task) } else { None }
    }

    pub(crate) fn choice_in(self, world: &World) -> Option<Choice> {
        let Choice { process, alternative } = self.choice;
        let count = match (world.state.choosing(), self.meets) {
            (Some((chooser, outcomes)), _) if chooser == process && self.is_outcome => outcomes,
            (None, Some(demand)) => return first_move(world, process, |met| met == demand),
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
