//! One stall at each place in the code, however many delays the stall costs.
//!
//! A stall costs a delay for each timer that fires meanwhile, so under `max_delays` the baseline and the exhaustive search end it
//! early. But a stall is a single deviation, and its failure is within any bound. The harness judges such a failure (`risk.rs`).

use super::{
    Ended, Strategy, Turn,
    shared::{Grain, Shared},
    trial::{Action, Interruption, Runner, Trial},
};
use crate::search::{context::Program, execution::places::Places};
use delay_core::ids::Process;
use delay_formats::hash::IdSet;

/// See the module.
#[derive(Default)]
pub(super) struct Stalls<'b> {
    runner: Option<Runner<'b>>,
    /// The stalls that are still to run under the runner's options, the next one last. `None` until they are listed.
    pending: Option<Vec<Stall>>,
    /// The places whose stall has run.
    covered: IdSet<u64>,
}

/// One stall: the `task` stands still where it would make the default schedule's step with the number `step`.
#[derive(Clone, Copy)]
struct Stall {
    step: u32,
    task: Process,
    place: u64,
}

/// Lists the first step of the default schedule at each place that is not `covered`.
fn list<'b>(
    runner: &mut Runner<'b>,
    shared: &Shared<'_, 'b>,
    covered: &IdSet<u64>,
) -> Result<Vec<Stall>, Interruption> {
    let (mut meter, mut places, mut seen) = (shared.budget.meter(), Places::default(), covered.clone());
    let (mut trial, mut stalls) = (Trial::begin(&mut runner.live, shared, &mut meter), Vec::new());
    for step in 0..shared.facts.default_steps {
        if !trial.step_by_default()? {
            break;
        }
        let (place, task) = (places.of_last_step(trial.driven.live).in_code, trial.world().actor());
        stalls.extend((!task.is_environment() && seen.insert(place)).then_some(Stall { step, task, place }));
    }
    stalls.reverse();
    Ok(stalls)
}

fn run<'b>(stall: Stall, runner: &mut Runner<'b>, shared: &mut Shared<'_, 'b>) -> Result<(), Interruption> {
    let mut meter = shared.budget.meter();
    let mut trial = Trial::begin(&mut runner.live, shared, &mut meter).bounded_by(None);
    trial.go_to(stall.step)?;
    trial.deviate(Action::Stall(stall.task))?;
    trial.finish(shared).map(drop)
}

impl<'s, 'b> Strategy<'s, 'b> for Stalls<'b> {
    /// A turn is a single execution, because the judge may change the options after each one.
    fn take_turn(&mut self, shared: &mut Shared<'s, 'b>, _: u64) -> Result<Turn, Box<Ended>> {
        let runner = self.runner.get_or_insert_with(|| Runner::new(shared.program_of(Grain::Coarse)));
        let stall = self.pending.as_mut().and_then(Vec::pop);
        let ran = match stall {
            Some(stall) => run(stall, runner, shared),
            None => list(runner, shared, &self.covered).map(|stalls| self.pending = Some(stalls)),
        };
        let (steps, next) = runner.end_turn_beyond_bound(shared, ran)?;
        match next {
            Some(options) if options != runner.program.options => {
                // Other splits number the steps differently, so the remaining stalls are listed again.
                (*runner, self.pending) = (Runner::new(Program { options, ..runner.program }), None);
            }
            _ => self.covered.extend(stall.map(|stall| stall.place)),
        }
        Ok(Turn { steps, is_done: next.is_none() || self.pending.as_ref().is_some_and(Vec::is_empty) })
    }

    fn is_required(&self, _: &Shared<'s, 'b>, _: u64) -> bool {
        true
    }
}
