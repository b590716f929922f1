//! What macOS and Windows do in the place of Linux, as the table "Platforms" of the reference has it. Run by `.ci/slow portable`.

use crate::support::project::Project;
use std::sync::LazyLock;

const TESTS: &str = r#"
use delay::{prelude::*, stdlib::{sync::{Arc, Mutex, atomic::{AtomicU32, Ordering::SeqCst}}, thread}};

#[delay_test]
async fn between_two_sends() {
    let (sender, mut receiver) = sync::mpsc::unbounded_channel();
    let other = sender.clone();
    task::spawn(async move {
        sender.send(1).unwrap();
        sender.send(2).unwrap();
    });
    task::spawn(async move { other.send(0).unwrap() });
    let mut all = Vec::new();
    while let Some(number) = receiver.recv().await {
        all.push(number);
    }
    assert_ne!(all, [1, 0, 2]);
}

#[delay_test]
async fn lost_update() {
    let count = Arc::new(AtomicU32::new(0));
    let add = |count: Arc<AtomicU32>| thread::spawn(move || count.store(count.load(SeqCst) + 1, SeqCst));
    [add(count.clone()), add(count.clone())].map(|thread| thread.join().unwrap());
    assert_eq!(count.load(SeqCst), 2);
}

#[delay_test]
async fn static_lock() {
    static LOCK: Mutex<u32> = Mutex::new(0);
    flip().await;
    *LOCK.lock().unwrap() += 1;
}

#[delay_test]
async fn prints() {
    println!("it came up {}", flip().await);
}
"#;

static PROJECT: LazyLock<Project> = LazyLock::new(|| Project::new("portable", TESTS));

#[test]
fn a_race_that_needs_an_interrupted_task_is_open_and_no_pass() {
    for test in ["between_two_sends", "lost_update"] {
        PROJECT.delay(&["test", "--exact", test]).ends_with(0).says(&["OPEN", "still open: other tasks were not run"]);
    }
}

#[test]
fn a_static_lock_is_refused_in_its_second_execution() {
    PROJECT.delay(&["test", "--exact", "static_lock"]).ends_with(100).says(&["create it in the test body"]);
}

#[test]
fn what_the_program_prints_is_not_kept_back() {
    PROJECT.delay(&["test", "--verbose", "--exact", "prints"]).ends_with(0).says(&["PASS", "it came up"]);
}
