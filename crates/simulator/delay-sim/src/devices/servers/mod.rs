//! Connections to real servers, and the order in which the servers get their requests. Read this file first. `senders.rs` finds
//! the code that sent a request, and `data.rs` and `created.rs` track the databases that a test uses.
//!
//! The program's socket is a simulated one, whose other end is a *relay* that belongs to the simulator. A *request* is whatever the
//! program writes to one connection until all its tasks wait. Requests then go to their servers one at a time, in the order in
//! which they began, and the tasks run after each answer. That needs no knowledge of the protocol.
//!
//! The schedule may hold back a request or its answer until all other tasks wait, as a slow network would. That stops no thread,
//! so it also reorders the tasks of `current_thread` and the futures of a `join!`. The search gets this choice only if something
//! else could have run in the meantime.

mod created;
mod data;
mod senders;

use super::race::Race;
use crate::{
    devices::kernel::KernelDevice,
    history::{
        log::Offer,
        overlaps::{HOLD_REQUESTS_MAX, Served},
        table::Table,
    },
    kernel::Endpoint,
    protocols::statements::{Data, Reader, Relations, Statement},
    scheduler::Scheduler,
    wire::{
        Addresses, Fact, Fault, Kind, LATENESS, MILLISECOND, Relevance, ServerExchange, Site, Switch, delay, mix,
        mix_bytes,
    },
};
use data::ServerData;
use senders::{Sender, Senders};
use std::collections::VecDeque;

/// A busy program keeps a request waiting for about this many steps.
const SERVICE_PERIOD_STEPS: u32 = 20_000;

/// A hold ends after this many steps, or after [`HOLD_REQUESTS_MAX`] other requests.
const HOLD_STEPS_MAX: u32 = 2_000_000;

/// The first requests from one line each have a place of their own, and all later ones share the next.
const PLACES_PER_LINE: u32 = 4;

/// In the steps of a test, about the time of a request and of a new connection.
const WORK_PER_REQUEST: u64 = 1_000;
const WORK_PER_CONNECTION: u64 = 5_000;

/// The virtual time of each request, in nanoseconds. No server is much faster, and timers fire beside a series of requests.
const REQUEST_TIME: u64 = 50_000;

/// What the schedule can do to a request.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Mishap {
    SlowRequest,
    SlowAnswer,
    LostRequest,
    LostAnswer,
}

impl Mishap {
    fn text(self) -> &'static str {
        match self {
            Self::SlowRequest => "has its next request delayed until the others wait",
            Self::SlowAnswer => "has its next answer delayed until the others wait",
            Self::LostRequest => "loses its connection before the server gets the next request",
            Self::LostAnswer => "loses its connection after the server has executed the next request",
        }
    }
}

struct Request {
    connection: usize,
    senders: Vec<Sender>,
    /// The steps of the choices that are not offered yet.
    choices: Vec<(Mishap, u32)>,
    /// The virtual time at which a late request reaches the relay.
    arrives: u64,
    /// The request's parent in the tree of `history/overlaps.rs`.
    cause: Option<usize>,
}

struct Hold {
    connection: usize,
    mishap: Mishap,
    step: u32,
    served: u32,
}

#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub(crate) struct Connection {
    /// The program's end, and the simulator's.
    pub(crate) socket: usize,
    relay: usize,
    server: Endpoint,
    /// What the server has sent, and the program cannot read yet.
    answer: Vec<u8>,
    /// The server has sent nothing since the last request, and the program can still read an answer.
    pub(crate) is_awaited: bool,
    /// The server may still be working on a request, whether or not the program has closed its socket.
    pub(crate) has_unanswered_request: bool,
    loses_answer: bool,
    /// The server has been told that the program sends no more, or that its socket is closed.
    is_shut: bool,
    is_closed: bool,
    /// The server sends no more, and the program has not been told yet.
    has_hung_up: bool,
    /// The step at which the last request began.
    last_request: u32,
    /// The index of its last delivered request in the tree of `history/overlaps.rs`.
    node: Option<usize>,
    pub(crate) reader: Reader,
}

impl Connection {
    /// Whether the server may send something that the program has not just asked for.
    pub(crate) fn may_be_notified(&self) -> bool {
        self.reader.postgres().is_none_or(|session| session.listens)
    }
}

/// What a server gets next.
pub(crate) struct Delivery {
    pub(crate) connection: usize,
    pub(crate) bytes: Vec<u8>,
    /// The program sends no more after these bytes.
    pub(crate) shuts: bool,
    /// True if the program also reads no more.
    pub(crate) closes: bool,
    request: Option<Request>,
    statements: Vec<Statement>,
}

/// The connections of the test, and its requests on their way.
#[derive(Default)]
pub(crate) struct Servers {
    pub(crate) connections: Vec<Connection>,
    queue: Vec<Request>,
    holds: VecDeque<Hold>,
    served: u32,
    served_at: u32,
    /// By the stack of the sender and the mishap, how many choices have been offered.
    offered: Table<(u64, u8), u32>,
    relations: Relations,
    /// What the servers and child processes have cost, in steps.
    work: u64,
    pub(crate) senders: Senders,
    data: ServerData,
    pub(crate) created: created::Created,
}

impl Servers {
    pub(crate) fn connection_of(&self, socket: usize) -> Option<usize> {
        self.connections.iter().rposition(|connection| connection.socket == socket)
    }

    /// Names a `connection` and its server for a report.
    fn exchange(&self, connection: usize) -> ServerExchange {
        let Connection { server, reader, .. } = &self.connections[connection];
        let (name, mut earlier) = (reader.server_name(), Vec::new());
        for other in self.connections.iter().take_while(|other| other.server != *server) {
            if other.reader.server_name() == name && !earlier.contains(&other.server) {
                earlier.push(other.server);
            }
        }
        let server = if earlier.is_empty() { name.to_owned() } else { format!("{name} {}", earlier.len() + 1) };
        ServerExchange { connection: connection as u32 + 1, server, ..ServerExchange::default() }
    }

    fn is_held(&self, connection: usize, mishap: Mishap) -> bool {
        self.holds.iter().any(|hold| (hold.connection, hold.mishap) == (connection, mishap))
    }

    pub(crate) fn add_outside_work(&mut self, scheduler: &mut Scheduler, steps: u64) {
        self.work += steps;
        scheduler.facts.set(Fact::OutsideWork, &self.work);
    }

    /// Connects the program's `socket` to a new relay, and returns the index of the connection.
    pub(crate) fn add_connection(
        &mut self,
        scheduler: &mut Scheduler,
        kernel: &mut KernelDevice,
        socket: usize,
        to: Endpoint,
    ) -> Result<usize, i32> {
        let relay = kernel.now(scheduler).connect_to_relay(socket, to)?;
        let (answer, loses_answer, is_shut, is_closed, has_hung_up) = Default::default();
        // Some servers speak first.
        let (is_awaited, last_request) = (true, scheduler.steps);
        self.connections.push(Connection {
            socket,
            relay,
            server: to,
            answer,
            is_awaited,
            has_unanswered_request: false,
            loses_answer,
            is_shut,
            is_closed,
            has_hung_up,
            last_request,
            node: scheduler.history.overlaps.cause,
            reader: Reader::default(),
        });
        scheduler.facts.learn(Fact::UsesServer);
        self.add_outside_work(scheduler, WORK_PER_CONNECTION);
        Ok(self.connections.len() - 1)
    }

    /// The running task is about to write to a `connection`. Returns the time before which the bytes must not reach the relay.
    pub(crate) fn before_request(
        &mut self,
        scheduler: &mut Scheduler,
        kernel: &mut KernelDevice,
        connection: usize,
        site: Site,
        stack: u64,
    ) -> u64 {
        if let Some(request) = self.queue.iter().find(|request| request.connection == connection) {
            return request.arrives;
        }
        scheduler.note_work();
        let since = std::mem::replace(&mut self.connections[connection].last_request, scheduler.steps);
        let senders = self.senders.senders_of_request(scheduler, site, stack, since);
        let sender = *senders.last().expect("a request has a sender");
        let mut request =
            Request { connection, senders, choices: Vec::new(), arrives: 0, cause: scheduler.history.overlaps.cause };
        for mishap in [Mishap::SlowRequest, Mishap::SlowAnswer, Mishap::LostRequest, Mishap::LostAnswer] {
            let is_fault = matches!(mishap, Mishap::LostRequest | Mishap::LostAnswer);
            if is_fault && !scheduler.budgets.has_left(Fault::Drop) {
                continue;
            }
            match scheduler.choose_in_hindsight(Site { own: sender.site.own, ..site }) {
                0 if is_fault => self.offer(scheduler, sender, mishap, scheduler.steps),
                0 => request.choices.push((mishap, scheduler.steps)),
                late @ delay::LATE.. => {
                    let milliseconds = late - delay::LATE;
                    request.arrives = scheduler.begin_lateness(milliseconds);
                    scheduler.note_for(
                        sender.who,
                        sender.site.own,
                        Kind::Deviation,
                        self.exchange(connection),
                        format!("is {milliseconds} ms late with its next request"),
                    );
                }
                _ => self.suffer(scheduler, kernel, connection, sender, mishap),
            }
        }
        let arrives = request.arrives;
        self.queue.push(request);
        arrives
    }

    /// Offers the choice at `step` to the search.
    fn offer(&mut self, scheduler: &mut Scheduler, sender: Sender, mishap: Mishap, step: u32) {
        // Other searches have tried the delays, and a late answer does little that a late request does not.
        if scheduler.has(Switch::Yields) || scheduler.may_be_slow() && mishap != Mishap::SlowRequest {
            return;
        }
        let offered = self.offered.entry((sender.stack, mishap as u8)).or_default();
        *offered += 1;
        let place = mix(mix_bytes(sender.stack, mishap.text()), PLACES_PER_LINE.min(*offered - 1).into());
        if let Some(entry) = scheduler.history.log.set_offer(step, Offer::Made) {
            (entry.address, entry.is_request) = (place as usize, true);
            // The relevance of a hold shows only later.
            let is_own_fault = matches!(mishap, Mishap::LostRequest | Mishap::LostAnswer) && sender.site.own != 0;
            entry.relevance = if is_own_fault { Relevance::Baseline } else { Relevance::Dependency };
        }
    }

    fn suffer(
        &mut self,
        scheduler: &mut Scheduler,
        kernel: &mut KernelDevice,
        connection: usize,
        sender: Sender,
        mishap: Mishap,
    ) {
        scheduler.note_for(
            sender.who,
            sender.site.own,
            Kind::Deviation,
            self.exchange(connection),
            mishap.text().to_owned(),
        );
        let Self { connections, holds, served, .. } = self;
        match mishap {
            Mishap::SlowRequest | Mishap::SlowAnswer => {
                return holds.push_back(Hold { connection, mishap, step: scheduler.steps, served: *served });
            }
            Mishap::LostRequest => kernel.as_it_is(scheduler).reset(connections[connection].socket),
            Mishap::LostAnswer => connections[connection].loses_answer = true,
        }
        scheduler.spend_fault(Fault::Drop);
    }

    /// Whether a server should get a request before the next process runs. A delayed process waits for requests too.
    pub(crate) fn is_time_to_serve(&self, scheduler: &Scheduler) -> bool {
        !self.connections.is_empty() && scheduler.queue.has_only_delayed()
    }

    /// Whether the program has been busy for so long that the servers get a turn all the same.
    pub(crate) fn is_service_overdue(&mut self, scheduler: &Scheduler) -> bool {
        let Self { connections, served_at, .. } = self;
        let is_overdue = !connections.is_empty() && scheduler.steps - *served_at > SERVICE_PERIOD_STEPS;
        if is_overdue {
            *served_at = scheduler.steps;
        }
        is_overdue
    }

    /// Ends the oldest hold. Returns whether there was one.
    pub(crate) fn end_hold(&mut self) -> bool {
        self.holds.pop_front().is_some()
    }

    /// Takes the next thing that a server should get: the end of a connection, or else the oldest request that is not held back.
    pub(crate) fn next_delivery(
        &mut self,
        scheduler: &mut Scheduler,
        kernel: &mut KernelDevice,
        race: &Race,
    ) -> Option<Delivery> {
        let (steps, now, served) = (scheduler.steps, scheduler.clock.now(), self.served);
        kernel.as_it_is(scheduler).advance(now);
        self.holds.retain(|it| served - it.served < HOLD_REQUESTS_MAX && steps - it.step < HOLD_STEPS_MAX);
        let requests = &*self;
        let has_ended = |(index, it): (usize, &Connection)| {
            !it.is_closed
                && (kernel.is_closed(it.socket) || !it.is_shut && kernel.has_heard_the_end(it.relay))
                && requests.queue.iter().all(|request| request.connection != index)
        };
        if let Some(connection) = requests.connections.iter().enumerate().position(has_ended) {
            return Some(self.delivery(scheduler, kernel, race, connection, None));
        }
        let is_due = |it: &Request| it.arrives <= now && !requests.is_held(it.connection, Mishap::SlowRequest);
        let oldest = requests.queue.iter().position(is_due)?;
        let request = self.queue.remove(oldest);
        Some(self.delivery(scheduler, kernel, race, request.connection, Some(request)))
    }

    /// The execution is over, so a server that closes a connection now has not hung up on the program.
    pub(crate) fn shut_connections(&mut self) {
        self.connections.iter_mut().for_each(|connection| connection.is_shut = true);
    }

    /// Takes the requests that are left when the test exits.
    pub(crate) fn last_deliveries(
        &mut self,
        scheduler: &mut Scheduler,
        kernel: &mut KernelDevice,
        race: &Race,
    ) -> Vec<Delivery> {
        let queue = std::mem::take(&mut self.queue);
        queue.into_iter().map(|request| self.delivery(scheduler, kernel, race, request.connection, None)).collect()
    }

    fn delivery(
        &mut self,
        scheduler: &mut Scheduler,
        kernel: &mut KernelDevice,
        race: &Race,
        connection: usize,
        request: Option<Request>,
    ) -> Delivery {
        let sender = request.as_ref().and_then(|request| request.senders.last());
        let is_later_read = sender.is_some_and(|sender| race.reads_later(sender.who));
        let it = &mut self.connections[connection];
        it.reader.keep_rows(is_later_read);
        let bytes = kernel.as_it_is(scheduler).receive_bytes(it.relay, usize::MAX, false).unwrap_or_default();
        it.is_closed = kernel.is_closed(it.socket);
        it.is_shut = it.is_closed || kernel.has_heard_the_end(it.relay);
        it.is_awaited = !it.is_closed && (it.is_awaited || !bytes.is_empty());
        let statements = it.reader.read_request(&bytes);
        self.created.sends(connection, &statements, sender.filter(|_| !it.has_unanswered_request).map(|it| it.stack));
        it.has_unanswered_request |= !bytes.is_empty();
        for statement in &statements {
            self.data.note_statement(&it.reader, statement);
            self.relations.add(&statement.relations);
        }
        let delivery = Delivery { connection, bytes, shuts: it.is_shut, closes: it.is_closed, request, statements };
        (self.served, self.served_at) = (self.served + 1, scheduler.steps);
        self.add_outside_work(scheduler, WORK_PER_REQUEST);
        delivery
    }

    /// Whether PostgreSQL has answered a `delivery` in full, and has no reason to send anything on another connection.
    pub(crate) fn is_done_with(&self, delivery: &Delivery) -> bool {
        let connections = &self.connections;
        let is_quiet = |it: &Connection| {
            it.is_closed || it.reader.postgres().map_or(!it.is_awaited, |it| it.is_ready() && !it.listens)
        };
        // A statement such as `SELECT pg_terminate_backend($1)` concerns other connections.
        connections[delivery.connection].reader.postgres().is_some()
            && connections.iter().all(is_quiet)
            && delivery.statements.iter().all(|statement| statement.data != Data::Any)
            && !delivery.shuts
    }

    /// The server has answered a `delivery`, or seems to wait for something. Logs the request, and offers its choices if it raced.
    pub(crate) fn after_delivery(
        &mut self,
        scheduler: &mut Scheduler,
        race: &mut Race,
        Delivery { connection, request, statements, .. }: Delivery,
    ) {
        let Some(request) = request else { return };
        // A hold is a delay, and must not make a timeout expire.
        if self.holds.is_empty() {
            scheduler.clock.pass(REQUEST_TIME);
        }
        if scheduler.finds_overlaps() {
            self.add_to_tree(scheduler, &request, &statements);
        }
        self.note_rows(race, connection, &statements);
        let Request { senders, choices, .. } = request;
        let Self { connections, queue, holds, .. } = &*self;
        let is_soon = |deadline| deadline <= scheduler.clock.after(u64::from(LATENESS) * MILLISECOND);
        let has_rival = !queue.is_empty()
            || !holds.is_empty()
            || scheduler.queue.len() > 0
            || scheduler.may_be_slow() && scheduler.deadlines().any(is_soon);
        let answers_others = connections.iter().enumerate().any(|(at, it)| at != connection && !it.answer.is_empty());
        let is_unanswered = connections[connection].is_awaited;
        let sender = senders[senders.len() - 1];
        for (mishap, step) in choices {
            if has_rival || answers_others && mishap == Mishap::SlowAnswer {
                self.offer(scheduler, sender, mishap, step);
            }
        }
        if !has_rival && !answers_others && scheduler.delays.stalled.is_empty() && scheduler.late_process().is_none() {
            scheduler.history.settle_races();
        }
        if scheduler.limits.is_narrated && scheduler.history.log.is_whole() {
            // Several tasks may have put one statement each into a shared connection. Otherwise all are of the last sender.
            let first = senders.len().checked_sub(statements.len());
            let kind = if is_unanswered { Kind::Unanswered } else { Kind::Request };
            for (index, Statement { text, topics, only_reads, .. }) in statements.into_iter().enumerate() {
                let sender = first.map_or(sender, |first| senders[first + index]);
                let exchange = ServerExchange { topics: Addresses(topics), only_reads, ..self.exchange(connection) };
                scheduler.note_for(sender.who, sender.site.own, kind, exchange, text);
            }
        }
    }

    /// The rows that the test's own query finds after a race of its requests are part of the outcome.
    fn note_rows(&mut self, race: &mut Race, connection: usize, statements: &[Statement]) {
        if let Some(rows) = self.connections[connection].reader.take_rows()
            && let Some(Statement { text, digest, .. }) = statements.last()
        {
            race.note_rows(text, *digest, rows);
        }
    }

    fn add_to_tree(
        &mut self,
        scheduler: &mut Scheduler,
        Request { connection, senders, choices, cause, .. }: &Request,
        statements: &[Statement],
    ) {
        let lines: Vec<u32> = senders.iter().map(|sender| sender.site.own).filter(|line| *line != 0).collect();
        let mut data = Data::default();
        statements.iter().filter(|_| !lines.is_empty()).for_each(|statement| data.add(&statement.data));
        if self.connections[*connection].reader.postgres().is_some() && self.relations.may_have_view(&data) {
            data = Data::Any;
        }
        scheduler.history.overlaps.sending_lines.extend(lines);
        let (stack, choices) = (senders[senders.len() - 1].stack, choices.iter().map(|(_, step)| *step).collect());
        self.connections[*connection].node =
            Some(scheduler.history.overlaps.add(Served { parent: *cause, data, stack, choices }));
    }

    /// The server has sent `bytes` on a `connection`. None at all mean that it has closed the connection.
    pub(crate) fn receive_answer(&mut self, scheduler: &mut Scheduler, connection: usize, bytes: &[u8]) {
        let it = &mut self.connections[connection];
        it.answer.extend(bytes);
        it.reader.read_answer(bytes);
        it.has_unanswered_request = it.reader.postgres().is_some_and(|session| !session.is_ready());
        if it.is_closed {
            return it.answer.clear();
        }
        (it.is_awaited, it.has_hung_up) = (false, bytes.is_empty());
        if it.has_hung_up && !it.is_shut {
            scheduler.facts.learn(Fact::ServerHangsUp);
        }
    }

    /// Lets the program read the answers that are not held back. Returns whether there were any.
    pub(crate) fn pass_on_answers(&mut self, scheduler: &mut Scheduler, kernel: &mut KernelDevice) -> bool {
        let (mut has_news, mut cause) = (false, None);
        for index in 0..self.connections.len() {
            let is_unsent = self.queue.iter().any(|request| request.connection == index);
            let is_held = self.is_held(index, Mishap::SlowAnswer);
            let it = &mut self.connections[index];
            if is_held || it.answer.is_empty() && !it.has_hung_up {
                continue;
            }
            if it.loses_answer && !is_unsent {
                kernel.as_it_is(scheduler).reset(it.socket);
            }
            match kernel.as_it_is(scheduler).send_bytes(it.relay, &it.answer, 0) {
                Err(libc::EAGAIN) => continue,
                Ok(length) => drop(it.answer.drain(..length)),
                Err(_) => it.answer.clear(),
            }
            (has_news, cause) = (true, cause.max(it.node));
            if it.answer.is_empty() && std::mem::take(&mut it.has_hung_up) {
                kernel.as_it_is(scheduler).hang_up(it.relay);
                if scheduler.limits.is_narrated && !it.is_shut {
                    scheduler.note_for((0, 0), 0, Kind::HangsUp, self.exchange(index), String::new());
                }
            }
        }
        if has_news {
            scheduler.history.overlaps.cause = cause;
        }
        has_news
    }
}
