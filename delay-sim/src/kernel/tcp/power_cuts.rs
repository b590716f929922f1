//! What a power cut does to the connections of a host, and how their peers find out.

use super::{Due, Kernel, RECEIVE_BYTES, SECOND, State};
use std::collections::VecDeque;

/// The options of keepalive with Linux's defaults: the seconds before the first probe and between probes, and their number.
const KEEPALIVE: [(i32, u64); 3] = [(libc::TCP_KEEPIDLE, 7_200), (libc::TCP_KEEPINTVL, 75), (libc::TCP_KEEPCNT, 9)];

/// `host` forgets its connections, and what it has not sent yet. A peer learns of that only by sending something.
pub(crate) fn cut_power(kernel: &mut Kernel, host: usize) {
    for socket in 0..kernel.sockets.len() {
        let me = &kernel.sockets[socket];
        if me.host != host || !me.stream.as_ref().is_some_and(|it| it.state == State::Connected || !it.held.is_empty())
        {
            continue;
        }
        let unsent = kernel.stream(socket).held.iter().filter(|it| it.is_recorded()).count();
        kernel.timeline.iter_mut().for_each(|it| it.discard(socket, unsent));
        let stream = kernel.stream(socket);
        (stream.state, stream.is_forgotten, stream.held) = (State::Done, true, VecDeque::new());
        let other = stream.other;
        if kernel.available(socket) > kernel.sockets[socket].buffer(libc::SO_RCVBUF, RECEIVE_BYTES)
            || kernel.stream(other).was_full
        {
            // The peer has bytes that are not acknowledged, and keeps asking for room.
            probe(kernel, other);
        }
        let peer = &kernel.sockets[other];
        if peer.option(libc::SOL_SOCKET, libc::SO_KEEPALIVE, 0) != 0 {
            let [idle, interval, probes] =
                KEEPALIVE.map(|(name, usual)| match peer.option(libc::IPPROTO_TCP, name, 0) {
                    0 => usual,
                    chosen => chosen as u64,
                });
            let first = kernel.now + idle * SECOND;
            kernel
                .agenda
                .extend([(first, Due::Probe(other)), (first + interval * probes * SECOND, Due::GiveUp(other))]);
        }
    }
}

/// The peer of `socket` has lost power, and answers a probe with a reset once it is back.
pub(crate) fn probe(kernel: &mut Kernel, socket: usize) {
    if let Some(other) = kernel.other_end(socket) {
        kernel.answer_with_reset(other);
    }
}

pub(crate) fn give_up(kernel: &mut Kernel, socket: usize) {
    if kernel.sockets[socket].is(State::Connected) {
        kernel.fail(socket, libc::ETIMEDOUT);
    }
}
