//! Chooses the next schedule: stratified sampling by the number of delays (Desai et al., Figure 7), and within that by place in the code.
//!
//! An execution has thousands of steps, but most repeat a few hundred places. Spreading delays over places instead of steps gives a
//! line that runs once the same chance as one in a loop. A schedule extends one that has run by a deviation that this has offered.
//!
//! A long test cannot afford a schedule for each place. It gets *sweeps*: schedules that delay once at every place that is left.
//! A short one also gets all schedules up to a bound, in turn with the samples.

use super::{bound::Bound, budget::Budget, execution::Execution, late};
use delay_sim::wire::{Candidate, Deviation, Explorer, Fact, Schedule, Settings, Visit, WITHIN_CALL, delay, mix};
use std::{
    collections::{BTreeMap, BTreeSet, HashSet},
    rc::Rc,
};

/// Numbers of delays, in turn; the last stands for all larger ones too.
const STRATA: [u32; 8] = [1, 1, 0, 1, 2, 1, 2, 3];

const DELAYS: u32 = 3;

/// Seeds to try even if nothing races: `select!` and random numbers depend on them.
const SEEDS_MIN: u64 = 32;

/// The same for a test that draws random numbers. They show what happens one time in a hundred, 99 times in 100.
const SEEDS_WITH_DRAWS: u64 = 460;

/// How many samples a default search takes for each unit of weight, and for each step that can be delayed.
const SAMPLES_PER_WEIGHT: u32 = 3;
const SAMPLES_PER_STEP: u32 = 8;

/// Work is counted in steps, so that a search ends at the same schedule on every machine. This many stand for starting a process.
const PROCESS_WORK: u64 = 4_000;

/// After this much work a default search takes no more samples, if it has its claim; and a first look in any case.
const WORK_ENOUGH: u64 = 8_000_000;
const WORK_FIRST_LOOK: u64 = 250_000;

/// From this much work on, the places that have had no delay get sweeps.
const WORK_SWEEP: u64 = 500_000;

/// A bound is worked on if what is left of it takes at most this much, or a quarter of the work so far.
const WORK_BOUND: u64 = 3_000_000;

/// Samples find most bugs sooner, so this many come before the bound.
const SAMPLES_FIRST: u64 = 32;

/// Untried schedules that are kept for a place and a number of delays.
const WAITING_MAX: usize = 8;

struct Place {
    /// How many were known before it. Lots go by this, since its key differs from build to build.
    rank: u64,
    /// Grows with each try, the slower the more weight it has.
    turn: u32,
    stride: u32,
    waiting: Vec<(Rc<Schedule>, Deviation)>,
}

impl Place {
    fn new(rank: u64, weight: u32, steps: u32) -> Self {
        // A place in a loop has more schedules to offer.
        let stride = 1024 / (weight * (steps.ilog2() + 2));
        // Even the lightest place has its first try before the heaviest has had many.
        Self { rank, turn: 64 / weight, stride, waiting: Vec::new() }
    }
}

/// When the schedules of the bound run.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Pace {
    Never,
    InTurn,
    First,
}

pub(super) struct Sampler {
    settings: Settings,
    explorer: Option<Explorer>,
    seed: u64,
    max_delays: u32,
    /// It takes one part in so many of the usual samples.
    share: u64,
    /// The highest alternative of a late task.
    latest: u32,
    /// How many sweeps there were, unless there are to be no more.
    sweeps: Option<u64>,
    /// By the number of delays.
    strata: BTreeMap<u32, BTreeMap<u64, Place>>,
    seen: HashSet<Schedule>,
    seeds: u64,
    seeds_wanted: u64,
    quota: u64,
    work: u64,
    /// The places of the default schedule, but for those within a call.
    first: Vec<Candidate>,
    /// Time is running out. Work does not show what a test computes between its steps.
    pub(super) is_late: bool,
    /// All schedules so far, and those of them that the bound has asked for.
    pub(super) samples: u64,
    proving: u64,
    pub(super) bound: Bound,
    pace: Pace,
    /// The schedule that is running is the bound's.
    pub(super) is_proving: bool,
    /// Other seeds give other branches of `select!`, or other numbers.
    has_luck: bool,
    pub(super) most_delays: usize,
    pub(super) places: BTreeSet<u64>,
    pub(super) tried: BTreeSet<u64>,
}

impl Sampler {
    pub(super) fn new(settings: Settings, &Budget { explorer, seed, max_delays, .. }: &Budget) -> Self {
        let (strata, seen, places, tried) = Default::default();
        Self {
            sweeps: (max_delays.is_none() && !settings.has_lateness()).then_some(0),
            share: if settings.has_lateness() { late::SHARE.into() } else { 1 },
            latest: u32::MAX,
            settings,
            explorer,
            seed,
            max_delays: max_delays.unwrap_or(DELAYS),
            strata,
            seen,
            seeds: 0,
            seeds_wanted: SEEDS_MIN,
            quota: SEEDS_MIN,
            work: 0,
            first: Vec::new(),
            is_late: false,
            samples: 0,
            proving: 0,
            bound: Bound::new(max_delays.unwrap_or(DELAYS)),
            pace: Pace::Never,
            is_proving: false,
            has_luck: false,
            most_delays: 0,
            places,
            tried,
        }
    }

    pub(super) fn proving(self, pace: Pace) -> Self {
        Self { pace, ..self }
    }

    pub(super) fn late_by_at_most(self, milliseconds: u32) -> Self {
        Self { latest: delay::LATE + milliseconds, ..self }
    }

    /// A schedule that has not run yet. The first is the default one.
    pub(super) fn next(&mut self) -> Schedule {
        let schedule = self.sweep().or_else(|| self.prove()).unwrap_or_else(|| self.sample());
        self.is_proving |= self.samples == 0;
        self.samples += 1;
        schedule
    }

    fn sampled(&self) -> u64 {
        self.samples - self.proving
    }

    fn default_with(&self, deviations: Vec<Deviation>) -> Schedule {
        let settings = Settings { explorer: self.explorer.unwrap_or(Explorer::ALL[0]), ..self.settings.clone() };
        Schedule::new(settings, self.seed, deviations)
    }

    fn can_prove_more(&self) -> bool {
        self.bound.left().is_some_and(|left| match self.pace {
            Pace::Never => false,
            Pace::InTurn => left * (self.work / self.samples) <= WORK_BOUND.max(self.work / 4),
            Pace::First => true,
        })
    }

    fn prove(&mut self) -> Option<Schedule> {
        let has_turn = self.samples >= SAMPLES_FIRST && self.samples.is_multiple_of(3) && self.has_tried_all();
        self.is_proving = (self.pace == Pace::First || has_turn || self.has_sampled()) && self.can_prove_more();
        let deviations = self.is_proving.then(|| self.bound.next())??;
        let schedule = self.default_with(deviations);
        self.proving += 1;
        self.seen.insert(schedule.clone());
        Some(schedule)
    }

    fn sweep(&mut self) -> Option<Schedule> {
        let nth = self.sweeps.filter(|_| (self.work >= WORK_SWEEP || self.is_late) && !self.has_tried_all())?;
        // Delays change how often a place is passed, so later sweeps come earlier.
        let visit = |(&Candidate { place, steps, .. }, rank): (&Candidate, u64)| Visit {
            place,
            nth: 1 + self.draw(rank) as u32 % (steps >> (1 + 4 * nth).min(31)).max(1),
        };
        let left = self.first.iter().filter(|it| !self.tried.contains(&it.place));
        // Short reads come last and alone, or a race might be taken to need one.
        let is_choice = left.clone().all(|it| it.is_choice);
        let sweep = left.filter(|it| it.is_choice == is_choice).zip(0..).map(visit).collect();
        Some(Schedule { sweep, ..self.default_with(Vec::new()) })
    }

    /// The `schedule` that has just run, with the deviations that its sweep came to in place of that.
    pub(super) fn settle(&mut self, mut schedule: Schedule, execution: &Execution) -> Schedule {
        let sweep = std::mem::take(&mut schedule.sweep);
        if !sweep.is_empty() {
            schedule.deviations = execution.taken.iter().map(|taken| taken.deviation.clone()).collect();
            let may_find_more = !execution.swept.is_empty() || sweep.iter().any(|visit| visit.nth > 1);
            self.sweeps = self.sweeps.filter(|_| may_find_more).map(|sweeps| sweeps + 1);
        }
        for swept in &execution.swept {
            self.tried.insert(*swept);
            // Those that the sweep has missed are next.
            if let Some(place) = self.strata.get_mut(&1).and_then(|places| places.get_mut(swept)) {
                place.turn += place.stride;
            }
        }
        self.most_delays = self.most_delays.max(schedule.deviations.len());
        schedule
    }

    fn sample(&mut self) -> Schedule {
        let delays = match STRATA[self.sampled() as usize % STRATA.len()] {
            // A large program gets few samples, and a new seed changes more than a delay.
            _ if self.seeds < SEEDS_MIN && self.sampled().is_multiple_of(3) => 0,
            _ if self.seeds < SEEDS_MIN => 1,
            _ if self.sampled() >= self.quota && !self.has_tried_seeds() => 0,
            3 => 3 + self.draw(0) as u32 % (self.strata.len() as u32).saturating_sub(2).max(1),
            delays => delays,
        };
        (1..=delays).rev().find_map(|delays| self.extend(delays)).unwrap_or_else(|| self.reseed())
    }

    fn draw(&self, salt: u64) -> u64 {
        mix(mix(self.seed, self.samples), salt)
    }

    fn reseed(&mut self) -> Schedule {
        let explorer = self.explorer.unwrap_or(Explorer::ALL[self.seeds as usize % Explorer::ALL.len()]);
        let seed = self.seed + self.seeds;
        self.seeds += 1;
        Schedule::new(Settings { explorer, ..self.settings.clone() }, seed, Vec::new())
    }

    fn extend(&mut self, delays: u32) -> Option<Schedule> {
        let lot = self.draw(0);
        loop {
            let open = self.strata.get_mut(&delays)?.iter_mut().filter(|(_, place)| !place.waiting.is_empty());
            let (key, place) = open.min_by_key(|(_, place)| (place.turn, mix(lot, place.rank)))?;
            let (base, deviation) = place.waiting.swap_remove(lot as usize % place.waiting.len());
            let mut schedule = Schedule::clone(&base);
            schedule.deviations.truncate(delays as usize - 1);
            schedule.deviations.push(Deviation { alternative: deviation.alternative.min(self.latest), ..deviation });
            if self.seen.insert(schedule.clone()) {
                place.turn += place.stride;
                self.tried.insert(*key);
                return Some(schedule);
            }
        }
    }

    /// Takes what the execution of `schedule` offers.
    pub(super) fn learn(&mut self, schedule: &Schedule, execution: &Execution) {
        self.work += PROCESS_WORK + u64::from(execution.totals.steps);
        if std::mem::take(&mut self.is_proving) {
            self.bound.learn(schedule, execution);
        }
        self.has_luck |= execution.has(Fact::Draws) || execution.has(Fact::Selects);
        if execution.has(Fact::Draws) && !self.settings.has_lateness() {
            self.seeds_wanted = SEEDS_WITH_DRAWS;
        }
        // A sweep would spend its delays on the set-up.
        self.sweeps = self.sweeps.filter(|_| !execution.has(Fact::SkipsSetUp));
        let base = Rc::new(schedule.clone());
        for candidate @ &Candidate { place: key, weight, steps, after, ref deviation, .. } in &execution.candidates {
            let delays = after as u32 + 1;
            if delays <= self.max_delays.max(1) && self.places.insert(key) {
                self.quota += u64::from(SAMPLES_PER_WEIGHT * weight + SAMPLES_PER_STEP * steps).div_ceil(self.share);
            }
            if delays <= self.max_delays {
                // The line at which a crowd can be held is a place already.
                let is_call = weight > WITHIN_CALL && deviation.alternative != delay::ALL;
                self.first.extend((self.samples == 1 && is_call).then(|| candidate.clone()));
                let (lot, places) = (self.draw(1), self.strata.entry(delays).or_default());
                let rank = places.len() as u64;
                let place = places.entry(key).or_insert_with(|| Place::new(rank, weight, steps));
                if place.waiting.len() == WAITING_MAX {
                    place.waiting.swap_remove(mix(lot, place.rank) as usize % WAITING_MAX);
                }
                place.waiting.push((Rc::clone(&base), deviation.clone()));
            }
        }
    }

    /// Whether each place of the default schedule has had a delay.
    pub(super) fn has_tried_all(&self) -> bool {
        matches!(self.bound.complete, Some((1.., _))) || self.first.iter().all(|it| self.tried.contains(&it.place))
    }

    pub(super) fn has_tried_none(&self) -> bool {
        !self.places.is_empty() && self.most_delays == 0
    }

    fn has_tried_seeds(&self) -> bool {
        self.seeds >= self.seeds_wanted
    }

    fn has_sampled(&self) -> bool {
        self.sampled() >= self.quota && self.has_tried_seeds() || self.work >= WORK_ENOUGH / self.share
    }

    /// Whether no further delay can make a difference, and other seeds have had their chance.
    pub(super) fn has_nothing_left(&self) -> bool {
        let has_no_delays = self.places.is_empty() && !self.can_prove_more();
        if self.settings.has_lateness() {
            return has_no_delays && self.seeds >= Explorer::ALL.len() as u64;
        }
        self.has_tried_seeds() && (has_no_delays || self.bound.is_exhausted() && !self.has_luck && self.has_sampled())
    }

    pub(super) fn has_enough(&self) -> bool {
        self.has_sampled() && !self.can_prove_more() && (self.has_tried_all() || self.settings.has_lateness())
    }

    pub(super) fn has_had_a_look(&self) -> bool {
        self.work >= WORK_FIRST_LOOK
    }
}
