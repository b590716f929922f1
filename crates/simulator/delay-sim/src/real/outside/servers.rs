//! Passes requests to real servers, and waits for their answers.
//!
//! After each request the simulator waits until the server has *settled*: until PostgreSQL says so, until all the server's processes
//! sleep, or, if they cannot be watched, until it has been silent for a while. The test's clock moves by a fixed step, however long that
//! takes. A request without an answer by then may be waiting for a lock, so the other tasks go on. Its answer is picked up when the server has settled
//! after a later request, or when all tasks wait.

use super::{
    activity::{Activity, BUSY_MAX},
    links::Link,
    pace::{SLOW_WORK, account_for},
    pump::Pump,
};
use crate::{
    access::Access,
    devices::{
        Devices,
        servers::{Delivery, Servers},
    },
    machine::real_time::{self, Mark},
    real::driver,
    scheduler::Scheduler,
    wire::{End, Fact, Limits, Pace},
};
use std::{collections::BTreeSet, time::Duration};

/// The silence after which a server has settled, without an answer and with one. A watched server may still pass the request on
/// to a process that is not watched, as a proxy does.
const SILENCE_IF_WATCHED: [Duration; 2] = [Duration::from_millis(20), Duration::ZERO];
const SILENCE_IF_UNWATCHED: [Duration; 2] = [Duration::from_millis(100), Duration::from_millis(2)];

/// A server that is not watched gets this long for what it does not answer itself, such as the request that waited for a lock.
pub(super) const SILENCE_FOR_SIDE_EFFECTS: Duration = Duration::from_millis(15);

/// An answer usually comes within this time, and then a look at the server's processes may not be needed.
const QUICK_ANSWER: Duration = Duration::from_millis(1);

/// The same as [`BUSY_MAX`], while the latest request has no answer.
const BUSY_MAX_WITHOUT_ANSWER: Duration = Duration::from_secs(10);

/// An execution that waits for a server ends this long before it would be killed, so that it can end its requests.
const TIME_TO_END: Duration = Duration::from_millis(300);

/// The real side of the test's connections to servers.
#[derive(Default)]
pub(crate) struct RealServers {
    /// The links are in the order of the connections of [`Servers`].
    pub(crate) links: Vec<Link>,
    /// The sessions that have databases to drop (`leftovers.rs`), each with its index among the links.
    pub(super) kept_sessions: Vec<(usize, Pump)>,
    /// The origins of the databases that may be dropped.
    pub(super) disposable: BTreeSet<u64>,
    /// The servers work for other tests too.
    is_shared: bool,
    /// An answer has come after all watched processes had gone to sleep.
    has_hidden_work: bool,
    /// The real time that the server has had for the latest request, if that is unanswered and the clock has stood still.
    pub(super) unanswered_for: Duration,
    /// The moment at which the execution has used up its real time.
    pub(super) deadline: Duration,
}

impl RealServers {
    pub(super) fn new(access: &Access, limits: Limits) -> Self {
        let deadline = real_time::now() + Duration::from_millis(limits.milliseconds.into()).saturating_sub(TIME_TO_END);
        Self { disposable: access.disposable.clone(), is_shared: access.is_shared, deadline, ..Self::default() }
    }

    pub(super) fn add_link(&mut self, activity: &mut Activity, link: Link) {
        activity.is_in_use |= link.is_watched;
        self.links.push(link);
    }

    /// Sleeps for at most `time`, or until a link can move bytes.
    pub(super) fn nap(&self, time: Duration) {
        real_time::nap(&mut self.links.iter().filter_map(Link::interest).collect::<Vec<_>>(), time);
    }

    /// Whether the processes that work for a `connection` are known. A shared server may have others for each client.
    pub(super) fn is_watched(&self, devices: &Devices, activity: &Activity, connection: usize) -> bool {
        let reader = &devices.servers.connections[connection].reader;
        let is_known = !self.is_shared
            || !self.links[connection].is_named
            || reader.is_redis()
            || reader.postgres().is_some_and(|session| session.process().is_some());
        self.links[connection].is_watched && is_known && !activity.is_restless && !self.has_hidden_work
    }

    /// Relays bytes between the simulated and the real sockets, without blocking. Returns whether any have moved.
    pub(super) fn exchange(
        &mut self,
        scheduler: &mut Scheduler,
        devices: &mut Devices,
        activity: &mut Activity,
    ) -> bool {
        let mut has_moved = false;
        for index in 0..self.links.len() {
            has_moved |= self.links[index].flush();
            while let Some(bytes) = self.links[index].read() {
                receive_from_server(scheduler, devices, activity, index, &bytes);
                has_moved |= !self.links[index].is_abandoned;
            }
            // A query that the program has given up has to be ended first (`abandoned.rs`).
            if !self.is_running_request(devices, index) {
                self.links[index].close_if_abandoned();
            }
        }
        if has_moved {
            activity.silence = Duration::ZERO;
        }
        has_moved
    }

    /// Ends an execution that is about to be killed for its time. Under a debugger there is no limit.
    pub(super) fn check_deadline(&mut self, scheduler: &mut Scheduler, devices: &mut Devices, activity: &mut Activity) {
        if !self.links.is_empty() && driver::has_driver() && real_time::now() > self.deadline {
            self.end(scheduler, devices, activity, End::TimedOut, "");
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
        activity: &mut Activity,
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
            self.exchange(scheduler, devices, activity);
            last_byte = real_time::now();
        }
        while !delivery.is_some_and(|it| devices.servers.is_done_with(it))
            && real_time::since(start) < time_max.max(SLOW_WORK)
        {
            self.check_deadline(scheduler, devices, activity);
            // The processes are looked at first, so that all they have sent before their rest is read.
            let is_busy = !activity.is_restless && activity.is_busy();
            if self.exchange(scheduler, devices, activity) {
                (last_byte, last_work) = (real_time::now(), real_time::now());
                self.has_hidden_work |= has_rested && self.is_watched(devices, activity, connection);
                // A server that has waited for room in its socket goes on now.
                if real_time::since(start) < BUSY_MAX_WITHOUT_ANSWER {
                    continue;
                }
            }
            let connections = &devices.servers.connections;
            let is_done = !wants_answer || !connections[connection].is_awaited;
            let has_side_effects = connections.iter().enumerate().any(|(at, it)| at != connection && it.is_awaited);
            let silence = match self.is_watched(devices, activity, connection) {
                true => SILENCE_IF_WATCHED[usize::from(is_done)],
                false if is_done && has_side_effects => SILENCE_FOR_SIDE_EFFECTS,
                false => SILENCE_IF_UNWATCHED[usize::from(is_done)],
            };
            if is_busy {
                last_work = real_time::now();
                let limit = if is_done { BUSY_MAX } else { BUSY_MAX_WITHOUT_ANSWER };
                activity.is_restless |= real_time::since(last_byte) > limit;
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

    /// Sends a `delivery` to its server.
    pub(super) fn forward(
        &mut self,
        scheduler: &mut Scheduler,
        devices: &mut Devices,
        activity: &mut Activity,
        delivery @ Delivery { connection, bytes, shuts, closes, .. }: &Delivery,
    ) {
        self.keep_closing_session(scheduler, devices, delivery);
        devices.children.may_race_with_child(scheduler);
        let sent = Mark::new(scheduler.clock.now());
        let link = &mut self.links[*connection];
        link.sent = sent;
        link.write(bytes, *shuts);
        link.is_abandoned = *closes;
        activity.silence = Duration::ZERO;
    }
}

/// Hands the `bytes` of a `connection` to the simulation, and learns the session's process and databases from them.
fn receive_from_server(
    scheduler: &mut Scheduler,
    devices: &mut Devices,
    activity: &mut Activity,
    connection: usize,
    bytes: &[u8],
) {
    let process = |servers: &Servers| servers.connections[connection].reader.postgres()?.process();
    let before = process(&devices.servers);
    devices.servers.receive_answer(scheduler, connection, bytes);
    if let Some(process) = process(&devices.servers).filter(|_| before.is_none()) {
        activity.add_session(process);
    }
    if devices.servers.note_databases(scheduler, connection) {
        // The execution may be killed before it answers.
        driver::tell_known(scheduler, Fact::Databases);
    }
}
