//! Which test a saved trace belongs to.
//!
//! Invariant: the whole file goes through the reader that the test uses, so a damaged trace is refused before anything is built.

use crate::build::workspace::Workspace;
use delay_formats::trace::{
    TestName, Trace,
    pin::{self, PinError},
    source,
};
use delay_sim::wire::{REVISION, Settings};
use std::path::Path;

/// Which test a trace belongs to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct TraceHeader {
    /// The test's package.
    pub(crate) package: String,
    /// The test's crate.
    pub(crate) krate: String,
    /// libtest's name of the test.
    pub(crate) test: String,
    /// The source file in a snapshot's header; tells tests of the same name apart.
    pub(crate) source: Option<String>,
    /// Whether it is of an unchanged test.
    pub(crate) is_unchanged: bool,
    /// Whether its test has to be built as for `--check-memory`.
    pub(crate) checks_memory: bool,
    /// The simulator of an earlier release has saved the trace.
    pub(crate) is_old: bool,
}

impl TraceHeader {
    /// Reads the trace in the file `path`.
    pub(crate) fn load(path: &Path) -> Result<Self, PinError> {
        let Trace { test: TestName { package, krate, path: test }, explorer, .. } = pin::load(path)?;
        Ok(Self {
            package,
            krate,
            test,
            source: source::of(path),
            is_unchanged: explorer.starts_with(Settings::PREFIX),
            checks_memory: explorer.parse().is_ok_and(|settings: Settings| settings.checks_memory()),
            is_old: explorer.parse().is_ok_and(|settings: Settings| settings.revision < REVISION),
        })
    }

    /// Whether any pin in the `workspace` needs a build for `--check-memory`.
    pub(crate) fn any_pin_checks_memory(workspace: &Workspace) -> bool {
        workspace.pinned_traces().iter().any(|path| Self::load(path).is_ok_and(|header| header.checks_memory))
    }

    /// As [`Self::load`], but a pin belongs to the package that holds it, which may have been renamed.
    pub(crate) fn load_in(workspace: &Workspace, path: &Path) -> Result<Self, PinError> {
        let header = Self::load(path)?;
        Ok(Self { package: workspace.owner(path).map_or(header.package, str::to_owned), ..header })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_trace_of_each_older_version_is_written_back_as_it_was() {
        for text in [include_str!("../../tests/traces/crash.trace"), include_str!("../../tests/traces/splits.trace")] {
            assert_eq!(delay_formats::trace::text::print(&delay_formats::trace::text::parse(text).unwrap()), text);
        }
    }
    use std::fs;

    #[test]
    fn a_byte_order_mark_and_blank_lines_do_not_hide_the_test() {
        let trace = include_str!("../../tests/traces/crash.trace");
        let file = tempfile::NamedTempFile::new().unwrap();
        for start in ["", "\u{feff}", "\n", "\u{feff} \r\n"] {
            for (header, source) in [("", None), ("---\nsource: tests/a.rs\n---\n", Some("tests/a.rs"))] {
                fs::write(&file, [start, header, trace].concat()).unwrap();
                let read = TraceHeader::load(file.path()).unwrap();
                assert_eq!((read.test.as_str(), read.source.as_deref()), ("counts_once", source));
            }
        }
    }
}
