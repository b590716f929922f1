//! Decides which tests may use a server at the same time, and makes the others take turns.
//!
//! A test has its servers to itself until its executions show that it shares no data: it works only in PostgreSQL databases that it
//! has created, and its Redis keys differ from one execution to the next. From then on it takes a shared lock for each execution, and
//! a lock on the names of its databases. The locks are files, because each test has a process of its own.

use delay_driver::execution::Execution;
use delay_sim::wire::{Database, End, Fact, mix_bytes};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File, TryLockError},
    io,
    path::{Path, PathBuf},
    thread,
    time::Duration,
};

const TURN_POLL: Duration = Duration::from_millis(10);

/// The names of databases share this many lock files, so that random names do not fill the directory.
const NAME_LOCKS: u64 = 256;

/// What the executions of a test have shown about its data.
#[derive(Default, Debug)]
pub(super) struct OwnData {
    /// The Redis keys of the latest execution that has passed.
    keys: Option<BTreeSet<u32>>,
    /// The locks for the databases that it has created.
    pub(super) database_locks: BTreeSet<u64>,
    pub(super) is_certain: bool,
    is_refuted: bool,
}

impl OwnData {
    pub(super) fn learn(&mut self, execution: &Execution) {
        // One that ended early may not have created its database yet.
        if !has_used_server_to_the_end(execution) {
            return;
        }
        let keys: BTreeSet<u32> = execution.values(Fact::OwnData).collect();
        let are_new = self.keys.as_ref().map(|earlier| earlier.is_disjoint(&keys));
        self.is_refuted |= !execution.has(Fact::OwnData) || are_new == Some(false);
        self.is_certain = !self.is_refuted && (keys.is_empty() || are_new.is_some());
        self.keys = Some(keys);
        self.database_locks = databases(execution).map(|database| database.name % NAME_LOCKS).collect();
    }
}

pub(super) fn has_used_server_to_the_end(execution: &Execution) -> bool {
    execution.end == End::Exit && execution.status == 0 && execution.totals.steps > 0 && execution.has(Fact::UsesServer)
}

/// The databases that an execution has created or dropped, in order.
pub(super) fn databases(execution: &Execution) -> impl Iterator<Item = Database> {
    execution.values(Fact::Databases)
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Mode {
    Exclusive,
    Shared,
}

/// Opens the file in `directory` that stands for the lock with this `name`.
pub(super) fn lock_file(directory: &Path, name: &str) -> io::Result<File> {
    fs::create_dir_all(directory)?;
    File::create(directory.join(format!("{:016x}.lock", mix_bytes(0, name))))
}

/// Locks a `file`. `on_wait` is called again and again while another test is in the way.
pub(super) fn wait_for_lock(file: &File, mode: Mode, on_wait: &dyn Fn() -> io::Result<()>) -> io::Result<()> {
    while let Err(error) = if mode == Mode::Shared { file.try_lock_shared() } else { file.try_lock() } {
        let TryLockError::WouldBlock = error else { return Err(error.into()) };
        on_wait()?;
        thread::sleep(TURN_POLL);
    }
    Ok(())
}

/// The lock files that one test holds.
pub(super) struct Locks {
    directory: PathBuf,
    files: Vec<File>,
    /// By the names of the servers.
    pub(super) modes: BTreeMap<String, Mode>,
}

impl Locks {
    pub(super) fn new(directory: PathBuf) -> Self {
        Self { directory, files: Vec::new(), modes: BTreeMap::new() }
    }

    pub(super) fn release(&mut self) {
        self.files.clear();
        self.modes.clear();
    }

    /// Locks the `servers` in their modes, and then the `databases`. All tests lock in one order, so no two wait for each other.
    /// `on_wait` is called again and again while another test is in the way.
    pub(super) fn acquire(
        &mut self,
        servers: BTreeMap<String, Mode>,
        databases: &BTreeSet<u64>,
        on_wait: impl Fn() -> io::Result<()>,
    ) -> io::Result<()> {
        self.release();
        let lock = |name: String, mode| {
            let file = lock_file(&self.directory, &name)?;
            wait_for_lock(&file, mode, &on_wait).map(|()| file)
        };
        for (server, mode) in &servers {
            // A test that waits for a server keeps its place here. Otherwise the tests that share the server would never all leave.
            let _queue = lock(format!("queue for {server}"), Mode::Exclusive)?;
            self.files.push(lock(server.clone(), *mode)?);
        }
        for database in databases {
            self.files.push(lock(format!("database {database}"), Mode::Exclusive)?);
        }
        self.modes = servers;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_sim::wire::Totals;

    /// Whether a test may share its servers after each execution. An execution has its keys, or `None` for data that is not its own.
    fn may_share(executions: &[Option<&[u32]>]) -> Vec<bool> {
        let mut data = OwnData::default();
        let learn = |keys: Option<&[u32]>| {
            let facts = keys.map(|keys| Fact::OwnData.with(&keys.to_vec())).into_iter();
            let facts = facts.chain([Fact::UsesServer.into()]).collect();
            data.learn(&Execution { facts, totals: Totals { steps: 1, ..Totals::default() }, ..Execution::default() });
            data.is_certain
        };
        executions.iter().copied().map(learn).collect()
    }

    #[test]
    fn a_test_shares_its_server_only_while_all_its_data_is_new() {
        assert_eq!(may_share(&[Some(&[]), None, Some(&[])]), [true, false, false]);
        assert_eq!(may_share(&[Some(&[1]), Some(&[2]), Some(&[3, 2]), Some(&[4])]), [false, true, false, false]);
    }

    #[test]
    fn only_shared_locks_with_other_databases_go_together() {
        let (directory, server) = (tempfile::tempdir().unwrap(), |mode| [("5432".to_owned(), mode)].into());
        for (modes, database, go_together) in [
            ([Mode::Shared, Mode::Shared], 2, true),
            ([Mode::Shared, Mode::Shared], 1, false),
            ([Mode::Shared, Mode::Exclusive], 2, false),
            ([Mode::Exclusive, Mode::Shared], 2, false),
        ] {
            let [mut first, mut second] = [(); 2].map(|()| Locks::new(directory.path().to_owned()));
            let gives_up = || Err(io::ErrorKind::WouldBlock.into());
            // A child that another test is starting may still hold a copy of a lock that was released.
            first.acquire(server(modes[0]), &[1].into(), || Ok(())).unwrap();
            let second =
                second.acquire(server(modes[1]), &[database].into(), || if go_together { Ok(()) } else { gives_up() });
            assert_eq!(second.is_ok(), go_together, "{modes:?}");
        }
    }
}
