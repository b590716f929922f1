//! SES from its start to its end: in one go, or in turns between which other searches run.
//!
//! A search that refutes one of its assumptions starts again here, with what its live execution has learnt.
//!
//! A search that pauses keeps its stack and its cache. It ends its live execution, because two executions could meet in
//! the program's statics. When a turn is measured, a learned step counts as a fraction of a live one.
//!
//! With `deterministic`, a search that fails is repeated with one worker. The alternative, a barrier at each level and
//! an ordered merge, would slow every search for the sake of those that fail.
//!
//! Invariant: with one worker, a search that pauses visits the same states in the same order as one that does not.

use super::{
    frontier::Frontier,
    halt::Halt,
    ses::{Search, no_exchange},
    visited::{Nothing, Pairs, States, Visited},
    window::Cuts,
    worker::Worker,
};
use crate::{
    any::AnyExplorer,
    search::{
        budget::Budget,
        context::{Context, Outcome, Program},
        sampling::parallel::locked,
        saved::Keep,
    },
};
use delay_core::live::{Effort, Live};
use delay_formats::{
    coverage::Coverage,
    settings::{Cache, Settings, splits::Key},
    verdict::{Conclusion::Finished, Stop},
};

/// SES with any kind of cache.
pub(crate) trait Resumable<'s> {
    /// Searches for about so many live steps. Returns the outcome if the search is over; it cannot go on then.
    fn run(&mut self, budget: &Budget<'s>, steps: u64) -> Option<Outcome>;
    /// The estimated work so far, in live steps.
    fn steps(&self) -> u64;
    /// What a search that has paused has covered. The frontier is not counted.
    fn coverage(&mut self) -> Coverage;
    /// Where it has cut executions, if it has a window.
    fn cuts(&mut self) -> Option<&mut Cuts>;
}

/// Prepares a search that can pause. With `cuts`, `max_steps` is its window.
pub(crate) fn start<'s, 'b: 's>(
    program: Program<'b>,
    explorer: &AnyExplorer,
    settings: &Settings,
    cuts: Option<Cuts>,
) -> Box<dyn Resumable<'s> + 's> {
    match settings.cache {
        Cache::State => Box::new(Ses::<States>::new(program, explorer, settings, None, cuts)),
        Cache::StateExplorer => Box::new(Ses::<Pairs>::new(program, explorer, settings, None, cuts)),
        Cache::Off => Box::new(Ses::<Nothing>::new(program, explorer, settings, None, cuts)),
    }
}

/// Runs SES to its end, and hands out what is left in the frontiers.
pub(in crate::search) fn search(context: &Context<'_, '_>, keep: &Keep<'_>) -> (Outcome, Vec<Frontier>) {
    let Context { program, explorer, settings, ref budget } = *context;
    let run = |settings: &Settings, keep| match settings.cache {
        Cache::State => Ses::<States>::new(program, explorer, settings, keep, None).run_to_end(budget),
        Cache::StateExplorer => Ses::<Pairs>::new(program, explorer, settings, keep, None).run_to_end(budget),
        Cache::Off => Ses::<Nothing>::new(program, explorer, settings, keep, None).run_to_end(budget),
    };
    let first = run(settings, Some(keep));
    if !settings.deterministic || settings.jobs <= 1 || first.0.stop.is_open() {
        return first;
    }
    // Which failure several threads find first depends on their speed. The time may be up before one thread finds any.
    Some(run(&Settings { jobs: 1, ..*settings }, None)).filter(|again| !again.0.stop.is_open()).unwrap_or(first)
}

/// One search, over all its attempts.
struct Ses<'s, 'b, V: Visited> {
    program: Program<'b>,
    explorer: AnyExplorer,
    settings: Settings,
    keep: Option<&'s Keep<'s>>,
    /// Why copies of a task are told apart, if they are.
    apart: Option<&'static str>,
    /// The places without movers; `None` for all places.
    racy: Option<Vec<Key>>,
    /// The attempt that has paused.
    attempt: Option<(Search<'s, 'b, V>, Worker<'s, 'b>)>,
    /// What the last attempt has left to the next.
    live: Option<Box<Live<'b>>>,
    cuts: Option<Cuts>,
    /// The work of the attempts that are over, and the states of the present one that were reported to the body.
    steps: u64,
    reported_states: u64,
}

impl<'s, 'b, V: Visited> Ses<'s, 'b, V> {
    fn new(
        program: Program<'b>,
        explorer: &AnyExplorer,
        settings: &Settings,
        keep: Option<&'s Keep<'s>>,
        cuts: Option<Cuts>,
    ) -> Self {
        Self {
            apart: no_exchange(&program.options, settings, keep),
            racy: settings.plan.movers.then(Vec::new),
            program,
            explorer: explorer.clone(),
            settings: *settings,
            keep,
            attempt: None,
            live: None,
            cuts,
            steps: 0,
            reported_states: 0,
        }
    }

    fn run_to_end(mut self, budget: &Budget<'s>) -> (Outcome, Vec<Frontier>) {
        loop {
            if let Some(ended) = self.advance(budget, u64::MAX) {
                return ended;
            }
        }
    }

    /// The error has the coverage of a saved search that does not fit into the memory.
    fn begin(&mut self, budget: &Budget<'s>) -> Result<(Search<'s, 'b, V>, Worker<'s, 'b>), Box<Coverage>> {
        let mut search = Search::<V>::new(self.program, &self.settings, budget);
        search.apart = self.apart;
        search.racy.clone_from(&self.racy);
        locked(&search.seen_racy).clone_from(&self.racy);
        self.keep.and_then(Keep::position).map_or(Ok(()), |saved| search.take_up(saved))?;
        let live = self.live.take().unwrap_or_else(|| Box::new(self.program.live()));
        let mut worker = search.worker(live, &self.explorer, self.cuts.as_ref().map(|_| Cuts::default()));
        (worker.keep, self.reported_states) = (self.keep, 0);
        Ok((search, worker))
    }

    /// Runs the present attempt until it pauses or ends. Returns none unless the whole search is over.
    fn advance(&mut self, budget: &Budget<'s>, steps: u64) -> Option<(Outcome, Vec<Frontier>)> {
        let budget = budget.for_states();
        let (mut search, mut worker) = match self.attempt.take().map_or_else(|| self.begin(&budget), Ok) {
            Ok(attempt) => attempt,
            // What was saved stays as it is.
            Err(coverage) => return Some((Outcome { coverage: *coverage, stop: Stop::Memory.into() }, Vec::new())),
        };
        search.budget = budget;
        worker.begin_turn(&budget, steps);
        let stop = search.run(&mut worker, &self.explorer);
        let states = V::of(&search.visited).count();
        let new_states = states.saturating_sub(std::mem::replace(&mut self.reported_states, states));
        self.program.body.count(Effort { states: new_states, ..Effort::default() });
        if stop == Err(Halt::Pause) {
            worker.trail.walk.suspend();
            self.attempt = Some((search, worker));
            return None;
        }
        (self.steps, self.cuts) = (self.steps + worker.steps(), worker.cuts.take());
        let mut live = worker.trail.walk.into_live();
        let Ok(stop) = stop else {
            assert!(stop == Err(Halt::Refuted), "a search ends with {stop:?}");
            live.without_learning(Live::tear_down);
            self.live = Some(live);
            self.weaken(&search);
            return None;
        };
        if matches!(&stop, Finished(stop) if stop.is_open()) {
            let coverage = locked(&search.coverage).clone();
            search.save(self.keep, coverage, live.names());
        }
        Some(search.outcome(stop))
    }

    /// Gives up the assumption that an attempt has refuted.
    fn weaken(&mut self, search: &Search<'s, 'b, V>) {
        let seen_apart = locked(&search.seen_apart).take();
        self.racy = locked(&search.seen_racy).take();
        if self.racy != search.racy {
            return;
        }
        match seen_apart.filter(|_| self.apart.is_none()) {
            Some(why) => self.apart = Some(why),
            // States have to be told apart more finely, which one worker cannot pass on to the others.
            None => self.settings.jobs = 1,
        }
    }
}

impl<'s, V: Visited> Resumable<'s> for Ses<'s, '_, V> {
    fn run(&mut self, budget: &Budget<'s>, steps: u64) -> Option<Outcome> {
        self.advance(budget, steps).map(|(outcome, _)| outcome)
    }

    fn steps(&self) -> u64 {
        self.steps + self.attempt.as_ref().map_or(0, |(_, worker)| worker.steps())
    }

    fn coverage(&mut self) -> Coverage {
        let Some((search, worker)) = &mut self.attempt else { return Coverage::new(&self.settings) };
        let mut coverage = search.so_far(worker);
        coverage.states = V::of(&search.visited).count();
        coverage
    }

    fn cuts(&mut self) -> Option<&mut Cuts> {
        self.attempt.as_mut().map_or(self.cuts.as_mut(), |(_, worker)| worker.cuts.as_mut())
    }
}
