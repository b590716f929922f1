//! A counter that three servers replicate with Raft, on TCP and files. [`Bug`] turns on one classic mistake.
//!
//! A message is a line of numbers, the first of which is its kind.

use crate::{
    platform::{File, OpenOptions, TcpListener, TcpStream, sync_dir},
    workload::count_message,
};
use std::{
    collections::BTreeMap,
    io::{Read, Write},
    path::PathBuf,
    sync::Arc,
    time::Duration,
};
use tokio::{
    io::{AsyncBufReadExt, AsyncWriteExt, BufReader},
    sync::{mpsc, oneshot},
    time::{Instant, sleep_until, timeout},
};

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Bug {
    None,
    /// A client's retry is applied as a new request.
    NoSessions,
    /// A leader answers reads without asking whether it still leads.
    LocalReads,
    /// A follower acknowledges entries that it has not synced.
    AckBeforeSync,
    /// A restarted server remembers its term, but not its vote.
    ForgetsVote,
}

#[derive(Clone)]
pub struct Config {
    pub id: u64,
    pub servers: Vec<String>,
    pub dir: PathBuf,
    pub bug: Bug,
    /// For the election timeouts.
    pub seed: u64,
    /// Gets the term and the server's id.
    pub on_elected: Arc<dyn Fn(u64, u64) + Send + Sync>,
}

// From clients.
pub const ADD: u64 = 0;
pub const GET: u64 = 1;
// Between servers. The sender and its term come next.
const ASK_VOTE: u64 = 2;
const VOTE: u64 = 3;
const APPEND: u64 = 4;
const APPENDED: u64 = 5;
const REJECTED: u64 = 6;

const NOBODY: u64 = 9;
const HEARTBEAT: Duration = Duration::from_millis(50);

/// The term, `ADD` or `GET`, the client, and the number of its request.
type Entry = [u64; 4];
type Input = (Vec<u64>, Option<oneshot::Sender<u64>>);

pub fn encode(numbers: &[u64]) -> String {
    numbers.iter().map(|number| format!("{number} ")).collect::<String>() + ".\n"
}

/// `None` for a line that is torn.
pub fn decode(line: &str) -> Option<Vec<u64>> {
    line.trim_end().strip_suffix('.')?.split_whitespace().map(|word| word.parse().ok()).collect()
}

pub async fn serve(listener: TcpListener, config: Config) {
    let (inputs, mut inbox) = mpsc::unbounded_channel();
    tokio::spawn(async move {
        loop {
            if let Ok((stream, _)) = listener.accept().await {
                tokio::spawn(read_from(stream, inputs.clone()));
            }
        }
    });
    let mut server = Server::recover(config);
    loop {
        tokio::select! {
            Some((message, answer)) = inbox.recv() => match answer {
                Some(answer) => server.on_request(&message, answer),
                None => server.on_message(&message),
            },
            () = sleep_until(server.deadline) => server.on_deadline(),
        }
        server.apply();
    }
}

/// A server that does not lead hangs up on a client.
async fn read_from(stream: TcpStream, inputs: mpsc::UnboundedSender<Input>) -> Option<()> {
    let mut lines = BufReader::new(stream).lines();
    loop {
        let message = decode(&lines.next_line().await.ok()??)?;
        count_message();
        if matches!(message[0], ADD | GET) {
            let (answer, answered) = oneshot::channel();
            inputs.send((message, Some(answer))).ok()?;
            lines.get_mut().write_all(encode(&[answered.await.ok()?]).as_bytes()).await.ok()?;
        } else {
            inputs.send((message, None)).ok()?;
        }
    }
}

/// Connects again when the peer hangs up, and drops what it cannot send.
async fn write_to(address: String, mut outbox: mpsc::Receiver<String>) -> Option<()> {
    loop {
        let mut line = outbox.recv().await?;
        let Ok(Ok(stream)) = timeout(HEARTBEAT * 4, TcpStream::connect(address.as_str())).await else { continue };
        let mut stream = BufReader::new(stream);
        while let Ok(Ok(())) = timeout(HEARTBEAT * 4, stream.write_all(line.as_bytes())).await {
            tokio::select! {
                next = outbox.recv() => line = next?,
                _ = stream.fill_buf() => break,
            }
        }
    }
}

#[derive(PartialEq)]
enum Role {
    Follower,
    Candidate,
    Leader,
}

struct Server {
    config: Config,
    peers: BTreeMap<u64, mpsc::Sender<String>>,
    journal: File,
    role: Role,
    deadline: Instant,
    term: u64,
    vote: u64,
    log: Vec<Entry>,
    /// For each server, how many entries the leader believes it to have.
    next: [usize; 3],
    committed: usize,
    applied: usize,
    count: u64,
    /// Each client's last `ADD`, and its result.
    sessions: BTreeMap<u64, (u64, u64)>,
    waiting: BTreeMap<usize, oneshot::Sender<u64>>,
}

impl Server {
    fn recover(config: Config) -> Self {
        let path = config.dir.join("journal");
        let mut journal = OpenOptions::new().read(true).append(true).create(true).open(path).unwrap();
        let mut text = String::new();
        journal.read_to_string(&mut text).unwrap();
        let (mut term, mut vote, mut log, mut intact) = (0, NOBODY, Vec::new(), 0);
        for line in text.split_inclusive('\n').filter(|line| line.ends_with('\n')) {
            match decode(line).as_deref() {
                Some(&[saved_term, saved_vote]) => (term, vote) = (saved_term, saved_vote),
                Some(&[index, term, kind, client, request]) => {
                    log.truncate(index as usize);
                    log.push([term, kind, client, request]);
                }
                _ => break,
            }
            intact += line.len() as u64;
        }
        journal.set_len(intact).unwrap();
        journal.sync_all().unwrap();
        sync_dir(&config.dir).unwrap();
        let connect = |peer: u64| {
            let (sender, outbox) = mpsc::channel(8);
            tokio::spawn(write_to(config.servers[peer as usize].clone(), outbox));
            (peer, sender)
        };
        let mut server = Self {
            peers: (0..3).filter(|peer| *peer != config.id).map(connect).collect(),
            config,
            journal,
            role: Role::Follower,
            deadline: Instant::now(),
            term,
            vote,
            log,
            next: [0; 3],
            committed: 0,
            applied: 0,
            count: 0,
            sessions: BTreeMap::new(),
            waiting: BTreeMap::new(),
        };
        server.put_off_election();
        server
    }

    fn put_off_election(&mut self) {
        self.config.seed = self.config.seed.wrapping_mul(6364136223846793005).wrapping_add(1);
        self.deadline = Instant::now() + Duration::from_millis(150 + (self.config.seed >> 33) % 150);
    }

    fn set_vote(&mut self, term: u64, vote: u64) {
        (self.term, self.vote) = (term, vote);
        let saved = if self.config.bug == Bug::ForgetsVote { NOBODY } else { vote };
        self.journal.write_all(encode(&[term, saved]).as_bytes()).unwrap();
        self.journal.sync_data().unwrap();
    }

    fn store(&mut self, index: usize, entry: Entry) {
        self.log.truncate(index);
        self.log.push(entry);
        self.journal.write_all(encode(&[&[index as u64], &entry[..]].concat()).as_bytes()).unwrap();
        if self.role == Role::Leader || self.config.bug != Bug::AckBeforeSync {
            self.journal.sync_data().unwrap();
        }
    }

    /// The term of the last of the first `length` entries.
    fn term_at(&self, length: usize) -> u64 {
        self.log[..length].last().map_or(0, |entry| entry[0])
    }

    fn send(&self, to: u64, kind: u64, rest: &[u64]) {
        let _ = self.peers[&to].try_send(encode(&[&[kind, self.config.id, self.term], rest].concat()));
    }

    fn replicate(&mut self) {
        for &peer in self.peers.keys() {
            let next = self.next[peer as usize];
            let head = [next as u64, self.term_at(next), self.committed as u64];
            self.send(peer, APPEND, &[&head, self.log[next..].as_flattened()].concat());
        }
        self.deadline = Instant::now() + HEARTBEAT;
    }

    fn on_deadline(&mut self) {
        if self.role == Role::Leader {
            return self.replicate();
        }
        self.role = Role::Candidate;
        self.set_vote(self.term + 1, self.config.id);
        self.put_off_election();
        for &peer in self.peers.keys() {
            self.send(peer, ASK_VOTE, &[self.term_at(self.log.len()), self.log.len() as u64]);
        }
    }

    fn on_request(&mut self, request: &[u64], answer: oneshot::Sender<u64>) {
        if self.role != Role::Leader {
            return;
        }
        if self.config.bug == Bug::LocalReads && request[0] == GET && self.term_at(self.applied) == self.term {
            let _ = answer.send(self.count);
            return;
        }
        self.waiting.insert(self.log.len(), answer);
        self.store(self.log.len(), [self.term, request[0], request[1], request[2]]);
        self.replicate();
    }

    fn on_message(&mut self, message: &[u64]) {
        let &[kind, from, term, ref rest @ ..] = message else { return };
        if term > self.term {
            if std::mem::replace(&mut self.role, Role::Follower) == Role::Leader {
                self.waiting.clear();
                self.put_off_election();
            }
            self.set_vote(term, NOBODY);
        }
        match (kind, rest) {
            (APPEND, _) if term < self.term => self.send(from, REJECTED, &[0]),
            _ if term < self.term => {}
            (ASK_VOTE, &[last_term, length]) => {
                let is_current = (last_term, length as usize) >= (self.term_at(self.log.len()), self.log.len());
                if is_current && [NOBODY, from].contains(&self.vote) {
                    self.set_vote(term, from);
                    self.put_off_election();
                    self.send(from, VOTE, &[]);
                }
            }
            // One other server makes a majority.
            (VOTE, _) if self.role == Role::Candidate => {
                (self.config.on_elected)(term, self.config.id);
                (self.role, self.next) = (Role::Leader, [self.log.len(); 3]);
                self.store(self.log.len(), [term, GET, NOBODY, 0]);
                self.replicate();
            }
            (APPEND, &[start, start_term, committed, ref entries @ ..]) => {
                self.role = Role::Follower;
                self.put_off_election();
                let mut index = start as usize;
                if index > self.log.len() || self.term_at(index) != start_term {
                    return self.send(from, REJECTED, &[self.committed as u64]);
                }
                for entry in entries.as_chunks().0 {
                    if self.log.get(index) != Some(entry) {
                        assert!(index >= self.committed, "a committed entry is overwritten");
                        self.store(index, *entry);
                    }
                    index += 1;
                }
                self.committed = self.committed.max(index.min(committed as usize));
                self.send(from, APPENDED, &[index as u64]);
            }
            (APPENDED | REJECTED, &[length]) if self.role == Role::Leader => {
                let length = length as usize;
                assert!(length <= self.log.len(), "the leader lacks a committed entry");
                self.next[from as usize] = length;
                if kind == APPENDED && self.term_at(length) == term {
                    self.committed = self.committed.max(length);
                }
            }
            _ => {}
        }
    }

    fn apply(&mut self) {
        while self.applied < self.committed {
            let [_, kind, client, request] = self.log[self.applied];
            let session = self.sessions.entry(client).or_default();
            if kind == ADD && (request > session.0 || self.config.bug == Bug::NoSessions) {
                self.count += 1;
                *session = (request, self.count);
            }
            if let Some(answer) = self.waiting.remove(&self.applied) {
                let _ = answer.send(if kind == ADD { session.1 } else { self.count });
            }
            self.applied += 1;
        }
    }
}
