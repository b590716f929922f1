//! Delivers TCP segments from one end of a connection to the other, and ends connections.
//!
//! A segment can be delayed in three places, in this order:
//!
//! 1. in `unsent`, until a retransmission gets through a link that was cut (`retransmission.rs`);
//! 2. in `held`, during `Node::hold_messages_to` or while the schedule delays a request to a real server;
//! 3. in flight, for the latency of the link.

use super::{ANY, Connection, Due, Fate, IN, Object, Segment, State};
use crate::kernel::links::{Packet, UNTIL_LIFTED};
use std::{collections::VecDeque, mem};

impl Connection<'_> {
    /// Sends a new `segment`, which does not arrive before `release`.
    pub(super) fn transmit(&mut self, segment: Segment, release: u64) {
        let is_reset = matches!(segment, Segment::Reset);
        // TCP never sends a reset twice.
        if is_reset && self.loses_outgoing() {
            return;
        }
        let is_stalled = !is_reset && self.is_stalled();
        let link = self.hosts();
        let is_blocked = self.kernel.links.held_until(link, self.kernel.now).is_some();
        let (is_late, stream) = (release > self.kernel.now, self.stream());
        stream.pending_bytes += segment.length();
        let (is_held, other) = (is_stalled || is_blocked || is_late || !stream.held.is_empty(), stream.other);
        if segment.is_recorded()
            && let Some(sent) = self.kernel.record_segment([self.socket, other], segment.bytes(), Fate::Pending)
        {
            (sent.is_held, sent.needs_retransmission) = (is_held, is_stalled);
        }
        if is_stalled {
            self.queue_for_retransmission(segment);
        } else {
            self.hand_to_network(segment, release);
        }
    }

    /// The `segment` leaves its sender. The network holds it until `release`, and for as long as the link is held.
    pub(super) fn hand_to_network(&mut self, segment: Segment, release: u64) {
        let link = self.hosts();
        let release = release.max(self.kernel.links.held_until(link, self.kernel.now).unwrap_or(0));
        let is_late = release > self.kernel.now;
        if !is_late && self.stream().held.is_empty() {
            return self.launch_segment(segment);
        }
        self.stream().held.push_back(segment);
        self.kernel.agenda.extend((is_late && release != UNTIL_LIFTED).then_some((release, Due::Release(self.socket))));
    }

    pub(in crate::kernel) fn flush(&mut self) {
        let (here, there) = self.hosts();
        if let Some(heals) = self.kernel.links.held_until((here, there), self.kernel.now) {
            return self.kernel.agenda.extend((heals != UNTIL_LIFTED).then_some((heals, Due::Release(self.socket))));
        }
        for segment in mem::take(&mut self.stream().held) {
            self.launch_segment(segment);
        }
    }

    fn launch_segment(&mut self, segment: Segment) {
        let link = self.hosts();
        let arrival =
            (self.kernel.now + self.kernel.links.latency(link, self.kernel.now)).max(self.stream().last_arrival);
        self.stream().last_arrival = arrival;
        self.kernel.launch(Packet::Segment(self.socket, segment), arrival);
    }

    pub(in crate::kernel) fn land_segment(&mut self, segment: Segment) {
        let stream = self.stream();
        stream.pending_bytes = stream.pending_bytes.saturating_sub(segment.length());
        let (other, is_recorded, length) = (stream.other, segment.is_recorded(), segment.length());
        let (expected, needs_acknowledgement) =
            (self.kernel.available(other) + length, !matches!(segment, Segment::Reset));
        // The sender may have been disconnected for a new attempt while the segment was on its way.
        if matches!(self.stream().state, State::Connected | State::Done) {
            self.peer().arrive(segment);
            if needs_acknowledgement {
                self.acknowledge();
            }
        }
        let receiver = (self.kernel.available(other) == expected).then_some(other);
        self.kernel.timeline.iter_mut().filter(|_| is_recorded).for_each(|it| it.land_next(self.socket, receiver));
    }

    pub(super) fn arrive(&mut self, segment: Segment) {
        let (is_read_shut, stream) = (self.me().is_read_shut, self.stream());
        match segment {
            Segment::Bytes(_) if stream.state != State::Connected => self.answer_with_reset(),
            Segment::Fin if stream.is_forgotten => self.answer_with_reset(),
            Segment::Bytes(_) if stream.is_orphan || is_read_shut && stream.has_sent_fin => {
                self.arrive(Segment::Reset);
                self.answer_with_reset();
            }
            Segment::Bytes(bytes) => {
                stream.inbox.extend(bytes);
                self.kernel.wake(Object::Socket(self.socket), IN);
            }
            _ if stream.state != State::Connected => {}
            Segment::Fin => {
                stream.has_got_fin = true;
                stream.state = if stream.has_sent_fin { State::Done } else { State::Connected };
                self.me().is_read_shut = true;
                self.kernel.wake(Object::Socket(self.socket), ANY);
            }
            Segment::Reset if stream.has_got_fin => self.fail(libc::EPIPE),
            Segment::Reset => self.fail(libc::ECONNRESET),
        }
    }

    pub(super) fn answer_with_reset(&mut self) {
        let link = self.hosts();
        if self.kernel.links.barrier(link).is_some() || self.loses_outgoing() {
            self.transmit(Segment::Reset, 0);
        } else {
            self.launch_segment(Segment::Reset);
        }
    }

    pub(super) fn send_fin(&mut self) {
        let stream = self.stream();
        if !mem::replace(&mut stream.has_sent_fin, true) {
            stream.state = if stream.has_got_fin { State::Done } else { State::Connected };
            self.transmit(Segment::Fin, 0);
        }
    }

    /// Ends the connection with a reset, which is lost if the link is cut.
    pub(super) fn abort(&mut self) {
        self.forget();
        self.transmit(Segment::Reset, 0);
    }

    pub(super) fn fail(&mut self, error: i32) {
        if !self.stream().is_orphan {
            self.kernel.record_failure(self.socket, error);
        }
        self.forget();
        self.me().error = error;
        self.me().shut(libc::SHUT_RDWR);
        self.kernel.wake(Object::Socket(self.socket), ANY);
    }

    /// Ends the connection at this end, without telling the peer. The segments that wait for a retransmission are lost.
    pub(super) fn forget(&mut self) {
        self.stop_timer();
        let stream = self.stream();
        (stream.state, stream.is_forgotten) = (State::Done, true);
        let unsent = mem::take(&mut stream.unsent);
        self.discard(&unsent);
    }

    /// Notes that the last `segments` of this end never arrive.
    pub(super) fn discard(&mut self, segments: &VecDeque<Segment>) {
        let stream = self.stream();
        stream.pending_bytes = stream.pending_bytes.saturating_sub(segments.iter().map(Segment::length).sum());
        let count = segments.iter().filter(|it| it.is_recorded()).count();
        self.kernel.timeline.iter_mut().for_each(|it| it.discard(self.socket, count));
    }
}
