//! The explorer's order, with a uniform choice at a few steps.
//!
//! In stratified sampling the k-th choice of a state takes k delays, all drawn at that state. Faults come last, so it rarely reaches one in
//! a long execution, while a uniform walk spends its faults in the first steps. Here any choice of any step takes one draw. No paper has
//! this, and it has no bound.

use super::profile::Profile;
use crate::search::sampling::random::Walk;

/// Samples take turns, from a uniform choice about once in an execution to one at every other step.
pub(super) fn walk(profile: &Profile, number: u64) -> Walk {
    let rates = u64::from(profile.longest.max(2).ilog2());
    // Bugs that need few choices get most samples.
    let halvings = if number.is_multiple_of(2) { number / 2 % rates.min(2) } else { number / 2 % rates };
    Walk { one_in: profile.longest.max(2) >> halvings, ..Walk::UNIFORM }
}
