//! The reports that are merged, each of which holds one part of a run.

use crate::report::saved_report::SavedReport;
use delay_formats::protocol::Shard;
use std::{collections::BTreeMap, path::PathBuf};

/// A report and where it came from.
pub(super) type Read = (PathBuf, SavedReport);

/// Whether each part of a run is there, and only once. All are out of the same number.
pub(super) fn each_once<'a>(word: &str, parts: impl Iterator<Item = (Shard, &'a PathBuf)>) -> Result<(), String> {
    let (mut paths, mut of) = (BTreeMap::new(), 0);
    for (part, path) in parts {
        of = part.of();
        if let Some(other) = paths.insert(part.number(), path) {
            return Err(format!("{word} {part} appears twice: {} and {}", other.display(), path.display()));
        }
    }
    let missing: Vec<String> =
        (1..=of).filter(|number| !paths.contains_key(number)).take(10).map(|number| format!("{number}/{of}")).collect();
    if missing.is_empty() { Ok(()) } else { Err(format!("no report of {word} {}", missing.join(", "))) }
}
