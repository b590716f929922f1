//! The settings file `.config/delay.toml`: the servers of unchanged tests, and the settings of the tests that a filter chooses.

use crate::{
    build::{instrument, workspace::Workspace},
    cli::{
        Flavor, RiskName, Time,
        cargo::CargoArgs,
        named_server::{NamedServer, without_passwords},
        parse_size,
    },
    exit::error::Error,
    run::outcome::{Status, TestRun},
    suite::{discover::Test, filter::is_in},
};
use delay_driver::{
    driver::accepted::{OPERATIONS, PAIR_SEPARATOR},
    risk::Risk,
};
pub(super) use delay_formats::settings_file::FILE;
use delay_formats::{
    numbers::{count, parse_milliseconds},
    protocol::BEYOND_BOUND_RISK,
    settings_file::{DisposablePath, filterset::Filterset},
    symptom::{self, kind_of},
};
use delay_sim::wire::{Fault, Settings, parse_fault};
use serde::Deserialize;
use std::{
    collections::{BTreeMap, BTreeSet},
    fs, io,
    num::NonZeroU64,
    path::PathBuf,
};

#[derive(Debug, Default, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct File {
    #[serde(default)]
    all_tests: bool,
    #[serde(default)]
    overrides: Vec<Entry>,
    #[serde(default)]
    servers: Vec<NamedServer>,
}

/// An entry of `[[overrides]]`. The book's reference copies the comments of the fields.
#[derive(Debug, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub(super) struct Entry {
    /// A nextest filterset that selects the tests. This key is required. Classes in its regular expressions match only
    /// ASCII.
    filter: Filterset,
    /// With `true`, the tests do not run.
    pub(super) skip: Option<bool>,
    /// Like `--budget`, for example `"1m"`.
    pub(super) budget: Option<Milliseconds>,
    /// Like `--samples`.
    pub(super) samples: Option<NonZeroU64>,
    /// The memory that one schedule may use, for example `"8GiB"`.
    pub(super) max_memory: Option<Bytes>,
    /// Like `--flavor`.
    pub(super) flavor: Option<Flavor>,
    /// Like `--time`.
    pub(super) time: Option<Time>,
    /// Like `--faults`, for example `"io-error=1"`.
    pub(super) faults: Option<Faults>,
    /// With `true`, like `--all-findings`.
    pub(super) all_findings: Option<bool>,
    /// With `true`, like `--race-requests`.
    pub(super) race_requests: Option<bool>,
    /// With `true`, like `--check-memory`.
    check_memory: Option<bool>,
    /// A list of files and directories that both kinds of test may really change, for example `["/tmp/cache", "~/.cache/app"]`. Their contents
    /// can be lost. A relative path begins at the workspace. Globs and variables are not expanded.
    #[serde(default)]
    disposable_paths: Vec<DisposablePath>,
    /// A list of the workspace's binaries that run as real processes, outside the simulation, for example `["tool"]`. `["*"]` stands for all.
    #[serde(default)]
    pub(super) real_binaries: Vec<String>,
    /// A list of single findings that the search passes over, as their reports name them.
    #[serde(default)]
    pub(super) accept_findings: Vec<FindingName>,
    /// A list of pairs of routes that are not raced, for example `["POST /likes & POST /likes"]`. A segment in braces matches any
    /// segment, and `POST /graphql#like` names one operation of GraphQL or JSON-RPC.
    #[serde(default)]
    pub(super) accept_races: Vec<Pair>,
    /// A list of risks that is added to `--without`. `--deny risks` therefore spares them.
    #[serde(default)]
    pub(super) accept: Vec<RiskName>,
    /// A list of risks that is added to `--deny`.
    #[serde(default)]
    pub(super) deny: Vec<RiskName>,
    /// With `"fail"`, a failure or risk is reported as `XFAIL`. If the search finds none, the test is `OPEN`.
    pub(super) expect: Option<Expect>,
}

impl Entry {
    /// Whether the entry asks for the checks of memory, or `None` if it does not say.
    pub(super) fn checks_memory(&self) -> Option<bool> {
        self.check_memory.or(RiskName::has_memory_risk(&self.deny).then_some(true))
    }

    fn applies_to_delay_tests(&self) -> bool {
        self.is_for_delay_tests() || self.accept.iter().chain(&self.deny).any(|name| name.includes_beyond_bound())
    }

    /// Whether the entry names something that only delay tests have.
    fn is_for_delay_tests(&self) -> bool {
        self.accept.iter().chain(&self.deny).any(|name| *name == RiskName::BeyondBound)
            || self.accept_findings.iter().any(FindingName::is_of_model)
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Expect {
    Pass,
    Fail,
}

#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(try_from = "String")]
pub(super) struct Milliseconds(pub(super) u64);

impl TryFrom<String> for Milliseconds {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        parse_milliseconds(&text).map(Self)
    }
}

#[derive(Debug, Clone, Copy, Deserialize)]
#[serde(try_from = "String")]
pub(super) struct Bytes(pub(super) u64);

impl TryFrom<String> for Bytes {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        parse_size(&text).map(Self)
    }
}

/// As `--faults` takes them, such as `crash=1,io-error=1`.
#[derive(Debug, Clone, Deserialize)]
#[serde(try_from = "String")]
pub(super) struct Faults(pub(super) Vec<(Fault, u32)>);

impl TryFrom<String> for Faults {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        text.split_terminator(',').map(parse_fault).collect::<Result<_, _>>().map(Self)
    }
}

/// Two routes, as a finding of `--race-requests` names them.
#[derive(Debug, Clone, Deserialize)]
#[serde(try_from = "String")]
pub(super) struct Pair(pub(super) String);

impl TryFrom<String> for Pair {
    type Error = String;

    fn try_from(text: String) -> Result<Self, String> {
        let is_route =
            |route: &str| route.split_once(' ').is_some_and(|(_, path)| path.starts_with('/') && !path.contains(' '));
        if text.split_once(PAIR_SEPARATOR).is_some_and(|(first, second)| is_route(first) && is_route(second)) {
            return Ok(Self(text));
        }
        Err("expected two routes, such as \"POST /likes & DELETE /likes/{id}\"".to_owned())
    }
}

/// The name of one finding, such as `flavor: "an update is lost"`.
#[derive(Debug, Clone, Deserialize)]
#[serde(try_from = "String")]
pub(super) struct FindingName(pub(super) String);

impl FindingName {
    fn is_of_model(&self) -> bool {
        kind_of(&self.0) == BEYOND_BOUND_RISK
    }

    /// Whether this kind of `test` can have the finding.
    pub(super) fn is_for(&self, test: &Test) -> bool {
        self.is_of_model() == test.unchanged.is_none()
    }
}

impl TryFrom<String> for FindingName {
    type Error = &'static str;

    fn try_from(text: String) -> Result<Self, Self::Error> {
        let mut kinds = Risk::ALL.into_iter().map(Risk::name).chain([BEYOND_BOUND_RISK, OPERATIONS]);
        if kinds.any(|kind| kind == kind_of(&text)) {
            return Ok(Self(text));
        }
        Err(
            "expected a finding as its report names it, such as 'flavor: \"an update is lost\"'; the key `accept` takes whole kinds",
        )
    }
}

/// What the tests of a run have said about findings. The keys are the id of a binary and the path of a test.
#[derive(Debug, Default)]
pub(crate) struct Findings {
    /// The names of the new risks.
    risks: BTreeMap<(String, String), BTreeSet<String>>,
    /// For each test that has passed, the accepted findings that it has looked for, and whether it has found them.
    accepted: BTreeMap<(String, String), BTreeMap<String, bool>>,
}

impl Findings {
    pub(crate) fn add(&mut self, test: &Test, run: &TestRun) {
        match run.status() {
            Status::Risk(_) => drop(self.risks.insert(Self::key(test), run.story.risks.clone())),
            Status::Passed => drop(self.accepted.insert(Self::key(test), run.story.accepted.clone())),
            _ => {}
        }
    }

    fn key(test: &Test) -> (String, String) {
        (test.binary.id.clone(), test.record.path.clone())
    }

    /// Whether all `tests` have passed without the finding `name`, and some have looked for it.
    fn lacks<'a>(&self, name: &str, tests: impl Iterator<Item = &'a Test>) -> bool {
        let results: Option<Vec<_>> = tests.map(|test| Some(self.accepted.get(&Self::key(test))?.get(name))).collect();
        results.is_some_and(|results| results.contains(&Some(&false)) && !results.contains(&Some(&true)))
    }
}

/// The entries of the file, in its order.
#[derive(Debug)]
pub(crate) struct SettingsFile<'a> {
    pub(super) workspace: &'a Workspace,
    all_tests: bool,
    entries: Vec<Entry>,
    servers: Vec<NamedServer>,
}

impl<'a> SettingsFile<'a> {
    /// A workspace need not have the file.
    pub(crate) fn load(workspace: &'a Workspace) -> Result<Self, Error> {
        let path = workspace.root().join(FILE).into_std_path_buf();
        let file = match fs::read_to_string(&path) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(File::default()),
            // The message quotes a line of the file.
            read => read.and_then(|text| {
                toml::from_str(&text).map_err(|error| io::Error::other(without_passwords(&error.to_string())))
            }),
        };
        let File { all_tests, overrides, servers } = file.map_err(|error| Error::File { path, error })?;
        let is_known = |name: &&String| {
            *name == Settings::ALL_BINARIES || workspace.targets().any(|(_, it)| it.is_bin() && it.name == **name)
        };
        if let Some(name) = overrides.iter().flat_map(|entry| &entry.real_binaries).find(|name| !is_known(name)) {
            return Err(Error::Usage(format!(
                "in {FILE}, `real-binaries` names `{name}`, which is no binary of the workspace"
            )));
        }
        Ok(Self { workspace, all_tests, entries: overrides, servers })
    }

    /// Applies the key `all-tests`, unless a flag selects one kind of test. The file is also read on platforms without the simulator.
    pub(crate) fn select_kinds(&self, cargo: &mut CargoArgs) {
        cargo.all_tests |= self.all_tests && !cargo.unchanged && instrument::is_supported(self.workspace);
    }

    /// Whether any entry asks for the checks of memory.
    pub(crate) fn checks_memory(&self) -> bool {
        self.entries.iter().any(|entry| entry.checks_memory() == Some(true))
    }

    /// The path of a socket is from the workspace's directory.
    pub(super) fn servers(&self) -> Vec<NamedServer> {
        let root = self.workspace.root().as_std_path();
        self.servers.iter().cloned().map(|it| NamedServer { address: it.address.relative_to(root), ..it }).collect()
    }

    /// The absolute paths that the schedules of a `test` may change in place.
    pub(super) fn disposable_paths(&self, test: &Test) -> Vec<PathBuf> {
        let paths = self.of(test).into_iter().flat_map(|entry| &entry.disposable_paths);
        paths.map(|path| path.absolute(self.workspace.root().as_std_path())).collect()
    }

    fn matches(&self, entry: &Entry, test: &Test) -> bool {
        (test.unchanged.is_some() || entry.applies_to_delay_tests()) && is_in(&entry.filter, self.workspace, test)
    }

    pub(super) fn of(&self, test: &Test) -> Vec<&Entry> {
        self.entries.iter().filter(|entry| self.matches(entry, test)).collect()
    }

    /// Adds an entry for each test that has new risks. Returns a sentence that says so.
    pub(crate) fn accept(&self, Findings { risks: tests, .. }: &Findings) -> Result<String, Error> {
        if tests.is_empty() {
            return Ok(format!("no new risk was found, so {FILE} is unchanged"));
        }
        let path = self.workspace.root().join(FILE).into_std_path_buf();
        let (mut entries, mut risks, mut of_commands) = (Vec::new(), 0, BTreeSet::new());
        for ((binary_id, test), names) in tests {
            // The finding of a command is about one line of code, whichever test reaches that line.
            let (shared, own): (Vec<_>, Vec<_>) = names.iter().partition(|name| kind_of(name) == Risk::Commands.name());
            of_commands.extend(shared);
            risks += own.len() + usize::from(names.is_empty());
            // A delay test has not named its finding if it was killed, or has an older release of `delay-test`.
            let setting = match own[..] {
                [] if names.is_empty() => format!("accept = [\"{BEYOND_BOUND_RISK}\"]"),
                [] => continue,
                _ => symptom::setting(own),
            };
            entries.push(lines_to_paste(binary_id, test, &setting) + "\n");
        }
        let risks = (risks + of_commands.len()) as u64;
        entries.extend((!of_commands.is_empty()).then(|| lines_for_all_tests(&symptom::setting(of_commands)) + "\n"));
        let append = || {
            let before = if path.exists() { fs::read_to_string(&path)? } else { String::new() };
            let gap = if before.is_empty() {
                ""
            } else if before.ends_with('\n') {
                "\n"
            } else {
                "\n\n"
            };
            let text = [before, gap.to_owned(), entries.join("\n")].concat();
            // A list that is written as `overrides = [..]` cannot be extended by such entries.
            toml::from_str::<File>(&text)
                .map_err(|error| io::Error::other(format!("cannot add entries: {}", error.message())))?;
            fs::create_dir_all(path.with_file_name("")).and_then(|()| fs::write(&path, text))
        };
        append().map_err(|error| Error::File { path: path.clone(), error })?;
        Ok(format!("{FILE} now accepts {} in {}", count(risks, "risk"), count(tests.len() as u64, "test")))
    }

    /// A sentence for each accepted finding that none of its entry's tests has any more. Unless the `built` tests are the whole
    /// workspace's, only an entry that names its test is judged.
    pub(crate) fn outdated(&self, findings: &Findings, built: &[Test], is_whole: bool) -> Vec<String> {
        let mut sentences = Vec::new();
        for entry in self.entries.iter().filter(|entry| is_whole || entry.filter.to_string().contains("test(=")) {
            for finding @ FindingName(name) in &entry.accept_findings {
                let is_meant = |test: &&Test| !test.ignored || findings.accepted.contains_key(&Findings::key(test));
                let tests =
                    built.iter().filter(is_meant).filter(|test| finding.is_for(test) && self.matches(entry, test));
                sentences.extend(findings.lacks(name, tests).then(|| {
                    format!(
                        "in {FILE}, the accepted finding `{name}` was not found in `{}`; if it is fixed, remove it",
                        entry.filter
                    )
                }));
            }
        }
        sentences
    }

    /// A sentence for each entry that none of `tests` matches.
    pub(crate) fn unused(&self, tests: &[Test]) -> Vec<String> {
        let has_delay_tests = tests.iter().any(|test| test.unchanged.is_none());
        let relevant = self.entries.iter().filter(|entry| has_delay_tests || !entry.is_for_delay_tests());
        let sentence = |entry: &Entry| {
            let test = if entry.is_for_delay_tests() { "test" } else { "unchanged test" };
            format!("in {FILE}, the filter `{}` matches no {test} that was built", entry.filter)
        };
        // A delay test reads its disposable paths itself.
        let uses = |entry: &Entry, test| {
            self.matches(entry, test)
                || !entry.disposable_paths.is_empty() && is_in(&entry.filter, self.workspace, test)
        };
        relevant.filter(|entry| !tests.iter().any(|test| uses(entry, test))).map(sentence).collect()
    }
}

/// The entry that gives all tests the `setting`.
pub(super) fn lines_for_all_tests(setting: &str) -> String {
    format!("[[overrides]]\nfilter = 'all()'\n{setting}")
}

/// The entry that gives one test the `setting`.
pub(super) fn lines_to_paste(binary_id: &str, test: &str, setting: &str) -> String {
    let filter = format!("binary_id(={}) & test(={})", Filterset::escaped(binary_id), Filterset::escaped(test));
    let filter = if filter.contains('\'') { format!("{filter:?}") } else { format!("'{filter}'") };
    format!("[[overrides]]\nfilter = {filter}\n{setting}")
}
