//! Shows that discv5 forgets a request: `cargo run --example discv5 --features discv5`.
//! The exit code is 0 if the bug has appeared.
//!
//! A node queues requests to a peer while a challenge to that peer is unanswered. `Handler::new_session` sends the
//! queued requests only if the session is the first with the peer. When two handshakes cross, the answer to the
//! challenge creates the second session, so the requests stay in the queue, where no timeout applies.

use discv5::{ConfigBuilder, Discv5, Enr, ListenConfig};
use enr::CombinedKey;
use std::{
    net::{Ipv4Addr, SocketAddr},
    process::ExitCode,
    sync::Arc,
    time::Duration,
};
use tokio::{net::UdpSocket, time::sleep};

/// The delay of each datagram. A handshake takes three datagrams, so the race has a wide window.
const LATENCY: Duration = Duration::from_millis(100);
/// Ten times the default request timeout.
const PATIENCE: Duration = Duration::from_secs(10);

#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    // A handshake from one side alone is the control, and does release the queued request.
    let (is_stuck, is_stuck_in_control) = (request_is_stuck(true).await, request_is_stuck(false).await);
    let has_appeared = is_stuck && !is_stuck_in_control;
    println!("{}: a request gets neither an answer nor a timeout", if has_appeared { "confirmed" } else { "NOT seen" });
    ExitCode::from(u8::from(!has_appeared))
}

/// Whether a ping that starts during a handshake stays open, although a later ping to the same peer succeeds.
async fn request_is_stuck(handshakes_cross: bool) -> bool {
    let [local, remote] = distant_nodes().await;
    tokio::spawn(remote.send_ping(local.local_enr()));
    if handshakes_cross {
        tokio::spawn(local.send_ping(remote.local_enr()));
    }
    // The local node sends a challenge after one latency, and has the answer after three.
    sleep(LATENCY * 3 / 2).await;
    let queued = tokio::spawn(local.send_ping(remote.local_enr()));
    sleep(PATIENCE).await;

    let later = tokio::time::timeout(PATIENCE, local.send_ping(remote.local_enr())).await;
    let is_reachable = matches!(later, Ok(Ok(_)));
    let is_open = !queued.is_finished();
    let outcome = if is_open { format!("open after {PATIENCE:?}") } else { format!("{:?}", queued.await.unwrap()) };
    println!("handshakes cross: {handshakes_cross}");
    println!("  ping during the handshake: {outcome}");
    println!("  later ping: {}", if is_reachable { "answered" } else { "not answered" });
    is_open && is_reachable
}

/// Two nodes with the default configuration. Each node advertises the address of a relay, which adds the latency.
async fn distant_nodes() -> [Discv5; 2] {
    let (left, left_relay, right, right_relay) = (bind().await, bind().await, bind().await, bind().await);
    tokio::spawn(relay(Arc::clone(&left_relay), Arc::clone(&right_relay), left.local_addr().unwrap()));
    tokio::spawn(relay(Arc::clone(&right_relay), Arc::clone(&left_relay), right.local_addr().unwrap()));
    [start(left, &left_relay).await, start(right, &right_relay).await]
}

async fn bind() -> Arc<UdpSocket> {
    Arc::new(UdpSocket::bind((Ipv4Addr::LOCALHOST, 0)).await.unwrap())
}

/// Forwards each datagram from `entrance` to `node`. The source is `exit`, the address that the sender advertises.
async fn relay(entrance: Arc<UdpSocket>, exit: Arc<UdpSocket>, node: SocketAddr) {
    let mut buffer = [0; 1500];
    while let Ok(length) = entrance.recv(&mut buffer).await {
        let (datagram, exit) = (buffer[..length].to_vec(), Arc::clone(&exit));
        tokio::spawn(async move {
            sleep(LATENCY).await;
            exit.send_to(&datagram, node).await.unwrap();
        });
    }
}

async fn start(socket: Arc<UdpSocket>, advertised: &UdpSocket) -> Discv5 {
    let advertised = advertised.local_addr().unwrap();
    let identity = CombinedKey::generate_secp256k1();
    let record = Enr::builder().ip(advertised.ip()).udp4(advertised.port()).build(&identity).unwrap();
    let config = ConfigBuilder::new(ListenConfig::FromSockets { ipv4: Some(socket), ipv6: None }).build();
    let mut service = Discv5::new(record, identity, config).unwrap();
    service.start().await.unwrap();
    service
}
