//! What TCP does when its packets get no answer: retransmission with backoff, keepalive probes, and giving up.
//!
//! Partitions and power cuts both reach this file as a cut link. A connection is not told when the link heals. It finds out at its
//! next retransmission or probe, as on Linux. The numbers are the defaults of Linux 6.5 and later, and the test `links` of
//! `cargo-delay/tests/unchanged` compares them with the real kernel.
//!
//! A connection starts a timer only when its link is cut or its peer is gone. Probes on a working link would change nothing, and
//! they would keep a deadlocked test running for ever.

use super::{Buffers, Connection, Due, SECOND, Segment, Socket, State};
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
    /// The time at which the oldest unacknowledged segment was sent.
    since: u64,
    expiries: u32,
    /// How many segments have reached the peer without an acknowledgement coming back.
    delivered: u32,
}

/// The keepalive options of a socket. Times are nanoseconds.
struct KeepaliveOptions {
    idle: u64,
    interval: u64,
    probes: u64,
}

impl KeepaliveOptions {
    /// Returns `None` if keepalive is off.
    fn of(socket: &Socket) -> Option<Self> {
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

impl Connection<'_> {
    /// Whether a cut loses the packets that this end sends.
    pub(super) fn loses_outgoing(&mut self) -> bool {
        let (here, there) = self.hosts();
        self.kernel.cut_until(here, there).is_some()
    }

    fn loses_incoming(&mut self) -> bool {
        let (here, there) = self.hosts();
        self.kernel.cut_until(there, here).is_some()
    }

    fn is_peer_gone(&mut self) -> bool {
        self.peer().stream().is_forgotten
    }

    fn backoff(&mut self) -> Option<&mut Backoff> {
        match &mut self.stream().timer {
            Some(Timer { purpose: Purpose::Retransmission(backoff), .. }) => Some(backoff),
            _ => None,
        }
    }

    fn rto(&mut self) -> u64 {
        let link = self.hosts();
        RTO_MIN.saturating_add(self.kernel.links.usual_round_trip(link)).min(RTO_MAX)
    }

    pub(super) fn stop_timer(&mut self) {
        if let Some(timer) = self.stream().timer.take() {
            self.kernel.agenda.remove(&(timer.due, Due::Connection(self.socket)));
        }
    }

    fn start_timer(&mut self, due: u64, purpose: Purpose) {
        self.stop_timer();
        self.stream().timer = Some(Timer { due, purpose });
        self.kernel.agenda.insert((due, Due::Connection(self.socket)));
    }

    /// Starts the retransmission timer, unless it is running already.
    fn begin_backoff(&mut self, delivered: u32) {
        if self.backoff().is_none() && !self.stream().is_forgotten {
            let (due, backoff) =
                (self.kernel.now + self.rto(), Backoff { since: self.kernel.now, expiries: 0, delivered });
            self.start_timer(due, Purpose::Retransmission(backoff));
        }
    }

    /// Whether a new segment has to wait for a retransmission.
    pub(super) fn is_stalled(&mut self) -> bool {
        self.backoff().is_some() || self.loses_outgoing()
    }

    /// Keeps a new `segment` while this end [is stalled](Self::is_stalled).
    pub(super) fn queue_for_retransmission(&mut self, segment: Segment) {
        self.stream().unsent.push_back(segment);
        self.begin_backoff(0);
        // Without Nagle's algorithm the segment leaves at once. If it is acknowledged, earlier losses are repaired without the timer.
        let is_before_rto = self.backoff().is_some_and(|backoff| backoff.expiries < EXPIRIES_UNTIL_RTO);
        if is_before_rto && self.me().tcp_option(libc::TCP_NODELAY).is_some() {
            self.retransmit(INITIAL_WINDOW);
        }
    }

    /// A segment of this end has reached the peer, which acknowledges it.
    pub(super) fn acknowledge(&mut self) {
        self.peer().hear_from_peer();
        if self.loses_incoming() {
            self.begin_backoff(1);
        } else {
            self.hear_from_peer();
        }
    }

    fn hear_from_peer(&mut self) {
        self.stream().last_heard = self.kernel.now;
        if self.stream().timer.is_some() {
            self.restart_keepalive();
        }
    }

    /// Sends the segments that wait. If acknowledgements are lost, at most `window` segments get through.
    fn retransmit(&mut self, window: u32) {
        if self.loses_outgoing() {
            return;
        }
        if self.loses_incoming() {
            while let Some(backoff) = self.backoff().filter(|backoff| backoff.delivered < window) {
                backoff.delivered += 1;
                let Some(segment) = self.stream().unsent.pop_front() else { return };
                self.hand_to_network(segment, 0);
            }
            return;
        }
        self.stop_timer();
        if self.stream().unsent.is_empty() {
            return self.answer_probe();
        }
        while let Some(segment) = self.stream().unsent.pop_front() {
            self.hand_to_network(segment, 0);
        }
    }

    /// A packet without new bytes has reached the other host, and the answer gets back.
    fn answer_probe(&mut self) {
        self.stream().last_heard = self.kernel.now;
        if self.is_peer_gone() {
            self.peer().answer_with_reset();
        }
    }

    /// The timer of a connection has expired.
    pub(in crate::kernel) fn expire(&mut self) {
        match self.stream().timer.map(|timer| timer.purpose) {
            Some(Purpose::Retransmission(backoff)) => self.back_off(backoff),
            Some(Purpose::Keepalive(unanswered)) => self.probe(unanswered),
            None => {}
        }
    }

    fn back_off(&mut self, backoff: Backoff) {
        let (rto, user_timeout) = (self.rto(), self.me().user_timeout());
        let usual = if self.stream().is_orphan { ORPHAN_PATIENCE } else { PATIENCE };
        let deadline = backoff.since + u64::from(EXPIRIES_UNTIL_RTO) * rto + user_timeout.unwrap_or(usual);
        if self.kernel.now >= deadline {
            return self.give_up();
        }
        let next = self.kernel.now + (rto << backoff.expiries.min(10)).min(RTO_MAX);
        // Only `TCP_USER_TIMEOUT` shortens the last wait.
        let due = if user_timeout.is_some() { next.min(deadline) } else { next };
        self.start_timer(due, Purpose::Retransmission(Backoff { expiries: backoff.expiries + 1, ..backoff }));
        self.retransmit(1);
    }

    fn probe(&mut self, unanswered: u64) {
        self.stop_timer();
        let options = KeepaliveOptions::of(self.me()).filter(|_| !self.kernel.is_closed(self.socket));
        let Some(KeepaliveOptions { interval, probes, .. }) = options else { return };
        let silence = self.kernel.now - self.stream().last_heard;
        let user_timeout = self.me().user_timeout();
        if user_timeout.map_or(unanswered >= probes, |timeout| unanswered > 0 && silence >= timeout) {
            self.give_up();
            self.answer_with_reset();
        } else if self.loses_outgoing() || self.loses_incoming() {
            self.start_timer(self.kernel.now + interval, Purpose::Keepalive(unanswered + 1));
        } else {
            self.answer_probe();
        }
    }

    fn give_up(&mut self) {
        let is_unreachable = self.kernel.links.reports_unreachable && (self.loses_outgoing() || self.loses_incoming());
        self.fail(if is_unreachable { libc::EHOSTUNREACH } else { libc::ETIMEDOUT });
        self.peer().watch_peer();
    }

    /// Starts the timer with which a quiet connection notices that its link is cut, or that its peer is gone.
    pub(in crate::kernel) fn watch_peer(&mut self) {
        if !self.me().is(State::Connected) || !(self.loses_outgoing() || self.loses_incoming() || self.is_peer_gone()) {
            return;
        }
        if Buffers::of(self.kernel, self.socket).waits_for_window() {
            // Linux probes a closed window with the backoff of retransmission.
            self.begin_backoff(INITIAL_WINDOW);
        } else if let Some(KeepaliveOptions { idle, .. }) = KeepaliveOptions::of(self.me())
            && self.stream().timer.is_none()
        {
            // The link has worked until now, so count the silence from the last probe that Linux would have sent.
            let (now, stream) = (self.kernel.now, self.stream());
            stream.last_heard = now - (now - stream.last_heard) % idle;
            let due = stream.last_heard + idle;
            self.start_timer(due, Purpose::Keepalive(0));
        }
    }

    fn restart_keepalive(&mut self) {
        if self.backoff().is_none() {
            self.stop_timer();
            self.watch_peer();
        }
    }

    /// The program has turned keepalive on or changed its idle time, which therefore starts anew.
    pub(super) fn reconfigure_keepalive(&mut self) {
        self.stream().last_heard = self.kernel.now;
        self.restart_keepalive();
    }
}
