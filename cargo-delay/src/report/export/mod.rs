//! Writes the results of a run for other programs, as JSON lines, JUnit XML or GitHub annotations. Start with `Export` in this file.
//! `docs/reference/ci.md` describes the formats.
//!
//! Invariants: with `--message-format json`, standard output holds only JSON; without it, this module writes nothing there. No format
//! shows a search that ran out of budget as a pass.

mod github;
mod json;
mod junit;
mod wording;

use crate::{
    cli::{Annotations, ExportArgs, MessageFormat},
    exit::error::Error,
    report::{Summary, saving::Saving},
    run::RunEvent,
    suite::discover::Test,
};
use junit::Junit;
use std::{
    env,
    io::{self, Write as _},
    path::{Path, PathBuf},
};

/// Follows a run and writes the formats that were asked for.
#[derive(Debug)]
pub(crate) struct Export {
    format: MessageFormat,
    junit: Option<(Saving, Junit)>,
    /// The workspace's directory within the repository, if annotations are wanted.
    annotated: Option<PathBuf>,
    /// Kept for the end, so that none lands in a progress bar.
    annotations: String,
}

impl Export {
    /// Fails at once if a file cannot be written. The tests' source files are relative to `root`.
    pub(crate) fn new(arguments: &ExportArgs, root: &Path) -> Result<Self, Error> {
        let ExportArgs { message_format, junit, annotations } = arguments;
        let annotates = match annotations {
            Annotations::Auto => env::var("GITHUB_ACTIONS").is_ok_and(|value| value == "true"),
            Annotations::Github => true,
            Annotations::None => false,
        };
        let within = env::var_os("GITHUB_WORKSPACE").and_then(|repository| root.strip_prefix(repository).ok());
        Ok(Self {
            format: *message_format,
            junit: junit.as_deref().map(Saving::begin).transpose()?.map(|saving| (saving, Junit::default())),
            annotated: annotates.then(|| within.map_or_default(Path::to_owned)),
            annotations: String::new(),
        })
    }

    /// Says what will run.
    pub(crate) fn begin(&self, tests: &[Test]) -> Result<(), Error> {
        self.print(&json::run_started(tests))
    }

    /// Takes in what happened to one of `tests`.
    pub(crate) fn tell(&mut self, tests: &[Test], happening: &RunEvent) -> Result<(), Error> {
        match happening {
            RunEvent::Started(index) => self.print(&json::test_started(&tests[*index])),
            RunEvent::Failing(index, failing) => self.print(&json::test_minimising(&tests[*index], failing)),
            RunEvent::Ended(index, run) => {
                let test = &tests[*index];
                if let Some((_, junit)) = &mut self.junit {
                    junit.add(*index, test, run);
                }
                self.annotations.extend(self.annotated.as_ref().and_then(|root| github::annotation(root, test, run)));
                self.print(&json::test_finished(test, run))
            }
            RunEvent::Progress(_, _)
            | RunEvent::Postponed(_)
            | RunEvent::Held(_)
            | RunEvent::Optimising
            | RunEvent::Rebuilding
            | RunEvent::Rebuilt(_)
            | RunEvent::Quiet => Ok(()),
        }
    }

    /// Writes what waited for the end.
    pub(crate) fn finish(mut self, tests: &[Test], summary: &Summary) -> Result<(), Error> {
        if let Some((saving, junit)) = self.junit.take() {
            saving.finish(&junit.into_xml(tests))?;
        }
        io::stderr().write_all(self.annotations.as_bytes()).map_err(Error::Output)?;
        self.print(&json::run_finished(summary))
    }

    fn print(&self, line: &serde_json::Value) -> Result<(), Error> {
        match self.format {
            MessageFormat::Json => writeln!(io::stdout(), "{line}").map_err(Error::Output),
            MessageFormat::Human => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests;
