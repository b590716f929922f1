//! A store that already has a record gets two more, and the power fails.

use delay_testkit::crash_test;
use whole_storage::{Store, record};

fn keeps_its_records<S: Store>() {
    let directory = tempfile::tempdir().unwrap();
    S::open(directory.path()).0.append(0);
    crash_test(
        |progress| {
            let (store, _) = S::open(directory.path());
            for number in [1, 2] {
                store.append(number);
                progress.confirm(number);
            }
        },
        |confirmed| {
            let (_, records) = S::open(directory.path());
            for number in [0].iter().chain(confirmed) {
                assert!(records.contains(&record(*number)), "record {number} is lost");
            }
        },
    );
}

mod bugs {
    use super::keeps_its_records;
    use whole_storage::{Jammdb, Okaywal, Persy};

    /// A commit has no sync between its data pages and the meta page that points to them.
    #[test]
    fn jammdb() {
        keeps_its_records::<Jammdb>();
    }

    /// Recovery takes the wrong checksum of a torn last entry for an error.
    #[test]
    fn okaywal() {
        keeps_its_records::<Okaywal>();
    }

    /// The log can name a page that lies beyond the file's length on the disk.
    #[test]
    fn persy() {
        keeps_its_records::<Persy>();
    }
}
