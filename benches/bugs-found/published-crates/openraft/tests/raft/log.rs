//! A Raft log in memory.
use crate::{Types, cluster::latency};
use openraft::{
    LogState, RaftLogReader,
    storage::{IOFlushed, RaftLogStorage},
    type_config::alias::{EntryOf, LogIdOf, VoteOf},
};
use std::{
    io,
    ops::RangeBounds,
    sync::{Arc, Mutex, MutexGuard},
};
use tokio::task::JoinHandle;

/// How an append is reported as durable.
#[derive(Clone, Copy)]
pub enum Flush {
    /// Before `append` returns.
    Inline,
    /// By a task of its own.
    Background,
    /// After some latency, in the order of the appends.
    Queued,
}

#[derive(Default)]
struct Disk {
    entries: Vec<EntryOf<Types>>,
    purged: Option<LogIdOf<Types>>,
    vote: Option<VoteOf<Types>>,
    last_flush: Option<JoinHandle<()>>,
}

#[derive(Clone)]
pub struct Log {
    disk: Arc<Mutex<Disk>>,
    flush: Flush,
}

impl Log {
    pub fn new(flush: Flush) -> Self {
        Self { disk: Arc::default(), flush }
    }

    pub fn contains(&self, index: u64) -> bool {
        self.disk().entries.iter().any(|entry| entry.log_id.index == index)
    }

    fn disk(&self) -> MutexGuard<'_, Disk> {
        self.disk.lock().unwrap()
    }
}

impl RaftLogReader<Types> for Log {
    async fn try_get_log_entries<R: RangeBounds<u64>>(&mut self, range: R) -> io::Result<Vec<EntryOf<Types>>> {
        Ok(self.disk().entries.iter().filter(|entry| range.contains(&entry.log_id.index)).cloned().collect())
    }

    async fn read_vote(&mut self) -> io::Result<Option<VoteOf<Types>>> {
        Ok(self.disk().vote)
    }
}

impl RaftLogStorage<Types> for Log {
    type LogReader = Self;

    async fn get_log_state(&mut self) -> io::Result<LogState<Types>> {
        let disk = self.disk();
        let last_log_id = disk.entries.last().map(|entry| entry.log_id).or(disk.purged);
        Ok(LogState { last_purged_log_id: disk.purged, last_log_id })
    }

    async fn get_log_reader(&mut self) -> Self {
        self.clone()
    }

    async fn save_vote(&mut self, vote: &VoteOf<Types>) -> io::Result<()> {
        self.disk().vote = Some(*vote);
        Ok(())
    }

    async fn append<I>(&mut self, entries: I, callback: IOFlushed<Types>) -> io::Result<()>
    where
        I: IntoIterator<Item = EntryOf<Types>>,
    {
        self.disk().entries.extend(entries);
        match self.flush {
            Flush::Inline => callback.io_completed(Ok(())),
            Flush::Background => {
                tokio::spawn(async { callback.io_completed(Ok(())) });
            }
            Flush::Queued => {
                let previous = self.disk().last_flush.take();
                self.disk().last_flush = Some(tokio::spawn(async {
                    latency().await;
                    if let Some(previous) = previous {
                        // Fails only while the runtime shuts down.
                        let _ = previous.await;
                    }
                    callback.io_completed(Ok(()));
                }));
            }
        }
        Ok(())
    }

    async fn truncate_after(&mut self, last: Option<LogIdOf<Types>>) -> io::Result<()> {
        self.disk().entries.retain(|entry| last.is_some_and(|last| entry.log_id.index <= last.index));
        Ok(())
    }

    async fn purge(&mut self, last: LogIdOf<Types>) -> io::Result<()> {
        let mut disk = self.disk();
        disk.entries.retain(|entry| entry.log_id.index > last.index);
        disk.purged = Some(last);
        Ok(())
    }
}
