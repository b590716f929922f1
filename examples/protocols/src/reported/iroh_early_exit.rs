//! One failed task ends an actor that still has others running.
//!
//! An actor of iroh joined its tasks in a `select!` branch whose pattern matched only successes. A failure therefore
//! disabled the branch as if no task were left. With the other branches disabled too, `else` ended the actor.
//!
//! Source: n0-computer/iroh #2940.

use super::Version;
use delay::{
    Payload, checkpoint, select,
    sync::mpsc,
    task::{self, JoinSet},
};

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Peer {
    Offline,
    Online,
}

struct Unreachable;

async fn probe(peer: Peer) -> Result<(), Unreachable> {
    task::yield_now().await;
    match peer {
        Peer::Offline => Err(Unreachable),
        Peer::Online => Ok(()),
    }
}

/// Probes the peers that it is told of, all at once, and counts those that answer.
async fn actor(mut peers: mpsc::Receiver<Peer>, version: Version) -> usize {
    let mut probes = JoinSet::new();
    let mut reached = 0;
    loop {
        checkpoint(&(reached, probes.len()));
        match version {
            Version::Reported => select! {
                Some(peer) = peers.recv() => drop(probes.spawn(probe(peer))),
                Some(Ok(Ok(()))) = probes.join_next() => reached += 1,
                else => return reached,
            },
            Version::Fixed => select! {
                Some(peer) = peers.recv() => drop(probes.spawn(probe(peer))),
                Some(joined) = probes.join_next() => reached += usize::from(matches!(joined, Ok(Ok(())))),
                else => return reached,
            },
        }
    }
}

/// The actor is told of a peer that is offline and one that is online, and must reach the second.
pub async fn scenario(version: Version) {
    let (inbox, peers) = mpsc::channel_with(4, Payload::visible());
    let actor = task::spawn_named("actor", actor(peers, version));
    for peer in [Peer::Offline, Peer::Online] {
        inbox.send(peer).await.expect("the actor runs while its inbox is open");
    }
    drop(inbox);
    let reached = actor.await.expect("the actor is not aborted");
    assert_eq!(reached, 1, "the actor ended with a probe under way");
}
