//! TCP connections, from `listen` to the reset. There is no TIME_WAIT: the port of a closed socket is free at once.
//!
//! A partial partition holds back bytes and closes in the cut direction, and the acknowledgements for the other direction. So in
//! the other direction one more segment arrives, and the rest waits for its acknowledgement. A handshake needs both directions.

pub(super) mod power_cuts;

use super::{
    ANY, Due, HUP, IN, Kernel, OUT, Object, Socket,
    links::{Link, Packet, Segment, UNTIL_LIFTED},
    ports::Endpoint,
};
use crate::wire::Fate;
use std::{collections::VecDeque, mem};

const SECOND: u64 = 1_000_000_000;

/// Linux's defaults: after the last try, which ends 127 s after the first, a connect times out.
const SYN_TRIES: u32 = 7;
const BACKLOG_MAX: usize = 4096;

/// About what the two sides buffer on loopback, unless the program says otherwise.
const SEND_BYTES: usize = 2 << 20;
const RECEIVE_BYTES: usize = 128 << 10;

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
    /// What a partition holds back.
    held: VecDeque<Segment>,
    /// The bytes that are held back or on their way.
    held_bytes: usize,
    /// When the last segment that it has sent arrives. No later one overtakes that.
    last_arrival: u64,
    /// Its host has lost power, and knows nothing of the connection any more.
    is_forgotten: bool,
    /// Until when a partial partition holds back the acknowledgement of what was sent.
    unacknowledged_until: u64,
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

    pub(crate) fn is_fresh(&self) -> bool {
        self.is(State::Fresh)
    }

    pub(crate) fn connected_peer(&self) -> Option<Endpoint> {
        self.peer.filter(|_| !self.is_stream() || self.is(State::Connected))
    }

    /// Linux doubles what is asked for, and has a floor.
    fn buffer(&self, name: i32, usual: usize) -> usize {
        match self.option(libc::SOL_SOCKET, name, 0) {
            0 => usual,
            asked => 2 * (asked as usize).clamp(2304, 212_992),
        }
    }
}

impl Kernel {
    fn stream(&mut self, socket: usize) -> &mut Stream {
        self.sockets[socket].stream.as_mut().expect("the caller has seen that it is TCP")
    }

    /// How many bytes a connected socket can still send, and how many in all.
    fn room(&self, socket: usize) -> (usize, usize) {
        let Some(Stream { other, held_bytes, .. }) = self.sockets[socket].stream else { return (0, 0) };
        let whole = self.sockets[socket].buffer(libc::SO_SNDBUF, SEND_BYTES)
            + self.sockets[other].buffer(libc::SO_RCVBUF, RECEIVE_BYTES);
        (whole.saturating_sub(held_bytes + self.available(other)), whole)
    }

    fn is_writable(&self, socket: usize) -> bool {
        let (room, whole) = self.room(socket);
        room >= whole / 3
    }

    pub(super) fn stream_events(&self, socket: usize, stream: &Stream, common: u32) -> u32 {
        let readable = if stream.inbox.is_empty() && stream.queue.is_empty() { 0 } else { IN };
        match stream.state {
            State::Listening => readable,
            State::Connecting => common,
            State::Fresh | State::Done => common | readable | OUT | HUP,
            State::Connected if self.sockets[socket].is_write_shut || self.is_writable(socket) => {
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
                    0 => self.ask(socket, 0),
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

    /// Sends the request for a connection, which has had no answer `tries` times.
    pub(super) fn ask(&mut self, socket: usize, tries: u32) {
        let (Some(to), answer) = (self.sockets[socket].peer, self.stream(socket).answer) else { return };
        let from = self.sockets[socket].source(to);
        let is_cut = self.cut_until(from.host, to.host).or(self.cut_until(to.host, from.host)).is_some();
        let answer = if is_cut { Answer::Silence } else { answer };
        let listener = self.receiver(true, from, to).filter(|_| answer == Answer::Usual);
        let has_room = |stream: &Stream| stream.queue.len() <= stream.backlog;
        match listener {
            _ if tries == SYN_TRIES => self.fail(socket, libc::ETIMEDOUT),
            Some(listener) if has_room(self.stream(listener)) => {
                let Socket { is_v6, options, .. } = &self.sockets[listener];
                let (is_v6, options) = (*is_v6, options.clone());
                let stream = Some(Stream { state: State::Connected, other: socket, ..Stream::default() });
                let blank = Socket::new(to.host, to.address.ip(), true);
                let other =
                    self.add_socket(Socket { is_v6, local: to.address, peer: Some(from), options, stream, ..blank });
                self.enter_port(other);
                self.stream(listener).queue.push_back(other);
                let stream = self.stream(socket);
                (stream.state, stream.other) = (State::Connected, other);
                self.wake(Object::Socket(socket), ANY);
                self.wake(Object::Socket(listener), IN);
            }
            None if answer != Answer::Silence => self.fail(socket, libc::ECONNREFUSED),
            _ => {
                self.record_failure(socket, libc::EINPROGRESS);
                self.agenda.insert((self.now + (SECOND << tries), Due::Syn(socket, tries + 1)));
            }
        }
    }

    fn fail(&mut self, socket: usize, error: i32) {
        if !self.stream(socket).is_orphan {
            self.record_failure(socket, error);
        }
        self.stream(socket).state = State::Done;
        self.sockets[socket].error = error;
        self.sockets[socket].shut(libc::SHUT_RDWR);
        self.wake(Object::Socket(socket), ANY);
    }

    /// Both ends of a connection fail.
    pub(crate) fn reset(&mut self, socket: usize) {
        if self.sockets[socket].is(State::Connected) {
            let other = self.stream(socket).other;
            self.arrive(socket, Segment::Reset);
            self.arrive(other, Segment::Reset);
        }
    }

    /// The socket is as new, and those that waited for it to accept them are reset.
    fn disconnect(&mut self, socket: usize) {
        self.agenda.retain(|(_, due)| !matches!(due, Due::Syn(asking, _) if *asking == socket));
        for waiting in mem::take(self.stream(socket)).queue {
            self.unbind(waiting);
            self.reset(waiting);
        }
        let me = &mut self.sockets[socket];
        (me.peer, me.is_read_shut, me.is_write_shut) = (None, false, false);
    }

    /// Takes what fits of `bytes`. They do not arrive before `release`.
    pub(crate) fn send_bytes(&mut self, socket: usize, bytes: &[u8], release: u64) -> Result<usize, i32> {
        let &mut Stream { state, other, .. } = self.stream(socket);
        if state == State::Done && !bytes.is_empty() {
            self.record_segment([socket, other], bytes, Fate::Unsent, false);
        }
        self.sockets[socket].take_error()?;
        match state {
            State::Connecting => return Err(libc::EAGAIN),
            State::Connected if !self.sockets[socket].is_write_shut => {}
            _ => return Err(libc::EPIPE),
        }
        let length = bytes.len().min(self.room(socket).0);
        if length > 0 {
            self.transmit(socket, Segment::Bytes(bytes[..length].to_vec()), release);
        }
        let is_full = !self.is_writable(socket);
        self.stream(socket).was_full |= is_full;
        if length == 0 && !bytes.is_empty() { Err(libc::EAGAIN) } else { Ok(length) }
    }

    /// Sends `bytes` at once, even if the buffers have no room for them.
    pub(crate) fn send_all(&mut self, socket: usize, bytes: &[u8]) -> Result<(), i32> {
        if let rest @ [_, ..] = &bytes[self.send_bytes(socket, bytes, 0)?..] {
            self.transmit(socket, Segment::Bytes(rest.to_vec()), 0);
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
        inbox.drain(..if peeks { 0 } else { length });
        self.timeline.iter_mut().filter(|_| !peeks).for_each(|it| it.read(socket, length));
        if self.is_writable(other) && mem::take(&mut self.stream(other).was_full) {
            self.wake(Object::Socket(other), OUT);
        }
        Ok(bytes)
    }

    /// The hosts of a connected socket and of its other end.
    fn hosts(&mut self, socket: usize) -> (usize, usize) {
        let other = self.stream(socket).other;
        (self.sockets[socket].host, self.sockets[other].host)
    }

    /// Notes that a socket sends a segment. If a partial partition holds the segment back: until when.
    fn meet_cut(&mut self, socket: usize) -> Option<u64> {
        let (here, there) = self.hosts(socket);
        self.links.held_until((here, there), self.now).or_else(|| {
            let (heals, stream) = (self.cut_until(there, here)?, self.stream(socket));
            let (previous, other) = (mem::replace(&mut stream.unacknowledged_until, heals), stream.other);
            // A closed socket answers with a reset, which cannot pass the cut either.
            (previous > self.now || self.is_closed(other)).then_some(heals)
        })
    }

    fn transmit(&mut self, socket: usize, segment: Segment, release: u64) {
        let release = release.max(self.meet_cut(socket).unwrap_or(0));
        let (is_late, stream) = (release > self.now, self.stream(socket));
        stream.held_bytes += segment.length();
        let (is_held, other) = (is_late || !stream.held.is_empty(), stream.other);
        if segment.is_recorded() {
            self.record_segment([socket, other], segment.bytes(), Fate::Pending, is_held);
        }
        if !is_held {
            return self.launch_segment(socket, segment);
        }
        self.stream(socket).held.push_back(segment);
        self.agenda.extend((is_late && release != UNTIL_LIFTED).then_some((release, Due::Release(socket))));
    }

    pub(super) fn flush(&mut self, socket: usize) {
        let (here, there) = self.hosts(socket);
        if let Some(heals) = self.links.held_until((here, there), self.now) {
            return self.agenda.extend((heals != UNTIL_LIFTED).then_some((heals, Due::Release(socket))));
        }
        for segment in mem::take(&mut self.stream(socket).held) {
            self.launch_segment(socket, segment);
        }
    }

    /// Sends what was held back on the connections for which the barrier of a link `is_lifted`.
    pub(super) fn resume_streams(&mut self, is_lifted: impl Fn(Link) -> bool) {
        for socket in 0..self.sockets.len() {
            let is_waiting = |it: &Stream| !it.held.is_empty() || it.unacknowledged_until == UNTIL_LIFTED;
            if self.sockets[socket].stream.as_ref().is_some_and(is_waiting)
                && let (here, there) = self.hosts(socket)
                && (is_lifted((here, there)) || is_lifted((there, here)))
            {
                self.stream(socket).unacknowledged_until = 0;
                if self.agenda.iter().all(|(_, due)| *due != Due::Release(socket)) {
                    self.flush(socket);
                }
            }
        }
    }

    fn launch_segment(&mut self, socket: usize, segment: Segment) {
        let link = self.hosts(socket);
        let arrival = (self.now + self.links.latency(link, self.now)).max(self.stream(socket).last_arrival);
        self.stream(socket).last_arrival = arrival;
        self.launch(Packet::Segment(socket, segment), arrival);
    }

    pub(super) fn land_segment(&mut self, sender: usize, segment: Segment) {
        let stream = self.stream(sender);
        stream.held_bytes = stream.held_bytes.saturating_sub(segment.length());
        let (other, is_recorded, length) = (stream.other, segment.is_recorded(), segment.length());
        let expected = self.available(other) + length;
        // The sender may have been disconnected for a new attempt while the segment was on its way.
        if matches!(self.stream(sender).state, State::Connected | State::Done) {
            self.arrive(other, segment);
        }
        let receiver = (self.available(other) == expected).then_some(other);
        self.timeline.iter_mut().filter(|_| is_recorded).for_each(|it| it.land_next(sender, receiver));
    }

    fn answer_with_reset(&mut self, socket: usize) {
        let link = self.hosts(socket);
        if self.links.barrier(link).is_some() {
            self.transmit(socket, Segment::Reset, 0);
        } else {
            self.launch_segment(socket, Segment::Reset);
        }
    }

    fn arrive(&mut self, socket: usize, segment: Segment) {
        let (is_read_shut, stream) = (self.sockets[socket].is_read_shut, self.stream(socket));
        match segment {
            Segment::Bytes(_) if stream.state != State::Connected => self.answer_with_reset(socket),
            Segment::Fin if stream.is_forgotten => self.answer_with_reset(socket),
            Segment::Bytes(_) if stream.is_orphan || is_read_shut && stream.has_sent_fin => {
                self.arrive(socket, Segment::Reset);
                self.answer_with_reset(socket);
            }
            Segment::Bytes(bytes) => {
                stream.inbox.extend(bytes);
                self.wake(Object::Socket(socket), IN);
            }
            _ if stream.state != State::Connected => {}
            Segment::Fin => {
                stream.has_got_fin = true;
                stream.state = if stream.has_sent_fin { State::Done } else { State::Connected };
                self.sockets[socket].is_read_shut = true;
                self.wake(Object::Socket(socket), ANY);
            }
            Segment::Reset if stream.has_got_fin => self.fail(socket, libc::EPIPE),
            Segment::Reset => self.fail(socket, libc::ECONNRESET),
        }
    }

    fn send_fin(&mut self, socket: usize) {
        let stream = self.stream(socket);
        if !mem::replace(&mut stream.has_sent_fin, true) {
            stream.state = if stream.has_got_fin { State::Done } else { State::Connected };
            self.transmit(socket, Segment::Fin, 0);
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
                    self.send_fin(socket);
                }
            }
        }
        Ok(())
    }

    /// Its last descriptor is closed.
    pub(crate) fn hang_up(&mut self, socket: usize) {
        let linger = [0, 1].map(|nth| self.sockets[socket].option(libc::SOL_SOCKET, libc::SO_LINGER, nth));
        let stream = self.stream(socket);
        let has_unread = !mem::take(&mut stream.inbox).is_empty();
        stream.is_orphan = true;
        match stream.state {
            State::Listening | State::Connecting => self.disconnect(socket),
            State::Connected if has_unread || linger[0] != 0 && linger[1] == 0 => {
                stream.state = State::Done;
                self.transmit(socket, Segment::Reset, 0);
            }
            State::Connected => self.send_fin(socket),
            State::Fresh | State::Done => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::net::{Ipv4Addr, SocketAddr};

    const SERVER: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), 80);

    /// A new socket, whose descriptor is its index.
    fn socket(kernel: &mut Kernel) -> usize {
        let socket = kernel.add_socket(Socket::new(0, Ipv4Addr::UNSPECIFIED.into(), true));
        kernel.open(socket.try_into().unwrap(), Object::Socket(socket));
        socket
    }

    fn connect(kernel: &mut Kernel, client: usize) -> Result<(), i32> {
        kernel.connect(client, Endpoint::destination(0, SERVER), Answer::Usual)
    }

    fn listener(kernel: &mut Kernel, backlog: i32) -> usize {
        let listener = socket(kernel);
        kernel.bind(listener, SERVER).and_then(|()| kernel.listen(listener, backlog)).unwrap();
        listener
    }

    /// The client's and the server's end of a connection.
    fn connection() -> (Kernel, usize, usize) {
        let mut kernel = Kernel::default();
        let (listener, client) = (listener(&mut kernel, 1), socket(&mut kernel));
        assert_eq!(
            [(); 3].map(|()| connect(&mut kernel, client)),
            [Err(libc::EINPROGRESS), Ok(()), Err(libc::EISCONN)]
        );
        let server = kernel.accept(listener).unwrap();
        (kernel, client, server)
    }

    fn read(kernel: &mut Kernel, socket: usize) -> Result<Vec<u8>, i32> {
        kernel.receive_bytes(socket, usize::MAX, false)
    }

    #[test]
    fn bytes_arrive_in_order_and_a_peek_leaves_them() {
        let (mut kernel, client, server) = connection();
        assert_eq!(read(&mut kernel, server), Err(libc::EAGAIN));
        assert_eq!([b"ab", b"cd"].map(|bytes| kernel.send_bytes(client, bytes, 0)), [Ok(2), Ok(2)]);
        assert_eq!(kernel.receive_bytes(server, 3, true).unwrap(), b"abc");
        assert_eq!(kernel.receive_bytes(server, 1, false).unwrap(), b"a");
        assert_eq!(read(&mut kernel, server).unwrap(), b"bcd");
    }

    #[test]
    fn a_port_without_a_listener_refuses() {
        let mut kernel = Kernel::default();
        let client = socket(&mut kernel);
        assert_eq!([(); 2].map(|()| connect(&mut kernel, client)), [Err(libc::EINPROGRESS), Err(libc::ECONNREFUSED)]);
    }

    #[test]
    fn a_full_backlog_makes_a_client_retry_and_time_out_after_127_seconds() {
        let mut kernel = Kernel::default();
        listener(&mut kernel, 0);
        let [first, second] = [(); 2].map(|()| socket(&mut kernel));
        assert_eq!([first, second].map(|client| connect(&mut kernel, client)), [Err(libc::EINPROGRESS); 2]);
        assert_eq!([first, second].map(|client| connect(&mut kernel, client)), [Ok(()), Err(libc::EALREADY)]);
        let mut retries = Vec::new();
        while let Some(due) = kernel.next_due() {
            retries.push(due / SECOND);
            kernel.advance(due);
        }
        assert_eq!(retries, [1, 3, 7, 15, 31, 63, 127]);
        assert_eq!(connect(&mut kernel, second), Err(libc::ETIMEDOUT));
    }

    #[test]
    fn a_writer_waits_until_the_reader_has_made_room() {
        let (mut kernel, client, server) = connection();
        let is_writable = |kernel: &Kernel| kernel.events(Object::Socket(client)) & OUT != 0;
        assert_eq!(kernel.send_bytes(client, &vec![0; 4 << 20], 0), Ok(SEND_BYTES + RECEIVE_BYTES));
        assert_eq!(kernel.send_bytes(client, b"x", 0), Err(libc::EAGAIN));
        kernel.receive_bytes(server, 1, false).unwrap();
        assert!(!is_writable(&kernel));
        kernel.receive_bytes(server, 1 << 20, false).unwrap();
        assert!(is_writable(&kernel));
    }

    #[test]
    fn a_shutdown_ends_one_direction_after_its_bytes() {
        let (mut kernel, client, server) = connection();
        kernel.send_bytes(client, b"last", 0).unwrap();
        kernel.shutdown(client, libc::SHUT_WR).unwrap();
        assert_eq!(kernel.send_bytes(client, b"more", 0), Err(libc::EPIPE));
        assert_eq!([(); 2].map(|()| read(&mut kernel, server).unwrap()), [&b"last"[..], b""]);
        kernel.send_bytes(server, b"reply", 0).unwrap();
        assert_eq!(read(&mut kernel, client).unwrap(), b"reply");
    }

    #[test]
    fn a_close_with_unread_bytes_resets_the_connection() {
        let (mut kernel, client, server) = connection();
        kernel.send_bytes(server, b"unread", 0).unwrap();
        kernel.close(client.try_into().unwrap());
        assert_eq!([(); 2].map(|()| read(&mut kernel, server)), [Err(libc::ECONNRESET), Ok(Vec::new())]);
    }

    #[test]
    fn only_the_second_write_to_a_closed_peer_fails() {
        let (mut kernel, client, server) = connection();
        kernel.close(client.try_into().unwrap());
        assert_eq!([(); 2].map(|()| kernel.send_bytes(server, b"x", 0)), [Ok(1), Err(libc::EPIPE)]);
    }

    /// A connection from host 1 to host 0.
    fn remote_connection() -> (Kernel, usize, usize) {
        let (mut kernel, client, server) = connection();
        kernel.sockets[client].host = 1;
        (kernel, client, server)
    }

    #[test]
    fn a_cut_holds_back_its_direction_and_all_but_one_segment_of_the_other() {
        let (mut kernel, client, server) = remote_connection();
        kernel.links.cut(1, 0, 30 * SECOND);
        for (socket, bytes) in [(client, b"a"), (server, b"x"), (client, b"b"), (server, b"y")] {
            kernel.send_bytes(socket, bytes, 0).unwrap();
        }
        kernel.advance(30 * SECOND - 1);
        assert_eq!([server, client].map(|socket| read(&mut kernel, socket)), [Err(libc::EAGAIN), Ok(b"x".to_vec())]);
        kernel.advance(30 * SECOND);
        kernel.send_bytes(server, b"z", 0).unwrap();
        assert_eq!([server, client].map(|socket| read(&mut kernel, socket).unwrap()), [b"ab", b"yz"]);
    }

    #[test]
    fn neither_a_close_nor_a_reset_passes_a_cut() {
        let (mut kernel, client, server) = remote_connection();
        kernel.links.cut(1, 0, 30 * SECOND);
        kernel.close(client.try_into().unwrap());
        assert_eq!([(); 2].map(|()| kernel.send_bytes(server, b"x", 0)), [Ok(1); 2]);
        assert_eq!(read(&mut kernel, server), Err(libc::EAGAIN));
        kernel.advance(30 * SECOND);
        assert_eq!(read(&mut kernel, server), Ok(Vec::new()));
    }

    #[test]
    fn bytes_that_a_partition_releases_wait_for_a_later_cut() {
        let (mut kernel, client, server) = remote_connection();
        kernel.send_bytes(client, b"held", 30 * SECOND).unwrap();
        kernel.links.cut(1, 0, 40 * SECOND);
        kernel.advance(30 * SECOND);
        assert_eq!(read(&mut kernel, server), Err(libc::EAGAIN));
        kernel.advance(40 * SECOND);
        assert_eq!(read(&mut kernel, server).unwrap(), b"held");
    }

    #[test]
    fn a_handshake_waits_until_both_directions_work() {
        for (from, to) in [(0, 1), (1, 0)] {
            let mut kernel = Kernel::default();
            listener(&mut kernel, 1);
            let client = socket(&mut kernel);
            kernel.sockets[client].host = 1;
            kernel.links.cut(from, to, 30 * SECOND);
            assert_eq!(connect(&mut kernel, client), Err(libc::EINPROGRESS));
            while let Some(due) = kernel.next_due() {
                kernel.advance(due);
            }
            assert_eq!((kernel.now / SECOND, connect(&mut kernel, client)), (31, Ok(())));
        }
    }

    #[test]
    fn a_partition_holds_back_bytes_and_the_close_behind_them() {
        let (mut kernel, client, server) = connection();
        kernel.send_bytes(client, b"held", 30 * SECOND).unwrap();
        kernel.close(client.try_into().unwrap());
        kernel.advance(30 * SECOND - 1);
        assert_eq!(read(&mut kernel, server), Err(libc::EAGAIN));
        kernel.advance(30 * SECOND);
        assert_eq!([(); 2].map(|()| read(&mut kernel, server).unwrap()), [&b"held"[..], b""]);
    }
}
