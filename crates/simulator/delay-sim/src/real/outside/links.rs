//! Makes a real connection to a server, and keeps its state. `admission.rs` decides which servers a test may reach.

use super::pump::Pump;
use crate::machine::{
    errno::{checked, errno},
    real_time::{self, Mark},
};
use libc::{pollfd, sockaddr};
use std::{
    mem,
    os::fd::{FromRawFd as _, OwnedFd},
    time::Duration,
};

const CONNECT_TIME_MAX: Duration = Duration::from_secs(5);

/// A real connection to a server. If a write fails, the next read tells the program.
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub(crate) struct Link {
    /// This is `None` once the socket has been closed or taken.
    pump: Option<Pump>,
    pub(super) is_unix: bool,
    /// The server's processes are known.
    pub(super) is_watched: bool,
    /// The server is one that the user has named, and no child of the test.
    pub(crate) is_named: bool,
    /// When the latest request was sent.
    pub(super) sent: Mark,
    /// The program has closed its socket.
    pub(super) is_abandoned: bool,
}

impl Link {
    /// # Safety
    /// `to` points to a whole socket address of `size` bytes.
    pub(super) unsafe fn connect(to: *const sockaddr, size: u32, is_watched: bool) -> Result<Self, i32> {
        let family = i32::from((*to).sa_family);
        let fd = checked(libc::socket(family, libc::SOCK_STREAM | libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC, 0) as isize)?
            as i32;
        let socket = OwnedFd::from_raw_fd(fd);
        let (is_unix, start) = (family == libc::AF_UNIX, real_time::now());
        if !is_unix {
            libc::setsockopt(fd, libc::IPPROTO_TCP, libc::TCP_NODELAY, std::ptr::from_ref(&1_i32).cast(), 4);
        }
        let mut error = if libc::connect(fd, to, size) == 0 { 0 } else { errno() };
        while error == libc::EINPROGRESS {
            if real_time::nap(&mut [pollfd { fd, events: libc::POLLOUT, revents: 0 }], CONNECT_TIME_MAX) {
                libc::getsockopt(fd, libc::SOL_SOCKET, libc::SO_ERROR, (&raw mut error).cast(), &mut 4);
            } else if real_time::since(start) > CONNECT_TIME_MAX {
                error = libc::ETIMEDOUT;
            }
        }
        if error != 0 {
            return Err(error);
        }
        let (is_named, sent, is_abandoned) = Default::default();
        Ok(Self { pump: Some(Pump::new(socket)), is_unix, is_watched, is_named, sent, is_abandoned })
    }

    /// Sends `bytes` to the same server on a connection of their own. A server that takes no more connections is left alone.
    pub(super) fn send_on_new_connection(&self, bytes: &[u8]) {
        // SAFETY: the calls get this link's descriptor, and an address that the kernel has written.
        unsafe {
            let (mut peer, mut size) =
                (mem::zeroed::<libc::sockaddr_storage>(), size_of::<libc::sockaddr_storage>() as u32);
            if libc::getpeername(self.fd(), (&raw mut peer).cast(), &raw mut size) == 0
                && let Ok(mut link) = Self::connect((&raw const peer).cast(), size, false)
            {
                link.write(bytes, true);
            }
        }
    }

    /// The real descriptor, or -1 once the link is closed.
    pub(super) fn fd(&self) -> i32 {
        self.pump.as_ref().map_or(-1, Pump::fd)
    }

    /// Takes the real socket away. This link is closed afterwards.
    pub(super) fn take(&mut self) -> Option<Pump> {
        self.pump.take()
    }

    /// Whether the server can still answer.
    pub(super) fn is_open(&self) -> bool {
        self.pump.as_ref().is_some_and(|pump| !pump.has_ended())
    }

    /// The events to wait for, if the link is open.
    pub(super) fn interest(&self) -> Option<pollfd> {
        self.pump.as_ref()?.interest()
    }

    /// Sends `bytes`, and then ends the test's direction if `shuts` is set. A closed link discards both.
    pub(super) fn write(&mut self, bytes: &[u8], shuts: bool) {
        if let Some(pump) = &mut self.pump {
            pump.write(bytes, shuts);
        }
    }

    /// Sends more of the bytes that were written. Returns whether fewer of them are waiting now.
    pub(super) fn flush(&mut self) -> bool {
        self.pump.as_mut().is_some_and(Pump::flush)
    }

    /// The next bytes from the server. The server's end is returned once, as no bytes.
    pub(super) fn read(&mut self) -> Option<Vec<u8>> {
        self.pump.as_mut()?.read()
    }

    /// Closes the real socket, once the program has closed its own and all bytes are sent.
    pub(super) fn close_if_abandoned(&mut self) {
        self.pump.take_if(|pump| self.is_abandoned && pump.is_flushed());
    }
}
