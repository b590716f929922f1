//! Inputs under test. A condition that can come out either way is a choice in the middle of a poll. Its first outcome is the one for the
//! present values, so an execution without delays has the inputs nearest to zero.
//!
//! A comparison cannot be awaited, so the engine interrupts the poll on its own stack, as at any other split. Searches,
//! the minimiser and traces then treat inputs like `choose`, and never have to predict a path. Programs with inputs are
//! executed live, because the possible outcomes of a comparison depend on other tasks.
//!
//! Comparisons of different tasks commute, because both orders allow the same pairs of outcomes. An `assume` does not
//! commute, because it takes inputs away from the other tasks.
//!
//! Invariants and assumptions run once for each path through them. An invariant is not a poll and cannot be
//! interrupted, and the branches of an assumption should cost no delays.

use delay_core::{
    live::{
        context,
        inputs::{Outcome, suppose, within},
        native::stack::Pause,
        point,
        showing::Purpose,
    },
    world::op::Hint,
};
use delay_formats::{coverage::Gap, settings::splits::Class, site::Site};
use delay_symbolic::{Op, Sort, Term};
use std::thread;

#[track_caller]
pub(super) fn declare(name: &str, sort: Sort, labels: &'static [&'static str], site: Site) -> Term {
    assert!(context::is_controlled(), "the input {name:?} is asked for outside a `#[delay_test]`");
    within(|context| context.hint(Hint::Inputs));

    within(|context| context.declare(name, sort, labels, site))
}

/// Whether a condition holds on this path, from here on.
pub(super) fn decide(condition: Term, site: Site) -> bool {
    if let Some(value) = condition.as_constant().or_else(|| for_trace(condition)) {
        return value == 1;
    }
    match within(|context| context.ask(condition, site)) {
        Outcome::Decided(outcome) => outcome,
        Outcome::Asked(asked) => {
            context::pause(Pause::Interrupted);
            within(|context| context.answer(asked, condition, site))
        }
    }
}

/// One of the values of a term. The search tries at most so many.
pub(super) fn value(term: Term, most: usize, site: Site) -> u128 {
    if let Some(value) = for_trace(term) {
        return value;
    }
    let mut extremes = [term.sort().max(), term.sort().min()].into_iter();
    let mut tried = 0;
    loop {
        let extreme = if tried == 0 {
            None
        } else {
            extremes.find(|extreme| within(|context| context.allows(term.is(*extreme))))
        };
        let value = extreme.unwrap_or_else(|| within(|context| context.inputs.solving.path.value(term)));
        tried += 1;
        if tried == most {
            within(|context| context.fix(term.is(value), Gap::Plain, site));
        }
        if decide(term.is(value), site) {
            return value;
        }
    }
}

/// The value of a new input that is less than `count`.
pub(super) fn below(input: Term, count: usize, site: Site) -> usize {
    if count as u128 <= input.sort().max() {
        within(|context| context.constrain(input.binary(Op::Lt, Term::constant(input.sort(), count as u128))));
    }
    (0..count).find(|value| decide(input.is(*value as u128), site)).unwrap_or_else(|| crate::bug!("it is one of them"))
}

/// The term's value in the failure that is being reported.
pub(super) fn shown(term: Term) -> Option<u128> {
    context::with(|context| context.inputs.solving.shown(term))?
}

/// The term's value in the text for a trace, if one is being made.
fn for_trace(term: Term) -> Option<u128> {
    let is_shown = context::with(|context| context.inputs.showing == Some(Purpose::Trace))?;
    is_shown.then(|| shown(term).unwrap_or_else(|| within(|context| context.inputs.solving.path.value(term))))
}

pub(super) fn is_for_state() -> bool {
    context::with(|context| context.inputs.showing == Some(Purpose::State)) == Some(true)
}

#[inline]
pub(super) fn branch(site: Site, outcome: bool, is_open: bool) {
    context::with(|context| {
        if context.inputs.showing.is_none() {
            context.inputs.branch(site, outcome, is_open);
        }
    });
}

pub(super) fn assume(condition: &dyn Fn() -> bool, site: Site) {
    let Some(is_alone) = context::with(|context| context.world.ledger.is_alone()) else { return };
    let mut ways = Vec::new();
    suppose(site, |way| {
        ways.extend(condition().then(way));
        None::<()>
    });
    let join = |op, terms: &[Term]| terms.iter().copied().reduce(|a, b| a.binary(op, b));
    let conditions = match ways.as_slice() {
        [only] => only.clone(),
        ways => {
            let ways: Vec<Term> = ways.iter().filter_map(|way| join(Op::And, way)).collect();
            vec![join(Op::Or, &ways).unwrap_or(Term::constant(Sort::BOOL, 0))]
        }
    };
    // An assumption takes inputs away from the other tasks too, so they may come first.
    let _op = (!is_alone).then(|| point::op(Class::Signal));
    if !within(|context| context.assume(&conditions, site))
        && within(|context| context.polling.is_poll)
        && !thread::panicking()
    {
        context::unwind();
    }
}

/// Whether a text is made for people alone: by `delay`, for the message of a panic, or outside the execution.
pub(super) fn is_for_trace() -> bool {
    context::with(|context| context.inputs.showing == Some(Purpose::Trace)) != Some(false) || thread::panicking()
}
