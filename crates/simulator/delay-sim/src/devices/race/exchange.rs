//! One HTTP request with its response, as far as their bytes have come.

use crate::{
    http::{self, Message},
    kernel::Kernel,
    scenario::{Call, Callable, Form, REQUESTS, Role, Source, Text},
    scheduler::Scheduler,
    wire::MILLISECOND,
};
use std::net::SocketAddr;

#[derive(Default)]
pub(super) struct Exchange {
    /// The number of the request among those of the test. A request of the service has none.
    pub(super) index: Option<usize>,
    /// The client's and the server's end of the connection. A request through the tower layer has neither, and no server.
    pub(super) sockets: Option<(usize, usize)>,
    pub(super) server: Option<SocketAddr>,
    pub(super) is_held: bool,
    pub(super) request: Vec<u8>,
    pub(super) response: Vec<u8>,
    /// What has passed the tower layer of the two bodies, after the beginnings of their messages.
    pub(super) streamed: [Vec<u8>; 2],
    /// What it counts as in the outcome of a race.
    pub(super) source: Option<Source>,
    /// The workspace's code has answered it before the test went on.
    pub(super) is_served: bool,
    /// None of the workspace's code has run for it by then.
    pub(super) is_unhandled: bool,
    /// The value of `Body::work_of_others`, the step and the time at which it began.
    work_before: u64,
    step: u32,
    time: u64,
}

pub(super) fn name(request: Option<&Message>) -> Text {
    Text(request.map_or_default(Message::name))
}

/// Whether a `response` begins a stream of events, or another protocol.
fn is_open_ended(response: &Message) -> bool {
    response.status() == "101" || response.header("content-type").is_some_and(|it| it.starts_with("text/event-stream"))
}

impl Exchange {
    pub(super) fn new(scheduler: &Scheduler, kernel: &Kernel, sockets: Option<(usize, usize)>) -> Self {
        let server = sockets.and_then(|(client, _)| Some(kernel.sockets[client].peer?.address));
        let (work_before, step, time) = (scheduler.body.work_of_others, scheduler.steps, scheduler.clock.now());
        Self { sockets, server, work_before, step, time, ..Self::default() }
    }

    pub(super) fn request(&self) -> Option<Message> {
        Message::request(&self.request).map(|it| it.followed_by(&self.streamed[0]))
    }

    pub(super) fn response(&self) -> Option<Message> {
        Message::response(&self.response, &self.request).map(|it| it.followed_by(&self.streamed[1]))
    }

    /// A mock from a dependency neither runs the workspace's code nor uses a real server.
    pub(super) fn is_mocked(&self, scheduler: &Scheduler) -> bool {
        self.sockets.is_some() && scheduler.body.work_of_others == self.work_before
    }

    /// Whether the test has left this request unanswered, as in a long poll, to send the `next` one, which begins with `bytes`.
    /// Otherwise the handler of this request sends the next one, or passes it on to another layer.
    pub(super) fn is_left_for(&self, scheduler: &Scheduler, next: &Self, bytes: &[u8]) -> bool {
        let only_reads = !http::begins_write(&self.request);
        let has_gone_on = scheduler.body.moved_at > self.step && next.time >= self.time + MILLISECOND;
        self.server == next.server
            && if self.sockets.is_some() { only_reads || has_gone_on } else { only_reads && http::begins_write(bytes) }
    }

    pub(super) fn callable(&self) -> Callable {
        let request = self.request();
        let role = match request.as_ref().filter(|it| it.is_writing()) {
            None if self.is_served && self.response().is_some_and(|it| it.is_complete && !is_open_ended(&it)) => {
                Role::Read
            }
            None => Role::UnracedRead,
            Some(_) if self.is_unhandled => Role::Unhandled,
            Some(it) if it.is_complete && !it.is_interactive() && self.is_served => Role::Call,
            Some(_) => Role::Unraced,
        };
        let name = name(request.as_ref());
        let [source, response] =
            [request, self.response()].map(|it| Text::of_bytes(&it.map_or_else(Vec::new, |it| it.to_bytes())));
        Callable { race: REQUESTS, form: Form::Requests, role, caller: 0, name, source, response }
    }

    pub(super) fn call(&self) -> Option<Call> {
        let (source, request) = (self.source?, self.request()?);
        Some(Call {
            request: request.to_text(),
            ..Call::returned(source, &request.name(), http::result(self.response().as_ref()))
        })
    }
}
