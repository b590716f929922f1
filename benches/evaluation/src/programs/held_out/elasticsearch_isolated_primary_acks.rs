//! A replicated index, which loses an acknowledged document.
//!
//! Source: <https://github.com/elastic/elasticsearch/issues/14252> (and 7572). Mechanism: a primary that cannot reach a
//! replica tells the master, and answers the client without waiting for the master. If the primary is the one cut off,
//! the master promotes that replica.

use crate::bugs::Version;
use delay::{
    monitor,
    net::{Delivery, Network},
    prelude::*,
    select,
    time::{Duration, Instant},
};
use std::collections::{BTreeMap, BTreeSet};

const NAMES: [&str; 3] = ["d0", "d1", "d2"];
const PING: Duration = Duration::from_millis(400);
const REPLICA_TIMEOUT: Duration = Duration::from_millis(500);
const NODE_TIMEOUT: Duration = Duration::from_millis(1200);

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
struct Routing {
    term: u64,
    primary: usize,
    in_sync: [bool; 3],
}
const FIRST: Routing = Routing { term: 1, primary: 0, in_sync: [true; 3] };

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Message {
    Ping(Routing),
    Pong(usize),
    Index(u64),
    Indexed(u64),
    Replicate { term: u64, doc: u64 },
    Replicated { id: usize, doc: u64 },
    ShardFailed { term: u64, id: usize },
}
type Net = Network<Message>;

#[derive(Debug)]
enum Seen {
    Stored(usize, u64),
    Acknowledged(u64),
    Promoted(usize),
}

#[derive(Hash, Default)]
struct NothingLost {
    stored: [BTreeSet<u64>; 3],
    acknowledged: BTreeSet<u64>,
    primary: usize,
}
impl Monitor for NothingLost {
    type Event = Seen;
    fn on(&mut self, seen: &Seen) -> Result<(), String> {
        match *seen {
            Seen::Stored(id, doc) => _ = self.stored[id].insert(doc),
            Seen::Acknowledged(doc) => _ = self.acknowledged.insert(doc),
            Seen::Promoted(id) => self.primary = id,
        }
        match self.acknowledged.difference(&self.stored[self.primary]).next() {
            Some(doc) => Err(format!("the primary lacks the acknowledged document {doc}")),
            None => Ok(()),
        }
    }
}

async fn master(net: Net) {
    let mut me = net.endpoint("master");
    let (mut routing, mut heard) = (FIRST, [Instant::now(); 3]);
    let mut pings = time::interval(PING);
    loop {
        select! {
            mail = me.recv() => match mail.message {
                Message::ShardFailed { term, id } if term == routing.term => routing.in_sync[id] = false,
                Message::Pong(id) => {
                    heard[id] = Instant::now();
                    continue;
                }
                _ => continue,
            },
            _ = pings.tick() => {
                let alive = [0, 1, 2].map(|id| routing.in_sync[id] && heard[id].elapsed() <= NODE_TIMEOUT);
                if let Some(first) = alive.iter().position(|alive| *alive) {
                    routing.in_sync = alive;
                    if !alive[routing.primary] {
                        (routing.term, routing.primary) = (routing.term + 1, first);
                        announce(Seen::Promoted(first));
                    }
                }
            }
        }
        for name in NAMES {
            let _ = me.send(net.address(name), Message::Ping(routing)).await;
        }
    }
}

async fn data_node(net: Net, id: usize, is_fixed: bool) {
    let mut me = net.endpoint(NAMES[id]);
    let (mut routing, mut heard) = (FIRST, Instant::now());
    // For each document, a deadline and the replicas that have not answered.
    let mut open = BTreeMap::<u64, (Instant, Vec<usize>)>::new();
    loop {
        let next = open.iter().map(|(doc, (deadline, _))| (*deadline, *doc)).min();
        let mail = match next {
            Some((deadline, doc)) => time::timeout_at(deadline, me.recv()).await.map_err(|_| doc),
            None => Ok(me.recv().await),
        };
        match mail.map(|mail| (mail.from, mail.message)) {
            Ok((from, Message::Ping(new))) => {
                if new.term != routing.term {
                    open.clear();
                }
                (routing, heard) = (new, Instant::now());
                let _ = me.send(from, Message::Pong(id)).await;
            }
            Ok((_, Message::Index(doc))) if routing.primary == id && heard.elapsed() <= NODE_TIMEOUT => {
                announce(Seen::Stored(id, doc));
                let replicas: Vec<usize> = (0..3).filter(|other| *other != id && routing.in_sync[*other]).collect();
                for replica in &replicas {
                    let _ = me.send(net.address(NAMES[*replica]), Message::Replicate { term: routing.term, doc }).await;
                }
                open.insert(doc, (Instant::now() + REPLICA_TIMEOUT, replicas));
            }
            Ok((from, Message::Replicate { term, doc })) if term >= routing.term => {
                announce(Seen::Stored(id, doc));
                let _ = me.send(from, Message::Replicated { id, doc }).await;
            }
            Ok((_, Message::Replicated { id, doc })) => {
                open.entry(doc).and_modify(|(_, silent)| silent.retain(|other| *other != id));
            }
            Ok(_) => {}
            Err(doc) => {
                let (deadline, silent) = open.get_mut(&doc).expect("only an open document has a deadline");
                *deadline = Instant::now() + REPLICA_TIMEOUT;
                for id in silent.clone() {
                    let _ = me.send(net.address("master"), Message::ShardFailed { term: routing.term, id }).await;
                }
                if !is_fixed {
                    silent.clear();
                }
            }
        }
        let done: Vec<u64> = open
            .iter()
            .filter(|(_, (_, silent))| silent.iter().all(|id| !routing.in_sync[*id]))
            .map(|(doc, _)| *doc)
            .collect();
        for doc in done {
            open.remove(&doc);
            let _ = me.send(net.address("client"), Message::Indexed(doc)).await;
        }
    }
}

async fn client(net: Net) {
    let (mut me, mut target) = (net.endpoint("client"), 0);
    for doc in 1..=4 {
        time::sleep(Duration::from_millis(700)).await;
        let _ = me.send(net.address(NAMES[target]), Message::Index(doc)).await;
        match time::timeout(Duration::from_secs(1), me.recv()).await.map(|mail| mail.message) {
            Ok(Message::Indexed(doc)) => announce(Seen::Acknowledged(doc)),
            _ => target = (target + 1) % 3,
        }
    }
}

pub(super) fn scenario(version: Version) {
    let is_fixed = version == Version::Correct;
    monitor::register(NothingLost::default());
    let net = Net::with_payload(Delivery::PerSender, Payload::visible());
    let there = net.clone();
    Node::start("master", move || master(there.clone()));
    task::spawn_named("client", client(net.clone()));
    let _nodes = [0, 1, 2].map(|id| {
        let net = net.clone();
        Node::start(NAMES[id], move || data_node(net.clone(), id, is_fixed))
    });
}
