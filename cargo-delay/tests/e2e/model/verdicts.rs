//! Inconclusive searches, mistakes in a test, and what a test reaches.

use crate::support::project::Project;
use std::sync::LazyLock;

static PROJECT: LazyLock<Project> = LazyLock::new(|| Project::new("doubtful", include_str!("../fixtures/doubtful.rs")));

#[test]
fn cargo_test_shows_inconclusive_tests_despite_its_capture() {
    let outcome = PROJECT.cargo_test(&[], &["--lib", "--", "open_", "sometimes_closed", "random_"]).ends_with(0);
    assert_eq!(outcome.stderr.matches("note: set `inconclusive").count(), 1, "{}", outcome.stderr);
    outcome
        .says(&["warning: open_budget is inconclusive: stopped by its"])
        .says(&["warning: open_sequential is inconclusive: there was nothing to schedule"])
        .says(&["open_closed is inconclusive", "client sent and received nothing in 256", "src/lib.rs:20"])
        .says(&["warning: random_with_a_bound: mode \"random\" ignores `max_delays`"])
        .does_not_say("open_allowed")
        .does_not_say("sometimes_closed");
}

/// `script` provides the terminal, and the streams are taken away as nextest takes them.
#[test]
#[cfg(all(target_os = "linux", not(delay_portable)))]
fn under_nextest_the_warning_goes_to_the_terminal() {
    let mut command = PROJECT.in_place("script");
    let line = "\"$CARGO\" test --offline --lib open_sequential >/dev/null 2>&1";
    command.args(["-qec", line, "/dev/null"]).envs([("NEXTEST", "1"), ("SHELL", "/bin/sh"), ("CARGO", env!("CARGO"))]);
    let terminal = PROJECT.outcome(command).ends_with(0).stdout;
    assert!(terminal.contains("warning: open_sequential is inconclusive"), "{terminal}");
}

#[test]
fn both_runners_can_deny_what_the_attribute_does_not_allow() {
    let open = PROJECT.delay(&["test", "open_"]).ends_with(0);
    open.says(&["OPEN", "inconclusive: there was nothing to schedule;", "0 passed, 4 inconclusive"]);
    let strict = PROJECT.delay(&["test", "open_", "--strict", "-q"]).ends_with(100).does_not_say("open_allowed");
    strict.says(&["nothing to schedule", "4 inconclusive", "OPEN", "--strict fails the run because of 3 tests"]);
    let denied = PROJECT.delay(&["test", "open_", "--inconclusive=deny", "--no-fail-fast"]).ends_with(100);
    denied.says(&["ERROR", "because `inconclusive` is \"deny\"", "1 inconclusive, 3 failed"]);
    let plain = PROJECT.cargo_test(&[("DELAY_INCONCLUSIVE", "deny")], &["--lib", "open_"]).ends_with(101).stdout;
    assert!(plain.contains("1 passed; 3 failed"), "{plain}");
}

#[test]
fn a_failure_that_is_neither_confirmed_nor_ruled_out_leaves_the_test_open_with_a_trace() {
    let words = ["neither confirmed nor ruled out", "polled twice", "unconfirmed.trace"];
    let search = ["test", "unconfirmed_polls", "--max-states=200", "--budget=1h", "--junit=unconfirmed.xml"];
    PROJECT.delay(&search).ends_with(0).says(&["OPEN"]).says(&words);
    assert!(PROJECT.read("unconfirmed.xml").contains(words[1]));
    let trace = Project::trace("doubtful", "doubtful__unconfirmed_polls.unconfirmed");
    PROJECT.delay(&["replay", trace.to_str().unwrap()]).ends_with(0).says(&["polled twice"]);
}

#[test]
fn the_flag_allows_further_faults_and_says_where_they_are_needed_or_idle() {
    let with = |test, faults| PROJECT.delay(&["test", test, "--faults", faults]);
    with("greets", "drop=0").ends_with(0).says(&["PASS"]);
    with("greets", "drop=2").ends_with(100).says(&["nobody greets", "`faults(drop = 1)`, which only --faults allows"]);
    with("greets", "delay=1,crash=1").ends_with(100).says(&["`faults(delay = 1)`"]);
    with("greets", "crash=1").ends_with(0).says(&["OPEN", "`crash` of --faults applied nowhere"]);
    with("greets", "kill=1").ends_with(2).says(&["applies only to unchanged tests"]);
}

#[test]
fn shards_together_are_as_inconclusive() {
    for (shard, report) in [("1/2", "1.json"), ("2/2", "2.json")] {
        PROJECT.delay(&["test", "open_closed", "open_sequential", "--shard", shard, "--report", report]).ends_with(0);
    }
    PROJECT.delay_alone(&["merge", "1.json", "2.json"]).ends_with(0).says(&["0 passed, 2 inconclusive"]);
    // No sampling shard can tell by itself that there is nothing to schedule.
    for (shard, report) in [("1/2", "1.json"), ("2/2", "2.json")] {
        let sampling = ["test", "open_sequential", "--mode=random", "--samples=4", "--inconclusive=deny"];
        PROJECT.delay(&[&sampling[..], &["--shard", shard, "--report", report]].concat()).ends_with(0);
    }
    PROJECT.delay_alone(&["merge", "1.json", "2.json"]).ends_with(100).says(&["because `inconclusive` is \"deny\""]);
}

#[test]
fn nondeterminism_has_a_line_and_is_not_taken_for_a_bug() {
    let outcome = PROJECT.delay(&["test", "--no-fail-fast", "mistake_static", "mistake_flaky", "mistake_in_a"]);
    outcome
        .ends_with(100)
        .says(&["ERROR", "one schedule both passes and fails: panic in main: ids start at 0", "at src/lib.rs:38"])
        .says(&["one schedule both passes and fails: panic in main: a comes first", "at src/lib.rs:45"])
        .says(&["two runs of one schedule differ", "first: main sends", "at src/lib.rs:58", "then:  main sends"])
        .does_not_say("FINDING");
    assert!(!Project::trace("doubtful", "doubtful__mistake_static").exists());
    let warning = "may fail because of a static, a hash order";
    PROJECT.delay(&["test", "--unwatched", "mistake_hash"]).ends_with(100).says(&[warning]);
    let seeded = || PROJECT.delay(&["test", "mistake_hash"]).ends_with(100).does_not_say(warning).report();
    assert_eq!(seeded(), seeded());
}

#[test]
fn a_mistake_in_the_set_up_is_never_pinned() {
    let mut command = PROJECT.command(&["test", "mistake_spins"]);
    command.env("INSTA_UPDATE", "always");
    PROJECT.outcome(command).ends_with(100).does_not_say("cargo delay pin");
    let trace = Project::trace("doubtful", "doubtful__mistake_spins");
    PROJECT.delay(&["pin", trace.to_str().unwrap()]).ends_with(96).says(&["a mistake in the test's set-up"]);
    assert_eq!(PROJECT.pins(), [""; 0]);
}

#[test]
fn reach_lists_lines_with_their_outcomes() {
    let report = PROJECT.delay(&["test", "reaches", "--reach"]).ends_with(0).report();
    let table = report.strip_prefix(&PROJECT.delay(&["test", "reaches"]).report()).expect("the search is the same");
    insta::assert_snapshot!("reach", table);
}

#[test]
fn reach_says_which_executions_it_counted() {
    let reach = |bound| PROJECT.delay(&["test", "many_coins", "--reach", "--max-delays", bound, "--budget=1h"]);
    reach("1").says(&["all 46 executions within 1 delay", "flips false (46), flips true (45)"]);
    reach("2").says(&["the 1,000 executions with the fewest delays (all within 1 delay) and 1,000 at random within 2"]);
    let cut = PROJECT.delay(&["test", "many_coins", "open_sequential", "--reach", "--max-steps=3", "--max-delays=0"]);
    cut.says(&["the only execution within 0 delays, 1 of them cut short"]);
}

#[test]
fn a_destructor_that_aborts_the_process_is_named() {
    let library = "struct Guard;\nimpl Drop for Guard { fn drop(&mut self) { panic!(\"not finished\") } }\n\
                   #[delay::delay_test]\nasync fn guarded() { let _guard = Guard; panic!() }\n";
    let ran = Project::new("guard", library).delay(&["test"]).ends_with(100);
    ran.says(&[
        "a destructor panics while its task unwinds, which aborts the program: not finished",
        "at src/lib.rs:2",
    ]);
}
