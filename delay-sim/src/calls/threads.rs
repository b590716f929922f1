//! Threads: their start, their end and their sleeps.

use crate::{
    devices::guards::FailurePlace,
    history::BODY,
    machine::{
        frames,
        gates::{self, Gate},
        real_time::nanoseconds,
    },
    scheduler::{
        Wait,
        node_clock::{NodeClock, deadline_after},
    },
    turns::{
        Sim,
        memory::{announce_checks, thread_key},
    },
    wire::{End, Kind, Site},
};
use libc::{c_void, pthread_t, timespec};
use std::{ptr, sync::LazyLock};

const NO_HOOKS_IN_STD: &str = "the schedule needs --check-memory, and this test was not built for that";

type Routine = extern "C" fn(*mut c_void) -> *mut c_void;

/// Its destructor ends a thread's part in the simulation, in glibc's last round, after those of the program's thread-locals.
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
        sim.memory.release(thread_key(sim.threads.gates[&me]));
        sim.scheduler.narrate(Kind::Exits, Site::default(), 0);
        sim.scheduler.wake(usize::MAX, |wait| *wait == Wait::End(me));
        // It stays here for good. Really ending would free memory while the next thread runs.
        sim.switch();
    }
}

fn begin(gate: &'static Gate, routine: Routine, argument: *mut c_void) -> *mut c_void {
    // SAFETY: the body of a thread runs at its first turn.
    let mut sim = unsafe { Sim::join(gate) };
    sim.memory.acquire(thread_key(gate));
    sim.memory.trust(frames::own_stack);
    sim.resume();
    drop(sim);
    // SAFETY: the value is only a number.
    unsafe { libc::pthread_setspecific(*LAST_ROUND, ptr::without_provenance(4)) };
    let result = routine(argument);
    if let Some(sim) = Sim::enter() {
        if sim.scheduler.current == BODY {
            sim.devices.guards.may_fail(sim.scheduler, &sim.devices.yields, FailurePlace::END_OF_TEST);
        }
        sim.scheduler.me().result = result as usize;
    }
    result
}

impl Sim {
    fn sleep(&mut self, deadline: u64) -> i32 {
        self.mark_wait();
        self.block(Wait::Time, Some(deadline));
        0
    }
}

/// Not a wrapper, because older versions of glibc lack this function.
#[unsafe(no_mangle)]
pub(super) extern "C" fn gettid() -> i32 {
    // SAFETY: the call has no arguments.
    Sim::enter().map_or_else(|| unsafe { libc::syscall(libc::SYS_gettid) as i32 }, |_| gates::thread_id())
}

wrap! {
    fn pthread_create(sim, id: *mut pthread_t, attributes: *const libc::pthread_attr_t, routine: Routine, argument: *mut c_void) -> i32 {
        let (handle, gate) = match gates::spawn(attributes, Box::new(move |gate| begin(gate, routine, argument))) {
            Ok(started) => started,
            Err(error) => return error,
        };
        let thread = sim.scheduler.add_thread(frames::site());
        if thread == BODY {
            if !sim.memory.begin_test(sim.scheduler) { sim.end(End::Unsupported, NO_HOOKS_IN_STD); }
            sim.memory.trust(frames::image);
            announce_checks(sim.memory);
        }
        sim.memory.release(thread_key(gate));
        sim.threads.gates.insert(thread, gate);
        sim.threads.pthreads.insert(handle, thread);
        *id = handle;
        0
    }

    // A coroutine has no kernel thread that could get the signal.
    fn pthread_kill(sim, id: pthread_t, signal: i32) -> i32 {
        pthread_kill::real(if sim.threads.pthreads.contains_key(&id) { libc::pthread_self() } else { id }, signal)
    }

    fn pthread_join(sim, id: pthread_t, result: *mut *mut c_void) -> i32 {
        let Some(thread) = sim.threads.pthreads.remove(&id) else { return libc::pthread_join(id, result) };
        if !sim.scheduler.processes[thread].has_ended {
            sim.mark_wait();
            sim.block(Wait::End(thread), None);
        }
        sim.devices.guards.joins(sim.scheduler);
        sim.memory.acquire(thread_key(sim.threads.gates[&thread]));
        sim.scheduler.order(thread, sim.scheduler.current);
        if let Some(result) = result.as_mut() { *result = sim.scheduler.processes[thread].result as *mut c_void; }
        0
    }

    fn sched_yield(sim) -> i32 {
        sim.give_way();
        0
    }

    fn nanosleep(sim, time: *const timespec, left: *mut timespec) -> i32 {
        let deadline = deadline_after(sim.scheduler, nanoseconds(&*time));
        sim.sleep(deadline)
    }

    fn clock_nanosleep(sim, clock: i32, flags: i32, time: *const timespec, left: *mut timespec) -> i32 {
        let is_absolute = flags & libc::TIMER_ABSTIME != 0;
        let deadline = if is_absolute {
            sim.epochs.deadline(NodeClock::of(sim.scheduler), clock, &*time)
        } else {
            deadline_after(sim.scheduler, nanoseconds(&*time))
        };
        sim.sleep(deadline)
    }

    fn usleep(sim, microseconds: u32) -> i32 {
        let deadline = deadline_after(sim.scheduler, u64::from(microseconds) * 1000);
        sim.sleep(deadline)
    }

    fn sleep(sim, seconds: u32) -> u32 {
        let deadline = deadline_after(sim.scheduler, u64::from(seconds) * 1_000_000_000);
        sim.sleep(deadline) as u32
    }

    // std asks this before `main`. For the main thread glibc reads `/proc/self/maps`, which takes a tenth of a short execution.
    fn pthread_getattr_np(_sim, thread: pthread_t, attributes: *mut libc::pthread_attr_t) -> i32 {
        match frames::main_stack(thread) {
            Some((start, bytes)) if libc::pthread_attr_init(attributes) == 0 => {
                libc::pthread_attr_setstack(attributes, ptr::with_exposed_provenance_mut(start), bytes)
            }
            _ => pthread_getattr_np::real(thread, attributes),
        }
    }
}
