//! Each command of a test that changes files is killed, finds the disk full, and runs beside a copy of itself.

use super::programs::project;
use crate::support::{
    project::{Outcome, Project},
    unchanged::explore_in,
};
use std::fs;

const MAIN: &str = include_str!("../../unchanged/commands/main.rs");
const TESTS: &str = include_str!("../../unchanged/commands/tests.rs");
const SETTINGS: &str = "[[overrides]]\nfilter = 'test(untried::)'\ndisposable-paths = ['real']\n";

fn explore(project: &Project, words: &str) -> Outcome {
    explore_in(project, &format!("--test all --samples 3 {words}"))
}

fn correct_commands_pass_and_no_trial_has_a_real_effect(project: &Project) {
    explore(project, "right:: -v").ends_with(0).says_each(&[
        // The lock, the data and the log take three changes each, and no kill comes before the first. Two of the four writes go to the log.
        "command 1 (`keeper`): 8 kills and 4 full disks",
        "command 1 (the closure): 2 kills and 1 full disk",
        "6 passed",
    ]);
    explore(project, "right::only_reads").ends_with(0).does_not_say("interrupted");
    explore(project, "untried::").ends_with(0).says_each(&[
        "1 command not tried",
        "some commands that change files were not interrupted or raced: `keeper`, because",
        "it starts a real child process",
        "it changes a real file outside TMPDIR",
        "it sends a signal to a real process",
        "it does not end by itself",
        "4 passed",
    ]);
    assert_eq!(fs::read_dir(project.path("real")).unwrap().count(), 1, "a trial has created a real file");
}

fn each_line_is_reported_once_and_losses_come_first(project: &Project) {
    let outcome = explore(project, "wrong::").ends_with(0).says(&[
        "`keeper` does not repair `data` after it was killed",
        "a report on its cause follows below",
        "`keeper` damages `data` if it runs beside a copy of itself",
        r#"fs::rename(scratch, "data")"#,
        r#"["unlocked"] => replace("#,
        r#"after both copies     14 bytes, from line 3: "Plum\n""#,
        "after two clean runs  19 bytes",
        "remedy:  hold a lock",
        "`keeper` empties `data` if it is killed",
        "command: keeper upper 'two words'",
        r#"let mut file = File::create("data")?;"#,
        r#"before the command    9 bytes: "Fig\nPear\n""#,
        "after the kill        0 bytes",
        "remedy:  write a temporary file",
        "the same finding as in keeper::all wrong::rewrites, shown above",
        "`keeper` empties `data` if it is killed",
        "the same finding as in keeper::all wrong::rewrites, shown above",
        "`keeper` damages `data` if the disk is full",
        "BufWriter::new(",
        "remedy:  check that all bytes are written",
        "--- FINDING: keeper::all wrong::a_stale_lock",
        r#"File::create_new("busy")?;"#,
        "the interrupted run has left `busy` behind",
        "the next run exits with code 1",
        "6 with a risk",
    ]);
    assert_eq!(outcome.stderr.matches("--- FINDING").count(), 4);
    explore(project, "wrong:: --without commands").ends_with(0).says(&["6 passed"]).does_not_say("interrupted");
    explore(project, "wrong::unflushed --deny commands").ends_with(100);
    explore(project, "closure_that_rewrites").ends_with(100).says(&["the closure empties `data` if it is killed"]);
}

fn no_report_shows_a_secret_or_a_file_of_the_user(project: &Project) {
    let mut command = project.command(&["test", "--unchanged", "--test", "all", "--samples", "3", "private::"]);
    command.env("KEEPER_TOKEN", "SEKRET-0123456789");
    let outcome = project.outcome(command).ends_with(0).does_not_say("SEKRET");
    outcome.says_each(&["`own/data`", "command: keeper upper '*****************'", "2 with a risk"]);
    assert_eq!(project.read("own/data"), "SEKRET diary\n");
}

fn a_pin_and_an_entry_survive_edits(project: &Project) {
    let trace = Project::trace("keeper", "all__wrong__rewrites");
    project.delay(&["replay", trace.to_str().unwrap()]).ends_with(0).says(&["empties `data`", "as recorded"]);
    explore(project, "wrong::rewrites --accept-risks").ends_with(0).says(&["now accepts 1 risk in 2 tests"]);
    let entry = "filter = 'all()'\naccept-findings = ['commands: src/main.rs: File::create(\"data\")? in rewrite']";
    assert_eq!(project.read(".config/delay.toml"), format!("{SETTINGS}\n[[overrides]]\n{entry}\n"));
    project.delay(&["pin", trace.to_str().unwrap()]).ends_with(0);

    project.write("src/main.rs", &MAIN.replace("fn rewrite(", "// A new line.\nfn rewrite("));
    project.write("tests/all.rs", &TESTS.replace("// A command can be added here.", r#"run(&directory, &["init"]);"#));
    explore(project, "wrong::rewrites").ends_with(100).says_each(&["found by a pin", "1 accepted finding", "1 passed"]);

    project.write("src/main.rs", &MAIN.replace("=> rewrite(", "=> replace("));
    explore(project, "wrong::rewrites").ends_with(0).says(&["2 passed"]);
}

#[test]
fn commands_are_interrupted_and_raced_without_a_real_effect() {
    let project = project("keeper");
    project.write("src/main.rs", MAIN);
    project.write("tests/all.rs", TESTS);
    project.write(".config/delay.toml", SETTINGS);
    project.write("real/kept", "");
    project.write("own/data", "SEKRET diary\n");
    correct_commands_pass_and_no_trial_has_a_real_effect(&project);
    each_line_is_reported_once_and_losses_come_first(&project);
    no_report_shows_a_secret_or_a_file_of_the_user(&project);
    a_pin_and_an_entry_survive_edits(&project);
}
