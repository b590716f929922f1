//! An execution as a report tells it, and the neighbouring executions that explain its failure.
//!
//! Invariant: every outcome here is that of an execution that was run. All bounds are counts, but for the allowance of time.

use super::{causes, stall::Stall};
use delay_core::{
    ids::Process,
    live::{Live, Status, event::Event, has_body_timed_out, monitor_explanation},
};
use delay_explorers::{
    any::AnyExplorer,
    search::{Ran, budget::Meter, run},
};
use delay_formats::{
    settings::splits::Splits,
    trace::notes::{MonitorState, Note, Notes},
    verdict::{Deviation, Violation, Wait, place},
};
use std::collections::BTreeSet;

/// Most neighbours that are run.
const RUNS_MAX: u32 = 200;
/// No neighbour is started after this many steps.
const STEPS_MAX: u64 = 20_000;
/// Most events that are shown of what goes on for ever.
const ROUND_MAX: usize = 12;
/// Most deviations that are left out in turn, from the last.
const DEVIATIONS_MAX: usize = 12;

/// An execution with the names and events of a report.
#[derive(Clone, Debug, Default)]
pub struct Story {
    /// What was violated.
    pub violation: Option<Violation>,
    /// What a monitor adds to its objection.
    pub explanation: Option<String>,
    /// The events, at least one for each step.
    pub events: Vec<Event>,
    /// Where the execution leaves the explorer's order.
    pub turns: Vec<Turn>,
    /// The indices of the events that lead to the failure.
    pub chain: BTreeSet<usize>,
    /// An execution that differs by one decision and does not fail.
    pub nearest: Option<Neighbour>,
    /// The first step in which time passes while a task could move.
    pub slow: Option<u64>,
    /// The longest time for which one does not.
    pub stall: Option<Stall>,
    /// The body fails as soon as one of its `timeout`s has run out.
    pub is_timed_out: bool,
    /// After a dead end: one round of what goes on for ever.
    pub round: Vec<Event>,
    /// What other tasks than those that the violation names wait for meanwhile.
    pub waits: Vec<Wait>,
    /// How many executions failed in the search for that one.
    pub failing: u32,
    /// How the monitors change.
    pub monitors: Vec<MonitorState>,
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
    /// The step that is decided differently.
    pub step: u64,
    /// The first events that read differently: the failing execution's and this one's.
    pub difference: Option<[Event; 2]>,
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
        Self {
            is_timed_out: matches!(violation, Some(Violation::Panic { .. } | Violation::Error { .. }))
                && has_body_timed_out(live),
            violation,
            events,
            turns: turns.collect(),
            chain,
            slow: live.world().ledger.first_slow_step(),
            monitors: live.monitor_states(),
            ..Self::default()
        }
    }

    /// What a diagram needs.
    pub(crate) fn notes(&self) -> Notes {
        let note = |(at, event): (usize, &Event)| Note {
            step: event.step,
            process: event.process.clone(),
            text: event.text.clone(),
            place: event.user_site().map(place),
            sent: causes::sent_at(&self.events, at),
        };
        Notes {
            violation: self.violation.as_ref().map(Violation::lines).unwrap_or_default(),
            chosen: self.turns.iter().map(|turn| turn.process.clone()).collect(),
            events: self.events.iter().enumerate().map(note).collect(),
            monitors: self.monitors.clone(),
        }
    }

    /// Runs the neighbours of the failing execution that `live` has just narrated.
    pub fn explain(&mut self, live: &mut Live<'_>, explorer: &AnyExplorer, meter: &mut Meter<'_>) {
        let Some(violation) = &self.violation else { return };
        // These are mistakes in the set-up, and slow to run.
        if matches!(violation, Violation::Uncontrolled { .. } | Violation::Spinning { .. } | Violation::Refused { .. })
        {
            return;
        }
        self.explanation = monitor_explanation(live);
        let deviations: Vec<Deviation> = self.turns.iter().map(|turn| turn.deviation).collect();
        let (length, faults, doubts) = (
            live.path().len() as u32,
            live.world().state.environment.faults(),
            live.world().ledger.assumptions.splits.doubts(),
        );
        live.watch(None);
        self.stall = self.slow.and_then(|_| Stall::longest(live, &self.events));
        // A program that never ends would run to `max_steps` each time.
        let enough = live.world().steps().saturating_mul(4).saturating_add(500);
        live.cut_after(enough.min(live.options().max_steps.into()) as u32);
        if let Violation::DeadEnd { waits: named, .. } = violation {
            run(live, explorer, &deviations, None, meter);
            self.round = last_round(&live.events_of_all_steps(), length.into());
            let tasks = &live.world().state.tasks;
            let is_held = |task: &Process| {
                live.world().state.alternatives_of(*task) == 0
                    && tasks[*task].waiting().any(|it| it.op.deadline().is_none())
            };
            let all = tasks.present().iter().filter(|task| tasks.is_live(**task)).zip(live.waits());
            let others = all.filter(|(task, wait)| is_held(task) && named.iter().all(|it| it.process != wait.process));
            self.waits = others.map(|(_, wait)| wait).take(ROUND_MAX).collect();
        }
        let mut trials = Trials { live, explorer, meter, violation, faults, doubts, runs: 0, failures: 0, steps: 0 };
        self.nearest = trials.nearest(&deviations, length, &self.events);
        self.failing = trials.failures;
        for (at, turn) in self.turns.iter_mut().enumerate().rev().take(DEVIATIONS_MAX) {
            turn.without = trials.without(&deviations, at);
        }
        self.mark_decisions();
    }

    /// Adds the decisions that the failure needs to the chain, which has only followed messages and locks so far.
    fn mark_decisions(&mut self) {
        let needed = self.turns.iter().filter(|turn| turn.without.is_some_and(|ending| ending != Ending::FailsAlike));
        let steps = needed.map(|turn| u64::from(turn.deviation.step) + 1);
        for step in steps.chain(self.nearest.as_ref().map(|nearest| nearest.step)) {
            let first = self.events.partition_point(|event| event.step < step);
            let events = (first..).zip(&self.events[first..]).take_while(|(_, event)| event.step == step);
            for (at, event) in events.filter(|(at, event)| *at == first || event.is_fault()) {
                self.chain.insert(at);
                self.chain.extend(causes::cause(&self.events[..at], event));
            }
        }
    }
}

/// What repeats long after a step: each place in the code once, from a moment at which time passes.
fn last_round(events: &[Event], step: u64) -> Vec<Event> {
    let later = &events[events.partition_point(|event| event.step <= step).midpoint(events.len())..];
    let start = later.windows(2).position(|pair| pair[0].now != pair[1].now).map_or(0, |before| before + 1);
    let mut seen = BTreeSet::new();
    let is_new = |event: &&Event| {
        event
            .user_site()
            .is_some_and(|site| seen.insert((place(site), event.text.split(' ').next().map(str::to_owned))))
    };
    later[start..].iter().filter(is_new).take(ROUND_MAX).cloned().collect()
}

/// The first events from `step` on that a reader can tell apart. Messages that read alike are told by when they were sent.
fn difference(runs: [&[Event]; 2], step: u64) -> Option<[Event; 2]> {
    (runs[0].partition_point(|event| event.step < step)..runs[0].len().min(runs[1].len())).find_map(|at| {
        let line = |run: &[Event]| run[at].text.lines().next().unwrap_or_default().to_owned();
        let [here, there] = runs.map(|run| (&run[at].process, line(run), run[at].user_site().map(place)));
        if here != there {
            return Some(runs.map(|run| run[at].clone()));
        }
        let [here, there] = runs.map(|run| {
            let text = format!("{} (sent at step {})", line(run), causes::sent_at(run, at)?);
            Some(Event { text, ..run[at].clone() })
        });
        Some([here?, there?]).filter(|[here, there]| here.text != there.text)
    })
}

/// Runs neighbours of one failing execution.
struct Trials<'t, 'b, 'm> {
    live: &'t mut Live<'b>,
    explorer: &'t AnyExplorer,
    meter: &'t mut Meter<'m>,
    violation: &'t Violation,
    faults: u32,
    doubts: Splits,
    runs: u32,
    failures: u32,
    steps: u64,
}

impl Trials<'_, '_, '_> {
    fn run(&mut self, deviations: &[Deviation]) -> Option<Ran> {
        if self.runs >= RUNS_MAX || self.steps >= STEPS_MAX || self.meter.is_spent() {
            return None;
        }
        let ran = run(self.live, self.explorer, deviations, None, self.meter);
        self.runs += 1;
        self.failures += u32::from(ran == Ran::Through(Status::Violated));
        self.steps += self.live.world().steps() + 1;
        (!matches!(ran, Ran::Spent(_) | Ran::Unsound(_))).then_some(ran)
    }

    /// How the last run ended. `None` if that proves nothing: tokio may not have its order, it was cut with a monitor hot,
    /// or a monitor could not decide.
    fn ending(&self) -> Option<Ending> {
        let world = self.live.world();
        if !world.ledger.assumptions.splits.doubts().is_empty()
            && world.ledger.assumptions.splits.doubts() != self.doubts
        {
            return None;
        }
        match self.live.status() {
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
    fn nearest(&mut self, deviations: &[Deviation], length: u32, events: &[Event]) -> Option<Neighbour> {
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
                    && self.live.world().state.environment.faults() <= self.faults
                {
                    let step = u64::from(step) + 1;
                    let difference = difference([events, &self.live.events_of_all_steps()], step);
                    return Some(Neighbour { step, difference, ending });
                }
            }
        }
        None
    }
}
