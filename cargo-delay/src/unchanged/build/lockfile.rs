//! Leaves `Cargo.lock` as it was, although the build may create it, complete it, or need a newer tokio.
//!
//! A second process does that if this one is killed, and the next run if both are.

use super::patch::OLDEST_MINOR;
use crate::{
    build::{workspace::cargo, wrapper::write},
    cli::cargo::CargoArgs,
    exit::error::Error,
    run::interrupt::Interrupt,
};
use serde::{Deserialize, Serialize};
use std::{
    env,
    ffi::OsStr,
    fs,
    io::{self, PipeWriter},
    path::{Path, PathBuf},
    process::{Child, Command, ExitCode, Stdio},
};

/// Holds [`Files`] as JSON.
pub(crate) const GUARD_ENV: &str = "CARGO_DELAY_LOCKFILE";

#[derive(Serialize, Deserialize)]
struct Files {
    path: PathBuf,
    /// Copies from before and after our change. Empty stands for no file.
    before: PathBuf,
    after: PathBuf,
}

/// Puts the file back when dropped.
pub(super) struct Lockfile {
    files: Files,
    manifest: PathBuf,
    /// A process that restores the file once nobody holds this pipe open any more.
    guard: (Child, PipeWriter),
    /// The version of tokio that was too old, and is updated.
    pub(super) replaced_tokio: Option<String>,
}

/// Waits for the end of the process that has started this one, and of its calls of cargo.
pub(crate) fn guard(files: &str) -> io::Result<ExitCode> {
    let files: Files = serde_json::from_str(files)?;
    io::copy(&mut io::stdin(), &mut io::sink())?;
    // Cargo may have written the file when nobody was left to note that.
    if !files.after.exists() {
        write(&files.after, &files.read()?)?;
    }
    files.restore().map(|()| ExitCode::SUCCESS)
}

impl Files {
    fn read(&self) -> io::Result<Vec<u8>> {
        if self.path.exists() { fs::read(&self.path) } else { Ok(Vec::new()) }
    }

    /// Undoes our change, unless somebody else has changed the file since.
    fn restore(&self) -> io::Result<()> {
        let (Ok(before), Ok(after)) = (fs::read(&self.before), fs::read(&self.after)) else { return Ok(()) };
        if before != after && self.read()? == after {
            if before.is_empty() { fs::remove_file(&self.path) } else { fs::write(&self.path, before) }?;
        }
        fs::remove_file(&self.after)
    }

    fn start_guard(&self) -> io::Result<(Child, PipeWriter)> {
        self.restore()?;
        write(&self.before, &self.read()?)?;
        let ((reader, writer), mut command) = (io::pipe()?, Command::new(env::current_exe()?));
        command.env(GUARD_ENV, serde_json::to_string(self)?).stdin(reader).stdout(Stdio::null());
        crate::run::child::detach(&mut command);
        Ok((command.spawn()?, writer))
    }
}

impl Lockfile {
    /// Makes the file what the build needs. The file is in the workspace's `root`, unless the configuration has `moved` it.
    pub(super) fn prepare(
        root: &Path,
        moved: Option<PathBuf>,
        directory: &Path,
        arguments: &CargoArgs,
    ) -> Result<Self, Error> {
        // Workspaces may share a target directory.
        let key = delay_sim::wire::mix_bytes(0, root.as_os_str().as_encoded_bytes());
        let [before, after] = ["before", "after"].map(|when| directory.join(format!("lockfiles/{key:016x}.{when}")));
        let files = Files { path: moved.unwrap_or_else(|| root.join("Cargo.lock")), before, after };
        // Ctrl-C now ends only cargo, and this process returns through `drop`.
        Interrupt::listen()?;
        let guard = files.start_guard().map_err(|error| Error::File { path: files.path.clone(), error })?;
        let mut lockfile = Self { files, manifest: root.join("Cargo.toml"), guard, replaced_tokio: None };
        // `cargo tree` resolves dependencies as a build does, so the build itself has nothing left to change.
        lockfile.run(&["tree", "--depth=0"], &arguments.metadata_words())?;
        if let Some(version) = lockfile.old_tokio() {
            eprintln!(
                "note: tokio {version} is older than 1.{OLDEST_MINOR}: this run updates it, and then restores Cargo.lock"
            );
            lockfile.run(&["update", "--recursive", &format!("tokio@{version}")], &arguments.unlocked_words())?;
            lockfile.replaced_tokio = Some(version);
        }
        match lockfile.old_tokio() {
            Some(version) => Err(Error::Usage(format!(
                "a version requirement holds tokio at {version}; the simulator needs 1.{OLDEST_MINOR} or newer"
            ))),
            None => Ok(lockfile),
        }
    }

    /// If the user has no lockfile, returns its path and that of a lasting copy of ours. `cargo test` would leave the file in place.
    pub(super) fn keep_if_new(&self) -> Result<Option<(PathBuf, PathBuf)>, Error> {
        let (Files { path, before, .. }, copy) = (&self.files, self.files.after.with_extension("lock"));
        let keep = || {
            let is_new = fs::read(before)?.is_empty();
            is_new.then(|| write(&copy, &self.files.read()?).map(|()| (path.clone(), copy.clone()))).transpose()
        };
        keep().map_err(|error| Error::File { path: path.clone(), error })
    }

    fn run(&self, words: &[&str], options: &[impl AsRef<OsStr>]) -> Result<(), Error> {
        let (Files { path, after, .. }, mut command) = (&self.files, Command::new(cargo()));
        let unusable = |error| Error::File { path: path.clone(), error };
        command.args(words).args(options).args(["--quiet", "--manifest-path"]).arg(&self.manifest);
        // Cargo holds the guard's pipe, and what it writes there is ignored.
        command.stdout(self.guard.1.try_clone().map_err(unusable)?);
        let _ = fs::remove_file(after);
        let status = command.status().map_err(|error| Error::Process { program: "cargo".to_owned(), error })?;
        self.files.read().and_then(|now| write(after, &now)).map_err(unusable)?;
        if status.success() { Ok(()) } else { Err(Error::BuildFailed) }
    }

    fn old_tokio(&self) -> Option<String> {
        let text = fs::read_to_string(&self.files.path).ok()?.replace('\r', "");
        let (rest, _) = text.split_once("name = \"tokio\"\nversion = \"1.")?.1.split_once('"')?;
        (rest.split('.').next()?.parse::<u32>().ok()? < OLDEST_MINOR).then(|| format!("1.{rest}"))
    }
}

impl Drop for Lockfile {
    fn drop(&mut self) {
        if let Err(error) = self.files.restore() {
            let Files { path, before, .. } = &self.files;
            eprintln!("warning: cannot restore {} from {}: {error}", path.display(), before.display());
        }
        let _ = self.guard.0.kill().and_then(|()| self.guard.0.wait());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_our_own_change_is_undone() {
        let directory = tempfile::tempdir().unwrap();
        for (original, now, left) in
            [("old", "ours", Some("old")), ("", "ours", None), ("old", "theirs", Some("theirs"))]
        {
            let [path, before, after] = [("lock", now), ("before", original), ("after", "ours")].map(|(name, text)| {
                fs::write(directory.path().join(name), text).unwrap();
                directory.path().join(name)
            });
            Files { path: path.clone(), before, after }.restore().unwrap();
            assert_eq!(fs::read_to_string(path).ok().as_deref(), left);
        }
    }
}
