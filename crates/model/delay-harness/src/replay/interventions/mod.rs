//! An execution as the explorer's own order plus a few *interventions*: a task pauses, a message is late, a fault happens.
//!
//! A trace lists delays by the number of their step, so removing one delay moves all later ones to the wrong steps, and one long pause
//! costs a delay for each timer that fires meanwhile. Interventions are tied to events instead (`moments.rs`). Any subset of them can
//! be run, which is what minimising needs, and each is one line of a report.
//!
//! Invariant: [`play`] with all interventions that [`read`] has returned repeats the execution that they were read from.

mod moments;
mod play;
mod read;
#[cfg(test)]
mod tests;

use delay_core::{
    ids::{Message, Process},
    world::{Choice, World, state::preview::Preview},
};
use delay_formats::settings::fault::Kind;
pub(super) use moments::Matching;
use moments::{Moment, Moments, Sent};
pub(super) use play::play;
pub(super) use read::read;

/// One way in which an execution leaves the explorer's order.
#[derive(Clone, Copy, Debug)]
pub(super) struct Intervention {
    /// The number of steps before it, in the execution that it was read from.
    pub(super) step: u32,
    /// The task that it concerns, or the clock, or the process that injects faults.
    pub(super) mover: Process,
    /// The intervention applies from this moment on.
    after: Moment,
    /// The moment right before its step.
    begins: Moment,
    pub(super) effect: Effect,
}

/// What an intervention does.
#[derive(Clone, Copy, Debug)]
pub(super) enum Effect {
    /// The mover makes no step for a while, or leaves one of its inputs waiting.
    Pause(Pause),
    /// When it is the mover's turn, it makes this move instead of its first one.
    Replace(Move),
    /// The environment makes this move as soon as it can.
    Insert(Move),
}

/// How long a task does not run although the explorer would run it.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Pause {
    /// If set, the task goes on with everything but this input.
    pub(super) input: Option<Input>,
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

/// Something that is ready for a task to take.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Input {
    /// A message of a network. The later messages of its sender may have to wait behind it.
    Message(Sent),
    /// Any other op, such as a receive from a channel.
    Op(u64),
}

/// An input of a task, by the numbers that it has in one execution.
type InputId = (Process, Result<u32, u64>);

fn input_id(preview: Preview) -> InputId {
    (preview.mover, preview.message.map(|Message(number)| number).ok_or(preview.op))
}

/// A choice of a mover, in terms that mean the same in other executions.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Move {
    /// The mover itself, or the clock if a timer of the mover fires.
    pub(super) process: Process,
    op: u64,
    pub(super) fault: Option<Kind>,
    message: Option<Sent>,
    /// The position of this choice among those that agree in all other fields.
    nth: usize,
    /// True if the move is the outcome of an explicit choice.
    pub(super) is_outcome: bool,
}

impl Intervention {
    /// Whether it counts as a deviation. The end of a fault, and the outcomes that a fault leads to, are part of that fault.
    pub(super) fn counts(&self) -> bool {
        match self.effect {
            Effect::Pause(_) => true,
            Effect::Replace(made) | Effect::Insert(made) => {
                let is_arrival = self.mover == Process::CLOCK && made.message.is_some();
                made.fault.is_some() || self.mover != Process::FAULTS && !is_arrival
            }
        }
    }

    /// One pause that lasts from the beginning of this intervention to the end of a `later` pause of the same task.
    pub(super) fn joined_with(self, later: &Self) -> Option<Self> {
        let (Effect::Pause(first), Effect::Pause(last)) = (self.effect, later.effect) else { return None };
        let input = first.input.filter(|_| last.input.is_some());
        (self.mover == later.mover && first.end <= last.end)
            .then_some(Self { effect: Effect::Pause(Pause { input, ..last }), ..self })
    }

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

/// How many of these interventions count as deviations.
pub(super) fn count(interventions: &[Intervention]) -> u64 {
    interventions.iter().filter(|it| it.counts()).count() as u64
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
