//! Divides the work of a default run among the tests of a suite.
//!
//! Each test has its first pass, and then asks for [`Further`] work. A fixed amount of that is shared by the whole suite. It is counted
//! in work (`search/allowance.rs`), so the same tests get it on every machine.

use crate::{
    driver::{Driver, budget::Share},
    search::{allowance::WORK_PER_SECOND, strategies::FIRST_PASS_WORK},
    survey::Survey,
};
use delay_formats::protocol::Further;
use delay_sim::wire::{Candidate, Relevance, mix};
use std::{
    collections::{BTreeMap, BinaryHeap, HashMap},
    time::Duration,
};

/// How long the further searches of a default run take, at the usual speed.
pub const FURTHER_TIME: Duration = Duration::from_secs(20);

/// A test that runs alone does about this much work at most. So a run of one or two tests has nothing to divide.
const TEST_WORK_MAX: u64 = 10 * WORK_PER_SECOND;
pub const UNDIVIDED_TESTS_MAX: usize = 2;

/// The first passes of a suite share this much work for samples beyond their baselines.
const FIRST_PASSES_WORK: u64 = 5 * WORK_PER_SECOND;

/// Further work is handed out in these portions.
const PORTION: u64 = FIRST_PASS_WORK;

/// A further search begins with a first pass of its own, so it needs a multiple of that work to be worth its start.
const FIRST_PASSES_MIN: u64 = 3;

/// A place in the workspace's code counts for this many within dependencies.
const OWN_PLACE_WEIGHT: u32 = 8;

/// The work that fits into this much `time`.
pub fn work_in(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX).saturating_mul(WORK_PER_SECOND / 1000)
}

/// The share of one of so many `tests` that has not asked for further work, when the suite has this much `work`.
pub fn even_share(tests: usize, work: u64) -> Share {
    Share { first_pass: FIRST_PASSES_WORK / tests as u64, further: work / tests as u64 }
}

/// What a test asks for after its first pass.
pub(crate) fn request(driver: &Driver, survey: &Survey) -> Further {
    let mut places = BTreeMap::new();
    // Unlike the key of a place, its label is the same in all test binaries.
    for Candidate { deviation, relevance, .. } in survey.searches().flat_map(|it| &it.sampler.coverage().calls) {
        let weight = places.entry(mix(deviation.label.operation.into(), deviation.label.function.into())).or_insert(1);
        if *relevance > Relevance::Dependency {
            *weight = OWN_PLACE_WEIGHT;
        }
    }
    Further { places: places.into_iter().collect(), work: driver.work, schedules: survey.schedules() }
}

/// How much each of the `requests` deserves. The tests that have one place in common share its weight, so a place that few tests reach
/// counts most. The square root keeps a test with many places from taking everything.
pub fn weights(requests: &[&Further]) -> Vec<f64> {
    let mut tests = HashMap::<u64, u32>::new();
    for (place, _) in requests.iter().flat_map(|it| &it.places) {
        *tests.entry(*place).or_default() += 1;
    }
    // A test without places still has other seeds to try.
    let least = 1.0 / requests.len() as f64;
    let share = |(place, weight): &(u64, u32)| f64::from(*weight) / f64::from(tests[place]);
    requests.iter().map(|it| (least + it.places.iter().map(share).sum::<f64>()).sqrt()).collect()
}

/// Divides this much `work` in proportion to the [`weights`] of the `requests`. A test whose part would be too small gets none.
pub fn divide(requests: &[&Further], mut work: u64) -> Vec<u64> {
    let (weights, mut parts) = (weights(requests), vec![0; requests.len()]);
    let next_part = |test: usize, part: u64| (part + PORTION).max(FIRST_PASSES_MIN * requests[test].work);
    // Positive floats have the order of their bits.
    let claim = |test: usize, part: u64| ((weights[test] / next_part(test, part) as f64).to_bits(), test);
    let mut claims: BinaryHeap<_> = (0..requests.len()).map(|test| claim(test, 0)).collect();
    while let Some((_, test)) = claims.pop() {
        let part = next_part(test, parts[test]);
        if let Some(left) = work.checked_sub(part - parts[test]).filter(|_| part <= TEST_WORK_MAX) {
            (work, parts[test]) = (left, part);
            claims.push(claim(test, part));
        }
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    fn request(place: u64) -> Further {
        Further { places: vec![(place, OWN_PLACE_WEIGHT)], work: 50_000, schedules: 5 }
    }

    #[test]
    fn a_suite_of_any_size_gets_the_same_work() {
        let work = work_in(FURTHER_TIME);
        for tests in [3, 40, 5_000] {
            let requests: Vec<_> = (0..tests).map(request).collect();
            let parts = divide(&Vec::from_iter(&requests), work);
            assert_eq!(parts.iter().sum::<u64>(), work, "{tests} tests");
            assert!(parts.iter().all(|part| *part == 0 || (PORTION..=TEST_WORK_MAX).contains(part)));
        }
    }

    #[test]
    fn the_only_test_of_a_place_gets_more_than_each_of_many() {
        let requests: Vec<_> = [1].into_iter().chain([2; 400]).map(request).collect();
        let parts = divide(&Vec::from_iter(&requests), work_in(FURTHER_TIME));
        assert!(
            parts[1..].iter().all(|part| 4 * part <= parts[0]) && parts[1..].iter().any(|part| *part > 0),
            "{parts:?}"
        );
    }
}
