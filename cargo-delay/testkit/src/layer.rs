//! A tower layer that shows the simulator a test's requests, and makes the calls of their races.
//!
//! Messages go to the simulator in the syntax of HTTP/1, so that it treats them like those on a socket. A trailer becomes a header
//! with a prefix.

use crate::{
    held::{Ended, Message, READY_FRAMES_MAX, REQUEST_BODY, RESPONSE_BODY, Sender, hold},
    simulator::{delay_sim_begin_request, delay_sim_pass_part},
};
use bytes::Bytes;
use http::{HeaderMap, HeaderName, HeaderValue, Request, Response, StatusCode, request, response};
use http_body::{Body, Frame, SizeHint};
use std::{
    collections::VecDeque,
    fmt::{self, Debug},
    future::{self, Future},
    pin::Pin,
    sync::{Arc, Mutex, PoisonError},
    task::{Context, Poll, Waker},
};

const TRAILER: &str = "delay-trailer-";

/// Lets `cargo delay test --race-requests` race the requests of a tower service. axum's `Router` and HTTP/1 on a socket need no layer.
///
/// Add the layer where the tests build the service, as in `builder.layer(RaceLayer)`. In any other run, requests pass through.
#[derive(Clone, Copy, Default, Debug)]
pub struct RaceLayer;

impl<S> tower_layer::Layer<S> for RaceLayer {
    type Service = RaceService<S>;

    fn layer(&self, inner: S) -> RaceService<S> {
        RaceService(inner)
    }
}

/// The service of a [`RaceLayer`].
#[derive(Clone, Debug)]
pub struct RaceService<S>(S);

/// The body of a request or response that has passed a [`RaceLayer`].
pub struct RaceBody<B: Body> {
    /// The frames that the layer has read ahead.
    frames: VecDeque<Result<Frame<Bytes>, B::Error>>,
    rest: Option<Pin<Box<B>>>,
    /// The exchange and the part as which the simulator sees the rest.
    watched: Option<(usize, &'static str)>,
}

impl<B: Body> Debug for RaceBody<B> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("RaceBody")
    }
}

impl<B: Body> Unpin for RaceBody<B> {}

impl<B: Body> Default for RaceBody<B> {
    fn default() -> Self {
        Self { frames: VecDeque::new(), rest: None, watched: None }
    }
}

impl<B: Body<Data = Bytes>> RaceBody<B> {
    fn new(body: B) -> Self {
        Self { frames: VecDeque::new(), rest: Some(Box::pin(body)), watched: None }
    }

    fn of(Content { data, trailers }: Content) -> Self {
        let data = (!data.is_empty()).then(|| Frame::data(data.into()));
        let trailers = (!trailers.is_empty()).then(|| Frame::trailers(trailers));
        Self { frames: data.into_iter().chain(trailers).map(Ok).collect(), rest: None, watched: None }
    }

    /// The body that has entered the layer, with the same data.
    pub(crate) async fn into_original(self) -> Option<B>
    where
        B: TryFrom<Vec<u8>>,
    {
        read_whole(self).await.data.try_into().ok()
    }

    fn poll_rest(&mut self, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, B::Error>>> {
        let polled = self.rest.as_mut().map_or(Poll::Ready(None), |rest| rest.as_mut().poll_frame(context));
        if let (Poll::Ready(Some(Ok(frame))), Some((index, part))) = (&polled, self.watched) {
            delay_sim_pass_part(index, part.into(), frame.data_ref().map_or(&[][..], |data| data).into());
        }
        polled
    }

    fn poll_read_ahead(&mut self, context: &mut Context<'_>, frames_max: usize) -> Poll<()> {
        while self.rest.is_some() && self.frames.len() < frames_max {
            let frame = std::task::ready!(self.poll_rest(context));
            self.rest.take_if(|_| !matches!(frame, Some(Ok(_))));
            self.frames.extend(frame);
        }
        Poll::Ready(())
    }

    /// What has been read ahead.
    fn content(&self) -> Content {
        let frames = || self.frames.iter().flatten();
        let data = frames().filter_map(Frame::data_ref).flatten().copied().collect();
        Content { data, trailers: frames().find_map(Frame::trailers_ref).cloned().unwrap_or_default() }
    }
}

impl<B: Body<Data = Bytes>> Body for RaceBody<B> {
    type Data = Bytes;
    type Error = B::Error;

    fn poll_frame(mut self: Pin<&mut Self>, context: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, B::Error>>> {
        self.frames.pop_front().map_or_else(|| self.poll_rest(context), |frame| Poll::Ready(Some(frame)))
    }

    fn is_end_stream(&self) -> bool {
        self.frames.is_empty() && self.rest.as_ref().is_none_or(Body::is_end_stream)
    }

    fn size_hint(&self) -> SizeHint {
        let ahead = self.frames.iter().flatten().filter_map(Frame::data_ref).map(Bytes::len).sum::<usize>() as u64;
        let (rest, mut hint) = (self.rest.as_ref().map_or(SizeHint::with_exact(0), Body::size_hint), SizeHint::new());
        hint.set_lower(rest.lower().saturating_add(ahead));
        rest.upper().inspect(|upper| hint.set_upper(upper.saturating_add(ahead)));
        hint
    }
}

#[derive(Clone, Default)]
struct Content {
    data: Vec<u8>,
    trailers: HeaderMap,
}

async fn read_whole(body: impl Body<Data = Bytes>) -> Content {
    let mut body = RaceBody::new(body);
    future::poll_fn(|context| body.poll_read_ahead(context, usize::MAX)).await;
    body.content()
}

fn message(first_line: &str, headers: &HeaderMap, content: &Content) -> Vec<u8> {
    let mut bytes = format!("{first_line}\r\ncontent-length: {}\r\n", content.data.len()).into_bytes();
    for (prefix, fields) in [("", headers), (TRAILER, &content.trailers)] {
        for (name, value) in
            fields.iter().filter(|(name, _)| !matches!(name.as_str(), "content-length" | "transfer-encoding"))
        {
            bytes.extend([prefix.as_bytes(), name.as_ref(), b": ", value.as_bytes(), b"\r\n"].concat());
        }
    }
    [&bytes[..], b"\r\n", &content.data].concat()
}

fn response_message(head: &response::Parts, content: &Content) -> Vec<u8> {
    message(&format!("HTTP/1.1 {}", head.status), &head.headers, content)
}

/// Reads what [`message`] has written after the first line.
fn parse_fields(message: &Message<'_>) -> Option<(HeaderMap, Content)> {
    let (mut headers, mut trailers) = (HeaderMap::new(), HeaderMap::new());
    for &(name, value) in &message.headers {
        let (fields, name) =
            name.strip_prefix(TRAILER.as_bytes()).map_or((&mut headers, name), |it| (&mut trailers, it));
        fields.append(HeaderName::from_bytes(name).ok()?, HeaderValue::from_bytes(value).ok()?);
    }
    Some((headers, Content { data: message.body.to_vec(), trailers }))
}

fn parse_response<B: Body<Data = Bytes>>(message: &Message<'_>) -> Option<Response<RaceBody<B>>> {
    let (headers, content) = parse_fields(message)?;
    let mut response = Response::new(RaceBody::of(content));
    (*response.status_mut(), *response.headers_mut()) = (StatusCode::from_bytes(message.start[1]).ok()?, headers);
    Some(response)
}

/// The request gets the extensions of this `head`.
fn parse_request<B: Body<Data = Bytes>>(
    message: &Message<'_>,
    mut head: request::Parts,
) -> Option<Request<RaceBody<B>>> {
    let ([method, target], (headers, content)) = (message.start, parse_fields(message)?);
    (head.method, head.uri, head.headers) = (method.try_into().ok()?, target.try_into().ok()?, headers);
    Some(Request::from_parts(head, RaceBody::of(content)))
}

fn sender<S, B, R>(service: S, head: request::Parts, content: Content) -> Sender
where
    S: tower_service::Service<Request<RaceBody<B>>, Response = Response<R>> + Clone + Send + 'static,
    B: Body<Data = Bytes> + 'static,
    R: Body<Data = Bytes>,
{
    let service = Mutex::new(service);
    Arc::new(move |other| {
        let mut service = service.lock().unwrap_or_else(PoisonError::into_inner).clone();
        let request = match other {
            Some(message) => parse_request(&message, head.clone()),
            None => Some(Request::from_parts(head.clone(), RaceBody::of(content.clone()))),
        };
        Box::pin(async move {
            let Some(request) = request else { return Vec::new() };
            let Ok(()) = future::poll_fn(|context| service.poll_ready(context)).await else { return Vec::new() };
            let Ok((head, body)) = service.call(request).await.map(Response::into_parts) else { return Vec::new() };
            response_message(&head, &read_whole(body).await)
        })
    })
}

impl<S, B, R> tower_service::Service<Request<B>> for RaceService<S>
where
    S: tower_service::Service<Request<RaceBody<B>>, Response = Response<R>> + Clone + Send + 'static,
    S::Future: Send,
    B: Body<Data = Bytes, Error: Send> + Send + 'static,
    R: Body<Data = Bytes, Error: Send> + Send + 'static,
{
    type Response = Response<RaceBody<R>>;
    type Error = S::Error;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, S::Error>> + Send>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), S::Error>> {
        self.0.poll_ready(context)
    }

    fn call(&mut self, request: Request<B>) -> Self::Future {
        let target = request.uri().path_and_query().map_or("/", |target| target.as_str());
        let head = message(&format!("{} {target} HTTP/1.1", request.method()), request.headers(), &Content::default());
        let (mut index, mut is_held) = (0, false);
        let is_watched = delay_sim_begin_request((&head).into(), &mut index, &mut is_held);
        let watched = is_watched.then_some((index, REQUEST_BODY));
        let mut request = request.map(|body| RaceBody { watched, ..RaceBody::new(body) });
        if is_held {
            let (service, (head, body)) = (self.0.clone(), request.into_parts());
            return Box::pin(async move {
                Ok(hold(index, sender(service, head, read_whole(body).await), parse_response).await)
            });
        }
        if is_watched && request.body().size_hint().exact().is_some() {
            // The body may name the operation, so a short request is read before its handler runs.
            _ = request.body_mut().poll_read_ahead(&mut Context::from_waker(Waker::noop()), READY_FRAMES_MAX);
        }
        let (response, ended) = (self.0.call(request), is_watched.then(|| Ended(index, Vec::new())));
        Box::pin(async move {
            let (head, mut body) = response.await?.map(RaceBody::new).into_parts();
            if let Some(mut ended) = ended {
                // A stream may never end, so the frames that are not ready count when the test reads them.
                _ = future::poll_fn(|context| Poll::Ready(body.poll_read_ahead(context, READY_FRAMES_MAX))).await;
                ended.1 = response_message(&head, &body.content());
                body.watched = Some((index, RESPONSE_BODY));
            }
            Ok(Response::from_parts(head, body))
        })
    }
}
