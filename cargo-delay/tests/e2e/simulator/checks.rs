//! No check passes without a look: a bug that only one check finds is reported under each obstacle, or its test is `OPEN` with the cause.

use crate::support::{
    project::{Outcome, Project},
    unchanged::package,
};
use delay_driver::risk::Risk;
use regex_lite::Regex;
use std::{env, fs, os::unix::fs::PermissionsExt as _, path::PathBuf, process::Command};

/// The tests of `tests/unchanged/checks.rs`. A test that has the name of a kind of risk shows that risk, and any other test fails.
const CHECKS: [&str; 12] = [
    "baseline",
    "flavor",
    "short_io",
    "task_panics",
    "slow_tasks",
    "cancellation",
    "yields",
    "requests",
    "outages",
    "incidents",
    "crash_points",
    "children",
];

/// The tests of `tests/unchanged/memory_checks.rs`. The names that begin with `race` show a data race too.
const MEMORY_CHECKS: [&str; 7] = [
    "race_before_the_limit_on_steps",
    "data_race",
    "race_in_a_generic_of_std",
    "race_in_memcmp",
    "weak_memory",
    "race_on_the_heap",
    "freed_memory",
];

/// A result counts the commands and the pairs that an obstacle has kept from being tried, and is not `OPEN` for them. `commands.rs` and
/// `pairs.rs` test those counts.
const ONLY_COUNTED: [Risk; 2] = [Risk::Commands, Risk::OtherTests];

/// A dependency that publishes a value with `Relaxed`.
const SLOT: &str = "
    use std::sync::atomic::{AtomicBool, Ordering::Relaxed};
    static mut VALUE: u32 = 0;
    static IS_SET: AtomicBool = AtomicBool::new(false);
    pub fn set() { unsafe { VALUE = 1 }; IS_SET.store(true, Relaxed) }
    pub fn get() -> u32 { if IS_SET.load(Relaxed) { unsafe { VALUE } } else { 0 } }";

/// Answers for a toolchain without `rust-lld`, and otherwise runs the real compiler.
const RUSTC_WITHOUT_LLD: &str =
    "#!/bin/sh\n[ \"$*\" = --print=target-libdir ] && exec echo /missing/lib\nPATH=${PATH#*:} exec rustc \"$@\"\n";

fn run(project: &Project, words: &str, adapt: impl FnOnce(&mut Command)) -> Outcome {
    let mut command = project.command(&format!("test --test-threads 1 {words}").split(' ').collect::<Vec<_>>());
    adapt(&mut command);
    project.outcome(command)
}

/// Checks that each of the `tests` has its finding. With a `cause`, a test may instead be `OPEN` for that cause.
#[track_caller]
fn expect(outcome: &Outcome, tests: &[&str], cause: Option<&str>) {
    let results: Vec<_> = Regex::new(r"(?m)^ +([A-Z]{4}) \[.*?\] \S+ (?:checks::)?(\w+)")
        .unwrap()
        .captures_iter(&outcome.stderr)
        .collect();
    for test in tests {
        let at =
            results.iter().position(|it| &it[2] == *test).unwrap_or_else(|| panic!("no {test} in\n{}", outcome.stderr));
        let [start, end] =
            [at, at + 1].map(|at| results.get(at).map_or(outcome.stderr.len(), |it| it.get(0).unwrap().start()));
        let (word, report) =
            (&results[at][1], outcome.stderr[start..end].split_whitespace().collect::<Vec<_>>().join(" "));
        let kind = if test.starts_with("race") { "data-race".to_owned() } else { test.replace('_', "-") };
        let is_risk = Risk::ALL.iter().any(|risk| risk.name() == kind);
        let has_finding = report.contains(&if is_risk { format!("risk `{kind}`") } else { "--- FINDING".to_owned() });
        let is_right = if word == "OPEN" {
            cause.is_some_and(|cause| report.contains(cause))
        } else {
            word != "PASS" && has_finding
        };
        assert!(is_right, "{}", &outcome.stderr[start..end]);
    }
}

/// Makes a `command` build with [`RUSTC_WITHOUT_LLD`]. Its cache has all that the other tests have built, except std with hooks.
fn remove_lld(project: &Project, command: &mut Command) {
    project.write("bin/rustc", RUSTC_WITHOUT_LLD);
    fs::set_permissions(project.path("bin/rustc"), fs::Permissions::from_mode(0o755)).unwrap();
    let cache = project.path("cache/cargo-delay");
    fs::create_dir_all(&cache).unwrap();
    for entry in fs::read_dir(Project::target().join("cache/cargo-delay")).unwrap().flatten() {
        if entry.file_name() != "std" {
            _ = std::os::unix::fs::symlink(entry.path(), cache.join(entry.file_name()));
        }
    }
    let path: Vec<PathBuf> = env::split_paths(&env::var_os("PATH").unwrap()).collect();
    command.env("PATH", env::join_paths([project.path("bin")].iter().chain(&path)).unwrap());
    command.env("XDG_CACHE_HOME", project.path("cache")).env("CARGO_TARGET_DIR", project.path("target"));
}

#[test]
fn each_check_finds_its_bug_or_says_why_it_has_not_looked() {
    for risk in Risk::ALL.into_iter().filter(|risk| !ONLY_COUNTED.contains(risk)) {
        assert!(CHECKS.iter().chain(&MEMORY_CHECKS).any(|test| test.replace('_', "-") == risk.name()), "{risk}");
    }
    let source = format!("package = 'delay-tokio', path = '{}/tokio'", env!("CARGO_MANIFEST_DIR"));
    let project = package("checks", &source, "mod checks;");
    project.write("src/checks.rs", include_str!("../../unchanged/checks.rs"));
    let all = "--race-requests";
    let words = &format!("{all} --samples 300");
    expect(&run(&project, words, |_| ()), &CHECKS, None);
    expect(&run(&project, words, |it| _ = it.env("AFTER_A_CHILD", "1")), &CHECKS, None);
    expect(&run(&project, &format!("{words} --faults crash=1 incidents"), |_| ()), &["incidents"], None);
    expect(&run(&project, &format!("{all} --budget 1ms"), |_| ()), &CHECKS, Some("--budget"));

    let slot = Project::without_delay("slot", SLOT, "");
    let dependency = format!("slot = {{ path = '{}' }}", slot.path("").display());
    let project = Project::without_delay("slot-user", include_str!("../../unchanged/memory_checks.rs"), &dependency);
    let profile = "[profile.dev.package.slot]\nopt-level = 3\ncodegen-units = 1\n";
    project.write("Cargo.toml", &(project.read("Cargo.toml") + profile));
    // The dependency's files have the same names in both builds.
    run(&project, "--samples 20 data_race", |_| ()).ends_with(0).says(&["1 passed"]);
    let words = "--check-memory --samples 100 --max-steps 50000";
    let outcome = run(&project, words, |it| _ = it.env("RUSTFLAGS", "-Ccodegen-units=1"));
    expect(&outcome, &MEMORY_CHECKS, None);
    let report = outcome.stderr.split("a wake-up is lost").nth(1).unwrap();
    let too_weak: Vec<_> =
        report.split("\n\n").next().unwrap().lines().filter(|line| line.contains(" with ")).collect();
    assert!(
        matches!(too_weak[..], [line] if line.contains("too weak: thread 1 updates an atomic with Relaxed")),
        "{report}"
    );
    let outcome = run(&project, words, |it| _ = it.env("OWN_ALLOCATOR", "1"));
    expect(&outcome, &MEMORY_CHECKS[..5], None);
    expect(&outcome, &MEMORY_CHECKS[5..], Some("an allocator of its own"));
    let outcome = run(&project, words, |it| _ = it.env("RUNS_ASSEMBLY", "1"));
    expect(&outcome, &MEMORY_CHECKS[1..], Some("in assembly at src/lib.rs:"));
    expect(&run(&project, words, |it| remove_lld(&project, it)), &MEMORY_CHECKS[1..], Some("rust-lld"));
}
