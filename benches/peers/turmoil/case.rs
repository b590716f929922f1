//! What both tools run. `run` chooses the Raft with a feature, and passes the bug and the limits on faults in variables.

#[cfg(feature = "openraft")]
pub use crate::openraft::serve;
use crate::raft::Bug;
#[cfg(not(feature = "openraft"))]
pub use crate::raft::serve;

/// openraft gets five nodes, and its faults begin once it has answered a first request.
pub const IS_OPENRAFT: bool = cfg!(feature = "openraft");
pub const NAMES: &[&str] = if IS_OPENRAFT { &["n0", "n1", "n2", "n3", "n4"] } else { &["n0", "n1", "n2"] };

pub fn servers() -> Vec<String> {
    NAMES.iter().map(|name| format!("{name}:7000")).collect()
}

#[derive(Clone, Copy)]
pub struct Case {
    pub bug: Bug,
    /// The most partitions in one schedule.
    pub partitions: u32,
    /// The most crashes in one schedule.
    pub crashes: u32,
}

impl Case {
    pub fn from_variables() -> Self {
        let variable = |name| std::env::var(name).expect("`run` sets BUG, PARTITIONS and CRASHES");
        let bugs = [Bug::None, Bug::NoSessions, Bug::LocalReads, Bug::AckBeforeSync, Bug::ForgetsVote];
        Self {
            bug: bugs.into_iter().find(|bug| format!("{bug:?}") == variable("BUG")).expect("BUG names a bug"),
            partitions: variable("PARTITIONS").parse().unwrap(),
            crashes: variable("CRASHES").parse().unwrap(),
        }
    }
}
