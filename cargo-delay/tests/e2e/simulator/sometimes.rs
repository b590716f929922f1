//! `sometimes!` under the command, for both ways in.

use crate::support::{
    project::Project,
    unchanged::{SERVICE, explore},
};
use std::{fs, sync::LazyLock};

const LIBRARY: &str = r#"#![forbid(unsafe_code)]
use delay::{choose, delay_test, sometimes};
use std::sync::{Arc, Mutex};

pub fn add(count: &Mutex<u8>) {
    let seen = *count.lock().unwrap();
    let mut count = count.lock().unwrap();
    sometimes!(*count != seen, "another update came between");
    *count = seen + 1;
}

pub fn unused() {
    sometimes!(true, "no test comes here");
}

#[test]
fn both_threads() {
    let count = Mutex::new(0);
    std::thread::scope(|scope| drop([(); 2].map(|()| scope.spawn(|| add(&count)))));
}

#[delay_test(budget = "1h")]
async fn both_tasks() {
    let count = Arc::new(Mutex::new(0));
    for task in [count.clone(), count].map(|count| delay::task::spawn(async move { add(&count) })) {
        task.await.unwrap();
    }
}

#[test]
fn open_unchanged() {
    add(&Mutex::new(0));
    if std::env::args().count() == 0 {
        sometimes!(true, "no arguments");
    }
}

#[delay_test(budget = "1h")]
async fn open_model() {
    if choose(2).await == 2 {
        sometimes!(true, "a third outcome");
    }
}

#[delay_test(budget = "1h")]
async fn early() {
    let first = choose(30).await;
    let second = choose(30).await;
    sometimes!((first, second) == (0, 1), "one delay");
}
"#;

static PROJECT: LazyLock<Project> = LazyLock::new(|| Project::new("conditions", LIBRARY));

#[test]
fn a_line_in_a_library_counts_for_both_ways_in() {
    let held = "`sometimes!` \"another update came between\" at src/lib.rs:8 held";
    for (test, way) in [("both_threads", &["--unchanged", "--samples", "200"][..]), ("both_tasks", &[])] {
        let outcome = PROJECT.delay(&[&["test", "--lib", "-v", test], way].concat()).ends_with(0);
        outcome.says(&["PASS", held]).does_not_say("no test comes here");
    }
}

#[test]
fn a_run_of_ordinary_tests_counts_the_delay_tests_that_it_leaves_out() {
    let note = format!("this run leaves out {} delay tests", LIBRARY.matches("#[delay_test").count());
    PROJECT.delay(&["test", "--lib", "--unchanged", "--samples", "200", "both_threads"]).ends_with(0).says(&[&note]);
    PROJECT.delay(&["test", "--lib", "both_tasks"]).ends_with(0).does_not_say("this run leaves out");
}

#[test]
fn an_unmet_condition_is_open_like_any_other_doubt() {
    let in_model = "`sometimes!` \"a third outcome\" at src/lib.rs:41 was never reached";
    let unchanged = "\"another update came between\" at src/lib.rs:8 was never true, and \"no arguments\"";
    for (test, way, cause) in [("open_model", &[][..], in_model), ("open_unchanged", &["--unchanged"], unchanged)] {
        let run = |more: &[&str]| PROJECT.delay(&[&["test", "--lib", test], way, more].concat());
        run(&[]).ends_with(0).says(&["OPEN", cause, "no schedule is left", "1 inconclusive"]);
        run(&["--inconclusive", "deny"]).ends_with(100).says(&["ERROR", "`sometimes!`", "is \"deny\""]);
        let json = run(&["--message-format", "json", "--junit", "junit.xml"]).ends_with(0).stdout;
        assert!(json.contains("\"status\":\"open\"") && json.contains("was never reached"), "{json}");
        assert!(PROJECT.read("junit.xml").contains("was never reached"));
    }
    PROJECT.cargo_test(&[], &["--lib", "open_"]).ends_with(0).says(&["warning: open_model is inconclusive", in_model]);
}

#[test]
fn saved_searches_and_shards_keep_what_has_held() {
    let _ = fs::remove_dir_all(PROJECT.path("saved"));
    let run = |more: &[&str]| PROJECT.delay(&[&["test", "--lib", "early"], more].concat()).ends_with(0);
    run(&["--checkpoint", "saved", "--max-states", "300"]).says(&["OPEN", "state budget"]);
    run(&["--checkpoint", "saved", "--resume"]).says(&["PASS", "1 `sometimes!` condition held"]);
    for (shard, report) in [("1/2", "1.json"), ("2/2", "2.json")] {
        run(&["open_model", "--shard", shard, "--report", report]);
    }
    PROJECT
        .delay_alone(&["merge", "1.json", "2.json"])
        .ends_with(0)
        .says(&["a third outcome", "1 passed, 1 inconclusive"]);
}

#[test]
fn the_macro_of_delay_tokio_acts_only_in_the_simulator() {
    SERVICE.cargo_test(&[], &["--lib", "--", "conditions::", "--skip", "stages"]).ends_with(0);
    explore("200", "conditions:: --skip stages")
        .ends_with(0)
        .says(&["PASS", "conditions::holds", "1 `sometimes!` condition held"])
        .says(&[r#""there's a \"third\"" at src/conditions.rs:23 was never true"#])
        .says(&["\"the task agrees\" at src/conditions.rs:29 was never reached"])
        .says(&["2 passed", "2 inconclusive"]);
}

#[test]
fn conditions_guide_the_simulator_and_leave_its_traces_valid() {
    explore("300", "stages_unguided").ends_with(0);
    explore("300", "stages_guided").ends_with(100).says(&["the last stage"]);
    let trace = Project::trace("service", "service__conditions__stages_guided");
    let renamed = SERVICE.path("unguided.trace");
    fs::write(&renamed, fs::read_to_string(trace).unwrap().replace("stages_guided", "stages_unguided")).unwrap();
    SERVICE.delay(&["replay", renamed.to_str().unwrap()]).ends_with(0).says(&["as recorded", "the last stage"]);
}
