//! The first and the last turn of a thread.

use super::{Sim, memory::thread_key, workers::Pthread};
use crate::{
    devices::guards::FailurePlace,
    history::BODY,
    machine::{
        frames,
        gates::{self, Gate},
    },
    real::driver,
    scheduler::{Wait, pair, programs},
    wire::{Fact, Kind, Site, Switch},
};
use libc::{c_void, pthread_t};
use std::{ptr, sync::LazyLock};

/// Linux's usual limit on the stack of a main thread.
const MAIN_STACK_BYTES: usize = 8 << 20;

pub(crate) type Routine = extern "C" fn(*mut c_void) -> *mut c_void;

/// The destructor of this key ends a thread's part in the simulation. It runs in glibc's last round of destructors, after those of
/// the program's thread-locals.
static LAST_ROUND: LazyLock<libc::pthread_key_t> = LazyLock::new(|| {
    let mut key = 0;
    // SAFETY: it writes a local.
    unsafe { libc::pthread_key_create(&raw mut key, Some(end_after)) };
    key
});

extern "C" fn end_after(rounds: *mut c_void) {
    if rounds.addr() > 1 {
        // SAFETY: the value is only a number.
        unsafe { libc::pthread_setspecific(*LAST_ROUND, ptr::without_provenance(rounds.addr() - 1)) };
    } else if let Some(mut sim) = Sim::enter() {
        let me = sim.scheduler.current;
        sim.scheduler.me().has_ended = true;
        if me == BODY && pair::of(sim.scheduler).is_some() {
            driver::tell(Fact::EndsInPair.into());
        }
        sim.memory.release(thread_key(sim.threads.gates[&me]));
        sim.scheduler.narrate(Kind::Exits, Site::default(), 0);
        sim.scheduler.wake(usize::MAX, |wait| *wait == Wait::End(me));
        // SAFETY: the call has no preconditions.
        update_thread(&mut sim, unsafe { libc::pthread_self() }, |thread| thread.has_finished = true);
        // The thread stays here for good. Really ending would free memory while the next thread runs.
        sim.switch();
    }
}

pub(crate) fn begin(gate: &'static Gate, routine: Routine, argument: *mut c_void) -> *mut c_void {
    // SAFETY: the body of a thread runs at its first turn.
    let mut sim = unsafe { Sim::join(gate) };
    // SAFETY: this is that first turn.
    unsafe { sim.programs.begin_thread() };
    sim.memory.acquire(thread_key(gate));
    sim.memory.trust(frames::own_stack);
    if let Some((wait, deadline)) = pair::wait_before_start(sim.scheduler) {
        sim.pause(wait, deadline);
    }
    sim.resume();
    drop(sim);
    // SAFETY: the value is only a number.
    unsafe { libc::pthread_setspecific(*LAST_ROUND, ptr::without_provenance(4)) };
    let result = routine(argument);
    if let Some(mut sim) = Sim::enter() {
        if sim.scheduler.current == BODY {
            sim.devices.guards.may_fail(sim.scheduler, &sim.devices.yields, FailurePlace::END_OF_TEST);
            if sim.scheduler.has(Switch::Lingers) {
                sim.pause(Wait::Idle, None);
            }
        }
        sim.scheduler.me().result = result as usize;
    }
    result
}

/// Applies a `change` to the thread `id`, and releases that thread if it is both finished and detached. Returns whether the thread is known.
pub(crate) fn update_thread(sim: &mut Sim, id: pthread_t, change: impl FnOnce(&mut Pthread)) -> bool {
    let Some(thread) = sim.threads.pthreads.get_mut(&id) else { return false };
    change(thread);
    if let Pthread { process, is_detached: true, has_finished: true } = *thread {
        sim.threads.pthreads.remove(&id);
        sim.threads.names.remove(&id);
        // SAFETY: the thread is finished, and its id is no longer valid.
        let memory = unsafe { sim.threads.gates[&process].return_donor() };
        sim.memory.forget(memory.unwrap_or_default());
    }
    true
}

/// Starts a detached thread with this `name` in a `program`, which need not be the running one. Returns its process.
pub(crate) fn start_in(sim: &mut Sim, program: usize, name: String, routine: Routine, argument: *mut c_void) -> usize {
    let body = Box::new(move |gate| begin(gate, routine, argument));
    // SAFETY: the attributes are initialised.
    let started = gates::with_stack_size(MAIN_STACK_BYTES, |attributes| unsafe { gates::spawn(attributes, body) });
    let (handle, gate) = started.expect("the simulator cannot start one more thread");
    let process = programs::add_thread(sim.scheduler, name, (program, sim.programs.all[program].host), frames::site());
    sim.memory.release(thread_key(gate));
    sim.programs.all[program].resources.gates.push(gate);
    sim.threads.gates.insert(process, gate);
    sim.threads.pthreads.insert(handle, Pthread { process, is_detached: true, has_finished: false });
    process
}
