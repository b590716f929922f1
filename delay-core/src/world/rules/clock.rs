//! Time: the timers that may fire and in what order, and what a task can learn of the time of day.
//!
//! With `time = "real"` a timer that fires after a later one is a task that was slow, so most orders need no rule. Two things do, and each
//! is a split, so that other programs pay nothing:
//! - A task that polls two timers in order sees the first if both have run out.
//! - Time passes without a timer, up to a deadline that the program only compares.
//!
//! `"real"` therefore starts out as `"any"`, which saves a step for each deadline. The first of these splits is added
//! only once a failure has depended on a later timer firing first. A trace lists its splits, so it needs no word for
//! `"real"`.

use super::{
    faults::Environment,
    node::NodeClock,
    sliding::Sliding,
    task::{Stage, Tasks},
};
use crate::{
    ids::{Process, Slot},
    world::{
        assume::Assumption,
        cell::{EnvironmentEvent, Ledger, Var},
        op::{Answer, ClockOp, Op, Place, Slots},
        record::{
            Wait,
            undo::{Kept, clone_in_place},
        },
    },
};
use delay_formats::{
    coverage::LiveOnlyReason,
    hash::{Domain, Fingerprint},
    limits::NEVER_NANOS,
    settings::splits::{Class, Origin},
    site::Site,
};

/// How far the clock goes past a deadline, so that `>` holds as well as `>=`: the resolution of tokio's timers.
const PAST: u64 = 1_000_000;

/// Among at most this many timers, a linear search is faster than a binary search.
const FEW_TIMERS: usize = 16;

/// The deadline of a timer that does not fire.
pub const NEVER: u64 = u64::MAX;

#[derive(Debug, Default)]
pub struct Clock {
    /// Virtual nanoseconds since the start.
    pub(in crate::world) now: Var<u64>,
    /// In the order in which they are offered: by deadline, then by the name of their task.
    pub(in crate::world) timers: Sliding<Timer>,
    /// The sum of their names, and of each name times its deadline.
    sums: (Fingerprint, Fingerprint),
    /// Times still to come that the program compares, ascending.
    pub(in crate::world) deadlines: Vec<u64>,
    /// Time is ordered, a timer has fired, and that of another task is due with it.
    is_tied: bool,
}

#[derive(Clone, Copy, Debug)]
pub(in crate::world) struct Timer {
    pub(in crate::world) task: Process,
    pub(in crate::world) slot: Slot,
    pub(in crate::world) deadline: u64,
    /// A hash of the timer's task and of its place in the code.
    name: Fingerprint,
}

clone_in_place!(Clock: now, timers, sums, deadlines, is_tied);

impl Timer {
    /// Whether it may fire before what else its task waits for. The timers of a blocked task's futures wait for it.
    #[inline]
    pub(in crate::world) fn may_fire(&self, tasks: &Tasks) -> bool {
        let state = tasks.unnoted(self.task);
        let pending = &state.pending[self.slot.index()];
        (!state.is_interrupted || state.flags.is_parked) && !state.flags.is_held && pending.behind == 0
            || pending.is_blocking()
    }
}

impl Environment {
    /// The clock that a task goes by, where clocks differ.
    #[inline(always)]
    pub(in crate::world) fn clock_of(&self, task: Process, tasks: &Tasks) -> Option<NodeClock> {
        if self.plan.clock_settings() == 1 { None } else { self.clock_of_node(task, tasks) }
    }

    #[cold]
    fn clock_of_node(&self, task: Process, tasks: &Tasks) -> Option<NodeClock> {
        tasks.node_of(task).map(|root| self.nodes[root].clock)
    }

    /// What that clock shows at a time.
    #[inline(always)]
    pub(in crate::world) fn shown_to(&self, task: Process, tasks: &Tasks, now: u64) -> u64 {
        self.clock_of(task, tasks).map_or(now, |clock| clock.shows(now))
    }
}

impl Clock {
    /// Virtual nanoseconds since the start of the execution.
    #[inline]
    pub fn now(&self) -> u64 {
        *self.now.peek()
    }

    /// Pitfall B.11: deadlines count from now, since absolute time would make every state different.
    pub(in crate::world) fn timers_print(&self) -> Fingerprint {
        let print = self.sums.0.and(self.sums.1.minus(self.sums.0.times(self.now())));
        if self.is_tied { print.with(1) } else { print }
    }

    /// The timers that may fire next, in order. Where time is ordered, each is the first of its node, and none is before it for certain.
    #[inline(always)]
    pub(in crate::world) fn due<'c>(
        &'c self,
        tasks: &'c Tasks,
        environment: &Environment,
    ) -> impl Iterator<Item = &'c Timer> + use<'c> {
        let (is_ordered, skew) = (!environment.plan.lets_time_pass(), environment.plan.skew);
        let first = is_ordered.then(|| self.timers.iter().find(|timer| timer.may_fire(tasks))).flatten();
        let latest = first.map_or(u64::MAX, |timer| timer.deadline.saturating_add(skew));
        let near = self.timers.iter().take_while(move |timer| timer.deadline <= latest);
        near.filter(move |timer| timer.may_fire(tasks) && (!is_ordered || skew == 0 || self.leads_node(timer, tasks)))
    }

    /// Whether no timer of the same node that may fire has an earlier deadline.
    #[cold]
    fn leads_node(&self, timer: &Timer, tasks: &Tasks) -> bool {
        let node = |timer: &Timer| tasks.unnoted(timer.task).node;
        let mut earlier = self.timers.iter().take_while(|other| other.deadline < timer.deadline);
        earlier.all(|other| !other.may_fire(tasks) || node(other) != node(timer))
    }

    /// How many of these may fire while a task can move, where time is ordered.
    #[inline]
    pub(in crate::world) fn ties(&self, tasks: &Tasks, environment: &Environment) -> u32 {
        if !self.is_tied {
            return 0;
        }
        self.due(tasks, environment).take_while(|timer| timer.deadline <= self.now()).count() as u32
    }

    /// The next time that the clock may reach without a timer firing, if a task could still notice.
    #[inline]
    pub(in crate::world) fn next_deadline(&self, tasks: &Tasks, environment: &Environment) -> Option<u64> {
        let computed = self.deadlines.first().copied();
        if computed.is_none() && !(tasks.totals.has_order && environment.plan.lets_time_pass())
            || tasks.totals.enabled == 0 && self.timers.is_empty()
        {
            return None;
        }
        let is_behind_timer = |timer: &&Timer| {
            let state = tasks.unnoted(timer.task);
            state.pending[timer.slot.index()].behind & state.timers != 0
        };
        let held = self.timers.iter().filter(is_behind_timer).map(|timer| timer.deadline);
        held.filter(|time| *time > self.now()).chain(computed).min()
    }
}

/// The rule of the clock.
pub(in crate::world) struct Time<'w> {
    pub(in crate::world) clock: &'w mut Kept<Clock>,
    pub(in crate::world) tasks: &'w mut Tasks,
    pub(in crate::world) environment: &'w mut Environment,
    pub(in crate::world) ledger: &'w mut Ledger,
}

impl Time<'_> {
    #[inline]
    fn reads_clock(&self) -> bool {
        self.environment.plan.premises.reads_clock
    }

    #[inline]
    fn lets_time_pass(&self) -> bool {
        self.environment.plan.lets_time_pass()
    }

    fn is_real(&self) -> bool {
        self.environment.plan.time.is_real()
    }

    /// What the clock of the actor's node shows.
    #[inline(always)]
    fn shown(&self) -> u64 {
        self.environment.shown_to(self.ledger.actor(), self.tasks, self.clock.now())
    }

    /// When it shows a time.
    #[inline(always)]
    pub(in crate::world) fn when_shown(&self, shown: u64) -> u64 {
        if shown == NEVER {
            return NEVER;
        }
        self.environment.clock_of(self.ledger.actor(), self.tasks).map_or(shown, |clock| clock.reaches(shown))
    }

    /// An op as the journal has it. Times of day stand there only where they are part of the state.
    pub(in crate::world) fn for_journal(&self, op: ClockOp) -> Option<ClockOp> {
        let may_split = |class| self.reads_clock() && self.ledger.assumptions.splits.may_split(class);
        match op {
            ClockOp::Sleep(shown) if !self.reads_clock() && shown != NEVER => {
                Some(ClockOp::SleepFor(shown.saturating_sub(self.shown())))
            }
            ClockOp::Hold(_) if !self.reads_clock() => None,
            ClockOp::Compute(_) | ClockOp::Fix(_) if !may_split(Class::Deadline) => None,
            ClockOp::Fix(_) if !may_split(Class::Timers) => None,
            op => Some(op),
        }
    }

    /// Records how far ahead a deadline lies, if no earlier one lay further. A deadline that was only computed has no site.
    #[inline(always)]
    fn note_wait(&mut self, shown: u64, site: Option<Site>) {
        let (nanos, longest) = (shown.saturating_sub(self.shown()), &mut self.ledger.recorder.longest_wait);
        if nanos < NEVER_NANOS && (nanos, site.is_some()) > (longest.nanos, longest.site.is_some()) {
            *longest = Wait { nanos, site };
        }
    }

    /// Performs an op, or begins to wait for it. The op is a constant where this is inlined.
    #[inline(always)]
    pub(in crate::world) fn apply(&mut self, op: ClockOp, site: Site) -> Answer {
        match op {
            ClockOp::Sleep(shown) => return Answer::Pending(self.begin_wait(shown, site)),
            ClockOp::SleepFor(span) => {
                return Answer::Pending(self.begin_wait(self.shown().saturating_add(span), site));
            }
            ClockOp::Now => return Answer::Known(self.read()),
            ClockOp::See(time) => self.see(time),
            ClockOp::Hold(time) if self.reads_clock() => self.hold(time),
            ClockOp::Fix(shown) if self.ledger.splits(Class::Timers.key()) => self.compute(shown),
            ClockOp::Compute(shown) => {
                self.note_wait(shown, None);
                self.compute(shown);
            }
            ClockOp::Hold(_) | ClockOp::Fix(_) => {}
        }
        Answer::Done
    }

    #[inline(never)]
    fn read(&mut self) -> u64 {
        self.clock.now.read(&mut self.ledger.at(Place::CLOCK));
        if self.lets_time_pass() {
            self.ledger.rule_out_mover();
        }
        let shown = self.shown();
        self.see(shown);
        if self.ledger.splits(Class::Stamp.key()) {
            // This must not rename the start of a task that the actor has just spawned.
            self.move_to(self.clock.now() + 1, true);
        }
        shown
    }

    #[inline(never)]
    fn see(&mut self, time: u64) {
        self.need_time_of_day();
        self.clock.now.notice(&mut self.ledger.at(Place::CLOCK));
        // What the clock will show next is not a function of anything else.
        self.ledger.refute(Assumption::ClockUnread);
        self.ledger.observe_print(self.ledger.actor(), Fingerprint::of(Domain::Clock).with(time));
    }

    #[inline(never)]
    fn hold(&mut self, time: u64) {
        self.meet_time();
        self.ledger.observe_print(self.ledger.actor(), Fingerprint::of(Domain::Clock).with(time).with(1));
    }

    fn compute(&mut self, shown: u64) {
        if self.ledger.splits(Class::Deadline.key()) && self.reads_clock() {
            self.add_deadline(shown, shown.saturating_add(PAST));
            if self.ledger.splits(Class::Brink.key()) {
                self.add_deadline(shown.saturating_sub(1), shown.saturating_sub(1));
            }
        }
    }

    /// What depends on the time of day can be learnt only where that is part of the state.
    #[inline]
    pub(in crate::world) fn need_time_of_day(&mut self) {
        if !self.reads_clock() {
            self.ledger.recorder.force_live(LiveOnlyReason::Time);
        }
    }

    /// The actor takes up what time it is, without looking. That matters if others can let time pass before, and some task looks.
    #[inline(always)]
    fn meet_time(&mut self) {
        // The rate of a clock is chosen after the step that starts its node.
        if self.reads_clock() && (self.lets_time_pass() || self.environment.plan.clocks.drift > 0) {
            self.clock.now.notice(&mut self.ledger.at(Place::CLOCK));
            self.ledger.rule_out_mover();
        }
    }

    /// The clock may stop when it shows `stop`, if `shown` is still to come.
    fn add_deadline(&mut self, shown: u64, stop: u64) {
        let time = self.when_shown(stop);
        if (self.shown() + 1..NEVER - PAST).contains(&shown)
            && !self.environment.plan.is_past_horizon(time)
            && let Err(at) = self.clock.deadlines.binary_search(&time)
        {
            self.clock.deadlines.insert(at, time);
            self.ledger.at(Place::CLOCK).expect_change();
        }
    }

    #[inline]
    pub(in crate::world) fn orders_timers(&mut self) -> bool {
        !self.lets_time_pass() || self.ledger.splits(Class::Timers.key())
    }

    /// Whether a timer that is polled before other futures must be ready, since a later one has fired.
    pub(in crate::world) fn is_overdue(&mut self, shown: u64) -> bool {
        if !self.lets_time_pass() || shown >= self.shown() {
            return false;
        }
        if self.is_real() {
            self.ledger.assumptions.splits.doubt(Class::Timers.key());
        }
        self.ledger.splits(Class::Timers.key())
    }

    /// Whether a timer of the actor must be ready: a later one has fired, which the actor has yet to poll.
    pub(in crate::world) fn is_overtaken(&mut self, slot: Slot) -> bool {
        let state = self.tasks.unnoted(self.ledger.actor());
        let timer = &state.pending[slot.index()];
        let mut fired = state.pending.iter().filter(|other| matches!(other.stage, Stage::Granted(_)));
        if !self.is_real() || state.unseen == 0 || !fired.any(|other| other.op.deadline() > timer.op.deadline()) {
            return false;
        }
        let key = Class::Overdue.at(Origin::of(timer.site));
        self.ledger.assumptions.splits.doubt(key);
        let applies = self.ledger.splits(key);
        if applies {
            // Which of two timers is the later, its history may not say.
            self.ledger.recorder.force_live(LiveOnlyReason::Time);
        }
        applies
    }

    /// What the actor does with a time that is still to come needs the split of this class.
    pub(in crate::world) fn need_for(&mut self, shown: u64, class: Class) {
        if self.is_real() && (self.shown()..NEVER).contains(&shown) {
            self.ledger.refute(Assumption::Joined(class.key()));
        }
    }

    /// If timers keep their order, it matters how slow the actor was since it fixed the deadline.
    #[inline]
    pub(in crate::world) fn resume_deadline(&mut self) {
        if self.ledger.splits(Class::Timers.key()) && self.lets_time_pass() {
            self.ledger.refute(Assumption::Joined(Class::Deadline.key()));
        }
    }

    /// The actor has polled the first of these ops, then the others.
    pub(in crate::world) fn order_timers(&mut self, first: Slots, then: Slots) {
        let actor = self.ledger.actor();
        let (first, then) = (first & !then & self.tasks.unnoted(actor).timers, then & self.tasks.unnoted(actor).timers);
        if first == 0 || then == 0 {
            return;
        }
        if !self.ledger.splits(Class::Timers.key()) {
            if self.is_real() || !self.lets_time_pass() {
                self.ledger.assumptions.splits.note_polled_later(actor, then);
            }
            return;
        }
        self.tasks.totals.has_order = true;
        let pending = &mut self.tasks[actor].pending;
        // An earlier poll may have had them the other way round.
        Slot::each(first).for_each(|earlier| pending[earlier.index()].behind &= !then);
        for later in Slot::each(then) {
            let is_ahead = |slot: &Slot| pending[slot.index()].op.deadline() <= pending[later.index()].op.deadline();
            pending[later.index()].behind |=
                Slot::each(first).filter(is_ahead).fold(0, |slots, slot| slots | slot.bit());
        }
        self.ledger.histories.mark_dirty(actor);
    }

    /// The actor begins to wait until its clock shows this time.
    #[inline(never)]
    fn begin_wait(&mut self, shown: u64, site: Site) -> Slot {
        self.note_wait(shown, Some(site));
        let deadline = self.when_shown(shown);
        let task = &mut self.tasks[self.ledger.actor()];
        let slot = task.insert(Op::Clock(ClockOp::Sleep(deadline)), site);
        self.ledger.recorder.accesses.refuse("timers (sleep, timeout, interval)");
        if deadline != NEVER && !task.is_aborted() && !self.environment.plan.is_past_horizon(deadline) {
            self.set(slot, deadline);
        }
        self.meet_time();
        slot
    }

    /// Where the timers of a task with this deadline begin.
    #[inline(always)]
    fn first_of(&self, task: Process, deadline: u64) -> usize {
        let (names, timers) = (&self.ledger.names, &*self.clock.timers);
        let is_before = |other: &Timer| {
            other.deadline < deadline || other.deadline == deadline && names.cmp_processes(other.task, task).is_lt()
        };
        if timers.len() > FEW_TIMERS {
            return timers.partition_point(is_before);
        }
        timers.iter().position(|other| !is_before(other)).unwrap_or(timers.len())
    }

    #[inline(always)]
    pub(in crate::world) fn set(&mut self, slot: Slot, deadline: u64) {
        let task = self.ledger.actor();
        let first = self.first_of(task, deadline);
        let is_before = |other: &&Timer| {
            (other.task, other.deadline) == (task, deadline) && self.tasks.cmp_slots(task, other.slot, slot).is_le()
        };
        let at = first + self.clock.timers[first..].iter().take_while(is_before).count();
        let (state, clock) = (&mut self.tasks[task], &mut **self.clock);
        let mark = state.pending[slot.index()].mark();
        let name = self.ledger.names.process_print(task).with_added(Fingerprint::of(Domain::Clock), mark);
        state.timers |= slot.bit();
        clock.timers.insert(at, Timer { task, slot, deadline, name });
        clock.sums = (clock.sums.0.plus(name), clock.sums.1.plus(name.times(deadline)));
    }

    /// A timer has fired, or was given up.
    pub(in crate::world) fn remove(&mut self, task: Process, slot: Slot, deadline: u64) {
        let from = if self.clock.timers.len() > FEW_TIMERS { self.first_of(task, deadline) } else { 0 };
        let mut near = self.clock.timers[from..].iter().take_while(|timer| timer.task == task || from == 0);
        if let Some(at) = near.position(|timer| (timer.task, timer.slot) == (task, slot)) {
            let clock = &mut **self.clock;
            let Timer { name, deadline, .. } = clock.timers.remove(from + at);
            clock.sums = (clock.sums.0.minus(name), clock.sums.1.minus(name.times(deadline)));
            clock.is_tied = clock.is_tied && clock.timers.first().is_some_and(|next| next.deadline <= clock.now());
            self.tasks[task].timers &= !slot.bit();
        }
        if self.tasks.totals.has_order {
            self.tasks.keep_ahead(task, !slot.bit(), self.ledger);
        }
    }

    /// A timer of the actor fires. One that comes after its time shows that the clock of its node is slow.
    pub(in crate::world) fn fire(&mut self, slot: Slot, deadline: u64) {
        let task = self.ledger.actor();
        self.advance(deadline, self.lets_time_pass() && self.reads_clock());
        if self.environment.plan.skew > 0
            && !self.lets_time_pass()
            && let Some(root) = self.tasks.node_of(task)
        {
            self.environment.nodes[root].clock.slow = self.clock.now() - deadline;
        }
        self.remove(task, slot, deadline);
        let mut due = self.clock.timers.iter().take_while(|other| other.deadline <= self.clock.now());
        if !self.lets_time_pass() && due.any(|other| other.task != task) {
            self.ledger.refute(Assumption::Joined(Class::Ties.key()));
            self.clock.is_tied = self.ledger.splits(Class::Ties.key());
        }
        let splits = &mut self.ledger.assumptions.splits;
        if splits.was_polled_later(task, slot) && self.tasks[task].timers != 0 {
            splits.doubt(Class::Timers.key());
        }
    }

    /// The clock goes on to [`Clock::next_deadline`].
    pub(in crate::world) fn pass(&mut self, time: u64) {
        self.ledger.happened.push(EnvironmentEvent::Passed(time - self.clock.now()));
        self.advance(time, true);
    }

    /// Advances the clock to at least `time`. `may_race` is true if some task reads the clock, and could have done so first.
    fn advance(&mut self, time: u64, may_race: bool) {
        self.ledger.progress.has_time_passed |= time > 0 && self.reads_clock();
        self.move_to(time, may_race);
    }

    #[inline]
    fn move_to(&mut self, time: u64, may_race: bool) {
        let (clock, cx) = (&mut **self.clock, &mut self.ledger.at(Place::CLOCK));
        let now = if may_race { clock.now.write(cx) } else { clock.now.own(cx) };
        *now = time.max(*now);
        clock.deadlines.retain(|deadline| *deadline > time);
    }
}
