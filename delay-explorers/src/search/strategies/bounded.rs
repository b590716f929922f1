//! Every schedule with few delays, up to a virtual time: the exhaustive part of the claim for a program that cannot be searched whole.
//!
//! SES runs in several *windows*, which cut executions after different numbers of steps. A long window gets to few delays, a short one to many.
//! If a window has completed d delays, and no execution with up to d delays was cut before time T, then all of them are covered up to T.
//!
//! This search needs a finer cache than the exhaustive strategy. What a delay costs depends on the explorer's state,
//! and how much of a state's future fits into a window depends on its clock and its depth. A `horizon` could not
//! replace the windows, because it removes timers from the choices and so changes what a delay is.
//!
//! Invariants:
//! - Two executions are merged only if their states, explorers, clocks and numbers of steps are equal.
//! - Splits change what a delay is. A bound counts only if it is covered both without them and with all that the program needs.

use super::{
    Ended, Strategy, Turn,
    shared::{Grain, Shared, steps_of},
};
use crate::search::{
    context::{Outcome, Program},
    execution::driven::{Driven, Position},
    exhaustive::{
        turns::{self, Resumable},
        window::Cuts,
    },
};
use delay_formats::{
    coverage::{self, Coverage, Totals},
    limits::WARM_UP_STEPS_MAX,
    settings::{Cache, Delta, Settings},
    verdict::{Conclusion, Stop},
};

/// The lengths of the windows. A program that ends has a last one of `max_steps`.
const LENGTHS: [u32; 4] = [64, 256, 1_024, 4_096];

/// The delays at which a search that may end early has nothing left to do, unless the test sets `max_delays`.
const DELAYS_MAX: u32 = 8;

/// Each window gets one part in so many of the cache.
const CACHE_PARTS: u64 = 16;

/// After the lead has completed `max_delays`, this search goes on to so many times the lead's steps, and the minimum, to cover that bound exactly.
const CLOSING_FACTOR: u64 = 8;
const CLOSING_MIN: u64 = 1 << 18;

/// See the module.
pub(super) struct Bounded<'s, 'b> {
    windows: Vec<Window<'s, 'b>>,
    /// The lengths that have no window yet, the next one last. It gets one when the window before it has cut an execution.
    lengths: Vec<u32>,
    settings: Settings,
}

/// One search, of executions up to a length.
struct Window<'s, 'b> {
    length: u32,
    /// The program as other strategies run it, with the test's `max_steps`.
    program: Program<'b>,
    /// True if the window runs with the splits that the search without splits has lacked.
    is_split: bool,
    search: Box<dyn Resumable<'s> + 's>,
    coverage: Coverage,
    /// How the search has ended.
    stop: Option<Stop>,
    steps: u64,
}

impl<'s, 'b: 's> Bounded<'s, 'b> {
    pub(super) fn new(shared: &Shared<'s, 'b>) -> Self {
        let (facts, max_steps) = (shared.facts, shared.program.options.max_steps);
        let shortest = if facts.default_steps < WARM_UP_STEPS_MAX.min(max_steps) { facts.default_steps } else { 0 };
        let mut lengths: Vec<u32> =
            LENGTHS.into_iter().filter(|length| (shortest..max_steps).contains(length)).collect();
        lengths.extend((!facts.is_endless || max_steps <= LENGTHS[LENGTHS.len() - 1]).then_some(max_steps));
        lengths.reverse();
        let settings = Settings {
            cache: if shared.settings.cache == Cache::Off { Cache::Off } else { Cache::StateExplorer },
            max_delays: shared.settings.max_delays.or(facts.may_end_early.then_some(DELAYS_MAX)),
            delta: Delta::Rising,
            jobs: 1,
            ..shared.settings.with_movers(false)
        };
        Self { windows: Vec::new(), lengths, settings }
    }

    fn open(&self, length: u32, grain: Grain, shared: &mut Shared<'s, 'b>) -> Window<'s, 'b> {
        let program = shared.program_of(grain);
        let mut cut = program;
        cut.options.max_steps = length;
        let search = turns::start(cut, &shared.explorer, &self.settings, Some(Cuts::default()));
        // The new window takes turns with the others from now on, and does not catch up with them.
        let steps = self.windows.iter().filter(|it| it.stop.is_none()).map(|it| it.steps).min().unwrap_or(0);
        let coverage = Coverage::new(&self.settings);
        Window { length, program, is_split: grain == Grain::Racing, search, coverage, stop: None, steps }
    }

    /// Opens the windows that the present ones have shown a need for.
    fn open_further(&mut self, shared: &mut Shared<'s, 'b>) {
        let longest = self.windows.iter().map(|window| window.length).max();
        let is_cut =
            |length: u32| self.windows.iter().any(|it| it.length == length && it.coverage.longest >= length.into());
        if longest.is_none_or(is_cut)
            && let Some(length) = self.lengths.pop()
        {
            let window = self.open(length, Grain::Coarse, shared);
            self.windows.push(window);
        }
        self.windows.retain(|window| !window.is_split || !window.lacks_splits());
        let has_twin = |length| self.windows.iter().any(|window| window.is_split && window.length == length);
        let lacking = self.windows.iter().filter(|window| window.lacks_splits() && !has_twin(window.length));
        for length in lacking.map(|window| window.length).collect::<Vec<_>>() {
            let window = self.open(length, Grain::Racing, shared);
            self.windows.push(window);
        }
    }

    /// Records the bounds that the windows of one length have covered.
    fn claim(&mut self, length: u32, coverage: &mut Coverage) -> Option<()> {
        let mut windows: Vec<_> = self.windows.iter_mut().filter(|window| window.length == length).collect();
        if windows.iter().all(|it| it.lacks_splits()) || windows.iter().any(|it| !it.coverage.has_no_gaps()) {
            return None;
        }
        let completed = |window: &Window<'_, '_>| match window.stop {
            Some(Stop::Exhausted) => Some(u32::MAX),
            _ => window.coverage.completed_bound,
        };
        let covered = windows.iter().map(|window| completed(window)).min()??;
        let visited = windows.iter().filter_map(|window| window.coverage.completed_bound).max()?;
        let most = covered.min(self.settings.max_delays.unwrap_or(visited));
        for delays in (0..=most.min(visited)).chain([most]) {
            let reach = windows.iter_mut().filter_map(|window| window.search.cuts()?.reach(delays)).min();
            let counted = &windows.last()?.coverage;
            let states = counted.states_per_bound.get(delays as usize).copied().unwrap_or(counted.states);
            let steps = if reach.is_some() { length.into() } else { counted.longest };
            coverage.add_bound(coverage::Bounded { delays, states, steps, reach });
            let proved = reach.filter(|time| covered == u32::MAX && delays == most && *time > 0);
            coverage.proved = coverage.proved.max(proved.map(|time| (time, counted.states)));
        }
        Some(())
    }
}

impl<'s, 'b: 's> Window<'s, 'b> {
    fn lacks_splits(&self) -> bool {
        !self.coverage.totals.lacks.is_empty()
    }

    fn next_owing(&mut self) -> Option<Position> {
        self.search.cuts()?.owing.pop_front()
    }

    fn has_work(&mut self) -> bool {
        let has_owing = self.search.cuts().is_some_and(|cuts| !cuts.owing.is_empty());
        self.stop.is_none() || has_owing && self.stop.as_ref().is_some_and(Stop::is_end)
    }

    /// Searches for about so many steps, up to so many states.
    fn search(&mut self, shared: &mut Shared<'s, 'b>, steps: u64, states: u64) -> Result<u64, Box<Ended>> {
        let (before, mut stop) = (self.search.steps(), None);
        match self.search.run(&shared.budget.sharing_cache(CACHE_PARTS).up_to(states), steps) {
            Some(outcome) => (self.coverage, stop) = (outcome.coverage, Some(outcome.stop)),
            None => self.coverage = self.search.coverage(),
        }
        shared.coverage.met_choice |= self.coverage.met_choice;
        shared.learn(&self.program, &self.coverage.totals)?;
        self.stop = match stop {
            None => None,
            Some(Conclusion::Finished(stop)) if stop.is_open() => Some(stop),
            Some(stop) => {
                let mut coverage = self.coverage.clone();
                coverage.cache = shared.settings.cache;
                return Err(Box::new(Ended { outcome: Outcome { coverage, stop }, options: self.program.options }));
            }
        };
        Ok(self.search.steps() - before)
    }

    /// Checks executions that were cut for dead ends, for about so many steps.
    fn check_cuts(&mut self, shared: &mut Shared<'s, 'b>, steps: u64) -> Result<u64, Box<Ended>> {
        let Some(mut cut) = self.next_owing() else { return Ok(0) };
        let (mut live, mut meter) = (self.program.live(), shared.budget.meter());
        loop {
            let mut driven = Driven::begin(&mut live, &shared.explorer);
            if driven.go_to(&cut).is_some()
                && let Some(finding) = shared.detector.check(&mut driven, &shared.explorer, &mut meter, |_| true)
            {
                return Err(shared.found(&self.program, finding, &mut live));
            }
            match (steps_of(&mut live) < steps && !meter.is_spent()).then(|| self.next_owing()).flatten() {
                Some(next) => cut = next,
                None => return shared.end_turn(&self.program, &mut live, &mut Totals::default()),
            }
        }
    }
}

impl<'s, 'b: 's> Strategy<'s, 'b> for Bounded<'s, 'b> {
    fn take_turn(&mut self, shared: &mut Shared<'s, 'b>, steps: u64) -> Result<Turn, Box<Ended>> {
        // Without probes, windows only keep one long execution from using up the budget.
        if !shared.facts.has_probes && !shared.has_long_execution() {
            return Ok(Turn { steps, is_done: false });
        }
        self.open_further(shared);
        let states: u64 = self.windows.iter().map(|window| window.coverage.states).sum();
        let states_left = shared.budget.states_max().saturating_sub(states);
        let busy = self.windows.iter_mut().filter_map(|window| window.has_work().then_some(window));
        let Some(window) = busy.min_by_key(|window| window.steps).filter(|_| states_left > 0) else {
            return Ok(Turn { steps: 0, is_done: true });
        };
        let mut taken = 0;
        if window.stop.is_none() {
            taken += window.search(shared, steps, window.coverage.states.saturating_add(states_left))?;
        }
        taken += window.check_cuts(shared, steps / 2)?;
        window.steps += taken.max(1);
        let (length, stop) = (window.length, window.stop.clone());
        self.claim(length, &mut shared.coverage);
        match stop {
            Some(stop @ (Stop::Time | Stop::Interrupted)) => {
                Err(shared.end(&shared.program, stop.into(), &Totals::default()))
            }
            _ => Ok(Turn { steps: taken, is_done: false }),
        }
    }

    /// A lead that has completed `max_delays` with a cache of states may have left out schedules within that bound.
    fn is_required(&self, shared: &Shared<'s, 'b>, steps: u64) -> bool {
        let lead = shared.lead.as_ref().map(|lead| &lead.outcome).filter(|lead| lead.stop == Stop::Delays);
        lead.is_none_or(|Outcome { coverage, .. }| {
            shared.facts.has_probes
                && coverage.exact_bound().is_none()
                && steps < CLOSING_MIN + CLOSING_FACTOR * coverage.totals.steps.max(coverage.transitions)
        })
    }
}
