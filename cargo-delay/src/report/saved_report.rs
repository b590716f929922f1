//! The report of a run as a file: what a shard hands to `cargo delay merge`.
//!
//! Invariants: a file holds all of a report or what it held before; a report names every test that was meant to run, run or not;
//! the version is looked at before anything else.

use super::old_reports;
use crate::{
    cli::partition::Partition,
    exit::error::ReportError,
    run::outcome::{Status, TestRun},
    suite::discover::Test,
};
use delay_formats::protocol::{Finding, Finished, Pin, Shard, TestRecord};
use serde::{Deserialize, Serialize};
use std::{fs, path::Path};

/// The version of the file. A change of any field, here, of [`Status`] or in what the protocol says of a test, is a new one.
const VERSION: u32 = 8;

/// Version 4 has neither partitions nor risks. `old_reports.rs` migrates the older versions.
const OLDEST_VERSION: u32 = 4;

/// How a run went.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct SavedReport {
    /// [`VERSION`] of the writer.
    report_version: u32,
    /// The release that wrote it: what a search does may differ in another.
    pub(crate) release: String,
    /// Which part of the run it is; none if nobody divided the run.
    pub(crate) shard: Option<Shard>,
    /// Which of the tests it has, and the digest of them all; none if it has all.
    #[serde(default)]
    pub(crate) partition: Option<(Partition, String)>,
    /// All that were meant to run, in their order.
    pub(crate) tests: Vec<SavedTest>,
}

/// How a test went.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub(crate) struct SavedTest {
    /// As cargo nextest names the binary.
    pub(crate) binary: String,
    /// The package's name.
    pub(crate) package: String,
    /// libtest's name.
    pub(crate) name: String,
    /// What became of it; none if it was not run.
    pub(crate) end: Option<Status>,
    /// What it found, what it warned of.
    pub(crate) findings: Vec<Finding>,
    pub(crate) warnings: Vec<String>,
    /// The states of its pins.
    pub(crate) pins: Vec<Pin>,
    /// The test's final event, with its verdict, if the test got that far.
    pub(crate) finished: Option<Finished>,
    /// From the start of its process to its end.
    pub(crate) elapsed_ms: u64,
}

impl SavedReport {
    /// Of a run in which nothing has run yet.
    pub(crate) fn of(shard: Option<Shard>, tests: &[Test]) -> Self {
        let one = |Test { binary, record, ignored: _, unchanged: _, beyond_bound: _, accepted_findings: _ }: &Test| {
            let TestRecord { package, path, .. } = record;
            SavedTest {
                binary: binary.id.clone(),
                package: package.clone(),
                name: path.clone(),
                end: None,
                findings: Vec::new(),
                warnings: Vec::new(),
                pins: Vec::new(),
                finished: None,
                elapsed_ms: 0,
            }
        };
        Self {
            report_version: VERSION,
            release: env!("CARGO_PKG_VERSION").to_owned(),
            shard,
            partition: None,
            tests: tests.iter().map(one).collect(),
        }
    }

    /// Which part of the run it is; all of it if nobody divided it.
    pub(crate) fn part(&self) -> Shard {
        self.shard.unwrap_or(Shard::WHOLE)
    }

    /// The text of the file.
    pub(crate) fn to_json(&self) -> String {
        serde_json::to_string_pretty(self).expect("a report holds nothing that JSON cannot") + "\n"
    }

    /// Reads a report.
    pub(crate) fn load(path: &Path) -> Result<Self, ReportError> {
        let at = |why: String| ReportError(format!("cannot use the report {}: {why}", path.display()));
        let text = fs::read_to_string(path).map_err(|error| at(error.to_string()))?;
        let text = text.trim_start_matches('\u{feff}');
        let no_report =
            |error: serde_json::Error| at(format!("it was not written by `cargo delay test --report`: {error}"));
        let Versioned { report_version } = serde_json::from_str(text).map_err(no_report)?;
        if !(OLDEST_VERSION..=VERSION).contains(&report_version) {
            let advice = "use the cargo-delay that wrote it";
            return Err(at(format!(
                "it is of version {report_version}, this cargo-delay reads {OLDEST_VERSION} to {VERSION}: {advice}"
            )));
        }
        let mut report = serde_json::from_str(text).map_err(no_report)?;
        old_reports::migrate(&mut report, report_version);
        serde_json::from_value(report).map_err(no_report)
    }
}

impl SavedTest {
    /// The name for people.
    pub(crate) fn label(&self) -> String {
        format!("{} {}", self.binary, self.name)
    }

    /// The test has ended.
    pub(crate) fn end(&mut self, run: &TestRun) {
        self.end = Some(run.status());
        self.findings.clone_from(&run.story.findings);
        self.warnings.clone_from(&run.story.warnings);
        self.pins.clone_from(&run.story.pins);
        self.finished.clone_from(&run.story.finished);
        self.elapsed_ms = u64::try_from(run.elapsed.as_millis()).unwrap_or(u64::MAX);
    }
}

/// The part of a report that every version has.
#[derive(Deserialize)]
struct Versioned {
    report_version: u32,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        report::saving::Saving,
        run::outcome::{
            End,
            tests::{finding, finished, run},
        },
        suite::discover::tests::test,
    };
    use delay_formats::protocol::Verdict;
    use serde_json::Value;

    #[test]
    fn a_saved_report_loads_as_it_was_and_replaces_the_old_one() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("new/report.json");
        let mut report =
            SavedReport::of(Some(Shard::new(2, 3).unwrap()), &[test("ex", "a", false), test("ex", "b", false)]);
        report.tests[1].end(&run(vec![finding("lost", "3 events"), finished(Verdict::Failed)], End::Success));
        for _ in 0..2 {
            Saving::begin(&path).unwrap().finish(&format!("\u{feff}\n{}", report.to_json())).unwrap();
            assert_eq!(SavedReport::load(&path).unwrap(), report);
        }
        assert_eq!((&report.tests[0].end, &report.tests[1].end), (&None, &Some(Status::ExpectedFailure)));
        assert_eq!(fs::read_dir(directory.path().join("new")).unwrap().count(), 1, "no temporary file stays behind");
        assert!(Saving::begin(directory.path()).unwrap_err().to_string().contains("it is a directory"));
    }

    #[test]
    fn a_report_of_version_4_is_read_whole() {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/reports/version-4.json");
        let then = serde_json::from_slice(&fs::read(&path).unwrap()).unwrap();
        let report = SavedReport::load(&path).unwrap();
        let mut now = serde_json::to_value(&report).unwrap();
        for (at, test) in report.tests.iter().enumerate() {
            if let Some(covered) = now["tests"][at].pointer_mut("/finished/covered").filter(|it| !it.is_null()) {
                let mut old = covered["coverage"].take();
                (old["settings"], old["stop"]) = (covered["settings"].take(), covered["stop"].take());
                (old["shard"], old["loops"], old["noticed"]) =
                    (old["part"]["of"].take(), old["lassos"].take(), old["totals"].take());
                *covered = old;
            }
            for (index, finding) in test.findings.iter().enumerate() {
                now["tests"][at]["findings"][index]["report"] = finding.report.to_string().into();
            }
        }
        assert!(
            report.partition.is_none() && report.tests.iter().any(|it| !it.findings.is_empty()) && holds(&now, &then)
        );
    }

    #[test]
    fn a_report_of_version_7_loses_only_its_redundant_fields() {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/reports/version-7.json");
        let then = fs::read_to_string(&path).unwrap();
        let report = SavedReport::load(&path).unwrap();
        let mut now = serde_json::to_value(&report).unwrap();
        for test in now["tests"].as_array_mut().unwrap() {
            let coverage = &mut test["finished"]["covered"]["coverage"];
            coverage["mode"] = coverage["algorithm"].clone();
        }
        // To `holds`, a missing field is null.
        assert!(then.contains("\"idle\": null") && holds(&now, &serde_json::from_str(&then).unwrap()));
    }

    /// Whether `now` has every field of `then`, with its value.
    fn holds(now: &Value, then: &Value) -> bool {
        match then {
            Value::Object(fields) => fields.iter().all(|(name, value)| holds(&now[name], value)),
            Value::Array(items) => items.iter().enumerate().all(|(at, item)| holds(&now[at], item)),
            _ => now == then,
        }
    }

    #[test]
    fn what_is_no_report_is_refused_with_its_name() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("report.json");
        let refused = |text: &str| {
            fs::write(&path, text).unwrap();
            SavedReport::load(&path).unwrap_err().to_string()
        };
        let report = serde_json::to_string(&SavedReport::of(Some(Shard::WHOLE), &[test("ex", "a", false)])).unwrap();
        assert!(refused("").contains("report.json: it was not written by `cargo delay test --report`"));
        assert!(refused(&report[..report.len() - 9]).contains("it was not written by"), "cut short");
        assert!(
            refused(&report.replace("report_version\":8", "report_version\":1"))
                .contains("it is of version 1, this cargo-delay reads 4 to 8")
        );
        assert!(refused(&report.replace("1/1", "3/2")).contains("\"3/2\" is not a shard"));
        fs::remove_file(&path).unwrap();
        assert!(SavedReport::load(&path).unwrap_err().to_string().contains("cannot use the report"));
    }
}
