//! The calls that set up TCP and UDP sockets, led to the simulated kernel. Unix sockets within the test are the real ones.
//! Only `real/outside/` lets traffic leave the test.

use super::{confined, descriptors::Descriptor};
use crate::{
    access::Address,
    devices::{Devices, hosts::offer_partition, incident::Call},
    kernel::{Answer, Endpoint, Object, Socket, descriptors::FdKind},
    machine::{
        errno::{answer, fail},
        frames,
    },
    real::{
        address,
        descriptor::{at_once, is_blocking, is_ready},
        files::own_socket,
        placeholders::{self, is_plain_option},
    },
    turns::{Sim, incident::Faults, nodes, shared},
    wire::{Disruption, End, Fact, Fault, SharedKind, Site, Usage},
};
use libc::{c_void, sockaddr};
use std::{
    mem,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    slice,
};

/// Options that would make the real descriptor send, or that change what arrives, with their names.
const REFUSED: [(i32, i32, &str); 6] = [
    (libc::IPPROTO_IP, libc::IP_ADD_MEMBERSHIP, "IP_ADD_MEMBERSHIP"),
    (libc::IPPROTO_IP, libc::IP_ADD_SOURCE_MEMBERSHIP, "IP_ADD_SOURCE_MEMBERSHIP"),
    (libc::IPPROTO_IP, libc::MCAST_JOIN_GROUP, "MCAST_JOIN_GROUP"),
    (libc::IPPROTO_IPV6, libc::IPV6_ADD_MEMBERSHIP, "IPV6_ADD_MEMBERSHIP"),
    (libc::IPPROTO_IPV6, libc::MCAST_JOIN_GROUP, "MCAST_JOIN_GROUP"),
    (libc::SOL_SOCKET, libc::SO_ATTACH_FILTER, "SO_ATTACH_FILTER"),
];

/// A port that is free on the machine right now, or 0.
fn real_free_port() -> u16 {
    std::net::TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).and_then(|it| it.local_addr()).map_or(0, |it| it.port())
}

impl Descriptor<'_> {
    /// The simulated socket behind `fd`, for a call with the address `to`.
    ///
    /// # Safety
    /// `to` is null, or points to a socket address of its family's size.
    pub(super) unsafe fn addressed(&mut self, to: *const sockaddr) -> Option<usize> {
        let fd = self.fd;
        let socket = self.sim.devices.kernel.socket(fd);
        if socket.is_none() && address::read(to).is_some() && self.file_type() == libc::S_IFSOCK {
            self.sim.end(End::Unsupported, "it has an IP socket that does not come from libc's `socket`");
        }
        socket
    }

    /// # Safety
    /// `to` is null, or points to a whole socket address of `size` bytes.
    unsafe fn connect(&mut self, socket: usize, to: *const sockaddr, size: u32, site: Site) -> Result<(), i32> {
        let (host, is_stream) =
            (self.sim.devices.kernel.sockets[socket].host, self.sim.devices.kernel.sockets[socket].is_stream());
        if !is_stream {
            let is_undone = to.as_ref().is_some_and(|to| i32::from(to.sa_family) == libc::AF_UNSPEC);
            let peer = if is_undone {
                None
            } else {
                Some(self.sim.devices.hosts.destination(
                    self.sim.scheduler,
                    &mut self.sim.devices.kernel,
                    socket,
                    address::read(to),
                )?)
            };
            return self.sim.devices.kernel.now(self.sim.scheduler).associate(socket, peer);
        }
        if let Some(result) = self.sim.outside.connect_to_server(self.sim.scheduler, self.sim.devices, socket, to, size)
        {
            return result;
        }
        if let Some(address) =
            address::read(to).filter(|address| self.sim.devices.hosts.route(host, address.ip()).is_none())
        {
            self.sim.outside.refuses(
                self.sim.scheduler,
                self.sim.devices,
                &Endpoint::destination(host, address).address.to_string(),
            );
        }
        let peer = self.sim.devices.hosts.destination(
            self.sim.scheduler,
            &mut self.sim.devices.kernel,
            socket,
            address::read(to),
        )?;
        let answer = answer_to_connect(self.sim, host, peer.host, site);
        self.sim.devices.race.connects(self.sim.scheduler, Some(peer.address));
        note_port(self.sim, peer.address.port(), Usage::Reads);
        let is_own_port = self.sim.devices.kernel.was_bound(peer.address.port());
        let result = self.sim.devices.kernel.now(self.sim.scheduler).connect(socket, peer, answer);
        let (kernel, port) = (&self.sim.devices.kernel, peer.address.port());
        let may_be_outside = peer.address.ip().is_loopback() && port != 0 && !is_own_port;
        if may_be_outside && answer == Answer::Usual && kernel.sockets[socket].error == libc::ECONNREFUSED {
            self.sim.outside.refuses(self.sim.scheduler, self.sim.devices, &peer.address.to_string());
        }
        self.sim.outside.deliver_rechecking(self.sim.scheduler, &mut self.sim.devices.kernel);
        if result == Err(libc::EINPROGRESS) && self.is_blocking(0) && self.await_events(libc::POLLOUT) {
            return self.sim.devices.kernel.now(self.sim.scheduler).connect(socket, peer, answer);
        }
        result
    }

    /// # Safety
    /// `from` is null, or can be written for `*size` bytes.
    unsafe fn accept(&mut self, from: *mut sockaddr, size: *mut u32, flags: i32) -> i32 {
        let fd = self.fd;
        self.sim.before_socket_use();
        nodes::uses_socket(self.sim);
        self.inherit();
        let Some(listener) = self.sim.devices.kernel.socket(fd) else {
            let accept = |sim: &mut Sim| match at_once(fd, || accept4::real(fd, from, size, flags) as isize) {
                // Only who would wait learns of a `shutdown`.
                Err(libc::EAGAIN)
                    if is_blocking(&sim.devices.kernel, fd, 0)
                        && is_ready(&sim.devices.kernel, fd, libc::POLLRDHUP) =>
                {
                    Err(libc::EINVAL)
                }
                result => result,
            };
            let accepted = answer(
                self.retry(libc::POLLIN, 0, accept)
                    .map(|new| own_socket(self.sim.scheduler, &mut self.sim.devices.kernel, new as i32)),
            );
            return self.sim.made_room(true, true, accepted);
        };
        let accepted = self.retry(libc::POLLIN, 0, |sim| sim.devices.kernel.now(sim.scheduler).accept(listener));
        answer(accepted.map(|accepted| {
            let new = &self.sim.devices.kernel.sockets[accepted];
            new.peer.map(|peer| address::write(new.shown(peer.address), from, size));
            open_socket(self.sim, accepted, flags)
        }))
    }

    /// # Safety
    /// `to` is null, or points to a whole socket address of `size` bytes.
    unsafe fn connect_to_real(&mut self, to: *const sockaddr, size: u32) -> i32 {
        let fd = self.fd;
        if let Some(name) = address::read_unix(to, size).filter(|name| !self.sim.outside.admission.is_own_socket(name))
        {
            return answer(
                self.sim
                    .outside
                    .connect_to_unix_server(self.sim.scheduler, self.sim.devices, fd, &name, to, size)
                    .map(|()| 0),
            );
        }
        let result = self.retry(libc::POLLOUT, 0, |_| at_once(fd, || connect::real(fd, to, size) as isize));
        self.sim.delivered(answer(result.map(|_| 0)))
    }
}

/// Offers the faults of a TCP connection from `host` to `peer`, and returns how the attempt is answered.
fn answer_to_connect(sim: &mut Sim, host: usize, peer: usize, site: Site) -> Answer {
    let injected = Faults::of(sim).inject_before(Call::Connect(peer)).map(|it| it.disruption);
    let Devices { hosts, kernel, .. } = &mut *sim.devices;
    hosts.offer_partial_partition(sim.scheduler, kernel, host, peer, site);
    let outcomes = ["finds its connection refused", "gets no answer to its connect, as from a full backlog"];
    let outcome = sim.scheduler.choose_fault(Fault::Drop, site, &outcomes);
    offer_partition(sim.scheduler, kernel, host, peer, site);
    match outcome {
        _ if injected == Some(Disruption::Drop) => Answer::Refusal,
        0 if injected.is_none() => Answer::Usual,
        1 => Answer::Refusal,
        _ => Answer::Silence,
    }
}

impl Sim {
    /// # Safety
    /// `to` is null, or points to a socket address of its family's size.
    unsafe fn bind(&mut self, socket: usize, to: *const sockaddr) -> Result<(), i32> {
        let me = &self.devices.kernel.sockets[socket];
        let address: SocketAddr = match address::read(to) {
            Some(address) if address.is_ipv6() == me.is_v6 => address,
            _ => return Err(if me.is_v6 { libc::EINVAL } else { libc::EAFNOSUPPORT }),
        };
        if self.devices.hosts.route(me.host, address.ip()) != Some(me.host) {
            self.scheduler.facts.set_once(Fact::Unreachable, &address.to_string());
            return Err(libc::EADDRNOTAVAIL);
        }
        if address.port() != 0 {
            note_port(self, address.port(), Usage::Changes);
            self.scheduler.facts.push_new(Fact::Binds, &Address::Tcp(address).binding());
            return self.devices.kernel.now(self.scheduler).bind(socket, address);
        }
        self.devices.kernel.as_it_is(self.scheduler).seekers.push(socket);
        let port = if self.outside.access.has_real_ports { real_free_port() } else { 0 };
        self.devices.kernel.now(self.scheduler).bind(socket, (address.ip(), port).into())
    }
}

/// Adds a `port` to the test's footprint, unless the kernel has handed that port out as a free one.
fn note_port(sim: &mut Sim, port: u16, usage: Usage) {
    let is_fixed = !sim.devices.kernel.was_bound(port) || sim.scheduler.facts.has(Fact::Binds);
    if sim.devices.footprint.is_recorded && is_fixed {
        shared::note(sim, SharedKind::Port, &port.to_string(), usage, frames::site());
    }
}

/// Gives a new `socket` its descriptor, with the `SOCK_*` bits of `flags`.
fn open_socket(sim: &mut Sim, socket: usize, flags: i32) -> i32 {
    shared::opens_descriptor(sim);
    let mut kernel = sim.devices.kernel.as_it_is(sim.scheduler);
    let (new, flags) = (&kernel.sockets[socket], flags & (libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC));
    // Only a real socket shows whether the machine has IPv6.
    let is_plain = !new.is_v6 && new.options.iter().all(|(option, value)| is_plain_option(true, *option, value));
    placeholders::open(&mut kernel, Object::Socket(socket), flags, is_plain)
}

wrap! {
    @kernel

    fn socket(sim, family: i32, kind: i32, protocol: i32) -> i32 {
        let any: IpAddr = match family {
            libc::AF_INET => Ipv4Addr::UNSPECIFIED.into(),
            libc::AF_INET6 => Ipv6Addr::UNSPECIFIED.into(),
            libc::AF_UNIX | libc::AF_NETLINK => return own_socket(sim.scheduler, &mut sim.devices.kernel, socket::real(family, kind, protocol)),
            _ => sim.refuse("`socket` with neither `AF_INET`, `AF_INET6` nor `AF_UNIX`"),
        };
        let is_stream = match (kind & 0xf, protocol) {
            (libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP) => true,
            (libc::SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => false,
            _ => sim.refuse("`socket` for neither `TCP` nor `UDP`"),
        };
        let host = sim.scheduler.me().host;
        if kind & !(0xf | libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC) != 0 {
            return fail(libc::EINVAL);
        }
        let socket = sim.devices.kernel.as_it_is(sim.scheduler).add_socket(Socket::new(host, any, is_stream));
        open_socket(sim, socket, kind)
    }

    fn socketpair(sim, family: i32, kind: i32, protocol: i32, fds: *mut [i32; 2]) -> i32 {
        let result = socketpair::real(family, kind, protocol, fds);
        for fd in fds.as_ref().filter(|_| result == 0).into_iter().flatten() {
            let flags = libc::O_RDWR | kind & (libc::SOCK_NONBLOCK | libc::SOCK_CLOEXEC);
            sim.devices.kernel.as_it_is(sim.scheduler).open(*fd, FdKind::PairedSocket, flags);
        }
        result
    }

    fn bind(sim, fd: i32, to: *const sockaddr, size: u32) -> i32 as Bind {
        sim.before_socket_use();
        let Some(socket) = Descriptor { sim, fd }.addressed(to) else {
            let result = bind::real(fd, to, size);
            if result == 0 { sim.outside.admission.binds_unix(sim.scheduler, fd); }
            return result;
        };
        nodes::uses_socket(sim);
        let result = sim.bind(socket, to);
        if result.is_ok() && !sim.devices.kernel.sockets[socket].is_stream() && address::read(to).is_some_and(|it| it.port() != 0) {
            nodes::serves(sim);
        }
        answer(result.map(|()| 0))
    }

    fn listen(sim, fd: i32, backlog: i32) -> i32 {
        let Some(socket) = sim.devices.kernel.socket(fd) else {
            // Others can see the file of a Unix socket that does not listen yet.
            sim.before_socket_use();
            return listen::real(fd, backlog);
        };
        let result = sim.devices.kernel.now(sim.scheduler).listen(socket, backlog);
        if result.is_ok() {
            sim.outside.has_new_listener(sim.scheduler, sim.devices);
            nodes::serves(sim);
        }
        answer(result.map(|()| 0))
    }

    fn connect(sim, fd: i32, to: *const sockaddr, size: u32) -> i32 as Connect {
        let site = sim.before_socket_use();
        nodes::uses_socket(sim);
        let Some(socket) = Descriptor { sim, fd }.addressed(to) else { return Descriptor { sim, fd }.connect_to_real(to, size) };
        answer(Descriptor { sim, fd }.connect(socket, to, size, site).map(|()| 0))
    } else {
        confined::check_address(to, size);
    }

    fn accept(sim, fd: i32, from: *mut sockaddr, size: *mut u32) -> i32 {
        let new = Descriptor { sim, fd }.accept(from, size, 0);
        sim.polled(new)
    }

    fn accept4(sim, fd: i32, from: *mut sockaddr, size: *mut u32, flags: i32) -> i32 {
        let new = Descriptor { sim, fd }.accept(from, size, flags);
        sim.polled(new)
    }

    fn shutdown(sim, fd: i32, how: i32) -> i32 {
        sim.before_socket_use();
        let Some(socket) = sim.devices.kernel.socket(fd) else { return sim.made_room(true, true, shutdown::real(fd, how)) };
        let result = sim.devices.kernel.now(sim.scheduler).shutdown(socket, how);
        sim.delivered_on(fd, answer(result.map(|()| 0)))
    }

    fn getsockname(sim, fd: i32, to: *mut sockaddr, size: *mut u32) -> i32 {
        let Some(socket) = sim.devices.kernel.socket(fd) else { return getsockname::real(fd, to, size) };
        if let Some(real) = sim.outside.unix_link(sim.devices, socket) { return getsockname::real(real, to, size); }
        let socket = &sim.devices.kernel.sockets[socket];
        address::write(socket.shown(socket.local), to, size)
    }

    fn getpeername(sim, fd: i32, to: *mut sockaddr, size: *mut u32) -> i32 {
        let Some(socket) = sim.devices.kernel.socket(fd) else { return getpeername::real(fd, to, size) };
        if let Some(real) = sim.outside.unix_link(sim.devices, socket) { return getpeername::real(real, to, size); }
        sim.devices.kernel.now(sim.scheduler);
        let socket = &sim.devices.kernel.sockets[socket];
        answer(socket.connected_peer().map(|peer| address::write(socket.shown(peer.address), to, size)).ok_or(libc::ENOTCONN))
    }

    fn setsockopt(sim, fd: i32, level: i32, name: i32, value: *const c_void, size: u32) -> i32 {
        let Some(socket) = sim.devices.kernel.socket(fd) else { return setsockopt::real(fd, level, name, value, size) };
        if let Some((.., option)) = REFUSED.iter().find(|it| (it.0, it.1) == (level, name)) {
            sim.refuse(&format!("`setsockopt` with `{option}`"));
        }
        // As on a kernel without segmentation offload.
        if level == libc::SOL_UDP {
            return fail(libc::ENOPROTOOPT);
        }
        let bytes = if value.is_null() { &[] } else { slice::from_raw_parts(value.cast(), size as usize) };
        if !is_plain_option(sim.devices.kernel.sockets[socket].is_stream(), (level, name), bytes) {
            Descriptor { sim, fd }.make_real();
        }
        let result = if sim.devices.kernel.descriptors.is_placeholder(fd) { 0 } else { setsockopt::real(fd, level, name, value, size) };
        if result == 0 && !value.is_null() {
            let now = sim.scheduler.clock.now();
            sim.devices.kernel.as_it_is(sim.scheduler).set_option(socket, (level, name), bytes.to_vec(), now);
        }
        result
    }

    fn getsockopt(sim, fd: i32, level: i32, name: i32, value: *mut c_void, size: *mut u32) -> i32 {
        let socket = sim.devices.kernel.socket(fd).filter(|_| level == libc::SOL_SOCKET);
        let number = match (socket, name) {
            (Some(socket), libc::SO_ERROR) => mem::take(&mut sim.devices.kernel.now(sim.scheduler).sockets[socket].error),
            (Some(socket), libc::SO_ACCEPTCONN) => sim.devices.kernel.now(sim.scheduler).sockets[socket].is_listening().into(),
            _ => {
                socket.inspect(|_| _ = sim.devices.kernel.now(sim.scheduler));
                Descriptor { sim, fd }.make_real();
                return getsockopt::real(fd, level, name, value, size);
            }
        };
        address::copy_out(&number, value.cast(), size)
    }
}
