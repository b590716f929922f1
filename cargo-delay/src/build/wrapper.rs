//! What the builds of both engines share. In each, cargo calls this program as a wrapper of rustc, in a directory of its own.

use std::{
    env,
    ffi::OsString,
    fs::{self, File},
    io,
    path::Path,
    process::{Command, ExitCode},
};

/// Names the user's own wrapper of rustc, if there is one.
pub(crate) const WRAPPER_ENV: &str = "CARGO_DELAY_RUSTC_WRAPPER";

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

/// The argument that follows `flag` in a call of the compiler.
pub(crate) fn value<'a>(words: &'a [OsString], flag: &str) -> Option<&'a str> {
    words.windows(2).find(|pair| pair[0] == flag)?[1].to_str()
}

/// Whether a call of the compiler is for a package that cargo has found by its path.
pub(crate) fn is_local(words: &[OsString]) -> bool {
    words.iter().all(|word| word != "--cap-lints")
}

/// The call that cargo has meant, behind the user's own wrapper.
pub(crate) fn compiler_words() -> Vec<OsString> {
    let wrapper = env::var_os(WRAPPER_ENV).filter(|wrapper| !wrapper.is_empty());
    wrapper.into_iter().chain(env::args_os().skip(1)).collect()
}

pub(crate) fn run_compiler(words: &[OsString], variables: &[(&str, &str)]) -> io::Result<ExitCode> {
    let (program, arguments) = words.split_first().ok_or(io::ErrorKind::InvalidInput)?;
    let status = Command::new(program).args(arguments).envs(variables.iter().copied()).status();
    let status = status.map_err(|error| io::Error::other(format!("cannot run {}: {error}", program.display())))?;
    Ok(if status.success() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
