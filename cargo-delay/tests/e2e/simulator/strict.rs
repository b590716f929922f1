//! The README's one step of CI, in a crate with both kinds of test. A model wrote this sequence in the role of a new user.

use crate::support::project::{Outcome, Project};

const README: &str = include_str!("../../../../README.md");
const GUIDE: &str = include_str!("../../../../docs/guide/running-in-ci.md");
const STEP: &str = "--workspace --all-tests --strict";

fn run(project: &Project, planted: &str, words: &str) -> Outcome {
    let words = format!("test {words}");
    let mut command = project.command(&words.split_whitespace().collect::<Vec<_>>());
    command.env("PLANTED", planted);
    project.outcome(command)
}

#[test]
fn one_strict_step_guards_both_kinds_of_test() {
    assert!(README.contains(&format!("cargo delay test {STEP}")) && GUIDE.contains(&format!("args: {STEP}\n")));
    // With the features that `delay-test` turns on, this tokio shares the builds of the other packages.
    let tokio = "tokio = { version = '1', default-features = false }";
    let project = Project::depending("both", include_str!("../fixtures/both_kinds.rs"), tokio);
    project.write(".config/delay.toml", "[[overrides]]\nfilter = 'all()'\nsamples = 30\n");
    let step = |planted, more| run(&project, planted, &format!("{STEP} {more}"));

    let green = step("", "--junit junit.xml").ends_with(0).does_not_say("sequential").does_not_say("--all-tests");
    let green = green.says(&["follows_the_primary: no failure found", "4 tests run: 4 passed"]).stderr;
    let results = green.split_once("Starting").unwrap().1.split_once("-----").unwrap().0;
    assert_eq!((results.matches("PASS [").count(), green.matches("Summary").count()), (4, 1), "{green}");
    assert_eq!(project.read("junit.xml").matches("<testcase ").count(), 4);

    // A kind of test that is not selected gets no build. Cargo ends each build with this word.
    let builds =
        |filter| project.delay(&["list", "--all-tests", filter]).ends_with(0).stderr.matches("Finished").count();
    assert_eq!(["protocol::", "service::"].map(builds), [1, 2]);

    // From here on, filters leave out the tests that a step does not concern, to save time.
    step("stale", "protocol nothing").ends_with(100).says(&["FAIL", "the replica is stale", "1 passed, 1 failed"]);
    step("jobs", "jobs").ends_with(100).says(&["FAIL", "a job is lost", "1 failed"]);
    step("visits", "serves --junit junit.xml --annotations github").ends_with(100).says(&[
        "RISK",
        "a visit is lost",
        "--strict fails the run because of 1 test",
        "::error ",
    ]);
    assert_eq!(project.read("junit.xml").matches("<failure").count(), 1);

    let accepting = step("visits", "serves --accept-risks").ends_with(0).does_not_say("use `--accept-risks`");
    accepting.says(&["`--accept-risks` accepts it in .config/delay.toml", "now accepts 1 risk in 1 test"]);
    step("visits", "serves").ends_with(0).says(&["PASS", "1 accepted finding"]);
    step("visits sales", "serves").ends_with(100).says(&["RISK", "a sale is lost", "1 with a risk"]);

    // The key replaces the flag, and options for either kind of test are welcome.
    project.write(".config/delay.toml", &format!("all-tests = true\n{}", project.read(".config/delay.toml")));
    run(&project, "visits sales", "serves --max-states 200 --without yields --partition slice:1/1 --report all.json")
        .ends_with(0);
    project.delay_alone(&["merge", "--strict", "all.json"]).ends_with(100).says(&["1 with a risk"]);
    let listed = project.delay(&["list", "--unchanged"]).ends_with(0).stdout;
    assert!(listed.contains("service::") && !listed.contains("protocol::"), "{listed}");
}
