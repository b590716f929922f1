//! Offers a lateness (`lateness.rs`) where no other step races: at the end of a sleep, and just before a background timer is due.

use super::{
    Scheduler,
    lateness::{ROUNDING, TURN_ENTRIES_MAX, beyond},
};
use crate::{
    history::BODY,
    wire::{Fact, Kind, LATENESS, MILLISECOND, Relevance},
};

/// The running thread is about to sleep, or to wait with a timeout. That may last longer, even in a test that has nothing else to race.
pub(crate) fn begins_sleep(scheduler: &mut Scheduler) {
    scheduler.history.log.is_open |= scheduler.may_be_slow() && !scheduler.facts.has(Fact::HasRuntime);
}

/// A sleep of the running process has ended. The step at which the process was resumed races with the clock.
pub(crate) fn may_oversleep(scheduler: &mut Scheduler) {
    let turn = scheduler.history.log.entries.iter_mut().rev().take_while(|it| it.process as usize == scheduler.current);
    if let Some(entry) = turn.take(TURN_ENTRIES_MAX).find(|it| it.kind == Kind::Resume) {
        entry.meet_rival(scheduler.steps + 1);
        if entry.site.is_direct() {
            entry.relevance = Relevance::Baseline;
        }
    }
}

/// The running task waits until `deadline`. Unless it is the test's own function, the test may end before that.
pub(crate) fn notes_timer(scheduler: &mut Scheduler, deadline: u64) {
    if scheduler.may_be_slow() && scheduler.who() != (BODY, 0) {
        let now = scheduler.clock.now();
        scheduler.delays.background_timers.extract_if(..=now, |_| true).for_each(drop);
        scheduler.delays.background_timers.insert(deadline);
    }
}

/// The test's function returns. A task that has not begun yet may have a timer too.
pub(crate) fn notes_unstarted_tasks(scheduler: &mut Scheduler) {
    if scheduler.may_be_slow() && scheduler.processes.iter().any(|it| it.job.is_some() && it.turns == 0) {
        scheduler.delays.background_timers.insert(scheduler.clock.after(u64::from(LATENESS) * MILLISECOND - ROUNDING));
    }
}

/// The execution has ended. If a background timer is due soon, each line since the clock's last jump could have come too late for it.
///
/// The default schedule never shows what the timer's task would do, so its races with the test are unknown until the test is late once.
pub(crate) fn races_with_background_timers(scheduler: &mut Scheduler) {
    let now = scheduler.clock.now();
    let Some(deadline) = scheduler.delays.background_timers.range(now + 1..).next() else { return };
    let lateness = beyond(deadline - now);
    if lateness <= LATENESS + beyond(0) && scheduler.may_be_slow() {
        let recent =
            scheduler.history.log.entries.iter_mut().rev().take_while(|it| it.step >= scheduler.delays.last_jump);
        for entry in
            recent.filter(|it| it.is_new_line && it.site.own != 0 && it.kind.is_operation() && it.too_late == 0)
        {
            entry.too_late = lateness.min(LATENESS);
        }
    }
}
