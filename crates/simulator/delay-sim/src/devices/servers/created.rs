//! The databases that this execution has certainly created, so that those which a race leaves behind can be dropped.
//!
//! Names are mostly random. So executions recognise a database by its *origin*, which is a hash of the calls that have created it.

use crate::{
    protocols::statements::{Statement, new_database::NewDatabase},
    wire::{Database, mix_bytes},
};
use std::collections::{BTreeMap, BTreeSet};

pub(crate) struct Creation {
    /// As SQL has it.
    pub(crate) name: String,
    pub(crate) database: Database,
    origin: u64,
    /// The connection that has created it, unless an open session there would keep a database from being copied or dropped.
    connection: Option<usize>,
}

#[derive(Default)]
pub(crate) struct Created {
    /// By connection, the statement that the server has not confirmed yet, with its origin.
    pending: BTreeMap<usize, (NewDatabase, u64)>,
    creations: Vec<Creation>,
}

impl Created {
    /// A `connection` sends `statements`. They have no `origin` if the next answer may be that of an earlier statement.
    pub(super) fn sends(&mut self, connection: usize, statements: &[Statement], origin: Option<u64>) {
        match (statements, origin) {
            ([], _) => {}
            ([Statement { new_database: Some(new), .. }], Some(origin)) => {
                self.pending.insert(connection, (new.clone(), origin));
            }
            _ => drop(self.pending.remove(&connection)),
        }
    }

    /// The server has created or dropped a `database` for a `connection` to the database `session`.
    pub(super) fn confirms(&mut self, connection: usize, session: u64, database: Database) {
        for earlier in self.creations.iter_mut().filter(|it| it.database.name == database.name) {
            earlier.database.exists &= database.exists;
        }
        if let Some((NewDatabase { name, template }, origin)) = self.pending.remove(&connection) {
            let is_in_the_way = [&template, "template1"].iter().any(|it| session == mix_bytes(0, it))
                || self.creations.iter().any(|it| it.database.name == session);
            self.creations.push(Creation {
                name,
                database,
                origin,
                connection: (!is_in_the_way).then_some(connection),
            });
        }
    }

    /// The value of [`Fact::Disposable`](crate::wire::Fact::Disposable).
    pub(crate) fn disposable(&self) -> Option<Vec<u64>> {
        let is_kept = |origin| self.creations.iter().any(|it| it.origin == origin && it.database.exists);
        let dropped = self.creations.iter().filter(|it| !is_kept(it.origin));
        Some(dropped.map(|it| it.origin).collect::<Vec<_>>()).filter(|origins| !origins.is_empty())
    }

    /// The databases of these `origins` that a `connection` has created, and that still exist.
    pub(crate) fn left_by(&self, connection: usize, origins: &BTreeSet<u64>) -> Vec<&Creation> {
        let left = self.creations.iter().filter(|it| it.connection == Some(connection) && it.database.exists);
        left.filter(|it| origins.contains(&it.origin)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocols::statements::sql;

    #[test]
    fn an_origin_is_disposable_only_if_all_its_databases_are_dropped() {
        let mut created = Created::default();
        for (verb, name, origin) in [
            ("CREATE", "a", Some(1)),
            ("CREATE", "b", Some(2)),
            ("CREATE", "c", Some(2)),
            ("CREATE", "pipelined", None),
            ("DROP", "a", Some(3)),
            ("DROP", "b", Some(3)),
        ] {
            created.sends(0, &[sql::read(format!("{verb} DATABASE {name}").as_bytes()).statement], origin);
            created.confirms(0, 0, Database { name: mix_bytes(0, name), exists: verb == "CREATE" });
        }
        assert_eq!(created.disposable().unwrap(), [1]);
        assert!(created.left_by(0, &[1, 3].into()).is_empty());
        assert!(created.left_by(0, &[2].into()).iter().map(|it| &it.name).eq(["c"]));
    }
}
