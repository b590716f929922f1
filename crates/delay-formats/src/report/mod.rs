//! The report of a failure, as rows. Both engines choose the rows, and `layout.rs` prints them for terminals, diagrams and
//! exports. Read [`Row`] in this file first.

mod layout;
mod wrap;

use crate::event::Event;
pub use layout::Tone;
use serde::{Deserialize, Serialize};
pub use wrap::wrap;

/// A report. `Display` gives its text without colours.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Report {
    /// From top to bottom.
    pub rows: Vec<Row>,
    /// The width of the screen for which the rows were chosen. Without one, no row is wrapped.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub columns: Option<usize>,
}

/// One row of a report. Consecutive rows of the last four kinds form a table, whose columns are aligned.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Row {
    /// Text that is never wrapped, such as the user's message or a command. It can have several lines, or be empty.
    Verbatim(String),
    /// A sentence that is wrapped under its own beginning.
    Sentence {
        /// What stands before the first line, such as `why: `.
        label: String,
        /// The sentence.
        text: String,
    },
    /// An entry of a list, which is indented.
    Item(String),
    /// An event in a schedule, after the number of its step.
    Step(Box<Event>),
    /// An event in a timeline, after its virtual time.
    Moment(Box<Event>),
    /// A delay, a fault or another change of the conditions. It spans the columns of its table.
    Turn {
        /// In a timeline, its virtual time in nanoseconds.
        now: Option<u64>,
        /// What changes.
        text: String,
    },
    /// A remark between events, such as how many are left out.
    Aside(String),
}

impl Row {
    /// An empty line.
    pub const BLANK: Self = Self::Verbatim(String::new());

    /// A [`Row::Verbatim`].
    pub fn verbatim(text: impl Into<String>) -> Self {
        Self::Verbatim(text.into())
    }

    /// A [`Row::Sentence`].
    pub fn sentence(label: &str, text: impl Into<String>) -> Self {
        Self::Sentence { label: label.to_owned(), text: text.into() }
    }

    /// The event of a schedule or a timeline.
    pub fn event(&self) -> Option<&Event> {
        if let Self::Step(event) | Self::Moment(event) = self { Some(event) } else { None }
    }
}

impl From<Vec<Row>> for Report {
    fn from(rows: Vec<Row>) -> Self {
        Self { rows, columns: None }
    }
}

/// A report that is only a text, such as the finding of an observer.
impl From<&str> for Report {
    fn from(text: &str) -> Self {
        Vec::from_iter((!text.is_empty()).then(|| Row::verbatim(text.trim_end_matches('\n')))).into()
    }
}
