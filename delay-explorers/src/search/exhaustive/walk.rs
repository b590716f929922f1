//! Where an exhaustive search stands, and how it gets elsewhere: a choice on, or some choices back.
//!
//! Three know what a choice does, each asking the next only where it does not: the steps that were made before
//! ([`delay_core::learned::steps`]), the World with the reactions that were learnt ([`delay_core::learned`]), and the program itself. Where nothing can be
//! learnt, the path is executed again.
//!
//! Invariant: the path is the truth. The live execution may stand elsewhere; it is brought here where it is asked for.

use crate::search::execution::cursor::Choices;
use delay_core::{
    explorer::Event,
    ids::Process,
    learned::{state::State, steps::TransitionCache},
    live::{Footprint, Live, Status, mechanism},
    world::{
        Choice, World,
        assume::Assumptions,
        state::parts::{Rest, Unit},
    },
};
use delay_formats::{
    coverage::Totals,
    hash::Fingerprint,
    limits,
    settings::{End, Waiting},
    verdict::Divergence,
};

/// About so many known steps take as long as one that is executed, and as one that is learnt and made on the World.
pub(super) const LIVE_COST: u64 = 32;
const LEARNED_COST: u64 = 8;

/// What a search reads of the states that it comes to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Reads {
    /// The states' fingerprints and choices, which known steps provide.
    Fingerprints,
    /// Also the clock, which only the World has.
    World,
}

/// See the module.
#[derive(Debug)]
pub(super) struct Walk<'b> {
    live: Box<Live<'b>>,
    /// The choices that lead here.
    path: Vec<Choice>,
    /// What each process looked like after them, where they were executed. None where steps are made by numbers.
    footprints: Vec<Option<Footprint>>,
    /// The live execution stands here.
    is_here: bool,
    /// The state here, where it is known by numbers.
    numbers: Option<Box<CachedState>>,
    /// Ops that were granted by numbers.
    steps: u64,
    /// Copies of a task are exchanged.
    exchanges: bool,
    /// How many of `steps` were reported to the body.
    reported: u64,
    /// The estimated cost of all steps, without re-executions, in known steps.
    pub(super) cost: u64,
}

/// A state by numbers, and what is known of steps.
#[derive(Debug)]
struct CachedState {
    state: State,
    steps: TransitionCache,
    /// The last step was made by them.
    was_known: bool,
    /// How many points of executions were steps of their own when these steps were learnt.
    apart: usize,
}

impl<'b> Walk<'b> {
    /// From the initial state on.
    pub(super) fn begin(live: Box<Live<'b>>, reads: Reads) -> Self {
        let mut walk = Self {
            live,
            path: Vec::new(),
            footprints: Vec::new(),
            is_here: true,
            numbers: None,
            steps: 0,
            exchanges: false,
            reported: 0,
            cost: 0,
        };
        let live = &mut *walk.live;
        // The first execution may show that nothing can be learnt.
        let status = live.go_to(&[], &[]);
        live.fingerprint();
        // What is held back lands among what is queued then.
        let is_late = live.world().state.environment.may_hold_back();
        let is_counted =
            live.options().temperature.is_none() && !live.world().ledger.assumptions.sees_heat() && !is_late;
        walk.exchanges = live.world().ledger.exchanges();
        if status == Ok(Status::Running)
            && live.is_learning()
            && is_counted
            && reads == Reads::Fingerprints
            && !mechanism::is_off("known-steps")
            && live.world().parts().are_all()
        {
            let mut steps = TransitionCache::new(limits::POINTS_MAX);
            let (state, apart) = (steps.begin(live.world()), live.world().ledger.assumptions.boundaries());
            walk.numbers = Some(Box::new(CachedState { state, steps, was_known: false, apart }));
            // Where something may go wrong, that is part of the state too, and has no number.
            if walk.fingerprint() != walk.live.fingerprint() {
                walk.numbers = None;
            }
        }
        walk
    }

    /// The choices that lead here.
    #[inline]
    pub(super) fn path(&self) -> &[Choice] {
        &self.path
    }

    /// The live execution, wherever it stands.
    #[inline]
    pub(super) fn live(&self) -> &Live<'b> {
        &self.live
    }

    /// Does something else with the live execution, and comes back when it has to.
    pub(super) fn aside<R>(&mut self, f: impl FnOnce(&mut Live<'b>) -> R) -> R {
        self.is_here = false;
        let result = self.live.without_learning(f);
        self.forget_if_apart();
        result
    }

    /// Ends the live execution, so that another search can run the program. The next step executes the path again.
    pub(super) fn suspend(&mut self) {
        self.live.count_steps(self.steps - std::mem::replace(&mut self.reported, self.steps));
        self.aside(Live::tear_down);
    }

    /// Gives the live execution back, with all that it has learnt of the program.
    pub(super) fn into_live(self) -> Box<Live<'b>> {
        self.live.count_steps(self.steps - self.reported);
        self.live
    }

    /// Forgets the known steps, if an execution has shown since that some point must be a step of its own.
    fn forget_if_apart(&mut self) {
        if let Some(numbers) = &mut self.numbers {
            numbers.forget_if_apart(self.live.world());
        }
    }

    /// The live execution, here.
    ///
    /// # Errors
    /// The program does not come here any more.
    pub(super) fn here(&mut self) -> Result<&mut Live<'b>, Divergence> {
        if !self.is_here {
            self.live.go_to(&self.path, &self.footprints)?;
            self.is_here = true;
        }
        Ok(&mut self.live)
    }

    /// Whether what makes steps stands here.
    #[inline]
    pub(super) fn stands(&self) -> bool {
        self.is_here || self.numbers.is_some()
    }

    /// Has the live execution stand here, if that is what makes steps. Says whether it had to be brought.
    ///
    /// # Errors
    /// The program does not come here any more.
    #[inline]
    pub(super) fn stand(&mut self) -> Result<bool, Divergence> {
        if self.stands() {
            return Ok(false);
        }
        self.here().map(|_| true)
    }

    /// The World, which stands here. Only where steps are not made by numbers.
    #[inline]
    pub(super) fn world(&self) -> &World {
        debug_assert!(self.is_here && self.numbers.is_none(), "the World stands here");
        self.live.world()
    }

    /// Makes a choice, and says where the execution stands then.
    ///
    /// # Errors
    /// The program does not come here any more.
    #[inline]
    pub(super) fn step(&mut self, choice: Choice) -> Result<Status, Divergence> {
        if let Some(numbers) = &mut self.numbers {
            let before = numbers.state.steps();
            numbers.was_known = numbers.steps.make(&mut numbers.state, choice, self.live.world());
            if numbers.was_known {
                self.path.push(choice);
                self.is_here = false;
                self.cost += 1;
                self.steps += numbers.state.steps() - before;
                return self.status();
            }
            self.cost += LIVE_COST;
            return self.step_unknown(choice);
        }
        let live = self.here()?;
        let status = live.step(choice);
        let footprint = (!live.is_learning()).then(|| live.footprint(choice));
        self.cost += if live.is_attached() { LIVE_COST } else { LEARNED_COST };
        self.path.push(choice);
        self.footprints.push(footprint);
        Ok(status)
    }

    /// Where the execution stands after a known step.
    #[inline]
    fn status(&mut self) -> Result<Status, Divergence> {
        let Some(CachedState { state, steps, .. }) = self.numbers.as_deref() else {
            crate::bug!("asks numbers that are not there")
        };
        let options = self.live.options();
        let has_ended = || steps.has_ended(state, Process::BODY);
        if options.end == End::Body && has_ended() {
            return Ok(Status::Finished);
        }
        let is_quiescent = state.enabled() == 0
            && steps.rest(state).is_none_or(|rest| rest.choosing().is_none() && rest.timer_choices(0) == 0);
        if is_quiescent {
            if options.waiting == Waiting::Allow && has_ended() && !state.needs_final_check() {
                return Ok(Status::Finished);
            }
            // What is wrong with it, the World says.
            return self.here().map(|live| live.status());
        }
        Ok(if state.steps() >= u64::from(options.max_steps) { Status::Truncated } else { Status::Running })
    }

    /// Makes a choice on the World, or live, and learns what it does.
    #[cold]
    fn step_unknown(&mut self, choice: Choice) -> Result<Status, Divergence> {
        self.here()?.fingerprint();
        // Tasks that share memory unseen may do otherwise than was learnt.
        let expected = self.numbers.as_ref().map(|numbers| numbers.state.print());
        if self.live.status() != Status::Running || expected != Some(self.live.world().state.sum_of_parts()) {
            return Err(self.live.divergence_here("the state it came to before", "another state"));
        }
        let Some(mut numbers) = self.numbers.take() else { crate::bug!("asks numbers that are not there") };
        let has_same_slots = numbers.has_same_slots(self.live.world());
        let (status, units) = self.live.step_looking(choice);
        self.live.fingerprint();
        self.path.push(choice);
        let units = units.filter(|_| has_same_slots && status != Status::Violated);
        let may_go_on = self.live.is_learning() && status != Status::Diverged && self.live.world().parts().are_all();
        if !may_go_on || !numbers.learn(choice, units, self.live.world()) {
            // From here on without numbers.
            self.footprints.resize_with(self.path.len(), || None);
            return Ok(status);
        }
        self.numbers = Some(numbers);
        debug_assert_eq!(
            (self.fingerprint(), self.choice_count()),
            (self.live.fingerprint(), self.live.world().state.choice_count()),
            "the numbers say what the World says"
        );
        Ok(status)
    }

    /// About what the learnt steps and the symbolic terms take.
    pub(super) fn learnt_bytes(&self) -> usize {
        delay_core::live::learnt_bytes(&self.live) + self.numbers.as_ref().map_or(0, |numbers| numbers.steps.bytes())
    }

    /// Whether the body has returned here.
    #[inline]
    pub(super) fn has_returned(&self) -> bool {
        match self.numbers.as_deref() {
            Some(CachedState { state, steps, .. }) => steps.has_ended(state, Process::BODY),
            None => !self.live.world().state.tasks.is_live(Process::BODY),
        }
    }

    /// The mover that can be made here.
    #[inline]
    pub(super) fn next_mover(&self) -> Option<Process> {
        let world = self.live.world();
        self.numbers
            .as_ref()
            .map_or_else(|| world.reduction().next_mover(), |numbers| numbers.steps.next_mover(&numbers.state, world))
    }

    /// What the search assumes, which holds wherever the live execution stands.
    pub(super) fn assumptions(&mut self) -> &mut Assumptions {
        self.live.assumptions()
    }

    /// Whether the last step has left all as it was, as far as that is known.
    #[inline]
    pub(super) fn stays(&self) -> bool {
        self.numbers.as_ref().is_some_and(|numbers| numbers.was_known && numbers.state.stays())
    }

    /// Takes steps back, until so many are left.
    #[inline]
    pub(super) fn back_to(&mut self, length: usize) {
        if let Some(numbers) = &mut self.numbers {
            for _ in length..self.path.len() {
                numbers.state.step_back();
            }
        }
        self.is_here &= self.path.len() == length;
        self.path.truncate(length);
        self.footprints.truncate(length);
    }

    /// What happened in the last step, for the explorer.
    #[inline]
    pub(super) fn events(&self) -> &[Event] {
        match self.numbers.as_deref() {
            Some(CachedState { steps, was_known: true, .. }) => steps.last_events(),
            _ => self.live.world().events(),
        }
    }

    /// The fingerprint of the state here.
    #[inline]
    pub(super) fn fingerprint(&mut self) -> Fingerprint {
        match self.numbers.as_deref() {
            None => self.live.fingerprint(),
            Some(CachedState { state, steps, .. }) => match steps.rest(state) {
                None => state.print(),
                Some(rest) => self.live.world().parts().print_with_rest(state.print(), rest),
            },
        }
    }

    /// What the state here counts as, of which this is the fingerprint.
    ///
    /// # Errors
    /// The program does not come here any more.
    #[inline]
    pub(super) fn key(&mut self, state: Fingerprint) -> Result<Fingerprint, Divergence> {
        if self.exchanges { self.key_of_exchanged() } else { Ok(state) }
    }

    fn key_of_exchanged(&mut self) -> Result<Fingerprint, Divergence> {
        let Some(CachedState { state, steps, .. }) = self.numbers.as_deref() else {
            return Ok(self.live.symmetry().key());
        };
        let known = self.live.symmetry().key_elsewhere(steps.prints(state), steps.queues(state), steps.rest(state));
        debug_assert!(
            !self.is_here || known.is_none_or(|key| key == self.live.symmetry().key()),
            "the numbers say what the World does"
        );
        match known {
            Some(key) => Ok(key),
            // What a copy sees of a part, the World says where it stands there.
            None => self.here().map(|live| live.symmetry().key()),
        }
    }

    /// The order in which messages arrived, where the fingerprint leaves it out.
    pub(super) fn arrivals(&self) -> Fingerprint {
        let world = self.live.world();
        self.numbers
            .as_ref()
            .map_or_else(|| world.parts().arrivals(), |numbers| numbers.steps.arrivals(&numbers.state, world))
    }

    /// |Choices(s)| of the state here.
    #[inline]
    pub(super) fn choice_count(&self) -> u32 {
        match self.numbers.as_deref() {
            None => self.live.world().state.choice_count(),
            Some(numbers) => {
                let all = || numbers.state.all_alternatives() + numbers.timer_choices();
                numbers.choosing().map_or_else(all, |(_, outcomes)| outcomes)
            }
        }
    }

    /// Granted ops on the way here.
    #[inline]
    pub(super) fn ops(&self) -> u64 {
        self.numbers.as_ref().map_or_else(|| self.live.world().steps(), |numbers| numbers.state.steps())
    }

    /// Sums over all executions, with the steps that were made by numbers.
    pub(super) fn totals(&mut self) -> Totals {
        let mut totals = self.live.totals();
        totals.steps += self.steps;
        totals
    }

    /// Executes the path live, if the steps on it were learnt: they have to be what happens. False if not.
    ///
    /// # Errors
    /// The program does not come here any more.
    pub(super) fn verify(&mut self) -> Result<bool, Divergence> {
        let expected = self.fingerprint();
        let live = self.here()?;
        let agrees = live.verify() && live.fingerprint() == expected;
        self.forget_if_apart();
        Ok(agrees)
    }

    /// What the process of the last step looks like, where it was executed.
    #[inline]
    pub(super) fn footprint(&self) -> Option<&Footprint> {
        self.footprints.last().and_then(Option::as_ref)
    }
}

impl CachedState {
    fn forget_if_apart(&mut self, world: &World) {
        if world.ledger.assumptions.boundaries() != self.apart {
            self.apart = world.ledger.assumptions.boundaries();
            self.steps.forget();
        }
    }

    /// Whether processes with several waits keep them in the same slots on both sides. A `select!` that polls in random order may
    /// fill others when the program is executed again; a step on that World says nothing of these numbers.
    fn has_same_slots(&mut self, world: &World) -> bool {
        let selects = |index: usize| world.task(Process::new(index as u32)).waiting().count() > 1;
        let mut selecting = world.parts().all().filter(|part| part.process_index().is_some_and(selects));
        selecting.all(|part| self.steps.is_same(part, &self.state, world))
    }

    /// The World has made a choice, in these units if that is known. False if it cannot be gone on by numbers.
    fn learn(&mut self, choice: Choice, units: Option<Vec<Unit>>, world: &World) -> bool {
        self.forget_if_apart(world);
        let Self { state, steps, .. } = self;
        let goes_on = if let Some(units) = units {
            steps.learn(state, choice, &units, world)
        } else {
            steps.follow(state, world);
            true
        };
        debug_assert!(
            !goes_on
                || (state.print(), state.enabled(), state.all_alternatives())
                    == (world.state.sum_of_parts(), world.state.enabled(), world.state.all_alternatives()),
            "the numbers stand where the World does"
        );
        goes_on
    }

    #[inline]
    fn choosing(&self) -> Option<(Process, u32)> {
        self.steps.rest(&self.state).and_then(Rest::choosing)
    }

    #[inline]
    fn timer_choices(&self) -> u32 {
        self.steps.rest(&self.state).map_or(0, |rest| rest.timer_choices(self.state.enabled()))
    }
}

impl Choices for Walk<'_> {
    #[inline]
    fn choosing(&self) -> Option<(Process, u32)> {
        match self.numbers.as_deref() {
            None => self.live.world().state.choosing(),
            Some(numbers) => numbers.choosing(),
        }
    }

    #[inline]
    fn enabled(&self) -> u32 {
        self.numbers.as_ref().map_or_else(|| self.live.world().state.enabled(), |numbers| numbers.state.enabled())
    }

    #[inline]
    fn alternatives_of(&self, process: Process) -> u32 {
        match self.numbers.as_deref() {
            None => self.live.world().state.alternatives_of(process),
            Some(numbers) if process == Process::CLOCK => numbers.timer_choices(),
            Some(numbers) => numbers.state.alternatives(process),
        }
    }

    fn sum_enabled(&self, mark: impl Fn(Process) -> u64) -> u64 {
        match self.numbers.as_deref() {
            None => self.live.world().sum_enabled(mark),
            Some(numbers) => numbers.state.enabled_processes().fold(0, |sum, p| sum.wrapping_add(mark(p))),
        }
    }
}
