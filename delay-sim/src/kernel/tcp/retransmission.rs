//! What TCP does when its packets get no answer: retransmission with backoff, keepalive probes, and giving up.
//!
//! Partitions and power cuts both reach this file as a cut link. A connection is not told when the link heals. It finds out at its
//! next retransmission or probe, as on Linux. The numbers are the defaults of Linux 6.5 and later, and the test `links` of
//! `cargo-delay/tests/unchanged` compares them with the real kernel.
//!
//! A connection has a timer only while its link is cut or its peer is gone. Probes on a working link would change nothing, and
//! they would keep a deadlocked test running for ever.

use super::{Due, Kernel, SECOND, Segment, Socket, State};
use crate::wire::MILLISECOND;

/// The retransmission timeout (RTO) of a link without latency: `TCP_RTO_MIN` plus one tick of the kernel's clock.
const RTO_MIN: u64 = 204 * MILLISECOND;
const RTO_MAX: u64 = 120 * SECOND;

/// How long retransmission goes on with `tcp_retries2`, and with `tcp_orphan_retries` once the program has closed the socket.
const PATIENCE: u64 = 924_600 * MILLISECOND;
const ORPHAN_PATIENCE: u64 = 102_200 * MILLISECOND;

/// How many segments a socket with `TCP_NODELAY` sends without an acknowledgement, until its first RTO.
const INITIAL_WINDOW: u32 = 10;

/// The first expiry of the timer sends a tail loss probe. The backoff begins with the second one.
const EXPIRIES_UNTIL_RTO: u32 = 2;

/// The timer of a connection, and when it expires.
#[derive(Clone, Copy)]
pub(super) struct Timer {
    due: u64,
    purpose: Purpose,
}

#[derive(Clone, Copy)]
enum Purpose {
    Retransmission(Backoff),
    /// With the number of probes that have had no answer.
    Keepalive(u64),
}

#[derive(Clone, Copy)]
struct Backoff {
    /// When the oldest unacknowledged segment was sent.
    since: u64,
    expiries: u32,
    /// How many segments have reached the peer, whose acknowledgements were lost.
    delivered: u32,
}

/// The keepalive options of a socket. Times are nanoseconds.
pub(super) struct KeepaliveOptions {
    pub(super) idle: u64,
    pub(super) interval: u64,
    pub(super) probes: u64,
}

impl KeepaliveOptions {
    /// Returns `None` if keepalive is off.
    pub(super) fn of(socket: &Socket) -> Option<Self> {
        let option = |name, default| socket.tcp_option(name).unwrap_or(default);
        (socket.option(libc::SOL_SOCKET, libc::SO_KEEPALIVE, 0) != 0).then(|| Self {
            idle: option(libc::TCP_KEEPIDLE, 7_200) * SECOND,
            interval: option(libc::TCP_KEEPINTVL, 75) * SECOND,
            probes: option(libc::TCP_KEEPCNT, 9),
        })
    }
}

impl Socket {
    /// The value of an option, unless it is 0 or has not been set.
    fn tcp_option(&self, name: i32) -> Option<u64> {
        Some(self.option(libc::IPPROTO_TCP, name, 0) as u64).filter(|value| *value > 0)
    }

    /// `TCP_USER_TIMEOUT`, in nanoseconds.
    pub(super) fn user_timeout(&self) -> Option<u64> {
        self.tcp_option(libc::TCP_USER_TIMEOUT).map(|milliseconds| milliseconds * MILLISECOND)
    }
}

impl Kernel {
    /// Whether the packets that a connected `socket` sends are lost.
    pub(super) fn is_cut_from(&mut self, socket: usize) -> bool {
        let (here, there) = self.hosts(socket);
        self.cut_until(here, there).is_some()
    }

    fn is_cut_towards(&mut self, socket: usize) -> bool {
        let (here, there) = self.hosts(socket);
        self.cut_until(there, here).is_some()
    }

    fn is_peer_gone(&mut self, socket: usize) -> bool {
        let other = self.stream(socket).other;
        self.stream(other).is_forgotten
    }

    fn backoff(&mut self, socket: usize) -> Option<&mut Backoff> {
        match &mut self.stream(socket).timer {
            Some(Timer { purpose: Purpose::Retransmission(backoff), .. }) => Some(backoff),
            _ => None,
        }
    }

    fn rto(&mut self, socket: usize) -> u64 {
        let link = self.hosts(socket);
        RTO_MIN.saturating_add(self.links.usual_round_trip(link)).min(RTO_MAX)
    }

    pub(super) fn stop_timer(&mut self, socket: usize) {
        if let Some(timer) = self.stream(socket).timer.take() {
            self.agenda.remove(&(timer.due, Due::Connection(socket)));
        }
    }

    fn start_timer(&mut self, socket: usize, due: u64, purpose: Purpose) {
        self.stop_timer(socket);
        self.stream(socket).timer = Some(Timer { due, purpose });
        self.agenda.insert((due, Due::Connection(socket)));
    }

    /// Starts the retransmission timer, unless it is running already.
    fn begin_backoff(&mut self, socket: usize, delivered: u32) {
        if self.backoff(socket).is_none() && !self.stream(socket).is_forgotten {
            let (due, backoff) = (self.now + self.rto(socket), Backoff { since: self.now, expiries: 0, delivered });
            self.start_timer(socket, due, Purpose::Retransmission(backoff));
        }
    }

    /// Whether a new segment of `socket` has to wait for a retransmission.
    pub(super) fn is_stalled(&mut self, socket: usize) -> bool {
        self.backoff(socket).is_some() || self.is_cut_from(socket)
    }

    /// Keeps a new `segment` of a socket that [is stalled](Self::is_stalled).
    pub(super) fn queue_for_retransmission(&mut self, socket: usize, segment: Segment) {
        self.stream(socket).unsent.push_back(segment);
        self.begin_backoff(socket, 0);
        // Without Nagle's algorithm the segment leaves at once. If it is acknowledged, earlier losses are repaired without the timer.
        let is_before_rto = self.backoff(socket).is_some_and(|backoff| backoff.expiries < EXPIRIES_UNTIL_RTO);
        if is_before_rto && self.sockets[socket].tcp_option(libc::TCP_NODELAY).is_some() {
            self.retransmit(socket, INITIAL_WINDOW);
        }
    }

    /// A segment of `sender` has reached its peer, which acknowledges it.
    pub(super) fn acknowledge(&mut self, sender: usize) {
        let receiver = self.stream(sender).other;
        self.hear_from_peer(receiver);
        if self.is_cut_towards(sender) {
            self.begin_backoff(sender, 1);
        } else {
            self.hear_from_peer(sender);
        }
    }

    fn hear_from_peer(&mut self, socket: usize) {
        self.stream(socket).last_heard = self.now;
        if self.stream(socket).timer.is_some() {
            self.restart_keepalive(socket);
        }
    }

    /// Sends the segments that wait. If acknowledgements are lost, at most `window` segments get through.
    fn retransmit(&mut self, socket: usize, window: u32) {
        if self.is_cut_from(socket) {
            return;
        }
        if self.is_cut_towards(socket) {
            while let Some(backoff) = self.backoff(socket).filter(|backoff| backoff.delivered < window) {
                backoff.delivered += 1;
                let Some(segment) = self.stream(socket).unsent.pop_front() else { return };
                self.hand_to_network(socket, segment, 0);
            }
            return;
        }
        self.stop_timer(socket);
        if self.stream(socket).unsent.is_empty() {
            return self.answer_probe(socket);
        }
        while let Some(segment) = self.stream(socket).unsent.pop_front() {
            self.hand_to_network(socket, segment, 0);
        }
    }

    /// A packet of `socket` without new bytes has reached the other host, and the answer gets back.
    fn answer_probe(&mut self, socket: usize) {
        self.stream(socket).last_heard = self.now;
        if self.is_peer_gone(socket) {
            let other = self.stream(socket).other;
            self.answer_with_reset(other);
        }
    }

    /// The timer of a connection has expired.
    pub(in crate::kernel) fn expire(&mut self, socket: usize) {
        match self.stream(socket).timer.map(|timer| timer.purpose) {
            Some(Purpose::Retransmission(backoff)) => self.back_off(socket, backoff),
            Some(Purpose::Keepalive(unanswered)) => self.probe(socket, unanswered),
            None => {}
        }
    }

    fn back_off(&mut self, socket: usize, backoff: Backoff) {
        let (rto, user_timeout) = (self.rto(socket), self.sockets[socket].user_timeout());
        let usual = if self.stream(socket).is_orphan { ORPHAN_PATIENCE } else { PATIENCE };
        let deadline = backoff.since + u64::from(EXPIRIES_UNTIL_RTO) * rto + user_timeout.unwrap_or(usual);
        if self.now >= deadline {
            return self.give_up(socket);
        }
        let next = self.now + (rto << backoff.expiries.min(10)).min(RTO_MAX);
        // Only `TCP_USER_TIMEOUT` shortens the last wait.
        let due = if user_timeout.is_some() { next.min(deadline) } else { next };
        self.start_timer(socket, due, Purpose::Retransmission(Backoff { expiries: backoff.expiries + 1, ..backoff }));
        self.retransmit(socket, 1);
    }

    fn probe(&mut self, socket: usize, unanswered: u64) {
        self.stop_timer(socket);
        let options = KeepaliveOptions::of(&self.sockets[socket]).filter(|_| !self.is_closed(socket));
        let Some(KeepaliveOptions { interval, probes, .. }) = options else { return };
        let silence = self.now - self.stream(socket).last_heard;
        let user_timeout = self.sockets[socket].user_timeout();
        if user_timeout.map_or(unanswered >= probes, |timeout| unanswered > 0 && silence >= timeout) {
            self.give_up(socket);
            self.answer_with_reset(socket);
        } else if self.is_cut_from(socket) || self.is_cut_towards(socket) {
            self.start_timer(socket, self.now + interval, Purpose::Keepalive(unanswered + 1));
        } else {
            self.answer_probe(socket);
        }
    }

    fn give_up(&mut self, socket: usize) {
        let is_unreachable =
            self.links.reports_unreachable && (self.is_cut_from(socket) || self.is_cut_towards(socket));
        self.fail(socket, if is_unreachable { libc::EHOSTUNREACH } else { libc::ETIMEDOUT });
        let other = self.stream(socket).other;
        self.watch_peer(other);
    }

    /// Starts the timer with which a quiet connection notices that its link is cut, or that its peer is gone.
    pub(in crate::kernel) fn watch_peer(&mut self, socket: usize) {
        if self.has_old_rules
            || !self.sockets[socket].is(State::Connected)
            || !(self.is_cut_from(socket) || self.is_cut_towards(socket) || self.is_peer_gone(socket))
        {
            return;
        }
        if self.waits_for_window(socket) {
            // Linux probes a closed window with the backoff of retransmission.
            self.begin_backoff(socket, INITIAL_WINDOW);
        } else if let Some(KeepaliveOptions { idle, .. }) = KeepaliveOptions::of(&self.sockets[socket])
            && self.stream(socket).timer.is_none()
        {
            // Until now, each probe would have been answered.
            let (now, stream) = (self.now, self.stream(socket));
            stream.last_heard = now - (now - stream.last_heard) % idle;
            let due = stream.last_heard + idle;
            self.start_timer(socket, due, Purpose::Keepalive(0));
        }
    }

    fn restart_keepalive(&mut self, socket: usize) {
        if self.backoff(socket).is_none() {
            self.stop_timer(socket);
            self.watch_peer(socket);
        }
    }

    /// The program sets an option of `socket` at the time `now`. Turning keepalive on starts its idle time anew.
    pub(crate) fn set_option(&mut self, socket: usize, option: (i32, i32), value: Vec<u8>, now: u64) {
        self.sockets[socket].options.insert(option, value);
        let is_keepalive =
            matches!(option, (libc::SOL_SOCKET, libc::SO_KEEPALIVE) | (libc::IPPROTO_TCP, libc::TCP_KEEPIDLE));
        if is_keepalive && !self.has_old_rules && self.sockets[socket].is(State::Connected) {
            self.advance(now);
            self.stream(socket).last_heard = now;
            self.restart_keepalive(socket);
        }
    }
}
