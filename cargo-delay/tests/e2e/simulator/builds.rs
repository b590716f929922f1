//! Unusual builds of unchanged tests: another linker, wrappers, runners, cargo's configuration, and a build that is killed.

use crate::support::{
    project::Project,
    unchanged::{explore_in, gate, small},
};
use std::{fs, process::Stdio, thread, time::Duration};

#[test]
fn gnu_ld_finds_what_lld_finds() {
    let project = gate("linked");
    project.write("build.rs", r#"fn main() { println!("cargo::rustc-link-arg=-fuse-ld=bfd") }"#);
    let told = explore_in(&project, "--samples 2000 tasks_race an_aborted_task").ends_with(100);
    told.says(&["the permit is not back", "an update is lost", "2 failed"]);
    assert!(!String::from_utf8_lossy(&fs::read(project.binary()).unwrap()).contains("Linker: LLD"));
}

#[test]
fn replay_and_pin_build_only_the_binary_of_the_trace() {
    let project = small("narrowed");
    project.write("src/main.rs", "fn main() {}");
    project.write("tests/two-words.rs", &project.read("src/lib.rs"));
    project.write("tests/other.rs", "compile_error!(\"no trace names this crate\");");
    explore_in(&project, "--lib --test two-words --samples 500 races").ends_with(100).says(&["2 failed"]);
    let [unit, integration] = ["narrowed__races", "two_words__races"].map(|name| Project::trace("narrowed", name));
    project.delay(&["replay", integration.to_str().unwrap(), "--tests"]).ends_with(0).says(&["as recorded"]);
    // The library shares its name with the program.
    project.delay(&["pin", unit.to_str().unwrap()]).ends_with(0).says(&["it still fails"]);
}

#[test]
fn wrappers_and_runners_are_used_and_checked() {
    let project = small("wrapped");
    // This waits for the shared simulator. Another wrapper discards all builds, so the other runs have their own directory.
    project.delay(&["list"]).ends_with(0);
    let target = tempfile::tempdir().unwrap();
    let with = |variable: &str, script: &str| {
        project.write("script", &format!("#!/bin/bash\n{script}\n"));
        fs::set_permissions(project.path("script"), std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
        let mut command = project.command(&["test", "--samples", "500", "races"]);
        command.env(variable, project.path("script")).env("CARGO_TARGET_DIR", target.path());
        project.outcome(command)
    };
    let runner = format!("CARGO_TARGET_{}_UNKNOWN_LINUX_GNU_RUNNER", std::env::consts::ARCH.to_uppercase());
    with(&runner, r#"echo running >&2; exec "$@""#).ends_with(100).says(&["FINDING", "running"]);
    with(&runner, r#"exec env -i "$@""#).ends_with(100).says(&["ERROR", "wrapped/script` pass on the environment"]);
    with("RUSTC_WRAPPER", r#"exec "$@""#).ends_with(100).says(&["FINDING"]);
    // This wrapper spares the probe, so only the check of each binary can notice it.
    let without_hooks = r#"for word; do shift; [[ $CARGO_PKG_NAME$word = wrapped-Cpasses=tsan* ]] || set -- "$@" "$word"; done; exec "$@""#;
    with("RUSTC_WRAPPER", without_hooks).ends_with(104).says(&["its atomic operations are not instrumented"]);
}

#[test]
fn the_build_and_the_variables_are_those_of_cargo_test() {
    let library = "#![allow(unexpected_cfgs)]\n#[test] fn sees() {\n\
        let seen = [\"INCLUDED\", \"GIVEN\", \"OWN\"].map(|name| std::env::var(name).unwrap()).concat();\n\
        let seen = format!(\"{seen} {} {} {}\", env!(\"SCRIPT\"), cfg!(debug_assertions), shared::one());\n\
        assert_eq!(seen, std::fs::read_to_string(\"expected\").unwrap()) }";
    let project = Project::without_delay("configured", library, "shared.path = 'shared'");
    project.write("shared/Cargo.toml", "package = { name = 'shared', edition = '2024' }\nlib.crate-type = ['dylib']");
    project.write("shared/src/lib.rs", "pub fn one() -> String { 1.to_string() }");
    project.write("build.rs", r#"fn main() { println!("cargo::rustc-env=SCRIPT={}", cfg!(special)) }"#);
    project.write(".cargo/more.toml", "env = { INCLUDED = 'a', GIVEN = '-', OWN = '-' }");
    for (flags, seen) in [("'--cfg', 'special', '-Copt-level=0'", "abc true true 1"), ("", "abc false true 1")] {
        let includes = "include = ['more.toml', { path = 'none.toml', optional = true }]";
        project.write(".cargo/config.toml", &format!("{includes}\nenv.OWN = 'c'\nbuild.rustflags = [{flags}]"));
        project.write("expected", seen);
        explore_in(&project, "--config env.GIVEN='b'").ends_with(0).says(&["1 passed"]);
    }
}

#[test]
fn a_killed_build_leaves_no_lockfile() {
    let project = small("killed");
    let (lockfile, waiting) = (project.path("Cargo.lock"), project.path("waiting"));
    project.write("waiting", "");
    let script = r#"fn main() { std::fs::write("waiting", "yes").unwrap(); while std::fs::exists("waiting").unwrap() { std::thread::sleep(std::time::Duration::from_millis(20)) } }"#;
    project.write("build.rs", &format!("{script} // {:?}", std::time::SystemTime::now()));
    fs::remove_file(&lockfile).unwrap();
    let mut child = project.command(&["list"]).stderr(Stdio::null()).spawn().unwrap();
    let comes =
        |is_so: &dyn Fn() -> bool| (0..60_000).any(|_| is_so() || (thread::sleep(Duration::from_millis(10)), false).1);
    assert!(comes(&|| project.read("waiting") == "yes") && lockfile.exists());
    child.kill().and_then(|()| child.wait()).unwrap();
    let is_gone = comes(&|| !lockfile.exists());
    fs::remove_file(waiting).unwrap();
    assert!(is_gone);
}

#[test]
fn another_target_directory_takes_the_simulator_from_the_cache() {
    let project = Project::without_delay(
        "cached_simulator",
        "#[test] fn joins() { std::thread::spawn(|| ()).join().unwrap() }",
        "",
    );
    let run = || {
        // The linker and the loader both get this path, and each has its own separators.
        let target = tempfile::TempDir::with_prefix("comma, space").unwrap();
        let outcome = project.delay(&["test", "--target-dir", target.path().to_str().unwrap()]).ends_with(0);
        (outcome.says(&["1 passed"]), target.path().join("delay/.tokio/sim/target").exists())
    };
    // This waits for the build that the other tests share, which usually fills the cache.
    project.delay(&["list"]).ends_with(0);
    run();
    let (second, has_built_simulator) = run();
    assert!(!has_built_simulator, "{}", second.stderr);
}
