//! Waiting for descriptors. The real kernel says which of its own are ready, and the simulated one knows the rest.

use super::{checked, children, descriptors::fcntl, errno, fail, repeatable::nanoseconds, set_errno, turns::Sim};
use crate::{
    model::{
        Wait,
        kernel::{ERR, HUP, Kernel, Object},
        races::Use,
    },
    wire::{MILLISECOND, SOCKETS},
};
use libc::{c_void, epoll_event, pollfd};
use std::{mem, slice};

/// After this many reads in a row that find nothing, a thread is taken to spin.
const EMPTY_READS_MAX: u32 = 8;

/// Those of `events` that `fd` has now, and errors.
fn events_of(kernel: &Kernel, fd: i32, events: i16) -> i16 {
    let object = kernel.object(fd);
    let mut asked = pollfd { fd, events, revents: 0 };
    let simulated = object.map_or(0, |object| kernel.events(object) & (events as u32 | ERR | HUP)) as i16;
    if simulated == 0 && matches!(object, None | Some(Object::Epoll(_))) {
        // SAFETY: it gets one entry.
        unsafe { poll::real(&raw mut asked, 1, 0) };
    }
    simulated | asked.revents
}

fn is_any_ready(kernel: &Kernel, fds: &[(i32, i16)]) -> bool {
    fds.iter().any(|(fd, events)| events_of(kernel, *fd, *events) != 0)
}

pub(super) unsafe fn is_blocking(fd: i32, flags: i32) -> bool {
    flags & libc::MSG_DONTWAIT == 0 && fcntl::real(fd, libc::F_GETFL, 0) & libc::O_NONBLOCK == 0
}

/// Makes a `call` of the real kernel as if `fd` did not block. No other thread runs meanwhile.
pub(super) unsafe fn at_once(fd: i32, call: impl FnOnce() -> isize) -> Result<usize, i32> {
    let flags = fcntl::real(fd, libc::F_GETFL, 0);
    if flags & libc::O_NONBLOCK != 0 {
        return checked(call());
    }
    fcntl::real(fd, libc::F_SETFL, (flags | libc::O_NONBLOCK) as usize);
    let result = checked(call());
    fcntl::real(fd, libc::F_SETFL, flags as usize);
    result
}

/// How long a socket waits for `events`, if it has a limit.
unsafe fn timeout(fd: i32, events: i16) -> Option<u64> {
    let option = if events == libc::POLLIN { libc::SO_RCVTIMEO } else { libc::SO_SNDTIMEO };
    let mut time: libc::timeval = mem::zeroed();
    libc::getsockopt(fd, libc::SOL_SOCKET, option, (&raw mut time).cast(), &mut (size_of_val(&time) as u32));
    Some(nanoseconds(&libc::timespec { tv_sec: time.tv_sec, tv_nsec: time.tv_usec * 1000 })).filter(|time| *time > 0)
}

/// A negative time has no end.
fn from_milliseconds(time: i32) -> Option<u64> {
    u64::try_from(time).ok().map(|time| time * MILLISECOND)
}

impl Sim {
    /// Wakes those whose descriptors are ready, or whose children have ended. Returns whether there were any.
    pub(super) fn deliver(&mut self) -> bool {
        let (errno, kernel) = (errno(), mem::take(self.model.kernel_now()));
        self.settle_children();
        let woken = self.model.wake(usize::MAX, |wait| match wait {
            Wait::Io(fds) => is_any_ready(&kernel, fds),
            Wait::Socket(socket, events) => kernel.events(Object::Socket(*socket)) & (events | ERR | HUP) != 0,
            Wait::Child(kind, id, options) => children::is_wait_over(*kind, *id, *options),
            _ => false,
        });
        self.model.kernel = kernel;
        set_errno(errno);
        woken > 0
    }

    /// Passes on the result of a call that may have made a descriptor ready.
    pub(super) fn delivered<T>(&mut self, result: T) -> T {
        self.deliver();
        result
    }

    pub(super) fn is_ready(&self, fd: i32, events: i16) -> bool {
        events_of(&self.model.kernel, fd, events) != 0
    }

    /// Waits until a blocking `fd` has one of the `events`. Returns false after the socket's timeout.
    pub(super) unsafe fn await_events(&mut self, fd: i32, events: i16) -> bool {
        self.await_any(&[(fd, events)], timeout(fd, events))
    }

    /// Returns whether one of `fds` became ready within the time.
    fn await_any(&mut self, fds: &[(i32, i16)], time: Option<u64>) -> bool {
        self.touch(SOCKETS, Use::Read);
        let deadline = time.map(|time| self.model.clock.after(time));
        while !is_any_ready(self.model.kernel_now(), fds) {
            if time == Some(0) || !self.block(Wait::Io(fds.to_vec()), deadline) {
                return false;
            }
        }
        true
    }

    /// Passes on the result of a call that has made room, or let go of something.
    pub(super) fn made_room<T>(&mut self, result: T) -> T {
        self.touch(SOCKETS, Use::Write);
        self.model.wake(usize::MAX, |wait| *wait == Wait::Release);
        self.delivered(result)
    }

    /// Repeats a `call` that does not block for as long as the program's own would, which is until the socket's timeout.
    pub(super) unsafe fn retry<T>(
        &mut self,
        fd: i32,
        events: i16,
        flags: i32,
        mut call: impl FnMut(&mut Self) -> Result<T, i32>,
    ) -> Result<T, i32> {
        let began = self.model.clock.now();
        loop {
            match call(self) {
                Err(libc::EAGAIN) if is_blocking(fd, flags) => {}
                result => return result,
            }
            let wait = if self.is_ready(fd, events) { Wait::Release } else { Wait::Io(vec![(fd, events)]) };
            if !self.block(wait, timeout(fd, events).map(|time| began.saturating_add(time))) {
                return Err(libc::EAGAIN);
            }
        }
    }

    /// As [`Self::retry`], and goes on until `length` bytes are written. `write` is told how many are so far.
    pub(super) unsafe fn write_all(
        &mut self,
        fd: i32,
        flags: i32,
        length: usize,
        mut write: impl FnMut(&mut Self, usize) -> Result<usize, i32>,
    ) -> Result<isize, i32> {
        let mut written = self.retry(fd, libc::POLLOUT, flags, |sim| write(sim, 0))?;
        while written < length && is_blocking(fd, flags) {
            self.deliver();
            let Ok(more) = self.retry(fd, libc::POLLOUT, flags, |sim| write(sim, written)) else { break };
            written += more;
        }
        Ok(written as isize)
    }

    /// Passes on the result of a call that looks for input. Who finds none again and again waits for another.
    pub(super) fn polled<T: PartialOrd + Default>(&mut self, result: T) -> T {
        let me = self.model.me();
        me.empty_reads = if result > T::default() { 0 } else { me.empty_reads + 1 };
        if me.empty_reads > EMPTY_READS_MAX {
            self.give_way();
        }
        result
    }

    unsafe fn epoll_wait(&mut self, fd: i32, events: *mut epoll_event, most: i32, milliseconds: i32) -> i32 {
        let Some(Object::Epoll(epoll)) = self.model.kernel.object(fd).filter(|_| most > 0) else {
            return epoll_wait::real(fd, events, most, 0);
        };
        self.await_any(&[(fd, libc::POLLIN)], from_milliseconds(milliseconds));
        let real = epoll_wait::real(fd, events, most, 0).max(0) as usize;
        let simulated = self.model.kernel_now().take_events(epoll, most as usize - real);
        for (at, &(found, data)) in (real..).zip(&simulated) {
            events.add(at).write(epoll_event { events: found, u64: data });
        }
        (real + simulated.len()) as i32
    }

    unsafe fn poll(&mut self, fds: *mut pollfd, count: libc::nfds_t, time: Option<u64>) -> i32 {
        let asked = if count == 0 { &mut [] } else { slice::from_raw_parts_mut(fds, count as usize) };
        self.await_any(&asked.iter().map(|asked| (asked.fd, asked.events)).collect::<Vec<_>>(), time);
        for one in &mut *asked {
            one.revents = events_of(&self.model.kernel, one.fd, one.events);
        }
        asked.iter().filter(|one| one.revents != 0).count() as i32
    }

    fn new_epoll(&mut self, fd: i32) -> i32 {
        let epoll = self.model.kernel.add_epoll();
        self.model.kernel.open(fd, epoll)
    }
}

wrap! {
    fn epoll_create(sim, size: i32) -> i32 {
        sim.new_epoll(epoll_create::real(size))
    }

    fn epoll_create1(sim, flags: i32) -> i32 {
        sim.new_epoll(epoll_create1::real(flags))
    }

    fn epoll_ctl(sim, instance: i32, operation: i32, fd: i32, event: *mut epoll_event) -> i32 {
        let kernel = sim.model.kernel_now();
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
            sim.model.kernel.set_interest(epoll, fd, wanted);
        }
        sim.delivered(result)
    }

    fn epoll_wait(sim, epoll: i32, events: *mut epoll_event, most: i32, milliseconds: i32) -> i32 {
        sim.epoll_wait(epoll, events, most, milliseconds)
    }

    fn epoll_pwait(sim, epoll: i32, events: *mut epoll_event, most: i32, milliseconds: i32, signals: *const c_void) -> i32 {
        sim.epoll_wait(epoll, events, most, milliseconds)
    }

    fn poll(sim, fds: *mut pollfd, count: libc::nfds_t, milliseconds: i32) -> i32 {
        sim.poll(fds, count, from_milliseconds(milliseconds))
    }

    fn ppoll(sim, fds: *mut pollfd, count: libc::nfds_t, time: *const libc::timespec, signals: *const c_void) -> i32 {
        sim.poll(fds, count, time.as_ref().map(nanoseconds))
    }
}
