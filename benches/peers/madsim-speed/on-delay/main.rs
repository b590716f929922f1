//! The cluster on `delay`.

#[path = "../raft.rs"]
mod raft;

use delay::{
    net::{Delivery, Network},
    prelude::*,
    select,
    time::{Instant, interval, sleep_until},
};
use raft::{HEARTBEAT, LENGTH, Message, NODES, Raft};

const NAMES: [&str; NODES] = ["a", "b", "c"];

async fn node(net: Network<Message>, id: usize) {
    let (mut me, mut raft, mut beats) = (net.endpoint(NAMES[id]), Raft::new(id), interval(HEARTBEAT));
    let (peers, mut deadline) = (NAMES.map(|name| net.address(name)), Instant::now() + raft.patience());
    loop {
        let restarts = select! {
            mail = me.recv() => raft.on_message(peers.iter().position(|peer| *peer == mail.from).unwrap(), mail.message),
            _ = beats.tick() => { raft.on_heartbeat(); false }
            _ = sleep_until(deadline) => { raft.on_silence(); true }
        };
        if restarts {
            deadline = Instant::now() + raft.patience();
        }
        while let Some((to, message)) = raft.outbox.pop() {
            let _ = me.send(peers[to], message).await;
        }
    }
}

async fn cluster() {
    let net = Network::new(Delivery::Unordered);
    for (id, name) in NAMES.into_iter().enumerate() {
        let net = net.clone();
        Node::start(name, move || node(net.clone(), id));
    }
    time::sleep(LENGTH).await;
}

#[delay_test(mode = "random", time = "ordered", end = "body", budget = "3s")]
async fn under_the_command() {
    cluster().await;
    raft::record_rate("delay");
}

fn main() {
    let checker = || delay::Checker::new().mode(delay::Mode::Random).time(delay::Time::Ordered).end(delay::End::Body).jobs(1);
    // A fixed amount of work, whose instructions `.ci/slow speed` counts.
    if std::env::args().any(|word| word == "--once") {
        return checker().budget(std::time::Duration::from_mins(30)).samples(200).check(cluster).assert_passed();
    }
    raft::measure("delay", |seed| checker().seed(seed).samples(500).check(cluster).assert_passed());
}
