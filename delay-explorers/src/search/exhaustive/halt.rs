//! Why a worker of SES does not go on.

use crate::search::{budget::Spent, execution::cursor::Unsound};
use delay_formats::verdict::{Conclusion, Divergence};

/// Why the search cannot go on.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) enum Halt {
    Spent(Spent),
    States,
    Memory,
    /// The search must be saved, and can then go on.
    Save,
    /// The search pauses until its next turn.
    Pause,
    /// A violation, or a lack of splits.
    Found(Box<Conclusion>),
    Diverged(Divergence),
    Unsound(Unsound),
    /// An assumption of the search was refuted.
    Refuted,
    /// Another worker was halted.
    Other,
}
