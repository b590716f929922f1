//! Documented properties of published crates, with one module for each crate.
mod async_channel;
mod async_lock;
mod bb8;
mod deadpool;
mod flume;
mod mini_redis;
mod mobc;
mod moka;
mod ractor;
mod tokio_graceful_shutdown;
mod tokio_tungstenite;
mod tokio_util;
mod tonic;
mod tower;

use std::{net::SocketAddr, time::Duration};
use tokio::{net::TcpListener, time};

const PATIENCE: Duration = Duration::from_secs(10);

/// Fails the test if `future` stalls.
async fn soon<T>(future: impl Future<Output = T>) -> T {
    time::timeout(PATIENCE, future).await.expect("stalled")
}

/// Runs two futures as separate tasks, both of which must finish.
async fn race<A: Send + 'static, B: Send + 'static>(
    a: impl Future<Output = A> + Send + 'static,
    b: impl Future<Output = B> + Send + 'static,
) -> (A, B) {
    let (a, b) = (tokio::spawn(a), tokio::spawn(b));
    (soon(a).await.unwrap(), soon(b).await.unwrap())
}

/// Gives other tasks time to run. No assertion depends on how far they get.
async fn settle() {
    time::sleep(Duration::from_millis(1)).await;
}

async fn listen() -> (TcpListener, SocketAddr) {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = listener.local_addr().unwrap();
    (listener, address)
}
