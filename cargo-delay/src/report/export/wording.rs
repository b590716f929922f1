//! The words for the result of a test, which all formats share.

use crate::{
    report::printable::without_control_characters,
    run::outcome::{Status, TestRun},
};

/// What all formats call a status.
pub(super) fn word(status: &Status) -> &'static str {
    match status {
        Status::Passed => "passed",
        Status::Unfinished => "open",
        Status::Risk(_) => "risk",
        Status::ExpectedFailure => "expected-failure",
        Status::Failed => "failed",
        Status::Error(_) => "error",
        Status::Stopped => "stopped",
    }
}

pub(super) fn coverage(run: &TestRun) -> &str {
    run.story.finished.as_ref().map_or("", |finished| &finished.coverage)
}

/// Why the test has its status.
pub(super) fn message(run: &TestRun) -> String {
    match (run.status(), run.story.findings.last()) {
        (Status::Error(why), _) => why,
        (Status::Stopped, _) => "stopped before the search had a result".to_owned(),
        (Status::Risk(kinds), Some(_)) => format!("risk ({kinds}): {}", run.story.findings[0].title),
        (Status::Failed | Status::ExpectedFailure, Some(finding)) => finding.title.clone(),
        (Status::Passed | Status::Unfinished, _) | (_, None) => {
            coverage(run).lines().next().unwrap_or_default().to_owned()
        }
    }
}

/// The message, the schedules, what was covered and the warnings, each once.
pub(super) fn description(run: &TestRun) -> String {
    let reports: Vec<String> = run.story.findings.iter().map(|finding| finding.report.to_string()).collect();
    let mut parts: Vec<&str> = reports.iter().map(|report| report.trim_end()).collect();
    let message = message(run);
    let is_new = |parts: &[&str], text: &str| !parts.iter().any(|part| part.contains(text));
    if is_new(&parts, &message) && !coverage(run).starts_with(&message) {
        parts.insert(0, &message);
    }
    for text in [coverage(run)].into_iter().chain(run.story.warnings.iter().map(String::as_str)) {
        if is_new(&parts, text) {
            parts.push(text);
        }
    }
    without_control_characters(&parts.join("\n"))
}
