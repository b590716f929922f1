//! Answers questions about a descriptor from the table of the simulated kernel, or else by asking the real kernel.

use crate::{
    kernel::{
        ERR, HUP, Kernel, Object,
        descriptors::{FdKind, Inode},
    },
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

/// The `S_IFMT` bits of the descriptor's mode, and its inode if it is a file or a directory.
pub(crate) fn identity(kernel: &Kernel, fd: i32) -> (libc::mode_t, Inode) {
    match kernel.descriptors.kind(fd) {
        FdKind::File(inode) => (libc::S_IFREG, inode),
        FdKind::Directory(inode) => (libc::S_IFDIR, inode),
        FdKind::Simulated(Object::Socket(_)) | FdKind::PairedSocket => (libc::S_IFSOCK, (0, 0)),
        FdKind::Simulated(_) => (0, (0, 0)),
        FdKind::Dead(file_type) => (file_type, (0, 0)),
        FdKind::Unknown => {
            let status = status(fd);
            (status.st_mode & libc::S_IFMT, (status.st_dev, status.st_ino))
        }
    }
}

pub(crate) fn file_type(kernel: &Kernel, fd: i32) -> libc::mode_t {
    identity(kernel, fd).0
}

/// The inode of `fd`, if that is a regular file.
pub(crate) fn regular_file(kernel: &Kernel, fd: i32) -> Option<Inode> {
    Some(identity(kernel, fd)).filter(|(file_type, _)| *file_type == libc::S_IFREG).map(|(_, inode)| inode)
}

/// Whether `fd` stands for an open file. One with `O_PATH` only names a file, and cannot be synced.
pub(crate) fn is_open(kernel: &Kernel, fd: i32) -> bool {
    // An error has all bits set.
    flags(kernel, fd) & libc::O_PATH == 0
}

/// Whether the real kernel can have events for `fd`.
pub(crate) fn has_real_events(kernel: &Kernel, fd: i32) -> bool {
    match kernel.object(fd) {
        Some(Object::Epoll(_)) => !kernel.descriptors.is_placeholder(fd),
        object => object.is_none(),
    }
}

/// As [`events_of`], without asking the real kernel.
pub(super) fn simulated_events_of(kernel: &Kernel, fd: i32, events: i16) -> i16 {
    kernel.object(fd).map_or(0, |object| kernel.events(object) & (events as u32 | ERR | HUP)) as i16
}

/// Those of `events` that `fd` has now, and errors.
pub(crate) fn events_of(kernel: &Kernel, fd: i32, events: i16) -> i16 {
    let mut asked = pollfd { fd, events, revents: 0 };
    let simulated = simulated_events_of(kernel, fd, events);
    if simulated == 0 && has_real_events(kernel, fd) {
        // SAFETY: it gets one entry.
        unsafe { libc::poll(&raw mut asked, 1, 0) };
    }
    simulated | asked.revents
}

pub(crate) fn is_ready(kernel: &Kernel, fd: i32, events: i16) -> bool {
    events_of(kernel, fd, events) != 0
}

pub(crate) fn is_blocking(kernel: &Kernel, fd: i32, flags: i32) -> bool {
    flags & libc::MSG_DONTWAIT == 0 && self::flags(kernel, fd) & libc::O_NONBLOCK == 0
}

/// Makes a `call` of the real kernel as if `fd` did not block. No other thread runs meanwhile.
pub(crate) fn at_once(fd: i32, call: impl FnOnce() -> isize) -> Result<usize, i32> {
    let flags = real_flags(fd);
    if flags & libc::O_NONBLOCK != 0 {
        return checked(call());
    }
    set_flags(fd, flags | libc::O_NONBLOCK);
    let result = checked(call());
    set_flags(fd, flags);
    result
}

/// How long a socket waits for `events`, if it has a limit.
pub(crate) fn timeout(kernel: &Kernel, fd: i32, events: i16) -> Option<u64> {
    // Setting a timeout replaces a placeholder.
    if kernel.descriptors.is_placeholder(fd) {
        return None;
    }
    // SAFETY: zeros are a valid time, and the call writes no more than that local holds.
    unsafe {
        let option = if events == libc::POLLIN { libc::SO_RCVTIMEO } else { libc::SO_SNDTIMEO };
        let mut time: libc::timeval = mem::zeroed();
        libc::getsockopt(fd, libc::SOL_SOCKET, option, (&raw mut time).cast(), &mut (size_of_val(&time) as u32));
        Some(nanoseconds(&libc::timespec { tv_sec: time.tv_sec, tv_nsec: time.tv_usec * 1000 }))
            .filter(|time| *time > 0)
    }
}

pub(crate) fn is_stream(kernel: &Kernel, fd: i32) -> bool {
    if let Some(socket) = kernel.socket(fd) {
        return kernel.sockets[socket].is_stream();
    }
    // SAFETY: the call writes no more than the local holds.
    unsafe {
        let mut kind = 0_i32;
        libc::getsockopt(fd, libc::SOL_SOCKET, libc::SO_TYPE, (&raw mut kind).cast(), &mut 4);
        kind == libc::SOCK_STREAM
    }
}

/// The status flags of `fd`, or -1 if it is not open.
pub(crate) fn flags(kernel: &Kernel, fd: i32) -> i32 {
    let known = kernel.descriptors.description(fd).filter(|_| !kernel.descriptors.are_exposed);
    known.map_or_else(|| real_flags(fd), |description| description.flags)
}

pub(crate) fn real_flags(fd: i32) -> i32 {
    // SAFETY: the call takes no pointer.
    unsafe { libc::fcntl(fd, libc::F_GETFL, 0_usize) }
}

fn set_flags(fd: i32, flags: i32) {
    // SAFETY: the call takes no pointer.
    unsafe { libc::fcntl(fd, libc::F_SETFL, flags as usize) };
}

/// The offset of the next read or write, or -1 if `fd` has none.
pub(crate) fn position(kernel: &Kernel, fd: i32) -> i64 {
    let known = kernel.descriptors.description(fd).filter(|it| matches!(it.kind, FdKind::File(_)));
    known.and_then(|it| it.offset).map_or_else(|| real_position(fd), |offset| offset as i64)
}

pub(crate) fn real_position(fd: i32) -> i64 {
    // SAFETY: the call takes no pointer.
    unsafe { libc::lseek64(fd, 0, libc::SEEK_CUR) }
}

/// Whether the real socket `fd` keeps the boundaries of its messages.
pub(crate) fn is_datagram_socket(fd: i32) -> bool {
    let (mut kind, mut size) = (libc::SOCK_STREAM, size_of::<i32>() as u32);
    // SAFETY: the call writes only these two locals.
    unsafe { libc::getsockopt(fd, libc::SOL_SOCKET, libc::SO_TYPE, (&raw mut kind).cast(), &raw mut size) };
    kind != libc::SOCK_STREAM
}
