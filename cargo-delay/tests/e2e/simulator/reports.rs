//! What the reports of unchanged tests show, on the tests in `tests/unchanged/reports.rs`.

use crate::support::{
    project::{Outcome, Project},
    unchanged::package,
};
use std::{fs, sync::LazyLock};

const SOURCE: &str = include_str!("../../unchanged/reports.rs");

/// The target has the name of one of tokio's dependencies.
const FILE: &str = "tests/signal_hook_registry.rs";

static TOLD: LazyLock<Project> = LazyLock::new(|| {
    let project = package("told", "version = '1'", "");
    project.write("Cargo.toml", &project.read("Cargo.toml").replace("libc = ", "futures-channel = '0.3'\nlibc = "));
    project.write(FILE, SOURCE);
    project.fetch();
    project
});

fn explore(words: &str) -> Outcome {
    let fixed = ["test", "-j1", "--budget", "1h", "--samples", "200"];
    TOLD.delay(&fixed.into_iter().chain(words.split(' ')).collect::<Vec<_>>())
}

/// The place of the line that ends in this comment.
fn place(comment: &str) -> String {
    format!("{FILE}:{}", SOURCE.lines().position(|line| line.ends_with(&format!("// {comment}"))).unwrap() + 1)
}

/// The rows of the schedule, with single spaces and without their marks and steps.
fn schedule(outcome: &Outcome) -> Vec<String> {
    let rows = outcome.stderr.lines().skip_while(|row| !row.starts_with("schedule: ")).skip(1);
    let words = |row: &str| {
        row.trim_start_matches(|it: char| it.is_ascii_digit() || "> ".contains(it))
            .split_whitespace()
            .collect::<Vec<_>>()
            .join(" ")
    };
    rows.take_while(|row| !row.is_empty()).map(words).collect()
}

#[test]
fn a_race_on_a_file_names_the_calls_and_a_replay_gives_the_same_reason() {
    let why = |text: &str| {
        text.split("\n\n").find(|part| part.starts_with("why: ")).map(|it| it.lines().take(4).collect::<String>())
    };
    let [check, act] = [
        ("Path::is_file on `paste` (not found)", "looks"),
        ("fs::write on `paste` (truncates it, writes 4 bytes)", "takes the name"),
    ]
    .map(|(call, line)| format!("calls {call}, at {}", place(line)));
    let found = explore("a_name_is_taken_twice").ends_with(100).says(&[&check, &act]).stderr;
    let trace = Project::trace("told", "signal_hook_registry__a_name_is_taken_twice");
    assert!(!fs::read_to_string(&trace).unwrap().contains("paste"));
    let replayed = TOLD.delay(&["replay", trace.to_str().unwrap()]).ends_with(0).stderr;
    assert!(why(&found).is_some() && why(&found) == why(&replayed), "{found}\n{replayed}");
}

#[test]
fn a_dropped_future_is_shown_at_its_await() {
    let trace = Project::trace("told", "signal_hook_registry__half_of_a_booking");
    let told = explore("half_of_a_booking --without flavor,slow-tasks").ends_with(0).says(&[
        "why: the test passes without the delay",
        &format!("here:     task 1 times out, at {}", place("timeout")),
        "instead:  task 1 ends its sleep",
    ]);
    assert!(
        told.report().lines().skip_while(|row| !row.contains("RISK")).position(|row| row.starts_with("keep it"))
            < Some(35)
    );
    let replayed =
        TOLD.delay(&["replay", trace.to_str().unwrap()]).ends_with(0).does_not_say("Arc::").does_not_say("Waker");
    let rows = schedule(&replayed);
    let expected = [
        format!("main futures_channel::Receiver::poll {}", place("receive")),
        format!("task 1 RwLock::write (lock 1, released) {}", place("debit")),
        format!("task 1 drops the future of signal_hook_registry::book at its await {}", place("pause")),
        format!("from signal_hook_registry::handle at {}", place("handle")),
        format!("task 1 futures_channel::Sender::send {}", place("send")),
        format!("main RwLock::read (lock 1, released) {}", place("check")),
    ];
    assert!(rows.iter().filter(|row| expected.contains(row)).eq(&expected), "{rows:#?}");
    for once in ["drops the future", "Receiver::poll"] {
        assert_eq!(rows.iter().filter(|row| row.contains(once)).count(), 1, "{rows:#?}");
    }
}

#[test]
fn locks_that_one_line_takes_are_told_apart() {
    let rows = schedule(&explore("opposite_orders").ends_with(100));
    let locks = |thread: &str| -> Vec<&str> {
        let calls = rows.iter().filter_map(|row| row.strip_prefix(thread)?.strip_prefix(" Mutex::lock (lock "));
        calls.filter(|rest| !rest.contains("resumed")).map(|rest| &rest[..1]).collect()
    };
    let mut orders = [locks("thread 1"), locks("thread 2")];
    orders.sort();
    assert_eq!(orders, [["1", "2"], ["2", "1"]], "{rows:#?}");
}

#[test]
fn only_the_needed_risks_are_named() {
    explore("a_late_writer").ends_with(0).says(&["a_late_writer: slow-tasks\n"]).does_not_say("risk `flavor`");
}

#[test]
fn a_dependency_with_the_name_of_the_target_is_not_the_users_code() {
    explore("beside_a_signal_handler").ends_with(100).says(&["an update is lost"]);
    let trace = Project::trace("told", "signal_hook_registry__beside_a_signal_handler");
    TOLD.delay(&["replay", trace.to_str().unwrap()]).ends_with(0).does_not_say("signal-hook-registry-");
}

#[test]
fn an_old_pin_is_migrated_in_memory_and_is_never_fixed_or_pruned() {
    let project = Project::without_delay(
        "worded",
        "#[test] fn fails() { assert!(std::thread::spawn(|| false).join().unwrap()) }",
        "",
    );
    project.delay(&["test"]).ends_with(100);
    let trace = Project::trace("worded", "worded__fails");
    project.delay(&["pin", trace.to_str().unwrap()]).ends_with(0);
    let pin = fs::read_dir(project.path("delay-snapshots")).unwrap().next().unwrap().unwrap().path();
    let text = fs::read_to_string(&pin).unwrap();
    let revision = format!(" revision={}", delay_sim::wire::REVISION);
    assert!(text.contains(&revision) && text.contains("spawns thread 1"), "{text}");
    fs::write(&pin, text.replace("spawns thread 1", "starts a thread")).unwrap();
    project.delay(&["pin", "--check"]).ends_with(100).says(&["it fails again, with other steps"]);
    let old = text.replace("spawns thread 1", "starts a thread").replace(&revision, " revision=7");
    fs::write(&pin, &old).unwrap();
    project.delay(&["pin", "--check"]).ends_with(0).says(&["it fails again, as recorded"]);
    project.delay(&["test"]).ends_with(100);
    assert_eq!(fs::read_to_string(&pin).unwrap(), old);
    project.delay(&["pin", "--update"]).ends_with(0).says(&["in the form of this release"]);
    assert_eq!(fs::read_to_string(&pin).unwrap(), text);

    // The function of this delay does not exist, and nor does anything else that the pin has recorded.
    let lost = |text: &str| text.replace("schedule:\n", "schedule:\n  delay 1 @ step 9: thread 7, at gone in gone.1\n");
    let lost = |text: &str| lost(text).replace("delays: 0", "delays: 1");
    fs::write(&pin, lost(&text)).unwrap();
    project
        .delay(&["replay", pin.to_str().unwrap()])
        .ends_with(0)
        .says(&["as recorded", "the steps of the trace have moved"]);
    project.write("src/lib.rs", "#[test] fn fails() {}");
    project.delay(&["pin", "--check"]).ends_with(100).says(&["Stale"]);
    fs::write(&pin, lost(&old)).unwrap();
    project.delay(&["pin", "--prune"]).ends_with(0).says(&["Dormant"]);
    assert_eq!(fs::read_to_string(&pin).unwrap(), lost(&old));
}

#[test]
fn a_backtrace_casts_no_doubt_on_a_test_that_always_fails() {
    let mut command = TOLD.command(&["test", "-j1", "--budget", "1h", "never_passes"]);
    command.env("RUST_BACKTRACE", "1");
    TOLD.outcome(command).ends_with(100).says(&["it fails outside the simulator too"]);
}

#[test]
fn a_test_gets_the_variables_of_cargo_test_and_no_report_shows_a_secret_among_them() {
    let run = |words: &[&str]| {
        let mut command = TOLD.command(words);
        command.env("LOGIN", "opensesame").env_remove("CARGO");
        TOLD.outcome(command)
    };
    let found = run(&["test", "-j1", "--budget", "1h", "--samples", "200", "shows_its_login"]).ends_with(100);
    found.says_each(&["********** is refused", "logs in with **********"]).does_not_say("opensesame");
    let trace = Project::trace("told", "signal_hook_registry__shows_its_login");
    let saved = fs::read_to_string(&trace).unwrap();
    assert!(saved.contains("********** is refused") && !saved.contains("opensesame"), "{saved}");
    // Release 0.7 has saved the value itself.
    for text in [saved.clone(), saved.replace("**********", "opensesame")] {
        fs::write(&trace, text).unwrap();
        run(&["replay", trace.to_str().unwrap()]).ends_with(0).says(&["as recorded"]).does_not_say("opensesame");
    }
}
