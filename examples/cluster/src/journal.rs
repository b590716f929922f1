//! omnipaxos's storage, as a file with one line of JSON for each atomic write. The log is never compacted.

use crate::Request;
use omnipaxos::{
    ballot_leader_election::Ballot,
    storage::{NoSnapshot, StopSign, Storage, StorageOp, StorageResult},
};
use serde::{Deserialize, Serialize};
use std::{
    fs::File,
    io::{self, Read, Write},
    path::Path,
};

pub(crate) struct Journal {
    file: File,
    log: Vec<Request>,
    promise: Option<Ballot>,
    accepted: Option<Ballot>,
    decided: usize,
}

#[derive(Serialize, Deserialize)]
enum Change {
    Truncate(usize),
    Append(Vec<Request>),
    Promise(Ballot),
    Accept(Ballot),
    Decide(usize),
}

impl Journal {
    /// Reads the journal in `dir`, and cuts off a line that a power cut has torn.
    pub(crate) fn open(dir: &Path) -> io::Result<Self> {
        let mut file = File::options().read(true).append(true).create(true).open(dir.join("journal"))?;
        let (mut bytes, mut intact) = (Vec::new(), 0);
        file.read_to_end(&mut bytes)?;
        let mut journal = Self { file, log: Vec::new(), promise: None, accepted: None, decided: 0 };
        for line in bytes.split_inclusive(|byte| *byte == b'\n').filter(|line| line.ends_with(b"\n")) {
            let Ok(changes) = serde_json::from_slice(line) else { break };
            journal.apply(changes);
            intact += line.len() as u64;
        }
        journal.file.set_len(intact)?;
        journal.file.sync_all()?;
        File::open(dir)?.sync_all()?;
        Ok(journal)
    }

    fn apply(&mut self, changes: Vec<Change>) {
        for change in changes {
            match change {
                Change::Truncate(length) => self.log.truncate(length),
                Change::Append(entries) => self.log.extend(entries),
                Change::Promise(ballot) => self.promise = Some(ballot),
                Change::Accept(ballot) => self.accepted = Some(ballot),
                Change::Decide(length) => self.decided = length,
            }
        }
    }
}

impl Storage<Request> for Journal {
    fn write_atomically(&mut self, ops: Vec<StorageOp<Request>>) -> StorageResult<()> {
        let mut changes = Vec::new();
        for op in ops {
            match op {
                StorageOp::AppendEntry(entry) => changes.push(Change::Append(vec![entry])),
                StorageOp::AppendEntries(entries) => changes.push(Change::Append(entries)),
                StorageOp::AppendOnPrefix(length, entries) => {
                    changes.extend([Change::Truncate(length), Change::Append(entries)])
                }
                StorageOp::SetPromise(ballot) => changes.push(Change::Promise(ballot)),
                StorageOp::SetAcceptedRound(ballot) => changes.push(Change::Accept(ballot)),
                StorageOp::SetDecidedIndex(length) => changes.push(Change::Decide(length)),
                StorageOp::SetStopsign(None) => {}
                other => return Err(format!("this service neither compacts nor reconfigures: {other:?}").into()),
            }
        }
        self.file.write_all((serde_json::to_string(&changes)? + "\n").as_bytes())?;
        self.file.sync_data()?;
        self.apply(changes);
        Ok(())
    }

    fn append_entry(&mut self, entry: Request) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::AppendEntry(entry)])
    }

    fn append_entries(&mut self, entries: Vec<Request>) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::AppendEntries(entries)])
    }

    fn append_on_prefix(&mut self, length: usize, entries: Vec<Request>) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::AppendOnPrefix(length, entries)])
    }

    fn set_promise(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::SetPromise(ballot)])
    }

    fn set_accepted_round(&mut self, ballot: Ballot) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::SetAcceptedRound(ballot)])
    }

    fn set_decided_idx(&mut self, length: usize) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::SetDecidedIndex(length)])
    }

    fn set_stopsign(&mut self, sign: Option<StopSign>) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::SetStopsign(sign)])
    }

    fn trim(&mut self, length: usize) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::Trim(length)])
    }

    fn set_compacted_idx(&mut self, length: usize) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::SetCompactedIdx(length)])
    }

    fn set_snapshot(&mut self, snapshot: Option<NoSnapshot>) -> StorageResult<()> {
        self.write_atomically(vec![StorageOp::SetSnapshot(snapshot)])
    }

    fn get_entries(&self, from: usize, to: usize) -> StorageResult<Vec<Request>> {
        Ok(self.log.get(from..to).unwrap_or_default().to_vec())
    }

    fn get_suffix(&self, from: usize) -> StorageResult<Vec<Request>> {
        Ok(self.log.get(from..).unwrap_or_default().to_vec())
    }

    fn get_log_len(&self) -> StorageResult<usize> {
        Ok(self.log.len())
    }

    fn get_promise(&self) -> StorageResult<Option<Ballot>> {
        Ok(self.promise)
    }

    fn get_accepted_round(&self) -> StorageResult<Option<Ballot>> {
        Ok(self.accepted)
    }

    fn get_decided_idx(&self) -> StorageResult<usize> {
        Ok(self.decided)
    }

    fn get_stopsign(&self) -> StorageResult<Option<StopSign>> {
        Ok(None)
    }

    fn get_compacted_idx(&self) -> StorageResult<usize> {
        Ok(0)
    }

    fn get_snapshot(&self) -> StorageResult<Option<NoSnapshot>> {
        Ok(None)
    }
}
