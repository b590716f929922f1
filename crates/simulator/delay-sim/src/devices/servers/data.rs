//! What a test keeps on its servers: the databases that it creates, and whether other tests could use the same data.

use super::Servers;
use crate::{
    protocols::statements::{Data, Reader, Statement},
    scheduler::Scheduler,
    wire::Fact,
};
use std::collections::BTreeSet;

/// A test with more keys than this takes turns with the other tests.
const KEYS_MAX: usize = 1_000;

/// In the steps of a test, about the time that it takes to create or drop a database.
const WORK_PER_DATABASE: u64 = 200_000;

#[derive(Default)]
pub(crate) struct ServerData {
    /// The databases that the test has created, and those to which it was connected for that.
    databases: BTreeSet<u64>,
    /// The first key of each Redis command.
    keys: BTreeSet<u32>,
    /// A request may have used any data of its server.
    is_unknown: bool,
}

impl ServerData {
    pub(super) fn note_statement(&mut self, reader: &Reader, statement: &Statement) {
        match &statement.data {
            _ if reader.postgres().is_some() => {}
            Data::Named(names) if names.is_empty() => {}
            Data::Named(_) if self.keys.len() < KEYS_MAX => self.keys.extend(&statement.topics),
            _ => self.is_unknown = true,
        }
    }
}

impl Servers {
    /// Notes the databases that the server of a `connection` has created or dropped. Returns whether there were any.
    pub(crate) fn note_databases(&mut self, scheduler: &mut Scheduler, connection: usize) -> bool {
        let reader = &mut self.connections[connection].reader;
        let changes = reader.take_databases();
        for database in &changes {
            scheduler.facts.push(Fact::Databases, database);
            self.created.confirms(connection, reader.postgres().map_or(0, |it| it.database), *database);
            if let Some(session) = reader.postgres().filter(|_| database.exists) {
                self.data.databases.extend([database.name, session.database]);
            }
        }
        if changes.is_empty() {
            return false;
        }
        self.add_outside_work(scheduler, WORK_PER_DATABASE * changes.len() as u64);
        true
    }

    /// The value of [`Fact::OwnData`], if that fact holds.
    pub(crate) fn own_data(&self) -> Option<Vec<u32>> {
        let (ServerData { databases, keys, is_unknown }, connections) = (&self.data, &self.connections);
        let mut sessions = connections.iter().filter_map(|connection| connection.reader.postgres());
        let is_own = !connections.is_empty() && !is_unknown && sessions.all(|it| databases.contains(&it.database));
        is_own.then(|| keys.iter().copied().collect())
    }
}
