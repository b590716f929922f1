//! The Rust files of the tree, and their code without comments and literals.

use std::{
    fs,
    path::{Path, PathBuf},
    sync::LazyLock,
};

#[derive(Clone)]
pub(crate) struct Source {
    /// From the workspace's root, with `/`.
    pub(crate) path: String,
    pub(crate) text: String,
    /// The text with comments and the insides of literals blanked out, line by line the same.
    pub(crate) code: String,
}

impl Source {
    /// The code of the file, without the test module at its end.
    pub(crate) fn without_tests(&self) -> &str {
        let end = self.code.find("#[cfg(test)]\nmod tests {").unwrap_or(self.code.len());
        &self.code[..end]
    }

    /// Each line of `code` that holds the word, for a message.
    pub(crate) fn lines_with(&self, code: &str, word: &str) -> Vec<String> {
        let holds = |line: &&str| positions(line, word).next().is_some();
        let found = code.lines().zip(1..).filter(|(line, _)| holds(line));
        found.map(|(line, number)| format!("{}:{number}: {}", self.path, line.trim())).collect()
    }
}

/// Where a word stands that is not part of a longer one.
pub(crate) fn positions<'a>(text: &'a str, word: &'a str) -> impl Iterator<Item = usize> + 'a {
    let part = |c: char| c.is_alphanumeric() || c == '_';
    let whole = move |at: &usize| {
        let before = text[..*at].chars().next_back().is_some_and(part);
        let after = text[at + word.len()..].chars().next().is_some_and(part);
        !(before || (after && word.ends_with(part)))
    };
    text.match_indices(word).map(|(at, _)| at).filter(whole)
}

pub(crate) fn root() -> PathBuf {
    PathBuf::from(env!("CARGO_MANIFEST_DIR"))
}

pub(crate) fn read(path: &str) -> String {
    fs::read_to_string(root().join(path)).unwrap_or_else(|error| panic!("{path}: {error}"))
}

/// Every Rust file that people edit, in order of path. The compile-fail cases of `tests/ui` have rules of their own.
pub(crate) fn sources() -> Vec<Source> {
    static SOURCES: LazyLock<Vec<Source>> = LazyLock::new(read_sources);
    SOURCES.clone()
}

fn read_sources() -> Vec<Source> {
    let mut paths = Vec::new();
    collect(&root(), &mut paths);
    paths.sort();
    let source = |path: PathBuf| {
        let text = fs::read_to_string(&path).expect("a source file is UTF-8");
        let path = path.strip_prefix(root()).expect("it was found below the root");
        let path = path.to_str().expect("paths here are ASCII").replace('\\', "/");
        let code = code_of(&text);
        Source { path, text, code }
    };
    let sources: Vec<Source> = paths.into_iter().map(source).collect();
    assert!(sources.len() > 100, "the tree was not found");
    sources
}

fn collect(dir: &Path, paths: &mut Vec<PathBuf>) {
    let Ok(entries) = fs::read_dir(dir) else { return };
    for entry in entries.filter_map(Result::ok) {
        let path = entry.path();
        let name = entry.file_name();
        if path.is_dir() {
            if name != "target" && !name.as_encoded_bytes().starts_with(b".") && !path.ends_with("tests/ui") {
                collect(&path, paths);
            }
        } else if path.extension().is_some_and(|extension| extension == "rs") {
            paths.push(path);
        }
    }
}

/// Blanks out comments and the insides of literals, so that braces and words are those of the code.
fn code_of(text: &str) -> String {
    let mut code = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(first) = rest.chars().next() {
        let skipped = skipped_at(rest, code.chars().next_back());
        let (kept, length) = if skipped > 0 { (false, skipped) } else { (true, first.len_utf8()) };
        for c in rest[..length].chars() {
            code.push(if kept || c == '\n' { c } else { ' ' });
        }
        rest = &rest[length..];
    }
    code
}

/// How long the comment or literal is that the text begins with; 0 if there is none.
fn skipped_at(text: &str, before: Option<char>) -> usize {
    if text.starts_with("//") {
        return text.find('\n').unwrap_or(text.len());
    }
    if text.starts_with("/*") {
        return text.find("*/").map_or(text.len(), |end| end + 2);
    }
    let bytes = text.as_bytes();
    let in_word = before.is_some_and(|c| c.is_alphanumeric() || c == '_');
    let hashes = bytes.iter().skip(1).take_while(|byte| **byte == b'#').count();
    if bytes[0] == b'r' && !in_word && bytes.get(1 + hashes) == Some(&b'"') {
        let close = format!("\"{}", "#".repeat(hashes));
        let inside = 2 + hashes;
        return text[inside..].find(&close).map_or(text.len(), |end| inside + end + close.len());
    }
    match bytes[0] {
        b'"' => closed_by(bytes, b'"'),
        // A lifetime has no second quote where a character has it.
        b'\'' if bytes.get(1) == Some(&b'\\') => closed_by(bytes, b'\''),
        b'\'' => {
            let character = text.chars().nth(1).map_or(0, char::len_utf8);
            if text[1 + character..].starts_with('\'') { character + 2 } else { 0 }
        }
        _ => 0,
    }
}

fn closed_by(bytes: &[u8], quote: u8) -> usize {
    let mut at = 1;
    while at < bytes.len() && bytes[at] != quote {
        at += if bytes[at] == b'\\' { 2 } else { 1 };
    }
    (at + 1).min(bytes.len())
}

/// The block a text begins with, braces included.
pub(crate) fn block(text: &str) -> &str {
    let mut depth = 0;
    let end = text.char_indices().find(|(_, c)| {
        depth += i32::from(*c == '{') - i32::from(*c == '}');
        depth == 0
    });
    &text[..end.map_or(text.len(), |(at, _)| at + 1)]
}

#[test]
fn comments_and_literals_are_no_code() {
    let text = "let a = \"{\\\"}\"; // {\nlet b: &'a str = r#\"{\"#; let c = ['{', '\\'']; /* {\n */ let r = 1;";
    assert_eq!(
        code_of(text).split_whitespace().collect::<Vec<_>>().join(" "),
        "let a = ; let b: &'a str = ; let c = [ , ]; let r = 1;"
    );
    assert_eq!(code_of(text).lines().count(), text.lines().count());
}
