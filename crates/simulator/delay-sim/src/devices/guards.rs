//! Collects the evidence by which the driver tells a test that a late task breaks from one that only stops waiting for that task.
//! `crates/simulator/delay-driver/src/judge/set_aside.rs` has the rules.
//!
//! A test *gives up* if a timeout expires and the test fails without going on. It has gone on if the failing task has since made
//! a call that it never made before, or if the same timeout was set again, as in a retry. Drops and joins do not count: they
//! only pass the timeout on.
//!
//! The expired timers are reported as *suspects*, which the driver *probes* (`crates/simulator/delay-driver/src/judge/guards.rs`). A test that has gone on
//! has no suspects if its last call before the failure has inspected state that the user's code had changed before the expiry,
//! unless the failing function has made no call but the one in which the timeout has expired, as in `pool.get().await.unwrap()`.

use super::{sleeps::Sleeps, yields::Yields};
use crate::{
    history::{BODY, Who, log::Offer, table::Table},
    scheduler::{
        Scheduler,
        lateness::{self, LONGEST, Late, ROUNDING, Timer},
    },
    wire::{Fact, Kind, LATENESS, Limits, MILLISECOND, Relevance, SOCKETS, Schedule, Site, Suspect},
};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

/// Each suspect costs the driver an execution.
const SUSPECTS_MAX: usize = 4;

/// Where a task panics or returns its result.
#[derive(Clone, Copy)]
pub(crate) struct FailurePlace {
    /// How many of the user's functions are on the stack, and at least 1.
    pub(crate) depth: usize,
    /// True if this point is in the outermost of those functions itself, and not in code that this function has called.
    pub(crate) is_outermost: bool,
}

impl FailurePlace {
    pub(crate) const END_OF_TEST: Self = Self { depth: 1, is_outermost: true };
}

/// A step at which the search may let a timeout expire.
struct Expiry {
    step: u32,
    stack: u64,
    deadline: u64,
}

/// A timer that has fired since the lateness, and is not set again.
struct Expired {
    timer: Timer,
    step: u32,
    /// Less the lateness.
    nanoseconds: u64,
}

impl Expired {
    /// Whether it is a timeout, after which a task that last `went_on` at this step has made no new call.
    fn is_unanswered(&self, went_on: u32) -> bool {
        self.timer.is_timeout && self.step >= went_on
    }
}

#[derive(Default)]
struct Progress {
    /// The hashes of the stacks of its calls.
    calls: BTreeSet<u64>,
    /// The step of its last new call, and of the one before if that call is still under way.
    went_on: u32,
    before: Option<u32>,
    /// The line of its last call, and whether that call has used one of the words in [`Guards::written`].
    line: u32,
    inspects: bool,
    calls_since_new_sleep: u32,
    /// The frames of its last call in the user's code, outermost first, and how many have stayed since its last timeout.
    frames: Vec<u32>,
    frames_since_timeout: usize,
    /// This poll follows a sleep that ended while a task was late.
    has_overslept: bool,
    /// The timeouts that could have expired in this poll, and in the one before.
    offered: Vec<Expiry>,
    earlier: Vec<Expiry>,
}

#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub(crate) struct Guards {
    has_lateness: bool,
    has_deviations: bool,
    /// [`Limits::probe`] until that timer has expired, and then 0.
    pub(crate) probe: u64,
    progress: Table<Who, Progress>,
    /// By who and stack.
    expired: Table<(Who, u64), Expired>,
    /// The scopes of all timers that have fired, also before the lateness.
    fired: BTreeSet<u64>,
    /// The locks, channels and atomics that the user's code has changed before a timeout expired.
    written: BTreeSet<usize>,
    /// The timeouts in every [`Progress::offered`], by process, deadline and step: each with its task and its stack.
    pending: BTreeMap<(usize, u64, u32), (u64, u64)>,
    /// By who and stack, the entries of the log at which a lateness is offered that outlasts the timeout.
    outlasting: Table<(Who, u64), Vec<u32>>,
    has_expired: bool,
    is_judged: bool,
}

impl Guards {
    pub(super) fn new(schedule: &Schedule, limits: Limits) -> Self {
        let (has_lateness, has_deviations) = (schedule.settings.has_lateness(), !schedule.deviations.is_empty());
        Self { has_lateness, has_deviations, probe: limits.probe, ..Self::default() }
    }

    fn progress(&mut self, who: Who) -> &mut Progress {
        self.progress.entry(who).or_default()
    }

    /// Whether this execution may have a lateness to judge, or a timer to probe.
    pub(crate) fn follows_calls(&self) -> bool {
        (self.has_deviations || self.probe != 0) && self.has_lateness
    }

    /// The running process polls a task, or with 0 the future of its `block_on`.
    pub(super) fn polls(&mut self, scheduler: &mut Scheduler, task: u64) {
        let me = scheduler.me();
        (me.task, me.timeout, me.next_timeout, me.has_hit_timeout) = (task, None, None, false);

        if self.has_lateness {
            self.progress(scheduler.who()).has_overslept = false;
            let offered = std::mem::take(&mut self.progress(scheduler.who()).offered);
            for expiry in &offered {
                self.pending.remove(&(scheduler.current, expiry.deadline, expiry.step));
            }
            self.progress(scheduler.who()).earlier = offered;
        }
    }

    /// The running task makes a call at a `line` of the user's code. `stack` is a hash of the calls that have led there.
    pub(crate) fn calls(&mut self, scheduler: &Scheduler, line: u32, stack: u64, frames: Vec<u32>) {
        let (step, progress) = (scheduler.steps + 1, self.progress(scheduler.who()));
        let kept = progress.frames.iter().zip(&frames).take_while(|(before, now)| before == now).count();
        (progress.frames, progress.frames_since_timeout) = (frames, kept.min(progress.frames_since_timeout));
        let is_new = progress.calls.insert(stack);
        progress.before = is_new.then(|| std::mem::replace(&mut progress.went_on, step));
        (progress.line, progress.inspects) = (line, false);
        progress.calls_since_new_sleep += 1;
    }

    /// The running task is about to use the word at `address`.
    pub(crate) fn uses_word(&mut self, scheduler: &Scheduler, kind: Kind, site: Site, address: usize) {
        if site.own == 0 || site.caller != site.own || address <= SOCKETS {
            return;
        }
        if !self.has_expired {
            self.written.extend((kind == Kind::Write).then_some(address));
        } else if self.written.contains(&address) && self.progress(scheduler.who()).line == site.own {
            self.progress(scheduler.who()).inspects = true;
        }
    }

    /// The running task's last call is a join.
    pub(crate) fn joins(&mut self, scheduler: &Scheduler) {
        if self.follows_calls() {
            let progress = self.progress(scheduler.who());
            progress.went_on = progress.before.take().unwrap_or(progress.went_on);
            (progress.line, progress.inspects) = (0, false);
        }
    }

    pub(crate) fn makes_sleep(&mut self, scheduler: &Scheduler) {
        if self.probe != 0 {
            self.progress(scheduler.who()).calls_since_new_sleep = 0;
        }
    }

    /// Whether the probe lets `timer` expire at once. If so, the clock is now at its `deadline`.
    pub(crate) fn probes(&mut self, scheduler: &mut Scheduler, timer: Timer, deadline: u64) -> bool {
        if timer.scope == 0 || timer.scope != self.probe {
            return false;
        }
        self.probe = 0;
        // The hooks hold back the work beside a `timeout` or in a `select!`. Beside another `Sleep`, the work has begun if there
        // was any call but the poll of that `Sleep`.
        if !timer.is_timeout && self.progress(scheduler.who()).calls_since_new_sleep > 1 {
            scheduler.facts.learn(Fact::ProbeCutsWork);
        }
        scheduler.clock.jump_to(deadline);
        true
    }

    /// The running task polls a timer, or waits with a deadline.
    pub(crate) fn sets_timer(&mut self, scheduler: &mut Scheduler, timer: Timer, deadline: u64) {
        self.expired.remove(&(scheduler.who(), timer.stack));
        if timer.is_timeout {
            let me = scheduler.me();
            me.timeout = Some(me.timeout.map_or(deadline, |other| other.min(deadline)));
        }
    }

    /// The last step was the choice whether this timeout expires. A longer one within it is not meant to.
    pub(crate) fn offers_expiry(&mut self, scheduler: &mut Scheduler, stack: u64, deadline: u64) {
        let (step, offered) = (scheduler.steps, &mut self.progress.entry(scheduler.who()).or_default().offered);
        for inner in offered.extract_if(.., |inner| inner.deadline > deadline) {
            scheduler.history.log.set_offer(inner.step, Offer::Withdrawn);
            self.pending.remove(&(scheduler.current, inner.deadline, inner.step));
        }
        offered.push(Expiry { step, stack, deadline });
        self.pending.insert((scheduler.current, deadline, step), (scheduler.processes[scheduler.current].task, stack));
    }

    /// The first deadline from `time` on for which another task of the running thread waits. A lateness at `entry` is to outlast
    /// that timeout, unless it turns out to expire in any case.
    fn timeout_to_outlast(&mut self, scheduler: &Scheduler, entry: u32, time: u64) -> Option<u64> {
        let process = scheduler.current;
        let (&(_, deadline, _), &(task, stack)) = self.pending.range((process, time, 0)..(process + 1, 0, 0)).next()?;
        self.outlasting.entry(((process, task), stack)).or_default().push(entry);
        Some(deadline)
    }

    pub(crate) fn times_out(&mut self, scheduler: &mut Scheduler, timer: Timer) {
        if self.has_lateness && self.fired.insert(timer.scope) {
            scheduler.facts.push(Fact::Fired, &timer.scope);
        }
        let Some(late) = scheduler.delays.late else { return };
        if timer.is_timeout {
            let progress = self.progress(scheduler.who());
            progress.calls.insert(timer.stack);
            progress.frames_since_timeout = progress.frames.len();
            self.has_expired = true;
        }
        let nanoseconds = scheduler.clock.now().saturating_sub(u64::from(late.milliseconds) * MILLISECOND);
        self.expired.insert((scheduler.who(), timer.stack), Expired { timer, step: scheduler.steps + 1, nanoseconds });
    }

    /// The `Sleep` that the running task has just polled is ready.
    pub(crate) fn timer_fires(&mut self, scheduler: &mut Scheduler, sleeps: &mut Sleeps) {
        let Some(timer) = scheduler.me().timer.take() else { return };
        sleeps.forget_choices(scheduler.processes[scheduler.current].sleep);
        if timer.is_timeout {
            // This timeout drops its future at that await in any case, so the timeout serves as a sleep.
            if let Some(&Expiry { step, .. }) =
                self.progress(scheduler.who()).earlier.iter().find(|it| it.stack == timer.stack)
            {
                scheduler.history.log.set_offer(step, Offer::Withdrawn);
            }
            for entry in self.outlasting.remove(&(scheduler.who(), timer.stack)).into_iter().flatten() {
                scheduler.history.log.entries[entry as usize].too_late = 0;
            }
            scheduler.me().has_hit_timeout = true;
        } else if scheduler.delays.late.is_some_and(|late| scheduler.clock.now() <= late.until + ROUNDING) {
            self.progress(scheduler.who()).has_overslept = true;
        }
        self.times_out(scheduler, timer);
    }

    /// The latest expired timers that may only be guards. A sleep of another task is part of the program's behaviour.
    fn suspects(&self, scheduler: &Scheduler, went_on: u32, inspects: bool) -> Vec<Suspect> {
        let is_suspect = |who: Who, expired @ &Expired { timer, .. }: &Expired| {
            let may_be_guard = (timer.is_timeout || who == scheduler.who()) && (timer.is_own_sleep || !inspects);
            timer.scope != 0 && (expired.is_unanswered(went_on) || may_be_guard)
        };
        let mut suspects: Vec<_> = self.expired.iter().filter(|(key, it)| is_suspect(key.0, it)).collect();
        suspects.sort_by_key(|(_, it)| Reverse(it.step));
        let suspect = |it: &Expired| Suspect { scope: it.timer.scope, nanoseconds: it.nanoseconds };
        suspects.into_iter().take(SUSPECTS_MAX).map(|(_, it)| suspect(it)).collect()
    }

    /// Whether the running task has not waited for the `late` one, in a way that is safe under the conditions of its test.
    fn outruns(&mut self, scheduler: &Scheduler, late: Late) -> bool {
        let is_early = self.progress(scheduler.who()).has_overslept || scheduler.late_process().is_some();
        // On its own thread, the body's sleep does let all tasks run.
        let may_sleep = scheduler.facts.has(Fact::IsConverted) && (scheduler.is_body() || scheduler.current == BODY);
        late.milliseconds > LATENESS && (is_early || !self.has_expired) || may_sleep && is_early
    }

    /// The running task panics, or ends the test and may have returned an error. Only the first time after a lateness or a forced
    /// yield counts, since later panics may follow from that one.
    pub(crate) fn may_fail(&mut self, scheduler: &mut Scheduler, yields: &Yields, place: FailurePlace) {
        if self.is_judged || scheduler.delays.late.is_none() && !scheduler.facts.has(Fact::Yields) {
            return;
        }
        self.is_judged = true;
        if yields.ignores_yield(scheduler, place)
            || scheduler.delays.late.is_some_and(|late| self.outruns(scheduler, late))
        {
            scheduler.facts.learn(Fact::DoesNotWait);
        }
        let &mut Progress { went_on, inspects, frames_since_timeout, .. } = self.progress(scheduler.who());
        let unanswered = self.expired.values().filter(|it| it.is_unanswered(went_on));
        if let Some(nanoseconds) = unanswered.map(|it| it.nanoseconds).max() {
            scheduler.facts.set_once(Fact::GivesUp, &nanoseconds);
        }
        let is_after_same_call = frames_since_timeout >= place.depth;
        if is_after_same_call {
            scheduler.facts.learn(Fact::FailsAfterSameCall);
        }
        let suspects = self.suspects(scheduler, went_on, inspects && !is_after_same_call);
        scheduler.facts.set_once(Fact::Suspects, &suspects);
    }

    /// The last step has set a sleep until `deadline`. It races with other timers, and could come too late for a later timeout.
    pub(crate) fn races_with_timers(&mut self, scheduler: &mut Scheduler, deadline: u64) {
        if let Some(entry) = scheduler.history.log.last_step {
            let left = self
                .timeout_to_outlast(scheduler, entry, deadline)
                .and_then(|timeout| timeout.checked_sub(scheduler.clock.now()));
            let entry = &mut scheduler.history.log.entries[entry as usize];
            entry.meet_rival(scheduler.steps + 1);
            if entry.site.is_direct() {
                entry.relevance = Relevance::Baseline;
            }
            entry.too_late = left.filter(|left| *left <= LONGEST).map_or(entry.too_late, lateness::beyond);
        }
    }
}
