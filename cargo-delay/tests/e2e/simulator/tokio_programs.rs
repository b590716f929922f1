//! Explores the tokio tests in `tests/unchanged`. Searches are bounded by samples, so the machine's speed does not matter.

use crate::support::{
    project::Project,
    unchanged::{SERVICE, explore, explore_in, package},
};
use std::{fs, net::TcpListener};

#[test]
fn what_passes_on_tokio_passes_in_the_simulator() {
    SERVICE.cargo_test(&[], &["--lib", "--", "correct::", "bugs::"]).ends_with(0);
    explore("100", "correct:: -v")
        .ends_with(0)
        .does_not_say("not explored")
        .does_not_say("warning")
        .does_not_say("under some");
    explore("10", "correct:: --flavor as-written").ends_with(0).does_not_say("not explored");
}

#[test]
fn flakes_of_pipes_and_hash_orders_are_reproduced() {
    let taken = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = taken.local_addr().unwrap().to_string();
    let mut command = SERVICE.command(&["test", "--test-threads", "1", "--samples", "40", "flakes::"]);
    command.env("TAKEN_ADDRESS", &address);
    SERVICE.outcome(command).ends_with(100).says_each(&[
        &format!("it listens on {address} beside a real child process"),
        "reads tokio's metrics, which the simulator changes",
        "panic in main: the child is gone",
        "panic in main: the child is too early",
        "panic in main: the set has another order",
        "why: the test passes with another order of its `HashMap`s",
        "40 schedules; sequential; 40 seeds",
        "4 passed",
    ]);
}

#[test]
fn what_a_machine_decides_is_searched() {
    explore_in(&SERVICE, "--samples 300 --strict machines::passes").ends_with(0).says(&["4 passed"]);
    explore_in(&SERVICE, "--samples 100 --deny slow-tasks machines::fails").ends_with(100).says_each(&[
        "no processor is left",
        "needs a machine with 1\n",
        "the table is too small",
        "needs a machine with 16\n",
        "why: the test passes with 2 processors",
        "the number is unlucky",
        "why: the test passes with other random numbers",
        "the thread has overslept",
        "the task has overslept",
        "the timer has fired in between",
        "panic in thread 1: the detached thread is too early",
        "a thread panics, and the result of its `join` is ignored",
        "the ticker has run in between",
        "0 passed, 9 failed",
    ]);
}

#[test]
fn each_kind_of_bug_is_found() {
    explore("2000", "bugs::").ends_with(100).says(&[
        "panic in main: overbooked",
        "deadlock: all tasks wait",
        "task 1 waits in Mutex::lock at src/bugs.rs:44",
        "the test does not end",
        "main waits in Notified::poll",
        "half a message",
        "an update is lost",
        "and 1 delay",
        "from bugs::twice at src/bugs.rs:13",
        "src/bugs.rs:23",
        "risk `flavor`",
        "panic in task 1: too early",
        "a message outlives its receiver",
        "the permit is not back",
        "the task has moved",
        "0 passed",
    ]);
    explore("2000", "bugs:: --fail-fast").ends_with(100).says(&["not run because of the failure"]);
    explore("30", "bugs:: --flavor as-written --without short-io").ends_with(0);
    explore("30", "unjoined_panic --without task-panics").ends_with(0);
}

#[test]
fn faults_reach_sockets_and_files() {
    explore("200", "node_syncs one_request one_datagram booting").ends_with(0).does_not_say("not explored");
    for (words, cause) in [
        ("node_does_not_sync", "store crashes, at src/special.rs:"),
        ("node_panics", "cannot start"),
        ("one_request --faults drop=1", "gets no answer"),
        ("one_request --faults partition=1", "is cut off"),
        ("one_request --faults partial-partition=1", "cut for 30 s"),
        ("one_request --time real", "past the next timer"),
        ("one_datagram --faults drop=1", "loses a datagram"),
        ("one_datagram --faults duplicate=1", "has a datagram duplicated"),
    ] {
        explore("2000", words).ends_with(100).says(&[cause]);
    }
}

#[test]
fn only_a_partial_partition_cuts_one_direction() {
    explore("300", "is_heard --faults partition=2").ends_with(0).does_not_say("not explored");
    explore("300", "is_heard --faults partial-partition=1").ends_with(100).says(&[
        "the peer is heard, but has not heard",
        "finds the link from the test's host to peer cut for 30 s, in that direction only",
        "sends `stop` to peer (lost)",
    ]);
    let trace = Project::trace("service", "service__special__a_peer_that_is_heard_can_hear");
    SERVICE.delay(&["replay", trace.to_str().unwrap()]).ends_with(0).says(&["as recorded"]);
}

#[test]
fn bugs_beside_the_runtime_are_found() {
    explore("2000", "early_threads panic_beside truncated_beside fails_as_written").ends_with(100).says(&[
        "an update is lost",
        "cannot call `block_in_place`",
        "nobody looks",
        "the file has shrunk",
        "4 tests run: 0 passed",
    ]);
}

#[test]
fn a_task_is_delayed_before_its_end_and_the_hints_repeat_the_build() {
    let hints = ["before_its_end.trace --lib\nkeep it with", "before_its_end.trace --lib\n"];
    // A sample may show the same by a short delay of main, which the bound does not have.
    explore("40", "before_its_end --lib --max-delays 1")
        .ends_with(100)
        .says(&["task 1 is about to end and is delayed"])
        .says(&hints);
}

#[test]
fn what_cannot_be_explored_is_said() {
    let _ = fs::remove_file(SERVICE.path("../past"));
    explore("10", "needs_its_flavor own_past waits_in_select").ends_with(0).says_each(&[
        "set aside (flavor)",
        "two runs of one schedule differed",
        "main at src/special.rs:",
        "not explored: it calls `select`, which is not simulated; it passes outside the simulator",
    ]);
    explore("10", "keeps_many_threads")
        .ends_with(0)
        .says(&["OPEN", "it keeps more than 4,000 threads at once; they are started at src/special.rs:"]);
    explore("10", "waits_in_select --inconclusive deny").ends_with(100);
    explore("10", "--mode ses").ends_with(2).says(&["--mode applies only to delay tests"]);
    explore("10", "--faults dorp=1").ends_with(2).says(&["`dorp` is not one of drop"]);
}

#[test]
fn histories_are_checked_for_linearizability() {
    explore("200", "histories:: --no-fail-fast").ends_with(100).says(&[
        "not linearizable: Read of bob returned Value(0); allowed: Value(1) or Value(2)",
        "Write(1), abandoned",
        "its history is too large to check: too many calls are pending at once",
        "1 passed (1 sequential), 1 inconclusive, 2 failed",
    ]);
}

#[test]
fn the_hash_maps_of_the_runtime_need_no_further_seeds() {
    let told = SERVICE.delay(&["test", "special::maps_are_made"]).ends_with(0);
    told.says(&["by_tokio_alone: 1 schedule;"]).says(&[" seeds"]).does_not_say("by_the_test: 1 schedule;");
}

#[test]
fn hash_orders_and_clocks_replay() {
    explore("200", "hash_order").ends_with(100);
    let trace = Project::trace("service", "service__special__hash_order");
    assert!(fs::read_to_string(&trace).unwrap().contains(" date="));
    SERVICE.delay(&["replay", trace.to_str().unwrap()]).ends_with(0).says(&["as recorded: panic in main: [3, "]);
}

#[test]
fn a_package_without_delay_keeps_its_files_and_can_pin() {
    let project = package("stranger", "version = '1'", "mod bugs;");
    let (lockfile, test) = (project.read("Cargo.lock"), ["test", "--deny=risks", "--samples", "2000", "atomic"]);
    project.delay(&["test", "--samples", "200", "atomic"]).ends_with(0).says(&["RISK"]);
    project.delay(&test).ends_with(100);
    assert_eq!(project.read("Cargo.lock"), lockfile);
    assert_eq!(fs::read_dir(project.path("")).unwrap().count(), 3, "the manifest, the lockfile and src");

    project
        .delay(&[&test[..], &["--config", "profile.dev.package.stranger.opt-level=3"]].concat())
        .ends_with(100)
        .says(&["overbooked"]);

    let trace = Project::trace("stranger", "stranger__bugs__atomic");
    let trace = trace.to_str().unwrap();
    let diagram = project.delay_alone(&["show", trace, "--format", "mermaid"]).stdout;
    assert!(
        diagram.contains("fetch_add") && diagram.contains("is delayed") && !diagram.contains("now task"),
        "{diagram}"
    );
    project.delay(&["pin", trace]).ends_with(0).says(&["it still fails"]).does_not_say("Compiling");
    project.delay(&test).ends_with(100).says(&["found by a pin"]).does_not_say("keep it with");
    project.delay(&["pin", "--check"]).ends_with(0).says(&["1 pin checked"]);
    project.write("src/bugs.rs", &project.read("src/bugs.rs").replace("SEATS.fetch_add", "SEATS.store"));
    project.delay(&["replay", trace]).ends_with(100).says(&["seen now: it passes"]);
    project.delay(&["test", "--samples", "50", "atomic"]).ends_with(0).says(&["fixed: the pinned trace"]);

    project.write("src/bugs.rs", "#[tokio::test]\nasync fn atomic() {}");
    project.delay(&test).ends_with(0).says(&[
        "is stale",
        "fetch_add in bugs::atomic` no longer happens",
        "pin --prune",
    ]);
    project.delay(&["pin", "--prune"]).ends_with(0);
    assert_eq!(project.pins(), [""; 0]);
}
