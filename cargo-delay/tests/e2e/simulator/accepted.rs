//! Accepted risks, on the tests in `tests/unchanged/accepted.rs` and the guide's first example.

use crate::support::{project::Project, unchanged::package};

const SOURCE: &str = include_str!("../../unchanged/accepted.rs");
const GUIDE: &str = include_str!("../../../../docs/guide/unchanged-tests.md");
const SETTINGS: &str = ".config/delay.toml";

#[test]
fn an_accepted_risk_outlasts_edits_and_hides_no_other() {
    let project = package("accepted", "version = '1'", "mod guide; mod tests;");
    let explore = |words: &str| {
        let fixed = "test --lib --test-threads 1 --samples 40 --budget 1h --deny risks";
        project.delay(&fixed.split(' ').chain(words.split_whitespace()).collect::<Vec<_>>())
    };
    project.write("src/guide.rs", GUIDE.split("```").nth(1).unwrap().split_once('\n').unwrap().1);
    project.write("src/tests.rs", SOURCE);
    project.write(SETTINGS, "");
    let first = explore("").ends_with(100).says(&[
        GUIDE.lines().find(|line| line.starts_with("accept-findings")).unwrap(),
        "'flavor: assert_eq!(count, 2) in check, from check(views)'",
        "'task-panics: \"on purpose\"'",
        "'slow-tasks: hang at BELL.notified().await'",
    ]);
    project.write(SETTINGS, &first.entries_to_paste());
    explore("").ends_with(0).says(&["4 passed", ", 1 accepted finding"]).does_not_say("was not found");

    project.write("src/tests.rs", &SOURCE.replace("  // later: ", "\n"));
    let outdated = "the accepted finding `slow-tasks: hang at BELL.notified().await` was not found";
    explore("tests::").ends_with(100).says(&["2 failed", "it's new", outdated]).does_not_say("check(views)");
    let trace = Project::trace("accepted", "accepted__tests__panics");
    project.delay(&["replay", trace.to_str().unwrap(), "--lib"]).ends_with(0).says(&["as recorded", "it's new"]);
    explore("tests:: --accept-risks").ends_with(0).says(&["now accepts 3 risks in 2 tests"]);
    explore("tests:: --without slow-tasks -v")
        .ends_with(0)
        .says(&["3 passed", "accepted: flavor: assert_eq!(add_twice().await, 2)"])
        .does_not_say("was not found");

    project.write(SETTINGS, "[[overrides]]\nfilter = 'all()'\naccept-findings = ['flavor']");
    explore("").says(&["the key `accept` takes whole kinds"]);
}
