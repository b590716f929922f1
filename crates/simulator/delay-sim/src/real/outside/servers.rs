//! Passes requests to real servers, and waits for their answers.
//!
//! After each request the simulator waits until the server has *settled*: until PostgreSQL says so, until all the server's processes
//! sleep, or, if they cannot be watched, until it has been silent for a while. The test's clock moves by a fixed step, however long that
//! takes. A request without an answer by then may be waiting for a lock, so the other tasks go on. Its answer is picked up when the server has settled
//! after a later request, or when all tasks wait.

use super::{
    Outside,
    links::Link,
    milliseconds,
    pace::{SLOW_WORK, account_for},
};
use crate::{
    devices::{
        Devices,
        servers::{Delivery, Servers},
    },
    machine::real_time::{self, Mark},
    real::driver,
    scheduler::Scheduler,
    wire::{End, Fact, Pace},
};
use std::time::Duration;

/// The silence after which a server has settled, without an answer and with one. A watched server may still pass the request on
/// to a process that is not watched, as a proxy does.
const SILENCE_IF_WATCHED: [Duration; 2] = [milliseconds(20), Duration::ZERO];
const SILENCE_IF_UNWATCHED: [Duration; 2] = [milliseconds(100), milliseconds(2)];

/// A server that is not watched gets this long for what it does not answer itself, such as the request that waited for a lock.
pub(super) const SILENCE_FOR_SIDE_EFFECTS: Duration = milliseconds(15);

/// An answer usually comes within this time, and then a look at the server's processes may not be needed.
const QUICK_ANSWER: Duration = milliseconds(1);

/// Processes that stay busy for longer without a word have other work, and are no longer waited for.
pub(super) const BUSY_MAX: Duration = milliseconds(1_000);
const BUSY_MAX_WITHOUT_ANSWER: Duration = milliseconds(10_000);

impl Outside {
    pub(super) fn nap(&self, time: Duration) {
        real_time::nap(&mut self.links.iter().filter_map(Link::interest).collect::<Vec<_>>(), time);
    }

    /// Whether the processes that work for a `connection` are known. A shared server may have others for each client.
    pub(super) fn is_watched(&self, devices: &Devices, connection: usize) -> bool {
        let reader = &devices.servers.connections[connection].reader;
        let is_known = !self.access.is_shared
            || !self.links[connection].is_named
            || reader.is_redis()
            || reader.postgres().is_some_and(|session| session.process().is_some());
        self.links[connection].is_watched && is_known && !self.is_restless && !self.has_hidden_work
    }

    /// Moves the bytes that the real sockets can take or give. Returns whether there were any.
    pub(super) fn exchange(&mut self, scheduler: &mut Scheduler, devices: &mut Devices) -> bool {
        let mut has_moved = false;
        for index in 0..self.links.len() {
            has_moved |= self.links[index].flush();
            while let Some(bytes) = self.links[index].read() {
                self.receive_from_server(scheduler, devices, index, &bytes);
                has_moved |= !self.links[index].is_abandoned;
            }
            // A query that the program has given up has to be ended first (`abandoned.rs`).
            if !self.is_running_request(devices, index) {
                self.links[index].close_if_abandoned();
            }
        }
        if has_moved {
            self.silence = Duration::ZERO;
        }
        has_moved
    }

    fn receive_from_server(
        &mut self,
        scheduler: &mut Scheduler,
        devices: &mut Devices,
        connection: usize,
        bytes: &[u8],
    ) {
        let process = |servers: &Servers| servers.connections[connection].reader.postgres()?.process();
        let before = process(&devices.servers);
        devices.servers.receive_answer(scheduler, connection, bytes);
        if let Some(process) = process(&devices.servers).filter(|_| before.is_none()) {
            self.activity.add_session(process);
        }
        if devices.servers.note_databases(scheduler, connection) {
            // The execution may be killed before it answers.
            driver::tell(Fact::Databases, scheduler.facts.text(Fact::Databases));
        }
    }

    /// Ends an execution that is about to be killed for its time. Under a debugger there is no limit.
    pub(super) fn check_deadline(&mut self, scheduler: &mut Scheduler, devices: &mut Devices) {
        if !self.links.is_empty() && driver::has_driver() && real_time::now() > self.deadline {
            self.end(scheduler, devices, End::TimedOut, "");
        }
    }

    /// The unanswered requests that have time limits, each with the moment at which it was sent.
    pub(super) fn timed_requests(&self, devices: &Devices) -> Vec<(usize, Mark)> {
        let links = self.links.iter().zip(&devices.servers.connections).enumerate();
        let timed = links.filter(|(_, (link, it))| link.is_open() && it.is_awaited && it.reader.has_time_limit);
        timed.map(|(index, (link, _))| (index, link.sent)).collect()
    }

    /// Waits until the server of a `connection` has done what it can, after a `delivery` that has just gone out if there is one.
    pub(super) fn settle(
        &mut self,
        scheduler: &mut Scheduler,
        devices: &mut Devices,
        connection: usize,
        delivery: Option<&Delivery>,
    ) {
        let (start, wants_answer) = (real_time::now(), delivery.is_some_and(|it| !it.bytes.is_empty()));
        // In real time, a timeout can expire while the server works.
        let is_paced = scheduler.limits.pace != Pace::Virtual;
        let time_max = Duration::from_nanos(if is_paced { scheduler.time_to_next_timer() } else { u64::MAX });
        let (mut last_byte, mut last_work, mut has_rested) = (start, start, false);
        if wants_answer {
            self.nap(QUICK_ANSWER);
            self.exchange(scheduler, devices);
            last_byte = real_time::now();
        }
        while !delivery.is_some_and(|it| devices.servers.is_done_with(it))
            && real_time::since(start) < time_max.max(SLOW_WORK)
        {
            self.check_deadline(scheduler, devices);
            // The processes are looked at first, so that all they have sent before their rest is read.
            let is_busy = !self.is_restless && self.is_busy();
            if self.exchange(scheduler, devices) {
                (last_byte, last_work) = (real_time::now(), real_time::now());
                self.has_hidden_work |= has_rested && self.is_watched(devices, connection);
                // A server that has waited for room in its socket goes on now.
                if real_time::since(start) < BUSY_MAX_WITHOUT_ANSWER {
                    continue;
                }
            }
            let connections = &devices.servers.connections;
            let is_done = !wants_answer || !connections[connection].is_awaited;
            let has_side_effects = connections.iter().enumerate().any(|(at, it)| at != connection && it.is_awaited);
            let silence = match self.is_watched(devices, connection) {
                true => SILENCE_IF_WATCHED[usize::from(is_done)],
                false if is_done && has_side_effects => SILENCE_FOR_SIDE_EFFECTS,
                false => SILENCE_IF_UNWATCHED[usize::from(is_done)],
            };
            if is_busy {
                last_work = real_time::now();
                let limit = if is_done { BUSY_MAX } else { BUSY_MAX_WITHOUT_ANSWER };
                self.is_restless |= real_time::since(last_byte) > limit;
                self.nap(real_time::backoff(real_time::since(start)));
            } else if let Some(left) = silence.checked_sub(real_time::since(last_work)).filter(|it| !it.is_zero()) {
                has_rested = true;
                self.nap(left.min(time_max.max(SLOW_WORK)));
            } else {
                break;
            }
        }
        if wants_answer && devices.servers.connections[connection].is_awaited {
            self.unanswered_for = real_time::since(start);
        } else if wants_answer {
            self.unanswered_for = Duration::ZERO;
            let lag = self.links[connection].sent.lag(scheduler.clock.now());
            account_for(scheduler, lag.saturating_sub(real_time::since(last_byte)));
        }
    }

    pub(super) fn forward(
        &mut self,
        scheduler: &mut Scheduler,
        devices: &mut Devices,
        delivery @ Delivery { connection, bytes, shuts, closes, .. }: &Delivery,
    ) {
        self.keep_closing_session(scheduler, devices, delivery);
        devices.children.may_race_with_child(scheduler);
        let sent = Mark::new(scheduler.clock.now());
        let link = &mut self.links[*connection];
        link.sent = sent;
        link.write(bytes, *shuts);
        link.is_abandoned = *closes;
        self.silence = Duration::ZERO;
    }

    /// Sends what the program has written just before it exits.
    pub(crate) fn send_last_requests(&mut self, scheduler: &mut Scheduler, devices: &mut Devices) {
        for delivery in devices.servers.last_deliveries(scheduler, &mut devices.kernel, &devices.race) {
            self.forward(scheduler, devices, &delivery);
        }
    }
}
