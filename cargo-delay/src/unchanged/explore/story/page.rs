//! The one rule that limits a report: each row has a rank, and the rows with the highest ranks are left out until the rest fits.

use super::places::functions;
use crate::unchanged::explore::names::Frame;
use delay_formats::numbers::count;
use std::rc::Rc;

/// A row with a lower rank is shown even if the report does not fit.
const RANKS_KEPT: usize = 6;

/// A row with this rank or a higher one only counts as left out.
pub(super) const NEVER_SHOWN: usize = usize::MAX / 2;

/// The first caller of a line ranks this far behind that line, and each further one this far behind the one before.
const CALLER_RANKS: usize = 4;

/// A line is shown with at most this many callers in a dependency, and as many in the user's code.
const CALLERS_MAX: usize = 4;

#[derive(Default)]
pub(crate) struct Page {
    /// The text and the rank of each row. The lines of the schedule have the ranks 0, 1, 2 and so on, and set the scale.
    rows: Vec<(String, usize)>,
    /// The index at which the page says how many rows are left out.
    summary: usize,
    /// How many rows do not count towards the limit.
    extra: usize,
}

impl Page {
    /// Adds a row for each line of `text`.
    pub(super) fn push(&mut self, text: &str, rank: usize) {
        self.rows.extend(text.split('\n').map(|row| (row.trim_end().to_owned(), rank)));
    }

    /// Adds an empty row and `text`, which is never left out.
    pub(crate) fn push_paragraph(&mut self, text: &str) {
        self.push(&format!("\n{text}"), 0);
    }

    /// Adds `text` without taking room from any other row.
    pub(super) fn push_extra(&mut self, text: &str) {
        self.extra += text.split('\n').count();
        self.push(text, 0);
    }

    /// Adds the calls that have led to a row of this `rank`, in a `library` and in the user's `own` code. The row itself
    /// shows the first frame of each.
    pub(super) fn push_callers(&mut self, indent: usize, library: &[Rc<Frame>], own: &[Rc<Frame>], rank: usize) {
        for calls in [library, own].map(functions) {
            for (call, depth) in calls.iter().skip(1).zip(1..=CALLERS_MAX) {
                self.push(&format!("{:indent$}from {call}", ""), rank + depth * CALLER_RANKS);
            }
        }
    }

    pub(super) fn push_summary(&mut self) {
        self.summary = self.rows.len();
    }

    /// The rows that fit into this many.
    pub(crate) fn fit(self, most: usize) -> Vec<String> {
        let Self { mut rows, summary, extra } = self;
        let most = most + extra;
        let mut ranks: Vec<usize> = rows.iter().map(|(_, rank)| *rank).collect();
        ranks.sort_unstable();
        let limit = if rows.len() > most { ranks[most - 1].clamp(RANKS_KEPT, NEVER_SHOWN) } else { NEVER_SHOWN };
        if let left_out @ 1.. = ranks.iter().filter(|rank| **rank >= limit).count() {
            rows.insert(summary, (format!("({} left out)", count(left_out as u64, "line")), 0));
        }
        rows.into_iter().filter(|(_, rank)| *rank < limit).map(|(text, _)| text).skip_while(String::is_empty).collect()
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
        page.fit(most)
    }

    #[test]
    fn the_highest_ranks_are_left_out_first_and_equal_ones_together() {
        assert_eq!(fit(&[30, 0, 10], 3), ["30", "0", "10"]);
        assert_eq!(fit(&[30, 10, 0, 20], 3), ["10", "0", "(2 lines left out)"]);
        assert_eq!(fit(&[20, 0, 20, 30], 3), ["0", "(3 lines left out)"]);
        assert_eq!(fit(&[0, 1, 2], 2), ["0", "1", "2"]);
    }
}
