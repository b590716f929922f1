//! JSON lines, JUnit and annotations of a real run.

use crate::support::project::Project;

#[test]
fn a_run_and_its_merge_are_written_for_other_programs() {
    let votes = Project::votes();
    let formats = ["--message-format=json", "--junit=out/junit.xml"];
    let test = ["test", "--lib", "--exact", "passes", "returns_an_error", "--shard=1/1", "--report=out/1.json"];
    let check = |stdout: &str| {
        let lines: Vec<serde_json::Value> = stdout.lines().map(|line| line.parse().unwrap()).collect();
        assert_eq!(lines.iter().filter_map(|line| line["status"].as_str()).collect::<Vec<_>>(), ["passed", "failed"]);
        assert_eq!(lines.last().unwrap()["type"], "run-finished");
        assert!(votes.read("out/junit.xml").contains("<failure message=\"the test body returned an error"));
        std::fs::remove_file(votes.path("out/junit.xml")).unwrap();
    };
    let mut command = votes.command(&[&test[..], &formats].concat());
    command.env("CI", "1").env("GITHUB_ACTIONS", "true").env("GITHUB_WORKSPACE", votes.path("").parent().unwrap());
    check(&votes.outcome(command).ends_with(100).says(&["\n::error file=votes/src/lib.rs,line="]).stdout);
    let merged = votes.delay_alone(&[&["merge", "out/1.json"], &formats[..]].concat());
    check(&merged.ends_with(100).does_not_say("::error").stdout);
    votes.delay(&["test", "--junit=src"]).ends_with(96).does_not_say("Starting");
}
