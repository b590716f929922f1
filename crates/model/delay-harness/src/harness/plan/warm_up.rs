//! The first execution of a test, and the facts that follow from it and from the settings.

use super::risk::MINIMISED_MAX;
use crate::harness::session::Session;
use delay_core::{
    ids::Process,
    live::{Live, mechanism},
    world::Choice,
};
use delay_explorers::{
    any::AnyExplorer,
    search::{
        budget::{Budget, Progress},
        execution::{driven::Driven, restarts::Restarts},
        liveness::hang,
        strategies::{Facts, Part, Samplers},
    },
};
use delay_formats::{
    limits,
    settings::{Algorithm, Cache, End, Execution, Family, Granularity, Reduction, splits::Splits},
    verdict::Goal,
};

/// What the first schedule has shown.
#[derive(Clone, Copy, Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub(super) struct WarmUp {
    steps: u32,
    /// The steps after which the body has returned; 0 if it has not.
    body_steps: u32,
    /// True if the first schedule does not end, and no `checkpoint` makes its states repeat.
    pub(super) is_endless: bool,
    /// True if the program calls `checkpoint`.
    pub(super) repeats: bool,
    /// True if the first schedule was cut before the body returned.
    pub(super) is_unreturned: bool,
    /// The test says that the body is endless, or the body waits in `pending()` or beyond the horizon.
    pub(super) is_meant: bool,
    /// The search may end early, and could never finish.
    pub(super) ends_early: bool,
    /// The program has timers, and they can fire while a task stalls.
    lets_time_pass: bool,
}

impl Session<'_, '_> {
    /// One execution that counts for nothing: lazy initialisation differs in the first execution only.
    ///
    /// The error has the splits without which the execution restarts too often.
    pub(super) fn warm_up(&self, explorer: &AnyExplorer, budget: &Budget<'_>) -> Result<WarmUp, Box<Splits>> {
        let mut program = self.program;
        program.options.max_steps = program.options.max_steps.min(limits::WARM_UP_STEPS_MAX);
        program.options.premises_are_given = true;
        let (mut live, mut meter) = (program.live(), budget.meter());
        let mut driven = Driven::begin(&mut live, explorer);
        let (mut restarts, mut body_steps) = (Restarts::new(driven.live), 0);
        while let Some(first) = driven.first().filter(|_| meter.tick(Progress::default).is_none()) {
            body_steps += u32::from(driven.live.world().fairness().owes(Goal::Body));
            driven.step(first);
            if let Some(needed) = restarts.check(driven.live) {
                return Err(Box::new(*needed));
            }
        }
        let (world, is_long) = (live.world(), live.path().len() >= limits::LONG_STEPS as usize);
        let mut first = WarmUp {
            ends_early: false,
            lets_time_pass: world.ledger.recorder.longest_wait.nanos > 0
                && world.state.environment.plan.lets_time_pass(),
            steps: world.steps() as u32,
            body_steps: if world.fairness().owes(Goal::Body) { 0 } else { body_steps },
            repeats: world.ledger.has_checkpoints(),
            is_endless: world.steps() >= u64::from(program.options.max_steps)
                && is_long
                && !world.ledger.has_checkpoints(),
            is_unreturned: live.violation().is_none() && world.fairness().owes(Goal::Body),
            is_meant: program.options.is_endless
                || world.steps() < u64::from(program.options.max_steps)
                || world.fairness().owes(Goal::Body) && hang::is_meant(&live),
        };
        let is_wanted = self.may_end_early && self.can_take_turns() && self.has_probes(self.settings.cache);
        first.ends_early = is_wanted
            && (first.is_endless
                || !is_long
                    && self.settings.shard.is_whole()
                    && self.parts.has(Part::PollingCheck)
                    && can_poll_for_ever(&mut live, explorer, budget));
        Ok(first)
    }

    /// Who asks for a number of samples, or for a temperature, gets whole executions. Shards and saved searches must agree on theirs.
    pub(super) fn cuts_samples(&self, first: WarmUp) -> bool {
        let settings = &self.settings;
        let wants_whole = settings.samples.is_some() || self.program.options.temperature.is_some();
        let is_alone = settings.shard.is_whole() && self.checkpoint.is_none();
        settings.mode.family() == Family::Random && first.is_endless && !wants_whole && is_alone
    }

    /// Whether executions may run beside the search. A test that asks for each execution once, live, gets no others.
    pub(super) fn has_probes(&self, cache: Cache) -> bool {
        let settings = &self.settings;
        settings.plan.probes
            && (settings.mode.family(), cache, settings.execution) != (Family::Exhaustive, Cache::Off, Execution::Live)
    }

    /// What decides which strategies run.
    pub(super) fn facts(&self, first: WarmUp, cache: Cache) -> Facts {
        let (settings, has_probes) = (&self.settings, self.has_probes(cache));
        let is_default =
            settings.plan.samples && settings.max_delays.is_none() && settings.execution == Execution::Learned;
        Facts {
            samplers: match settings.mode {
                Algorithm::Portfolio => Samplers::Portfolio,
                _ if is_default && has_probes => Samplers::Default,
                _ => Samplers::None,
            },
            has_probes,
            wants_proof: self.wants_proof,
            may_end_early: first.ends_early,
            default_steps: first.steps,
            body_steps: first.body_steps,
            is_endless: first.is_endless,
            has_horizon: self.program.options.clocks.horizon.is_some(),
            shard: settings.shard,
            may_exceed_bound: self.bound().may_be_exceeded() && self.risks.minimised < MINIMISED_MAX,
            has_long_stalls: first.lets_time_pass,
        }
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

    /// Whether the search can be a list of strategies: it is plain SES or the portfolio, and no file depends on it.
    pub(super) fn can_take_turns(&self) -> bool {
        let settings = &self.settings;
        matches!(settings.mode, Algorithm::Ses | Algorithm::Portfolio)
            && settings.reduction == Reduction::None
            && self.checkpoint.is_none()
    }
}

/// Whether a ticker or a loop that polls can keep the program going while the other tasks wait, without its states repeating.
fn can_poll_for_ever(live: &mut Live<'_>, explorer: &AnyExplorer, budget: &Budget<'_>) -> bool {
    let mut meter = budget.meter();
    live.cut_after(limits::RUN_ON_STEPS);
    // The loop may be the body's, or one that the body would stop.
    [true, false].into_iter().any(|favours_body| {
        let mut driven = Driven::begin(live, explorer);
        while let Some(first) = driven.first().filter(|_| meter.tick(Progress::default).is_none()) {
            let state = &driven.live.world().state;
            let favoured =
                state.tasks.present().iter().copied().filter(|task| (*task == Process::BODY) == favours_body);
            let mut movers = [Process::CLOCK].into_iter().chain(favoured);
            let process = movers.find(|process| state.choosing().is_none() && state.alternatives_of(*process) > 0);
            if driven.step(process.map_or(first, |process| Choice { process, alternative: 0 })).is_none() {
                break;
            }
        }
        live.world().steps() >= u64::from(limits::RUN_ON_STEPS) && !live.world().ledger.has_checkpoints()
    })
}
