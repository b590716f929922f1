//! Runs the schedules that a search is about to ask for, on the cores that other tests leave idle.
//!
//! The search still takes one result after another, so the number of cores changes only its speed.

use super::connection::{Connection, Process};
use crate::run::idle_cores::{self, Core};
use delay_driver::execution::Execution;
use delay_sim::wire::{End, Fact, Limits, Schedule};
use std::{
    collections::VecDeque,
    io,
    path::Path,
    process::Command,
    sync::{
        Arc, Mutex, Weak,
        mpsc::{self, Receiver, Sender},
    },
    thread::{self, JoinHandle},
    time::{Duration, Instant},
};

/// Some schedules take many times as long as most. With this many in the queue for each worker, the others stay busy meanwhile.
const SCHEDULES_PER_WORKER: usize = 32;

/// A test takes one core at a time, so that tests which start together each get some.
const CLAIM_EVERY: Duration = Duration::from_millis(20);

/// A test has at most one worker for this much of its memory. Half of that memory is for the workers' executions.
const BYTES_PER_WORKER: u64 = 128 << 20;

/// Schedules that share their start, each with its limits and the channel for its result. One worker runs them all.
type Order = Vec<(Schedule, Limits, Sender<Execution>)>;

/// Further processes of the test binary, each with a thread that passes orders on.
struct Workers {
    orders: Option<Sender<Order>>,
    /// Only the threads own the queue. So once all of them have ended, nobody waits for an order that is left.
    queue: Weak<Mutex<Receiver<Order>>>,
    running: Vec<(Process, JoinHandle<Option<()>>)>,
    cores: Vec<Core>,
    /// The schedules that have been ordered and not taken, oldest first.
    pending: VecDeque<(Schedule, Limits, Receiver<Execution>)>,
}

impl Workers {
    /// Starts the first worker, which uses the test's own core.
    fn start(command: &mut Command, scratch: &Path) -> io::Result<Self> {
        let ((orders, queue), (running, cores, pending)) = (mpsc::channel(), Default::default());
        let queue = Arc::new(Mutex::new(queue));
        let mut workers = Self { orders: Some(orders), queue: Arc::downgrade(&queue), running, cores, pending };
        workers.add(command, scratch).map(|()| workers)
    }

    fn add(&mut self, command: &mut Command, scratch: &Path) -> io::Result<()> {
        let queue = self.queue.upgrade().ok_or(io::ErrorKind::BrokenPipe)?;
        let (child, mut connection) = Connection::open(command, scratch)?;
        let work = move || {
            loop {
                let order = queue.lock().ok()?.recv().ok()?;
                for (schedule, limits, result) in order {
                    result.send(connection.ask(&schedule, limits).ok()??).ok()?;
                }
            }
        };
        self.running.push((child, thread::Builder::new().spawn(work)?));
        Ok(())
    }
}

impl Drop for Workers {
    fn drop(&mut self) {
        (self.orders, self.pending) = Default::default();
        for (process, thread) in self.running.drain(..) {
            drop(process);
            let _ = thread.join();
        }
    }
}

/// The workers of one test, if it has any at present.
pub(super) struct Lookahead {
    workers: Option<Workers>,
    /// When to look for another idle core. `None` after the machine has had no room for a worker.
    next_claim: Option<Instant>,
}

impl Lookahead {
    pub(super) fn new() -> Self {
        Self { workers: None, next_claim: Some(Instant::now()) }
    }

    fn claim_core(&mut self, command: &mut Command, scratch: &Path) -> io::Result<()> {
        let Some(core) = idle_cores::claim(scratch) else { return Ok(()) };
        let workers = self.workers.take().map_or_else(|| Workers::start(command, scratch), Ok)?;
        let workers = self.workers.insert(workers);
        workers.add(command, scratch).map(|()| workers.cores.push(core))
    }

    /// Hands the `upcoming` schedules to idle cores. `command` starts the test binary in the simulator, and `scratch` is the
    /// temporary directory of the run. All processes of the test together may have this much `memory`.
    pub(super) fn begin(
        &mut self,
        (command, scratch): (impl FnOnce() -> Command, &Path),
        upcoming: &dyn Fn(u64) -> Schedule,
        limits: Limits,
        memory: u64,
    ) {
        let has_room = self.workers.as_ref().map_or(1, |it| it.running.len() as u64) < memory / BYTES_PER_WORKER;
        if has_room && self.next_claim.is_some_and(|time| time <= Instant::now()) {
            self.next_claim = self.claim_core(&mut command(), scratch).ok().map(|()| Instant::now() + CLAIM_EVERY);
        }
        let Some(Workers { orders: Some(orders), running, pending, .. }) = &mut self.workers else { return };
        let memory = limits.memory.min(memory / 2 / running.len() as u64);
        while pending.len() < SCHEDULES_PER_WORKER * running.len() {
            let mut schedules = (pending.len() as u64..).map(upcoming);
            let Some(first) = schedules.next() else { break };
            let mut order = Order::new();
            for schedule in [first.clone()].into_iter().chain(schedules.take_while(|it| it.shares_start_with(&first))) {
                let (sender, result) = mpsc::channel();
                order.push((schedule.clone(), Limits { memory, ..limits }, sender));
                pending.push_back((schedule, limits, result));
            }
            // If all workers have ended, `take` finds no result.
            let _ = orders.send(order);
        }
    }

    /// Waits for the execution of `schedule`. If the caller has to run that schedule itself, ends the workers and frees their cores.
    pub(super) fn take(&mut self, schedule: &Schedule, limits: Limits) -> Option<Execution> {
        let mut workers = self.workers.take()?;
        let (.., result) = workers.pending.pop_front().filter(|(ordered, its_limits, _)| {
            ordered == schedule && *its_limits == Limits { milliseconds: its_limits.milliseconds, ..limits }
        })?;
        let execution = result.recv().ok().filter(|it| it.end != End::OutOfMemory);
        self.next_claim.take_if(|_| execution.is_none());
        // Only the test's own process has the whole time and memory, and access to the test's servers and files.
        let execution = execution.filter(|it| it.end.is_programs_own() && !it.has(Fact::SharesFiles))?;
        self.workers = Some(workers);
        Some(execution)
    }
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;
    use delay_driver::driver::budget::Budget;
    use delay_sim::wire::Settings;

    /// Answers with the seed as its number of steps, and runs out of time for the seed 100.
    const SIMULATOR: &str = r#"while IFS=$(printf '\t') read -r _ _ seed _; do
        [ "$seed" = 100 ] && echo 'end timed-out '; printf 'totals %s\t0\t0\nexit 0\n' "$seed"; done"#;

    /// How many schedules in a row the workers answer.
    fn answered(script: &str, idle: usize, memory: u64) -> usize {
        let scratch = tempfile::tempdir().unwrap();
        let command = || {
            let mut command = Command::new("sh");
            command.args(["-c", script]);
            command
        };
        idle_cores::offer(scratch.path(), 0..idle);
        let (mut lookahead, limits) = (Lookahead::new(), Budget::default().limits(Duration::MAX));
        let schedule = |seed| Schedule::new(Settings::default(), seed, Vec::new());
        let is_answered = |&seed: &u64| {
            lookahead.begin((command, scratch.path()), &|ahead| schedule(seed + ahead), limits, memory);
            lookahead.take(&schedule(seed), limits).is_some_and(|it| u64::from(it.totals.steps) == seed)
        };
        let count = (0..200).take_while(is_answered).count();
        assert!(lookahead.workers.is_none());
        count
    }

    #[test]
    fn results_come_in_their_order_until_one_exceeds_a_limit() {
        assert_eq!(answered(SIMULATOR, 2, u64::MAX), 100);
    }

    #[test]
    fn without_an_idle_core_or_memory_or_an_answer_the_caller_runs_each_schedule() {
        assert_eq!(answered(SIMULATOR, 0, u64::MAX), 0);
        assert_eq!(answered(SIMULATOR, 2, BYTES_PER_WORKER), 0);
        assert_eq!(answered("exit", 2, u64::MAX), 0);
    }
}
