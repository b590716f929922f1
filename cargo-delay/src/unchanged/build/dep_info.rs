//! Corrects the file in which rustc tells cargo what a crate depends on. Cargo knows nothing of what the wrapper changes.

use std::{fs, io, path::Path};

/// A dependency that rustc cannot know.
pub(super) enum Correction<'a> {
    /// rustc has read a copy of a directory, and cargo has to watch the original.
    Copied { original: &'a Path, copy: &'a Path },
    /// The crate has to be built again if this variable changes.
    Variable { name: &'a str, value: Option<&'a str> },
}

/// Applies a correction to the dep-info `file`, if rustc has written one.
pub(super) fn correct(file: &Path, correction: &Correction<'_>) -> io::Result<()> {
    let text = match fs::read_to_string(file) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(()),
        text => text?,
    };
    // The file is a Makefile, and a trailing slash keeps the replacement to whole components.
    let directory = |path: &Path| path.join("").to_string_lossy().replace(' ', r"\ ");
    let corrected = match correction {
        Correction::Copied { original, copy } => text.replace(&directory(copy), &directory(original)),
        Correction::Variable { name, value: None } => format!("{text}\n# env-dep:{name}\n"),
        Correction::Variable { name, value: Some(value) } => {
            let value = value.replace('\\', r"\\").replace('\n', r"\n").replace('\r', r"\r");
            format!("{text}\n# env-dep:{name}={value}\n")
        }
    };
    fs::write(file, corrected)
}
