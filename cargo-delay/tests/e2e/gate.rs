//! Unchanged tests as a gate for CI: the words, the settings file, partitions, and builds that are not the usual one.

use crate::{
    project::{Outcome, Project},
    unchanged::package,
};
use std::{fs, process::Stdio, sync::LazyLock, thread, time::Duration};

/// Nobody writes to its sources.
static GATE: LazyLock<Project> = LazyLock::new(|| gate("gate"));

fn gate(name: &str) -> Project {
    let project = package(name, "version = '1'", "#![allow(unexpected_cfgs)]\nmod gate; mod kernel;");
    project.write("src/gate.rs", include_str!("../unchanged/gate.rs"));
    project.write("src/kernel.rs", include_str!("../unchanged/kernel.rs"));
    project
}

/// A package without dependencies, whose test has a race.
fn small(name: &str) -> Project {
    let library = "use std::sync::atomic::{AtomicU8, Ordering::SeqCst};\n#[test] fn sums() {}\n#[test] fn races() {\n\
        let n = AtomicU8::new(0); let add = || n.store(n.load(SeqCst) + 1, SeqCst);\n\
        std::thread::scope(|s| drop([s.spawn(add), s.spawn(add)])); assert_eq!(n.load(SeqCst), 2); }";
    let project = Project::without_delay(name, library, "");
    let _ = fs::remove_dir_all(project.path(".config"));
    project
}

fn explore(project: &Project, words: &str) -> Outcome {
    project.delay(
        &["test", "--test-threads", "1", "--budget", "1h"].into_iter().chain(words.split(' ')).collect::<Vec<_>>(),
    )
}

#[test]
fn what_breaks_as_it_is_written_fails() {
    explore(&GATE, "--samples 2000 fails::").ends_with(100).says(&[
        "task 1 overflows its stack",
        "deadlock: all tasks wait",
        "thread 1 was last in Condvar::wait",
        "in a_wake_up_is_lost::wait_for at src/gate.rs:",
        "thread 1 is delayed after this",
        "panic in main: the last words",
        "as is each that comes here",
        "the permit is not back",
        "an update is lost",
        "expect = \"fail\"",
        "---\npanic in task 3: the oven is cold\n  at src/gate.rs:",
        "then: panic in main:",
        "7 tests run: 0 passed, 7 failed",
    ]);
}

#[test]
fn sleeps_pipes_and_file_locks_race() {
    explore(&GATE, "--samples 500 late::").ends_with(100).says(&[
        "half of the line",
        "a sleeper's update is lost",
        "deadlock: all tasks wait",
        "main was last in Thread::park",
        "3 failed",
    ]);
}

#[test]
fn a_long_test_has_each_place_delayed_in_a_few_schedules() {
    explore(&GATE, "--samples 5 long::is_right --inconclusive deny").ends_with(0).says(&["PASS", "5 schedules"]);
    explore(&GATE, "--samples 2 long::is_right --max-delays 1 -v").ends_with(0).says(&["OPEN", "with up to 1 delay"]);
    explore(&GATE, "--samples 40 long::races").ends_with(100).says(&[
        "an end is lost",
        "and 1 delay",
        "the last update is lost",
    ]);
}

#[test]
fn a_risk_fails_the_run_only_if_it_is_denied() {
    let kinds = ["gate::risks::flavor: flavor", "short_io: short-io", "task_panics: task-panics"];
    let told = explore(&GATE, "--samples 200 risks::").ends_with(0).says(&kinds);
    told.says(&[
        "`--deny flavor` makes it fail",
        "panic in a task: on purpose",
        "4 tests run: 0 passed, 4 with a risk",
    ]);
    explore(&GATE, "--samples 200 risks:: --deny short-io").ends_with(100).says(&["3 with a risk, 1 failed"]);
    explore(&GATE, "--samples 200 risks:: --tokio --without flavor").ends_with(100).says(&["1 passed", "3 failed"]);
    explore(&GATE, "--samples 20 risks:: --deny risks --without risks").ends_with(0).says(&["4 passed"]);
}

#[test]
fn what_is_right_passes_and_says_how_far() {
    GATE.cargo_test(&[], &["--lib", "--", "passes::", "risks::", "open::"]).ends_with(0);
    for tests in ["passes:: --skip outlasts", "outlasts --without slow-tasks"] {
        explore(&GATE, &format!("-v --samples 150 {tests} --deny risks --inconclusive deny"))
            .ends_with(0)
            .does_not_say("warning");
    }
    // That one holds only while no thread is late.
    explore(&GATE, "--samples 150 outlasts").ends_with(0).says(&["RISK", "is 1 ms late"]);
    let once = GATE.delay(&["test", "passes::alone", "names_its_flavor"]).ends_with(0);
    once.says(&["1 schedule; sequential; it offers no choice", "2 passed (1 sequential)"]);
    let open = explore(&GATE, "open::").ends_with(0);
    open.says(&[
        "it calls `alarm`, which is not simulated",
        "it waits in the system call `rt_sigtimedwait`",
        "2 inconclusive",
    ]);
}

#[test]
fn a_result_is_one_line_and_the_json_has_the_details() {
    let words = "--samples 150 passes:: --skip outlasts --message-format json";
    let told = explore(&GATE, words).ends_with(0);
    let report = told.stderr.split_once("Starting").unwrap().1.split_once("-----").unwrap().0.trim_end();
    assert!(report.lines().skip(1).all(|line| line.contains("PASS [") && line.len() <= 120), "{report}");
    assert!(told.stdout.contains("schedules with up to") && !report.contains("schedules with up to"));
}

#[test]
fn filtersets_and_variables_are_read_as_for_delay_tests() {
    let listed =
        |words: &[&str]| GATE.delay(&[&["list"], words].concat()).ends_with(0).stdout.matches("gate::").count();
    assert_eq!(listed(&["-E", "test(risks::) - test(short_io)"]), 3);
    assert_eq!(listed(&["-E", "test(risks::)", "-E", "package(gate) & test(/::open::/)"]), 6);
    assert_eq!(listed(&["open::", "-E", "test(risks::)"]), 0);
    GATE.delay(&["test", "-E", "tset(x)"]).ends_with(2).says(&["--filterset"]);
    let mut command = GATE.command(&["test", "-E", "test(=gate::passes::alone)"]);
    command.envs([("DELAY_MAX_STEPS", "1_000_000"), ("DELAY_BUDGET", "2 m"), ("DELAY_MODE", "for the model")]);
    GATE.outcome(command).ends_with(0).says(&["1 test run: 1 passed"]);
}

#[test]
fn the_kernel_is_that_of_linux() {
    GATE.cargo_test(&[], &["--lib", "kernel::"]).ends_with(0);
    explore(&GATE, "kernel:: --without short-io --inconclusive deny").ends_with(0);
}

#[test]
fn two_tests_draw_different_numbers() {
    let told = explore(&GATE, "draws::").ends_with(100).stderr;
    let drawn: Vec<&str> = told.lines().filter(|line| line.starts_with("drawn: ")).collect();
    assert!(drawn.len() == 2 && drawn[0] != drawn[1], "{told}");
}

#[test]
fn a_run_shares_its_time() {
    // Each test gets its first schedule, whatever is left.
    let spent = GATE.delay(&["test", "-j1", "--run-budget", "0ms", "a_lock_spins", "passes::alone"]).ends_with(0);
    spent.says(&["PASS", "OPEN", "0 of ", "tried in 1 schedule (see --run-budget)"]);
    let words =
        ["test", "-j1", "--run-budget", "1h", "--budget", "1h", "--samples", "200", "a_lock_spins", "passes::alone"];
    GATE.delay(&words).ends_with(0).says(&["passes::alone", "passes::a_lock_spins", "200 schedules"]);
}

#[test]
fn junit_is_xml_whatever_a_test_prints() {
    explore(&GATE, "after_a_flood --junit junit.xml").ends_with(100);
    let xml = GATE.read("junit.xml");
    let is_allowed = |c: char| matches!(c, '\t' | '\n' | '\r' | ' '..='\u{fffd}' | '\u{10000}'..);
    assert!(
        xml.chars().all(is_allowed) && !xml.contains("]]>") && xml.contains("the last words") && xml.len() < 1 << 20
    );
}

#[test]
fn gnu_ld_finds_what_lld_finds() {
    let project = gate("linked");
    project.write("build.rs", r#"fn main() { println!("cargo::rustc-link-arg=-fuse-ld=bfd") }"#);
    let told = explore(&project, "--samples 2000 tasks_race an_aborted_task").ends_with(100);
    told.says(&["the permit is not back", "an update is lost", "2 failed"]);
    let listed: serde_json::Value =
        serde_json::from_str(&project.delay(&["list", "--message-format=json"]).stdout).unwrap();
    let binary =
        listed["tests"][0]["binary-path"].as_str().unwrap().replace("TARGET", &Project::target().to_string_lossy());
    assert!(!String::from_utf8_lossy(&fs::read(binary).unwrap()).contains("Linker: LLD"));
}

#[test]
fn wrappers_and_runners_are_used_and_checked() {
    let project = small("wrapped");
    let with = |variable: &str, script: &str| {
        // Cargo does not notice a new wrapper.
        project.write("src/lib.rs", &format!("{}\n// {script:?}", project.read("src/lib.rs")));
        project.write("script", &format!("#!/bin/bash\n{script}\n"));
        fs::set_permissions(project.path("script"), std::os::unix::fs::PermissionsExt::from_mode(0o755)).unwrap();
        let mut command = project.command(&["test", "--samples", "500", "races"]);
        command.env(variable, project.path("script"));
        project.outcome(command)
    };
    let runner = format!("CARGO_TARGET_{}_UNKNOWN_LINUX_GNU_RUNNER", std::env::consts::ARCH.to_uppercase());
    with(&runner, r#"echo running >&2; exec "$@""#).ends_with(100).says(&["FINDING", "running"]);
    with(&runner, r#"exec env -i "$@""#).ends_with(100).says(&["ERROR", "wrapped/script` pass on the environment"]);
    with("RUSTC_WRAPPER", r#"exec "$@""#).ends_with(100).says(&["FINDING"]);
    let without =
        |flag: &str| format!(r#"for word; do shift; [[ $word = {flag} ]] || set -- "$@" "$word"; done; exec "$@""#);
    with("RUSTC_WRAPPER", &without("-Cpasses=tsan*"))
        .ends_with(104)
        .says(&["its atomic operations are not instrumented"]);
}

#[test]
fn the_build_and_the_variables_are_those_of_cargo_test() {
    let library = "#![allow(unexpected_cfgs)]\n#[test] fn sees() {\n\
        let seen = [\"INCLUDED\", \"GIVEN\", \"OWN\"].map(|name| std::env::var(name).unwrap()).concat();\n\
        std::fs::write(\"seen\", format!(\"{seen} {} {} {}\", env!(\"SCRIPT\"), cfg!(debug_assertions), shared::one())).unwrap() }";
    let project = Project::without_delay("configured", library, "shared.path = 'shared'");
    project.write("shared/Cargo.toml", "package = { name = 'shared', edition = '2024' }\nlib.crate-type = ['dylib']");
    project.write("shared/src/lib.rs", "pub fn one() -> String { 1.to_string() }");
    project.write("build.rs", r#"fn main() { println!("cargo::rustc-env=SCRIPT={}", cfg!(special)) }"#);
    project.write(".cargo/more.toml", "env = { INCLUDED = 'a', GIVEN = '-', OWN = '-' }");
    for (flags, seen) in [("'--cfg', 'special', '-Copt-level=0'", "abc true true 1"), ("", "abc false true 1")] {
        let includes = "include = ['more.toml', { path = 'none.toml', optional = true }]";
        project.write(".cargo/config.toml", &format!("{includes}\nenv.OWN = 'c'\nbuild.rustflags = [{flags}]"));
        explore(&project, "--config env.GIVEN='b'").ends_with(0).says(&["1 passed"]);
        assert_eq!(project.read("seen"), seen);
    }
}

#[test]
fn names_and_messages_of_the_user_do_not_disturb_a_report() {
    let project = small("named");
    let racy = project.read("src/lib.rs").replace("2); }", r#"2, "x\n::warning::y\n\u{1b}]open"); }"#);
    project.write("tests/core.rs", "#[path = \"delay/mod.rs\"] mod delay;");
    project.write("tests/delay/mod.rs", &racy);
    let told =
        explore(&project, "--samples 500 --test core races --annotations github --junit junit.xml").ends_with(100);
    let told = told.says(&[
        "\n\\::warning::y",
        "::store",
        " tests/delay/mod.rs:4",
        "::error file=tests/delay/mod.rs,",
        "is delayed",
    ]);
    told.does_not_say("\n::warning");
    assert!(project.read("junit.xml").contains("is delayed"));
}

#[test]
fn the_settings_file_takes_the_lines_of_a_finding() {
    let project = small("settled");
    let told = explore(&project, "--samples 500").ends_with(100).stderr;
    let lines: Vec<&str> = told.lines().skip_while(|line| *line != "[[overrides]]").take(3).collect();
    let others =
        "[[overrides]]\nfilter = 'test(sums)'\nskip = true\n[[overrides]]\nfilter = 'test(gone)'\nbudget = '1s'";
    project.write(".config/delay.toml", &format!("\u{feff}{}\r\n{others}", lines.join("\r\n")));
    let known = explore(&project, "--samples 500").ends_with(0);
    known.says(&["XFAIL", "1 failed as expected, 1 skipped", "the filter `test(gone)` matches no"]);
    project.write(".config/delay.toml", "[[overrides]]\nfilter = 'all()'\naccept = ['flavor']");
    explore(&project, "sums --deny risks -v")
        .ends_with(0)
        .says(&["`flavor` was not looked for: .config/delay.toml accepts it"]);
    project.write(".config/delay.toml", "[[overrides]]\nfilter = 'all()'\nacept = ['flavor']");
    explore(&project, "races").ends_with(96).says(&["delay.toml", "line 3", "unknown field `acept`"]);
}

#[test]
fn partitions_are_merged() {
    let project = small("divided");
    for (part, code) in [(1, 100), (2, 0), (3, 0)] {
        explore(&project, &format!("--samples 500 --partition slice:{part}/3 --report {part}.json")).ends_with(code);
    }
    let merge = |reports: &[&str]| project.delay_alone(&[&["merge"], reports].concat());
    merge(&["3.json", "1.json", "2.json"])
        .ends_with(100)
        .says(&["FINDING", "2 tests run: 1 passed (1 sequential), 1 failed"]);
    merge(&["1.json", "3.json"]).ends_with(96).says(&["no report of partition 2/3"]);
    merge(&["1.json", "2.json", "1.json"]).ends_with(96).says(&["partition 1/3 appears twice"]);
    explore(&project, "sums --partition slice:2/3 --report 2.json").ends_with(0);
    merge(&["1.json", "2.json", "3.json"])
        .ends_with(96)
        .says(&["come from different runs: slice:1/3 of 2 tests", "of 1 tests"]);
}

#[test]
fn a_trace_is_stepped_through_and_slips_get_a_near_match() {
    let project = small("stepped");
    explore(&project, "--samples 500").ends_with(100);
    let trace = Project::trace("stepped", "stepped__races");
    let logged: String = fs::read_to_string(&trace)
        .unwrap()
        .lines()
        .flat_map(|line| ["job\t2026-01-02T03:04:05Z   ", line, "\n"])
        .collect();
    project.write("from a log.trace", &format!("Run cat\n{logged}job\t2026-01-02T03:04:06Z Done\n"));
    project.write("commands", "t\n/panics\n1\nc\n");
    let mut command = project.command(&["replay", "from a log.trace", "--stop-at", "is delayed"]);
    command.stdin(fs::File::open(project.path("commands")).unwrap());
    let stepped = project.outcome(command).ends_with(0);
    stepped.says(&[
        "stopped before step",
        "is delayed",
        "last: ",
        "main  panics",
        "main  spawns thread 1",
        "as recorded: panic",
    ]);
    let trace = trace.to_str().unwrap();
    // `env` stands in for a debugger, and so dies of the stop.
    project.delay(&["replay", trace, "--debugger", "env 'A=two words'"]).ends_with(101).says(&["left: 1"]);
    project
        .delay(&["replay", trace, "--debugger", "env", "--stop-at", "is delayed"])
        .ends_with(1)
        .does_not_say("left: 1");
    project.delay(&["replay", trace, "--debugger", "no-gdb"]).ends_with(96).says(&["cannot run no-gdb"]);
    project.delay(&["replay", "from a lgo.trace"]).ends_with(96).says(&["did you mean 'from a log.trace'?"]);
    project.delay(&["test", "racse"]).ends_with(4).says(&["did you mean `races`?"]);
}

#[test]
fn a_killed_build_leaves_no_lockfile() {
    let project = small("killed");
    let (lockfile, waiting) = (project.path("Cargo.lock"), project.path("waiting"));
    project.write("waiting", "");
    let script = r#"fn main() { std::fs::write("waiting", "yes").unwrap(); while std::fs::exists("waiting").unwrap() { std::thread::sleep(std::time::Duration::from_millis(20)) } }"#;
    project.write("build.rs", &format!("{script} // {:?}", std::time::SystemTime::now()));
    fs::remove_file(&lockfile).unwrap();
    let mut child = project.command(&["list"]).stderr(Stdio::null()).spawn().unwrap();
    let comes =
        |is_so: &dyn Fn() -> bool| (0..60_000).any(|_| is_so() || (thread::sleep(Duration::from_millis(10)), false).1);
    assert!(comes(&|| project.read("waiting") == "yes") && lockfile.exists());
    child.kill().and_then(|()| child.wait()).unwrap();
    let is_gone = comes(&|| !lockfile.exists());
    fs::remove_file(waiting).unwrap();
    assert!(is_gone);
}

#[test]
fn a_test_that_takes_too_much_memory_is_open() {
    let library = "#[test] fn sums() {}\n\
        #[test] fn hoards() { let all = vec![1_u8; 96 << 20]; loop { std::hint::black_box(&all); } }";
    let project = Project::without_delay("hoarding", library, "");
    project.write(".config/delay.toml", "[[overrides]]\nfilter = 'all()'\nmax-memory = '48MiB'");
    explore(&project, "--samples 5").ends_with(0).says(&[
        "OPEN",
        "more than 48 MiB",
        "the same happens outside",
        "2 tests run",
    ]);
    explore(&project, "hoards --max-memory 64MiB --inconclusive deny").ends_with(100).says(&["more than 64 MiB"]);
}
