//! How many bytes a connection takes before its writer has to wait.
//!
//! The send buffer and the peer's receive buffer count as one. Bytes that fit into them go straight to the peer's inbox.

use super::{Kernel, Socket, Stream};

/// About what Linux's automatic tuning gives a connection on a fast link.
const SEND_BYTES: usize = 2 << 20;
const RECEIVE_BYTES: usize = 128 << 10;

/// The sizes before any tuning: the default of `tcp_wmem`, and the first window that a receiver offers.
const SMALL_SEND_BYTES: usize = 16 << 10;
const SMALL_RECEIVE_BYTES: usize = 64 << 10;

/// Small buffers grow to the number of bytes that the peer has read so far, divided by this.
const GROWTH_DIVISOR: usize = 2;

impl Socket {
    /// The size that the program has set with the option `name`. Linux doubles that number, and limits it.
    fn chosen_buffer(&self, name: i32) -> Option<usize> {
        let asked = self.option(libc::SOL_SOCKET, name, 0);
        (asked != 0).then(|| 2 * (asked as usize).clamp(2304, 212_992))
    }
}

/// The buffers for the bytes that one socket sends, and how full they are. All sizes are bytes.
#[derive(Default)]
pub(super) struct Buffers {
    send: usize,
    receive: usize,
    /// The bytes that have arrived and that the peer has not read.
    unread: usize,
    /// The bytes that have not arrived yet.
    pending: usize,
    was_full: bool,
}

impl Buffers {
    pub(super) fn of(kernel: &Kernel, socket: usize) -> Self {
        let Some(Stream { other, pending_bytes, was_full, .. }) = kernel.sockets[socket].stream else {
            return Self::default();
        };
        let (sender, receiver) = (&kernel.sockets[socket], &kernel.sockets[other]);
        let (mut send, mut receive) = (SEND_BYTES, RECEIVE_BYTES);
        if kernel.links.has_small_buffers && sender.host != receiver.host {
            let grown = receiver.stream.as_ref().map_or(0, |stream| stream.bytes_read) / GROWTH_DIVISOR;
            receive = grown.saturating_sub(SMALL_SEND_BYTES).clamp(SMALL_RECEIVE_BYTES, RECEIVE_BYTES);
            send = grown.saturating_sub(receive).clamp(SMALL_SEND_BYTES, SEND_BYTES);
        }
        Self {
            send: sender.chosen_buffer(libc::SO_SNDBUF).unwrap_or(send),
            receive: receiver.chosen_buffer(libc::SO_RCVBUF).unwrap_or(receive),
            unread: kernel.available(other),
            pending: pending_bytes,
            was_full,
        }
    }

    /// How many more bytes the socket can send.
    pub(super) fn room(&self) -> usize {
        (self.send + self.receive).saturating_sub(self.pending + self.unread)
    }

    pub(super) fn is_writable(&self) -> bool {
        self.room() >= (self.send + self.receive) / 3
    }

    /// Whether the socket has written more than the receive buffer of its peer takes.
    pub(super) fn waits_for_window(&self) -> bool {
        self.was_full || self.unread > self.receive
    }
}
