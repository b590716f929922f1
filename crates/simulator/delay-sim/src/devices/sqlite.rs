//! Logs SQLite's statements for reports, like those that go to a server. They are no steps.

use crate::{
    protocols::statements::{Statement, sql},
    scheduler::Scheduler,
    wire::{Addresses, Fault, Kind, ServerExchange},
};
use std::collections::BTreeMap;

#[derive(Default)]
pub(crate) struct Sqlite {
    /// The numbers of the connections by their addresses, from 1.
    connections: BTreeMap<String, u32>,
}

/// Reads SQLite's dialect with the reader of PostgreSQL's.
fn read(text: &str) -> Statement {
    // `$name` is a parameter, and begins no string. A name in backticks needs no quotes to be read.
    let mut statement = sql::read(text.replace('$', ":").replace('`', "").as_bytes()).statement;
    // The number of a parameter has been taken for a value.
    statement.text = statement.text.replace("??", "?").replace(":?", "?");
    statement
}

impl Sqlite {
    /// With faults of the disk, a report is about the calls on files, which statements would hide.
    pub(crate) fn is_logged(scheduler: &Scheduler) -> bool {
        scheduler.limits.is_narrated
            && scheduler.history.log.is_open
            && scheduler.history.log.has_room()
            && ![Fault::Crash, Fault::IoError].into_iter().any(|fault| scheduler.budgets.allows(fault))
    }

    /// The running task has executed `sql` on the connection at `address`, for a `line` of the user's code or for 0.
    pub(crate) fn executes(&mut self, scheduler: &mut Scheduler, address: &str, line: u32, sql: &str) {
        let next = self.connections.len() as u32 + 1;
        let connection = *self.connections.entry(address.to_owned()).or_insert(next);
        let Statement { text, topics, only_reads, .. } = read(sql);
        let server = ServerExchange::SQLITE.to_owned();
        let exchange = ServerExchange { connection, server, topics: Addresses(topics), only_reads };
        scheduler.note_for(scheduler.who(), line, Kind::Request, exchange, text);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_statement_shows_its_parameters_and_no_values() {
        let update = read("UPDATE `t` SET a = ?1, b = $2, c = $c, d = 'secret$', e = x'5EC'");
        assert_eq!(update.text, "UPDATE t SET a = ?, b = ?, c = :c, d = ?, e = ?");
        assert_eq!(update.topics, read("SELECT a FROM t").topics);
    }
}
