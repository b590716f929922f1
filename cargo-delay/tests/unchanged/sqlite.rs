//! Power cuts under SQLite, for `.ci/slow sqlite`. The expectations are those of its documentation on `PRAGMA synchronous`.
#![cfg(test)]

use delay_tokio::delay::crash_test;
use rusqlite::Connection;

/// Each row spans several pages.
const ROWS: usize = 3;
const ROW_BYTES: usize = 6_000;

/// Commits some rows. After a crash the database is intact, and lacks at most `may_lose` of the committed rows.
fn commits(journal_mode: &str, synchronous: &str, may_lose: usize) {
    let dir = tempfile::tempdir().unwrap();
    let open = || {
        let db = Connection::open(dir.path().join("db")).unwrap();
        db.execute_batch(&format!("PRAGMA synchronous = {synchronous}; PRAGMA journal_mode = {journal_mode}")).unwrap();
        db
    };
    open().execute_batch("CREATE TABLE photos (id INTEGER PRIMARY KEY, bytes BLOB)").unwrap();
    crash_test(
        |progress| {
            let db = open();
            for id in 0..ROWS {
                db.execute("INSERT INTO photos VALUES (?, ?)", (id, [id as u8 + 1; ROW_BYTES])).unwrap();
                progress.confirm(id);
            }
        },
        |confirmed| {
            let db = open();
            assert_eq!(db.query_row("PRAGMA integrity_check", (), |row| row.get::<_, String>(0)).unwrap(), "ok");
            let mut query = db.prepare("SELECT bytes FROM photos ORDER BY id").unwrap();
            let rows: Vec<Vec<u8>> = query.query_map((), |row| row.get(0)).unwrap().map(Result::unwrap).collect();
            assert!(rows.iter().zip(1..).all(|(bytes, byte)| *bytes == [byte; ROW_BYTES]), "a row is damaged");
            assert!(rows.len() + may_lose >= confirmed.len(), "a committed row is lost");
        },
    );
}

#[test]
fn survives_full_with_a_write_ahead_log() {
    commits("WAL", "FULL", 0);
}

#[test]
fn survives_full_with_a_truncated_journal() {
    commits("TRUNCATE", "FULL", 0);
}

/// The removal of the journal is the commit, and only `EXTRA` syncs the directory after it.
#[test]
fn survives_full_with_a_deleted_journal() {
    commits("DELETE", "FULL", 1);
}

#[test]
fn survives_extra_with_a_deleted_journal() {
    commits("DELETE", "EXTRA", 0);
}

#[test]
fn breaks_if_full_is_taken_for_extra() {
    commits("DELETE", "FULL", 0);
}

#[test]
fn breaks_off_with_a_write_ahead_log() {
    commits("WAL", "OFF", 1);
}

#[test]
fn breaks_off_with_a_deleted_journal() {
    commits("DELETE", "OFF", 1);
}
