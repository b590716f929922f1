//! Workflow commands by which GitHub Actions shows a failure beside its test.
//!
//! Invariant: an annotation is one line, whatever the test's text holds.

use super::wording::{description, word};
use crate::{
    run::outcome::{Status, TestRun},
    suite::discover::Test,
};
use anstream::adapter::strip_str;
use std::path::Path;

/// The line for a test that needs attention; `root` is the workspace's directory within the repository.
pub(super) fn annotation(root: &Path, test: &Test, run: &TestRun) -> Option<String> {
    let status = run.status();
    let level = match status {
        Status::Passed | Status::ExpectedFailure => return None,
        _ if run.story.is_denied => "error",
        Status::Unfinished | Status::Risk(_) | Status::Stopped => "warning",
        Status::Failed | Status::Error(_) => "error",
    };
    let place = match test.record.file.as_str() {
        // The reports of shards do not say where a test stands.
        "" => String::new(),
        file => {
            let file = root.join(file).to_string_lossy().replace('\\', "/");
            format!("file={},line={},", escape_property(&file), test.record.line)
        }
    };
    let title = escape_property(&format!("{} ({})", test.label(), word(&status)));
    Some(format!("::{level} {place}title={title}::{}\n", escape(&description(run))))
}

fn escape(text: &str) -> String {
    strip_str(text).to_string().replace('%', "%25").replace('\r', "%0D").replace('\n', "%0A")
}

fn escape_property(text: &str) -> String {
    escape(text).replace(':', "%3A").replace(',', "%2C")
}
