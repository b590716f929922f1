//! Threads: their start, their end and their sleeps. A test may keep up to `THREADS_MAX` (`wire/end.rs`) alive at once.

use crate::{
    history::BODY,
    machine::{
        errno::fail,
        frames, gates,
        real_time::{SECOND, nanoseconds, to_timespec},
    },
    scheduler::{
        Wait,
        library_threads::Tie,
        node_clock::{NodeClock, deadline_after},
        programs,
        signals::Interruption,
    },
    turns::{
        Sim,
        memory::{announce_checks, thread_key},
        nodes,
        threads::{Routine, begin, update_thread},
        workers::Pthread,
    },
    wire::{Code, End, THREADS_MAX},
};
use libc::{c_char, c_void, pthread_t, timespec};
use std::{ffi::CStr, ptr};

const NO_HOOKS_IN_STD: &str = "the schedule needs --check-memory, and this test was not built for that";

/// The size of a thread's name in Linux, with its final zero.
const NAME_BYTES: usize = 16;

unsafe extern "C" {
    fn pthread_attr_getdetachstate(attributes: *const libc::pthread_attr_t, state: *mut i32) -> i32;
    fn _Unwind_GetGR(context: *mut c_void, register: i32) -> usize;
}

/// DWARF's number of the frame pointer.
const FRAME_REGISTER: i32 = if cfg!(target_arch = "x86_64") { 6 } else { 29 };

/// Sleeps until `deadline`. If a signal handler ends the sleep sooner, the error has the nanoseconds that were left.
fn sleep_until(sim: &mut Sim, deadline: u64) -> Result<(), u64> {
    sim.mark_wait();
    if sim.block_until_signal(Wait::Time, Some(deadline), Interruption::Always).is_err() {
        return Err(NodeClock::of(sim.scheduler).measured(deadline.saturating_sub(sim.scheduler.clock.now())));
    }
    Ok(())
}

/// The same with the result of `clock_nanosleep`.
///
/// # Safety
/// `left` is null, or can be written.
unsafe fn sleep_precisely(sim: &mut Sim, deadline: u64, left: *mut timespec) -> i32 {
    let Err(time) = sleep_until(sim, deadline) else { return 0 };
    left.as_mut().into_iter().for_each(|left| *left = to_timespec(time));
    libc::EINTR
}

/// Whether the test can pass although the running thread panics. The panic of a main thread shows in the exit status of its process,
/// which counts unless the process is a node.
fn may_go_unnoticed(sim: &mut Sim) -> bool {
    let is_main = sim.scheduler.current <= BODY || programs::is_main_thread(sim.scheduler.me());
    !is_main || nodes::is_on_node(sim)
}

/// Not a wrapper, because older versions of glibc lack this function.
#[unsafe(no_mangle)]
pub(super) extern "C" fn gettid() -> i32 {
    // SAFETY: the call has no arguments.
    Sim::enter().map_or_else(|| unsafe { libc::syscall(libc::SYS_gettid) as i32 }, |_| gates::thread_id())
}

wrap! {
    fn pthread_create(sim, id: *mut pthread_t, attributes: *const libc::pthread_attr_t, routine: Routine, argument: *mut c_void) -> i32 {
        if sim.threads.pthreads.len() >= THREADS_MAX {
            sim.end(End::TooManyThreads, &frames::site().to_string());
        }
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
        if sim.programs.child().is_none() && nodes::is_on_node(sim) && frames::calling_code() == Some(Code::Crate) {
            sim.scheduler.processes[thread].tie = Tie::Library;
        }
        sim.memory.release(thread_key(gate));
        sim.threads.gates.insert(thread, gate);
        sim.programs.add_gate(gate);
        let mut state = libc::PTHREAD_CREATE_JOINABLE;
        if !attributes.is_null() { pthread_attr_getdetachstate(attributes, &raw mut state); }
        let is_detached = state == libc::PTHREAD_CREATE_DETACHED;
        sim.threads.pthreads.insert(handle, Pthread { process: thread, is_detached, has_finished: false });
        *id = handle;
        0
    }

    // A coroutine has no kernel thread that could get the signal.
    fn pthread_kill(sim, id: pthread_t, signal: i32) -> i32 {
        // The handler may write to a real descriptor.
        sim.outside.quiet_epolls.note_real_use();
        pthread_kill::real(if sim.threads.pthreads.contains_key(&id) { libc::pthread_self() } else { id }, signal)
    }

    fn pthread_join(sim, id: pthread_t, result: *mut *mut c_void) -> i32 {
        let Some(&Pthread { process: thread, .. }) = sim.threads.pthreads.get(&id) else { return libc::pthread_join(id, result) };
        if !sim.scheduler.processes[thread].has_ended {
            sim.mark_wait();
            sim.block(Wait::End(thread), None);
        }
        sim.devices.guards.joins(sim.scheduler);
        sim.devices.tasks.thread_is_joined(sim.scheduler, thread, frames::site);
        sim.memory.acquire(thread_key(sim.threads.gates[&thread]));
        sim.scheduler.order(thread, sim.scheduler.current);
        if let Some(result) = result.as_mut() { *result = sim.scheduler.processes[thread].result as *mut c_void; }
        update_thread(sim, id, |thread| thread.is_detached = true);
        0
    }

    // A panic is about to continue at this `landing_pad`. If the pad is in the code with which std starts a thread, nobody has caught the panic.
    fn _Unwind_SetIP(sim, context: *mut c_void, landing_pad: usize) -> () {
        sim.devices.tasks.thread_unwinds(sim.scheduler);
        if may_go_unnoticed(sim) && frames::is_at_root(landing_pad + 1, _Unwind_GetGR(context, FRAME_REGISTER)) {
            sim.devices.tasks.thread_panics(sim.scheduler);
        }
        _Unwind_SetIP::real(context, landing_pad);
    }

    fn pthread_detach(sim, id: pthread_t) -> i32 {
        if update_thread(sim, id, |thread| thread.is_detached = true) { 0 } else { pthread_detach::real(id) }
    }

    // Real threads keep real names, for the debugger.
    fn pthread_setname_np(sim, id: pthread_t, name: *const c_char) -> i32 where gates::are_coroutines() => {
        let name = CStr::from_ptr(name);
        if name.count_bytes() >= NAME_BYTES { return libc::ERANGE; }
        sim.threads.names.insert(id, name.to_owned());
        0
    }

    fn pthread_getname_np(sim, id: pthread_t, into: *mut c_char, size: usize) -> i32 where gates::are_coroutines() => {
        let Some(name) = sim.threads.names.get(&id).filter(|_| size >= NAME_BYTES) else {
            return pthread_getname_np::real(libc::pthread_self(), into, size);
        };
        ptr::copy(name.as_ptr(), into, name.count_bytes() + 1);
        0
    }

    fn sched_yield(sim) -> i32 {
        sim.give_way();
        0
    }

    fn nanosleep(sim, time: *const timespec, left: *mut timespec) -> i32 {
        let deadline = deadline_after(sim.scheduler, nanoseconds(&*time));
        if sleep_precisely(sim, deadline, left) == 0 { 0 } else { fail(libc::EINTR) }
    }

    fn clock_nanosleep(sim, clock: i32, flags: i32, time: *const timespec, left: *mut timespec) -> i32 {
        let is_absolute = flags & libc::TIMER_ABSTIME != 0;
        let deadline = if is_absolute {
            sim.epochs.deadline(NodeClock::of(sim.scheduler), clock, &*time)
        } else {
            deadline_after(sim.scheduler, nanoseconds(&*time))
        };
        sleep_precisely(sim, deadline, if is_absolute { ptr::null_mut() } else { left })
    }

    fn usleep(sim, microseconds: u32) -> i32 {
        let deadline = deadline_after(sim.scheduler, u64::from(microseconds) * 1000);
        sleep_until(sim, deadline).map_or_else(|_| fail(libc::EINTR), |()| 0)
    }

    fn sleep(sim, seconds: u32) -> u32 {
        let deadline = deadline_after(sim.scheduler, u64::from(seconds) * SECOND);
        sleep_until(sim, deadline).err().map_or(0, |left| (left / SECOND) as u32)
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
