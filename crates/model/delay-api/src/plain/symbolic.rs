//! There are no inputs, so every `Sym` is known.

use delay_formats::site::Site;
use delay_symbolic::{Sort, Term};

#[track_caller]
pub(super) fn declare(name: &str, _: Sort, _: &'static [&'static str], _: Site) -> Term {
    panic!("the input {name:?} is asked for outside a `#[delay_test]`")
}

pub(super) fn decide(_: Term, _: Site) -> bool {
    crate::bug!("there are no inputs")
}

pub(super) fn value(_: Term, _: usize, _: Site) -> u128 {
    crate::bug!("there are no inputs")
}

pub(super) fn below(_: Term, _: usize, _: Site) -> usize {
    crate::bug!("there are no inputs")
}

pub(super) fn shown(_: Term) -> Option<u128> {
    None
}

#[inline]
pub(super) fn branch(_: Site, _: bool, _: bool) {}

pub(super) fn assume(_: &dyn Fn() -> bool, _: Site) {}

pub(super) fn is_for_state() -> bool {
    false
}

pub(super) fn is_for_trace() -> bool {
    true
}
