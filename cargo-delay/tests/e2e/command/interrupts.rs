//! Ctrl-C, and a kill.

#![cfg(all(unix, not(delay_portable)))]

use crate::support::project::{Outcome, Project};
use std::{
    io::{BufRead as _, BufReader, Read as _},
    path::Path,
    process::{Command, Stdio},
};

/// Whether a file of events below `path` says that this test has visited states.
fn is_searching(path: &Path, test: &str) -> bool {
    if let Ok(entries) = path.read_dir() {
        return entries.flatten().any(|entry| is_searching(&entry.path(), test));
    }
    let events = std::fs::read_to_string(path).unwrap_or_default();
    let mut parsed = events.lines().flat_map(serde_json::from_str::<serde_json::Value>);
    events.contains(test) && parsed.any(|event| event["states"].as_u64() > Some(1))
}

#[test]
fn an_interrupted_search_says_what_it_covered() {
    let project = Project::votes();
    let mut command = project.command(&["test", "--lib", "--exact", "passes", "takes_long", "floods"]);
    let directory = tempfile::tempdir().unwrap();
    command.env("TMPDIR", directory.path()).env("CI", "1").stdout(Stdio::null()).stderr(Stdio::piped());
    let mut child = command.spawn().unwrap();
    let mut stderr = BufReader::new(child.stderr.take().unwrap());
    let mut text = String::new();
    // The first test has ended, so the long one begins.
    while !text.contains("PASS") {
        assert_ne!(stderr.read_line(&mut text).unwrap(), 0, "{text}");
    }
    while !is_searching(directory.path(), "takes_long") {
        assert!(child.try_wait().unwrap().is_none(), "{text}");
        std::thread::sleep(std::time::Duration::from_millis(10));
    }
    let sent = Command::new("kill").args(["-INT", &child.id().to_string()]).status().unwrap();
    assert!(sent.success());
    stderr.read_to_string(&mut text).unwrap();
    let code = child.wait().unwrap().code();
    let outcome = Outcome { code, stdout: String::new(), stderr: text }.ends_with(100);
    outcome.says(&[
        "STOP",
        "votes takes_long",
        "interrupted; no failure found in",
        "Summary",
        "2 tests of 3 run",
        "1 stopped",
    ]);
}

#[test]
fn a_killed_command_ends_its_search_and_leaves_no_files() {
    // The search inherits a named pipe, so the pipe's end is the search's end.
    let votes = Project::votes();
    let runner = r#"["sh", "-c", '[ -z "$CARGO_DELAY_REQUEST" ] || exec 9> "$ALIVE"; exec "$@"', "sh"]"#;
    votes.write("killed/.cargo/config.toml", &format!("[target.'cfg(unix)']\nrunner = {runner}\n"));
    let directory = tempfile::tempdir().unwrap();
    let alive = directory.path().join("alive");
    assert!(Command::new("mkfifo").arg(&alive).status().unwrap().success());
    votes.delay(&["list", "--lib"]).ends_with(0);
    let mut command = votes.command(&["test", "--quiet", "--lib", "--exact", "takes_long", "--jobs=1"]);
    command.arg("--report").arg(directory.path().join("report.json"));
    command.current_dir(votes.path("killed")).env("ALIVE", &alive).env("TMPDIR", directory.path());
    let mut child = command.spawn().unwrap();
    let mut pipe = std::fs::File::open(&alive).unwrap();
    child.kill().unwrap();
    child.wait().unwrap();
    pipe.read_to_end(&mut Vec::new()).unwrap();
    // The search ends when its request is gone, which may be before the directory is.
    let is_clean = |_| {
        std::thread::sleep(std::time::Duration::from_millis(10));
        std::fs::read_dir(directory.path()).unwrap().count() == 1
    };
    assert!((0..6_000).any(is_clean));
}
