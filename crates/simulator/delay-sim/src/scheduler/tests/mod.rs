//! The order in which scripted threads run, and the virtual time that they take.

pub(crate) mod program;

use super::Wait;
use crate::wire::{Effect, Explorer, Fact, Fault, Incident, MILLISECOND, NEVER, Schedule, delay};
use program::{
    Op::{self, Load, Park, Settle, Sleep, SpinUntil, Store, TickUntil, Unpark, WorkUntil, YieldUntil},
    X, Y, Z, line, run, schedule, start, switch,
};
use std::collections::BTreeSet;

const SECOND: u64 = 1_000 * MILLISECOND;

fn order(settings: &str, deviations: &[(&str, u32, u32)], threads: &[&[Op]]) -> String {
    run(&mut start(schedule(settings, deviations)), threads).order
}

/// With this many seeds, the chance to miss one of 36 equally likely orders is below one in a billion.
fn orders_by_seed(explorer: &str, threads: &[&[Op]]) -> Vec<String> {
    (0..1_000).map(|seed| run(&mut start(Schedule { seed, ..schedule(explorer, &[]) }), threads).order).collect()
}

#[test]
fn each_explorer_has_its_order_of_ready_threads() {
    let orders = |explorer| BTreeSet::from_iter(orders_by_seed(explorer, &[&[Sleep(0), Sleep(SECOND)][..]; 3]));
    let threads = [&[Store(X), Store(X)][..]; 3];
    assert_eq!(["rr", "rtc"].map(|explorer| order(explorer, &[], &threads)), ["aabbcc", "ccbbaa"]);
    assert_eq!(Vec::from_iter(orders("rr")), ["abcabc"]);
    assert_eq!(Vec::from_iter(orders("ordered")), ["abcabc", "acbacb", "bacbac", "bcabca", "cabcab", "cbacba"]);
    assert_eq!(orders("prr").len(), 6 * 6);
}

#[test]
fn a_further_thread_does_not_change_the_random_order_of_the_others() {
    for explorer in ["prr", "ordered"] {
        let [three, four] = [3, 4].map(|count| orders_by_seed(explorer, &vec![&[Store(X)][..]; count]));
        assert!(four.iter().map(|order| order.replace('d', "")).eq(three), "{explorer}");
    }
}

#[test]
fn random_numbers_depend_on_the_seed_and_not_on_the_draws_of_others() {
    let draws = |seed, draws_of_main| {
        let mut scheduler = start(Schedule { seed, ..schedule("rr", &[]) });
        (0..draws_of_main).for_each(|_| _ = scheduler.draw());
        scheduler.current = scheduler.add_task(line(1));
        [scheduler.draw(), scheduler.draw()]
    };
    assert_eq!(draws(1, 0), draws(1, 5));
    assert_eq!(BTreeSet::from_iter([draws(1, 0), draws(2, 0)].concat()).len(), 4);
}

#[test]
fn a_light_incident_has_the_turns_and_times_of_one_with_a_log() {
    // The first thread starves the second, which then runs at once when it is woken.
    let threads: [&[Op]; 3] = [
        &[WorkUntil(X), Unpark(Z), Load(X), Store(Y), Sleep(0), Load(Y)],
        &[Store(X), Park(Z, SECOND), Sleep(0), Load(Y)],
        &[SpinUntil(Y), Sleep(0), Store(Y)],
    ];
    for (seed, explorer) in (0..).zip(["rr", "rtc", "ordered", "prr", "prr"]) {
        let [light, logged] = [true, false].map(|is_light| {
            let mut schedule = Schedule { seed, ..schedule(explorer, &[]) };
            schedule.settings.incident = Some(Incident::default());
            let mut scheduler = start(schedule);
            scheduler.is_light = is_light;
            let order = run(&mut scheduler, &threads).order;
            assert_eq!(scheduler.history.log.entries.is_empty(), is_light);
            (order, scheduler.turns_digest, scheduler.clock.now())
        });
        assert_eq!(light, logged, "{explorer}");
    }
}

#[test]
fn a_task_is_named_after_its_parent() {
    let mut scheduler = start(schedule("rr", &[]));
    for parent in [scheduler.add_task(line(1)), scheduler.add_thread(line(1)), scheduler.current] {
        scheduler.current = parent;
        scheduler.add_task(line(2));
    }
    let names: Vec<_> = scheduler.processes[1..].iter().map(|process| &process.name).collect();
    assert_eq!(names, ["main", "task 1", "thread 1", "task 1.1", "task t1.1", "task 2"]);
}

#[test]
fn each_delay_lasts_as_long_as_it_says() {
    // Only the second op of the third thread conflicts with the delayed load.
    let threads: [&[Op]; 3] = [&[Load(Y), Load(X), Load(Y)], &[Load(X), Store(Z)], &[Load(Y), Store(X), Load(Y)]];
    for (alternative, expected) in [
        (delay::LONG, "abbcccaa"),
        (delay::ONE_TURN, "abbaaccc"),
        (delay::AFTER, "aabbccca"),
        (delay::ALL, "abcaabcc"),
        (delay::UNTIL_PASSED, "abbccaac"),
    ] {
        assert_eq!(order("rr", &[("thread 1", 2, alternative)], &threads), expected, "{alternative}");
    }
}

#[test]
fn a_thread_can_let_its_rival_pass_in_each_round_of_a_loop() {
    let rounds = |alternative| {
        let mut scheduler = start(schedule("rr", &[("thread 1", 1, alternative)]));
        run(&mut scheduler, &[&[SpinUntil(X)], &[Unpark(X), Unpark(X), Store(X)]]);
        scheduler.processes[2].steps
    };
    assert_eq!([delay::LONG, delay::EACH_TIME].map(rounds), [1, 3]);
}

#[test]
fn only_a_lateness_or_real_time_lets_a_timer_overtake_a_thread() {
    let threads: [&[Op]; 3] = [&[Sleep(10 * MILLISECOND), Unpark(X)], &[Sleep(SECOND)], &[Store(Y)]];
    for (settings, alternative, expected) in [
        ("rr", delay::LONG, "caab"),
        ("rr", delay::PAST_TIMER, "caab"),
        ("rr real-time", delay::PAST_TIMER, "aacb"),
        ("rr slow-tasks", delay::LATE + 9, "caab"),
        ("rr slow-tasks", delay::LATE + 11, "aacb"),
    ] {
        assert_eq!(order(settings, &[("thread 3", 1, alternative)], &threads), expected, "{settings} {alternative}");
    }
}

#[test]
fn a_cancelled_wait_lasts_until_its_timeout() {
    for (settings, left, expires) in
        [("rr cancellation", SECOND + 1, true), ("rr cancellation", 7_200 * SECOND, false), ("rr", SECOND, false)]
    {
        let mut scheduler = start(schedule(settings, &[("main", 1, 1), ("main", 2, 1)]));
        assert_eq!(scheduler.chooses_expiry(line(1), left), expires);
        switch(&mut scheduler);
        assert_eq!((left..=left + MILLISECOND).contains(&scheduler.clock.now()), expires);
        assert!(!scheduler.chooses_expiry(line(1), left), "an execution has at most one lateness");
    }
}

#[test]
fn sleeps_end_in_the_order_of_their_deadlines_and_overlap() {
    for explorer in Explorer::ALL {
        let mut scheduler = start(schedule(&explorer.to_string(), &[]));
        let outcome = run(&mut scheduler, &[&[Sleep(60 * SECOND)], &[Sleep(2 * SECOND); 2], &[Sleep(3 * SECOND)]]);
        assert_eq!((&*outcome.order, scheduler.clock.now() / MILLISECOND), ("bcba", 60_000), "{explorer}");
    }
}

#[test]
fn a_delay_reorders_equal_sleeps_but_not_different_ones() {
    let beside = |other| order("rr", &[("thread 1", 2, delay::LONG)], &[&[Sleep(SECOND), Store(X)], &[Sleep(other)]]);
    assert_eq!([SECOND, SECOND + MILLISECOND].map(beside), ["aba", "aab"]);
}

#[test]
fn a_wake_goes_to_the_oldest_waiter_of_its_word_and_the_others_time_out() {
    let mut scheduler = start(schedule("rr", &[]));
    let outcome =
        run(&mut scheduler, &[&[Park(Y, SECOND)], &[Park(X, 9 * SECOND)], &[Park(X, 2 * SECOND)], &[Unpark(X)]]);
    assert_eq!((&*outcome.order, scheduler.clock.now() / SECOND), ("dbac", 2));
    assert_eq!([2, 3, 4].map(|process| scheduler.processes[process].has_timed_out), [true, false, true]);
}

#[test]
fn a_lost_wake_is_a_deadlock() {
    let threads: [&[Op]; 2] = [&[Park(X, NEVER)], &[Unpark(X)]];
    assert_eq!(order("rr", &[], &threads), "ba");
    assert_eq!(order("rr", &[("thread 1", 1, delay::LONG)], &threads), "b deadlock");
}

#[test]
fn settling_waits_for_delayed_and_late_threads_but_not_for_timers() {
    for alternative in [delay::LONG, delay::LATE + 50] {
        assert_eq!(
            order("rr slow-tasks", &[("thread 2", 1, alternative)], &[&[Settle], &[Store(X)], &[Sleep(SECOND)]]),
            "bac"
        );
    }
}

#[test]
fn a_busy_thread_starves_neither_a_delayed_nor_a_sleeping_one() {
    for busy in [SpinUntil(X), YieldUntil(X), WorkUntil(X)] {
        assert_eq!(order("rr", &[("thread 1", 1, delay::LONG)], &[&[Store(X)], &[busy]]), "ab", "{busy:?}");
        assert_eq!(order("rr", &[], &[&[Sleep(MILLISECOND), Store(X)], &[busy]]), "aab", "{busy:?}");
    }
}

#[test]
fn a_long_wait_beside_a_ticker_ends_and_a_hang_does_not() {
    let cases: [(&[&[Op]], _, _); 3] = [
        (&[&[TickUntil(X)], &[Sleep(86_400 * SECOND), Store(X)]], "bba", [true, false]),
        (&[&[TickUntil(X)], &[Park(Y, NEVER), Store(X)]], " cut", [true, true]),
        (&[&[WorkUntil(X)]], " cut", [false, false]),
    ];
    for (threads, expected, facts) in cases {
        let mut scheduler = start(schedule("rr", &[]));
        scheduler.limits.steps = 1_000;
        assert_eq!(run(&mut scheduler, threads).order, expected);
        assert_eq!([Fact::HasLeapt, Fact::IsStuck].map(|fact| scheduler.facts.has(fact)), facts);
    }
}

#[test]
fn each_kind_of_fault_stays_within_its_own_budget() {
    let mut scheduler = start(schedule("rr drop=2 crash=1", &[2, 3, 4, 5, 6].map(|nth| ("main", nth, 1))));
    let faults = [Fault::Drop, Fault::Drop, Fault::Partition, Fault::Drop, Fault::Drop, Fault::Crash, Fault::Crash];
    assert_eq!(faults.map(|fault| scheduler.choose_fault(fault, line(1), &["fails"])), [0, 1, 0, 1, 0, 1, 0]);
    assert!(scheduler.history.taken.iter().map(|taken| taken.effect).eq([Effect::Fault; 3]));
}

#[test]
fn a_workload_that_wakes_the_test_after_its_end_shares_a_thread() {
    let mut scheduler = start(schedule("rr", &[]));
    let (main, thread) = (scheduler.current, scheduler.add_thread(line(1)));
    scheduler.processes[thread].host = 1;
    scheduler.workloads.begin(1);
    for is_shared in [false, true] {
        scheduler.current = main;
        scheduler.block(Wait::Futex(X), None);
        scheduler.current = thread;
        scheduler.wake(1, |_| true);
        assert_eq!(scheduler.facts.has(Fact::SharesThreads), is_shared);
        scheduler.workloads.end();
    }
}
