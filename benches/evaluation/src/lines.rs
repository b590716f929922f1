//! Counts the lines of a protocol's four parts, without comments and blank lines.

use std::{fs, io, path::Path};

const SOURCES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../examples/protocols/src");

/// Implementation, specification, abstraction and driver. What several rooms share counts for none.
pub(crate) fn of(room: &str) -> io::Result<[usize; 4]> {
    let mut counts = [0; 4];
    for entry in fs::read_dir(Path::new(SOURCES).join(room))? {
        let path = entry?.path();
        let part = match path.file_stem().and_then(|stem| stem.to_str()) {
            Some("bugs") => continue,
            Some("spec") => 1,
            Some("abstraction" | "single_node") => 2,
            Some("driver") => 3,
            _ => 0,
        };
        let text = fs::read_to_string(&path)?;
        let lines = text.lines().map(str::trim).take_while(|line| *line != "#[cfg(test)]");
        counts[part] += lines.filter(|line| !line.is_empty() && !line.starts_with("//")).count();
    }
    Ok(counts)
}
