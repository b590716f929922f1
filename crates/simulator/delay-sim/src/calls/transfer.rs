//! Sending and receiving on sockets, with what the search may do to it: short reads and writes, losses, resets, partitions.

use super::{
    ancillary::{self, Arrival},
    buffers,
    descriptors::{Descriptor, expose, ioctl},
};
use crate::{
    devices::{fault_points::Before, hosts::offer_partition, incident::Call},
    kernel::{IN, OUT},
    machine::{
        errno::{answer, checked, fail},
        frames,
    },
    places::signatures::Signature,
    real::{
        address,
        descriptor::{is_blocking, is_datagram_socket, is_ready, is_stream},
        guard,
    },
    scheduler::node_clock::NodeClock,
    turns::{
        Sim,
        incident::{Faults, LOSES_WRITE},
        nodes,
    },
    wire::{Disruption, Effect, Fact, Fault, MILLISECOND, Relevance, Site, SocketType, SocketUse, Switch},
};
use libc::{iovec, msghdr};

/// One call that sends or receives on a socket.
pub(crate) struct Transfer<'a> {
    sim: &'a mut Sim,
    fd: i32,
    /// The call's `MSG_*` flags.
    flags: i32,
    /// The site of the step before the call.
    site: Site,
}

/// std's functions for different types of socket have the same machine code, so a report cannot tell them apart by their addresses.
fn note_socket_type(sim: &mut Sim, fd: i32) {
    if sim.scheduler.limits.is_narrated {
        let socket_type = match sim.devices.kernel.socket(fd) {
            Some(socket) if sim.devices.kernel.sockets[socket].is_stream() => SocketType::TcpStream,
            Some(_) => SocketType::UdpSocket,
            None if is_datagram_socket(fd) => SocketType::UnixDatagram,
            None => SocketType::UnixStream,
        };
        let stack = sim.scheduler.me().origin.stack;
        sim.scheduler.facts.push_new(Fact::SocketTypes, &SocketUse { stack, socket_type });
    }
}

impl<'a> Transfer<'a> {
    /// Takes the step before the call.
    pub(super) fn begin(sim: &'a mut Sim, fd: i32, flags: i32) -> Self {
        let site = sim.before_socket_use();
        nodes::uses_socket(sim);
        note_socket_type(sim, fd);
        Descriptor { sim, fd }.inherit();
        Self { sim, fd, flags, site }
    }
}

impl Transfer<'_> {
    fn has_short_io(&self) -> bool {
        !self.sim.scheduler.has(Switch::NoShortIo) && !self.sim.scheduler.is_incident
    }

    /// The buffer to use instead of those of `message`, if the schedule moves fewer than the `available` bytes.
    ///
    /// # Safety
    /// `message` points to as many parts as it says.
    unsafe fn shortened(&mut self, message: &msghdr, available: usize, events: u32) -> Option<iovec> {
        let Self { fd, site, .. } = *self;
        let first = buffers::parts(message).iter().find(|part| part.iov_len > 0)?;
        let whole = first.iov_len.min(available);
        if whole < 2 || site.caller == 0 || !self.has_short_io() || !is_stream(&self.sim.devices.kernel, fd) {
            return None;
        }
        let outcomes = match events {
            IN => ["reads only half of the bytes", "reads only one byte", "reads one byte less"],
            _ => ["writes only half of the bytes", "writes only one byte", "writes one byte less"],
        };
        // What a client library does with a short read says nothing about the program, and every test would report it.
        let socket = self.sim.devices.kernel.socket(fd);
        let relevance = match socket.and_then(|socket| self.sim.devices.servers.connection_of(socket)) {
            _ if site.is_direct() => Some(Relevance::Baseline),
            Some(connection) if self.sim.outside.servers.links[connection].is_named => None,
            _ => Some(Relevance::Dependency),
        };
        let alternative = self.sim.scheduler.choose_with_relevance(site, &outcomes, relevance);
        let iov_len = [whole / 2, 1, whole - 1][alternative.checked_sub(1)? as usize];
        self.sim.scheduler.facts.learn(Fact::HasShortIo);
        self.sim.scheduler.history.set_effect(Effect::ShortIo);
        self.sim.devices.kernel.now(self.sim.scheduler).signal_again(fd, events);
        Some(iovec { iov_len, ..*first })
    }

    /// # Safety
    /// `message` is valid for `recvmsg`.
    pub(super) unsafe fn receive(&mut self, message: &mut msghdr) -> isize {
        let Self { fd, flags, site, .. } = *self;
        let result = match self.sim.devices.kernel.socket(fd) {
            Some(_) if flags & (libc::MSG_OOB | libc::MSG_ERRQUEUE) != 0 => {
                self.sim.refuse("`recv` with `MSG_OOB` or `MSG_ERRQUEUE`")
            }
            Some(socket) if self.sim.devices.kernel.sockets[socket].is_stream() => self.receive_bytes(socket, message),
            socket => Descriptor { sim: self.sim, fd }.retry(libc::POLLIN, flags, |sim| {
                let result = match socket {
                    Some(socket) => Transfer { sim, fd, flags, site }.receive_datagram(socket, message),
                    None => Transfer { sim, fd, flags, site }.receive_from_real(message),
                };
                // After `shutdown`, a socket for datagrams has an end only for those who would wait.
                if result == Err(libc::EAGAIN)
                    && is_blocking(&sim.devices.kernel, fd, flags)
                    && is_ready(&sim.devices.kernel, fd, libc::POLLRDHUP)
                {
                    (message.msg_namelen, message.msg_controllen, message.msg_flags) = (0, 0, 0);
                    return Ok(0);
                }
                result
            }),
        };
        let result = self.sim.made_room(true, self.sim.devices.kernel.socket(fd).is_none(), answer(result));
        self.sim.polled(result)
    }

    /// # Safety
    /// `message` is valid for `recvmsg`.
    unsafe fn receive_from_real(&mut self, message: &mut msghdr) -> Result<isize, i32> {
        let Self { fd, flags, .. } = *self;
        let (mut available, mut asked) = (0, *message);
        ioctl::real(fd, libc::FIONREAD, &raw mut available);
        let wants_all = flags & libc::MSG_WAITALL != 0;
        if wants_all
            && (1..buffers::length(message)).contains(&(available as usize))
            && is_stream(&self.sim.devices.kernel, fd)
        {
            self.sim.refuse("`recv` with `MSG_WAITALL` on `AF_UNIX`");
        }
        let mut short = self.shortened(message, if wants_all { 0 } else { available as usize }, IN);
        if let Some(short) = &mut short {
            (asked.msg_iov, asked.msg_iovlen) = (short, 1);
        }
        let length = checked(libc::recvmsg(fd, &raw mut asked, flags | libc::MSG_DONTWAIT))?;
        *message = msghdr { msg_iov: message.msg_iov, msg_iovlen: message.msg_iovlen, ..asked };
        Ok(length as isize)
    }

    /// # Safety
    /// `message` is valid for `recvmsg`.
    unsafe fn receive_bytes(&mut self, socket: usize, message: &mut msghdr) -> Result<isize, i32> {
        let Self { fd, flags, site, .. } = *self;
        let (wanted, peeks) = (buffers::length(message), flags & libc::MSG_PEEK != 0);
        let wants_all = flags & libc::MSG_WAITALL != 0 && is_blocking(&self.sim.devices.kernel, fd, flags);
        if wants_all && peeks {
            self.sim.refuse("`recv` with `MSG_WAITALL` and `MSG_PEEK`");
        }
        let take = |sim: &mut Sim, most: usize| {
            Descriptor { sim, fd }.retry(libc::POLLIN, flags, |sim| {
                let available = if wants_all { 0 } else { sim.devices.kernel.now(sim.scheduler).available(socket) };
                let most = Transfer { sim, fd, flags, site }
                    .shortened(message, available, IN)
                    .map_or(most, |short| short.iov_len);
                sim.devices.kernel.now(sim.scheduler).receive_bytes(socket, most, peeks)
            })
        };
        let mut bytes = take(self.sim, wanted)?;
        self.sim.devices.handlers.receives(self.sim.scheduler, &self.sim.devices.kernel, socket, &bytes);
        while wants_all && !bytes.is_empty() && bytes.len() < wanted {
            self.sim.deliver();
            match take(self.sim, wanted - bytes.len()) {
                Ok(more) if !more.is_empty() => bytes.extend(more),
                Err(error) if error != libc::EAGAIN => {
                    // For the next call.
                    self.sim.devices.kernel.as_it_is(self.sim.scheduler).sockets[socket].error = error;
                    break;
                }
                _ => break,
            }
        }
        (message.msg_namelen, message.msg_controllen, message.msg_flags) = (0, 0, 0);
        Ok(if flags & libc::MSG_TRUNC == 0 { buffers::scatter(&bytes, message) } else { bytes.len() } as isize)
    }

    /// # Safety
    /// `message` is valid for `recvmsg`.
    unsafe fn receive_datagram(&mut self, socket: usize, message: &mut msghdr) -> Result<isize, i32> {
        let flags = self.flags;
        let peeks = flags & libc::MSG_PEEK != 0;
        let datagram = self.sim.devices.kernel.now(self.sim.scheduler).receive_datagram(socket, peeks)?;
        let (socket, copied) = (&self.sim.devices.kernel.sockets[socket], buffers::scatter(&datagram.bytes, message));
        address::write(socket.shown(datagram.from), message.msg_name.cast(), &raw mut message.msg_namelen);
        message.msg_flags = if copied < datagram.bytes.len() { libc::MSG_TRUNC } else { 0 };
        let date = self.sim.epochs.shown(NodeClock::of(self.sim.scheduler), libc::CLOCK_REALTIME, datagram.time);
        Arrival { socket, datagram: &datagram, date }.write_ancillary(message);
        Ok(if flags & libc::MSG_TRUNC == 0 { copied } else { datagram.bytes.len() } as isize)
    }

    /// # Safety
    /// `message` is valid for `sendmsg`.
    pub(super) unsafe fn send(&mut self, message: &msghdr) -> isize {
        let Self { fd, flags, .. } = *self;
        self.sim.crash_point(Before::Output);
        // The message may pass descriptors to another process, or give this one copies that the table does not know.
        if message.msg_controllen > 0 && self.sim.devices.kernel.socket(fd).is_none() {
            expose(self.sim);
        }
        let (mut asked, is_whole) =
            (*message, !self.has_short_io() || is_blocking(&self.sim.devices.kernel, fd, flags));
        let mut short = self.shortened(message, if is_whole { 0 } else { usize::MAX }, OUT);
        if let Some(short) = &mut short {
            (asked.msg_iov, asked.msg_iovlen) = (short, 1);
        }
        let socket = Descriptor { sim: self.sim, fd }.addressed(message.msg_name.cast());
        let result = match socket {
            Some(_) if flags & libc::MSG_OOB != 0 => self.sim.refuse("`send` with `MSG_OOB`"),
            Some(socket) if self.sim.devices.kernel.sockets[socket].is_stream() => {
                answer(self.send_bytes(socket, &buffers::gather(&asked)))
            }
            Some(socket) => answer(self.send_datagram(socket, &asked)),
            None if address::read_unix(message.msg_name.cast(), message.msg_namelen)
                .is_some_and(|name| !self.sim.outside.admission.is_own_socket(&name)) =>
            {
                fail(libc::ECONNREFUSED)
            }
            None => answer(Descriptor { sim: self.sim, fd }.write_all(flags, buffers::length(&asked), |_, sent| {
                if sent == 0 {
                    return checked(send_in_view(fd, asked, flags | libc::MSG_DONTWAIT));
                }
                let rest = &buffers::gather(&asked)[sent..];
                checked(libc::send(fd, rest.as_ptr().cast(), rest.len(), flags | libc::MSG_DONTWAIT))
            })),
        };
        self.sim.delivered_on(fd, result)
    }

    /// The `drop` fault that strikes a write of this `length` to the host `peer`, if any.
    fn drop_before_write(&mut self, peer: usize, length: usize) -> Option<Disruption> {
        let injected = Faults::of(self.sim).inject_before(Call::Send(peer, length)).map(|it| it.disruption);
        injected.or_else(|| {
            let outcomes = ["finds its connection reset", LOSES_WRITE];
            let alternative = self.sim.scheduler.choose_fault(Fault::Drop, self.site, &outcomes);
            [None, Some(Disruption::Drop), Some(Disruption::LostWrite)][alternative as usize]
        })
    }

    fn send_bytes(&mut self, socket: usize, bytes: &[u8]) -> Result<isize, i32> {
        let Self { fd, flags, site, .. } = *self;
        let (me, mut release) = (&self.sim.devices.kernel.sockets[socket], 0);
        let (host, peer, connection) = (me.host, me.connected_peer(), self.sim.devices.servers.connection_of(socket));
        self.sim.note_obstacle(connection, bytes);
        let follows_requests = connection.is_none() && self.sim.scheduler.has(Switch::RaceRequests);
        if follows_requests && self.sim.holds_for_race(socket, bytes) {
            return Ok(bytes.len() as isize);
        }
        if let Some(peer) = peer.filter(|_| connection.is_none()) {
            match self.drop_before_write(peer.host, bytes.len()) {
                Some(Disruption::LostWrite) => {
                    if let Some(length) = self.sim.devices.kernel.now(self.sim.scheduler).lose_write(socket, bytes) {
                        return Ok(length as isize);
                    }
                }
                Some(_) => self.sim.devices.kernel.now(self.sim.scheduler).reset(socket),
                None => {}
            }
            let Sim { scheduler, devices, .. } = &mut *self.sim;
            offer_partition(scheduler, &mut devices.kernel, host, peer.host, site);
            devices.hosts.offer_partial_partition(scheduler, &mut devices.kernel, host, peer.host, site);
        }
        Descriptor { sim: self.sim, fd }.write_all(flags, bytes.len(), |sim, sent| {
            // A long write blocks, and goes on as a new request.
            if let Some(connection) = connection.filter(|_| peer.is_some() && !bytes.is_empty()) {
                // A blocking client may have a runtime of its own, between the user's call and this one.
                let beyond =
                    (site.own == 0 && sim.scheduler.who().1 == 0).then(frames::own_caller_of_runtime).flatten();
                let (own, stack) = beyond.unwrap_or((site.own, frames::stack_hash().unwrap_or(0)));
                release = sim.devices.servers.before_request(
                    sim.scheduler,
                    &mut sim.devices.kernel,
                    connection,
                    Site { own, ..site },
                    stack,
                );
            }
            let length = sim.devices.kernel.now(sim.scheduler).send_bytes(socket, &bytes[sent..], release)?;
            if follows_requests {
                sim.devices.race.after_sending(sim.scheduler, socket, &bytes[sent..sent + length]);
            } else {
                sim.devices.race.sent_outside(sim.scheduler, &sim.devices.kernel, socket, &bytes[sent..sent + length]);
            }
            Ok(length)
        })
    }

    /// # Safety
    /// `message` is valid for `sendmsg`.
    unsafe fn send_datagram(&mut self, socket: usize, message: &msghdr) -> Result<isize, i32> {
        let site = self.site;
        let to = match self.sim.devices.kernel.sockets[socket].peer {
            peer if message.msg_name.is_null() => {
                self.sim.devices.kernel.with_owner(false, peer.ok_or(libc::EDESTADDRREQ)?)
            }
            _ => self.sim.devices.hosts.destination(
                self.sim.scheduler,
                &mut self.sim.devices.kernel,
                socket,
                address::read(message.msg_name.cast()),
            )?,
        };
        let me = &self.sim.devices.kernel.sockets[socket];
        let (host, class) = (me.host, ancillary::class(me, message, to.address.is_ipv4()));
        let injected = Faults::of(self.sim).inject_before(Call::Datagram(to.host, buffers::length(message)));
        let Sim { scheduler, devices, .. } = &mut *self.sim;
        devices.hosts.offer_partial_partition(scheduler, &mut devices.kernel, host, to.host, site);
        if devices.kernel.now(scheduler).cut_until(host, to.host).is_none() {
            offer_partition(scheduler, &mut devices.kernel, host, to.host, site);
        }
        let is_lost = devices.kernel.cut_until(host, to.host).is_some()
            || scheduler.choose_fault(Fault::Drop, site, &["loses a datagram"]) > 0;
        let delays = match injected {
            Some(copy) if copy.disruption == Disruption::Duplicate && !is_lost => vec![0, copy.lasts * MILLISECOND],
            None if !is_lost => {
                vec![
                    0;
                    1 + self.sim.scheduler.choose_fault(Fault::Duplicate, site, &["has a datagram duplicated"]) as usize
                ]
            }
            _ => Vec::new(),
        };
        self.sim
            .devices
            .kernel
            .now(self.sim.scheduler)
            .send_datagram(socket, to, &buffers::gather(message), class, &delays)
            .map(|length| length as isize)
    }
}

/// libc's `sendmsg`, for a `message` whose address may be a socket in the view.
///
/// # Safety
/// As for that function.
unsafe fn send_in_view(fd: i32, mut message: msghdr, flags: i32) -> isize {
    let mut arguments = [fd as usize, message.msg_name.expose_provenance(), message.msg_namelen as usize, 0, 0, 0];
    let Some(_address) = guard::check(Signature::Connect, &mut arguments) else { return -1 };
    (message.msg_name, message.msg_namelen) =
        (std::ptr::with_exposed_provenance_mut(arguments[1]), arguments[2] as u32);
    libc::sendmsg(fd, &raw const message, flags)
}
