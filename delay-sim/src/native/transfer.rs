//! Sending and receiving on sockets, with what the search may do to it: short reads and writes, losses, resets, partitions.

use super::{
    address, ancillary, answer, checked, descriptors::ioctl, fail, frames, io, readiness::is_blocking, turns::Sim,
};
use crate::{
    model::kernel::{IN, OUT},
    wire::{Fact, Fault, Relevance, Site, Switch},
};
use libc::{iovec, msghdr};

pub(super) unsafe fn is_stream(fd: i32) -> bool {
    let mut kind = 0_i32;
    libc::getsockopt(fd, libc::SOL_SOCKET, libc::SO_TYPE, (&raw mut kind).cast(), &mut 4);
    kind == libc::SOCK_STREAM
}

impl Sim {
    /// The buffer to use instead of those of `message`, if the schedule moves fewer than the `available` bytes.
    unsafe fn shortened(
        &mut self,
        fd: i32,
        message: &msghdr,
        available: usize,
        site: Site,
        events: u32,
    ) -> Option<iovec> {
        let first = io::parts(message).iter().find(|part| part.iov_len > 0)?;
        let whole = first.iov_len.min(available);
        if whole < 2 || site.caller == 0 || self.model.has(Switch::NoShortIo) || !is_stream(fd) {
            return None;
        }
        let outcomes = match events {
            IN => ["reads only half of the bytes", "reads only one byte", "reads one byte less"],
            _ => ["writes only half of the bytes", "writes only one byte", "writes one byte less"],
        };
        // What a client library does with a short read says nothing about the program, and every test would report it.
        let socket = self.model.kernel.socket(fd);
        let relevance = match socket.and_then(|socket| self.model.requests.connection_of(socket)) {
            _ if site.is_direct() => Some(Relevance::Baseline),
            Some(connection) if self.outside.links[connection].is_named => None,
            _ => Some(Relevance::Dependency),
        };
        let alternative = self.model.choose_with_relevance(site, &outcomes, relevance);
        let iov_len = [whole / 2, 1, whole - 1][alternative.checked_sub(1)? as usize];
        self.model.learn(Fact::HasShortIo, "");
        self.model.kernel_now().signal_again(fd, events);
        Some(iovec { iov_len, ..*first })
    }

    pub(super) unsafe fn receive(&mut self, fd: i32, message: &mut msghdr, flags: i32) -> isize {
        let site = self.before_socket_use();
        let result = match self.model.kernel.socket(fd) {
            Some(_) if flags & (libc::MSG_OOB | libc::MSG_ERRQUEUE) != 0 => {
                self.refuse("`recv` with `MSG_OOB` or `MSG_ERRQUEUE`")
            }
            Some(socket) if self.model.kernel.sockets[socket].is_stream() => {
                self.receive_bytes(fd, socket, message, flags, site)
            }
            socket => self.retry(fd, libc::POLLIN, flags, |sim| {
                let result = match socket {
                    Some(socket) => sim.receive_datagram(socket, message, flags),
                    None => sim.receive_from_real(fd, message, flags, site),
                };
                // After `shutdown`, a socket for datagrams has an end only for those who would wait.
                if result == Err(libc::EAGAIN) && is_blocking(fd, flags) && sim.is_ready(fd, libc::POLLRDHUP) {
                    (message.msg_namelen, message.msg_controllen, message.msg_flags) = (0, 0, 0);
                    return Ok(0);
                }
                result
            }),
        };
        let result = self.made_room(answer(result));
        self.polled(result)
    }

    unsafe fn receive_from_real(
        &mut self,
        fd: i32,
        message: &mut msghdr,
        flags: i32,
        site: Site,
    ) -> Result<isize, i32> {
        let (mut available, mut asked) = (0, *message);
        ioctl::real(fd, libc::FIONREAD, &raw mut available);
        let wants_all = flags & libc::MSG_WAITALL != 0;
        if wants_all && (1..io::length(message)).contains(&(available as usize)) && is_stream(fd) {
            self.refuse("`recv` with `MSG_WAITALL` on `AF_UNIX`");
        }
        let mut short = self.shortened(fd, message, if wants_all { 0 } else { available as usize }, site, IN);
        if let Some(short) = &mut short {
            (asked.msg_iov, asked.msg_iovlen) = (short, 1);
        }
        let length = checked(libc::recvmsg(fd, &raw mut asked, flags | libc::MSG_DONTWAIT))?;
        *message = msghdr { msg_iov: message.msg_iov, msg_iovlen: message.msg_iovlen, ..asked };
        Ok(length as isize)
    }

    unsafe fn receive_bytes(
        &mut self,
        fd: i32,
        socket: usize,
        message: &mut msghdr,
        flags: i32,
        site: Site,
    ) -> Result<isize, i32> {
        let (wanted, peeks) = (io::length(message), flags & libc::MSG_PEEK != 0);
        let wants_all = flags & libc::MSG_WAITALL != 0 && is_blocking(fd, flags);
        if wants_all && peeks {
            self.refuse("`recv` with `MSG_WAITALL` and `MSG_PEEK`");
        }
        let take = |sim: &mut Self, most: usize| {
            sim.retry(fd, libc::POLLIN, flags, |sim| {
                let available = if wants_all { 0 } else { sim.model.kernel_now().available(socket) };
                let most = sim.shortened(fd, message, available, site, IN).map_or(most, |short| short.iov_len);
                sim.model.kernel_now().receive_bytes(socket, most, peeks)
            })
        };
        let mut bytes = take(self, wanted)?;
        while wants_all && !bytes.is_empty() && bytes.len() < wanted {
            self.deliver();
            match take(self, wanted - bytes.len()) {
                Ok(more) if !more.is_empty() => bytes.extend(more),
                Err(error) if error != libc::EAGAIN => {
                    // For the next call.
                    self.model.kernel.sockets[socket].error = error;
                    break;
                }
                _ => break,
            }
        }
        (message.msg_namelen, message.msg_controllen, message.msg_flags) = (0, 0, 0);
        Ok(if flags & libc::MSG_TRUNC == 0 { io::scatter(&bytes, message) } else { bytes.len() } as isize)
    }

    unsafe fn receive_datagram(&mut self, socket: usize, message: &mut msghdr, flags: i32) -> Result<isize, i32> {
        let peeks = flags & libc::MSG_PEEK != 0;
        let datagram = self.model.kernel_now().receive_datagram(socket, peeks)?;
        let (socket, copied) = (&self.model.kernel.sockets[socket], io::scatter(&datagram.bytes, message));
        address::write(socket.shown(datagram.from), message.msg_name.cast(), &raw mut message.msg_namelen);
        message.msg_flags = if copied < datagram.bytes.len() { libc::MSG_TRUNC } else { 0 };
        self.write_ancillary(socket, &datagram, message);
        Ok(if flags & libc::MSG_TRUNC == 0 { copied } else { datagram.bytes.len() } as isize)
    }

    pub(super) unsafe fn send(&mut self, fd: i32, message: &msghdr, flags: i32) -> isize {
        let site = self.before_socket_use();
        self.crash_point(crate::model::fault_points::Before::Output);
        let (mut asked, blocks) = (*message, is_blocking(fd, flags));
        let mut short = self.shortened(fd, message, if blocks { 0 } else { usize::MAX }, site, OUT);
        if let Some(short) = &mut short {
            (asked.msg_iov, asked.msg_iovlen) = (short, 1);
        }
        let result = match self.addressed(fd, message.msg_name.cast()) {
            Some(_) if flags & libc::MSG_OOB != 0 => self.refuse("`send` with `MSG_OOB`"),
            Some(socket) if self.model.kernel.sockets[socket].is_stream() => {
                answer(self.send_bytes(fd, socket, &io::gather(&asked), flags, site))
            }
            Some(socket) => answer(self.send_datagram(socket, &asked, site)),
            None if address::read_unix(message.msg_name.cast(), message.msg_namelen)
                .is_some_and(|name| !self.is_own_socket(&name)) =>
            {
                fail(libc::ECONNREFUSED)
            }
            None => answer(self.write_all(fd, flags, io::length(&asked), |_, sent| {
                if sent == 0 {
                    return checked(libc::sendmsg(fd, &raw const asked, flags | libc::MSG_DONTWAIT));
                }
                let rest = &io::gather(&asked)[sent..];
                checked(libc::send(fd, rest.as_ptr().cast(), rest.len(), flags | libc::MSG_DONTWAIT))
            })),
        };
        self.delivered(result)
    }

    unsafe fn send_bytes(
        &mut self,
        fd: i32,
        socket: usize,
        bytes: &[u8],
        flags: i32,
        site: Site,
    ) -> Result<isize, i32> {
        let (me, mut release) = (&self.model.kernel.sockets[socket], 0);
        let (host, peer, connection) = (me.host, me.connected_peer(), self.model.requests.connection_of(socket));
        let follows_requests = connection.is_none() && self.model.has(Switch::RaceRequests);
        if follows_requests && self.holds_for_race(socket, bytes) {
            return Ok(bytes.len() as isize);
        }
        if let Some(peer) = peer.filter(|_| connection.is_none()) {
            if self.model.choose_fault(Fault::Drop, site, &["finds its connection reset"]) > 0 {
                self.model.kernel_now().reset(socket);
            }
            release = self.model.partition(host, peer.host, site).unwrap_or(0);
            self.model.offer_partial_partition(host, peer.host, site);
        }
        self.write_all(fd, flags, bytes.len(), |sim, sent| {
            // A long write blocks, and goes on as a new request.
            if let Some(connection) = connection.filter(|_| peer.is_some() && !bytes.is_empty()) {
                // A blocking client may have a runtime of its own, between the user's call and this one.
                let beyond = (site.own == 0 && !sim.model.polls_task()).then(frames::own_caller_of_runtime).flatten();
                let (own, stack) = beyond.unwrap_or((site.own, frames::stack_hash().unwrap_or(0)));
                release = sim.model.before_request(connection, Site { own, ..site }, stack);
            }
            let length = sim.model.kernel_now().send_bytes(socket, &bytes[sent..], release)?;
            if follows_requests {
                sim.model.after_sending(socket, &bytes[sent..sent + length]);
            }
            Ok(length)
        })
    }

    unsafe fn send_datagram(&mut self, socket: usize, message: &msghdr, site: Site) -> Result<isize, i32> {
        let to = match self.model.kernel.sockets[socket].peer {
            peer if message.msg_name.is_null() => peer.ok_or(libc::EDESTADDRREQ)?,
            _ => self.route(socket, message.msg_name.cast())?,
        };
        let me = &self.model.kernel.sockets[socket];
        let (host, class) = (me.host, ancillary::class(me, message, to.address.is_ipv4()));
        self.model.offer_partial_partition(host, to.host, site);
        let is_lost = self.model.kernel_now().cut_until(host, to.host).is_some()
            || self.model.partition(host, to.host, site).is_some()
            || self.model.choose_fault(Fault::Drop, site, &["loses a datagram"]) > 0;
        let copies = if is_lost {
            0
        } else {
            1 + self.model.choose_fault(Fault::Duplicate, site, &["has a datagram duplicated"])
        };
        self.model
            .kernel_now()
            .send_datagram(socket, to, &io::gather(message), class, copies)
            .map(|length| length as isize)
    }
}
