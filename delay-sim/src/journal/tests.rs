//! Random calls on a tree of files are recorded and undone, while another writer changes some paths of that tree.

use super::{
    record::{Directories, Recorder, Target},
    undo,
};
use std::{
    collections::{BTreeMap, BTreeSet},
    env,
    fs::{self, File, Permissions},
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher},
    io::{self, Write as _},
    os::unix::fs::{MetadataExt as _, PermissionsExt as _, symlink},
    path::{Path, PathBuf},
    process,
};

const PATHS: [&str; 9] = ["a", "b", "c", "d", "e", "d/a", "d/b", "d/e", "d/e/a"];

/// A tree with two files, a directory and a link, and a recorder for that tree.
struct Sandbox {
    root: PathBuf,
    tree: PathBuf,
    journal: PathBuf,
    recorder: Recorder,
}

fn mix(seed: u64, salt: u64) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one((seed, salt))
}

/// The mode and the contents of everything below `directory`.
fn listing(directory: &Path) -> BTreeMap<PathBuf, (u32, Vec<u8>)> {
    let mut all = BTreeMap::new();
    for path in fs::read_dir(directory).unwrap().map(|entry| entry.unwrap().path()) {
        let metadata = path.symlink_metadata().unwrap();
        let link = fs::read_link(&path).map(|target| target.into_os_string().into_encoded_bytes());
        if metadata.is_dir() {
            all.extend(listing(&path));
        }
        all.insert(path.clone(), (metadata.mode(), link.or_else(|_| fs::read(&path)).unwrap_or_default()));
    }
    all
}

impl Sandbox {
    fn new(name: &str) -> Self {
        let root = env::temp_dir().canonicalize().unwrap().join(format!("journal-{name}-{}", process::id()));
        let (tree, journal, temporary) = (root.join("tree"), root.join("test/journal"), root.join("temporary"));
        for directory in [&tree.join("d"), &temporary] {
            fs::create_dir_all(directory).unwrap();
        }
        for file in ["a", "d/a"] {
            fs::write(tree.join(file), file).unwrap();
        }
        symlink(tree.join("a"), tree.join("c")).unwrap();
        let recorder = Recorder::new(Some(Directories { journal: journal.clone(), temporary }));
        Self { root, tree, journal, recorder }
    }

    fn call<T>(&mut self, target: &Target<'_>, call: impl FnOnce() -> io::Result<T>) -> Option<T> {
        let change = self.recorder.begin(target);
        let result = call();
        self.recorder.end(change, result.is_ok());
        result.ok()
    }

    fn append(&mut self, path: &Path) -> Option<()> {
        let mut file = self.call(&Target::Contents(path), || File::options().create(true).append(true).open(path))?;
        self.call(&Target::Inode(file.metadata().unwrap().ino()), || file.write_all(b"+"))
    }

    /// Returns whether the call has succeeded.
    fn random_call(&mut self, random: u64) -> bool {
        let both = [1, 2].map(|salt| self.tree.join(PATHS[mix(random, salt) as usize % PATHS.len()]));
        let ([path, other], name) = (&both, &Target::Names(&both[..1]));
        match random % 9 {
            0 => self.append(path),
            1 => self.call(&Target::Contents(path), || fs::write(path, "x")),
            2 => self.call(name, || fs::remove_file(path)),
            3 => self.call(name, || fs::create_dir(path)),
            4 => self.call(name, || fs::remove_dir(path)),
            5 => self.call(&Target::Names(&both), || fs::rename(path, other)),
            6 => self.call(&Target::Contents(path), || fs::set_permissions(path, Permissions::from_mode(0o750))),
            7 => self.call(&Target::Names(&both), || fs::hard_link(other, path)),
            _ => {
                // The process is killed during this call.
                _ = self.recorder.begin(&Target::Contents(path));
                _ = fs::write(path, "half");
                self.recorder = Recorder::default();
                return false;
            }
        }
        .is_some()
    }
}

impl Drop for Sandbox {
    fn drop(&mut self) {
        fs::remove_dir_all(&self.root).unwrap();
    }
}

#[test]
fn random_calls_that_end_anywhere_are_undone_and_other_files_stay() {
    let mut succeeded = BTreeSet::new();
    for seed in 0..500 {
        let mut sandbox = Sandbox::new("random");
        let (mut expected, foreign) = (listing(&sandbox.tree), sandbox.tree.join("foreign"));
        for random in (0..seed % 40).map(|call| mix(seed, call)) {
            succeeded.extend(sandbox.random_call(random).then_some(random % 9));
            fs::write(&foreign, random.to_string()).unwrap();
            expected.insert(foreign.clone(), (foreign.metadata().unwrap().mode(), random.to_string().into_bytes()));
            if random % 9 == 8 {
                break;
            }
        }
        assert_eq!(undo(&sandbox.journal, |_| true), [], "seed {seed}");
        assert_eq!(listing(&sandbox.tree), expected, "seed {seed}");
    }
    assert_eq!(succeeded.len(), 8);
}

#[test]
fn a_path_that_another_process_has_changed_too_stays_and_is_named() {
    let mut sandbox = Sandbox::new("shared");
    let [log, deleted, directory] = ["a", "d/a", "e"].map(|name| sandbox.tree.join(name));
    sandbox.append(&log).unwrap();
    File::options().append(true).open(&log).unwrap().write_all(b"!").unwrap();
    sandbox.append(&log).unwrap();
    sandbox.call(&Target::Names(std::slice::from_ref(&deleted)), || fs::remove_file(&deleted)).unwrap();
    fs::write(&deleted, "new").unwrap();
    sandbox.call(&Target::Names(std::slice::from_ref(&directory)), || fs::create_dir(&directory)).unwrap();
    fs::write(directory.join("theirs"), "").unwrap();

    let before = listing(&sandbox.tree);
    let left: Vec<_> = undo(&sandbox.journal, |_| true).into_iter().map(|it| (it.path, it.is_shared_file)).collect();
    assert_eq!(left, [(log.clone(), true), (deleted, true), (directory.clone(), false)]);
    assert_eq!(listing(&sandbox.tree), before);
    assert_eq!(sandbox.recorder.leftover_at(|| directory.join("new")), Some(&*directory));
    assert_eq!(sandbox.recorder.leftover_at(|| log), None);
}
