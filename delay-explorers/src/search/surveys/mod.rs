//! Executions around a search: they find the splits that a program needs, and repeat a finding with those splits.

pub mod retrace;
pub mod scout;
mod script;
