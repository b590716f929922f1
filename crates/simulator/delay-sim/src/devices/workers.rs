//! The workers of multi-threaded runtimes: how many tasks can be in a poll at once, and which wait behind another.
//!
//! A task that a task spawns or wakes goes into the LIFO slot of that worker, where no other can steal it. It stays
//! there until the poll ends or the next one takes its place.
//!
//! A poll begins only when its runtime has a free worker. Whether the LIFO slot can be stolen from, and whether
//! `block_in_place` wakes the tasks that have yielded, is read from the source of the user's tokio. Traces without the
//! setting `workers` replay without these rules.
//!
//! A runtime that leaves its size to the machine stands for any machine, until the program looks at its workers or counts the
//! processors. From then on it has as many workers as tokio says.

use crate::{
    scheduler::{Scheduler, Wait, queue::Turn},
    wire::{Fact, Site, Switch},
};
use std::collections::{BTreeMap, VecDeque};

/// The workers of a runtime that leaves their number to the machine. Each poll under way takes a real thread.
const WORKERS_MAX: usize = 256;

/// After so many polls in a row from its slot, a worker does not use it.
const LIFO_POLLS_MAX: u32 = 3;

#[derive(Default)]
struct Pool {
    size: usize,
    /// How many workers tokio has started.
    threads: usize,
    /// True if the pool's polls run on the threads that tokio has started. `size` then counts the threads that are ready for that.
    borrows_threads: bool,
    /// The tasks that have a worker, and the entries of the log at which they took it.
    polling: Vec<(usize, Option<u32>)>,
    waiting: VecDeque<usize>,
}

#[derive(Default)]
pub(crate) struct Workers {
    /// By runtime.
    pools: BTreeMap<usize, Pool>,
    /// By process.
    seats: Vec<Seat>,
    /// The `worker_threads` of the runtime that is being built; 0 if it has none.
    pub(crate) asked: usize,
    /// How many workers tokio starts for that runtime.
    pub(crate) threads: usize,
}

/// What a task has to do with its worker.
#[derive(Default)]
pub(crate) struct Seat {
    /// The task in the slot.
    slot: Option<usize>,
    /// A task that has yielded on this worker, and that only its thread will wake.
    deferred: Option<usize>,
    lifo_polls: u32,
    /// What `worker_index` has told its present poll.
    index: Option<usize>,
    /// True if the task's present or last poll has called `yield_now`.
    has_yielded: bool,
}

impl Workers {
    pub(super) fn open_pool(&mut self, scheduler: &Scheduler, runtime: usize) {
        let asked = Some(self.asked).filter(|asked| *asked > 0 && scheduler.has(Switch::Workers));
        let (size, threads) = (asked.unwrap_or(WORKERS_MAX), self.threads);
        self.pools.insert(runtime, Pool { size, threads, ..Pool::default() });
        if scheduler.facts.has(Fact::CountsProcessors) {
            self.counts_processors(scheduler);
        }
    }

    /// The workspace's code learns the number of processors, and so that of the workers of each runtime that leaves its size to the machine.
    pub(crate) fn counts_processors(&mut self, scheduler: &Scheduler) {
        for pool in self.pools.values_mut().filter(|pool| pool.size == WORKERS_MAX && scheduler.has(Switch::Workers)) {
            pool.size = pool.threads.max(scheduler.schedule.settings.processors() as usize);
        }
    }

    /// Whether a `runtime` with so many `idle` threads may start another, and still have no more threads than workers.
    pub(crate) fn has_room_for_thread(&self, runtime: usize, idle: usize) -> bool {
        self.pools.get(&runtime).is_none_or(|pool| pool.polling.len() + idle < pool.size)
    }

    /// The pool of a runtime, if it is to show the program the workers that tokio has.
    fn exact_pool(&mut self, scheduler: &Scheduler, runtime: usize) -> Option<&mut Pool> {
        self.pools.get_mut(&runtime).filter(|_| scheduler.has(Switch::Workers))
    }

    /// The program learns how many workers the runtime has.
    pub(crate) fn counts_workers(&mut self, scheduler: &Scheduler, runtime: usize) {
        if let Some(pool) = self.exact_pool(scheduler, runtime) {
            pool.size = pool.size.min(pool.threads);
        }
    }

    /// The runtime has hooks for its threads, so its tasks must run on threads on which those hooks have run.
    pub(crate) fn borrow_threads(&mut self, scheduler: &Scheduler, runtime: usize) {
        if let Some(pool) = self.exact_pool(scheduler, runtime) {
            (pool.size, pool.borrows_threads) = (0, true);
        }
    }

    pub(crate) fn borrows_threads(&self, runtime: usize) -> bool {
        self.pools.get(&runtime).is_some_and(|pool| pool.borrows_threads)
    }

    /// The running thread becomes a worker of `runtime`.
    pub(crate) fn lends_thread(&mut self, scheduler: &mut Scheduler, runtime: usize) {
        self.pools.entry(runtime).or_default().size += 1;
        scheduler.block(Wait::Lent(scheduler.current), None);
    }

    pub(crate) fn has_free_worker(&self, runtime: usize) -> bool {
        self.pools.get(&runtime).is_none_or(|pool| pool.polling.len() < pool.size)
    }

    /// An index for the worker of the running task that no other poll has. There is none while more polls are under way than
    /// tokio has workers.
    pub(crate) fn worker_index(&mut self, scheduler: &Scheduler, runtime: usize) -> Option<usize> {
        self.counts_workers(scheduler, runtime);
        let known = self.seat(scheduler.current).index;
        let Some(pool) = self.pools.get(&runtime) else { return known.or(Some(0)) };
        let is_free = |index: &usize| {
            pool.polling.iter().all(|it| self.seats.get(it.0).and_then(|seat| seat.index) != Some(*index))
        };
        let index = known.or_else(|| (0..pool.threads).find(is_free));
        self.seat(scheduler.current).index = index;
        index
    }

    /// The next ready process that has a thread of its own, or finds a free worker.
    pub(crate) fn next_with_worker(&mut self, scheduler: &mut Scheduler) -> Option<usize> {
        let free = self.pools.values_mut().filter(|pool| pool.polling.len() < pool.size);
        let mut waiting = free.flat_map(|pool| std::iter::from_fn(|| pool.waiting.pop_front()));
        if let Some(task) = waiting.find(|task| !scheduler.processes[*task].has_crashed) {
            return Some(task);
        }
        loop {
            let next = scheduler.queue.pop()?;
            let job = scheduler.processes[next].job.filter(|_| scheduler.processes[next].polled_by.is_none());
            let pool = job.and_then(|job| self.pools.get_mut(&job.runtime));
            let Some(pool) = pool.filter(|pool| pool.polling.len() >= pool.size) else { return Some(next) };
            pool.waiting.push_back(next);
            // The tasks that are being polled have won a race for their workers.
            for entry in pool.polling.iter_mut().filter_map(|(_, entry)| entry.take()) {
                scheduler.history.log.entries[entry as usize].meet_rival(scheduler.steps + 1);
            }
        }
    }

    pub(super) fn take_worker(&mut self, scheduler: &Scheduler, runtime: usize) {
        let seat = self.seat(scheduler.current);
        (seat.has_yielded, seat.index) = (false, None);
        if let Some(pool) = self.pools.get_mut(&runtime) {
            pool.polling.push((scheduler.current, scheduler.history.log.last_step));
        }
    }

    pub(super) fn free_worker(&mut self, scheduler: &mut Scheduler, runtime: usize) {
        if let Some(pool) = self.pools.get_mut(&runtime) {
            pool.polling.retain(|(task, _)| *task != scheduler.current);
        }
        let seat = self.seat(scheduler.current);
        seat.lifo_polls = 0;
        for task in [seat.slot.take(), seat.deferred.take()].into_iter().flatten() {
            scheduler.enqueue(task, Turn::Ranked);
        }
        scheduler.wake(usize::MAX, |wait| *wait == Wait::Worker(runtime));
    }

    /// Puts `task` into the slot of the running one, if tokio would. Returns whether it has.
    pub(super) fn fills_slot(&mut self, scheduler: &mut Scheduler, task: usize, runtime: usize) -> bool {
        let polls = self.seat(scheduler.current).lifo_polls;
        if !scheduler.has(Switch::Workers) || scheduler.me().polled_by != Some(runtime) || polls >= LIFO_POLLS_MAX {
            return false;
        }
        scheduler.order(scheduler.current, task);
        scheduler.beats_timeout_of(task);
        self.seat(task).lifo_polls = polls + 1;
        if let Some(before) = self.seat(scheduler.current).slot.replace(task) {
            self.seat(before).lifo_polls = 0;
            scheduler.enqueue(before, Turn::Ranked);
        }
        true
    }

    pub(crate) fn task_yields(&mut self, scheduler: &Scheduler) {
        self.seat(scheduler.current).has_yielded = true;
    }

    /// The running task leaves its worker without waking those that have yielded there, as before tokio 1.50.
    pub(super) fn may_keep_yielded(&mut self, scheduler: &mut Scheduler, runtime: usize, site: Site) {
        let has_yielded = |task: &usize| {
            let it = &scheduler.processes[*task];
            let is_waiting = it.polled_by.is_none() && it.job.is_some_and(|job| job.runtime == runtime);
            self.seats.get(*task).is_some_and(|seat| seat.has_yielded)
                && is_waiting
                && it.polled_at < scheduler.processes[scheduler.current].polled_at
        };
        let Some(task) = scheduler.queue.interrupted().find(has_yielded).filter(|_| scheduler.has(Switch::Workers))
        else {
            return;
        };
        let outcome = format!("blocks the thread on which {} has yielded", scheduler.processes[task].name);
        if scheduler.choose(site, &[&outcome]) > 0 {
            scheduler.queue.retain(|process| process != task);
            self.seat(scheduler.current).deferred = Some(task);
        }
    }

    /// By task, why it is not polled although it was woken.
    pub(crate) fn held_tasks(&self, scheduler: &Scheduler) -> BTreeMap<usize, String> {
        let mut held = BTreeMap::new();
        for Pool { size, waiting, .. } in self.pools.values() {
            held.extend(waiting.iter().map(|task| (*task, format!("all {size} workers are blocked"))));
        }
        for (process, seat) in scheduler.processes.iter().zip(&self.seats) {
            let why = |how| format!("{} blocks the worker {how}", process.name);
            held.extend(seat.slot.map(|task| (task, why("in whose LIFO slot it is"))));
            held.extend(seat.deferred.map(|task| (task, why("on which it has yielded"))));
        }
        held
    }

    fn seat(&mut self, process: usize) -> &mut Seat {
        if self.seats.len() <= process {
            self.seats.resize_with(process + 1, Seat::default);
        }
        &mut self.seats[process]
    }
}
