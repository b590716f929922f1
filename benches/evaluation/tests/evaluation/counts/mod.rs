//! Searches every example and bench program, and compares counts and first failures with `counts.txt`.
//!
//! A change that only moves or rewrites code of the engine leaves that file as it is. If a change is meant to alter what is visited, record
//! anew and read the diff: `RECORD_COUNTS=1 cargo test --workspace --test evaluation -- --ignored counts`.
//!
//! The default search also samples, and each line has one seed. So any change to a sampler can turn `Found` into `States` or back, by chance.
//! Before you call such a line a loss, count the seeds that find the bug on both commits.
//!
//! Invariant: each search has one thread and ends by a count, so no line depends on the machine.

mod benches;
#[path = "../../../src/bugs.rs"]
#[expect(dead_code, reason = "shared with the evaluation, which uses all of it")]
mod bugs;
mod examples;
mod line;
mod searches;

use bugs::Body;
use delay::{Checker, Report};
use std::{
    collections::BTreeMap,
    env, fs,
    sync::{Mutex, PoisonError},
    thread,
    time::Duration,
};

const FILE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/evaluation/counts/counts.txt");

/// A `Checker` always has a time budget. No search comes near any part of this one.
const NEVER: Duration = Duration::from_hours(24 * 365);

/// The usual limit on the number of states in one search.
const SMALL: u64 = 1_000;

/// Past 4,096 states the default search also takes samples and makes movers.
const LARGE: u64 = 5_000;

/// One line of the file.
struct Case {
    /// The program and the search.
    name: String,
    check: Box<dyn Fn() -> Report + Send>,
}

impl Case {
    fn new(program: &str, search: &str, checker: Checker, body: impl Fn() -> Body + Send + Sync + 'static) -> Self {
        Self { name: format!("{program}, {search}"), check: Box::new(move || untimed(checker).check(&body)) }
    }
}

fn untimed(checker: Checker) -> Checker {
    checker.jobs(1).budget(NEVER)
}

/// The result of each case by its name. Cases run side by side.
fn results(cases: Vec<Case>) -> BTreeMap<String, String> {
    let (waiting, results) = (Mutex::new(cases.into_iter()), Mutex::new(BTreeMap::new()));
    let next = || waiting.lock().unwrap_or_else(PoisonError::into_inner).next();
    let work = || {
        while let Some(Case { name, check }) = next() {
            let result = line::of(&check());
            let earlier = results.lock().unwrap_or_else(PoisonError::into_inner).insert(name.clone(), result);
            assert!(earlier.is_none(), "two cases are called `{name}`");
        }
    };
    thread::scope(|scope| {
        for _ in 0..thread::available_parallelism().map_or(1, usize::from) {
            scope.spawn(work);
        }
    });
    results.into_inner().unwrap_or_else(PoisonError::into_inner)
}

/// The lines that only one of the texts has, with the two versions of a case next to each other.
fn differences(recorded: &str, now: &str) -> Vec<String> {
    fn only<'a>(text: &'a str, other: &'a str, sign: char) -> impl Iterator<Item = (char, &'a str)> {
        text.lines().filter(|line| !other.lines().any(|other| other == *line)).map(move |line| (sign, line))
    }
    let mut lines: Vec<_> = only(recorded, now, '-').chain(only(now, recorded, '+')).collect();
    lines.sort_by_key(|(_, line)| line.split(" | ").next());
    lines.into_iter().map(|(sign, line)| format!("{sign} {line}")).collect()
}

#[test]
#[ignore = "weekly tier"]
fn every_search_comes_to_what_was_recorded() {
    let cases = [examples::cases(), benches::cases(), searches::cases()].into_iter().flatten().collect();
    let lines: Vec<_> = results(cases).into_iter().map(|(name, result)| format!("{name} | {result}\n")).collect();
    let now = format!("# program, search | {}\n{}", line::COLUMNS, lines.concat());
    if env::var_os("RECORD_COUNTS").is_some_and(|value| value == "1") {
        fs::write(FILE, &now).expect("counts.txt can be written");
    }
    let differences = differences(&fs::read_to_string(FILE).expect("counts.txt is committed"), &now);
    assert!(
        differences.is_empty(),
        "these lines differ (- recorded, + now):\n{}\nif that is intended, run this test with RECORD_COUNTS=1",
        differences.join("\n")
    );
}
