//! Which operations of a program happened, by line of code.

use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// What some executions of a test reached.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Reach {
    /// Which executions were counted, in words.
    pub counted: String,
    /// Ordered by file and line.
    pub lines: Vec<ReachedLine>,
}

/// The operations on one line of code. All numbers are numbers of executions.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReachedLine {
    /// The file, as `file!()` names it.
    pub file: String,
    /// The line, from 1.
    pub line: u32,
    /// Executions in which an operation completed here; 0 if tasks only waited here.
    pub executions: u64,
    /// The outcomes that are successes.
    pub succeeded: BTreeMap<String, u64>,
    /// The outcomes that are failures, such as `closed`.
    pub failed: BTreeMap<String, u64>,
}
