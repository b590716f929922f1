//! Shows that chitchat brings a deleted key back: `cargo run --example chitchat --features chitchat`.
//! The exit code is 0 if the bug has appeared.
//!
//! After a tombstone is collected, a full copy of the owner's state ends at the version of the last live key. Until
//! the next handshake with the owner, an outdated peer therefore seems to be ahead and can supply the deleted key.
//! No later handshake removes the key, because the tombstone is gone and the copy has the owner's `last_gc_version`.

use anyhow::{Result, ensure};
use async_trait::async_trait;
use chitchat::{
    ChitchatConfig, ChitchatEnvelope, ChitchatHandle, ChitchatId, ChitchatMessage, FailureDetectorConfig,
    ProtocolVersion, spawn_chitchat,
    transport::{RecvOutcome, SendOutcome, Socket, Transport, UdpTransport},
};
use std::{
    net::{Ipv4Addr, SocketAddr, UdpSocket},
    process::ExitCode,
    sync::{Arc, Mutex},
    time::Duration,
};
use tokio::time::sleep;

const INTERVAL: Duration = Duration::from_millis(50);
const GRACE_PERIOD: Duration = Duration::from_millis(100);
/// Far longer than a handshake on loopback or the collection of a tombstone takes.
const PATIENCE: Duration = Duration::from_millis(500);
const KEY: &str = "lease";

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<ExitCode> {
    // A second handshake with the owner is the control, and does protect the newcomer.
    let (is_back, is_back_in_control) = (key_returns(1).await?, key_returns(2).await?);
    let has_appeared = is_back && !is_back_in_control;
    println!("{}: a deleted key returns and stays", if has_appeared { "confirmed" } else { "NOT seen" });
    Ok(ExitCode::from(u8::from(!has_appeared)))
}

/// Whether a newcomer ends up with a key that was deleted before the newcomer started.
async fn key_returns(handshakes_with_owner: usize) -> Result<bool> {
    let network = Network::default();
    let owner = network.join("owner", &[("role", "leader"), (KEY, "held")]).await?;
    let outdated = network.join("outdated", &[]).await?;
    network.handshake(&outdated, &owner).await?;
    ensure!(copy(&outdated, &owner).await.has_key, "the key was not replicated");

    owner.with_chitchat(|node| node.self_node_state().delete(KEY)).await;
    sleep(PATIENCE).await;

    let newcomer = network.join("newcomer", &[]).await?;
    for _ in 0..handshakes_with_owner {
        network.handshake(&newcomer, &owner).await?;
    }
    let before = copy(&newcomer, &owner).await;
    network.handshake(&newcomer, &outdated).await?;

    *network.0.lock().unwrap() = Passes::All;
    sleep(100 * INTERVAL).await;
    let (original, after) = (copy(&owner, &owner).await, copy(&newcomer, &owner).await);
    println!("handshakes with the owner: {handshakes_with_owner}");
    println!("  newcomer after the handshakes: {before:?}");
    println!("  newcomer 100 intervals later:  {after:?}");
    println!("  owner:                         {original:?}");
    // Equal versions mean that gossip has nothing left to repair.
    Ok(!before.has_key && after.has_key && !original.has_key && after.version == original.version)
}

#[derive(Debug, Default)]
struct Replica {
    version: u64,
    has_key: bool,
}

/// What `holder` knows about the state of `owner`.
async fn copy(holder: &ChitchatHandle, owner: &ChitchatHandle) -> Replica {
    let node = holder.chitchat();
    let node = node.lock().await;
    node.node_state(owner.chitchat_id())
        .map(|state| Replica { version: state.max_version(), has_key: state.contains_key(KEY) })
        .unwrap_or_default()
}

/// Which `Syn` messages arrive. A `Syn` starts a handshake, and no other message is ever lost.
#[derive(Default, PartialEq)]
enum Passes {
    #[default]
    None,
    One {
        from: SocketAddr,
        to: SocketAddr,
    },
    All,
}

/// UDP on loopback, with packet loss that decides the order of the handshakes.
#[derive(Clone, Default)]
struct Network(Arc<Mutex<Passes>>);

impl Network {
    async fn join(&self, name: &str, entries: &[(&str, &str)]) -> Result<ChitchatHandle> {
        let free_address = UdpSocket::bind((Ipv4Addr::LOCALHOST, 0))?.local_addr()?;
        let config = ChitchatConfig {
            cluster_id: "confirmation".to_owned(),
            chitchat_id: ChitchatId::new(name.to_owned(), 1, free_address),
            listen_addr: free_address,
            seed_nodes: Vec::new(),
            protocol_version: ProtocolVersion::V0,
            gossip_interval: INTERVAL,
            marked_for_deletion_grace_period: GRACE_PERIOD,
            failure_detector_config: FailureDetectorConfig::default(),
            extra_liveness_predicate: None,
            catchup_callback: None,
        };
        let entries = entries.iter().map(|&(key, value)| (key.to_owned(), value.to_owned())).collect();
        spawn_chitchat(config, entries, self).await
    }

    /// Runs exactly one handshake.
    async fn handshake(&self, caller: &ChitchatHandle, callee: &ChitchatHandle) -> Result<()> {
        let [from, to] = [caller, callee].map(|node| node.chitchat_id().gossip_advertise_addr);
        *self.0.lock().unwrap() = Passes::One { from, to };
        caller.gossip(to)?;
        sleep(PATIENCE).await;
        Ok(())
    }

    fn lets_syn_pass(&self, from: SocketAddr, to: SocketAddr) -> bool {
        let mut passes = self.0.lock().unwrap();
        if *passes == (Passes::One { from, to }) {
            *passes = Passes::None;
            return true;
        }
        *passes == Passes::All
    }
}

#[async_trait]
impl Transport for Network {
    async fn open(&self, address: SocketAddr) -> Result<Box<dyn Socket>> {
        Ok(Box::new(LossySocket { udp: UdpTransport.open(address).await?, network: self.clone() }))
    }
}

struct LossySocket {
    udp: Box<dyn Socket>,
    network: Network,
}

#[async_trait]
impl Socket for LossySocket {
    fn local_addr(&self) -> Result<SocketAddr> {
        self.udp.local_addr()
    }

    async fn send(&mut self, to: SocketAddr, envelope: ChitchatEnvelope) -> Result<SendOutcome> {
        let is_syn = matches!(envelope.message, ChitchatMessage::Syn { .. });
        if is_syn && !self.network.lets_syn_pass(self.local_addr()?, to) {
            return Ok(SendOutcome { num_bytes_sent: 0 });
        }
        self.udp.send(to, envelope).await
    }

    async fn recv(&mut self) -> Result<RecvOutcome> {
        self.udp.recv().await
    }
}
