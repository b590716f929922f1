//! Follows the HTTP requests of a test, and holds back those that a scenario races.
//!
//! A request is the service's if a handler sends it, or if it goes to a server that the test does not use. The others are numbered. The first
//! request of a race and all up to its last are *held*: they do not reach the server, and the test gets the responses that it has
//! had in its default schedule, with the tokens and ids of this execution. That lets the test go on to send the last one. Then
//! the race runs, and the test gets the response to that last request which is most like its usual one.
//!
//! The test goes on as far as its assertions allow. The responses that it gets from then on, and the rows that its own queries
//! find, are its *later reads*. The outcome also has the requests of the service, and the message with which the test fails.

use super::{
    Race, Stage,
    exchange::{self, Exchange},
};
use crate::{
    devices::kernel::KernelDevice,
    history::{BODY, Who},
    http::{self, BODY_BYTES_MAX, Message},
    kernel::{Endpoint, Kernel},
    scenario::{Call, Callable, Part, REQUESTS, Source, Text},
    scheduler::Scheduler,
    wire::Switch,
    words::Substitution,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    ops::RangeInclusive,
};

/// A test that polls for a state which the race has ruled out is ended after this many later reads.
const LATER_READS_MAX: u32 = 100;

/// Begins what libtest prints of the `Err` of a test.
const RETURNED_ERROR: &[u8] = b"Error: ";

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
    /// In the order in which they began.
    exchanges: Vec<Exchange>,
    /// The position of the one for whose response the test waits.
    current: Option<usize>,
    /// The servers to which the test's own function has connected. `None` stands for the tower layer.
    servers: BTreeSet<Option<SocketAddr>>,
    held: BTreeMap<usize, Held>,
    /// The responses to the calls of the scenario, by slot.
    responses: BTreeMap<usize, Message>,
    later_reads: u32,
    /// The other parts of the outcome, each with the number of exchanges before it.
    notes: Vec<(usize, Call)>,
    /// The task and the step of the first failure after the race, and its message.
    failure: Option<((Who, u32), Vec<u8>)>,
}

/// The request with this `index` and its response, in the default schedule.
fn usual_exchange(scheduler: &Scheduler, index: usize) -> (Option<Message>, Option<Message>) {
    let bytes = |at: usize| scheduler.schedule.usual_messages.get(at).map_or_else(Vec::new, Text::to_bytes);
    (Message::request(&bytes(2 * index)), Message::response(&bytes(2 * index + 1), b""))
}

impl Traffic {
    /// How the messages of this execution have differed from those of the default schedule so far.
    fn substitution(&self, scheduler: &Scheduler) -> Substitution {
        let mut substitution = Substitution::default();
        for exchange in &self.exchanges {
            let (request, response) = exchange.index.map_or_default(|index| usual_exchange(scheduler, index));
            for (usual, present) in request.zip(exchange.request()).into_iter().chain(response.zip(exchange.response()))
            {
                substitution.learn(&usual, &present);
            }
        }
        substitution
    }

    fn current(&self) -> Option<&Exchange> {
        self.exchanges.get(self.current?)
    }

    /// The position of the latest exchange on the connection of `socket`.
    fn on_socket(&self, socket: usize) -> Option<usize> {
        self.exchanges
            .iter()
            .rposition(|it| it.sockets.is_some_and(|(client, server)| socket == client || socket == server))
    }

    /// Whether only other tasks use this `server`, although the test's function sends its own requests.
    fn is_foreign(&self, server: Option<SocketAddr>) -> bool {
        let own = || self.exchanges.iter().filter(|it| it.index.is_some()).map(|it| it.server);
        server.is_some()
            && !self.servers.contains(&server)
            && own().all(|it| it != server)
            && own().any(|it| self.servers.contains(&it))
    }

    pub(super) fn callables(&self) -> impl Iterator<Item = Callable> {
        self.exchanges.iter().filter(|it| it.index.is_some()).map(Exchange::callable)
    }

    /// The outcome of a race beside the calls of its scenario, in the order in which it has happened.
    pub(super) fn outcome(&self) -> impl Iterator<Item = Call> {
        let mut calls = self.notes.clone();
        calls.extend(self.exchanges.iter().enumerate().filter_map(|(at, it)| Some((at, it.call()?))));
        calls.sort_by_key(|(at, _)| *at);
        let failure = self
            .failure
            .as_ref()
            .map(|(_, text)| Call::returned(Source::Failure, "", String::from_utf8_lossy(text).into_owned()));
        calls.into_iter().map(|(_, call)| call).chain(failure)
    }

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
        Some(calls().min()?..=if self.has_early_request { calls().min() } else { calls().max() }?)
    }

    /// The running task connects to a `server`, or calls the tower layer.
    pub(crate) fn connects(&mut self, scheduler: &Scheduler, server: Option<SocketAddr>) {
        // Behind the layer, a handler runs within the test's function.
        if scheduler.has(Switch::RaceRequests)
            && scheduler.who() == (BODY, 0)
            && self.traffic.current().is_none_or(|it| it.sockets.is_some())
        {
            self.traffic.servers.insert(server);
        }
    }

    /// Whether the test sends the request of a `new` exchange, which begins with `bytes`.
    fn is_own(&self, scheduler: &Scheduler, new: &Exchange, bytes: &[u8]) -> bool {
        match self.traffic.current() {
            _ if self.races_requests() && ![Stage::NotReached, Stage::Over].contains(&self.stage) => false,
            Some(open) => !open.is_held && open.is_left_for(scheduler, new, bytes),
            None => !self.traffic.is_foreign(new.server),
        }
    }

    /// A request begins with `bytes`. Returns its index and whether it is held, unless the request is not the test's own.
    pub(crate) fn begin_exchange(
        &mut self,
        scheduler: &Scheduler,
        kernel: &Kernel,
        sockets: Option<(usize, usize)>,
        bytes: &[u8],
    ) -> Option<(usize, bool)> {
        if !scheduler.has(Switch::RaceRequests) {
            return None;
        }
        self.end_abandoned_exchange(scheduler, kernel);
        let mut new = Exchange::new(scheduler, kernel, sockets);
        if !self.is_own(scheduler, &new, bytes) {
            new.source = self.has_begun_requests().then_some(Source::Outgoing);
            self.traffic.exchanges.extend(sockets.map(|_| new));
            return None;
        }
        self.end_exchange(scheduler, &[]);
        // The bytes on a socket count once the kernel has taken them.
        if sockets.is_none() {
            self.connects(scheduler, None);
            new.request.extend(bytes);
        }
        let index = self.traffic.count;
        let is_held = self.held_requests().is_some_and(|held| held.contains(&index));
        (new.index, new.is_held) = (Some(index), is_held);
        (self.traffic.count, self.traffic.current) = (index + 1, Some(self.traffic.exchanges.len()));
        self.traffic.exchanges.push(new);
        Some((index, is_held))
    }

    /// Whether a race of requests is under way or over.
    fn has_begun_requests(&self) -> bool {
        self.stage > Stage::NotReached && self.races_requests()
    }

    /// Whether races are on, and no handler is working for the test.
    pub(crate) fn awaits_request(&self, scheduler: &Scheduler) -> bool {
        scheduler.has(Switch::RaceRequests) && self.traffic.current.is_none()
    }

    /// Ends an exchange whose connection has ended, or whose response is a stream that the test has stopped waiting for.
    pub(super) fn end_abandoned_exchange(&mut self, scheduler: &Scheduler, kernel: &Kernel) {
        let Some(exchange @ &Exchange { sockets: Some((client, _)), is_held: false, .. }) = self.traffic.current()
        else {
            return;
        };
        if kernel.is_closed(client) || kernel.has_heard_the_end(client) || exchange.response().is_some() {
            self.end_exchange(scheduler, &[]);
        }
    }

    /// The test stops waiting for a request that was not held, after these `last` bytes of its response.
    pub(crate) fn end_exchange(&mut self, scheduler: &Scheduler, last: &[u8]) {
        let is_later = self.has_begun_requests();
        let Some(exchange) = self.traffic.current.take().map(|at| &mut self.traffic.exchanges[at]) else { return };
        exchange.response.extend(last);
        exchange.is_unhandled = exchange.is_mocked(scheduler);
        exchange.is_served = !exchange.is_mocked(scheduler) && exchange.response().is_some();
        if is_later && !exchange.is_mocked(scheduler) {
            exchange.source = Some(Source::Request);
            self.traffic.later_reads += 1;
        }
    }

    /// The exchange at this position, whose response is about to grow. If it is older than the race, the race may have caused that.
    fn answered(&mut self, position: usize) -> &mut Exchange {
        let first_held = self.held_requests().filter(|_| self.has_begun_requests()).map(|held| *held.start());
        let exchange = &mut self.traffic.exchanges[position];
        if exchange.index.zip(first_held).is_some_and(|(index, first)| index < first) {
            exchange.source = Some(Source::Input);
        }
        exchange
    }

    /// A `part` of the test's exchange with this `index` passes the tower layer.
    pub(crate) fn passes_layer(&mut self, scheduler: &Scheduler, index: usize, part: Part, bytes: &[u8]) {
        let Some(at) = self.traffic.exchanges.iter().rposition(|it| it.index == Some(index)) else { return };
        match part {
            Part::RequestBody => self.traffic.exchanges[at].streamed[0].extend(bytes),
            Part::Response if self.traffic.current == Some(at) => self.end_exchange(scheduler, bytes),
            Part::Response => self.answered(at).response.extend(bytes),
            Part::ResponseBody => self.answered(at).streamed[1].extend(bytes),
        }
    }

    /// After the race, a query of the test has found these `rows`. `digest` is a hash of the query with its values.
    pub(crate) fn note_rows(&mut self, query: &str, digest: u64, rows: String) {
        let call = Call { request: Text(digest.to_string()), ..Call::returned(Source::Query, query, rows) };
        self.traffic.notes.push((self.traffic.exchanges.len(), call));
        self.traffic.later_reads += 1;
    }

    /// The program writes `bytes` to its standard error. std prints a long message in pieces, with no step between them.
    pub(crate) fn prints_error(&mut self, scheduler: &Scheduler, bytes: &[u8]) {
        if self.stage != Stage::Over || !self.races_requests() {
            return;
        }
        let (writer, failure) = ((scheduler.who(), scheduler.steps), &mut self.traffic.failure);
        match failure {
            Some((first, text)) if *first == writer && text.len() < BODY_BYTES_MAX => text.extend(bytes),
            Some((_, text)) if !text.starts_with(RETURNED_ERROR) => {}
            _ if bytes.starts_with(RETURNED_ERROR) || String::from_utf8_lossy(bytes).contains(" panicked at ") => {
                *failure = Some((writer, bytes.to_vec()));
            }
            _ => {}
        }
    }

    /// Whether the rows that a query of this task finds are a later read.
    pub(crate) fn reads_later(&self, task: (usize, u64)) -> bool {
        task == (BODY, 0) && self.stage == Stage::Over && self.races_requests() && self.traffic.current.is_none()
    }

    pub(crate) fn has_enough_later_reads(&self) -> bool {
        self.traffic.later_reads >= LATER_READS_MAX
    }

    /// Both ends of the connection of `socket`, if `bytes` begin a request there and are no part of a body.
    fn begins_request(&self, kernel: &Kernel, socket: usize, bytes: &[u8]) -> Option<(usize, usize)> {
        let sockets = (socket, kernel.other_end(socket).filter(|_| http::begins_request(bytes))?);
        let last = self.traffic.on_socket(socket).map(|at| &self.traffic.exchanges[at]);
        last.is_none_or(|it| it.sockets == Some(sockets) && it.request().is_some_and(|it| it.is_complete))
            .then_some(sockets)
    }

    /// The kernel has taken `bytes` for a server outside the test's process.
    pub(crate) fn sent_outside(&mut self, scheduler: &Scheduler, kernel: &Kernel, socket: usize, bytes: &[u8]) {
        if !self.has_begun_requests() {
            return;
        }
        if let sockets @ Some(_) = self.begins_request(kernel, socket, bytes) {
            let mut new = Exchange::new(scheduler, kernel, sockets);
            new.source = self.traffic.current.map(|_| Source::Outgoing);
            self.traffic.exchanges.push(new);
        }
        self.after_sending(scheduler, socket, bytes);
    }

    /// The program is about to send `bytes` to a socket of its own.
    pub(crate) fn before_sending(
        &mut self,
        scheduler: &mut Scheduler,
        kernel: &mut KernelDevice,
        socket: usize,
        bytes: &[u8],
    ) -> Sent {
        if let sockets @ Some(_) = self.begins_request(kernel, socket, bytes) {
            self.begin_exchange(scheduler, kernel, sockets, bytes);
        }
        let is_held = |it: &&mut Exchange| it.is_held && it.sockets.is_some_and(|(client, _)| client == socket);
        let Some(exchange) = self.traffic.current.map(|at| &mut self.traffic.exchanges[at]).filter(is_held) else {
            return Sent::PassOn;
        };
        exchange.request.extend(bytes);
        if !Message::request(&exchange.request).is_some_and(|request| request.is_complete) {
            return Sent::Held;
        }
        match self.hold_request(scheduler, kernel) {
            0 => {
                self.answer_held_request(scheduler, kernel);
                Sent::Held
            }
            callers => Sent::BeginsRace(callers),
        }
    }

    /// The kernel has taken `bytes` that were passed on.
    pub(crate) fn after_sending(&mut self, scheduler: &Scheduler, socket: usize, bytes: &[u8]) {
        let Some(at) = self.traffic.on_socket(socket) else { return };
        if self.traffic.exchanges[at].sockets.is_some_and(|(client, _)| client == socket) {
            return self.traffic.exchanges[at].request.extend(bytes);
        }
        self.answered(at).response.extend(bytes);
        let current = self.traffic.current().filter(|it| self.traffic.current == Some(at) && !it.is_held);
        if current.and_then(Exchange::response).is_some_and(|it| it.is_complete) {
            self.end_exchange(scheduler, &[]);
        }
    }

    /// The present request is complete. If it is the last one of the race, begins the scenario and returns its number of callers.
    pub(crate) fn hold_request(&mut self, scheduler: &mut Scheduler, kernel: &mut KernelDevice) -> usize {
        let Some(exchange) = self.traffic.current() else { return 0 };
        let client = exchange.sockets.map(|(client, _)| &kernel.sockets[client]);
        let (index, route) = (self.traffic.count - 1, client.and_then(|client| Some((client.host, client.peer?))));
        let whole = exchange.request().filter(|_| client.is_none());
        let bytes = whole.map_or_else(|| exchange.request.clone(), |it| it.to_bytes());
        self.traffic.held.insert(index, Held { bytes, route });
        if self.held_requests().is_none_or(|held| index < *held.end()) {
            return 0;
        }
        if let Some(last) =
            self.scenario().and_then(|it| it.slots().map(|(_, call)| call).max()).filter(|last| *last > index)
        {
            let bytes = usual_exchange(scheduler, last).0.map(|it| self.traffic.substitution(scheduler).apply(it));
            self.traffic.held.insert(last, Held { bytes: bytes.unwrap_or_default(), route });
        }
        let callers = self.begin_scenario(scheduler, |_| Text::default());
        for slot in 0..self.calls.len() {
            let request = self.traffic.held.get(&self.slot(slot).1).and_then(|it| Message::request(&it.bytes));
            let call = &mut self.calls[slot];
            (call.source, call.name) = (Source::Request, exchange::name(request.as_ref()));
            call.request = request.map_or_default(|it| it.to_text());
        }
        callers
    }

    pub(crate) fn held_request(&self, index: usize) -> Option<Held> {
        self.traffic.held.get(&index).cloned()
    }

    /// The response that the test gets for the request that was held last, with its slot unless it is the usual one.
    fn chosen_response(&self, scheduler: &Scheduler) -> (Option<usize>, Vec<u8>) {
        let index = self.traffic.count - 1;
        let usual = usual_exchange(scheduler, index)
            .1
            .map_or_else(Vec::new, |it| self.traffic.substitution(scheduler).apply(it));
        let expected = Message::response(&usual, b"");
        let own = self.traffic.responses.iter().rev().filter(|(slot, _)| self.slot(**slot).1 == index);
        let alike = own.filter_map(|(slot, it)| Some((it.likeness(expected.as_ref()?)?, *slot, it)));
        alike.max_by_key(|(likeness, ..)| *likeness).map_or((None, usual), |(_, slot, it)| (Some(slot), it.to_bytes()))
    }

    pub(crate) fn held_response(&self, scheduler: &Scheduler) -> Vec<u8> {
        self.chosen_response(scheduler).1
    }

    /// Ends the exchange of the request that was held last. A client on a socket gets its response from the server's end.
    pub(crate) fn answer_held_request(&mut self, scheduler: &mut Scheduler, kernel: &mut KernelDevice) {
        let (slot, response) = self.chosen_response(scheduler);
        let Traffic { notes, exchanges, current, .. } = &mut self.traffic;
        notes.extend(slot.map(|slot| (exchanges.len(), Call::returned(Source::Input, "", slot.to_string()))));
        let Some(exchange @ &Exchange { sockets: Some((_, server)), .. }) = current.take().map(|at| &exchanges[at])
        else {
            return;
        };
        let messages = [exchange.request(), Message::response(&response, b"")];
        // The client may have gone, and then needs neither.
        _ = kernel.now(scheduler).send_all(server, &response);
        if messages.iter().flatten().any(Message::closes) {
            _ = kernel.as_it_is(scheduler).shutdown(server, libc::SHUT_WR);
        }
    }
}
