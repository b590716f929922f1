//! tokio's tasks as processes, and their panics.

use super::workers::Workers;
use crate::{
    history::BODY,
    scheduler::{Poll, Process, Scheduler, Wait},
    wire::{End, Fact, JoinedPanic, Site, Switch},
};
use std::collections::{BTreeMap, btree_map::Entry};

/// An execution goes on for this many steps after a panic that nobody can join. A short test ends by itself within them, so that
/// its report also shows what the panic has led to.
const STEPS_AFTER_PANIC: u32 = 100_000;

/// The ids from this one on stand for threads.
const FIRST_THREAD_ID: u64 = 1 << 63;

/// An id for a `thread` that no task has.
fn thread_id(thread: usize) -> u64 {
    FIRST_THREAD_ID + thread as u64
}

#[derive(Default)]
pub(crate) struct Tasks {
    /// By tokio's id.
    processes: BTreeMap<u64, usize>,
    /// By multi-threaded runtime: the process that has built it.
    builders: BTreeMap<usize, usize>,
    /// The runtimes that shut down.
    closed: Vec<usize>,
    /// By task: the caller of its panic, and whether the body has gone on since. While the body drops its locals, servers lose their
    /// clients and may panic; that is the end of the test and not a bug.
    unjoined_panics: BTreeMap<u64, (u32, bool)>,
    /// The first of those tasks whose `JoinHandle` is gone, and the step at which the execution is to end for that.
    lost_panic: Option<(u64, u32)>,
    /// The body's future is pending. So the body will go on, or else hang.
    is_body_waiting: bool,
    /// The test ends when the body's `block_on` returns.
    pub(crate) is_tokio_test: bool,
    /// The next runtime is the test's, in the other flavor.
    pub(crate) is_converting: bool,

    /// How often the body has let its tasks run after it had returned.
    pub(crate) lingered: u32,
    /// How many polls of a `select!` have been narrated.
    pub(crate) selects: u32,
    pub(crate) workers: Workers,
}

impl Tasks {
    pub(crate) fn has_unjoined_panic(&self) -> bool {
        self.unjoined_panics.values().any(|(_, counts)| *counts)
    }

    /// tokio wants to poll the task `id`. `has_slot` says that its workers keep a LIFO slot to themselves.
    pub(crate) fn schedule(
        &mut self,
        scheduler: &mut Scheduler,
        id: u64,
        job: Poll,
        has_slot: bool,
        site: impl FnOnce() -> Site,
    ) {
        let task = self.processes.get(&id).copied().unwrap_or_else(|| {
            let task = scheduler.add_task(site());
            self.processes.insert(id, task);
            self.move_to_host_of_runtime(scheduler, task, job.runtime);
            task
        });
        scheduler.causes_work();
        let process = &mut scheduler.processes[task];
        process.job = Some(job);
        if process.polled_by.is_none() {
            process.yields = 0;
            if !(has_slot && self.workers.fills_slot(scheduler, task, job.runtime)) {
                scheduler.make_ready(task);
            }
        }
    }

    /// A task on the runtime of a node belongs to that node, even if the test has spawned it through a `Handle`.
    fn move_to_host_of_runtime(&self, scheduler: &mut Scheduler, task: usize, runtime: usize) {
        let Some(builder) = self.builders.get(&runtime) else { return };
        let Process { host, has_crashed, .. } = scheduler.processes[*builder];
        if host != 0 {
            let task = &mut scheduler.processes[task];
            (task.host, task.has_crashed, task.has_ended) = (host, has_crashed, has_crashed);
        }
    }

    /// Returns the job of the running task, and whether its runtime still polls.
    pub(crate) fn begin_poll(&mut self, scheduler: &mut Scheduler) -> Option<(Poll, bool)> {
        let job = scheduler.me().job.take()?;
        self.workers.take_worker(scheduler, job.runtime);
        let (step, me) = (scheduler.steps, scheduler.me());
        (me.polled_by, me.polled_at, me.empty_reads) = (Some(job.runtime), step, 0);
        Some((job, !self.is_closed(job.runtime)))
    }

    pub(crate) fn end_poll(&mut self, scheduler: &mut Scheduler) {
        let runtime = scheduler.me().polled_by.take().unwrap_or(0);
        scheduler.me().polled_at = scheduler.steps;
        self.workers.free_worker(scheduler, runtime);
        if let Some(left) = scheduler.me().left_runtime.take() {
            scheduler.wake(usize::MAX, |wait| *wait == Wait::Worker(left));
        }
        if scheduler.me().job.is_some() {
            scheduler.give_way();
        }
    }

    /// The rest of this poll needs no worker. The runtime can shut down meanwhile, but its threads end only after the poll.
    /// There is a `site` if tokio forgets to wake the tasks that have yielded.
    pub(crate) fn leave_worker(&mut self, scheduler: &mut Scheduler, site: Option<Site>) {
        if let Some(runtime @ 1..) = scheduler.me().polled_by.as_mut().map(std::mem::take) {
            scheduler.me().left_runtime = Some(runtime);
            self.workers.free_worker(scheduler, runtime);
            if let Some(site) = site {
                self.workers.may_keep_yielded(scheduler, runtime, site);
            }
        }
    }

    /// A new runtime may have the address of one that is gone.
    pub(crate) fn open(&mut self, scheduler: &Scheduler, runtime: usize) {
        self.closed.retain(|closed| *closed != runtime);
        self.builders.insert(runtime, scheduler.current);
        self.workers.open_pool(scheduler, runtime);
    }

    /// Stops the polls of a runtime. Returns whether one is still under way.
    pub(crate) fn close(&mut self, scheduler: &Scheduler, runtime: usize) -> bool {
        self.closed.extend((!self.is_closed(runtime)).then_some(runtime));
        scheduler.processes.iter().any(|it| it.polled_by.or(it.job.map(|job| job.runtime)) == Some(runtime))
    }

    pub(crate) fn is_closed(&self, runtime: usize) -> bool {
        self.closed.contains(&runtime)
    }

    pub(crate) fn task_ends(&self, scheduler: &mut Scheduler, id: u64) {
        scheduler.facts.learn(Fact::HasTasks);
        if let Some(task) = self.processes.get(&id) {
            scheduler.processes[*task].has_ended = true;
        }
    }

    pub(crate) fn task_panics(&mut self, scheduler: &mut Scheduler, id: u64) {
        // On `current_thread` a task runs within the thread of its runtime.
        let who = if self.processes.contains_key(&id) { "" } else { "a task" };
        let caller = scheduler.history.log.attribute_panic(scheduler.current, who);
        self.unjoined_panics.insert(id, (caller, false));
    }

    /// A panic has left the last function of the running thread. Like the panic of a task, it counts unless the thread is joined.
    pub(crate) fn thread_panics(&mut self, scheduler: &mut Scheduler) {
        if let Entry::Vacant(entry) = self.unjoined_panics.entry(thread_id(scheduler.current)) {
            entry.insert((scheduler.history.log.attribute_panic(scheduler.current, ""), false));
        }
    }

    /// The running thread unwinds. That passes on the earlier panics of the threads that it has started, as `thread::scope` does.
    pub(crate) fn thread_unwinds(&mut self, scheduler: &Scheduler) {
        let is_passed_on = |id: &u64, _: &mut _| scheduler.is_ancestor_of((id - FIRST_THREAD_ID) as usize);
        self.unjoined_panics.extract_if(FIRST_THREAD_ID.., is_passed_on).for_each(drop);
    }

    /// The running process joins a `thread` at this `site`.
    pub(crate) fn thread_is_joined(&mut self, scheduler: &mut Scheduler, thread: usize, site: impl FnOnce() -> Site) {
        if let Some((panic, _)) = self.unjoined_panics.remove(&thread_id(thread))
            && let site = site()
            && site.is_direct()
        {
            scheduler.facts.push_new(Fact::JoinedPanics, &JoinedPanic { panic, join: site.own });
        }
    }

    /// Whether a panic that nobody has awaited would count once the body has waited.
    pub(crate) fn has_recent_panic(&self) -> bool {
        self.unjoined_panics.values().any(|(_, counts)| !*counts)
    }

    pub(crate) fn task_is_joined(&mut self, id: u64) {
        self.unjoined_panics.remove(&id);
    }

    /// tokio drops the future or the output of a task.
    pub(crate) fn task_is_dropped(&mut self, scheduler: &Scheduler, id: u64) {
        if self.unjoined_panics.contains_key(&id)
            && !scheduler.has(Switch::NoTaskPanics)
            && !scheduler.has(Switch::AllTaskPanics)
            // The oracle of a generated race needs the results of all calls.
            && scheduler.schedule.settings.scenario.is_none()
        {
            self.lost_panic.get_or_insert((id, scheduler.steps + STEPS_AFTER_PANIC));
        }
    }

    /// The caller of a panic that is certain to fail the test, once the execution has gone on for long enough.
    pub(crate) fn overdue_panic(&self, scheduler: &Scheduler) -> Option<u32> {
        let (id, _) = self.lost_panic.filter(|(_, end)| scheduler.steps >= *end)?;
        let (caller, counts) = *self.unjoined_panics.get(&id)?;
        (counts || self.is_body_waiting && scheduler.history.log.is_open).then_some(caller)
    }

    /// The future of a `block_on` is pending.
    pub(crate) fn future_waits(&mut self, scheduler: &Scheduler) {
        self.is_body_waiting |= scheduler.is_body();
    }

    /// The running process goes on after a wait of its own choosing.
    pub(crate) fn has_waited(&mut self, scheduler: &Scheduler) {
        if (scheduler.current == BODY || scheduler.is_body()) && scheduler.history.log.is_open {
            self.unjoined_panics.values_mut().for_each(|(_, counts)| *counts = true);
        }
    }

    /// `block_on` polls its future.
    pub(crate) fn future_is_polled(&mut self, scheduler: &mut Scheduler) {
        self.has_waited(scheduler);
        if scheduler.is_body() {
            (scheduler.body.moved_at, self.is_body_waiting) = (scheduler.steps, false);
        }
        scheduler.clock.is_held = false;
        scheduler.causes_work();
    }

    pub(crate) fn judge_panics(&self, scheduler: &mut Scheduler) {
        let is_stuck = scheduler.end == End::Deadlock;
        let most = if scheduler.has(Switch::AllTaskPanics) { usize::MAX } else { 1 };
        let panics = self.unjoined_panics.values().filter(|(_, counts)| *counts || is_stuck);
        let callers: Vec<u32> = panics.take(most).map(|(caller, _)| *caller).collect();
        if !callers.is_empty() && !scheduler.has(Switch::NoTaskPanics) {
            scheduler.facts.set_once(Fact::UnjoinedPanic, &callers);
        }
    }
}
