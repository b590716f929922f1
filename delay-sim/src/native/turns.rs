//! Simulated threads, which run one at a time (`gates.rs`).
//!
//! A task may be stopped with a thread-local borrowed or a lock held. So, as on tokio, a task borrows a worker thread for one poll.
//! Most polls follow each other on the same worker, without a switch.
//!
//! The workers are threads of the simulator's own. But if a runtime has hooks for the start or end of its threads, tokio lends
//! the simulator those threads, and drives its I/O on others.

use super::{
    errno,
    files::Files,
    frames,
    gates::{self, Gate},
    outside::Outside,
    repeatable::{self, FreshEpochs},
    server, set_errno,
};
use crate::{
    access::Access,
    model::{Model, Wait},
    wire::{Explorer, Fact, Kind, Site},
};
use std::{
    cell::Cell,
    collections::{BTreeMap, BTreeSet},
    ops::{Deref, DerefMut},
    ptr,
    sync::atomic::{AtomicPtr, Ordering},
};

/// Beside what its runtime gives it, a worker's stack has room for the frames of the simulator and of the hooks.
const SPARE_STACK_BYTES: usize = 64 << 10;

/// Only the thread whose turn it is uses the state, so it needs no lock. A gate orders each turn after the one before.
static STATE: AtomicPtr<State> = AtomicPtr::new(ptr::null_mut());

thread_local! {
    /// Set while a simulated thread runs the program. So a signal handler that interrupts the simulator is passed through.
    static GATE: Cell<Option<&'static Gate>> = const { Cell::new(None) };
}

/// A thread of tokio's that serves as a worker.
struct Lender {
    process: usize,
    gate: &'static Gate,
}

pub(super) struct State {
    pub(super) model: Model,
    /// The hosts of files, and of the sockets that are the real kernel's, by descriptor.
    pub(super) owners: BTreeMap<i32, usize>,
    pub(super) files: Files,
    pub(super) outside: Outside,
    pub(super) fresh_epochs: Option<FreshEpochs>,
    /// How far the output may grow for the message of the last panic.
    pub(super) printable: usize,
    /// The threads of the processes that have one.
    pub(super) gates: BTreeMap<usize, &'static Gate>,
    pub(super) pthreads: BTreeMap<libc::pthread_t, usize>,
    /// The size of the stacks of each runtime, and under 0 of the one that is being built.
    pub(super) stacks: BTreeMap<usize, usize>,
    /// By their runtimes, which share no thread-locals.
    pub(super) idle_workers: BTreeMap<usize, Vec<&'static Gate>>,
    lenders: Vec<Lender>,
    /// The addresses of the `pthread_once_t`s whose calls are under way.
    pub(super) running_onces: BTreeSet<usize>,
}

/// The simulator, as the running thread holds it during one call.
pub(super) struct Sim {
    gate: &'static Gate,
    /// `None` while others run.
    state: Option<&'static mut State>,
    is_forked: bool,
}

/// The state, for a thread that has the turn and holds no other reference to it.
fn take_state() -> Option<&'static mut State> {
    // SAFETY: a thread gives up its reference before it runs the program or hands over the turn.
    unsafe { STATE.load(Ordering::Relaxed).as_mut() }
}

impl Sim {
    /// Makes this thread the first of a simulation.
    pub(super) fn start(model: Model, access: Access) {
        let gate = Gate::of_first_thread();
        let (owners, files, printable, pthreads, stacks, idle_workers, lenders, running_onces) = Default::default();
        let gates = [(0, gate)].into();
        let limits = model.limits;
        let state = Box::new(State {
            model,
            owners,
            files,
            fresh_epochs: (!access.open.is_empty()).then(FreshEpochs::new),
            outside: Outside::new(access, limits),
            printable,
            gates,
            pthreads,
            stacks,
            idle_workers,
            lenders,
            running_onces,
        });
        STATE.store(Box::into_raw(state), Ordering::Relaxed);
        GATE.set(Some(gate));
        // SAFETY: the handler for it is in place.
        unsafe { repeatable::trap_counter() };
    }

    pub(super) fn enter() -> Option<Self> {
        GATE.take().map(|gate| Self { gate, state: take_state(), is_forked: false })
    }

    /// Whether this thread is running the program, and not the simulator. A signal handler may ask.
    pub(super) fn is_in_program() -> bool {
        GATE.get().is_some()
    }

    /// This is the child of a `fork`, in which all calls go to libc.
    pub(super) fn leave_for_good(&mut self) {
        self.is_forked = true;
    }

    /// Calls a wrapper as the program would.
    pub(super) fn outside<T>(&mut self, call: impl FnOnce() -> T) -> T {
        self.state = None;
        GATE.set(Some(self.gate));
        let result = call();
        GATE.set(None);
        self.state = take_state();
        result
    }

    /// The simulator, for a new thread at its first turn.
    pub(super) fn join(gate: &'static Gate) -> Self {
        Self { gate, state: take_state(), is_forked: false }
    }

    /// Other processes may run before the operation that the caller is about to do.
    pub(super) fn point(&mut self, kind: Kind, site: Option<Site>, address: usize) {
        if self.model.is_out_of_steps() {
            self.end(Fact::Cut, "");
        }
        if site.is_some_and(|site| site.caller != 0) && self.model.spins_without_budget() {
            self.end_within_other_executor();
        }
        if self.model.is_service_overdue() {
            self.serve_beside_busy_tasks();
        }
        if self.has_overdue_child() {
            self.continue_children();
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
        if let Some(site) = site.filter(|site| site.own != 0 && kind != Kind::Count && self.model.follows_calls()) {
            if site.own != self.model.me().site.own
                && let Some(stack) = frames::stack_hash()
            {
                self.model.calls(site.own, stack, frames::own_calls());
            }
            self.model.uses_word(kind, site, address);
        }
        if let Some(site) = site.filter(|site| site.own != 0 && kind != Kind::Count) {
            self.follow_for_io_errors(site);
        }
        if self.model.point(kind, site, address) {
            self.switch();
            self.model.go_on();
        }
    }

    pub(super) fn keep_stack(&mut self) {
        if self.model.limits.is_narrated {
            self.model.set_stack(frames::stack());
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
        if wait != Wait::Time && self.model.yields_to_other_executor() && frames::is_in_program() {
            self.end_within_other_executor();
        }
        let is_chosen = matches!(wait, Wait::Time | Wait::Idle);
        let timeout = deadline.and_then(|deadline| self.begin_timed_wait(&wait, deadline));
        if timeout.zip(deadline).is_some_and(|(timer, deadline)| self.model.probes(timer, deadline)) {
            self.model.me().timeout = None;
            return false;
        }
        self.model.block(wait, deadline);
        self.switch();
        if let Some(timer) = timeout {
            self.end_timed_wait(timer);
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
            self.gate.hand_over(next);
            self.state = take_state();
        }
        set_errno(errno);
    }

    fn next_gate(&mut self) -> &'static Gate {
        let process = self.next_process();
        let State { gates, idle_workers, model, stacks, .. } = &mut **self;
        // One explorer changes workers for each poll, which shows thread-locals that are kept across an await.
        let changes_worker = model.schedule.settings.explorer == Explorer::Prr;
        gates.entry(process).or_insert_with(|| {
            let idle = idle_workers.entry(model.runtime()).or_default();
            let is_last = idle.len() == 1 && model.borrows_threads(model.runtime());
            let from_end = if changes_worker && !is_last { 2 } else { 1 };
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
            if self.model.is_time_to_serve() && self.serve() {
                continue;
            }
            if let Some(process) = self.model.next() {
                return process;
            }
            if !self.deliver() && !self.await_outside() && !self.model.idle() {
                self.end(Fact::Deadlock, "");
            }
        }
    }

    /// Runs the poll of the task whose turn it is, and returns when this worker is needed again.
    fn poll_task(mut self) -> Self {
        self.resume();
        let (job, polls) = self.model.begin_poll().expect("a process without a thread is a task with a job");
        drop(self);
        // SAFETY: tokio's hook has made the two for each other, and a job is taken once.
        unsafe { (job.run)(job.data, polls) };
        let mut sim = Self::enter().expect("a worker stays in the simulation");
        let (task, gate) = (sim.model.current, sim.gate);
        sim.gates.remove(&task);
        sim.idle_workers.entry(job.runtime).or_default().push(gate);
        sim.model.end_poll();
        sim.return_threads(job.runtime);
        sim.switch();
        sim
    }

    /// Polls the tasks of `runtime` on this thread, until that runtime shuts down.
    pub(super) fn lend_thread(mut self, runtime: usize) {
        let (process, gate) = (self.model.current, self.gate);
        self.model.lends_thread(runtime);
        self.lenders.push(Lender { process, gate });
        self.idle_workers.entry(runtime).or_default().push(gate);
        self.return_threads(runtime);
        self.switch();
        while self.model.current != process {
            self = self.poll_task();
        }
        self.resume();
    }

    /// If `runtime` shuts down, gives tokio back those of its threads that poll no task.
    pub(super) fn return_threads(&mut self, runtime: usize) {
        let State { model, lenders, idle_workers, .. } = &mut **self;
        if !model.is_closed(runtime) {
            return;
        }
        let idle = idle_workers.entry(runtime).or_default();
        lenders.retain(|lender| {
            let at = idle.iter().position(|gate| ptr::eq(*gate, lender.gate));
            if let Some(at) = at {
                idle.remove(at);
                model.wake(1, |wait| *wait == Wait::Lent(lender.process));
            }
            at.is_none()
        });
    }

    /// Another executor within a task waits for a wake-up that tokio defers until that task yields, which it never does.
    fn end_within_other_executor(&mut self) -> ! {
        self.model.learn(Fact::DoesNotWait, "");
        self.end(Fact::Deadlock, "")
    }

    /// Ends the execution at something that is not simulated.
    pub(super) fn refuse(&mut self, call: &str) -> ! {
        self.end(Fact::Unsupported, &format!("it calls {call}, which is not simulated"))
    }

    pub(super) fn end(&mut self, fact: Fact, text: &str) -> ! {
        self.model.learn(fact, text);
        self.end_abandoned_requests();
        server::reply(&mut self.model);
        // SAFETY: it has no preconditions.
        unsafe { libc::_exit(0) }
    }
}

fn start_worker(bytes: usize) -> &'static Gate {
    let work = Box::new(|gate| {
        let mut sim = Sim::join(gate);
        loop {
            sim = sim.poll_task();
        }
    });
    // SAFETY: the attributes are initialised.
    let worker =
        unsafe { gates::with_stack_size(bytes + SPARE_STACK_BYTES, |attributes| gates::spawn(attributes, work)) };
    worker.expect("the simulator cannot start one more thread").1
}

impl Drop for Sim {
    fn drop(&mut self) {
        self.state = None;
        GATE.set((!self.is_forked).then_some(self.gate));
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
