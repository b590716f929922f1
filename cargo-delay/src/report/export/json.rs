//! The JSON lines of a run.
//!
//! Invariant: every field is named here, so a new version of the protocol need not be one of this format.

use super::wording::{coverage, message, word};
use crate::{report::Summary, run::outcome::TestRun, suite::discover::Test};
use delay_formats::protocol::{Failing, Finding, SetAside};
use serde_json::{Value, json};
use std::time::Duration;

/// Rises when a field goes or changes its meaning, and not for a new field or type of line.
const VERSION: u32 = 1;

pub(super) fn run_started(tests: &[Test]) -> Value {
    json!({ "type": "run-started", "format-version": VERSION, "tests": tests.len() })
}

pub(super) fn test_started(test: &Test) -> Value {
    json!({ "type": "test-started", "binary": test.binary.id, "name": test.record.path })
}

pub(super) fn test_minimising(test: &Test, Failing { text, elapsed_ms }: &Failing) -> Value {
    let seconds = Duration::from_millis(*elapsed_ms).as_secs_f64();
    json!({ "type": "test-minimising", "binary": test.binary.id, "name": test.record.path, "message": text, "seconds": seconds })
}

pub(super) fn test_finished(test: &Test, run: &TestRun) -> Value {
    let finished = run.story.finished.as_ref();
    let finding = |Finding { title, report, trace_path, replay }: &Finding| json!({ "title": title, "report": report.to_string(), "trace": trace_path, "replay": replay });
    let set_aside = |SetAside { reason, schedules, title, trace_path, replay }: &SetAside| json!({ "reason": reason, "schedules": schedules, "title": title, "trace": trace_path, "replay": replay });
    json!({
        "type": "test-finished",
        "binary": test.binary.id,
        "name": test.record.path,
        "status": word(&run.status()),
        "message": message(run),
        "coverage": coverage(run),
        "stop": finished.and_then(|finished| finished.covered.as_ref()).map(|covered| covered.stop),
        "seconds": run.elapsed.as_secs_f64(),
        "findings": run.story.findings.iter().map(finding).collect::<Value>(),
        "set-aside": run.story.set_aside.iter().map(set_aside).collect::<Value>(),
        "warnings": run.story.warnings,
    })
}

pub(super) fn run_finished(summary: &Summary) -> Value {
    let Summary {
        meant,
        skipped,
        passed,
        without_choice,
        sequential,
        databases: _,
        risks,
        unfinished,
        expected,
        failures,
        pending: _,
        pairs,
        needs_pairs: _,
        needs_requests: _,
        is_partition: _,
        denied,
        denied_open: _,
    } = summary;
    let mut event = json!({
        "type": "run-finished",
        "passed": passed,
        "denied": denied,
        "without-choice": without_choice,
        "sequential": sequential,
        "databases-left": summary.databases_left(),
        "risks": risks.len(),
        "open": unfinished,
        "expected-failures": expected,
        "failed": failures.len(),
        "not-run": meant - summary.run(),
        "skipped": skipped,
    });
    if let Some(pairs) = pairs {
        event["request-pairs"] = json!({
            "raced": pairs.raced,
            "accepted": pairs.accepted,
            "left-out": pairs.left_out,
            "inconclusive": summary.races_nothing() || summary.sees_no_requests(),
        });
    }
    event
}
