//! A Raft with membership changes, which commits two histories.
//!
//! Source: <https://github.com/RedisLabs/redisraft/issues/17>. Mechanism: a leader in the minority takes one removal
//! after another, each in force once appended, until its side is a majority of what is left. Both sides then commit.
//! Here five nodes shrink to three.

use crate::bugs::Version;
use delay::{
    monitor,
    net::{Delivery, Network},
    prelude::*,
    select,
    time::{Duration, Instant},
};

const NAMES: [&str; 5] = ["n0", "n1", "n2", "n3", "n4"];
const HEARTBEAT: Duration = Duration::from_millis(200);

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Command {
    Noop,
    Put(u64),
    Remove(usize),
}
type Log = Vec<(u64, Command)>;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Message {
    Request(Command),
    Append(Log),
    Has { id: usize, length: usize },
    AskVote { last: (u64, usize) },
    Vote(usize),
}
/// Each message has a term.
type Net = Network<(u64, Message)>;

#[derive(Debug)]
struct Committed(Log);

#[derive(Hash, Default)]
struct OneHistory(Log);
impl Monitor for OneHistory {
    type Event = Committed;
    fn on(&mut self, Committed(log): &Committed) -> Result<(), String> {
        if log.starts_with(&self.0) {
            self.0.clone_from(log);
        }
        if self.0.starts_with(log) { Ok(()) } else { Err(format!("{log:?} is committed after {:?}", self.0)) }
    }
}

fn members(log: &Log) -> Vec<usize> {
    (0..5).filter(|id| !log.iter().any(|entry| entry.1 == Command::Remove(*id))).collect()
}

fn is_majority(log: &Log, agrees: impl Fn(usize) -> bool) -> bool {
    let members = members(log);
    2 * members.iter().filter(|id| agrees(**id)).count() > members.len()
}

fn has_removal(entries: &[(u64, Command)]) -> bool {
    entries.iter().any(|entry| matches!(entry.1, Command::Remove(_)))
}

fn last(log: &Log) -> (u64, usize) {
    (log.last().map_or(0, |entry| entry.0), log.len())
}

enum Role {
    Follower,
    Candidate([bool; 5]),
    Leader { matched: [usize; 5], commit: usize },
}

impl Role {
    /// A leader keeps sending to a removed node until that node knows of its removal.
    fn has_told_of_removal(&self, log: &Log, other: usize) -> bool {
        let Self::Leader { matched, .. } = self else { return false };
        log[..matched[other]].iter().any(|entry| entry.1 == Command::Remove(other))
    }
}

async fn server(net: Net, id: usize, is_fixed: bool) {
    let mut me = net.endpoint(NAMES[id]);
    let patience = Duration::from_millis(1000 + 150 * id as u64);
    let (mut term, mut has_voted, mut log) = (0, false, Log::new());
    let (mut role, mut due) = (Role::Follower, Instant::now() + patience);
    loop {
        let mail = select! { mail = me.recv() => Some(mail), () = time::sleep_until(due) => None };
        let now = Instant::now();
        let Some(mail) = mail else {
            due = now + patience;
            let message = if matches!(role, Role::Leader { .. }) {
                due = now + HEARTBEAT;
                Message::Append(log.clone())
            } else if members(&log).contains(&id) {
                (term, has_voted, role) = (term + 1, true, Role::Candidate([false; 5]));
                Message::AskVote { last: last(&log) }
            } else {
                continue;
            };
            for other in (0..5).filter(|other| *other != id && !role.has_told_of_removal(&log, *other)) {
                let _ = me.send(net.address(NAMES[other]), (term, message.clone())).await;
            }
            continue;
        };
        let (theirs, message) = mail.message;
        if theirs > term {
            if matches!(role, Role::Leader { .. }) {
                due = now + patience;
            }
            (term, has_voted, role) = (theirs, false, Role::Follower);
        }
        match (message, &mut role) {
            (Message::Request(command), Role::Leader { commit, .. }) => {
                let refuses = |other| other == id || *commit == 0 || (is_fixed && has_removal(&log[*commit..]));
                if !matches!(command, Command::Remove(other) if refuses(other)) {
                    log.push((term, command));
                    due = now;
                }
            }
            (Message::Append(_), _) if theirs < term => {
                let _ = me.send(mail.from, (term, Message::Has { id, length: 0 })).await;
            }
            _ if theirs < term => {}
            (Message::Append(new), _) => {
                (role, due, log) = (Role::Follower, now + patience, new);
                let _ = me.send(mail.from, (term, Message::Has { id, length: log.len() })).await;
            }
            (Message::Has { id: other, length }, Role::Leader { matched, commit }) => {
                matched[other] = matched[other].max(length);
                let has_it = |member| member == id || matched[member] >= length;
                if length > *commit && log[length - 1].0 == term && is_majority(&log, has_it) {
                    *commit = length;
                    announce(Committed(log[..length].to_vec()));
                }
            }
            (Message::AskVote { last: candidate }, _) if !has_voted && candidate >= last(&log) => {
                (has_voted, due) = (true, now + patience);
                let _ = me.send(mail.from, (term, Message::Vote(id))).await;
            }
            (Message::Vote(other), Role::Candidate(votes)) => {
                votes[other] = true;
                if is_majority(&log, |member| member == id || votes[member]) {
                    log.push((term, Command::Noop));
                    (role, due) = (Role::Leader { matched: [0; 5], commit: 0 }, now);
                }
            }
            _ => {}
        }
    }
}

/// Asks every node; only leaders act.
async fn operator(net: Net) {
    let me = net.endpoint("operator");
    time::sleep(Duration::from_secs(1)).await;
    for command in [Command::Put(1), Command::Remove(4), Command::Remove(3), Command::Put(2)] {
        time::sleep(Duration::from_millis(500)).await;
        for name in NAMES {
            let _ = me.send(net.address(name), (0, Message::Request(command))).await;
        }
    }
}

pub(super) fn scenario(version: Version) {
    let is_fixed = version == Version::Correct;
    monitor::register(OneHistory::default());
    let net = Net::with_payload(Delivery::PerSender, Payload::visible());
    task::spawn_named("operator", operator(net.clone()));
    let _nodes = [0, 1, 2, 3, 4].map(|id| {
        let net = net.clone();
        Node::start(NAMES[id], move || server(net.clone(), id, is_fixed))
    });
}
