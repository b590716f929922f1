//! TCP and UDP sockets are Unix sockets under IP addresses.
//!
//! Those deliver within the call that sends and have no timers, so they are repeatable, and no traffic leaves the test. The kernel
//! still provides descriptors, readiness and half-closing, so tokio, mio, socket2 and std all work on them.

use super::{
    address::{self, Endpoint, Name},
    errno, fail, frames, io,
    readiness::{Interest, is_blocking},
    transfer::{Outbox, Pending},
    turns::Sim,
};
use crate::{
    model::Wait,
    wire::{Fact, Fault, Kind, SOCKETS, Site},
};
use libc::{c_void, sockaddr};
use std::{
    collections::BTreeMap,
    io::Write as _,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    os::{fd::AsRawFd as _, unix::net::UnixStream},
    slice,
};

const FIRST_FREE_PORT: u16 = 49_152;

/// Linux's default.
const CONNECT_TIMEOUT: u64 = 127_000_000_000;

#[derive(Default)]
pub(super) struct Net {
    /// By inode, which duplicated descriptors share.
    sockets: BTreeMap<u64, Socket>,
    /// Options that a Unix socket does not have, by inode, level and name.
    options: BTreeMap<(u64, i32, i32), Vec<u8>>,
    /// By descriptor.
    pub(super) interests: BTreeMap<i32, Interest>,
    /// The hosts of all sockets, Unix sockets too, by descriptor.
    owners: BTreeMap<i32, usize>,
    pub(super) outboxes: Vec<Outbox>,
    ports: u16,
}

#[derive(Clone, Copy)]
pub(super) struct Socket {
    fd: i32,
    pub(super) is_stream: bool,
    /// The port is 0 until it is bound.
    pub(super) local: Endpoint,
    pub(super) peer: Option<Endpoint>,
    /// For the next call, or 0.
    pub(super) error: i32,
    /// TCP notices that its peer has closed only after one more write.
    pub(super) is_broken: bool,
}

impl Net {
    pub(super) fn socket(&mut self, fd: i32) -> Option<&mut Socket> {
        self.sockets.get_mut(&io::status(fd).st_ino)
    }

    fn add(&mut self, socket: Socket) -> i32 {
        if socket.fd >= 0 {
            self.sockets.insert(io::status(socket.fd).st_ino, socket);
        }
        socket.fd
    }

    unsafe fn bind(&mut self, fd: i32, mut local: Endpoint) -> i32 {
        if local.address.port() == 0 {
            local.address.set_port(FIRST_FREE_PORT + self.ports);
            self.ports = (self.ports + 1) % (u16::MAX - FIRST_FREE_PORT);
        }
        let result = libc::bind(fd, Name::of(local).pointer(), Name::SIZE);
        if let (0, Some(socket)) = (result, self.socket(fd)) {
            socket.local = local;
        }
        result
    }

    /// The socket, with a port.
    pub(super) unsafe fn bound(&mut self, fd: i32) -> Option<Socket> {
        let local = self.socket(fd)?.local;
        if local.address.port() == 0 {
            self.bind(fd, local);
        }
        self.socket(fd).copied()
    }

    /// Whether the connection was reset and has not reported it yet. The kernel does so if the peer closes with bytes unread.
    pub(super) unsafe fn is_reset(&mut self, fd: i32) -> bool {
        let mut ready = libc::pollfd { fd, events: 0, revents: 0 };
        libc::poll(&raw mut ready, 1, 0);
        self.socket(fd).is_some_and(|socket| socket.error == libc::ECONNRESET || ready.revents & libc::POLLERR != 0)
    }

    /// Both ends of a connection fail.
    pub(super) unsafe fn reset(&mut self, fd: i32, socket: &Socket) {
        let port = |end: Endpoint| (end.host, end.address.port());
        let ends = |it: &Socket| [Some(port(it.local)), it.peer.map(port)];
        for end in self.sockets.values_mut().filter(|it| ends(it).iter().all(|end| ends(socket).contains(end))) {
            (end.error, end.is_broken) = (libc::ECONNRESET, true);
        }
        libc::shutdown(fd, libc::SHUT_RDWR);
    }

    pub(super) fn close_all(&mut self, host: usize) {
        self.outboxes.retain(|outbox| outbox.host != host);
        for (fd, _) in self.owners.iter().filter(|(_, owner)| **owner == host) {
            // SAFETY: the descriptor stays open for its owner, as a copy of /dev/null.
            unsafe { libc::dup2(libc::STDIN_FILENO, *fd) };
        }
    }

    pub(super) fn forget(&mut self, fd: i32) {
        self.owners.remove(&fd);
        self.interests.remove(&fd);
    }
}

impl Sim {
    pub(super) fn before_socket_use(&mut self) -> Site {
        let site = frames::site();
        self.point(Kind::Write, Some(site).filter(|site| site.caller != 0), SOCKETS);
        site
    }

    /// Notes that a new socket closes when the running node crashes.
    fn own(&mut self, fd: i32) -> i32 {
        let host = self.model.me().host;
        self.net.owners.insert(fd, host);
        fd
    }

    /// Where `address` leads from the host of `socket`.
    pub(super) fn route(&mut self, socket: &Socket, address: SocketAddr) -> Option<Endpoint> {
        let host = self.model.hosts.route(socket.local.host, address.ip());
        if host.is_none() {
            self.model.learn(Fact::Unreachable, &address.to_string());
        }
        Some(Endpoint { host: host?, address })
    }

    unsafe fn connect(&mut self, socket: Socket, peer: Endpoint, site: Site) -> i32 {
        let outcomes = ["finds its connection refused", "gets no answer to its connect, as from a full backlog"];
        match (
            self.model.choose_fault(Fault::Drop, site, &outcomes),
            self.model.partition(socket.local.host, peer.host, site),
        ) {
            (0, None) => {}
            (1, _) => return fail(libc::ECONNREFUSED),
            _ => return self.time_out(socket),
        }
        for mut name in peer.receivers() {
            match libc::connect(socket.fd, name.pointer(), Name::SIZE) {
                0 => return 0,
                _ if errno() == libc::EAGAIN => return self.time_out(socket),
                _ => {}
            }
        }
        self.model.learn(Fact::Unreachable, &peer.address.to_string());
        fail(libc::ECONNREFUSED)
    }

    /// A connection is in progress while it is not writable. So the socket becomes a full one whose peer closes later.
    unsafe fn time_out(&mut self, socket: Socket) -> i32 {
        let deadline = self.model.clock.after(CONNECT_TIMEOUT);
        if is_blocking(socket.fd, 0) {
            self.block(Wait::Time, Some(deadline));
            return fail(libc::ETIMEDOUT);
        }
        let Ok((mut full, peer)) = UnixStream::pair() else { return -1 };
        while full.set_nonblocking(true).and_then(|()| full.write(&[0; 1 << 13])).is_ok() {}
        libc::dup2(full.as_raw_fd(), socket.fd);
        self.net.add(Socket { error: libc::ETIMEDOUT, ..socket });
        self.net.hold(peer.as_raw_fd(), socket.local.host, deadline, Pending::Shutdown(libc::SHUT_RDWR));
        fail(libc::EINPROGRESS)
    }

    unsafe fn accept(&mut self, fd: i32, from: *mut sockaddr, size: *mut u32, flags: i32) -> i32 {
        self.before_socket_use();
        if !self.await_if_blocking(fd, libc::POLLIN, 0) {
            return fail(libc::EAGAIN);
        }
        let Some(&mut listener) = self.net.socket(fd) else { return self.own(libc::accept4(fd, from, size, flags)) };
        let (mut name, mut length) = (Name::EMPTY, Name::SIZE);
        let fd = self.own(libc::accept4(fd, name.pointer(), &raw mut length, flags));
        let Some(peer) = name.endpoint() else { return fd };
        address::write(peer.seen_by(listener.local), from, size);
        self.net.add(Socket { fd, peer: Some(peer), ..listener })
    }
}

/// Whether the simulator keeps this option of an IP socket.
fn is_kept(level: i32, name: i32) -> bool {
    level != libc::SOL_SOCKET || name == libc::SO_REUSEPORT
}

wrap! {
    fn socket(sim, family: i32, kind: i32, protocol: i32) -> i32 {
        let ip: IpAddr = match family {
            libc::AF_INET => Ipv4Addr::UNSPECIFIED.into(),
            libc::AF_INET6 => Ipv6Addr::UNSPECIFIED.into(),
            _ => return sim.own(libc::socket(family, kind, protocol)),
        };
        let (fd, is_stream) = (sim.own(libc::socket(libc::AF_UNIX, kind, 0)), kind & 0xf == libc::SOCK_STREAM);
        let local = Endpoint { host: sim.model.me().host, address: (ip, 0).into() };
        sim.net.add(Socket { fd, is_stream, local, peer: None, error: 0, is_broken: false })
    }

    fn bind(sim, fd: i32, to: *const sockaddr, size: u32) -> i32 {
        sim.before_socket_use();
        let (Some(&mut socket), Some(address)) = (sim.net.socket(fd), address::read(to)) else { return libc::bind(fd, to, size) };
        match sim.route(&socket, address) {
            Some(local) if local.host == socket.local.host => sim.net.bind(fd, local),
            _ => fail(libc::EADDRNOTAVAIL),
        }
    }

    // TCP tries again after a full backlog and a Unix socket does not, so the backlog is as long as the kernel allows.
    fn listen(sim, fd: i32, backlog: i32) -> i32 {
        libc::listen(fd, sim.net.bound(fd).map_or(backlog, |_| i32::MAX))
    }

    fn connect(sim, fd: i32, to: *const sockaddr, size: u32) -> i32 {
        let site = sim.before_socket_use();
        let (Some(socket), Some(address)) = (sim.net.bound(fd), address::read(to)) else {
            let (result, mut peer) = (libc::connect(fd, to, size), libc::ucred { pid: 0, uid: 0, gid: 0 });
            libc::getsockopt(fd, libc::SOL_SOCKET, libc::SO_PEERCRED, (&raw mut peer).cast(), &mut (size_of_val(&peer) as u32));
            if ![0, libc::getpid()].contains(&peer.pid) {
                sim.end(Fact::Unsupported, "it talks to another process over a Unix socket");
            }
            return sim.delivered(result);
        };
        let Some(peer) = sim.route(&socket, address) else { return fail(libc::ENETUNREACH) };
        let result = if socket.is_stream { sim.connect(Socket { fd, ..socket }, peer, site) } else { 0 };
        if result == 0 {
            sim.net.add(Socket { fd, peer: Some(peer), ..socket });
        }
        sim.delivered(result)
    }

    fn accept(sim, fd: i32, from: *mut sockaddr, size: *mut u32) -> i32 {
        sim.accept(fd, from, size, 0)
    }

    fn accept4(sim, fd: i32, from: *mut sockaddr, size: *mut u32, flags: i32) -> i32 {
        sim.accept(fd, from, size, flags)
    }

    fn shutdown(sim, fd: i32, how: i32) -> i32 {
        sim.before_socket_use();
        if sim.net.is_reset(fd) {
            return fail(libc::ENOTCONN);
        }
        if let Some(socket) = sim.net.socket(fd).filter(|socket| socket.peer.is_some() && how != libc::SHUT_RD) {
            socket.is_broken = true;
            let host = socket.local.host;
            sim.net.hold(fd, host, 0, Pending::Shutdown(how));
            return sim.delivered(0);
        }
        sim.delivered(libc::shutdown(fd, how))
    }

    fn getsockname(sim, fd: i32, to: *mut sockaddr, size: *mut u32) -> i32 {
        let Some(&mut Socket { local, peer, .. }) = sim.net.socket(fd) else { return libc::getsockname(fd, to, size) };
        address::write(peer.map_or(local.address, |peer| local.seen_by(peer)), to, size)
    }

    fn getpeername(sim, fd: i32, to: *mut sockaddr, size: *mut u32) -> i32 {
        let Some(&mut Socket { local, peer, .. }) = sim.net.socket(fd) else { return libc::getpeername(fd, to, size) };
        peer.filter(|_| !sim.net.is_reset(fd)).map_or_else(|| fail(libc::ENOTCONN), |peer| address::write(peer.seen_by(local), to, size))
    }

    fn setsockopt(sim, fd: i32, level: i32, name: i32, value: *const c_void, size: u32) -> i32 {
        // Segmentation offload has to fail, or datagrams would arrive joined.
        if sim.net.socket(fd).is_none() || !is_kept(level, name) || level == libc::SOL_UDP || value.is_null() {
            return libc::setsockopt(fd, level, name, value, size);
        }
        sim.net.options.insert((io::status(fd).st_ino, level, name), slice::from_raw_parts(value.cast(), size as usize).to_vec());
        0
    }

    fn getsockopt(sim, fd: i32, level: i32, name: i32, value: *mut c_void, size: *mut u32) -> i32 {
        match sim.net.socket(fd) {
            Some(_) if is_kept(level, name) => {
                let kept = sim.net.options.get(&(io::status(fd).st_ino, level, name));
                address::copy_out(kept.map_or(&[0; 4][..], Vec::as_slice), value.cast(), size)
            }
            Some(socket) if name == libc::SO_ERROR => address::copy_out(&std::mem::take(&mut socket.error), value.cast(), size),
            _ => libc::getsockopt(fd, level, name, value, size),
        }
    }
}
