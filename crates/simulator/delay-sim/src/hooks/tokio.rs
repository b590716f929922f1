//! Answers the hooks in tokio (`cargo-delay/src/unchanged/build/hooks.rs`) about tasks and runtimes.

use crate::{
    devices::{Devices, guards::FailurePlace},
    history::BODY,
    machine::{frames, hash_keys},
    scheduler::{Poll, Process, Scheduler, Wait, programs::task_id, sleepers},
    turns::{Sim, workers::Threads},
    wire::{End, Fact, Kind, Limits, MILLISECOND, Switch, hook},
};
use std::{env, mem};

/// What std gives a thread unless it is told otherwise.
const STACK_BYTES: usize = 2 << 20;

/// How often a body that lingers lets its runtime go round.
const LINGERINGS: u32 = 16;

#[unsafe(no_mangle)]
extern "C" fn delay_sim_schedule(
    runtime: usize,
    task: u64,
    run: unsafe extern "C" fn(usize, bool),
    data: usize,
    has_slot: bool,
) {
    if let Some(sim) = Sim::enter() {
        sim.memory.release(data);
        let task = task_id(sim.scheduler, task);
        sim.devices.tasks.schedule(sim.scheduler, task, Poll { runtime, run, data }, has_slot, frames::site);
    }
}

/// Returns `usize::MAX` unless the caller is a task that the simulator polls.
#[unsafe(no_mangle)]
extern "C" fn delay_sim_worker_index() -> usize {
    let Some(mut sim) = Sim::enter() else { return usize::MAX };
    let Some(runtime) = sim.scheduler.me().polled_by else { return usize::MAX };
    loop {
        if let Some(index) = sim.devices.tasks.workers.worker_index(sim.scheduler, runtime) {
            // On tokio, the tasks that have had this index before have run on the same thread.
            sim.memory.acquire_all();
            return index;
        }
        sim.block(Wait::Worker(runtime), None);
    }
}

#[unsafe(no_mangle)]
extern "C" fn delay_sim_lend_thread(runtime: usize) {
    if let Some(mut sim) = Sim::enter() {
        sim.lend_thread(runtime);
    }
}

#[unsafe(no_mangle)]
extern "C" fn delay_sim_hook(hook: &hook::Hook) -> bool {
    Sim::enter().is_some_and(|mut sim| match *hook {
        hook::Hook::Task(hook) => sim.hear_task(hook),
        hook::Hook::Runtime(hook) => sim.hear_runtime(hook),
        hook::Hook::Pool(address, hook) => MultiThreadRuntime { sim: &mut sim, address }.hear(hook),
        hook::Hook::Timer(hook) => sim.hear_timer(hook),
    })
}

/// `block_on` polls its future. The runtime has drawn the thread's hash keys, so the program's use of those is not seen otherwise.
fn watch_hash_keys(scheduler: &mut Scheduler, threads: &mut Threads, is_tokio_test: bool) {
    // Only under `#[tokio::test]` has none of the program's code run since the runtime was built.
    let is_watched = scheduler.current == BODY && is_tokio_test;
    if is_watched && threads.hash_maps.is_none() {
        threads.hash_maps = hash_keys::maps();
    }
    if !is_watched || threads.hash_maps.is_none() {
        scheduler.facts.learn(Fact::DrawsHashKeys);
    }
}

/// The runtime that a [`hook::Pool`] is about.
struct MultiThreadRuntime<'a> {
    sim: &'a mut Sim,
    address: usize,
}

impl MultiThreadRuntime<'_> {
    fn hear(&mut self, hook: hook::Pool) -> bool {
        let (Sim { scheduler, devices: Devices { tasks, .. }, threads, .. }, runtime) = (&mut *self.sim, self.address);
        match hook {
            hook::Pool::Opens { workers } => {
                tasks.workers.threads = workers;
                tasks.open(scheduler, runtime);
                threads.stacks.insert(runtime, threads.stacks.get(&0).copied().unwrap_or(STACK_BYTES));
                threads.idle_workers.remove(&runtime);
            }
            // If the program has asked for one worker, no two tasks run at once.
            hook::Pool::MayDivert { workers } => return workers > 1 || scheduler.facts.has(Fact::IsConverted),
            hook::Pool::HasThreadHooks => tasks.workers.borrow_threads(scheduler, runtime),
            hook::Pool::MayLendThread => return tasks.workers.borrows_threads(runtime),
            hook::Pool::IsCounted => tasks.workers.counts_workers(scheduler, runtime),
            hook::Pool::DropsTasks => self.before_dropping_tasks(),
            hook::Pool::StopsDrivers => {
                while self.sim.devices.tasks.close(self.sim.scheduler, runtime) {
                    self.sim.block(Wait::Worker(runtime), None);
                }
                self.sim.memory.acquire_all();
            }
            hook::Pool::WorkerEnds => self.await_polls_in_place(),
        }
        true
    }

    /// On tokio, a poll that has called `block_in_place` keeps a thread of the runtime alive. Here an ending worker stands in for that
    /// thread, so that tokio's own code decides how long the shutdown waits.
    fn await_polls_in_place(&mut self) {
        let runtime = self.address;
        let is_in_place = |it: &Process| it.left_runtime == Some(runtime) && it.polled_by.is_some() && !it.has_crashed;
        while self.sim.scheduler.processes.iter().any(is_in_place) {
            self.sim.block(Wait::Worker(runtime), None);
            self.sim.memory.acquire_all();
        }
    }

    /// The polls that are under way get a moment to end. But one that blocks may be waiting for the drop of another task, which
    /// any free worker does.
    fn before_dropping_tasks(&mut self) {
        let (sim, runtime) = (&mut *self.sim, self.address);
        let deadline = sim.scheduler.clock.after(MILLISECOND);
        while sim.devices.tasks.close(sim.scheduler, runtime) {
            let is_free = sim.devices.tasks.workers.has_free_worker(runtime);
            if is_free && sim.scheduler.clock.now() >= deadline {
                break;
            }
            sim.block(Wait::Worker(runtime), is_free.then_some(deadline));
        }
        sim.memory.acquire_all();
        sim.threads.return_threads(sim.scheduler, &sim.devices.tasks, runtime);
    }
}

impl Sim {
    fn hear_task(&mut self, mut hook: hook::Task) -> bool {
        if let hook::Task::Runs(id)
        | hook::Task::IsJoined(id)
        | hook::Task::Panics(id)
        | hook::Task::IsDropped(id)
        | hook::Task::Ends(id) = &mut hook
        {
            *id = task_id(self.scheduler, *id);
        }
        if let Some(caller) = self.devices.tasks.overdue_panic(self.scheduler) {
            self.scheduler.facts.set_once(Fact::UnjoinedPanic, &vec![caller]);
            self.end(End::Exit, "");
        }
        let Self { scheduler, devices, .. } = self;
        match hook {
            hook::Task::Runs(id) => {
                if scheduler.is_body() {
                    scheduler.facts.learn(Fact::BodyRunsTasks);
                }
                devices.begin_poll(scheduler, id);
                scheduler.narrate_poll(id, frames::stack);
            }
            hook::Task::GetsWaker(waker) => devices.yields.gets_waker(scheduler, waker),
            hook::Task::UsesBudget(waker) if scheduler.has(Switch::Yields) => {
                self.keep_stack();
                return self.devices.yields.chooses_yield(self.scheduler, frames::site(), waker);
            }
            // Without that switch, the hook only has to find out once that the program uses its budget.
            hook::Task::UsesBudget(waker) => {
                return !scheduler.facts.has(Fact::UsesBudget)
                    && devices.yields.chooses_yield(scheduler, frames::site(), waker);
            }
            hook::Task::LacksBudget if scheduler.facts.has(Fact::Yields) => self.narrate_call(Kind::Starves, 0),
            hook::Task::LacksBudget => {}
            hook::Task::TakesBranch(index) => self.narrate_call(Kind::Branch, index as usize),
            hook::Task::Yields => {
                devices.yields.calls_yield_now(scheduler);
                if scheduler.is_body() {
                    self.give_way();
                } else {
                    devices.tasks.workers.task_yields(scheduler);
                }
            }
            hook::Task::Selects { first, branches } => return self.skips_first_branch(first, branches),
            hook::Task::BlocksInPlace { wakes_yielded } => {
                devices.tasks.leave_worker(scheduler, (!wakes_yielded).then(frames::site));
            }
            hook::Task::Joins => devices.guards.joins(scheduler),
            hook::Task::IsJoined(id) => {
                devices.tasks.task_is_joined(id);
                devices.handlers.joins(scheduler, id);
            }
            hook::Task::Panics(id) => devices.tasks.task_panics(scheduler, id),
            hook::Task::IsDropped(id) => devices.tasks.task_is_dropped(scheduler, id),
            hook::Task::Ends(id) => {
                let site = scheduler.me().site;
                self.point(Kind::End, Some(site), 0);
                self.devices.tasks.task_ends(self.scheduler, id);
            }
        }
        true
    }

    fn hear_runtime(&mut self, hook: hook::Runtime) -> bool {
        let Self { scheduler, devices, threads, .. } = self;
        match hook {
            hook::Runtime::IsForTest { cannot_convert } => {
                if cannot_convert {
                    scheduler.facts.learn(Fact::CannotConvert);
                }
                // tokio's builder has just used the keys for a seed of its own.
                if hash_keys::maps() == Some(1) {
                    scheduler.facts.forget(Fact::DrawsHashKeys);
                }
                scheduler.clock.align();
                scheduler.clock.is_held = true;
                devices.tasks.is_tokio_test |= !scheduler.me().is_partner;
            }
            hook::Runtime::MayConvert if scheduler.has(Switch::AsWritten) => {
                scheduler.facts.learn(Fact::MayConvert);
                return false;
            }
            hook::Runtime::MayConvert => {
                scheduler.facts.learn(Fact::IsConverted);
                devices.tasks.is_converting = true;
            }
            hook::Runtime::IsConfigured { stack_bytes, workers } => {
                let usual =
                    || env::var("RUST_MIN_STACK").ok().and_then(|bytes| bytes.parse().ok()).unwrap_or(STACK_BYTES);
                threads.stacks.insert(0, if stack_bytes == 0 { usual() } else { stack_bytes });
                // The hook, and not the program, has given a converted runtime its one worker.
                devices.tasks.workers.asked = if mem::take(&mut devices.tasks.is_converting) { 0 } else { workers };
            }
            hook::Runtime::IsBuilt => {
                let host = scheduler.me().host;
                scheduler.facts.learn(Fact::HasRuntime);
                scheduler.workloads.builds_runtime(host);
                scheduler.history.log.is_open = true;
            }
            hook::Runtime::BlocksOn { capture } => {
                scheduler.blocks_on();
                devices.race.runtime_context = capture;
            }
            hook::Runtime::Polls => {
                watch_hash_keys(scheduler, threads, devices.tasks.is_tokio_test);
                devices.begin_poll(scheduler, 0);
                devices.tasks.future_is_polled(scheduler);
                scheduler.narrate_poll(0, frames::stack);
            }
            hook::Runtime::Waits => devices.tasks.future_waits(scheduler),
            hook::Runtime::MayLinger => return self.lingers(),
            hook::Runtime::Returns => {
                devices.yields.gets_waker(scheduler, 0);
                if scheduler.is_body() {
                    self.body_returns();
                }
            }
            hook::Runtime::IsMeasured => scheduler.facts.learn(Fact::ReadsMetrics),
            hook::Runtime::WillPause if scheduler.facts.has(Fact::IsConverted) => {
                scheduler.facts.learn(Fact::PausesTime);
                self.end(End::Exit, "")
            }
            hook::Runtime::WillPause | hook::Runtime::IsPaused => scheduler.facts.learn(Fact::PausesTime),
        }
        true
    }

    /// Whether a `select!` has to begin with another of its `branches` than the `first` that tokio has drawn.
    fn skips_first_branch(&mut self, first: u32, branches: u32) -> bool {
        self.scheduler.facts.learn(Fact::Selects);
        let Limits { is_narrated, forced_select, .. } = self.scheduler.limits;
        let log = &self.scheduler.history.log;
        if !is_narrated || !log.is_open || !log.has_room() {
            return false;
        }
        if forced_select.nth == self.devices.tasks.selects + 1 && first != forced_select.branch % branches {
            return true;
        }
        self.devices.tasks.selects += 1;
        self.keep_stack();
        self.scheduler.note(Kind::Selects, frames::site(), first as usize, branches.to_string());
        false
    }

    /// Whether the body, which has its result, is to be polled once more.
    fn lingers(&mut self) -> bool {
        let is_outermost = self.scheduler.is_body() && self.scheduler.body.depth == 1;
        is_outermost && self.scheduler.has(Switch::Lingers) && self.devices.tasks.lingered < LINGERINGS && {
            self.devices.tasks.lingered += 1;
            self.block(Wait::Idle, None)
        }
    }

    fn body_returns(&mut self) {
        self.scheduler.body.depth = self.scheduler.body.depth.saturating_sub(1);
        self.scheduler.history.log.is_open &= !self.devices.tasks.is_tokio_test || self.scheduler.body.depth > 0;
        if self.devices.tasks.is_tokio_test && self.scheduler.body.depth == 0 {
            sleepers::notes_unstarted_tasks(self.scheduler);
            // The runtime makes a further map when it shuts down.
            if self.threads.hash_maps != hash_keys::maps() {
                self.scheduler.facts.learn(Fact::DrawsHashKeys);
            }
            self.devices.guards.may_fail(self.scheduler, &self.devices.yields, FailurePlace::END_OF_TEST);
        }
        // A supervisor may not have had its turn yet.
        if self.scheduler.body.depth == 0 && self.devices.tasks.has_unjoined_panic() {
            self.block(Wait::Idle, None);
        }
    }
}
