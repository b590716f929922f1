//! Every ignored test is in a tier that CI runs, unless this file says why it is not.

use crate::{
    none,
    source::{Source, positions, read, root, sources},
};
use std::{fs, path::Path};

/// The attributes by which `.ci/test` finds the tests of a tier.
const LONG: &str = r#"#[ignore = "long tier"]"#;
const WEEKLY: &str = r#"#[ignore = "weekly tier"]"#;

/// The files and reasons of the ignored functions that no tier may run.
const EXCEPTIONS: [(&str, &str); 6] = [
    // This is the output of `#[observer]`.
    ("delay-macros/src/expand.rs", "an observer: `cargo delay check RECORDING` runs it"),
    // These show that `#[ignore]` is respected.
    ("cargo-delay/tests/e2e/fixtures/votes.rs", "slow"),
    ("tests/attribute/names.rs", "it would fail"),
    ("tests/attribute/results.rs", "it would not end"),
    // These are programs that a test or a maintainer starts.
    ("tests/observed/kills.rs", "a_killed_recording_can_be_checked runs it"),
    ("tests/api/tokio_compat/items/listing.rs", "takes a minute and the network: only for another version of tokio"),
];

/// The only other workspace whose tests `.ci/test weekly` runs.
const WEEKLY_WORKSPACE: &str = "examples/consensus-libraries/";

/// The lines of a file that ignore a test, also through `cfg_attr`.
fn ignore_attributes(source: &Source) -> impl Iterator<Item = &str> {
    let ignores = |code: &str| code.contains("#[") && positions(code, "ignore").next().is_some();
    source.code.lines().zip(source.text.lines()).filter(move |(code, _)| ignores(code)).map(|(_, text)| text.trim())
}

fn is_in_main_workspace(path: &str) -> bool {
    let is_workspace = |directory: &Path| {
        fs::read_to_string(root().join(directory).join("Cargo.toml")).is_ok_and(|text| text.contains("[workspace]"))
    };
    Path::new(path).ancestors().find(|directory| is_workspace(directory)) == Some(Path::new(""))
}

fn is_run(path: &str, attribute: &str) -> bool {
    let is_reached = is_in_main_workspace(path);
    match attribute {
        LONG => is_reached,
        WEEKLY => is_reached || path.starts_with(WEEKLY_WORKSPACE),
        _ => false,
    }
}

#[test]
fn a_tier_reaches_only_its_own_attribute_in_the_workspaces_that_it_builds() {
    assert!(is_run("tests/memory.rs", LONG) && is_run("examples/consensus-libraries/tests/a.rs", WEEKLY));
    assert!(!is_run("tests/memory.rs", r#"#[ignore = "takes a minute"]"#) && !is_run("tests/memory.rs", "#[ignore]"));
    assert!(!is_run("examples/consensus-libraries/tests/a.rs", LONG));
}

#[test]
fn every_ignored_test_is_in_a_tier() {
    let mut exceptions = Vec::from(EXCEPTIONS.map(|(path, reason)| (path, format!("#[ignore = \"{reason}\"]"))));
    let mut problems = Vec::new();
    for source in sources() {
        for attribute in ignore_attributes(&source).filter(|attribute| !is_run(&source.path, attribute)) {
            match exceptions.iter().position(|(path, text)| *path == source.path && text == attribute) {
                Some(index) => drop(exceptions.remove(index)),
                None => problems.push(format!("{}: no tier runs the test with {attribute}", source.path)),
            }
        }
    }
    problems.extend(exceptions.iter().map(|(path, text)| format!("{path} has no {text}: remove the exception")));
    none(&problems, &format!("mark a slow test with {LONG} or {WEEKLY}"));
}

#[test]
fn the_quick_tier_is_the_command_of_the_readme() {
    let script = read(".ci/test");
    let packages = script.lines().find_map(|line| line.strip_prefix("quick=(")?.strip_suffix(")"));
    assert!(script.contains(r#"quick) run "${quick[@]}" ;;"#));
    assert!(
        read("README.md").contains(&format!("\ncargo test {}\n", packages.expect("the script lists the packages")))
    );
}

#[test]
fn ci_runs_every_tier() {
    assert!(read(".ci/run").contains("\n.ci/test build quick long ") && read(".ci/run").contains(" .ci/test e2e\n"));
    assert!(read(".github/workflows/weekly.yml").contains(" .ci/test weekly\n"));
}
