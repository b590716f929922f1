//! What a rule has besides its object: the history of the *actor*, which is the task that performs the op, and a way for the rule's
//! [cells](super) to report.

use super::{Ledger, verb::Verb};
use crate::{
    ids::{Message, Object, Process, Slot},
    name::Names,
    world::{
        assume::{Assumption, Entry, Use, aspect},
        op::{Change, Content, Handle, Place, Ticket},
        record::{Mask, access::Kind},
    },
};
use delay_formats::{
    coverage::LiveOnlyReason,
    hash::{Domain, Fingerprint},
    settings::splits::Key,
};

/// An op on one place, while it is performed.
pub struct Cx<'w> {
    pub(super) ledger: &'w mut Ledger,
    pub(super) place: Place,
    /// Where partial-order reduction has the accesses.
    pub(super) depends_at: Place,
    pub(super) ticket: Ticket,
    /// In its first poll, the creator of an object is still alone with it.
    may_be_private: bool,
    /// The op that is granted or given up, if it is one that waits.
    waiter: Option<Waiter>,
    pub(in crate::world) effects: Effects,
    /// The task that the explorer hears a message has come from.
    pub(in crate::world) sender: Process,
    /// What a granted op shows its task.
    pub(in crate::world) seen: Option<Fingerprint>,
    pub(in crate::world) has_observed: bool,
}

/// An op that waits.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub struct Waiter {
    pub task: Process,
    pub slot: Slot,
    /// Tells it from the other ops of its task, in every execution.
    pub mark: u64,
}

/// What the door has to do after an op.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::world) struct Effects(u8);

impl Effects {
    pub(in crate::world) const NONE: Self = Self(0);
    /// Something has changed that the fingerprint leaves out.
    pub(in crate::world) const COUNT: Self = Self(1);
    /// The fingerprint has.
    pub(in crate::world) const CHANGE: Self = Self(3);
    /// And what any waiter can do; or only what depends on a message that has come, or gone.
    pub(in crate::world) const WAKE: Self = Self(4 | 3);
    pub(in crate::world) const ARRIVAL: Self = Self(8 | 3);
    pub(in crate::world) const DEPARTURE: Self = Self(16 | 3);
    /// A full mailbox has room again.
    pub(in crate::world) const ROOM: Self = Self(32);
    /// A message has arrived twice.
    pub(in crate::world) const TWICE: Self = Self(64);
    /// A budget for faults of messages is used up.
    pub(in crate::world) const SPENT: Self = Self(128);

    #[inline(always)]
    pub(in crate::world) fn has(self, other: Self) -> bool {
        self.0 & other.0 == other.0
    }

    #[inline(always)]
    pub(in crate::world) fn add(&mut self, other: Self) {
        self.0 |= other.0;
    }
}

/// Reads cells for a print, or to see whether an op is ready. It remembers which: that is what the op waits for.
#[derive(Clone, Copy, Debug)]
pub struct Look {
    pub(super) ticket: Ticket,
    aspects: u16,
    /// What waiting for the first of them means to partial-order reduction.
    kind: Option<Kind>,
}

impl Default for Look {
    #[inline(always)]
    fn default() -> Self {
        Self { ticket: Ticket::NONE, aspects: 0, kind: None }
    }
}

impl Look {
    #[inline(always)]
    pub(in crate::world) fn by(handle: Handle) -> Self {
        Self { ticket: handle.ticket, ..Self::default() }
    }

    #[inline(always)]
    pub(super) fn at(&mut self, aspect: u8, kind: Kind) {
        self.aspects |= 1 << aspect;
        self.kind = self.kind.or(Some(kind));
    }
}

/// Why the readiness of an op is an access after all.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::world) enum Probe {
    /// The actor learns whether it is ready.
    Polled,
    /// The op is ready, and that keeps other ops of the actor from winning.
    Ahead,
    /// The actor goes on by another op.
    PassedOver,
    /// The actor begins to wait, and an op that comes too early may keep this one from ever happening.
    Wanted,
}

impl Ledger {
    #[inline(always)]
    pub(in crate::world) fn at(&mut self, place: Place) -> Cx<'_> {
        let (ticket, effects, sender) = (Ticket::NONE, Effects::NONE, self.actor());
        Cx {
            ledger: self,
            place,
            depends_at: place,
            ticket,
            may_be_private: true,
            waiter: None,
            effects,
            sender,
            seen: None,
            has_observed: false,
        }
    }

    /// `is_public`: other tasks may have had the object before its creator.
    #[inline]
    pub(in crate::world) fn on(&mut self, handle: Handle, waiter: Option<Waiter>, is_public: bool) -> Cx<'_> {
        Cx { ticket: handle.ticket, waiter, may_be_private: !is_public, ..self.at(Place::object(handle.object)) }
    }
}

impl Cx<'_> {
    /// The one way into the table of races, the accesses and the ends of steps.
    #[inline(always)]
    #[cfg_attr(test, track_caller)]
    #[cfg_attr(not(test), expect(unused_variables, reason = "the access test tells cells apart by their addresses"))]
    pub(super) fn report<T>(&mut self, cell: &T, aspect: u8, verb: Verb) -> bool {
        #[cfg(test)]
        {
            let (source, cell) = ((std::panic::Location::caller(), verb), std::ptr::from_ref(cell).addr());
            if !super::spy::hears(super::spy::Report { source, cell, place: self.place, aspect }) {
                return false;
            }
        }
        let (meaning, place) = (verb.meaning(), self.place);
        if meaning.shows && self.ledger.inside.is_some() {
            self.show();
        }
        if let Some(how) = meaning.races {
            self.ledger.note_use(place, aspect, how);
        }
        if let Some((aspect, how)) = meaning.also {
            self.ledger.note_use(place, aspect, how);
        }
        if let Some(how) = meaning.for_movers {
            self.ledger.note_for_movers(place, aspect, how);
        }
        if meaning.is_alone {
            self.ledger.need_own_step();
        } else if meaning.commits {
            self.ledger.commit();
        }
        if let Some(kind) = meaning.depends.filter(|_| self.ledger.recorder.accesses.is_wanted) {
            self.ledger.recorder.accesses.push(self.depends_at, kind);
        }
        self.effects.add(meaning.effects);
        true
    }

    #[inline(always)]
    fn show(&mut self) {
        if !(self.may_be_private && self.ledger.is_private(self.place)) {
            self.ledger.leave_inside();
        }
    }

    /// Reports what an op waits for.
    #[inline]
    pub(in crate::world) fn probe(&mut self, look: Look, why: Probe) {
        let (ledger, place) = (&mut *self.ledger, self.place);
        let Some(kind) = look.kind else { return };
        if why != Probe::Wanted && ledger.recorder.accesses.is_wanted {
            ledger.recorder.accesses.push(place, if why == Probe::PassedOver { kind } else { Kind::Write });
        }
        let mut aspects = look.aspects;
        while aspects != 0 {
            let aspect = aspects.trailing_zeros() as u8;
            aspects &= aspects - 1;
            match why {
                Probe::Polled => ledger.note_use(place, aspect, Use::Read),
                Probe::Ahead => ledger.note_use(place, aspect, Use::Settled),
                Probe::Wanted => {
                    ledger.enter(place, Entry { aspect, how: Use::Take, joined: None, by: Some(ledger.actor()) });
                }
                Probe::PassedOver => {}
            }
        }
    }

    /// The clock may change this place from now on, if the execution lasts until then.
    pub(in crate::world) fn expect_change(&mut self) {
        self.ledger.enter(self.place, Entry { aspect: aspect::CONTENTS, how: Use::Write, joined: None, by: None });
    }

    /// Room comes free for a lazy send, which this split would make eager. In tokio the room is its own at once, and a look can tell.
    pub(in crate::world) fn hand_room_to(&mut self, split: Key) {
        self.ledger.enter(self.place, Entry { aspect: aspect::ROOM, how: Use::Give, joined: Some(split), by: None });
    }

    /// The ledger, for the engine's own rules.
    #[inline(always)]
    pub(in crate::world) fn ledger(&mut self) -> &mut Ledger {
        self.ledger
    }

    #[inline]
    pub(in crate::world) fn object(&self) -> Object {
        self.place.as_object().unwrap_or_else(|| crate::bug!("{:?} is no object", self.place))
    }

    /// The task that performs the op.
    #[inline]
    pub fn actor(&self) -> Process {
        self.ledger.actor()
    }

    pub fn names(&self) -> &Names {
        &self.ledger.names
    }

    /// The op that is granted or given up.
    pub fn waiter(&self) -> Waiter {
        self.waiter.unwrap_or_else(|| crate::bug!("this op does not wait"))
    }

    /// A waiter in the object's queue has what it waits for.
    pub fn hand_over(&mut self, waiter: Waiter) {
        self.ledger.handed.push(waiter);
    }

    /// The actor learns this. The door does it for an op that only answers a number.
    pub fn see(&mut self, seen: Fingerprint) {
        if self.waiter.is_some() {
            self.seen = Some(seen);
        } else {
            self.tell(seen);
            self.ledger.observe_of(self.ledger.names.object_print(self.object()), seen);
        }
    }

    pub fn see_number(&mut self, number: u64) {
        self.see(Fingerprint::default().with(number));
    }

    /// The answer depends on this, which the actor's history has already.
    pub fn tell(&mut self, seen: Fingerprint) {
        self.has_observed = true;
        self.ledger.tell(seen);
    }

    /// The version of a value after a change by the actor.
    pub fn version(&self, old: Fingerprint, change: Change) -> Fingerprint {
        if self.ledger.recorder.masks(Mask::Version) {
            return Fingerprint::of(Domain::Version);
        }
        self.ledger.version(old, change)
    }

    /// A new message of the actor, and what it is.
    pub fn new_message(&mut self, content: Content) -> (Message, Fingerprint) {
        let to = self.ledger.names.object_short(self.object());
        (self.ledger.next_message(), self.ledger.value_print(self.actor(), to, content))
    }

    /// The op cannot be applied again without its task.
    pub fn force_live(&mut self, why: LiveOnlyReason) {
        self.ledger.force_live_step(why);
    }

    pub fn refute(&mut self, assumption: Assumption) {
        self.ledger.refute(assumption);
    }
}
