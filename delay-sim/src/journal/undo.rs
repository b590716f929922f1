//! Puts the paths of a journal back into their original states.

use super::{
    Leftover, leftovers_file,
    log::{DIRECTORY, Entry, FILE, LOG, SYMLINK, State},
};
use std::{
    collections::BTreeMap,
    fs::{self, File, Permissions},
    io::{self, Write as _},
    os::unix::{
        ffi::OsStrExt as _,
        fs::{PermissionsExt as _, symlink},
    },
    path::{Path, PathBuf},
    time::{Duration, UNIX_EPOCH},
};

/// The permissions with which the owner can change a file or a directory.
const OWNER: u32 = 0o700;

/// What the log says about one path.
struct History {
    original: State,
    copy: PathBuf,
    /// How the execution has left the path. `None` if that is unknown, in which case every change counts as the execution's.
    last: Option<State>,
    is_changed: bool,
    is_foreign: bool,
}

fn read(journal: &Path, log: &[u8]) -> BTreeMap<PathBuf, History> {
    let mut histories = BTreeMap::<_, History>::new();
    for (entry, path) in log.split_inclusive(|byte| *byte == 0).filter_map(Entry::parse) {
        let copy = journal.join(histories.len().to_string());
        match (entry, histories.get_mut(&path)) {
            (Entry::Original(original), _) => {
                histories.insert(
                    path,
                    History { original, copy, last: Some(original), is_changed: false, is_foreign: false },
                );
            }
            (Entry::Changing, Some(history)) => history.last = None,
            (Entry::Left(state), Some(history)) => {
                (history.last, history.is_changed) = (Some(state), history.is_changed || state != history.original);
            }
            (Entry::Foreign, Some(history)) => history.is_foreign = true,
            (_, None) => {}
        }
    }
    histories
}

fn set_mode(path: &Path, mode: u32) -> io::Result<()> {
    fs::set_permissions(path, Permissions::from_mode(mode))
}

impl History {
    /// Two writes within one tick of the kernel's clock leave the same time, so the contents of a file are compared too.
    fn is_original(&self, path: &Path, now: State) -> bool {
        now == self.original
            && (now.kind() != FILE
                || fs::read(&self.copy).ok().is_none_or(|copy| fs::read(path).is_ok_and(|it| it == copy)))
    }

    /// Removes what is at `path`, unless that can be restored in place. A file that is restored in place keeps its other names.
    fn clear(&self, path: &Path, now: State) -> io::Result<()> {
        let Self { original, copy, .. } = self;
        if original.exists() && original.kind() != DIRECTORY && copy.symlink_metadata().is_err() {
            return Err(io::Error::other("there is no copy of it, as for a file of more than 64 MiB"));
        }
        match now.kind() {
            DIRECTORY | FILE if (now.kind(), now.inode) == (original.kind(), original.inode) => Ok(()),
            DIRECTORY => fs::remove_dir(path),
            _ if now.exists() => fs::remove_file(path),
            _ => Ok(()),
        }
    }

    fn restore(&self, path: &Path) -> io::Result<()> {
        match self.original.kind() {
            DIRECTORY if !path.is_dir() => fs::create_dir(path),
            SYMLINK => symlink(fs::read_link(&self.copy)?, path),
            FILE => {
                let mut file = File::create(path)?;
                io::copy(&mut File::open(&self.copy)?, &mut file)?;
                // Otherwise cargo would build a crate again whose source a test has changed.
                file.set_modified(UNIX_EPOCH + Duration::from_nanos(self.original.modified))
            }
            _ => Ok(()),
        }
    }
}

/// Undoes the changes to the paths that `is_undone` selects, and deletes the `journal`. Returns what could not be undone.
pub fn undo(journal: &Path, is_undone: impl Fn(&Path) -> bool) -> Vec<Leftover> {
    let Ok(log) = fs::read(journal.join(LOG)) else { return Vec::new() };
    let (mut changed, mut leftovers) = (Vec::new(), Vec::new());
    for (path, history) in read(journal, &log).into_iter().filter(|(path, _)| is_undone(path)) {
        let now = State::of(&path);
        if history.is_original(&path, now) {
            continue;
        }
        if !history.is_foreign && history.last.is_none_or(|last| last == now) {
            changed.push((path, history, now, Ok(())));
        } else if history.is_changed {
            let is_shared_file = (history.original.kind(), now.kind()) == (FILE, FILE);
            leftovers.push(Leftover { path, reason: "another process has changed it too".to_owned(), is_shared_file });
        }
    }
    let has_mode = |state: State| matches!(state.kind(), DIRECTORY | FILE);
    // The paths are sorted, so a directory comes before its entries. A file that is only removed keeps its mode for its other names.
    for (path, history, now, _) in &changed {
        if now.kind() == DIRECTORY || has_mode(*now) && now.inode == history.original.inode {
            // A path whose mode cannot be changed may be writable all the same.
            _ = set_mode(path, now.mode | OWNER);
        }
    }
    for (path, history, now, result) in changed.iter_mut().rev() {
        *result = history.clear(path, *now);
    }
    for (path, history, _, result) in changed.iter_mut().filter(|(.., result)| result.is_ok()) {
        *result = history.restore(path);
    }
    for (path, history, now, result) in changed.into_iter().rev() {
        let state = if result.is_ok() { history.original } else { now };
        let needs_mode = has_mode(state) && State::of(&path).mode != state.mode;
        if let Err(error) = result.and(if needs_mode { set_mode(&path, state.mode) } else { Ok(()) }) {
            let is_occupied = error.kind() == io::ErrorKind::DirectoryNotEmpty;
            let reason = if is_occupied { "it has files of another process".to_owned() } else { error.to_string() };
            leftovers.push(Leftover { path, reason, is_shared_file: false });
        }
    }
    // A journal that stays would be undone again, which changes nothing.
    _ = fs::remove_dir_all(journal);
    publish(journal, &leftovers);
    leftovers
}

/// Tells the later executions of all tests which paths they must not be blamed for.
fn publish(journal: &Path, leftovers: &[Leftover]) {
    for Leftover { path, .. } in leftovers.iter().filter(|leftover| !leftover.is_shared_file) {
        let file = File::options().create(true).append(true).open(leftovers_file(journal));
        // The caller names the leftover to the user in any case.
        _ = file.and_then(|mut file| file.write_all(&[path.as_os_str().as_bytes(), b"\0"].concat()));
    }
}
