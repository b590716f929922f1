//! UDP. A receiver has room for all that is sent, so only a fault loses a datagram.

use super::{ERR, IN, Kernel, Object, ports::Endpoint};
use std::net::SocketAddr;

/// What an IP packet has room for.
const BYTES_MAX_V4: usize = 65_507;
const BYTES_MAX_V6: usize = 65_527;

#[derive(Clone)]
pub(crate) struct Datagram {
    pub(crate) bytes: Vec<u8>,
    pub(crate) from: SocketAddr,
    pub(crate) to: SocketAddr,
    /// The type of service, with the bits for congestion.
    pub(crate) class: i32,
    pub(crate) time: u64,
}

impl Kernel {
    /// From now on the socket sends to `peer` and hears only that. With `None` it hears all again.
    pub(crate) fn associate(&mut self, socket: usize, peer: Option<Endpoint>) -> Result<(), i32> {
        self.autobind(socket)?;
        let me = &mut self.sockets[socket];
        (me.local, me.peer) = (peer.map_or(me.local, |peer| me.source(peer).address), peer);
        Ok(())
    }

    /// Sends a datagram, of which `copies` arrive.
    pub(crate) fn send_datagram(
        &mut self,
        socket: usize,
        to: Endpoint,
        bytes: &[u8],
        class: i32,
        copies: u32,
    ) -> Result<usize, i32> {
        self.autobind(socket)?;
        if to.address.port() == 0 {
            return Err(libc::EINVAL);
        }
        if bytes.len() > if to.address.is_ipv4() { BYTES_MAX_V4 } else { BYTES_MAX_V6 } {
            return Err(libc::EMSGSIZE);
        }
        let me = &mut self.sockets[socket];
        me.take_error()?;
        if me.is_write_shut {
            return Err(libc::EPIPE);
        }
        let from = me.source(to);
        for _ in 0..copies {
            if let Some(receiver) = self.receiver(false, from, to) {
                let datagram =
                    Datagram { bytes: bytes.to_vec(), from: from.address, to: to.address, class, time: self.now };
                self.sockets[receiver].datagrams.push_back(datagram);
                self.wake(Object::Socket(receiver), IN);
            } else if let Some(told) = self.receiver(false, to, from).filter(|told| self.sockets[*told].peer.is_some())
            {
                // The refusal is a packet too, so another socket on the sender's port may get it.
                self.sockets[told].error = libc::ECONNREFUSED;
                self.wake(Object::Socket(told), ERR);
            }
        }
        Ok(bytes.len())
    }

    pub(crate) fn receive_datagram(&mut self, socket: usize, peeks: bool) -> Result<Datagram, i32> {
        let me = &mut self.sockets[socket];
        me.take_error()?;
        if peeks { me.datagrams.front().cloned() } else { me.datagrams.pop_front() }.ok_or(libc::EAGAIN)
    }
}
