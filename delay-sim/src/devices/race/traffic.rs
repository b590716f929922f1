//! Follows the HTTP requests of a test, and holds back those that a scenario races.
//!
//! A request that begins while another one is unanswered is not the test's own, but a handler's. The others are numbered. The first
//! request of a race and all up to its last are *held*: they do not reach the server, and the test gets the responses that it has
//! had in its default schedule. That lets the test go on to send the last one, with the tokens and ids of this execution. Then
//! the race runs, and the test gets the response to that last request which is most like its usual one.
//!
//! The test goes on as far as its assertions allow. The responses that it gets from then on, and the rows that its own queries
//! find, are its *later reads*.

use super::{Race, Stage};
use crate::{
    history::BODY,
    kernel::Endpoint,
    protocols::http::{self, Message},
    scenario::{Call, Callable, Form, REQUESTS, Role, Status, Text, answer_kind},
    scheduler::Scheduler,
    wire::Switch,
};
use std::{collections::BTreeMap, ops::RangeInclusive};

/// A test that polls for a state which the race has ruled out is ended after this many later reads.
const LATER_READS_MAX: u32 = 100;

/// A request of the test, until it has its response.
struct Exchange {
    /// The client's and the server's end of the connection. A request through the tower layer has neither.
    sockets: Option<(usize, usize)>,
    is_held: bool,
    request: Vec<u8>,
    response: Vec<u8>,
    /// The value of [`Body::work_of_others`] when the request began.
    work_before: u64,
}

/// A request that waits for its race.
#[derive(Clone)]
pub(crate) struct Held {
    pub(crate) bytes: Vec<u8>,
    /// The client's host, and the server's address.
    pub(crate) route: Option<(usize, Endpoint)>,
}

#[derive(Default)]
pub(crate) struct Traffic {
    /// How many requests the test has begun.
    count: usize,
    exchange: Option<Exchange>,
    held: BTreeMap<usize, Held>,
    /// The responses to the calls of the scenario, by slot.
    responses: BTreeMap<usize, Message>,
    later_reads: u32,
    /// The bytes or the statement of the last later read, unless a write has followed.
    last_read: Option<Vec<u8>>,
}

impl Traffic {
    /// Returns the result of the call in `slot`, whose response has these `bytes`.
    pub(super) fn keep_response(&mut self, slot: usize, bytes: &[u8]) -> String {
        self.responses.extend(Message::response(bytes, b"").map(|response| (slot, response)));
        http::result(self.responses.get(&slot))
    }
}

/// What becomes of bytes that the program sends.
pub(crate) enum Sent {
    PassOn,
    Held,
    /// The bytes are held, and complete the last request of a race with this many callers.
    BeginsRace(usize),
}

impl Race {
    pub(super) fn races_requests(&self) -> bool {
        self.held_requests().is_some()
    }

    /// The indices of the requests that the scenario holds.
    fn held_requests(&self) -> Option<RangeInclusive<usize>> {
        let scenario = self.scenario().filter(|scenario| scenario.race == REQUESTS)?;
        let calls = || scenario.slots().map(|(_, call)| call);
        Some(calls().min()?..=calls().max()?)
    }

    /// Returns the index of a new request and whether it is held, unless the request is not the test's own.
    pub(crate) fn begin_exchange(
        &mut self,
        scheduler: &Scheduler,
        sockets: Option<(usize, usize)>,
        request: &[u8],
    ) -> Option<(usize, bool)> {
        if !scheduler.has(Switch::RaceRequests)
            || self.races_requests() && ![Stage::NotReached, Stage::Over].contains(&self.stage)
        {
            return None;
        }
        self.end_abandoned_exchange(scheduler);
        let index = self.traffic.count;
        let is_held = self.held_requests().is_some_and(|held| held.contains(&index));
        let traffic = Some(&mut self.traffic).filter(|traffic| traffic.exchange.is_none())?;
        let (request, work_before) = (request.to_vec(), scheduler.body.work_of_others);
        traffic.exchange = Some(Exchange { sockets, is_held, request, response: Vec::new(), work_before });
        traffic.count += 1;
        Some((index, is_held))
    }

    /// Whether a request that begins now would be one of the test's own.
    pub(crate) fn awaits_request(&self, scheduler: &Scheduler) -> bool {
        scheduler.has(Switch::RaceRequests) && self.traffic.exchange.is_none()
    }

    /// Ends an exchange whose connection has ended, or whose response is a stream that the test has stopped waiting for.
    pub(super) fn end_abandoned_exchange(&mut self, scheduler: &Scheduler) {
        let Some(Exchange { sockets: Some((client, _)), request, response, .. }) = &self.traffic.exchange else {
            return;
        };
        let has_ended = scheduler.kernel.is_closed(*client) || scheduler.kernel.has_heard_the_end(*client);
        if has_ended || Message::response(response, request).is_some() {
            self.end_exchange(scheduler, &[]);
        }
    }

    /// A request that was not held has got the `last` bytes of its response.
    pub(crate) fn end_exchange(&mut self, scheduler: &Scheduler, last: &[u8]) {
        let Some(Exchange { request: bytes, response, sockets, work_before, .. }) = self.traffic.exchange.take() else {
            return;
        };
        // A mock from a dependency neither runs the workspace's code nor uses a real server.
        let is_served = sockets.is_none() || scheduler.body.work_of_others != work_before;
        let (request, response) = (Message::request(&bytes), Message::response(&[&response, last].concat(), &bytes));
        let name = request.as_ref().map_or_else(String::new, Message::name);
        if self.scenario().is_some() {
            let key = request.is_some_and(|it| !it.is_writing()).then_some(bytes);
            if is_served {
                self.note_later_read(name, key, http::result(response.as_ref()));
            }
            return;
        }
        let role = match request.filter(Message::is_writing) {
            None => Role::Read,
            Some(it) if it.is_complete && !it.is_interactive() && is_served && response.is_some() => Role::Call,
            Some(_) => Role::Unraced,
        };
        self.callables.push(Callable {
            race: REQUESTS,
            form: Form::Requests,
            role,
            caller: 0,
            name: Text(name),
            source: Text::of_bytes(&bytes),
            response: Text::of_bytes(&response.map_or_else(Vec::new, |it| it.to_bytes())),
        });
    }

    /// Of several reads in a row with the same `key`, only the last counts, because the test may be polling.
    pub(crate) fn note_later_read(&mut self, name: String, key: Option<Vec<u8>>, result: String) {
        if self.stage != Stage::Over || !self.races_requests() {
            return;
        }
        let traffic = &mut self.traffic;
        traffic.later_reads += 1;
        if key.is_some() && traffic.last_read == key {
            self.calls.pop();
        }
        traffic.last_read = key;
        self.calls.push(Call { name: Text(name), status: Status::Returned, began: 0, ended: 0, result: Text(result) });
    }

    /// Whether the rows that a query of this task finds are a later read.
    pub(crate) fn reads_later(&self, task: (usize, u64)) -> bool {
        task == (BODY, 0) && self.stage == Stage::Over && self.races_requests() && self.traffic.exchange.is_none()
    }

    pub(crate) fn has_enough_later_reads(&self) -> bool {
        self.traffic.later_reads >= LATER_READS_MAX
    }

    /// The program is about to send `bytes` to a socket of its own.
    pub(crate) fn before_sending(&mut self, scheduler: &mut Scheduler, socket: usize, bytes: &[u8]) -> Sent {
        if let Some(server) = scheduler.kernel.other_end(socket).filter(|_| http::begins_request(bytes)) {
            self.begin_exchange(scheduler, Some((socket, server)), &[]);
        }
        let is_held = |it: &&mut Exchange| it.is_held && it.sockets.is_some_and(|(client, _)| client == socket);
        let Some(exchange) = self.traffic.exchange.as_mut().filter(is_held) else { return Sent::PassOn };
        exchange.request.extend(bytes);
        if !Message::request(&exchange.request).is_some_and(|request| request.is_complete) {
            return Sent::Held;
        }
        match self.hold_request(scheduler) {
            0 => {
                self.answer_held_request(scheduler);
                Sent::Held
            }
            callers => Sent::BeginsRace(callers),
        }
    }

    /// The kernel has taken `bytes` that were passed on.
    pub(crate) fn after_sending(&mut self, scheduler: &Scheduler, socket: usize, bytes: &[u8]) {
        let Some(exchange) = self.traffic.exchange.as_mut().filter(|it| !it.is_held) else { return };
        match exchange.sockets {
            Some((client, _)) if client == socket => exchange.request.extend(bytes),
            Some((_, server)) if server == socket => {
                exchange.response.extend(bytes);
                if Message::response(&exchange.response, &exchange.request).is_some_and(|it| it.is_complete) {
                    self.end_exchange(scheduler, &[]);
                }
            }
            _ => {}
        }
    }

    /// The present request is complete. If it is the last one of the race, begins the scenario and returns its number of callers.
    pub(crate) fn hold_request(&mut self, scheduler: &mut Scheduler) -> usize {
        let Traffic { count, exchange: Some(exchange), held, .. } = &mut self.traffic else { return 0 };
        let client = exchange.sockets.map(|(client, _)| &scheduler.kernel.sockets[client]);
        let (index, route) = (*count - 1, client.and_then(|client| Some((client.host, client.peer?))));
        held.insert(index, Held { bytes: exchange.request.clone(), route });
        let name = |(index, it): (&usize, &Held)| Some((*index, Text(Message::request(&it.bytes)?.name())));
        let names: BTreeMap<usize, Text> = held.iter().filter_map(name).collect();
        if self.held_requests().is_none_or(|held| index < *held.end()) {
            return 0;
        }
        self.begin_scenario(scheduler, |call| names.get(&call).cloned().unwrap_or_default())
    }

    pub(crate) fn held_request(&self, index: usize) -> Option<Held> {
        self.traffic.held.get(&index).cloned()
    }

    /// The response that the test gets for the request that was held last.
    pub(crate) fn held_response(&self, scheduler: &Scheduler) -> Vec<u8> {
        let (index, first) = (self.traffic.count - 1, self.held_requests().map_or(0, |held| *held.start()));
        let usual = scheduler.schedule.usual_responses.get(index - first).map_or_else(Vec::new, Text::to_bytes);
        let expected = http::result(Message::response(&usual, b"").as_ref());
        let likeness = |slot: usize| {
            let result = &self.calls[slot].result.0;
            let is_alike = self.slot(slot).1 == index && answer_kind(result) == answer_kind(&expected);
            is_alike.then(|| result.lines().filter(|line| expected.lines().any(|it| it == *line)).count())
        };
        let alike = self.traffic.responses.iter().rev().filter_map(|(slot, it)| Some((likeness(*slot)?, it)));
        alike.max_by_key(|(likeness, _)| *likeness).map_or(usual, |(_, response)| response.to_bytes())
    }

    /// Ends the exchange of the request that was held last. A client on a socket gets its response from the server's end.
    pub(crate) fn answer_held_request(&mut self, scheduler: &mut Scheduler) {
        let response = self.held_response(scheduler);
        let Some(Exchange { sockets: Some((_, server)), request, .. }) = self.traffic.exchange.take() else {
            return;
        };
        let messages = [Message::request(&request), Message::response(&response, b"")];
        // The client may have gone, and then needs neither.
        _ = scheduler.kernel_now().send_bytes(server, &response, 0);
        if messages.iter().flatten().any(Message::closes) {
            _ = scheduler.kernel.shutdown(server, libc::SHUT_WR);
        }
    }
}
