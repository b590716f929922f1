//! Waits in real time for servers and child processes, so that their work takes no virtual time.
//!
//! After each request the simulator waits until the server has *settled*: until all its processes sleep, or, if they cannot be
//! watched, until it has been silent for a while. A request without an answer by then may be waiting for a lock, so the other
//! tasks go on. Its answer is picked up when the server has settled after a later request, or when all tasks wait.
//!
//! While an answer or a child's end is expected, the clock jumps to a timer only after as much real time has passed. So a timeout
//! expires only if it would under `cargo test`. Other jumps take no real time, unless the execution is *paced*. The driver repeats
//! a failing schedule in that way, since a server may be slower than it seemed, or have timers of its own.

use super::{activity::Activity, links::Link, real_time, turns::Sim};
use crate::{access::Access, model::requests::Delivery, wire::Fact};
use std::{collections::BTreeSet, time::Duration};

const fn milliseconds(count: u64) -> Duration {
    Duration::from_millis(count)
}

/// The silence after which a server has settled, without an answer and with one. A watched server may still pass the request on
/// to a process that is not watched, as a proxy does.
const SILENCE_IF_WATCHED: [Duration; 2] = [milliseconds(20), Duration::ZERO];
const SILENCE_IF_UNWATCHED: [Duration; 2] = [milliseconds(100), milliseconds(2)];
/// A server that is not watched gets this long for what it does not answer itself, such as the request that waited for a lock.
const SILENCE_FOR_SIDE_EFFECTS: Duration = milliseconds(15);

/// Processes that stay busy for longer without a word have other work, and are no longer waited for.
const BUSY_MAX: Duration = milliseconds(1_000);
const BUSY_MAX_WITHOUT_ANSWER: Duration = milliseconds(10_000);

/// The silence after which the clock jumps without further waits: usually, while a task is late, and in a paced execution.
const PATIENCE: Duration = milliseconds(1_500);
const PATIENCE_IF_LATE: Duration = milliseconds(100);
const PATIENCE_IF_PACED: Duration = milliseconds(10_000);

/// The real side of the test's servers and child processes.
#[derive(Default)]
pub(super) struct Outside {
    pub(super) access: Access,
    /// In the order of the model's connections.
    pub(super) links: Vec<Link>,
    pub(super) activity: Activity,
    pub(super) has_started_child: bool,
    /// The children that the schedule delays, each with the step of its start.
    pub(super) stopped_children: Vec<(i32, u32)>,
    /// The watched processes do not come to rest.
    pub(super) is_restless: bool,
    /// An answer has come after all watched processes had gone to sleep.
    has_hidden_work: bool,
    /// The real time for which all tasks have waited since anything last came from outside.
    pub(super) silence: Duration,
    /// The Unix sockets that the test has bound, by device and inode or by their abstract names.
    pub(super) own_sockets: BTreeSet<String>,
    /// How many connections were refused, and the virtual time of the first.
    pub(super) refusals: (u32, u64),
}

impl Outside {
    pub(super) fn new(access: Access) -> Self {
        Self { activity: Activity::of_servers(access.open.values().flatten().copied()), access, ..Self::default() }
    }

    fn is_watched(&self, link: &Link) -> bool {
        link.is_watched && !self.is_restless && !self.has_hidden_work
    }

    /// Whether a watched process has work to do.
    fn is_busy(&mut self) -> bool {
        (self.has_started_child || self.links.iter().any(|link| link.is_watched)) && !self.activity.is_at_rest()
    }

    fn nap(&self, time: Duration) {
        real_time::nap(&mut self.links.iter().filter_map(Link::interest).collect::<Vec<_>>(), time);
    }
}

impl Sim {
    /// Moves the bytes that the real sockets can take or give. Returns whether there were any.
    fn exchange(&mut self) -> bool {
        let mut has_moved = false;
        for index in 0..self.outside.links.len() {
            has_moved |= self.outside.links[index].flush();
            while let Some(bytes) = self.outside.links[index].read() {
                self.model.receive_answer(index, &bytes);
                has_moved = true;
            }
        }
        if has_moved {
            self.outside.silence = Duration::ZERO;
        }
        has_moved
    }

    /// Waits until the server of a `connection` has done what it can. `wants_answer` is for a request that has just gone out.
    pub(super) fn settle(&mut self, connection: usize, wants_answer: bool) {
        let start = real_time::now();
        let (mut last_byte, mut last_work, mut has_rested) = (start, start, false);
        loop {
            // The processes are looked at first, so that all they have sent before their rest is read.
            let is_busy = !self.outside.is_restless && self.outside.is_busy();
            if self.exchange() {
                (last_byte, last_work) = (real_time::now(), real_time::now());
                self.outside.has_hidden_work |= has_rested;
                // A server that has waited for room in its socket goes on now.
                if !is_busy && real_time::since(start) < BUSY_MAX_WITHOUT_ANSWER {
                    continue;
                }
            }
            let connections = &self.model.requests.connections;
            let is_done = !wants_answer || !connections[connection].is_awaited;
            let has_side_effects = connections.iter().enumerate().any(|(at, it)| at != connection && it.is_awaited);
            let silence = match self.outside.is_watched(&self.outside.links[connection]) {
                true => SILENCE_IF_WATCHED[usize::from(is_done)],
                false if is_done && has_side_effects => SILENCE_FOR_SIDE_EFFECTS,
                false => SILENCE_IF_UNWATCHED[usize::from(is_done)],
            };
            if is_busy {
                last_work = real_time::now();
                let limit = if is_done { BUSY_MAX } else { BUSY_MAX_WITHOUT_ANSWER };
                self.outside.is_restless |= real_time::since(last_byte) > limit;
                self.outside.nap(real_time::backoff(real_time::since(start)));
            } else if let Some(left) = silence.checked_sub(real_time::since(last_work)).filter(|it| !it.is_zero()) {
                has_rested = true;
                self.outside.nap(left);
            } else {
                return;
            }
        }
    }

    /// Waits until the test's child processes have ended or wait for something.
    pub(super) fn settle_children(&mut self) {
        if !self.outside.activity.has_children {
            return;
        }
        let start = real_time::now();
        while self.outside.is_busy() && !self.outside.is_restless {
            self.outside.is_restless = real_time::since(start) > BUSY_MAX;
            real_time::nap(&mut [], real_time::backoff(real_time::since(start)));
        }
    }

    fn forward(&mut self, Delivery { connection, bytes, shuts, closes, .. }: &Delivery) {
        self.model.may_race_with_child();
        self.outside.links[*connection].write(bytes, *shuts, *closes);
        self.outside.silence = Duration::ZERO;
    }

    /// Has a server work on the next request, and lets the program see the answers. Returns whether anything has happened.
    pub(super) fn serve(&mut self) -> bool {
        let (errno, delivery) = (super::errno(), self.model.next_delivery());
        let is_served = delivery.is_some();
        if let Some(delivery) = delivery {
            self.forward(&delivery);
            self.settle(delivery.connection, !delivery.bytes.is_empty());
            self.model.after_delivery(delivery);
        }
        let has_news = self.model.pass_on_answers();
        if has_news {
            self.deliver();
        }
        super::set_errno(errno);
        is_served || has_news
    }

    /// The program has been busy for long, perhaps in a loop that waits for an answer.
    pub(super) fn serve_beside_busy_tasks(&mut self) {
        let errno = super::errno();
        self.exchange();
        self.serve();
        super::set_errno(errno);
    }

    /// Sends what the program has written just before it exits.
    pub(super) fn send_last_requests(&mut self) {
        for delivery in self.model.last_deliveries() {
            self.forward(&delivery);
        }
    }

    /// How long the servers and children may be silent before the clock makes a `jump` without them.
    fn patience(&self, jump: u64) -> Duration {
        let mut open = self.outside.links.iter().zip(&self.model.requests.connections).filter(|(it, _)| it.is_open());
        let is_expected =
            self.outside.activity.has_children || open.clone().any(|(_, it)| it.is_awaited || jump == u64::MAX);
        match (self.model.is_anything_late(), is_expected) {
            (true, true) => PATIENCE_IF_LATE,
            (false, _) if self.model.limits.is_paced && (is_expected || jump != u64::MAX) => PATIENCE_IF_PACED,
            (false, true) => PATIENCE,
            _ if open.any(|(link, _)| !self.outside.is_watched(link)) => SILENCE_FOR_SIDE_EFFECTS,
            _ => Duration::ZERO,
        }
    }

    /// All processes wait, and no request is due. Returns whether something has happened that may let one go on.
    pub(super) fn await_outside(&mut self) -> bool {
        if self.outside.links.is_empty() && !self.outside.has_started_child {
            return false;
        }
        if self.model.end_hold() || self.continue_children() {
            return true;
        }
        let (jump, start) = (self.model.next_jump(), real_time::now());
        loop {
            if self.exchange() {
                self.settle(self.outside.links.len() - 1, false);
                return true;
            }
            if self.outside.has_started_child && self.deliver() {
                self.outside.silence = Duration::ZERO;
                return true;
            }
            let left = Duration::from_nanos(jump).saturating_sub(real_time::since(start));
            if left.is_zero() {
                return false;
            }
            if self.outside.silence >= self.patience(jump) {
                if !self.model.is_anything_late()
                    && (self.outside.activity.has_children || !self.outside.links.is_empty())
                {
                    self.model.learn(Fact::SkipsRealTime, "");
                }
                return false;
            }
            let before = real_time::now();
            self.outside.nap(left.min(real_time::backoff(real_time::since(start))));
            if !(self.outside.activity.has_children && self.outside.is_busy()) {
                self.outside.silence += real_time::since(before);
            }
        }
    }
}
