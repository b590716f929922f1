//! The README followed in a fresh crate: its bug is found, looked at, kept and fixed.

use crate::project::Project;
use std::fs;

const README: &str = include_str!("../../../README.md");

fn block(language: &str) -> &'static str {
    README.split_once(&format!("```{language}\n")).unwrap().1.split_once("```").unwrap().0
}

fn accept_pins(project: &Project) {
    for pin in project.pins() {
        let directory = project.path("delay-snapshots");
        fs::rename(directory.join(&pin), directory.join(pin.trim_end_matches(".new"))).unwrap();
    }
}

#[test]
fn the_readmes_bug_is_found_kept_and_fixed() {
    let project = Project::new("readme", "");
    let test = || project.delay(&["test", "--test", "replica"]);
    project.write("tests/replica.rs", block("rust"));
    // The events in their order, without step numbers and delays: those are the search's business.
    let columns = block("text").lines().flat_map(|row| row.split("  ")).map(str::trim);
    let events: Vec<&str> = columns.filter(|column| column.starts_with(char::is_alphabetic)).collect();
    test().ends_with(100).says(&events);

    let trace = Project::trace("readme", "replica__catches_up");
    let drawn = project.delay_alone(&["show", "--format=text", trace.to_str().unwrap()]).ends_with(0).stdout;
    assert_eq!(drawn.matches("(sent at ").count(), 2, "{drawn}");
    accept_pins(&project);

    let (fix, _) = README.split_once("**Fix it** with `").unwrap().1.split_once('`').unwrap();
    project.write("tests/replica.rs", &block("rust").replace("stored = version;", fix));
    test().ends_with(100);
    accept_pins(&project);
    test().ends_with(0).says(&["PASS", "every reachable state visited"]);
    assert_eq!(project.pins().len(), 1);
}
