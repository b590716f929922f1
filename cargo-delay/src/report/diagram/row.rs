//! One row of a diagram.

use delay_formats::event::{Action, Connection};

/// An event, or a deviation from the explorer's order.
#[derive(Debug)]
pub(super) struct Row {
    pub(super) step: u64,
    /// The virtual time in nanoseconds. Only the notes have it.
    pub(super) now: u64,
    /// True if this event leads to the failure. The report marks such events with `>`.
    pub(super) is_cause: bool,
    /// Empty if no task did it.
    pub(super) actor: String,
    pub(super) action: Action,
    /// The sentence of the action, on one line.
    pub(super) text: String,
    pub(super) kind: Kind,
    /// `file:line`.
    pub(super) place: Option<String>,
    /// The source code there.
    pub(super) source: Option<String>,
    /// The connection that it uses.
    pub(super) connection: Option<Connection>,
    /// The lanes of that connection and of its server.
    pub(super) route: Option<[usize; 2]>,
    /// The step that sent its message, if the notes say so.
    pub(super) sent: Option<u64>,
    /// None if it concerns all lanes.
    pub(super) lane: Option<usize>,
    /// The message that is received or lost here.
    pub(super) message: Option<usize>,
}

/// How a row is marked.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    Event,
    /// An event for monitors or invariants.
    Announcement,
    Delay,
    Fault,
    Loop,
    /// The failing and the passing execution differ in this event.
    Difference,
    /// The event at which the execution fails.
    Failure,
}
