//! Waiting for file descriptors. The kernel says what is ready; only the waiting is simulated.

use super::{errno, set_errno, turns::Sim};
use crate::model::Wait;
use libc::{epoll_event, pollfd};
use std::{mem, slice};

fn is_ready((fd, events): (i32, i16)) -> bool {
    // SAFETY: it gets one entry.
    unsafe { libc::poll(&mut pollfd { fd, events, revents: 0 }, 1, 0) > 0 }
}

pub(super) unsafe fn is_blocking(fd: i32, flags: i32) -> bool {
    flags & libc::MSG_DONTWAIT == 0 && libc::fcntl(fd, libc::F_GETFL) & libc::O_NONBLOCK == 0
}

impl Sim {
    /// Sends on what was held back, and wakes those whose descriptors are ready. Returns whether there were any.
    pub(super) fn deliver(&mut self) -> bool {
        let (errno, now) = (errno(), self.model.clock.now());
        self.net.flush(now);
        let woken =
            self.model.wake(usize::MAX, |wait| matches!(wait, Wait::Io(fds) if fds.iter().copied().any(is_ready)));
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
        while !fds.iter().copied().any(is_ready) {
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
        libc::epoll_wait(epoll, events, most, 0)
    }

    fn epoll_ctl(sim, epoll: i32, operation: i32, fd: i32, event: *mut epoll_event) -> i32 {
        if operation == libc::EPOLL_CTL_DEL {
            sim.net.interests.remove(&fd);
        } else {
            sim.net.interests.insert(fd, (epoll, *event));
        }
        sim.delivered(libc::epoll_ctl(epoll, operation, fd, event))
    }

    fn poll(sim, fds: *mut pollfd, count: libc::nfds_t, milliseconds: i32) -> i32 {
        let asked = if count == 0 { &[] } else { slice::from_raw_parts(fds, count as usize) };
        sim.await_any(&asked.iter().map(|asked| (asked.fd, asked.events)).collect::<Vec<_>>(), milliseconds.into());
        libc::poll(fds, count, 0)
    }
}
