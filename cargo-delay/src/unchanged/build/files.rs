//! The directory of a build through a wrapper, and the files that we write there.

use std::{
    fs::{self, File},
    io,
    path::Path,
};

/// Makes a directory for a build through a wrapper, anew if its stamp has changed. Returns the lock that keeps other runs out.
pub(crate) fn lock_build(targets: &Path, directory: &Path, stamp: &str) -> io::Result<File> {
    if !targets.exists() {
        write(&targets.join(".gitignore"), b"*\n")?;
    }
    fs::create_dir_all(directory)?;
    let lock = File::create(directory.join("lock"))?;
    if lock.try_lock().is_err() {
        eprintln!("    Blocking waiting for another `cargo delay` to finish its build");
        lock.lock()?;
    }
    // Cargo does not notice that a wrapper has changed.
    if fs::read_to_string(directory.join("stamp")).is_ok_and(|old| old != stamp) && directory.join("build").exists() {
        fs::remove_dir_all(directory.join("build"))?;
    }
    write(&directory.join("stamp"), stamp.as_bytes())?;
    Ok(lock)
}

/// Replaces a file at once, and leaves it alone if nothing changes: cargo goes by its time.
pub(crate) fn write(path: &Path, bytes: &[u8]) -> io::Result<()> {
    if fs::read(path).is_ok_and(|old| old == bytes) {
        return Ok(());
    }
    let mut file = delay_formats::trace::temporary::beside(path)?;
    io::Write::write_all(&mut file, bytes)?;
    file.persist(path)?;
    Ok(())
}
