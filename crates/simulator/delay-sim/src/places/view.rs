//! The private view of all files: a map from the paths that the test sees to the files that stand for them.
//!
//! A path without an entry leads to the real file. The simulator ends an execution before it changes such a file, and says what it
//! [wants](Wanted). cargo-delay copies that much, and runs the schedule again. So the map never changes during an execution: a file has
//! one inode from start to end, and the kernel gives each call its usual result.

use super::{decode_path, encode_path, moved};
use std::{
    borrow::Cow,
    collections::BTreeMap,
    fmt,
    path::{Path, PathBuf},
    str::FromStr,
};

/// What the view has at one path. The node of an entry in a private directory lies in the private path of that directory.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Node {
    /// The private parent has only an empty placeholder for this entry, and the test reads the real one.
    Hole,
    /// A private directory that lacks the real directory's entries. The test still finds those by their names.
    Sparse(PathBuf),
    /// A private file, or a private directory that has a node for each entry of the real one.
    Whole(PathBuf),
}

#[derive(Clone, Default, PartialEq, Eq, Debug)]
pub struct View {
    /// The directory that holds all private paths.
    pub root: PathBuf,
    pub nodes: BTreeMap<PathBuf, Node>,
    /// The executables and the lockfile of the present build, or directories that hold them, by the paths that they have under `cargo test`.
    pub outputs: BTreeMap<PathBuf, PathBuf>,
}

impl View {
    /// The real file that the test sees at a canonical `path`, unless that path is private.
    pub fn source<'a>(&self, path: &'a Path) -> Cow<'a, Path> {
        let built = path.ancestors().find_map(|start| moved(path, start, self.outputs.get(start)?));
        built.map_or(Cow::Borrowed(path), Cow::Owned)
    }

    /// The file in [`Self::root`] that stands for a canonical `path`, if that path is private. The file need not exist.
    pub fn private(&self, path: &Path) -> Option<PathBuf> {
        let exists = |path: &Path| path.symlink_metadata().is_ok();
        match path.ancestors().find_map(|start| Some((start, self.nodes.get(start)?)))? {
            (_, Node::Hole) => None,
            (start, Node::Whole(private)) => moved(path, start, private),
            (start, Node::Sparse(private)) => {
                let name = path.strip_prefix(start).ok()?.iter().next();
                let is_real = |name| !exists(&private.join(name)) && exists(&self.source(&start.join(name)));
                moved(path, start, private).filter(|_| !name.is_some_and(is_real))
            }
        }
    }

    /// The nodes at and below `path`.
    pub fn below<'a>(&'a self, path: &'a Path) -> impl Iterator<Item = &'a Node> {
        self.nodes.range(path.to_owned()..).take_while(move |(it, _)| it.starts_with(path)).map(|(_, node)| node)
    }
}

/// How much has to be private before a call can be made.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Extent {
    /// The file or directory itself, whose contents or metadata change.
    File,
    /// The directory and the names in it, because the test lists a private directory.
    Listing,
    /// The parent, and whatever has this name, with the names in it. The name is created or removed.
    Name,
    /// The parent, and all that is at and below this path, which is renamed.
    Tree,
}

impl Extent {
    const ALL: [Self; 4] = [Self::File, Self::Listing, Self::Name, Self::Tree];
}

/// What an execution lacks in the view.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Wanted {
    pub path: PathBuf,
    pub extent: Extent,
}

impl fmt::Display for Wanted {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.extent as usize, encode_path(&self.path))
    }
}

impl FromStr for Wanted {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let (extent, path) = text.split_once(':').ok_or(())?;
        let extent = extent.parse().ok().and_then(|index: usize| Extent::ALL.get(index));
        Ok(Self { path: decode_path(path).ok_or(())?, extent: *extent.ok_or(())? })
    }
}
