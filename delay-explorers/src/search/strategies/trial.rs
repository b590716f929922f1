//! An execution that follows the default schedule, deviates from it, and then runs on to see what comes of that.
//!
//! After its last deviation it goes on as `execution/run_on.rs` says. Then nodes restart, partitions heal and held messages arrive,
//! and it runs on once more. At last it is checked for a dead end.
//!
//! The baseline and the sweep try each fault whatever it costs in delays, unless the test has turned `beyond_bound` off. In all other
//! trials under `max_delays`, a fault or a recovery costs what it would with timers in their order. The timers that could fire early
//! come before it in the list of choices, and a cluster has so many of them that no small bound would allow any fault.

use super::{
    Ended,
    risk::Judgement,
    shared::{Shared, steps_of},
};
use crate::search::{
    budget::{Meter, Progress, Spent},
    context::Program,
    execution::{
        driven::{Driven, recovery},
        restarts::Restarts,
        run_on::{RanOn, RunOn},
    },
};
use delay_core::{
    ids::Process,
    live::{Live, Options},
    world::{Choice, Demand, World},
};
use delay_formats::{
    coverage::Totals,
    limits::{LONG_STEPS, RUN_ON_STEPS, WARM_UP_STEPS_MAX},
    settings::splits::Splits,
    verdict::{Conclusion, Finding},
};

/// Why an execution ends the search.
pub(super) enum Interruption {
    Spent(Spent),
    Found(Finding),
    /// The search needs these splits, for example because an execution has restarted too often in the backlog after a stall.
    Lacks(Box<Splits>),
}

impl From<Spent> for Interruption {
    fn from(spent: Spent) -> Self {
        Self::Spent(spent)
    }
}

/// The program under one set of splits, which runs the trials of one strategy.
pub(super) struct Runner<'b> {
    pub(super) program: Program<'b>,
    pub(super) live: Live<'b>,
    /// The work of the earlier turns.
    pub(super) counted: Totals,
    /// A trial has failed, and the search has gone on because the failure is only a risk, or is accepted.
    pub(super) has_passed_failure: bool,
}

impl<'b> Runner<'b> {
    pub(super) fn new(program: Program<'b>) -> Self {
        Self { program, live: program.live(), counted: Totals::default(), has_passed_failure: false }
    }

    /// Calls `run` until it returns false, or has made about so many steps.
    pub(super) fn repeat(
        &mut self,
        steps: u64,
        mut run: impl FnMut(&mut Live<'b>) -> Result<bool, Interruption>,
    ) -> Result<(), Interruption> {
        let end = steps_of(&mut self.live).saturating_add(steps);
        while run(&mut self.live)? && steps_of(&mut self.live) < end {}
        Ok(())
    }

    /// Ends a turn that has had this result. Returns its steps.
    ///
    /// # Errors
    /// The search ends.
    pub(super) fn end_turn(
        &mut self,
        shared: &mut Shared<'_, 'b>,
        ran: Result<(), Interruption>,
    ) -> Result<u64, Box<Ended>> {
        if let Err(Interruption::Spent(_)) = ran {
            shared.end_turn(&self.program, &mut self.live, &mut self.counted)?;
        }
        ran.map_err(|interruption| self.interrupt(shared, interruption))?;
        shared.end_turn(&self.program, &mut self.live, &mut self.counted)
    }

    /// Ends a turn whose last trial was [free to inject any fault](Trial::with_any_fault). The harness judges a failure with more
    /// delays than `max_delays`.
    ///
    /// # Errors
    /// The search ends, or has to start again with the splits that rule the failure out.
    pub(super) fn end_turn_with_any_fault(
        &mut self,
        shared: &mut Shared<'_, 'b>,
        ran: Result<(), Interruption>,
    ) -> Result<u64, Box<Ended>> {
        let bound = shared.settings.max_delays.filter(|_| shared.facts.may_exceed_bound);
        let ended = match self.end_turn(shared, ran) {
            Err(ended) if ended.outcome.stop.finding().zip(bound).is_some_and(|(it, most)| it.delays() > most) => ended,
            result => return result,
        };
        let steps = shared.count_turn(&mut self.live, &mut self.counted);
        let mut splits = self.program.options.splits;
        match shared.judge(*ended) {
            Judgement::EndSearch(ended) => return Err(ended),
            Judgement::Retry(options) => splits.extend(&options.splits),
            Judgement::EndSamples => {}
        }
        if splits != self.program.options.splits {
            return Err(self.interrupt(shared, Interruption::Lacks(Box::new(splits))));
        }
        self.has_passed_failure = true;
        Ok(steps)
    }

    /// Ends a turn whose trials were free to exceed `max_delays`, and has the harness judge their failure.
    ///
    /// Returns the steps of the turn, and the options for further trials, or `None` if no more trials may exceed the bound.
    /// The other strategies learn nothing from these trials, because further splits would change what a delay is.
    ///
    /// # Errors
    /// The search ends.
    pub(super) fn end_turn_beyond_bound(
        &mut self,
        shared: &mut Shared<'_, 'b>,
        ran: Result<(), Interruption>,
    ) -> Result<(u64, Option<Options>), Box<Ended>> {
        let steps = shared.count_turn(&mut self.live, &mut self.counted);
        let ended = match ran {
            Ok(()) => return Ok((steps, Some(self.program.options))),
            Err(spent @ Interruption::Spent(_)) => return Err(self.interrupt(shared, spent)),
            Err(interruption) => self.interrupt(shared, interruption),
        };
        match shared.judge(*ended) {
            Judgement::EndSearch(ended) => Err(ended),
            Judgement::EndSamples => Ok((steps, None)),
            Judgement::Retry(options) => Ok((steps, Some(*options))),
        }
    }

    /// The end of the search that an interruption stands for.
    fn interrupt(&mut self, shared: &Shared<'_, 'b>, interruption: Interruption) -> Box<Ended> {
        let program = &self.program;
        match interruption {
            Interruption::Found(finding) => shared.found(program, finding, &mut self.live),
            Interruption::Lacks(needed) => {
                let totals = Totals { lacks: *needed, ..Totals::default() };
                shared.end(program, Conclusion::Refuted(program.options.premises), &totals)
            }
            Interruption::Spent(spent) => shared.end(program, spent.into(), &Totals::default()),
        }
    }
}

/// One deviation from the default schedule.
#[derive(Clone, Copy, Debug)]
pub(super) enum Action {
    /// Another choice is made.
    Choose(Choice),
    /// A task stands still while the others go on.
    Stall(Process),
}

/// Whether a choice injects no fault, and does not move this task.
fn leaves_alone(stalled: Process, world: &World, choice: Choice) -> bool {
    match world.fairness().moved_by(choice) {
        _ if world.state.choosing().is_some() => true,
        Some(Demand::Process(task) | Demand::Timer(task, _)) => task != stalled,
        _ => choice.process == Process::CLOCK,
    }
}

/// See the module.
pub(super) struct Trial<'l, 'b, 'm> {
    pub(super) driven: Driven<'l, 'b>,
    meter: &'l mut Meter<'m>,
    run_on: RunOn,
    /// The test's `max_delays`.
    delays_max: Option<u32>,
    /// The early timers that faults and recoveries have passed over.
    free_delays: u32,
}

impl<'l, 'b, 'm> Trial<'l, 'b, 'm> {
    pub(super) fn begin(live: &'l mut Live<'b>, shared: &Shared<'_, 'b>, meter: &'l mut Meter<'m>) -> Self {
        let (driven, delays_max) = (Driven::begin(live, &shared.explorer), shared.settings.max_delays);
        Self { driven, meter, run_on: RunOn::default(), delays_max, free_delays: 0 }
    }

    /// The same with another bound than the test's.
    pub(super) fn bounded_by(self, delays_max: Option<u32>) -> Self {
        Self { delays_max, ..self }
    }

    /// The same for a trial of one fault, which is free to exceed `max_delays` unless the test has turned that off.
    pub(super) fn with_any_fault(self, shared: &Shared<'_, 'b>) -> Self {
        if shared.facts.may_exceed_bound { self.bounded_by(None) } else { self }
    }

    /// Starts the execution again.
    pub(super) fn restart(&mut self, shared: &Shared<'_, 'b>) {
        self.driven.restart(&shared.explorer);
        (self.run_on, self.free_delays) = (RunOn::default(), 0);
    }

    pub(super) fn world(&self) -> &World {
        self.driven.live.world()
    }

    /// The choices of the present state that keep the execution within `max_delays`, the explorer's own first.
    pub(super) fn choices(&self) -> impl Iterator<Item = Choice> {
        affordable(&self.driven, self.delays_max.map(|most| most.saturating_add(self.free_delays)))
    }

    /// The faults that the present state allows, whatever they cost.
    pub(super) fn faults(&self) -> Vec<Choice> {
        let world = self.world();
        let others = world.state.environment.has_faults_left().then(|| self.driven.others()).into_iter().flatten();
        others.filter(|choice| world.fairness().fault_of(*choice).is_some()).collect()
    }

    /// Whether a choice of the present state keeps the execution within `max_delays`.
    pub(super) fn can_afford(&self, choice: Choice) -> bool {
        self.delays_max.is_none() || self.choices().any(|other| other == choice)
    }

    /// Makes a choice. Returns false if the state has no such choice.
    pub(super) fn step(&mut self, choice: Choice) -> Result<bool, Spent> {
        let is_made = self.step_unnoted(choice);
        self.run_on.note(&self.driven);
        is_made
    }

    /// The same without noting which wait the task has reached. That is faster, and only makes the trial run on for longer.
    pub(super) fn step_unnoted(&mut self, choice: Choice) -> Result<bool, Spent> {
        if choice.process == Process::FAULTS && self.delays_max.is_some() {
            let passed = self.driven.others().take_while(|other| *other != choice);
            let early_timers = passed.filter(|other| other.process == Process::CLOCK).count();
            self.free_delays += if self.driven.first() == Some(choice) { 0 } else { early_timers as u32 };
        }
        let is_made = self.driven.step(choice).is_some();
        self.meter.tick(Progress::default).map_or(Ok(is_made), Err)
    }

    /// Makes the explorer's own choice. Returns false if the execution is over.
    pub(super) fn step_by_default(&mut self) -> Result<bool, Spent> {
        self.driven.first().map_or(Ok(false), |first| self.step(first))
    }

    /// Makes the explorer's own choices up to a step.
    pub(super) fn go_to(&mut self, step: u32) -> Result<(), Spent> {
        while self.driven.at.steps < step && self.step_by_default()? {}
        Ok(())
    }

    /// Deviates. A stall lasts until the longest wait is over, and at most for the steps of a long execution.
    pub(super) fn deviate(&mut self, action: Action) -> Result<(), Spent> {
        match action {
            Action::Choose(choice) => self.step(choice).map(drop),
            Action::Stall(stalled) => {
                let delays_max = self.delays_max;
                self.run_on.steps_max = LONG_STEPS.into();
                let choose = |driven: &Driven<'_, '_>| {
                    affordable(driven, delays_max).find(|choice| leaves_alone(stalled, driven.live.world(), *choice))
                };
                self.run_on.run_with(&mut self.driven, self.meter, choose).map(drop)
            }
        }
    }

    /// The choice that ends a fault: it restarts a node, heals a partition or delivers a message that was held back.
    fn recovery(&self) -> Option<Choice> {
        self.driven.first().and_then(|_| recovery(self.world())).filter(|choice| self.can_afford(*choice))
    }

    /// Ends all faults that can end. Returns false if there was none.
    pub(super) fn recover(&mut self) -> Result<bool, Spent> {
        let before = self.driven.at.steps;
        while let Some(choice) = self.recovery()
            && self.step(choice)?
        {}
        Ok(self.driven.at.steps > before)
    }

    /// Lets the tasks run until all of them wait, and at most for the steps of a long execution.
    pub(super) fn run_until_idle(&mut self) -> Result<(), Spent> {
        for _ in 0..LONG_STEPS {
            let state = &self.world().state;
            if state.enabled() == 0 && state.choosing().is_none() || !self.step_by_default()? {
                break;
            }
        }
        Ok(())
    }

    /// Checks the execution where it stands, instead of outliving the longest wait.
    pub(super) fn finish_briefly(mut self, shared: &mut Shared<'_, 'b>) -> Result<(), Interruption> {
        let found = shared.detector.check_sample(&mut self.driven, &shared.explorer, self.meter);
        found.map_or(Ok(()), |finding| Err(Interruption::Found(finding)))
    }

    /// Runs on to the end. Returns how far the execution got before its faults ended.
    pub(super) fn finish(mut self, shared: &mut Shared<'_, 'b>) -> Result<RanOn, Interruption> {
        let length = shared.facts.default_steps;
        let has_end = length < WARM_UP_STEPS_MAX.min(self.driven.live.options().max_steps);
        // A program that ends runs to its end, unless the deviation has made it much longer.
        self.run_on.until_step = if has_end { 2 * u64::from(length) } else { 0 };
        // The body may be waiting for the end of a fault, so it is awaited only once all faults have ended.
        let usually_returns = shared.detector.usual_return > 0;
        self.run_on.awaits_body = usually_returns && self.recovery().is_none();
        self.run_on.steps_max = RUN_ON_STEPS.into();
        let mut restarts = Restarts::new(self.driven.live);
        let choose = |driven: &Driven<'_, '_>| driven.first().filter(|_| restarts.check(driven.live).is_none());
        let ran_on = self.run_on.run_with(&mut self.driven, self.meter, choose)?;
        if let Some(needed) = restarts.check(self.driven.live) {
            return Err(Interruption::Lacks(Box::new(*needed)));
        }
        // Beside a ticker the explorer never gets to a recovery.
        if self.recover()? {
            self.run_on.awaits_body = usually_returns;
            self.run_on.run(&mut self.driven, self.meter)?;
        }
        let found = shared.detector.check(&mut self.driven, &shared.explorer, self.meter, |_| true);
        found.map_or(Ok(ran_on), |finding| Err(Interruption::Found(finding)))
    }
}

/// The choices of the present state that keep the execution within so many delays.
fn affordable(driven: &Driven<'_, '_>, delays_max: Option<u32>) -> impl Iterator<Item = Choice> {
    let spent = || driven.at.deviations.iter().map(|deviation| deviation.delays).sum();
    let (left, mut early_timers) = (delays_max.map_or(u32::MAX, |most| most.saturating_sub(spent())), 0);
    let costs = driven.choices().zip(0..).map_while(move |(choice, delays)| {
        early_timers += u32::from(delays > 0 && choice.process == Process::CLOCK);
        let in_order = delays - early_timers;
        (in_order <= left).then_some((choice, if choice.process == Process::FAULTS { in_order } else { delays }))
    });
    costs.filter(move |(_, cost)| *cost <= left).map(|(choice, _)| choice)
}
