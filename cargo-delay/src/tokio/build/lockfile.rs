//! Leaves `Cargo.lock` as it was, although the build may create it or need a newer tokio.

use super::{patch::OLDEST_MINOR, write};
use crate::{cargo_args::CargoArgs, error::Error, interrupt::Interrupt, workspace::cargo};
use std::{
    fs, io,
    path::{Path, PathBuf},
    process::Command,
};

/// Puts the file back when dropped.
pub(super) struct Lockfile {
    path: PathBuf,
    original: Option<Vec<u8>>,
    /// Copies from before and after tokio was raised, for the run after one that was killed.
    before: PathBuf,
    after: PathBuf,
}

impl Lockfile {
    pub(super) fn save(root: &Path, directory: &Path) -> io::Result<Self> {
        let (path, before, after) =
            (root.join("Cargo.lock"), directory.join("Cargo.lock.before"), directory.join("Cargo.lock.after"));
        let mut original = if path.exists() { Some(fs::read(&path)?) } else { None };
        if original.is_some() && original == fs::read(&after).ok() {
            original = Some(fs::read(&before)?);
        }
        // Ctrl-C now ends only cargo, and this process returns through `drop`.
        Interrupt::listen().map_err(io::Error::other)?;
        Ok(Self { path, original, before, after })
    }

    pub(super) fn raise_tokio(&mut self, arguments: &CargoArgs) -> Result<(), Error> {
        let Some(version) = self.old_tokio() else { return Ok(()) };
        let unusable = |error| Error::File { path: self.path.clone(), error };
        eprintln!(
            "note: tokio {version} is older than 1.{OLDEST_MINOR}, so this run uses a newer one and then restores Cargo.lock"
        );
        write(&self.before, self.original.as_deref().unwrap_or_default()).map_err(unusable)?;
        // As few changes as possible first.
        let tokio = format!("tokio@{version}");
        for packages in [&[&tokio, "--recursive"][..], &[]] {
            let mut update = Command::new(cargo());
            update.args(["update", "--quiet"]).args(packages).args(arguments.unlocked_words());
            update.arg("--manifest-path").arg(self.path.with_extension("toml")).status().map_err(unusable)?;
            fs::copy(&self.path, &self.after).map_err(unusable)?;
            if self.old_tokio().is_none() {
                return Ok(());
            }
        }
        Err(Error::Usage(format!("cargo cannot update tokio {version}; --tokio needs 1.{OLDEST_MINOR} or newer")))
    }

    fn old_tokio(&self) -> Option<String> {
        let text = fs::read_to_string(&self.path).ok()?.replace('\r', "");
        let (rest, _) = text.split_once("name = \"tokio\"\nversion = \"1.")?.1.split_once('"')?;
        (rest.split('.').next()?.parse::<u32>().ok()? < OLDEST_MINOR).then(|| format!("1.{rest}"))
    }
}

impl Drop for Lockfile {
    fn drop(&mut self) {
        let restored = match &self.original {
            original if *original == fs::read(&self.path).ok() => Ok(()),
            Some(original) => fs::write(&self.path, original),
            None => fs::remove_file(&self.path),
        };
        match restored {
            Ok(()) => drop(fs::remove_file(&self.after)),
            Err(error) => eprintln!("warning: cannot restore {}: {error}", self.path.display()),
        }
    }
}
