//! The guide's explorer finds the bug that the built-in ones miss, and its failure is replayed and pinned like any other.

use crate::support::{
    guide::{first_block, quoted_output},
    project::Project,
};

const CHAPTER: &str = include_str!("../../../../docs/guide/writing-an-explorer.md");
const SEARCH: [&str; 4] = ["test", "eight_clients", "--jobs=1", "--budget=1h"];

#[test]
fn the_guides_explorer_finds_what_the_built_in_ones_miss() {
    let (problem, solution) = CHAPTER.split_once("## Write down your suspicion").unwrap();
    let source = [first_block(problem, "rust"), first_block(solution, "rust")].concat();
    let project = Project::new("sessions", "");

    project.write("tests/sessions.rs", &source);
    project.delay(&SEARCH).ends_with(0).says(&quoted_output(problem));
    for explorer in ["rr", "prr", "ordered"] {
        let words = [SEARCH.as_slice(), &["--explorer", explorer]].concat();
        project.delay(&words).ends_with(0).says(&["no failure found in 10,000 states"]);
    }

    project.write("tests/sessions.rs", &source.replace("\"rtc\"", "Overlap::default()"));
    project.delay(&SEARCH).ends_with(100).says(&quoted_output(solution));
    let trace = Project::trace("sessions", "sessions__eight_clients");
    project.delay(&["replay", trace.to_str().unwrap()]).ends_with(0).says(&["as recorded", "out of buffers"]);
    project.delay(&["pin", trace.to_str().unwrap()]).ends_with(0).says(&["it still fails"]);
    project.delay(&SEARCH).ends_with(100).says(&["pinned trace", "out of buffers"]);
}
