//! Solvers for conditions on bit-vectors: the built-in one, and z3 with the feature of that name. Read the trait `Solver` in this
//! file first, then `sat.rs` for the built-in solver.

#[cfg(any(test, not(feature = "z3")))]
mod circuit;
#[cfg(any(test, not(feature = "z3")))]
mod sat;
#[cfg(test)]
mod tests;
#[cfg(feature = "z3")]
mod z3;

use crate::Term;
#[cfg(not(feature = "z3"))]
pub(crate) use sat::Sat as Chosen;
#[cfg(feature = "z3")]
pub(crate) use z3::Z3 as Chosen;

#[derive(Clone, PartialEq, Eq, Debug)]
pub(crate) enum Answer {
    /// One for each input.
    Values(Vec<u128>),
    Never,
    /// The solver gave up, after an amount of work that does not depend on the machine.
    Unknown,
}

/// An incremental solver: it keeps the terms that it has seen, and what it learnt about them.
pub(crate) trait Solver: Default {
    /// Looks for values of `inputs`, which are those of the conditions, that satisfy them all.
    fn solve(&mut self, conditions: &[Term], inputs: &[Term]) -> Answer;

    /// Called before an unrelated question. It may forget what has become a burden.
    fn tidy(&mut self);
}
