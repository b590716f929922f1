//! Describes, for a report, how the outcome of racing calls differs from what the calls give when they run one after another.

use delay_sim::{
    scenario::{PANICS, Scenario},
    wire::mix_bytes,
};

/// Stands for the result of a call that is blocked.
pub(crate) const DOES_NOT_RETURN: &str = "(does not return)";

/// An outcome that no serial order gives.
#[derive(Clone, Debug)]
pub struct Mismatch {
    pub scenario: Scenario,
    /// For each slot of the scenario, and then for the later reads, the requests of the service and the end of the test.
    pub rows: Vec<Row>,
    /// The slots of the serial order whose outcome is nearest.
    pub nearest: Vec<usize>,
    /// What was left out of the comparison.
    pub masked: Vec<String>,
}

/// One call, in the race and in the nearest serial order. Of a response, it has the status and the fields that differ.
#[derive(Clone, Default, Debug)]
pub struct Row {
    pub name: String,
    /// The status of the raced response, with any error of gRPC, GraphQL or JSON-RPC. Other rows have none.
    pub status: Option<String>,
    /// The paths of all fields that differ, including those that are not shown.
    pub fields: Vec<String>,
    pub raced: String,
    pub serial: String,
    pub differs: bool,
}

/// How likely a mismatch is to be a bug. The most likely comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Severity {
    HangOrPanic,
    WrongResult,
    /// An operation whose name begins with `try_` has failed, which most of them may do under contention.
    FailedAttempt,
}

impl Mismatch {
    /// The racing calls whose results differ.
    pub fn wrong_racing_rows(&self) -> impl Iterator<Item = &Row> {
        self.rows[self.scenario.racing_slots()].iter().filter(|row| row.differs)
    }

    /// A number that is equal for two races whose wrong results are equal.
    pub fn digest(&self) -> u64 {
        let differing = self.rows.iter().filter(|row| row.differs);
        differing.flat_map(|row| [&row.raced, &row.serial]).fold(0, mix_bytes)
    }

    pub(crate) fn has_panic(&self) -> bool {
        self.rows.iter().any(|row| row.differs && row.raced.starts_with(PANICS))
    }

    pub(crate) fn has_hang(&self) -> bool {
        self.rows.iter().any(|row| row.differs && row.raced == DOES_NOT_RETURN)
    }

    pub fn severity(&self) -> Severity {
        if self.has_hang() || self.has_panic() {
            Severity::HangOrPanic
        } else if self.wrong_racing_rows().any(|row| row.name.starts_with("try_") && is_failure(&row.raced)) {
            Severity::FailedAttempt
        } else {
            Severity::WrongResult
        }
    }
}

/// The name of a `call` without its arguments.
pub fn operation_of(call: &str) -> &str {
    call.split_once('(').map_or(call, |(operation, _)| operation)
}

/// Whether this is a `result` that `#[may_fail]` allows.
pub fn is_failure(result: &str) -> bool {
    matches!(result, "None" | "false") || result.starts_with("Err(")
}
