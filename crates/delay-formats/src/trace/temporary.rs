//! The temporary file of an atomic save, and the removal of those that a killed process left behind.
//!
//! Invariant: a save in progress holds a lock on its file. The lock ends with the process, so an unlocked file is abandoned.

use std::{
    fs::{self, File},
    io,
    path::Path,
};
use tempfile::NamedTempFile;

/// Creates a temporary file in the directory of `path`, after removing what earlier saves to `path` left there.
///
/// # Errors
/// The directory or the file cannot be created.
pub fn beside(path: &Path) -> io::Result<NamedTempFile> {
    let directory = path.parent().filter(|parent| !parent.as_os_str().is_empty()).unwrap_or(Path::new("."));
    fs::create_dir_all(directory)?;
    // Saves to other paths are left alone: shards may share a directory on a file system whose locks are local to each
    // machine. The name is hashed because it may be too long to extend.
    let prefix = format!(".delay-{:08x}-", crc32c::crc32c(path.file_name().unwrap_or_default().as_encoded_bytes()));
    remove_abandoned(directory, &prefix);
    let mut builder = tempfile::Builder::new();
    builder.prefix(&prefix).suffix(".tmp");
    // Temporary files are private by default; a saved file should follow the umask.
    #[cfg(all(unix, not(delay_portable)))]
    builder.permissions(std::os::unix::fs::PermissionsExt::from_mode(0o666));
    loop {
        let file = builder.tempfile_in(directory)?;
        // Another save may remove the file before it is locked. Where locks are not supported, none is removed.
        if file.as_file().lock().is_err() || file.path().try_exists()? {
            return Ok(file);
        }
    }
}

/// Errors are ignored: a leftover is no reason to fail a save.
fn remove_abandoned(directory: &Path, prefix: &str) {
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        if entry.file_name().as_encoded_bytes().starts_with(prefix.as_bytes())
            && entry.file_type().is_ok_and(|kind| kind.is_file())
            && let Ok(file) = File::options().write(true).open(entry.path())
            && file.try_lock().is_ok()
        {
            let _ = fs::remove_file(entry.path());
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_abandoned_saves_to_the_same_path_are_removed() {
        let directory = tempfile::tempdir().unwrap();
        let begin = |name| beside(&directory.path().join(name)).unwrap();
        let kill = |save: NamedTempFile| {
            let (file, path) = save.keep().unwrap();
            file.unlock().unwrap();
            path
        };
        let (running, other, killed) = (begin("a"), kill(begin("b")), kill(begin("a")));
        assert!(killed.exists());
        drop(begin("a"));
        assert!(!killed.exists());
        assert!(running.path().exists() && other.exists());
    }

    #[test]
    #[expect(clippy::disallowed_methods, reason = "the threads stand in for processes")]
    fn concurrent_saves_to_one_path_all_succeed() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("a");
        std::thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(|| (0..50).for_each(|_| drop(beside(&path).unwrap().persist(&path).unwrap())));
            }
        });
        assert_eq!(fs::read_dir(directory.path()).unwrap().count(), 1);
    }
}
