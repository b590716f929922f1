//! The serial orders that could explain the calls of a race.
//!
//! A call comes after each call that had ended when it began. A call that has never returned comes after all that have, so it has
//! to be blocked in the final state. A call that was cancelled or refused may be left out.

use crate::execution::Execution;
use delay_sim::scenario::{Call, Scenario, Status};

/// With more orders than this, an outcome gets no verdict.
pub(crate) const ORDERS_MAX: usize = 2_000;

struct Orders<'a> {
    calls: &'a [Call],
    /// By slot.
    callers: Vec<usize>,
    found: Vec<Vec<usize>>,
}

impl Orders<'_> {
    fn must_precede(&self, earlier: usize, later: usize) -> bool {
        let (first, second) = (&self.calls[earlier], &self.calls[later]);
        if self.callers[earlier] == self.callers[later] {
            return earlier < later;
        }
        // What a cancelled call has started may take effect after its end.
        let has_ended_before = first.status == Status::Returned && first.ended < second.began;
        has_ended_before || first.status != Status::Pending && second.status == Status::Pending
    }

    fn extend(&mut self, order: &mut Vec<usize>, left: &[usize]) {
        if left.is_empty() {
            return self.found.push(order.clone());
        }
        for &next in left {
            if self.found.len() <= ORDERS_MAX && !left.iter().any(|other| self.must_precede(*other, next)) {
                order.push(next);
                self.extend(order, &left.iter().copied().filter(|slot| *slot != next).collect::<Vec<_>>());
                order.pop();
            }
        }
    }
}

/// Each order as a list of slots. Those that leave no call out come first, and among them the one in which the calls have ended.
pub(crate) fn possible_orders(
    scenario: &Scenario,
    Execution { calls, observations, .. }: &Execution,
) -> Vec<Vec<usize>> {
    let mut begun: Vec<usize> =
        scenario.racing_slots().filter(|slot| calls[*slot].status != Status::NotBegun).collect();
    begun.sort_by_key(|slot| calls[*slot].ended);
    let mut subsets = vec![begun.clone()];
    for slot in begun {
        if calls[slot].status == Status::Cancelled || observations.calls[slot].is_refusal {
            let without = |subset: &Vec<usize>| subset.iter().copied().filter(|it| *it != slot).collect();
            subsets.extend(subsets.iter().map(without).collect::<Vec<_>>());
        }
    }
    let mut orders = Orders { calls, callers: scenario.slots().map(|(caller, _)| caller).collect(), found: Vec::new() };
    for subset in subsets {
        orders.extend(&mut Vec::new(), &subset);
    }
    orders.found
}

/// Whether each call of an `order` that had returned before another one began in the race has done so in the `serial` run too. There,
/// a blocked call can return after later ones have begun.
pub(crate) fn keeps_precedence(order: &[usize], raced: &[Call], serial: &[Call]) -> bool {
    let precedes =
        |calls: &[Call], a: usize, b: usize| calls[a].status == Status::Returned && calls[a].ended < calls[b].began;
    order.iter().all(|a| order.iter().all(|b| !precedes(raced, *a, *b) || precedes(serial, *a, *b)))
}
