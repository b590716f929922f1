//! Calls the devices as the hooks and the functions of libc do. The smallest devices are tested here.

mod faults;
mod race;
mod servers;
mod tasks;
mod timers;

use super::Devices;
use crate::{
    scheduler::{
        Scheduler, Wait,
        tests::program::{self, line, schedule},
    },
    wire::{Kind, MILLISECOND},
};

/// An execution in which `main` runs. See [`schedule`] for the parameters.
fn start(settings: &str, deviations: &[(&str, u32, u32)]) -> (Scheduler, Devices) {
    let scheduler = program::start(schedule(settings, deviations));
    let devices = Devices::new(&scheduler.schedule, scheduler.limits);
    (scheduler, devices)
}

/// For each choice so far, how many alternatives the search is offered.
fn offered(scheduler: &Scheduler) -> Vec<u8> {
    scheduler.history.log.entries.iter().filter(|it| it.kind == Kind::Choice).map(|it| it.alternatives).collect()
}

#[test]
fn a_condition_is_reported_with_the_step_at_which_it_first_held() {
    let (mut scheduler, Devices { mut conditions, .. }) = start("rr", &[]);
    assert_eq!(conditions.evaluations(), None);
    for holds in [false, true, true, false] {
        scheduler.point(Kind::Write, None, 0);
        conditions.note_condition(&scheduler, "a.rs:1: full", holds);
        conditions.note_condition(&scheduler, "a.rs:2: with\ttab", false);
    }
    let found: Vec<_> = conditions.evaluations().unwrap().into_iter().map(|it| (it.name, it.held_after)).collect();
    assert_eq!(found, [("full".to_owned(), Some(2)), ("with tab".to_owned(), None)]);
}

#[test]
fn a_slow_child_is_offered_only_if_the_test_goes_on_without_it() {
    let (mut scheduler, Devices { mut children, .. }) = start("rr", &[]);
    assert!(!children.chooses_slow_child(&mut scheduler, line(1)));
    children.awaits_child();
    children.may_race_with_child(&mut scheduler);
    assert!(!children.chooses_slow_child(&mut scheduler, line(2)));
    children.may_race_with_child(&mut scheduler);
    assert_eq!(offered(&scheduler), [0, 1]);
}

#[test]
fn a_slow_child_outlasts_a_sleep_of_up_to_100_ms() {
    for (settings, sleep, outlasts) in [("rr", 100, true), ("rr", 110, false), ("rr no-late-children", 1, false)] {
        let (mut scheduler, Devices { mut children, .. }) = start(settings, &[("main", 1, 1)]);
        assert!(children.chooses_slow_child(&mut scheduler, line(1)));
        scheduler.block(Wait::Time, Some(scheduler.clock.after(sleep * MILLISECOND)));
        assert_eq!(children.keeps_children_late(&mut scheduler), outlasts, "{settings} {sleep}");
    }
}
