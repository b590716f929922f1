//! Symbolic inputs, with which one test covers all values of an integer. Needs the feature `inputs`; see the guide's page on them.
//!
//! [`input`] makes a [`Sym`], an integer that carries an expression through ordinary Rust. Where a comparison can come out either way,
//! the search tries both. Outside a test a `Sym` is just its number.

// Read `sym.rs` first, then `controlled.rs` for how a comparison becomes a choice of the search.

#[cfg_attr(not(feature = "controlled"), path = "../plain/symbolic.rs")]
pub(crate) mod controlled;
mod input;
mod integer;
mod methods;
mod operators;
mod sym;

#[doc(hidden)]
use delay_formats::site::Site;
pub use input::{Input, UpTo, input, variant};
pub use integer::Integer;
pub use sym::Sym;

/// Goes on only with the inputs for which a condition holds. If there are none, the execution ends and counts as passed.
///
/// The condition is a closure, as in `assume(|| a < b)`, so that its comparisons cost no delays. It is called once for each way through it, so it must only
/// compute. Outside a test nothing happens.
#[track_caller]
pub fn assume(condition: impl Fn() -> bool) {
    controlled::assume(&condition, Site::caller());
}
