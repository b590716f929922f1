//! UDP. A receiver has room for all that is sent, so only a fault loses a datagram.

use super::{
    ERR, IN, Kernel, Object,
    links::{Addressed, Barrier, Packet},
    ports::Endpoint,
};
use crate::wire::Fate;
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

    /// Sends a datagram, of which one copy arrives after each of the `delays`, in nanoseconds.
    pub(crate) fn send_datagram(
        &mut self,
        socket: usize,
        to: Endpoint,
        bytes: &[u8],
        class: i32,
        delays: &[u64],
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
        let record = |kernel: &mut Self, fate| {
            kernel.timeline.as_mut().map_or(0, |it| it.send((from.host, to.host), to.address.port(), bytes, fate))
        };
        if delays.is_empty() {
            record(self, Fate::Lost);
        }
        for delay in delays {
            let index = record(self, Fate::Pending);
            self.route_datagram(Addressed { from, to, bytes: bytes.to_vec(), class, index }, *delay);
        }
        Ok(bytes.len())
    }

    pub(super) fn route_datagram(&mut self, datagram: Addressed, delay: u64) {
        let link = (datagram.from.host, datagram.to.host);
        if self.links.barrier(link).is_some() {
            self.timeline.iter_mut().for_each(|it| it.activities[datagram.index].is_held = true);
            // A datagram that is sent into a cut does not get here, but one that was held before the cut does.
            return self.links.held_datagrams.push(datagram);
        }
        let arrival = self.now + delay + self.links.latency(link, self.now);
        self.launch(Packet::Datagram(datagram), arrival);
    }

    pub(super) fn land_datagram(&mut self, Addressed { from, to, bytes, class, index }: Addressed) {
        let receiver = self.receiver(false, from, to);
        self.timeline.iter_mut().for_each(|it| it.land(index, receiver));
        if let Some(receiver) = receiver {
            let datagram = Datagram { bytes, from: from.address, to: to.address, class, time: self.now };
            self.sockets[receiver].datagrams.push_back(datagram);
            self.wake(Object::Socket(receiver), IN);
        } else if let Some(told) = self.receiver(false, to, from).filter(|told| self.sockets[*told].peer.is_some())
            && self.links.barrier((to.host, from.host)) != Some(Barrier::Cut)
        {
            // The refusal is a packet too, so another socket on the sender's port may get it.
            self.sockets[told].error = libc::ECONNREFUSED;
            self.wake(Object::Socket(told), ERR);
        }
    }

    pub(crate) fn receive_datagram(&mut self, socket: usize, peeks: bool) -> Result<Datagram, i32> {
        let me = &mut self.sockets[socket];
        me.take_error()?;
        if let Some(timeline) = &mut self.timeline
            && let Some(next) = me.datagrams.front().filter(|_| !peeks)
        {
            timeline.read(socket, next.bytes.len());
        }
        if peeks { me.datagrams.front().cloned() } else { me.datagrams.pop_front() }.ok_or(libc::EAGAIN)
    }
}
