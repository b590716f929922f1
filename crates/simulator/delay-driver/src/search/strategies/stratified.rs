//! Stratified sampling by the number of delays (Desai et al., Figure 7), and within a stratum by place in the code.
//! `crates/simulator/delay-sim/src/history/places.rs` defines places.
//!
//! An execution has thousands of steps, but most of them repeat a few hundred places. Spreading delays over places instead of
//! steps gives a line that runs once about the same chance as a line in a loop. A sample with `n` delays takes a schedule that
//! has run, keeps `n - 1` of its deviations, and adds one that its execution has offered.
//!
//! The places of a stratum take turns by stride scheduling: the place with the lowest `pass` is next, and then advances by its `stride`.

use super::shared::{SEEDS_MIN, Shared, Strategy};
use crate::execution::Execution;
use delay_sim::wire::{Candidate, Deviation, Explorer, Schedule, Settings, Stream, mix};
use std::{collections::BTreeMap, rc::Rc};

/// The numbers of delays of successive samples. Few delays show most bugs, so half of the samples have one and a quarter have two.
/// The rest is split between a new seed without delays and the [`DEEP`] strata.
const ROTATION: [u32; 8] = [1, 1, 0, 1, 2, 1, 2, DEEP];

/// Stands for a random stratum with at least this many delays.
const DEEP: u32 = 3;

/// A large program gets few samples, and a new seed changes more than one delay does. So until [`SEEDS_MIN`] seeds have run,
/// one sample in this many has a new seed, and the others have one delay.
const EARLY_SEED_PERIOD: u64 = 3;

/// Strides are this number divided by the shares of a place. It is large enough for no stride to round to zero.
const STRIDE_SCALE: u32 = 1024;
/// A place starts at this `pass`, divided by its weight. The value is small beside [`STRIDE_SCALE`], so the lightest place has
/// its first turn before the heaviest has had many.
const FIRST_PASS_SCALE: u32 = 64;

/// How many untried schedules a place keeps in one stratum. This bounds the memory of a long search.
const OFFERS_MAX: usize = 8;

#[derive(Debug)]
struct Place {
    /// How many places of the stratum were found earlier. Seeds the random tie-break, since the key differs from build to build.
    index: u64,
    pass: u32,
    stride: u32,
    /// Schedules that have run, each with a deviation at this place that could be added.
    offers: Vec<(Rc<Schedule>, Deviation)>,
}

impl Place {
    fn new(index: u64, &Candidate { weight, steps, .. }: &Candidate) -> Self {
        // A place in a loop has more schedules to offer, so its shares grow with the logarithm of its steps.
        let shares = weight * (steps.ilog2() + 2);
        Self { index, pass: FIRST_PASS_SCALE / weight, stride: STRIDE_SCALE / shares, offers: Vec::new() }
    }
}

#[derive(Debug)]
pub(super) struct Stratified {
    /// By the number of delays, and then by the key of the place.
    strata: BTreeMap<u32, BTreeMap<u64, Place>>,
    random: Stream,
    /// Picks the offers to forget. The executions of all strategies draw from it, so it is apart from `random`.
    evictions: Stream,
}

impl Stratified {
    pub(super) fn new(seed: u64) -> Self {
        Self {
            strata: BTreeMap::new(),
            random: Stream::new(seed, "stratified"),
            evictions: Stream::new(seed, "evictions"),
        }
    }

    /// How many delays the next sample should have.
    fn next_stratum(&mut self, shared: &Shared) -> u32 {
        let samples = shared.samples();
        if shared.seeds_tried < SEEDS_MIN {
            return u32::from(!samples.is_multiple_of(EARLY_SEED_PERIOD));
        }
        if samples >= shared.samples_wanted && !shared.has_tried_seeds() {
            return 0;
        }
        let deep_strata = (self.strata.len() as u32).saturating_sub(DEEP - 1).max(1);
        match ROTATION[samples as usize % ROTATION.len()] {
            DEEP => DEEP + self.random.draw() as u32 % deep_strata,
            delays => delays,
        }
    }

    /// A new schedule with this many `delays`, if some place still has an offer.
    fn sample(&mut self, shared: &mut Shared, delays: u32) -> Option<Schedule> {
        let random = self.random.draw();
        loop {
            let places = self.strata.get_mut(&delays)?.iter_mut().filter(|(_, place)| !place.offers.is_empty());
            let (key, place) = places.min_by_key(|(_, place)| (place.pass, mix(random, place.index)))?;
            let (base, deviation) = place.offers.swap_remove(random as usize % place.offers.len());
            let mut schedule = Schedule::clone(&base);
            schedule.deviations.truncate(delays as usize - 1);
            schedule.deviations.push(shared.capped(deviation));
            if shared.seen.insert(&schedule) {
                place.pass += place.stride;
                shared.coverage.tried.insert(*key);
                return Some(schedule);
            }
        }
    }
}

/// A schedule without delays, with the next seed and the next explorer.
fn with_new_seed(shared: &mut Shared) -> Schedule {
    let nth = shared.seeds_tried;
    shared.seeds_tried += 1;
    let explorer = shared.explorer.unwrap_or(Explorer::ALL[nth as usize % Explorer::ALL.len()]);
    Schedule::new(Settings { explorer, ..shared.settings.clone() }, shared.seed + nth, Vec::new())
}

impl Strategy for Stratified {
    /// Always has a schedule: an empty stratum falls back on the one below, and finally on a new seed.
    fn next(&mut self, shared: &mut Shared) -> Option<Schedule> {
        let sample = (1..=self.next_stratum(shared)).rev().find_map(|delays| self.sample(shared, delays));
        Some(sample.unwrap_or_else(|| with_new_seed(shared)))
    }

    fn learn(&mut self, shared: &mut Shared, schedule: &Schedule, execution: &Execution) {
        // A sweep counts as a turn, so the places that the sweep has missed are next.
        for swept in &execution.swept {
            if let Some(place) = self.strata.get_mut(&1).and_then(|places| places.get_mut(swept)) {
                place.pass += place.stride;
            }
        }
        if !schedule.sweep.is_empty() {
            return;
        }
        let (base, random) = (Rc::new(schedule.clone()), self.evictions.draw());
        for candidate in execution.candidates.iter().filter(|candidate| (candidate.after as u32) < shared.max_delays) {
            let places = self.strata.entry(candidate.after as u32 + 1).or_default();
            let index = places.len() as u64;
            let place = places.entry(candidate.place).or_insert_with(|| Place::new(index, candidate));
            if place.offers.len() == OFFERS_MAX {
                place.offers.swap_remove(mix(random, place.index) as usize % OFFERS_MAX);
            }
            place.offers.push((Rc::clone(&base), candidate.deviation.clone()));
        }
    }
}
