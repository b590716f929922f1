//! How an execution that ends stands for one that does not.

use serde::{Deserialize, Serialize};

/// The two ways.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Forever {
    /// The execution returns to an earlier state, which is a proof.
    Loop(Lasso),
    /// The execution reaches a state from which no walk makes progress, which is strong evidence.
    DeadEnd(DeadEnd),
}

/// Where the loop of a lasso lies in an execution that goes around it twice and ends there.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Lasso {
    /// Choices before the loop.
    pub start: u32,
    /// Choices of the loop, at least 1.
    pub length: u32,
}

/// The last state of an execution, from which a goal is out of reach.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct DeadEnd {
    /// Choices before it.
    pub step: u32,
    /// What is not reached.
    pub goal: Goal,
}

/// What has to happen in the end.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Goal {
    /// The test body returns.
    Body,
    /// The monitor that was registered after so many others is not hot.
    Monitor(u32),
}
