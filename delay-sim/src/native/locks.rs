//! The calls in which a thread waits for another. std and `parking_lot` build on `futex`, and C code on those of pthreads.

use super::{errno, fail, repeatable::nanoseconds, turns::Sim};
use crate::model::{Wait, races::Use};
use libc::{c_long, pthread_cond_t, pthread_mutex_t, pthread_rwlock_t, sem_t, timespec};

impl Sim {
    pub(super) unsafe fn futex(
        &mut self,
        word: *const u32,
        operation: i32,
        value: u32,
        time: *const timespec,
    ) -> c_long {
        self.model.reveal(word.addr());
        let clock =
            if operation & libc::FUTEX_CLOCK_REALTIME == 0 { libc::CLOCK_MONOTONIC } else { libc::CLOCK_REALTIME };
        let deadline = match operation & libc::FUTEX_CMD_MASK {
            libc::FUTEX_WAKE | libc::FUTEX_WAKE_BITSET => return self.wake(word.addr(), value as usize) as c_long,
            libc::FUTEX_WAIT => time.as_ref().map(|time| self.model.clock.after(nanoseconds(time))),
            libc::FUTEX_WAIT_BITSET => time.as_ref().map(|time| self.deadline(clock, time)),
            _ => self.refuse("`futex` for more than `FUTEX_WAIT` and `FUTEX_WAKE`"),
        };
        if *word != value {
            fail(libc::EAGAIN)
        } else if self.wait_at(word.addr(), deadline) {
            0
        } else {
            fail(libc::ETIMEDOUT)
        }
    }

    fn wait_at(&mut self, address: usize, deadline: Option<u64>) -> bool {
        self.mark_wait();
        // std's compiled code uses the word on both sides of the wait, without steps.
        self.touch(address, Use::Write);
        let is_woken = self.block(Wait::Futex(address), deadline);
        self.touch(address, Use::Write);
        is_woken
    }

    fn wake(&mut self, address: usize, most: usize) -> usize {
        self.touch(address, Use::Write);
        self.model.causes_work();
        self.model.wake(most, |wait| *wait == Wait::Futex(address))
    }

    /// Repeats `attempt` until it gives something other than `EBUSY`.
    fn acquire(&mut self, address: usize, attempt: impl Fn() -> i32) -> i32 {
        self.access(address);
        loop {
            match attempt() {
                libc::EBUSY => self.wait_at(address, None),
                result => return result,
            };
        }
    }

    /// Passes on the result of a call that has given a lock back.
    pub(super) fn released(&mut self, address: usize, result: i32) -> i32 {
        self.files.locks.mutexes.remove(&address);
        self.wake(address, usize::MAX);
        result
    }

    unsafe fn lock_mutex(&mut self, mutex: *mut pthread_mutex_t) -> i32 {
        let (result, host) = (self.acquire(mutex.addr(), || libc::pthread_mutex_trylock(mutex)), self.model.me().host);
        self.files.locks.mutexes.extend((result == 0 && host != 0).then_some((mutex.expose_provenance(), host)));
        result
    }

    unsafe fn await_signal(&mut self, condition: usize, mutex: *mut pthread_mutex_t, time: *const timespec) -> i32 {
        self.access(condition);
        self.released(mutex.addr(), libc::pthread_mutex_unlock(mutex));
        let deadline = time.as_ref().map(|time| self.deadline_on_either_clock(time));
        let is_signalled = self.wait_at(condition, deadline);
        self.lock_mutex(mutex);
        if is_signalled { 0 } else { libc::ETIMEDOUT }
    }

    fn signal(&mut self, condition: usize, most: usize) -> i32 {
        self.access(condition);
        self.wake(condition, most);
        0
    }
}

wrap! {
    fn pthread_mutex_lock(sim, mutex: *mut pthread_mutex_t) -> i32 {
        sim.lock_mutex(mutex)
    }

    fn pthread_mutex_unlock(sim, mutex: *mut pthread_mutex_t) -> i32 {
        sim.released(mutex.addr(), pthread_mutex_unlock::real(mutex))
    }

    fn pthread_rwlock_rdlock(sim, lock: *mut pthread_rwlock_t) -> i32 {
        sim.acquire(lock.addr(), || libc::pthread_rwlock_tryrdlock(lock))
    }

    fn pthread_rwlock_wrlock(sim, lock: *mut pthread_rwlock_t) -> i32 {
        sim.acquire(lock.addr(), || libc::pthread_rwlock_trywrlock(lock))
    }

    fn pthread_rwlock_unlock(sim, lock: *mut pthread_rwlock_t) -> i32 {
        sim.released(lock.addr(), pthread_rwlock_unlock::real(lock))
    }

    // libc would have the second caller wait in the real kernel. A call that need not wait is no step.
    fn pthread_once(sim, once: *mut libc::pthread_once_t, initialise: extern "C" fn()) -> i32 {
        while !sim.running_onces.insert(once.addr()) {
            sim.wait_at(once.addr(), None);
        }
        let result = sim.outside(|| pthread_once::real(once, initialise));
        sim.running_onces.remove(&once.addr());
        sim.model.wake(usize::MAX, |wait| *wait == Wait::Futex(once.addr()));
        result
    }

    fn sem_wait(sim, semaphore: *mut sem_t) -> i32 {
        sim.acquire(semaphore.addr(), || match libc::sem_trywait(semaphore) {
            -1 if errno() == libc::EAGAIN => libc::EBUSY,
            result => result,
        })
    }

    fn sem_post(sim, semaphore: *mut sem_t) -> i32 {
        sim.access(semaphore.addr());
        sim.released(semaphore.addr(), sem_post::real(semaphore))
    }

    fn pthread_cond_wait(sim, condition: *mut pthread_cond_t, mutex: *mut pthread_mutex_t) -> i32 {
        sim.await_signal(condition.addr(), mutex, std::ptr::null())
    }

    fn pthread_cond_timedwait(sim, condition: *mut pthread_cond_t, mutex: *mut pthread_mutex_t, time: *const timespec) -> i32 {
        sim.await_signal(condition.addr(), mutex, time)
    }

    fn pthread_cond_clockwait(sim, condition: *mut pthread_cond_t, mutex: *mut pthread_mutex_t, clock: i32, time: *const timespec) -> i32 {
        sim.await_signal(condition.addr(), mutex, time)
    }

    fn pthread_cond_signal(sim, condition: *mut pthread_cond_t) -> i32 {
        sim.signal(condition.addr(), 1)
    }

    fn pthread_cond_broadcast(sim, condition: *mut pthread_cond_t) -> i32 {
        sim.signal(condition.addr(), usize::MAX)
    }
}
