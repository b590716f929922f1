//! Tells a test that a late task breaks from one that only gives up on it.
//!
//! A test gives up if a timeout expires and it fails without going on. It has gone on if the failing task has since
//! made a call that it never made before, or if the same timeout was set again, as in a retry. Drops and joins do not
//! count: they only pass the timeout on.
//!
//! Every timeout that guards against a hang expires under some lateness, so a test that only gives up counts as passed.
//! A failure also counts as a pass if the test did not wait for a task that is over 100 ms late, or if it slept for its
//! tasks in a way that is safe on a single thread.

use super::{BODY, Model, lateness::ROUNDING, table::Table};
use crate::wire::{Fact, LATENESS, MILLISECOND};
use std::collections::BTreeSet;

/// A test that tidies up before it fails has gone on, but its panic shows the cause.
const TIMEOUT_WORDS: [&str; 6] = ["Elapsed", "has elapsed", "Timeout", "TimedOut", "timed out", ".is_ok()"];

/// A process, and the task that it polls; 0 for none. `current_thread` runs all its tasks in one process.
type Who = (usize, u64);

/// A step at which the search may let a timeout expire.
struct Expiry {
    step: u32,
    stack: u64,
    deadline: u64,
}

#[derive(Default)]
struct Progress {
    /// The hashes of the stacks of its calls.
    calls: BTreeSet<u64>,
    /// The step of its last new call, and of the one before if that call is still under way.
    went_on: u32,
    before: Option<u32>,
    /// This poll follows a sleep that ended while a task was late.
    has_overslept: bool,
    /// The timeouts that could have expired in this poll, and in the one before.
    offered: Vec<Expiry>,
    earlier: Vec<Expiry>,
}

#[derive(Default)]
pub(super) struct Guards {
    progress: Table<Who, Progress>,
    /// By who and where: the step and the time of each timeout that has expired since the lateness, and is not set again.
    expired: Table<(Who, u64), (u32, u64)>,
    has_expired: bool,
    is_judged: bool,
}

impl Model {
    fn who(&self) -> Who {
        (self.current, self.processes[self.current].task)
    }

    fn progress(&mut self) -> &mut Progress {
        self.guards.progress.entry(self.who()).or_default()
    }

    /// Whether this execution may have a lateness to judge.
    pub(crate) fn follows_calls(&self) -> bool {
        !self.schedule.deviations.is_empty() && self.schedule.settings.has_lateness()
    }

    /// The running process polls a task, or with 0 the future of its `block_on`.
    pub(crate) fn polls(&mut self, task: u64) {
        let me = self.me();
        (me.task, me.timeout, me.is_timing_out) = (task, None, false);
        if self.schedule.settings.has_lateness() {
            self.progress().has_overslept = false;
            self.progress().earlier = std::mem::take(&mut self.progress().offered);
        }
    }

    /// The running task makes a call. `stack` is a hash of those that have led to it.
    pub(crate) fn calls(&mut self, stack: u64) {
        let (step, progress) = (self.steps + 1, self.progress());
        let is_new = progress.calls.insert(stack);
        progress.before = is_new.then(|| std::mem::replace(&mut progress.went_on, step));
    }

    /// Its last call is a join.
    pub(crate) fn joins(&mut self) {
        if self.follows_calls() {
            let progress = self.progress();
            progress.went_on = progress.before.take().unwrap_or(progress.went_on);
        }
    }

    pub(crate) fn sets_timeout(&mut self, stack: u64, deadline: u64) {
        self.guards.expired.remove(&(self.who(), stack));
        let me = self.me();
        me.timeout = Some(me.timeout.map_or(deadline, |other| other.min(deadline)));
    }

    /// The last step was the choice whether this timeout expires. A longer one within it is not meant to.
    pub(crate) fn offers_expiry(&mut self, stack: u64, deadline: u64) {
        let (step, offered) = (self.steps, &mut self.guards.progress.entry(self.who()).or_default().offered);
        offered.extract_if(.., |inner| inner.deadline > deadline).for_each(|inner| self.log.close_choice(inner.step));
        offered.push(Expiry { step, stack, deadline });
    }

    pub(crate) fn times_out(&mut self, stack: u64) {
        if self.late.is_some() {
            self.progress().calls.insert(stack);
            self.guards.has_expired = true;
            self.guards.expired.insert((self.who(), stack), (self.steps + 1, self.clock.now()));
        }
    }

    /// The timer that the running task has just polled is ready.
    pub(crate) fn timer_fires(&mut self) {
        if let Some(stack) = self.me().timer.take() {
            // It drops its future at that await in any case, so it serves as a sleep.
            if let Some(&Expiry { step, .. }) = self.progress().earlier.iter().find(|it| it.stack == stack) {
                self.log.close_choice(step);
            }
            self.times_out(stack);
        } else if self.late.is_some_and(|late| self.clock.now() <= late.until + ROUNDING) {
            self.progress().has_overslept = true;
        }
    }

    /// The running task panics with this `message`, or ends the test and may have returned an error.
    pub(crate) fn may_fail(&mut self, message: &str) {
        let Some(late) = self.late.filter(|_| !self.guards.is_judged) else { return };
        self.guards.is_judged = true;
        let &mut Progress { went_on, has_overslept, .. } = self.progress();
        let names_timeout = TIMEOUT_WORDS.iter().any(|words| message.contains(words));
        let open = self.guards.expired.values().filter(|(step, _)| *step >= went_on || names_timeout);
        if let Some((_, time)) = open.max() {
            self.learn(Fact::GivesUp, &time.saturating_sub(u64::from(late.milliseconds) * MILLISECOND).to_string());
        }
        let is_early = has_overslept || self.late_process().is_some();
        // On its own thread, the body's sleep does let all tasks run.
        let may_sleep = self.facts.contains_key(&Fact::IsConverted) && (self.is_body() || self.current == BODY);
        if late.milliseconds > LATENESS && (is_early || !self.guards.has_expired) || may_sleep && is_early {
            self.learn(Fact::IsImpatient, "");
        }
    }
}
