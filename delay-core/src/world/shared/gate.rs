//! A gate: what the World knows of something that threads share. Like a futex, it is a word that processes can block on;
//! `delay::stdlib` gives the bits their meaning. There is no queue: whoever is granted first goes first.
//!
//! `const fn new` cannot reach the World, so a gate is made at its first use and named after its first user. That name is no function of
//! another user's history, so nothing here can be learnt.

use super::{Change, Kind};
use crate::{
    ids::{Object, Process},
    name::Names,
    world::{
        World,
        split::race::{Aspect, Use},
    },
};
use delay_formats::hash::{Domain, Fingerprint};

/// The state of a gate.
#[derive(Clone, Debug, Default, Hash)]
pub struct Gate {
    /// What its first user had seen: says which of the program's objects it is, even after a checkpoint.
    birth: Fingerprint,
    /// What the value behind it is a function of.
    pub version: Fingerprint,
    pub word: u32,
    pub holders: Vec<Process>,
    /// Who waits to be called, by name. A change of the version or the word calls all.
    pub seated: Vec<Process>,
}

/// What a process blocks for.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum Until {
    /// None of these bits is set.
    Clear(u32),
    /// One of these bits is set.
    Set(u32),
    /// This process is seated no more.
    Called(Process),
}

/// How an op uses a gate: see `split/race.rs`.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Usage {
    Read,
    /// A write that may turn out to change nothing.
    Try,
    Write,
    Give,
    Take,
}

impl Gate {
    pub fn lets_through(&self, until: Until) -> bool {
        match until {
            Until::Clear(bits) => self.word & bits == 0,
            Until::Set(bits) => self.word & bits != 0,
            Until::Called(process) => !self.seated.contains(&process),
        }
    }

    /// All that an op's result can depend on.
    pub fn contents(&self) -> Fingerprint {
        self.version.with(u64::from(self.word))
    }

    pub(super) fn fingerprint(&self, names: &Names) -> Fingerprint {
        // Holders are for reports.
        let Self { birth, version: _, word: _, holders: _, seated } = self;
        seated.iter().fold(birth.and(self.contents()), |print, process| print.and(names.process_print(*process)))
    }
}

impl World {
    pub fn create_gate(&mut self) -> Object {
        self.meet_threads();
        self.create_shared(Kind::Gate(Gate { birth: self.actors_mark(), ..Gate::default() }))
    }

    /// What a value that the actor makes now is a function of.
    pub fn actors_mark(&self) -> Fingerprint {
        self.version(Fingerprint::default(), Change::Opaque)
    }

    pub fn gate(&self, object: Object) -> &Gate {
        match &self.shared(object).kind {
            Kind::Gate(gate) => gate,
            kind => crate::bug!("{object:?} is {kind:?}"),
        }
    }

    /// The actor begins an op on a gate. Its first user is not alone with it, as the creators of other objects are.
    pub fn use_gate(&mut self, object: Object, usage: Usage) {
        let how = match usage {
            Usage::Read => Use::Read,
            Usage::Try | Usage::Write => Use::Write,
            Usage::Give => Use::Give,
            Usage::Take => Use::Take,
        };
        self.uses(object, Aspect::Contents, how);
        self.shared_op();
        self.observe_result(object, usage as u64);
    }

    /// The actor learns something in such an op.
    pub fn see_at_gate(&mut self, seen: Fingerprint) {
        self.observe_print(self.actor, Fingerprint::of(Domain::Observation).and(seen));
    }

    pub fn change_gate(&mut self, object: Object, change: impl FnOnce(&mut Gate)) {
        let Kind::Gate(gate) = &mut self.shared[object.index()].kind else { crate::bug!("{object:?} is no gate") };
        let before = (gate.version, gate.word);
        change(gate);
        if before != (gate.version, gate.word) {
            gate.seated.clear();
        }
        gate.seated.sort_by(|a, b| self.names.cmp_processes(*a, *b));
        self.update(object);
    }
}
