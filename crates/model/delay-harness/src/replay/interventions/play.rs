//! Runs a program with a list of interventions.

use super::{
    Effect, Input, Intervention, Move,
    moments::{Matching, Moment, Moments},
};
use delay_core::{
    ids::Process,
    world::{Choice, World, state::preview::Preview},
};
use delay_explorers::search::execution::driven::Driven;

/// Runs a recorded execution from its start, for at most so many steps. An intervention that does not fit the execution has no effect.
pub(crate) fn play(driven: &mut Driven<'_, '_>, interventions: &[Intervention], matching: Matching, steps: u32) {
    let mut player = Player { pending: interventions.to_vec(), moments: Moments::new(driven.live), matching };
    while let Some(first) = driven.first().filter(|_| driven.at.steps < steps) {
        if player.pending.is_empty() {
            driven.step(first);
        } else if player.step(driven, first).is_none() {
            break;
        }
    }
}

struct Player {
    pending: Vec<Intervention>,
    moments: Moments,
    matching: Matching,
}

impl Player {
    fn step(&mut self, driven: &mut Driven<'_, '_>, first: Choice) -> Option<()> {
        let world = driven.live.world();
        let now = world.state.clock.now();
        let mut chosen = self.choose(driven, now);
        // A moment may never come in this execution. It then counts as reached when time is about to pass it.
        let next = world.fairness().preview(chosen.map_or(first, |(choice, _)| choice))?.now;
        if next > now {
            chosen = self.choose(driven, next);
        }
        let (choice, used) = chosen.unwrap_or((first, None));
        let mover = world.fairness().preview(choice)?.mover;
        used.map(|index| self.pending.remove(index));
        driven.step(choice)?;
        self.moments.push(driven.live, mover);
        let (mut pending, now) = (std::mem::take(&mut self.pending), driven.live.world().state.clock.now());
        pending.retain(|it| !matches!(it.effect, Effect::Pause(pause) if self.has_come(pause.until, now)));
        self.pending = pending;
        Some(())
    }

    /// The next choice, and the index of the intervention that it uses up. `None` if all that can move pause.
    fn choose(&self, driven: &Driven<'_, '_>, now: u64) -> Option<(Choice, Option<usize>)> {
        let world = driven.live.world();
        let active: Vec<_> = self.pending.iter().enumerate().filter(|(_, it)| self.has_come(it.after, now)).collect();
        let inserted = active.iter().find_map(|(index, it)| match it.effect {
            Effect::Insert(made) => Some((self.find(world, it.mover, made)?, Some(*index))),
            _ => None,
        });
        if inserted.is_some() {
            return inserted;
        }
        let pauses = |preview: Preview| {
            let holds = |effect| match effect {
                Effect::Pause(pause) => {
                    pause.input.is_none_or(|input| self.takes(preview, input)) && !self.has_come(pause.until, now)
                }
                _ => false,
            };
            world.state.choosing().is_none()
                && active.iter().any(|(_, it)| it.mover == preview.mover && holds(it.effect))
        };
        // Only the explorer's own first choice may be a fault or a move of the environment that no intervention asks for.
        let (choice, mover) = driven.choices().enumerate().find_map(|(delays, choice)| {
            let preview = world.fairness().preview(choice)?;
            let is_ordinary = || !preview.mover.is_environment() && world.fairness().fault_of(choice).is_none();
            ((delays == 0 || is_ordinary()) && !pauses(preview)).then_some((choice, preview.mover))
        })?;
        let replaced = active.iter().find_map(|(index, it)| match it.effect {
            Effect::Replace(made) if it.mover == mover => Some((self.find(world, mover, made)?, Some(*index))),
            _ => None,
        });
        replaced.or(Some((choice, None)))
    }

    /// Whether the previewed choice takes this `input`.
    fn takes(&self, preview: Preview, input: Input) -> bool {
        match input {
            Input::Message(sent) => {
                preview.message.is_some() && preview.message == self.moments.message(sent, self.matching)
            }
            Input::Op(op) => preview.message.is_none() && preview.op == op,
        }
    }

    fn has_come(&self, moment: Moment, now: u64) -> bool {
        moment.now < now || self.moments.find(moment, self.matching).is_some()
    }

    fn find(&self, world: &World, mover: Process, made: Move) -> Option<Choice> {
        let message = match made.message {
            Some(sent) => Some(self.moments.message(sent, self.matching)?),
            None => None,
        };
        made.choices(world, mover, message).take(made.nth + 1).last()
    }
}
