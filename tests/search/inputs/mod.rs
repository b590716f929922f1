//! Symbolic inputs.
//!
//! [`model`] runs small programs for every input and every schedule, and shares nothing with the library. [`programs`] runs the same as
//! async code under each search.

mod claims;
mod model;
mod needles;
mod paper;
mod programs;
mod specifications;
mod values;

use delay::{Algorithm, Checker, Inputs, Mode, Reduction, Report};

const SES: Checker = Checker::new().mode(Mode::Ses);
const EFFICIENT: Checker = Checker::new().algorithm(Algorithm::Concolic);

/// The searches that try all inputs and all schedules.
const EXHAUSTIVE: [(&str, Checker); 5] = [
    ("simple", EFFICIENT.reduction(Reduction::None)),
    ("efficient", EFFICIENT),
    ("dpor", EFFICIENT.reduction(Reduction::Dpor)),
    ("ses", SES),
    ("free", SES.inputs(Inputs::Free)),
];

/// The inputs of its failure.
#[track_caller]
fn inputs(report: &Report) -> String {
    let Some(failure) = &report.failure else { panic!("nothing was found: {}", report.sentences()) };
    failure.trace.inputs().map(|(name, value)| format!("{name} = {value}")).collect::<Vec<_>>().join(", ")
}

/// What the test would fail with.
fn said(report: &Report) -> String {
    let panic = std::panic::catch_unwind(|| report.assert_passed()).expect_err("it has not passed");
    panic.downcast_ref::<String>().expect("a text").clone()
}

/// Each exhaustive search fails with these inputs and this message, and the trace replays.
#[track_caller]
fn assert_fails<F: Future<Output = ()>>(expected: &str, message: &str, body: impl Fn() -> F + Sync) {
    for (name, checker) in EXHAUSTIVE {
        let report = checker.check(&body);
        assert_eq!(inputs(&report), expected, "{name}");
        assert!(said(&report).contains(message), "{name}: {}", said(&report));
        let failure = report.failure.expect("it has inputs");
        assert_eq!(checker.replay(&failure.trace, &body), failure.trace, "{name}");
    }
}

#[track_caller]
fn assert_proven<F: Future<Output = ()>>(body: impl Fn() -> F + Sync) {
    for (name, checker) in EXHAUSTIVE {
        let report = checker.check(&body);
        report.assert_passed();
        assert!(report.is_complete(), "{name}: {}", report.sentences());
    }
}
