//! The calls in which a thread waits for another. std and `parking_lot` build on `futex`, and C code on those of pthreads.

use crate::{
    history::races::Use,
    machine::{
        errno::{errno, fail},
        real_time::nanoseconds,
    },
    memory::Atomic,
    scheduler::{
        Wait,
        node_clock::{NodeClock, deadline_after},
    },
    turns::{Sim, programs::needs_real_process},
};
use libc::{c_long, pthread_cond_t, pthread_mutex_t, pthread_rwlock_t, pthread_spinlock_t, sem_t, timespec};
use std::ptr;

/// The address of a futex, a lock or a condition variable, at which threads wait for each other.
pub(super) struct Word<'a> {
    pub(super) sim: &'a mut Sim,
    pub(super) address: usize,
}

impl Word<'_> {
    /// # Safety
    /// The address is that of a `u32`, and `time` is null or can be read.
    pub(super) unsafe fn futex(&mut self, operation: i32, value: u32, time: *const timespec) -> c_long {
        let sim = &mut *self.sim;
        sim.scheduler.reveal(self.address);
        let clock =
            if operation & libc::FUTEX_CLOCK_REALTIME == 0 { libc::CLOCK_MONOTONIC } else { libc::CLOCK_REALTIME };
        let deadline = match operation & libc::FUTEX_CMD_MASK {
            libc::FUTEX_WAKE | libc::FUTEX_WAKE_BITSET => {
                let woken = sim.wake(self.address, value as usize);
                // A retry loop that yields while it holds a lock would take the lock again before the waiter runs.
                if woken > 0 && sim.scheduler.has_yielded_often() {
                    sim.give_way();
                }
                return woken as c_long;
            }
            libc::FUTEX_WAIT => time.as_ref().map(|time| deadline_after(sim.scheduler, nanoseconds(time))),
            libc::FUTEX_WAIT_BITSET => {
                time.as_ref().map(|time| sim.epochs.deadline(NodeClock::of(sim.scheduler), clock, time))
            }
            _ => sim.refuse("`futex` for more than `FUTEX_WAIT` and `FUTEX_WAKE`"),
        };
        let newest = *ptr::with_exposed_provenance::<u32>(self.address);
        sim.memory.kernel_reads(Atomic { address: self.address, bytes: size_of::<u32>(), newest: newest.into() });
        if newest != value {
            fail(libc::EAGAIN)
        } else if self.wait(deadline) {
            0
        } else {
            fail(libc::ETIMEDOUT)
        }
    }

    /// Returns whether another thread has ended the wait before the `deadline`.
    fn wait(&mut self, deadline: Option<u64>) -> bool {
        // Each program maps the lock at another address, and the kernel has to release a robust lock when its holder dies.
        if self.sim.programs.are_in_use() && self.sim.files.mappings.position(self.address).is_some() {
            needs_real_process(self.sim, "waits for a lock in shared memory");
        }
        self.sim.mark_wait();
        // std's compiled code uses the word on both sides of the wait, without steps.
        self.sim.touch(self.address, Use::Write);
        let is_woken = self.sim.block(Wait::Futex(self.address), deadline);
        self.sim.touch(self.address, Use::Write);
        is_woken
    }

    /// Repeats `attempt` until it gives something other than `EBUSY`.
    fn acquire(&mut self, attempt: impl Fn() -> i32) -> i32 {
        self.sim.access(self.address);
        loop {
            match attempt() {
                libc::EBUSY => self.wait(None),
                result => return result,
            };
        }
    }

    /// # Safety
    /// The exposed address is that of a `pthread_mutex_t`.
    unsafe fn lock_mutex(&mut self) -> i32 {
        let mutex = ptr::with_exposed_provenance_mut(self.address);
        let (result, host) = (self.acquire(|| libc::pthread_mutex_trylock(mutex)), self.sim.scheduler.me().host);
        self.sim
            .files
            .locks
            .mutexes
            .extend((result == 0 && host != 0 && self.sim.programs.child().is_none()).then_some((self.address, host)));
        result
    }

    /// Waits at this condition variable.
    ///
    /// # Safety
    /// This thread has locked `mutex`, and `time` is null or can be read.
    unsafe fn await_signal(&mut self, mutex: *mut pthread_mutex_t, time: *const timespec) -> i32 {
        self.sim.access(self.address);
        self.sim.released(mutex.addr(), libc::pthread_mutex_unlock(mutex));
        let deadline =
            time.as_ref().map(|time| self.sim.epochs.deadline_on_either_clock(NodeClock::of(self.sim.scheduler), time));
        let is_signalled = self.wait(deadline);
        Word { sim: self.sim, address: mutex.expose_provenance() }.lock_mutex();
        if is_signalled { 0 } else { libc::ETIMEDOUT }
    }

    /// Wakes up to `most` of the threads that wait at this condition variable.
    fn signal(&mut self, most: usize) -> i32 {
        self.sim.access(self.address);
        self.sim.wake(self.address, most);
        0
    }
}

wrap! {
    fn pthread_mutex_lock(sim, mutex: *mut pthread_mutex_t) -> i32 {
        Word { sim, address: mutex.expose_provenance() }.lock_mutex()
    }

    fn pthread_mutex_unlock(sim, mutex: *mut pthread_mutex_t) -> i32 {
        sim.released(mutex.addr(), pthread_mutex_unlock::real(mutex))
    }

    // A call that never waits is no step, but the checks of memory have to see that it takes the lock.
    fn pthread_mutex_trylock(sim, mutex: *mut pthread_mutex_t) -> i32 {
        sim.memory.acquire(mutex.addr());
        pthread_mutex_trylock::real(mutex)
    }

    fn pthread_rwlock_tryrdlock(sim, lock: *mut pthread_rwlock_t) -> i32 {
        sim.memory.acquire(lock.addr());
        pthread_rwlock_tryrdlock::real(lock)
    }

    fn pthread_rwlock_trywrlock(sim, lock: *mut pthread_rwlock_t) -> i32 {
        sim.memory.acquire(lock.addr());
        pthread_rwlock_trywrlock::real(lock)
    }

    fn pthread_spin_trylock(sim, lock: *mut pthread_spinlock_t) -> i32 {
        sim.memory.acquire(lock.addr());
        pthread_spin_trylock::real(lock)
    }

    fn sem_trywait(sim, semaphore: *mut sem_t) -> i32 {
        sim.memory.acquire(semaphore.addr());
        sem_trywait::real(semaphore)
    }

    fn pthread_spin_lock(sim, lock: *mut pthread_spinlock_t) -> i32 {
        Word { sim, address: lock.addr() }.acquire(|| libc::pthread_spin_trylock(lock))
    }

    fn pthread_spin_unlock(sim, lock: *mut pthread_spinlock_t) -> i32 {
        let result = pthread_spin_unlock::real(lock);
        sim.released(lock.addr(), result)
    }

    fn pthread_rwlock_rdlock(sim, lock: *mut pthread_rwlock_t) -> i32 {
        Word { sim, address: lock.addr() }.acquire(|| libc::pthread_rwlock_tryrdlock(lock))
    }

    fn pthread_rwlock_wrlock(sim, lock: *mut pthread_rwlock_t) -> i32 {
        Word { sim, address: lock.addr() }.acquire(|| libc::pthread_rwlock_trywrlock(lock))
    }

    fn pthread_rwlock_unlock(sim, lock: *mut pthread_rwlock_t) -> i32 {
        sim.released(lock.addr(), pthread_rwlock_unlock::real(lock))
    }

    // libc would have the second caller wait in the real kernel. A call that need not wait is no step.
    fn pthread_once(sim, once: *mut libc::pthread_once_t, initialise: extern "C" fn()) -> i32 {
        while !sim.threads.running_onces.insert(once.addr()) {
            Word { sim, address: once.addr() }.wait(None);
        }
        sim.memory.acquire(once.addr());
        let result = sim.as_program(|| pthread_once::real(once, initialise));
        sim.memory.release(once.addr());
        sim.threads.running_onces.remove(&once.addr());
        sim.scheduler.wake(usize::MAX, |wait| *wait == Wait::Futex(once.addr()));
        result
    }

    fn sem_wait(sim, semaphore: *mut sem_t) -> i32 {
        Word { sim, address: semaphore.addr() }.acquire(|| match libc::sem_trywait(semaphore) {
            -1 if errno() == libc::EAGAIN => libc::EBUSY,
            result => result,
        })
    }

    fn sem_post(sim, semaphore: *mut sem_t) -> i32 {
        sim.access(semaphore.addr());
        sim.released(semaphore.addr(), sem_post::real(semaphore))
    }

    fn pthread_cond_wait(sim, condition: *mut pthread_cond_t, mutex: *mut pthread_mutex_t) -> i32 {
        Word { sim, address: condition.addr() }.await_signal(mutex, ptr::null())
    }

    fn pthread_cond_timedwait(sim, condition: *mut pthread_cond_t, mutex: *mut pthread_mutex_t, time: *const timespec) -> i32 {
        Word { sim, address: condition.addr() }.await_signal(mutex, time)
    }

    fn pthread_cond_clockwait(sim, condition: *mut pthread_cond_t, mutex: *mut pthread_mutex_t, clock: i32, time: *const timespec) -> i32 {
        Word { sim, address: condition.addr() }.await_signal(mutex, time)
    }

    fn pthread_cond_signal(sim, condition: *mut pthread_cond_t) -> i32 {
        Word { sim, address: condition.addr() }.signal(1)
    }

    fn pthread_cond_broadcast(sim, condition: *mut pthread_cond_t) -> i32 {
        Word { sim, address: condition.addr() }.signal(usize::MAX)
    }
}
