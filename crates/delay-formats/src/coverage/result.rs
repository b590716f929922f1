//! The short result of a test in either engine, in the parts that the terminal arranges.

use crate::wording::shown;
use serde::{Deserialize, Serialize};
use std::fmt;

/// What follows the name of a test that has no failure. `Display` gives the clauses on one line, and each limit on a line of its own.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Summary {
    /// The most important clause comes first, so a narrow line can leave out the last ones.
    pub clauses: Vec<String>,
    /// The limits of a pass. Each becomes a footnote, and none is left out.
    pub limits: Vec<Limit>,
    /// An unchanged test has never had two tasks or threads ready at once.
    pub is_sequential: bool,
    /// The first schedule of an unchanged test has offered no choice, so there was nothing to search.
    pub has_no_choice: bool,
    /// A task of a delay test has never got a message through, which leaves the test open.
    pub has_only_failures: bool,
}

/// Something that a claim does not cover.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Limit {
    /// Decides the label that `Display` puts before the text.
    pub kind: LimitKind,
    /// The sentence.
    pub text: String,
    /// What the sentence applies to. Limits that differ only in this list share one footnote.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub cases: Vec<String>,
}

impl Limit {
    /// The sentence with its cases.
    pub fn sentence(&self) -> String {
        if self.cases.is_empty() { self.text.clone() } else { format!("{}: {}", self.text, self.cases.join("; ")) }
    }
}

/// How much a [`Limit`] matters.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum LimitKind {
    /// The text says that itself.
    Remark,
    /// Some executions were not searched.
    StillOpen,
    /// The test probably has a mistake.
    Warning,
}

impl LimitKind {
    /// A limit of this kind.
    pub fn of(self, text: impl Into<String>) -> Limit {
        Limit { kind: self, text: text.into(), cases: Vec::new() }
    }
}

impl Summary {
    /// The first so many clauses, on one line.
    pub fn claim(&self, clauses: usize) -> String {
        shown(self.clauses[..clauses.min(self.clauses.len())].join("; "))
    }

    /// Appends `words` to the first clause, which even a narrow line shows.
    pub fn extend_first_clause(&mut self, words: &str) {
        match self.clauses.first_mut() {
            Some(first) => first.insert_str(first.find('\n').unwrap_or(first.len()), words),
            None => self.clauses.push(words.to_owned()),
        }
    }
}

/// A summary that is never shortened.
impl From<String> for Summary {
    fn from(text: String) -> Self {
        Self { clauses: vec![text], ..Self::default() }
    }
}

impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.claim(self.clauses.len()))?;
        self.limits.iter().try_for_each(|limit| write!(f, "\n  {limit}"))
    }
}

impl fmt::Display for Limit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let label = match self.kind {
            LimitKind::Remark => "",
            LimitKind::StillOpen => "still open: ",
            LimitKind::Warning => "warning: ",
        };
        f.write_str(&shown([label, &self.sentence()].concat()))
    }
}
