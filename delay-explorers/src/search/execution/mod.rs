//! Single executions: the choices of a state in the explorer's order, and ways to run, record and repeat a schedule.

pub mod cursor;
pub mod driven;
pub mod retrace;
pub mod run;
pub mod scout;
pub mod script;
