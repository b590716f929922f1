//! Proves that a toolchain delivers each operation to an engine. An operation without its hook would turn a race into a pass.
//!
//! Cargo builds a small program, the *probe*, with the user's configuration and through the engine's wrapper of rustc. The probe has a
//! copy of `probe/operations.rs` for each way in which the engine compiles code, such as with and without optimisation.
//!
//! This file checks the probe's output, which has these lines:
//!
//! | line | meaning |
//! |---|---|
//! | `check NAME` | A check begins. The probe stops if the check fails. |
//! | `expect ADDRESS BYTES WRITES` | The engine has to see an access to this object, and at least this many writes. |
//! | `done` | All checks have run. |
//!
//! | the probe checks | the model | the simulator |
//! |---|---|---|
//! | each atomic operation of 8 to 64 bits, on integers, `bool` and pointers; `Mutex`, `RwLock` and `Once` | reaches its hook, in unoptimised and in optimised code | is a step with a known caller, in unoptimised code, after the profile's optimiser, and after ours |
//! | contended locks, `Condvar`, parking, sleeps and `Instant` | call the functions of libc that the engine replaces | work in virtual time, as does `SystemTime` |
//! | threads | `yield_now` reaches the engine | spawning, joining and thread-locals work |
//!
//! Stable std has no atomics of 128 bits, so the probe has none.

use crate::{
    build::{
        own_command,
        toolchain::{RUST_VERSION, Toolchain, hash},
        workspace::Workspace,
        wrapper::{PROBE_ENV, distrust_build, write},
    },
    cli::cargo::CargoArgs,
    exit::error::Error,
};
use std::{
    fmt::Write as _,
    fs, io,
    path::{Path, PathBuf},
    process::Command,
};

/// The name of the probe's package and of its main crate.
const PROBE: &str = "delay_probe";

/// The main file of the probe for the model.
pub(crate) const MODEL_PROBE: &str = include_str!("probe/model.rs");
/// The main file of the probe for the simulator.
pub(crate) const SIMULATOR_PROBE: &str = include_str!("probe/simulator.rs");
const OPERATIONS: &str = include_str!("probe/operations.rs");

/// What differs between the proofs of the two engines.
pub(crate) struct Probe {
    pub(crate) source: &'static str,
    /// The name and the `opt-level` of a crate for each pipeline.
    pub(crate) pipelines: &'static [(&'static str, u8)],
    /// Gets the probe's executable, and a command that starts it.
    pub(crate) run: fn(&Path, Command) -> io::Result<Observed>,
    /// Ends the advice of an error.
    pub(crate) alternative: &'static str,
}

/// The result of running a probe.
pub(crate) struct Observed {
    pub(crate) output: String,
    pub(crate) accesses: Vec<Access>,
}

/// An atomic operation that has reached the engine.
pub(crate) struct Access {
    pub(crate) address: usize,
    pub(crate) is_write: bool,
}

/// The build that a proof is for.
pub(crate) struct Proof<'a> {
    pub(crate) workspace: &'a Workspace,
    pub(crate) arguments: &'a CargoArgs,
    pub(crate) toolchain: &'a Toolchain,
    /// The engine's directory, which the caller has locked. A change of the engine's flags empties its `build`, with the proofs.
    pub(crate) directory: &'a Path,
}

impl Proof<'_> {
    /// Runs the `probe` unless it has passed before. `instrument` makes a call of cargo use the engine's wrapper.
    pub(crate) fn ensure(&self, probe: &Probe, instrument: impl FnOnce(&mut Command)) -> Result<(), Error> {
        let (config, proofs) = (&self.workspace.config, self.directory.join("build/proofs"));
        let key = hash((self.toolchain, &config.target, &config.compiler_settings, probe.source, OPERATIONS));
        let passed = proofs.join(format!("{key:016x}"));
        if passed.exists() {
            return Ok(());
        }
        let unusable = |error| Error::File { path: proofs.clone(), error };
        let package = fs::create_dir_all(&proofs).and_then(|()| tempfile::tempdir_in(&proofs)).map_err(unusable)?;
        probe.write_package(package.path()).map_err(unusable)?;
        let executable = self.build(probe, package.path(), instrument)?;
        // A runner can have side effects, so the probe gets one only for another architecture.
        let is_native = self.toolchain.host() == Some(&config.target);
        let mut command = if is_native { Command::new(&executable) } else { config.command(&executable) };
        // The probe must not add to the user's coverage data.
        command.current_dir(&package).env_remove("LLVM_PROFILE_FILE");
        let failure = match (probe.run)(&executable, command) {
            Ok(observed) => observed.first_failure().map(|check| format!("delay cannot control {check}")),
            Err(error) => Some(format!("delay cannot run the program that checks its hooks: {error}")),
        };
        match failure {
            Some(failure) => {
                // The user's repair may be one that neither cargo nor the key notices.
                distrust_build(self.directory).map_err(unusable)?;
                Err(Error::Toolchain(self.explain(probe, &failure)))
            }
            None => write(&passed, self.toolchain.describe().as_bytes()).map_err(unusable),
        }
    }

    /// Returns the probe's executable.
    fn build(&self, probe: &Probe, package: &Path, instrument: impl FnOnce(&mut Command)) -> Result<PathBuf, Error> {
        let target = &self.workspace.config.target;
        let mut command = own_command("build", package, self.arguments.unlocked_words());
        instrument(command.args(["--target", target]).env(PROBE_ENV, self.workspace.root()));
        let built = command.output().map_err(|error| Error::Process { program: "cargo build".to_owned(), error })?;
        if !built.status.success() {
            let explanation = self.explain(probe, "delay cannot build the program that checks its hooks");
            eprintln!("{}error: {explanation}", String::from_utf8_lossy(&built.stderr));
            return Err(Error::BuildFailed);
        }
        Ok(package.join("target").join(target).join("debug").join(PROBE))
    }

    fn explain(&self, probe: &Probe, failure: &str) -> String {
        let flags = self.workspace.config.rustflags.join(" ");
        let flags = if flags.is_empty() { flags } else { format!("\n  flags: {flags}") };
        format!(
            "with this toolchain, {failure}\n{}{flags}\n\
             No test was run, because a search could miss bugs. Rust {RUST_VERSION} works, unless a wrapper or a flag changes its \
             passes.\nRemove such a wrapper or flag, or try `cargo +{RUST_VERSION} delay` or a newer cargo-delay.{}",
            self.toolchain.describe(),
            probe.alternative
        )
    }
}

impl Probe {
    fn write_package(&self, directory: &Path) -> io::Result<()> {
        let package = |name: &str| format!("package = {{ name = '{name}', edition = '2024' }}\n");
        let mut manifest = package(PROBE) + "workspace = {}\nprofile.dev.incremental = false\n";
        for (name, level) in self.pipelines {
            _ = writeln!(manifest, "dependencies.{name}.path = '{name}'");
            _ = writeln!(manifest, "profile.dev.package.{name}.opt-level = {level}");
            write(&directory.join(name).join("Cargo.toml"), package(name).as_bytes())?;
            write(&directory.join(name).join("src/lib.rs"), OPERATIONS.as_bytes())?;
        }
        write(&directory.join("Cargo.toml"), manifest.as_bytes())?;
        write(&directory.join("src/main.rs"), self.source.as_bytes())
    }
}

impl Observed {
    /// The name of the first check that the engine has missed, or in which the probe has stopped.
    fn first_failure(&self) -> Option<&str> {
        let mut check = "the start of a program";
        for line in self.output.lines() {
            match line.split_once(' ') {
                Some(("check", name)) => check = name,
                Some(("expect", numbers)) if !self.has_accesses(numbers) => break,
                None if line == "done" => return None,
                _ => {}
            }
        }
        Some(check)
    }

    fn has_accesses(&self, expected: &str) -> bool {
        let numbers: Vec<usize> = expected.split(' ').filter_map(|number| number.parse().ok()).collect();
        let [address, bytes, writes] = numbers[..] else { return false };
        let accesses = self.accesses.iter().filter(|access| (address..address + bytes).contains(&access.address));
        accesses.clone().next().is_some() && accesses.filter(|access| access.is_write).count() >= writes
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_proof_needs_every_access_and_the_end_of_the_probe() {
        let checks = "check load\nexpect 16 4 0\ncheck fetch_max\nexpect 32 4 1\ncheck sleep\n";
        for (end, accesses, failure) in [
            ("done", [(16, false), (32, true)], None),
            ("done", [(20, false), (32, true)], Some("load")),
            ("done", [(16, false), (32, false)], Some("fetch_max")),
            ("panicked", [(16, false), (32, true)], Some("sleep")),
        ] {
            let accesses = accesses.map(|(address, is_write)| Access { address, is_write }).into();
            assert_eq!(Observed { output: format!("{checks}{end}"), accesses }.first_failure(), failure);
        }
        assert!(Observed { output: String::new(), accesses: Vec::new() }.first_failure().is_some());
    }
}
