//! Random incidents (`sampling/incident/`) as a strategy. Each one is a trial (`trial.rs`), and some outlive the longest wait.
//!
//! A test with `max_delays` has the strategy twice: once within the bound, and once beyond it. The samples beyond the bound keep
//! their splits and [premises](delay_core::world::assume) to themselves, because those change what a delay is. The harness judges
//! their failures while the search waits (`risk.rs`).

use super::{
    Ended, Strategy, Turn,
    shared::{Grain, Shared, steps_of},
    trial::{Interruption, Runner, Trial},
};
use crate::search::{
    budget::Meter,
    context::{Program, generator},
    execution::restarts::RESTARTS_MAX,
    sampling::incident::{Incident, Waits},
};
use delay_core::{
    live::{Live, Options, has_restarted_timer},
    name::Histories,
};
use delay_formats::{limits::WARM_UP_STEPS_MAX, settings::splits::Class};

/// The samples that outlive the longest wait get one step for so many of the other samples.
const RUN_ON_ONE_IN: u64 = 6;

/// Unless the program is a cluster, samples exceed the bound only once the lead has made so many steps without completing it.
const LEAD_STEPS_MIN: u64 = 1 << 20;

/// See the module.
#[derive(Default)]
pub(super) struct Incidents<'b> {
    runner: Option<Runner<'b>>,
    series: Series,
}

/// What the strategy keeps from sample to sample.
#[derive(Default)]
struct Series {
    exceeds_bound: bool,
    waits: Waits,
    number: u64,
    restarts: u64,
    brief_steps: u64,
    long_steps: u64,
}

impl Incidents<'_> {
    pub(super) fn beyond_bound() -> Self {
        Self { runner: None, series: Series { exceeds_bound: true, ..Series::default() } }
    }
}

fn new_runner(program: Program<'_>) -> Runner<'_> {
    let mut runner = Runner::new(program);
    runner.live.keep_histories(Histories::IfNeeded);
    runner
}

impl Series {
    fn bound(&self, shared: &Shared<'_, '_>) -> Option<u32> {
        shared.settings.max_delays.filter(|_| !self.exceeds_bound)
    }

    /// Gives up the assumptions that long pauses break.
    fn adapt(&self, Options { premises, splits, .. }: &mut Options, shared: &Shared<'_, '_>) {
        // Without the time of day, an interval in a `select!` would start its wait again after each message.
        premises.reads_clock |= has_restarted_timer();
        if self.bound(shared).is_some() {
            return;
        }
        // A pause leaves timers overdue. Without this split, most failures would be in doubt and have to be found again.
        if premises.reads_clock {
            *splits = splits.everywhere(Class::Due);
        }
        // A pause also leaves a backlog, each message of which can restart the execution (`execution/restarts.rs`).
        if self.restarts > RESTARTS_MAX + self.number {
            *splits = splits.everywhere(Class::Begin).everywhere(Class::Ready);
        }
    }

    fn sample<'b>(
        &mut self,
        live: &mut Live<'b>,
        shared: &mut Shared<'_, 'b>,
        meter: &mut Meter<'_>,
    ) -> Result<(), Interruption> {
        let random = generator(shared.seed_of("incidents"), 0, self.number);
        (self.number, shared.coverage.probed) = (self.number + 1, shared.coverage.probed + 1);
        let bound = self.bound(shared);
        let length = Some(shared.facts.default_steps).filter(|steps| *steps < WARM_UP_STEPS_MAX);
        let mut incident = Incident::new(random, &mut self.waits, length, bound.is_some());
        let mut trial = Trial::begin(live, shared, meter).bounded_by(bound);
        let is_long = self.number > RUN_ON_ONE_IN && self.long_steps * RUN_ON_ONE_IN < self.brief_steps;
        // Half of the long samples keep the faults that have not ended with the window.
        let keeps_faults = is_long && self.number.is_multiple_of(2);
        let executions = trial.driven.live.executions();
        while let Some(first) = trial.driven.first()
            && !incident.is_over()
            && (incident.is_unfolding() || !keeps_faults)
        {
            let choice = incident.choose(trial.world(), first, &|choice| trial.can_afford(choice));
            trial.step_unnoted(choice)?;
        }
        self.restarts += trial.driven.live.executions() - executions;
        if is_long {
            let (own, before) = (trial.world().steps(), steps_of(trial.driven.live));
            trial.finish(shared)?;
            self.long_steps += own + steps_of(live) - before;
        } else {
            self.brief_steps += trial.world().steps();
            trial.finish_briefly(shared)?;
        }
        Ok(())
    }
}

impl<'s, 'b> Strategy<'s, 'b> for Incidents<'b> {
    fn take_turn(&mut self, shared: &mut Shared<'s, 'b>, steps: u64) -> Result<Turn, Box<Ended>> {
        let lead_steps = shared.lead_so_far.totals.steps.max(shared.lead_so_far.transitions);
        if self.series.exceeds_bound && !shared.facts.is_cluster() && lead_steps < LEAD_STEPS_MIN {
            return Ok(Turn { steps, is_done: false });
        }
        let mut program = self.runner.as_ref().map_or_else(|| shared.program_of(Grain::Coarse), |it| it.program);
        // The first sample shows whether the program reads the clock by itself, which all strategies have to know.
        let steps = if self.series.number == 0 { 1 } else { steps };
        if shared.facts.is_cluster() && self.series.number > 0 {
            self.series.adapt(&mut program.options, shared);
        }
        self.runner.take_if(|runner| runner.program.options != program.options);
        let (runner, mut meter) = (self.runner.get_or_insert_with(|| new_runner(program)), shared.budget.meter());
        let ran = runner.repeat(steps, |live| self.series.sample(live, shared, &mut meter).map(|()| true));
        if !self.series.exceeds_bound {
            return Ok(Turn { steps: runner.end_turn(shared, ran)?, is_done: false });
        }
        let (steps, next) = runner.end_turn_beyond_bound(shared, ran)?;
        if next != Some(program.options) {
            self.runner = next.map(|options| new_runner(Program { options, ..program }));
        }
        Ok(Turn { steps, is_done: self.runner.is_none() })
    }
}
