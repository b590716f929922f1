//! A transaction keeps its locks after its coordinator has crashed.
//!
//! In Atomix only the coordinator knew of a two-phase commit. If it failed after the participants had prepared, nobody
//! committed or aborted, and their keys could never be locked again.
//!
//! Source: atomix/atomix #360.

use super::Version;
use delay::{
    Payload,
    net::{Address, Delivery, Endpoint, Network},
    node::{Mail, Node},
    storage::Cell,
    task,
};
use serde::{Deserialize, Serialize};
use std::collections::VecDeque;

type Transaction = u32;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Message {
    Prepare(Transaction),
    Prepared(Transaction),
    Commit(Transaction),
    Abort(Transaction),
    Released(Transaction),
}

/// How far the coordinator has come, as its disk says.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Serialize, Deserialize)]
enum Phase {
    Preparing,
    Committing,
    Over,
}

/// Guards one key.
async fn participant(mut endpoint: Endpoint<Message>) {
    // The first in line holds the lock.
    let mut line = VecDeque::new();
    loop {
        let request = endpoint.recv().await;
        let holder = line.front().copied();
        match request.message {
            Message::Prepare(transaction) => line.push_back((transaction, request.from)),
            Message::Commit(transaction) | Message::Abort(transaction) => {
                line.retain(|&(waiting, _)| waiting != transaction);
                let _ = endpoint.send(request.from, Message::Released(transaction)).await;
            }
            Message::Prepared(_) | Message::Released(_) => {}
        }
        if let Some(&(transaction, coordinator)) = line.front().filter(|&&first| Some(first) != holder) {
            let _ = endpoint.send(coordinator, Message::Prepared(transaction)).await;
        }
    }
}

/// One life of the node that drives a transaction.
struct Coordinator {
    endpoint: Endpoint<Message>,
    phase: Cell<Phase>,
    participants: [Address; 2],
    transaction: Transaction,
}

impl Coordinator {
    async fn run(mut self, version: Version) {
        let transaction = self.transaction;
        let decision = match (self.phase.read().await, version) {
            (None, _) => {
                self.enter(Phase::Preparing).await;
                self.ask_all(Message::Prepare(transaction), Message::Prepared(transaction)).await;
                self.enter(Phase::Committing).await;
                Message::Commit(transaction)
            }
            (Some(Phase::Preparing), Version::Fixed) => Message::Abort(transaction),
            (Some(Phase::Committing), Version::Fixed) => Message::Commit(transaction),
            (Some(Phase::Over), Version::Fixed) | (Some(_), Version::Reported) => return,
        };
        self.ask_all(decision, Message::Released(transaction)).await;
        self.enter(Phase::Over).await;
    }

    async fn enter(&self, phase: Phase) {
        self.phase.write(phase).await;
        self.phase.sync().await;
    }

    async fn ask_all(&mut self, request: Message, answer: Message) {
        for participant in self.participants {
            self.endpoint.send(participant, request).await.expect("participants do not fail");
        }
        for _ in self.participants {
            // Answers to an earlier life may come in between.
            while self.endpoint.recv().await.message != answer {}
        }
    }
}

/// A transaction spans two keys, and a rival must get its turn at one of them. Needs a crash and a restart.
pub async fn scenario(version: Version) {
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    let participants = ["left", "right"].map(|name| {
        task::spawn_named(name, participant(net.endpoint(name)));
        net.address(name)
    });
    let node_net = net.clone();
    Node::builder("coordinator").mail(Mail::Kept).start(move || {
        let net = node_net.clone();
        async move {
            let (endpoint, phase) = (net.endpoint("coordinator"), Cell::with_payload("phase", Payload::visible()));
            Coordinator { endpoint, phase, participants, transaction: 1 }.run(version).await;
        }
    });

    let (mut rival, [left, _]) = (net.endpoint("rival"), participants);
    rival.send(left, Message::Prepare(2)).await.expect("participants do not fail");
    assert_eq!(rival.recv().await.message, Message::Prepared(2));
    rival.send(left, Message::Abort(2)).await.expect("participants do not fail");
}
