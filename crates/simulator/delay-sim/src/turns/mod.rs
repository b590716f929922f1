//! Lets the simulated threads take turns. The running thread gets all state of the execution as a [`Sim`], and passes the turn on
//! where it blocks or lets the schedule choose another thread. Start with `Sim` in this file, and then read `steps.rs`.
//!
//! # Why the state needs no lock
//! Simulated threads run one at a time. Each waits for its turn at its own *gate*, which orders that turn after the one before
//! (`machine/gates.rs`). The thread that has the turn reaches the state through its [`Sim`]. A thread never has two `Sim`s,
//! because [`Sim::enter`] takes the gate out of a thread-local until the thread returns to the program. So a call of libc from
//! the simulator, or from a signal handler that has interrupted the simulator, finds no gate and goes to the real libc.
//!
//! Other code uses the state only during [`Sim::switch`] and [`Sim::as_program`]. Both take `&mut self`, so the compiler rules out
//! any borrow of the state across them, and both derive the references of the `Sim` anew before they return.
#![expect(unsafe_code, reason = "see above")]

pub(crate) mod callers;
pub(crate) mod conflicts;
pub(crate) mod crashes;
pub(crate) mod files;
pub(crate) mod incident;
pub(crate) mod memory;
pub(crate) mod nodes;
pub(crate) mod programs;
pub(crate) mod shared;
pub(crate) mod signals;
mod steps;
pub(crate) mod threads;
pub(crate) mod trial;
mod waits;
pub(crate) mod workers;

use crate::{
    access::Access,
    devices::Devices,
    machine::{
        counter,
        errno::{errno, set_errno},
        frames,
        gates::Gate,
    },
    memory::Memory,
    real::{
        descendants, driver, epochs::Epochs, files::Files, guard::journals, output::Output, outside::Outside,
        programs::Programs,
    },
    scheduler::{Scheduler, ShortTurn},
    wire::{End, Fact},
};
use incident::Faults;
use std::{
    cell::Cell,
    ptr,
    sync::atomic::{AtomicPtr, AtomicU8, AtomicUsize, Ordering},
};
use workers::Threads;

/// Set before any thread has a gate, and never freed.
static STATE: AtomicPtr<State> = AtomicPtr::new(ptr::null_mut());

/// A copy of the `log_level` of this execution's limits.
pub(crate) static LOG_LEVEL: AtomicU8 = AtomicU8::new(0);

/// The address of the static that the latest log line has read to see whether it is enabled, or 0.
pub(crate) static LOG_FILTER: AtomicUsize = AtomicUsize::new(0);

thread_local! {
    /// Set while a simulated thread runs the program.
    static GATE: Cell<Option<&'static Gate>> = const { Cell::new(None) };
}

struct State {
    scheduler: Scheduler,
    devices: Devices,
    memory: Memory,
    files: Files,
    outside: Outside,
    epochs: Epochs,
    output: Output,
    programs: Programs,
    threads: Threads,
}

/// The simulator, as the running thread holds it during one call. Each part can be borrowed on its own.
pub(crate) struct Sim {
    pub(crate) scheduler: &'static mut Scheduler,
    pub(crate) devices: &'static mut Devices,
    pub(crate) memory: &'static mut Memory,
    pub(crate) files: &'static mut Files,
    pub(crate) outside: &'static mut Outside,
    pub(crate) epochs: &'static mut Epochs,
    pub(crate) output: &'static mut Output,
    pub(crate) programs: &'static mut Programs,
    pub(crate) threads: &'static mut Threads,
    gate: &'static Gate,
    is_forked: bool,
}

/// Counts the step of an atomic operation without entering the simulator, if that is all it needs. Returns whether it has.
#[inline]
pub(crate) fn takes_quiet_step() -> bool {
    // SAFETY: as in `Sim::enter`. The reference ends here, and `takes_quiet_step` calls no function of libc.
    GATE.get().is_some() && ShortTurn::takes_quiet_step(unsafe { &mut (*STATE.load(Ordering::Relaxed)).scheduler })
}

impl Sim {
    /// Makes this thread the first of a simulation.
    pub(crate) fn start(scheduler: Scheduler, access: Access) {
        let (gate, Scheduler { schedule, limits, .. }) = (Gate::of_first_thread(), &scheduler);
        if schedule.needs_no_stacks(*limits) {
            frames::skip_walks();
        }
        // A trial or a pair must not reach a server, even if another schedule has opened one.
        let confined = Access { has_real_ports: access.has_real_ports, ..Access::default() };
        let access = if schedule.settings.is_confined() { confined } else { access };
        LOG_LEVEL.store(limits.log_level, Ordering::Relaxed);
        let state = Box::new(State {
            devices: Devices::new(schedule, *limits),
            memory: Memory::new(&scheduler, memory::thread_key(gate), frames::place),
            files: Files::default(),
            epochs: Epochs::new(schedule, &access),
            outside: Outside::new(access, *limits),
            output: Output::default(),
            programs: Programs::default(),
            threads: Threads::new(gate),
            scheduler,
        });
        memory::announce_checks(&state.memory);
        STATE.store(Box::into_raw(state), Ordering::Relaxed);
        GATE.set(Some(gate));
        counter::trap();
    }

    /// The simulator, unless this thread is outside the simulation or already inside the simulator.
    #[inline]
    pub(crate) fn enter() -> Option<Self> {
        // SAFETY: a thread finds its gate only while it has the turn and no `Sim` in use.
        GATE.take().map(|gate| unsafe { Self::join(gate) })
    }

    /// The simulator, for the thread of `gate`.
    ///
    /// # Safety
    /// That thread is the caller, has the turn, and uses no other `Sim` while it uses this one.
    #[inline]
    pub(crate) unsafe fn join(gate: &'static Gate) -> Self {
        // SAFETY: the state exists once there is a gate, and the caller is its only user.
        let State { scheduler, devices, memory, files, outside, epochs, output, programs, threads } =
            unsafe { &mut *STATE.load(Ordering::Relaxed) };
        Self { scheduler, devices, memory, files, outside, epochs, output, programs, threads, gate, is_forked: false }
    }

    /// Replaces the references to the state, which other code has used in the meantime.
    fn rejoin(&mut self) {
        // SAFETY: this thread has the turn again. The old value is overwritten without being used or dropped.
        unsafe { ptr::write(self, Self::join(self.gate)) };
    }

    /// Whether this thread is running the program, and not the simulator. A signal handler may ask.
    pub(crate) fn is_in_program() -> bool {
        GATE.get().is_some()
    }

    /// This is the child of a `fork`, in which all calls go to libc.
    pub(crate) fn leave_for_good(&mut self) {
        self.is_forked = true;
    }

    /// Makes a `call` that is part of the program, so that its operations and its calls of libc are simulated.
    pub(crate) fn as_program<T>(&mut self, call: impl FnOnce() -> T) -> T {
        GATE.set(Some(self.gate));
        let result = call();
        GATE.set(None);
        self.rejoin();
        result
    }

    /// Lets the next process run, and returns when it is this thread's turn again.
    pub(crate) fn switch(&mut self) {
        // An atomic operation between a failed call and the reading of errno must not change it.
        let errno = errno();
        let process = self.next_process();
        self.programs.switch_to(self.devices.kernel.table(), self.scheduler.processes[process].program);
        journals::set_running_command(self.scheduler.processes[process].command);
        let next = self.threads.gate_of(self.scheduler, &self.devices.tasks.workers, self.programs, process);
        if !ptr::eq(next, self.gate) {
            self.memory.switch_to(memory::thread_key(next));
            self.gate.hand_over(next);
            self.rejoin();
        }
        set_errno(errno);
    }

    /// Serves requests and moves the clock until a process is ready. Ends the execution at a deadlock.
    fn next_process(&mut self) -> usize {
        loop {
            if self.scheduler.alarm.is_some_and(|time| time <= self.scheduler.clock.now()) {
                Faults::of(self).end_outages();
            }
            if self.scheduler.has_kernel_news() {
                self.outside.deliver_simulated(self.scheduler, &mut self.devices.kernel);
            }
            if self.devices.servers.is_time_to_serve(self.scheduler) && self.outside.serve(self.scheduler, self.devices)
            {
                continue;
            }
            if let Some(process) =
                self.scheduler.next(|scheduler| self.devices.tasks.workers.next_with_worker(scheduler))
            {
                return process;
            }
            if !self.outside.deliver_rechecking(self.scheduler, &mut self.devices.kernel)
                && !Faults::of(self).inject_when_idle()
                && !self.outside.await_outside(self.scheduler, self.devices)
                && !self.scheduler.idle()
            {
                self.end(End::Deadlock, "");
            }
        }
    }

    /// Wakes the processes whose descriptors are ready, or whose children have ended. Returns whether there were any.
    pub(crate) fn deliver(&mut self) -> bool {
        self.outside.deliver(self.scheduler, &mut self.devices.kernel)
    }

    /// Answers the request, because the program exits or dies.
    pub(crate) fn answer(&mut self) {
        if self.outside.children.has_started && descendants::exist() {
            self.scheduler.facts.learn(Fact::HasLastingChild);
        }
        self.programs.commands.end_all();
        shared::find_initialised_statics(self);
        self.outside.send_last_requests(self.scheduler, self.devices);
        self.outside.clean_up(self.scheduler, self.devices);
        self.memory.report_count(self.scheduler);
        driver::reply(self.scheduler, self.devices);
    }

    /// Ends the execution at something that is not simulated.
    pub(crate) fn refuse(&mut self, call: &str) -> ! {
        self.end(End::Unsupported, &format!("it calls {call}, which is not simulated"))
    }

    /// Ends the execution. [`End`] says what the `text` of each end is.
    pub(crate) fn end(&mut self, end: End, text: &str) -> ! {
        self.outside.end(self.scheduler, self.devices, end, text)
    }
}

impl Drop for Sim {
    fn drop(&mut self) {
        GATE.set((!self.is_forked).then_some(self.gate));
    }
}
