//! How a connect gets its answer, or gives up.

use super::{ANY, Answer, Connection, Due, Endpoint, IN, Object, SECOND, Socket, State, Stream};

/// The time from one SYN to the next, as in Linux 6.5 and later. After the last wait, at 131 s, the connect times out.
const SYN_WAITS: [u64; 11] =
    [SECOND, SECOND, SECOND, SECOND, SECOND, 2 * SECOND, 4 * SECOND, 8 * SECOND, 16 * SECOND, 32 * SECOND, 64 * SECOND];

/// Linux sends three ARP requests, one each second, before it calls a neighbour unreachable.
const ARP_TIMEOUT: u64 = 3 * SECOND;

impl Connection<'_> {
    /// Sends the SYN, after so many `tries` that have had no answer.
    pub(in crate::kernel) fn ask(&mut self, tries: usize) {
        let (Some(to), answer) = (self.me().peer, self.stream().answer) else { return };
        // Another host may have taken over the port since the last try.
        let to = self.kernel.with_owner(true, to);
        self.me().peer = Some(to);
        let from = self.me().source(to);
        let is_cut = self.kernel.cut_until(from.host, to.host).or(self.kernel.cut_until(to.host, from.host)).is_some();
        let answer = if is_cut { Answer::Silence } else { answer };
        let listener = self.kernel.receiver(true, from, to).filter(|_| answer == Answer::Usual);
        let has_room = |stream: &Stream| stream.queue.len() <= stream.backlog;
        let waited = SYN_WAITS[..tries].iter().sum::<u64>();
        let patience = self.me().user_timeout().unwrap_or(u64::MAX);
        match listener {
            _ if tries == SYN_WAITS.len() || waited >= patience => self.fail(libc::ETIMEDOUT),
            _ if is_cut && self.kernel.links.reports_unreachable && waited >= ARP_TIMEOUT => {
                self.fail(libc::EHOSTUNREACH);
            }
            Some(listener) if has_room(self.kernel.stream(listener)) => self.establish(listener, [from, to]),
            None if answer != Answer::Silence => self.fail(libc::ECONNREFUSED),
            _ => {
                self.kernel.record_failure(self.socket, libc::EINPROGRESS);
                let due = self.kernel.now + SYN_WAITS[tries].min(patience - waited);
                self.kernel.agenda.insert((due, Due::Syn(self.socket, tries + 1)));
            }
        }
    }

    /// Connects this end to a new socket, which waits for `listener` to accept it.
    fn establish(&mut self, listener: usize, [from, to]: [Endpoint; 2]) {
        let Socket { is_v6, options, .. } = &self.kernel.sockets[listener];
        let (is_v6, options, last_heard) = (*is_v6, options.clone(), self.kernel.now);
        let stream = Some(Stream { state: State::Connected, other: self.socket, last_heard, ..Stream::default() });
        let blank = Socket::new(to.host, to.address.ip(), true);
        let other =
            self.kernel.add_socket(Socket { is_v6, local: to.address, peer: Some(from), options, stream, ..blank });
        self.kernel.enter_port(other);
        self.kernel.stream(listener).queue.push_back(other);
        let stream = self.stream();
        (stream.state, stream.other, stream.last_heard) = (State::Connected, other, last_heard);
        self.kernel.wake(Object::Socket(self.socket), ANY);
        self.kernel.wake(Object::Socket(listener), IN);
    }
}
