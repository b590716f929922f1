//! The counter of `raft.rs` on openraft. Clients speak the same protocol, and servers exchange lines of JSON.
//!
//! The log is a journal that is synced at each change. Reads go through the log, and there are no snapshots.

use crate::{
    platform::{File, OpenOptions, TcpListener, TcpStream, sync_dir},
    raft::{Config, decode, encode},
    workload::count_message,
};
use futures_util::{Stream, TryStreamExt};
use openraft::{
    EntryPayload, LogState, RaftLogReader, RaftNetworkFactory, RaftNetworkV2, RaftSnapshotBuilder, SnapshotPolicy,
    StoredMembership,
    errors::{RPCError, ReplicationClosed, StreamingError, Unreachable},
    network::RPCOption,
    raft::{AppendEntriesRequest, AppendEntriesResponse, SnapshotResponse, VoteRequest, VoteResponse},
    storage::{EntryResponder, IOFlushed, RaftLogStorage, RaftStateMachine},
    type_config::alias::{EntryOf, LogIdOf, SnapshotMetaOf, SnapshotOf, StoredMembershipOf, VoteOf},
};
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use std::{
    collections::BTreeSet,
    io::{self, Read, Write},
    ops::RangeBounds,
    path::Path,
    sync::{Arc, Mutex},
};
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};

// A command is the number of a request to add, or 0 for a read. The response is the count.
openraft::declare_raft_types!(pub Types: D = u64, R = u64, Node = ());

type Raft = openraft::Raft<Types, Counter>;
type Snapshot = SnapshotOf<Types, ()>;

fn json_line(value: &impl Serialize) -> String {
    serde_json::to_string(value).unwrap() + "\n"
}

pub async fn serve(listener: TcpListener, config: Config) {
    let settings = openraft::Config { snapshot_policy: SnapshotPolicy::Never, ..Default::default() };
    let (voters, log) = ((0..config.servers.len() as u64).collect::<BTreeSet<_>>(), Log::recover(&config.dir));
    let raft = Raft::new(config.id, settings.into(), Peers(config.servers), log, Counter::default()).await.unwrap();
    if config.id == 0 {
        // After a restart, this is refused.
        let _ = raft.initialize(voters).await;
    }
    loop {
        if let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(answer(stream, raft.clone()));
        }
    }
}

#[derive(Serialize, Deserialize)]
enum Message {
    Append(AppendEntriesRequest<Types>),
    Vote(VoteRequest<Types>),
}

/// Answers the requests on one connection. If a client asks a server that is not the leader, the server closes the connection.
async fn answer(stream: TcpStream, raft: Raft) -> Option<()> {
    let mut lines = BufReader::new(stream).lines();
    loop {
        let line = lines.next_line().await.ok()??;
        count_message();
        let response = match decode(&line) {
            Some(request) => encode(&[raft.client_write(request[2]).await.ok()?.data]),
            None => match serde_json::from_str(&line).ok()? {
                Message::Append(request) => json_line(&raft.append_entries(request).await.ok()?),
                Message::Vote(request) => json_line(&raft.vote(request).await.ok()?),
            },
        };
        lines.get_mut().write_all(response.as_bytes()).await.ok()?;
    }
}

struct Peers(Vec<String>);

struct Peer {
    address: String,
    /// A call that fails or is cancelled drops the connection.
    stream: Option<BufReader<TcpStream>>,
}

impl RaftNetworkFactory<Types> for Peers {
    type Network = Peer;

    async fn new_client(&mut self, target: u64, _: &()) -> Peer {
        Peer { address: self.0[target as usize].clone(), stream: None }
    }
}

impl Peer {
    async fn exchange<T: DeserializeOwned>(&mut self, message: Message) -> io::Result<T> {
        let mut stream = match self.stream.take() {
            Some(stream) => stream,
            None => BufReader::new(TcpStream::connect(self.address.as_str()).await?),
        };
        stream.write_all(json_line(&message).as_bytes()).await?;
        let mut line = String::new();
        stream.read_line(&mut line).await?;
        let response = serde_json::from_str(&line)?;
        self.stream = Some(stream);
        Ok(response)
    }

    async fn call<T: DeserializeOwned>(&mut self, message: Message, option: RPCOption) -> Result<T, RPCError<Types>> {
        let result = tokio::time::timeout(option.hard_ttl(), self.exchange(message)).await;
        result.unwrap_or_else(|elapsed| Err(elapsed.into())).map_err(|error| Unreachable::new(&error).into())
    }
}

impl RaftNetworkV2<Types> for Peer {
    type SnapshotData = ();

    async fn append_entries(
        &mut self,
        request: AppendEntriesRequest<Types>,
        option: RPCOption,
    ) -> Result<AppendEntriesResponse<Types>, RPCError<Types>> {
        self.call(Message::Append(request), option).await
    }

    async fn vote(
        &mut self,
        request: VoteRequest<Types>,
        option: RPCOption,
    ) -> Result<VoteResponse<Types>, RPCError<Types>> {
        self.call(Message::Vote(request), option).await
    }

    async fn full_snapshot(
        &mut self,
        _: VoteOf<Types>,
        _: Snapshot,
        _: impl Future<Output = ReplicationClosed> + Send + 'static,
        _: RPCOption,
    ) -> Result<SnapshotResponse<Types>, StreamingError<Types>> {
        unreachable!("there are no snapshots")
    }
}

#[derive(Serialize, Deserialize)]
enum Record {
    Vote(VoteOf<Types>),
    Append(Vec<EntryOf<Types>>),
    /// Keeps this many entries.
    Truncate(usize),
}

struct Journal {
    file: File,
    vote: Option<VoteOf<Types>>,
    entries: Vec<EntryOf<Types>>,
}

impl Journal {
    fn apply(&mut self, record: Record) {
        match record {
            Record::Vote(vote) => self.vote = Some(vote),
            Record::Append(entries) => self.entries.extend(entries),
            Record::Truncate(length) => self.entries.truncate(length),
        }
    }
}

#[derive(Clone)]
struct Log(Arc<Mutex<Journal>>);

impl Log {
    fn recover(dir: &Path) -> Self {
        let mut file = OpenOptions::new().read(true).append(true).create(true).open(dir.join("journal")).unwrap();
        let mut text = String::new();
        file.read_to_string(&mut text).unwrap();
        let (mut journal, mut intact) = (Journal { file, vote: None, entries: Vec::new() }, 0);
        for line in text.split_inclusive('\n').filter(|line| line.ends_with('\n')) {
            let Ok(record) = serde_json::from_str(line) else { break };
            journal.apply(record);
            intact += line.len() as u64;
        }
        journal.file.set_len(intact).unwrap();
        journal.file.sync_all().unwrap();
        sync_dir(dir).unwrap();
        Self(Arc::new(Mutex::new(journal)))
    }

    fn save(&self, record: Record) -> io::Result<()> {
        let mut journal = self.0.lock().unwrap();
        journal.file.write_all(json_line(&record).as_bytes())?;
        journal.file.sync_data()?;
        journal.apply(record);
        Ok(())
    }
}

impl RaftLogReader<Types> for Log {
    async fn try_get_log_entries<R: RangeBounds<u64>>(&mut self, range: R) -> io::Result<Vec<EntryOf<Types>>> {
        Ok(self.0.lock().unwrap().entries.iter().filter(|it| range.contains(&it.log_id.index)).cloned().collect())
    }

    async fn read_vote(&mut self) -> io::Result<Option<VoteOf<Types>>> {
        Ok(self.0.lock().unwrap().vote)
    }
}

impl RaftLogStorage<Types> for Log {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let last_log_id = self.0.lock().unwrap().entries.last().map(|entry| entry.log_id);
        Ok(LogState { last_purged_log_id: None, last_log_id })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &VoteOf<Types>) -> io::Result<()> {
        self.save(Record::Vote(*vote))
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Types>) -> io::Result<()>
    where
        I: IntoIterator<Item = EntryOf<Types>>,
    {
        callback.io_completed(self.save(Record::Append(entries.into_iter().collect())));
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogIdOf<Types>>) -> io::Result<()> {
        self.save(Record::Truncate(last.map_or(0, |last| last.index as usize + 1)))
    }

    async fn purge(&mut self, _: LogIdOf<Types>) -> io::Result<()> {
        unreachable!("there are no snapshots")
    }
}

/// A restarted server applies its whole log again.
#[derive(Clone, Default)]
struct Counter {
    applied: Option<LogIdOf<Types>>,
    membership: StoredMembershipOf<Types>,
    last_request: u64,
    count: u64,
}

impl RaftSnapshotBuilder<Types> for Counter {
    type SnapshotData = ();

    async fn build_snapshot(&mut self) -> io::Result<Snapshot> {
        unreachable!("there are no snapshots")
    }
}

impl RaftStateMachine<Types> for Counter {
    type SnapshotBuilder = Self;
    type SnapshotData = ();

    async fn applied_state(&mut self) -> io::Result<(Option<LogIdOf<Types>>, StoredMembershipOf<Types>)> {
        Ok((self.applied, self.membership.clone()))
    }

    async fn apply<S>(&mut self, mut entries: S) -> io::Result<()>
    where
        S: Stream<Item = io::Result<EntryResponder<Types>>> + Unpin,
    {
        while let Some((entry, client)) = entries.try_next().await? {
            self.applied = Some(entry.log_id);
            match entry.payload {
                EntryPayload::Normal(request) if request > self.last_request => {
                    (self.last_request, self.count) = (request, self.count + 1);
                }
                EntryPayload::Membership(members) => self.membership = StoredMembership::new(self.applied, members),
                _ => {}
            }
            if let Some(client) = client {
                client.send(self.count);
            }
        }
        Ok(())
    }

    async fn get_snapshot_builder(&mut self) -> Self {
        self.clone()
    }

    async fn install_snapshot(&mut self, _: &SnapshotMetaOf<Types>, (): ()) -> io::Result<()> {
        unreachable!("there are no snapshots")
    }

    async fn get_current_snapshot(&mut self) -> io::Result<Option<Snapshot>> {
        Ok(None)
    }
}
