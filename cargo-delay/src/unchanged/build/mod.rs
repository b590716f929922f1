//! Builds the simulator, and the user's tests against it, in a target directory of their own. Start with `build` in this file, then read
//! `rustc.rs`, which instruments the code under test, and `patch.rs`, which adds hooks to a copy of tokio.

mod dep_info;
mod executables;
pub(super) mod fast;
mod libraries;
pub(crate) mod lockfile;
pub(super) mod memory;
mod optimise;
mod patch;
mod probe;
pub(crate) mod rustc;
mod simulator;

use crate::{
    build::{self, binary::TestBinary, instrument, kind::BuildKind, workspace::Workspace, wrapped::Wrapped},
    cli::{OutputArgs, cargo::CargoArgs},
    exit::error::Error,
    suite::job::Outputs,
};
use cargo_metadata::Artifact;
use executables::Executables;
use lockfile::Lockfile;
use rustc::DIRECTORY_ENV;
use simulator::Simulator;
use std::{
    collections::BTreeSet,
    ffi::OsString,
    path::{Path, PathBuf},
};

/// The result of a build.
pub(super) struct Built {
    pub(super) binaries: Vec<TestBinary>,
    /// The file that lists the workspace's executables, if the build has any.
    pub(super) executables: Option<PathBuf>,
    pub(super) outputs: Outputs,
    /// The locked version of tokio, if the binaries have a newer one.
    pub(super) replaced_tokio: Option<String>,
    /// The crates that are optimised. `None` in the build for `--check-memory`, which optimises no crate.
    pub(super) hot_crates: Option<BTreeSet<String>>,
    /// The names of all libraries in the build.
    pub(super) libraries: Vec<String>,
    /// In a build for `--check-memory`: whether std has its hooks, or else why not.
    pub(super) memory_hooks: Option<Result<(), String>>,
}

/// The outputs of a build that has put these `programs` below the directory `built`.
fn outputs<'a>(workspace: &Workspace, built: &Path, programs: impl Iterator<Item = &'a Artifact>) -> Outputs {
    let triple = workspace.config.names_target.then_some(Path::new(&workspace.config.target));
    let cargos = |directory: &Path| directory.iter().chain(triple.iter().flat_map(|it| it.iter())).collect();
    Outputs {
        built: built.to_owned(),
        simulator: PathBuf::new(),
        for_tests: cargos(workspace.build_directory()),
        for_programs: cargos(workspace.target_directory()),
        programs: programs.filter_map(|it| Some(it.executable.clone()?.into())).collect(),
        new_lockfile: None,
    }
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
    // The compiler flags contain the path of the simulator's directory, so moving that directory has to cause a rebuild.
    let stamp = |directory: &Path| format!("{}\n{:?}\n{}", rustc::REVISION, rustc::flags(directory), patch::stamp());
    let wrapped @ Wrapped { directory, toolchain, .. } = &Wrapped::lock(workspace, ".tokio", DIRECTORY_ENV, stamp)?;
    let moved_lockfile = workspace.config.lockfile.clone();
    let lockfile = Lockfile::prepare(workspace.root().as_std_path(), moved_lockfile, directory, arguments)?;
    let memory_hooks = arguments.checks_memory.then(|| memory::prepare_std(directory, &workspace.config, toolchain));
    let kind = if memory_hooks == Some(Ok(())) { BuildKind::Memory } else { BuildKind::Ordinary };
    let listed = arguments.slow.crates.iter().try_for_each(|krate| optimise::add_to_list(directory, krate));
    listed.map_err(|error| Error::File { path: directory.clone(), error })?;
    let cargo = |kind: BuildKind, arguments: &CargoArgs| {
        let mut command = wrapped.cargo(packages, arguments, output);
        kind.select(&mut command, arguments);
        command.env(rustc::HOST_FLAGS_ENV, workspace.config.host_rustflags.join(rustc::FLAG_SEPARATOR));
        command.envs(libraries::variables());
        command.envs(optimise::listed(directory).iter().map(|krate| (optimise::variable(krate), optimise::HOT)));
        command
    };
    let simulator = Simulator { directory, config: &workspace.config, toolchain, arguments };
    let products =
        kind.with_heartbeat(output, || simulator.build_beside(output, || build::run_cargo(cargo(kind, arguments))))?;
    // The proof comes last, because the probe needs the simulator.
    wrapped.prove(&probe::PROBE, arguments, &[(&optimise::variable(probe::HOT_CRATE), optimise::HOT)])?;
    let mut examples = products.examples.clone();
    // With these options, `cargo test` builds an example only as a test. A test that starts the example would find an outdated one.
    if let Some(only_examples) = arguments.only_examples() {
        examples.extend(build::run_cargo(build::as_build(&cargo(kind, &only_examples)))?.examples);
    }
    let outputs = outputs(workspace, &directory.join("build").join(target), products.programs.iter().chain(&examples));
    let mut binaries = build::binaries(workspace, &products, arguments, |_| true);
    // The unit tests of a macro are built for the host, without the simulator.
    for binary in binaries.extract_if(.., |binary| !binary.path.starts_with(directory.join("build").join(target))) {
        if !output.quiet {
            eprintln!("note: {} is a procedural macro, whose unit tests are left out", binary.id);
        }
    }
    // The fast build replaces the executables at cargo's paths, so they are read before that.
    let libraries: Vec<String> = products.libraries.keys().cloned().collect();
    let executables = Executables { workspace, kind, libraries: &libraries }.prepare(&products.programs)?;
    let slow: Vec<_> = binaries.iter().filter(|binary| arguments.slow.binaries.contains(&binary.id)).collect();
    let build_fast = || {
        fast::build(&Executables { workspace, kind: BuildKind::Fast, libraries: &libraries }, &slow, arguments, |it| {
            cargo(BuildKind::Fast, it)
        })
    };
    if !slow.is_empty() && BuildKind::Fast.with_heartbeat(output, build_fast).is_err() {
        eprintln!("warning: the fast build has failed, so random incidents run in the ordinary build, which is slower");
        // If the user's profile sets the codegen units of all packages, the fast build has replaced the ordinary binary.
        build::run_cargo(cargo(kind, arguments))?;
    }
    // The snapshots of these tests are the user's own, so insta's diff is the best account of a failure.
    for binary in &mut binaries {
        binary.variables.retain(|(name, _)| name != build::INSTA_OUTPUT);
    }
    Ok(Built {
        binaries,
        replaced_tokio: lockfile.replaced_tokio.clone(),
        // The build may have added to the list.
        hot_crates: (kind == BuildKind::Ordinary).then(|| optimise::listed(directory)),
        libraries,
        executables,
        outputs: Outputs {
            simulator: directory.join(rustc::LIBRARY),
            new_lockfile: lockfile.keep_if_new()?,
            ..outputs
        },
        memory_hooks,
    })
}
