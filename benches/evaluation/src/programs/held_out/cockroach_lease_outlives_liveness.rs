//! A range with a lease, which two nodes serve at the same time.
//!
//! Source: <https://github.com/cockroachdb/cockroach/pull/123442> (issue 121480). Mechanism: a transferred lease has an
//! expiration, and its new holder turns it into a lease that lasts as long as the holder's liveness record, which may
//! end sooner. If the holder hears nothing more, it serves until the first expiration, while another node takes the
//! lease when the liveness record has ended.

use crate::bugs::Version;
use delay::{
    monitor,
    net::{Delivery, Network},
    prelude::*,
    select,
    time::{Duration, Instant},
};
use std::collections::BTreeMap;

const NAMES: [&str; 3] = ["n0", "n1", "n2"];
const LIFETIME: Duration = Duration::from_secs(6);
const HEARTBEAT: Duration = Duration::from_secs(3);

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Term {
    Until(Instant),
    Epoch(u32),
}

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Lease {
    version: u32,
    holder: usize,
    proposed: Instant,
    term: Term,
}

impl Lease {
    fn is_valid(&self, records: &[Option<Liveness>; 3], now: Instant) -> bool {
        match self.term {
            Term::Until(end) => now < end,
            Term::Epoch(epoch) => {
                records[self.holder].is_some_and(|record| record.epoch == epoch && now < record.until)
            }
        }
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Liveness {
    epoch: u32,
    until: Instant,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Message {
    Heartbeat(usize, Liveness),
    EndEpoch(usize, Liveness),
    Gossip(usize, Liveness),
    Propose(Lease),
    Applied(Lease),
    Rebalance,
    Request,
}

#[derive(Debug)]
struct Served {
    node: usize,
    version: u32,
    at: Instant,
}

/// No node serves at a later time than the holder of a later lease.
#[derive(Hash, Default)]
struct LeasesAreDisjoint(BTreeMap<u32, (usize, Instant, Instant)>);
impl Monitor for LeasesAreDisjoint {
    type Event = Served;
    fn on(&mut self, &Served { node, version, at }: &Served) -> Result<(), String> {
        self.0.entry(version).or_insert((node, at, at)).2 = at;
        for (old, (first, _, last_use)) in &self.0 {
            for (new, (second, first_use, _)) in self.0.range(old + 1..) {
                if first != second && last_use > first_use {
                    return Err(format!(
                        "n{first} served under lease {old} {:?} after n{second} had under lease {new}",
                        *last_use - *first_use
                    ));
                }
            }
        }
        Ok(())
    }
}

/// Stands for the two replicated logs: that of the range, and that of the liveness records.
/// This node does not crash, but can be out of reach.
async fn logs(net: Network<Message>) {
    let mut me = net.endpoint("logs");
    let (mut lease, mut records) = (None::<Lease>, [None::<Liveness>; 3]);
    let mut ticks = time::interval(Duration::from_secs(1));
    loop {
        let message = select! { mail = me.recv() => Some(mail.message), _ = ticks.tick() => None };
        let news = match message {
            None => lease.map(Message::Applied),
            Some(Message::Propose(new)) if new.version == lease.map_or(1, |lease| lease.version + 1) => {
                lease = Some(new);
                Some(Message::Applied(new))
            }
            Some(Message::Heartbeat(id, new)) => {
                let record = records[id].get_or_insert(new);
                if record.epoch == new.epoch {
                    record.until = record.until.max(new.until);
                }
                Some(Message::Gossip(id, *record))
            }
            Some(Message::EndEpoch(id, seen)) => records[id].as_mut().map(|record| {
                if *record == seen {
                    record.epoch += 1;
                }
                Message::Gossip(id, *record)
            }),
            _ => None,
        };
        if let Some(news) = news {
            for name in NAMES {
                let _ = me.send(net.address(name), news.clone()).await;
            }
        }
    }
}

async fn store(net: Network<Message>, id: usize, is_fixed: bool) {
    let (mut me, logs) = (net.endpoint(NAMES[id]), net.address("logs"));
    let (mut lease, mut records) = (None::<Lease>, [None::<Liveness>; 3]);
    // Leases that were proposed until then are not used: the node has restarted since, or has begun to give one away.
    let mut revoked = Instant::now();
    let mut waiting = false;
    let mut ticks = time::interval(HEARTBEAT);
    loop {
        let message = select! { mail = me.recv() => Some(mail.message), _ = ticks.tick() => None };
        let now = Instant::now();
        let is_request = message == Some(Message::Request)
            || (waiting && matches!(message, Some(Message::Applied(_) | Message::Gossip(..))));
        let mut is_news = false;
        match message {
            Some(Message::Applied(new)) if lease.is_none_or(|old| old.version < new.version) => {
                (lease, is_news) = (Some(new), true);
            }
            Some(Message::Gossip(node, record)) => {
                (records[node], is_news) = (records[node].max(Some(record)), node == id);
            }
            _ => {}
        }
        let own_epoch = records[id].map_or(1, |own| own.epoch);
        let heartbeat = || Message::Heartbeat(id, Liveness { epoch: own_epoch, until: now + LIFETIME });
        let version = lease.map_or(1, |old| old.version + 1);
        let next = |holder, term| Message::Propose(Lease { version, holder, proposed: now, term });
        let alive = records[id].filter(|own| now < own.until);
        let held =
            lease.filter(|lease| lease.holder == id && lease.proposed > revoked && lease.is_valid(&records, now));
        if let (true, Some(held)) = (is_request, held) {
            announce(Served { node: id, version: held.version, at: now });
        }
        let out = match (&message, held) {
            (None, _) => Some(heartbeat()),
            (Some(Message::Rebalance), Some(_)) => {
                let is_alive = |node: &usize| records[*node].is_some_and(|record| now < record.until);
                (1..3).map(|step| (id + step) % 3).find(is_alive).map(|target| {
                    revoked = now;
                    next(target, Term::Until(now + LIFETIME))
                })
            }
            (_, Some(Lease { term: Term::Until(end), .. })) if is_news || is_request => match alive {
                Some(own) if !is_fixed || own.until >= end => Some(next(id, Term::Epoch(own.epoch))),
                _ => Some(heartbeat()),
            },
            (_, None) if is_request => alive.and_then(|own| {
                let acquire = next(id, Term::Epoch(own.epoch));
                match lease {
                    None => Some(acquire),
                    Some(old) if old.holder == id => Some(acquire),
                    Some(Lease { term: Term::Until(end), .. }) => (now >= end).then_some(acquire),
                    Some(Lease { term: Term::Epoch(epoch), holder, .. }) => match records[holder] {
                        Some(record) if record.epoch > epoch => Some(acquire),
                        Some(record) if record.epoch == epoch && now >= record.until => {
                            Some(Message::EndEpoch(holder, record))
                        }
                        _ => None,
                    },
                }
            }),
            _ => None,
        };
        if is_request {
            waiting = held.is_none() && out.is_some() && now > revoked;
        }
        if let Some(out) = out {
            let _ = me.send(logs, out).await;
        }
    }
}

/// Sends a message to the stores in turn.
async fn clients(net: Network<Message>) {
    let me = net.endpoint("clients");
    for name in NAMES.iter().cycle() {
        time::sleep(Duration::from_millis(300)).await;
        let _ = me.send(net.address(name), Message::Request).await;
    }
}

/// Asks whoever holds the lease to pass it on.
async fn allocator(net: Network<Message>) {
    let me = net.endpoint("allocator");
    loop {
        time::sleep(Duration::from_secs(5)).await;
        for name in NAMES.iter().rev() {
            let _ = me.send(net.address(name), Message::Rebalance).await;
        }
    }
}

pub(super) fn scenario(version: Version) {
    let is_fixed = version == Version::Correct;
    monitor::register(LeasesAreDisjoint::default());
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    task::spawn_named("clients", clients(net.clone()));
    task::spawn_named("allocator", allocator(net.clone()));
    for (id, name) in NAMES.into_iter().enumerate() {
        let net = net.clone();
        Node::start(name, move || store(net.clone(), id, is_fixed));
    }
    Node::builder("logs").faults(Faults::NONE).start(move || logs(net.clone()));
}
