//! Removes the files that an execution has really created in a shared directory such as `/tmp`, so that the next one does not find them.
//!
//! The simulator records each such path before the path exists. A file that has no record stays, and so does its directory.

use super::reset::{make_accessible, remove_tree};
use delay_sim::places::TREE_EXTENSION;
use std::{
    collections::BTreeMap,
    fs, io,
    path::{Path, PathBuf},
};

/// Empties the directory of the `records`, or creates it. An execution that was killed may have left records, and its paths may have
/// got another owner since.
pub(super) fn forget(records: &Path) -> io::Result<()> {
    fs::create_dir_all(records)?;
    fs::read_dir(records)?.try_for_each(|record| fs::remove_file(record?.path()))
}

/// Removes the recorded paths, and then the `records`. No process of the execution is still running.
pub(super) fn remove_created(records: &Path) -> io::Result<()> {
    let mut created = BTreeMap::<PathBuf, bool>::new();
    for record in fs::read_dir(records)? {
        let record = record?.path();
        *created.entry(record.read_link()?).or_default() |= record.extension().is_some_and(|it| it == TREE_EXTENSION);
    }
    // The test may have replaced one of its directories by a link to the user's files.
    created.retain(|path, _| {
        let is_direct = path.parent().is_some_and(|parent| parent.canonicalize().is_ok_and(|it| it == parent));
        is_direct && path.symlink_metadata().and_then(|it| make_accessible(path, &it)).is_ok()
    });
    for (path, is_tree) in created.iter().rev() {
        // What cannot be removed counts as the user's from now on.
        _ = fs::remove_file(path).or_else(|_| if *is_tree { remove_tree(path) } else { fs::remove_dir(path) });
    }
    forget(records)
}
