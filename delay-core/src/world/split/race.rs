//! Races: notices that an op which was joined to a step does not commute with an op of another process.
//!
//! The table lives as long as the search and ignores the order of uses. Each distinct step is made on the World at least once,
//! so the table is whole even where steps are looked up and states are merged.

use crate::{
    ids::{Object, Process},
    world::{
        World,
        access::Place,
        op::{Manner, Op, Pending},
    },
};
use delay_formats::{
    hash::IdMap,
    settings::splits::{Class, Key, Origin},
};

/// The part of an object that an op uses. Uses of different parts commute.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::world) enum Aspect {
    /// Messages, permits, a value.
    Contents,
    /// Room for more.
    Room,
    /// The messages of a broadcast that some receiver has yet to take.
    Kept,
    Senders,
    Receivers,
    /// How many handles there are, beyond whether there is one.
    Handles,
    /// The node that an endpoint is bound on.
    Host,
    /// The order of what is sent from an endpoint.
    Outbox,
    /// The stores of a node, which count as one.
    Stores,
}

/// How it is used.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::world) enum Use {
    Read,
    /// A read whose result no other process can change any more.
    Settled,
    Write,
    /// A change that at most enables an op that waits.
    Give,
    /// A change by an op that waits until it is possible.
    Take,
}

impl Use {
    /// Whether it matters that a later use by another process cannot come before this one.
    fn races_with(self, later: Self) -> bool {
        match self {
            Self::Settled => false,
            Self::Read => !matches!(later, Self::Read | Self::Settled),
            Self::Give => !matches!(later, Self::Give | Self::Take),
            Self::Write | Self::Take => true,
        }
    }
}

#[derive(Clone, Copy, Debug)]
struct Entry<P = Process> {
    aspect: Aspect,
    how: Use,
    joined: Option<Key>,
    /// None for several processes.
    by: Option<P>,
}

/// The uses of each place, by canonical names. The workers of a search merge theirs: after a `checkpoint`, one may go on where another has been.
#[derive(Clone, Debug, Default)]
pub struct Races(IdMap<u64, Vec<Entry<u64>>>);

/// The same by ids, to tell quickly that a use is not new.
#[derive(Debug, Default)]
pub(super) struct Entered(Vec<Vec<Entry>>);

impl World {
    /// The uses so far.
    pub fn race_table(&self) -> &Races {
        &self.splitting.races
    }

    /// Adds the uses that another worker has seen.
    pub fn merge_races(&mut self, other: &Races) {
        for (place, entries) in &other.0 {
            for entry in entries {
                self.add_named(*place, *entry);
            }
        }
    }

    /// The actor uses an object, which commits its step.
    #[inline]
    pub(in crate::world) fn uses(&mut self, object: Object, aspect: Aspect, how: Use) {
        self.note_use(Place::object(object), aspect, how);
        self.commit();
    }

    /// The same, of what is no object.
    #[inline]
    pub(in crate::world) fn uses_place(&mut self, place: Place, how: Use) {
        self.note_use(place, Aspect::Contents, how);
        self.commit();
    }

    /// Notes a use that commits nothing.
    #[inline]
    pub(in crate::world) fn note_use(&mut self, place: Place, aspect: Aspect, how: Use) {
        self.note_entry(place, aspect, how, self.splitting.phase.joined);
        if self.splitting.phase.mover.is_some() {
            self.note_for_movers(place, aspect, how);
        }
    }

    /// Notes a use that matters only to movers.
    #[inline]
    pub(in crate::world) fn note_for_movers(&mut self, place: Place, aspect: Aspect, how: Use) {
        if self.assumes_movers() {
            self.note_entry(place, aspect, how, self.splitting.phase.mover);
        }
    }

    /// The actor begins to wait for this use. An op that comes too early may keep it from ever happening.
    #[inline]
    pub(in crate::world) fn note_wanted(&mut self, object: Object, aspect: Aspect, how: Use) {
        self.note_entry(Place::object(object), aspect, how, None);
    }

    /// The clock may change a place from now on, if the execution lasts until then.
    pub(in crate::world) fn note_coming(&mut self, place: Place) {
        self.enter(place, Entry { aspect: Aspect::Contents, how: Use::Write, joined: None, by: None });
    }

    #[inline]
    fn note_entry(&mut self, place: Place, aspect: Aspect, how: Use, joined: Option<Key>) {
        self.enter(place, Entry { aspect, how, joined, by: Some(self.actor) });
    }

    #[inline]
    fn enter(&mut self, place: Place, new: Entry) {
        let covers = |known: &Entry| known.is_like(new) && (known.by.is_none() || known.by == new.by);
        if !self.splitting.entered.0.get(place.index()).is_some_and(|entries| entries.iter().any(covers)) {
            self.add_use(place, new);
        }
    }

    /// Room comes free for lazy sends. In tokio it is theirs at once, which shows if anything asks whether there is room.
    pub(in crate::world) fn frees_room(&mut self, object: Object) {
        let mut at = 0;
        while let Some(writer) = self.mailboxes[object.index()].writers.all().get(at).copied() {
            let waits = |pending: &&Pending| {
                matches!(pending.op, Op::Send { to, .. } | Op::Reserve(to) if to == object)
                    && pending.manner == Manner::Lazy
            };
            let site = self.process(writer).waiting().find(waits).map(|pending| pending.site);
            if let Some(site) = site {
                let joined = Some(Class::Poll.at(Origin::of(site)));
                self.enter(Place::object(object), Entry { aspect: Aspect::Room, how: Use::Give, joined, by: None });
            }
            at += 1;
        }
    }

    #[inline(never)]
    fn add_use(&mut self, place: Place, new: Entry) {
        // Before the first spawn nothing races.
        if self.journal.is_over || self.choices == 0 && self.is_alone() && new.by.is_some() {
            return;
        }
        let places = &mut self.splitting.entered.0;
        places.resize_with(places.len().max(place.index() + 1), Vec::new);
        new.add_to(&mut places[place.index()]);
        let Entry { aspect, how, joined, by } = new;
        let name =
            |by: Process| if by.is_environment() { u64::from(by.number()) } else { self.names.process_short(by) };
        self.add_named(place.name(&self.names), Entry { aspect, how, joined, by: by.map(name) });
    }

    fn add_named(&mut self, place: u64, new: Entry<u64>) {
        let mut entries = self.splitting.races.0.remove(&place).unwrap_or_default();
        for known in
            entries.iter().filter(|known| known.aspect == new.aspect && (known.by != new.by || new.by.is_none()))
        {
            for (first, later) in [(known, &new), (&new, known)] {
                // A mover's send is possible already, so more room changes nothing.
                let has_room = (first.aspect, first.how, later.how) == (Aspect::Room, Use::Take, Use::Give)
                    && first.joined.is_some_and(|key| key.class() == Class::Mover);
                if first.how.races_with(later.how) && !has_room {
                    self.races(first);
                }
            }
        }
        new.add_to(&mut entries);
        // What is given goes to a waiter, who may give up later. A look can tell that, even the giver's own.
        let uses = |how| entries.iter().filter(move |entry| (entry.aspect, entry.how) == (new.aspect, how));
        if uses(Use::Read).chain(uses(Use::Write)).next().is_some() {
            for give in uses(Use::Give).filter(|give| uses(Use::Take).any(|take| take.by != give.by)) {
                self.races(give);
            }
        }
        self.splitting.races.0.insert(place, entries);
    }

    fn races(&mut self, entry: &Entry<u64>) {
        match entry.joined {
            Some(key) if key.class() == Class::Mover => self.mark_racy(key),
            Some(key) => self.need(key),
            None => {}
        }
    }
}

impl<P: Copy + PartialEq> Entry<P> {
    fn add_to(self, entries: &mut Vec<Self>) {
        match entries.iter_mut().find(|known| known.is_like(self)) {
            Some(known) => known.by = known.by.filter(|by| Some(*by) == self.by),
            None => entries.push(self),
        }
    }

    #[inline]
    fn is_like(&self, other: Self) -> bool {
        (self.aspect, self.how, self.joined) == (other.aspect, other.how, other.joined)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_formats::settings::Granularity;

    #[test]
    fn a_race_between_the_uses_of_two_workers_is_noticed() {
        let [mut reads, mut writes] = [(); 2].map(|()| World::new(Granularity::Send));
        reads.reset();
        writes.reset();
        reads.begin_step(Process::BODY);
        reads.note_entry(Place::CLOCK, Aspect::Contents, Use::Read, Some(Class::Clock.key()));
        writes.note_coming(Place::CLOCK);
        assert!(reads.lacking_splits().is_empty() && writes.lacking_splits().is_empty());
        writes.merge_races(reads.race_table());
        assert!(writes.lacking_splits().has_class(Class::Clock));
    }
}
