//! Waiting for file descriptors. The kernel says what is ready; only the waiting is simulated.

use super::{
    errno, set_errno,
    sockets::Net,
    turns::{Sim, State},
};
use crate::model::Wait;
use libc::{epoll_event, pollfd};
use std::{mem, slice};

/// A descriptor that an epoll instance watches.
pub(super) struct Interest {
    fd: i32,
    event: epoll_event,
    /// Events to report that the kernel does not have.
    owed: u32,
}

impl Net {
    /// After a short read or write tokio waits for a new event, which the kernel has no reason to send.
    pub(super) fn signal_again(&mut self, fd: i32, events: i32) {
        self.interests.entry(fd).and_modify(|interest| interest.owed |= events as u32);
    }

    fn is_any_ready(&self, fds: &[(i32, i16)]) -> bool {
        fds.iter().any(|&(fd, events)| {
            // SAFETY: it gets one entry.
            let is_ready = unsafe { libc::poll(&mut pollfd { fd, events, revents: 0 }, 1, 0) > 0 };
            is_ready || self.interests.values().any(|interest| interest.is_owed_by(fd))
        })
    }
}

impl Interest {
    /// mio registers through a copy of the epoll descriptor, and all epoll instances share an inode. Only a try tells them apart.
    fn is_owed_by(&self, epoll: i32) -> bool {
        let mut event = self.event;
        // SAFETY: it repeats the program's own registration, or fails.
        self.owed != 0 && unsafe { libc::epoll_ctl(epoll, libc::EPOLL_CTL_MOD, self.fd, &raw mut event) } == 0
    }
}

pub(super) unsafe fn is_blocking(fd: i32, flags: i32) -> bool {
    flags & libc::MSG_DONTWAIT == 0 && libc::fcntl(fd, libc::F_GETFL) & libc::O_NONBLOCK == 0
}

impl Sim {
    /// Sends on what was held back, and wakes those whose descriptors are ready. Returns whether there were any.
    pub(super) fn deliver(&mut self) -> bool {
        let (errno, now) = (errno(), self.model.clock.now());
        self.net.flush(now);
        let State { model, net, .. } = &mut **self;
        let woken = model.wake(usize::MAX, |wait| matches!(wait, Wait::Io(fds) if net.is_any_ready(fds)));
        set_errno(errno);
        woken > 0
    }

    /// Passes on the result of a call that may have made a descriptor ready.
    pub(super) fn delivered<T>(&mut self, result: T) -> T {
        self.deliver();
        result
    }

    /// Returns whether one of `fds` became ready in time. A negative time has no end.
    fn await_any(&mut self, fds: &[(i32, i16)], milliseconds: i64) -> bool {
        let deadline =
            u64::try_from(milliseconds).ok().map(|time| self.model.clock.after(time.saturating_mul(1_000_000)));
        while !self.net.is_any_ready(fds) {
            if milliseconds == 0 || !self.block(Wait::Io(fds.to_vec()), deadline) {
                return false;
            }
        }
        true
    }

    /// Waits as a blocking call on `fd` would. Returns false after the socket's timeout.
    pub(super) unsafe fn await_if_blocking(&mut self, fd: i32, events: i16, flags: i32) -> bool {
        if !is_blocking(fd, flags) {
            return true;
        }
        let option = if events == libc::POLLIN { libc::SO_RCVTIMEO } else { libc::SO_SNDTIMEO };
        let mut time: libc::timeval = mem::zeroed();
        libc::getsockopt(fd, libc::SOL_SOCKET, option, (&raw mut time).cast(), &mut (size_of_val(&time) as u32));
        let milliseconds = time.tv_sec * 1000 + time.tv_usec / 1000;
        self.await_any(&[(fd, events)], if milliseconds == 0 { -1 } else { milliseconds })
    }
}

wrap! {
    fn epoll_wait(sim, epoll: i32, events: *mut epoll_event, most: i32, milliseconds: i32) -> i32 {
        sim.await_any(&[(epoll, libc::POLLIN)], milliseconds.into());
        let Some(interest) = sim.net.interests.values_mut().find(|interest| most > 0 && interest.is_owed_by(epoll)) else {
            return libc::epoll_wait(epoll, events, most, 0);
        };
        *events = epoll_event { events: mem::take(&mut interest.owed), ..interest.event };
        1
    }

    fn epoll_ctl(sim, epoll: i32, operation: i32, fd: i32, event: *mut epoll_event) -> i32 {
        if operation == libc::EPOLL_CTL_DEL {
            sim.net.interests.remove(&fd);
        } else {
            sim.net.interests.insert(fd, Interest { fd, event: *event, owed: 0 });
        }
        sim.delivered(libc::epoll_ctl(epoll, operation, fd, event))
    }

    fn poll(sim, fds: *mut pollfd, count: libc::nfds_t, milliseconds: i32) -> i32 {
        let asked = if count == 0 { &[] } else { slice::from_raw_parts(fds, count as usize) };
        sim.await_any(&asked.iter().map(|asked| (asked.fd, asked.events)).collect::<Vec<_>>(), milliseconds.into());
        libc::poll(fds, count, 0)
    }
}
