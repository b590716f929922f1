//! Under the command, memory in `std::sync` is searched in full.

use crate::support::project::Project;
use std::{fs, process::Command};

#[test]
fn everyday_bugs_are_found_and_their_fixes_pass() {
    let project = Project::depending("everyday", include_str!("../../watched/everyday.rs"), "parking_lot = '0.13'\n");
    project
        .delay(&["test", "--lib"])
        .ends_with(0)
        .says(&["18 passed, 16 failed as expected"])
        .does_not_say("not watched:");
    let plain = project.cargo_test(&[], &["--lib", "--", "--exact", "mutex::passes", "--nocapture"]).ends_with(0);
    assert!(plain.stdout.contains("not watched:"), "{}", plain.stdout);
}

const OUT_OF_TIME: &str = r#"
#[delay::delay_test(budget = "50ms")]
#[ignore]
async fn runs_out_of_time() {
    for _ in 0..60 {
        delay::flip().await;
    }
}
"#;

/// No other project in the shared target directory leaves its level open, so no other test depends on the marker.
#[test]
#[ignore = "weekly tier"]
fn the_provisional_and_the_optimised_build_have_the_same_verdicts() {
    let source = [include_str!("../../watched/everyday.rs"), OUT_OF_TIME].concat();
    let project = Project::depending("everyday_optimised", &source, "parking_lot = '0.13'\n");
    // Without a level in the profile, the command optimises this package. The API keeps the build that all projects share.
    let manifest = project.read("Cargo.toml").replace("opt-level = 0\n", "package.delay-api.opt-level = 0\n");
    project.write("Cargo.toml", &manifest);
    project
        .write("build.rs", r#"fn main() { println!("cargo::warning=level {}", std::env::var("OPT_LEVEL").unwrap()) }"#);
    let forget_optimising = || _ = fs::remove_file(Project::target().join("delay/.optimised"));
    let all = |level| {
        let outcome = project.delay(&["test", "--lib"]).ends_with(0);
        outcome.says(&[level, "18 passed, 16 failed as expected"]).does_not_say("not watched:")
    };
    forget_optimising();
    all("level 0");

    forget_optimising();
    let slow = project.delay(&["test", "--lib", "--run-ignored=only", "--message-format=json"]).ends_with(0);
    let events = slow.says(&["level 0", "Optimising the search", "level 2", "1 test run"]).stdout;
    assert_eq!(["test-started", "test-finished"].map(|kind| events.matches(kind).count()), [1, 1], "{events}");
    all("level 2").does_not_say("Optimising");

    // A manifest that asks for an optimised engine gets no provisional build.
    forget_optimising();
    project
        .write("Cargo.toml", &(manifest + "package.delay-core.opt-level = 2\npackage.delay-explorers.opt-level = 2\n"));
    project.delay(&["list", "--lib"]).ends_with(0).says(&["level 2"]);
}

#[test]
fn watching_changes_no_verdict_and_names_what_it_cannot_follow() {
    let project = Project::new("surroundings", include_str!("../../watched/surroundings.rs"));
    let run = |filter| project.delay(&["test", "--lib", filter]);
    run("right_").ends_with(0).says(&["9 passed, 1 failed as expected"]).does_not_say("not watched:");
    run("static_that_grows").ends_with(100).says(&["ERROR", "`REGISTRY`", "`#[tokio::test]`"]);
    run("static_that_is_set_once").ends_with(0).says(&["OPEN", "`LEADER`", "`#[tokio::test]`"]);
    run("static_that_is_looked_at").ends_with(0).says(&["`SETTINGS`"]);
    run("own_lock").ends_with(100).says(&["writes 7 to", "reads 7 in"]).does_not_say("std lock");
    run("own_mistake").ends_with(100).says(&["ERROR", "a bug in delay"]).does_not_say("delay pin");
}

#[test]
fn a_finding_names_the_lines_and_its_pin_says_what_it_needs() {
    let source = include_str!("../../watched/everyday.rs").replace("expect = \"fail\", ", "");
    let project = Project::depending("lost_update", &source, "parking_lot = '0.13'\n");
    project
        .delay(&["test", "--lib", "--exact", "mutex::finds"])
        .ends_with(100)
        .says(&["locks std lock@lib.rs:", "unlocks"]);
    let trace = Project::trace("lost_update", "lost_update__mutex__finds");
    project.delay(&["replay", trace.to_str().unwrap()]).ends_with(0).says(&["replayed", "unlocks"]);
    project.delay(&["pin", trace.to_str().unwrap()]).ends_with(0);
    project
        .cargo_test(&[], &["--lib", "--", "--exact", "mutex::finds", "--nocapture"])
        .ends_with(0)
        .says(&["needs `cargo delay test`"]);
}

#[test]
fn random_programs_have_the_outcomes_of_all_interleavings() {
    // The delay test only makes the command list the model's binary.
    let source = [include_str!("../../watched/random.rs"), "#[delay::delay_test] async fn listed() {}"].concat();
    let output = Command::new(Project::new("interleavings", &source).binary()).arg("--skip=listed").output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(output.status.success() && text.contains("1 passed"), "{text}");
}

const LEAKS: &str = r#"
#[delay::delay_test(max_memory = "64MiB", budget = "1h")]
async fn leaks() {
    let shared = std::sync::Arc::new(std::sync::Mutex::new(vec![1_u8; 200 << 10]));
    let theirs = shared.clone();
    delay::task::spawn(async move { theirs.lock().unwrap()[0] = 2 });
    shared.lock().unwrap()[0] = 3;
    std::mem::forget(shared);
    for _ in 0..40 {
        delay::flip().await;
    }
}

#[delay::delay_test]
async fn next() {
    delay::flip().await;
}
"#;

#[test]
fn a_leak_is_measured_its_search_is_saved_and_the_run_goes_on() {
    let project = Project::new("leaking", LEAKS);
    let saved = tempfile::tempdir().unwrap();
    let outcome = project.delay(&["test", "--lib", "--checkpoint", saved.path().to_str().unwrap()]).ends_with(0);
    let size = outcome.stderr.split("leaks about ").nth(1).and_then(|rest| rest.split(" KiB").next()?.parse().ok());
    assert!(size.is_some_and(|kib: u32| (150..300).contains(&kib)), "{}", outcome.stderr);
    outcome.says(&["OPEN", "1 passed, 1 inconclusive"]);
    assert!(saved.path().join("leaking/leaking__leaks.checkpoint").exists());
}

const BOTH_WAYS: &str = r#"
use std::sync::{Arc, Mutex};

fn add(count: &Mutex<u8>) {
    let seen = *count.lock().unwrap();
    *count.lock().unwrap() = seen + 1;
}

#[test]
fn plain() {
    let count = Mutex::new(0);
    std::thread::scope(|scope| drop([(); 2].map(|()| scope.spawn(|| add(&count)))));
    assert!(*count.lock().unwrap() == 2, "an update is lost");
}

#[delay::delay_test(budget = "1h")]
async fn model() {
    let count = Arc::new(Mutex::new(0));
    for task in [count.clone(), count.clone()].map(|count| delay::task::spawn(async move { add(&count) })) {
        task.await.unwrap();
    }
    assert!(*count.lock().unwrap() == 2, "an update is lost");
}
"#;

#[test]
fn one_binary_serves_both_ways_in_and_all_its_pins_are_checked() {
    let project = Project::new("both", BOTH_WAYS);
    for (test, way) in [("plain", &["--unchanged", "--budget", "1h"][..]), ("model", &[])] {
        project.delay(&[&["test", "--lib", test], way].concat()).ends_with(100).says(&["FINDING", "an update is lost"]);
        project.delay(&["pin", Project::trace("both", &format!("both__{test}")).to_str().unwrap()]).ends_with(0);
    }
    project.delay(&["pin", "--check"]).ends_with(0).says(&["2 pins checked"]);
}
