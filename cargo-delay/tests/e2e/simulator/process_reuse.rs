//! One process runs many schedules, and no schedule may notice those before it.

use crate::support::unchanged::package;
use std::fs;

#[test]
fn a_schedule_sees_nothing_of_those_before() {
    let project = package("fresh", "version = '1'", "mod fresh;");
    project.write("src/fresh.rs", include_str!("../../unchanged/fresh.rs"));
    let _ = fs::remove_dir_all(project.path("../process-ids"));
    // These tests change the state of their process on purpose, so they do disturb each other.
    let told = project.delay(&["test", "fresh::", "--samples", "40", "--without", "other-tests"]).ends_with(0);
    told.says(&["8 tests run: 8 passed"]).does_not_say("warning");
}
