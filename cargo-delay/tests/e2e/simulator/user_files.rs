//! What a run does to the user's files, on the programs of `tests/unchanged/user_files.rs`.

use crate::support::project::{Outcome, Project};
use delay_sim::wire::mix;
use std::{
    env, fs,
    io::Write as _,
    path::Path,
    process::{self, Child, Command, Stdio},
    sync::atomic::{AtomicBool, Ordering::SeqCst},
    thread,
    time::Duration,
};

const HOME: &str = "../user-files-home";
const SETTINGS: &str = ".config/delay.toml";

/// Makes the user's files anew, apart from the recorded answers of the kernel.
const SET_UP: &str = "rm -rf files $0/files .config; for tree in files $0/files; do for seed in $(seq 0 15); do \
    mkdir -p $tree/$seed/d/e; (cd $tree/$seed; for file in a b d/a d/e/a; do echo $file >$file; done; chmod 600 b; \
    ln -s \"$PWD/d\" link; if [ $tree = files ]; then ln d/e/a twin; fi); done; done; \
    cd $0; rm -f live.db*; mkdir -p -m 500 sealed; for file in log settings profile tool; do echo $file >$file; done";

fn shell(project: &Project, script: &str, argument: &str) -> String {
    let output = project.in_place("sh").args(["-ec", script, argument]).output().unwrap();
    assert!(output.status.success(), "{script}: {output:?}");
    String::from_utf8(output.stdout).unwrap()
}

/// The types, modes, link counts, link targets, times and contents of all the user's files, and the tests' names in shared directories.
fn listing(project: &Project) -> String {
    let find = format!(
        "find files $0 -printf '%p %y %m %n %l %T@ %C@\\n' -type f -exec cksum {{}} + ; find /tmp /dev/shm -maxdepth 1 -name {}",
        shared_name()
    );
    shell(project, &format!("({find}) | sort"), HOME)
}

fn shared_name() -> String {
    format!("delay-user-files-{}", process::id())
}

/// Gives a `command` the home directory of these tests. Cargo keeps its own directories.
fn at_home(project: &Project, mut command: Command) -> Command {
    for (variable, default) in [("CARGO_HOME", ".cargo"), ("RUSTUP_HOME", ".rustup")] {
        command.env(variable, env::var_os(variable).map_or_else(|| env::home_dir().unwrap().join(default), Into::into));
    }
    command.env("HOME", project.path(HOME).canonicalize().unwrap()).env("SHARED_NAME", shared_name());
    command
}

/// Runs `cargo delay` with these `words`, started by the program and the arguments in `through`. Checks that no file changes.
fn run(project: &Project, through: &[&str], words: &[&str]) -> Outcome {
    let (before, delay, temporary) = (listing(project), project.command(words), tempfile::tempdir().unwrap());
    let mut command = at_home(project, project.in_place("env"));
    command.args(through).arg(delay.get_program()).args(delay.get_args()).env("TMPDIR", temporary.path());
    let outcome = unwrapped(project.outcome(command));
    assert_eq!(listing(project), before, "{words:?}");
    assert_eq!(fs::read_dir(temporary.path()).unwrap().count(), 0, "{words:?}");
    outcome
}

fn explore(project: &Project, filter: &str) -> Outcome {
    run(project, &[], &["test", "--samples", "20", "--no-fail-fast", "-j2", filter])
}

/// Where a message is wrapped depends on the length of its paths.
fn unwrapped(outcome: Outcome) -> Outcome {
    Outcome { stderr: outcome.stderr.split_whitespace().collect::<Vec<_>>().join(" "), ..outcome }
}

/// The checks share one package and its files, so they run one after another.
#[test]
fn a_run_changes_no_file_of_the_users() {
    let project = Project::without_delay("user-files", include_str!("../../unchanged/user_files.rs"), "");
    project.write("examples/user-files-example.rs", r#"fn main() { println!("present") }"#);
    for check in [
        random_calls_see_the_kernels_answers,
        a_kill_or_an_interrupt_at_a_random_moment_keeps_an_editors_save,
        a_database_that_another_process_writes_stays_whole,
        a_full_temporary_directory_leaves_the_test_open,
        each_schedule_begins_with_the_same_files,
        no_child_changes_a_file_or_misses_a_change,
        landlock_stops_a_write_in_assembly,
        permissions_hold_for_a_user_who_is_not_root,
    ] {
        shell(&project, SET_UP, HOME);
        check(&project);
    }
}

fn random_calls_see_the_kernels_answers(project: &Project) {
    let mut plain = at_home(project, project.in_place(project.binary().to_str().unwrap()));
    plain.args(["random_", "--test-threads=1"]).env("RECORD", "1");
    project.outcome(plain).ends_with(0);
    shell(project, SET_UP, HOME);

    // These tests change the current directory, so they do disturb each other.
    let words = ["test", "--samples", "20", "--no-fail-fast", "-j2", "--without", "other-tests", "random_"];
    let outcome = run(project, &[], &words).ends_with(100).says(&["8 passed, 2 inconclusive, 6 failed"]);
    let outcome = outcome.does_not_say("kernel's answer").does_not_say("warning");
    let outcome = outcome.says(&["a child process would change ", "files/14/"]);
    outcome.says(&["it changes ", "files/15/", "its child process would not see the private view"]);

    let trace = Project::trace("user-files", "user_files__random_0");
    run(project, &[], &["replay", trace.to_str().unwrap()]).says(&["an update is lost"]);
    run(project, &[], &["replay", trace.to_str().unwrap(), "--debugger", "env"]).says(&["an update is lost"]);

    let outcome = explore(project, "always_fails").ends_with(100).does_not_say("NotFound");
    let outcome =
        outcome.says_each(&["2 inconclusive, 1 failed", "the plain failure", "from a build directory that is not"]);
    outcome.says(&["the real failure", "its change to files/0/a went to a private view", "run it with `cargo test`"]);
}

/// Waits until the `command`, whose `TMPDIR` is `temporary`, has begun this many more executions.
fn await_executions(temporary: &Path, command: &mut Child, count: u64) {
    let counter = |run: fs::DirEntry| run.path().join("executions").metadata().ok();
    let begun = || fs::read_dir(temporary).unwrap().flatten().find_map(counter).map_or(0, |it| it.len());
    let wanted = begun() + count;
    while begun() < wanted {
        assert_eq!(command.try_wait().unwrap(), None);
        thread::sleep(Duration::from_millis(1));
    }
}

fn a_kill_or_an_interrupt_at_a_random_moment_keeps_an_editors_save(project: &Project) {
    for (seed, signal) in (0..).zip(["KILL", "KILL", "KILL", "INT", "KILL", "KILL", "KILL", "INT"]) {
        fs::write(project.path("files/0/b"), "b").unwrap();
        // The random calls are killed at any time, also while their view is being built. One of those tests has a real child.
        let (test, started) =
            if seed < 4 { ("swaps_and_maps".to_owned(), 12) } else { (format!("random_{}", seed + 6), 0) };
        let temporary = tempfile::tempdir().unwrap();
        let mut command =
            at_home(project, project.command(&["test", &test, "--mode", "ss", "--samples", "1000000000"]));
        let mut command =
            command.env("TMPDIR", temporary.path()).stdout(Stdio::null()).stderr(Stdio::piped()).spawn().unwrap();
        await_executions(temporary.path(), &mut command, started);
        fs::write(project.path("files/0/b"), "saved").unwrap();
        let expected = listing(project);
        await_executions(temporary.path(), &mut command, 2 + mix(seed, 0) % 50);
        shell(project, &format!("kill -s {signal} $0"), &command.id().to_string());
        command.wait_with_output().unwrap();
        // The test's processes can outlive a killed command.
        let count = "cat /proc/[0-9]*/cmdline 2>&1 | grep -acE 'exact.(swaps_and_[m]aps|random_1[0-3])' || true";
        while shell(project, count, "") != "0\n" {
            thread::sleep(Duration::from_millis(10));
        }
        assert_eq!(listing(project), expected);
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
        let outcome = project.outcome(at_home(project, project.command(&["test", "--samples", "20", "database_"])));
        is_over.store(true, SeqCst);
        (outcome, writer.join().unwrap())
    });
    outcome.ends_with(0).says(&["2 tests run"]);
    for (mut server, path) in servers.into_iter().zip(&paths) {
        assert!(server.wait().unwrap().success());
        let checked = shell(project, "sqlite3 $0 'PRAGMA integrity_check; SELECT count(*) FROM rows'", path);
        assert_eq!(checked, format!("ok\n{rows}\n"));
    }
}

fn a_full_temporary_directory_leaves_the_test_open(project: &Project) {
    shell(project, "yes | head -c 70000000 >files/large", "");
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
    let outcome = run(project, words, &["test", "sets_a_large_file_aside"]).ends_with(0);
    outcome.says(&["OPEN", "it changes files/large", "no private copy can be made"]);
}

fn each_schedule_begins_with_the_same_files(project: &Project) {
    explore(project, "finds_")
        .ends_with(100)
        .says_each(&["deadlock", "an update is lost", "2 failed"])
        .does_not_say("Exists");
}

fn no_child_changes_a_file_or_misses_a_change(project: &Project) {
    let mut outcome = explore(project, "is_open_").ends_with(0).says(&["6 inconclusive"]).does_not_say("it fails");
    let remedy = "which is not among the `disposable-paths` in .config/delay.toml";
    for file in ["profile", "settings"] {
        outcome = outcome.says(&[&format!("user-files-home/{file}, {remedy}, and its child process would not see")]);
    }
    for file in ["lock", "tool", "log"] {
        outcome = outcome.says(&["a child process would change ", &format!("user-files-home/{file}, {remedy}")]);
    }
    outcome.says_each(&["it passes outside the simulator", "outside the simulator a child process would change"]);

    let outdated = Project::target().join("debug/examples/user-files-example");
    shell(project, r#"mkdir -p "${0%/*}"; cp /bin/false "$0""#, outdated.to_str().unwrap());
    explore(project, "passes_").ends_with(0).says_each(&["4 passed", "were not reset"]);
    assert_eq!(fs::read(outdated).unwrap(), fs::read("/bin/false").unwrap());

    project
        .write(SETTINGS, &format!("[[overrides]]\nfilter = 'test(overwrites)'\ndisposable-paths = ['{HOME}/tool']\n"));
    let delay = |words: &[&str]| project.outcome(at_home(project, project.command(words)));
    delay(&["test", "its_child_overwrites"]).ends_with(100).says(&["deadlock"]);
    let trace = Project::trace("user-files", "user_files__is_open_as_its_child_overwrites");
    delay(&["replay", trace.to_str().unwrap()]).ends_with(0).says(&["as recorded"]);
}

fn landlock_stops_a_write_in_assembly(project: &Project) {
    let note = "delay may have refused a call";
    explore(project, "in_assembly_always").ends_with(0).says(&["OPEN", "PermissionDenied", note, "`cargo test`"]);
    explore(project, "in_assembly_rarely").ends_with(100).says(&["PermissionDenied", note]);
    // Landlock's rule for this path covers the whole home directory.
    project.write(SETTINGS, "[[overrides]]\nfilter = 'all()'\ndisposable-paths = ['~/tool']\n");
    explore(project, "in_assembly_").ends_with(100).says(&["1 inconclusive, 1 failed"]);
}

fn permissions_hold_for_a_user_who_is_not_root(project: &Project) {
    let is_root = shell(project, "id -u", "") == "0\n";
    let through: &[&str] = if is_root { &["setpriv", "--bounding-set=-all", "--inh-caps=-all"] } else { &[] };
    run(project, through, &["test", "--samples", "20", "without_privileges"]).ends_with(0).says(&["1 passed"]);
}
