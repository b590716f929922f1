//! Tests that share a static, a variable, a port or a file run together.

use crate::support::{
    guide::{first_block, quoted_output},
    project::{Outcome, Project},
    unchanged::{explore_in, package_depending},
};
use std::fs;

const TESTS: &str = include_str!("../../unchanged/pairs.rs");
const TRACING: &str = "\ntracing = { version = '0.1', default-features = false, features = ['std'] }";
const NEXTEST: &str = ".config/nextest.toml";

fn explore(project: &Project, words: &str) -> Outcome {
    explore_in(project, &format!("--test all --samples 20 {words}"))
}

fn each_kind_of_sharing_is_named(project: &Project) {
    for (module, thing, results) in [
        ("variable::", "the environment variable `PAIR_LEVEL`", "1 passed (1 sequential), 2 with a risk"),
        ("registry::", "the static `all::registry::PLUGINS`", "1 with a risk"),
        ("port::", "port 50999", "1 with a risk"),
        ("subscriber::", "the static `tracing_core::dispatcher::GLOBAL_INIT`", "1 with a risk"),
        ("file::", "the path `$TMPDIR/scratch-$PID`", "2 with a risk"),
        ("directory::", "the current directory", "1 with a risk"),
        ("descriptor::", "the numbers of file descriptors", "1 with a risk"),
        ("call_site::", "`tracing`'s cache of call sites", "1 with a risk"),
    ] {
        let outcome = explore(project, module).ends_with(0).says(&[&format!("they share {thing}"), results]);
        assert_eq!(outcome.stderr.matches("--- FINDING").count(), 1, "{module}");
        assert!(outcome.stderr.lines().filter(|it| it.contains("RISK [")).all(|it| it.contains("::disturbed")));
    }
    explore_in(project, "--test all --samples 300 threads::").ends_with(100).says(&["on `PAIR_THREAD`", "2 failed"]);
}

fn sound_tests_and_real_children_stay_quiet(project: &Project) {
    explore(project, "sound::").ends_with(0).says(&["also with 1 other test", "2 passed"]);
    explore(project, "outside::").ends_with(0).says(&["1 pair not tried", "did not run together", "2 passed"]);
    explore(project, "late_child::").ends_with(0).says(&["1 pair not tried", "neither passed nor failed", "2 passed"]);
    explore(project, "variable::disturbed").ends_with(0).says(&["2 passed"]).does_not_say("also with");
    explore(project, "variable:: --without other-tests").ends_with(0).says(&["3 passed"]).does_not_say("also with");
}

fn what_the_project_keeps_apart_never_overlaps(project: &Project) {
    let mut command = project.command(&["test", "--test", "all", "--samples", "20", "variable::", "registry::"]);
    command.env("RUST_TEST_THREADS", "1");
    project.outcome(command).ends_with(0).says(&["fails after the test `registry::leaves_a_plugin`", "1 with a risk"]);

    project.write(NEXTEST, "");
    explore(project, "variable:: registry:: port::").ends_with(0).says(&["AddrInUse", "port 50999", "1 with a risk"]);
    explore(project, "variable:: --deny other-tests").ends_with(100).says(&["`PAIR_LEVEL`"]);
    project.write(NEXTEST, "[[profile.ci.overrides]]\nfilter = 'test(port::)'\ntest-group = 'port'\n");
    // The name of the file has the id of the process, which differs under nextest.
    explore(project, "port:: file::").ends_with(0).says(&["4 passed"]);
    fs::remove_file(project.path(NEXTEST)).unwrap();
}

fn a_finding_replays_and_can_be_accepted_or_pinned(project: &Project) {
    explore(project, "variable:: --accept-risks").ends_with(0).says(&["now accepts 2 risks"]);
    explore(project, "variable:: --strict").ends_with(0).says(&["3 passed"]).does_not_say("warning");
    let trace = Project::trace("pairs", "all__variable__disturbed_reader");
    project.delay(&["replay", trace.to_str().unwrap()]).ends_with(0).says(&["`PAIR_LEVEL`", "as recorded"]);
    project.delay(&["pin", trace.to_str().unwrap()]).ends_with(0);
    // A pin brings its partner along.
    explore(project, "variable::disturbed_reader").ends_with(100).says(&["found by a pin"]);
    project.write("tests/all.rs", &TESTS.replace("fn a_late_writer", "fn the_renamed_writer"));
    explore(project, "variable::disturbed_reader").ends_with(0).says(&["the other test `variable::a_late_writer`"]);
}

#[test]
fn tests_that_share_something_run_together() {
    let chapter = include_str!("../../../../docs/guide/flaky-tests.md").split_once("## Tests that disturb").unwrap().1;
    let project = package_depending("pairs", "version = '1'", first_block(chapter, "text"), TRACING);
    let _ = fs::remove_dir_all(project.path(".config"));
    project.write("tests/all.rs", TESTS);
    explore_in(&project, "--lib --samples 20 --strict").ends_with(100).says(&quoted_output(chapter));
    each_kind_of_sharing_is_named(&project);
    sound_tests_and_real_children_stay_quiet(&project);
    what_the_project_keeps_apart_never_overlaps(&project);
    a_finding_replays_and_can_be_accepted_or_pinned(&project);
}
