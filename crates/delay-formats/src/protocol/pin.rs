//! What has become of a pin.

use super::suggested;
use crate::wording::shown;
use serde::{Deserialize, Serialize};

/// A pinned trace that a test has tried or written.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pin {
    /// The snapshot's name.
    pub name: String,
    /// What has become of the pin.
    pub state: PinState,
    /// The snapshot's file.
    pub path: String,
}

/// The state of a pin, in both engines.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum PinState {
    /// The pin's incident has happened without the pinned failure. Either the pin was recorded as a pass, or something else has failed.
    Passes,
    /// The pin was recorded as a failure. The same faults and stalls were injected again, and the test passed.
    Fixed,
    /// The pinned failure has happened again.
    Fails,
    /// The pin's incident cannot be staged, although the program still does most of what the pin has recorded.
    ///
    /// A fix can have that effect, so no command changes or deletes such a pin.
    Dormant {
        /// The first event of the incident that no longer happens.
        missing: String,
    },
    /// The pin's incident cannot be staged, because most of what the pin has recorded is gone.
    Stale {
        /// The first event of the incident that no longer happens.
        missing: String,
    },
    /// The pin has neither passed nor failed.
    Undecided {
        /// The reason.
        why: String,
    },
    /// The pin was written, and waits to be accepted.
    Pending,
}

impl PinState {
    /// Why the pin could not be checked. `None` if it has passed or failed, or is pending.
    pub fn obstacle(&self) -> Option<String> {
        match self {
            Self::Dormant { missing } | Self::Stale { missing } => {
                Some(shown(format!("`{missing}` no longer happens")))
            }
            Self::Undecided { why } => Some(why.clone()),
            Self::Passes | Self::Fixed | Self::Fails | Self::Pending => None,
        }
    }

    /// The note or warning about a pin in the file `path` that could not be checked.
    pub fn remark(&self, path: &str) -> Option<String> {
        let why = self.obstacle()?;
        Some(shown(match self {
            Self::Dormant { .. } => {
                format!("the pin {path} is dormant: {why}\n  the pin is kept, in case a fix has removed that event")
            }
            Self::Stale { .. } => {
                format!("the pin {path} is stale: {why}\n  `{}` removes it", suggested("pin --prune"))
            }
            _ => format!("the pin {path} has neither passed nor failed: {why}"),
        }))
    }

    /// Whether the [remark](Self::remark) is a warning. That on a dormant pin is only a note.
    pub fn is_warned_of(&self) -> bool {
        matches!(self, Self::Stale { .. } | Self::Undecided { .. })
    }
}
