//! The records that the World keeps while ops are performed. Read `history.rs` first: a task's history, which is all that the task has
//! seen, is part of the state. Each other record, such as the journal or the undo log, serves one kind of search and costs nothing while
//! it is off.

pub mod access;
pub mod history;
pub mod journal;
pub(super) mod messages;
pub mod read_set;
pub(crate) mod undo;
pub(super) mod views;
pub mod waiters;

use access::Accesses;
use delay_formats::{coverage::LiveOnlyReason, settings::fault::Kind};
use journal::Journal;
use read_set::ReadSet;
use views::Views;

/// The recorders of a search.
#[derive(Debug, Default)]
pub struct Recorder {
    /// What the actor does while it is polled, for learning.
    pub journal: Journal,
    /// What the step touches that others touch too, for partial-order reduction.
    pub accesses: Accesses,
    /// What the step looks at, for the transition cache.
    pub(in crate::world) read_set: ReadSet,
    /// How copies of a task see what they have seen, for symmetry.
    pub(in crate::world) views: Views,
    /// None of these is on, and no step is kept for undo. Found out when an execution begins, and cleared by what turns one on.
    pub(in crate::world) is_idle: bool,
    /// Why the program has to be executed live, a bit for each reason. Invariant: a function of the steps that were made and not of the
    /// worker that made them, so one that has found a reason goes on noting the others.
    pub(crate) live_only: u32,
    /// The same, of what would only have mattered while the journal was open.
    pub(in crate::world) also_live_only: u32,
    /// Kinds of faults for which the program has what they need, a bit each: an endpoint, a node.
    pub possible_faults: u8,
    /// Those for which there was something to happen to: a message, a node.
    pub met_faults: u8,
    /// The longest duration that any execution has used: a sleep, a timeout, or a deadline computed from an `Instant`.
    pub longest_wait: Wait,
    #[cfg(feature = "test-hooks")]
    pub(crate) mask: Option<Mask>,
}

impl Recorder {
    /// From here on something may be recorded, until the execution is over.
    #[inline]
    pub(crate) fn wake(&mut self) {
        self.is_idle = false;
    }

    /// From here on, what the actor does is written down.
    #[inline]
    pub(crate) fn open_journal(&mut self) {
        self.wake();
        self.journal.open();
    }

    /// From the next step on, accesses are noted, or they are not.
    pub(crate) fn note_accesses(&mut self, is_wanted: bool) {
        self.accesses.is_wanted = is_wanted;
        self.is_idle &= !is_wanted;
    }

    /// The program does what cannot be done again without its tasks, or taken back.
    #[inline]
    pub(crate) fn force_live(&mut self, why: LiveOnlyReason) {
        self.live_only |= why.bit();
    }

    /// All such things that it does, a bit each.
    pub fn live_only_reasons(&self) -> u32 {
        self.live_only | self.also_live_only
    }

    pub(in crate::world) fn make_possible(&mut self, kinds: &[Kind]) {
        for kind in kinds {
            self.possible_faults |= 1 << *kind as u8;
            self.met_faults |= u8::from(!kind.is_of_messages()) << *kind as u8;
        }
    }

    /// Whether a test of the engine leaves this out.
    #[inline]
    #[cfg_attr(
        not(feature = "test-hooks"),
        expect(clippy::unused_self, unused_variables, reason = "there are no hooks")
    )]
    pub fn masks(&self, mask: Mask) -> bool {
        #[cfg(feature = "test-hooks")]
        return self.mask == Some(mask);
        #[cfg(not(feature = "test-hooks"))]
        false
    }
}

/// What a test of the engine can leave out of the fingerprint, to show what would be missed without it. It takes the feature `test-hooks`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum Mask {
    /// The states of monitors.
    Monitors,
    /// The observed values.
    Observed,
    /// The order of the messages in a FIFO mailbox.
    Order,
    /// How often a message is queued: contents are combined by XOR.
    Multiplicity,
    /// That a receive found nothing, and that a task had its turn.
    Empty,
    /// That a mailbox is closed, or its senders are gone.
    Closed,
    /// The sender's history, where it names an opaque message.
    Origin,
    /// Pending timers and when they run out.
    Timers,
    /// How many tasks and objects a task has made, and how often it drew.
    Counters,
    /// What is stored.
    Storage,
    /// How many faults of each kind can still happen.
    Budgets,
    /// Canonical names: tasks are named by their order of creation instead.
    Names,
    /// What the value behind a lock, or a watched value, is a function of.
    Version,
    /// Looking at violations before the cache: only states that are new are looked at.
    Violations,
    /// The fewest delays a state was met with: it is not expanded again.
    Delays,
}

/// A span of virtual time that the program has used.
#[derive(Clone, Copy, Debug, Default)]
pub struct Wait {
    /// The length of the span.
    pub nanos: u64,
    /// The sleep or timeout; none for a deadline that was only computed.
    pub site: Option<delay_formats::site::Site>,
}
