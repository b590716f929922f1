//! Reports show the cause of a failure, also in a dependency. The programs are in `tests/unchanged/causes/`.

use crate::support::{
    project::{Outcome, Project},
    unchanged::{explore_in, package_depending},
};
use std::sync::LazyLock;

/// Each file as a report names it, and its text.
const SOURCES: [(&str, &str); 3] = [
    ("src/tests.rs", include_str!("../../unchanged/causes/tests.rs")),
    ("depot/src/lib.rs", include_str!("../../unchanged/causes/depot.rs")),
    ("cells/src/lib.rs", include_str!("../../unchanged/causes/cells.rs")),
];

static CAUSES: LazyLock<Project> = LazyLock::new(|| {
    Project::without_delay("cells", SOURCES[2].1, "");
    Project::without_delay("depot", SOURCES[1].1, "cells.path = '../cells'\ntokio = '1'");
    let more = format!("\ndepot.path = '../depot'\ndelay-testkit.path = '{}/testkit'", env!("CARGO_MANIFEST_DIR"));
    let project = package_depending("causes", "version = '1'", "mod tests;", &more);
    project.write(SOURCES[0].0, SOURCES[0].1);
    project
});

/// The output of a failing run, with single spaces.
fn report(words: &str) -> Outcome {
    let mut outcome = explore_in(&CAUSES, &format!("--samples 300 {words}")).ends_with(100);
    let rows = outcome.stderr.lines().map(|row| row.split_whitespace().collect::<Vec<_>>().join(" ") + "\n");
    outcome.stderr = rows.collect();
    outcome
}

/// The place of the line that ends in this comment.
fn place(comment: &str) -> String {
    let find = |(file, text): &(&str, &str)| {
        Some(format!("{file}:{}", text.lines().position(|line| line.ends_with(&format!("// {comment}")))? + 1))
    };
    SOURCES.iter().find_map(find).unwrap()
}

#[test]
fn a_hang_behind_a_timeout_says_who_waits_for_what() {
    report("misses_a_delivery")
        .says(&[
            "when the time ran out:\n",
            &format!("main waits in JoinHandle::poll at {}\nfor task 1 to end\n", place("guard")),
            &format!("task 1 waits in depot::Depot::await_stock at {} (in {})\n\n", place("buyer"), place("notified")),
        ])
        .does_not_say("task 2 wa");
}

#[test]
fn a_wait_for_a_lock_names_its_holder() {
    let [first, second] = ["first lock", "second lock"].map(place);
    let waits = |task, holder| {
        format!("task {task} waits in Mutex::lock at {second}\ntask {holder} took that lock at {first}\n")
    };
    report("crosses_locks").says(&["for task 1 to end", &waits(1, 2), &waits(2, 1)]);
    let visitor =
        format!("thread 2 waits in Mutex::lock at {}\nmain took that lock at {}\n", place("visitor"), place("door"));
    report("keeps_a_thread_out").says(&["main waits in Receiver::recv_timeout", &visitor]).does_not_say("thread 1 wa");
    report("at_a_condition").says(&["thread 2 waits in", &format!("thread 1 took that lock at {}", place("outer"))]);
    report("blocks_its_runtime").says(&["deadlock", "task 1 waits in", "main took", "it blocks the only thread"]);
}

#[test]
fn a_loop_that_polls_does_not_crowd_out_the_task_that_is_stuck() {
    let holder = format!("task 1 took that lock at {} or {}", place("first reader"), place("second reader"));
    let write = format!("task 1 RwLock::write {}", place("writer"));
    report("stuck_writer").says(&[&holder, "schedule:", &write, "lines left out"]).does_not_say("released");
}

#[test]
fn a_rename_between_directories_names_both() {
    report("moves_a_file").says(&["the workload, near ", "lost: the rename of `job` in `inbox` to `job` in `done`"]);
}

#[test]
fn a_race_is_placed_in_the_crate_that_the_test_calls_and_explained_by_its_order() {
    let write = format!("(in {})\n", place("write"));
    report("loses_stock")
        .says(&[
            &place("read"),
            "is delayed",
            &write,
            "here: thread",
            &place("read"),
            "and then: thread",
            &write,
            "in the other order",
        ])
        .does_not_say("cells/")
        .does_not_say("atomic")
        .does_not_say(&format!("{}\n", place("scope")));
    report("loses_stock -v").says(&["is delayed", &format!("(in {}; innermost {})", place("write"), place("set"))]);
}

#[test]
fn each_panic_has_its_own_task_and_line() {
    report("catches_a_panic").says(&[
        "panic in task 1: attempt to divide by zero",
        &format!("task 1 panics: attempt to divide by zero {}", place("division")),
        &format!("main panics: no answer {}", place("no answer")),
    ]);
    // Releases up to 0.3 have named the thread instead.
    let trace = std::fs::read_to_string(Project::trace("causes", "causes__tests__catches_a_panic")).unwrap();
    CAUSES.write("old.trace", &trace.replace("panic in task 1", "panic in main"));
    CAUSES.delay(&["replay", "old.trace"]).ends_with(0).says(&["as recorded"]);
}

#[test]
fn a_failure_that_only_its_seed_explains_shows_the_choice() {
    let takes = |branch| format!("task 1 takes branch {branch} of select!, at {}", place("select"));
    report("loses_an_order").says(&[
        "if one `select!` polls its branches in another order\nhere: ",
        &takes(2),
        "instead: ",
        &takes(1),
    ]);
    report("follows_a_hash_order")
        .says(&["why: the test passes with another order of its `HashMap`s and `HashSet`s (seed"]);
}

#[test]
fn a_long_report_fits_a_screen_and_keeps_what_is_linked_to_the_failure() {
    let outcome = report("races_amid_noise").says(&[&place("look"), &place("copy"), "main panics", "lines left out"]);
    let rows = outcome.stderr.lines().skip_while(|row| !row.starts_with("FAIL"));
    assert!(rows.take_while(|row| !row.starts_with("keep it with")).count() < 50, "{}", outcome.stderr);
    outcome.says(&[&format!("::store {}", place("flag"))]);
}

#[test]
fn a_crash_during_a_sync_is_a_fault_and_gets_no_advice_to_sync() {
    report("tears_a_page")
        .says(&["steps and 1 fault", "lost: 1 of 2 sectors", "the crash came during the sync of the file `page`"])
        .does_not_say("missing:")
        .does_not_say("1 delay")
        .does_not_say("Mutex")
        .does_not_say("spawns")
        .does_not_say(&place("confirm"));
}

#[test]
fn a_crash_that_loses_nothing_says_so_and_hides_no_later_failure() {
    let [head, body] =
        ["head", "body"].map(|part| format!("its last call on a file {} (in {})", place("crash test"), place(part)));
    report("loads_half")
        .says(&[&head, "on the disk:\nkept: the creation of `depot`", "killing the process is enough"])
        .does_not_say(&body);
    let all = report("loads_half --all-findings").says(&["2 distinct failures in all", &head, &body, "file.2.trace"]);
    assert_eq!(all.stderr.matches("--- FINDING").count(), 2, "{}", all.stderr);
    let second = Project::trace("causes", "causes__tests__loads_half_a_file.2");
    CAUSES.delay(&["replay", second.to_str().unwrap()]).ends_with(0).says(&[&place("body")]);
    // A pin that fails is the first finding.
    CAUSES.delay(&["pin", second.to_str().unwrap()]).ends_with(0);
    report("loads_half --all-findings").says(&["found by a pin; 2 distinct failures in all", &body, &head]);
}

#[test]
fn a_failing_default_schedule_hides_no_other_failure() {
    report("fails_by_default --all-findings").says(&[
        "2 distinct failures in all",
        "too early",
        "why: the test passes if main is delayed",
        "rounds",
    ]);
}
