//! The cluster on madsim.

#[path = "../raft.rs"]
mod raft;

use madsim::{
    net::Endpoint,
    runtime::Runtime,
    time::{Instant, interval, sleep, sleep_until},
};
use raft::{HEARTBEAT, LENGTH, Message, NODES, Raft};
use std::net::SocketAddr;

fn address(id: usize) -> SocketAddr {
    ([10, 0, 0, id as u8 + 1], 1).into()
}

async fn node(id: usize) {
    let (me, mut raft, mut beats) = (Endpoint::bind(address(id)).await.unwrap(), Raft::new(id), interval(HEARTBEAT));
    let mut deadline = Instant::now() + raft.patience();
    // A receive that `select!` drops may lose its message here, so it is kept.
    let mut next = std::pin::pin!(me.recv_from_raw(0));
    loop {
        let restarts = tokio::select! {
            mail = &mut next => {
                next.set(me.recv_from_raw(0));
                let (message, from) = mail.unwrap();
                raft.on_message((0..NODES).position(|id| address(id) == from).unwrap(), *message.downcast::<Message>().unwrap())
            }
            _ = beats.tick() => { raft.on_heartbeat(); false }
            _ = sleep_until(deadline) => { raft.on_silence(); true }
        };
        if restarts {
            deadline = Instant::now() + raft.patience();
        }
        while let Some((to, message)) = raft.outbox.pop() {
            let _ = me.send_to_raw(address(to), 0, Box::new(message)).await;
        }
    }
}

fn main() {
    raft::measure("madsim", |seed| {
        let runtime = Runtime::with_seed_and_config(seed, madsim::Config::default());
        for id in 0..NODES {
            runtime.create_node().ip(address(id).ip()).build().spawn(node(id));
        }
        runtime.block_on(async { sleep(LENGTH).await });
    });
}
