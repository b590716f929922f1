//! The README followed in a fresh crate: its bug is found, understood, fixed and kept.

use crate::support::project::Project;

const README: &str = include_str!("../../../../README.md");

fn block(language: &str) -> &'static str {
    README.split_once(&format!("```{language}\n")).unwrap().1.split_once("```").unwrap().0
}

#[test]
fn the_readmes_bug_is_found_understood_fixed_and_kept() {
    let project = Project::new("readme", "");
    let test = || project.delay(&["test", "--test", "replica"]);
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
    let with_trace = |command| project.delay(&[command, "--test", "replica", trace.to_str().unwrap()]).ends_with(0);
    with_trace("replay").says(&["the replica is stale", "as recorded"]);

    let (fix, _) = README.split_once("**Fix it** with `").unwrap().1.split_once('`').unwrap();
    project.write("tests/replica.rs", &block("rust").replace("stored = version;", fix));
    test().ends_with(0).says(&["PASS", "every reachable state visited"]);
    assert!(project.pins().is_empty());

    with_trace("pin").says(&["Pinned delay-snapshots/replica__catches_up@", "it passes now"]);
    test().ends_with(0).says(&["PASS", "fixed: "]);
    // The pin catches the bug's return where the search alone would not.
    project.write("tests/replica.rs", block("rust"));
    project.cargo_test(&[("DELAY_MAX_DELAYS", "0")], &["--test", "replica"]).ends_with(101);
    assert_eq!(project.pins().len(), 1);
}
