//! How connections behave on a broken link in traces from before [`Rule::Retransmission`](crate::wire::Rule::Retransmission).
//!
//! A cut holds back segments and releases them as soon as it heals. Only a power cut makes a connection time out.

use super::{Due, Kernel, SECOND, State, retransmission::KeepaliveOptions};

impl Kernel {
    /// Notes that `socket` sends a segment. If the segment has to wait for an acknowledgement that a cut holds back, returns
    /// when that cut heals.
    pub(super) fn old_wait_for_acknowledgement(&mut self, socket: usize) -> Option<u64> {
        let (here, there) = self.hosts(socket);
        let (heals, stream) = (self.cut_until(there, here)?, self.stream(socket));
        let (previous, other) = (std::mem::replace(&mut stream.unacknowledged_until, heals), stream.other);
        // A closed socket answers with a reset, which cannot pass the cut either.
        (previous > self.now || self.is_closed(other)).then_some(heals)
    }

    /// Plans how `socket` finds out that its peer has lost power.
    pub(super) fn old_notice_power_cut(&mut self, socket: usize) {
        if self.waits_for_window(socket) {
            self.old_probe(socket);
        }
        if let Some(KeepaliveOptions { idle, interval, probes }) = KeepaliveOptions::of(&self.sockets[socket]) {
            let first = self.now + idle;
            self.agenda.extend([(first, Due::OldProbe(socket)), (first + interval * probes, Due::OldGiveUp(socket))]);
        }
    }

    /// The peer of `socket` has lost power, and answers a probe with a reset once it is back.
    pub(in crate::kernel) fn old_probe(&mut self, socket: usize) {
        if let Some(other) = self.other_end(socket) {
            self.answer_with_reset(other);
        }
    }

    pub(in crate::kernel) fn old_give_up(&mut self, socket: usize) {
        if self.sockets[socket].is(State::Connected) {
            self.fail(socket, libc::ETIMEDOUT);
        }
    }
}

/// The time from one SYN to the next. After the last wait the connect times out.
pub(super) const SYN_WAITS: [u64; 7] =
    [SECOND, 2 * SECOND, 4 * SECOND, 8 * SECOND, 16 * SECOND, 32 * SECOND, 64 * SECOND];
