//! A run as JUnit XML: a suite for each binary, a case for each test that was meant to run.

use super::wording::{description, message, word};
use crate::{
    report::printable::without_control_characters,
    run::outcome::{Status, TestRun},
    suite::discover::Test,
};
use quick_junit::{NonSuccessKind, Report, TestCase, TestCaseStatus, TestSuite};
use std::collections::BTreeMap;

/// The tests that have ended, by their place in the run.
#[derive(Debug, Default)]
pub(super) struct Junit(BTreeMap<usize, TestCase>);

impl Junit {
    pub(super) fn add(&mut self, index: usize, test: &Test, run: &TestRun) {
        let status = run.status();
        let mut result = match status {
            Status::Passed | Status::ExpectedFailure => TestCaseStatus::success(),
            _ if run.story.is_denied => TestCaseStatus::non_success(NonSuccessKind::Failure),
            // JUnit's only outcome that is neither red nor a pass.
            Status::Unfinished | Status::Risk(_) => TestCaseStatus::skipped(),
            Status::Failed => TestCaseStatus::non_success(NonSuccessKind::Failure),
            Status::Error(_) | Status::Stopped => TestCaseStatus::non_success(NonSuccessKind::Error),
        };
        result.set_message(without_control_characters(&message(run))).set_description(description(run));
        let mut case = TestCase::new(&test.record.path, result);
        case.set_time(run.elapsed).add_property(("status", word(&status)));
        case.add_properties(run.story.findings.iter().map(|finding| ("replay", finding.replay.as_str())));
        case.set_system_out(if status.is_success() {
            description(run)
        } else {
            without_control_characters(&run.output)
        });
        self.0.insert(index, case);
    }

    pub(super) fn into_xml(mut self, tests: &[Test]) -> String {
        let mut suites = BTreeMap::new();
        for (index, test) in tests.iter().enumerate() {
            let binary = &test.binary.id;
            let mut case = self.0.remove(&index).unwrap_or_else(|| not_run(test));
            case.set_classname(binary);
            suites.entry(binary).or_insert_with(|| TestSuite::new(binary)).add_test_case(case);
        }
        let mut report = Report::new("cargo-delay");
        report.add_test_suites(suites.into_values());
        // The writer drops control characters, but not these two, which XML forbids as well.
        report.to_string().expect("writing to memory cannot fail").replace(['\u{fffe}', '\u{ffff}'], "\u{fffd}")
    }
}

fn not_run(test: &Test) -> TestCase {
    let mut result = TestCaseStatus::skipped();
    result.set_message("not run: the run stopped early");
    TestCase::new(&test.record.path, result)
}
