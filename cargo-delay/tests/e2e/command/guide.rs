//! The examples of the guide print the output that it quotes.

use crate::support::{
    guide::{first_block, quoted_output},
    project::{Outcome, Project},
};
use std::fs;

const TUTORIAL: &str = include_str!("../../../../docs/guide/tutorial.md");
const WORKLOADS: &str = include_str!("../../../../docs/guide/workloads.md");

/// Each chapter, with the name that its test's file has in the quoted output.
const CHAPTERS: [(&str, &str); 9] = [
    ("sum", include_str!("../../../../docs/guide/from-tokio.md")),
    ("bank", include_str!("../../../../docs/guide/failures.md")),
    ("request", include_str!("../../../../docs/guide/faults.md")),
    ("leader", include_str!("../../../../docs/guide/specifications.md")),
    ("versions", include_str!("../../../../docs/guide/consensus-libraries.md")),
    ("threads", include_str!("../../../../docs/guide/threads.md")),
    ("votes", include_str!("../../../../docs/guide/explorers-and-searches.md")),
    ("startup", include_str!("../../../../docs/guide/traces-and-pins.md")),
    ("config", include_str!("../../../../docs/reference/what-is-controlled.md")),
];

#[test]
fn the_chapters_quote_what_their_tests_print() {
    let project = Project::new("guide", "");
    // One binary has all tests, because linking takes longer than these searches.
    project.write("tests/all.rs", &CHAPTERS.map(|(file, _)| format!("mod {file};\n")).concat());
    for (file, chapter) in CHAPTERS {
        project.write(&format!("tests/{file}.rs"), first_block(chapter, "rust"));
    }
    let mut outcome =
        project.delay(&["test", "--test=all", "--jobs=1", "--budget=1h", "--no-fail-fast"]).ends_with(100);
    for (_, chapter) in CHAPTERS {
        outcome = outcome.says(&quoted_output(chapter));
    }
}

#[test]
fn the_tutorial_leads_from_a_crash_to_its_fix() {
    let project = Project::new("store", "");
    let write = |source: &str| project.write("tests/backup.rs", source);
    let step = |heading| section(TUTORIAL, heading);

    let source = first_block(step("Write the test"), "rust");
    write(source);
    follow(&project, step("Write the test")).ends_with(0).says(&["PASS"]);

    let source = patched(source, step("Let a server crash"));
    write(&source);
    follow(&project, step("Let a server crash")).ends_with(100);
    follow(&project, step("Replay the failure")).ends_with(0).says(&["REPLAYED"]);
    follow(&project, step("Pin the failure")).ends_with(0);

    let [name] = project.pins().try_into().unwrap();
    let pin = format!("delay-snapshots/{name}");
    let text = project.read(&pin);
    for part in first_block(step("Review the pin"), "text").split("..\n") {
        assert!(text.contains(part), "{part}is not in\n{text}");
    }

    let source = source.replace("(7)", "(8)");
    write(&source);
    follow(&project, step("Review the pin")).ends_with(100);
    assert_eq!(project.read(&pin), text);
    fs::rename(project.path(&format!("{pin}.new")), project.path(&pin)).unwrap();
    assert!(project.read(&pin).contains("sends Write(8) to primary"));

    write(&patched(&source, step("Fix the bug")));
    follow(&project, step("Fix the bug")).ends_with(0).says(&["PASS"]);
    // `--all-tests` needs the simulator.
    if cfg!(all(target_os = "linux", target_env = "gnu", not(delay_portable))) {
        follow(&project, step("Run it in CI")).ends_with(0);
    }

    write(&source);
    project.delay(&["test", "--budget=1h"]).ends_with(100).says(&["pinned trace", " fails: delay-snapshots/"]);
}

#[test]
fn the_weak_workload_passes_and_the_checks_expose_it() {
    let project = Project::new("hall", "");
    let write = |source: &str| project.write("tests/seats.rs", source);
    let step = |heading| section(WORKLOADS, heading);

    let weak = first_block(WORKLOADS, "rust");
    write(weak);
    follow(&project, step("A test that misses a bug")).ends_with(0).says(&["PASS"]);
    follow(&project, step("See which lines ran")).ends_with(0);

    write(&patched(weak, step("Make the test stronger")));
    follow(&project, step("Make the test stronger")).ends_with(100);

    write(&patched(weak, step("Demand that a situation happens")));
    follow(&project, step("Demand that a situation happens")).ends_with(0).says(&["OPEN"]);
}

/// The text of the chapter under a heading.
fn section<'a>(chapter: &'a str, heading: &str) -> &'a str {
    chapter.split_once(&format!("\n## {heading}\n")).unwrap().1.split("\n## ").next().unwrap()
}

/// The source after the edit in the section's `diff` block.
fn patched(source: &str, section: &str) -> String {
    let without = |sign: char| -> String {
        let lines = first_block(section, "diff").split_inclusive('\n');
        lines.filter(|line| !line.starts_with(sign)).map(|line| &line[1..]).collect()
    };
    let (old, new) = (without('+'), without('-'));
    assert!(source.contains(&old), "{old}is not in\n{source}");
    source.replace(&old, &new)
}

/// Runs the command in the section's `console` block, and checks the output that the block quotes.
#[track_caller]
fn follow(project: &Project, section: &str) -> Outcome {
    let line = first_block(section, "console").lines().next().unwrap();
    let (variables, words) = line.strip_prefix("$ ").unwrap().split_once("cargo delay ").unwrap();
    // The packages of these tests share a target directory.
    let trace = Project::trace("store", "backup__keeps_a_write");
    let mut words: Vec<&str> =
        words.split(' ').map(|word| if word.starts_with("target/") { trace.to_str().unwrap() } else { word }).collect();
    if words[0] == "test" {
        words.extend(["--jobs=1", "--budget=1h"]);
    }
    let mut command = project.command(&words);
    command.envs(variables.split_whitespace().map(|variable| variable.split_once('=').unwrap()));
    let quoted = section.replace("target/", "TARGET/");
    project.outcome(command).says(&quoted_output(&quoted))
}
