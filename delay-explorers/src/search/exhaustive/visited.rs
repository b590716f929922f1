//! What counts as visited: the three cache modes behind one insertion.

use super::cache::{
    Inserted,
    table::{Access, Memory, Table},
};
use crate::search::saved::Prints;
use delay_formats::{
    hash::{Domain, Fingerprint},
    settings::Fingerprints,
};
use std::{
    hash::Hash,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

/// One thread's access to a set of visited keys. It must not be held while waiting for another thread.
pub trait Visited: Sized {
    /// What threads share.
    type Set: Sync;

    /// Whether a state that was visited is not visited again.
    const MERGES: bool = true;
    /// Whether it asks for what decides the order of the choices, too.
    const ORDERED: bool = false;
    /// Nothing visited yet; within so many bytes, if there is anything to keep.
    fn nothing(fingerprints: Fingerprints, bytes_max: u64) -> Self::Set;
    /// What was saved; within so many bytes. None if they are too few.
    fn again(prints: &Prints, bytes_max: u64) -> Option<Self::Set>;
    /// What is to be saved. No worker has an access.
    fn prints(set: &Self::Set) -> Prints;
    /// An access.
    fn of(set: &Self::Set) -> Self;
    /// Whether one more state can be inserted. Once the memory is used up: no, until others give back what they claimed.
    fn has_room(&mut self) -> bool;
    /// Whether the state must be expanded: it is new, or was reached with more delays before. There must be room for it.
    fn insert<E: Hash>(&mut self, state: Fingerprint, explorer: &E, delays: u32) -> bool;
    /// Whether the state was visited.
    fn contains(&self, state: Fingerprint) -> bool;
    /// How many states there are, if no other thread has an access; else at most.
    fn count(&self) -> u64;
}

/// A table with the fingerprints that the settings ask for. Its slots have `SHORT` or `WIDE` words.
#[derive(Debug)]
pub enum AnyTable<const SHORT: usize, const WIDE: usize> {
    /// By fingerprints of 64 bits.
    Short(Table<1, SHORT>),
    /// By fingerprints of 128 bits.
    Wide(Table<2, WIDE>),
}

/// One thread's access to it.
#[derive(Debug)]
pub enum AnyAccess<const SHORT: usize, const WIDE: usize> {
    /// By fingerprints of 64 bits.
    Short(Access<1, SHORT>),
    /// By fingerprints of 128 bits.
    Wide(Access<2, WIDE>),
}

impl<const SHORT: usize, const WIDE: usize> AnyTable<SHORT, WIDE> {
    fn new(fingerprints: Fingerprints, memory: &Arc<Memory>) -> Self {
        match fingerprints {
            Fingerprints::Bits64 => Self::Short(Table::new(memory)),
            Fingerprints::Bits128 => Self::Wide(Table::new(memory)),
        }
    }

    fn again(fingerprints: Fingerprints, words: &[u64], memory: &Arc<Memory>) -> Option<Self> {
        match fingerprints {
            Fingerprints::Bits64 => Table::again(words, memory).map(Self::Short),
            Fingerprints::Bits128 => Table::again(words, memory).map(Self::Wide),
        }
    }

    fn words(&self) -> (Fingerprints, Vec<u64>) {
        match self {
            Self::Short(table) => (Fingerprints::Bits64, table.words()),
            Self::Wide(table) => (Fingerprints::Bits128, table.words()),
        }
    }

    fn access(&self) -> AnyAccess<SHORT, WIDE> {
        match self {
            Self::Short(table) => AnyAccess::Short(table.access()),
            Self::Wide(table) => AnyAccess::Wide(table.access()),
        }
    }
}

/// `cache = "state"`: program states.
pub type States = AnyAccess<1, 2>;

impl Visited for States {
    type Set = AnyTable<1, 2>;

    fn nothing(fingerprints: Fingerprints, bytes_max: u64) -> Self::Set {
        AnyTable::new(fingerprints, &Arc::new(Memory::new(bytes_max)))
    }

    fn again(prints: &Prints, bytes_max: u64) -> Option<Self::Set> {
        AnyTable::again(prints.fingerprints, &prints.states, &Arc::new(Memory::new(bytes_max)))
    }

    fn prints(set: &Self::Set) -> Prints {
        let (fingerprints, states) = set.words();
        Prints { fingerprints, states, ..Prints::default() }
    }

    fn of(set: &Self::Set) -> Self {
        set.access()
    }

    #[inline]
    fn has_room(&mut self) -> bool {
        match self {
            Self::Short(states) => states.has_room(),
            Self::Wide(states) => states.has_room(),
        }
    }

    #[inline]
    fn insert<E: Hash>(&mut self, state: Fingerprint, _: &E, _: u32) -> bool {
        is_new(match self {
            Self::Short(states) => states.insert([state.short()]),
            Self::Wide(states) => states.insert(state.words()),
        })
    }

    fn contains(&self, state: Fingerprint) -> bool {
        match self {
            Self::Short(states) => states.contains([state.short()]),
            Self::Wide(states) => states.contains(state.words()),
        }
    }

    #[inline]
    fn count(&self) -> u64 {
        match self {
            Self::Short(states) => states.count(),
            Self::Wide(states) => states.count(),
        }
    }
}

/// `cache = "state+explorer"`: program and explorer states, with the fewest delays each was reached with.
#[derive(Debug)]
pub struct Pairs {
    /// The pairs, each with a value that is the larger the fewer delays it was reached with.
    delays: AnyAccess<2, 3>,
    states: States,
}

impl Visited for Pairs {
    type Set = (AnyTable<2, 3>, AnyTable<1, 2>);

    const ORDERED: bool = true;

    fn nothing(fingerprints: Fingerprints, bytes_max: u64) -> Self::Set {
        let memory = Arc::new(Memory::new(bytes_max));
        (AnyTable::new(fingerprints, &memory), AnyTable::new(fingerprints, &memory))
    }

    fn again(prints: &Prints, bytes_max: u64) -> Option<Self::Set> {
        let memory = Arc::new(Memory::new(bytes_max));
        let delays = AnyTable::again(prints.fingerprints, &prints.pairs, &memory)?;
        Some((delays, AnyTable::again(prints.fingerprints, &prints.states, &memory)?))
    }

    fn prints((delays, states): &Self::Set) -> Prints {
        Prints { pairs: delays.words().1, ..States::prints(states) }
    }

    fn of((delays, states): &Self::Set) -> Self {
        Self { delays: delays.access(), states: states.access() }
    }

    fn has_room(&mut self) -> bool {
        self.states.has_room()
            && match &mut self.delays {
                AnyAccess::Short(delays) => delays.has_room(),
                AnyAccess::Wide(delays) => delays.has_room(),
            }
    }

    fn insert<E: Hash>(&mut self, state: Fingerprint, explorer: &E, delays: u32) -> bool {
        // Pitfall B.2: with a delta above 1, what was met with more delays than it needs is expanded again.
        self.states.insert(state, explorer, delays);
        let key = state.and(Fingerprint::of_value(Domain::Explorer, explorer));
        let value = u64::from(u32::MAX - delays) + 1;
        is_new(match &mut self.delays {
            AnyAccess::Short(delays) => delays.raise([key.short()], value),
            AnyAccess::Wide(delays) => delays.raise(key.words(), value),
        })
    }

    fn contains(&self, state: Fingerprint) -> bool {
        self.states.contains(state)
    }

    fn count(&self) -> u64 {
        self.states.count()
    }
}

#[inline]
fn is_new(inserted: Inserted) -> bool {
    match inserted {
        Inserted::New => true,
        Inserted::Known => false,
        Inserted::Full => crate::bug!("a state was reached and there is no room for it"),
    }
}

/// `cache = "off"`: every state counts as new.
#[derive(Debug)]
pub struct Nothing(Arc<AtomicU64>);

impl Visited for Nothing {
    type Set = Arc<AtomicU64>;

    const MERGES: bool = false;

    fn nothing(_: Fingerprints, _: u64) -> Arc<AtomicU64> {
        Arc::default()
    }

    fn again(prints: &Prints, _: u64) -> Option<Arc<AtomicU64>> {
        Some(Arc::new(prints.forgotten.into()))
    }

    fn prints(all: &Arc<AtomicU64>) -> Prints {
        Prints { forgotten: all.load(Ordering::Relaxed), ..Prints::default() }
    }

    fn of(all: &Arc<AtomicU64>) -> Self {
        Self(Arc::clone(all))
    }

    fn has_room(&mut self) -> bool {
        true
    }

    #[inline]
    fn insert<E: Hash>(&mut self, _: Fingerprint, _: &E, _: u32) -> bool {
        self.0.fetch_add(1, Ordering::Relaxed);
        true
    }

    fn contains(&self, _: Fingerprint) -> bool {
        true
    }

    fn count(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}
