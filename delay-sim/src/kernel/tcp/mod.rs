//! TCP connections, from `listen` to the reset. There is no TIME_WAIT: the port of a closed socket is free at once.
//!
//! A segment passes up to three stages. It waits at its sender while the link is cut (`retransmission.rs`). The network holds it
//! while the test or the schedule says so. Then it travels for the latency of the link.

mod buffers;
mod old_traces;
mod retransmission;
#[cfg(test)]
mod tests;

use super::{
    ANY, Due, HUP, IN, Kernel, OUT, Object, Socket,
    links::{Link, Packet, Segment, UNTIL_LIFTED},
    ports::Endpoint,
};
use crate::wire::Fate;
use retransmission::Timer;
use std::{collections::VecDeque, mem};

const SECOND: u64 = 1_000_000_000;

/// The time from one SYN to the next, as in Linux 6.5 and later. After the last wait, at 131 s, the connect times out.
const SYN_WAITS: [u64; 11] =
    [SECOND, SECOND, SECOND, SECOND, SECOND, 2 * SECOND, 4 * SECOND, 8 * SECOND, 16 * SECOND, 32 * SECOND, 64 * SECOND];

/// Linux sends three ARP requests, one each second, before it calls a neighbour unreachable.
const ARP_TIMEOUT: u64 = 3 * SECOND;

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
    /// When the last segment that it has sent arrives. No later one overtakes that.
    last_arrival: u64,
    /// When the last packet of the peer arrived.
    last_heard: u64,
    timer: Option<Timer>,
    /// The connection was aborted at this end, or its host has lost power. Any packet for it is answered with a reset.
    is_forgotten: bool,
    /// Only for old traces: until when a cut holds back the acknowledgement of what was sent.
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
}

impl Kernel {
    fn stream(&mut self, socket: usize) -> &mut Stream {
        self.sockets[socket].stream.as_mut().expect("the caller has seen that it is TCP")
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

    /// Sends the SYN of `socket`, after so many `tries` that have had no answer.
    pub(super) fn ask(&mut self, socket: usize, tries: usize) {
        let (Some(to), answer) = (self.sockets[socket].peer, self.stream(socket).answer) else { return };
        // Another host may have taken over the port since the last try.
        let to = self.with_owner(true, to);
        self.sockets[socket].peer = Some(to);
        let from = self.sockets[socket].source(to);
        let is_cut = self.cut_until(from.host, to.host).or(self.cut_until(to.host, from.host)).is_some();
        let answer = if is_cut { Answer::Silence } else { answer };
        let listener = self.receiver(true, from, to).filter(|_| answer == Answer::Usual);
        let has_room = |stream: &Stream| stream.queue.len() <= stream.backlog;
        let waits: &[u64] = if self.has_old_rules { &old_traces::SYN_WAITS } else { &SYN_WAITS };
        let (waited, user_timeout) = (waits[..tries].iter().sum::<u64>(), self.sockets[socket].user_timeout());
        let patience = user_timeout.filter(|_| !self.has_old_rules).unwrap_or(u64::MAX);
        match listener {
            _ if tries == waits.len() || waited >= patience => self.fail(socket, libc::ETIMEDOUT),
            _ if is_cut && self.links.reports_unreachable && waited >= ARP_TIMEOUT => {
                self.fail(socket, libc::EHOSTUNREACH);
            }
            Some(listener) if has_room(self.stream(listener)) => self.establish(socket, listener, [from, to]),
            None if answer != Answer::Silence => self.fail(socket, libc::ECONNREFUSED),
            _ => {
                self.record_failure(socket, libc::EINPROGRESS);
                self.agenda.insert((self.now + waits[tries].min(patience - waited), Due::Syn(socket, tries + 1)));
            }
        }
    }

    /// Connects `socket` to a new socket, which waits for `listener` to accept it.
    fn establish(&mut self, socket: usize, listener: usize, [from, to]: [Endpoint; 2]) {
        let Socket { is_v6, options, .. } = &self.sockets[listener];
        let (is_v6, options, last_heard) = (*is_v6, options.clone(), self.now);
        let stream = Some(Stream { state: State::Connected, other: socket, last_heard, ..Stream::default() });
        let blank = Socket::new(to.host, to.address.ip(), true);
        let other = self.add_socket(Socket { is_v6, local: to.address, peer: Some(from), options, stream, ..blank });
        self.enter_port(other);
        self.stream(listener).queue.push_back(other);
        let stream = self.stream(socket);
        (stream.state, stream.other, stream.last_heard) = (State::Connected, other, last_heard);
        self.wake(Object::Socket(socket), ANY);
        self.wake(Object::Socket(listener), IN);
    }

    /// Moves the connections that wait for `listener` to accept them to the host of that listener.
    pub(super) fn move_backlog(&mut self, listener: usize) {
        let host = self.sockets[listener].host;
        for waiting in self.sockets[listener].stream.as_ref().map(|stream| stream.queue.clone()).unwrap_or_default() {
            let client = self.stream(waiting).other;
            self.sockets[waiting].host = host;
            self.sockets[client].peer = self.sockets[client].peer.map(|peer| Endpoint { host, ..peer });
        }
    }

    /// From now on the network answers the SYNs that a fault has silenced.
    pub(super) fn answer_all_connects(&mut self) {
        self.sockets.iter_mut().filter_map(|it| it.stream.as_mut()).for_each(|stream| stream.answer = Answer::Usual);
    }

    fn fail(&mut self, socket: usize, error: i32) {
        if !self.stream(socket).is_orphan {
            self.record_failure(socket, error);
        }
        self.forget(socket);
        self.sockets[socket].error = error;
        self.sockets[socket].shut(libc::SHUT_RDWR);
        self.wake(Object::Socket(socket), ANY);
    }

    /// Ends the connection at this end, without telling the peer. The segments that wait for a retransmission are lost.
    fn forget(&mut self, socket: usize) {
        self.stop_timer(socket);
        let (has_old_rules, stream) = (self.has_old_rules, self.stream(socket));
        (stream.state, stream.is_forgotten) = (State::Done, stream.is_forgotten || !has_old_rules);
        let unsent = mem::take(&mut stream.unsent);
        self.discard(socket, &unsent);
    }

    /// The last `segments` of `socket` never arrive.
    fn discard(&mut self, socket: usize, segments: &VecDeque<Segment>) {
        let stream = self.stream(socket);
        stream.pending_bytes = stream.pending_bytes.saturating_sub(segments.iter().map(Segment::length).sum());
        let count = segments.iter().filter(|it| it.is_recorded()).count();
        self.timeline.iter_mut().for_each(|it| it.discard(socket, count));
    }

    /// Ends the connection with a reset, which is lost if the link is cut.
    fn abort(&mut self, socket: usize) {
        self.forget(socket);
        self.transmit(socket, Segment::Reset, 0);
    }

    /// `host` forgets its connections, and what it has not sent yet. A peer finds out only by sending something.
    pub(crate) fn cut_power(&mut self, host: usize) {
        let is_in_use = |it: &Stream| it.state == State::Connected || !it.held.is_empty() || !it.unsent.is_empty();
        for socket in 0..self.sockets.len() {
            if self.sockets[socket].host == host && self.sockets[socket].stream.as_ref().is_some_and(is_in_use) {
                self.forget(socket);
                let stream = self.stream(socket);
                stream.is_forgotten = true;
                let (other, held) = (stream.other, mem::take(&mut stream.held));
                self.discard(socket, &held);
                if self.has_old_rules {
                    self.old_notice_power_cut(other);
                }
            } else if self.sockets[socket].host == host
                && self.sockets[socket].is_inherited
                && self.sockets[socket].is_listening()
            {
                mem::take(&mut self.stream(socket).queue).into_iter().for_each(|waiting| self.unbind(waiting));
            }
        }
    }

    /// Accepts what fits of `bytes` as a write does, but loses them and resets the connection. Only the next call fails.
    pub(crate) fn lose_write(&mut self, socket: usize, bytes: &[u8]) -> Option<usize> {
        let (other, length) = (self.other_end(socket)?, bytes.len().min(self.room(socket).0));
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
            self.arrive(socket, Segment::Reset);
            self.arrive(other, Segment::Reset);
        }
    }

    /// The socket is as new, and those that waited for it to accept them are reset.
    fn disconnect(&mut self, socket: usize) {
        self.stop_timer(socket);
        self.agenda.retain(|(_, due)| !matches!(due, Due::Syn(asking, _) if *asking == socket));
        for waiting in mem::take(self.stream(socket)).queue {
            self.unbind(waiting);
            if self.has_old_rules {
                self.reset(waiting);
            } else if self.sockets[waiting].is(State::Connected) {
                self.abort(waiting);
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
        if !peeks {
            inbox.drain(..length);
            self.stream(socket).bytes_read += length;
        }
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

    /// Sends a new `segment`, which does not arrive before `release`.
    fn transmit(&mut self, socket: usize, segment: Segment, release: u64) {
        let is_reset = matches!(segment, Segment::Reset);
        // TCP never sends a reset twice.
        if is_reset && !self.has_old_rules && self.is_cut_from(socket) {
            return;
        }
        let is_stalled = !is_reset && !self.has_old_rules && self.is_stalled(socket);
        let (link, mut release) = (self.hosts(socket), release);
        let is_blocked = self.links.held_until(link, self.now).is_some();
        if self.has_old_rules && !is_blocked {
            release = release.max(self.old_wait_for_acknowledgement(socket).unwrap_or(0));
        }
        let (is_late, stream) = (release > self.now, self.stream(socket));
        stream.pending_bytes += segment.length();
        let (is_held, other) = (is_stalled || is_blocked || is_late || !stream.held.is_empty(), stream.other);
        if segment.is_recorded()
            && let Some(sent) = self.record_segment([socket, other], segment.bytes(), Fate::Pending)
        {
            (sent.is_held, sent.needs_retransmission) = (is_held, is_stalled);
        }
        if is_stalled {
            self.queue_for_retransmission(socket, segment);
        } else {
            self.hand_to_network(socket, segment, release);
        }
    }

    /// The `segment` leaves its sender. The network holds it until `release`, and for as long as the link is held.
    fn hand_to_network(&mut self, socket: usize, segment: Segment, release: u64) {
        let link = self.hosts(socket);
        let release = release.max(self.links.held_until(link, self.now).unwrap_or(0));
        let is_late = release > self.now;
        if !is_late && self.stream(socket).held.is_empty() {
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
        stream.pending_bytes = stream.pending_bytes.saturating_sub(segment.length());
        let (other, is_recorded, length) = (stream.other, segment.is_recorded(), segment.length());
        let (expected, needs_acknowledgement) = (self.available(other) + length, !matches!(segment, Segment::Reset));
        // The sender may have been disconnected for a new attempt while the segment was on its way.
        if matches!(self.stream(sender).state, State::Connected | State::Done) {
            self.arrive(other, segment);
            if needs_acknowledgement && !self.has_old_rules {
                self.acknowledge(sender);
            }
        }
        let receiver = (self.available(other) == expected).then_some(other);
        self.timeline.iter_mut().filter(|_| is_recorded).for_each(|it| it.land_next(sender, receiver));
    }

    fn answer_with_reset(&mut self, socket: usize) {
        let link = self.hosts(socket);
        if self.links.barrier(link).is_some() || !self.has_old_rules && self.is_cut_from(socket) {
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
            State::Connected if has_unread || linger[0] != 0 && linger[1] == 0 => self.abort(socket),
            State::Connected => self.send_fin(socket),
            State::Fresh | State::Done => {}
        }
    }
}
