//! A subscriber that falls behind once is cut off.
//!
//! Jito's shredstream proxy forwarded a broadcast channel to each client until `recv` gave an error. But `Lagged` only
//! says that some entries were overwritten: the channel goes on, and the client's stream did not.
//!
//! Source: jito-labs/shredstream-proxy #68.

use super::Version;
use delay::{
    Payload,
    sync::{
        broadcast::{self, error::RecvError},
        mpsc,
    },
    task,
};

type Entry = u32;

async fn proxy(mut feed: broadcast::Receiver<Entry>, client: mpsc::Sender<Entry>, version: Version) {
    while let Some(entry) = next_entry(&mut feed, version).await
        && client.send(entry).await.is_ok()
    {}
}

async fn next_entry(feed: &mut broadcast::Receiver<Entry>, version: Version) -> Option<Entry> {
    loop {
        match (feed.recv().await, version) {
            (Err(RecvError::Lagged(_)), Version::Fixed) => {}
            (received, _) => return received.ok(),
        }
    }
}

/// Five entries go through a feed that holds two. The client may miss some, but not the last, which nothing overwrites.
pub async fn scenario(version: Version) {
    const LAST: Entry = 5;
    let (source, feed) = broadcast::channel_with(2, Payload::debug());
    let (client, mut stream) = mpsc::channel_with(1, Payload::debug());
    task::spawn_named("proxy", proxy(feed, client, version));
    task::spawn_named("source", async move {
        for entry in 1..=LAST {
            // A source does not care whether anybody listens.
            let _ = source.send(entry);
            task::yield_now().await;
        }
    });
    let mut seen = Vec::new();
    while let Some(entry) = stream.recv().await {
        seen.push(entry);
    }
    assert!(seen.contains(&LAST), "the stream was cut off after {seen:?}");
}
