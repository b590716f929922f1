//! How many samples a cluster with watched memory gets in ten seconds. Only the command watches, so this is a test:
//!
//! `cargo xdelay test -p delay-benches --test cluster -j CORES`

use delay::{
    Payload, delay_test,
    net::{Delivery, Network},
    node::Node,
    select, task,
    time::{Duration, interval},
};
use std::sync::{Arc, Mutex};

const NAMES: [&str; 3] = ["a", "b", "c"];

/// The highest count that a node has heard of each.
type Counts = [u64; 3];

/// One task counts and the other gossips, with a lock of std between them.
async fn node(network: Network<Counts>, id: usize) {
    let (mut endpoint, counts) = (network.endpoint(NAMES[id]), Arc::new(Mutex::new(Counts::default())));
    let own = Arc::clone(&counts);
    task::spawn(async move {
        let mut ticks = interval(Duration::from_millis(70));
        loop {
            ticks.tick().await;
            own.lock().expect("no task panics")[id] += 1;
        }
    });
    let (next, mut ticks) = (network.address(NAMES[(id + 1) % NAMES.len()]), interval(Duration::from_millis(100)));
    loop {
        select! {
            mail = endpoint.recv() => {
                let mut counts = counts.lock().expect("no task panics");
                assert!(mail.message[id] <= counts[id], "nobody is ahead of a node's own count");
                *counts = std::array::from_fn(|of| counts[of].max(mail.message[of]));
            }
            _ = ticks.tick() => {
                let known = *counts.lock().expect("no task panics");
                _ = endpoint.send(next, known).await;
            }
        }
    }
}

#[delay_test(faults(drop = 2, crash = 1), budget = "10s")]
async fn gossip() {
    let network = Network::with_payload(Delivery::PerSender, Payload::visible());
    for (id, name) in NAMES.into_iter().enumerate() {
        let network = network.clone();
        Node::start(name, move || node(network.clone(), id));
    }
}
