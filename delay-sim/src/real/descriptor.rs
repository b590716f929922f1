//! Asks the real kernel about a descriptor, and the simulated kernel where that has the answer.

use crate::{
    kernel::{ERR, HUP, Kernel, Object},
    machine::{errno::checked, real_time::nanoseconds},
};
use libc::pollfd;
use std::mem;

/// All zeros if `fd` is not open.
pub(crate) fn status(fd: i32) -> libc::stat {
    // SAFETY: zeros are a valid value, and the call writes only that.
    unsafe {
        let mut status = mem::zeroed();
        libc::fstat(fd, &raw mut status);
        status
    }
}

/// Whether `fd` stands for an open file. One with `O_PATH` only names a file, and cannot be synced.
pub(crate) fn is_open(fd: i32) -> bool {
    // An error has all bits set.
    flags(fd) & libc::O_PATH == 0
}

fn has_real_events(object: Option<Object>) -> bool {
    matches!(object, None | Some(Object::Epoll(_)))
}

/// As [`events_of`], without asking the real kernel.
pub(super) fn simulated_events_of(kernel: &Kernel, fd: i32, events: i16) -> i16 {
    kernel.object(fd).map_or(0, |object| kernel.events(object) & (events as u32 | ERR | HUP)) as i16
}

/// Those of `events` that `fd` has now, and errors.
pub(crate) fn events_of(kernel: &Kernel, fd: i32, events: i16) -> i16 {
    let mut asked = pollfd { fd, events, revents: 0 };
    let simulated = simulated_events_of(kernel, fd, events);
    if simulated == 0 && has_real_events(kernel.object(fd)) {
        // SAFETY: it gets one entry.
        unsafe { libc::poll(&raw mut asked, 1, 0) };
    }
    simulated | asked.revents
}

/// Whether the real kernel certainly has no event for any of `fds`. That is the usual case, and takes one call for all of them.
pub(super) fn are_quiet<'a>(kernel: &Kernel, fds: impl Iterator<Item = &'a (i32, i16)>) -> bool {
    let real = fds.filter(|(fd, _)| has_real_events(kernel.object(*fd)));
    let mut asked: Vec<_> = real.map(|&(fd, events)| pollfd { fd, events, revents: 0 }).collect();
    // SAFETY: it gets as many entries as there are.
    asked.is_empty() || unsafe { libc::poll(asked.as_mut_ptr(), asked.len() as libc::nfds_t, 0) } == 0
}

pub(crate) fn is_any_ready(kernel: &Kernel, fds: &[(i32, i16)]) -> bool {
    fds.iter().any(|(fd, events)| is_ready(kernel, *fd, *events))
}

pub(crate) fn is_ready(kernel: &Kernel, fd: i32, events: i16) -> bool {
    events_of(kernel, fd, events) != 0
}

pub(crate) fn is_blocking(fd: i32, flags: i32) -> bool {
    flags & libc::MSG_DONTWAIT == 0 && self::flags(fd) & libc::O_NONBLOCK == 0
}

/// Makes a `call` of the real kernel as if `fd` did not block. No other thread runs meanwhile.
pub(crate) fn at_once(fd: i32, call: impl FnOnce() -> isize) -> Result<usize, i32> {
    let flags = flags(fd);
    if flags & libc::O_NONBLOCK != 0 {
        return checked(call());
    }
    set_flags(fd, flags | libc::O_NONBLOCK);
    let result = checked(call());
    set_flags(fd, flags);
    result
}

/// How long a socket waits for `events`, if it has a limit.
pub(crate) fn timeout(fd: i32, events: i16) -> Option<u64> {
    // SAFETY: zeros are a valid time, and the call writes no more than that local holds.
    unsafe {
        let option = if events == libc::POLLIN { libc::SO_RCVTIMEO } else { libc::SO_SNDTIMEO };
        let mut time: libc::timeval = mem::zeroed();
        libc::getsockopt(fd, libc::SOL_SOCKET, option, (&raw mut time).cast(), &mut (size_of_val(&time) as u32));
        Some(nanoseconds(&libc::timespec { tv_sec: time.tv_sec, tv_nsec: time.tv_usec * 1000 }))
            .filter(|time| *time > 0)
    }
}

pub(crate) fn is_stream(fd: i32) -> bool {
    // SAFETY: the call writes no more than the local holds.
    unsafe {
        let mut kind = 0_i32;
        libc::getsockopt(fd, libc::SOL_SOCKET, libc::SO_TYPE, (&raw mut kind).cast(), &mut 4);
        kind == libc::SOCK_STREAM
    }
}

/// The status flags of `fd`, or -1 if it is not open.
pub(crate) fn flags(fd: i32) -> i32 {
    // SAFETY: the call takes no pointer.
    unsafe { libc::fcntl(fd, libc::F_GETFL, 0_usize) }
}

fn set_flags(fd: i32, flags: i32) {
    // SAFETY: the call takes no pointer.
    unsafe { libc::fcntl(fd, libc::F_SETFL, flags as usize) };
}

/// The offset of the next read or write, or -1 if `fd` has none.
pub(crate) fn position(fd: i32) -> i64 {
    // SAFETY: the call takes no pointer.
    unsafe { libc::lseek64(fd, 0, libc::SEEK_CUR) }
}
