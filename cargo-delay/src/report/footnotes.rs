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
            let is_same = |known: &Limit| (known.kind, &known.text) == (remark.kind, &remark.text);
            let index = self.0.iter().position(is_same).unwrap_or_else(|| {
                self.0.push(remark.kind.of(&remark.text));
                self.0.len() - 1
            });
            let cases = &mut self.0[index].cases;
            cases.extend_from_slice(&remark.cases);
            cases.sort();
            cases.dedup();
            text.extend([" ", &mark(index, remark)]);
        }
        text
    }

    /// Each remark behind its mark.
    pub(crate) fn lines(&self) -> Vec<String> {
        let line = |(index, remark): (usize, &Limit)| format!("{} {}", mark(index, remark), remark.sentence());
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn remarks_that_differ_only_in_their_cases_share_a_footnote() {
        let real = |cases: &[&str]| Limit {
            cases: cases.iter().map(ToString::to_string).collect(),
            ..LimitKind::Remark.of("children were real")
        };
        let mut footnotes = Footnotes::default();
        assert_eq!(footnotes.marks(&[real(&["sh"])]), " [1]");
        assert_eq!(footnotes.marks(&[LimitKind::Remark.of("other"), real(&["git", "sh"])]), " [2] [1]");
        assert_eq!(footnotes.lines(), ["[1] children were real: git; sh", "[2] other"]);
    }
}
