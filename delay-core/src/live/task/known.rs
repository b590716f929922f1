//! What a thread has found out about the program in all its executions.

use std::{cell::Cell, rc::Rc, time::Duration};

/// What the waits of a search have turned out to be for.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub(crate) enum Waker {
    #[default]
    Unknown,
    /// Tasks that were interrupted while they held a lock.
    Interrupted,
    /// Any task. From then on each poll has thread-locals of its own.
    Task,
    /// Threads outside the test.
    Outside,
}

#[derive(Debug, Default)]
pub(crate) struct Known {
    pub(crate) waker: Cell<Waker>,
    /// A deadlock was given time to be none.
    pub(crate) was_in_vain: Cell<bool>,
    /// The timeouts that were not waited for.
    pub(crate) skipped: Cell<Duration>,
    /// Where memory is watched, what std's clock last showed to a task. It does not run by itself then.
    pub(crate) shown: Cell<Duration>,
    /// The program has asked how much time has passed since a reading of the clock.
    pub(crate) measures_time: Cell<bool>,
    /// A timer has started its wait again, because the time of day was not part of the state.
    pub(crate) has_restarted_timer: Cell<bool>,
    /// The test body has returned.
    pub(crate) has_returned: Cell<bool>,
    /// What could not be looked into, a bit each of `Corner`.
    pub(crate) corners: Cell<u32>,
}

impl Known {
    pub(crate) fn of_thread() -> Rc<Self> {
        thread_local!(static KNOWN: Rc<Known> = Rc::default());
        KNOWN.with(Rc::clone)
    }

    pub(crate) fn learn(&self, waker: Waker) {
        self.waker.update(|known| known.max(waker));
    }
}
