//! Limits the length of a report.
//!
//! Each row has a *rank*: a number that is lower for a more important row. The rows with the highest ranks are left out until the
//! rest fits. No other rule limits a report.

use super::places::functions;
use delay_binaries::names::Frame;
use delay_formats::{
    numbers::count,
    report::{Report, Row},
};
use std::rc::Rc;

/// A row with a lower rank is shown even if the report does not fit.
const RANKS_KEPT: usize = 6;

/// A row with this rank or a higher one only counts as left out.
pub(super) const NEVER_SHOWN: usize = usize::MAX / 2;

/// The first caller of a line ranks this far behind that line, and each further one this far behind the one before.
const CALLER_RANKS: usize = 4;

/// A line is shown with at most this many callers in a dependency, and as many in the user's code.
const CALLERS_MAX: usize = 4;

/// One line of a violation.
#[derive(Clone)]
pub(super) struct Part {
    pub(super) text: String,
    /// A report leaves out the lines of the highest ranks first. Only the later lines of a message have a rank above 0.
    pub(super) rank: usize,
}

impl From<String> for Part {
    fn from(text: String) -> Self {
        Self { text, rank: 0 }
    }
}

#[derive(Default)]
pub(crate) struct Page {
    /// Each row with its rank. The lines of the schedule have the ranks 0, 1, 2 and so on, and set the scale.
    rows: Vec<(Row, usize)>,
    /// The index at which the page says how many rows are left out.
    summary: usize,
    /// How many rows were left out before they came to the page.
    left_out: usize,
}

impl Page {
    /// Adds a row for each line of `text`.
    pub(super) fn push(&mut self, text: &str, rank: usize) {
        self.rows.extend(text.split('\n').map(|row| (Row::verbatim(row), rank)));
    }

    pub(super) fn push_row(&mut self, row: Row, rank: usize) {
        self.rows.push((row, rank));
    }

    /// Adds an empty row and `text`, which is never left out.
    pub(crate) fn push_paragraph(&mut self, text: &str) {
        self.push(&format!("\n{text}"), 0);
    }

    /// Counts so many `rows` as left out.
    pub(super) fn leave_out(&mut self, rows: usize) {
        self.left_out += rows;
    }

    /// Adds the calls that have led to a row of this `rank`, in a `library` and in the user's `own` code. The row itself
    /// shows the first frame of each. `row` makes the row of a caller.
    pub(super) fn push_callers(
        &mut self,
        row: fn(String) -> Row,
        library: &[Rc<Frame>],
        own: &[Rc<Frame>],
        rank: usize,
    ) {
        for calls in [library, own].map(functions) {
            for (call, depth) in calls.iter().skip(1).zip(1..=CALLERS_MAX) {
                self.push_row(row(format!("   from {call}")), rank + depth * CALLER_RANKS);
            }
        }
    }

    pub(super) fn push_summary(&mut self) {
        self.summary = self.rows.len();
    }

    /// The rows that fit into this many.
    pub(crate) fn fit(self, most: usize) -> Report {
        let Self { mut rows, summary, left_out } = self;
        let mut ranks: Vec<usize> = rows.iter().map(|(_, rank)| *rank).collect();
        ranks.sort_unstable();
        let limit = if rows.len() + usize::from(left_out > 0) > most {
            ranks[most - 1].clamp(RANKS_KEPT, NEVER_SHOWN)
        } else {
            NEVER_SHOWN
        };
        if let left_out @ 1.. = left_out + ranks.iter().filter(|rank| **rank >= limit).count() {
            rows.insert(summary, (Row::Verbatim(format!("({} left out)", count(left_out as u64, "line"))), 0));
        }
        let shown = rows.into_iter().filter(|(_, rank)| *rank < limit).map(|(row, _)| row);
        shown.skip_while(|row| *row == Row::BLANK).collect::<Vec<_>>().into()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn fit(ranks: &[usize], most: usize) -> Vec<String> {
        let mut page = Page::default();
        for rank in ranks {
            page.push(&rank.to_string(), *rank);
        }
        page.push_summary();
        page.fit(most).texts()
    }

    #[test]
    fn the_highest_ranks_are_left_out_first_and_equal_ones_together() {
        assert_eq!(fit(&[30, 0, 10], 3), ["30", "0", "10"]);
        assert_eq!(fit(&[30, 10, 0, 20], 3), ["10", "0", "(2 lines left out)"]);
        assert_eq!(fit(&[20, 0, 20, 30], 3), ["0", "(3 lines left out)"]);
        assert_eq!(fit(&[0, 1, 2], 2), ["0", "1", "2"]);
    }
}
