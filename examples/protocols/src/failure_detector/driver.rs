//! Nodes that crash as the test's faults allow, and a detector of that.

use super::{Bug, Detection, Detector, Membership, Message, answer, follow};
use delay::{
    Faults, Payload, announce,
    monitor::register,
    net::{Address, Delivery, Link, Network},
    node::Node,
    task,
};

/// Nodes that may crash, and a client that wants to know of it.
pub fn nodes(names: &[&'static str]) -> (Network<Message>, Vec<(Node, Address)>) {
    let net = Network::builder(Delivery::Unordered)
        .payload(Payload::visible())
        .link(Link::to("client").faults(Faults::NONE))
        .build();
    let nodes = names.iter().copied().map(|name| {
        let there = net.clone();
        let node = Node::start(name, move || answer(there.endpoint(name)));
        let (seen, address) = (node.clone(), net.address(name));
        task::spawn_named(format!("fate of {name}"), async move {
            seen.down().await;
            announce(Membership::Down(address));
        });
        (node, address)
    });
    let nodes = nodes.collect();
    task::spawn_named("client", follow(net.endpoint("client")));
    (net, nodes)
}

/// A detector goes through two rounds.
pub fn detect(names: &[&'static str], bug: Bug) {
    let (net, nodes) = nodes(names);
    let addresses = nodes.into_iter().map(|(_, address)| address);
    let detector = Detector::new(net.endpoint("detector"), addresses, vec![net.address("client")], bug);
    task::spawn_named("detector", detector.run(2));
}

/// The client learns of every crash.
pub fn detects(names: &[&'static str], bug: Bug) {
    register(Detection::default()).also::<Membership>();
    detect(names, bug);
}
