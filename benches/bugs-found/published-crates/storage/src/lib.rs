//! Three storage engines behind one interface: a list of records that only grows.

use okaywal::{Entry, EntryId, LogManager, SegmentReader, WriteAheadLog};
use std::{io, path::Path, sync::mpsc};

pub type Record = Vec<u8>;

/// Longer than a page of any of the engines.
const RECORD_BYTES: usize = 6_000;

/// The record with this number. It has no zeros, so a missing write shows.
pub fn record(number: u8) -> Record {
    (0..RECORD_BYTES).map(|at| (at % 200) as u8 + number + 1).collect()
}

pub trait Store: Sized {
    /// The name of the file that an append changes.
    const FILE: &str;

    /// Opens or creates the store in `directory`, and reads its records. Panics at any error.
    fn open(directory: &Path) -> (Self, Vec<Record>);

    /// Stores the [`record`] with this number. The engine promises that it is durable when this returns.
    fn append(&self, number: u8);
}

pub struct Jammdb(jammdb::DB);

impl Store for Jammdb {
    const FILE: &str = "records.db";

    fn open(directory: &Path) -> (Self, Vec<Record>) {
        let database = jammdb::DB::open(directory.join(Self::FILE)).unwrap();
        let transaction = database.tx(false).unwrap();
        let records = match transaction.get_bucket("records") {
            Err(jammdb::Error::BucketMissing) => Vec::new(),
            bucket => bucket.unwrap().kv_pairs().map(|pair| pair.value().to_vec()).collect(),
        };
        drop(transaction);
        (Self(database), records)
    }

    fn append(&self, number: u8) {
        let transaction = self.0.tx(true).unwrap();
        transaction.get_or_create_bucket("records").unwrap().put([number], record(number)).unwrap();
        transaction.commit().unwrap();
    }
}

pub struct Okaywal(WriteAheadLog);

/// Passes on the records of the complete entries.
#[derive(Debug)]
struct Recovery(mpsc::Sender<Record>);

impl LogManager for Recovery {
    fn recover(&mut self, entry: &mut Entry<'_>) -> io::Result<()> {
        entry
            .read_all_chunks()?
            .into_iter()
            .flatten()
            .try_for_each(|chunk| self.0.send(chunk).map_err(io::Error::other))
    }

    fn checkpoint_to(&mut self, _: EntryId, _: &mut SegmentReader, _: &WriteAheadLog) -> io::Result<()> {
        Err(io::Error::other("these tests write too little for a checkpoint"))
    }
}

impl Store for Okaywal {
    const FILE: &str = "wal-1";

    fn open(directory: &Path) -> (Self, Vec<Record>) {
        let (sender, recovered) = mpsc::channel();
        (Self(WriteAheadLog::recover(directory, Recovery(sender)).unwrap()), recovered.try_iter().collect())
    }

    fn append(&self, number: u8) {
        let mut entry = self.0.begin_entry().unwrap();
        entry.write_chunk(&record(number)).unwrap();
        entry.commit().unwrap();
    }
}

impl Drop for Okaywal {
    fn drop(&mut self) {
        self.0.clone().shutdown().unwrap();
    }
}

pub struct Persy(persy::Persy);

impl Persy {
    /// The first half of an append.
    pub fn prepare(&self, number: u8) -> persy::TransactionFinalize {
        let mut transaction = self.0.begin().unwrap();
        if !transaction.exists_segment("records").unwrap() {
            transaction.create_segment("records").unwrap();
        }
        transaction.insert("records", &record(number)).unwrap();
        transaction.prepare().unwrap()
    }
}

impl Store for Persy {
    const FILE: &str = "records.persy";

    fn open(directory: &Path) -> (Self, Vec<Record>) {
        let database = persy::OpenOptions::new().create(true).open(directory.join(Self::FILE)).unwrap();
        let segment = database.exists_segment("records").unwrap().then(|| database.scan("records").unwrap());
        let records = segment.into_iter().flatten().map(|(_, record)| record).collect();
        (Self(database), records)
    }

    fn append(&self, number: u8) {
        self.prepare(number).commit().unwrap();
    }
}
