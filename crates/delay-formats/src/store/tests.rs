//! Files of stores, cut and damaged at every place.

use super::{CellFile, LogFile, Trouble};
use proptest::prelude::*;
use std::{fs, path::Path};

fn written(path: &Path, batches: &[Vec<Vec<u8>>]) {
    let (mut log, _) = LogFile::open(path).unwrap();
    for batch in batches {
        log.append(batch).unwrap();
        log.sync().unwrap();
    }
}

fn found(path: &Path) -> (Vec<Vec<u8>>, bool) {
    let (_, found) = LogFile::open(path).unwrap();
    (found.payloads, found.is_torn)
}

fn records() -> Vec<Vec<u8>> {
    vec![b"first".to_vec(), Vec::new(), vec![0; 20], b"the last".to_vec()]
}

#[test]
fn a_last_record_that_is_cut_anywhere_is_torn_and_overwritten() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("x.log");
    written(&path, &[records()]);
    let whole = fs::read(&path).unwrap();
    let before = whole.len() - 8 - records()[3].len();
    let watermark = fs::read(path.with_extension("synced")).unwrap();
    for length in before..whole.len() {
        fs::write(path.with_extension("synced"), &watermark).unwrap();
        fs::write(&path, &whole[..length]).unwrap();
        assert_eq!(found(&path), (records()[..3].to_vec(), length > before), "cut at {length}");
        // Opening alone changes nothing.
        assert_eq!(fs::read(&path).unwrap(), whole[..length]);
        written(&path, &[vec![vec![7]]]);
        assert_eq!(found(&path), ([&records()[..3], &[vec![7]]].concat(), false));
    }
}

#[test]
fn a_flipped_bit_is_never_passed_over() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("x.log");
    written(&path, &[records()]);
    let whole = fs::read(&path).unwrap();
    let last = whole.len() - 8 - records()[3].len();
    for bit in 0..whole.len() * 8 {
        let mut bytes = whole.clone();
        bytes[bit / 8] ^= 1 << (bit % 8);
        fs::write(&path, &bytes).unwrap();
        match LogFile::open(&path) {
            Err(Trouble::Foreign) => assert!(bit / 8 < 12, "bit {bit}"),
            Err(Trouble::Damaged { at, next }) => {
                assert!((at..next).contains(&(bit / 8)) && bit / 8 < last, "bit {bit}");
            }
            Err(Trouble::DamagedEnd { at }) => assert!(at == last && bit / 8 >= last, "bit {bit}"),
            Ok(_) => panic!("bit {bit} was passed over"),
            Err(other) => panic!("{other}"),
        }
        assert_eq!(fs::read(&path).unwrap(), bytes, "what is damaged is left as it is");
    }
}

#[test]
fn a_power_loss_keeps_all_that_was_synced() {
    // Each subset of three unsynced records is lost, with and without the last update of the watermark.
    for (lost, lags) in (1..8_u8).flat_map(|lost| [(lost, false), (lost, true)]) {
        let directory = tempfile::tempdir().unwrap();
        let (path, watermark) = (directory.path().join("x.log"), directory.path().join("x.synced"));
        let (mut log, _) = LogFile::open(&path).unwrap();
        let early = fs::read(&watermark).unwrap();
        log.append(&records()).unwrap();
        log.sync().unwrap();
        let synced = fs::read(&path).unwrap().len();
        let unsynced = [vec![1], vec![2], vec![3]];
        log.append(&unsynced).unwrap();
        let mut bytes = fs::read(&path).unwrap();
        for (index, record) in bytes[synced..].chunks_mut(9).enumerate() {
            if lost & (1 << index) != 0 {
                record.fill(0);
            }
        }
        fs::write(&path, bytes).unwrap();
        if lags {
            fs::write(&watermark, early).unwrap();
        }
        let kept = [&records(), &unsynced[..lost.trailing_zeros() as usize]].concat();
        assert_eq!(found(&path), (kept.clone(), true));
        // This fills the hole exactly: the records behind it must not come back.
        written(&path, &[vec![vec![7]]]);
        assert_eq!(found(&path), ([kept, vec![vec![7]]].concat(), false));
    }
}

#[test]
fn a_power_loss_while_a_log_is_created_leaves_it_empty() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("x.log");
    fs::write(&path, [0; 12]).unwrap();
    written(&path, &[records()]);
    assert_eq!(found(&path), (records(), false));
}

#[test]
fn without_a_valid_watermark_a_log_opens_and_a_hole_is_damage() {
    let directory = tempfile::tempdir().unwrap();
    let (path, watermark) = (directory.path().join("x.log"), directory.path().join("x.synced"));
    written(&path, &[records()]);
    fs::remove_file(&watermark).unwrap();
    assert_eq!(found(&path), (records(), false));
    let mut bytes = fs::read(&path).unwrap();
    bytes[20] ^= 1;
    fs::write(&path, bytes).unwrap();
    fs::remove_file(&watermark).unwrap();
    assert!(matches!(LogFile::open(&path), Err(Trouble::Damaged { at: 12, .. })));
    fs::write(&watermark, [0; 12]).unwrap();
    assert!(matches!(LogFile::open(&path), Err(Trouble::Damaged { at: 12, .. })));
}

/// The same bytes at another place are no record: logs can hold copies of logs.
#[test]
fn a_record_within_half_a_record_is_no_damage() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("x.log");
    written(&path, &[vec![b"inner".to_vec()]]);
    let inner = fs::read(&path).unwrap();
    written(&path, &[vec![[&inner[..], &[0; 9]].concat()]]);
    let whole = fs::read(&path).unwrap();
    fs::write(&path, &whole[..whole.len() - 1]).unwrap();
    assert_eq!(found(&path), (vec![b"inner".to_vec()], true));
}

#[test]
fn a_cell_is_whole_or_damaged() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("x.cell");
    let read = || CellFile::open(&path).map(|(_, found)| found.payloads);
    assert_eq!(read().unwrap(), Vec::<Vec<u8>>::new());
    let (mut cell, _) = CellFile::open(&path).unwrap();
    cell.replace(b"old").unwrap();
    cell.replace(b"new").unwrap();
    // A crash came while it was replaced.
    fs::write(path.with_extension("new"), b"delay ce").unwrap();
    assert_eq!(read().unwrap(), [b"new"]);
    assert!(!path.with_extension("new").exists());
    let whole = fs::read(&path).unwrap();
    for bit in 0..whole.len() * 8 {
        let mut bytes = whole.clone();
        bytes[bit / 8] ^= 1 << (bit % 8);
        fs::write(&path, &bytes).unwrap();
        assert!(matches!(read(), Err(Trouble::Foreign | Trouble::DamagedCell)), "bit {bit}");
    }
    for length in 0..whole.len() {
        fs::write(&path, &whole[..length]).unwrap();
        assert!(matches!(read(), Err(Trouble::Foreign | Trouble::DamagedCell)), "cut at {length}");
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn what_was_appended_is_found(batches in prop::collection::vec(prop::collection::vec(prop::collection::vec(any::<u8>(), 0..40), 0..4), 0..4)) {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("x.log");
        for batch in &batches {
            written(&path, std::slice::from_ref(batch));
        }
        prop_assert_eq!(found(&path), (batches.concat(), false));
    }

    #[test]
    fn any_prefix_holds_whole_records_and_goes_on(
        records in prop::collection::vec(prop::collection::vec(any::<u8>(), 0..30), 1..6),
        cut in any::<prop::sample::Index>(),
    ) {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("x.log");
        written(&path, std::slice::from_ref(&records));
        let whole = fs::read(&path).unwrap();
        fs::write(&path, &whole[..cut.index(whole.len() + 1)]).unwrap();
        let (left, _) = found(&path);
        prop_assert!(records.starts_with(&left));
        written(&path, &[vec![b"more".to_vec()]]);
        let expected = [left, vec![b"more".to_vec()]].concat();
        prop_assert_eq!(found(&path), (expected, false));
    }
}
