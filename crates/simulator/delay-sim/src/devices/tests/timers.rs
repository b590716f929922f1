//! Which timers the search may let expire, and when an expired one may only be a guard against a hang.

use super::{offered, start};
use crate::{
    devices::{
        Devices,
        guards::{FailurePlace, Guards},
    },
    scheduler::{
        Scheduler,
        lateness::Timer,
        tests::program::{X, Y, Z, line},
    },
    wire::{Fact, Facts, Kind, MILLISECOND},
};

const TIMEOUT: Timer = Timer { stack: 77, scope: 78, is_timeout: true, is_own_sleep: false };

/// The running task uses a `word` at the line with this `number`.
fn call(guards: &mut Guards, scheduler: &mut Scheduler, number: u32, word: usize) {
    guards.calls(scheduler, number, number.into(), vec![number]);
    guards.uses_word(scheduler, Kind::Write, line(number), word);
    scheduler.point(Kind::Write, Some(line(number)), word);
}

/// A test changes `X` at line 1, is late for a timeout, does something `afterwards`, and fails.
fn fail_after_timeout(afterwards: fn(&mut Guards, &mut Scheduler)) -> Facts {
    let (mut scheduler, Devices { mut guards, yields, .. }) = start("rr cancellation", &[("main", 2, 1)]);
    call(&mut guards, &mut scheduler, 1, X);
    assert!(scheduler.chooses_expiry(line(1), 50 * MILLISECOND));
    scheduler.idle();
    guards.times_out(&mut scheduler, TIMEOUT);
    scheduler.point(Kind::Resume, None, 0);
    afterwards(&mut guards, &mut scheduler);
    guards.may_fail(&mut scheduler, &yields, FailurePlace::END_OF_TEST);
    scheduler.facts
}

#[test]
fn a_test_gives_up_unless_it_makes_a_new_call_or_retries() {
    assert!(fail_after_timeout(|_, _| {}).has(Fact::GivesUp));
    assert!(fail_after_timeout(|guards, scheduler| call(guards, scheduler, 1, Y)).has(Fact::GivesUp));
    assert!(!fail_after_timeout(|guards, scheduler| call(guards, scheduler, 2, Y)).has(Fact::GivesUp));
    assert!(
        !fail_after_timeout(|guards, scheduler| guards.sets_timer(scheduler, TIMEOUT, u64::MAX)).has(Fact::GivesUp)
    );
    let joins = fail_after_timeout(|guards, scheduler| {
        call(guards, scheduler, 2, Y);
        guards.joins(scheduler);
    });
    assert!(joins.has(Fact::GivesUp), "a join only passes the timeout on");
}

#[test]
fn a_timeout_is_no_suspect_if_the_test_inspects_what_was_changed_before() {
    let suspect = |facts: Facts| facts.values(Fact::Suspects).next().map(|it| it.scope);
    assert_eq!(suspect(fail_after_timeout(|guards, scheduler| call(guards, scheduler, 2, Y))), Some(TIMEOUT.scope));
    assert_eq!(suspect(fail_after_timeout(|guards, scheduler| call(guards, scheduler, 2, X))), None);
}

#[test]
fn a_probe_expires_only_the_first_timer_of_its_scope() {
    let (mut scheduler, Devices { mut guards, .. }) = start("rr slow-tasks", &[]);
    guards.probe = TIMEOUT.scope;
    let timers = [(Timer { scope: 1, ..TIMEOUT }, 30), (TIMEOUT, 10), (TIMEOUT, 20)];
    assert_eq!(timers.map(|(timer, deadline)| guards.probes(&mut scheduler, timer, deadline)), [false, true, false]);
    assert_eq!(scheduler.clock.now(), 10);
}

#[test]
fn no_expiry_is_offered_within_a_shorter_timeout_or_for_one_that_fires_anyway() {
    let (mut scheduler, mut devices) = start("rr cancellation", &[]);
    // The innermost timeout is polled first.
    for (stack, milliseconds) in [(1, 10), (2, 30), (TIMEOUT.stack, 20)] {
        scheduler.chooses_expiry(line(1), milliseconds * MILLISECOND);
        devices.guards.offers_expiry(&mut scheduler, stack, milliseconds * MILLISECOND);
    }
    assert_eq!(offered(&scheduler), [1, 0, 1]);
    devices.begin_poll(&mut scheduler, 0);
    scheduler.me().timer = Some(TIMEOUT);
    devices.guards.timer_fires(&mut scheduler, &mut devices.sleeps);
    assert_eq!(offered(&scheduler), [1, 0, 0]);
}

#[test]
fn a_sleep_is_a_timeout_only_if_it_loses_to_other_work() {
    let (mut scheduler, Devices { mut sleeps, .. }) = start("rr cancellation", &[]);
    let (loses, fires, is_cut_off) = (X, Y, Z);
    for sleep in [loses, fires, is_cut_off, loses] {
        scheduler.chooses_expiry(line(1), MILLISECOND);
        sleeps.holds_back_expiry(&mut scheduler, sleep);
    }
    sleeps.forget_choices(fires);
    for sleep in [loses, fires, is_cut_off] {
        scheduler.me().has_hit_timeout = sleep == is_cut_off;
        sleeps.sleep_loses(&mut scheduler, sleep);
    }
    assert_eq!(offered(&scheduler), [1, 0, 0, 1]);
}
