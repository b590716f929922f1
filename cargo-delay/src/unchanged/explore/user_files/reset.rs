//! Puts the tree of the view back into its first state, by comparing the tree with its list of entries.
//!
//! Invariant: no symbolic link is followed. All that does not match its entry is removed before anything is created, so a link
//! that the test has made cannot lead a write out of the tree.

use std::{
    collections::BTreeMap,
    fs::{self, File, Metadata, Permissions},
    io::{self, BufRead as _, BufReader},
    path::{Path, PathBuf},
    time::{Duration, SystemTime},
};

/// The kernel's clock for files is coarse. A file that has changed within this time could change again and keep its [`Stamp`].
const CLOCK_TICK: Duration = Duration::from_millis(20);

pub(super) enum Kind {
    Directory,
    File {
        /// `None` for an empty placeholder.
        original: Option<PathBuf>,
        /// The number of its hard links in the tree.
        names: u64,
    },
    Symlink(PathBuf),
    /// Another name of the file at this path of the tree.
    HardLink(PathBuf),
}

/// A directory entry as every schedule finds it.
pub(super) struct Entry {
    pub(super) kind: Kind,
    /// The metadata of the user's file, whose permissions and time the copy gets.
    pub(super) source: Metadata,
    /// The state of the file when it was last known to be unchanged.
    pub(super) stamp: Option<Stamp>,
}

/// The device, the inode and the link count of a file.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Identity {
    inode: (u64, u64),
    pub(super) names: u64,
}

/// Any change of a file changes its stamp.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Stamp {
    identity: Identity,
    status_changed: SystemTime,
}

#[cfg(unix)]
mod system {
    use super::{Duration, Identity, Metadata, Permissions, SystemTime};
    pub(super) use std::os::unix::fs::symlink;
    use std::os::unix::fs::{MetadataExt as _, PermissionsExt as _};

    pub(in super::super) fn identity(metadata: &Metadata) -> Identity {
        Identity { inode: (metadata.dev(), metadata.ino()), names: metadata.nlink() }
    }

    pub(super) fn status_changed(metadata: &Metadata) -> SystemTime {
        SystemTime::UNIX_EPOCH
            + Duration::new(metadata.ctime().unsigned_abs(), metadata.ctime_nsec().unsigned_abs() as u32)
    }

    pub(super) fn owner(metadata: &Metadata) -> u32 {
        metadata.uid()
    }

    /// The permissions of a directory, with all rights for its owner.
    pub(super) fn accessible(metadata: &Metadata) -> Permissions {
        Permissions::from_mode(metadata.mode() | 0o700)
    }
}

/// The simulator does not run on other systems, so no copy is ever made there.
#[cfg(not(unix))]
mod system {
    use super::{Identity, Metadata, Path, Permissions, SystemTime, io};

    pub(in super::super) fn identity(_: &Metadata) -> Identity {
        Identity::default()
    }

    pub(super) fn status_changed(_: &Metadata) -> SystemTime {
        SystemTime::now()
    }

    pub(super) fn owner(_: &Metadata) -> u32 {
        0
    }

    pub(super) fn accessible(metadata: &Metadata) -> Permissions {
        metadata.permissions()
    }

    pub(super) fn symlink(_: &Path, _: &Path) -> io::Result<()> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

pub(super) use system::identity;

fn stamp(metadata: &Metadata) -> Stamp {
    Stamp { identity: identity(metadata), status_changed: system::status_changed(metadata) }
}

/// The permissions without the type, which differs between a socket and its placeholder.
fn permission_bits(metadata: &Metadata) -> u32 {
    #[cfg(unix)]
    return std::os::unix::fs::MetadataExt::mode(metadata) & 0o7777;
    #[cfg(not(unix))]
    return metadata.permissions().readonly().into();
}

/// Creates a file that only the user can read.
pub(super) fn create_private(path: &Path) -> io::Result<File> {
    let mut options = File::options();
    #[cfg(unix)]
    std::os::unix::fs::OpenOptionsExt::mode(&mut options, 0o600);
    options.write(true).create_new(true).open(path)
}

/// Whether the file with this `metadata` belongs to the owner of the file at `path`.
pub(super) fn have_same_owner(metadata: &Metadata, path: &Path) -> bool {
    path.metadata().is_ok_and(|other| system::owner(metadata) == system::owner(&other))
}

/// Gives the owner all rights to `path`, if its `metadata` are those of a directory.
pub(super) fn make_accessible(path: &Path, metadata: &Metadata) -> io::Result<()> {
    if metadata.is_dir() && system::accessible(metadata) != metadata.permissions() {
        fs::set_permissions(path, system::accessible(metadata))?;
    }
    Ok(())
}

/// Adds `path` and all below it to `found`. Each directory is made accessible, and is listed with its earlier metadata.
fn list(path: PathBuf, metadata: Metadata, found: &mut BTreeMap<PathBuf, Metadata>) -> io::Result<()> {
    if metadata.is_dir() {
        make_accessible(&path, &metadata)?;
        for entry in fs::read_dir(&path)? {
            entry.and_then(|entry| list(entry.path(), entry.metadata()?, found))?;
        }
    }
    found.insert(path, metadata);
    Ok(())
}

/// Like `fs::remove_dir_all`, but also for a tree with read-only directories.
pub(in super::super) fn remove_tree(root: &Path) -> io::Result<()> {
    fs::remove_dir_all(root).or_else(|_| {
        list(root.to_owned(), root.symlink_metadata()?, &mut BTreeMap::new())?;
        fs::remove_dir_all(root)
    })
}

fn have_same_contents(first: &Path, second: &Path) -> io::Result<bool> {
    let reader = |path| File::open(path).map(|file| BufReader::with_capacity(64 << 10, file));
    let (mut first, mut second) = (reader(first)?, reader(second)?);
    loop {
        let (a, b) = (first.fill_buf()?, second.fill_buf()?);
        let length = a.len().min(b.len());
        if length == 0 || a[..length] != b[..length] {
            return Ok(a.is_empty() && b.is_empty());
        }
        first.consume(length);
        second.consume(length);
    }
}

impl Entry {
    /// Whether the file that is `now` at `path` can stay. A hard link can stay only if the file that it names can.
    fn matches(&self, path: &Path, now: &Metadata, found: &BTreeMap<PathBuf, Metadata>) -> bool {
        match &self.kind {
            Kind::Directory => now.is_dir(),
            Kind::Symlink(target) => path.read_link().is_ok_and(|it| it == *target),
            Kind::HardLink(file) => found.get(file).is_some_and(|file| identity(file) == identity(now)),
            Kind::File { .. } if self.stamp == Some(stamp(now)) => true,
            Kind::File { original, names } => {
                let has_contents = || match original {
                    Some(original) => have_same_contents(path, original).unwrap_or(false),
                    None => now.len() == 0,
                };
                now.is_file()
                    && identity(now).names == *names
                    && permission_bits(now) == permission_bits(&self.source)
                    && has_contents()
            }
        }
    }

    fn create(&self, path: &Path) -> io::Result<()> {
        match &self.kind {
            Kind::Directory => fs::create_dir(path),
            Kind::Symlink(target) => system::symlink(target, path),
            Kind::HardLink(file) => fs::hard_link(file, path),
            Kind::File { original, .. } => {
                let mut file = create_private(path)?;
                original.as_ref().map(|original| io::copy(&mut File::open(original)?, &mut file)).transpose()?;
                file.set_modified(self.source.modified()?)?;
                file.set_permissions(self.source.permissions())
            }
        }
    }

    /// Restores the modification time of a file whose contents are unchanged. Remembers its stamp, so that later resets need not
    /// compare the contents, unless the file has changed within the last [`CLOCK_TICK`].
    fn keep_file(&mut self, path: &Path, now: &Metadata, start: SystemTime) -> io::Result<()> {
        if now.modified()? != self.source.modified()? {
            return File::open(path)?.set_modified(self.source.modified()?);
        }
        self.stamp = Some(stamp(now)).filter(|stamp| stamp.status_changed + CLOCK_TICK < start);
        Ok(())
    }
}

/// Makes the tree at `root` match the `entries`.
pub(super) fn reset(root: &Path, entries: &mut BTreeMap<PathBuf, Entry>) -> io::Result<()> {
    let (start, mut found) = (SystemTime::now(), BTreeMap::new());
    list(root.to_owned(), root.symlink_metadata()?, &mut found)?;
    let is_link = |entry: &Entry| matches!(entry.kind, Kind::HardLink(_));
    // Hard links come after the files that they name, both here and below.
    for links in [false, true] {
        let is_wrong = |(path, now): &(&PathBuf, &Metadata)| {
            entries.get(*path).is_none_or(|entry| is_link(entry) == links && !entry.matches(path, now, &found))
        };
        let wrong: Vec<(PathBuf, bool)> =
            found.iter().filter(is_wrong).map(|(path, now)| (path.clone(), now.is_dir())).collect();
        for (path, is_directory) in wrong.into_iter().rev() {
            if is_directory { fs::remove_dir(&path) } else { fs::remove_file(&path) }?;
            found.remove(&path);
        }
    }
    for links in [false, true] {
        for (path, entry) in entries.iter_mut().filter(|(_, entry)| is_link(entry) == links) {
            match (found.get(path), &entry.kind) {
                (None, _) => entry.create(path)?,
                (Some(now), Kind::File { .. }) => entry.keep_file(path, now, start)?,
                (Some(_), _) => {}
            }
        }
    }
    for (path, Entry { source, .. }) in entries.iter().rev().filter(|(_, it)| matches!(it.kind, Kind::Directory)) {
        let is_same = found.get(path).is_some_and(|now| now.permissions() == source.permissions());
        if !is_same || system::accessible(source) != source.permissions() {
            fs::set_permissions(path, source.permissions())?;
        }
    }
    Ok(())
}
