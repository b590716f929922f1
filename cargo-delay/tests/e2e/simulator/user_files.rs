//! What a run leaves in the user's checkout, on the programs of `tests/unchanged/user_files.rs`.

use crate::support::project::Project;
use std::{
    fs,
    process::Command,
    sync::atomic::{AtomicBool, Ordering::SeqCst},
    thread,
    time::Duration,
};

const SEEDS: u32 = 8;

/// The types, modes, link targets and contents of all that is below `tree`.
fn listing(project: &Project, tree: &str) -> String {
    let script = "find . -printf '%p %y %m %l\\n' | sort; grep -r '' . | sort";
    let output = Command::new("sh").args(["-c", script]).current_dir(project.path(tree)).output().unwrap();
    String::from_utf8(output.stdout).unwrap()
}

#[test]
fn a_run_leaves_the_files_of_a_plain_run() {
    let project = Project::without_delay("user-files", include_str!("../../unchanged/user_files.rs"), "");
    for tree in ["plain", "explored"] {
        _ = fs::remove_dir_all(project.path(tree));
        for (seed, file) in (0..SEEDS).flat_map(|seed| ["a", "d/a", "d/b"].map(|file| (seed, file))) {
            project.write(&format!("{tree}/{seed}/{file}"), file);
        }
    }
    let run = |words: &[&str]| {
        let mut command = project.command(words);
        command.env("TREE", "explored");
        project.outcome(command)
    };
    let append = |tree: &str| {
        for path in (0..SEEDS).map(|seed| project.path(&format!("{tree}/{seed}/foreign"))) {
            fs::write(&path, fs::read_to_string(&path).unwrap_or_default() + ".").unwrap();
        }
    };
    ["plain", "explored"].into_iter().for_each(append);
    let is_over = AtomicBool::new(false);
    let outcome = thread::scope(|scope| {
        // Another writer works in both trees meanwhile.
        scope.spawn(|| {
            while !is_over.load(SeqCst) {
                ["plain", "explored"].into_iter().for_each(append);
                thread::sleep(Duration::from_millis(20));
            }
        });
        let outcome = run(&["test", "--samples", "20", "-E", "not test(always_fails)"]);
        is_over.store(true, SeqCst);
        outcome
    });
    outcome.ends_with(100).says(&["2 passed, 6 failed"]).does_not_say("could not be undone");
    project.cargo_test(&[("TREE", "plain")], &["--lib", "--", "--skip", "always_fails"]).ends_with(0);
    assert_eq!(listing(&project, "explored"), listing(&project, "plain"));

    let trace = Project::trace("user-files", "user_files__s0");
    run(&["replay", trace.to_str().unwrap()]).says(&["an update is lost"]);
    assert_eq!(listing(&project, "explored"), listing(&project, "plain"));

    run(&["test", "always_fails"]).ends_with(100).says(&["the real failure"]).does_not_say("NotFound");
}
