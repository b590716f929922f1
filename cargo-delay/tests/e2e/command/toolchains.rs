//! The command proves a toolchain once for each engine, and stops if an operation would go unseen.

#![cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]

use crate::support::{
    project::{Outcome, Project},
    unchanged::small,
};
use std::{fs, os::unix::fs::PermissionsExt as _};
use tempfile::TempDir;

/// The options that choose the model's build, and the simulator's.
const ENGINES: [&[&str]; 2] = [&[], &["--unchanged"]];

/// A package with a target directory of its own, because another wrapper discards all builds.
struct Wrapped {
    project: Project,
    target: TempDir,
}

impl Wrapped {
    fn new(name: &str) -> Self {
        let project = small(name);
        // This waits for the simulator that all tests share through the cache.
        project.delay(&["list"]).ends_with(0);
        // A stand-in for our library, with a warning and with a lint that is denied by default.
        project.write("Cargo.toml", &(project.read("Cargo.toml") + "[dev-dependencies]\ndelay-test.path = 'library'"));
        project.write("library/Cargo.toml", "package = { name = 'delay-test', edition = '2024' }");
        project.write("library/src/lib.rs", "fn unused() -> u8 { 256 }");
        Self { project, target: tempfile::tempdir().unwrap() }
    }

    /// Lists the tests with this `script` as the wrapper of rustc.
    fn list(&self, engine: &[&str], script: &str, flags: &str) -> Outcome {
        let Self { project, target } = self;
        project.write("wrapper", &format!("#!/bin/bash\n{script}\nexec \"$@\"\n"));
        fs::set_permissions(project.path("wrapper"), fs::Permissions::from_mode(0o755)).unwrap();
        let mut command = project.command(&[&["list"], engine].concat());
        command.env("CARGO_TARGET_DIR", target.path()).env("RUSTC_WRAPPER", project.path("wrapper"));
        command.env("RUSTFLAGS", flags);
        project.outcome(command)
    }
}

#[test]
fn a_proof_is_repeated_only_for_other_flags_or_wrappers() {
    let wrapped = Wrapped::new("proved");
    wrapped.project.write("linker-arguments", "");
    // The package has no delay tests, so the command builds it for the model and then for the simulator.
    let proofs = |flags| {
        wrapped.project.write("crates", "");
        wrapped.list(&[], r#"echo "$CARGO_PKG_NAME" >> "${0%/*}/crates""#, flags).ends_with(0);
        wrapped.project.read("crates").matches("delay_probe\n").count()
    };
    // Lints and relative paths in the user's flags stop neither the probe nor our library.
    let strict = "-Dwarnings -Aunused-imports -Funsafe-code -Clink-arg=@linker-arguments";
    assert_eq!(["", "", strict, ""].map(proofs), [2, 0, 2, 0]);
    for engine in ENGINES {
        wrapped.list(engine, r#"set -- "${@//atomic-expand/no-op-function}""#, "").ends_with(104).says(&[
            "cannot control `AtomicU8::fetch_max` in unoptimised code",
            "compiler: rustc 1.",
            "called through: ",
            "proved/wrapper",
            "Rust 1.100 works",
        ]);
    }
}

#[test]
fn each_pipeline_and_the_clock_are_part_of_the_proof() {
    let wrapped = Wrapped::new("unproved");
    let without_expansion = |flag| format!(r#"[[ $* = *{flag}* ]] && set -- "${{@//atomic-expand/no-op-function}}""#);
    // As if std read the clock through a function that the engines do not know.
    wrapped
        .project
        .write("clock.c", "#include <time.h>\nint __wrap_clock_gettime(int c, void *t) { return clock_getres(c, t); }");
    let other_clock = r#"set -- "$@" -Clink-arg=-Wl,--wrap=clock_gettime -Clink-arg=clock.c -Clink-arg=-lc"#;
    let [model, simulator] = ENGINES;
    for (engine, script, failure) in [
        (model, without_expansion("no-prepopulate-passes"), "fetch_max` in optimised code"),
        (simulator, without_expansion("no-prepopulate-passes"), "fetch_max` in a dependency that delay optimises"),
        (simulator, without_expansion("opt-level=3"), "fetch_max` in a dependency that the profile optimises"),
        (model, other_clock.to_owned(), "`Instant::now`"),
        (simulator, other_clock.to_owned(), "`Instant::now`"),
    ] {
        wrapped.list(engine, &script, "").ends_with(104).says(&[failure]);
    }
}

#[test]
fn the_probe_of_the_model_can_be_linked_statically() {
    // The package's own error comes after the proof, and ends the run before the simulator, which needs dynamic linking.
    let wrapped = Wrapped::new("linked_statically");
    wrapped.project.write("src/lib.rs", r#"compile_error!("the proof has passed");"#);
    wrapped.list(&[], "", "-Ctarget-feature=+crt-static").ends_with(101).says(&["the proof has passed"]);
}
