//! Two reads of a redb database beside five commits.

use redb::{Database, ReadableDatabase as _, ReadableTable as _, TableDefinition, backends::InMemoryBackend};
use std::thread;

const COUNTERS: TableDefinition<&str, u64> = TableDefinition::new("counters");

fn write(database: &Database, count: u64) {
    let transaction = database.begin_write().unwrap();
    transaction.open_table(COUNTERS).unwrap().insert("visits", count).unwrap();
    transaction.commit().unwrap();
}

fn read(database: &Database) -> u64 {
    database.begin_read().unwrap().open_table(COUNTERS).unwrap().get("visits").unwrap().unwrap().value()
}

#[test]
fn storage() {
    let database = &Database::builder().create_with_backend(InMemoryBackend::new()).unwrap();
    write(database, 0);
    thread::scope(|scope| {
        scope.spawn(|| (1..=5).for_each(|count| write(database, count)));
        scope.spawn(|| assert!(read(database) <= read(database)));
    });
    assert_eq!(read(database), 5);
}
