//! Reads a test's `disposable-paths` from the settings file. The command checks the file's other keys.
//!
//! Invariant: an entry counts only if its filter is certain to select the test.

use super::{Confined, package};
use delay_formats::settings_file::{
    DisposablePath, FILE,
    filterset::{Filterset, Subject},
};
use serde::Deserialize;
use std::{
    fs, io,
    path::{Path, PathBuf},
};

#[derive(Deserialize)]
struct File {
    #[serde(default)]
    overrides: Vec<Entry>,
}

#[derive(Deserialize)]
#[serde(rename_all = "kebab-case")]
struct Entry {
    filter: Filterset,
    #[serde(default)]
    disposable_paths: Vec<DisposablePath>,
}

/// The absolute paths. A workspace need not have the file.
pub(super) fn disposable_paths(workspace: &Path, test: &Confined<'_>) -> Result<Vec<PathBuf>, String> {
    let text = match fs::read_to_string(workspace.join(FILE)) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(Vec::new()),
        read => read.map_err(|error| error.to_string())?,
    };
    // The whole error would quote a line, which may hold the password of a server.
    let file: File = toml::from_str(&text).map_err(|error| error.message().to_owned())?;
    let ids = package::binary_ids(test.package, test.name);
    let selects = |entry: &&Entry| {
        ids.iter().all(|binary_id| entry.filter.matches(&Subject { binary_id, test: &test.name.path, members: None }))
    };
    let paths = file.overrides.iter().filter(selects).flat_map(|entry| &entry.disposable_paths);
    Ok(paths.map(|path| path.absolute(workspace)).collect())
}
