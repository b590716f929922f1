//! Symbolic expressions over the integer inputs of a test, and the solvers that find inputs for which a condition holds. This
//! crate knows nothing of tasks or searches.
//!
//! Reading order: `op.rs` (what operations mean), `term.rs` (expressions), `path.rs` (a path condition), `query.rs` (the cache,
//! and values nearest to zero), `solver/mod.rs`.

mod concrete;
mod op;
#[cfg(feature = "solver")]
mod path;
#[cfg(feature = "solver")]
mod query;
#[cfg(feature = "solver")]
mod solver;
mod term;
mod text;
#[cfg(feature = "solver")]
mod values;

pub use op::{Op, Sort};
#[cfg(feature = "solver")]
pub use path::{Feasible, Path};
pub use term::Term;
