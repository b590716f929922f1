//! Simulates the parts of Linux that have timers of their own or reach other machines: TCP, UDP, timerfd, and epoll over these.
//! In an incident, the eventfds that wake runtimes are simulated too.
//!
//! Start with `descriptors.rs`, whose table says which number stands for which object. Everything that is sent arrives
//! within the call that sends it, as on loopback, unless a fault or latency holds it back. Errors are values of `errno`.
//! The test `kernel` of `cargo-delay/tests/unchanged` compares random sequences of calls with the real kernel.

#![expect(clippy::cast_sign_loss, reason = "libc's flags are signed")]

mod counter;
pub(crate) mod descriptors;
mod epoll;
mod links;
mod ports;
mod tcp;
pub(crate) mod timeline;
mod timer;
mod udp;

pub(crate) use counter::Counter;
use descriptors::{Descriptors, FdKind};
use epoll::Epoll;
use links::Links;
pub(crate) use links::{Barrier, Link};
pub(crate) use ports::{Endpoint, address_of, move_socket};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    net::{IpAddr, SocketAddr},
};
pub(crate) use tcp::Answer;
use tcp::Stream;
use timer::Timer;
pub(crate) use udp::Datagram;

pub(crate) const IN: u32 = (libc::EPOLLIN | libc::EPOLLRDNORM) as u32;
pub(crate) const OUT: u32 = (libc::EPOLLOUT | libc::EPOLLWRNORM) as u32;
pub(crate) const ERR: u32 = libc::EPOLLERR as u32;
pub(crate) const HUP: u32 = libc::EPOLLHUP as u32;
const RDHUP: u32 = libc::EPOLLRDHUP as u32;
const ANY: u32 = u32::MAX;

/// What a descriptor stands for, by its index.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Object {
    Socket(usize),
    Timer(usize),
    Counter(usize),
    Epoll(usize),
}

/// Something that happens at its time.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Due {
    Timer(usize),
    /// A socket sends its SYN again, after so many tries.
    Syn(usize, usize),
    /// The network releases the segments of a socket that it has held back.
    Release(usize),
    /// The retransmission or keepalive timer of a socket expires.
    Connection(usize),
}

#[expect(clippy::struct_excessive_bools, reason = "independent flags, as in the kernel")]
pub(crate) struct Socket {
    pub(crate) host: usize,
    pub(crate) is_v6: bool,
    /// An IPv4 address stands as such, also in an IPv6 socket. The port is 0 until it is bound.
    pub(crate) local: SocketAddr,
    pub(crate) peer: Option<Endpoint>,
    /// For the next call, or 0.
    pub(crate) error: i32,
    /// Those that the program has set, by level and name.
    pub(crate) options: BTreeMap<(i32, i32), Vec<u8>>,
    is_read_shut: bool,
    is_write_shut: bool,
    /// The test has bound this socket and handed it to a node. The test may still have a copy, so a crash leaves the socket open.
    is_inherited: bool,
    /// `None` for UDP.
    stream: Option<Stream>,
    datagrams: VecDeque<Datagram>,
}

impl Socket {
    pub(crate) fn new(host: usize, any: IpAddr, is_stream: bool) -> Self {
        let (peer, error, options, is_read_shut, is_write_shut, is_inherited, datagrams) = Default::default();
        let (is_v6, local, stream) = (any.is_ipv6(), (any, 0).into(), is_stream.then(Stream::default));
        Self { host, is_v6, local, peer, error, options, is_read_shut, is_write_shut, is_inherited, stream, datagrams }
    }

    pub(crate) fn is_stream(&self) -> bool {
        self.stream.is_some()
    }

    /// The `nth` number of an option, or 0.
    pub(crate) fn option(&self, level: i32, name: i32, nth: usize) -> i32 {
        let Some(bytes) = self.options.get(&(level, name)).and_then(|bytes| bytes.get(4 * nth..)) else { return 0 };
        bytes
            .first_chunk()
            .map_or_else(|| bytes.first().map_or(0, |byte| (*byte).into()), |int| i32::from_ne_bytes(*int))
    }

    fn take_error(&mut self) -> Result<(), i32> {
        match std::mem::take(&mut self.error) {
            0 => Ok(()),
            error => Err(error),
        }
    }

    fn shut(&mut self, how: i32) {
        self.is_read_shut |= how != libc::SHUT_WR;
        self.is_write_shut |= how != libc::SHUT_RD;
    }
}

#[derive(Default)]
pub(crate) struct Kernel {
    pub(crate) descriptors: Descriptors,
    pub(crate) sockets: Vec<Socket>,
    timers: Vec<Timer>,
    /// The values of the eventfds.
    counters: Vec<u64>,
    pub(crate) epolls: Vec<Epoll>,
    /// Objects, the epolls that watch them, and under which descriptors.
    watchers: BTreeSet<(Object, usize, i32)>,
    /// The bound sockets by host, whether it is TCP, and port. If the hosts share their ports, the host is always 0.
    ports: BTreeMap<(usize, bool, u16), Vec<usize>>,
    ports_given: u16,
    owners: ports::Owners,
    /// The test has called `Node::share_loopback`.
    pub(crate) shares_ports: bool,
    /// The sockets for which the program has asked for any free port.
    pub(crate) seekers: Vec<usize>,
    pub(crate) links: Links,
    /// Only a narrated execution has one.
    pub(crate) timeline: Option<Box<timeline::Timeline>>,
    agenda: BTreeSet<(u64, Due)>,
    now: u64,
}

impl Kernel {
    pub(crate) fn object(&self, fd: i32) -> Option<Object> {
        if let FdKind::Simulated(object) = self.descriptors.kind(fd) { Some(object) } else { None }
    }

    pub(crate) fn socket(&self, fd: i32) -> Option<usize> {
        if let Some(Object::Socket(socket)) = self.object(fd) { Some(socket) } else { None }
    }

    pub(crate) fn add_socket(&mut self, socket: Socket) -> usize {
        self.sockets.push(socket);
        self.sockets.len() - 1
    }

    /// Returns `fd`, which has a new description of this `kind` unless it is an error. `flags` are those of `open`.
    pub(crate) fn open(&mut self, fd: i32, kind: FdKind, flags: i32) -> i32 {
        if fd >= 0 {
            self.close(fd);
            self.descriptors.add(fd, kind, flags);
        }
        fd
    }

    /// Returns `copy`, which shares the description of `fd` unless it is an error.
    pub(crate) fn copy(&mut self, fd: i32, copy: i32, closes_on_exec: bool) -> i32 {
        if copy >= 0 && copy != fd {
            self.close(copy);
            self.descriptors.add_copy(fd, copy, closes_on_exec);
        }
        copy
    }

    pub(crate) fn close(&mut self, fd: i32) {
        if self.object(fd).is_none() {
            self.unwatch_real(fd);
        }
        let kind = self.descriptors.remove(fd);
        self.destroy(kind);
    }

    /// Ends the object of a description of this `kind`, which has no descriptor any more.
    fn destroy(&mut self, kind: Option<FdKind>) {
        let Some(FdKind::Simulated(object)) = kind else { return };
        self.unwatch(object);
        match object {
            Object::Socket(socket) => self.release(socket),
            Object::Timer(timer) => self.set_timer(timer, None, 0),
            Object::Counter(_) => {}
            Object::Epoll(epoll) => self.close_epoll(epoll),
        }
    }

    /// Closes a socket that has no descriptor any more, or never had one.
    pub(crate) fn release(&mut self, socket: usize) {
        self.unbind(socket);
        self.sockets[socket].datagrams.clear();
        if self.sockets[socket].is_stream() {
            self.hang_up(socket);
        }
    }

    /// The process of `host` is killed.
    pub(crate) fn kill(&mut self, host: usize) {
        let is_owned = |socket: &Socket| socket.host == host && !socket.is_inherited;
        let fds = self.descriptors.iter().map(|(fd, _)| fd);
        for fd in
            fds.filter(|fd| self.socket(*fd).is_some_and(|socket| is_owned(&self.sockets[socket]))).collect::<Vec<_>>()
        {
            let kind = self.descriptors.kill(fd, libc::S_IFSOCK);
            self.destroy(kind);
        }
    }

    pub(crate) fn next_due(&self) -> Option<u64> {
        let arrival = self.links.in_flight.first_key_value().map(|((time, _), _)| *time);
        self.agenda.first().map(|(time, _)| *time).into_iter().chain(arrival).min()
    }

    pub(crate) fn advance(&mut self, now: u64) {
        self.now = now;
        while self.next_due().is_some_and(|time| time <= now) {
            if let Some(packet) =
                self.links.in_flight.first_entry().filter(|it| it.key().0 <= now).map(|it| it.remove_entry().1)
            {
                self.land(packet);
                continue;
            }
            match self.agenda.pop_first() {
                Some((_, Due::Timer(timer))) => self.wake(Object::Timer(timer), IN),
                Some((_, Due::Syn(socket, tries))) => self.connection(socket).ask(tries),
                Some((_, Due::Release(socket))) => self.connection(socket).flush(),
                Some((_, Due::Connection(socket))) => self.connection(socket).expire(),
                None => {}
            }
        }
    }

    /// The events that `poll` would report. Of an epoll, only as far as simulated objects go.
    pub(crate) fn events(&self, object: Object) -> u32 {
        let when = |is_so: bool, events: u32| if is_so { events } else { 0 };
        let socket = match object {
            Object::Timer(timer) => return when(self.has_expired(timer), libc::EPOLLIN as u32),
            Object::Counter(counter) => return counter::events(self.counters[counter]),
            Object::Epoll(epoll) => return when(self.has_events(epoll), IN),
            Object::Socket(socket) => socket,
        };
        let Socket { error, is_read_shut, is_write_shut, stream, datagrams, .. } = &self.sockets[socket];
        let common =
            when(*error != 0, ERR) | when(*is_read_shut, IN | RDHUP) | when(*is_read_shut && *is_write_shut, HUP);
        match stream {
            Some(stream) => self.stream_events(socket, stream, common),
            None => common | when(!datagrams.is_empty(), IN) | OUT | libc::EPOLLWRBAND as u32,
        }
    }

    /// The bytes that the next read would find.
    pub(crate) fn available(&self, socket: usize) -> usize {
        let Socket { stream, datagrams, .. } = &self.sockets[socket];
        stream.as_ref().map_or(datagrams.front().map_or(0, |next| next.bytes.len()), |stream| stream.inbox.len())
    }

    pub(crate) fn shutdown(&mut self, socket: usize, how: i32) -> Result<(), i32> {
        if !(libc::SHUT_RD..=libc::SHUT_RDWR).contains(&how) {
            return Err(libc::EINVAL);
        }
        let result = if self.sockets[socket].is_stream() {
            self.shut_stream(socket, how)
        } else {
            self.sockets[socket].shut(how);
            self.sockets[socket].peer.map(drop).ok_or(libc::ENOTCONN)
        };
        self.wake(Object::Socket(socket), ANY);
        result
    }
}
