//! A build in which cargo calls this program as its wrapper of rustc. Each engine has one, in a directory of its own.

use super::{
    proof::{Probe, Proof},
    toolchain::Toolchain,
    workspace::Workspace,
    wrapper,
};
use crate::{
    cli::{OutputArgs, cargo::CargoArgs},
    exit::error::Error,
};
use std::{
    ffi::OsString,
    fs::File,
    path::{self, Path, PathBuf},
    process::Command,
};

/// The directory of such a build, which is locked while this value lives.
pub(crate) struct Wrapped<'a> {
    workspace: &'a Workspace,
    pub(crate) directory: PathBuf,
    pub(crate) toolchain: Toolchain,
    variables: Vec<(&'static str, OsString)>,
    _lock: File,
}

impl<'a> Wrapped<'a> {
    /// Locks the directory with this `name`, and empties it if the toolchain or the `stamp` has changed since the last build.
    ///
    /// The variable `role` tells the wrapper which engine it builds for. No package can have the `name`, since it begins with a dot.
    pub(crate) fn lock(
        workspace: &'a Workspace,
        name: &str,
        role: &'static str,
        stamp: impl Fn(&Path) -> String,
    ) -> Result<Self, Error> {
        let (targets, toolchain) = (workspace.target_directory(), Toolchain::of(&workspace.config)?);
        let unusable = |error| Error::File { path: targets.to_owned(), error };
        let directory = path::absolute(targets.join("delay").join(name)).map_err(unusable)?;
        let stamp = format!("{toolchain:?}\n{}", stamp(&directory));
        let lock = wrapper::lock_build(targets, &directory, &stamp).map_err(unusable)?;
        let variables = wrapper::variables(role, &directory, &workspace.config, &toolchain).map_err(unusable)?;
        Ok(Self { workspace, directory, toolchain, variables, _lock: lock })
    }

    /// The call of cargo that builds the tests. With `--target` the wrapper can tell build scripts and macros from the code under test.
    pub(crate) fn cargo(&self, packages: &[OsString], arguments: &CargoArgs, output: &OutputArgs) -> Command {
        let arguments = arguments.building_for(&self.workspace.config.target, &self.directory.join("build"));
        let mut command = super::command(packages, &arguments, output);
        command.envs(self.variables.clone());
        command
    }

    /// Checks that the hooks are reached with this toolchain. The `probe` is built with these further `variables`.
    pub(crate) fn prove(&self, probe: &Probe, arguments: &CargoArgs, variables: &[(&str, &str)]) -> Result<(), Error> {
        let Self { workspace, directory, toolchain, .. } = self;
        Proof { workspace, arguments, toolchain, directory }
            .ensure(probe, |cargo| _ = cargo.envs(self.variables.clone()).envs(variables.iter().copied()))
    }
}
