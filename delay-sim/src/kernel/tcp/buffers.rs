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

/// Small buffers grow to this fraction of the bytes that the peer has read. That is faster than TCP's slow start.
const GROWTH_DIVISOR: usize = 2;

impl Socket {
    /// The size that the program has set with the option `name`. Linux doubles that number, and limits it.
    fn chosen_buffer(&self, name: i32) -> Option<usize> {
        let asked = self.option(libc::SOL_SOCKET, name, 0);
        (asked != 0).then(|| 2 * (asked as usize).clamp(2304, 212_992))
    }
}

impl Kernel {
    /// The sizes of the send buffer of `sender` and of the receive buffer of `receiver`.
    fn buffers(&self, sender: usize, receiver: usize) -> [usize; 2] {
        let (sender, receiver) = (&self.sockets[sender], &self.sockets[receiver]);
        let (mut send, mut receive) = (SEND_BYTES, RECEIVE_BYTES);
        if self.links.has_small_buffers && sender.host != receiver.host {
            let grown = receiver.stream.as_ref().map_or(0, |stream| stream.bytes_read) / GROWTH_DIVISOR;
            receive = grown.saturating_sub(SMALL_SEND_BYTES).clamp(SMALL_RECEIVE_BYTES, RECEIVE_BYTES);
            send = grown.saturating_sub(receive).clamp(SMALL_SEND_BYTES, SEND_BYTES);
        }
        [
            sender.chosen_buffer(libc::SO_SNDBUF).unwrap_or(send),
            receiver.chosen_buffer(libc::SO_RCVBUF).unwrap_or(receive),
        ]
    }

    /// How many more bytes a connected socket can send, and how many fit in all.
    pub(super) fn room(&self, socket: usize) -> (usize, usize) {
        let Some(Stream { other, pending_bytes, .. }) = self.sockets[socket].stream else { return (0, 0) };
        let whole: usize = self.buffers(socket, other).iter().sum();
        (whole.saturating_sub(pending_bytes + self.available(other)), whole)
    }

    pub(super) fn is_writable(&self, socket: usize) -> bool {
        let (room, whole) = self.room(socket);
        room >= whole / 3
    }

    /// Whether `socket` has written more than the receive buffer of its peer takes.
    pub(super) fn waits_for_window(&self, socket: usize) -> bool {
        let Some(Stream { other, was_full, .. }) = self.sockets[socket].stream else { return false };
        was_full || self.available(other) > self.buffers(socket, other)[1]
    }
}
