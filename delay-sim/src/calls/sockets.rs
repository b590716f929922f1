//! The calls that set up TCP and UDP sockets, led to the simulated kernel. Unix sockets within the test are the real ones.
//! Only `real/outside/links.rs` lets traffic leave the test.

use super::{confined, descriptors::Descriptor};
use crate::{
    access::Address,
    devices::incident::Call,
    kernel::{Answer, Endpoint, Object, Socket},
    machine::errno::{answer, fail},
    real::{
        address,
        descriptor::{self, at_once, is_blocking, is_ready},
    },
    turns::{Sim, incident::Faults},
    wire::{Disruption, End, Fact, Fault, Site},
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
        let socket = self.sim.scheduler.kernel.socket(fd);
        if socket.is_none()
            && address::read(to).is_some()
            && descriptor::status(fd).st_mode & libc::S_IFMT == libc::S_IFSOCK
        {
            self.sim.end(End::Unsupported, "it has an IP socket that does not come from libc's `socket`");
        }
        socket
    }

    /// # Safety
    /// `to` is null, or points to a whole socket address of `size` bytes.
    unsafe fn connect(&mut self, socket: usize, to: *const sockaddr, size: u32, site: Site) -> Result<(), i32> {
        let (host, is_stream) =
            (self.sim.scheduler.kernel.sockets[socket].host, self.sim.scheduler.kernel.sockets[socket].is_stream());
        if !is_stream {
            let is_undone = to.as_ref().is_some_and(|to| i32::from(to.sa_family) == libc::AF_UNSPEC);
            let peer = if is_undone {
                None
            } else {
                Some(self.sim.devices.hosts.destination(self.sim.scheduler, socket, address::read(to))?)
            };
            return self.sim.scheduler.kernel_now().associate(socket, peer);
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
        let peer = self.sim.devices.hosts.destination(self.sim.scheduler, socket, address::read(to))?;
        let injected = Faults::of(self.sim).inject_before(Call::Connect(peer.host)).map(|it| it.disruption);
        self.sim.devices.hosts.offer_partial_partition(self.sim.scheduler, host, peer.host, site);
        let outcomes = ["finds its connection refused", "gets no answer to its connect, as from a full backlog"];
        let answer = match (
            self.sim.scheduler.choose_fault(Fault::Drop, site, &outcomes),
            self.sim.devices.hosts.offer_partition(self.sim.scheduler, host, peer.host, site),
        ) {
            _ if injected == Some(Disruption::Drop) => Answer::Refusal,
            (0, None) if injected.is_none() => Answer::Usual,
            (1, _) => Answer::Refusal,
            _ => Answer::Silence,
        };
        self.sim.devices.race.connects(self.sim.scheduler, Some(peer.address));
        let is_own_port = self.sim.scheduler.kernel.was_bound(peer.address.port());
        let result = self.sim.scheduler.kernel_now().connect(socket, peer, answer);
        let (kernel, port) = (&self.sim.scheduler.kernel, peer.address.port());
        let may_be_outside = peer.address.ip().is_loopback() && port != 0 && !is_own_port;
        if may_be_outside && answer == Answer::Usual && kernel.sockets[socket].error == libc::ECONNREFUSED {
            self.sim.outside.refuses(self.sim.scheduler, self.sim.devices, &peer.address.to_string());
        }
        self.sim.outside.deliver_rechecking(self.sim.scheduler);
        if result == Err(libc::EINPROGRESS) && self.is_blocking(0) && self.await_events(libc::POLLOUT) {
            return self.sim.scheduler.kernel_now().connect(socket, peer, answer);
        }
        result
    }

    /// # Safety
    /// `from` is null, or can be written for `*size` bytes.
    unsafe fn accept(&mut self, from: *mut sockaddr, size: *mut u32, flags: i32) -> i32 {
        let fd = self.fd;
        self.sim.before_socket_use();
        self.inherit();
        let Some(listener) = self.sim.scheduler.kernel.socket(fd) else {
            let accept = |sim: &mut Sim| match at_once(fd, || accept4::real(fd, from, size, flags) as isize) {
                // Only who would wait learns of a `shutdown`.
                Err(libc::EAGAIN) if is_blocking(fd, 0) && is_ready(&sim.scheduler.kernel, fd, libc::POLLRDHUP) => {
                    Err(libc::EINVAL)
                }
                result => result,
            };
            let accepted = answer(
                self.retry(libc::POLLIN, 0, accept)
                    .map(|new| self.sim.files.owns_socket(self.sim.scheduler, new as i32)),
            );
            return self.sim.made_room(true, accepted);
        };
        let accepted = self.retry(libc::POLLIN, 0, |sim| sim.scheduler.kernel_now().accept(listener));
        answer(accepted.map(|accepted| {
            let new = &self.sim.scheduler.kernel.sockets[accepted];
            let fd = socket::real(if new.is_v6 { libc::AF_INET6 } else { libc::AF_INET }, libc::SOCK_STREAM | flags, 0);
            for ((level, name), value) in new.options.iter().filter(|_| fd >= 0) {
                setsockopt::real(fd, *level, *name, value.as_ptr().cast(), value.len() as u32);
            }
            new.peer.map(|peer| address::write(new.shown(peer.address), from, size));
            self.sim.scheduler.kernel.sockets[accepted].never_blocks = flags & libc::SOCK_NONBLOCK != 0;
            self.sim.scheduler.kernel.open(fd, Object::Socket(accepted))
        }))
    }

    /// # Safety
    /// `to` is null, or points to a whole socket address of `size` bytes.
    unsafe fn connect_to_real(&mut self, to: *const sockaddr, size: u32) -> i32 {
        let fd = self.fd;
        if let Some(name) = address::read_unix(to, size).filter(|name| !self.sim.outside.is_own_socket(name)) {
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

impl Sim {
    /// # Safety
    /// `to` is null, or points to a socket address of its family's size.
    unsafe fn bind(&mut self, socket: usize, to: *const sockaddr) -> Result<(), i32> {
        let me = &self.scheduler.kernel.sockets[socket];
        let address: SocketAddr = match address::read(to) {
            Some(address) if address.is_ipv6() == me.is_v6 => address,
            _ => return Err(if me.is_v6 { libc::EINVAL } else { libc::EAFNOSUPPORT }),
        };
        if self.devices.hosts.route(me.host, address.ip()) != Some(me.host) {
            self.scheduler.facts.learn(Fact::Unreachable, &address.to_string());
            return Err(libc::EADDRNOTAVAIL);
        }
        if address.port() != 0 {
            self.scheduler.facts.learn_item(Fact::Binds, &Address::Tcp(address).binding());
            return self.scheduler.kernel_now().bind(socket, address);
        }
        self.scheduler.kernel.seekers.push(socket);
        let port = if self.outside.access.has_real_ports { real_free_port() } else { 0 };
        self.scheduler.kernel_now().bind(socket, (address.ip(), port).into())
    }
}

wrap! {
    @kernel

    fn socket(sim, family: i32, kind: i32, protocol: i32) -> i32 {
        let any: IpAddr = match family {
            libc::AF_INET => Ipv4Addr::UNSPECIFIED.into(),
            libc::AF_INET6 => Ipv6Addr::UNSPECIFIED.into(),
            libc::AF_UNIX | libc::AF_NETLINK => return sim.files.owns_socket(sim.scheduler, socket::real(family, kind, protocol)),
            _ => sim.refuse("`socket` with neither `AF_INET`, `AF_INET6` nor `AF_UNIX`"),
        };
        let is_stream = match (kind & 0xf, protocol) {
            (libc::SOCK_STREAM, 0 | libc::IPPROTO_TCP) => true,
            (libc::SOCK_DGRAM, 0 | libc::IPPROTO_UDP) => false,
            _ => sim.refuse("`socket` for neither `TCP` nor `UDP`"),
        };
        let host = sim.scheduler.me().host;
        let socket = sim.scheduler.kernel.add_socket(Socket::new(host, any, is_stream));
        sim.scheduler.kernel.sockets[socket].never_blocks = kind & libc::SOCK_NONBLOCK != 0;
        sim.scheduler.kernel.open(socket::real(family, kind, protocol), Object::Socket(socket))
    }

    fn bind(sim, fd: i32, to: *const sockaddr, size: u32) -> i32 as Bind {
        sim.before_socket_use();
        let Some(socket) = Descriptor { sim, fd }.addressed(to) else {
            let result = bind::real(fd, to, size);
            if result == 0 { sim.outside.binds_unix(sim.scheduler, fd); }
            return result;
        };
        answer(sim.bind(socket, to).map(|()| 0))
    }

    fn listen(sim, fd: i32, backlog: i32) -> i32 {
        let Some(socket) = sim.scheduler.kernel.socket(fd) else {
            // Others can see the file of a Unix socket that does not listen yet.
            sim.before_socket_use();
            return listen::real(fd, backlog);
        };
        answer(sim.scheduler.kernel_now().listen(socket, backlog).map(|()| 0))
    }

    fn connect(sim, fd: i32, to: *const sockaddr, size: u32) -> i32 as Connect {
        let site = sim.before_socket_use();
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
        let Some(socket) = sim.scheduler.kernel.socket(fd) else { return sim.made_room(true, shutdown::real(fd, how)) };
        let result = sim.scheduler.kernel_now().shutdown(socket, how);
        sim.delivered_on(fd, answer(result.map(|()| 0)))
    }

    fn getsockname(sim, fd: i32, to: *mut sockaddr, size: *mut u32) -> i32 {
        let Some(socket) = sim.scheduler.kernel.socket(fd) else { return getsockname::real(fd, to, size) };
        if let Some(real) = sim.outside.unix_link(sim.devices, socket) { return getsockname::real(real, to, size); }
        let socket = &sim.scheduler.kernel.sockets[socket];
        address::write(socket.shown(socket.local), to, size)
    }

    fn getpeername(sim, fd: i32, to: *mut sockaddr, size: *mut u32) -> i32 {
        let Some(socket) = sim.scheduler.kernel.socket(fd) else { return getpeername::real(fd, to, size) };
        if let Some(real) = sim.outside.unix_link(sim.devices, socket) { return getpeername::real(real, to, size); }
        let socket = &sim.scheduler.kernel_now().sockets[socket];
        answer(socket.connected_peer().map(|peer| address::write(socket.shown(peer.address), to, size)).ok_or(libc::ENOTCONN))
    }

    fn setsockopt(sim, fd: i32, level: i32, name: i32, value: *const c_void, size: u32) -> i32 {
        let Some(socket) = sim.scheduler.kernel.socket(fd) else { return setsockopt::real(fd, level, name, value, size) };
        if let Some((.., option)) = REFUSED.iter().find(|it| (it.0, it.1) == (level, name)) {
            sim.refuse(&format!("`setsockopt` with `{option}`"));
        }
        // As on a kernel without segmentation offload.
        let result = if level == libc::SOL_UDP { fail(libc::ENOPROTOOPT) } else { setsockopt::real(fd, level, name, value, size) };
        if result == 0 && !value.is_null() {
            let value = slice::from_raw_parts(value.cast(), size as usize).to_vec();
            let (now, kernel) = (sim.scheduler.clock.now(), &mut sim.scheduler.kernel);
            kernel.set_option(socket, (level, name), value, now);
        }
        result
    }

    fn getsockopt(sim, fd: i32, level: i32, name: i32, value: *mut c_void, size: *mut u32) -> i32 {
        let socket = sim.scheduler.kernel.socket(fd).filter(|_| level == libc::SOL_SOCKET);
        let number = match (socket.map(|socket| &mut sim.scheduler.kernel_now().sockets[socket]), name) {
            (Some(socket), libc::SO_ERROR) => mem::take(&mut socket.error),
            (Some(socket), libc::SO_ACCEPTCONN) => socket.is_listening().into(),
            _ => return getsockopt::real(fd, level, name, value, size),
        };
        address::copy_out(&number, value.cast(), size)
    }
}
