//! An *event* is one thing that happened in an execution, such as a send or a crash. The model and the simulator both produce
//! events, and reports, diagrams and traces are made from them. Read this file first, then `action.rs`.
//!
//! Code that analyses an event uses its fields, and not its printed sentence. `../wording.rs` makes that sentence, and only
//! `../trace/events.rs` parses sentences, to open a saved trace.

mod action;
mod verb;

#[cfg(feature = "results")]
pub(crate) use action::AS_SCRIPTED;
pub use action::{Action, Receipt};
#[cfg(feature = "results")]
use serde::{Deserialize, Serialize};
pub use verb::{Setback, Verb};

/// The process of injected faults.
pub const FAULTS: &str = "faults";
/// The process of the marks around a loop.
pub const LOOP: &str = "--";

/// One thing that has happened in an execution.
#[cfg(feature = "results")]
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(default)]
pub struct Event {
    /// The number of its step; 0 is the set-up.
    pub step: u64,
    /// Virtual nanoseconds since the start.
    pub now: u64,
    /// The task or node that acts.
    pub process: String,
    /// What the process does.
    pub action: Action,
    /// `file:line`, perhaps followed by lines in a dependency.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub place: Option<String>,
    /// The source code at its places, each line after its `file:line`.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub source: Option<String>,
    /// The step in which its message was sent.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sent: Option<u64>,
    /// The connection that carries its statement, or that the server closes.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub connection: Option<Connection>,
    /// Present if the event stands out.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mark: Option<Mark>,
    /// True if this event leads to the failure. The report marks such events with `>`.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub is_cause: bool,
}

/// Why an event stands out.
#[cfg(feature = "results")]
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Mark {
    /// An injected or scripted fault.
    Fault,
    /// Any other deviation from the default schedule.
    Delay,
    /// The failing and the passing execution differ here.
    Difference,
    /// The execution fails here.
    Failure,
}

/// A connection to a real server.
#[cfg(feature = "results")]
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Connection {
    /// From 1.
    pub number: u32,
    /// The name of the server.
    pub server: String,
}
