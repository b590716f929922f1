//! What is explored is what tokio can do: nothing less, nothing more.

mod connections;
mod corners;
mod kinds;
mod moved;
mod movers;
mod program;
mod random;
mod real_time;
mod reference;
mod replays;
mod retraced;
mod run;
mod std_cases;
mod std_ends;
mod std_random;
mod threads;

use delay::{Checker, Report};
use std::time::Duration;

const CHECKER: Checker = Checker::new().budget(Duration::from_hours(1));

#[track_caller]
fn passes<F: Future<Output = ()>>(checker: &Checker, body: impl Fn() -> F + Send + Sync) -> Report {
    let report = checker.check(body);
    report.assert_passed();
    assert!(report.is_complete(), "{}", report.sentences());
    report
}

/// Asserts that the search finds the failure, and that the saved trace replays.
#[track_caller]
fn finds<F: Future<Output = ()>>(checker: &Checker, what: &str, body: impl Fn() -> F + Send + Sync) {
    use delay_formats::trace::text;
    let report = checker.check(&body);
    let Some(failure) = &report.failure else { panic!("{:?}: {}", report.stop, report.sentences()) };
    assert!(failure.violation.to_string().contains(what), "{}", failure.violation);
    let saved = text::parse(&text::print(&failure.trace)).expect("it is a trace");
    assert_eq!(Checker::new().replay(&saved, body), failure.trace);
}
