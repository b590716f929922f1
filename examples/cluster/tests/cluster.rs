//! Three servers, each on a node. Run these tests with `cargo delay test`; `reads_at_the_leader` fails.

use consensus::{Config, Reads, call, serve};
use delay_tokio::delay::{
    Fault, Node, faults, is_explored, limit_outages,
    linearizability::{History, Register, RegisterOp, Returned},
    sometimes,
};
use std::time::Duration;
use tokio::{net::TcpListener, time::sleep};

const SERVERS: [&str; 3] = ["n1:7000", "n2:7000", "n3:7000"];
const PAUSE: Duration = Duration::from_millis(500);

fn start(reads: Reads) -> [Node; 3] {
    [1, 2, 3].map(|id| {
        // The directory is kept, because the node outlives the test's function.
        let dir = tempfile::tempdir().unwrap().keep();
        let config = Config { id, servers: SERVERS.map(String::from).to_vec(), dir, reads };
        Node::start(&format!("n{id}"), move || {
            let config = config.clone();
            async move { serve(TcpListener::bind("0.0.0.0:7000").await.unwrap(), config).await.unwrap() }
        })
    })
}

async fn write(history: &History<Register<u64>>, server: &str, value: u64) {
    let pending = history.invoke(format!("writer at {server}"), RegisterOp::Write(value));
    match call(server, Some(value)).await {
        Ok(_) => pending.ret(Returned::Done),
        Err(_) => pending.abandon(),
    }
}

async fn read(history: &History<Register<u64>>, server: &str) {
    let pending = history.invoke(format!("reader at {server}"), RegisterOp::Read);
    match call(server, None).await {
        Ok(value) => {
            // A history in which every call times out is linearizable too.
            sometimes!(value > 0, "a read sees a write");
            pending.ret(Returned::Value(value));
        }
        Err(_) => pending.abandon(),
    }
}

async fn run(reads: Reads) {
    start(reads);
    faults(Fault::Partition, 1);
    faults(Fault::Crash, 1);
    limit_outages(Duration::from_secs(5), Duration::from_millis(20));
    let history = History::new(Register::new(0));
    for value in 1..=5 {
        sleep(PAUSE).await;
        write(&history, SERVERS[value as usize % 3], value).await;
        tokio::join!(read(&history, SERVERS[0]), read(&history, SERVERS[1]), read(&history, SERVERS[2]));
    }
}

#[tokio::test]
async fn reads_through_the_log() {
    if is_explored() {
        run(Reads::ThroughLog).await;
    }
}

#[tokio::test]
async fn reads_at_the_leader() {
    if is_explored() {
        run(Reads::AtLeader).await;
    }
}

#[tokio::test]
async fn a_write_survives_the_crash_of_all_servers() {
    if !is_explored() {
        return;
    }
    let nodes = start(Reads::ThroughLog);
    nodes[0].isolate();
    until_answered(SERVERS[1], Some(7)).await;
    nodes.iter().for_each(Node::crash);
    nodes[0].rejoin();
    nodes.iter().for_each(Node::restart);
    assert_eq!(until_answered(SERVERS[0], None).await, 7);
}

async fn until_answered(server: &str, write: Option<u64>) -> u64 {
    loop {
        match call(server, write).await {
            Ok(value) => return value,
            Err(_) => sleep(PAUSE).await,
        }
    }
}
