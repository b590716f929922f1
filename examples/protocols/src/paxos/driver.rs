//! Proposers that compete.

use super::{Acceptor, Agreement, Bug, Message, Proposer, Value};
use delay::{
    Payload,
    monitor::register,
    net::{Delivery, Network},
    task::{self, JoinHandle},
};

const ACCEPTORS: [&str; 3] = ["acceptor 1", "acceptor 2", "acceptor 3"];

/// Three acceptors, and proposers for 10, 20 and so on. `cut` names the acceptor each proposer cannot reach, if any.
pub async fn consensus(cut: &[Option<usize>], rounds: u32, bug: Bug) {
    register(Agreement::new(ACCEPTORS.len()));
    let net = Network::with_payload(Delivery::Unordered, Payload::visible());
    for name in ACCEPTORS {
        task::spawn_named(name, Acceptor::new(net.endpoint(name), bug).serve());
    }
    let proposers: Vec<_> = (1..).zip(cut).map(|(number, cut)| propose(&net, number, *cut, rounds, bug)).collect();
    for proposer in proposers {
        proposer.await.expect("nobody aborts it");
    }
}

fn propose(
    net: &Network<Message>,
    number: u32,
    cut: Option<usize>,
    rounds: u32,
    bug: Bug,
) -> JoinHandle<Option<Value>> {
    let mut acceptors = ACCEPTORS.map(|name| net.address(name)).to_vec();
    if let Some(cut) = cut {
        acceptors[cut] = net.address("nowhere");
    }
    let name = format!("proposer {number}");
    let proposer = Proposer::new(net.endpoint(&name), acceptors, (number, 10 * number), rounds, bug);
    task::spawn_named(name, proposer.run())
}
