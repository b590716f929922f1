//! What a report shows of a race whose outcome no serial order gives.

use delay_sim::scenario::Scenario;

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
#[derive(Clone, Debug)]
pub struct Row {
    pub name: String,
    pub raced: String,
    pub serial: String,
    pub differs: bool,
}
