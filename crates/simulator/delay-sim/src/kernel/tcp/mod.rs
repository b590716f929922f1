//! The calls on TCP sockets, from `listen` to `close`. There is no TIME_WAIT: the port of a closed socket is free at once.

mod buffers;
mod handshake;
mod retransmission;
mod segments;
#[cfg(test)]
mod tests;

use super::{
    ANY, Due, HUP, IN, Kernel, OUT, Object, Socket,
    links::{Link, Segment},
    ports::Endpoint,
};
use crate::wire::Fate;
use buffers::Buffers;
use retransmission::Timer;
use std::{collections::VecDeque, mem};

const SECOND: u64 = 1_000_000_000;

const BACKLOG_MAX: usize = 4096;

#[derive(Clone, Copy, Default, PartialEq, Eq)]
enum State {
    #[default]
    Fresh,
    Listening,
    Connecting,
    Connected,
    /// Refused, reset, or ended by both sides.
    Done,
}

/// What the network does to a request for a connection.
#[derive(Clone, Copy, Default, PartialEq, Eq)]
pub(crate) enum Answer {
    #[default]
    Usual,
    Refusal,
    Silence,
}

#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent flags, as in the kernel")]
pub(crate) struct Stream {
    state: State,
    answer: Answer,
    /// The other end, once it is connected.
    other: usize,
    /// No call of `connect` has reported yet how the first one ended.
    is_unreported: bool,
    has_sent_fin: bool,
    has_got_fin: bool,
    is_orphan: bool,
    /// A write or a poll may have found no room, so room is an event.
    was_full: bool,
    pub(super) inbox: VecDeque<u8>,
    /// How many bytes the program has read.
    bytes_read: usize,
    /// The segments that wait for a retransmission.
    unsent: VecDeque<Segment>,
    /// The segments that have left, and that the network holds back.
    held: VecDeque<Segment>,
    /// The bytes that were written and have not arrived yet.
    pending_bytes: usize,
    /// The arrival time of the last segment that was sent. Later segments never arrive earlier.
    last_arrival: u64,
    /// The arrival time of the last packet from the peer.
    last_heard: u64,
    timer: Option<Timer>,
    /// The connection was aborted at this end, or its host has lost power. Any packet for it is answered with a reset.
    is_forgotten: bool,
    /// Of a listener: the connections that wait for `accept`.
    queue: VecDeque<usize>,
    backlog: usize,
}

impl Socket {
    fn is(&self, state: State) -> bool {
        self.stream.as_ref().is_some_and(|stream| stream.state == state)
    }

    pub(crate) fn is_listening(&self) -> bool {
        self.is(State::Listening)
    }

    /// The index of the socket at the other end, while this one is connected.
    pub(super) fn other_end(&self) -> Option<usize> {
        self.stream.as_ref().filter(|stream| stream.state == State::Connected).map(|stream| stream.other)
    }

    pub(crate) fn is_fresh(&self) -> bool {
        self.is(State::Fresh)
    }

    pub(crate) fn connected_peer(&self) -> Option<Endpoint> {
        self.peer.filter(|_| !self.is_stream() || self.is(State::Connected))
    }
}

/// One end of a TCP connection, which sends and receives packets.
pub(crate) struct Connection<'a> {
    kernel: &'a mut Kernel,
    socket: usize,
}

impl Connection<'_> {
    fn me(&mut self) -> &mut Socket {
        &mut self.kernel.sockets[self.socket]
    }

    fn stream(&mut self) -> &mut Stream {
        self.kernel.stream(self.socket)
    }

    /// The other end.
    fn peer(&mut self) -> Connection<'_> {
        let other = self.stream().other;
        self.kernel.connection(other)
    }

    /// The link on which this end sends.
    fn hosts(&mut self) -> Link {
        (self.me().host, self.peer().me().host)
    }
}

impl Kernel {
    pub(super) fn connection(&mut self, socket: usize) -> Connection<'_> {
        Connection { kernel: self, socket }
    }

    fn stream(&mut self, socket: usize) -> &mut Stream {
        self.sockets[socket].stream.as_mut().expect("the caller has seen that it is TCP")
    }

    pub(super) fn stream_events(&self, socket: usize, stream: &Stream, common: u32) -> u32 {
        let readable = if stream.inbox.is_empty() && stream.queue.is_empty() { 0 } else { IN };
        match stream.state {
            State::Listening => readable,
            State::Connecting => common,
            State::Fresh | State::Done => common | readable | OUT | HUP,
            State::Connected if self.sockets[socket].is_write_shut || Buffers::of(self, socket).is_writable() => {
                common | readable | OUT
            }
            State::Connected => common | readable,
        }
    }

    pub(crate) fn listen(&mut self, socket: usize, backlog: i32) -> Result<(), i32> {
        match self.sockets[socket].stream.as_ref().ok_or(libc::EOPNOTSUPP)?.state {
            State::Fresh if self.is_taken(socket) => return Err(libc::EADDRINUSE),
            State::Fresh | State::Listening => self.autobind(socket)?,
            _ => return Err(libc::EINVAL),
        }
        let stream = self.stream(socket);
        (stream.state, stream.backlog) = (State::Listening, BACKLOG_MAX.min(backlog as usize));
        Ok(())
    }

    pub(crate) fn accept(&mut self, socket: usize) -> Result<usize, i32> {
        match self.sockets[socket].stream.as_mut().ok_or(libc::EOPNOTSUPP)? {
            Stream { state: State::Listening, queue, .. } => queue.pop_front().ok_or(libc::EAGAIN),
            _ => Err(libc::EINVAL),
        }
    }

    /// As on a socket that does not block: the first call is always `EINPROGRESS`, and the next one says how that ended.
    pub(crate) fn connect(&mut self, socket: usize, to: Endpoint, answer: Answer) -> Result<(), i32> {
        let stream = self.stream(socket);
        match (stream.state, stream.is_unreported) {
            (State::Connecting, _) => Err(libc::EALREADY),
            (State::Connected, true) => {
                stream.is_unreported = false;
                Ok(())
            }
            (State::Done, true) => {
                let error = self.sockets[socket].take_error().and(Err(libc::ECONNABORTED));
                self.disconnect(socket);
                error
            }
            (State::Fresh, _) => {
                self.autobind(socket)?;
                let me = &mut self.sockets[socket];
                (me.local, me.peer, me.error) = (me.source(to).address, Some(to), 0);
                *self.stream(socket) =
                    Stream { state: State::Connecting, answer, is_unreported: true, ..Stream::default() };
                let here = self.sockets[socket].host;
                match self.links.latency((here, to.host), self.now) + self.links.latency((to.host, here), self.now) {
                    0 => self.connection(socket).ask(0),
                    round_trip => _ = self.agenda.insert((self.now + round_trip, Due::Syn(socket, 0))),
                }
                Err(libc::EINPROGRESS)
            }
            _ => Err(libc::EISCONN),
        }
    }

    /// Connects a fresh socket at once to a new one that has no descriptor, and returns that one.
    pub(crate) fn connect_to_relay(&mut self, socket: usize, to: Endpoint) -> Result<usize, i32> {
        self.autobind(socket)?;
        let from = self.sockets[socket].source(to);
        let connected = |other| Stream { state: State::Connected, other, ..Stream::default() };
        let blank = Socket::new(to.host, to.address.ip(), true);
        let relay = self.add_socket(Socket { peer: Some(from), stream: Some(connected(socket)), ..blank });
        let me = &mut self.sockets[socket];
        (me.local, me.peer, me.stream) = (from.address, Some(to), Some(connected(relay)));
        self.wake(Object::Socket(socket), ANY);
        Ok(relay)
    }

    /// The program sets an option of `socket`, which may be for UDP, at the time `now`.
    pub(crate) fn set_option(&mut self, socket: usize, option: (i32, i32), value: Vec<u8>, now: u64) {
        self.sockets[socket].options.insert(option, value);
        let is_keepalive =
            matches!(option, (libc::SOL_SOCKET, libc::SO_KEEPALIVE) | (libc::IPPROTO_TCP, libc::TCP_KEEPIDLE));
        if is_keepalive && self.sockets[socket].is(State::Connected) {
            self.advance(now);
            self.connection(socket).reconfigure_keepalive();
        }
    }

    /// The other end of a connected socket.
    pub(crate) fn other_end(&self, socket: usize) -> Option<usize> {
        self.sockets[socket].stream.as_ref().filter(|it| it.state == State::Connected).map(|it| it.other)
    }

    /// Whether the other end of the connection sends no more.
    pub(crate) fn has_heard_the_end(&self, socket: usize) -> bool {
        self.sockets[socket].is_read_shut
    }

    /// Whether the socket is closed, or its connection has ended in both directions.
    pub(crate) fn is_closed(&self, socket: usize) -> bool {
        self.sockets[socket].stream.as_ref().is_some_and(|stream| stream.is_orphan || stream.state == State::Done)
    }

    /// Moves the connections that wait for `listener` to accept them to the host of that listener.
    pub(super) fn move_backlog(&mut self, listener: usize) {
        let host = self.sockets[listener].host;
        for waiting in self.sockets[listener].stream.as_ref().map_or_default(|stream| stream.queue.clone()) {
            self.sockets[waiting].host = host;
            let client = self.stream(waiting).other;
            self.sockets[client].peer = self.sockets[client].peer.map(|peer| Endpoint { host, ..peer });
        }
    }

    /// From now on the network answers the SYNs that a fault has silenced.
    pub(super) fn answer_all_connects(&mut self) {
        self.sockets.iter_mut().filter_map(|it| it.stream.as_mut()).for_each(|stream| stream.answer = Answer::Usual);
    }

    /// `host` forgets its connections, and what it has not sent yet. A peer finds out only by sending something.
    pub(crate) fn cut_power(&mut self, host: usize) {
        for socket in 0..self.sockets.len() {
            let Socket { host: owner, is_inherited, stream: Some(stream), .. } = &mut self.sockets[socket] else {
                continue;
            };
            if *owner != host {
                continue;
            }
            if stream.state == State::Connected || !stream.held.is_empty() || !stream.unsent.is_empty() {
                let (held, mut connection) = (mem::take(&mut stream.held), self.connection(socket));
                connection.forget();
                connection.discard(&held);
            } else if *is_inherited {
                // The listener stays open, but its backlog is lost.
                for waiting in mem::take(&mut stream.queue) {
                    self.unbind(waiting);
                }
            }
        }
    }

    /// Accepts what fits of `bytes` as a write does, but loses them and resets the connection. Only the next call fails.
    pub(crate) fn lose_write(&mut self, socket: usize, bytes: &[u8]) -> Option<usize> {
        let (other, length) = (self.other_end(socket)?, bytes.len().min(Buffers::of(self, socket).room()));
        let is_accepted = length > 0 && !self.sockets[socket].is_write_shut;
        if is_accepted {
            self.record_segment([socket, other], &bytes[..length], Fate::Lost);
        }
        self.reset(socket);
        is_accepted.then_some(length)
    }

    /// Both ends of a connection fail.
    pub(crate) fn reset(&mut self, socket: usize) {
        if self.sockets[socket].is(State::Connected) {
            let other = self.stream(socket).other;
            self.connection(socket).arrive(Segment::Reset);
            self.connection(other).arrive(Segment::Reset);
        }
    }

    /// The socket is as new, and those that waited for it to accept them are reset.
    fn disconnect(&mut self, socket: usize) {
        self.connection(socket).stop_timer();
        self.agenda.retain(|(_, due)| !matches!(due, Due::Syn(asking, _) if *asking == socket));
        for waiting in mem::take(self.stream(socket)).queue {
            self.unbind(waiting);
            if self.sockets[waiting].is(State::Connected) {
                self.connection(waiting).abort();
            }
        }
        let me = &mut self.sockets[socket];
        (me.peer, me.is_read_shut, me.is_write_shut) = (None, false, false);
    }

    /// Takes what fits of `bytes`. They do not arrive before `release`.
    pub(crate) fn send_bytes(&mut self, socket: usize, bytes: &[u8], release: u64) -> Result<usize, i32> {
        let &mut Stream { state, other, .. } = self.stream(socket);
        if state == State::Done && !bytes.is_empty() {
            self.record_segment([socket, other], bytes, Fate::Unsent);
        }
        self.sockets[socket].take_error()?;
        match state {
            State::Connecting => return Err(libc::EAGAIN),
            State::Connected if !self.sockets[socket].is_write_shut => {}
            _ => return Err(libc::EPIPE),
        }
        let length = bytes.len().min(Buffers::of(self, socket).room());
        if length > 0 {
            self.connection(socket).transmit(Segment::Bytes(bytes[..length].to_vec()), release);
        }
        let is_full = !Buffers::of(self, socket).is_writable();
        self.stream(socket).was_full |= is_full;
        if length == 0 && !bytes.is_empty() { Err(libc::EAGAIN) } else { Ok(length) }
    }

    /// Sends `bytes` at once, even if the buffers have no room for them.
    pub(crate) fn send_all(&mut self, socket: usize, bytes: &[u8]) -> Result<(), i32> {
        if let rest @ [_, ..] = &bytes[self.send_bytes(socket, bytes, 0)?..] {
            self.connection(socket).transmit(Segment::Bytes(rest.to_vec()), 0);
        }
        Ok(())
    }

    pub(crate) fn receive_bytes(&mut self, socket: usize, most: usize, peeks: bool) -> Result<Vec<u8>, i32> {
        let &mut Stream { state, has_got_fin, other, .. } = self.stream(socket);
        if self.available(socket) == 0 && !has_got_fin {
            self.sockets[socket].take_error()?;
            return match state {
                State::Listening => Err(libc::ENOTCONN),
                _ if self.sockets[socket].is_read_shut => Ok(Vec::new()),
                State::Fresh | State::Done => Err(libc::ENOTCONN),
                State::Connecting | State::Connected => Err(libc::EAGAIN),
            };
        }
        let inbox = &mut self.stream(socket).inbox;
        let length = most.min(inbox.len());
        let bytes = inbox.range(..length).copied().collect();
        if !peeks {
            inbox.drain(..length);
            self.stream(socket).bytes_read += length;
        }
        self.timeline.iter_mut().filter(|_| !peeks).for_each(|it| it.read(socket, length));
        if Buffers::of(self, other).is_writable() && mem::take(&mut self.stream(other).was_full) {
            self.wake(Object::Socket(other), OUT);
        }
        Ok(bytes)
    }

    /// Sends what was held back on the connections for which the barrier of a link `is_lifted`.
    pub(super) fn resume_streams(&mut self, is_lifted: impl Fn(Link) -> bool) {
        for socket in 0..self.sockets.len() {
            if self.sockets[socket].stream.as_ref().is_some_and(|it| !it.held.is_empty())
                && let (here, there) = self.connection(socket).hosts()
                && (is_lifted((here, there)) || is_lifted((there, here)))
                && self.agenda.iter().all(|(_, due)| *due != Due::Release(socket))
            {
                self.connection(socket).flush();
            }
        }
    }

    pub(super) fn shut_stream(&mut self, socket: usize, how: i32) -> Result<(), i32> {
        let stream = self.stream(socket);
        let state = stream.state;
        stream.is_unreported &= state != State::Connected && state != State::Done;
        match state {
            State::Listening if how == libc::SHUT_WR => {}
            State::Listening | State::Connecting => self.disconnect(socket),
            State::Fresh | State::Done => {
                self.sockets[socket].shut(how);
                return Err(libc::ENOTCONN);
            }
            State::Connected => {
                self.sockets[socket].shut(how);
                if how != libc::SHUT_RD {
                    self.connection(socket).send_fin();
                }
            }
        }
        Ok(())
    }

    /// Handles the close of the last descriptor of `socket`.
    pub(crate) fn hang_up(&mut self, socket: usize) {
        let linger = [0, 1].map(|nth| self.sockets[socket].option(libc::SOL_SOCKET, libc::SO_LINGER, nth));
        let stream = self.stream(socket);
        let has_unread = !mem::take(&mut stream.inbox).is_empty();
        stream.is_orphan = true;
        let aborts = has_unread || linger[0] != 0 && linger[1] == 0;
        match stream.state {
            State::Listening | State::Connecting => self.disconnect(socket),
            // Both ends have shut down, but the last bytes of this end have not arrived.
            State::Done if aborts && !stream.unsent.is_empty() => self.connection(socket).abort(),
            State::Connected if aborts => self.connection(socket).abort(),
            State::Connected => self.connection(socket).send_fin(),
            State::Fresh | State::Done => {}
        }
    }
}
