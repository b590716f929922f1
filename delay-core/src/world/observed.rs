//! What processes show of their states, for the invariants over it.
//!
//! Invariant: who changed a value last is none of its print, so that the step of one who changes it looks at it first.

use super::{
    World,
    access::Place,
    journal::Act,
    parts::{Part, PartState, Seen},
    split::race::Use,
};
use delay_formats::{
    coverage::LiveOnlyReason,
    hash::{Domain, Fingerprint, IdMap, IdSet},
};

/// The values under all names.
#[derive(Debug, Default)]
pub(super) struct ObservedValues {
    /// The numbers of all names that any execution has shown something under.
    names: IdMap<Fingerprint, u32>,
    /// Under each name, what is shown in this execution; no print, if nothing is.
    pub(super) values: Vec<Fingerprint>,
    /// All of them, as a bag.
    pub(super) bag: Fingerprint,
    /// The bags of which invariants were seen to hold.
    held: IdSet<Fingerprint>,
}

/// Most bags that are remembered; what shows another is executed.
const HELD_MAX: usize = 1 << 22;

impl ObservedValues {
    pub(super) fn reset(&mut self) {
        self.values.clear();
        self.bag = Fingerprint::default();
    }
}

impl World {
    /// An invariant with a name of this print is registered. In a step, that is shown as values are: of what it holds, is not known yet.
    pub fn note_invariant(&mut self, name: Fingerprint, is_first: bool) {
        if self.choices == 0 {
            return;
        }
        if is_first {
            // Who showed something before does not know that nobody looked.
            self.beyond_step(LiveOnlyReason::Invariants);
        }
        self.observe_value(name, name);
    }

    /// The actor shows another value under a name; both in one print.
    pub fn observe_value(&mut self, name: Fingerprint, value: Fingerprint) {
        self.journal.note(|| Act::Observe(name, value));
        self.cannot_reduce("observe(..) (an invariant looks at states, of which it leaves some out)");
        self.shared_op();
        self.uses_place(Place::OBSERVED, Use::Write);
        let shown = &mut self.shown;
        let next = shown.names.len() as u32;
        let number = *shown.names.entry(name).or_insert(next) as usize;
        if shown.values.len() <= number {
            shown.values.resize(number + 1, Fingerprint::default());
        }
        if self.looked.is_open() {
            self.looked.note(Seen::Part(Part::shown(number)));
        }
        let before = self.shown_print(number);
        self.shown.values[number] = value;
        let after = self.shown_print(number);
        self.sum = self.sum.minus(before).plus(after);
        self.shown.bag = self.shown.bag.minus(before).plus(after);
    }

    /// What is shown under a name, as a part.
    pub(super) fn look_at_shown(&self, number: usize) -> PartState {
        let identity = Fingerprint::of(Domain::Monitor).and(self.shown.values[number]);
        PartState { is_shown: true, ..PartState::of(identity, self.shown_print(number)) }
    }

    /// What the value under a name adds to the fingerprint: it decides what an invariant will say.
    pub(super) fn shown_print(&self, number: usize) -> Fingerprint {
        #[cfg(feature = "test-hooks")]
        if self.masks(super::masked::Part::Observed) {
            return Fingerprint::default();
        }
        self.shown.values.get(number).copied().unwrap_or_default()
    }

    /// The invariants hold of what is shown.
    pub(crate) fn note_invariants_hold(&mut self) {
        if self.shown.held.len() < HELD_MAX {
            self.shown.held.insert(self.shown.bag);
        }
    }

    /// Whether invariants are known to hold of this bag of values.
    #[inline]
    pub fn invariants_hold_of(&self, bag: Fingerprint) -> bool {
        bag == Fingerprint::default() || self.shown.held.contains(&bag)
    }
}
