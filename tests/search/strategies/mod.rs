//! The default search: what it claims of programs that never end, and how its strategies take turns.

mod claims;
mod conditions;
mod hangs;
mod incidents;
mod one_fault;
mod outages;
mod stages;
mod streams;
mod turns;
