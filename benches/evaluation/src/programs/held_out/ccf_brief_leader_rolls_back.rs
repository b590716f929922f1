//! A Raft with signed entries, which loses a committed entry.
//!
//! Source: <https://github.com/microsoft/CCF/issues/5674> (PR 5749). Mechanism: at each new term a node drops what
//! follows its last signature. A new leader forgets the signatures of earlier terms, so if it is deposed before it
//! signs, it falls back to the commit index that it knows, and drops entries that its predecessor has committed.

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
const TICK: Duration = Duration::from_millis(200);

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Entry {
    Put(u64),
    Signature,
}
type Log = Vec<(u64, Entry)>;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Message {
    Put(u64),
    Append { log: Log, commit: usize },
    Has(usize),
    AskVote { last: (u64, usize) },
    Vote,
}
/// Each message has a term.
type Net = Network<(u64, Message)>;

#[derive(Debug)]
enum Seen {
    Committed(u64, Log),
    Elected(u64, Log),
}

#[derive(Hash, Default)]
struct LeadersAreComplete(BTreeMap<u64, Log>);
impl Monitor for LeadersAreComplete {
    type Event = Seen;
    fn on(&mut self, seen: &Seen) -> Result<(), String> {
        match seen {
            Seen::Committed(term, log) => _ = self.0.insert(*term, log.clone()),
            Seen::Elected(term, log) if self.0.range(..*term).any(|(_, committed)| !log.starts_with(committed)) => {
                return Err("a leader lacks a committed entry".into());
            }
            Seen::Elected(..) => {}
        }
        Ok(())
    }
}

fn signed(log: &[(u64, Entry)]) -> usize {
    log.iter().rposition(|entry| entry.1 == Entry::Signature).map_or(0, |index| index + 1)
}

fn last(log: &Log) -> (u64, usize) {
    (log.last().map_or(0, |entry| entry.0), log.len())
}

#[derive(Clone, Copy, PartialEq)]
enum Role {
    Follower,
    Candidate,
    Leader,
}

async fn node(net: Net, id: usize, is_fixed: bool) {
    let mut me = net.endpoint(NAMES[id]);
    let others = [1, 2].map(|n| net.address(NAMES[(id + n) % 3]));
    let patience = Duration::from_millis(1000 + 300 * id as u64);
    let (mut term, mut has_voted, mut log) = (1, true, Log::new());
    let (mut commit, mut committable) = (0_usize, 0_usize);
    let (mut role, mut due) =
        if id == 0 { (Role::Leader, Instant::now()) } else { (Role::Follower, Instant::now() + patience) };
    loop {
        let mail = select! {
            mail = me.recv() => Some(mail),
            () = time::sleep_until(due) => None,
        };
        let now = Instant::now();
        let kept = if is_fixed { signed(&log) } else { commit.max(committable) };
        let mut out = vec![];
        if let Some(mail) = mail {
            let (theirs, message) = mail.message;
            if theirs > term {
                if role == Role::Leader {
                    due = now + patience;
                }
                (term, has_voted, role) = (theirs, false, Role::Follower);
                log.truncate(kept);
            }
            match message {
                Message::Put(value) if role == Role::Leader => log.push((term, Entry::Put(value))),
                Message::Append { .. } if theirs < term => out.push((mail.from, Message::Has(0))),
                _ if theirs < term => {}
                Message::Append { log: new, commit: known } => {
                    (role, has_voted, due) = (Role::Follower, true, now + patience);
                    (commit, committable, log) = (commit.max(known), signed(&new), new);
                    out.push((mail.from, Message::Has(log.len())));
                }
                Message::Has(length) if role == Role::Leader => {
                    let upto = signed(&log[..length]);
                    if upto > commit && log[upto - 1].0 == term {
                        commit = upto;
                        announce(Seen::Committed(term, log[..commit].to_vec()));
                    }
                }
                Message::AskVote { last: candidate } if !has_voted && candidate >= last(&log) => {
                    (has_voted, due) = (true, now + patience);
                    out.push((mail.from, Message::Vote));
                }
                Message::Vote if role == Role::Candidate => {
                    (role, committable, due) = (Role::Leader, 0, now + TICK);
                    announce(Seen::Elected(term, log.clone()));
                    out.extend(others.map(|to| (to, Message::Append { log: log.clone(), commit })));
                }
                _ => {}
            }
        } else if role == Role::Leader {
            if log.last() != Some(&(term, Entry::Signature)) {
                log.push((term, Entry::Signature));
                committable = log.len();
            }
            due = now + TICK;
            out.extend(others.map(|to| (to, Message::Append { log: log.clone(), commit })));
        } else {
            (term, has_voted, role, due) = (term + 1, true, Role::Candidate, now + patience);
            log.truncate(kept);
            out.extend(others.map(|to| (to, Message::AskVote { last: last(&log) })));
        }
        for (to, message) in out {
            let _ = me.send(to, (term, message)).await;
        }
    }
}

/// Asks every node; only leaders act.
async fn client(net: Net) {
    let me = net.endpoint("client");
    for value in 1..=3 {
        time::sleep(Duration::from_millis(500)).await;
        for name in NAMES {
            let _ = me.send(net.address(name), (0, Message::Put(value))).await;
        }
    }
}

pub(super) fn scenario(version: Version) {
    let is_fixed = version == Version::Correct;
    monitor::register(LeadersAreComplete::default());
    let net = Net::with_payload(Delivery::PerSender, Payload::visible());
    task::spawn_named("client", client(net.clone()));
    let _nodes = [0, 1, 2].map(|id| {
        let net = net.clone();
        Node::start(NAMES[id], move || node(net.clone(), id, is_fixed))
    });
}
