//! What a strategy is, and the state that the strategies of one search share.

use crate::{
    driver::{budget::Budget, seen::Seen, shares::SIDE_SEARCH_SHARE},
    execution::{Execution, Outcome},
    search::allowance::{self, Allowance},
};
use delay_sim::wire::{
    Candidate, Deviation, End, Explorer, Fact, Fault, REQUEST, Relevance, Schedule, Settings, Switch, WITHIN_CALL,
    delay, mix,
};
use std::collections::{BTreeMap, BTreeSet};

/// The maximum number of delays in a sample, unless the user sets `--max-delays`.
const DEFAULT_DELAYS_MAX: u32 = 3;

/// The seeds for a test that races, or that has a `select!` or a hash map. Any other test gets at most one seed for each explorer.
pub(super) const SEEDS_MIN: u64 = 32;

/// The seeds for a test that draws random numbers. They show what happens one time in 100 with 99 % probability: 0.99^460 < 0.01.
const SEEDS_WITH_RANDOM_NUMBERS: u64 = 460;

/// Each new place adds to the samples that a default search takes: this many for each unit of its weight, and for each of its steps.
const SAMPLES_PER_WEIGHT: u32 = 3;
const SAMPLES_PER_STEP: u32 = 8;

/// A search that has completed its highest bound and tried its seeds stops sampling after this much work. Only deeper schedules are left.
const SAMPLING_WORK_BEYOND_BOUND: u64 = allowance::WORK_MAX / 4;

/// After this much work, untried places no longer wait for samples. A short test has tried most of them by then.
const WORK_BEFORE_HURRY: u64 = 500_000;

/// The highest bound that a search completes. With a third delay, two delays of one task can differ from one even if nothing
/// between them races, so the simulator's branches would be incomplete.
pub(super) const BOUND_MAX: u32 = 2;

/// One way to choose schedules.
pub(super) trait Strategy {
    /// A schedule that has not run yet, or `None` to leave this turn to the next strategy.
    fn next(&mut self, shared: &mut Shared) -> Option<Schedule>;

    /// Learns from the execution of the latest schedule, whichever strategy has chosen that schedule.
    fn learn(&mut self, shared: &mut Shared, schedule: &Schedule, execution: &Execution);
}

/// All schedules with up to some number of delays have run, for the default explorer and seed.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct CompleteBound {
    pub(crate) delays: usize,
    /// How many schedules that took.
    pub(crate) schedules: u64,
}

/// What a search has covered so far. The result of the test quotes these numbers.
#[derive(Default, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub(crate) struct Coverage {
    pub(crate) schedules: u64,
    /// The maximum number of deviations in one schedule.
    pub(crate) most_delays: usize,
    /// The places in the code at which some execution has offered a deviation.
    pub(crate) places: BTreeSet<u64>,
    /// The places that have had a deviation.
    pub(crate) tried: BTreeSet<u64>,
    /// The places of the default schedule, except those inside one call, and the user's lines whose races a sweep has revealed.
    /// The baseline is one deviation at each of those with [`Relevance::Baseline`].
    pub(crate) calls: Vec<Candidate>,
    /// The user has set `--max-delays 0`.
    pub(crate) allows_no_delay: bool,
    /// Two lines of the workspace's code overlap.
    pub(crate) has_overlap: bool,
    /// Some execution has slept or waited with a timeout. The default schedule need not have, if its receiver never had to wait.
    pub(crate) uses_time: bool,
    /// The default schedule has not run to its end, so its places are unknown.
    pub(crate) lacks_default: bool,
    pub(crate) complete: Option<CompleteBound>,
    /// How many schedules with a single crash, or a single I/O error, have run. Others may be left, also of the baseline.
    pub(crate) faults: BTreeMap<Fault, u64>,
    /// The crash points of the default schedule, and how many of them have had a crash.
    pub(crate) crash_points: u64,
    pub(crate) tried_crash_points: u64,
    pub(crate) has_untried_faults: bool,
    pub(crate) lacks_baseline_faults: bool,
}

impl Coverage {
    pub(crate) fn baseline(&self) -> impl Iterator<Item = &Candidate> + Clone {
        self.calls.iter().filter(|candidate| candidate.relevance == Relevance::Baseline)
    }

    /// The places of the baseline that have had no deviation yet.
    pub(crate) fn untried(&self) -> impl Iterator<Item = &Candidate> + Clone {
        self.baseline().filter(|candidate| !self.tried.contains(&candidate.place))
    }

    /// The calls that have had no deviation yet, also those within dependencies.
    pub(super) fn untried_calls(&self) -> impl Iterator<Item = &Candidate> + Clone {
        self.calls.iter().filter(|candidate| !self.has_one_delay() && !self.tried.contains(&candidate.place))
    }

    fn has_one_delay(&self) -> bool {
        self.complete.is_some_and(|bound| bound.delays >= 1)
    }

    pub(crate) fn has_baseline(&self) -> bool {
        (self.has_one_delay() || self.untried().next().is_none()) && !self.lacks_baseline_faults && !self.lacks_default
    }

    /// Whether each call that races has had a deviation, also within dependencies.
    pub(crate) fn has_all_calls(&self) -> bool {
        self.has_baseline() && self.untried_calls().next().is_none()
    }
}

#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub(super) struct Shared {
    pub(super) settings: Settings,
    pub(super) explorer: Option<Explorer>,
    pub(super) seed: u64,
    pub(super) max_delays: u32,
    /// The highest alternative that a deviation may have. This limits how late a task is.
    pub(super) alternative_max: u32,
    pub(super) coverage: Coverage,
    /// The schedules with deviations that have been handed out, so that they do not run twice.
    pub(super) seen: Seen,
    /// The steps of all executions, and the fixed cost of each. Unlike time, work is the same on every machine.
    pub(super) work: u64,
    pub(super) allowance: Allowance,
    /// The first execution decides about the allowance. Otherwise the search gets the full one.
    pub(super) adapts_allowance: bool,
    has_default_budget: bool,
    /// The work until the baseline was complete. It does not count against the allowance of a slow test.
    baseline_work: u64,
    /// The clock says that the baseline is urgent. Work alone misses what a test computes between its steps.
    pub(super) is_short_of_time: bool,
    /// The search has used its part of a suite's work.
    pub(super) is_short_of_work: bool,
    /// Some execution has offered a delay, and not only faults and other choices.
    pub(super) has_delays: bool,
    /// How many schedules the bounded strategy and that for faults have chosen. These do not count as samples.
    pub(super) bounded_schedules: u64,
    /// The same for the guided strategy.
    pub(super) guided_schedules: u64,
    pub(super) seeds_tried: u64,
    seeds_wanted: u64,
    /// How many samples a default search takes.
    pub(super) samples_wanted: u64,
    /// Another seed gives other random numbers, or other branches of a `select!`.
    pub(super) depends_on_seed: bool,
}

impl Shared {
    pub(super) fn new(settings: Settings, budget: &Budget) -> Self {
        Self {
            settings,
            explorer: budget.explorer,
            seed: budget.seed,
            max_delays: budget.max_delays.unwrap_or(DEFAULT_DELAYS_MAX),
            alternative_max: u32::MAX,
            coverage: Coverage { allows_no_delay: budget.max_delays == Some(0), ..Coverage::default() },
            seen: Seen::default(),
            work: 0,
            allowance: Allowance::FULL,
            adapts_allowance: false,
            has_default_budget: budget.is_default(),
            baseline_work: 0,
            is_short_of_time: false,
            is_short_of_work: false,
            has_delays: false,
            bounded_schedules: 0,
            guided_schedules: 0,
            seeds_tried: 0,
            seeds_wanted: 1,
            samples_wanted: SEEDS_MIN,
            depends_on_seed: false,
        }
    }

    /// The default schedule, with `deviations`.
    pub(super) fn default_with(&self, deviations: Vec<Deviation>) -> Schedule {
        let settings = Settings { explorer: self.explorer.unwrap_or(Explorer::ALL[0]), ..self.settings.clone() };
        Schedule::new(settings, self.seed, deviations)
    }

    /// `deviation`, with no more lateness than this search allows.
    pub(super) fn capped(&self, deviation: Deviation) -> Deviation {
        Deviation { alternative: deviation.alternative.min(self.alternative_max), ..deviation }
    }

    pub(super) fn samples(&self) -> u64 {
        self.coverage.schedules - self.bounded_schedules - self.guided_schedules
    }

    pub(super) fn has_tried_seeds(&self) -> bool {
        self.seeds_tried >= self.seeds_wanted
    }

    /// Whether a default search has taken all its samples.
    pub(super) fn is_sampling_done(&self) -> bool {
        let has_highest_bound = self.coverage.complete.is_some_and(|bound| bound.delays >= BOUND_MAX as usize);
        let has_enough = self.samples() >= self.samples_wanted
            || has_highest_bound && self.work >= SAMPLING_WORK_BEYOND_BOUND / self.divisor();
        has_enough && self.has_tried_seeds() || self.is_work_spent()
    }

    /// Whether a default search has done the most work that it spends on samples.
    pub(super) fn is_work_spent(&self) -> bool {
        self.allowance.is_spent(self.work - self.baseline_work, self.divisor())
    }

    /// Whether the default search of a quick test goes on for calls that have had no deviation. A side search gets the whole allowance for those.
    pub(super) fn owes_calls(&self) -> bool {
        self.allowance.is_quick && !self.coverage.has_all_calls() && self.work < self.allowance.work
    }

    /// Whether the untried places can no longer be left to samples.
    pub(super) fn is_in_a_hurry(&self) -> bool {
        self.is_short_of_work && !self.coverage.has_baseline()
            || self.is_short_of_time
            || !self.allowance.is_quick
            || self.work >= WORK_BEFORE_HURRY
    }

    /// Ends the latest turn, in which all strategies have learnt.
    pub(super) fn end_turn(&mut self, had_baseline: bool) {
        if !had_baseline && !self.allowance.is_quick {
            self.baseline_work = self.work;
        }
    }

    /// This search gets one part in so many of the usual samples and work.
    pub(super) fn divisor(&self) -> u64 {
        if self.is_side_search() { SIDE_SEARCH_SHARE.into() } else { 1 }
    }

    /// Whether this is the search with a late task or the one with forced yields.
    pub(super) fn is_side_search(&self) -> bool {
        self.settings.has_lateness() || self.settings.has(Switch::Yields)
    }

    /// Counts the latest execution, and the places that it has offered.
    pub(super) fn record(&mut self, schedule: &Schedule, execution: &Execution) {
        self.work += execution.work();
        self.coverage.has_overlap |= execution.has(Fact::Overlaps);
        self.coverage.uses_time |= execution.has(Fact::UsesTime);
        // An accepted finding ends a sweep before the test can notice what the other delays have done.
        self.coverage.tried.extend(execution.swept.iter().filter(|_| execution.outcome != Outcome::Accepted));
        self.coverage.most_delays = self.coverage.most_delays.max(execution.resolved(schedule).deviations.len());
        self.depends_on_seed |= execution.has(Fact::Draws) || execution.has(Fact::Selects);
        self.has_delays |= execution.candidates.iter().any(|candidate| !candidate.is_choice);
        if execution.has(Fact::Draws) && !self.is_side_search() {
            self.seeds_wanted = SEEDS_WITH_RANDOM_NUMBERS;
        } else if self.has_delays
            || execution.has(Fact::Selects)
            || execution.depends_on_seed() && !self.is_side_search()
        {
            self.seeds_wanted = self.seeds_wanted.max(SEEDS_MIN);
        } else if execution.has(Fact::HasOrders) {
            self.seeds_wanted = self.seeds_wanted.max(Explorer::ALL.len() as u64);
        }
        if !schedule.sweep.is_empty() {
            let Coverage { places, calls, .. } = &mut self.coverage;
            return calls.extend(execution.candidates.iter().filter(|it| places.insert(it.place)).cloned());
        }
        for candidate in &execution.candidates {
            let Candidate { place, weight, steps, after, deviation, relevance, is_choice: _, step: _ } = candidate;
            let delays = *after as u32 + 1;
            // With `--max-delays 0` the places still count, so that the result can say that none was tried.
            if delays <= self.max_delays.max(1) && self.coverage.places.insert(*place) {
                let samples = SAMPLES_PER_WEIGHT * weight + SAMPLES_PER_STEP * steps;
                self.samples_wanted += u64::from(samples).div_ceil(self.divisor());
            }
            // A line at which all tasks can be held is also offered as an ordinary place.
            let is_call =
                *weight > WITHIN_CALL && deviation.alternative != delay::ALL || *relevance == Relevance::Baseline;
            if self.coverage.schedules == 1 && is_call && delays <= self.max_delays {
                self.coverage.calls.push(candidate.clone());
            }
        }
        if self.coverage.schedules == 1 {
            self.coverage.lacks_default = execution.end == End::TimedOut;
            if self.adapts_allowance {
                self.allowance = Allowance::new(execution, &self.settings, self.has_default_budget);
            }
            // Time may run out with a real server. So its requests come first, and those of the set-up no sooner than others.
            let (seed, mut indices) = (self.seed, 0..);
            let rank =
                |it: &Candidate| indices.next().filter(|_| it.weight == REQUEST).map_or(u64::MAX, |at| mix(seed, at));
            self.coverage.calls.sort_by_cached_key(rank);
        } else {
            self.allowance.revise(execution);
        }
    }
}
