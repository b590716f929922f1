//! Real threads that run one at a time.
//!
//! Threads rather than coroutines, because a task may be stopped with a thread-local borrowed or a lock held. As on tokio, a task
//! borrows a worker for one poll. Most polls follow each other on the same worker, without a switch.

use super::{errno, files::Files, frames, repeatable, server, set_errno, syscalls::syscall, watch};
use crate::{
    model::{Model, Wait},
    wire::{Explorer, Fact, Kind, Site},
};
use std::{
    cell::Cell,
    collections::BTreeMap,
    ops::{Deref, DerefMut},
    ptr,
    sync::{
        Mutex, MutexGuard, OnceLock, PoisonError,
        atomic::{AtomicU32, Ordering},
    },
    thread,
};

/// Beside what its runtime gives it, a worker's stack has room for the frames of the simulator and of the hooks.
const SPARE_STACK_BYTES: usize = 64 << 10;

static STATE: OnceLock<Mutex<State>> = OnceLock::new();

thread_local! {
    /// Set while a simulated thread runs the program. So a signal handler that interrupts the simulator is passed through.
    static GATE: Cell<Option<&'static Gate>> = const { Cell::new(None) };
}

/// Where a thread waits for its turn. Not `thread::park`, which needs thread-locals that an ending thread has lost.
pub(super) struct Gate(AtomicU32);

impl Gate {
    pub(super) fn new() -> &'static Self {
        Box::leak(Box::new(Self(AtomicU32::new(0))))
    }

    fn futex(&self, operation: i32, value: u32) {
        let operation = (operation | libc::FUTEX_PRIVATE_FLAG) as usize;
        // SAFETY: a futex call on a live word, without a timeout.
        unsafe { syscall::real(libc::SYS_futex, self.0.as_ptr().addr(), operation, value as usize, 0, 0, 0) };
    }

    fn open(&self) {
        self.0.store(1, Ordering::Release);
        self.futex(libc::FUTEX_WAKE, 1);
    }

    fn pass(&self) {
        while self.0.swap(0, Ordering::Acquire) == 0 {
            self.futex(libc::FUTEX_WAIT, 0);
        }
    }
}

pub(super) struct State {
    pub(super) model: Model,
    /// The hosts of the sockets that are the real kernel's, by descriptor.
    pub(super) owners: BTreeMap<i32, usize>,
    pub(super) files: Files,
    /// How far the output may grow for the message of the last panic.
    pub(super) printable: usize,
    /// The threads of the processes that have one.
    pub(super) gates: BTreeMap<usize, &'static Gate>,
    pub(super) pthreads: BTreeMap<libc::pthread_t, usize>,
    /// The size of the stacks of each runtime, and under 0 of the one that is being built.
    pub(super) stacks: BTreeMap<usize, usize>,
    /// By their runtimes, which share no thread-locals.
    pub(super) idle_workers: BTreeMap<usize, Vec<&'static Gate>>,
}

/// The simulator, as the running thread holds it during one call.
pub(super) struct Sim {
    gate: &'static Gate,
    /// `None` while others run.
    state: Option<MutexGuard<'static, State>>,
}

fn lock() -> Option<MutexGuard<'static, State>> {
    STATE.get().map(|state| state.lock().unwrap_or_else(PoisonError::into_inner))
}

impl Sim {
    /// Makes this thread the first of a simulation.
    pub(super) fn start(model: Model) {
        let gate = Gate::new();
        let (owners, files, printable, pthreads, stacks, idle_workers) = Default::default();
        let gates = [(0, gate)].into();
        STATE.get_or_init(|| {
            Mutex::new(State { model, owners, files, printable, gates, pthreads, stacks, idle_workers })
        });
        GATE.set(Some(gate));
        // SAFETY: the handler for it is in place.
        unsafe { repeatable::trap_counter() };
    }

    pub(super) fn enter() -> Option<Self> {
        GATE.take().map(|gate| Self { gate, state: lock() })
    }

    /// Calls a wrapper as the program would.
    pub(super) fn outside<T>(&mut self, call: impl FnOnce() -> T) -> T {
        self.state = None;
        GATE.set(Some(self.gate));
        let result = call();
        GATE.set(None);
        self.state = lock();
        result
    }

    /// Waits for the first turn of a new thread.
    pub(super) fn join(gate: &'static Gate) -> Self {
        gate.pass();
        frames::find_stack();
        watch::spare_a_stack();
        Self { gate, state: lock() }
    }

    /// Other processes may run before the operation that the caller is about to do.
    pub(super) fn point(&mut self, kind: Kind, site: Option<Site>, address: usize) {
        if self.model.is_out_of_steps() {
            self.end(Fact::Cut, "");
        }
        if self.model.idles() {
            server::tell(Fact::Idles, "");
        }
        if self.model.steps + 1 == self.model.limits.stop {
            // SAFETY: it has no preconditions.
            unsafe { libc::raise(libc::SIGTRAP) };
        }
        if kind.is_operation() && site.is_some_and(|site| site.caller != 0) {
            self.keep_stack();
        }
        let is_new_line = site.is_some_and(|site| site.own != 0 && site.own != self.model.me().site.own);
        if is_new_line
            && kind != Kind::Count
            && self.model.follows_calls()
            && let Some(stack) = frames::stack_hash()
        {
            self.model.calls(stack);
        }
        if self.model.point(kind, site, address) {
            self.switch();
            self.model.go_on();
        }
    }

    pub(super) fn keep_stack(&mut self) {
        if self.model.limits.is_narrated {
            self.model.me().stack = frames::stack();
        }
    }

    /// The process is about to wait in a call that has had no step, such as a join. Reports are to name that call.
    pub(super) fn mark_wait(&mut self) {
        let site = frames::site();
        if site.callee != 0 && site.caller != 0 {
            self.model.me().site = site;
            self.keep_stack();
        }
    }

    pub(super) fn resume(&mut self) {
        let site = self.model.me().site;
        self.point(Kind::Resume, Some(site), 0);
    }

    /// Returns whether the wait ended before the deadline.
    pub(super) fn block(&mut self, wait: Wait, deadline: Option<u64>) -> bool {
        let is_chosen = matches!(wait, Wait::Time | Wait::Idle);
        let timeout = deadline.and_then(|deadline| self.begin_timed_wait(&wait, deadline));
        self.model.block(wait, deadline);
        self.switch();
        if let Some(stack) = timeout {
            self.end_timed_wait(stack);
        }
        self.resume();
        if is_chosen {
            self.model.has_waited();
        }
        !self.model.me().has_timed_out
    }

    pub(super) fn give_way(&mut self) {
        self.point(Kind::Read, None, 0);
        self.model.give_way();
        self.switch();
    }

    /// Lets the next process run, and returns when it is this thread's turn again.
    pub(super) fn switch(&mut self) {
        // An atomic operation between a failed call and the reading of errno must not change it.
        let errno = errno();
        let next = self.next_gate();
        if !ptr::eq(next, self.gate) {
            self.state = None;
            next.open();
            self.gate.pass();
            self.state = lock();
        }
        set_errno(errno);
    }

    fn next_gate(&mut self) -> &'static Gate {
        let process = self.next_process();
        let State { gates, idle_workers, model, stacks, .. } = &mut **self;
        // One explorer changes workers for each poll, which shows thread-locals that are kept across an await.
        let from_end = if model.schedule.settings.explorer == Explorer::Prr { 2 } else { 1 };
        gates.entry(process).or_insert_with(|| {
            let idle = idle_workers.entry(model.runtime()).or_default();
            idle.len()
                .checked_sub(from_end)
                .map_or_else(|| start_worker(stacks[&model.runtime()]), |at| idle.remove(at))
        })
    }

    fn next_process(&mut self) -> usize {
        loop {
            if self.model.has_kernel_news() {
                self.deliver();
            }
            if let Some(process) = self.model.next() {
                return process;
            }
            if !self.deliver() && !self.model.idle() {
                self.end(Fact::Deadlock, "");
            }
        }
    }

    /// Ends the execution at something that is not simulated.
    pub(super) fn refuse(&mut self, call: &str) -> ! {
        self.end(Fact::Unsupported, &format!("it calls {call}, which is not simulated"))
    }

    pub(super) fn end(&mut self, fact: Fact, text: &str) -> ! {
        self.model.learn(fact, text);
        server::reply(&mut self.model);
        // SAFETY: it has no preconditions.
        unsafe { libc::_exit(0) }
    }
}

fn start_worker(bytes: usize) -> &'static Gate {
    let gate = Gate::new();
    let worker = thread::Builder::new().stack_size(bytes + SPARE_STACK_BYTES).spawn(move || work(Sim::join(gate)));
    worker.expect("the simulator cannot start one more thread");
    gate
}

fn work(mut sim: Sim) {
    let gate = sim.gate;
    loop {
        sim.resume();
        let (job, polls) = sim.model.begin_poll().expect("a process without a thread is a task with a job");
        drop(sim);
        // SAFETY: tokio's hook has made the two for each other, and a job is taken once.
        unsafe { (job.run)(job.data, polls) };
        sim = Sim::enter().expect("a worker stays in the simulation");
        let task = sim.model.current;
        sim.gates.remove(&task);
        sim.idle_workers.entry(job.runtime).or_default().push(gate);
        sim.model.end_poll();
        sim.switch();
    }
}

impl Drop for Sim {
    fn drop(&mut self) {
        self.state = None;
        GATE.set(Some(self.gate));
    }
}

impl Deref for Sim {
    type Target = State;

    fn deref(&self) -> &State {
        self.state.as_ref().expect("it is this thread's turn")
    }
}

impl DerefMut for Sim {
    fn deref_mut(&mut self) -> &mut State {
        self.state.as_mut().expect("it is this thread's turn")
    }
}
