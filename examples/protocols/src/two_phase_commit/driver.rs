//! Transactions among participants that may vote either way.

use super::{
    Atomicity, Bug, Resource, Transaction, Vote,
    protocol::{Decision, start},
};
use delay::{
    Payload, flip,
    monitor::register,
    net::{Delivery, Network},
    task,
};

const NAMES: [&str; 8] = ["p1", "p2", "p3", "p4", "p5", "p6", "p7", "p8"];

struct Undecided;

impl Resource for Undecided {
    async fn prepare(&mut self, _transaction: Transaction) -> Vote {
        if flip().await { Vote::No } else { Vote::Yes }
    }

    fn finish(&mut self, _transaction: Transaction, _decision: Decision) {}
}

/// Up to eight participants carry out these transactions, one after the other.
pub async fn commit(delivery: Delivery, participants: usize, transactions: u32, bug: Bug) {
    register(Atomicity::new(participants));
    let net = Network::with_payload(delivery, Payload::visible());
    let mut coordinator = start(&net, NAMES[..participants].iter().map(|name| (*name, Undecided)), bug);
    let coordinator = task::spawn_named("coordinator", async move {
        for transaction in 1..=transactions {
            coordinator.decide(transaction).await;
        }
    });
    coordinator.await.expect("nobody aborts it");
}
