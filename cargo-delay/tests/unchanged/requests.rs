//! Sequential tests of a small HTTP service. With `--race-requests`, each `racy_*` test has a finding, and no `sound_*` test has one.

use delay_testkit::{RaceBody, RaceLayer};
use http_body::Body;
use std::{
    convert::Infallible,
    future::poll_fn,
    hash::{BuildHasher, RandomState},
    net::SocketAddr,
    pin::Pin,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, AtomicI32, Ordering::SeqCst},
    },
    task::{Context, Poll},
};
use tokio::{
    io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader},
    net::{TcpListener, TcpStream},
};
use tower_layer::Layer;
use tower_service::Service;

#[derive(Default)]
struct Shop {
    is_fixed: bool,
    /// A fixed shop refuses a write while another one runs.
    is_writing: AtomicBool,
    token: Mutex<String>,
    stock: AtomicI32,
    likes: AtomicI32,
    is_closed: AtomicBool,
    balance: AtomicI32,
    provider: Option<SocketAddr>,
}

impl Shop {
    async fn handle(&self, route: &str, token: &str) -> (u16, String) {
        if route == "POST /login" {
            let mut token = self.token.lock().unwrap();
            if token.is_empty() {
                *token = format!("SEKRET{:016x}", RandomState::new().hash_one(0));
            }
            return (200, token.clone());
        }
        if token != *self.token.lock().unwrap() {
            return (401, String::new());
        }
        if route == "POST /session" {
            tokio::time::sleep(std::time::Duration::from_millis(20)).await;
            return (200, format!("issued{}", std::time::UNIX_EPOCH.elapsed().unwrap().as_millis()));
        }
        if route == "GET /" {
            return (200, format!("{{\"likes\":{}}}", self.likes.load(SeqCst)));
        }
        if self.is_fixed && self.is_writing.swap(true, SeqCst) {
            return (409, String::new());
        }
        let status = self.write(route).await;
        self.is_writing.store(false, SeqCst);
        (status, String::new())
    }

    async fn write(&self, route: &str) -> u16 {
        let (likes, stock) = (self.likes.load(SeqCst), self.stock.load(SeqCst));
        let (is_closed, balance) = (self.is_closed.load(SeqCst), self.balance.load(SeqCst));
        tokio::task::yield_now().await;
        match route {
            "POST /likes" => self.likes.store(likes + 1, SeqCst),
            "POST /payment" if is_closed => {}
            "POST /payment" => {
                let mut provider = TcpStream::connect(self.provider.unwrap()).await.unwrap();
                provider.write_all(b"POST /charges/xSEKRETq HTTP/1.1\r\n\r\n").await.unwrap();
                self.is_closed.store(true, SeqCst);
            }
            "POST /orders" if stock > 0 => _ = self.stock.fetch_sub(1, SeqCst),
            "POST /deposits" if !is_closed => _ = self.balance.fetch_add(1, SeqCst),
            "DELETE /account" if balance == 0 => self.is_closed.store(true, SeqCst),
            _ => return 410,
        }
        201
    }
}

/// Serves HTTP/1 with chunked responses, on connections that stay open.
async fn serve(listener: TcpListener, shop: Arc<Shop>) {
    while let Ok((stream, _)) = listener.accept().await {
        let (shop, mut stream) = (Arc::clone(&shop), BufReader::new(stream));
        tokio::spawn(async move {
            let mut head = String::new();
            while stream.read_line(&mut head).await.is_ok_and(|length| length > 0) {
                if head.ends_with("\r\n\r\n") {
                    let token = head.split("token: ").nth(1).unwrap().trim_end();
                    let (status, body) = shop.handle(head.split(" HTTP").next().unwrap(), token).await;
                    let body = format!("{body} ");
                    let text = format!("HTTP/1.1 {status} \r\ntransfer-encoding: chunked\r\n\r\n{:x}\r\n{body}\r\n0\r\n\r\n", body.len());
                    _ = stream.write_all(text.as_bytes()).await;
                    head.clear();
                }
            }
        });
    }
}

#[derive(Clone)]
struct Router(Arc<Shop>);

impl Service<http::Request<RaceBody<String>>> for Router {
    type Response = http::Response<String>;
    type Error = Infallible;
    type Future = Pin<Box<dyn Future<Output = Result<Self::Response, Infallible>> + Send>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<RaceBody<String>>) -> Self::Future {
        let (shop, head) = (Arc::clone(&self.0), request.into_parts().0);
        Box::pin(async move {
            let route = format!("{} {}", head.method, head.uri);
            let (status, body) = shop.handle(&route, head.headers["token"].to_str().unwrap()).await;
            Ok(http::Response::builder().status(status).body(body).unwrap())
        })
    }
}

enum Transport {
    Socket(BufReader<TcpStream>),
    Layer(Router),
}

struct Client(Transport, String);

impl Client {
    async fn start(is_fixed: bool, has_socket: bool) -> Self {
        let shop = Arc::new(Shop { is_fixed, stock: 3.into(), ..Shop::default() });
        let transport = if has_socket {
            let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
            let address: SocketAddr = listener.local_addr().unwrap();
            tokio::spawn(serve(listener, shop));
            Transport::Socket(BufReader::new(TcpStream::connect(address).await.unwrap()))
        } else {
            Transport::Layer(Router(shop))
        };
        let mut client = Self(transport, "none".to_owned());
        client.1 = client.send("POST /login").await.1;
        client
    }

    async fn send(&mut self, route: &str) -> (u16, String) {
        match &mut self.0 {
            Transport::Socket(stream) => {
                stream.write_all(format!("{route} HTTP/1.1\r\n").as_bytes()).await.unwrap();
                stream.write_all(format!("token: {}\r\n\r\n", self.1).as_bytes()).await.unwrap();
                let mut head = String::new();
                while !head.ends_with("\r\n\r\n") {
                    assert!(stream.read_line(&mut head).await.unwrap() > 0);
                }
                let mut body = Vec::new();
                if let Some(length) = head.split("content-length: ").nth(1) {
                    body.resize(length.lines().next().unwrap().parse().unwrap(), 0);
                    stream.read_exact(&mut body).await.unwrap();
                } else {
                    while !body.ends_with(b"\r\n0\r\n\r\n") {
                        stream.read_until(b'\n', &mut body).await.unwrap();
                    }
                    body = body.split(|byte| *byte == b'\n').nth(1).unwrap().to_vec();
                }
                (head[9..12].parse().unwrap(), String::from_utf8(body).unwrap().trim().to_owned())
            }
            Transport::Layer(router) => {
                let (method, path) = route.split_once(' ').unwrap();
                let request = http::Request::builder().method(method).uri(path).header("token", &self.1);
                let response = RaceLayer.layer(router.clone()).call(request.body(String::new()).unwrap()).await;
                let (head, mut body) = response.unwrap().into_parts();
                let frame = poll_fn(|context| Pin::new(&mut body).poll_frame(context)).await;
                let bytes = frame.map(|frame| frame.unwrap().into_data().unwrap()).unwrap_or_default();
                (head.status.as_u16(), String::from_utf8(bytes.to_vec()).unwrap())
            }
        }
    }
}

/// Only the later read shows the lost update, and the assertion on it then holds.
async fn like(mut client: Client) {
    assert_eq!(client.send("POST /likes").await.0, 201);
    assert_eq!(client.send("GET /").await.1, "{\"likes\":1}");
}

/// Two copies only race for the last item.
async fn order(mut client: Client) {
    assert_eq!(client.send("POST /orders").await.0, 201);
}

/// Each request is safe against its copy.
async fn close(mut client: Client) {
    assert_eq!(client.send("POST /deposits").await.0, 201);
    assert_eq!(client.send("DELETE /account").await.0, 410);
}

/// No response shows the first two races.
mod outcomes {
    use super::*;

    async fn post(shop: &Arc<Shop>, path: &str, body: &str) {
        let request = http::Request::post(path).header("token", "").body(body.to_owned()).unwrap();
        assert!(RaceLayer.layer(Router(Arc::clone(shop))).call(request).await.unwrap().status().is_success());
    }

    #[tokio::test]
    async fn racy_store() {
        let shop = Arc::default();
        post(&shop, "/likes", r#"{"query":"mutation { like }"}"#).await;
        // std prints a message of this length in pieces.
        let state = |likes| format!("{{key: {}, likes: {likes}}}", "SEKRET".repeat(100));
        assert_eq!(state(shop.likes.load(SeqCst)), state(1));
    }

    #[tokio::test]
    async fn racy_charge() {
        let provider = TcpListener::bind("127.0.0.1:0").await.unwrap();
        post(&Arc::new(Shop { provider: provider.local_addr().ok(), ..Shop::default() }), "/payment", "").await;
    }

    #[tokio::test]
    async fn sound_dated_token() {
        post(&Arc::default(), "/session", "").await;
    }

    #[tokio::test]
    async fn sound_assertion_that_is_set_aside() {
        let shop = Arc::default();
        post(&shop, "/deposits", "").await;
        assert!(shop.balance.load(SeqCst) == 1, "the response is SEKRET");
    }
}

/// Which requests make a pair. Each service is a function of the path and of two numbers.
mod pairs {
    use super::*;
    use delay_testkit::ServiceExt;

    #[derive(Clone)]
    struct App(Arc<[AtomicI32; 2]>, fn(&str, &[AtomicI32; 2]) -> i32);

    impl Service<http::Request<String>> for App {
        type Response = http::Response<String>;
        type Error = Infallible;
        type Future = std::future::Ready<Result<Self::Response, Infallible>>;

        fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
            Poll::Ready(Ok(()))
        }

        fn call(&mut self, request: http::Request<String>) -> Self::Future {
            std::future::ready(Ok(http::Response::new(self.1(request.uri().path(), &self.0).to_string())))
        }
    }

    async fn send(app: &App, method: &str, path: &str) -> i32 {
        let request = http::Request::builder().method(method).uri(path).body(String::new()).unwrap();
        let mut body = app.clone().oneshot(request).await.unwrap().into_body();
        let frame = poll_fn(|context| Pin::new(&mut body).poll_frame(context)).await.unwrap().unwrap();
        str::from_utf8(frame.data_ref().unwrap()).unwrap().parse().unwrap()
    }

    /// Sets `mine` unless `other` is set, and returns `other`.
    fn claim(mine: &AtomicI32, other: &AtomicI32) -> i32 {
        let seen = other.load(SeqCst);
        mine.fetch_or(1 - seen, SeqCst);
        seen
    }

    #[tokio::test]
    async fn link() {
        send(&App(Arc::default(), |_, [used, _]| claim(used, used)), "GET", "/link").await;
    }

    #[tokio::test]
    async fn cache() {
        let app = App(Arc::new([5.into(), 0.into()]), |path, [price, cached]| {
            if path == "/raise" {
                price.store(7, SeqCst);
                cached.store(0, SeqCst);
                return 0;
            }
            let value = price.load(SeqCst);
            cached.compare_exchange(0, value, SeqCst, SeqCst).err().unwrap_or(value)
        });
        send(&app, "GET", "/price").await;
        send(&app, "PUT", "/raise").await;
        assert_eq!(send(&app, "GET", "/price").await, 7);
    }

    #[tokio::test]
    async fn state_is_checked_between() {
        let app = App(Arc::default(), |path, [a, b]| if path == "/left" { claim(a, b) } else { claim(b, a) });
        send(&app, "POST", "/left").await;
        assert_eq!(app.0[0].load(SeqCst), 1);
        send(&app, "POST", "/right").await;
    }

    #[tokio::test]
    async fn copies_do_not_hide_neighbours() {
        let app = App(Arc::default(), |_, [taken, _]| claim(taken, taken));
        send(&app, "POST", "/seats/3").await;
        send(&app, "POST", "/seats/4").await;
    }

    #[tokio::test]
    async fn number_is_used_or_equal_by_chance() {
        let app = App(Arc::default(), |_, _| 1);
        let id = send(&app, "POST", "/boards").await;
        send(&app, "POST", &format!("/boards/{id}")).await;
        send(&app, "POST", "/floors/1").await;
    }
}

mod unraced {
    use super::*;

    async fn send(address: SocketAddr, request: &str) {
        TcpStream::connect(address).await.unwrap().write_all(request.as_bytes()).await.unwrap();
    }

    #[tokio::test]
    async fn without_a_handler() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        send(listener.local_addr().unwrap(), "POST /mails HTTP/1.1\r\n\r\n").await;
    }

    #[tokio::test]
    async fn with_http2() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        send(listener.local_addr().unwrap(), "PRI * HTTP/2.0\r\n\r\n").await;
    }
}

macro_rules! tests {
    ($($module:ident $is_fixed:literal $has_socket:literal,)*) => {$(
        mod $module {
            #[tokio::test]
            async fn like() {
                super::like(super::Client::start($is_fixed, $has_socket).await).await;
            }

            #[tokio::test]
            async fn order() {
                super::order(super::Client::start($is_fixed, $has_socket).await).await;
            }

            #[tokio::test]
            async fn close() {
                super::close(super::Client::start($is_fixed, $has_socket).await).await;
            }
        }
    )*};
}

tests! {
    racy_socket false true,
    racy_layer false false,
    sound_socket true true,
    sound_layer true false,
}
