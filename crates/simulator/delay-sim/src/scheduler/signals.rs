//! What a signal does to the thread of a program that receives it.
//!
//! The handler runs as a process of its own (`turns/signals.rs`). The receiving thread is held until the handler has returned, as if
//! the handler ran on its stack.

use super::{Scheduler, Wait, queue::Turn};

/// Whether a handler ends the present wait of a thread with `EINTR`.
#[derive(Clone, Copy, PartialEq, Eq, Default)]
pub(crate) enum Interruption {
    #[default]
    Never,
    /// As for `read`, which goes on after a handler with `SA_RESTART`.
    UnlessRestarted,
    /// As for `poll` and sleeps.
    Always,
    /// A handler has ended the wait.
    HasHappened,
}

#[derive(Default)]
pub(crate) struct Signals {
    /// The blocked signals, each as its [`bit`].
    pub(crate) mask: u64,
    /// A handler has interrupted the thread, and has not returned yet.
    pub(crate) is_held: bool,
    pub(crate) interruption: Interruption,
}

/// The bit of a `signal` in a mask.
pub(crate) const fn bit(signal: i32) -> u64 {
    1 << (signal - 1)
}

/// Holds a `thread` for a handler, which `restarts` calls if it has `SA_RESTART`.
pub(crate) fn hold(scheduler: &mut Scheduler, thread: usize, restarts: bool) {
    let signals = &mut scheduler.processes[thread].signals;
    signals.is_held = true;
    let ends_wait = signals.interruption == Interruption::Always
        || signals.interruption == Interruption::UnlessRestarted && !restarts;
    let wait = scheduler.blocked.iter().position(|it| it.process == thread && it.wait != Wait::Late);
    if let Some(at) = wait.filter(|_| ends_wait) {
        signals.interruption = Interruption::HasHappened;
        scheduler.blocked.remove(at);
        scheduler.enqueue(thread, Turn::Ranked);
    }
}

/// The running process is a handler that has returned, so its `thread` goes on.
pub(crate) fn release(scheduler: &mut Scheduler, thread: usize) {
    scheduler.processes[thread].signals.is_held = false;
    scheduler.order(scheduler.current, thread);
    if scheduler.suspended.extract_if(.., |process| *process == thread).count() > 0 {
        scheduler.queue.retain(|process| process != thread);
        scheduler.enqueue(thread, Turn::Ranked);
    }
}
