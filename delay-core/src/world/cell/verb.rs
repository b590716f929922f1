//! A *verb* names one way to use a [cell](super), such as `Read`, `Give` or `Close`. This table says what each verb means to the
//! search. Races, dependence, the ends of steps and wake-ups all follow from the table.
//!
//! Plain reads and writes would be too coarse: two gives commute, and a latch that was seen set stays so. Where a verb leaves something
//! out, its comment says why that is sound. Saved traces depend on `commits` and `shows`.

use super::cx::Effects;
use crate::world::{
    assume::{Use, aspect},
    record::access::Kind,
};

/// What a verb means.
#[derive(Clone, Copy, Debug)]
pub(in crate::world) struct Meaning {
    /// How the verb is entered in the table of races.
    pub(in crate::world) races: Option<Use>,
    /// A use of another aspect that comes with it.
    pub(in crate::world) also: Option<(u8, Use)>,
    /// A use that matters to movers alone.
    pub(in crate::world) for_movers: Option<Use>,
    /// True if the op is not a right-mover: later ops of the step are joined to the op.
    pub(in crate::world) commits: bool,
    /// True if the op commutes with nothing, and so needs a step of its own.
    pub(in crate::world) is_alone: bool,
    /// Other tasks can tell when it happens: it must not follow a start or an op that was taken into the step.
    pub(in crate::world) shows: bool,
    /// The kind of access, for partial-order reduction.
    pub(in crate::world) depends: Option<Kind>,
    pub(in crate::world) effects: Effects,
}

const NOTHING: Meaning = Meaning {
    races: None,
    also: None,
    for_movers: None,
    commits: false,
    is_alone: false,
    shows: false,
    depends: None,
    effects: Effects::NONE,
};

impl Meaning {
    const fn races(self, how: Use) -> Self {
        Self { races: Some(how), commits: true, ..self }
    }

    const fn shows(self) -> Self {
        Self { shows: true, ..self }
    }

    const fn depends(self, kind: Kind) -> Self {
        Self { depends: Some(kind), ..self }
    }

    const fn does(self, effects: Effects) -> Self {
        Self { effects, ..self }
    }

    const fn for_movers(self, how: Use) -> Self {
        Self { for_movers: Some(how), ..self }
    }
}

const READS: Meaning = NOTHING.races(Use::Read).shows();
const CHANGES: Meaning = NOTHING.depends(Kind::Write).does(Effects::CHANGE);
const WAKES: Meaning = CHANGES.does(Effects::WAKE);

macro_rules! verbs {
    ($($(#[$doc:meta])* $verb:ident => $meaning:expr,)*) => {
        #[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
        pub(in crate::world) enum Verb {
            $($(#[$doc])* $verb),*
        }

        impl Verb {
            #[cfg(test)]
            pub(in crate::world) const ALL: &[Self] = &[$(Self::$verb),*];

            #[inline(always)]
            pub(in crate::world) const fn meaning(self) -> Meaning {
                match self {
                    $(Self::$verb => $meaning),*
                }
            }
        }
    };
}

verbs! {
    // Any cell.
    Read => READS.depends(Kind::Read),
    Write => WAKES.races(Use::Write).shows(),
    /// A write that has changed nothing, and in another order would have.
    Try => NOTHING.races(Use::Write).shows().depends(Kind::Read),
    Give => WAKES.races(Use::Give).shows(),
    Take => WAKES.races(Use::Take).shows(),
    /// Changes what the actor holds alone, so no op of another task can come between.
    Exclusive => CHANGES.shows(),
    /// Changes what only the actor's own handle sees, or what the op has just reported by another verb.
    Own => CHANGES,
    /// Completes or takes back an op that was reported before, or is a move of the environment. Waiters can tell.
    Amend => WAKES,
    /// A write that other tasks can tell only by what the op goes on to report.
    Withdraw => WAKES.races(Use::Write),
    /// A read that other tasks can tell the time of, and that something else keeps from racing: a premise, or a verb of the other side.
    Notice => NOTHING.shows(),
    /// The same, of a number that the World does not keep.
    Consult => NOTHING.shows().depends(Kind::Look),
    /// Commutes with nothing.
    Conflict => Meaning { is_alone: true, ..NOTHING.shows() },
    /// An op that waits, and whose order with others the environment's own choices cover.
    Commit => Meaning { commits: true, ..NOTHING },
    /// A write, and a read, that only a mover could overtake.
    Register => CHANGES.for_movers(Use::Write),
    Census => NOTHING.for_movers(Use::Read).depends(Kind::Read),

    // The handles of an object.
    /// Reads whether there is one, or how much is queued.
    Look => READS.depends(Kind::Look),
    Count => Meaning { also: Some((aspect::HANDLES, Use::Read)), ..READS.depends(Kind::Look) },
    /// A clone commits nothing, so that it costs nothing where handles are not counted.
    Gain => Meaning { races: Some(Use::Give), ..NOTHING.depends(Kind::Gain).does(Effects::COUNT) },
    /// The same, where it commits.
    Clone => NOTHING.races(Use::Give).depends(Kind::Gain).does(Effects::COUNT),
    Lose => NOTHING.races(Use::Give).shows().depends(Kind::Loss).does(Effects::COUNT),
    /// The last sender is gone, which `Lose` has reported.
    Abandon => NOTHING.does(Effects::WAKE),
    /// An op that waits sees that nothing will come. That stays so.
    SeeOver => NOTHING.depends(Kind::SeeOver),
    /// A new receiver begins at the present contents.
    Subscribe => Meaning { also: Some((aspect::CONTENTS, Use::Read)), ..WAKES.races(Use::Take).shows() },
    /// A receiver catches up with the contents, which other receivers cannot tell.
    CatchUp => WAKES.races(Use::Read).shows(),

    // The receiving end of a mailbox.
    Close => NOTHING.races(Use::Give).shows().depends(Kind::Close).does(Effects::WAKE),
    /// The receiver is dropped after it has seen that no message will come.
    Retire => NOTHING.depends(Kind::Close).does(Effects::WAKE),
    SeeClosed => NOTHING.races(Use::Settled).shows().depends(Kind::SeeClosed),
    /// The same by an op that waited for it, and so could not have come earlier.
    AwaitClosed => NOTHING.depends(Kind::SeeClosed),
    /// The same by a send through a permit, which is not refused.
    SendAnyway => NOTHING.for_movers(Use::Settled),

    // The messages of a mailbox, and its free capacity.
    /// A send takes its place in the order of sends. `Arrive` follows, unless the message is lost or held back.
    Offer => NOTHING.races(Use::Write),
    /// The same where a receive can take messages in either order, which the send only enables.
    Post => NOTHING.races(Use::Give),
    /// A message follows the earlier messages of its sender.
    Follow => NOTHING.for_movers(Use::Write),
    /// The kind of access depends on the delivery, and comes with the message. The same holds for the next three verbs.
    Arrive => NOTHING.does(Effects::ARRIVAL),
    /// A receive that waits is a right-mover.
    Receive => NOTHING.does(Effects::DEPARTURE),
    /// `try_recv` takes a message, which no later send can come before.
    TakeFirst => NOTHING.races(Use::Settled).shows().does(Effects::DEPARTURE),
    /// The same on a network, where a later message may overtake it.
    TakeAny => READS.does(Effects::DEPARTURE),
    /// `try_recv` finds nothing, or `try_send` finds the mailbox open.
    Miss => READS.depends(Kind::Miss),
    /// `try_send` checks capacity.
    Claim => NOTHING.races(Use::Write).shows().depends(Kind::Miss),
    Occupy => NOTHING.races(Use::Take).does(Effects::CHANGE),
    Vacate => NOTHING.races(Use::Give),
    /// A receiver is closed: what was sent before can still be received.
    Seal => NOTHING.races(Use::Read),
    /// Messages are dropped with their receiver. They could have been refused instead.
    Discard => NOTHING.races(Use::Settled).does(Effects::CHANGE),
    /// The same where there are none, or none can have come since.
    Clear => NOTHING.does(Effects::CHANGE),

    // A task.
    Spawn => Meaning { commits: true, ..NOTHING.depends(Kind::Spawn).does(Effects::CHANGE) },
    End => NOTHING.races(Use::Give).depends(Kind::End).does(Effects::CHANGE),
    /// The op waited for the end of the task, and so could not have come earlier.
    Join => NOTHING.depends(Kind::Join),
    /// A handle is dropped. Whether the task has ended decides only which of the two drops its result.
    Glance => NOTHING.depends(Kind::Read),
    /// The same to movers, where the result has a destructor.
    Forgo => NOTHING.for_movers(Use::Read),
    Abort => NOTHING.for_movers(Use::Write).shows().depends(Kind::Abort).does(Effects::CHANGE),
    /// Another task drops one of its futures.
    TakeAway => NOTHING.depends(Kind::Abort),
}

/// What the access test sees of reports, and how it takes one out.
#[cfg(test)]
pub(in crate::world) mod spy {
    use super::Verb;
    use crate::world::op::Place;
    use delay_formats::hash::{Domain, Fingerprint};
    use std::{
        cell::{Cell, RefCell},
        hash::Hash,
        panic::Location,
    };

    /// One report in the source of the cells.
    pub(in crate::world) type Source = (&'static Location<'static>, Verb);

    #[derive(Clone, Copy, Debug)]
    pub(in crate::world) struct Report {
        pub(in crate::world) source: Source,
        /// The address of the cell.
        pub(in crate::world) cell: usize,
        pub(in crate::world) place: Place,
        pub(in crate::world) aspect: u8,
    }

    thread_local! {
        pub(in crate::world) static TAKEN_OUT: Cell<Option<Source>> = const { Cell::new(None) };
        pub(in crate::world) static REPORTS: RefCell<Vec<Report>> = const { RefCell::new(Vec::new()) };
        /// While it is there, hashing an object lists its cells here, by address and hash, and hashes only the rest.
        pub(in crate::world) static CELLS: RefCell<Option<Vec<(usize, Fingerprint)>>> = const { RefCell::new(None) };
    }

    pub(in crate::world) fn lists<C>(cell: &C, value: &impl Hash) -> bool {
        let entry = (std::ptr::from_ref(cell).addr(), Fingerprint::of_value(Domain::Part, value));
        CELLS.with_borrow_mut(|cells| cells.as_mut().map(|cells| cells.push(entry)).is_some())
    }

    /// Returns false if this report is taken out.
    pub(in crate::world) fn hears(report: Report) -> bool {
        let is_heard = TAKEN_OUT.get() != Some(report.source);
        REPORTS.with_borrow_mut(|reports| reports.extend(is_heard.then_some(report)));
        is_heard
    }
}
