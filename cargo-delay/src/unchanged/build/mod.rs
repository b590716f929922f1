//! Builds the simulator, and the user's tests against it, in a target directory of their own.

pub(super) mod check;
mod dep_info;
pub(super) mod files;
pub(crate) mod lockfile;
mod patch;
pub(crate) mod rustc;

use crate::{
    binary::TestBinary,
    build,
    cargo_args::CargoArgs,
    cli::OutputArgs,
    error::Error,
    instrument::FRAME_POINTERS,
    workspace::{Workspace, cargo},
};
use files::{lock_build, write};
use lockfile::Lockfile;
use rustc::{DIRECTORY_ENV, LIBRARY};
use std::{
    env,
    ffi::OsString,
    fs::{self, File},
    io,
    path::{self, Path},
    process::Command,
};

const TARGETS: [&str; 2] = ["x86_64-unknown-linux-gnu", "aarch64-unknown-linux-gnu"];

/// The simulator is compiled by the user's toolchain, and may use all that this command does.
const RUST_VERSION: &str = env!("CARGO_PKG_RUST_VERSION");

const MANIFEST: &str = r#"
package = { name = "delay-sim", version = "0.0.0", edition = "2024" }
lib.crate-type = ["cdylib"]
features = { default = ["simulator"], simulator = [] }
dependencies.libc = "0.2.150"
profile.release = { panic = "abort", codegen-units = 1 }
lints.rust.warnings = "allow"
[workspace]
"#;

/// Whether the simulator runs where the tests of `workspace` do.
pub(crate) fn is_supported(workspace: &Workspace) -> bool {
    TARGETS.contains(&workspace.config.target.as_str())
}

/// Also returns the locked version of tokio, if the binaries have a newer one.
pub(super) fn build(
    workspace: &Workspace,
    packages: &[OsString],
    arguments: &CargoArgs,
    output: &OutputArgs,
) -> Result<(Vec<TestBinary>, Option<String>), Error> {
    let target = workspace.config.target.as_str();
    if !is_supported(workspace) {
        let targets = TARGETS.join(" and ");
        return Err(Error::Usage(format!("unchanged tests can be explored on {targets}, not on {target}")));
    }
    let targets = arguments.target_directory().unwrap_or(workspace.target_directory());
    let unusable = |error| Error::File { path: targets.to_owned(), error };
    // No package can have this name, and each has a directory beside it.
    let directory = path::absolute(targets.join("delay/.tokio")).map_err(unusable)?;
    let _lock = prepare(targets, &directory).map_err(unusable)?;
    let lockfile = Lockfile::prepare(workspace.root().as_std_path(), &directory, arguments)?;
    build_simulator(&directory, target, arguments)?;
    // With `--target` the wrapper can tell build scripts and macros from the code under test.
    let mut command = build::command(packages, &arguments.building_for(target, &directory.join("build")), output);
    command.env("RUSTC_WRAPPER", env::current_exe().map_err(unusable)?).env(DIRECTORY_ENV, &directory);
    command.env(rustc::WRAPPER_ENV, workspace.config.rustc_wrapper.clone().unwrap_or_default());
    command.env(rustc::HOST_FLAGS_ENV, workspace.config.host_rustflags.join(rustc::FLAG_SEPARATOR));
    // A `build.build-dir` would mix these artifacts with ordinary ones.
    command.env("CARGO_BUILD_BUILD_DIR", directory.join("build"));
    let mut binaries = build::binaries(workspace, &build::run_cargo(command)?, arguments, |_| true);
    // The unit tests of a macro are built for the host, without the simulator.
    for binary in binaries.extract_if(.., |binary| !binary.path.starts_with(directory.join("build").join(target))) {
        if !output.quiet {
            eprintln!("note: {} is a procedural macro, whose unit tests are left out", binary.id);
        }
    }
    // The snapshots of these tests are the user's own, so insta's diff is the best account of a failure.
    for binary in &mut binaries {
        binary.variables.retain(|(name, _)| name != build::INSTA_OUTPUT);
    }
    Ok((binaries, lockfile.replaced_tokio.clone()))
}

/// Writes the simulator's sources, and returns that lock.
fn prepare(targets: &Path, directory: &Path) -> io::Result<File> {
    // Binaries name the simulator by its path.
    let stamp =
        format!("{}\n{}\n{:?}\n{}", rustc::REVISION, directory.display(), rustc::flags(directory), patch::stamp());
    let lock = lock_build(targets, directory, &stamp)?;
    write(&directory.join("sim/Cargo.toml"), MANIFEST.as_bytes())?;
    for (path, text) in delay_sim::SOURCES {
        write(&directory.join("sim/src").join(path), text.as_bytes())?;
    }
    Ok(lock)
}

fn build_simulator(directory: &Path, target: &str, arguments: &CargoArgs) -> Result<(), Error> {
    let failed = |error| Error::Process { program: "cargo build".to_owned(), error };
    let command = |verb, place: &Path| {
        let mut command = Command::new(cargo());
        command.args([verb, "--quiet", "--manifest-path"]).arg(directory.join("sim/Cargo.toml")).current_dir(place);
        command
            .env("CARGO_TARGET_DIR", directory.join("sim/target"))
            .env("CARGO_BUILD_BUILD_DIR", directory.join("sim/target"));
        // The user's wrapper and profiles are for the user's code.
        command.env("RUSTC_WRAPPER", "").env("RUSTC_WORKSPACE_WRAPPER", "");
        command.args(if place == Path::new(".") { arguments.unlocked_words() } else { arguments.offline_words() });
        command
    };
    // It needs libc. One that is on this machine already comes first. Vendored sources may have none, and hold only below their configuration.
    let has_libc = |(is_offline, place): &(bool, &str)| {
        let mut fetch = command("fetch", place.as_ref());
        fetch.envs(is_offline.then_some(("CARGO_NET_OFFLINE", "true"))).output().is_ok_and(|done| done.status.success())
    };
    let source = [(true, "."), (true, "/"), (false, "."), (false, "/")].into_iter().find(has_libc);
    let mut build = command("build", source.map_or(".", |(_, place)| place).as_ref());
    build.args(["--release", "--target", target]).env("CARGO_ENCODED_RUSTFLAGS", FRAME_POINTERS);
    let built = build.output().map_err(failed)?;
    if !built.status.success() {
        let messages = String::from_utf8_lossy(&built.stderr);
        match too_old_compiler() {
            Some(version) => eprintln!(
                "error: the simulator needs Rust {RUST_VERSION} or newer, and this project is built with {version}"
            ),
            None if source.is_none() => eprintln!(
                "{messages}error: the simulator did not build. It needs the crate libc, from the project's sources or from crates.io"
            ),
            None => eprintln!("{messages}error: the simulator did not build"),
        }
        return Err(Error::BuildFailed);
    }
    let path = directory.join("sim/target").join(target).join("release").join(LIBRARY);
    fs::read(&path)
        .and_then(|bytes| write(&directory.join(LIBRARY), &bytes))
        .map_err(|error| Error::File { path, error })
}

/// The version of the project's compiler, if that is older than [`RUST_VERSION`].
fn too_old_compiler() -> Option<String> {
    let version = cargo_config2::Config::load().ok()?.rustc_version().ok()?;
    let needed_minor: u32 = RUST_VERSION.split('.').nth(1)?.parse().ok()?;
    (version.minor < needed_minor).then(|| format!("{}.{}", version.major, version.minor))
}
