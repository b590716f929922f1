//! Copies the parts of the workspace that a test changes.
//!
//! A workspace can be huge, and a test changes little of it. So the copy has only the directories on the way to each changed path.
//! The other subdirectories and the large files in those directories are *holes*, which the test reads in the real workspace.
//! The simulator ends an execution before the execution changes anything in a hole, and that hole is then filled.
//!
//! Each file is copied twice: to an *original* that never changes, and from there to the tree that the test sees (`reset.rs`).

use super::reset::{self, Entry, Kind, identity};
use delay_sim::places::{PartialCopy, Place, Places, moved};
use std::{
    collections::BTreeMap,
    fs::{self, Metadata},
    io,
    path::{Path, PathBuf},
};

const BYTES_MAX: u64 = 2 << 30;
const ENTRIES_MAX: usize = 100_000;

/// A larger file is a hole until the test changes it.
const SMALL_FILE_BYTES: u64 = 256 << 10;

/// Each request for a missing path restarts the test. To limit those restarts, a request also copies the subdirectories around its
/// path, and that area grows by one level of parent directories after this many requests.
const REQUESTS_PER_LEVEL: usize = 4;

pub(super) struct WorkspaceCopy {
    /// Holds the tree and the originals, and is removed with this value.
    directory: PathBuf,
    places: Places,
    pub(super) description: PartialCopy,
    /// By their paths in the copy, so each directory comes before its contents.
    entries: BTreeMap<PathBuf, Entry>,
    originals: usize,
    bytes: u64,
    requests: usize,
    filled_holes: usize,
}

impl WorkspaceCopy {
    /// A copy below `parent` in which the whole workspace is a hole. `cause` is the first path that the test changes.
    pub(super) fn new(parent: &Path, places: &Places, cause: &Path) -> io::Result<Self> {
        let directory = parent.join("copy");
        // An earlier process of this test may have been killed before it could remove its copy.
        _ = reset::remove_tree(&directory);
        let description = PartialCopy { root: directory.join("tree"), cause: cause.to_owned(), holes: [].into() };
        fs::create_dir_all(&description.root)?;
        let (entries, originals, bytes, requests, filled_holes) = Default::default();
        let mut copy =
            Self { directory, places: places.clone(), description, entries, originals, bytes, requests, filled_holes };
        copy.add(&places.workspace, places.workspace.metadata()?).map(|()| copy)
    }

    /// Puts the tree back into its first state. Returns whether any name, content or permission had changed.
    pub(super) fn reset(&mut self) -> io::Result<bool> {
        reset::reset(&self.description.root, &mut self.entries)
    }

    /// Copies what an execution needs in order to change the `wanted` path of the workspace.
    pub(super) fn extend(&mut self, wanted: &Path) -> io::Result<()> {
        let filled_before = self.filled_holes;
        if self.description.lacks(wanted) {
            self.fill_way_to(wanted)?;
        } else {
            // The execution is about to rename or remove a directory.
            self.fill_below(wanted, |_| true)?;
        }
        if self.filled_holes == filled_before {
            return Err(io::Error::other("it contains the target directory or a disposable path"));
        }
        let levels = self.requests / REQUESTS_PER_LEVEL;
        let above = wanted.ancestors().skip(1).take(levels).take_while(|path| *path != self.places.workspace).last();
        if let Some(directory) = above {
            self.fill_below(directory, Metadata::is_dir)?;
        }
        self.requests += 1;
        self.reset().map(drop)
    }

    /// The path in the copy that stands for a `path` of the workspace.
    fn in_copy(&self, path: &Path) -> PathBuf {
        moved(path, &self.places.workspace, &self.description.root).expect("only the workspace is copied")
    }

    fn fill_way_to(&mut self, path: &Path) -> io::Result<()> {
        let ancestors: Vec<&Path> = path.ancestors().collect();
        ancestors.into_iter().rev().try_for_each(|ancestor| self.fill(ancestor))
    }

    /// Fills the holes below `path` that are `wanted`, and the new holes that this uncovers.
    fn fill_below(&mut self, path: &Path, wanted: impl Fn(&Metadata) -> bool) -> io::Result<()> {
        loop {
            let (filled_before, is_wanted) =
                (self.filled_holes, |hole: &&PathBuf| wanted(&self.entries[&self.in_copy(hole)].source));
            let holes: Vec<PathBuf> = self.description.holes_in(path).filter(is_wanted).cloned().collect();
            holes.iter().try_for_each(|hole| self.fill(hole))?;
            if self.filled_holes == filled_before {
                return Ok(());
            }
        }
    }

    /// Fills the hole at `path`, if there is one. The subdirectories and the large files of a directory become new holes.
    fn fill(&mut self, path: &Path) -> io::Result<()> {
        if self.places.of(path) != Place::Workspace || !self.description.holes.remove(path) {
            return Ok(());
        }
        self.filled_holes += 1;
        let source = match path.symlink_metadata() {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                self.entries.remove(&self.in_copy(path));
                return Ok(());
            }
            source => source?,
        };
        if source.is_dir() {
            for entry in fs::read_dir(path)? {
                // Another process may remove an entry at any time.
                let Ok((path, source)) = entry.and_then(|it| Ok((it.path(), it.metadata()?))) else { continue };
                self.add(&path, source)?;
            }
            self.insert(path, Kind::Directory, source)
        } else if source.is_file() {
            self.copy_with_links(path, source)
        } else {
            // A socket or a pipe cannot be copied. The test is about to remove or rename it, for which an empty file will do.
            Ok(())
        }
    }

    /// Adds an entry of a directory that is being filled: as a copy if that is cheap, and otherwise as a hole.
    fn add(&mut self, path: &Path, source: Metadata) -> io::Result<()> {
        let is_small = source.is_file() && source.len() <= SMALL_FILE_BYTES && identity(&source).names == 1;
        let kind = match () {
            () if self.places.of(path) != Place::Workspace => None,
            () if source.is_symlink() => path.read_link().ok().map(Kind::Symlink),
            // A file that cannot be copied only matters if the test changes it.
            () if is_small => {
                self.save_original(path, &source).ok().map(|it| Kind::File { original: Some(it), names: 1 })
            }
            () => None,
        };
        let kind = kind.unwrap_or_else(|| {
            self.description.holes.insert(path.to_owned());
            if source.is_dir() { Kind::Directory } else { Kind::File { original: None, names: 1 } }
        });
        self.insert(path, kind, source)
    }

    fn insert(&mut self, path: &Path, kind: Kind, source: Metadata) -> io::Result<()> {
        self.entries.insert(self.in_copy(path), Entry { kind, source, stamp: None });
        if self.entries.len() > ENTRIES_MAX {
            return Err(io::Error::other(format!("it would have more than {ENTRIES_MAX} files")));
        }
        Ok(())
    }

    fn save_original(&mut self, path: &Path, source: &Metadata) -> io::Result<PathBuf> {
        if self.bytes + source.len() > BYTES_MAX {
            return Err(io::Error::other(format!("it would take more than {} GiB", BYTES_MAX >> 30)));
        }
        self.originals += 1;
        let original = self.directory.join(self.originals.to_string());
        self.bytes += io::copy(&mut fs::File::open(path)?, &mut reset::create_private(&original)?)?;
        Ok(original)
    }

    /// Copies the file at `path`, and links its other names in the workspace to that copy.
    fn copy_with_links(&mut self, path: &Path, source: Metadata) -> io::Result<()> {
        let mut others = Vec::new();
        if identity(&source).names > 1 {
            self.find_names(&self.places.workspace, &source, &mut others);
            others.retain(|other| other != path);
        }
        for other in &others {
            self.fill_way_to(other.parent().unwrap_or(other))?;
            self.description.holes.remove(other);
            self.insert(other, Kind::HardLink(self.in_copy(path)), source.clone())?;
        }
        let original = Some(self.save_original(path, &source)?);
        self.insert(path, Kind::File { original, names: 1 + others.len() as u64 }, source)
    }

    /// Adds the paths of a `file` below a `directory` of the workspace to `found`.
    fn find_names(&self, directory: &Path, file: &Metadata, found: &mut Vec<PathBuf>) {
        let entries = fs::read_dir(directory).into_iter().flatten().flatten();
        for (path, metadata) in entries.filter_map(|entry| Some((entry.path(), entry.metadata().ok()?))) {
            match () {
                () if self.places.of(&path) != Place::Workspace => {}
                () if metadata.is_dir() => self.find_names(&path, file, found),
                () => found.extend((identity(&metadata) == identity(file)).then_some(path)),
            }
        }
    }
}

impl Drop for WorkspaceCopy {
    fn drop(&mut self) {
        // What is left goes with the run's temporary directory.
        _ = reset::remove_tree(&self.directory);
    }
}
