//! Moves bytes through a real stream socket without blocking, for the relays to servers (`links.rs`) and from children (`inbound.rs`).
//!
//! Each direction of a connection ends on its own. The end of our direction follows the last of our bytes, however many calls the
//! socket needs to take them.

use crate::machine::errno::checked;
use libc::pollfd;
use std::{
    mem,
    os::fd::{AsRawFd as _, OwnedFd},
};

/// The maximum number of bytes that one read takes.
pub(super) const READ_BYTES: usize = 64 << 10;

/// A connected socket, and the bytes that it has not taken yet. Dropping the pump closes the socket.
pub(super) struct Pump {
    socket: OwnedFd,
    unsent: Vec<u8>,
    /// Our direction ends once all bytes are sent.
    shuts: bool,
    has_ended: bool,
    has_failed: bool,
}

impl Pump {
    /// The `socket` has to be in non-blocking mode.
    pub(super) fn new(socket: OwnedFd) -> Self {
        Self { socket, unsent: Vec::new(), shuts: false, has_ended: false, has_failed: false }
    }

    pub(super) fn fd(&self) -> i32 {
        self.socket.as_raw_fd()
    }

    /// Whether no bytes are waiting for room in the socket.
    pub(super) fn is_flushed(&self) -> bool {
        self.unsent.is_empty()
    }

    /// Whether a read has returned the end of the peer's direction.
    pub(super) fn has_ended(&self) -> bool {
        self.has_ended
    }

    /// Whether a call on the socket has failed, for example because the peer has reset the connection.
    pub(super) fn has_failed(&self) -> bool {
        self.has_failed
    }

    /// The events to wait for, unless the peer's direction has ended.
    pub(super) fn interest(&self) -> Option<pollfd> {
        let events = libc::POLLIN | if self.is_flushed() { 0 } else { libc::POLLOUT };
        (!self.has_ended).then_some(pollfd { fd: self.fd(), events, revents: 0 })
    }

    /// Queues `bytes`, followed by the end of our direction if `shuts` is set. Then does the same as [`Self::flush`].
    pub(super) fn write(&mut self, bytes: &[u8], shuts: bool) -> bool {
        self.unsent.extend(bytes);
        self.shuts = shuts;
        self.flush()
    }

    /// Sends as much as the socket takes in one call. A failure discards the queue. Returns whether the queue has become shorter.
    pub(super) fn flush(&mut self) -> bool {
        let before = self.unsent.len();
        if before > 0 {
            // SAFETY: the call gets this pump's descriptor, and its buffer.
            match checked(unsafe { libc::send(self.fd(), self.unsent.as_ptr().cast(), before, libc::MSG_NOSIGNAL) }) {
                Ok(length) => drop(self.unsent.drain(..length)),
                Err(libc::EAGAIN | libc::EINTR) => {}
                Err(_) => {
                    self.unsent.clear();
                    self.has_failed = true;
                }
            }
        }
        if self.is_flushed() && mem::take(&mut self.shuts) {
            // SAFETY: the descriptor is this pump's.
            self.has_failed |= unsafe { libc::shutdown(self.fd(), libc::SHUT_WR) } != 0;
        }
        self.unsent.len() < before
    }

    /// The next bytes from the peer, if any have arrived. The end of the peer's direction is returned once, as no bytes.
    /// A failed read also ends that direction.
    pub(super) fn read(&mut self) -> Option<Vec<u8>> {
        if self.has_ended {
            return None;
        }
        // The buffer is not zeroed, because the relays poll and usually find nothing.
        let mut bytes = Vec::<u8>::with_capacity(READ_BYTES);
        // SAFETY: the call fills as much of the buffer as it returns.
        unsafe {
            match checked(libc::recv(self.fd(), bytes.as_mut_ptr().cast(), READ_BYTES, 0)) {
                Ok(length) => bytes.set_len(length),
                Err(libc::EAGAIN | libc::EINTR) => return None,
                Err(_) => self.has_failed = true,
            }
        }
        self.has_ended = bytes.is_empty();
        Some(bytes)
    }
}
