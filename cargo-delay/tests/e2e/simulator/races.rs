//! Generated races: `race`, `operations!` and `--race-requests`, on the tests in `tests/unchanged/{races,requests}.rs`.

use crate::support::{
    project::{Outcome, Project},
    unchanged::package_depending,
};
use std::{
    fs,
    sync::{LazyLock, Mutex, MutexGuard, PoisonError},
};

/// The tests take turns, because they write its settings file and its pins.
static RACES: LazyLock<Mutex<Project>> = LazyLock::new(|| {
    let testkit =
        format!("delay-testkit = {{ path = '{}/testkit', features = ['tower'] }}", env!("CARGO_MANIFEST_DIR"));
    let more = format!("\n{testkit}\nhttp = '1'\nhttp-body = '1'\ntower-layer = '0.3'\ntower-service = '0.3'");
    let project = package_depending("races", "version = '1'", "mod races; mod requests;", &more);
    project.write("src/races.rs", include_str!("../../unchanged/races.rs"));
    project.write("src/requests.rs", include_str!("../../unchanged/requests.rs"));
    Mutex::new(project)
});

fn project() -> MutexGuard<'static, Project> {
    let project = RACES.lock().unwrap_or_else(PoisonError::into_inner);
    project.write(".config/delay.toml", "");
    let _ = fs::remove_dir_all(project.path("delay-snapshots"));
    project
}

fn explore(project: &Project, samples: &str, words: &str) -> Outcome {
    let fixed = ["test", "--lib", "--test-threads", "1", "--samples", samples];
    project.delay(&fixed.into_iter().chain(words.split(' ')).collect::<Vec<_>>())
}

fn trace(test: &str) -> String {
    Project::trace("races", &format!("races__{}", test.replace("::", "__"))).display().to_string()
}

#[test]
fn without_the_simulator_all_calls_are_serial() {
    project().cargo_test(&[], &["--lib", "--", "--skip", "forgotten_attribute"]).ends_with(0);
}

#[test]
fn a_race_fails_with_an_outcome_that_no_serial_order_has() {
    let project = project();
    for (test, texts) in [
        (
            "last_seat",
            &["no serial order of call 1 and call 2", "> caller 2  call 2         true              false"][..],
        ),
        ("deposits", &["> then      observation 1  1                 2"]),
        ("lock_order", &["(does not return)", "caller 1 waits in Mutex::lock", "caller 2 waits in Mutex::lock"]),
        ("invariant", &["panic in main: the last writer is wrong"]),
        ("panic", &["panics: it was full  None"]),
        ("receipts", &["number: 0", "masked: issued.tv_nsec, issued.tv_sec, token, took of call 1"]),
        ("cancelled_transfer", &["neither wholly nor not at all", "(0, 0)", "caller 1 has its call cancelled"]),
        ("wake_up", &["> caller 1  pop()    (does not return)  1", "delay_testkit::blocking(|| queue.pop(false))"]),
        (
            "cancelled_receive",
            &["([], [])", "remove its `#[cancellable]`", "#[tokio::test]", "delay_testkit::cancellable(async"],
        ),
        ("attempt_with_an_effect", &["no serial order of call 1 and call 2"]),
        (
            "double_panic",
            &[
                "panic in main: oversold",
                "then: panic in main: the audit fails",
                "then: the test aborts, because a destructor",
            ],
        ),
    ] {
        let test = format!("races::racy_{test}");
        explore(&project, "200", &format!("--exact {test}")).ends_with(100).says(texts).does_not_say("main was last");
        project.delay(&["replay", &trace(&test), "--lib"]).ends_with(0).says(&["as recorded"]);
    }
    explore(&project, "200", "racy_attempt_with_an_effect").ends_with(100).does_not_say("wrap it in `may_fail");
}

#[test]
fn correct_code_passes_and_the_result_says_what_was_masked() {
    explore(&project(), "600", "races::sound_ -v --inconclusive deny").ends_with(0).says(&[
        "each pair of 3 calls from",
        "a race of 4 calls",
        "each pair of 5 calls from",
        "states, complete up to 1 delay",
        "call 1 can panic, also in a serial order",
        "masked, because they differ between runs of one serial order: issued.tv_nsec",
        "the order of lists in observation 1",
        "2 sizes with a new path",
        "raced where they take a new path: insert(83), insert(166)",
        "9 passed",
    ]);
}

#[test]
fn the_later_values_of_a_large_range_race_too() {
    explore(&project(), "5000", "racy_amounts").ends_with(100).says(&["no serial order of", "withdraw("]);
}

#[test]
fn a_failing_scenario_is_shrunk_and_printed_as_a_test_that_fails_too() {
    let project = project();
    let report = explore(&project, "2000", "racy_stack").ends_with(100).does_not_say("  then  ").stderr;
    assert_eq!(report.matches("  before    push(Some(7))").count(), 2, "{report}");
    let resize = explore(&project, "1", "racy_resize").ends_with(100).says(&[
        "insert(332) and insert(333)",
        "(328 more)",
        "for nth in 0..=331",
    ]);
    let all = explore(&project, "1", "racy_in_three_ways --all-findings").ends_with(100);
    let reports = [report, resize.stderr, all.stderr].concat();
    let tests: Vec<_> =
        reports.split("this scenario as a test:\n").skip(1).filter_map(|it| it.split("\n\n").next()).collect();
    let imports = "#[path = \"../src/races.rs\"]\nmod races;\nuse races::{Stack, Table};\n";
    project.write("tests/pasted.rs", &(imports.to_owned() + &tests.join("\n")));
    project
        .delay(&["test", "--test", "pasted", "--samples", "200", "--no-fail-fast", "race_"])
        .ends_with(100)
        .says(&["index out of bounds", "0 passed, 7 failed"]);
    fs::remove_file(project.path("tests/pasted.rs")).unwrap();
}

#[test]
fn a_hang_comes_first_and_arguments_do_not_tell_findings_apart() {
    let (project, hang) = (project(), "no serial order of forth() and back()");
    explore(&project, "1", "racy_in_three_ways").ends_with(100).says(&[hang]).does_not_say("help: if");
    let all =
        explore(&project, "200", "racy_in_three_ways --all-findings").ends_with(100).says(&["5 distinct failures"]);
    let texts = [
        hang,
        "if `count` is documented to be exact only",
        "if `try_add` is documented to fail under contention, mark it `#[may_fail]`",
    ];
    assert!(texts.map(|text| all.stderr.find(text).expect(text)).is_sorted(), "{}", all.stderr);
}

#[test]
fn an_operation_that_should_be_blocking_is_named() {
    explore(&project(), "1", "forgotten_attribute --no-fail-fast").ends_with(100).says(&[
        "help: if `pop` may wait for another caller, mark it `#[blocking]`",
        "`pop` does not return; should it be `#[blocking]`?",
    ]);
}

#[test]
fn a_pair_of_operations_is_accepted_with_its_effect() {
    let project = project();
    let explore = || explore(&project, "50", "--exact races::racy_wake_up");
    let entry = explore().ends_with(100).says(&["['operations: pop & push: hang']"]).entries_to_paste();
    project.write(".config/delay.toml", &entry);
    explore().ends_with(0).says(&["1 accepted finding"]);
    project.write(".config/delay.toml", &entry.replace(": hang", ": wrong result"));
    explore().ends_with(100);
}

#[test]
fn requests_race_only_with_the_flag_and_each_pair_is_shown_once() {
    let project = project();
    explore(&project, "30", "requests::racy_").ends_with(0).says(&["6 passed"]).does_not_say("of requests raced");
    explore(&project, "30", "requests::sound_ --race-requests --deny risks --inconclusive deny -v").ends_with(0).says(
        &["4 pairs of requests raced", "not raced: POST /deposits & POST /login", "body of POST /login", "6 passed"],
    );
    for transport in ["socket", "layer"] {
        explore(&project, "30", &format!("racy_{transport} --race-requests")).ends_with(0).says(&[
            "> caller 2  DELETE /account  201               410",
            "risk `requests`",
            "> then      GET /        200 likes: 1      200 likes: 2",
            "accept-findings = ['requests: POST /likes & POST /likes: GET / 200 likes']",
            "  before    POST /orders  201               201\n  before    POST /orders  201               201\n  caller 1",
            "accept-findings = ['requests: POST /orders & POST /orders: POST /orders 201']",
        ]);
    }
    let both = explore(&project, "30", "socket::like layer::like --race-requests").ends_with(0).stderr;
    assert_eq!((both.matches("found in the race of").count(), both.matches("> then").count()), (2, 1), "{both}");
}

#[test]
fn the_outcome_has_the_end_of_the_test_and_the_requests_of_the_service_but_no_secrets() {
    let project = project();
    explore(&project, "30", "requests::outcomes:: --race-requests --deny requests --no-fail-fast -v")
        .ends_with(100)
        .says(&[
            "the service sends POST /charges/{id}  2 requests        1 request",
            "> then      the test",
            "(likes: 2 != 1)",
            "accept-findings = ['requests: POST /likes#like & POST /likes#like: ",
            "(race): panic in main: in ",
            "2 passed",
        ])
        .does_not_say("SEKRET");

    // Release 0.4 has named a request without its operation.
    let saved = fs::read_to_string(trace("requests::outcomes::racy_store")).unwrap();
    let revision = format!("revision={}", delay_sim::wire::REVISION);
    project.write("old.trace", &saved.replace("#like", "").replace(&revision, "revision=4"));
    project
        .delay(&["replay", "old.trace", "--lib"])
        .ends_with(0)
        .says(&["as recorded: no serial order of POST /likes#like"]);
}

#[test]
fn a_race_of_requests_replays_and_can_be_pinned_or_accepted() {
    let project = project();
    project.write(".config/delay.toml", "[[overrides]]\nfilter = 'all()'\nrace-requests = true\n");
    explore(&project, "30", "racy_socket::close --deny requests").ends_with(100);
    let path = trace("requests::racy_socket::close");
    assert!(!fs::read_to_string(&path).unwrap().contains("SEKRET"));
    project.delay(&["replay", &path, "--lib"]).ends_with(0).says(&["as recorded: no serial order of POST /deposits"]);
    explore(&project, "30", "racy_socket::close --accept-risks").ends_with(0).says(&["now accepts 1 risk in 1 test"]);
    explore(&project, "30", "racy_socket::close --deny risks").ends_with(0).says(&["1 accepted finding"]);
    let whole_pair = "[[overrides]]\nfilter = 'all()'\naccept-races = ['POST /deposits & DELETE /account']\n";
    project.write(".config/delay.toml", &(project.read(".config/delay.toml") + whole_pair));
    explore(&project, "30", "::close --deny risks -v")
        .ends_with(0)
        .says(&["because the settings file accepts it", "4 passed"]);
    explore(&project, "30", "racy_layer::like --deny risks").ends_with(100);
    project.delay(&["pin", &path, "--lib"]).ends_with(0);
    explore(&project, "30", "racy_socket::close").ends_with(100).says(&["found by a pin"]);
    project.write(".config/delay.toml", "[[overrides]]\nfilter = 'all()'\naccept-races = ['POST /likes']\n");
    explore(&project, "30", "::like").says(&["expected two routes"]);
}

#[test]
fn reads_race_and_so_do_neighbours_unless_one_uses_a_value_of_the_other() {
    explore(&project(), "10", "requests::pairs:: --race-requests -v").ends_with(0).says(&[
        "found in the race of GET /price & PUT /raise",
        "POST /seats/{id} gives this outcome (2)",
        "found in the race of GET /link & GET /link",
        "not raced: POST /boards & POST /boards/{id}, because the second request needs the response",
        "found in the race of POST /left & POST /right",
        "requests: 12 pairs raced, 0 accepted, 1 left out",
    ]);
}

#[test]
fn a_race_without_a_delay_names_its_callers_its_functions_and_its_cause() {
    explore(&project(), "10", "racy_socket::like --race-requests").ends_with(0).says(&[
        "and 0 delays",
        "why: the outcome differs if each call ends before the next one begins",
        "here:     caller ",
        "::store in Shop::write, at src/requests.rs",
    ]);
}

#[test]
fn a_test_or_a_run_whose_requests_are_not_raced_is_inconclusive() {
    let (project, words) = (project(), "without_a_handler --race-requests");
    explore(&project, "3", "with_http2 --race-requests").ends_with(0).says(&[
        "OPEN",
        "uses HTTP/2 or TLS",
        "RaceLayer",
    ]);
    let told = explore(&project, "3", &format!("{words} -v --message-format json")).ends_with(0);
    assert!(told.stdout.contains(r#""request-pairs":{"accepted":0,"inconclusive":true,"left-out":1,"raced":0}"#));
    told.says(&["1 pair left out", "warning: the run is inconclusive"]);
    let strict = ["--inconclusive deny", "--strict"].map(|flag| format!("{words} {flag}"));
    for words in &strict {
        explore(&project, "3", words).ends_with(100).says(&["error: the run is inconclusive"]);
    }
    project
        .write(".config/delay.toml", "[[overrides]]\nfilter = 'all()'\naccept-races = ['POST /mails & POST /mails']");
    for words in &strict {
        explore(&project, "3", words).ends_with(0).says(&["0 pairs raced, 1 accepted"]);
    }
}
