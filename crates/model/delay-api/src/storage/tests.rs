//! Typed stores on a real disk.

use super::deployed::{Deployed, Syncing};
use delay_formats::settings::Keeps;
use proptest::prelude::*;
use std::{fs, sync::Arc};

#[track_caller]
fn synced<T: super::Stored>(store: &Arc<Deployed<T>>) -> Result<(), String> {
    // There is no runtime here.
    match store.sync() {
        Syncing::Done(result) => result,
        Syncing::Elsewhere(_) => panic!("nobody else is there"),
    }
}

/// What a failed sync left on disk is not known, so that the next one must not succeed either.
#[test]
fn a_store_that_could_not_be_written_is_never_synced_again() {
    let directory = tempfile::tempdir().unwrap();
    let inner = directory.path().join("inner");
    fs::create_dir(&inner).unwrap();
    let store = Arc::new(Deployed::<u32>::on_disk(inner.join("x.cell"), Keeps::Last).unwrap());
    store.write(1);
    assert_eq!(synced(&store), Ok(()));
    fs::remove_dir_all(&inner).unwrap();
    store.write(2);
    let told = synced(&store).unwrap_err();
    assert!(told.contains("x.cell cannot be written") && told.contains("started again"), "{told}");
    fs::create_dir(&inner).unwrap();
    store.write(3);
    assert_eq!(synced(&store), Err(told));
}

#[test]
fn another_type_is_refused() {
    let directory = tempfile::tempdir().unwrap();
    let path = directory.path().join("x.log");
    let keeps = Keeps::All { torn: false };
    let store = Arc::new(Deployed::<(u8, u8)>::on_disk(path.clone(), keeps).unwrap());
    store.write((1, 2));
    synced(&store).unwrap();
    let told = Deployed::<u8>::on_disk(path.clone(), keeps).unwrap_err();
    assert!(told.contains("x.log") && told.contains("not a u8"), "{told}");
    assert_eq!(Deployed::<(u8, u8)>::on_disk(path, keeps).unwrap().read(), (vec![(1, 2)], false));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 48, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn what_is_written_comes_back(values in prop::collection::vec(any::<(Option<String>, i64)>(), 0..5)) {
        let directory = tempfile::tempdir().unwrap();
        for (keeps, file) in [(Keeps::All { torn: true }, "x.log"), (Keeps::Last, "x.cell")] {
            let path = directory.path().join(file);
            let store = Arc::new(Deployed::on_disk(path.clone(), keeps).unwrap());
            for value in &values {
                store.write(value.clone());
            }
            synced(&store).unwrap();
            let expected = if keeps == Keeps::Last { values.last().cloned().into_iter().collect() } else { values.clone() };
            let again = Deployed::<(Option<String>, i64)>::on_disk(path, keeps).unwrap();
            prop_assert_eq!(again.read(), (expected, false));
        }
    }
}
