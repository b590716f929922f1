//! Threads, and the calls in which they block. std and `parking_lot` build every blocking primitive on `futex`.

use super::{
    fail, frames,
    repeatable::{self, nanoseconds},
    turns::{Gate, Sim},
};
use crate::{model::Wait, wire::Fact};
use libc::{c_char, c_long, c_void, pthread_cond_t, pthread_mutex_t, pthread_t, timespec};
use std::{ptr, sync::LazyLock};

type Routine = extern "C" fn(*mut c_void) -> *mut c_void;

/// Its destructor ends a thread's part in the simulation, in glibc's last round, after those of the program's thread-locals.
static LAST_ROUND: LazyLock<libc::pthread_key_t> = LazyLock::new(|| {
    let mut key = 0;
    // SAFETY: it writes a local.
    unsafe { libc::pthread_key_create(&raw mut key, Some(end_after)) };
    key
});

unsafe extern "C" fn end_after(rounds: *mut c_void) {
    if rounds.addr() > 1 {
        libc::pthread_setspecific(*LAST_ROUND, ptr::without_provenance(rounds.addr() - 1));
    } else if let Some(mut sim) = Sim::enter() {
        let me = sim.model.current;
        sim.model.me().has_ended = true;
        sim.model.wake(usize::MAX, |wait| *wait == Wait::End(me));
        // It stays here for good. Really ending would free memory while the next thread runs.
        sim.switch();
    }
}

extern "C" fn begin(start: *mut c_void) -> *mut c_void {
    // SAFETY: `pthread_create` below has leaked a value of this type.
    let (gate, routine, argument) = unsafe { *start.cast::<(&'static Gate, Routine, *mut c_void)>() };
    Sim::join(gate).resume();
    // SAFETY: the value is only a number.
    unsafe { libc::pthread_setspecific(*LAST_ROUND, ptr::without_provenance(4)) };
    let result = routine(argument);
    if let Some(mut sim) = Sim::enter() {
        sim.model.me().result = result as usize;
    }
    result
}

impl Sim {
    unsafe fn futex(&mut self, word: *const u32, operation: i32, value: u32, time: *const timespec) -> c_long {
        let wait = Wait::Futex(word.addr());
        let clock =
            if operation & libc::FUTEX_CLOCK_REALTIME == 0 { libc::CLOCK_MONOTONIC } else { libc::CLOCK_REALTIME };
        let deadline = match operation & libc::FUTEX_CMD_MASK {
            libc::FUTEX_WAKE => {
                self.model.causes_work();
                return self.model.wake(value as usize, |other| *other == wait) as c_long;
            }
            libc::FUTEX_WAIT => time.as_ref().map(|time| self.model.clock.after(nanoseconds(time))),
            libc::FUTEX_WAIT_BITSET => time.as_ref().map(|time| self.deadline(clock, time)),
            _ => self.end(Fact::Unsupported, "it uses a futex for more than waiting and waking"),
        };
        if *word != value {
            fail(libc::EAGAIN)
        } else if self.block(wait, deadline) {
            0
        } else {
            fail(libc::ETIMEDOUT)
        }
    }

    fn sleep(&mut self, deadline: u64) -> i32 {
        self.block(Wait::Time, Some(deadline));
        0
    }
}

const STARTS_PROCESS: &str = "it starts another process";
const WAITS_IN_C: &str = "C code in it waits for a condition variable";

wrap! {
    fn pthread_create(sim, id: *mut pthread_t, attributes: *const libc::pthread_attr_t, routine: Routine, argument: *mut c_void) -> i32 {
        let gate = Gate::new();
        let result = libc::pthread_create(id, attributes, begin, Box::into_raw(Box::new((gate, routine, argument))).cast());
        if result == 0 {
            let thread = sim.model.add_thread(frames::site());
            sim.gates.insert(thread, gate);
            sim.pthreads.insert(*id, thread);
        }
        result
    }

    fn pthread_join(sim, id: pthread_t, result: *mut *mut c_void) -> i32 {
        let Some(thread) = sim.pthreads.remove(&id) else { return libc::pthread_join(id, result) };
        if !sim.model.processes[thread].has_ended {
            sim.block(Wait::End(thread), None);
        }
        if let Some(result) = result.as_mut() { *result = sim.model.processes[thread].result as *mut c_void; }
        0
    }

    fn pthread_mutex_lock(sim, mutex: *mut pthread_mutex_t) -> i32 {
        loop {
            match libc::pthread_mutex_trylock(mutex) {
                libc::EBUSY => sim.give_way(),
                result => return result,
            }
        }
    }

    // On both architectures variadic integers are passed as fixed ones are.
    fn syscall(sim, number: c_long, a1: usize, a2: usize, a3: usize, a4: usize, a5: usize, a6: usize) -> c_long {
        match number {
            libc::SYS_futex => sim.futex(a1 as _, a2 as i32, a3 as u32, a4 as _),
            libc::SYS_getrandom => repeatable::fill(sim, a1 as _, a2) as c_long,
            libc::SYS_io_uring_setup => fail(libc::ENOSYS),
            _ => libc::syscall(number, a1, a2, a3, a4, a5, a6),
        }
    }

    fn sched_yield(sim) -> i32 {
        sim.give_way();
        0
    }

    fn nanosleep(sim, time: *const timespec, left: *mut timespec) -> i32 {
        let deadline = sim.model.clock.after(nanoseconds(&*time));
        sim.sleep(deadline)
    }

    fn clock_nanosleep(sim, clock: i32, flags: i32, time: *const timespec, left: *mut timespec) -> i32 {
        let is_absolute = flags & libc::TIMER_ABSTIME != 0;
        let deadline = if is_absolute { sim.deadline(clock, &*time) } else { sim.model.clock.after(nanoseconds(&*time)) };
        sim.sleep(deadline)
    }

    fn pthread_cond_wait(sim, condition: *mut pthread_cond_t, mutex: *mut pthread_mutex_t) -> i32 {
        sim.end(Fact::Unsupported, WAITS_IN_C)
    }

    fn pthread_cond_timedwait(sim, condition: *mut pthread_cond_t, mutex: *mut pthread_mutex_t, time: *const timespec) -> i32 {
        sim.end(Fact::Unsupported, WAITS_IN_C)
    }

    // The kernel would pick a thread whose turn it is not.
    fn kill(sim, process: i32, signal: i32) -> i32 {
        sim.delivered(if process == libc::getpid() { libc::raise(signal) } else { libc::kill(process, signal) })
    }

    fn fork(sim) -> i32 {
        sim.end(Fact::Unsupported, STARTS_PROCESS)
    }

    fn posix_spawn(
        sim, id: *mut i32, path: *const c_char, actions: *const libc::posix_spawn_file_actions_t,
        attributes: *const libc::posix_spawnattr_t, arguments: *const *mut c_char, variables: *const *mut c_char,
    ) -> i32 {
        sim.end(Fact::Unsupported, STARTS_PROCESS)
    }

    fn posix_spawnp(
        sim, id: *mut i32, path: *const c_char, actions: *const libc::posix_spawn_file_actions_t,
        attributes: *const libc::posix_spawnattr_t, arguments: *const *mut c_char, variables: *const *mut c_char,
    ) -> i32 {
        sim.end(Fact::Unsupported, STARTS_PROCESS)
    }
}
