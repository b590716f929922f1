//! The parts of the settings file `.config/delay.toml` that both the command and the harness of a `#[delay_test]` read.

pub mod filterset;

use serde::Deserialize;
use std::{
    env,
    path::{Path, PathBuf},
};

/// From the workspace's directory, beside nextest's file.
pub const FILE: &str = ".config/delay.toml";

/// An entry of `disposable-paths`, with a leading `~` expanded.
#[derive(Debug, Clone, Deserialize)]
#[serde(try_from = "PathBuf")]
pub struct DisposablePath(PathBuf);

impl DisposablePath {
    /// The absolute path. A relative one begins at the directory `workspace`.
    pub fn absolute(&self, workspace: &Path) -> PathBuf {
        workspace.join(&self.0)
    }
}

impl TryFrom<PathBuf> for DisposablePath {
    type Error = &'static str;

    fn try_from(path: PathBuf) -> Result<Self, Self::Error> {
        match path.strip_prefix("~") {
            Ok(below) => env::home_dir().map(|home| Self(home.join(below))).ok_or("the home directory is unknown"),
            Err(_) if path.as_os_str().is_empty() => Err("expected a path; \".\" stands for the whole workspace"),
            Err(_) => Ok(Self(path)),
        }
    }
}

/// Whether a `message` shows an error that Landlock returns for a change outside the writable paths. `disposable-paths` may then be the
/// remedy. The errors are `EACCES`, and `EXDEV` for a refused rename or link, as std and the C library word them.
pub fn shows_refused_change(message: &str) -> bool {
    const ERRORS: [&str; 6] = [
        "permissiondenied",
        "permission denied",
        "os error 13)",
        "crossesdevices",
        "cross-device link",
        "os error 18)",
    ];
    let message = message.to_lowercase();
    ERRORS.iter().any(|error| message.contains(error))
}
