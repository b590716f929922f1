//! The *baseline*, the work that a pass needs: the default schedule, and one deviation of each kind at each place in the code.
//!
//! `candidates.rs` lists the deviations, and each one is a trial (`trial.rs`). If these executions find splits missing, the baseline is
//! repeated with those splits, for the new places only.

use super::{
    Ended, Strategy, Turn,
    candidates::{Candidate, Collector, Step},
    shared::{Grain, Shared},
    trial::{Interruption, Runner, Trial},
};
use crate::search::{
    budget::Progress,
    execution::{
        driven::Driven,
        places::Places,
        run_on::{RanOn, RunOn},
    },
    liveness::hang,
};
use delay_core::live::{Live, has_ever_returned};
use delay_formats::{
    coverage,
    hash::IdSet,
    limits::{RUN_ON_STEPS, WARM_UP_STEPS_MAX},
    verdict::Goal,
};

/// See the module.
#[derive(Default)]
pub(super) struct Baseline<'b> {
    /// The executions under the present splits, and their candidates. The next candidate is last.
    pass: Option<(Runner<'b>, Vec<Candidate>)>,
    /// The deviations in the code that have a candidate.
    covered: IdSet<u64>,
    /// The schedules that have run.
    done: coverage::Baseline,
    /// A default schedule in which the body does not return was looked into.
    has_waited_for_body: bool,
}

impl<'b> Baseline<'b> {
    /// Runs the default schedule, and returns the deviations from it.
    fn begin_pass(
        &mut self,
        runner: &mut Runner<'b>,
        shared: &mut Shared<'_, 'b>,
    ) -> Result<Vec<Candidate>, Interruption> {
        let (mut steps, mut ran_on, has_ended) = run_default(&mut runner.live, false, shared)?;
        if !has_ended && !has_ever_returned() && !std::mem::replace(&mut self.has_waited_for_body, true) {
            runner.live.tear_down();
            if let Some(finding) = hang::search(runner.program, &shared.explorer, &shared.budget.extended()) {
                return Err(Interruption::Found(finding));
            }
            // The last checks of a body that only takes long are part of the baseline.
            if !has_ever_returned() {
                (steps, ran_on, _) = run_default(&mut runner.live, true, shared)?;
            }
        }
        let mut meter = shared.budget.meter();
        let candidates = Collector::new(&mut self.covered, shared.facts.may_exceed_bound)
            .collect(Trial::begin(&mut runner.live, shared, &mut meter), &steps)?;
        shared.coverage.met_choice |= !candidates.is_empty();
        count(&mut self.done, ran_on);
        Ok(candidates)
    }

    /// Runs candidates for about so many steps.
    fn run_candidates(
        &mut self,
        (runner, candidates): (&mut Runner<'b>, &mut Vec<Candidate>),
        shared: &mut Shared<'_, 'b>,
        steps: u64,
    ) -> Result<(), Interruption> {
        let mut meter = shared.budget.meter();
        runner.repeat(steps, |live| {
            let Some(candidate) = candidates.last().copied() else { return Ok(false) };
            let trial = Trial::begin(live, shared, &mut meter);
            let mut trial = if candidate.is_fault() { trial.with_any_fault(shared) } else { trial };
            trial.go_to(candidate.step)?;
            trial.deviate(candidate.action)?;
            count(&mut self.done, trial.finish(shared)?);
            candidates.pop();
            Ok(true)
        })
    }
}

fn count(baseline: &mut coverage::Baseline, ran_on: RanOn) {
    match ran_on {
        RanOn::MaxSteps => baseline.cut += 1,
        RanOn::FarEnough | RanOn::StepLimit(_) => baseline.schedules += 1,
    }
    ran_on.note_long_wait(baseline);
}

/// Runs the default schedule for the usual number of steps, and if it `is_patient` until the body returns. Says too whether it has ended.
fn run_default<'b>(
    live: &mut Live<'b>,
    is_patient: bool,
    shared: &mut Shared<'_, 'b>,
) -> Result<(Vec<Step>, RanOn, bool), Interruption> {
    let (mut meter, mut places, mut steps) = (shared.budget.meter(), Places::default(), Vec::new());
    let (mut driven, mut awaited) = (Driven::begin(live, &shared.explorer), 0);
    let has_end = shared.facts.default_steps < WARM_UP_STEPS_MAX;
    let steps_max = RUN_ON_STEPS.max(if has_end { 4 * shared.facts.default_steps } else { 0 });
    let goes_on = |live: &Live<'_>| is_patient && live.world().fairness().owes(Goal::Body) && !hang::is_meant(live);
    while let Some(first) = driven.first().filter(|_| driven.at.steps < steps_max || goes_on(driven.live)) {
        awaited += u32::from(driven.live.world().fairness().owes(Goal::Body));
        driven.step(first);
        steps.push(Step { place: places.of_last_step(driven.live), actor: driven.live.world().actor() });
        meter.tick(Progress::default).map_or(Ok(()), Err)?;
    }
    let (ran_on, world) = (RunOn::judge(&driven), driven.live.world());
    let has_ended = driven.first().is_none() && world.steps() < driven.live.options().max_steps.into();
    shared.detector.usual_return = if world.fairness().owes(Goal::Body) { 0 } else { awaited };
    shared.detector.skips_body = false;
    // A body that has returned in no schedule is for `hang::search` to judge.
    let is_wanted = |goal| goal != Goal::Body || has_ever_returned();
    let found = shared.detector.check(&mut driven, &shared.explorer, &mut meter, is_wanted);
    found.map_or(Ok((steps, ran_on, has_ended)), |finding| Err(Interruption::Found(finding)))
}

impl<'s, 'b> Strategy<'s, 'b> for Baseline<'b> {
    fn take_turn(&mut self, shared: &mut Shared<'s, 'b>, steps: u64) -> Result<Turn, Box<Ended>> {
        let is_new = self.pass.is_none();
        let grain = if self.done.schedules + self.done.cut == 0 { Grain::Coarse } else { Grain::Racing };
        let (mut runner, mut candidates) =
            self.pass.take().unwrap_or_else(|| (Runner::new(shared.program_of(grain)), Vec::new()));
        let ran = if is_new {
            self.begin_pass(&mut runner, shared).map(|found| candidates = found)
        } else {
            self.run_candidates((&mut runner, &mut candidates), shared, steps)
        };
        let is_unlisted = is_new && ran.is_err();
        let steps = if ran.is_err() && candidates.last().is_some_and(|candidate| candidate.is_fault()) {
            // The candidate is removed although it failed, so that a search that continues does not report its failure again.
            runner.end_turn_with_any_fault(shared, ran).inspect(|_| _ = candidates.pop())
        } else {
            runner.end_turn(shared, ran)
        };
        let needs_pass = is_unlisted || candidates.is_empty() && !runner.counted.lacks.is_empty();
        let pending = candidates.len() as u64 + u64::from(needs_pass);
        shared.coverage.baseline = Some(coverage::Baseline { pending, ..self.done.clone() });
        self.pass = (!needs_pass && pending > 0).then_some((runner, candidates));
        Ok(Turn { steps: steps?, is_done: pending == 0 })
    }

    fn is_required(&self, _: &Shared<'s, 'b>, _: u64) -> bool {
        true
    }
}
