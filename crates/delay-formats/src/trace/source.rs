//! Connects a pin with the source file of its test, to notice that the test was renamed.

use std::{fs, path::Path};

/// The source file in a pin's header. Only the header can have such a line: a trace indents the user's text.
pub fn of(pin: &Path) -> Option<String> {
    let text = fs::read_to_string(pin).ok()?;
    let path = text.lines().find_map(|line| line.strip_prefix("source: "))?;
    Some(path.trim_end().trim_matches('"').to_owned())
}

/// Whether `code` names the test with the path `test`, as a function or as the argument of a macro.
pub fn mentions(code: &str, test: &str) -> bool {
    let lines = code.lines().filter(|line| !line.trim_start().starts_with("//"));
    let mut words = lines.flat_map(|line| line.split(|c: char| !c.is_alphanumeric() && c != '_'));
    // rstest turns a function into a module.
    words.any(|word| Some(word) == test.rsplit("::").next())
        || test.split("::").any(|name| code.contains(&format!("async fn {name}(")))
}
