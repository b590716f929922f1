//! Builds the simulator, and the user's tests against it, in a target directory of their own.

pub(super) mod check;
pub(super) mod lockfile;
mod patch;
pub(super) mod rustc;

use crate::{
    build::{self, TestBinary},
    cargo_args::CargoArgs,
    cli::OutputArgs,
    error::Error,
    instrument::FRAME_POINTERS,
    workspace::{Workspace, cargo},
};
use lockfile::Lockfile;
use std::{
    env,
    ffi::OsString,
    fs::{self, File},
    io,
    path::{self, Path},
    process::Command,
};

/// Tells this program that cargo calls it as rustc, and where the simulator is.
pub(super) const DIRECTORY_ENV: &str = "CARGO_DELAY_RUSTC";

const TARGETS: [&str; 2] = ["x86_64-unknown-linux-gnu", "aarch64-unknown-linux-gnu"];
const LIBRARY: &str = "libdelay_sim.so";

const MANIFEST: &str = r#"
package = { name = "delay-sim", version = "0.0.0", edition = "2024", rust-version = "1.88" }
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
    // A `build.build-dir` would mix these artifacts with ordinary ones.
    command.env("CARGO_BUILD_BUILD_DIR", directory.join("build"));
    let mut binaries = build::binaries(workspace, &build::run_cargo(command)?, arguments, |_| true);
    // The unit tests of a macro are built for the host, without the simulator.
    for binary in binaries.extract_if(.., |binary| !binary.path.starts_with(directory.join("build").join(target))) {
        if !output.quiet {
            eprintln!("note: {} is a procedural macro, whose unit tests are left out", binary.id);
        }
    }
    Ok((binaries, lockfile.replaced_tokio.clone()))
}

/// Makes a directory for a build through a wrapper, anew if its stamp has changed. Returns the lock that keeps other runs out.
pub(crate) fn lock_build(targets: &Path, directory: &Path, stamp: &str) -> io::Result<File> {
    if !targets.exists() {
        write(&targets.join(".gitignore"), b"*\n")?;
    }
    fs::create_dir_all(directory)?;
    let lock = File::create(directory.join("lock"))?;
    if lock.try_lock().is_err() {
        eprintln!("    Blocking waiting for another `cargo delay` to finish its build");
        lock.lock()?;
    }
    // Cargo does not notice that a wrapper has changed.
    if fs::read_to_string(directory.join("stamp")).is_ok_and(|old| old != stamp) && directory.join("build").exists() {
        fs::remove_dir_all(directory.join("build"))?;
    }
    write(&directory.join("stamp"), stamp.as_bytes())?;
    Ok(lock)
}

/// Writes the simulator's sources, and returns that lock.
fn prepare(targets: &Path, directory: &Path) -> io::Result<File> {
    // Binaries name the simulator by its path.
    let stamp = format!("{}\n{:?}\n{}", directory.display(), rustc::flags(directory), patch::stamp());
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
    let (_, place) =
        [(true, "."), (true, "/"), (false, "."), (false, "/")].into_iter().find(has_libc).unwrap_or((false, "."));
    let mut build = command("build", place.as_ref());
    build.args(["--release", "--target", target]).env("CARGO_ENCODED_RUSTFLAGS", FRAME_POINTERS);
    if !build.status().map_err(failed)?.success() {
        eprintln!(
            "error: the simulator did not build. It needs the crate libc, from the project's sources or from crates.io"
        );
        return Err(Error::BuildFailed);
    }
    let path = directory.join("sim/target").join(target).join("release").join(LIBRARY);
    fs::read(&path)
        .and_then(|bytes| write(&directory.join(LIBRARY), &bytes))
        .map_err(|error| Error::File { path, error })
}

/// Replaces a file at once, and leaves it alone if nothing changes: cargo goes by its time.
pub(crate) fn write(path: &Path, bytes: &[u8]) -> io::Result<()> {
    if fs::read(path).is_ok_and(|old| old == bytes) {
        return Ok(());
    }
    let mut file = delay_formats::trace::temporary::beside(path)?;
    io::Write::write_all(&mut file, bytes)?;
    file.persist(path)?;
    Ok(())
}
