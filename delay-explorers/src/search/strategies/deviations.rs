//! The default schedule, and schedules with a single deviation from it: another order, a fault, an early timer, or a stall.
//!
//! Its first part is the *baseline*, the work that a pass needs: one deviation of each kind at each place in the code (`candidates.rs`).
//! Each execution goes on after its deviation as `execution/run_on.rs` says, and is then checked for a dead end.
//! If these executions find splits missing, the baseline is repeated with those splits, for the new places only.

use super::{
    Ended, Strategy, Turn,
    candidates::{Action, Candidate, Collector, Step},
    shared::{Grain, Shared, steps_of},
};
use crate::search::{
    Program,
    budget::{Meter, Progress, Spent},
    execution::{
        driven::{Driven, recovery},
        places::Places,
        restarts::Restarts,
        run_on::{RanOn, RunOn},
    },
    liveness::hang,
};
use delay_core::{
    ids::Process,
    live::{Live, Status, has_ever_returned},
    world::{Choice, Demand, World},
};
use delay_formats::{
    coverage::{Baseline, LongWait, Totals},
    hash::IdSet,
    limits::{LONG_STEPS, RUN_ON_STEPS, WARM_UP_STEPS_MAX},
    settings::splits::Splits,
    verdict::{Conclusion, Deviation, Finding, Goal, place},
};

/// Most steps of other tasks during a stall.
const STALL_STEPS: u64 = LONG_STEPS as u64;

/// See the module.
pub(super) struct Deviations<'b> {
    pass: Option<Pass<'b>>,
    /// The deviations in the code that the baseline has.
    covered: IdSet<u64>,
    /// The baseline so far; none if an earlier search has run it.
    baseline: Option<Baseline>,
    /// A default schedule in which the body does not return was looked into.
    has_waited_for_body: bool,
}

/// The executions under one set of splits.
struct Pass<'b> {
    program: Program<'b>,
    live: Live<'b>,
    counted: Totals,
    /// The next one is last.
    candidates: Vec<Candidate>,
    /// The steps of the default schedule, if it ends.
    length: Option<u64>,
    /// The body returns in the default schedule.
    has_returned: bool,
}

/// Why an execution ends the search.
enum Interruption {
    Spent(Spent),
    Found(Finding),
    /// It restarts too often without these splits, for example in the backlog after a stall.
    Restarts(Box<Splits>),
}

impl From<Spent> for Interruption {
    fn from(spent: Spent) -> Self {
        Self::Spent(spent)
    }
}

impl<'b> Deviations<'b> {
    pub(super) fn new(shared: &Shared<'_, 'b>) -> Self {
        let baseline = shared.coverage.baseline.is_none().then(Baseline::default);
        Self { pass: None, covered: IdSet::default(), baseline, has_waited_for_body: false }
    }

    /// Runs the default schedule, and lists the deviations from it.
    fn run_default(&mut self, pass: &mut Pass<'b>, shared: &mut Shared<'_, 'b>) -> Result<(), Interruption> {
        let (mut steps, mut ran_on) = pass.run_default(false, shared)?;
        if pass.length.is_none() && !has_ever_returned() && !std::mem::replace(&mut self.has_waited_for_body, true) {
            pass.live.tear_down();
            if let Some(finding) = hang::search(pass.program, &shared.explorer, &shared.budget.extended()) {
                return Err(Interruption::Found(finding));
            }
            // The last checks of a body that only takes long are part of the baseline.
            if !has_ever_returned() {
                (steps, ran_on) = pass.run_default(true, shared)?;
            }
        }
        let collector = Collector::new(&mut self.covered, shared.settings.max_delays.unwrap_or(u32::MAX));
        pass.candidates = collector.collect(Driven::begin(&mut pass.live, &shared.explorer), &steps);
        shared.coverage.met_choice |= !pass.candidates.is_empty();
        self.count(ran_on);
        Ok(())
    }

    fn count(&mut self, ran_on: RanOn) {
        let Some(baseline) = &mut self.baseline else { return };
        match ran_on {
            RanOn::FarEnough => baseline.schedules += 1,
            RanOn::MaxSteps => baseline.cut += 1,
            RanOn::StepLimit(wait) => {
                baseline.schedules += 1;
                baseline.long_wait.take_if(|known| known.nanos < wait.nanos);
                baseline.long_wait.get_or_insert_with(|| LongWait { nanos: wait.nanos, place: wait.site.map(place) });
            }
        }
    }

    /// Runs candidates for about so many steps, and at least one.
    fn run_candidates(
        &mut self,
        pass: &mut Pass<'b>,
        shared: &mut Shared<'_, 'b>,
        steps: u64,
    ) -> Result<(), Interruption> {
        let (mut meter, end) = (shared.budget.meter(), steps_of(&mut pass.live) + steps);
        while let Some(candidate) = pass.candidates.last().copied() {
            let ran_on = pass.run(candidate, shared, &mut meter)?;
            pass.candidates.pop();
            if candidate.is_baseline {
                self.count(ran_on);
            } else {
                shared.coverage.probed += 1;
            }
            if steps_of(&mut pass.live) >= end {
                break;
            }
        }
        Ok(())
    }
}

impl<'b> Pass<'b> {
    fn new(program: Program<'b>) -> Self {
        Self {
            program,
            live: program.live(),
            counted: Totals::default(),
            candidates: Vec::new(),
            length: None,
            has_returned: false,
        }
    }

    fn baseline_left(&self) -> u64 {
        self.candidates.iter().rev().take_while(|candidate| candidate.is_baseline).count() as u64
    }

    /// Runs the default schedule for the usual number of steps, and if it `is_patient` until the body returns.
    fn run_default(
        &mut self,
        is_patient: bool,
        shared: &mut Shared<'_, 'b>,
    ) -> Result<(Vec<Step>, RanOn), Interruption> {
        let (mut meter, mut places, mut steps) = (shared.budget.meter(), Places::default(), Vec::new());
        let (mut driven, mut awaited) = (Driven::begin(&mut self.live, &shared.explorer), 0);
        let has_ended = shared.facts.default_steps < WARM_UP_STEPS_MAX;
        let steps_max = RUN_ON_STEPS.max(if has_ended { 4 * shared.facts.default_steps } else { 0 });
        let goes_on = |live: &Live<'_>| is_patient && live.world().fairness().owes(Goal::Body) && !hang::is_meant(live);
        while let Some(first) = driven.first().filter(|_| driven.at.steps < steps_max || goes_on(driven.live)) {
            awaited += u32::from(driven.live.world().fairness().owes(Goal::Body));
            driven.step(first);
            steps.push(Step { place: places.of_last_step(driven.live), actor: driven.live.world().actor() });
            meter.tick(Progress::default).map_or(Ok(()), Err)?;
        }
        let (ran_on, live, length) = (RunOn::judge(&driven), &*driven.live, driven.live.world().steps());
        self.length = (live.status() != Status::Running && length < live.options().max_steps.into()).then_some(length);
        self.has_returned = !live.world().fairness().owes(Goal::Body);
        shared.detector.usual_return = if self.has_returned { awaited } else { 0 };
        // A body that has returned in no schedule is for `hang::search` to judge.
        match shared
            .detector
            .check(driven, &shared.explorer, &mut meter, |goal| goal != Goal::Body || has_ever_returned())
        {
            Some(finding) => Err(Interruption::Found(finding)),
            None => Ok((steps, ran_on)),
        }
    }

    /// Runs the execution with one deviation.
    fn run(
        &mut self,
        candidate: Candidate,
        shared: &mut Shared<'_, 'b>,
        meter: &mut Meter<'_>,
    ) -> Result<RanOn, Interruption> {
        let (mut driven, mut run_on) = (Driven::begin(&mut self.live, &shared.explorer), RunOn::default());
        let delays_max = shared.settings.max_delays.unwrap_or(u32::MAX);
        while driven.at.steps < candidate.step && driven.first().and_then(|first| driven.step(first)).is_some() {
            run_on.note(&driven);
            meter.tick(Progress::default).map_or(Ok(()), Err)?;
        }
        match candidate.action {
            Action::Choose(choice) => _ = driven.step(choice),
            Action::Stall(task, node) => {
                run_on.steps_max = STALL_STEPS;
                run_on.run_with(&mut driven, meter, |driven| {
                    affordable(driven, delays_max).find(|choice| leaves_alone(driven.live.world(), *choice, task, node))
                })?;
            }
        }
        // A program that ends runs to its end, unless the deviation has made it much longer.
        run_on.until_step = self.length.map_or(0, |length| 2 * length);
        (run_on.steps_max, run_on.awaits_body) = (RUN_ON_STEPS.into(), self.has_returned);
        let mut restarts = Restarts::new(driven.live);
        let ran_on = run_on
            .run_with(&mut driven, meter, |driven| driven.first().filter(|_| restarts.check(driven.live).is_none()))?;
        if let Some(needed) = restarts.check(driven.live) {
            return Err(Interruption::Restarts(Box::new(*needed)));
        }
        // Beside a ticker the explorer never gets to a restart, the end of a partition, or a message that was held back.
        if let Some(choice) = driven.first().and_then(|_| recovery(driven.live.world()))
            && affordable(&driven, delays_max).any(|other| other == choice)
            && driven.step(choice).is_some()
        {
            run_on.run(&mut driven, meter)?;
        }
        match shared.detector.check(driven, &shared.explorer, meter, |_| true) {
            Some(finding) => Err(Interruption::Found(finding)),
            None => Ok(ran_on),
        }
    }
}

/// The choices of the present state that keep the execution within so many delays.
fn affordable(driven: &Driven<'_, '_>, delays_max: u32) -> impl Iterator<Item = Choice> {
    let left = if delays_max == u32::MAX {
        delays_max
    } else {
        delays_max.saturating_sub(Deviation::sum(&driven.at.deviations))
    };
    let others = driven.first().into_iter().flat_map(move |_| driven.others().take(left as usize));
    driven.first().into_iter().chain(others)
}

/// Whether a choice injects no fault, and moves neither this task nor a task of this node.
fn leaves_alone(world: &World, choice: Choice, stalled: Process, node: Option<Process>) -> bool {
    let task = match world.fairness().moved_by(choice) {
        _ if world.state.choosing().is_some() => return true,
        Some(Demand::Process(task) | Demand::Timer(task, _)) => task,
        _ => return choice.process == Process::CLOCK,
    };
    task != stalled && (node.is_none() || world.state.tasks.node_of(task) != node)
}

impl<'s, 'b> Strategy<'s, 'b> for Deviations<'b> {
    fn take_turn(&mut self, shared: &mut Shared<'s, 'b>, steps: u64) -> Result<Turn, Box<Ended>> {
        let is_new = self.pass.is_none();
        let grain = if self.covered.is_empty() && shared.lacked.is_empty() { Grain::Coarse } else { Grain::Racing };
        let mut pass = self.pass.take().unwrap_or_else(|| Pass::new(shared.program_of(grain)));
        let ran =
            if is_new { self.run_default(&mut pass, shared) } else { self.run_candidates(&mut pass, shared, steps) };
        let ran = match ran {
            Err(Interruption::Found(finding)) => return Err(shared.found(&pass.program, finding, &mut pass.live)),
            Err(Interruption::Restarts(needed)) => {
                let stop = Conclusion::Refuted(pass.program.options.premises);
                return Err(shared.end(&pass.program, stop, &Totals { lacks: *needed, ..Totals::default() }));
            }
            Err(Interruption::Spent(spent)) => Err(spent),
            Ok(()) => Ok(()),
        };
        let steps = shared.end_turn(&pass.program, &mut pass.live, &mut pass.counted)?;
        let is_in_baseline =
            self.baseline.is_some() && (is_new || shared.coverage.baseline.as_ref().is_none_or(|it| it.pending > 0));
        let lacks_splits = is_in_baseline && pass.baseline_left() == 0 && !pass.counted.lacks.is_empty();
        let needs_pass = lacks_splits || is_new && ran.is_err();
        if let Some(baseline) = self.baseline.as_ref().filter(|_| is_in_baseline) {
            let pending = pass.baseline_left() + u64::from(needs_pass);
            shared.coverage.baseline = Some(Baseline { pending, ..baseline.clone() });
        }
        let (program, is_done) = (pass.program, pass.candidates.is_empty() && !needs_pass);
        self.pass = (!needs_pass).then_some(pass);
        ran.map(|()| Turn { steps, is_done }).map_err(|spent| shared.end(&program, spent.into(), &Totals::default()))
    }
}
