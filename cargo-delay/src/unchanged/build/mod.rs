//! Builds the simulator, and the user's tests against it, in a target directory of their own.

pub(super) mod check;
mod dep_info;
pub(super) mod fast;
mod libraries;
pub(crate) mod lockfile;
mod optimise;
mod patch;
mod probe;
pub(crate) mod rustc;
mod simulator;

use crate::{
    build::{
        self,
        binary::TestBinary,
        instrument,
        proof::Proof,
        toolchain::Toolchain,
        workspace::Workspace,
        wrapper::{self, lock_build},
    },
    cli::{OutputArgs, cargo::CargoArgs},
    exit::error::Error,
    suite::job::Optimised,
};
use lockfile::Lockfile;
use rustc::DIRECTORY_ENV;
use simulator::Simulator;
use std::{
    ffi::OsString,
    fs::File,
    io,
    path::{self, Path},
};

/// The result of a build.
pub(super) struct Built {
    pub(super) binaries: Vec<TestBinary>,
    /// The locked version of tokio, if the binaries have a newer one.
    pub(super) replaced_tokio: Option<String>,
    pub(super) optimised: Optimised,
    /// The names of all libraries in the build.
    pub(super) libraries: Vec<String>,
}

pub(super) fn build(
    workspace: &Workspace,
    packages: &[OsString],
    arguments: &CargoArgs,
    output: &OutputArgs,
) -> Result<Built, Error> {
    let target = workspace.config.target.as_str();
    if !instrument::is_supported(workspace) {
        let targets = instrument::TARGETS.join(" and ");
        return Err(Error::Usage(format!("unchanged tests can be explored on {targets}, not on {target}")));
    }
    let targets = workspace.target_directory();
    let unusable = |error| Error::File { path: targets.to_owned(), error };
    // No package can have this name, and each has a directory beside it.
    let directory = path::absolute(targets.join("delay/.tokio")).map_err(unusable)?;
    let toolchain = Toolchain::of(&workspace.config)?;
    let _lock = prepare(targets, &directory, &toolchain).map_err(unusable)?;
    let moved_lockfile = workspace.config.lockfile.clone().filter(|_| toolchain.can_move_lockfile());
    let lockfile = Lockfile::prepare(workspace.root().as_std_path(), moved_lockfile, &directory, arguments)?;
    let variables = wrapper::variables(DIRECTORY_ENV, &directory, &workspace.config, &toolchain).map_err(unusable)?;
    let cargo = |arguments: &CargoArgs| {
        // With `--target` the wrapper can tell build scripts and macros from the code under test.
        let mut command = build::command(packages, &arguments.building_for(target, &directory.join("build")), output);
        command.envs(variables.clone());
        command.env(rustc::HOST_FLAGS_ENV, workspace.config.host_rustflags.join(rustc::FLAG_SEPARATOR));
        command.envs(libraries::variables());
        let hot = Optimised::read(optimise::list(&directory)).crates;
        command.envs(hot.iter().map(|krate| (optimise::variable(krate), optimise::HOT)));
        command
    };
    let simulator = Simulator { directory: &directory, config: &workspace.config, toolchain: &toolchain, arguments };
    let products = simulator.build_beside(output, || build::run_cargo(cargo(arguments)))?;
    // The proof comes last, because the probe needs the simulator.
    Proof { workspace, arguments, toolchain: &toolchain, directory: &directory }.ensure(&probe::PROBE, |cargo| {
        cargo.envs(variables.clone()).env(optimise::variable(probe::HOT_CRATE), optimise::HOT);
    })?;
    let mut binaries = build::binaries(workspace, &products, arguments, |_| true);
    // The unit tests of a macro are built for the host, without the simulator.
    for binary in binaries.extract_if(.., |binary| !binary.path.starts_with(directory.join("build").join(target))) {
        if !output.quiet {
            eprintln!("note: {} is a procedural macro, whose unit tests are left out", binary.id);
        }
    }
    let slow: Vec<_> = binaries.iter().filter(|binary| arguments.fast_binaries.contains(&binary.id)).collect();
    if !slow.is_empty() && fast::build(workspace, &slow, arguments, cargo).is_err() {
        eprintln!("warning: the fast build has failed, so random incidents run in the ordinary build, which is slower");
    }
    // The snapshots of these tests are the user's own, so insta's diff is the best account of a failure.
    for binary in &mut binaries {
        binary.variables.retain(|(name, _)| name != build::INSTA_OUTPUT);
    }
    // The build may have added to the list.
    let optimised = Optimised::read(optimise::list(&directory));
    Ok(Built {
        binaries,
        replaced_tokio: lockfile.replaced_tokio.clone(),
        optimised,
        libraries: products.libraries.into_keys().collect(),
    })
}

/// Makes the directory of the build, and returns its lock.
fn prepare(targets: &Path, directory: &Path, toolchain: &Toolchain) -> io::Result<File> {
    // Binaries hold the path of the simulator's directory.
    let stamp = format!(
        "{toolchain:?}\n{}\n{}\n{:?}\n{}",
        rustc::REVISION,
        directory.display(),
        rustc::flags(directory),
        patch::stamp()
    );
    lock_build(targets, directory, &stamp)
}
