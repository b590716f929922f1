//! Not part of this crate: in the copy of actix-web, it shows the simulator the requests of every `App`, and makes their races.
//!
//! Each racing request runs on a thread with a runtime of its own, as on a worker of `HttpServer`. A test has built only one
//! instance of its `App`, so those threads share that instance, although it is not `Send`. Its reference counts stay right, because
//! the simulator runs one thread at a time, and switches only at atomic operations and calls of libc.

use super::{
    held::{Ended, Message, READY_FRAMES_MAX, RESPONSE_BODY, Sender, hold},
    simulator::{delay_sim_begin_request, delay_sim_pass_part},
    tell,
};
use crate::{
    Error, HttpResponse,
    body::{BodySize, BoxBody, MessageBody},
    dev::{Service, ServiceResponse},
    http::{StatusCode, header::HeaderMap},
    test::TestRequest,
};
use actix_http::{HttpMessage as _, Request, RequestHead};
use actix_utils::future::Either;
use bytes::Bytes;
use futures_core::{Stream as _, future::LocalBoxFuture};
use std::{
    collections::VecDeque,
    future::{self, Future},
    mem,
    pin::{Pin, pin},
    rc::Rc,
    sync::{Arc, Mutex, mpsc},
    task::{Context, Poll},
    thread,
};

type BodyError = Box<dyn std::error::Error>;
type Body<'a> = Box<dyn FnMut(&mut Context<'_>) -> Poll<Option<Result<Bytes, BodyError>>> + 'a>;

/// The service of an `App`, without its type.
type App<'a> = Rc<dyn Fn(Request) -> LocalBoxFuture<'a, Result<ServiceResponse, Error>> + 'a>;

struct Shared<T>(T);

// SAFETY: see the top of this file.
unsafe impl<T> Send for Shared<T> {}
unsafe impl<T> Sync for Shared<T> {}

impl<T: Clone> Shared<T> {
    fn get(&self) -> T {
        self.0.clone()
    }
}

pub struct Raced<S>(Rc<S>);

impl<S> Raced<S> {
    pub(crate) fn new(service: S) -> Self {
        Self(Rc::new(service))
    }
}

impl<S: Service<Request, Response = ServiceResponse<B>, Error = Error>, B: MessageBody> Service<Request> for Raced<S> {
    type Response = ServiceResponse<B>;
    type Error = Error;
    type Future = Either<S::Future, LocalBoxFuture<'static, Result<ServiceResponse<B>, Error>>>;

    fn poll_ready(&self, context: &mut Context<'_>) -> Poll<Result<(), Error>> {
        self.0.poll_ready(context)
    }

    fn call(&self, request: Request) -> Self::Future {
        if !tell("gets request", "") || request.upgrade() || !can_race::<B>(&request) {
            return Either::left(self.0.call(request));
        }
        let service = Rc::clone(&self.0);
        let app: App<'_> = Rc::new(move |request| {
            let response = service.call(request);
            Box::pin(async { Ok(response.await?.map_body(|_, body| ReadAhead::new(body).boxed())) })
        });
        let response: LocalBoxFuture<'_, Result<ServiceResponse<B>, Error>> = Box::pin(async {
            // SAFETY: only an `App` whose types are `'static` makes a service. A bound that says so could break generic callers.
            let response = exchange(unsafe { mem::transmute(app) }, request).await?;
            Ok(response.map_body(|_, body| B::__delay_from(body).expect("`can_race` has made such a body")))
        });
        // SAFETY: as above.
        Either::right(unsafe { mem::transmute::<_, LocalBoxFuture<'static, _>>(response) })
    }
}

fn can_race<B: MessageBody>(request: &Request) -> bool {
    let obstacle = match B::__delay_from(BoxBody::new(())) {
        None => "body-type",
        Some(_) if request.extensions().__delay_is_empty() => return true,
        Some(_) => "extensions",
    };
    tell("cannot race", &format!("{obstacle} {} {}", request.method(), request.path()));
    false
}

/// A body, and the chunks that were read of it before the test has asked for them.
struct ReadAhead {
    size: BodySize,
    chunks: VecDeque<Result<Bytes, BodyError>>,
    rest: Option<Body<'static>>,
    /// The exchange for which the simulator sees the rest.
    index: Option<usize>,
}

impl ReadAhead {
    fn new(body: impl MessageBody) -> Self {
        let (size, mut chunks, mut rest) = (body.size(), VecDeque::new(), None::<Body<'_>>);
        match body.try_into_bytes().map_err(Box::pin) {
            Ok(bytes) => chunks.extend((!bytes.is_empty()).then_some(Ok(bytes))),
            Err(mut body) => rest = Some(Box::new(move |context| body.as_mut().poll_next(context).map_err(Into::into))),
        }
        // SAFETY: as in `Raced::call`.
        Self { size, chunks, rest: unsafe { mem::transmute(rest) }, index: None }
    }

    fn poll_ahead(&mut self, context: &mut Context<'_>, chunks_max: usize) -> Poll<()> {
        while let Some(rest) = self.rest.as_mut().filter(|_| self.chunks.len() < chunks_max) {
            let chunk = std::task::ready!(rest(context));
            match (&chunk, self.index) {
                (Some(Ok(bytes)), Some(index)) => delay_sim_pass_part(index, RESPONSE_BODY.into(), bytes.into()),
                (Some(Ok(_)), None) => {}
                _ => self.rest = None,
            }
            self.chunks.extend(chunk);
        }
        Poll::Ready(())
    }

    fn bytes(&self) -> Vec<u8> {
        self.chunks.iter().flatten().flatten().copied().collect()
    }

    fn message(&self, head: &HttpResponse<()>) -> Vec<u8> {
        message(&format!("HTTP/1.1 {}", head.status()), head.headers(), &self.bytes())
    }
}

impl MessageBody for ReadAhead {
    type Error = BodyError;

    fn size(&self) -> BodySize {
        self.size
    }

    fn poll_next(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Bytes, BodyError>>> {
        self.poll_ahead(context, 1).map(|()| self.chunks.pop_front())
    }

    fn try_into_bytes(self) -> Result<Bytes, Self> {
        if self.rest.is_none() && self.chunks.iter().all(Result::is_ok) { Ok(self.bytes().into()) } else { Err(self) }
    }
}

fn message(first_line: &str, headers: &HeaderMap, body: &[u8]) -> Vec<u8> {
    let mut bytes = format!("{first_line}\r\ncontent-length: {}\r\n", body.len()).into_bytes();
    for (name, value) in headers.iter().filter(|(name, _)| !matches!(name.as_str(), "content-length" | "transfer-encoding")) {
        bytes.extend([name.as_str().as_bytes(), b": ", value.as_bytes(), b"\r\n"].concat());
    }
    [&bytes[..], b"\r\n", body].concat()
}

fn parse_headers(message: &Message<'_>) -> Option<HeaderMap> {
    let mut headers = HeaderMap::new();
    for &(name, value) in &message.headers {
        headers.append(name.try_into().ok()?, value.try_into().ok()?);
    }
    Some(headers)
}

fn parse_response(message: &Message<'_>) -> Option<HttpResponse> {
    let mut response = HttpResponse::with_body(StatusCode::from_bytes(message.start[1]).ok()?, message.body.to_vec());
    *response.headers_mut() = parse_headers(message)?;
    Some(response.map_into_boxed_body())
}

fn parse_request(message: &Message<'_>, mut head: RequestHead) -> Option<(RequestHead, Vec<u8>)> {
    let [method, target] = message.start;
    (head.method, head.uri, head.headers) = (method.try_into().ok()?, target.try_into().ok()?, parse_headers(message)?);
    Some((head, message.body.to_vec()))
}

fn payload(body: Vec<u8>) -> actix_http::Payload {
    let (_, mut payload) = actix_http::h1::Payload::create(true);
    if !body.is_empty() {
        payload.unread_data(body.into());
    }
    payload.into()
}

/// The message that a server would send for this result.
async fn whole_message(response: Result<ServiceResponse, &Error>) -> Vec<u8> {
    let (head, body) = response.map_or_else(Error::error_response, HttpResponse::from).into_parts();
    let mut body = ReadAhead::new(body);
    future::poll_fn(|context| body.poll_ahead(context, usize::MAX)).await;
    body.message(&head)
}

async fn exchange(app: App<'static>, mut request: Request) -> Result<ServiceResponse, Error> {
    let (mut stream, mut body) = (pin!(request.take_payload()), Vec::new());
    while let Some(chunk) = future::poll_fn(|context| stream.as_mut().poll_next(context)).await {
        body.extend_from_slice(&chunk?);
    }
    let target = request.uri().path_and_query().map_or("/", |target| target.as_str()).to_owned();
    let bytes = message(&format!("{} {target} HTTP/1.1", request.method()), request.headers(), &body);
    let (mut index, mut is_held, is_parallel) = (0, false, tell("shares app", ""));
    let is_watched = delay_sim_begin_request((&bytes).into(), &mut index, &mut is_held);
    if is_held {
        let response = hold(index, sender(app, request.head().clone(), body, is_parallel), parse_response).await;
        return Ok(TestRequest::with_uri(&target).method(request.method().clone()).to_srv_response(response));
    }
    *request.payload() = payload(body);
    let Some(mut ended) = is_watched.then(|| Ended(index, Vec::new())) else { return app(request).await };
    let result = app(request).await;
    if let Err(error) = &result {
        ended.1 = whole_message(Err(error)).await;
    }
    let (request, response) = result?.into_parts();
    let (head, mut body) = response.map_body(|_, body| ReadAhead::new(body)).into_parts();
    _ = future::poll_fn(|context| Poll::Ready(body.poll_ahead(context, READY_FRAMES_MAX))).await;
    (ended.1, body.index) = (body.message(&head), Some(index));
    Ok(ServiceResponse::new(request, head.set_body(body.boxed())))
}

fn sender(app: App<'static>, head: RequestHead, body: Vec<u8>, is_parallel: bool) -> Sender {
    let (app, system) = (Shared(app), actix_rt::System::try_current());
    Arc::new(move |other| {
        let parts = other.map_or_else(|| Some((head.clone(), body.clone())), |it| parse_request(&it, head.clone()));
        let (app, system) = (Shared(app.get()), system.clone());
        let respond = move || async move {
            let Some((head, body)) = parts else { return Vec::new() };
            let mut request = Request::with_payload(payload(body));
            *request.head_mut() = head;
            match app.get()(request).await {
                Ok(response) => whole_message(Ok(response)).await,
                Err(error) => whole_message(Err(&error)).await,
            }
        };
        Box::pin(future::ready(on_worker(system, is_parallel, respond)))
    })
}

/// Runs `respond` on a new thread, which stays for the tasks that the handler has spawned. After a panic there is no response.
fn on_worker<F: Future<Output = Vec<u8>> + 'static>(
    system: Option<actix_rt::System>,
    is_parallel: bool,
    respond: impl FnOnce() -> F + Send + 'static,
) -> Vec<u8> {
    /// Requests that may not run in parallel hold this during each poll.
    static TURN: Mutex<()> = Mutex::new(());
    let (sender, receiver) = mpsc::channel();
    let token = format!("{:p}", &receiver);
    tell("hands over", &token);
    thread::spawn(move || {
        system.map(actix_rt::System::set_current);
        let runtime = actix_rt::Runtime::new().expect("a runtime starts");
        runtime.spawn(async move {
            tell("hands over", &token);
            let mut response = pin!(respond());
            let in_turn = future::poll_fn(|context| {
                let _turn = (!is_parallel).then(|| TURN.lock());
                response.as_mut().poll(context)
            });
            _ = sender.send(in_turn.await);
        });
        runtime.block_on(future::pending::<()>());
    });
    receiver.recv().unwrap_or_default()
}
