//! Transactions over the abstraction of what replicates, and over its implementation.

use super::{Bug, Machine, Participant, Released, decide, primary_backup, single_node};
use crate::two_phase_commit::Atomicity;
use delay::{
    Payload, flip,
    monitor::register,
    net::{Address, Delivery, Network},
    node::Node,
    task,
};

/// Participants, each able to take part or not.
async fn participants(address: impl Fn(&str) -> Address) -> [Participant; 2] {
    [Participant::new(address("p1"), flip().await), Participant::new(address("p2"), flip().await)]
}

/// Coordinators with a transaction each, at the same two participants, each of which is a single node.
pub async fn over_single_nodes(coordinators: u32, bug: Bug) {
    register(Atomicity::new(2));
    register(Released::default());
    let net = Network::with_payload(Delivery::Unordered, Payload::visible());
    let participants = participants(|name| net.address(name)).await;
    for (name, participant) in ["p1", "p2"].into_iter().zip(participants) {
        task::spawn_named(name, single_node::serve(net.endpoint(name), participant));
    }
    for transaction in 1..=coordinators {
        let mut connections = ["p1", "p2"].map(|node| {
            let endpoint = net.endpoint(format!("coordinator {transaction} at {node}"));
            single_node::Client::new(endpoint, net.address(node))
        });
        task::spawn_named(format!("coordinator {transaction}"), async move {
            decide(&mut connections, transaction, bug).await;
        });
    }
}

/// A machine on two nodes, of which the first may crash. Connects so many clients.
pub fn replicate<M: Machine + Clone + Sync>(
    net: &Network<primary_backup::MessageOf<M>>,
    name: &str,
    machine: M,
    clients: u32,
    bug: Bug,
) -> Vec<primary_backup::Client<M>> {
    let (first, second) = (format!("{name} primary"), format!("{name} backup"));
    let (primary, backup) = (net.address(&first), net.address(&second));
    task::spawn_named(second.clone(), primary_backup::backup(net.endpoint(&second), machine.clone(), bug));
    let there = net.clone();
    let node = Node::start(first.clone(), move || {
        primary_backup::primary(there.endpoint(&first), backup, machine.clone(), bug)
    });
    let clients: Vec<_> = (1..=clients).map(|number| net.endpoint(format!("client {number} of {name}"))).collect();
    let addresses: Vec<_> = clients.iter().map(delay::net::Endpoint::address).collect();
    let detector = net.endpoint(format!("detector of {name}"));
    task::spawn_named(format!("detector of {name}"), async move {
        node.down().await;
        for client in addresses {
            // A client that is gone does not need to know.
            let _ = detector.send(client, primary_backup::Message::Failed).await;
        }
    });
    clients.into_iter().map(|client| primary_backup::Client::new(client, primary, backup)).collect()
}

/// The whole: the same at participants that are replicated.
pub async fn over_primaries_and_backups(coordinators: u32, bug: Bug) {
    let net = Network::with_payload(Delivery::Unordered, Payload::visible());
    let [first, second] = participants(|name| net.address(name)).await;
    let first = replicate(&net, "p1", first, coordinators, bug);
    let second = replicate(&net, "p2", second, coordinators, bug);
    register(Atomicity::new(2));
    register(Released::default());
    for (transaction, connections) in (1..).zip(first.into_iter().zip(second)) {
        task::spawn_named("coordinator", async move {
            decide(&mut <[_; 2]>::from(connections), transaction, bug).await;
        });
    }
}
