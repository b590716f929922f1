//! Finds out which tests a project keeps apart, by `RUST_TEST_THREADS` or by its configuration for nextest.

use crate::{
    build::workspace::Workspace,
    suite::{discover::Test, filter::is_in},
};
use delay_driver::pairs::choice::Isolation;
use delay_formats::settings_file::filterset::Filterset;
use serde::Deserialize;
use std::{collections::BTreeMap, fs};

const NEXTEST_FILE: &str = ".config/nextest.toml";

/// The keys of nextest's file that limit which tests run at once.
#[derive(Default, Deserialize)]
#[serde(default)]
struct File {
    profile: BTreeMap<String, Rule>,
}

/// A profile, or one of its overrides.
#[derive(Default, Deserialize)]
#[serde(default, rename_all = "kebab-case")]
struct Rule {
    filter: Option<String>,
    test_group: Option<String>,
    test_threads: Option<toml::Value>,
    threads_required: Option<toml::Value>,
    overrides: Vec<Self>,
}

impl Rule {
    /// A value of `threads-required` that is a word, such as `num-test-threads`, takes all threads.
    fn runs_alone(&self) -> bool {
        self.test_threads == Some(1.into()) || self.threads_required.as_ref().is_some_and(toml::Value::is_str)
    }
}

/// How the tests of a workspace run among each other.
pub(super) struct Isolations<'a> {
    workspace: &'a Workspace,
    has_nextest: bool,
    has_one_thread: bool,
    /// The rules of all profiles. One without a filter that we can read applies to all tests.
    rules: Vec<(Option<Filterset>, Rule)>,
}

impl<'a> Isolations<'a> {
    /// A file that nextest would refuse has no rules.
    pub(super) fn read(workspace: &'a Workspace) -> Self {
        let text = fs::read_to_string(workspace.root().join(NEXTEST_FILE)).ok();
        let file: File = text.as_deref().and_then(|text| toml::from_str(text).ok()).unwrap_or_default();
        let with_overrides = |mut profile: Rule| std::mem::take(&mut profile.overrides).into_iter().chain([profile]);
        let with_filter = |rule: Rule| (rule.filter.as_ref().and_then(|text| text.parse().ok()), rule);
        Self {
            workspace,
            has_nextest: text.is_some(),
            has_one_thread: workspace.config.variable("RUST_TEST_THREADS").is_some_and(|threads| threads == "1"),
            rules: file.profile.into_values().flat_map(with_overrides).map(with_filter).collect(),
        }
    }

    /// `shares_process` says that the user asks for the pairs of `cargo test`, even if the project has a file for nextest.
    pub(super) fn of(&self, test: &Test, shares_process: bool) -> Isolation {
        let applies = |filter: &Option<Filterset>| filter.as_ref().is_none_or(|it| is_in(it, self.workspace, test));
        let rules: Vec<&Rule> = self.rules.iter().filter(|(filter, _)| applies(filter)).map(|(_, rule)| rule).collect();
        Isolation {
            has_own_process: self.has_nextest && !shares_process,
            runs_alone: self.has_one_thread || rules.iter().any(|rule| rule.runs_alone()),
            groups: rules.iter().filter_map(|rule| rule.test_group.clone()).filter(|name| name != "@global").collect(),
        }
    }
}
