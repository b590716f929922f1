//! What a step touches that others touch too, for a search that wants to know which steps commute.
//!
//! A step is one op, and the receives that were taken inside it, each with the immediate ops that follow it. Accesses stand in the order
//! in which they were made; [`Kind::Inside`] begins the next op of the step.
//!
//! Invariants:
//! - Two ops of different tasks that can both happen and have no accesses that are [dependent](Kind::is_dependent_on) come to the same in
//!   either order, what their tasks observe included.
//! - What is not modelled is a [`Kind::Write`], which depends on everything about its place, or is refused; it is never left out.

use crate::{
    ids::{Message, Process},
    world::op::Place,
};

/// What is done.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// A message is put at the end of a queue.
    Send,
    /// A message is put among others that it does not have to follow.
    Post,
    /// A send, or a wait for the end, sees that the mailbox is closed.
    SeeClosed,
    /// A receive takes the message that is first.
    Receive,
    /// A receive takes one of the messages that it may take.
    Pick,
    /// `try_recv` takes the first message.
    TakeNow,
    /// `try_recv` found no message, or `try_send` checked capacity.
    Miss,
    /// A count is read: of messages, of room, of senders.
    Look,
    /// A sender is cloned.
    Gain,
    /// A sender is dropped.
    Loss,
    /// A receive sees that nothing will come.
    SeeOver,
    /// The receiver is closed or gone.
    Close,
    /// An op that is not granted was waited for together with the one that is: more may have come.
    Await,
    /// Something is seen.
    Read,
    /// Anything.
    Write,
    /// A task ends.
    End,
    /// The end of a task is waited for.
    Join,
    /// A task is aborted, or an op of it is taken away.
    Abort,
    /// A task is spawned.
    Spawn,
    /// The next op of the step begins.
    Inside,
}

impl Kind {
    const ALL: [Self; 20] = [
        Self::Send,
        Self::Post,
        Self::SeeClosed,
        Self::Receive,
        Self::Pick,
        Self::TakeNow,
        Self::Miss,
        Self::Look,
        Self::Gain,
        Self::Loss,
        Self::SeeOver,
        Self::Close,
        Self::Await,
        Self::Read,
        Self::Write,
        Self::End,
        Self::Join,
        Self::Abort,
        Self::Spawn,
        Self::Inside,
    ];

    /// [`Kind::find_dependents`] of each.
    const DEPENDENTS: [u32; Self::ALL.len()] = {
        let mut dependents = [0; Self::ALL.len()];
        let mut at = 0;
        while at < dependents.len() {
            dependents[Self::ALL[at] as usize] = Self::ALL[at].find_dependents();
            at += 1;
        }
        dependents
    };

    /// The set that holds only this kind. A set has one bit for each kind.
    #[inline]
    pub const fn bit(self) -> u32 {
        1 << self as u32
    }

    /// The kinds it is dependent on: an access of such a kind to the same place by a different task, both of which can happen, comes to
    /// something else in the other order.
    #[inline]
    pub const fn dependents(self) -> u32 {
        Self::DEPENDENTS[self as usize]
    }

    /// Whether a kind is dependent on it.
    #[inline]
    pub const fn is_dependent_on(self, other: Self) -> bool {
        self.dependents() & other.bit() != 0
    }

    const fn find_dependents(self) -> u32 {
        const SENDS: u32 = Kind::Send.bit() | Kind::Post.bit();
        const TAKES: u32 = Kind::Receive.bit() | Kind::Pick.bit() | Kind::TakeNow.bit();
        const LOOKS: u32 = Kind::Miss.bit() | Kind::Look.bit();
        const ALL: u32 = (1 << (Kind::Inside as u32 + 1)) - 1;
        // What waits for a thing that the other does comes after it, or is another alternative.
        const NEVER: u32 = Kind::Await.bit() | Kind::Join.bit() | Kind::Spawn.bit() | Kind::Inside.bit();
        let others = match self {
            Self::Send => Self::Send.bit() | LOOKS | Self::Close.bit(),
            Self::Post => LOOKS | Self::Close.bit(),
            Self::SeeClosed | Self::SeeOver => Self::Close.bit(),
            Self::Receive | Self::Pick | Self::TakeNow => TAKES | LOOKS | Self::Close.bit(),
            Self::Miss => TAKES | SENDS | Self::Loss.bit() | Self::Close.bit(),
            Self::Look => TAKES | SENDS | Self::Gain.bit() | Self::Loss.bit() | Self::Close.bit() | Self::End.bit(),
            Self::Gain => Self::Look.bit(),
            Self::Loss => LOOKS,
            Self::Close => TAKES | SENDS | Self::SeeClosed.bit() | LOOKS | Self::SeeOver.bit() | Self::Close.bit(),
            Self::Read => Self::End.bit(),
            Self::Write => ALL & !NEVER,
            Self::End => Self::Look.bit() | Self::Read.bit(),
            Self::Abort => Self::Abort.bit(),
            Self::Await | Self::Join | Self::Spawn | Self::Inside => 0,
        };
        if NEVER & self.bit() == 0 { others | Self::Write.bit() } else { others }
    }
}

/// One access.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Access {
    /// To what.
    pub place: Place,
    /// Which.
    pub kind: Kind,
    /// The message it is about, if it is about one.
    pub message: Option<Message>,
    /// How many messages fit, for a message that needed room; else 0.
    pub capacity: u32,
    /// The message's sender, if the message cannot be taken before that sender's earlier messages.
    pub ordered_by: Option<Process>,
}

impl Access {
    /// One that is about no message.
    pub const fn new(place: Place, kind: Kind) -> Self {
        Self { place, kind, message: None, capacity: 0, ordered_by: None }
    }

    /// Whether it matters in which order this and an access of another task are made, both of which can be.
    #[inline]
    pub fn is_dependent_on(&self, other: &Self) -> bool {
        self.place == other.place && self.kind.is_dependent_on(other.kind)
    }

    /// Whether it keeps a task from doing what it waits for.
    #[inline]
    pub fn aborts(&self, process: Process) -> bool {
        self.kind == Kind::Abort && self.place == Place::process(process)
    }
}

/// The accesses of the last step.
#[derive(Debug, Default)]
pub struct Accesses {
    pub(in crate::world) is_wanted: bool,
    pub(in crate::world) list: Vec<Access>,
    /// Stands for what the step decided about inputs, by choice or not; 0 if nothing.
    pub decisions: u64,
    /// The first thing an execution did whose effects on others are not modelled.
    pub(in crate::world) refused: Option<&'static str>,
}

impl Accesses {
    #[inline]
    pub(in crate::world) fn begin_step(&mut self) {
        self.list.clear();
        self.decisions = 0;
    }

    /// The step goes on with a further op of this task.
    #[inline]
    pub(in crate::world) fn begin_op(&mut self, task: Process) {
        if self.is_wanted {
            self.push(Place::process(task), Kind::Inside);
        }
    }

    #[inline(never)]
    pub(in crate::world) fn push(&mut self, place: Place, kind: Kind) {
        self.list.push(Access::new(place, kind));
    }

    /// The program does what is not modelled.
    #[inline]
    pub(crate) fn refuse(&mut self, what: &'static str) {
        self.refused.get_or_insert(what);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dependence_has_no_direction() {
        for one in Kind::ALL {
            for other in Kind::ALL {
                assert_eq!(one.is_dependent_on(other), other.is_dependent_on(one), "{one:?} {other:?}");
            }
        }
    }

    #[test]
    fn what_is_not_modelled_depends_on_all_about_its_place() {
        let waits = [Kind::Await, Kind::Join, Kind::Spawn, Kind::Inside];
        for other in Kind::ALL.into_iter().filter(|kind| !waits.contains(kind)) {
            assert!(Kind::Write.is_dependent_on(other), "{other:?}");
        }
    }
}
