//! The real descriptors behind simulated objects: placeholders at first, and real objects once a call needs them.
//!
//! `kernel/descriptors.rs` explains placeholders. A call without a wrapper finds an unconnected TCP socket there.

use crate::{
    kernel::{
        Kernel, Object,
        descriptors::{Descriptors, FdKind},
    },
    machine::errno::{answer, checked},
};
use std::os::fd::{AsRawFd as _, FromRawFd as _, IntoRawFd, OwnedFd};

/// The options that a placeholder can remember for a later real socket, by level and name. Each has the least number that Linux accepts,
/// and whether only TCP has the option.
const PLAIN_OPTIONS: [((i32, i32), i32, bool); 7] = [
    ((libc::SOL_SOCKET, libc::SO_REUSEADDR), 0, false),
    ((libc::SOL_SOCKET, libc::SO_REUSEPORT), 0, false),
    ((libc::SOL_SOCKET, libc::SO_KEEPALIVE), 0, false),
    ((libc::IPPROTO_TCP, libc::TCP_NODELAY), 0, true),
    ((libc::IPPROTO_TCP, libc::TCP_KEEPIDLE), 1, true),
    ((libc::IPPROTO_TCP, libc::TCP_KEEPINTVL), 1, true),
    ((libc::IPPROTO_TCP, libc::TCP_KEEPCNT), 1, true),
];

/// Linux accepts numbers up to this one for each of those options.
const PLAIN_VALUE_MAX: i32 = 127;

/// Whether a real socket would accept this `value` of an `option`, and would only store it.
pub(crate) fn is_plain_option(is_stream: bool, option: (i32, i32), value: &[u8]) -> bool {
    let Ok(number) = value.try_into().map(i32::from_ne_bytes) else { return false };
    let known = PLAIN_OPTIONS.iter().find(|(known, ..)| *known == option);
    known.is_some_and(|(_, least, needs_tcp)| (*least..=PLAIN_VALUE_MAX).contains(&number) && (is_stream || !needs_tcp))
}

/// The number of an unused placeholder, from `least` on. Returns `None` if placeholders are not in use, or the process has no free number.
pub(crate) fn spare(table: &mut Descriptors, least: i32) -> Option<i32> {
    if table.are_exposed {
        return None;
    }
    if let Some(spare) = table.spares.range(least..).next() {
        return Some(*spare);
    }
    // SAFETY: neither call takes a pointer.
    unsafe {
        let create = || libc::socket(libc::AF_INET, libc::SOCK_STREAM | libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC, 0);
        table.original = Some(table.original.unwrap_or_else(create)).filter(|fd| *fd >= 0);
        Some(libc::fcntl(table.original?, libc::F_DUPFD_CLOEXEC, least as usize)).filter(|fd| *fd >= 0)
    }
}

/// Gives a new `object` a descriptor, and returns that or -1. The `flags` may have `O_NONBLOCK` and `O_CLOEXEC`.
pub(crate) fn open(kernel: &mut Kernel, object: Object, flags: i32, may_be_placeholder: bool) -> i32 {
    let (kind, spare) =
        (FdKind::Simulated(object), may_be_placeholder.then(|| spare(&mut kernel.descriptors, 0)).flatten());
    let fd = spare.unwrap_or_else(|| answer(create_real(kernel, kind, flags).map(IntoRawFd::into_raw_fd)));
    kernel.open(fd, kind, libc::O_RDWR | flags);
    kernel.descriptors.description_mut(fd).into_iter().for_each(|it| it.is_placeholder = spare.is_some());
    fd
}

/// A new real object in the state of the simulated one, which has this `kind`. The `flags` are as for [`open`].
fn create_real(kernel: &Kernel, kind: FdKind, flags: i32) -> Result<OwnedFd, i32> {
    // SAFETY: each descriptor is new, and the calls read only locals and the stored values of socket options.
    unsafe {
        let own = |fd: i32| checked(fd as isize).map(|_| OwnedFd::from_raw_fd(fd));
        match kind {
            FdKind::Simulated(Object::Counter(_)) => own(libc::eventfd(0, flags)),
            FdKind::Simulated(Object::Epoll(epoll)) => {
                own(libc::epoll_create1(flags & libc::O_CLOEXEC)).inspect(|real| {
                    for (fd, events, data) in kernel.epolls[epoll].real_interests() {
                        libc::epoll_ctl(
                            real.as_raw_fd(),
                            libc::EPOLL_CTL_ADD,
                            fd,
                            &mut libc::epoll_event { events, u64: data },
                        );
                    }
                })
            }
            FdKind::Simulated(Object::Socket(socket)) => {
                let socket = &kernel.sockets[socket];
                let family = if socket.is_v6 { libc::AF_INET6 } else { libc::AF_INET };
                let kind = if socket.is_stream() { libc::SOCK_STREAM } else { libc::SOCK_DGRAM };
                let real = own(libc::socket(family, kind | flags, 0))?;
                for ((level, name), value) in &socket.options {
                    libc::setsockopt(real.as_raw_fd(), *level, *name, value.as_ptr().cast(), value.len() as u32);
                }
                Ok(real)
            }
            _ => own(libc::socket(libc::AF_INET, libc::SOCK_STREAM | flags, 0)),
        }
    }
}

/// Puts a real object behind `fd` and its copies, if they are placeholders.
pub(crate) fn make_real(kernel: &mut Kernel, fd: i32) -> Result<(), i32> {
    let Some(description) = kernel.descriptors.description(fd).filter(|it| it.is_placeholder) else { return Ok(()) };
    let real = create_real(kernel, description.kind, description.flags & libc::O_NONBLOCK)?;
    // SAFETY: the call takes no pointer, and replaces only a placeholder.
    unsafe {
        for copy in kernel.descriptors.copies(fd) {
            let closes_on_exec = kernel.descriptors.get(copy).is_some_and(|it| it.closes_on_exec);
            libc::dup3(real.as_raw_fd(), copy, if closes_on_exec { libc::O_CLOEXEC } else { 0 });
        }
    }
    kernel.descriptors.description_mut(fd).into_iter().for_each(|it| it.is_placeholder = false);
    Ok(())
}

/// The same for all placeholders whose kind is `wanted`.
pub(crate) fn make_all_real(kernel: &mut Kernel, wanted: fn(FdKind) -> bool) -> Result<(), i32> {
    let table = &kernel.descriptors;
    let fds: Vec<i32> = table.iter().map(|(fd, _)| fd).filter(|fd| wanted(table.kind(*fd))).collect();
    fds.into_iter().try_for_each(|fd| make_real(kernel, fd))
}

/// Makes every descriptor what it would be without the simulator's table, for code that the simulator does not see.
pub(crate) fn expose(kernel: &mut Kernel) -> Result<(), i32> {
    if !kernel.descriptors.are_exposed {
        make_all_real(kernel, |_| true)?;
        let table = &mut kernel.descriptors;
        for fd in std::mem::take(&mut table.spares).into_iter().chain(table.original.take()) {
            // SAFETY: the descriptor belongs to the simulator, which has just forgotten it.
            unsafe { libc::close(fd) };
        }
        table.expose();
    }
    Ok(())
}
