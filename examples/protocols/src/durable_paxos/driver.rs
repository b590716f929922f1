//! Proposers that compete while an acceptor crashes.

use super::{Bug, serve};
use crate::paxos::{self, Agreement, Proposer};
use delay::{
    Faults, Payload,
    monitor::register,
    net::{Delivery, Network},
    node::Node,
    task,
};

const ACCEPTORS: [&str; 3] = ["acceptor 1", "acceptor 2", "acceptor 3"];

/// The acceptor whose memory both proposers depend on.
const SHARED: &str = "acceptor 2";

/// Two proposers for different values, who have only one acceptor in common, which may crash and start again.
///
/// A proposer whose question was lost with an acceptor waits for ever: what is shown is safety.
pub fn consensus(crashes: u32, bug: Bug) {
    register(Agreement::new(ACCEPTORS.len()));
    let net = Network::with_payload(Delivery::Unordered, Payload::visible());
    for name in ACCEPTORS {
        let there = net.clone();
        let faults = if name == SHARED { Faults::NONE.crash(crashes).restart(crashes) } else { Faults::NONE };
        Node::builder(name).faults(faults).start(move || serve(there.endpoint(name), bug));
    }
    for (number, cut) in [(1, 2), (2, 0)] {
        let mut acceptors = ACCEPTORS.map(|name| net.address(name)).to_vec();
        acceptors[cut] = net.address("nowhere");
        let name = format!("proposer {number}");
        let proposer = Proposer::new(net.endpoint(&name), acceptors, (number, 10 * number), 1, paxos::Bug::None);
        task::spawn_named(name, proposer.run());
    }
}
