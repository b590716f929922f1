//! Records which files a command changes, and what those files held before (`wire/commands.rs`).
//!
//! The guard tells the journal of each call before that call is made. So only the changed files are ever read, however large the
//! test's directory is.

use super::judge::{Access, Effect, Writing};
use crate::{
    scenario::Text,
    wire::{Change, ChangedFile, Contents, FileKind, mix_bytes},
};
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{BufRead as _, BufReader, Read as _},
    path::{Path, PathBuf},
};

/// Of a longer file, only the length and this many bytes are compared. Databases reserve gigabytes that they never write.
const COMPARED_BYTES_MAX: u64 = 64 << 20;

/// A report can show lines from this many bytes at the beginning of a file.
const TEXT_BYTES_MAX: usize = 2_048;

struct Record {
    file: ChangedFile,
    /// So far the file has only been opened, so a later call is more likely to be the cause of any damage.
    is_only_opened: bool,
}

/// The changes of one command. All paths are canonical, and lead to the real files.
#[derive(Default)]
pub(crate) struct Journal {
    /// Outside a trial, the journal reads no file and no directory. A test that watches its files would notice that.
    pub(crate) is_for_trial: bool,
    /// The command has changed a file that is neither in `TMPDIR` nor in the private view.
    pub(crate) has_other_changes: bool,
    records: BTreeMap<PathBuf, Record>,
    /// Each path from or to which something was renamed, with that call. All that was below such a path has a record.
    trees: BTreeMap<PathBuf, Change>,
}

/// The beginning of `bytes`, if that is text.
fn text_of(bytes: &[u8]) -> Text {
    let start = &bytes[..bytes.len().min(TEXT_BYTES_MAX)];
    let text = start.utf8_chunks().next().map_or("", |chunk| chunk.valid());
    let is_whole = start.len() - text.len() < if start.len() < bytes.len() { char::MAX_LEN_UTF8 } else { 1 };
    let is_text = is_whole && !text.contains(|it: char| it.is_control() && !it.is_ascii_whitespace());
    Text(if is_text { text.to_owned() } else { String::new() })
}

/// What is at `path` now. Without `reads_bytes`, only the kind is filled in.
fn contents(path: &Path, reads_bytes: bool) -> Contents {
    let Ok(metadata) = path.symlink_metadata() else { return Contents::default() };
    let kind = match metadata.file_type() {
        kind if kind.is_file() => FileKind::File,
        kind if kind.is_dir() => FileKind::Directory,
        kind if kind.is_symlink() => FileKind::Link,
        _ => FileKind::Special,
    };
    let mut contents = Contents { kind, ..Contents::default() };
    if reads_bytes && kind == FileKind::Link {
        let target = path.read_link().unwrap_or_default().into_os_string();
        (contents.length, contents.digest) = (metadata.len(), mix_bytes(0, target.as_encoded_bytes()));
    } else if reads_bytes && kind == FileKind::File {
        contents.length = metadata.len();
        let Ok(file) = File::open(path) else { return contents };
        let mut reader = BufReader::new(file.take(COMPARED_BYTES_MAX));
        contents.text = text_of(reader.fill_buf().unwrap_or_default());
        while let Ok(bytes @ [_, ..]) = reader.fill_buf() {
            let length = bytes.len();
            contents.digest = mix_bytes(contents.digest, bytes);
            reader.consume(length);
        }
    }
    contents
}

/// All paths below `root` in a fixed order, without following links.
fn descendants(root: &Path) -> Vec<PathBuf> {
    let is_directory = root.symlink_metadata().is_ok_and(|it| it.is_dir());
    let entries = is_directory.then(|| fs::read_dir(root).ok()).flatten().into_iter().flatten().flatten();
    let mut children: Vec<PathBuf> = entries.map(|entry| entry.path()).collect();
    children.sort();
    children.into_iter().flat_map(|child| [vec![child.clone()], descendants(&child)].concat()).collect()
}

impl Journal {
    pub(crate) fn new(is_for_trial: bool) -> Self {
        Self { is_for_trial, ..Self::default() }
    }

    /// The command is about to make a `change` with this `access` to `path`.
    pub(crate) fn before_change(&mut self, path: &Path, access: Access, change: Change) {
        self.add(path, access, change);
        if access.effect == Effect::Moves && self.is_for_trial {
            for below in descendants(path) {
                self.add(&below, access, change);
            }
            self.trees.entry(path.to_owned()).or_insert(change);
        }
    }

    fn add(&mut self, path: &Path, access: Access, change: Change) {
        let record = self.record(path, change);
        record.file.is_only_appended &= access.effect == Effect::Writes && access.writing == Writing::Appends;
        let only_opens = access.effect == Effect::Writes && access.writing != Writing::Truncates;
        if record.is_only_opened && !only_opens {
            (record.file.change, record.is_only_opened) = (change, false);
        }
    }

    fn record(&mut self, path: &Path, change: Change) -> &mut Record {
        let Self { is_for_trial, records, trees, .. } = self;
        let rank = records.len() as u32;
        records.entry(path.to_owned()).or_insert_with(|| {
            // A rename has brought such a file here.
            let rename = path.ancestors().find_map(|it| trees.get(it)).copied();
            let before = if rename.is_some() { Contents::default() } else { contents(path, *is_for_trial) };
            let is_only_opened = before.kind != FileKind::Missing;
            let (change, is_only_appended, halfway) = (rename.unwrap_or(change), rename.is_none(), before.clone());
            let file = ChangedFile { rank, change, is_only_appended, before, halfway, ..ChangedFile::default() };
            Record { file, is_only_opened }
        })
    }

    /// Whether the command may have left a change, apart from lines that it has appended to a log.
    pub(crate) fn may_have_lasting_change(&self) -> bool {
        let lasts = |(path, Record { file, .. }): (&PathBuf, &Record)| {
            let now = contents(path, false).kind;
            !file.is_only_appended && (now != file.before.kind || matches!(now, FileKind::File | FileKind::Link))
        };
        self.records.iter().any(lasts)
    }

    /// Reads all changed files as they are now, and passes each with its record to `note`.
    fn read_all(&mut self, note: impl Fn(&mut ChangedFile, Contents)) {
        for (root, change) in self.trees.clone() {
            for path in descendants(&root) {
                self.record(&path, change);
            }
        }
        for (path, record) in &mut self.records {
            note(&mut record.file, contents(path, true));
        }
    }

    /// Notes the state of the files after the first run of a trial.
    pub(crate) fn mark_halfway(&mut self) {
        self.read_all(|file, now| file.halfway = now);
    }

    /// Each changed file with its path, at the end of a trial. The caller has to fill in the keys and the names.
    pub(crate) fn finish(mut self) -> impl Iterator<Item = (PathBuf, ChangedFile)> {
        self.read_all(|file, now| file.after = now);
        self.records.into_iter().map(|(path, record)| (path, record.file))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const fn access(effect: Effect, writing: Writing) -> Access {
        Access { effect, writing, creates: true, follows: false }
    }

    fn at(site: u32) -> Change {
        Change { site, ..Change::default() }
    }

    const MOVE: Access = access(Effect::Moves, Writing::InPlace);

    /// Each file as `path@site: before, halfway, after`.
    fn described(journal: Journal, root: &Path) -> Vec<String> {
        let state = |it: Contents| if it.kind == FileKind::File { it.text.0 } else { it.kind.to_string() };
        let line = |(path, file): (PathBuf, ChangedFile)| {
            let states = [file.before, file.halfway, file.after].map(state).join(", ");
            format!("{}@{}: {states}", path.strip_prefix(root).unwrap().display(), file.change.site)
        };
        journal.finish().map(line).collect()
    }

    #[test]
    fn the_files_of_a_moved_directory_keep_their_first_contents() {
        let (directory, mut journal) = (tempfile::tempdir().unwrap(), Journal::new(true));
        let path = |name| directory.path().join(name);
        fs::create_dir(path("a")).unwrap();
        fs::write(path("a/x"), "old").unwrap();
        fs::write(path("a/y"), "kept").unwrap();
        journal.before_change(&path("a/x"), access(Effect::Writes, Writing::InPlace), at(1));
        journal.before_change(&path("a/x"), access(Effect::Writes, Writing::Truncates), at(2));
        fs::write(path("a/x"), "new").unwrap();
        journal.mark_halfway();
        journal.before_change(&path("a"), MOVE, at(3));
        journal.before_change(&path("b"), MOVE, at(3));
        fs::rename(path("a"), path("b")).unwrap();
        journal.before_change(&path("b/x"), access(Effect::Removes, Writing::InPlace), at(4));
        fs::remove_file(path("b/x")).unwrap();
        assert_eq!(
            described(journal, directory.path()),
            [
                "a@3: directory, directory, missing",
                "a/x@2: old, new, missing",
                "a/y@3: kept, kept, missing",
                "b@3: missing, missing, directory",
                "b/x@3: missing, missing, missing",
                "b/y@3: missing, missing, kept",
            ]
        );
    }

    #[test]
    fn a_log_and_a_scratch_file_are_no_lasting_change() {
        let (directory, mut journal) = (tempfile::tempdir().unwrap(), Journal::new(false));
        let [log, scratch] = ["log", "scratch"].map(|name| directory.path().join(name));
        journal.before_change(&log, access(Effect::Writes, Writing::Appends), at(0));
        fs::write(&log, "line").unwrap();
        journal.before_change(&scratch, access(Effect::Writes, Writing::Truncates), at(0));
        assert!(!journal.may_have_lasting_change());
        journal.before_change(&log, access(Effect::Alters, Writing::InPlace), at(0));
        assert!(journal.may_have_lasting_change());
    }

    #[test]
    fn only_text_is_kept_and_a_cut_character_does_not_count() {
        assert_eq!(text_of("é\n".as_bytes()).0, "é\n");
        assert_eq!(text_of(format!("a{}", "é".repeat(TEXT_BYTES_MAX)).as_bytes()).0.len(), TEXT_BYTES_MAX - 1);
        for bytes in [&b"a\0b"[..], b"a\xff", b"\x1f"] {
            assert_eq!(text_of(bytes).0, "");
        }
    }
}
