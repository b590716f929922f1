//! `cargo delay merge` for the partitions of one run: each test is in one report, and stays as that has it.

use super::parts::{Read, each_once};
use crate::{
    report::saved_report::SavedTest,
    run::outcome::{End, Leave, Status, Story, TestRun},
};
use delay_formats::protocol::{ErrorKind, Finished, Verdict};
use std::time::Duration;

/// All tests, if the reports are those of all partitions of one run, each once.
pub(super) fn join(reports: &[Read]) -> Result<Vec<&SavedTest>, String> {
    let (mut parts, mut first) = (Vec::new(), None);
    for (path, report) in reports {
        let shown = path.display();
        let (partition, whole) =
            report.partition.as_ref().ok_or(format!("{shown} was made without --partition, and others with it"))?;
        let told = format!("{partition} of {whole} by cargo-delay {} in {shown}", report.release);
        let run = (partition.kind, partition.part.of(), whole, &report.release);
        let (first_run, first_told) = first.get_or_insert((run, told.clone()));
        if run != *first_run {
            return Err(format!("the reports come from different runs: {first_told}, {told}"));
        }
        parts.push((partition.part, path));
    }
    each_once("partition", parts.into_iter())?;
    let mut tests: Vec<&SavedTest> = reports.iter().flat_map(|(_, report)| &report.tests).collect();
    tests.sort_by_key(|test| (&test.binary, &test.name));
    Ok(tests)
}

/// A run that has the saved status.
pub(super) fn as_it_ran(test: &SavedTest) -> TestRun {
    let error = |message: &str| Verdict::Error { kind: ErrorKind::Invalid, message: message.to_owned() };
    let verdict = match &test.end {
        None => error("not run: its part of the run stopped early"),
        Some(Status::Error(why)) => error(why),
        Some(Status::Passed) => Verdict::Passed,
        Some(Status::Unfinished | Status::Stopped) => Verdict::Unfinished,
        Some(Status::Risk(kinds)) => Verdict::Risk(kinds.clone()),
        Some(Status::ExpectedFailure) => Verdict::ExpectedFailure,
        Some(Status::Failed) => Verdict::Failed,
    };
    let end = if verdict.is_success() { End::Success } else { End::Failure("as its partition said".to_owned()) };
    let leave = if test.end == Some(Status::Stopped) { Leave::Stopped } else { Leave::Undisturbed };
    let (coverage, executions, steps, states, elapsed_ms, covered) = Default::default();
    let silent =
        Finished { verdict: verdict.clone(), coverage, summary: None, executions, steps, states, elapsed_ms, covered };
    let mut story = Story::default();
    story.finished = Some(Finished { verdict, ..test.finished.clone().unwrap_or(silent) });
    story.findings.clone_from(&test.findings);
    story.pins.clone_from(&test.pins);
    story.warnings.clone_from(&test.warnings);
    TestRun { story, end, leave, elapsed: Duration::from_millis(test.elapsed_ms), output: String::new() }
}
