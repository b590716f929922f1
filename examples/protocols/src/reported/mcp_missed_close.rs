//! A server misses that its transport has closed, and serves it for ever.
//!
//! A transport of the Rust SDK for MCP signalled its end by `Notify::notify_waiters`, which reaches only those who wait
//! at that moment. The server waited in a `select!` loop, and so not while it handled another branch. A semaphore keeps
//! the signal until somebody asks.
//!
//! Source: modelcontextprotocol/rust-sdk #610.

use super::Version;
use delay::{
    select,
    sync::{Notify, Semaphore, mpsc},
    task,
};
use std::sync::Arc;

/// A transport that carries one response, reduced to how it tells of its end.
enum Transport {
    Forgetful(Notify),
    Latching(Semaphore),
}

struct Responded;

impl Transport {
    fn new(version: Version) -> Self {
        match version {
            Version::Reported => Self::Forgetful(Notify::new()),
            Version::Fixed => Self::Latching(Semaphore::new(0)),
        }
    }

    fn close(&self) {
        match self {
            Self::Forgetful(end) => end.notify_waiters(),
            Self::Latching(end) => end.add_permits(1),
        }
    }

    async fn closed(&self) {
        match self {
            Self::Forgetful(end) => end.notified().await,
            Self::Latching(end) => drop(end.acquire().await),
        }
    }
}

async fn respond(transport: Arc<Transport>, server: mpsc::Sender<Responded>) {
    server.send(Responded).await.expect("the server runs until the transport closes");
    transport.close();
}

async fn serve(transport: &Transport, mut events: mpsc::Receiver<Responded>) {
    loop {
        select! {
            () = transport.closed() => break,
            // The yield stands for the work that an event takes.
            Some(Responded) = events.recv() => task::yield_now().await,
        }
    }
}

/// A handler responds and closes the transport, and the server must then return.
pub async fn scenario(version: Version) {
    let transport = Arc::new(Transport::new(version));
    let (server, events) = mpsc::channel(4);
    task::spawn_named("handler", respond(Arc::clone(&transport), server));
    serve(&transport, events).await;
}
