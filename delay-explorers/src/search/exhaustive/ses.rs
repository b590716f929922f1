//! SES: stratified exhaustive search, Figure 5 of the paper.
//!
//! A *stratum* is the part of the search with one bound on delays. In each, the workers take up the entries of the frontier and
//! search on from them within the bound (`worker.rs`); what exceeds it is the next frontier. Between two strata all workers meet.
//!
//! Workers do not share what they learn. Each has its own execution, reactions and transition cache, because these are
//! small and sharing them would add a lock or an indirection to every step. So when a worker finds that states must be
//! told apart more finely, the search restarts with one worker. Other restarts keep all workers, because a racing
//! mover, a broken symmetry, a premise or a split can be passed to each of them. [`delay_core::world::assume`] explains these
//! assumptions, and [`delay_core::learned`] the reactions.
//!
//! Invariants:
//! - The frontier is a list: without a cache two entries may share a state, and both matter. One worker takes it up in order.
//! - A state is expanded by the worker that was the first to insert it. So at exhaustion, without movers
//!   (`delay-core/src/world/state/reduction.rs`), the totals do not depend on how many workers there were, or who was faster;
//!   what was visited under each bound may.
//! - A stopped search leaves everything unvisited reachable from its frontiers.
//! - A search that is saved on its way ends a round early, and another of the same bound goes on with what is left of it. With one worker
//!   that is the same search: in the same order.

use super::{
    divide::divide,
    frontier::Frontier,
    halt::Halt,
    round::{Round, Sums},
    visited::Visited,
    window::Cuts,
    worker::Worker,
};
use crate::{
    any::AnyExplorer,
    search::{
        budget::Budget,
        context::{Outcome, Program},
        execution::cursor::Unsound,
        sampling::{parallel, parallel::locked},
        saved::Keep,
    },
};
use delay_core::{
    live::{Live, Options},
    name::Order,
    world::assume::{Copies, Races},
};
use delay_formats::{
    coverage::Coverage,
    settings::{Cache, Execution, Family, Settings, splits::Key},
    verdict::{
        Conclusion::{self, Finished},
        Stop,
    },
};
use std::{
    any::Any,
    panic::{AssertUnwindSafe, catch_unwind, resume_unwind},
    sync::{Arc, Barrier, Mutex, PoisonError},
};

/// Why copies of a task are told apart, whatever they do.
pub(super) fn no_exchange(options: &Options, settings: &Settings, keep: Option<&Keep<'_>>) -> Option<&'static str> {
    #[cfg(feature = "test-hooks")]
    if options.masked.is_some() || options.wire.is_some() {
        return Some("a test looks at other states");
    }
    if settings.cache != Cache::State {
        Some("the cache does not compare states alone (cache)")
    } else if settings.mode.family() != Family::Exhaustive {
        Some("the search samples, too (mode)")
    } else if !settings.shard.is_whole() {
        Some("the search is divided into shards, which could come to different conclusions about these tasks")
    } else if keep.is_some_and(|keep| !keep.is_nowhere()) {
        Some("a saved search does not store what is known about these tasks (checkpoint)")
    } else if options.temperature.is_some() {
        Some("the result depends on how a state was reached (temperature)")
    } else {
        None
    }
}

fn caught<R>(f: impl FnOnce() -> R) -> Result<R, Box<dyn Any + Send>> {
    catch_unwind(AssertUnwindSafe(f))
}

/// A search and what its workers share.
pub(super) struct Search<'a, 'b, V: Visited> {
    program: Program<'b>,
    pub(super) settings: Settings,
    pub(super) budget: Budget<'a>,
    /// How many workers take part; 0 before the search has begun.
    jobs: u32,
    pub(super) visited: V::Set,
    /// The ids that a search has given to names from which this one goes on.
    pub(super) names: Option<Order>,
    /// Why copies of a task are told apart, if they are.
    pub(super) apart: Option<&'static str>,
    /// Some worker has seen what tells them apart.
    pub(super) seen_apart: Mutex<Option<&'static str>>,
    /// The places without movers, as assumed and as seen by now; `None` for all places.
    pub(super) racy: Option<Vec<Key>>,
    pub(super) seen_racy: Mutex<Option<Vec<Key>>>,
    /// The tables of the workers beside the first, once a round is over.
    races: Mutex<Vec<Races>>,
    pub(super) round: Mutex<Arc<Round>>,
    then: Mutex<Then>,
    /// What was covered by workers that have ended, and before.
    pub(super) coverage: Mutex<Coverage>,
    /// What the workers beside the first have covered, once a round is over.
    others: Mutex<Vec<Coverage>>,
    /// Why workers cannot go on.
    ended: Mutex<Vec<(Halt, Option<Conclusion>)>>,
    /// What is left of the present bound, once it was stopped.
    pub(super) unfinished: Mutex<Vec<Frontier>>,
    /// What waits for the next bound, or for ever.
    pub(super) frontiers: Mutex<Vec<Frontier>>,
    panicked: Mutex<Option<Box<dyn Any + Send>>>,
}

/// What comes after a round.
#[derive(Clone, Debug, Default)]
enum Then {
    #[default]
    Round,
    /// The last look at what was visited.
    Check(Stop),
    End(Stop),
    /// Some worker could not go on.
    Halt,
    /// The round goes on in the next turn.
    Pause,
}

impl<'a, 'b, V: Visited> Search<'a, 'b, V> {
    pub(super) fn new(program: Program<'b>, settings: &Settings, budget: &Budget<'a>) -> Self {
        Self {
            program,
            settings: *settings,
            budget: *budget,
            jobs: 0,
            visited: V::nothing(settings.fingerprints, budget.cache_max()),
            names: None,
            apart: None,
            racy: None,
            races: Mutex::default(),
            seen_racy: Mutex::default(),
            seen_apart: Mutex::default(),
            round: Mutex::default(),
            then: Mutex::default(),
            coverage: Mutex::new(Coverage::new(settings)),
            others: Mutex::default(),
            ended: Mutex::default(),
            unfinished: Mutex::default(),
            frontiers: Mutex::default(),
            panicked: Mutex::default(),
        }
    }

    /// Searches until the first worker pauses, or the search cannot go on.
    pub(super) fn run(&mut self, worker: &mut Worker<'_, '_>, explorer: &AnyExplorer) -> Result<Conclusion, Halt> {
        if self.jobs == 0 {
            self.jobs = self.begin(worker);
        }
        if locked(&self.ended).is_empty() {
            locked(&self.round).set_paused(false);
            let barrier = Barrier::new(self.jobs as usize);
            let other = || self.beside(explorer, &barrier);
            parallel::threads(self.jobs - 1, other, || self.rounds(Some(worker), explorer, &barrier, true));
        }
        if let Some(panic) = locked(&self.panicked).take() {
            resume_unwind(panic);
        }
        let stop = self.stop();
        if stop == Err(Halt::Pause) {
            return stop;
        }
        // One that its budget has stopped looks once more at what it knows.
        let stop = match stop {
            Ok(Finished(Stop::Time | Stop::Interrupted | Stop::States | Stop::Memory)) => {
                match worker.look_for_lassos(explorer) {
                    Err(Halt::Found(found)) => Ok(*found),
                    _ => stop,
                }
            }
            stop => stop,
        };
        locked(&self.coverage).join(&worker.covered());
        stop
    }

    /// Makes a worker of a live execution.
    pub(super) fn worker(&self, mut live: Box<Live<'b>>, explorer: &AnyExplorer, cuts: Option<Cuts>) -> Worker<'a, 'b> {
        if let Some(names) = &self.names {
            live.follow_names(names);
        }
        live.assumptions().exchange_copies(self.apart);
        live.assumptions().assume_movers(self.racy.as_deref());
        // Where nothing is merged, every execution is to be executed. A test that masks a part wants to see what is missed.
        if V::MERGES && live.is_unmasked() && self.settings.execution == Execution::Learned {
            live.learn();
        }
        Worker::new(live, explorer, &self.settings, &self.budget, cuts)
    }

    /// Comes to where the search begins, and says how many workers take part.
    fn begin(&self, worker: &mut Worker<'_, '_>) -> u32 {
        let is_resumed = self.names.is_some();
        if !is_resumed {
            match worker.first(&mut V::of(&self.visited)) {
                Ok(first) => *locked(&self.round) = Arc::new(Round::new(0, vec![first], Sums::default())),
                Err(halt) => self.end(halt, worker),
            }
        }
        // A graph that is searched for loops, and pairs that can be met with fewer delays, are one worker's. What all shards do before
        // they divide the frontier has to be the same, in the same order.
        // Two tables cannot grow while others use one of them: `Visited::ORDERED` has two.
        let is_one = worker.lassos.is_some() || V::ORDERED || !self.settings.shard.is_whole();
        let has_nothing = !is_resumed && locked(&self.round).is_empty();
        if is_one || has_nothing { 1 } else { self.settings.jobs.max(1) }
    }

    /// A worker beside the first.
    fn beside(&self, explorer: &AnyExplorer, barrier: &Barrier) {
        let begun = caught(|| self.worker(Box::new(self.program.live()), explorer, None));
        let mut worker = begun.map_err(|panic| self.panicked(panic)).ok();
        self.rounds(worker.as_mut(), explorer, barrier, false);
        if let Some(mut worker) = worker {
            locked(&self.coverage).join(&worker.covered());
            drop(worker.trail.walk.into_live());
        }
    }

    /// Takes part in all rounds. No worker may leave before the others.
    fn rounds(
        &self,
        mut worker: Option<&mut Worker<'_, '_>>,
        explorer: &AnyExplorer,
        barrier: &Barrier,
        is_first: bool,
    ) {
        loop {
            self.try_part(worker.as_deref_mut(), |worker| self.stratum(worker, is_first));
            barrier.wait();
            if is_first {
                self.try_part(worker.as_deref_mut(), |worker| self.meet(worker, explorer));
            }
            barrier.wait();
            let then = locked(&self.then).clone();
            if let Then::Check(_) = then {
                self.try_part(worker.as_deref_mut(), |worker| worker.check_hits(&V::of(&self.visited)));
            }
            if !matches!(then, Then::Round) {
                return;
            }
        }
    }

    /// Does a worker's part. If that goes wrong, the others have to know.
    fn try_part(
        &self,
        worker: Option<&mut Worker<'_, '_>>,
        part: impl FnOnce(&mut Worker<'_, '_>) -> Result<(), Halt>,
    ) {
        let Some(worker) = worker else { return };
        match caught(|| part(worker)) {
            Ok(Ok(())) => {}
            Ok(Err(halt)) => self.end(halt, worker),
            Err(panic) => self.panicked(panic),
        }
    }

    fn panicked(&self, panic: Box<dyn Any + Send>) {
        *locked(&self.panicked) = Some(panic);
        *locked(&self.then) = Then::Halt;
        locked(&self.round).halt();
    }

    fn stratum(&self, worker: &mut Worker<'_, '_>, is_first: bool) -> Result<(), Halt> {
        let round = Arc::clone(&locked(&self.round));
        let searched = worker.stratum(&round, &mut V::of(&self.visited));
        if searched == Err(Halt::Pause) {
            round.set_paused(true);
            return Ok(());
        }
        self.collect(worker);
        if !is_first {
            locked(&self.others).push(worker.covered());
            locked(&self.races).push(worker.live().world().ledger.assumptions.races().clone());
        }
        searched
    }

    /// Takes over what a worker has left for this bound and for the next.
    fn collect(&self, worker: &mut Worker<'_, '_>) {
        let [unfinished, next] = worker.take_frontiers();
        for (frontier, of) in [(unfinished, &self.unfinished), (next, &self.frontiers)] {
            if !frontier.entries.is_empty() {
                locked(of).push(frontier);
            }
        }
    }

    /// A worker cannot go on.
    fn end(&self, halt: Halt, worker: &Worker<'_, '_>) {
        let stop = match &halt {
            Halt::Spent(spent) => Some((*spent).into()),
            Halt::States => Some(Stop::States.into()),
            Halt::Memory => Some(Stop::Memory.into()),
            Halt::Found(found) => Some(Conclusion::clone(found)),
            Halt::Diverged(divergence) => Some(Stop::Nondeterministic(divergence.clone()).into()),
            Halt::Unsound(Unsound(process)) => Some(Stop::Unsound(worker.live().label(*process)).into()),
            Halt::Refuted => {
                let mut seen = locked(&self.seen_racy);
                *seen = seen.take().zip(worker.live().world().ledger.assumptions.racy_places()).map(|(known, own)| {
                    known.iter().chain(own.iter().filter(|key| !known.contains(key))).copied().collect()
                });
                if let Copies::Apart(_, why) = worker.live().world().ledger.assumptions.copies() {
                    locked(&self.seen_apart).get_or_insert(why);
                }
                None
            }
            Halt::Save | Halt::Pause => None,
            Halt::Other => return,
        };
        locked(&self.ended).push((halt, stop));
        locked(&self.round).halt();
    }

    /// A round is over: what comes next. No other worker is at work.
    fn meet(&self, worker: &mut Worker<'_, '_>, explorer: &AnyExplorer) -> Result<(), Halt> {
        if locked(&self.round).is_paused() {
            if !locked(&self.round).is_halted() {
                locked(&self.others).clear();
                *locked(&self.then) = Then::Pause;
                return Ok(());
            }
            // Another worker was halted meanwhile, so the first puts its work aside too.
            worker.put_aside(&locked(&self.round));
            self.collect(worker);
        }
        let round = std::mem::take(&mut *locked(&self.round));
        let Ok(round) = Arc::try_unwrap(round) else { crate::bug!("a round that is over is somebody's") };
        let mut so_far = self.so_far(worker);
        so_far.bound = round.bound;
        locked(&self.coverage).bound = round.bound;
        if !locked(&self.ended).is_empty() || locked(&self.panicked).is_some() {
            self.stopped(worker, round, so_far);
            return Ok(());
        }
        self.completed(round.bound, &mut so_far);
        *locked(&self.then) = Then::Halt;
        locked(&self.races).drain(..).for_each(|races| worker.trail.walk.assumptions().merge_races(&races));
        worker.trail.is_current()?;
        worker.look_for_lassos(explorer)?;
        *locked(&self.then) = self.next(&round, &so_far);
        Ok(())
    }

    /// A round was ended early: the search is saved and goes on, or some worker cannot.
    fn stopped(&self, worker: &Worker<'_, '_>, round: Round, so_far: Coverage) {
        let (bound, sums) = (round.bound, round.sums());
        locked(&self.unfinished).extend(round.left());
        let is_paused = self.is_due_to_save();
        *locked(&self.then) = if is_paused { Then::Round } else { Then::Halt };
        if is_paused {
            self.save(worker.keep, so_far, worker.live().names());
            let left = std::mem::take(&mut *locked(&self.unfinished));
            *locked(&self.round) = Arc::new(Round::new(bound, left, sums));
        }
    }

    /// All that was to be visited under the bound was.
    fn completed(&self, bound: u32, so_far: &mut Coverage) {
        debug_assert!(locked(&self.unfinished).is_empty(), "nobody was halted");
        let mut frontiers = locked(&self.frontiers);
        // Else one goes on that had come to its end.
        if so_far.completed_bound != Some(bound) {
            so_far.states = V::of(&self.visited).count();
            let mut coverage = locked(&self.coverage);
            coverage.completed_bound = Some(bound);
            coverage.states_per_bound.push(so_far.states);
            if so_far.shared.is_none() && self.settings.divides {
                so_far.shared = divide(self.settings.shard, bound, so_far, &mut frontiers);
                coverage.shared = so_far.shared;
            }
        }
        frontiers.retain(|frontier| !frontier.entries.is_empty());
    }

    /// What comes after a bound that is completed.
    fn next(&self, round: &Round, so_far: &Coverage) -> Then {
        let mut frontiers = locked(&self.frontiers);
        // What was cut short can be claimed to be known, unless some worker has left out what follows, or another shard has it.
        let claims = so_far.shared.is_none() && so_far.truncated == 0 && so_far.totals.foreign_wakes == 0;
        if frontiers.is_empty() {
            return if claims { Then::Check(Stop::Exhausted) } else { Then::End(Stop::Exhausted) };
        }
        let Some(next) = self.settings.delta.next(round.bound, self.settings.max_delays) else {
            return if claims && V::ORDERED { Then::Check(Stop::Delays) } else { Then::End(Stop::Delays) };
        };
        *locked(&self.round) = Arc::new(Round::new(next, std::mem::take(&mut *frontiers), round.sums()));
        Then::Round
    }

    /// What all have covered so far. No other worker is at work.
    pub(super) fn so_far(&self, worker: &mut Worker<'_, '_>) -> Coverage {
        let mut coverage = locked(&self.coverage).clone();
        for other in std::mem::take(&mut *locked(&self.others)) {
            coverage.join(&other);
        }
        coverage.join(&worker.covered());
        coverage
    }

    /// Whether the round ended for nothing but to be saved.
    fn is_due_to_save(&self) -> bool {
        let mut ended = locked(&self.ended);
        let is_paused = locked(&self.panicked).is_none() && ended.iter().all(|(halt, _)| *halt == Halt::Save);
        if is_paused {
            ended.clear();
        }
        is_paused
    }

    /// Why it stops. Of several reasons the one that says most.
    fn stop(&self) -> Result<Conclusion, Halt> {
        let ended = std::mem::take(&mut *locked(&self.ended));
        let rank = |halt: &Halt| match halt {
            Halt::Found(_) => 0,
            Halt::Refuted => 1,
            Halt::Unsound(_) => 2,
            Halt::Diverged(_) => 3,
            Halt::Spent(_) => 4,
            Halt::Memory => 5,
            Halt::States => 6,
            Halt::Save | Halt::Pause | Halt::Other => 7,
        };
        let least = |stop: &Option<Conclusion>| match stop {
            Some(Finished(Stop::Found(finding))) => (finding.delays(), finding.steps),
            _ => (0, 0),
        };
        match ended.into_iter().min_by_key(|(halt, stop)| (rank(halt), least(stop))) {
            Some((halt, None)) => Err(halt),
            Some((_, Some(stop))) => Ok(stop),
            None => match std::mem::take(&mut *locked(&self.then)) {
                Then::Check(stop) | Then::End(stop) => Ok(stop.into()),
                Then::Pause => Err(Halt::Pause),
                then => crate::bug!("a search ends with {then:?}"),
            },
        }
    }

    pub(super) fn outcome(self, stop: Conclusion) -> (Outcome, Vec<Frontier>) {
        let mut frontiers = self.unfinished.into_inner().unwrap_or_else(PoisonError::into_inner);
        frontiers.extend(self.frontiers.into_inner().unwrap_or_else(PoisonError::into_inner));
        let mut coverage = self.coverage.into_inner().unwrap_or_else(PoisonError::into_inner);
        coverage.states = V::of(&self.visited).count();
        coverage.frontier = frontiers.iter().map(|frontier| frontier.entries.len() as u64).sum();
        (Outcome { coverage, stop }, frontiers)
    }
}
