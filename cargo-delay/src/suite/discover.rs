//! Finds the delay tests of built binaries by their records, and asks libtest which of them it knows.
//!
//! Invariants: no test runs; a binary with a harness of its own is never started; a record whose test libtest does not list (a
//! stale or foreign one) never becomes a test; a record of another version is an error, not a missing test.

use crate::{build::binary::TestBinary, exit::error::Error, suite::job::Job};
use delay_binaries::files::{has_libtest, section};
use delay_formats::protocol::{
    Kind, RecordError, TestRecord, parse_section,
    record::{SECTION_ELF, SECTION_MACH_O, SECTION_PE},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs,
    process::Stdio,
    sync::Arc,
};

/// A test that can be run.
#[derive(Debug, Clone)]
pub(crate) struct Test {
    /// Where it is.
    pub(crate) binary: Arc<TestBinary>,
    /// What its record says.
    pub(crate) record: TestRecord,
    /// Whether libtest ignores it unless asked.
    pub(crate) ignored: bool,
    /// Set for an ordinary test that the simulator explores.
    pub(crate) unchanged: Option<Job>,
    /// For a delay test, the level of `beyond_bound` that the flags or the settings file ask for.
    pub(crate) beyond_bound: Option<&'static str>,
    /// The names of the findings that the settings file accepts for it.
    pub(crate) accepted_findings: Vec<String>,
}

impl Test {
    /// Makes a test from its `record`. `ignored` has the names of the binary's `#[ignore]` tests.
    pub(crate) fn new(binary: &Arc<TestBinary>, record: TestRecord, ignored: &BTreeSet<String>) -> Self {
        Self {
            binary: Arc::clone(binary),
            ignored: ignored.contains(&record.path),
            record,
            unchanged: None,
            beyond_bound: None,
            accepted_findings: Vec::new(),
        }
    }

    /// Moves the test to its binary in a new build.
    pub(crate) fn renew(&mut self, rebuilt: &[Self]) {
        let Self { binary, unchanged, .. } = self;
        let is_same = |new: &&Self| new.binary.id == binary.id && new.unchanged.is_some() == unchanged.is_some();
        let Some(new) = rebuilt.iter().find(is_same) else { return };
        binary.clone_from(&new.binary);
    }

    /// The name for people, unique in a workspace: binary and test.
    pub(crate) fn label(&self) -> String {
        format!("{} {}", self.binary.id, self.record.path)
    }
}

/// What a build has brought.
#[derive(Debug, Default)]
pub(crate) struct Found {
    /// In the order of the binaries and, in each, of the source.
    pub(crate) tests: Vec<Test>,
    /// The packages that have ordinary tests too, which are not among these.
    pub(crate) left_out: BTreeSet<String>,
    /// Whether the ordinary tests of all selected packages were looked for.
    pub(crate) has_ordinary: bool,
    /// The tests in the same binaries that need the other engine's build. Filters can match them, but they cannot be run.
    pub(crate) other_kind: Vec<Test>,
}

/// The delay tests of `binaries`.
pub(crate) fn discover(binaries: Vec<TestBinary>) -> Result<Found, Error> {
    let mut found = Found::default();
    for binary in binaries {
        let bytes = fs::read(&binary.path).map_err(|error| Error::Binary { path: binary.path.clone(), error })?;
        let records = records(&binary, &bytes)?;
        if records.is_empty() && !has_libtest(&bytes) {
            continue;
        }
        let (all, ignored, binary) = (list(&binary, &[])?, list(&binary, &["--ignored"])?, Arc::new(binary));
        for path in all.iter().filter(|name| records.iter().all(|record| record.path != **name)) {
            found.left_out.insert(binary.package.clone());
            let test = Test::new(&binary, ordinary_record(&binary, path), &ignored);
            found.other_kind.push(Test { unchanged: Some(Job::default()), ..test });
        }
        let known = records.into_iter().filter(|record| record.package == binary.package && all.contains(&record.path));
        found.tests.extend(known.map(|record| Test::new(&binary, record, &ignored)));
    }
    Ok(found)
}

/// The record of the ordinary test with this `path`, without its place in the source.
fn ordinary_record(binary: &TestBinary, path: &str) -> TestRecord {
    TestRecord {
        package: binary.package.clone(),
        krate: binary.crate_name().to_owned(),
        path: path.to_owned(),
        file: String::new(),
        line: 0,
        config: String::new(),
        kind: Kind::Test,
    }
}

/// The records in the `bytes` of the binary, each test once.
pub(crate) fn records(binary: &TestBinary, bytes: &[u8]) -> Result<Vec<TestRecord>, Error> {
    let records = read_records(bytes).map_err(|error| Error::Record { path: binary.path.clone(), error })?;
    // A generic test function may be instantiated several times, its record with it.
    let by_place: BTreeMap<_, _> =
        records.into_iter().map(|record| ((record.file.clone(), record.line, record.path.clone()), record)).collect();
    Ok(by_place.into_values().collect())
}

/// The records of an executable: from its section or, if the linker renamed or merged that, from wherever the magic is.
fn read_records(executable: &[u8]) -> Result<Vec<TestRecord>, RecordError> {
    match section(executable, &[SECTION_ELF, SECTION_MACH_O, SECTION_PE]) {
        Some(section) => parse_section(section).into_iter().collect(),
        // The magic may stand in code that reads records; only a section is known to hold nothing else.
        None => Ok(parse_section(executable).into_iter().filter_map(Result::ok).collect()),
    }
}

/// The names libtest lists.
pub(crate) fn list(binary: &TestBinary, options: &[&str]) -> Result<BTreeSet<String>, Error> {
    let failed = |why: String| Error::List { path: binary.path.clone(), why };
    let mut command = binary.command();
    command.args(["--list", "--format", "terse"]).args(options).stdin(Stdio::null());
    let output =
        command.output().map_err(|error| failed(format!("cannot run {}: {error}", command.get_program().display())))?;
    if !output.status.success() {
        let text = String::from_utf8_lossy(&output.stderr);
        return Err(failed(format!("{}\n{}", output.status, text.trim_end())));
    }
    let text = String::from_utf8_lossy(&output.stdout);
    Ok(text.lines().filter_map(|line| line.strip_suffix(": test")).map(str::to_owned).collect())
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;
    use crate::build::tests::binary;

    /// A test that is never run.
    pub(crate) fn test(id: &str, path: &str, ignored: bool) -> Test {
        let binary = binary(id);
        let record = TestRecord {
            package: binary.package.clone(),
            krate: id.rsplit([':', '/']).next().unwrap_or_default().to_owned(),
            path: path.to_owned(),
            file: format!("tests/{}.rs", id.rsplit("::").next().unwrap_or_default()),
            line: 7,
            config: "explorer=rtc;mode=ses".to_owned(),
            kind: Kind::Test,
        };
        Test {
            binary: Arc::new(binary),
            record,
            ignored,
            unchanged: None,
            beyond_bound: None,
            accepted_findings: Vec::new(),
        }
    }

    /// A record of this very binary: what the attribute leaves, in the section it is left in.
    #[test]
    #[cfg(target_os = "linux")]
    fn records_are_found_in_a_real_executable() {
        const TEXT: &str = "cargo-delay\x1fcargo_delay::discover::tests::nothing\x1fsrc/discover.rs\x1f1\x1f\x1ftest";
        #[used]
        #[expect(unsafe_code, reason = "a link section of plain data, as the attribute writes it")]
        #[unsafe(link_section = "delay_tests")]
        static RECORD: delay_formats::protocol::Record<{ TEXT.len() }> = delay_formats::protocol::Record::new(TEXT);
        std::hint::black_box(&RECORD);

        let executable = fs::read(std::env::current_exe().unwrap()).unwrap();
        let records = read_records(&executable).unwrap();
        assert_eq!(records, [TestRecord::from_text(TEXT).unwrap()]);
        let mut nameless = executable;
        for at in 0..nameless.len() - SECTION_ELF.len() {
            if nameless[at..].starts_with(SECTION_ELF.as_bytes()) && nameless[at + SECTION_ELF.len()] == 0 {
                nameless[at] = b'x';
            }
        }
        let without_section = read_records(&nameless).unwrap();
        assert!(without_section.contains(&records[0]), "{without_section:?}");
    }
}
