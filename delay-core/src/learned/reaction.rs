//! What two runs of one [reaction](super) must have in common.
//!
//! A combinator asks in any order, and looks more or less often. What is asked for, what is given up and everything else that was
//! done, in its order, is the same.

use crate::world::{
    op::{ClockOp, Op, TaskOp},
    record::journal::Entry,
};
use delay_formats::hash::{Domain, Fingerprint};

/// Whether two stretches of ops are of one reaction.
#[inline]
pub(super) fn are_alike(one: &[Entry], other: &[Entry]) -> bool {
    one == other || Digest::of(one) == Digest::of(other)
}

/// The parts of a stretch of ops that count.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
struct Digest {
    /// In order.
    done: Fingerprint,
    /// In any order.
    asked: Fingerprint,
    /// How many waits were given up. Which, stands in another slot each time.
    given_up: u64,
}

impl Digest {
    #[cold]
    fn of(acts: &[Entry]) -> Self {
        let mut digest = Self::default();
        for entry in acts {
            let place = u64::from(entry.site.line()) << 32 | u64::from(entry.site.column());
            let print = Fingerprint::of_value(Domain::Observation, &entry.op).with(place);
            match entry.op {
                Op::Task(_, TaskOp::GiveUp(_)) => digest.given_up += 1,
                Op::Poll(_) => {}
                op if entry.waits && !matches!(op, Op::Clock(ClockOp::SleepFor(_))) => {
                    digest.asked = digest.asked.plus(print);
                }
                _ => digest.done = digest.done.and(print),
            }
        }
        digest
    }
}
