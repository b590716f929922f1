//! Tests the strategies, the phases and the minimiser against a fake test whose executions are logged. Start with `fake.rs`.

mod accepted;
mod alone;
mod checks;
mod clusters;
mod conditions;
mod fake;
mod faults;
mod guards;
mod incidents;
mod minimising;
mod oracle;
mod outcomes;
mod sampling;
mod set_aside;
mod verdicts;
