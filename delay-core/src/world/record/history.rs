//! What a task has seen, and what is counted for it: all that its behaviour is a function of.
//!
//! The history is kept apart from the rest of the task's state, which other tasks read and change. Whether they wake the task
//! does not depend on what the task has seen, and steps are cached by what they read.
//!
//! Sampling does not hash histories until an op must become a step of its own, because nothing else in a sample depends
//! on them. The runs that check determinism do hash them.

use delay_formats::hash::{Domain, Fingerprint};

/// The history of one task.
#[derive(Clone, Copy, Debug, Default)]
pub struct History {
    /// Hash of everything observed since the start, or of the last checkpoint and everything since.
    pub(in crate::world) local: Fingerprint,
    /// What that was at its start, shortened.
    pub(in crate::world) initial: u32,
    /// `local` goes back to a checkpoint.
    pub(in crate::world) has_forgotten: bool,
    pub(in crate::world) spawned: u32,
    pub(in crate::world) created: u32,
    pub(in crate::world) drawn: u32,
    /// Handles it made that their object tells apart.
    pub(in crate::world) handed: u32,
    /// In which order those were made that were made in steps, and what it had seen then: it forgets that at no checkpoint, since it may have them still.
    /// Begins with that of its spawner, whose handles it may have.
    pub(in crate::world) made: Fingerprint,
    /// How many handles its spawner had made by then.
    pub(in crate::world) inherited: u32,
    /// Cached part of the state's fingerprint.
    pub(in crate::world) print: Fingerprint,
}

impl History {
    /// Nothing was seen yet.
    pub(in crate::world) fn begin(local: Fingerprint) -> Self {
        Self { local, initial: local.short() as u32, ..Self::default() }
    }

    /// The same of one that was spawned by another with this history.
    pub(in crate::world) fn inherit(&mut self, from: &Self) {
        self.inherited = from.handed;
        if from.made != Fingerprint::default() {
            self.made = from.made.and(self.local);
        }
    }

    /// Whether it may have seen nothing yet.
    pub(in crate::world) fn is_fresh(&self) -> bool {
        self.initial == self.local.short() as u32
    }

    /// Numbers a new handle of the task, of the kind that an object tells apart. The handles of the set-up are the same in
    /// each execution.
    pub(in crate::world) fn hand_out(&mut self, in_step: bool) -> u32 {
        let number = self.handed;
        self.handed += 1;
        if in_step {
            self.made = self.made.and(self.local).with(self.counted()).with(u64::from(self.drawn));
        }
        number
    }

    /// Something was observed: by the short print of the name of what it is about, the kind of op and outcome, and what was seen if anything was.
    #[inline]
    pub(in crate::world) fn observe(&mut self, about: u64, kind: u64, seen: Option<Fingerprint>) {
        self.local = Self::after(self.local, about, kind, seen);
    }

    /// What was seen after that, where this was before.
    #[inline]
    pub(in crate::world) const fn after(
        before: Fingerprint,
        about: u64,
        kind: u64,
        seen: Option<Fingerprint>,
    ) -> Fingerprint {
        // What it is about is a hash, and so is what was seen: what the op was and what came of it can be added to them.
        let word = about.wrapping_add((Domain::Observation as u64) << 56 | kind);
        match seen {
            Some(seen) => before.with_added(seen, word),
            None => before.with(word),
        }
    }

    /// What tells a value from others: what its owner, by the short print of its name, had observed, and where it goes.
    #[inline]
    pub(in crate::world) fn origin(&self, owner: u64, to: u64) -> Fingerprint {
        const ODD: [u64; 2] = [0xE703_7ED1_A0B4_28DB, 0xA076_1D64_78BD_642F];
        let counts = self.counted().wrapping_add(u64::from(self.drawn).wrapping_mul(ODD[0])).wrapping_mul(ODD[1]);
        self.local.with((owner.rotate_left(1) ^ to ^ Domain::Message as u64).wrapping_add(counts))
    }

    /// All of it, of one with this name.
    pub fn of(&self, name: Fingerprint) -> Fingerprint {
        name.and(self.local).with(self.counted()).with(u64::from(self.drawn))
    }

    /// What its k-th spawn begins with. With the counters: a child may hold what its parent drew or created.
    pub(in crate::world) fn of_child(&self, k: u32) -> Fingerprint {
        Fingerprint::of(Domain::Process).and(self.of(Fingerprint::default())).with(u64::from(k))
    }

    /// What a task that joins it observes: how it ended, and what its result is a function of.
    pub(in crate::world) fn result(&self, status: u64) -> Fingerprint {
        self.of(Fingerprint::default()).with(status)
    }

    /// What it spawned and made so far.
    #[inline]
    pub(in crate::world) fn counted(&self) -> u64 {
        u64::from(self.spawned) << 32 | u64::from(self.created)
    }

    /// What the future of the task with this name depends on.
    pub(in crate::world) fn fingerprint(&self, name: Fingerprint) -> Fingerprint {
        // A handle is named by its rank among those that are left: how many there were tells nothing.
        let Self {
            local,
            initial: _,
            has_forgotten: _,
            spawned: _,
            created: _,
            drawn,
            handed: _,
            made: _,
            inherited: _,
            print: _,
        } = self;
        // Pitfall B.8: a checkpoint replaces `local`, and leaves what is counted here.
        Fingerprint::of(Domain::History).and(name).and(*local).with(u64::from(*drawn)).with(self.counted())
    }
}
