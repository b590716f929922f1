//! What the table of phases asks about: the settings of a test, and what its phases have shown.

use super::table::{LAZY_STATES, PASSING_DELAYS, RESTARTS_MAX, SMALL_STATES, WARM_UP_PARTS};
use crate::harness::session::Session;
use delay_core::{
    explorer::Event,
    live::{Status, mechanism},
    world::World,
};
use delay_explorers::{
    any::AnyExplorer,
    search::{Outcome, budget::Progress, execution::driven::Driven},
};
use delay_formats::{
    coverage::Corner,
    limits,
    settings::{
        Algorithm, Cache, End, Execution, Granularity, Mode, Reduction,
        splits::{Class, Splits},
    },
    verdict::{Goal, Stop},
};

/// Something that holds or does not.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Fact {
    /// The test names no mode and no bound.
    Default,
    /// It names one of them, and its search is SES that may begin anew.
    Asked,
    /// It sets `max_delays`.
    Capped,
    /// It allows executions beside its search.
    Probes,
    /// It sets no limit, so it wants an answer and not a search of some size.
    Hurried,
    /// A small search comes first.
    Staged,
    /// It has faults.
    Faults,
    /// It has a `horizon`.
    Horizon,
    /// Some execution is long.
    Long,
    /// The first schedule of a default search does not end, and no `checkpoint` makes its states repeat.
    Endless,
    /// It calls `checkpoint`.
    Repeats,
    /// The body does not return in the first schedule.
    Unreturned,
    /// The first schedule has not failed up to `max_steps`.
    Tried,
    /// The small search was too small.
    Outgrown,
    /// It could not learn the program, whose steps may so depend on each other in ways that the World does not see.
    Live,
    /// A ticker or a loop that polls can keep the program going for ever.
    Ticks,
    /// Short samples were taken under the present assumptions.
    Sampled,
    /// Samples have long reached nothing new.
    Dry,
    /// A bound is covered that makes a pass.
    Passed,
    /// Further delays add little but rounds of a timer.
    Quiet,
    /// The search that the test reports is over.
    Searched,
    /// It has visited all, and cut nothing.
    Exhausted,
    /// It has visited all but what follows `max_steps`.
    Cut,
    /// It was small, and left polls with several ready futures open.
    Lazy,
    /// It is a default search that ran out of time or memory.
    Stopped,
    /// A few samples are to look for what it cannot see.
    WantsSamples,
}

/// Those that hold.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub(super) struct Facts(u32);

impl Facts {
    pub(super) fn has(self, fact: Fact) -> bool {
        self.0 & 1 << fact as u32 != 0
    }

    pub(super) fn set(&mut self, fact: Fact, holds: bool) {
        self.0 = self.0 & !(1 << fact as u32) | u32::from(holds) << fact as u32;
    }
}

/// What the first schedule has shown.
#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct WarmUp {
    pub(super) is_long: bool,
    is_endless: bool,
    repeats: bool,
    is_unreturned: bool,
    /// Faults are the last choices of a state, so it takes this many delays to try each at every step.
    delays_for_faults: u32,
}

impl Session<'_, '_> {
    /// One execution that counts for nothing: lazy initialisation differs in the first execution only.
    ///
    /// An execution begins anew for each task whose start turns out to be a step, which is quadratic where each request has a task.
    /// The error has the splits that make those starts steps beforehand.
    pub(super) fn warm_up(&self, explorer: &AnyExplorer) -> Result<WarmUp, Box<Splits>> {
        let (mut restarts, mut starts) = (0, self.program.options.splits);
        let mut program = self.program;
        program.options.max_steps = program.options.max_steps.min(limits::WARM_UP_STEPS_MAX);
        program.options.premises_are_given = true;
        let (mut live, mut meter, mut delays_for_faults) = (program.live(), self.budget.meter(), 0);
        let (mut driven, glance) = (Driven::begin(&mut live, explorer), self.budget.part(WARM_UP_PARTS));
        while let Some(first) = driven.first().filter(|_| meter.tick(Progress::default).is_none()) {
            let state = &driven.live.world().state;
            if state.environment.has_faults_left() && state.choosing().is_none() {
                delays_for_faults = delays_for_faults.max(state.choice_count() - 1);
            }
            let executions = driven.live.executions();
            driven.step(first);
            if driven.live.executions() > executions && add_starts(driven.live.world(), &mut starts) {
                restarts += 1;
            }
            if restarts > RESTARTS_MAX && starts != program.options.splits {
                return Err(Box::new(starts));
            }
            // Steps can get slower and slower.
            if driven.at.steps >= limits::LONG_STEPS && glance.is_spent() {
                break;
            }
        }
        let (world, is_long) = (live.world(), live.path().len() >= limits::LONG_STEPS as usize);
        Ok(WarmUp {
            is_long,
            repeats: world.ledger.has_checkpoints(),
            is_endless: (world.steps() >= u64::from(limits::WARM_UP_STEPS_MAX)
                || is_long && live.status() == Status::Running)
                && !world.ledger.has_checkpoints(),
            is_unreturned: is_long && live.violation().is_none() && world.fairness().owes(Goal::Body),
            delays_for_faults,
        })
    }

    /// Who asks for a number of samples, or for a temperature, gets whole executions. Shards and saved searches must agree on theirs.
    pub(super) fn cuts_samples(&self, first: WarmUp) -> bool {
        let settings = &self.settings;
        let wants_whole = settings.samples.is_some() || self.program.options.temperature.is_some();
        let is_alone = settings.shard.is_whole() && self.checkpoint.is_none();
        settings.mode == Mode::Random && first.is_endless && !wants_whole && is_alone
    }

    /// The bound that makes a pass.
    pub(super) fn passing_delays(&self, first: WarmUp) -> u32 {
        self.settings.max_delays.unwrap_or(PASSING_DELAYS.max(first.delays_for_faults))
    }

    /// What follows from the settings, which change with the assumptions.
    pub(super) fn note_settings(&self, first: WarmUp, cache: Cache, facts: &mut Facts) {
        let (settings, options) = (&self.settings, &self.program.options);
        // A test that asks for each execution once, live, gets no others.
        let is_once = settings.mode == Mode::Ses && cache == Cache::Off && settings.execution == Execution::Live;
        let probes = settings.plan.probes && !is_once;
        let is_plain = probes && self.may_begin_anew();
        let is_default = is_plain
            && settings.plan.samples
            && settings.max_delays.is_none()
            && settings.execution == Execution::Learned;
        let has_stages = self.may_begin_anew() && (is_default || self.takes_movers()) && !settings.plan.is_large;
        facts.set(Fact::Default, is_default);
        facts.set(Fact::Asked, is_plain && !is_default);
        facts.set(Fact::Capped, settings.max_delays.is_some());
        facts.set(Fact::Probes, probes);
        facts.set(Fact::Hurried, self.is_hurried);
        facts.set(Fact::Staged, has_stages && self.budget.states_max() > SMALL_STATES);
        facts.set(Fact::Faults, options.faults.is_any());
        facts.set(Fact::Horizon, options.clocks.horizon.is_some());
        facts.set(Fact::Endless, is_default && first.is_endless);
        facts.set(Fact::Repeats, first.repeats);
        facts.set(Fact::Unreturned, first.is_unreturned);
    }

    /// What follows from the search that the test reports.
    pub(super) fn note_search(&self, Outcome { coverage, stop }: &Outcome, facts: &mut Facts) {
        let settings = &self.settings;
        let is_exhausted = *stop == Stop::Exhausted && coverage.truncated == 0;
        // Who sets `max_cache` asks for a search of that size.
        let is_spent = *stop == Stop::Time || *stop == Stop::Memory && settings.limits.cache.is_none();
        let wants_samples = match settings.mode {
            Mode::Ses if settings.reduction != Reduction::None => false,
            Mode::Ses if *stop == Stop::Time => {
                !facts.has(Fact::Default) && settings.max_delays.is_none() && self.checkpoint.is_none()
            }
            Mode::Ses | Mode::SesSs => is_exhausted || facts.has(Fact::Quiet),
            Mode::Random => *stop == Stop::Samples,
            Mode::Ss => false,
        };
        let is_lazy = coverage.has_met(Corner::Together) && coverage.states <= LAZY_STATES && self.may_begin_anew();
        facts.set(Fact::Searched, true);
        facts.set(Fact::Exhausted, is_exhausted);
        facts.set(
            Fact::Cut,
            *stop == Stop::Exhausted && !is_exhausted && facts.has(Fact::Long) && facts.has(Fact::Default),
        );
        facts.set(Fact::Lazy, is_exhausted && is_lazy);
        facts.set(Fact::Stopped, is_spent && facts.has(Fact::Default));
        facts.set(Fact::WantsSamples, wants_samples && facts.has(Fact::Probes) && settings.shard.is_whole());
    }

    /// Movers change what a delay is, rest on the state cache, and could come after the end of the body.
    pub(super) fn takes_movers(&self) -> bool {
        let (settings, options) = (&self.settings, &self.program.options);
        settings.plan.movers
            && !mechanism::is_off("movers")
            && settings.max_delays.is_none()
            && (settings.cache, settings.execution) == (Cache::State, Execution::Learned)
            && options.granularity != Granularity::Op
            && options.end == End::Quiescent
    }

    /// Whether this is plain SES that no file or other shard depends on.
    pub(super) fn may_begin_anew(&self) -> bool {
        let settings = &self.settings;
        settings.algorithm() == Algorithm::Ses
            && settings.reduction == Reduction::None
            && settings.shard.is_whole()
            && self.checkpoint.is_none()
    }
}

/// Adds the starts of the tasks that the last step has spawned. Returns whether there are any.
fn add_starts(world: &World, splits: &mut Splits) -> bool {
    let spawned =
        world.events().iter().filter_map(|event| if let Event::Start(task) = event { Some(*task) } else { None });
    spawned.inspect(|task| splits.insert(Class::Begin.at(world.task(*task).origin()))).count() > 0
}
