//! Tests of the pool and of the supervision of children, with shell scripts in place of test binaries.

use super::{
    OnFailure, Plan, RunEvent,
    child::{Files, execute},
    interrupt::Interrupt,
    outcome::{Status, TestRun},
    pool::run,
};
use crate::suite::discover::{Test, tests::test};
use delay_formats::protocol::{Command as Request, Overrides};
use std::{fs, os::unix::fs::PermissionsExt as _, path::Path, sync::Arc};

pub(crate) const STARTED: &str = r#"{"seq":0,"type":"started","version":11,"test":"t","file":"f","line":1}"#;
pub(crate) const FINISHED: &str = r#"{"seq":1,"type":"finished","verdict":"passed","coverage":"all","executions":1,"steps":2,"states":3,"elapsed_ms":4}"#;

/// A test whose process is the shell script `body`, in `directory`.
pub(crate) fn script(directory: &Path, name: &str, body: &str) -> Test {
    let path = directory.join(name);
    let say = "say() { printf '%s\\n' \"$1\" >> \"$CARGO_DELAY_EVENTS\"; }";
    fs::write(&path, format!("#!/bin/sh\n{say}\n{body}\n")).unwrap();
    fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    let mut test = test("ex", name, false);
    Arc::get_mut(&mut test.binary).unwrap().place(path.to_str().unwrap(), directory.to_str().unwrap());
    test
}

/// The runs of `tests` in the order they ended.
fn run_all(tests: &[Test], threads: usize, on_failure: OnFailure, interrupt: &Interrupt) -> Vec<(usize, TestRun)> {
    let plan = Plan {
        cores: 1,
        tests,
        request: Request::Test,
        overrides: Overrides::default(),
        threads,
        on_failure,
        interrupt,
        provisional: None,
    };
    let mut runs = Vec::new();
    run(&plan, |happening| {
        if let RunEvent::Ended(index, run) = happening {
            runs.push((index, *run));
        }
        Ok(())
    })
    .unwrap();
    runs
}

#[test]
fn a_test_gets_its_request_and_is_judged_by_its_events() {
    let directory = tempfile::tempdir().unwrap();
    let body = format!("say '{STARTED}'; cat \"$CARGO_DELAY_REQUEST\"; echo \"$@\" >&2; pwd; say '{FINISHED}'");
    let tests = [script(directory.path(), "good", &body), script(directory.path(), "silent", "exit 7")];
    let runs = run_all(&tests, 1, OnFailure::GoOn, &Interrupt::default());
    let [(0, good), (1, silent)] = runs.as_slice() else { panic!("{runs:?}") };
    assert_eq!(good.status(), Status::Passed);
    let place = directory.path().canonicalize().unwrap();
    let printed = format!(
        "{{\"version\":11,\"command\":\"test\",\"overrides\":{{}}}}--exact good --nocapture\n{}\n",
        place.display()
    );
    assert_eq!(good.output, printed);
    let why = "the test process ended before the test began (exit status: 7)".to_owned();
    assert_eq!(silent.status(), Status::Error(why));
}

#[test]
fn endless_output_neither_blocks_nor_fills_memory() {
    let directory = tempfile::tempdir().unwrap();
    let body = format!("say '{STARTED}'; head -c 3000000 /dev/zero; echo end; say '{FINISHED}'");
    let tests = [script(directory.path(), "loud", &body)];
    let runs = run_all(&tests, 1, OnFailure::Stop, &Interrupt::default());
    let (_, run) = &runs[0];
    assert_eq!(run.status(), Status::Passed);
    assert!(run.output.starts_with("[2934468 bytes left out]\n"), "{}", &run.output[..40]);
    assert!(run.output.ends_with("\0end\n"));
}

#[test]
fn a_failure_stops_the_run_unless_told_otherwise() {
    let directory = tempfile::tempdir().unwrap();
    let tests = [script(directory.path(), "a", "exit 1"), script(directory.path(), "b", "exit 1")];
    assert_eq!(run_all(&tests, 1, OnFailure::Stop, &Interrupt::default()).len(), 1);
    assert_eq!(run_all(&tests, 2, OnFailure::GoOn, &Interrupt::default()).len(), 2);
}

#[test]
fn a_stop_is_asked_for_by_removing_the_request_and_nothing_starts_after_it() {
    let directory = tempfile::tempdir().unwrap();
    let wait = "while [ -e \"$CARGO_DELAY_REQUEST\" ]; do sleep 0.05; done";
    let body = format!("say '{STARTED}'; {wait}; say '{FINISHED}'");
    let tests = [script(directory.path(), "polite", &body), script(directory.path(), "next", "exit 1")];
    let interrupt = Interrupt::default();
    let plan = Plan {
        tests: &tests,
        request: Request::Test,
        overrides: Overrides::default(),
        threads: 1,
        cores: 1,
        on_failure: OnFailure::GoOn,
        interrupt: &interrupt,
        provisional: None,
    };
    let mut statuses = Vec::new();
    run(&plan, |happening| {
        match happening {
            RunEvent::Ended(_, run) => statuses.push(run.status()),
            RunEvent::Started(_) => interrupt.signal(),
            _ => {}
        }
        Ok(())
    })
    .unwrap();
    assert_eq!(statuses, [Status::Stopped]);
}

#[test]
fn a_second_signal_kills() {
    let directory = tempfile::tempdir().unwrap();
    let tests = [script(directory.path(), "stubborn", &format!("say '{STARTED}'; exec sleep 1000"))];
    let interrupt = Interrupt::default();
    interrupt.signal();
    interrupt.signal();
    assert!(run_all(&tests, 1, OnFailure::GoOn, &interrupt).is_empty(), "nothing starts after a signal");
    let files = Files::new(directory.path(), 0);
    let run =
        execute(&tests[0], (&files, &mut super::watchdog::Watchdog::default()), &|| interrupt.wish(), None, &|_, _| {})
            .unwrap();
    assert_eq!(run.status(), Status::Stopped);
}

/// The lines of a script that starts and tells these terms.
pub(crate) fn agreeing(deadline_ms: &str, memory_bytes: u64) -> String {
    let terms = format!(r#""deadline_ms":{deadline_ms},"memory_bytes":{memory_bytes},"expects_failure":false"#);
    format!(r#"say '{STARTED}'; say '{{"seq":1,"type":"terms",{terms}}}'"#)
}

#[test]
fn a_test_past_its_deadline_is_open_and_the_next_one_runs() {
    let directory = tempfile::tempdir().unwrap();
    let stuck = script(directory.path(), "stuck", &format!("{}; exec sleep 1000", agreeing("1", u64::MAX)));
    let next = script(directory.path(), "next", &format!("say '{STARTED}'; say '{FINISHED}'"));
    let runs = run_all(&[stuck, next], 1, OnFailure::Stop, &Interrupt::default());
    assert_eq!(runs.iter().map(|(_, run)| run.status()).collect::<Vec<_>>(), [Status::Unfinished, Status::Passed]);
}

#[test]
#[cfg(all(target_os = "linux", not(delay_portable)))]
fn the_memory_of_what_a_test_has_started_counts_and_is_given_back() {
    let directory = tempfile::tempdir().unwrap();
    // `dd` holds its block for as long as nobody reads it.
    let holds = "sh -c 'echo $$ >&2; exec dd if=/dev/zero bs=65536k count=1' | sleep 1000";
    let tests = [script(directory.path(), "large", &format!("{}; {holds}", agreeing("null", 32 << 20)))];
    let (_, run) = run_all(&tests, 1, OnFailure::Stop, &Interrupt::default()).remove(0);
    assert_eq!(run.status(), Status::Unfinished);
    assert!(run.story.finished.unwrap().coverage.contains("far past its memory limit"));
    let holder = run.output.lines().next().unwrap().parse().unwrap();
    while delay_formats::memory::resident_of(holder).is_some_and(|bytes| bytes > 0) {
        std::thread::yield_now();
    }
}

#[test]
fn a_test_that_the_system_killed_is_named_as_such() {
    let directory = tempfile::tempdir().unwrap();
    let tests = [script(directory.path(), "killed", &format!("say '{STARTED}'; kill -s KILL $$"))];
    let status = run_all(&tests, 1, OnFailure::Stop, &Interrupt::default())[0].1.status();
    assert!(matches!(&status, Status::Error(why) if why.contains("the system killed it")), "{status:?}");
}
