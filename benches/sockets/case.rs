//! The bug and the limits on faults, which `compare` passes to both tools in the same variables.

use crate::raft::Bug;

pub const NAMES: [&str; 3] = ["n0", "n1", "n2"];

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
        let variable = |name| std::env::var(name).expect("`compare` sets BUG, PARTITIONS and CRASHES");
        let bugs = [Bug::None, Bug::NoSessions, Bug::LocalReads, Bug::AckBeforeSync, Bug::ForgetsVote];
        Self {
            bug: bugs.into_iter().find(|bug| format!("{bug:?}") == variable("BUG")).expect("BUG names a bug"),
            partitions: variable("PARTITIONS").parse().unwrap(),
            crashes: variable("CRASHES").parse().unwrap(),
        }
    }
}
