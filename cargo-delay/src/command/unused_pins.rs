//! Pins that no test replays, because theirs was renamed or deleted.
//!
//! A test that was not built may also be behind a `cfg`. Telling the two apart is a guess, so nothing is deleted for it.

use super::replay::shown;
use crate::{
    build::workspace::Workspace,
    cli::cargo::CargoArgs,
    suite::{discover::Test, trace_header::TraceHeader},
};
use delay_formats::{protocol::quoted, trace::source};
use std::{fs, path::Path};

/// A sentence for each unused pin. `tests` are all that were built.
pub(super) fn all(workspace: &Workspace, cargo: &CargoArgs, tests: &[Test]) -> Vec<String> {
    workspace.accepted_pins().iter().filter_map(|path| advice(workspace, cargo, tests, path)).collect()
}

/// What to do about the pin in `path`, if it is unused.
pub(super) fn advice(workspace: &Workspace, cargo: &CargoArgs, tests: &[Test], path: &Path) -> Option<String> {
    let TraceHeader { package, krate, test, source, is_unchanged, .. } = TraceHeader::load_in(workspace, path).ok()?;
    let built = || {
        tests
            .iter()
            .filter(|test| test.unchanged.is_some() == is_unchanged)
            .map(|test| &test.record)
            .filter(|record| record.package == package)
    };
    if built().any(|it| it.krate == krate && it.path == test)
        || cargo.narrows_targets() && built().all(|it| it.krate != krate)
    {
        return None;
    }
    let file = source.unwrap_or_default();
    let code = fs::read_to_string(workspace.root().join(&file)).unwrap_or_default();
    let is_whole = built().any(|it| it.file == file) && !code.replace("cfg(test)", "").contains("cfg");
    if !is_whole && source::mentions(&code, &test) {
        return None;
    }
    let heir = built().min_by_key(|it| (it.file != file, strsim::levenshtein(&it.path, &test)))?;
    let path = shown(path);
    Some(format!(
        "{path}: there is no test `{krate}::{test}`\n  if it was renamed: cargo delay pin {} --to {}::{}\n  \
         if it was removed: delete the file",
        quoted(&path),
        heir.krate,
        heir.path
    ))
}
