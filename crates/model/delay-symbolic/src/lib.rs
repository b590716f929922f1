//! Symbolic expressions over the integer inputs of a test, and the solvers that find inputs for which a condition holds. This crate knows
//! nothing of tasks or searches.
//!
//! Read `op.rs` first (what the operations mean), then `term.rs` (expressions). `path.rs` keeps the *path condition*: all that an
//! execution has decided about its inputs so far, such as `x > 3`. `query.rs` asks a solver (`solver/mod.rs`) for inputs that satisfy such
//! conditions, and caches the answers. Where several values would do, it picks the one that is nearest to zero.

#[cfg(feature = "solver")]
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
