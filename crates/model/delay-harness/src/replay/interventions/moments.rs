//! Names for the points of an execution that still apply after earlier steps were added, removed or reordered.
//!
//! A *moment* is named by what a process has just done, in the words of its recorded event.

use delay_core::{
    ids::{Message, Process},
    live::Live,
};
use delay_formats::{
    event::Action,
    hash::{Domain, Fingerprint, IdMap},
};

/// The point right after one step. The default is the start of the execution.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(crate) struct Moment {
    /// The process and the text of its event, and how often that text has occurred before.
    text: (u64, usize),
    /// The same without the numbers in the text, counting only the steps at the same virtual time.
    shape: (u64, usize),
    /// The virtual time.
    pub(super) now: u64,
}

/// How a moment of one execution is found in another one.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Matching {
    /// The same event, at any time. That suits what happens once, such as the answer to a request.
    ByText,
    /// A similar event at the same virtual time. That suits what repeats, such as a heartbeat.
    ByTime,
}

/// A message, named by the step that sent it and by the number of messages that this step had sent before.
pub(super) type Sent = (Moment, u32);

/// The moments of an execution so far.
pub(super) struct Moments {
    /// Each moment, with the number of messages that were sent up to it.
    all: Vec<(Moment, u32)>,
    by_text: IdMap<u64, Vec<usize>>,
    by_time: IdMap<(u64, u64), Vec<usize>>,
}

impl Moments {
    /// For a recorded execution that has just begun.
    pub(super) fn new(live: &Live<'_>) -> Self {
        Self {
            all: vec![(Moment::default(), live.world().fairness().messages())],
            by_text: IdMap::from_iter([(0, vec![0])]),
            by_time: IdMap::from_iter([((0, 0), vec![0])]),
        }
    }

    /// Adds the step that `mover` has just made.
    pub(super) fn push(&mut self, live: &Live<'_>, mover: Process) {
        let (world, events, index) = (live.world(), live.events(), self.all.len());
        let event = events.get(events.partition_point(|event| event.step < world.choices()));
        let action = event.map(|event| &event.action);
        let hash = |action: Option<&Action>| {
            let saved = action.map_or_default(Action::saved);
            Fingerprint::of_text(Domain::Part, saved.lines().next().unwrap_or_default())
                .with(mover.number().into())
                .short()
        };
        let (text, shape, now) =
            (hash(action), hash(action.map(Action::without_numbers).as_ref()), world.state.clock.now());
        let (same, similar) = (self.by_text.entry(text).or_default(), self.by_time.entry((shape, now)).or_default());
        self.all.push((
            Moment { text: (text, same.len()), shape: (shape, similar.len()), now },
            world.fairness().messages(),
        ));
        same.push(index);
        similar.push(index);
    }

    pub(super) fn steps(&self) -> u32 {
        self.all.len() as u32 - 1
    }

    pub(super) fn after(&self, steps: u32) -> Moment {
        self.all[steps as usize].0
    }

    pub(super) fn last(&self) -> Moment {
        self.after(self.steps())
    }

    /// The number of steps up to a moment, if it has come.
    pub(super) fn find(&self, moment: Moment, matching: Matching) -> Option<usize> {
        match matching {
            Matching::ByText => self.by_text.get(&moment.text.0)?.get(moment.text.1).copied(),
            Matching::ByTime => self.by_time.get(&(moment.shape.0, moment.now))?.get(moment.shape.1).copied(),
        }
    }

    /// The name of a message that was sent already.
    pub(super) fn name(&self, Message(number): Message) -> Sent {
        let index = self.all.partition_point(|(_, messages)| *messages <= number).min(self.all.len() - 1);
        (self.all[index].0, number - self.messages_before(index))
    }

    /// The message of that name, if it was sent.
    pub(super) fn message(&self, (moment, offset): Sent, matching: Matching) -> Option<Message> {
        let index = self.find(moment, matching)?;
        Some(self.messages_before(index) + offset).filter(|number| *number < self.all[index].1).map(Message)
    }

    fn messages_before(&self, index: usize) -> u32 {
        index.checked_sub(1).map_or(0, |before| self.all[before].1)
    }
}
