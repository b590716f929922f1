//! Reads the interventions off an execution.

use super::{
    Effect, Input, InputId, Intervention, Move, Pause, input_id,
    moments::{Matching, Moment, Moments},
};
use delay_core::{
    ids::Process,
    live::Live,
    world::{Choice, World, state::preview::Preview},
};
use delay_explorers::{
    any::AnyExplorer,
    search::execution::driven::{Driven, Position},
};
use delay_formats::hash::IdMap;
use std::collections::BTreeSet;

/// The interventions that lead to a position, in the order of their steps. `live` has to record its events.
///
/// An input that waits while its task does other things can be read as one pause of that input, or as one intervention for each time
/// that the task passes over it. The result is the reading with fewer deviations.
pub(crate) fn read(live: &mut Live<'_>, explorer: &AnyExplorer, position: &Position) -> Option<Vec<Intervention>> {
    let plain = read_with(live, explorer, position, BTreeSet::new())?;
    let late: BTreeSet<_> = plain.overtaken.intersection(&plain.passed_again).copied().collect();
    if late.is_empty() {
        return Some(plain.all);
    }
    let with_late_inputs = read_with(live, explorer, position, late)?.all;
    Some(if super::count(&with_late_inputs) < super::count(&plain.all) { with_late_inputs } else { plain.all })
}

fn read_with(
    live: &mut Live<'_>,
    explorer: &AnyExplorer,
    position: &Position,
    late: BTreeSet<InputId>,
) -> Option<Reader> {
    let mut driven = Driven::begin(live, explorer);
    let mut reader = Reader {
        moments: Moments::new(driven.live),
        last_steps: IdMap::default(),
        last_faults: IdMap::default(),
        open: Vec::new(),
        all: Vec::new(),
        late,
        passed: BTreeSet::new(),
        passed_again: BTreeSet::new(),
        overtaken: BTreeSet::new(),
    };
    let mut deviations = position.deviations.iter().peekable();
    for step in 0..position.steps {
        let delays = deviations.next_if(|next| next.step == step).map_or(0, |next| next.delays);
        let choices: Vec<Choice> = driven.choices().take(delays as usize + 1).collect();
        let (choice, before) = (*choices.get(delays as usize)?, driven.live.world().state.clock.now());
        let mover = reader.note_choice(driven.live.world(), step, &choices)?;
        driven.step(choice)?;
        reader.note_step(driven.live, mover, driven.live.world().state.clock.now() > before);
    }
    Some(reader)
}

/// A pause that has not ended.
struct OpenPause {
    mover: Process,
    input: Option<InputId>,
    /// The index of the pause among all interventions.
    index: usize,
}

struct Reader {
    moments: Moments,
    /// The last step of each mover.
    last_steps: IdMap<Process, Moment>,
    /// The number of the last step in which a message of each task has suffered a fault.
    last_faults: IdMap<Process, usize>,
    open: Vec<OpenPause>,
    all: Vec<Intervention>,
    /// The inputs that get a pause of their own when they are passed over.
    late: BTreeSet<InputId>,
    /// The inputs that were passed over at least once, and at least twice.
    passed: BTreeSet<InputId>,
    passed_again: BTreeSet<InputId>,
    /// The inputs that their own task has passed over.
    overtaken: BTreeSet<InputId>,
}

impl Reader {
    /// Adds the interventions with which `play` passes over all `choices` but the last. Returns the mover of the last choice.
    fn note_choice(&mut self, world: &World, step: u32, choices: &[Choice]) -> Option<Process> {
        let (choice, passed) = choices.split_last()?;
        let (chosen, is_choosing) = (world.fairness().preview(*choice)?, world.state.choosing().is_some());
        let (mover, is_fault) = (chosen.mover, world.fairness().fault_of(*choice).is_some());
        // A fault replaces the task's first choice, so none of the task's inputs may be waiting then.
        let is_taken = |input: InputId| is_fault || input == input_id(chosen);
        self.open.retain(|pause| pause.mover != mover || !pause.input.is_none_or(is_taken));
        if is_fault {
            self.last_faults.insert(mover, step as usize);
        }
        let is_exceptional = is_choosing || mover.is_environment();
        let mut is_replaced = false;
        for (delays, other) in passed.iter().enumerate() {
            if delays > 0 && world.fairness().fault_of(*other).is_some() {
                continue;
            }
            let other = world.fairness().preview(*other)?;
            let (input, is_own) = (input_id(other), other.mover == mover);
            let can_wait = !is_exceptional && !(is_own && (is_fault || input == input_id(chosen)));
            if can_wait {
                self.passed_again.extend((!self.passed.insert(input)).then_some(input));
                self.overtaken.extend(is_own.then_some(input));
            }
            if is_replaced {
                continue;
            }
            if can_wait && self.late.contains(&input) {
                self.pause(step, other, Some(input));
            } else if is_own || mover.is_environment() {
                self.add_move(step, mover, Move::of(world, *choice, &self.moments)?);
                is_replaced = true;
            } else {
                self.pause(step, other, None);
            }
        }
        Some(mover)
    }

    fn add_move(&mut self, step: u32, mover: Process, made: Move) {
        let (begins, index) = (self.moments.last(), |moment| self.moments.find(moment, Matching::ByText));
        // While an input of the task pauses, the task may have had no turn since its last step.
        let has_late_input = self.all.iter().any(|it| {
            it.mover == mover && matches!(it.effect, Effect::Pause(Pause { input: Some(_), end, .. }) if end == step)
        });
        let (after, effect) = match made.message {
            _ if mover.is_environment() && !made.is_outcome => (begins, Effect::Insert(made)),
            _ if has_late_input => (begins, Effect::Replace(made)),
            // The task has not passed over that message before, so the message alone says when this applies.
            Some((sent, _)) if index(sent) > index(self.last_step(mover)) => (sent, Effect::Replace(made)),
            _ => (self.last_step(mover), Effect::Replace(made)),
        };
        self.all.push(Intervention { step, mover, after, begins, effect });
    }

    /// Begins a pause of the `passed` choice's mover, or only of its `input`, unless an open pause covers that choice.
    fn pause(&mut self, step: u32, passed: Preview, input: Option<InputId>) {
        let Preview { mover, now: due, message, op } = passed;
        if self.open.iter().any(|pause| pause.mover == mover && (pause.input.is_none() || pause.input == input)) {
            return;
        }
        self.open.push(OpenPause { mover, input, index: self.all.len() });
        let named = input.map(|_| message.map_or(Input::Op(op), |message| Input::Message(self.moments.name(message))));
        // A late message waits from its sending on, unless a fault of the task's messages has happened since.
        let index = |moment| self.moments.find(moment, Matching::ByText);
        let after = match named {
            Some(Input::Message((sent, _))) if index(sent) > self.last_faults.get(&mover).copied() => sent,
            _ => self.last_step(mover),
        };
        let effect = Effect::Pause(Pause { input: named, due, ..Pause::default() });
        self.all.push(Intervention { step, mover, after, begins: self.moments.last(), effect });
    }

    /// Extends the open pauses by a step.
    fn note_step(&mut self, live: &Live<'_>, mover: Process, has_time_passed: bool) {
        self.moments.push(live, mover);
        self.last_steps.insert(mover, self.moments.last());
        let end = self.moments.steps();
        for OpenPause { index, .. } in &self.open {
            let Intervention { step, effect: Effect::Pause(pause), .. } = &mut self.all[*index] else { continue };
            let (until, halfway) = (self.moments.last(), self.moments.after(step.midpoint(end)));
            let (nanos, ticks) = (until.now.saturating_sub(pause.due), pause.ticks + u32::from(has_time_passed));
            *pause = Pause { until, halfway, end, nanos, ticks, ..*pause };
        }
        self.open.retain(|pause| pause.mover.is_environment() || live.world().state.tasks.is_live(pause.mover));
    }

    fn last_step(&self, mover: Process) -> Moment {
        self.last_steps.get(&mover).copied().unwrap_or_default()
    }
}
