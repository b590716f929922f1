//! What a run does to the user's files, on the programs of `tests/unchanged/user_files.rs`.

use crate::support::project::{Outcome, Project};
use delay_sim::wire::mix;
use std::{
    fs,
    io::Write as _,
    process::{Child, Command, Stdio},
    sync::atomic::{AtomicBool, Ordering::SeqCst},
    thread,
    time::Duration,
};

const HOME: &str = "../user-files-home";
const SETTINGS: &str = ".config/delay.toml";

/// The seeds of the random calls that some schedules end early. Those after them pass, and the last two start a child.
const FAILING_SEEDS: u32 = 6;
const SEEDS: u32 = 16;

/// Makes the user's files anew.
const SET_UP: &str = "rm -rf files .config; for seed in $(seq 0 15); do mkdir -p files/$seed/d/e; (cd files/$seed; \
    for file in a b d/a d/e/a; do echo $file >$file; done; chmod 600 b; ln d/e/a twin; ln -s \"$PWD/d\" link); done; \
    mkdir -p $0; cd $0; rm -f live.db* lock new *.aside; for file in log settings profile tool; do echo $file >$file; done";

fn shell(project: &Project, script: &str, argument: &str) -> String {
    let output = project.in_place("sh").args(["-ec", script, argument]).output().unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// The types, modes, link counts, link targets and contents of all that is below `tree`.
fn listing(project: &Project, tree: &str) -> String {
    shell(project, "find $0 -printf '%p %y %m %n %l\\n' -type f -exec cksum {} \\; | sort", tree)
}

fn explore(project: &Project, words: &str) -> Outcome {
    let fixed = ["test", "--samples", "20", "--no-fail-fast", "-j2"];
    unwrapped(project.delay(&fixed.into_iter().chain(words.split(' ')).collect::<Vec<_>>()))
}

/// Where a message is wrapped depends on the length of its paths.
fn unwrapped(outcome: Outcome) -> Outcome {
    Outcome { stderr: outcome.stderr.split_whitespace().collect::<Vec<_>>().join(" "), ..outcome }
}

/// The checks share one package and its files, so they run one after another.
#[test]
fn a_run_leaves_the_files_that_a_plain_run_could_have_left() {
    let project = Project::without_delay("user-files", include_str!("../../unchanged/user_files.rs"), "");
    for check in [
        random_calls_see_the_kernels_answers_and_leave_one_runs_outputs,
        a_kill_or_an_interrupt_at_a_random_moment_keeps_an_editors_save,
        a_database_that_another_process_writes_stays_whole,
        a_full_temporary_directory_leaves_the_test_open,
        files_at_home_are_changed_only_by_one_plain_run,
    ] {
        shell(&project, SET_UP, HOME);
        check(&project);
    }
}

fn random_calls_see_the_kernels_answers_and_leave_one_runs_outputs(project: &Project) {
    let trees = || (0..SEEDS).map(|seed| listing(project, &format!("files/{seed}"))).collect::<Vec<_>>();
    let before = trees();
    let mut plain = project.in_place(project.binary().to_str().unwrap());
    plain.args(["random_", "--test-threads=1"]).env("RECORD", "1");
    project.outcome(plain).ends_with(0);
    let expected = [&before[..FAILING_SEEDS as usize], &trees()[FAILING_SEEDS as usize..]].concat();
    shell(project, SET_UP, HOME);

    let outcome = explore(project, "random_").ends_with(100).says(&["8 passed, 2 inconclusive, 6 failed"]);
    let outcome = outcome.does_not_say("kernel's answer").does_not_say("warning");
    let outcome = outcome.says(&["a child process would change files/14/"]);
    outcome.says(&["it changes files/15/", "its child process would not see the private copy"]);
    assert_eq!(trees(), expected);

    let trace = Project::trace("user-files", "user_files__random_0");
    project.delay(&["replay", trace.to_str().unwrap()]).says(&["an update is lost"]);
    project.delay(&["replay", trace.to_str().unwrap(), "--debugger", "env"]).says(&["an update is lost"]);
    assert_eq!(trees(), expected);

    explore(project, "always_fails").ends_with(100).says(&["the real failure"]).does_not_say("NotFound");
}

/// Waits until the `command` has run this many more schedules.
fn await_schedules(project: &Project, command: &mut Child, count: u64) {
    let logged = || project.path(HOME).join("log").metadata().unwrap().len();
    let wanted = logged() + count;
    while logged() < wanted {
        assert_eq!(command.try_wait().unwrap(), None);
        thread::sleep(Duration::from_millis(1));
    }
}

fn a_kill_or_an_interrupt_at_a_random_moment_keeps_an_editors_save(project: &Project) {
    for (seed, signal) in (0..).zip(["KILL", "KILL", "KILL", "INT"]) {
        fs::write(project.path("files/0/b"), "b").unwrap();
        let mut command = project.command(&["test", "swaps_and_maps", "--mode", "ss", "--samples", "1000000000"]);
        let mut command = command.stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
        await_schedules(project, &mut command, 3);
        fs::write(project.path("files/0/b"), "saved").unwrap();
        let expected = listing(project, "files/0");
        await_schedules(project, &mut command, 2 + mix(seed, 0) % 50);
        shell(project, &format!("kill -s {signal} $0"), &command.id().to_string());
        command.wait_with_output().unwrap();
        // The test's processes can outlive a killed command.
        while shell(project, "cat /proc/[0-9]*/cmdline 2>&1 | grep -ac 'swaps_and_[m]aps' || true", "") != "0\n" {
            thread::sleep(Duration::from_millis(10));
        }
        assert_eq!(listing(project, "files/0"), expected);
        assert_eq!(["a", "b"].map(|file| project.read(&format!("files/0/{file}"))), ["a\n", "saved"]);
    }
}

fn a_database_that_another_process_writes_stays_whole(project: &Project) {
    let paths = ["files/live.db".to_owned(), format!("{HOME}/live.db")];
    let mut servers = paths.each_ref().map(|path| {
        shell(project, "sqlite3 $0 'PRAGMA journal_mode = WAL; CREATE TABLE rows (id)'", path);
        let mut server = project.in_place("sqlite3");
        server.args(["-bail", "-cmd", ".timeout 60000", "-cmd", "PRAGMA synchronous = OFF", path]);
        server.stdin(Stdio::piped()).spawn().unwrap()
    });
    let is_over = AtomicBool::new(false);
    let (outcome, rows) = thread::scope(|scope| {
        let writer = scope.spawn(|| {
            let mut rows = 0;
            while !is_over.load(SeqCst) {
                for server in &mut servers {
                    writeln!(server.stdin.as_ref().unwrap(), "INSERT INTO rows VALUES ({rows});").unwrap();
                }
                rows += 1;
                thread::sleep(Duration::from_millis(5));
            }
            rows
        });
        let outcome = explore(project, "database_");
        is_over.store(true, SeqCst);
        (outcome, writer.join().unwrap())
    });
    outcome.ends_with(0).says(&["it would change ", "user-files-home/live.db"]);
    for (mut server, path) in servers.into_iter().zip(&paths) {
        assert!(server.wait().unwrap().success());
        let checked = shell(project, "sqlite3 $0 'PRAGMA integrity_check; SELECT count(*) FROM rows'", path);
        assert_eq!(checked, format!("ok\n{rows}\n"));
    }
}

fn a_full_temporary_directory_leaves_the_test_open(project: &Project) {
    shell(project, "yes | head -c 70000000 >files/large", "");
    let before = listing(project, "files");
    explore(project, "sets_a_large_file_aside").ends_with(100).says(&["deadlock"]);

    // Where no small file system can be mounted, a limit on the size of files stands in for it.
    let mount = r#"mount -t tmpfs -o size=8m tmpfs "$TMPDIR" && exec "$0" "$@""#;
    let temporary = tempfile::tempdir().unwrap();
    let probe =
        Command::new("unshare").args(["-Urm", "sh", "-c", mount, "true"]).env("TMPDIR", temporary.path()).output();
    let words: &[&str] = match probe {
        Ok(probe) if probe.status.success() => &["unshare", "-Urm", "sh", "-c", mount],
        _ => &["sh", "-c", r#"trap '' XFSZ; ulimit -f 60000; exec "$0" "$@""#],
    };
    let (mut command, delay) = (project.in_place(words[0]), project.command(&["test", "sets_a_large_file_aside"]));
    command.args(&words[1..]).arg(delay.get_program()).args(delay.get_args()).env("TMPDIR", temporary.path());
    unwrapped(project.outcome(command)).ends_with(0).says(&[
        "OPEN",
        "it changes files/large",
        "no private copy can be made",
    ]);
    assert_eq!(listing(project, "files"), before);
}

fn files_at_home_are_changed_only_by_one_plain_run(project: &Project) {
    let before = listing(project, HOME);
    let mut outcome = explore(project, "at_home_").ends_with(0).says(&["5 inconclusive"]).does_not_say("it fails");
    outcome = outcome.says(&["it appends to ", "its child process would not see"]);
    for file in ["settings", "profile", "tool"] {
        let remedy = "which is not among the `disposable-paths` in .config/delay.toml";
        outcome = outcome.says(&[&format!("user-files-home/{file}, {remedy}; it passes outside the simulator")]);
    }
    explore(project, "cleans_up_on_its_last_line").ends_with(100).says(&["an update is lost"]);
    assert_eq!(listing(project, HOME), before);

    explore(project, "shows_a_new_file").ends_with(0).says(&["PASS", "were not reset"]);
    assert!(project.path(HOME).join("new").exists());

    project
        .write(SETTINGS, &format!("[[overrides]]\nfilter = 'test(overwrites)'\ndisposable-paths = ['{HOME}/tool']\n"));
    explore(project, "at_home_has_a_child").ends_with(100).says(&["deadlock"]);
    let trace = Project::trace("user-files", "user_files__at_home_has_a_child_that_overwrites");
    project.delay(&["replay", trace.to_str().unwrap()]).ends_with(0).says(&["as recorded"]);
}
