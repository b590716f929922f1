//! Builds the simulator from the sources that this command carries.

use super::{
    cache,
    rustc::{FLAG_SEPARATOR, LIBRARY, SIMULATOR_LOCK},
};
use crate::{
    build::{instrument::FRAME_POINTERS, workspace::cargo, wrapper::write},
    cli::{OutputArgs, cargo::CargoArgs},
    exit::error::Error,
};
use delay_sim::wire::mix_bytes;
use std::{
    fs::{self, File},
    io,
    path::Path,
    process::Command,
    thread,
};

/// The simulator is compiled by the user's toolchain, and may use all that this command does.
const RUST_VERSION: &str = env!("CARGO_PKG_RUST_VERSION");

const MANIFEST: &str = r#"
package = { name = "delay-sim", version = "0.0.0", edition = "2024" }
lib = { path = "sources/lib.rs", crate-type = ["cdylib"] }
features = { default = ["simulator"], simulator = [] }
dependencies.libc = "0.2.150"
profile.release = { panic = "abort", codegen-units = 1 }
lints.rust.warnings = "allow"
[workspace]
"#;

/// Runs `build_tests`, and meanwhile builds the simulator unless it is up to date or in the cache. The wrapper of rustc waits for the simulator
/// before it links a test.
pub(super) fn build_beside<T>(
    directory: &Path,
    target: &str,
    arguments: &CargoArgs,
    output: &OutputArgs,
    build_tests: impl FnOnce() -> Result<T, Error>,
) -> Result<T, Error> {
    let texts = delay_sim::SOURCES.iter().map(|(_, text)| *text).chain([MANIFEST, target]);
    let (stamp, stamp_file) = (texts.fold(0, mix_bytes).to_string(), directory.join("sim/stamp"));
    if directory.join(LIBRARY).exists() && fs::read_to_string(&stamp_file).is_ok_and(|old| old == stamp) {
        return build_tests();
    }
    let unusable = |error| Error::File { path: directory.to_owned(), error };
    let install = |library: &[u8]| {
        write(&directory.join(LIBRARY), library).and_then(|()| write(&stamp_file, stamp.as_bytes())).map_err(unusable)
    };
    let cached = cache::Entry::of(&stamp);
    if let Some(library) = cached.as_ref().and_then(cache::Entry::load) {
        return install(&library).and_then(|()| build_tests());
    }
    let lock = write_sources(directory).map_err(unusable)?;
    if !output.quiet {
        eprintln!("   Compiling delay's simulator, once for this toolchain; the tests wait a minute or two for it");
    }
    let build_simulator = || {
        let _lock = lock;
        let library = build(directory, target, arguments)?;
        // If the cache cannot be written, each target directory builds its own simulator.
        _ = cached.map(|entry| entry.store(&library));
        install(&library)
    };
    // With such a compiler the tests would be built in vain.
    if too_old_compiler().is_some() {
        return build_simulator().and_then(|()| build_tests());
    }
    thread::scope(|scope| {
        let (simulator, tests) = (scope.spawn(build_simulator), build_tests());
        simulator.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)).and(tests)
    })
}

/// Replaces the sources, since a file of another release could make a module ambiguous. Releases up to 0.3 write theirs to `src`
/// and remove nothing, so these have another directory. Returns the lock for which the wrapper waits.
fn write_sources(directory: &Path) -> io::Result<File> {
    let sources = directory.join("sim/sources");
    if sources.exists() {
        fs::remove_dir_all(&sources)?;
    }
    write(&directory.join("sim/Cargo.toml"), MANIFEST.as_bytes())?;
    for (path, text) in delay_sim::SOURCES {
        write(&sources.join(path), text.as_bytes())?;
    }
    let lock = File::create(directory.join(SIMULATOR_LOCK))?;
    lock.lock().map(|()| lock)
}

/// Returns the contents of the library.
fn build(directory: &Path, target: &str, arguments: &CargoArgs) -> Result<Vec<u8>, Error> {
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
    // These flags overrule a release profile in this project's configuration, which must not reach other projects through the cache.
    let flags = [FRAME_POINTERS, "-Copt-level=3", "-Cpanic=abort", "-Cdebug-assertions=no", "-Coverflow-checks=no"];
    // Debian's rustc gives every library a soname. With this flag, tests load the simulator in the same way on all toolchains.
    let soname = format!("-Clink-arg=-Wl,-soname={LIBRARY}");
    let flags = [flags.as_slice(), &[&soname]].concat().join(FLAG_SEPARATOR);
    build.args(["--release", "--target", target]).env("CARGO_ENCODED_RUSTFLAGS", flags);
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
    fs::read(&path).map_err(|error| Error::File { path, error })
}

/// The version of the project's compiler, if that is older than [`RUST_VERSION`].
fn too_old_compiler() -> Option<String> {
    let version = cargo_config2::Config::load().ok()?.rustc_version().ok()?;
    let needed_minor: u32 = RUST_VERSION.split('.').nth(1)?.parse().ok()?;
    (version.minor < needed_minor).then(|| format!("{}.{}", version.major, version.minor))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_sources_of_two_releases_never_mix() {
        let directory = tempfile::tempdir().unwrap();
        let path = |file: &str| directory.path().join("sim").join(file);
        for stale in ["src/wire.rs", "sources/wire.rs"] {
            write(&path(stale), b"").unwrap();
        }
        write_sources(directory.path()).unwrap();
        let files = ["src/wire.rs", "src/wire/mod.rs", "sources/wire.rs", "sources/wire/mod.rs"];
        assert_eq!(files.map(|file| path(file).exists()), [true, false, false, true]);
    }
}
