//! An execution as the explorer's own order plus a few *interventions*: a task pauses, a fault happens, a task takes another message.
//!
//! A trace lists delays by the number of their step, so removing one delay moves all later ones to the wrong steps, and one long pause
//! costs a delay for each timer that fires meanwhile. Interventions are tied to events instead (`moments.rs`). Any subset of them can
//! be run, which is what minimising needs, and each is one line of a report.
//!
//! Invariant: [`play`] with all interventions that [`read`] has returned repeats the execution that they were read from.

mod moments;
mod play;
#[cfg(test)]
mod tests;

use delay_core::{
    ids::{Message, Process},
    live::Live,
    world::{Choice, World, state::preview::Preview},
};
use delay_explorers::{
    any::AnyExplorer,
    search::execution::driven::{Driven, Position},
};
use delay_formats::{hash::IdMap, settings::fault::Kind};
pub(super) use moments::Matching;
use moments::{Moment, Moments, Sent};
pub(super) use play::play;

/// One way in which an execution leaves the explorer's order.
#[derive(Clone, Copy, Debug)]
pub(super) struct Intervention {
    /// The number of steps before it, in the execution that it was read from.
    pub(super) step: u32,
    /// The task that it concerns, or the clock, or the process that injects faults.
    pub(super) mover: Process,
    /// It applies from this moment on.
    after: Moment,
    /// The moment right before its step.
    begins: Moment,
    pub(super) effect: Effect,
}

/// What an intervention does.
#[derive(Clone, Copy, Debug)]
pub(super) enum Effect {
    /// The mover makes no step for a while.
    Pause(Pause),
    /// When it is the mover's turn, it makes this move instead of its first one.
    Replace(Move),
    /// The environment makes this move as soon as it can.
    Insert(Move),
}

/// How long a task does not run although the explorer would run it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Pause {
    until: Moment,
    /// The moment after half of its steps.
    halfway: Moment,
    /// The number of steps up to its end, in the execution that it was read from.
    pub(super) end: u32,
    /// The virtual time at which the task would have run. If it waits for a timer, that is the timer's deadline.
    due: u64,
    /// The virtual nanoseconds that pass after that.
    pub(super) nanos: u64,
    /// How often time passes meanwhile.
    pub(super) ticks: u32,
}

/// A choice of a mover, in terms that mean the same in other executions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Move {
    /// The mover itself, or the clock if a timer of the mover fires.
    pub(super) process: Process,
    op: u64,
    pub(super) fault: Option<Kind>,
    message: Option<Sent>,
    /// Its place among the choices that agree in all other fields.
    nth: usize,
    /// It is the outcome of an explicit choice.
    pub(super) is_outcome: bool,
}

impl Intervention {
    /// An inserted move that happens where an earlier intervention begins instead.
    pub(super) fn advanced_to(self, earlier: &Self) -> Option<Self> {
        matches!(self.effect, Effect::Insert(_)).then_some(Self { after: earlier.begins, ..self })
    }

    /// The first half of a pause in which time passes more than once.
    pub(super) fn halved(self) -> Option<Self> {
        let Effect::Pause(pause @ Pause { ticks: 2.., .. }) = self.effect else { return None };
        Some(Self { effect: Effect::Pause(Pause { until: pause.halfway, ..pause }), ..self })
    }

    /// Whether it only changes which task runs when.
    pub(super) fn is_about_order(&self) -> bool {
        match self.effect {
            Effect::Pause(_) => true,
            Effect::Replace(other) => other.fault.is_none() && !other.is_outcome,
            Effect::Insert(_) => false,
        }
    }
}

/// The interventions that lead to a position, in the order of their steps. `live` has to record its events.
pub(super) fn read(live: &mut Live<'_>, explorer: &AnyExplorer, position: &Position) -> Option<Vec<Intervention>> {
    let mut driven = Driven::begin(live, explorer);
    let moments = Moments::new(driven.live);
    let mut reader = Reader { moments, last_steps: IdMap::default(), paused: IdMap::default(), all: Vec::new() };
    let mut deviations = position.deviations.iter().peekable();
    for step in 0..position.steps {
        let delays = deviations.next_if(|next| next.step == step).map_or(0, |next| next.delays);
        let choices: Vec<Choice> = driven.choices().take(delays as usize + 1).collect();
        let (choice, before) = (*choices.get(delays as usize)?, driven.live.world().state.clock.now());
        let mover = reader.note_choice(driven.live.world(), step, &choices)?;
        driven.step(choice)?;
        reader.note_step(driven.live, mover, driven.live.world().state.clock.now() > before);
    }
    Some(reader.all)
}

struct Reader {
    moments: Moments,
    /// The last step of each mover.
    last_steps: IdMap<Process, Moment>,
    /// The movers that pause now, each with the index of that intervention.
    paused: IdMap<Process, usize>,
    all: Vec<Intervention>,
}

impl Reader {
    /// Adds the interventions with which [`play`] passes over all `choices` but the last. Returns the mover of that one.
    fn note_choice(&mut self, world: &World, step: u32, choices: &[Choice]) -> Option<Process> {
        let (choice, passed) = choices.split_last()?;
        let mover = world.fairness().preview(*choice)?.mover;
        self.paused.remove(&mover);
        let (begins, index) = (self.moments.last(), |moment| self.moments.find(moment, Matching::ByText));
        for other in passed {
            let Preview { mover: other_mover, now: due, .. } = world.fairness().preview(*other)?;
            if other_mover == mover || mover.is_environment() {
                let made = Move::of(world, *choice, &self.moments)?;
                let (after, effect) = match made.message {
                    _ if mover.is_environment() && !made.is_outcome => (begins, Effect::Insert(made)),
                    // The task has not passed over that message before, so the message alone says when this applies.
                    Some((sent, _)) if index(sent) > index(self.last_step(mover)) => (sent, Effect::Replace(made)),
                    _ => (self.last_step(mover), Effect::Replace(made)),
                };
                self.all.push(Intervention { step, mover, after, begins, effect });
                break;
            }
            if !self.paused.contains_key(&other_mover) {
                self.paused.insert(other_mover, self.all.len());
                let (after, effect) = (self.last_step(other_mover), Effect::Pause(Pause { due, ..Pause::default() }));
                self.all.push(Intervention { step, mover: other_mover, after, begins, effect });
            }
        }
        Some(mover)
    }

    /// Extends the pauses by a step.
    fn note_step(&mut self, live: &Live<'_>, mover: Process, has_time_passed: bool) {
        self.moments.push(live, mover);
        self.last_steps.insert(mover, self.moments.last());
        let end = self.moments.steps();
        for index in self.paused.values() {
            let Intervention { step, effect: Effect::Pause(pause), .. } = &mut self.all[*index] else { continue };
            let (until, halfway) = (self.moments.last(), self.moments.after(step.midpoint(end)));
            let (nanos, ticks) = (until.now.saturating_sub(pause.due), pause.ticks + u32::from(has_time_passed));
            *pause = Pause { until, halfway, end, due: pause.due, nanos, ticks };
        }
        self.paused.retain(|task, _| task.is_environment() || live.world().state.tasks.is_live(*task));
    }

    fn last_step(&self, mover: Process) -> Moment {
        self.last_steps.get(&mover).copied().unwrap_or_default()
    }
}

impl Move {
    fn of(world: &World, choice: Choice, moments: &Moments) -> Option<Self> {
        let preview = world.fairness().preview(choice)?;
        let unnumbered = Self {
            process: choice.process,
            op: preview.op,
            fault: world.fairness().fault_of(choice).map(|fault| fault.kind),
            message: preview.message.map(|message| moments.name(message)),
            nth: 0,
            is_outcome: world.state.choosing().is_some(),
        };
        let nth = unnumbered.choices(world, preview.mover, preview.message).position(|other| other == choice)?;
        Some(Self { nth, ..unnumbered })
    }

    /// The choices that fit this move, apart from its place among them.
    fn choices(self, world: &World, mover: Process, message: Option<Message>) -> impl Iterator<Item = Choice> {
        let count = match world.state.choosing() {
            Some((chooser, outcomes)) if self.is_outcome && chooser == mover => outcomes,
            None if !self.is_outcome => world.state.alternatives_of(self.process),
            _ => 0,
        };
        (0..count).map(move |alternative| Choice { process: self.process, alternative }).filter(move |choice| {
            world
                .fairness()
                .preview(*choice)
                .is_some_and(|it| (it.mover, it.op, it.message) == (mover, self.op, message))
                && world.fairness().fault_of(*choice).map(|fault| fault.kind) == self.fault
        })
    }
}
