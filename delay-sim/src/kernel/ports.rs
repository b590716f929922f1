//! Which socket may have an address, and which one gets what is sent there.

use super::{Kernel, Socket};
use crate::wire::mix;
use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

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
    fn key(&self) -> (usize, bool, u16) {
        (self.host, self.is_stream(), self.local.port())
    }

    fn takes(&self, ip: IpAddr) -> bool {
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

impl Kernel {
    pub(super) fn is_taken(&self, socket: usize) -> bool {
        let (me, others) = (&self.sockets[socket], self.ports.get(&self.sockets[socket].key()));
        others.into_iter().flatten().any(|other| *other != socket && me.conflicts_with(&self.sockets[*other]))
    }

    pub(crate) fn bind(&mut self, socket: usize, address: SocketAddr) -> Result<(), i32> {
        let (host, is_stream, 0) = self.sockets[socket].key() else { return Err(libc::EINVAL) };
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
        self.ports_used.insert(port);
        Ok(())
    }

    pub(crate) fn was_bound(&self, port: u16) -> bool {
        self.ports_used.contains(&port)
    }

    /// Whether the program has bound a free port and closed it again, which is how tests find a port for another process.
    pub(crate) fn has_released_a_free_port(&self) -> bool {
        self.seekers.iter().any(|socket| self.references.get(&super::Object::Socket(*socket)) == Some(&0))
    }

    /// Whether `host` has a socket on a port of its own choice, as servers have and clients do not.
    pub(crate) fn has_server(&self, host: usize) -> bool {
        [false, true].iter().any(|is_stream| {
            self.ports.range((host, *is_stream, 1)..(host, *is_stream, FIRST_FREE_PORT)).next().is_some()
        })
    }

    pub(crate) fn has_listener(&self, at: Endpoint) -> bool {
        at.address.ip().is_loopback() && self.receiver(true, at, at).is_some()
    }

    pub(super) fn enter_port(&mut self, socket: usize) {
        self.ports.entry(self.sockets[socket].key()).or_default().push(socket);
    }

    /// Gives the socket a port if it has none.
    pub(super) fn autobind(&mut self, socket: usize) -> Result<(), i32> {
        let local = self.sockets[socket].local;
        if local.port() == 0 { self.bind(socket, local) } else { Ok(()) }
    }

    pub(super) fn unbind(&mut self, socket: usize) {
        let key = self.sockets[socket].key();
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
            let is_open = if is_stream { socket.is_listening() } else { socket.peer.is_none_or(|peer| peer == from) };
            is_open && socket.takes(to.address.ip())
        };
        let rank = |socket: &usize| {
            let me @ Socket { local, peer, is_v6, .. } = &self.sockets[*socket];
            let shares = me.option(libc::SOL_SOCKET, libc::SO_REUSEPORT, 0) != 0;
            let lot = shares.then(|| mix(from.address.port().into(), *socket as u64));
            (!local.ip().is_unspecified(), peer.is_some(), !is_v6, lot)
        };
        self.ports.get(&(to.host, is_stream, to.address.port()))?.iter().copied().filter(takes).max_by_key(rank)
    }
}

/// The IP address of a simulated host.
pub(crate) fn address_of(host: usize) -> IpAddr {
    Ipv4Addr::from_bits(FIRST_ADDRESS.to_bits() + host as u32).into()
}
