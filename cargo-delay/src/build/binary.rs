//! A test binary, and how to start it as cargo would.

use crate::build::cargo_config::CargoConfig;
use cargo_metadata::camino::Utf8PathBuf;
use std::{
    ffi::{OsStr, OsString},
    process::Command,
};

/// A built test binary and how to start it.
#[derive(Debug, Clone, Default)]
pub(crate) struct TestBinary {
    /// As cargo nextest names it: `package`, `package::test`, `package::bin/name`.
    pub(crate) id: String,
    /// The executable.
    pub(crate) path: Utf8PathBuf,
    /// The package's name.
    pub(crate) package: String,
    pub(crate) config: CargoConfig,
    /// The package's directory.
    pub(crate) directory: Utf8PathBuf,
    /// The variables that cargo would set for it.
    pub(crate) variables: Vec<(String, OsString)>,
}

impl TestBinary {
    /// The name of the binary's crate, which is its file name without cargo's hash.
    pub(crate) fn crate_name(&self) -> &str {
        self.path.file_name().and_then(|name| name.rsplit_once('-')).unwrap_or_default().0
    }

    /// A binary that is known by its name only.
    pub(crate) fn named(id: &str, package: &str) -> Self {
        Self { id: id.to_owned(), package: package.to_owned(), ..Self::default() }
    }

    /// A command that starts the binary as cargo would.
    pub(crate) fn command(&self) -> Command {
        let Self { id: _, path, package: _, config, directory, variables } = self;
        let mut command = config.command(path.as_std_path());
        command.current_dir(directory).envs(variables.iter().map(|(name, value)| (name, value)));
        command
    }
}

/// A command that starts `program` in the directory and environment of `plain`.
pub(crate) fn in_place_of(plain: &Command, program: &OsStr) -> Command {
    let mut command = Command::new(program);
    command.envs(plain.get_envs().filter_map(|(name, value)| Some((name, value?))));
    if let Some(directory) = plain.get_current_dir() {
        command.current_dir(directory);
    }
    command
}
