//! A copy of the temporary directory of a started cluster, from which each of its incidents begins.
//!
//! The test binary keeps files open meanwhile. So a file is restored in place, and keeps its inode.

use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File, Metadata, Permissions},
    io::{self, Write as _},
    path::{Path, PathBuf},
};

/// Comparing more bytes than this before each incident would cost more than starting the cluster again.
const BYTES_MAX: u64 = 16 << 20;

struct Entry {
    /// Set if the test binary knows this entry by its inode, so that a copy cannot replace the entry.
    inode: Option<u64>,
    permissions: Permissions,
    /// `None` for a directory.
    contents: Option<Vec<u8>>,
}

/// The entries by their paths. Each directory comes before its contents.
pub(super) struct SavedDirectory {
    root: PathBuf,
    entries: BTreeMap<PathBuf, Entry>,
}

/// The inode, and how many names it has.
fn identity(metadata: &Metadata) -> (u64, u64) {
    #[cfg(unix)]
    return (std::os::unix::fs::MetadataExt::ino(metadata), std::os::unix::fs::MetadataExt::nlink(metadata));
    #[cfg(not(unix))]
    return (metadata.len(), u64::MAX);
}

/// All that is below `directory`, without following links.
fn list(directory: &Path, found: &mut BTreeMap<PathBuf, Metadata>) -> io::Result<()> {
    // The test may have replaced its `TMPDIR` by a link to the user's files.
    if directory.is_symlink() {
        return Err(io::ErrorKind::NotADirectory.into());
    }
    for entry in fs::read_dir(directory)? {
        let (path, metadata) = entry.and_then(|it| Ok((it.path(), it.metadata()?)))?;
        if metadata.is_dir() {
            list(&path, found)?;
        }
        found.insert(path, metadata);
    }
    Ok(())
}

impl SavedDirectory {
    /// Copies `root`, of which the test binary has some inodes `in_use`. Fails if it is too large, or has links or special files.
    pub(super) fn save(root: &Path, in_use: &BTreeSet<u64>) -> io::Result<Self> {
        let mut found = BTreeMap::new();
        list(root, &mut found)?;
        let is_plain = |it: &Metadata| it.is_dir() || it.is_file() && identity(it).1 == 1;
        if !found.values().all(is_plain) || found.values().map(Metadata::len).sum::<u64>() > BYTES_MAX {
            return Err(io::ErrorKind::Unsupported.into());
        }
        let entry = |(path, metadata): (PathBuf, Metadata)| {
            let contents = metadata.is_file().then(|| fs::read(&path)).transpose()?;
            let inode = Some(identity(&metadata).0).filter(|inode| in_use.contains(inode));
            Ok((path, Entry { inode, permissions: metadata.permissions(), contents }))
        };
        Ok(Self { root: root.to_owned(), entries: found.into_iter().map(entry).collect::<io::Result<_>>()? })
    }

    /// Fails if an entry that is in use has lost its name.
    pub(super) fn restore(&self) -> io::Result<()> {
        let mut found = BTreeMap::new();
        list(&self.root, &mut found)?;
        for (path, metadata) in found.iter().rev() {
            let is_saved = self.entries.get(path).is_some_and(|it| it.fits(metadata));
            match (is_saved, metadata.is_dir()) {
                (true, _) => {}
                (false, true) => fs::remove_dir(path)?,
                (false, false) => fs::remove_file(path)?,
            }
        }
        self.entries.iter().try_for_each(|(path, it)| it.restore(path, found.get(path).filter(|now| it.fits(now))))
    }
}

impl Entry {
    /// Whether the entry can be restored in the inode that now has its name.
    fn fits(&self, now: &Metadata) -> bool {
        let (inode, names) = identity(now);
        match self.inode {
            Some(saved) => saved == inode,
            None if self.contents.is_some() => now.is_file() && names == 1,
            None => now.is_dir(),
        }
    }

    /// `now` describes what is at `path`, if anything is.
    fn restore(&self, path: &Path, now: Option<&Metadata>) -> io::Result<()> {
        match (&self.contents, now) {
            (_, None) if self.inode.is_some() => return Err(io::ErrorKind::NotFound.into()),
            (None, None) => fs::create_dir(path)?,
            (None, Some(_)) => {}
            (Some(contents), None) => fs::write(path, contents)?,
            (Some(contents), Some(_)) => restore_contents(path, contents)?,
        }
        if now.is_none_or(|now| now.permissions() != self.permissions) {
            fs::set_permissions(path, self.permissions.clone())?;
        }
        Ok(())
    }
}

fn restore_contents(path: &Path, contents: &[u8]) -> io::Result<()> {
    if fs::read(path)? == contents {
        return Ok(());
    }
    // Truncating to zero would make ext4 write the old contents out.
    let mut file = File::options().write(true).open(path)?;
    file.write_all(contents)?;
    file.set_len(contents.len() as u64)
}

#[cfg(test)]
#[cfg(unix)]
mod tests {
    use super::*;
    use std::{io::Read as _, process::Command};

    fn shell(root: &Path, script: &str) -> String {
        let output = Command::new("sh").args(["-ec", script]).current_dir(root).output().unwrap();
        assert!(output.status.success(), "{script}: {output:?}");
        String::from_utf8(output.stdout).unwrap()
    }

    /// Saves a directory in which `a/log` is open, and runs the `script` there. Returns whether the directory is restored.
    fn is_restored_after(script: &str) -> bool {
        const LISTING: &str = "find . -printf '%p %y %m %n\\n' | sort; cat a/log a/vote";
        let root = tempfile::tempdir().unwrap();
        let before = shell(root.path(), &format!("mkdir -p a/empty; echo entry >a/log; echo 1 >a/vote; {LISTING}"));
        let mut log = File::open(root.path().join("a/log")).unwrap();
        let saved = SavedDirectory::save(root.path(), &[identity(&log.metadata().unwrap()).0].into()).unwrap();
        shell(root.path(), script);
        let is_restored = saved.restore().is_ok();
        if is_restored {
            let mut text = String::new();
            log.read_to_string(&mut text).unwrap();
            assert_eq!((shell(root.path(), LISTING), text.as_str()), (before, "entry\n"), "{script}");
        }
        is_restored
    }

    #[test]
    fn any_change_is_undone_unless_an_open_file_has_lost_its_name() {
        for script in [
            "echo more >>a/log",
            ": >a/log; chmod 600 a/log",
            "echo 2 >a/new; mv a/new a/vote",
            "rm a/vote; mkdir -p a/vote/b; touch a/vote/b/c",
            "rmdir a/empty; touch a/empty",
            "ln -f a/log a/vote; ln -s a b",
        ] {
            assert!(is_restored_after(script), "{script}");
        }
        for script in ["rm -r a", "mv a/log a/old", "echo 2 >a/new; mv a/new a/log"] {
            assert!(!is_restored_after(script), "{script}");
        }
    }

    #[test]
    fn links_and_large_files_are_not_saved() {
        for script in ["touch a; ln a b", "ln -s a b", "truncate -s 17M a"] {
            let root = tempfile::tempdir().unwrap();
            shell(root.path(), script);
            assert!(SavedDirectory::save(root.path(), &BTreeSet::new()).is_err(), "{script}");
        }
    }
}
