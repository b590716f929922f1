//! Which socket may have an address, and which one gets what is sent there.
//!
//! Each host has its own ports, unless the test has called `Node::share_loopback`. Then all hosts share one set of ports, as the
//! servers in one process do, and a packet goes to the host that has bound its address last.

use super::{Kernel, Socket};
use crate::wire::mix;
use std::{
    collections::BTreeMap,
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
};

const FIRST_FREE_PORT: u16 = 49_152;
const FREE_PORTS: u16 = u16::MAX - FIRST_FREE_PORT;
const FIRST_ADDRESS: Ipv4Addr = Ipv4Addr::new(10, 77, 0, 1);

/// An address on a host.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) struct Endpoint {
    pub(crate) host: usize,
    pub(crate) address: SocketAddr,
}

fn loopback(like: IpAddr) -> IpAddr {
    if like.is_ipv4() { Ipv4Addr::LOCALHOST.into() } else { Ipv6Addr::LOCALHOST.into() }
}

impl Endpoint {
    /// Where a packet for `address` goes: the unspecified address means loopback.
    pub(crate) fn destination(host: usize, address: SocketAddr) -> Self {
        let ip = address.ip().to_canonical();
        Self { host, address: (if ip.is_unspecified() { loopback(ip) } else { ip }, address.port()).into() }
    }
}

impl Socket {
    pub(crate) fn takes(&self, ip: IpAddr) -> bool {
        match self.local.ip() {
            IpAddr::V4(Ipv4Addr::UNSPECIFIED) => ip.is_ipv4(),
            IpAddr::V6(Ipv6Addr::UNSPECIFIED) => ip.is_ipv6() || !self.is_v6_only(),
            own => own == ip,
        }
    }

    pub(crate) fn is_v6_only(&self) -> bool {
        self.option(libc::IPPROTO_IPV6, libc::IPV6_V6ONLY, 0) != 0
    }

    fn conflicts_with(&self, other: &Self) -> bool {
        let both = |name| [self, other].iter().all(|it| it.option(libc::SOL_SOCKET, name, 0) != 0);
        (self.takes(other.local.ip()) || other.takes(self.local.ip()))
            && !both(libc::SO_REUSEPORT)
            && (!both(libc::SO_REUSEADDR) || other.is_listening())
    }

    /// The address that a packet from here to `to` carries.
    pub(super) fn source(&self, to: Endpoint) -> Endpoint {
        let ip = match (self.local.ip(), to.address.ip()) {
            (own, _) if !own.is_unspecified() => own,
            (_, theirs) if theirs.is_loopback() => loopback(theirs),
            _ => address_of(self.host),
        };
        Endpoint { host: self.host, address: (ip, self.local.port()).into() }
    }

    /// `address` in the family of this socket.
    pub(crate) fn shown(&self, address: SocketAddr) -> SocketAddr {
        match address.ip() {
            IpAddr::V4(ip) if self.is_v6 => (ip.to_ipv6_mapped(), address.port()).into(),
            _ => address,
        }
    }
}

/// A port, whether it is for TCP, and an IP address.
type Binding = (u16, bool, IpAddr);

/// For each address that was ever bound, the host that has bound it last.
#[derive(Default)]
pub(super) struct Owners(BTreeMap<Binding, usize>);

impl Owners {
    fn of_port(&self, port: u16) -> impl Iterator<Item = (Binding, usize)> {
        let from_port = self.0.range((port, false, Ipv4Addr::UNSPECIFIED.into())..);
        from_port.take_while(move |(binding, _)| binding.0 == port).map(|(binding, host)| (*binding, *host))
    }

    fn add(&mut self, socket: &Socket) {
        let (port, is_stream, ip) = (socket.local.port(), socket.is_stream(), socket.local.ip());
        if ip.is_unspecified() {
            // Packets for a particular IP would otherwise still go to an earlier owner.
            let replaced: Vec<_> = self.of_port(port).filter(|(binding, _)| binding.1 == is_stream).collect();
            self.0.extend(replaced.into_iter().map(|(binding, _)| (binding, socket.host)));
        }
        self.0.insert((port, is_stream, ip), socket.host);
    }

    fn host_of(&self, is_stream: bool, address: SocketAddr) -> Option<usize> {
        let takes = |(_, is_tcp, ip): Binding| is_tcp == is_stream && (ip == address.ip() || ip.is_unspecified());
        let owners = self.of_port(address.port()).filter(|(binding, _)| takes(*binding));
        owners.min_by_key(|(binding, _)| binding.2.is_unspecified()).map(|(_, host)| host)
    }
}

impl Kernel {
    /// The host in whose set of ports `host` binds.
    fn namespace(&self, host: usize) -> usize {
        if self.shares_ports { 0 } else { host }
    }

    fn key(&self, socket: usize) -> (usize, bool, u16) {
        let socket = &self.sockets[socket];
        (self.namespace(socket.host), socket.is_stream(), socket.local.port())
    }

    /// If the hosts share their ports, redirects `to` to the host that has bound its address last, even if that host is down.
    pub(crate) fn with_owner(&self, is_stream: bool, to: Endpoint) -> Endpoint {
        let owner = self.shares_ports.then(|| self.owners.host_of(is_stream, to.address)).flatten();
        owner.map_or(to, |host| Endpoint { host, ..to })
    }

    /// A process of `host` uses `socket`. If the hosts share their ports, a node takes over a listener or a UDP socket that the
    /// test has bound for it, which is how tests give their servers free ports.
    pub(crate) fn inherit(&mut self, socket: usize, host: usize) {
        let me = &mut self.sockets[socket];
        let is_server = me.is_listening() || !me.is_stream() && me.local.port() != 0;
        if self.shares_ports && me.host == 0 && host != 0 && is_server {
            (me.host, me.is_inherited) = (host, true);
            self.owners.add(&self.sockets[socket]);
            self.move_backlog(socket);
        }
    }

    pub(super) fn is_taken(&self, socket: usize) -> bool {
        let (me, others) = (&self.sockets[socket], self.ports.get(&self.key(socket)));
        others.into_iter().flatten().any(|other| *other != socket && me.conflicts_with(&self.sockets[*other]))
    }

    pub(crate) fn bind(&mut self, socket: usize, address: SocketAddr) -> Result<(), i32> {
        let (host, is_stream, 0) = self.key(socket) else { return Err(libc::EINVAL) };
        let mut free = (0..FREE_PORTS).map(|_| {
            self.ports_given = (self.ports_given + 1) % FREE_PORTS;
            FIRST_FREE_PORT + self.ports_given
        });
        let port = match address.port() {
            0 => free.find(|port| !self.ports.contains_key(&(host, is_stream, *port))).ok_or(libc::EADDRINUSE)?,
            port => port,
        };
        let before = std::mem::replace(&mut self.sockets[socket].local, (address.ip().to_canonical(), port).into());
        if self.is_taken(socket) {
            self.sockets[socket].local = before;
            return Err(libc::EADDRINUSE);
        }
        self.enter_port(socket);
        self.owners.add(&self.sockets[socket]);
        Ok(())
    }

    pub(crate) fn was_bound(&self, port: u16) -> bool {
        self.owners.of_port(port).next().is_some()
    }

    /// Whether the program has bound a free port and closed it again, which is how tests find a port for another process.
    pub(crate) fn has_released_a_free_port(&self) -> bool {
        let is_open = |socket| self.descriptors.iter().any(|(fd, _)| self.socket(fd) == Some(socket));
        !self.seekers.iter().copied().all(is_open)
    }

    /// Whether `host` listens or has a socket on a port of its own choice, as servers do and clients do not.
    pub(crate) fn has_server(&self, host: usize) -> bool {
        let mut bound = self.ports.values().flatten().map(|socket| &self.sockets[*socket]);
        bound.any(|it| it.host == host && (it.is_listening() || it.local.port() < FIRST_FREE_PORT))
    }

    pub(crate) fn has_listener(&self, at: Endpoint) -> bool {
        at.address.ip().is_loopback() && self.receiver(true, at, at).is_some()
    }

    pub(super) fn enter_port(&mut self, socket: usize) {
        self.ports.entry(self.key(socket)).or_default().push(socket);
    }

    /// Gives the socket a port if it has none.
    pub(super) fn autobind(&mut self, socket: usize) -> Result<(), i32> {
        let local = self.sockets[socket].local;
        if local.port() == 0 { self.bind(socket, local) } else { Ok(()) }
    }

    pub(super) fn unbind(&mut self, socket: usize) {
        let key = self.key(socket);
        let sockets = self.ports.entry(key).or_default();
        sockets.retain(|other| *other != socket);
        if sockets.is_empty() {
            self.ports.remove(&key);
        }
    }

    /// The listener or the UDP socket for a packet: the most particular one, and of those the newest. Those that share
    /// their port by `SO_REUSEPORT` share its senders too.
    pub(super) fn receiver(&self, is_stream: bool, from: Endpoint, to: Endpoint) -> Option<usize> {
        let takes = |socket: &usize| {
            let socket = &self.sockets[*socket];
            let is_peer = |peer: Endpoint| peer == from || self.shares_ports && peer.address == from.address;
            let is_open = if is_stream { socket.is_listening() } else { socket.peer.is_none_or(is_peer) };
            is_open && socket.takes(to.address.ip())
        };
        let rank = |socket: &usize| {
            let me @ Socket { local, peer, is_v6, .. } = &self.sockets[*socket];
            let shares = me.option(libc::SOL_SOCKET, libc::SO_REUSEPORT, 0) != 0;
            let lot = shares.then(|| mix(from.address.port().into(), *socket as u64));
            (!local.ip().is_unspecified(), peer.is_some(), !is_v6, lot)
        };
        self.ports
            .get(&(self.namespace(to.host), is_stream, to.address.port()))?
            .iter()
            .copied()
            .filter(takes)
            .max_by_key(rank)
    }
}

/// Gives a `socket` of the test's host to `host`, with its connection or its backlog. The hosts share their ports.
pub(crate) fn move_socket(kernel: &mut Kernel, socket: usize, host: usize) {
    kernel.sockets[socket].host = host;
    if kernel.sockets[socket].local.port() != 0 {
        kernel.owners.add(&kernel.sockets[socket]);
    }
    kernel.move_backlog(socket);
    if let Some(other) = kernel.sockets[socket].other_end() {
        kernel.sockets[other].peer = kernel.sockets[other].peer.map(|peer| Endpoint { host, ..peer });
    }
    // A connected UDP socket has remembered the host of its peer.
    for other in 0..kernel.sockets.len() {
        let peer = kernel.sockets[other].peer.filter(|_| !kernel.sockets[other].is_stream());
        kernel.sockets[other].peer = peer.map(|peer| kernel.with_owner(false, peer)).or(kernel.sockets[other].peer);
    }
}

/// The IP address of a simulated host.
pub(crate) fn address_of(host: usize) -> IpAddr {
    Ipv4Addr::from_bits(FIRST_ADDRESS.to_bits() + host as u32).into()
}
