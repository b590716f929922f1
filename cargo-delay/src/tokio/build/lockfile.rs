//! Leaves `Cargo.lock` as it was, although the build may create it, complete it, or need a newer tokio.

use super::{patch::OLDEST_MINOR, write};
use crate::{cargo_args::CargoArgs, error::Error, interrupt::Interrupt, workspace::cargo};
use std::{
    ffi::OsStr,
    fs, io,
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

/// Puts the file back when dropped.
pub(super) struct Lockfile {
    path: PathBuf,
    /// Copies from before and after our change, on disk for the run after one that was killed. Empty stands for no file.
    before: PathBuf,
    after: PathBuf,
    /// The version of tokio that was too old, and is updated.
    pub(super) replaced_tokio: Option<String>,
}

impl Lockfile {
    /// Makes the file what the build needs.
    pub(super) fn prepare(root: &Path, directory: &Path, arguments: &CargoArgs) -> Result<Self, Error> {
        // Workspaces may share a target directory.
        let key =
            root.as_os_str().as_encoded_bytes().iter().fold(0, |key, byte| delay_sim::wire::mix(key, (*byte).into()));
        let [before, after] = ["before", "after"].map(|when| directory.join(format!("lockfiles/{key:016x}.{when}")));
        let mut lockfile = Self { path: root.join("Cargo.lock"), before, after, replaced_tokio: None };
        // Ctrl-C now ends only cargo, and this process returns through `drop`.
        Interrupt::listen()?;
        lockfile
            .restore()
            .and_then(|()| write(&lockfile.before, &lockfile.read()?))
            .map_err(|error| lockfile.unusable(error))?;
        // It resolves as a build does, so the build itself has nothing left to change.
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
                "something holds tokio at {version}; --tokio needs 1.{OLDEST_MINOR} or newer"
            ))),
            None => Ok(lockfile),
        }
    }

    fn run(&self, words: &[&str], options: &[impl AsRef<OsStr>]) -> Result<(), Error> {
        let mut command = Command::new(cargo());
        command.args(words).args(options).args(["--quiet", "--manifest-path"]).arg(self.path.with_extension("toml"));
        let status = command
            .stdout(Stdio::null())
            .status()
            .map_err(|error| Error::Process { program: "cargo".to_owned(), error })?;
        self.read().and_then(|now| write(&self.after, &now)).map_err(|error| self.unusable(error))?;
        if status.success() { Ok(()) } else { Err(Error::BuildFailed) }
    }

    fn unusable(&self, error: io::Error) -> Error {
        Error::File { path: self.path.clone(), error }
    }

    fn read(&self) -> io::Result<Vec<u8>> {
        if self.path.exists() { fs::read(&self.path) } else { Ok(Vec::new()) }
    }

    fn old_tokio(&self) -> Option<String> {
        let text = fs::read_to_string(&self.path).ok()?.replace('\r', "");
        let (rest, _) = text.split_once("name = \"tokio\"\nversion = \"1.")?.1.split_once('"')?;
        (rest.split('.').next()?.parse::<u32>().ok()? < OLDEST_MINOR).then(|| format!("1.{rest}"))
    }

    /// Undoes our change, unless somebody else has changed the file since.
    fn restore(&self) -> io::Result<()> {
        let (Ok(before), Ok(after)) = (fs::read(&self.before), fs::read(&self.after)) else { return Ok(()) };
        if before != after && self.read()? == after {
            if before.is_empty() { fs::remove_file(&self.path) } else { fs::write(&self.path, before) }?;
        }
        fs::remove_file(&self.after)
    }
}

impl Drop for Lockfile {
    fn drop(&mut self) {
        if let Err(error) = self.restore() {
            eprintln!("warning: cannot restore {} from {}: {error}", self.path.display(), self.before.display());
        }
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
            drop(Lockfile { path: path.clone(), before, after, replaced_tokio: None });
            assert_eq!(fs::read_to_string(path).ok().as_deref(), left);
        }
    }
}
