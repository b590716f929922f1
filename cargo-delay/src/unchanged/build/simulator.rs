//! Builds the simulator from the sources that this command carries.

use super::rustc::{FLAG_SEPARATOR, LIBRARY, SIMULATOR_LOCK};
use crate::{
    build::{
        cache,
        cargo_config::CargoConfig,
        instrument::FRAME_POINTERS,
        own_command,
        toolchain::{RUST_VERSION, Toolchain, hash},
        wrapper::{NO_LINTS, write},
    },
    cli::{OutputArgs, cargo::CargoArgs},
    exit::error::Error,
};
use std::{
    fs::{self, File},
    io,
    path::Path,
    process::Command,
    thread,
};

/// These replace the user's flags. They also overrule a release profile in the project's configuration, which must not reach other
/// projects through the cache.
const FLAGS: [&str; 7] = [
    NO_LINTS,
    FRAME_POINTERS,
    FAST_THREAD_LOCALS,
    // Level 3 and LTO make the first build longer, without a measurable gain in speed.
    "-Copt-level=2",
    "-Cpanic=abort",
    "-Cdebug-assertions=no",
    "-Coverflow-checks=no",
];

/// Every hook reads a thread-local. A library that is loaded with its program can do so without a call into the loader.
const FAST_THREAD_LOCALS: &str = "-Ztls-model=initial-exec";

const MANIFEST: &str = r#"
package = { name = "delay-sim", version = "0.0.0", edition = "2024" }
lib = { path = "sources/lib.rs", crate-type = ["cdylib"] }
features = { default = ["simulator"], simulator = [] }
dependencies.libc = "0.2.150"
# Optimising takes four fifths of the build, and the cores can share that work only if there are several units.
profile.release = { panic = "abort", codegen-units = 8 }
[workspace]
"#;

/// The simulator for one target directory.
pub(super) struct Simulator<'a> {
    pub(super) directory: &'a Path,
    pub(super) config: &'a CargoConfig,
    pub(super) toolchain: &'a Toolchain,
    pub(super) arguments: &'a CargoArgs,
}

impl Simulator<'_> {
    /// Runs `build_tests`, and meanwhile builds the simulator unless it is up to date or in the cache. The wrapper of rustc waits for the simulator
    /// before it links a test.
    pub(super) fn build_beside<T>(
        &self,
        output: &OutputArgs,
        build_tests: impl FnOnce() -> Result<T, Error>,
    ) -> Result<T, Error> {
        let Self { directory, config, toolchain, arguments: _ } = *self;
        // The user's flags and wrappers do not reach this build.
        let compiler = (&config.rustc, &toolchain.version, &config.target, &config.linker, FLAGS);
        let (stamp, stamp_file) =
            (hash((delay_sim::SOURCES, MANIFEST, compiler)).to_string(), directory.join("sim/stamp"));
        if directory.join(LIBRARY).exists() && fs::read_to_string(&stamp_file).is_ok_and(|old| old == stamp) {
            return build_tests();
        }
        let unusable = |error| Error::File { path: directory.to_owned(), error };
        let install = |library: &[u8]| {
            write(&directory.join(LIBRARY), library)
                .and_then(|()| write(&stamp_file, stamp.as_bytes()))
                .map_err(unusable)
        };
        // Containers with different versions of glibc can share a home directory.
        let libc = Command::new("getconf").arg("GNU_LIBC_VERSION").output().ok();
        let cached = libc.and_then(|libc| cache::Entry::of("simulator", (&stamp, libc.stdout)));
        if let Some(library) = cached.as_ref().and_then(cache::Entry::load) {
            return install(&library).and_then(|()| build_tests());
        }
        let lock = write_sources(directory).map_err(unusable)?;
        if !output.quiet {
            eprintln!("   Compiling delay's simulator, once for this toolchain; the tests wait a minute or two for it");
        }
        let build_simulator = || {
            let _lock = lock;
            let library = self.build()?;
            // If the cache cannot be written, each target directory builds its own simulator.
            _ = cached.map(|entry| entry.store(&library));
            install(&library)
        };
        // With such a compiler the tests would be built in vain.
        if toolchain.unsupported_release().is_some() {
            return build_simulator().and_then(|()| build_tests());
        }
        thread::scope(|scope| {
            let (simulator, tests) = (scope.spawn(build_simulator), build_tests());
            simulator.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)).and(tests)
        })
    }

    /// Returns the contents of the library.
    fn build(&self) -> Result<Vec<u8>, Error> {
        let Self { directory, config: CargoConfig { target, .. }, toolchain, arguments } = *self;
        let failed = |error| Error::Process { program: "cargo build".to_owned(), error };
        let command = |verb, place: &Path| {
            let options = if place == Path::new(".") { arguments.unlocked_words() } else { arguments.offline_words() };
            let mut command = own_command(verb, &directory.join("sim"), options);
            command.current_dir(place);
            // The user's wrapper and profiles are for the user's code.
            command.env("RUSTC_WRAPPER", "").env("RUSTC_WORKSPACE_WRAPPER", "");
            command
        };
        // The simulator needs the crate `libc`. A copy that is already on this machine comes first. Vendored sources may lack
        // that crate, and apply only below the directory of their configuration.
        let has_libc = |(is_offline, place): &(bool, &str)| {
            let mut fetch = command("fetch", place.as_ref());
            fetch
                .envs(is_offline.then_some(("CARGO_NET_OFFLINE", "true")))
                .output()
                .is_ok_and(|done| done.status.success())
        };
        let source = [(true, "."), (true, "/"), (false, "."), (false, "/")].into_iter().find(has_libc);
        let mut build = command("build", source.map_or(".", |(_, place)| place).as_ref());
        // Debian's rustc gives every library a soname. With this flag, tests load the simulator in the same way on all toolchains.
        let soname = format!("-Clink-arg=-Wl,-soname={LIBRARY}");
        let flags = [FLAGS.as_slice(), &[&soname]].concat().join(FLAG_SEPARATOR);
        build.args(["--release", "--target", target]).env("CARGO_ENCODED_RUSTFLAGS", flags).env("RUSTC_BOOTSTRAP", "1");
        let built = build.output().map_err(failed)?;
        if !built.status.success() {
            let messages = String::from_utf8_lossy(&built.stderr);
            match toolchain.unsupported_release() {
                Some(version) => eprintln!(
                    "error: the simulator needs Rust {RUST_VERSION} or newer, and this project is built with {version}"
                ),
                None if source.is_none() => eprintln!(
                    "{messages}error: the simulator did not build. It needs the crate libc, from the project's sources or from crates.io"
                ),
                None => eprintln!(
                    "{messages}error: the simulator did not build. It builds with Rust {RUST_VERSION}\n{}",
                    toolchain.describe()
                ),
            }
            return Err(Error::BuildFailed);
        }
        let path = directory.join("sim/target").join(target).join("release").join(LIBRARY);
        fs::read(&path).map_err(|error| Error::File { path, error })
    }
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[ignore = "long tier"]
    #[cfg(target_os = "linux")]
    fn a_lint_that_is_denied_by_default_does_not_stop_the_build() {
        let directory = tempfile::tempdir().unwrap();
        let (directory, config) = (directory.path(), &CargoConfig::load(None, &[]).unwrap());
        write_sources(directory).unwrap();
        let source = directory.join("sim/sources/lib.rs");
        write(&source, b"#![allow(warnings)]\npub fn byte() -> u8 { 256 }").unwrap();
        let plain = Command::new(&config.rustc).arg("--crate-type=lib").arg(source).current_dir(directory).output();
        assert!(String::from_utf8(plain.unwrap().stderr).unwrap().contains("deny(overflowing_literals)"));

        let toolchain = &Toolchain::of(config).unwrap();
        let library = Simulator { directory, config, toolchain, arguments: &CargoArgs::default() }.build().unwrap();
        assert!(library.starts_with(b"\x7fELF"));
    }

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
