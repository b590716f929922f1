//! How connections behave on a broken link in traces from before [`Rule::Retransmission`](crate::wire::Rule::Retransmission).
//!
//! In those traces, a partition queues TCP segments and delivers them as soon as it heals, without any backoff. An established
//! connection times out only if it has keepalive and its peer has lost power.

use super::{Buffers, Connection, Due, SECOND, State, retransmission::KeepaliveOptions};

impl Connection<'_> {
    /// Notes that this end sends a segment. If the segment has to wait for an acknowledgement that a cut holds back, returns
    /// when that cut heals.
    pub(super) fn old_wait_for_acknowledgement(&mut self) -> Option<u64> {
        let (here, there) = self.hosts();
        let (heals, stream) = (self.kernel.cut_until(there, here)?, self.stream());
        let (previous, other) = (std::mem::replace(&mut stream.unacknowledged_until, heals), stream.other);
        // A closed socket answers with a reset, which cannot pass the cut either.
        (previous > self.kernel.now || self.kernel.is_closed(other)).then_some(heals)
    }

    /// Plans how this end finds out that its peer has lost power.
    pub(super) fn old_notice_power_cut(&mut self) {
        if Buffers::of(self.kernel, self.socket).waits_for_window() {
            self.old_probe();
        }
        if let Some(KeepaliveOptions { idle, interval, probes }) = KeepaliveOptions::of(self.me()) {
            let first = self.kernel.now + idle;
            self.kernel.agenda.extend([
                (first, Due::OldProbe(self.socket)),
                (first + interval * probes, Due::OldGiveUp(self.socket)),
            ]);
        }
    }

    /// The peer has lost power, and answers a probe with a reset once it is back.
    pub(in crate::kernel) fn old_probe(&mut self) {
        if self.me().is(State::Connected) {
            self.peer().answer_with_reset();
        }
    }

    pub(in crate::kernel) fn old_give_up(&mut self) {
        if self.me().is(State::Connected) {
            self.fail(libc::ETIMEDOUT);
        }
    }
}

/// The time from one SYN to the next. After the last wait the connect times out.
pub(super) const SYN_WAITS: [u64; 7] =
    [SECOND, 2 * SECOND, 4 * SECOND, 8 * SECOND, 16 * SECOND, 32 * SECOND, 64 * SECOND];
