//! The threads of the processes, and the workers that poll tasks.
//!
//! A task may be stopped with a thread-local borrowed or a lock held. So, as on tokio, a task borrows a worker thread for one poll.
//! Consecutive polls usually run on the same worker, without a switch.
//!
//! The workers are threads of the simulator's own. But if a runtime has hooks for the start or end of its threads, tokio lends
//! the simulator those threads, and drives its I/O on others.

use super::Sim;
use crate::{
    devices::{tasks::Tasks, workers::Workers},
    machine::gates::{self, Gate},
    real::programs::Programs,
    scheduler::{Scheduler, Wait},
    wire::{Explorer, Kind},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    ffi::CString,
    mem, ptr,
};

/// Beside what its runtime gives it, a worker's stack has room for the frames of the simulator and of the hooks.
const SPARE_STACK_BYTES: usize = 64 << 10;

/// A thread of tokio's that serves as a worker.
struct Lender {
    process: usize,
    gate: &'static Gate,
}

#[derive(Clone, Copy)]
pub(crate) struct Pthread {
    pub(crate) process: usize,
    pub(crate) is_detached: bool,
    /// The thread has run the destructors of its thread-locals. A thread that a crash has stopped never does.
    pub(crate) has_finished: bool,
}

pub(crate) struct Threads {
    /// The threads of the processes that have one.
    pub(crate) gates: BTreeMap<usize, &'static Gate>,
    /// The threads that the program has started. A thread leaves once it has ended, and is joined or detached.
    pub(crate) pthreads: BTreeMap<libc::pthread_t, Pthread>,
    /// From `pthread_setname_np`. The kernel has only one name for all coroutines.
    pub(crate) names: BTreeMap<libc::pthread_t, CString>,
    /// The size of the stacks of each runtime, and under 0 of the one that is being built.
    pub(crate) stacks: BTreeMap<usize, usize>,
    /// By their runtimes, which share no thread-locals.
    pub(crate) idle_workers: BTreeMap<usize, Vec<&'static Gate>>,
    lenders: Vec<Lender>,
    /// How many hash maps the test's thread had made when `block_on` first polled the test (`machine/hash_keys.rs`).
    pub(crate) hash_maps: Option<u64>,
    /// The addresses of the `pthread_once_t`s whose calls are under way.
    pub(crate) running_onces: BTreeSet<usize>,
}

impl Threads {
    pub(super) fn new(first: &'static Gate) -> Self {
        let (pthreads, names, stacks, idle_workers, lenders, hash_maps, running_onces) = Default::default();
        Self { gates: [(0, first)].into(), pthreads, names, stacks, idle_workers, lenders, hash_maps, running_onces }
    }

    /// The thread that runs `process`. A task that begins a poll gets an idle worker of its runtime, or a new one.
    pub(super) fn gate_of(
        &mut self,
        scheduler: &Scheduler,
        workers: &Workers,
        programs: &mut Programs,
        process: usize,
    ) -> &'static Gate {
        self.gates.entry(process).or_insert_with(|| {
            let runtime = scheduler.processes[process].job.map_or(0, |job| job.runtime);
            let idle = self.idle_workers.entry(runtime).or_default();
            // One explorer changes workers for each poll, which shows thread-locals that are kept across an await.
            // `--check-memory` changes workers too, because two polls on the same worker are ordered and could show no data race.
            let settings = &scheduler.schedule.settings;
            let changes_worker = settings.explorer == Explorer::Prr || settings.checks_memory();
            let is_last = idle.len() == 1 && !workers.has_room_for_thread(runtime, 1);
            let from_end = if changes_worker && !is_last { 2 } else { 1 };
            idle.len()
                .checked_sub(from_end)
                .map_or_else(|| start_worker(programs, self.stacks[&runtime]), |at| idle.remove(at))
        })
    }

    /// If `runtime` shuts down, gives tokio back those of its threads that poll no task.
    pub(crate) fn return_threads(&mut self, scheduler: &mut Scheduler, tasks: &Tasks, runtime: usize) {
        if !tasks.is_closed(runtime) {
            return;
        }
        let idle = self.idle_workers.entry(runtime).or_default();
        self.lenders.retain(|lender| {
            let at = idle.iter().position(|gate| ptr::eq(*gate, lender.gate));
            if let Some(at) = at {
                idle.remove(at);
                scheduler.wake(1, |wait| *wait == Wait::Lent(lender.process));
            }
            at.is_none()
        });
    }
}

impl Sim {
    /// Runs the poll of the task whose turn it is, and returns when this worker is needed again.
    fn poll_task(&mut self) {
        let site = self.scheduler.me().site;
        if mem::take(&mut self.scheduler.me().is_delayed_before_poll) {
            self.scheduler.go_on();
        } else if self.has_to_wait_at(Kind::Resume, Some(site), 0) {
            // The task stays in tokio's queue, so other tasks can have this thread.
            self.scheduler.me().is_delayed_before_poll = true;
            let runtime = self.scheduler.me().job.map_or(0, |job| job.runtime);
            return self.become_idle(runtime);
        }
        let job = self.devices.tasks.begin_poll(self.scheduler);
        let (job, polls) = job.expect("a process without a thread is a task with a job");
        // tokio's queues would order the poll after the wake-up that has scheduled it.
        self.memory.acquire(job.data);
        // SAFETY: tokio's hook has made the function and its data for each other, and a job is taken once.
        self.as_program(|| unsafe { (job.run)(job.data, polls) });
        self.devices.tasks.end_poll(self.scheduler);
        self.become_idle(job.runtime);
    }

    /// Offers this worker of a `runtime` to other tasks, and returns when one needs it.
    fn become_idle(&mut self, runtime: usize) {
        self.threads.gates.remove(&self.scheduler.current);
        self.threads.idle_workers.entry(runtime).or_default().push(self.gate);
        self.threads.return_threads(self.scheduler, &self.devices.tasks, runtime);
        self.switch();
    }

    /// Polls the tasks of `runtime` on this thread, until that runtime shuts down.
    pub(crate) fn lend_thread(&mut self, runtime: usize) {
        let (process, gate) = (self.scheduler.current, self.gate);
        self.devices.tasks.workers.lends_thread(self.scheduler, runtime);
        self.threads.lenders.push(Lender { process, gate });
        self.threads.idle_workers.entry(runtime).or_default().push(gate);
        self.threads.return_threads(self.scheduler, &self.devices.tasks, runtime);
        self.switch();
        while self.scheduler.current != process {
            self.poll_task();
        }
        self.memory.acquire_all();
        self.resume();
    }
}

fn start_worker(programs: &mut Programs, bytes: usize) -> &'static Gate {
    let work = Box::new(|gate| {
        // SAFETY: the body of a thread runs at its first turn.
        let mut sim = unsafe { Sim::join(gate) };
        // SAFETY: this is that first turn, and a runtime belongs to one program.
        unsafe { sim.programs.begin_thread() };
        loop {
            sim.poll_task();
        }
    });
    // SAFETY: the attributes are initialised.
    let worker =
        unsafe { gates::with_stack_size(bytes + SPARE_STACK_BYTES, |attributes| gates::spawn(attributes, work)) };
    let gate = worker.expect("the simulator cannot start one more thread").1;
    programs.add_gate(gate);
    gate
}
