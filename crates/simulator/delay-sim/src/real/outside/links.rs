//! Makes a real connection to a server, and moves its bytes. `admission.rs` decides which servers a test may reach.

use crate::machine::{
    errno::{checked, errno},
    real_time::{self, Mark},
};
use libc::{pollfd, sockaddr};
use std::{mem, time::Duration};

const CONNECT_TIME_MAX: Duration = Duration::from_secs(5);
const READ_BYTES: usize = 64 << 10;

/// A real connection to a server.
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub(crate) struct Link {
    /// Negative once it is closed.
    pub(crate) fd: i32,
    pub(super) is_unix: bool,
    /// The server's processes are known.
    pub(super) is_watched: bool,
    /// The server is one that the user has named, and no child of the test.
    pub(crate) is_named: bool,
    /// When the latest request was sent.
    pub(crate) sent: Mark,
    unsent: Vec<u8>,
    /// The test's half of the connection ends once all is sent.
    shuts: bool,
    /// The program has closed its socket.
    pub(super) is_abandoned: bool,
    has_ended: bool,
}

impl Link {
    /// # Safety
    /// `to` points to a whole socket address of `size` bytes.
    pub(super) unsafe fn connect(to: *const sockaddr, size: u32, is_watched: bool) -> Result<Self, i32> {
        let family = i32::from((*to).sa_family);
        let fd = checked(libc::socket(family, libc::SOCK_STREAM | libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC, 0) as isize)?
            as i32;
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
            libc::close(fd);
            return Err(error);
        }
        let (is_named, sent, unsent, shuts, is_abandoned, has_ended) = Default::default();
        Ok(Self { fd, is_unix, is_watched, is_named, sent, unsent, shuts, is_abandoned, has_ended })
    }

    /// Sends `bytes` to the same server on a connection of their own. A server that takes no more connections is left alone.
    pub(super) fn send_on_new_connection(&self, bytes: &[u8]) {
        // SAFETY: the calls get this link's descriptor, and an address that the kernel has written.
        unsafe {
            let (mut peer, mut size) =
                (mem::zeroed::<libc::sockaddr_storage>(), size_of::<libc::sockaddr_storage>() as u32);
            if libc::getpeername(self.fd, (&raw mut peer).cast(), &raw mut size) == 0
                && let Ok(mut link) = Self::connect((&raw const peer).cast(), size, false)
            {
                link.write(bytes, true);
                libc::close(link.fd);
            }
        }
    }

    /// Moves the real socket to a new link. This link is closed afterwards.
    pub(super) fn take(&mut self) -> Self {
        Self { fd: mem::replace(&mut self.fd, -1), unsent: mem::take(&mut self.unsent), ..*self }
    }

    pub(super) fn is_open(&self) -> bool {
        self.fd >= 0 && !self.has_ended
    }

    /// What to wait for on this connection.
    pub(super) fn interest(&self) -> Option<pollfd> {
        let events = libc::POLLIN | if self.unsent.is_empty() { 0 } else { libc::POLLOUT };
        self.is_open().then_some(pollfd { fd: self.fd, events, revents: 0 })
    }

    pub(super) fn write(&mut self, bytes: &[u8], shuts: bool) {
        self.unsent.extend(bytes);
        self.shuts = shuts;
        self.flush();
    }

    /// Sends what the socket takes. Returns whether that was anything.
    pub(super) fn flush(&mut self) -> bool {
        let before = self.unsent.len();
        // SAFETY: the calls get this link's descriptor, and its buffer.
        unsafe {
            if self.fd >= 0 && before > 0 {
                match checked(libc::send(self.fd, self.unsent.as_ptr().cast(), before, libc::MSG_NOSIGNAL)) {
                    Ok(length) => drop(self.unsent.drain(..length)),
                    Err(libc::EAGAIN | libc::EINTR) => {}
                    // The next read tells the program.
                    Err(_) => self.unsent.clear(),
                }
            }
            if self.fd >= 0 && self.unsent.is_empty() && mem::take(&mut self.shuts) {
                libc::shutdown(self.fd, libc::SHUT_WR);
            }
        }
        self.unsent.len() < before
    }

    /// Closes the real socket, once the program has closed its own and all is sent.
    pub(super) fn close_if_abandoned(&mut self) {
        if self.is_abandoned && self.fd >= 0 && self.unsent.is_empty() {
            // SAFETY: the descriptor is this link's.
            unsafe { libc::close(mem::replace(&mut self.fd, -1)) };
        }
    }

    /// The next bytes from the server. Its end comes once, as no bytes.
    pub(super) fn read(&mut self) -> Option<Vec<u8>> {
        if !self.is_open() {
            return None;
        }
        let mut bytes = Vec::<u8>::with_capacity(READ_BYTES);
        // SAFETY: the call fills as much of the buffer as it returns.
        unsafe {
            match checked(libc::recv(self.fd, bytes.as_mut_ptr().cast(), READ_BYTES, 0)) {
                Err(libc::EAGAIN | libc::EINTR) => return None,
                result => bytes.set_len(result.unwrap_or(0)),
            }
        }
        self.has_ended = bytes.is_empty();
        Some(bytes)
    }
}
