//! tokio's tasks as processes, and their panics.

use super::{BODY, Model};
use crate::wire::{Fact, Site, Switch};
use std::collections::BTreeMap;

/// One poll of a task.
#[derive(Clone, Copy)]
pub(crate) struct Poll {
    pub(crate) runtime: usize,
    /// Takes `data`, and whether to poll the task or only let go of it.
    pub(crate) run: unsafe extern "C" fn(usize, bool),
    pub(crate) data: usize,
}

#[derive(Default)]
pub(crate) struct Tasks {
    /// By tokio's id.
    processes: BTreeMap<u64, usize>,
    /// The runtimes that shut down.
    closed: Vec<usize>,
    /// By task: the caller of its panic, and whether the body has gone on since. While the body drops its locals, servers lose their
    /// clients and may panic; that is the end of the test and not a bug.
    unjoined_panics: BTreeMap<u64, (u32, bool)>,
    /// The test ends when the body's `block_on` returns.
    pub(crate) is_tokio_test: bool,
    /// The next runtime is the test's, in the other flavor.
    pub(crate) is_converting: bool,
    /// The thread whose `block_on` is taken for the test. Under a timeout attribute it is not libtest's.
    pub(crate) body: Option<usize>,
    /// How many calls of `block_on` the body is in.
    pub(crate) depth: u32,
    /// How often the body has let its tasks run after it had returned.
    pub(crate) lingered: u32,
    /// The last step at which the body ran or was polled.
    pub(super) body_moved: u32,
}

impl Tasks {
    pub(crate) fn has_unjoined_panic(&self) -> bool {
        self.unjoined_panics.values().any(|(_, counts)| *counts)
    }
}

impl Model {
    /// tokio wants to poll the task `id`. `has_slot` says that its workers keep a LIFO slot to themselves.
    pub(crate) fn schedule(&mut self, id: u64, job: Poll, has_slot: bool, site: impl FnOnce() -> Site) {
        let task = self.tasks.processes.get(&id).copied().unwrap_or_else(|| {
            self.uses_runtime();
            let name = self.next_child();
            let task = self.add(name, site());
            self.tasks.processes.insert(id, task);
            task
        });
        self.causes_work();
        let process = &mut self.processes[task];
        process.job = Some(job);
        if process.polled_by.is_none() {
            process.yields = 0;
            if !(has_slot && self.fills_slot(task, job.runtime)) {
                self.make_ready(task);
            }
        }
    }

    /// `task 2.1` is the first task that the body's second task spawns.
    fn next_child(&mut self) -> String {
        let count = self.processes.len();
        let me = self.me();
        me.children += 1;
        match me.name.split_once(' ') {
            Some((_, path)) if path.len() > 16 => format!("task #{count}"),
            Some(("task", path)) => format!("task {path}.{}", me.children),
            Some((_, thread)) => format!("task t{thread}.{}", me.children),
            None => format!("task {}", me.children),
        }
    }

    /// Returns the job of the running task, and whether its runtime still polls.
    pub(crate) fn begin_poll(&mut self) -> Option<(Poll, bool)> {
        let job = self.me().job.take()?;
        self.take_worker(job.runtime);
        let (step, me) = (self.steps, self.me());
        (me.polled_by, me.polled_at, me.empty_reads) = (Some(job.runtime), step, 0);
        Some((job, !self.is_closed(job.runtime)))
    }

    pub(crate) fn end_poll(&mut self) {
        let runtime = self.me().polled_by.take().unwrap_or(0);
        self.me().polled_at = self.steps;
        self.free_worker(runtime);
        if self.me().job.is_some() {
            self.give_way();
        }
    }

    /// The rest of this poll needs no worker, and does not hold up the shutdown of its runtime.
    /// There is a `site` if tokio forgets to wake the tasks that have yielded.
    pub(crate) fn leave_worker(&mut self, site: Option<Site>) {
        if let Some(runtime @ 1..) = self.me().polled_by.as_mut().map(std::mem::take) {
            self.free_worker(runtime);
            if let Some(site) = site {
                self.may_keep_yielded(runtime, site);
            }
        }
    }

    /// A new runtime may have the address of one that is gone.
    pub(crate) fn open(&mut self, runtime: usize) {
        self.tasks.closed.retain(|closed| *closed != runtime);
        self.open_pool(runtime);
    }

    /// Stops the polls of a runtime. Returns whether one is still under way.
    pub(crate) fn close(&mut self, runtime: usize) -> bool {
        self.tasks.closed.extend((!self.is_closed(runtime)).then_some(runtime));
        self.processes.iter().any(|it| it.polled_by.or(it.job.map(|job| job.runtime)) == Some(runtime))
    }

    pub(crate) fn is_closed(&self, runtime: usize) -> bool {
        self.tasks.closed.contains(&runtime)
    }

    /// The runtime of the task that is about to be polled.
    pub(crate) fn runtime(&self) -> usize {
        self.processes[self.current].job.map_or(0, |job| job.runtime)
    }

    pub(crate) fn is_body(&self) -> bool {
        self.tasks.body == Some(self.current)
    }

    /// The running process calls `block_on`.
    pub(crate) fn blocks_on(&mut self) {
        self.uses_runtime();
        let is_first = self.tasks.body.is_none() && self.me().polled_by.is_none();
        if is_first || self.current == BODY && !self.is_body() {
            (self.tasks.body, self.tasks.depth) = (Some(self.current), 0);
        }
        self.tasks.depth += u32::from(self.is_body());
    }

    pub(crate) fn task_ends(&mut self, id: u64) {
        self.learn(Fact::HasTasks, "");
        if let Some(task) = self.tasks.processes.get(&id) {
            self.processes[*task].has_ended = true;
        }
    }

    pub(crate) fn task_panics(&mut self, id: u64) {
        // On `current_thread` a task runs within the thread of its runtime.
        let who = if self.tasks.processes.contains_key(&id) { "" } else { "a task" };
        let caller = self.log.attribute_panic(self.current, who);
        self.tasks.unjoined_panics.insert(id, (caller, false));
    }

    pub(crate) fn task_is_joined(&mut self, id: u64) {
        self.tasks.unjoined_panics.remove(&id);
    }

    /// The running process goes on after a wait of its own choosing.
    pub(crate) fn has_waited(&mut self) {
        if (self.current == BODY || self.is_body()) && self.log.is_open {
            self.tasks.unjoined_panics.values_mut().for_each(|(_, counts)| *counts = true);
        }
    }

    /// `block_on` polls its future.
    pub(crate) fn future_is_polled(&mut self) {
        self.polls(0);
        self.has_waited();
        if self.is_body() {
            self.tasks.body_moved = self.steps;
        }
        self.clock.is_held = false;
        self.causes_work();
    }

    pub(super) fn judge_panics(&mut self) {
        let is_stuck = self.facts.contains_key(&Fact::Deadlock);
        let panic = self.tasks.unjoined_panics.values().find(|(_, counts)| *counts || is_stuck);
        if let Some((caller, _)) = panic.filter(|_| !self.has(Switch::NoTaskPanics)) {
            self.facts.insert(Fact::UnjoinedPanic, caller.to_string());
        }
    }
}
