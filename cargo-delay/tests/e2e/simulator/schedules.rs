//! How the schedules of unchanged tests are chosen, shortened and kept.

use crate::support::{
    project::{Outcome, Project},
    unchanged::{package, package_depending},
};
use std::{fs, sync::LazyLock};

static CHOSEN: LazyLock<Project> = LazyLock::new(|| {
    let project = package("chosen", "version = '1'", "mod schedules;");
    project.write("src/schedules.rs", include_str!("../../unchanged/schedules.rs"));
    project
});

fn explore(words: &str) -> Outcome {
    CHOSEN.delay(&["test", "-j1", "--budget", "1h"].into_iter().chain(words.split(' ')).collect::<Vec<_>>())
}

fn found_after(outcome: Outcome) -> u32 {
    let text = outcome.ends_with(100).stderr;
    text.split("found after ").nth(1).and_then(|rest| rest.split(' ').next()?.parse().ok()).expect(&text)
}

#[test]
fn delays_go_where_races_are() {
    for test in ["among_ordered_lines", "among_many_of_a_kind"] {
        let schedules = |seed| found_after(explore(&format!("{test} --samples 1000 --seed {seed}")));
        let all: Vec<u32> = (0..20).map(schedules).collect();
        assert!(all.iter().sum::<u32>() <= 20 * 25, "{test}: {all:?}");
    }
    explore("a_cell_is_set --samples 200").ends_with(100).says(&["set twice"]);
    explore("every_retry --samples 200").ends_with(100).says(&["out of retries", "and 1 delay"]);
    explore("between_two --samples 500 --max-delays 1")
        .ends_with(100)
        .says(&["until another has used the same memory"]);
}

#[test]
fn a_search_does_not_depend_on_addresses() {
    let source = include_str!("../../unchanged/schedules.rs");
    let project = package("shifted", "version = '1'", "mod schedules;");
    let [plain, shifted] = ["", "#[test] fn other() { assert_eq!(format!(\"{:?}\", [1.5]).len(), 5); }"].map(|more| {
        project.write("src/schedules.rs", &format!("{source}{more}"));
        ["1", "2", "3"]
            .map(|seed| found_after(project.delay(&["test", "of_a_kind", "--samples", "999", "--seed", seed])))
    });
    assert_eq!(plain, shifted);
}

/// The comments in this program mark where a test edits it.
const TILL: &str = "use std::{sync::{Mutex, atomic::{AtomicU8, Ordering::SeqCst}}, thread};
    static SUM: AtomicU8 = AtomicU8::new(0);
    fn pay() { /* pay */ SUM.store(SUM.load(SeqCst) + 1, SeqCst); }
    #[test] fn twice() {
        /* body */
        for payer in [thread::spawn(pay), thread::spawn(pay)] { payer.join().unwrap(); }
        assert!(*Mutex::new(SUM.load(SeqCst)).lock().unwrap() == 2, \"a payment is lost\");
    }";

#[test]
fn a_pin_shows_its_bug_after_edits() {
    let project = Project::without_delay("till", TILL, "");
    project.delay(&["test", "--samples", "200"]).ends_with(100);
    let trace = Project::trace("till", "till__twice");
    let text = fs::read_to_string(&trace).unwrap();
    assert!(text.contains("thread 1, at ") && text.contains("::store in till::pay.1\n"), "{text}");
    project.delay(&["pin", trace.to_str().unwrap()]).ends_with(0);
    let test = |source: &str| {
        project.write("src/lib.rs", source);
        project.delay(&["test", "--samples", "1", "--max-delays", "0"])
    };
    // This fix removes the function at which the pin is anchored.
    let fixed = TILL
        .replace("SUM.store(SUM.load(SeqCst) + 1,", "SUM.fetch_add(1,")
        .replace("pay(", "add(")
        .replace("(pay)", "(add)");
    test(&fixed).ends_with(0).says(&["is dormant", "::store in till::pay` no longer happens"]).does_not_say("fixed:");
    for flag in ["--update", "--prune", "--check"] {
        project.delay(&["pin", flag]).ends_with(0).says(&["Dormant"]);
    }
    for source in [
        TILL.replace("/* pay */", "for n in 0..200 { drop(Mutex::new(0).lock()); AtomicU8::new(0).store(n, SeqCst); }"),
        TILL.replace("/* body */", "for _ in 0..60 { thread::spawn(pay).join().unwrap(); } SUM.store(0, SeqCst);"),
        TILL.replace("pay(", "add(").replace("(pay)", "(add)"),
    ] {
        test(&source).ends_with(100).says(&["found by a pin", "a payment is lost"]);
    }
    let other =
        TILL.replace("/* body */", "thread::spawn(|| ()).join().unwrap();").replace("a payment is lost", "other");
    test(&other).ends_with(100).says(&["found near a pin", "keep it with"]);
}

#[test]
fn pins_of_races_risks_and_faults_survive_a_log_line_an_idle_task_and_an_earlier_request() {
    let testkit = format!("\ndelay-testkit.path = '{}/testkit'", env!("CARGO_MANIFEST_DIR"));
    let project = package_depending("edited", "version = '1'", "mod pinned;", &testkit);
    let source = include_str!("../../unchanged/pinned.rs");
    let tests = ["two_clients", "raced_request", "late_writer", "ignored_error", "unsynced_rename"];
    project.write("src/pinned.rs", source);
    for (test, flag) in tests.into_iter().zip([
        "--without=short-io",
        "--race-requests",
        "--without=cancellation",
        "--faults=io-error=1",
        "--faults=crash=1",
    ]) {
        project.delay(&["test", test, flag, "--samples", "400", "--deny", "flavor,requests,slow-tasks"]).ends_with(100);
        let trace = Project::trace("edited", &format!("edited__pinned__{test}"));
        project.delay(&["pin", trace.to_str().unwrap()]).ends_with(0);
    }
    let edited = source.replace("// edit: ", "");
    for (source, code, words) in
        [(edited.replace("// fix: ", ""), 0, "fixed: the pinned"), (edited, 100, "found by a pin")]
    {
        project.write("src/pinned.rs", &source);
        let outcome = project.delay(&["test", "--no-fail-fast", "--samples", "1", "--max-delays", "0"]);
        let text = outcome.ends_with(code).does_not_say("set aside").stderr;
        assert_eq!(text.split("Summary").next().unwrap().matches(words).count(), tests.len(), "{text}");
    }
}

#[test]
fn a_trace_that_counts_all_steps_of_a_task_replays() {
    // The thread begins, loads and stores. Such traces do not count the changes of an `Arc` that others hold too.
    let edit = "let held = std::sync::Arc::new(0); std::mem::forget([held.clone(), held]);";
    let project = Project::without_delay("counted", &TILL.replace("/* pay */", edit), "");
    let trace = "delay trace 1\ntest: counted counted twice\nexplorer: tokio rr as-written\nseed: 1\n\
        granularity: send\nend: quiescent\nwaiting: allow\nmax_steps: 5000000\nverdict: fail\nviolation:\n  \
        | panic in main: a payment is lost\ndelays: 1\nsteps: 50\nschedule:\n  delay 1 @ step 20: thread 1.3\n\
        events:\nend of trace\n";
    project.write("old.trace", trace);
    project.delay(&["replay", "old.trace"]).ends_with(0).says(&["as recorded"]);
}

#[test]
fn a_finding_is_short_and_names_its_variables() {
    explore("harmless_races --samples 40").ends_with(100).says(&[
        "and 1 delay",
        "::store",
        "panics: an update is lost",
    ]);
    let mut command = CHOSEN.command(&["test", "--samples", "100", "reads_a_variable"]);
    command.env("SHOP_MODE", "hidden");
    let note = "these environment variables: SHOP_MODE\n";
    CHOSEN.outcome(command).ends_with(100).says(&[note]).does_not_say("hidden");
    let trace = Project::trace("chosen", "chosen__schedules__reads_a_variable");
    CHOSEN.delay(&["replay", trace.to_str().unwrap()]).ends_with(120).says(&[note]);
}

#[test]
fn a_busy_thread_lets_the_others_work() {
    explore("put_back --samples 40 --inconclusive deny").ends_with(0).says(&["PASS"]);
}

#[test]
fn a_long_wait_is_no_hang() {
    explore("waits_for --samples 30 --max-steps 100000").ends_with(0).says(&["2 passed"]);
    CHOSEN
        .delay(&["test", "nobody_answers", "--budget", "1h", "--samples", "1", "--max-steps", "2100000"])
        .ends_with(100)
        .says(&["the test does not end", "Receiver::poll"]);
}

#[test]
fn bad_luck_is_no_risk_of_the_flavor() {
    // Without a budget, a test that has no choice as it is written meets its other seeds on several threads.
    CHOSEN
        .delay(&["test", "--budget", "1h", "unlucky"])
        .ends_with(100)
        .says(&["bad luck", "and 0 delays"])
        .does_not_say("risk");
}

#[test]
fn one_delay_counts_for_the_lines_at_which_it_does_the_same() {
    explore("idle_worker --samples 10 --inconclusive deny").ends_with(0).says(&["PASS"]);
}
