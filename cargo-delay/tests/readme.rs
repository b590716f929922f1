//! Follows the README in fresh crates, once for each engine: the bug is found, replayed, fixed and pinned.
//!
//! These tests belong to the quick tier. They share their builds with the other end-to-end tests, in `e2e/`.
#![expect(clippy::unwrap_used, reason = "in a test a panic is a failure, as it should be")]

#[path = "e2e/support"]
#[expect(dead_code, reason = "the other end-to-end tests use the rest")]
mod support {
    pub(crate) mod guide;
    pub(crate) mod project;
    #[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
    pub(crate) mod unchanged;
}

use std::process::Command;
use support::project::Project;

const README: &str = include_str!("../../README.md");

fn block(language: &str) -> &'static str {
    README.split_once(&format!("```{language}\n")).unwrap().1.split_once("```").unwrap().0
}

/// The crates of these tests build offline, and need packages that the command itself does not.
fn fetch_dependencies() {
    assert!(Command::new(env!("CARGO")).args(["fetch", "--quiet", "--locked"]).status().unwrap().success());
}

#[test]
#[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
fn the_simulator_finds_the_lost_view() {
    fetch_dependencies();
    let project = support::unchanged::package("views", "version = '1'", "");
    let source = block("rust,test_harness");
    let test = || project.delay(&["test", "--lib", "--samples", "200"]);
    project.write("src/lib.rs", source);
    test().ends_with(100).says(&support::guide::quoted_output(README));

    let trace = Project::trace("views", "views__two_views");
    let with_trace = |command| project.delay(&[command, trace.to_str().unwrap()]).ends_with(0);
    with_trace("replay").says(&["a view is lost", "as recorded"]);
    with_trace("pin").says(&["Pinned delay-snapshots/views__two_views@", "it still fails"]);
    project.write("src/lib.rs", &source.replace("store(before + 1,", "fetch_add(1,"));
    test().ends_with(0).says(&["PASS"]);
    // The pin catches the bug's return where the search alone would not.
    project.write("src/lib.rs", source);
    project.delay(&["test", "--lib", "--max-delays", "0"]).ends_with(100).says(&["views__two_views@"]);
}

#[test]
fn the_model_finds_the_stale_replica() {
    fetch_dependencies();
    let project = Project::new("readme", "");
    // With `--unwatched`, the command and `cargo test` share one build.
    let test = || project.delay(&["test", "--unwatched", "--test", "replica"]);
    project.write("tests/replica.rs", block("rust"));
    // The events in their order, without step numbers and delays: those are the search's business.
    let columns = block("text").lines().flat_map(|row| row.split("  ")).map(str::trim);
    let events: Vec<&str> = columns.filter(|column| column.starts_with(char::is_alphabetic)).collect();
    test().ends_with(100).says(&events);
    let report = project.cargo_test(&[], &["--test", "replica"]).ends_with(101).stdout;
    assert!(report.contains("cargo delay pin TARGET/delay/readme/replica__catches_up.trace"), "{report}");

    let trace = Project::trace("readme", "replica__catches_up");
    let drawn = project.delay_alone(&["show", "--format=text", trace.to_str().unwrap()]).ends_with(0).stdout;
    assert_eq!(drawn.matches("(sent at ").count(), 2, "{drawn}");
    let with_trace =
        |command| project.delay(&[command, "--unwatched", "--test", "replica", trace.to_str().unwrap()]).ends_with(0);
    with_trace("replay").says(&["the replica is stale", "as recorded"]);

    let (fix, _) = README.split_once("**Fix it** with `").unwrap().1.split_once('`').unwrap();
    project.write("tests/replica.rs", &block("rust").replace("stored = version;", fix));
    test().ends_with(0).says(&["PASS", "every reachable state visited"]);
    assert_eq!(project.pins(), [""; 0]);

    with_trace("pin").says(&["Pinned delay-snapshots/replica__catches_up@", "it passes now"]);
    test().ends_with(0).says(&["PASS", "fixed: "]);
    // The pin catches the bug's return where the search alone would not.
    project.write("tests/replica.rs", block("rust"));
    project.cargo_test(&[("DELAY_MAX_DELAYS", "0")], &["--test", "replica"]).ends_with(101);
    assert_eq!(project.pins().len(), 1);
}
