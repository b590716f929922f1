//! Every atomic operation of the program is a step.
//!
//! Every lock and channel is made of atomics, so this covers std, tokio and any other crate alike.

use super::{frames, shared::tsan::Verb, turns::Sim};
use crate::wire::{Code, Kind};

impl Sim {
    /// `may_be_last`: if this drops an `Arc`, another task may be about to drop the only other one.
    pub(super) fn access(&mut self, kind: Kind, address: usize, may_be_last: bool) {
        match frames::walk() {
            (_, Some(Code::Parking)) => {}
            (site, purpose) => {
                self.point(kind, (site.caller != 0 && (purpose.is_none() || may_be_last)).then_some(site), address);
            }
        }
    }
}

/// Performs an operation on the word at `address` as one step. `peek` reads the word.
pub(super) fn on_atomic<T: Into<u128>>(
    address: usize,
    verb: Verb,
    peek: impl Fn() -> T,
    mut perform: impl FnMut() -> bool,
) {
    let peek = || peek().into();
    let Some(mut sim) = Sim::enter() else {
        perform();
        return;
    };
    // An operation that is about to change nothing counts as a read, so that a loop which tries a lock is seen to spin.
    let changes = match verb {
        Verb::Load => false,
        Verb::Swap(value) => peek() != value,
        Verb::CompareExchange(expected) => peek() == expected,
        Verb::Store | Verb::Subtract | Verb::Update => true,
    };
    sim.access(if changes { Kind::Write } else { Kind::Read }, address, verb == Verb::Subtract && peek() <= 2);
    perform();
    if sim.model.me().pauses_after {
        sim.model.pause();
        sim.switch();
    }
}
