//! Arranges the calls of a list by operation, by role, and by their positions in a large range.

use crate::execution::mismatch::operation_of;
use delay_sim::scenario::{Callable, Role};

/// Later values of a range are not used.
const POSITIONS_MAX: usize = 2_100;

/// Indices of calls that differ only in an argument with a large range, in the order of that range. Any other call is a series of one.
pub(super) type Series = Vec<usize>;

pub(super) fn series(calls: &[Callable]) -> Vec<Series> {
    let (indices, mut all) = ((0..calls.len()).collect::<Vec<_>>(), Vec::new());
    let head = |call: &usize| (operation_of(&calls[*call].name.0), calls[*call].caller > 0);
    for operation in indices.chunk_by(|a, b| head(a) == head(b)) {
        let mut sorted = operation.to_vec();
        sorted.sort_by_key(|call| calls[*call].caller);
        let positions = || sorted.chunk_by(|a, b| calls[*a].caller == calls[*b].caller).take(POSITIONS_MAX);
        // With two large ranges, the last calls of a position have both arguments at that position.
        for from_end in (0..positions().next().map_or(0, <[_]>::len)).rev() {
            all.push(positions().filter_map(|calls| calls.iter().nth_back(from_end).copied()).collect());
        }
    }
    all
}

/// The calls without a large range, and the others at these `positions`, in the order of the list.
pub(super) fn calls_at(series: &[Series], positions: &[usize]) -> Vec<usize> {
    let mut calls: Vec<usize> = series.iter().flat_map(|it| positions.iter().map(|at| nearest(it, *at))).collect();
    calls.sort_unstable();
    calls.dedup();
    calls
}

/// The call at a `position`, or else the last one.
pub(super) fn nearest(series: &[usize], position: usize) -> usize {
    series[position.min(series.len() - 1)]
}

pub(super) fn with_role(calls: &[Callable], among: &[usize], has_role: impl Fn(Role) -> bool) -> Vec<usize> {
    among.iter().copied().filter(|call| has_role(calls[*call].role)).collect()
}

/// Sequences of the `chosen` calls that observe a state. An earlier call can hide what a later one would show, so each has another
/// first call. A call that returns nothing could only hide what the race has done, so the others come both before and after those.
pub(super) fn observers(calls: &[Callable], chosen: &[usize]) -> Vec<Vec<usize>> {
    let [observations, silent] =
        [Role::Observation, Role::Silent].map(|it| with_role(calls, chosen, |role| role == it));
    let telling = with_role(calls, chosen, |role| matches!(role, Role::Call | Role::Cancellable));
    let observer =
        |first| [&observations[..], &telling[first..], &telling[..first], &silent, &telling, &observations].concat();
    (0..telling.len().max(1)).map(observer).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::races::dependence::tests::exchange;
    use delay_sim::scenario::Text;

    #[test]
    fn a_series_keeps_the_other_arguments_and_advances_all_large_ranges() {
        let operations = [
            ("small()", &[0, 0][..]),
            ("first()", &[1, 1, 2, 2]),
            ("last()", &[1, 2, 1, 2]),
            ("both()", &[1, 2, 2, 2]),
        ];
        let call = |name: &str, caller| Callable { name: Text(name.to_owned()), caller, ..exchange("/  ") };
        let calls: Vec<_> = operations.iter().flat_map(|(name, all)| all.iter().map(|at| call(name, *at))).collect();
        assert_eq!(series(&calls), [&[0][..], &[1], &[2, 4], &[3, 5], &[6, 7], &[8, 9], &[10, 13]]);
        assert_eq!(calls_at(&series(&calls), &[1]), [0, 1, 4, 5, 7, 9, 13]);
    }
}
