//! The life of a pin: kept, staged after edits, fixed, dormant, updated, deleted.

use crate::support::project::Project;
use std::fs;

const RING: &str = include_str!("../fixtures/ring.rs");

/// A search that cannot find the bug by itself.
const BLIND: [&str; 3] = ["test", "--max-delays", "0"];

#[test]
fn a_pin_is_a_bug_report_then_a_regression_test() {
    let project = Project::new("pinned", RING);
    project.delay(&["test"]).ends_with(100).says(&["FAIL", "keep it with:   cargo delay pin TARGET/delay/pinned/"]);
    assert!(project.pins().is_empty(), "nobody has asked for one");
    let trace = Project::trace("pinned", "pinned__elects");
    let keep = || project.delay(&["pin", trace.to_str().unwrap()]);
    keep().ends_with(0).says(&["Pinned delay-snapshots/pinned__elects@", "it still fails"]);
    keep().ends_with(0).says(&["pinned already"]);
    let [pin] = project.pins().try_into().unwrap();
    let text = || project.read(&format!("delay-snapshots/{pin}"));
    let original = text();
    insta::assert_snapshot!("pin", original);
    project
        .delay(&["test"])
        .ends_with(100)
        .says(&["pinned trace pinned__elects@", " fails: delay-snapshots/"])
        .does_not_say("keep it");

    // All steps have shifted, and the events still lead to the bug.
    let edited = RING.replace("// one more step here", "delay::task::yield_now().await;");
    project.write("src/lib.rs", &edited);
    project.delay(&BLIND).ends_with(100).says(&["FAIL", "two leaders", "replay TARGET/delay/pinned/pinned__elects@"]);
    project.delay(&["pin", "--check"]).ends_with(100).says(&[
        "Failing",
        "its bug is back",
        "with other steps",
        "1 pin checked, 1 whose bug is back\n",
    ]);
    project.delay(&["pin", "--prune"]).ends_with(0);
    assert_eq!(text(), original);
    project.delay(&["pin", "--update"]).ends_with(0).says(&["Updated"]);
    assert!(text().contains("goes on"));

    project.write("src/lib.rs", &edited.replace("leaders < 2", "leaders < 9"));
    project.delay(&["test"]).ends_with(0).says(&["PASS", "fixed: the pinned trace pinned__elects@"]);
    project.delay(&["pin", "--check"]).ends_with(0).says(&["1 pin checked, 0 found out of date"]);

    project.write("src/lib.rs", &edited);
    project.delay(&["pin", "--check"]).ends_with(0).says(&["Failing", "it fails again, as recorded"]);
    project.write("src/lib.rs", RING);
    project.delay(&BLIND).ends_with(100).says(&["FAIL", "pinned trace pinned__elects@", "two leaders"]);

    let rewritten = "#[delay::test] async fn elects() { delay::flip().await; }\n#[cfg(any())] make_test!(gated);";
    project.write("src/lib.rs", rewritten);
    project.cargo_test(&[], &["--lib"]).ends_with(0).says(&["warning: the pin", "is stale", "cargo delay pin --prune"]);
    project.delay(&["test", "--strict"]).ends_with(100).says(&["ERROR", "is stale", "because of --strict"]);
    for test in ["gated", "gone"] {
        project.write(&format!("delay-snapshots/pinned__{test}@0.snap"), &text().replace("elects", test));
    }
    project.write("delay-snapshots/damaged.snap", "delay trace 1\n");
    let pruned = project.delay(&["pin", "--prune"]).ends_with(96);
    pruned
        .says(&[
            "error",
            "damaged.snap",
            "Deleted",
            "chooses 1",
            "no longer happens",
            "Unused",
            "no test `pinned::gone`",
        ])
        .does_not_say("gated");
    assert_eq!(project.pins(), ["damaged.snap", "pinned__gated@0.snap", "pinned__gone@0.snap"]);
}

#[test]
fn a_fix_that_removes_an_anchor_does_not_cost_the_pin() {
    let project = Project::new("greeting", include_str!("../fixtures/greeting.rs"));
    let edited = |edit: &str, words: &[&str]| {
        let mut command = project.command(words);
        command.env("EDIT", edit);
        project.outcome(command)
    };
    edited("", &["test"]).ends_with(100);
    edited("", &["pin", Project::trace("greeting", "greeting__greets").to_str().unwrap()]).ends_with(0);
    let texts = || project.pins().iter().map(|pin| project.read(&format!("delay-snapshots/{pin}"))).collect::<Vec<_>>();
    let (original, missing) = (texts(), "`faults loses Hello to server` no longer happens");

    edited("fix", &["test"]).ends_with(0).says(&["is dormant", missing]).does_not_say("fixed:");
    for option in ["--check", "--update", "--prune"] {
        edited("fix", &["pin", option]).ends_with(0).says(&["Dormant", missing]);
    }
    assert_eq!(texts(), original);
    edited("log", &BLIND).ends_with(100).says(&["pinned trace greeting__greets@", "a stranger asks"]);

    // Another failure near the incident is subject to `max_delays`.
    edited("log,other", &BLIND).ends_with(0).says(&["RISK", "no session"]).does_not_say("fixed:");
    edited("log,other", &[&BLIND[..], &["--without", "beyond-bound"]].concat()).ends_with(0).does_not_say("no session");
    let within = project.cargo_test(&[("EDIT", "log,other")], &["--lib", "--", "--nocapture"]);
    within.ends_with(101).says(&["another failure is near the pinned trace", "no session"]);
}

#[test]
fn insta_writes_pins_when_asked_and_cannot_make_a_failure_pass() {
    let project = Project::new("forced", RING);
    let test = |variables: &[(&str, &str)]| {
        let mut command = project.command(&["test"]);
        command.envs(variables.iter().copied());
        project.outcome(command)
    };
    test(&[("INSTA_UPDATE", "auto"), ("CI", "1")]).ends_with(100).does_not_say("accepted");
    assert_eq!(project.pins(), [""; 0]);

    let trace = Project::trace("forced", "forced__elects");
    let keep = || project.delay(&["pin", trace.to_str().unwrap()]);
    project.write("delay-snapshots", "a file in the way");
    let (by_command, by_insta) = (keep(), test(&[("INSTA_UPDATE", "new")]));
    fs::remove_file(project.path("delay-snapshots")).unwrap();
    by_command.ends_with(96).says(&["cannot write", "delay-snapshots/forced__elects@"]);
    by_insta.ends_with(100).says(&["insta cannot write the pin", "two leaders"]).does_not_say("unwrap");

    let review = [("INSTA_FORCE_PASS", "1"), ("INSTA_UPDATE", "new")];
    test(&review).ends_with(100).says(&["FAIL", "two leaders", "1 trace waits to be accepted"]);
    let [pending] = project.pins().try_into().unwrap();
    // insta takes the command's file for its own, and so withdraws the pending one.
    keep().ends_with(0);
    test(&review).ends_with(100).does_not_say("accepted");
    let [pin] = project.pins().try_into().unwrap();
    assert_eq!(pending, format!("{pin}.new"));

    project.write("src/lib.rs", &RING.replace("leaders < 2", "leaders < 9"));
    test(&[("INSTA_UPDATE", "always")]).ends_with(0);
    let path = format!("delay-snapshots/{pin}");
    let (text, failure) = (project.read(&path), "verdict: fail\nviolation:\n  | panic in main: two leaders\n");
    assert!(text.contains(failure), "the pin of a fixed bug keeps its failure");
    // Release 0.4 let insta save such a pin as a pass.
    project.write(&path, &text.replace(failure, "verdict: pass\nviolation:\n"));
    project.write("src/lib.rs", &RING.replace("// one more step here", "delay::task::yield_now().await;"));
    project.delay(&BLIND).ends_with(100).says(&["FAIL", "two leaders"]);
    project.delay(&["pin", "--check"]).ends_with(100).says(&["it fails again"]);
}

#[test]
fn a_pin_survives_renaming_its_test_or_its_package() {
    let project = Project::new("renamed", RING);
    project.delay(&["test"]).ends_with(100);
    project.delay(&["pin", Project::trace("renamed", "renamed__elects").to_str().unwrap()]).ends_with(0);
    let [name] = project.pins().try_into().unwrap();
    let pin = format!("delay-snapshots/{name}");
    let text = project.read(&pin);
    project.write("old.trace", &text.replace("renamed", "earlier"));
    let replayed = project.cargo_test(&[("DELAY_REPLAY", "old.trace")], &["--lib", "--", "--nocapture"]);
    replayed.says(&["replayed the trace instead of searching"]);

    for (now, then) in [("elects", "chooses"), ("renamed", "earlier")] {
        let old = pin.replace(now, then);
        fs::remove_file(project.path(&pin)).unwrap();
        project.write(&old, &text.replace(now, then));
        let advice = format!("cargo delay pin {old} --to renamed::elects");
        project.delay(&BLIND).ends_with(0).says(&["warning: unused pin", &advice]);
        project.cargo_test(&[], &["--lib"]).says(&["is unused: there is no test"]);
        project.delay(&["pin", "--check"]).ends_with(100).says(&["Unused", &advice]);
        project.delay(&["pin", &old, "--to", "nobody"]).ends_with(2);
        project.delay(&["pin", &old, "--to", "renamed::elects"]).ends_with(0);
        assert_eq!((project.pins().len(), &project.read(&pin)), (1, &text));
    }
    project.delay(&["pin", &pin, "--to", "elects"]).ends_with(0);
    project.delay(&BLIND).ends_with(100).does_not_say("unused");
}
