//! tokio's `Sleep`s, from which a library or the user can build a timeout.
//!
//! A `Sleep` that is polled beside other work looks like any other, until that work wins and the program drops or resets the
//! `Sleep`. So each poll is a choice whether the timer expires first, which is offered to the search only in hindsight.

use crate::{
    history::{log::Offer, table::Table},
    scheduler::Scheduler,
};
use std::collections::BTreeSet;

/// Each `Sleep` is known by its address.
#[derive(Default)]
pub(crate) struct Sleeps {
    /// The steps of the choices that are not offered yet.
    choices: Table<usize, Vec<u32>>,
    /// The sleeps that the schedule has let expire. tokio's driver may not have fired them yet.
    pub(crate) expired: BTreeSet<usize>,
}

impl Sleeps {
    pub(crate) fn has_choices(&self, sleep: usize) -> bool {
        self.choices.contains_key(&sleep)
    }

    /// The `Sleep` has fired or is gone, or has a new deadline.
    pub(crate) fn forget_choices(&mut self, sleep: usize) {
        self.choices.remove(&sleep);
    }

    /// The last step was the choice whether this `Sleep` expires.
    pub(crate) fn holds_back_expiry(&mut self, scheduler: &mut Scheduler, sleep: usize) {
        scheduler.history.log.set_offer(scheduler.steps, Offer::Withdrawn);
        self.choices.entry(sleep).or_default().push(scheduler.steps);
    }

    /// The program drops or resets a `Sleep` that has not fired. One that a shorter timeout cuts off is not meant to fire.
    pub(crate) fn sleep_loses(&self, scheduler: &mut Scheduler, sleep: usize) {
        if !scheduler.me().has_hit_timeout {
            for step in self.choices.get(&sleep).into_iter().flatten() {
                scheduler.history.log.set_offer(*step, Offer::Made);
            }
        }
    }
}
