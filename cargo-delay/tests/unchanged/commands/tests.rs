//! Ordinary tests of the binary in `main.rs`, none of which interrupts or races it.

use std::{
    env, fs,
    io::{Read as _, Write as _},
    path::Path,
    process::{Child, Command, Stdio},
};
use tempfile::TempDir;

fn directory() -> TempDir {
    let directory = tempfile::tempdir().unwrap();
    fs::write(directory.path().join("data"), "Fig\nPear\n").unwrap();
    directory
}

fn start(directory: impl AsRef<Path>, words: &[&str]) -> Child {
    let mut command = Command::new(env!("CARGO_BIN_EXE_keeper"));
    command.args(words).current_dir(directory).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap()
}

/// Runs the binary with a line on its standard input.
fn run(directory: impl AsRef<Path>, words: &[&str]) {
    let mut child = start(&directory, words);
    _ = child.stdin.take().unwrap().write_all(b"Plum\n");
    assert!(child.wait().unwrap().success());
}

mod right {
    use super::*;

    #[test]
    fn only_reads() {
        run(directory(), &["show"]);
    }

    #[test]
    fn has_a_lock_a_log_and_a_scratch_file() {
        run(directory(), &["careful"]);
    }

    #[test]
    fn writes_in_hash_order() {
        run(directory(), &["shuffle"]);
    }

    #[test]
    fn breaks_the_lock_of_a_dead_process() {
        run(directory(), &["names-its-holder"]);
    }

    #[test]
    fn refuses_to_overwrite() {
        run(directory(), &["init"]);
    }

    #[test]
    fn closure() {
        let directory = directory();
        delay_testkit::check_command(|| {
            let lock = fs::File::open(&directory).unwrap();
            lock.lock().unwrap();
            let [data, scratch] = ["data", "scratch"].map(|name| directory.path().join(name));
            fs::write(&scratch, fs::read_to_string(&data).unwrap() + "Plum\n").unwrap();
            fs::rename(scratch, data).unwrap();
        });
    }
}

mod untried {
    use super::*;

    /// The settings make this directory disposable, so a change there would be real.
    const REAL: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/real/file");

    #[test]
    fn second_run_starts_a_child() {
        run(directory(), &["shell", REAL]);
    }

    #[test]
    fn second_run_changes_a_real_file() {
        run(directory(), &["outside", REAL]);
    }

    #[test]
    fn second_run_sends_a_signal() {
        run(directory(), &["signal"]);
    }

    #[test]
    fn daemon() {
        let directory = directory();
        let mut child = start(&directory, &["serve"]);
        child.stdout.take().unwrap().read_exact(&mut [0]).unwrap();
        child.kill().unwrap();
    }
}

mod wrong {
    use super::*;

    #[test]
    fn a_stale_lock() {
        run(directory(), &["stale-lock"]);
    }

    #[test]
    fn lost_update() {
        run(directory(), &["unlocked"]);
    }

    #[test]
    fn rewrites() {
        let directory = directory();
        // A command can be added here.
        run(&directory, &["upper", "two words"]);
    }

    #[test]
    fn rewrites_through_the_same_line() {
        run(directory(), &["lower"]);
    }

    #[test]
    fn stamps_the_file() {
        run(directory(), &["stamp"]);
    }

    #[test]
    fn unflushed() {
        run(directory(), &["unflushed"]);
    }
}

mod private {
    use super::*;

    #[test]
    fn file_of_the_user() {
        run(concat!(env!("CARGO_MANIFEST_DIR"), "/own"), &["unflushed"]);
    }

    #[test]
    fn token() {
        let (directory, token) = (directory(), env::var("KEEPER_TOKEN").unwrap());
        fs::write(directory.path().join("data"), &token).unwrap();
        run(directory, &["upper", &token]);
    }
}

#[test]
fn closure_that_rewrites() {
    let directory = directory();
    let data = directory.path().join("data");
    delay_testkit::check_command(|| fs::write(&data, fs::read_to_string(&data).unwrap().to_uppercase()).unwrap());
}
