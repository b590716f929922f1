//! Confirms the findings without the simulator: `cargo run --package whole-storage --example torn_files`.
//!
//! Each case copies a store's file before and during an append, and mixes the two copies as a power cut can. The store must open
//! from either copy, and panics on the mixture.

use std::{fs, panic};
use whole_storage::{Jammdb, Okaywal, Persy, Store};

const PAGE: usize = 4096;

fn main() {
    confirm(
        "jammdb: only the meta pages are written",
        |store: &Jammdb| store.append(1),
        |old, new| [&new[..2 * PAGE], &old[2 * PAGE..]].concat(),
    );
    confirm(
        "okaywal: only the first page of an entry is written",
        |store: &Okaywal| store.append(1),
        |old, new| [&new[..2 * PAGE], &old[2 * PAGE..]].concat(),
    );
    confirm(
        "persy: the pages are written, but not the new length",
        |store: &Persy| store.prepare(1),
        |old, new| new[..old.len()].to_vec(),
    );
}

fn confirm<S: Store, T>(finding: &str, change: impl Fn(&S) -> T, mix: impl Fn(&[u8], &[u8]) -> Vec<u8>) {
    let directory = tempfile::tempdir().unwrap();
    let contents = || fs::read(directory.path().join(S::FILE)).unwrap();
    S::open(directory.path()).0.append(0);
    let (store, _) = S::open(directory.path());
    let (old, _unfinished, new) = (contents(), change(&store), contents());
    assert!(opens::<S>(&old) && opens::<S>(&new), "{finding}: an intact copy does not open");
    assert!(!opens::<S>(&mix(&old, &new)), "{finding}: not confirmed");
    println!("{finding}: the store cannot be opened");
}

fn opens<S: Store>(contents: &[u8]) -> bool {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join(S::FILE), contents).unwrap();
    panic::catch_unwind(|| drop(S::open(directory.path()))).is_ok()
}
