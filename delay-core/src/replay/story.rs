//! An execution as a report tells it, and the neighbouring executions that explain its failure.
//!
//! Invariant: every outcome here is that of an execution that was run. All bounds are counts.

use super::causes;
use crate::{
    explorer::Explorer,
    live::{Live, Status},
    search::{Deviation, Ran, budget::Meter, run},
    trace::event::Event,
    verdict::Violation,
    world::split::Splits,
};
use std::collections::BTreeSet;

/// Most neighbours that are run.
const RUNS_MAX: u32 = 200;
/// No neighbour is started after this many steps.
const STEPS_MAX: u64 = 20_000;
/// Most deviations that are left out in turn, from the last.
const DEVIATIONS_MAX: usize = 12;

/// An execution with the names and events of a report.
#[derive(Clone, Debug)]
pub struct Story {
    /// What was violated.
    pub violation: Option<Violation>,
    /// The events, at least one for each step.
    pub events: Vec<Event>,
    /// Where the execution leaves the explorer's order.
    pub turns: Vec<Turn>,
    /// The indices of the events that lead to the failure.
    pub chain: BTreeSet<usize>,
    /// An execution that differs by one decision and does not fail.
    pub nearest: Option<Neighbour>,
    /// How many executions failed in the search for that one.
    pub failing: u32,
}

/// A deviation, and whether it matters.
#[derive(Clone, Debug)]
pub struct Turn {
    /// Its step and delays.
    pub deviation: Deviation,
    /// The process that moves.
    pub process: String,
    /// How the execution ends without it, if that was tried.
    pub without: Option<Ending>,
}

/// How a neighbour ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ending {
    /// It passes.
    Passes,
    /// It was cut after this many steps, without a failure.
    Cut(usize),
    /// It has the same failure.
    FailsAlike,
    /// It has another failure.
    FailsOtherwise,
}

/// An execution that makes one decision differently and then follows the explorer.
#[derive(Clone, Debug)]
pub struct Neighbour {
    /// The first event of the step that differs.
    pub instead: Event,
    /// `Passes` or `Cut`.
    pub ending: Ending,
}

impl Story {
    /// The execution that `live` has just run with these deviations.
    pub fn of(live: &Live<'_>, deviations: &[Deviation]) -> Self {
        let (violation, events) = (live.violation().cloned(), live.events_of_all_steps());
        let turns = deviations.iter().filter_map(|&deviation| {
            let process = live.label(live.path().get(deviation.step as usize)?.process);
            Some(Turn { deviation, process, without: None })
        });
        let chain = violation
            .as_ref()
            .filter(|_| live.is_narrated())
            .map(|violation| causes::chain(&events, violation))
            .unwrap_or_default();
        Self { violation, events, turns: turns.collect(), chain, nearest: None, failing: 0 }
    }

    /// Runs the neighbours of the failing execution that `live` has just narrated.
    pub fn explain<E: Explorer>(&mut self, live: &mut Live<'_>, explorer: &E, meter: &mut Meter<'_>) {
        let Some(violation) = &self.violation else { return };
        // These are mistakes in the set-up, and slow to run.
        if matches!(violation, Violation::Uncontrolled { .. } | Violation::Spinning { .. } | Violation::Refused { .. })
        {
            return;
        }
        let deviations: Vec<Deviation> = self.turns.iter().map(|turn| turn.deviation).collect();
        let (length, faults, doubts) = (live.path().len() as u32, live.world().faults(), live.world().doubts());
        live.watch(None);
        // A program that never ends would run to `max_steps` each time.
        live.cut_after(live.world().steps().saturating_mul(4).saturating_add(500));
        let mut trials = Trials { live, explorer, meter, violation, faults, doubts, runs: 0, failures: 0, steps: 0 };
        self.nearest = trials.nearest(&deviations, length);
        self.failing = trials.failures;
        for (at, turn) in self.turns.iter_mut().enumerate().rev().take(DEVIATIONS_MAX) {
            turn.without = trials.without(&deviations, at);
        }
    }
}

/// Runs neighbours of one failing execution.
struct Trials<'t, 'b, 'm, E> {
    live: &'t mut Live<'b>,
    explorer: &'t E,
    meter: &'t mut Meter<'m>,
    violation: &'t Violation,
    faults: u32,
    doubts: Splits,
    runs: u32,
    failures: u32,
    steps: u64,
}

impl<E: Explorer> Trials<'_, '_, '_, E> {
    fn run(&mut self, deviations: &[Deviation]) -> Option<Ran> {
        if self.runs >= RUNS_MAX || self.steps >= STEPS_MAX {
            return None;
        }
        let ran = run(self.live, self.explorer, deviations, None, self.meter);
        self.runs += 1;
        self.failures += u32::from(ran == Ran::Through(Status::Violated));
        self.steps += self.live.world().steps() + 1;
        (!matches!(ran, Ran::Spent(_) | Ran::Unsound(_))).then_some(ran)
    }

    /// How the last run ended. `None` if that proves nothing: tokio may not have its order, or it was cut with a monitor hot.
    fn ending(&self) -> Option<Ending> {
        let world = self.live.world();
        if !world.doubts().is_empty() && world.doubts() != self.doubts {
            return None;
        }
        match self.live.status() {
            Status::Finished => Some(Ending::Passes),
            Status::Truncated => world.hot().is_none().then_some(Ending::Cut(self.live.path().len())),
            Status::Violated if self.live.violation()?.is_like(self.violation) => Some(Ending::FailsAlike),
            Status::Violated => Some(Ending::FailsOtherwise),
            Status::Running | Status::Diverged => None,
        }
    }

    /// Leaves out one deviation, and the later ones that are impossible then.
    fn without(&mut self, deviations: &[Deviation], at: usize) -> Option<Ending> {
        let mut rest = deviations.to_vec();
        rest.remove(at);
        while let Ran::Missing(step) = self.run(&rest)? {
            rest.retain(|deviation| deviation.step != step);
        }
        self.ending()
    }

    /// Tries the other choices at the last deviation, which is the likeliest culprit, then at each step from the last.
    fn nearest(&mut self, deviations: &[Deviation], length: u32) -> Option<Neighbour> {
        let last = deviations.last().map(|deviation| deviation.step);
        for step in last.into_iter().chain((0..length).rev().filter(|step| Some(*step) != last)) {
            let (before, rest) = deviations.split_at(deviations.partition_point(|deviation| deviation.step < step));
            let taken = rest.first().filter(|deviation| deviation.step == step).map_or(0, |deviation| deviation.delays);
            for delays in (0..u32::MAX).filter(|delays| *delays != taken) {
                if let Ran::Missing(_) = self.run(&[before, &[Deviation { step, delays }]].concat())? {
                    break;
                }
                // A further fault that hides the failure explains nothing.
                if let Some(ending @ (Ending::Passes | Ending::Cut(_))) = self.ending()
                    && self.live.world().faults() <= self.faults
                {
                    let instead = self.live.events_of_all_steps().into_iter().find(|event| event.step > step.into())?;
                    return Some(Neighbour { instead, ending });
                }
            }
        }
        None
    }
}
