//! Builds the private view of the files, by copying what the executions of a test ask for. `delay_sim::places::view` says how the
//! simulator reads the view.
//!
//! A home directory can be huge, and a test changes little of it. So the view begins empty. It gets a copy of each file that the test
//! changes, and an empty directory for each directory in which the test creates or removes a name.
//!
//! Each file is copied twice: to an *original* that never changes, and from there to the tree that the test sees (`reset.rs`).

use super::reset::{self, Entry, Kind, identity};
use delay_sim::places::{
    Places,
    view::{Extent, Node, Wanted},
};
use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fs::{self, Metadata},
    io,
    path::{Path, PathBuf},
};

const BYTES_MAX: u64 = 2 << 30;
const ENTRIES_MAX: usize = 100_000;

/// Each request restarts the test. After this many requests below one directory, the view also copies some of the other files there.
const REQUESTS_MIN: usize = 6;

/// Only files up to this size are copied without a request, and only while the view is smaller than [`SPARE_BYTES_MAX`].
const SMALL_FILE_BYTES: u64 = 256 << 10;
const SPARE_BYTES_MAX: u64 = BYTES_MAX / 8;

/// What the view holds at one path.
enum Content {
    /// An empty file or directory, which only makes the name appear in the listing of a private directory.
    Placeholder,
    Directory {
        /// True once the view has an item for each entry of the real directory.
        is_listed: bool,
    },
    File {
        /// `None` for a socket or a pipe. The test only removes or renames those, for which an empty file will do.
        original: Option<PathBuf>,
        /// The number of its hard links in the view.
        names: u64,
    },
    Symlink(PathBuf),
    /// Another name of the file that the test sees at this path.
    HardLink(PathBuf),
}

struct Item {
    content: Content,
    /// The metadata of the user's file.
    source: Metadata,
    /// The number of the directory that holds the private file, as long as the parent of that file is not private.
    slot: usize,
}

pub(super) struct PrivateView {
    /// Holds the tree and the originals, and is removed with this value.
    directory: PathBuf,
    /// Their view has no nodes, and so leads to the user's files.
    places: Places,
    /// By the paths that the test sees, so each directory comes before its contents.
    items: BTreeMap<PathBuf, Item>,
    /// The tree as each execution has to find it, by private paths.
    entries: BTreeMap<PathBuf, Entry>,
    /// How many items have been added or changed. This also numbers the slots and the originals.
    changes: usize,
    bytes: u64,
    /// For each directory, how many requests there have been below it.
    requests: BTreeMap<PathBuf, usize>,
}

impl PrivateView {
    /// An empty view for these `places`. It owns the parent of their view's root.
    pub(super) fn new(places: &Places) -> io::Result<Self> {
        let directory = places.view.root.with_file_name("");
        // An earlier process of this test may have been killed before it could remove its view.
        _ = reset::remove_tree(&directory);
        fs::create_dir_all(&places.view.root)?;
        let (items, entries, changes, bytes, requests) = Default::default();
        Ok(Self { directory, places: places.clone(), items, entries, changes, bytes, requests })
    }

    /// Puts the tree back into its first state.
    pub(super) fn reset(&mut self) -> io::Result<()> {
        reset::reset(&self.places.view.root, &mut self.entries)
    }

    /// Copies what an execution has `wanted`, and returns the new map of the view.
    pub(super) fn extend(&mut self, wanted: &Wanted) -> io::Result<BTreeMap<PathBuf, Node>> {
        let (Wanted { path, extent }, changes_before) = (wanted, self.changes);
        if let Some(parent) = path.parent().filter(|_| matches!(extent, Extent::Name | Extent::Tree)) {
            self.copy(parent)?;
        }
        match extent {
            Extent::File => self.copy(path)?,
            Extent::Listing | Extent::Name => self.copy_and_list(path).map(drop)?,
            Extent::Tree => {
                let mut pending = vec![path.clone()];
                while let Some(next) = pending.pop() {
                    pending.extend(self.copy_and_list(&next)?);
                }
            }
        }
        if self.changes == changes_before {
            return Err(io::Error::other("another process is changing that path"));
        }
        self.copy_ahead(path);
        let nodes = self.lay_out()?;
        self.reset().map(|()| nodes)
    }

    /// Copies files near a `wanted` path if the test seems to work through a whole directory. The number of those files grows with the
    /// requests, so a large tree takes few restarts, and little is copied in vain.
    fn copy_ahead(&mut self, wanted: &Path) {
        let Places { target, shared, .. } = &self.places;
        let is_too_wide = |directory: &Path| {
            self.places.protected().chain(shared).chain([target]).any(|it| it.starts_with(directory))
        };
        let mut busiest = None;
        for directory in wanted.ancestors().skip(1).take_while(|directory| !is_too_wide(directory)) {
            let requests = self.requests.entry(directory.to_owned()).or_default();
            *requests += 1;
            busiest = busiest.or((*requests >= REQUESTS_MIN).then_some((directory, *requests)));
        }
        let Some((directory, requests)) = busiest else { return };
        let (mut pending, last_change) = (VecDeque::from([directory.to_owned()]), self.changes + requests.pow(3));
        while let Some(path) =
            pending.pop_front().filter(|_| self.changes < last_change && self.bytes < SPARE_BYTES_MAX)
        {
            // The user would own a copy, and so could change it even where the real file belongs to somebody else.
            let is_cheap =
                |it: &Metadata| it.is_dir() || it.is_file() && it.len() <= SMALL_FILE_BYTES && identity(it).names == 1;
            let is_wanted =
                self.metadata(&path).is_ok_and(|it| is_cheap(&it) && reset::have_same_owner(&it, &self.directory));
            // A file that cannot be copied only matters if the test changes it.
            if is_wanted && self.copy(&path).is_ok() {
                pending.extend(self.children(&path).unwrap_or_default());
            }
        }
    }

    fn metadata(&self, path: &Path) -> io::Result<Metadata> {
        self.places.view.source(path).symlink_metadata()
    }

    /// The paths in the real directory at `path`.
    fn children(&self, path: &Path) -> io::Result<BTreeSet<PathBuf>> {
        let outputs = self.places.view.outputs.keys().filter(|output| output.parent() == Some(path));
        let entries = fs::read_dir(self.places.view.source(path))?;
        entries.map(|entry| Ok(path.join(entry?.file_name()))).chain(outputs.cloned().map(Ok)).collect()
    }

    /// Makes `path` private. If it is a directory, gives it an item for each of its entries, and returns the paths of those.
    fn copy_and_list(&mut self, path: &Path) -> io::Result<Vec<PathBuf>> {
        self.copy(path)?;
        match self.items.get(path) {
            Some(Item { content: Content::Directory { is_listed: true }, .. }) => {}
            Some(Item { content: Content::Directory { is_listed: false }, source, .. }) => {
                let source = source.clone();
                for child in self.children(path)? {
                    // Another process may remove an entry at any time.
                    if let Some(source) = self.metadata(&child).ok().filter(|_| !self.items.contains_key(&child)) {
                        self.insert(&child, Content::Placeholder, source)?;
                    }
                }
                self.insert(path, Content::Directory { is_listed: true }, source)?;
            }
            _ => return Ok(Vec::new()),
        }
        let below = self.items.range(path.to_owned()..).map(|(it, _)| it).take_while(|it| it.starts_with(path));
        Ok(below.filter(|it| it.parent() == Some(path)).cloned().collect())
    }

    /// Makes the file or directory at `path` private, if there is one.
    fn copy(&mut self, path: &Path) -> io::Result<()> {
        if self.items.get(path).is_some_and(|item| !matches!(item.content, Content::Placeholder)) {
            return Ok(());
        }
        if self.places.of(path).is_real() || self.places.released.iter().any(|released| released == path) {
            return Err(io::Error::other(format!("{} has to stay real", self.places.shown(path))));
        }
        let source = match self.metadata(path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => {
                self.changes += usize::from(self.items.remove(path).is_some());
                return Ok(());
            }
            source => source?,
        };
        let content = match () {
            () if source.is_file() => return self.copy_with_links(path, source),
            () if source.is_dir() => Content::Directory { is_listed: false },
            () if source.is_symlink() => Content::Symlink(self.places.view.source(path).read_link()?),
            () => Content::File { original: None, names: 1 },
        };
        self.insert(path, content, source)
    }

    fn insert(&mut self, path: &Path, content: Content, source: Metadata) -> io::Result<()> {
        if self.items.len() >= ENTRIES_MAX {
            return Err(io::Error::other(format!("it would have more than {ENTRIES_MAX} files")));
        }
        self.changes += 1;
        self.items.insert(path.to_owned(), Item { content, source, slot: self.changes });
        Ok(())
    }

    /// Copies the file at `path`, and links its other names to that copy. Those are looked for in the workspace if the file lies
    /// there, and otherwise in its own directory.
    fn copy_with_links(&mut self, path: &Path, source: Metadata) -> io::Result<()> {
        if self.bytes + source.len() > BYTES_MAX {
            return Err(io::Error::other(format!("it would take more than {} GiB", BYTES_MAX >> 30)));
        }
        let original = self.directory.join(self.changes.to_string());
        self.changes += 1;
        self.bytes +=
            io::copy(&mut fs::File::open(self.places.view.source(path))?, &mut reset::create_private(&original)?)?;
        let mut others = Vec::new();
        if identity(&source).names > 1 {
            let is_in_workspace = path.starts_with(&self.places.workspace) && !path.starts_with(&self.places.target);
            let start = if is_in_workspace { &self.places.workspace } else { path.parent().unwrap_or(path) };
            self.find_names((start, is_in_workspace), &source, &mut others);
            others.retain(|other| other != path);
        }
        for other in &others {
            self.insert(other, Content::HardLink(path.to_owned()), source.clone())?;
        }
        self.insert(path, Content::File { original: Some(original), names: 1 + others.len() as u64 }, source)
    }

    /// Adds the paths of a `file` in a `directory` to `found`, and also those below that directory if the search `is_deep`.
    fn find_names(&self, (directory, is_deep): (&Path, bool), file: &Metadata, found: &mut Vec<PathBuf>) {
        for path in self.children(directory).unwrap_or_default() {
            match self.metadata(&path) {
                _ if self.places.of(&path).is_real() || path == self.places.target => {}
                Ok(metadata) if metadata.is_dir() && is_deep => self.find_names((&path, true), file, found),
                Ok(metadata) if identity(&metadata) == identity(file) => found.push(path),
                _ => {}
            }
        }
    }

    /// Gives each item its private path, and returns the map of the view. A private file keeps its name, which reports show.
    fn lay_out(&mut self) -> io::Result<BTreeMap<PathBuf, Node>> {
        let root = &self.places.view.root;
        let plain_directory = self.directory.metadata()?;
        let new_directory = || Entry { kind: Kind::Directory, source: plain_directory.clone(), stamp: None };
        let (mut paths, mut entries) =
            (BTreeMap::<&Path, PathBuf>::new(), BTreeMap::from([(root.clone(), new_directory())]));
        for (path, Item { content, slot, .. }) in &self.items {
            let is_private =
                |parent: &&Path| self.items.get(*parent).is_some_and(|it| !matches!(it.content, Content::Placeholder));
            let parent = path.parent().filter(is_private).map(|parent| paths[parent].clone());
            debug_assert!(parent.is_some() || !matches!(content, Content::Placeholder));
            let parent = parent.unwrap_or_else(|| {
                entries.insert(root.join(slot.to_string()), new_directory());
                root.join(slot.to_string())
            });
            paths.insert(path, parent.join(path.file_name().unwrap_or("root".as_ref())));
        }
        let mut nodes = BTreeMap::new();
        for (path, Item { content, source, .. }) in &self.items {
            let private = paths[&**path].clone();
            let (kind, node) = match content {
                Content::Placeholder if source.is_dir() => (Kind::Directory, Node::Hole),
                Content::Placeholder if source.is_symlink() => (Kind::Symlink("placeholder".into()), Node::Hole),
                Content::Placeholder => (Kind::File { original: None, names: 1 }, Node::Hole),
                Content::Directory { is_listed: false } => (Kind::Directory, Node::Sparse(private.clone())),
                Content::Directory { is_listed: true } => (Kind::Directory, Node::Whole(private.clone())),
                Content::File { original, names } => {
                    (Kind::File { original: original.clone(), names: *names }, Node::Whole(private.clone()))
                }
                Content::Symlink(target) => (Kind::Symlink(target.clone()), Node::Whole(private.clone())),
                Content::HardLink(file) => (Kind::HardLink(paths[&**file].clone()), Node::Whole(private.clone())),
            };
            entries.insert(private, Entry { kind, source: source.clone(), stamp: None });
            nodes.insert(path.clone(), node);
        }
        self.entries = entries;
        Ok(nodes)
    }
}

impl Drop for PrivateView {
    fn drop(&mut self) {
        // What is left goes with the run's temporary directory.
        _ = reset::remove_tree(&self.directory);
    }
}
