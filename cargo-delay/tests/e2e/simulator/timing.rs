//! Slow tasks, cancellation and few workers, on the tests in `tests/unchanged/timing.rs`.

use crate::support::{
    project::{Outcome, Project},
    unchanged::package,
};
use std::sync::LazyLock;

static TIMED: LazyLock<Project> = LazyLock::new(|| timed("timed"));

fn timed(name: &str) -> Project {
    let project = package(name, "version = '1'", "mod timing;");
    project.write("src/timing.rs", include_str!("../../unchanged/timing.rs"));
    project
}

fn explore(project: &Project, words: &str) -> Outcome {
    project.delay(&["test", "-j1", "--samples", "100"].into_iter().chain(words.split(' ')).collect::<Vec<_>>())
}

#[test]
fn a_slow_task_is_a_risk_with_its_least_lateness() {
    explore(&TIMED, "slow:: --deny slow-tasks").ends_with(100).says(&["is 5 s late", "8 failed"]);
    explore(&TIMED, "thirty --deny flavor").ends_with(0).says(&["RISK", "thread 1 is 30 ms late", "risk `slow-tasks`"]);
    explore(&TIMED, "thirty --deny risks").ends_with(100);
    for off in ["--without slow-tasks", "--time ordered"] {
        explore(&TIMED, &format!("thirty {off}")).ends_with(0).does_not_say("RISK");
    }
    explore(&TIMED, "awaits_a_task --time real").ends_with(100).says(&["risk `flavor`", "because `--time real`"]);
    let trace = Project::trace("timed", "timed__timing__slow__a_lost_wake_up_within_a_guard");
    TIMED.delay(&["replay", trace.to_str().unwrap()]).ends_with(0).says(&["as recorded"]);
    assert!(TIMED.delay_alone(&["show", trace.to_str().unwrap(), "--format", "text"]).stdout.contains(" 1 delay"));
}

/// In this release, a writer that times out while the last reader leaves can keep the lock (`parking_lot` issue 465).
#[test]
fn a_wake_up_meets_a_wait_that_backs_out() {
    let source = "
        #[test]
        fn gives_up() {
            let (lock, ms) = (parking_lot::RwLock::new(()), std::time::Duration::from_millis);
            let reader = lock.read();
            std::thread::scope(|scope| {
                scope.spawn(|| lock.try_write_for(ms(10)).is_some());
                std::thread::sleep(ms(30));
                drop(reader);
                drop(lock.read());
            });
            assert!(!lock.is_locked());
        }";
    let project = Project::without_delay("backing", source, "parking_lot = '=0.12.3'");
    project.fetch();
    explore(&project, "--deny slow-tasks").ends_with(100).says(&["thread 1 is", "ms late"]);
}

#[test]
fn a_cancelled_future_counts_if_the_test_breaks_later() {
    explore(&TIMED, "cancelled:: --deny cancellation").ends_with(100).says(&["the wait is cancelled", "5 failed"]);
    explore(&TIMED, "third_await --without cancellation").ends_with(0).does_not_say("RISK");
}

#[test]
fn a_forced_yield_is_a_risk() {
    let words = ["used up its cooperative budget", "risk `yields`", "3 failed"];
    explore(&TIMED, "busy:: --deny yields --without flavor").ends_with(100).says(&words);
    explore(&TIMED, "joined_futures").ends_with(0).says(&["RISK"]);
    let trace = Project::trace("timed", "timed__timing__busy__joined_futures_lose_an_update");
    TIMED.delay(&["replay", trace.to_str().unwrap()]).ends_with(0).says(&["as recorded"]);
    for off in ["--without yields", "--without risks"] {
        explore(&TIMED, &format!("busy:: {off}")).ends_with(0).does_not_say("RISK");
    }
}

#[test]
fn a_test_that_only_gives_up_passes() {
    explore(&TIMED, "patient:: --deny risks").ends_with(0).says(&["28 passed"]);
    explore(&TIMED, "paused -v").ends_with(0).does_not_say("slow task");
}

#[test]
fn a_failure_that_is_set_aside_is_counted_named_and_replays() {
    explore(&TIMED, "it_polls_by_hand").ends_with(0).says(&["PASS", "set aside (no-wait)"]);
    explore(&TIMED, "drops_its_runtime").ends_with(0).says(&["PASS"]).does_not_say("set aside");
    let named = ["set aside (timeout): ", "(timeout): panic in main: no answer", "replay it with"];
    explore(&TIMED, "a_guard_by_select -v").ends_with(0).says(&named);
    let json = explore(&TIMED, "a_guard_by_select --message-format json").ends_with(0).stdout;
    let line = json.lines().find(|line| line.contains("test-finished")).unwrap();
    let failure = &serde_json::from_str::<serde_json::Value>(line).unwrap()["set-aside"][0];
    assert_eq!(failure["reason"], "timeout");
    assert!(failure["title"].as_str().unwrap().starts_with("panic in main: no answer, at src/timing.rs:"), "{failure}");
    let name = "timed__timing__patient__a_guard_by_select.set-aside-1";
    assert!(failure["trace"].as_str().unwrap().ends_with(&format!("{name}.trace")), "{failure}");
    let trace = Project::trace("timed", name);
    TIMED.delay(&["replay", trace.to_str().unwrap()]).ends_with(0).says(&["as recorded", "no answer"]);
}

#[test]
fn a_fatal_signal_is_never_set_aside() {
    explore(&TIMED, "aborts_at").ends_with(0).says(&["RISK", "main aborts (signal 6, SIGABRT)\n  at src/timing.rs:"]);
}

#[test]
fn lateness_has_settings_and_pins() {
    let project = timed("tardy");
    let set = |line| project.write(".config/delay.toml", &format!("[[overrides]]\nfilter = 'all()'\n{line}"));
    set("time = 'real'");
    explore(&project, "short_and_long").ends_with(100).says(&["past the next timer"]);
    set("deny = ['cancellation']");
    explore(&project, "third_await").ends_with(100);
    set("accept = ['cancellation']");
    explore(&project, "third_await").ends_with(0).says(&["without the accepted `cancellation`"]).does_not_say("RISK");
    let trace = Project::trace("tardy", "tardy__timing__cancelled__at_its_third_await");
    project.delay(&["pin", trace.to_str().unwrap()]).ends_with(0);
    explore(&project, "third_await").ends_with(100).says(&["found by a pin", "a box is lost"]);
}

#[test]
fn workers_are_those_of_tokio() {
    TIMED.cargo_test(&[], &["--lib", "--", "working::"]).ends_with(0);
    explore(&TIMED, "working:: --skip crowd --deny risks").ends_with(0).says(&["7 passed"]);
    TIMED.delay(&["test", "crowd", "--samples", "2"]).ends_with(0).does_not_say("not explored");
    explore(&TIMED, "two_at_once --without workers").ends_with(100).says(&["a third worker"]);
    // A test that hangs in every schedule fails only if it hangs on tokio too.
    explore(&TIMED, "blocked::").ends_with(100).does_not_say("others pass").says(&[
        "all 2 workers are blocked",
        "task 1 blocks the worker in whose LIFO slot it is",
        "2 failed",
    ]);
}
