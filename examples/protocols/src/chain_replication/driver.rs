//! A client of a chain whose servers fail.

use super::{Bug, Client, Master, Message, Register, Server};
use delay::{
    Payload,
    monitor::register,
    net::{Address, Delivery, Network},
    node::Node,
    task::{self, JoinHandle},
};

const NAMES: [&str; 8] = ["s1", "s2", "s3", "s4", "s5", "s6", "s7", "s8"];

/// A client writes and then reads, while the server at the place `fails` stops at some time. That comes last in explorer "ordered".
pub async fn survives(servers: usize, fails: usize, writes: u32, bug: Bug) {
    register(Register::default());
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    let chain = addresses(&net, servers);
    let start = |place: usize| task::spawn_named(NAMES[place], server(&net, &chain, place, bug).serve());
    let victim = (0..servers).map(start).collect::<Vec<JoinHandle<()>>>().swap_remove(fails);
    let (head, tail, failed) = (chain[0], chain[servers - 1], chain[fails]);
    let (master, client) = (net.endpoint("master"), net.endpoint("client"));
    task::spawn_named("master", Master::new(master, chain, vec![client.address()]).serve());
    let (detector, master) = (net.endpoint("detector"), net.address("master"));
    let failure = task::spawn_named("failure", async move {
        victim.abort();
        let _ = victim.await;
        detector.send(master, Message::Failed(failed)).await.expect("the master does not fail");
    });
    failure.id().rank(1);
    let mut client = Client::new(client, head, tail, bug);
    for value in 1..=writes {
        client.write(value).await;
    }
    assert_eq!(client.read().await, Some(writes));
}

/// The same with servers on nodes, which crash as the test's faults allow. The first write ends the start, and explorers are told so.
pub async fn outlasts_crashes(servers: usize, writes: u32, bug: Bug) {
    register(Register::default());
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    let chain = addresses(&net, servers);
    let client = net.endpoint("client");
    let master = Master::new(net.endpoint("master"), chain.clone(), vec![client.address()]);
    for (place, name) in NAMES[..servers].iter().enumerate() {
        let (there, neighbours) = (net.clone(), chain.clone());
        let node = Node::start(*name, move || server(&there, &neighbours, place, bug).serve());
        let (detector, master, failed) =
            (net.endpoint(format!("detector of {name}")), net.address("master"), chain[place]);
        task::spawn(async move {
            node.down().await;
            detector.send(master, Message::Failed(failed)).await.expect("the master does not fail");
        });
    }
    task::spawn_named("master", master.serve());
    let mut client = Client::new(client, chain[0], chain[servers - 1], bug);
    client.write(1).await;
    task::id().rank(0);
    for value in 2..=writes {
        client.write(value).await;
    }
    assert_eq!(client.read().await, Some(writes));
}

fn addresses(net: &Network<Message>, servers: usize) -> Vec<Address> {
    NAMES[..servers].iter().map(|name| net.address(name)).collect()
}

fn server(net: &Network<Message>, chain: &[Address], place: usize, bug: Bug) -> Server {
    let before = place.checked_sub(1).map(|before| chain[before]);
    Server::new(net.endpoint(NAMES[place]), before, chain.get(place + 1).copied(), bug)
}
