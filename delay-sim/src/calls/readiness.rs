//! Waiting for descriptors. The real kernel says which of its own are ready, and the simulated one knows the rest.

use super::descriptors::Descriptor;
use crate::{
    history::races::Use,
    kernel::Object,
    machine::{errno::fail, real_time::nanoseconds},
    real::descriptor::{self, events_of, is_ready, timeout},
    scheduler::{
        Wait,
        node_clock::{NodeClock, deadline_after},
    },
    turns::Sim,
    wire::{MILLISECOND, SOCKETS},
};
use libc::{c_void, epoll_event, pollfd};
use std::slice;

/// A negative time has no end.
fn from_milliseconds(time: i32) -> Option<u64> {
    u64::try_from(time).ok().map(|time| time * MILLISECOND)
}

impl Descriptor<'_> {
    /// Waits until this blocking descriptor has one of the `events`. Returns false after the socket's timeout.
    pub(super) fn await_events(&mut self, events: i16) -> bool {
        let fd = self.fd;
        self.sim.await_any(&[(fd, events)], timeout(fd, events))
    }

    /// Repeats a `call` that does not block for as long as the program's own would, which is until the socket's timeout.
    pub(super) fn retry<T>(
        &mut self,
        events: i16,
        flags: i32,
        mut call: impl FnMut(&mut Sim) -> Result<T, i32>,
    ) -> Result<T, i32> {
        let fd = self.fd;
        let began = self.sim.scheduler.clock.now();
        loop {
            match call(self.sim) {
                Err(libc::EAGAIN) if self.is_blocking(flags) => {}
                result => return result,
            }
            let wait = if is_ready(&self.sim.scheduler.kernel, fd, events) {
                Wait::Release
            } else {
                Wait::Io(vec![(fd, events)])
            };
            let time = timeout(fd, events).map(|time| NodeClock::of(self.sim.scheduler).virtual_duration(time));
            if !self.sim.block(wait, time.map(|time| began.saturating_add(time))) {
                return Err(libc::EAGAIN);
            }
        }
    }

    /// As [`Self::retry`], and goes on until `length` bytes are written. `write` is told how many are so far.
    pub(super) fn write_all(
        &mut self,
        flags: i32,
        length: usize,
        mut write: impl FnMut(&mut Sim, usize) -> Result<usize, i32>,
    ) -> Result<isize, i32> {
        let mut written = self.retry(libc::POLLOUT, flags, |sim| write(sim, 0))?;
        while written < length && self.is_blocking(flags) {
            self.sim.deliver();
            let Ok(more) = self.retry(libc::POLLOUT, flags, |sim| write(sim, written)) else { break };
            written += more;
        }
        Ok(written as isize)
    }

    /// # Safety
    /// `events` has room for `most` events.
    unsafe fn epoll_wait(&mut self, events: *mut epoll_event, most: i32, milliseconds: i32) -> i32 {
        let fd = self.fd;
        let Some(Object::Epoll(epoll)) = self.sim.scheduler.kernel.object(fd).filter(|_| most > 0) else {
            return epoll_wait::real(fd, events, most, 0);
        };
        self.sim.await_any(&[(fd, libc::POLLIN)], from_milliseconds(milliseconds));
        let is_quiet = self.sim.outside.quiet_epolls.contains(fd, libc::POLLIN);
        let real = if is_quiet { 0 } else { epoll_wait::real(fd, events, most, 0).max(0) as usize };
        let simulated = self.sim.scheduler.kernel_now().take_events(epoll, most as usize - real);
        for (at, &(found, data)) in (real..).zip(&simulated) {
            events.add(at).write(epoll_event { events: found, u64: data });
        }
        (real + simulated.len()) as i32
    }
}

impl Sim {
    /// Returns whether one of `fds` became ready within the time.
    fn await_any(&mut self, fds: &[(i32, i16)], time: Option<u64>) -> bool {
        self.touch(SOCKETS, Use::Read);
        let deadline = time.map(|time| deadline_after(self.scheduler, time));
        // A program that polls in a loop may never let all processes wait.
        if time == Some(0) {
            self.outside.quiet_epolls.clear_if_in_use();
        }
        while !self.outside.quiet_epolls.is_any_ready(self.scheduler.kernel_now(), fds) {
            if time == Some(0) || !self.block(Wait::Io(fds.to_vec()), deadline) {
                return false;
            }
        }
        true
    }

    /// # Safety
    /// `fds` points to `count` entries, which nothing else uses during the call.
    unsafe fn poll(&mut self, fds: *mut pollfd, count: libc::nfds_t, time: Option<u64>) -> i32 {
        let asked = if count == 0 { &mut [] } else { slice::from_raw_parts_mut(fds, count as usize) };
        self.await_any(&asked.iter().map(|asked| (asked.fd, asked.events)).collect::<Vec<_>>(), time);
        for one in &mut *asked {
            one.revents = events_of(&self.scheduler.kernel, one.fd, one.events);
        }
        asked.iter().filter(|one| one.revents != 0).count() as i32
    }
}

wrap! {
    @kernel

    fn epoll_create(sim, size: i32) -> i32 {
        sim.scheduler.kernel.open_epoll(epoll_create::real(size))
    }

    fn epoll_create1(sim, flags: i32) -> i32 {
        sim.scheduler.kernel.open_epoll(epoll_create1::real(flags))
    }

    fn epoll_ctl(sim, instance: i32, operation: i32, fd: i32, event: *mut epoll_event) -> i32 {
        let kernel = sim.scheduler.kernel_now();
        let Some(Object::Epoll(epoll)) = kernel.object(instance) else { return epoll_ctl::real(instance, operation, fd, event) };
        let result = match (kernel.object(fd), operation, kernel.is_watched(epoll, fd)) {
            (None, ..) => epoll_ctl::real(instance, operation, fd, event),
            (Some(Object::Epoll(_)), ..) => sim.refuse("`epoll_ctl` on another `epoll`"),
            (_, libc::EPOLL_CTL_ADD, true) => fail(libc::EEXIST),
            (_, libc::EPOLL_CTL_MOD | libc::EPOLL_CTL_DEL, false) => fail(libc::ENOENT),
            _ => 0,
        };
        if result == 0 {
            let wanted = (operation != libc::EPOLL_CTL_DEL).then(|| ((*event).events, (*event).u64));
            sim.scheduler.kernel.set_interest(epoll, fd, wanted);
            Descriptor { sim, fd }.inherit();
        }
        // Every tokio runtime watches a real socket for signals, which most tests never get.
        if sim.scheduler.kernel.object(fd).is_none() && descriptor::status(fd).st_mode & libc::S_IFMT == libc::S_IFSOCK {
            sim.deliver();
            return result;
        }
        sim.delivered_on(fd, result)
    }

    fn epoll_wait(sim, epoll: i32, events: *mut epoll_event, most: i32, milliseconds: i32) -> i32 {
        Descriptor { sim, fd: epoll }.epoll_wait(events, most, milliseconds)
    }

    fn epoll_pwait(sim, epoll: i32, events: *mut epoll_event, most: i32, milliseconds: i32, signals: *const c_void) -> i32 {
        Descriptor { sim, fd: epoll }.epoll_wait(events, most, milliseconds)
    }

    fn poll(sim, fds: *mut pollfd, count: libc::nfds_t, milliseconds: i32) -> i32 {
        sim.poll(fds, count, from_milliseconds(milliseconds))
    }

    fn ppoll(sim, fds: *mut pollfd, count: libc::nfds_t, time: *const libc::timespec, signals: *const c_void) -> i32 {
        sim.poll(fds, count, time.as_ref().map(nanoseconds))
    }
}
