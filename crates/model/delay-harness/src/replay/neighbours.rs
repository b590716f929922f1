//! The *neighbours* of a failing execution: the executions that differ from it by one decision, and so show which decisions matter.
//!
//! Invariant: every outcome here is that of an execution that was run. All bounds are counts, but for the allowance of time.

use super::{
    causes,
    interventions::{self, Intervention, Matching},
};
use delay_core::live::{Live, Status, event::Event};
use delay_explorers::{
    any::AnyExplorer,
    search::{
        Ran,
        budget::{Meter, Progress},
        execution::driven::{Driven, Position},
        liveness::ending::ends_well,
        run,
    },
};
use delay_formats::{
    settings::splits::Splits,
    verdict::{Deviation, Goal, Violation, place},
};
use std::mem;

/// The maximum number of neighbours that are run.
const RUNS_MAX: u32 = 200;
/// No neighbour is started after this many steps.
const STEPS_MAX: u64 = 40_000;
/// No run without a fault is started after this many steps of such runs.
const FAULT_STEPS_MAX: u64 = 100_000;
/// An early timer hides many failures and explains few. If one does, so many earlier steps are still tried for another order of tasks.
const FURTHER_STEPS: usize = 8;

/// How a neighbour ends.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ending {
    /// The neighbour passes.
    Passes,
    /// The neighbour was cut after this many steps, without a failure.
    Cut(usize),
    /// The neighbour has the same failure.
    FailsAlike,
    /// The neighbour has another failure.
    FailsOtherwise,
}

/// An execution that makes one decision differently, then follows the explorer, and ends well.
#[derive(Clone, Debug)]
pub struct Neighbour {
    /// The step that is decided differently.
    pub step: u64,
    /// The first events that read differently: the failing execution's and this one's.
    pub difference: Option<[Event; 2]>,
    /// The index of the event, in both executions, that this one reacts to instead.
    pub overtaken: Option<usize>,
    /// The step is the one that the explorer makes by itself.
    pub is_default: bool,
    /// The events of this alternative execution. They may stop before the execution does.
    pub(super) events: Vec<Event>,
    /// `Passes` or `Cut`.
    pub ending: Ending,
}

/// Runs neighbours of one failing execution.
pub(super) struct Neighbours<'t, 'b, 'm> {
    live: &'t mut Live<'b>,
    explorer: &'t AnyExplorer,
    meter: &'t mut Meter<'m>,
    violation: &'t Violation,
    faults: u32,
    doubts: Splits,
    /// The test's `max_steps`.
    max_steps: u32,
    /// The steps of a first look at a neighbour. A program that never ends would run to `max_steps` each time.
    glance: u32,
    runs: u32,
    steps: u64,
    fault_steps: u64,
    /// How many of the neighbours have failed.
    pub(super) failures: u32,
}

impl<'t, 'b, 'm> Neighbours<'t, 'b, 'm> {
    /// For the execution that `live` has just narrated.
    pub(super) fn new(
        live: &'t mut Live<'b>,
        explorer: &'t AnyExplorer,
        meter: &'t mut Meter<'m>,
        violation: &'t Violation,
    ) -> Self {
        let (world, max_steps) = (live.world(), live.options().max_steps);
        let (faults, doubts) = (world.state.environment.faults(), world.ledger.assumptions.splits.doubts());
        let glance = world.steps().saturating_mul(4).saturating_add(500).min(max_steps.into()) as u32;
        Self {
            live,
            explorer,
            meter,
            violation,
            faults,
            doubts,
            max_steps,
            glance,
            runs: 0,
            steps: 0,
            fault_steps: 0,
            failures: 0,
        }
    }

    /// The events of the execution that repairs all faults at a position, and then goes on in the explorer's order.
    pub(super) fn continuation(&mut self, at: &Position) -> (&Live<'b>, Vec<Event>) {
        self.live.cut_after(self.glance);
        let mut driven = Driven::begin(self.live, self.explorer);
        driven.go_to(at);
        driven.recover();
        while driven.first().and_then(|first| driven.step(first)).is_some()
            && self.meter.tick(Progress::default).is_none()
        {}
        (self.live, self.live.events_of_all_steps())
    }

    /// The first events of the default schedule, unless that fails too. This run does not count against those of the neighbours.
    pub(super) fn usual_events(&mut self) -> Vec<Event> {
        self.live.cut_after(self.glance);
        let ran = run(self.live, self.explorer, &[], None, self.meter);
        if matches!(ran, Ran::Through(Status::Finished | Status::Truncated)) {
            self.live.events_of_all_steps()
        } else {
            Vec::new()
        }
    }

    /// How the execution ends without one deviation, and without the later ones that are impossible then.
    pub(super) fn without(&mut self, deviations: &[Deviation], index: usize) -> Option<Ending> {
        let mut rest = deviations.to_vec();
        rest.remove(index);
        while let Ran::Missing(step) = self.run(&rest)? {
            rest.retain(|deviation| deviation.step != step);
        }
        self.ending()
    }

    /// Whether the failure is gone without the fault or the recovery in this step. The other interventions stay with their events.
    ///
    /// These runs do not count against those of the other neighbours.
    pub(super) fn needs_fault(&mut self, all: &[Intervention], step: u64) -> bool {
        // The pauses that begin in a step are listed before its move.
        let Some(index) = all.iter().rposition(|it| u64::from(it.step) + 1 == step) else { return false };
        let rest = [&all[..index], &all[index + 1..]].concat();
        // Only later interventions can be matched in more than one way.
        let matchings = &[Matching::ByText, Matching::ByTime][..=usize::from(index < rest.len())];
        self.live.cut_after(self.glance);
        matchings.iter().all(|matching| {
            if self.fault_steps >= FAULT_STEPS_MAX || self.meter.is_spent() {
                return false;
            }
            interventions::play(&mut Driven::begin(self.live, self.explorer), &rest, *matching, u32::MAX);
            self.fault_steps += self.live.world().steps() + 1;
            self.ending().is_some_and(|ending| ending != Ending::FailsAlike)
        })
    }

    /// A neighbour that ends well. The last resort is the default schedule, which differs in the first deviation.
    pub(super) fn nearest(&mut self, end: &Position, suspect: Option<u32>, events: &[Event]) -> Option<Neighbour> {
        self.search(end, suspect, events).or_else(|| {
            let steps = end.deviations.first()?.step + 1;
            // The default schedule is run even if the search has used up its counts, and is not counted as a failing neighbour.
            let counts = (mem::take(&mut self.runs), mem::take(&mut self.steps), self.failures);
            let default = self.good_neighbour(&Position { deviations: Vec::new(), steps }, events);
            (self.runs, self.steps, self.failures) = counts;
            default
        })
    }

    /// Tries the other choices at the `suspect` step, then at each step from the last.
    fn search(&mut self, end: &Position, suspect: Option<u32>, events: &[Event]) -> Option<Neighbour> {
        let steps = suspect.into_iter().chain((0..end.steps).rev().filter(|step| Some(*step) != suspect));
        let mut by_environment: Option<(usize, Neighbour)> = None;
        for (tried, step) in steps.enumerate() {
            if self.is_spent() || by_environment.as_ref().is_some_and(|(then, _)| tried > then + FURTHER_STEPS) {
                break;
            }
            let before = end.until(step);
            let taken =
                end.deviations.get(before.deviations.len()).filter(|it| it.step == step).map_or(0, |it| it.delays);
            for (delays, is_environment) in self.choices(&before).into_iter().filter(|(delays, _)| *delays != taken) {
                if is_environment && by_environment.is_some() {
                    continue;
                }
                let deviations = [&before.deviations[..], &[Deviation { step, delays }][..usize::from(delays > 0)]];
                match self.good_neighbour(&Position { deviations: deviations.concat(), steps: step + 1 }, events) {
                    Some(neighbour) if is_environment => by_environment = Some((tried, neighbour)),
                    Some(neighbour) => return Some(neighbour),
                    None => {}
                }
            }
        }
        by_environment.map(|(_, neighbour)| neighbour)
    }

    fn is_spent(&self) -> bool {
        self.runs >= RUNS_MAX || self.steps >= STEPS_MAX || self.meter.is_spent()
    }

    /// The choices at a position by their delays, and whether each is a timer or a fault that the explorer would not choose.
    fn choices(&mut self, at: &Position) -> Vec<(u32, bool)> {
        let mut driven = Driven::begin(self.live, self.explorer);
        self.steps += u64::from(at.steps);
        let choices = driven.go_to(at).map(|()| driven.choices()).into_iter().flatten();
        (0..).zip(choices).map(|(delays, choice)| (delays, delays > 0 && choice.process.is_environment())).collect()
    }

    /// The execution that begins with this position, if it ends well.
    fn good_neighbour(&mut self, at: &Position, events: &[Event]) -> Option<Neighbour> {
        self.run(&at.deviations)?;
        // A further fault that hides the failure explains nothing.
        let has_more_faults = self.live.world().state.environment.faults() > self.faults;
        if has_more_faults || self.is_doubtful() || !matches!(self.live.status(), Status::Finished | Status::Truncated)
        {
            return None;
        }
        let (step, own_events) = (u64::from(at.steps), self.live.events_of_all_steps());
        let ending = if self.live.status() == Status::Finished { Ending::Passes } else { self.run_on(at)? };
        let different = first_difference([events, &own_events], step);
        let overtaken = different.as_ref().and_then(|(at, _)| causes::cause(&own_events[..*at], &own_events[*at]));
        let difference = different.map(|(_, events)| events);
        let is_default = at.deviations.last().is_none_or(|last| last.step + 1 < at.steps);
        Some(Neighbour { step, difference, overtaken, is_default, events: own_events, ending })
    }

    /// The ending of an execution that a first look has cut, if it ends well.
    fn run_on(&mut self, at: &Position) -> Option<Ending> {
        let is_hang = matches!(self.violation, Violation::DeadEnd { at, .. } if at.goal == Goal::Body);
        self.live.cut_after(self.max_steps);
        self.live.set_recording(false);
        let mut driven = Driven::begin(self.live, self.explorer);
        let is_good = driven.go_to(at).is_some() && ends_well(&mut driven, is_hang, self.meter);
        self.live.set_recording(true);
        self.steps += self.live.world().steps();
        self.failures += u32::from(self.live.status() == Status::Violated);
        let is_finished = self.live.status() == Status::Finished;
        let ending = if is_finished { Ending::Passes } else { Ending::Cut(self.live.path().len()) };
        (is_good && !self.is_doubtful()).then_some(ending)
    }

    fn run(&mut self, deviations: &[Deviation]) -> Option<Ran> {
        if self.is_spent() {
            return None;
        }
        self.live.cut_after(self.glance);
        let ran = run(self.live, self.explorer, deviations, None, self.meter);
        self.runs += 1;
        self.failures += u32::from(ran == Ran::Through(Status::Violated));
        self.steps += self.live.world().steps() + 1;
        (!matches!(ran, Ran::Spent(_) | Ran::Unsound(_))).then_some(ran)
    }

    /// Whether tokio may not have the order of the last run.
    fn is_doubtful(&self) -> bool {
        let doubts = self.live.world().ledger.assumptions.splits.doubts();
        !doubts.is_empty() && doubts != self.doubts
    }

    /// How the last run ended. `None` if that proves nothing: tokio may not have its order, it was cut with a monitor hot,
    /// or a monitor could not decide.
    fn ending(&self) -> Option<Ending> {
        let world = self.live.world();
        match self.live.status() {
            _ if self.is_doubtful() => None,
            Status::Finished => Some(Ending::Passes),
            Status::Truncated if matches!(self.violation, Violation::DeadEnd { at, .. } if world.fairness().owes(at.goal)) => {
                None
            }
            Status::Truncated => {
                world.state.specifications.hot().next().is_none().then_some(Ending::Cut(self.live.path().len()))
            }
            Status::Violated if matches!(self.live.violation()?, Violation::Undecided { .. }) => None,
            Status::Violated if self.live.violation()?.is_like(self.violation) => Some(Ending::FailsAlike),
            Status::Violated => Some(Ending::FailsOtherwise),
            Status::Running | Status::Diverged => None,
        }
    }
}

/// The first events from `step` on that a reader can tell apart, and their index. Messages that read alike are told by when they were sent.
fn first_difference(runs: [&[Event]; 2], step: u64) -> Option<(usize, [Event; 2])> {
    (runs[0].partition_point(|event| event.step < step)..runs[0].len().min(runs[1].len())).find_map(|at| {
        let [here, there] = runs.map(|run| (&run[at].process, run[at].action.saved(), run[at].user_site().map(place)));
        if here != there {
            return Some((at, runs.map(|run| run[at].clone())));
        }
        let [here, there] = runs.map(|run| {
            let action = run[at].action.clone().with_remark(format!(" (sent at step {})", causes::sent_at(run, at)?));
            Some(Event { action, ..run[at].clone() })
        });
        Some((at, [here?, there?])).filter(|(_, [here, there])| here.action != there.action)
    })
}
