//! Leases, of which a former leader revokes one that is alive.
//!
//! Source: <https://github.com/etcd-io/etcd/issues/15247> (and 12528). Mechanism: a leader hangs on its disk and is
//! replaced. Its lessor sees no more renewals and asks for the lease to be revoked; the request is passed on to the new
//! leader, where the lease is alive.

use super::Variant;
use crate::bugs::Version;
use delay::{
    collections::HashMap,
    monitor,
    net::{Address, Delivery, Network},
    prelude::*,
    select,
    storage::Log,
    sync::{Mutex, mpsc},
    time::{Duration, Instant},
};
use std::{collections::BTreeMap, sync::Arc};

const NAMES: [&str; 3] = ["m0", "m1", "m2"];
const TTL: Duration = Duration::from_secs(3);
const SWEEP: Duration = Duration::from_secs(1);
const HEARTBEAT: Duration = Duration::from_millis(500);
const LEASE: u64 = 1;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Message {
    Heartbeat { term: u64 },
    Campaign { term: u64 },
    Vote { term: u64 },
    Revoke { lease: u64, decided_in: u64 },
    KeepAlive { lease: u64 },
}

#[derive(Debug)]
enum Seen {
    Renewed { term: u64, until: Instant },
    Revoked { term: u64, at: Instant },
}

/// A leader does not revoke what it has promised to keep.
#[derive(Hash, Default)]
struct Promises(BTreeMap<u64, Instant>);
impl Monitor for Promises {
    type Event = Seen;
    fn on(&mut self, seen: &Seen) -> Result<(), String> {
        match seen {
            Seen::Renewed { term, until } => drop(self.0.insert(*term, *until)),
            Seen::Revoked { term, at } if self.0.get(term).is_some_and(|until| at < until) => {
                return Err("a live lease is revoked".into());
            }
            Seen::Revoked { .. } => {}
        }
        Ok(())
    }
}

#[derive(Default)]
struct Lessor {
    /// The term in which this member is the primary.
    primary: Option<u64>,
    expiry: HashMap<u64, Instant>,
}

async fn promote(lessor: &Mutex<Lessor>, term: u64) {
    let expiry = [(LEASE, Instant::now() + TTL)].into_iter().collect();
    *lessor.lock().await = Lessor { primary: Some(term), expiry };
}

/// A longer heartbeat would exceed the patience of the followers, so it is only ever made shorter.
fn patience(id: usize, leads: bool, variant: Variant) -> Duration {
    if leads { variant.period(HEARTBEAT).min(HEARTBEAT) } else { Duration::from_millis(1200 + 300 * id as u64) }
}

async fn expire(lessor: Arc<Mutex<Lessor>>, proposals: mpsc::UnboundedSender<Message>, period: Duration) {
    loop {
        time::sleep(period).await;
        let mut lessor = lessor.lock().await;
        let (Some(decided_in), now) = (lessor.primary, Instant::now()) else { continue };
        for (lease, _) in lessor.expiry.extract_if(|_, until| *until <= now) {
            let _ = proposals.send(Message::Revoke { lease, decided_in });
        }
    }
}

async fn member(net: Network<Message>, id: usize, is_fixed: bool, variant: Variant) {
    let mut me = net.endpoint(NAMES[id]);
    let peers = [1, 2].map(|n| net.address(NAMES[(id + n) % 3]));
    let wal = Log::<u64>::open("wal");
    let lessor = Arc::new(Mutex::new(Lessor::default()));
    let (proposals, mut proposed) = mpsc::unbounded_channel();
    task::spawn(expire(lessor.clone(), proposals, variant.period(SWEEP)));
    let (mut term, mut leader): (u64, Option<Address>) = (1, Some(net.address(NAMES[0])));
    let (myself, mut is_candidate) = (me.address(), false);
    if id == 0 {
        promote(&lessor, term).await;
    }
    let patience = |leads| patience(id, leads, variant);
    let mut due = Instant::now() + patience(id == 0);
    loop {
        let leads = leader == Some(myself);
        let (from, message) = select! {
            mail = me.recv() => (mail.from, mail.message),
            Some(proposal) = proposed.recv(), if leader.is_some() => (myself, proposal),
            () = time::sleep_until(due) => {
                if !leads {
                    (term, leader, is_candidate) = (term + 1, None, true);
                }
                wal.append(term).await;
                wal.sync().await;
                let message = if leads { Message::Heartbeat { term } } else { Message::Campaign { term } };
                for peer in peers {
                    let _ = me.send(peer, message.clone()).await;
                }
                due = Instant::now() + patience(leads);
                continue;
            }
        };
        match message {
            Message::Heartbeat { term: theirs } if theirs >= term => {
                (term, leader, is_candidate, due) = (theirs, Some(from), false, Instant::now() + patience(false));
                lessor.lock().await.primary = None;
            }
            Message::Campaign { term: theirs } if theirs > term => {
                (term, leader, is_candidate, due) = (theirs, None, false, Instant::now() + patience(false));
                lessor.lock().await.primary = None;
                let _ = me.send(from, Message::Vote { term }).await;
            }
            Message::Vote { term: theirs } if theirs == term && is_candidate => {
                (leader, is_candidate, due) = (Some(myself), false, Instant::now());
                promote(&lessor, term).await;
            }
            Message::KeepAlive { lease } if leads => {
                if let Some(until) = lessor.lock().await.expiry.get_mut(&lease) {
                    *until = Instant::now() + TTL;
                    announce(Seen::Renewed { term, until: *until });
                }
            }
            Message::Revoke { decided_in, .. } if is_fixed && decided_in != term => {}
            Message::Revoke { .. } if leads => announce(Seen::Revoked { term, at: Instant::now() }),
            Message::Revoke { .. } | Message::KeepAlive { .. } => {
                if let Some(leader) = leader {
                    let _ = me.send(leader, message).await;
                }
            }
            _ => {}
        }
    }
}

pub(super) async fn scenario(version: Version, variant: Variant) {
    let is_fixed = version == Version::Correct;
    monitor::register(Promises::default());
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    for (id, name) in variant.order(NAMES.into_iter().enumerate()) {
        let net = net.clone();
        Node::start(name, move || member(net.clone(), id, is_fixed, variant));
    }
    let client = net.endpoint("client");
    for _ in 0..5 {
        time::sleep(TTL / 3).await;
        let _ = client.send(net.address(NAMES[1]), Message::KeepAlive { lease: LEASE }).await;
    }
}
