//! A failure with more deviations than `max_delays` is a risk, which fails a test only if it is denied or pinned.

use crate::support::project::Project;
use std::sync::LazyLock;

const LIBRARY: &str = include_str!("../fixtures/beyond_bound.rs");
const TITLE: &str = "the client gave up";
const EXCESS: &str = "3 deviations fails, but `max_delays` is 1";
const REPORT: [&str; 7] = [
    TITLE,
    "replay it with",
    "keep it with",
    EXCESS,
    "`beyond_bound = \"deny\"`",
    "--deny beyond-bound",
    "--without beyond-bound",
];

static PROJECT: LazyLock<Project> = LazyLock::new(|| Project::new("beyond", LIBRARY));

#[test]
fn the_risk_is_reported_beside_the_claim_and_exported() {
    let exports = ["--junit=junit.xml", "--message-format=json", "--partition=count:1/1", "--report=1.json"];
    let outcome = PROJECT.delay(&[&["test", "warned"], &exports[..]].concat()).ends_with(0).says(&REPORT);
    assert!(outcome.stdout.contains(r#""status":"risk""#), "{}", outcome.stdout);
    outcome.says(&["RISK", "warned: beyond-bound", "no failure found", EXCESS, "FINDING", "1 with a risk"]);
    assert!(PROJECT.read("junit.xml").contains("risk (beyond-bound): "));
    PROJECT.delay_alone(&["merge", "1.json"]).ends_with(0).says(&REPORT).says(&["1 with a risk"]);
}

#[test]
fn flags_and_keys_deny_the_risk_or_turn_it_off() {
    PROJECT.delay(&["test", "warned", "--deny=beyond-bound"]).ends_with(100).says(&["FAIL"]).says(&REPORT);
    PROJECT.delay(&["test", "denied"]).ends_with(100).says(&["FAIL", "it is denied by"]);
    PROJECT.delay(&["test", "denied", "--without=beyond-bound"]).ends_with(0).does_not_say(TITLE);
    PROJECT.delay(&["test", "accepted", "--deny=beyond-bound"]).ends_with(0).does_not_say(TITLE);
    PROJECT.delay(&["test", "warned", "--deny=risks"]).ends_with(100).says(&["FAIL"]);
    PROJECT.delay(&["test", "warned", "--deny=flavor"]).ends_with(2).says(&["except for beyond-bound and risks"]);
    PROJECT.delay(&["test", "expected"]).ends_with(0).says(&["XFAIL", TITLE]);
}

#[test]
#[ignore = "weekly tier"]
fn the_risk_neither_hides_an_error_nor_causes_one() {
    PROJECT.delay(&["test", "inconclusive"]).ends_with(100).says(&["ERROR", "`inconclusive` is \"deny\"", TITLE]);
    let trace = Project::trace("beyond", "beyond__flaky");
    // An aborted run may have left the file.
    let _ = std::fs::remove_file(&trace);
    let flaky = PROJECT.cargo_test(&[("TRACE", trace.to_str().unwrap())], &["--lib", "flaky"]).ends_with(0);
    flaky.says(&["beyond `max_delays` both passes and fails"]).does_not_say("RISK");
}

#[test]
#[ignore = "weekly tier"]
fn cargo_test_shows_the_risk_despite_its_capture_and_writes_no_pin() {
    let warned = |variable| PROJECT.cargo_test(&[variable], &["--lib", "warned"]);
    warned(("INSTA_UPDATE", "always")).ends_with(0).says(&["warning: warned has a RISK"]).says(&REPORT);
    assert_eq!(PROJECT.pins(), [""; 0]);
    assert!(warned(("DELAY_BEYOND_BOUND", "deny")).ends_with(101).stdout.contains(EXCESS));
    warned(("DELAY_BEYOND_BOUND", "off")).ends_with(0).does_not_say(TITLE);
    PROJECT.cargo_test(&[], &["--lib", "checker"]).ends_with(0).says(&[EXCESS, TITLE, "BeyondBound::Deny"]);
}

#[test]
fn the_risk_is_replayed_pinned_and_set_in_the_settings_file() {
    let project = Project::new("beyond_kept", LIBRARY);
    let deny =
        |kind| project.write(".config/delay.toml", &format!("[[overrides]]\nfilter = 'all()'\ndeny = ['{kind}']\n"));
    deny("flavor");
    project.delay(&["test", "warned"]).ends_with(0).says(&["RISK"]);
    deny("risks");
    project.delay(&["test", "warned"]).ends_with(100);
    project.delay(&["test", "warned", "--accept-risks"]).ends_with(0).says(&["now accepts 1 risk in 1 test"]);
    project.delay(&["test", "warned"]).ends_with(0).says(&["1 accepted finding"]).does_not_say(TITLE);

    project.write(".config/delay.toml", "");
    let trace = Project::trace("beyond_kept", "beyond_kept__warned");
    project.delay(&["replay", trace.to_str().unwrap()]).ends_with(0).says(&[TITLE, "as recorded"]);
    project.delay(&["pin", trace.to_str().unwrap()]).ends_with(0);
    project.delay(&["test", "warned"]).ends_with(100).says(&["FAIL", "pinned trace", TITLE]).does_not_say(EXCESS);

    // With so few steps the pin cannot reach its failure, but a sample beyond the bound does.
    let pin = format!("delay-snapshots/{}", project.pins()[0]);
    project.write(&pin, &project.read(&pin).replace("max_steps: 2048", "max_steps: 2"));
    let mut warned = project.command(&["test", "warned"]);
    warned.env("DELAY_BEYOND_BOUND", "warn");
    project.outcome(warned).ends_with(100).says(&["FAIL", "this is the failure of the pin"]).does_not_say("fixed:");
}

#[test]
#[ignore = "weekly tier"]
fn the_search_goes_on_past_an_accepted_risk() {
    let project = Project::new("beyond_twice", LIBRARY);
    project.write(".config/delay.toml", "[[overrides]]\nfilter = 'all()'\ndeny = ['beyond-bound']\n");
    for _ in 0..2 {
        let entry = project.delay(&["test", "two_clients"]).ends_with(100).entries_to_paste();
        project.write(".config/delay.toml", &(project.read(".config/delay.toml") + &entry));
    }
    let fixed = "[[overrides]]\nfilter = 'test(=two_clients)'\naccept-findings = ['beyond-bound: deadlock']";
    project.write(".config/delay.toml", &(project.read(".config/delay.toml") + fixed));
    project
        .delay(&["test", "two_clients"])
        .ends_with(0)
        .says(&["2 accepted findings", "`beyond-bound: deadlock` was not found"]);
}
