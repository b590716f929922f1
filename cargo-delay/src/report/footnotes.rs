//! Remarks that many tests make, said once in the summary and referred to by number.
//!
//! Invariant: nothing that a passing test says is dropped; it stays with the test or becomes a footnote.

use crate::report::style::WARNING;

const WARNS: &str = "warning: ";

/// The remarks of a run, in the order they were first made.
#[derive(Debug, Default)]
pub(crate) struct Footnotes(Vec<String>);

impl Footnotes {
    /// `coverage` with its general remarks replaced by marks at the end of its first line.
    pub(crate) fn shorten(&mut self, coverage: &str) -> String {
        let mut lines = coverage.lines();
        let mut text = lines.next().unwrap_or_default().to_owned();
        let (general, own): (Vec<&str>, Vec<&str>) = lines.partition(|line| is_general(line));
        for remark in general.into_iter().map(str::trim) {
            let index = self.0.iter().position(|known| known == remark).unwrap_or_else(|| {
                self.0.push(remark.to_owned());
                self.0.len() - 1
            });
            text.extend([" ", &mark(index, remark)]);
        }
        text.extend(own.into_iter().flat_map(|line| ["\n", line]));
        text
    }

    /// Each remark behind its mark.
    pub(crate) fn lines(&self) -> Vec<String> {
        let line =
            |(index, remark): (usize, &String)| format!("{} {}", mark(index, remark), remark.trim_start_matches(WARNS));
        self.0.iter().enumerate().map(line).collect()
    }
}

/// A remark with a number is about one search, and one in brackets qualifies the line above it.
fn is_general(remark: &str) -> bool {
    !remark.contains(|c: char| c.is_ascii_digit()) && !remark.trim_start().starts_with('(')
}

/// A warning is still seen as one beside its test.
fn mark(index: usize, remark: &str) -> String {
    let number = index + 1;
    if remark.starts_with(WARNS) { format!("{WARNING}[warning {number}]{WARNING:#}") } else { format!("[{number}]") }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_page_of_the_guide_is_no_number_of_the_search() {
        assert_eq!(super::Footnotes::default().shorten("9 states\n  still open (docs/limits.md)"), "9 states [1]");
    }
}
