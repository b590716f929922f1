//! The remarks of passing tests. Each is printed once, above the summary, and the tests refer to it by number.

use crate::report::style::WARNING;
use delay_formats::coverage::{Limit, LimitKind};

/// The remarks of a run, in the order they were first made.
#[derive(Debug, Default)]
pub(crate) struct Footnotes(Vec<Limit>);

impl Footnotes {
    /// Makes a footnote of each of the `remarks`, and returns their marks, each after a space.
    pub(crate) fn marks(&mut self, remarks: &[Limit]) -> String {
        let mut text = String::new();
        for remark in remarks {
            let index = self.0.iter().position(|known| known == remark).unwrap_or_else(|| {
                self.0.push(remark.clone());
                self.0.len() - 1
            });
            text.extend([" ", &mark(index, remark)]);
        }
        text
    }

    /// Each remark behind its mark.
    pub(crate) fn lines(&self) -> Vec<String> {
        let line = |(index, remark): (usize, &Limit)| format!("{} {}", mark(index, remark), remark.text);
        self.0.iter().enumerate().map(line).collect()
    }
}

/// A warning is still seen as one beside its test.
fn mark(index: usize, remark: &Limit) -> String {
    let number = index + 1;
    if remark.kind == LimitKind::Warning {
        format!("{WARNING}[warning {number}]{WARNING:#}")
    } else {
        format!("[{number}]")
    }
}
