//! The test at the top of a chapter of the guide fails with the output that the chapter quotes.

use crate::support::{
    guide::{first_block, quoted_output},
    project::Project,
};

/// Each chapter, with the name that its test's file has in the quoted output.
const CHAPTERS: [(&str, &str); 10] = [
    ("counter", include_str!("../../../../docs/guide/tutorial.md")),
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
