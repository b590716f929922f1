//! The sleeps and timeouts of the program, which a late task can outlast.

use super::{frames, turns::Sim};
use crate::{
    model::Wait,
    wire::{Fact, Kind},
};

impl Sim {
    /// One of tokio's timers is polled, and has so much time `left`. Returns whether it has expired all the same.
    pub(super) fn poll_timer(&mut self, left: u64) -> bool {
        let is_timeout = std::mem::take(&mut self.model.me().is_timing_out);
        let (site, stack) = (frames::site(), frames::stack_hash().unwrap_or(0));
        self.model.me().timer = is_timeout.then_some(stack);
        if !is_timeout {
            if left > 0 && self.model.may_be_slow() {
                // The tasks of one thread race in no other way.
                self.point(Kind::Write, Some(site), 0);
                self.model.races_with_timers();
            }
            return false;
        }
        self.keep_stack();
        let is_cancelled = left > 0 && self.model.chooses_expiry(site, left);
        if is_cancelled {
            self.switch();
        } else {
            let deadline = self.model.clock.after(left);
            self.model.sets_timeout(stack, deadline);
            self.model.offers_expiry(stack, deadline);
        }
        is_cancelled
    }

    /// A thread is about to wait until `deadline`. Returns the hash of its stack, if that is a timeout of the program.
    pub(super) fn begin_timed_wait(&mut self, wait: &Wait, deadline: u64) -> Option<u64> {
        let stack = frames::stack_hash()?;
        self.model.learn(Fact::UsesTime, "");
        (*wait != Wait::Time).then(|| {
            self.model.sets_timeout(stack, deadline);
            stack
        })
    }

    pub(super) fn end_timed_wait(&mut self, stack: u64) {
        self.model.me().timeout = None;
        if self.model.me().has_timed_out {
            self.model.me().is_backing_out = true;
            self.model.times_out(stack);
        }
    }
}
