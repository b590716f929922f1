//! Describes how a test fails, in words that survive edits of the code. Such a *symptom* names a finding that the user has accepted.
//!
//! Invariant: a symptom has no line number. Users store symptoms, so their wording must not change.

use std::{fs, path::Path};

/// Follows the kind in the name of a finding, as in `flavor: "an update is lost"`.
pub const KIND_SEPARATOR: &str = ": ";

/// A longer quotation is cut.
const CHARACTERS_MAX: usize = 100;
/// A statement whose brackets do not close is cut after this many lines.
const LINES_MAX: usize = 30;
/// Later words of a message mostly hold values.
const WORDS_MAX: usize = 8;

/// The kind in the `name` of a finding.
pub fn kind_of(name: &str) -> &str {
    name.split_once(KIND_SEPARATOR).map_or("", |(kind, _)| kind)
}

/// The line of the settings file that accepts the findings with these `names`.
pub fn setting<'a>(names: impl IntoIterator<Item = &'a String>) -> String {
    let quoted = |name: &String| {
        let needs_escapes = name.contains(|it: char| it == '\'' || it.is_control());
        if needs_escapes { serde_json::Value::from(name.as_str()).to_string() } else { format!("'{name}'") }
    };
    match &names.into_iter().map(quoted).collect::<Vec<_>>()[..] {
        [name] => format!("accept-findings = [{name}]"),
        names => format!("accept-findings = [\n    {},\n]", names.join(",\n    ")),
    }
}

/// The first words of a `message`, without those that have digits or are paths.
pub fn of_message(message: &str) -> String {
    let words =
        message.lines().next().unwrap_or_default().split(|it: char| !it.is_alphanumeric() && !"/._-".contains(it));
    let is_stable = |word: &&str| !word.is_empty() && !word.contains(|it: char| it.is_ascii_digit() || it == '/');
    words.filter(is_stable).take(WORDS_MAX).collect::<Vec<_>>().join(" ")
}

/// Quotes the statement at a `place`, which is a `file:line` from `directory` or from one of its parents.
///
/// Of an assertion with a message, only the message is quoted. The function is named unless it is the `test`, and a quotation that
/// the function repeats gets a number.
pub fn of_statement(directory: &Path, place: &str, test: &str) -> Option<String> {
    let (file, line) = place.rsplit_once(':')?;
    let source = directory.ancestors().find_map(|directory| fs::read_to_string(directory.join(file)).ok())?;
    quote(&source, line.parse::<usize>().ok()?.checked_sub(1)?, test)
}

fn quote(source: &str, at: usize, test: &str) -> Option<String> {
    let lines: Vec<&str> = source.lines().collect();
    let at = lines.get(..=at)?.iter().rposition(|line| !line.trim_start().starts_with('.'))?;
    let (quotation, function) = (quotation_of(&lines[at..]), enclosing_function(&lines[..=at]));
    let start = function.map_or(at, |(start, _)| start);
    let is_same =
        |line: &usize| !code_of(lines[*line]).starts_with(['.', '"']) && quotation_of(&lines[*line..]) == quotation;
    let nth = 1 + (start..at).filter(is_same).count();
    let function = function.map(|(_, name)| name).filter(|name| test.rsplit("::").next() != Some(name));
    let suffixes = [(nth > 1).then(|| format!(" #{nth}")), function.map(|name| format!(" in {name}"))];
    Some([quotation].into_iter().chain(suffixes.into_iter().flatten()).collect())
}

/// The index and the name of the function around the last of the `lines`, going by their indentation.
fn enclosing_function<'a>(lines: &[&'a str]) -> Option<(usize, &'a str)> {
    let mut depth = usize::MAX;
    lines.iter().enumerate().rev().find_map(|(at, line)| {
        let (code, indentation) = (code_of(line), line.len() - line.trim_start().len());
        // The later lines of a long signature are indented like its first.
        if indentation >= depth || !code.starts_with(char::is_alphabetic) || code == "where" {
            return None;
        }
        depth = indentation;
        let name = code.strip_prefix("fn ").or_else(|| Some(code.split_once(" fn ")?.1))?;
        Some((at, name.split(['(', '<']).next()?))
    })
}

/// The characters of `code` that are outside its string literals, with their offsets.
fn outside_strings(code: &str) -> impl Iterator<Item = (usize, char)> {
    let (mut is_inside, mut is_escaped) = (false, false);
    code.char_indices().filter(move |(_, character)| {
        is_inside ^= *character == '"' && !is_escaped;
        is_escaped = *character == '\\' && !is_escaped;
        !is_inside
    })
}

/// A `line` without its indentation and its comment.
fn code_of(line: &str) -> &str {
    line[..outside_strings(line).find(|(at, _)| line[*at..].starts_with("//")).map_or(line.len(), |(at, _)| at)].trim()
}

fn nesting(character: char) -> i32 {
    i32::from("([".contains(character)) - i32::from(")]".contains(character))
}

/// The message or the text of the statement that the `lines` begin with, as rustfmt would write it on one line.
fn quotation_of(lines: &[&str]) -> String {
    let mut text = code_of(lines[0]).to_owned();
    for line in lines.iter().take(LINES_MAX).skip(1).map(|line| code_of(line)) {
        let is_open = outside_strings(&text).map(|(_, it)| nesting(it)).sum::<i32>() > 0 && !text.ends_with('{');
        if !is_open && !line.starts_with('.') {
            break;
        }
        if line.starts_with([')', ']']) {
            text.truncate(text.trim_end_matches(',').len());
        } else if !line.is_empty() && !line.starts_with('.') && !text.ends_with(['(', '[']) {
            text.push(' ');
        }
        text.push_str(line);
    }
    let value = text.strip_prefix("let ").and_then(|rest| rest.split_once(" = ")).map_or(&*text, |(_, value)| value);
    message_of(&text).unwrap_or(value.trim_end_matches([';', ','])).chars().take(CHARACTERS_MAX).collect()
}

/// The literal message of the assertion in a `statement`, with its quotes.
fn message_of(statement: &str) -> Option<&str> {
    const OPERANDS: [(&str, usize); 5] =
        [("assert!(", 1), ("assert_eq!(", 2), ("assert_ne!(", 2), ("panic!(", 0), (".expect(", 0)];
    let (arguments, operands) =
        OPERANDS.iter().find_map(|(call, operands)| Some((statement.split_once(call)?.1, *operands)))?;
    let mut depth = 0;
    let commas = outside_strings(arguments).filter(|(_, character)| {
        depth += nesting(*character);
        depth == 0 && *character == ','
    });
    let message = arguments[[0].into_iter().chain(commas.map(|(at, _)| at + 1)).nth(operands)?..].trim_start();
    let (end, _) = outside_strings(message).next().filter(|_| message.starts_with('"'))?;
    // A message such as "{result:?}" says less than its statement.
    Some(&message[..=end]).filter(|message| message.contains(' ') || !message.contains('{'))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Quotes the line that is marked with `// here`.
    fn marked(source: &str) -> String {
        quote(source, source.lines().position(|line| line.ends_with("// here")).unwrap(), "tests::sells").unwrap()
    }

    #[test]
    fn a_statement_is_quoted_by_its_message_or_its_text_in_any_layout() {
        for (body, expected) in [
            ("assert_eq!(sold(1, 2), \"a) //\"); // here", "assert_eq!(sold(1, 2), \"a) //\")"),
            (
                "log();\n assert_eq!( // here\n  sold(1, 2),\n  // why\n  \"a) //\",\n );",
                "assert_eq!(sold(1, 2), \"a) //\")",
            ),
            ("let left = shop\n  .sell()\n  .unwrap(); // here", "shop.sell().unwrap()"),
            ("assert!(is(a, \"b\"), \"{} is \\\"lost\\\"\", é); // here", "\"{} is \\\"lost\\\"\""),
            ("assert!(é, \"{a:?}\"); // here", "assert!(é, \"{a:?}\")"),
            ("spawn(async {\n  a.expect(\"gone\"); // here\n });", "\"gone\""),
            ("a\n  .expect(\"gone\");\n // a.expect(\"gone\");\n b.expect(\"gone\"); // here", "\"gone\" #2"),
            ("fn inner() {\n }\n assert!(a); // here", "assert!(a)"),
            ("pub fn inner<T>(\n  a: T,\n ) {\n  assert!(a); // here\n }", "assert!(a) in inner"),
        ] {
            assert_eq!(marked(&format!("fn other() {{\n assert!(a);\n}}\nasync fn sells() {{\n {body}\n}}")), expected);
        }
        assert_eq!(quote("fn short() {}", 7, ""), None);
    }

    #[test]
    fn a_message_loses_its_numbers_and_paths() {
        assert_eq!(of_message("Error: row 3 of /tmp/db is \"lost\"\nmore"), "Error row of is lost");
    }
}
