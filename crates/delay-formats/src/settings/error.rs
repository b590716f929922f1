//! What is wrong with a setting, in words.

use std::fmt;

/// A setting that cannot be.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct ConfigError(String);

impl ConfigError {
    /// A value that is not among those allowed.
    pub fn new(what: &str, found: &str, allowed: &str) -> Self {
        Self(format!("{what} is \"{found}\", expected {allowed}"))
    }

    /// Two settings of which one leaves the other nothing to do.
    pub fn meaningless(what: &str, beside: &str, why: &str) -> Self {
        Self(format!("`{what}` has no meaning {beside}: {why}"))
    }
}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for ConfigError {}

/// One of a few words.
/// The words in quotes, the last after "or".
pub fn either(words: &[&str]) -> String {
    let quoted: Vec<String> = words.iter().map(|word| format!("\"{word}\"")).collect();
    match quoted.split_last() {
        Some((last, others)) if !others.is_empty() => format!("{} or {last}", others.join(", ")),
        _ => quoted.concat(),
    }
}
