//! A client whose requests meet changes of the membership.

use super::{Bug, Dispatcher, Executed, Membership, Message, OnceEach, Service, ask, replica};
use delay::{
    Payload,
    monitor::register,
    net::{Delivery, Network},
    task,
};

/// A client that makes requests.
pub fn client(requests: u32) -> Network<Message> {
    let net = Network::with_payload(Delivery::Unordered, Payload::visible());
    task::spawn_named("client", ask(net.endpoint("client"), net.address("dispatcher"), requests));
    net
}

/// Two replicas serve in turns, while a client makes its requests.
pub fn dispatch(requests: u32, bug: Bug) {
    let net = client(requests);
    let membership = |version, head| Membership { version, head: net.address(head) };
    let dispatcher = Dispatcher::new(net.endpoint("dispatcher"), net.address("client"), membership(1, "r1"), bug);
    task::spawn_named("dispatcher", dispatcher.serve());
    for name in ["r1", "r2"] {
        task::spawn_named(name, replica(net.endpoint(name), membership(1, "r1")));
    }
    let news = [membership(2, "r2"), membership(3, "r1")];
    let (master, to) = (net.endpoint("master"), ["r1", "r2", "dispatcher"].map(|name| net.address(name)));
    task::spawn_named("master", async move {
        for membership in news {
            for to in to {
                master.send(to, Message::Configure(membership)).await.expect("nobody fails");
            }
        }
    });
}

/// Each request is carried out once, and answered.
pub fn dispatches(requests: u32, bug: Bug) {
    register(OnceEach::default()).also::<Service>().also::<Executed>();
    dispatch(requests, bug);
}
