//! Accepted risks, on the tests in `tests/unchanged/accepted.rs` and the guide's first example.

use crate::support::{project::Project, unchanged::package};

const SOURCE: &str = include_str!("../../unchanged/accepted.rs");
const GUIDE: &str = include_str!("../../../../docs/guide/unchanged-tests.md");
const SETTINGS: &str = ".config/delay.toml";

#[test]
fn an_accepted_risk_outlasts_edits_and_hides_no_other() {
    let project = package("accepted", "version = '1'", "mod guide; mod tests;");
    let explore = |words: &str| {
        let fixed =
            "test --lib --test-threads 1 --samples 200 --max-delays 1 --without yields --budget 1h --deny risks";
        project.delay(&fixed.split(' ').chain(words.split_whitespace()).collect::<Vec<_>>())
    };
    project.write("src/guide.rs", GUIDE.split("```").nth(1).unwrap().split_once('\n').unwrap().1);
    project.write("src/tests.rs", SOURCE);
    project.write(SETTINGS, "");
    let first = explore("").ends_with(100).says(&[
        GUIDE.lines().find(|line| line.starts_with("accept-findings")).unwrap(),
        "'flavor: assert_eq!(count, 2) in check, from check(views)'",
        "'slow-tasks: hang at BELL.notified().await'",
        "'task-panics: \"on purpose\"'",
    ]);
    project.write(SETTINGS, &first.entries_to_paste());
    explore("").ends_with(0).says(&[", 1 accepted finding", "4 passed"]).does_not_say("was not found");

    project.write("src/tests.rs", &SOURCE.replace("  // later: ", "\n"));
    let outdated = "the accepted finding `slow-tasks: hang at BELL.notified().await` was not found";
    explore("tests::")
        .ends_with(100)
        .says(&["it's new", "2 failed", outdated])
        .does_not_say("check(views)")
        .does_not_say("test result");
    let trace = Project::trace("accepted", "accepted__tests__panics");
    project.delay(&["replay", trace.to_str().unwrap(), "--lib"]).ends_with(0).says(&["as recorded", "it's new"]);
    explore("tests:: --accept-risks").ends_with(0).says(&["now accepts 3 risks in 2 tests"]);
    explore("tests:: --without slow-tasks -v")
        .ends_with(0)
        .says(&["accepted: flavor: assert_eq!(add_twice().await, 2)", "3 passed"])
        .does_not_say("was not found");

    project.write(SETTINGS, "[[overrides]]\nfilter = 'all()'\naccept-findings = ['flavor']");
    explore("").says(&["the key `accept` takes whole kinds"]);
}

#[test]
fn one_entry_accepts_all_risks_that_lead_to_its_failure() {
    let project = package("two_risks", "version = '1'", include_str!("../../unchanged/two_risks.rs"));
    let explore =
        || project.delay(&["test", "--lib", "--strict", "--samples", "200", "--budget", "1h", "--no-fail-fast"]);
    project.write(SETTINGS, "");
    let first = explore().ends_with(100).says(&[
        "    'flavor: assert_eq!(read_early().await, Some(5))',\n    'yields: assert_eq!(read_early().await, Some(5))',\n",
        "accept-findings = ['flavor: assert_eq!(count.load(SeqCst), 2)']",
        "accept-findings = ['slow-tasks: assert_eq!(count.load(SeqCst), 3)']",
    ]);
    assert_eq!(first.stderr.matches("leads to the same failure").count(), 1, "{}", first.stderr);
    project.write(SETTINGS, &first.entries_to_paste());
    explore().ends_with(0).says(&["2 passed"]).does_not_say("was not found");
}
