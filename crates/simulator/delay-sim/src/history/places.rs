//! Groups the steps at which a deviation would have a similar effect. Each group is a *place*.
//!
//! A place is a line of the user's code, a call of another crate, or a step within such a call. The weight of a place says how often
//! the search tries that place. The crate's module `places` is unrelated, and is about files.

use super::log::Entry;
use crate::wire::{Kind, REQUEST, Site, WITHIN_CALL, delay, mix};

/// The address of the choice whether a timeout expires.
pub(crate) const EXPIRY: usize = 0;

/// Weights of places. Bugs are usually in the user's own code, and few need a delay inside one call of a lock or channel.
pub(crate) const OWN: u32 = 16;
pub(crate) const RESUME: u32 = 8;
pub(crate) const CRATE: u32 = 4;

/// What races from a step on: it, the rest of its call, or the rest of its line in the user's code.
#[derive(Clone, Copy, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub(crate) struct Racing {
    pub(crate) step: bool,
    pub(crate) call: bool,
    pub(crate) line: bool,
    /// The rest of its line overlaps with a line of another process.
    pub(crate) overlaps: bool,
}

impl Entry {
    /// The place of this step and the weight of that place, if a deviation here is worth a try. `nth` counts the racing steps of
    /// the step's call.
    pub(crate) fn place(&self, racing: Racing, nth: u64) -> Option<(u64, u32)> {
        let Site { callee: _, caller, own } = self.site;
        let (place, weight) = match self.kind {
            Kind::Choice if self.is_request => (self.address as u64, REQUEST),
            Kind::Choice => (mix(caller.into(), self.address as u64), OWN),
            Kind::Resume if racing.call => (caller.into(), RESUME),
            Kind::End if racing.step => (mix(caller.into(), u64::MAX), RESUME),
            Kind::Count if racing.step => (mix(caller.into(), u64::MAX - 2), WITHIN_CALL),
            _ if own != 0 && self.is_new_line && racing.line => (own.into(), OWN),
            _ if self.is_new_call && racing.call => (caller.into(), CRATE),
            _ if self.too_late > 0 => (mix(caller.into(), nth), RESUME),
            _ if racing.step => (mix(caller.into(), nth), WITHIN_CALL),
            _ => return None,
        };
        Some((mix(place, weight.into()), weight))
    }

    /// The place that this step has if it races. A sweep needs the place before it can know whether the step races.
    pub(crate) fn place_before(&self) -> Option<u64> {
        self.place(Racing { step: true, call: true, line: true, overlaps: true }, 0).map(|(place, _)| place)
    }

    /// Whether it offers the choice to let a timeout expire.
    pub(crate) fn is_expiry(&self) -> bool {
        self.kind == Kind::Choice && self.address == EXPIRY && self.alternatives > 0
    }

    /// Whether a delay here can last past a timer.
    pub(crate) fn may_stall(&self) -> bool {
        self.kind != Kind::Choice && u32::from(self.alternatives) == delay::PAST_TIMER
    }

    /// The place of a delay after it.
    pub(crate) fn place_after(&self) -> u64 {
        mix(self.site.caller.into(), u64::MAX - 1)
    }
}
