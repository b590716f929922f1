//! tokio's tasks: their workers, their panics and their forced yields.

use super::{offered, start};
use crate::{
    devices::{Devices, guards::FailurePlace, tasks::Tasks},
    scheduler::{Poll, Scheduler, tests::program::line},
    wire::{End, Fact, Site},
};

const RUNTIME: usize = 0x1000;

struct Runtime {
    scheduler: Scheduler,
    tasks: Tasks,
}

impl Runtime {
    /// A runtime with these `worker_threads`, or with 0 one that tokio gives two. `main` has spawned `count` tasks, with ids from 1.
    fn new(worker_threads: usize, count: u64) -> Self {
        let (scheduler, Devices { mut tasks, .. }) = start("rr workers", &[]);
        (tasks.workers.asked, tasks.workers.threads) =
            (worker_threads, if worker_threads == 0 { 2 } else { worker_threads });
        tasks.open(&scheduler, RUNTIME);
        let mut runtime = Self { scheduler, tasks };
        (1..=count).for_each(|id| runtime.wake(id));
        runtime
    }

    fn wake(&mut self, id: u64) {
        extern "C" fn run(_: usize, _: bool) {}
        self.tasks
            .schedule(&mut self.scheduler, id, Poll { runtime: RUNTIME, run, data: id as usize }, true, || line(1));
    }

    /// Begins the next poll, and returns the id of its task. Polls that have not ended keep their workers.
    fn poll(&mut self) -> Option<usize> {
        self.scheduler.next(|scheduler| self.tasks.workers.next_with_worker(scheduler))?;
        Some(self.tasks.begin_poll(&mut self.scheduler).unwrap().0.data)
    }

    fn poll_all(&mut self) -> Vec<usize> {
        std::iter::from_fn(|| self.poll()).collect()
    }

    fn end_poll(&mut self) {
        self.tasks.end_poll(&mut self.scheduler);
    }

    fn reasons(&self) -> Vec<String> {
        self.tasks.workers.held_tasks(&self.scheduler).into_values().collect()
    }
}

#[test]
fn a_task_waits_for_a_worker_until_a_poll_ends_or_blocks_in_place() {
    let mut runtime = Runtime::new(2, 5);
    assert_eq!(runtime.poll_all(), [1, 2]);
    runtime.end_poll();
    assert_eq!(runtime.poll_all(), [3]);
    runtime.tasks.leave_worker(&mut runtime.scheduler, None);
    assert_eq!(runtime.poll_all(), [4]);
    assert_eq!(runtime.reasons(), ["all 2 workers are blocked"]);
}

#[test]
fn a_default_runtime_has_any_number_of_workers_until_the_program_looks() {
    assert_eq!(Runtime::new(0, 100).poll_all().len(), 100);
    let mut runtime = Runtime::new(0, 100);
    let indices =
        std::iter::from_fn(|| runtime.poll().map(|_| runtime.tasks.workers.worker_index(&runtime.scheduler, RUNTIME)));
    assert_eq!(indices.collect::<Vec<_>>(), [Some(0), Some(1)]);
}

#[test]
fn the_last_task_that_a_poll_wakes_cannot_be_stolen() {
    let mut runtime = Runtime::new(4, 1);
    runtime.poll();
    let waker = runtime.scheduler.current;
    (2..=3).for_each(|id| runtime.wake(id));
    assert_eq!(runtime.poll_all(), [2]);
    assert_eq!(runtime.reasons(), ["task 1 blocks the worker in whose LIFO slot it is"]);
    runtime.scheduler.current = waker;
    runtime.end_poll();
    assert_eq!(runtime.poll_all(), [3]);
}

#[test]
fn a_worker_uses_its_slot_three_times_in_a_row() {
    let mut runtime = Runtime::new(2, 1);
    let held = [2, 3, 4, 5, 6].map(|next| {
        runtime.poll();
        runtime.wake(next);
        let held = runtime.reasons().len();
        runtime.end_poll();
        held
    });
    assert_eq!(held, [1, 1, 1, 0, 1]);
}

#[test]
fn a_task_that_wakes_itself_is_polled_once_more_after_the_others() {
    let mut runtime = Runtime::new(4, 2);
    runtime.poll();
    runtime.wake(1);
    runtime.end_poll();
    assert_eq!(runtime.poll_all(), [2, 1]);
}

#[test]
fn a_shutdown_waits_for_the_present_poll() {
    let mut runtime = Runtime::new(1, 1);
    runtime.poll();
    assert!(runtime.tasks.close(&runtime.scheduler, RUNTIME));
    runtime.end_poll();
    assert!(!runtime.tasks.close(&runtime.scheduler, RUNTIME) && runtime.tasks.is_closed(RUNTIME));
    runtime.tasks.open(&runtime.scheduler, RUNTIME);
    assert!(!runtime.tasks.is_closed(RUNTIME), "a new runtime may have the same address");
}

#[test]
fn a_panic_fails_the_test_if_the_body_goes_on_and_never_joins_the_task() {
    let fails = |settings, afterwards: fn(&mut Tasks, &mut Scheduler)| {
        let (mut scheduler, Devices { mut tasks, .. }) = start(settings, &[]);
        tasks.task_panics(&mut scheduler, 1);
        afterwards(&mut tasks, &mut scheduler);
        tasks.judge_panics(&mut scheduler);
        scheduler.facts.has(Fact::UnjoinedPanic)
    };
    assert!(fails("rr", Tasks::future_is_polled));
    assert!(fails("rr", |_, scheduler| scheduler.end = End::Deadlock));
    assert!(!fails("rr no-task-panics", Tasks::future_is_polled));
    assert!(!fails("rr", |_, _| {}));
    assert!(!fails("rr", |tasks, scheduler| {
        tasks.future_is_polled(scheduler);
        tasks.task_is_joined(1);
    }));
}

#[test]
fn an_execution_ends_soon_after_a_panic_that_nobody_can_join() {
    for (settings, is_dropped, body_waits, ends) in [
        ("rr", true, true, true),
        ("rr", false, true, false),
        ("rr", true, false, false),
        ("rr no-task-panics", true, true, false),
        ("rr all-task-panics", true, true, false),
    ] {
        let (mut scheduler, Devices { mut tasks, .. }) = start(settings, &[]);
        scheduler.blocks_on();
        if body_waits {
            tasks.future_waits(&scheduler);
        }
        // tokio drops the future before it stores the panic.
        tasks.task_is_dropped(&scheduler, 1);
        tasks.task_panics(&mut scheduler, 1);
        if is_dropped {
            tasks.task_is_dropped(&scheduler, 1);
        }
        assert_eq!(tasks.overdue_panic(&scheduler), None);
        scheduler.steps += 100_000;
        assert_eq!(tasks.overdue_panic(&scheduler).is_some(), ends, "{settings} {is_dropped} {body_waits}");
    }
}

#[test]
fn a_yield_is_offered_once_for_each_call_of_the_users_code() {
    let through_dependency = |own| Site { own, ..line(99) };
    for (settings, choices) in [("rr yields", 3), ("rr", 0)] {
        let (mut scheduler, Devices { mut yields, .. }) = start(settings, &[]);
        for site in [line(1), line(1), through_dependency(2), through_dependency(2), through_dependency(0)] {
            assert!(!yields.chooses_yield(&mut scheduler, site, 0));
        }
        assert_eq!(offered(&scheduler), vec![1; choices]);
    }
}

#[test]
fn a_failure_after_a_yield_is_excused_if_the_future_was_polled_by_hand() {
    let (tokios, another) = (1, 2);
    for (waker, is_excused) in [(tokios, false), (another, true)] {
        let (mut scheduler, Devices { mut yields, mut guards, .. }) = start("rr yields", &[("main", 1, 1)]);
        yields.gets_waker(&scheduler, tokios);
        assert!(yields.chooses_yield(&mut scheduler, line(1), waker));
        guards.may_fail(&mut scheduler, &yields, FailurePlace { depth: 2, is_outermost: false });
        assert_eq!(scheduler.facts.has(Fact::DoesNotWait), is_excused);
    }
}
