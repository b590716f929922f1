//! Two HTTP clients increment the counter once each, so it should end at 2.
use axum::{
    Router,
    http::{Method, Request},
};
use http_body_util::BodyExt;
use hyper_util::{
    client::legacy::{self, connect::HttpConnector},
    rt::TokioExecutor,
};
use std::net::SocketAddr;
use tokio::net::TcpListener;
use whole_service::{with_std_mutex, with_tokio_mutex};

struct Client {
    http: legacy::Client<HttpConnector, String>,
    server: SocketAddr,
}

impl Client {
    fn new(server: SocketAddr) -> Self {
        Self { http: legacy::Client::builder(TokioExecutor::new()).build_http(), server }
    }

    async fn send(&self, method: Method, path: &str, body: String) -> String {
        let request = Request::builder().method(method).uri(format!("http://{}{path}", self.server));
        let response = self.http.request(request.body(body).unwrap()).await.unwrap();
        assert_eq!(response.status(), 200);
        String::from_utf8(response.collect().await.unwrap().to_bytes().into()).unwrap()
    }

    async fn get(&self) -> u64 {
        self.send(Method::GET, "/", String::new()).await.parse().unwrap()
    }

    async fn get_then_put(self) {
        let value = self.get().await + 1;
        self.send(Method::PUT, "/", value.to_string()).await;
    }

    async fn post(self, path: &str) {
        self.send(Method::POST, path, String::new()).await;
    }
}

/// Serves `app`, runs two clients concurrently, and returns the final count.
async fn twice<F: Future<Output = ()> + Send + 'static>(app: Router, increment: impl Fn(Client) -> F) -> u64 {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let server = listener.local_addr().unwrap();
    tokio::spawn(async { axum::serve(listener, app).await.unwrap() });
    let first = tokio::spawn(increment(Client::new(server)));
    let second = tokio::spawn(increment(Client::new(server)));
    first.await.unwrap();
    second.await.unwrap();
    Client::new(server).get().await
}

#[tokio::test]
async fn handler_locks_once() {
    assert_eq!(twice(with_tokio_mutex(), |client| client.post("/increment")).await, 2);
}

mod bugs {
    use super::*;

    #[tokio::test]
    async fn clients_get_then_put() {
        assert_eq!(twice(with_tokio_mutex(), Client::get_then_put).await, 2);
    }

    #[tokio::test]
    async fn handler_locks_a_tokio_mutex_twice() {
        assert_eq!(twice(with_tokio_mutex(), |client| client.post("/racy-increment")).await, 2);
    }

    #[tokio::test]
    async fn handler_locks_a_std_mutex_twice() {
        assert_eq!(twice(with_std_mutex(), |client| client.post("/racy-increment")).await, 2);
    }
}
