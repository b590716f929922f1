//! An ordinary integration test. `cargo delay test` finds the lost update, and passes with `--features fixed`.

use std::{path::Path, process::Command};

fn counter(subcommand: &str, file: &Path) -> Command {
    let mut command = Command::new(env!("CARGO_BIN_EXE_counter"));
    command.arg(subcommand).arg(file);
    command
}

#[test]
fn both_additions_count() {
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("count");

    let mut first = counter("add", &file).spawn().unwrap();
    let mut second = counter("add", &file).spawn().unwrap();
    assert!(first.wait().unwrap().success());
    assert!(second.wait().unwrap().success());

    let output = counter("show", &file).output().unwrap();
    assert!(output.status.success());
    assert_eq!(String::from_utf8_lossy(&output.stdout).trim(), "2", "an update was lost");
}
