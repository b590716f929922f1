//! The longest legal order of a history that is not linearizable.
//!
//! An order is *legal* if each call in it comes after all calls that returned before it was invoked, and gets the result that it
//! really returned. Its length counts only calls that returned, because a call without a result fits anywhere. The search is
//! breadth first, so the order holds no more of those calls than it needs.
//!
//! Source: the longest partial linearization that Porcupine (Athalye, 2017) draws.

use super::{Sequential, history::Call};
use std::{
    collections::{BTreeMap, BTreeSet},
    iter::successors,
};

/// The maximum number of orders that are tried. After that the report shows the longest order so far, and says so.
const ORDERS_MAX: usize = 1 << 15;

/// A legal order. Calls are given by their indices.
pub(super) struct Order<S: Sequential> {
    pub(super) calls: Vec<usize>,
    /// The calls that could come next in time, each with the result that it would get there instead of its own.
    pub(super) blocked: Vec<(usize, S::Ret)>,
    /// False if the search was cut off.
    pub(super) is_longest: bool,
}

/// A legal order during the search.
#[derive(Clone)]
struct Prefix<S> {
    state: S,
    /// The first call that returned and is not in the order.
    missing: usize,
    /// The later calls that are in the order: those that returned, and the others.
    returned: BTreeSet<usize>,
    unreturned: BTreeSet<usize>,
    /// The prefix that this one extends, and by which call.
    parent: Option<(usize, usize)>,
}

/// `calls` has those that returned first, in the order of their returns.
pub(super) fn longest<S: Sequential>(initial: &S, calls: &[&Call<S>]) -> Order<S> {
    // For each call that returned: the calls that may come next while it is the first that is missing.
    let may_be_next: Vec<Vec<usize>> = (0..)
        .zip(calls.iter().map_while(|call| call.returned()))
        .map(|(missing, (time, _))| (missing..calls.len()).filter(|at| calls[*at].invoked < time).collect())
        .collect();
    let candidates = |prefix: &Prefix<S>| -> Vec<usize> {
        let in_time = may_be_next.get(prefix.missing).into_iter().flatten().copied();
        in_time.filter(|at| !prefix.returned.contains(at) && !prefix.unreturned.contains(at)).collect()
    };
    let (returned, unreturned) = (BTreeSet::new(), BTreeSet::new());
    let mut prefixes = vec![Prefix { state: initial.clone(), missing: 0, returned, unreturned, parent: None }];
    let mut seen = BTreeMap::from([(prefixes[0].key(), vec![BTreeSet::new()])]);
    let (mut best, mut expanded) = (0, 0);
    // No order has all the calls that returned, so one that lacks only one cannot be beaten.
    let is_unbeatable = |prefix: &Prefix<S>| prefix.length() + 1 >= may_be_next.len();
    while expanded < prefixes.len() && prefixes.len() < ORDERS_MAX && !is_unbeatable(&prefixes[best]) {
        for at in candidates(&prefixes[expanded]) {
            let Some(next) = prefixes[expanded].then(at, calls[at]) else { continue };
            // An order that gets equally far with fewer unreturned calls can do all that this one can.
            let known = seen.entry(next.key()).or_default();
            if known.iter().any(|fewer| fewer.is_subset(&next.unreturned)) {
                continue;
            }
            known.push(next.unreturned.clone());
            if next.length() > prefixes[best].length() {
                best = prefixes.len();
            }
            prefixes.push(Prefix { parent: Some((expanded, at)), ..next });
        }
        expanded += 1;
    }
    let best = &prefixes[best];
    let mut order: Vec<usize> =
        successors(best.parent, |(parent, _)| prefixes[*parent].parent).map(|(_, at)| at).collect();
    order.reverse();
    let blocked = candidates(best).into_iter().filter_map(|at| {
        let (_, real) = calls[at].returned()?;
        Some((at, best.state.clone().apply(&calls[at].op))).filter(|(_, result)| result != real)
    });
    Order { calls: order, blocked: blocked.collect(), is_longest: expanded == prefixes.len() || is_unbeatable(best) }
}

impl<S: Sequential> Prefix<S> {
    /// How many of its calls returned.
    fn length(&self) -> usize {
        self.missing + self.returned.len()
    }

    fn key(&self) -> (usize, BTreeSet<usize>, S) {
        (self.missing, self.returned.clone(), self.state.clone())
    }

    /// This order with one more call, unless the call would get another result than it did.
    fn then(&self, at: usize, call: &Call<S>) -> Option<Self> {
        let mut next = self.clone();
        let result = next.state.apply(&call.op);
        match call.returned() {
            Some((_, real)) if *real != result => return None,
            Some(_) => next.returned.insert(at),
            None => next.unreturned.insert(at),
        };
        while next.returned.remove(&next.missing) {
            next.missing += 1;
        }
        Some(next)
    }
}
