//! An execution as a report tells it.

use super::{
    afterwards::{self, Blocked},
    causes::{self, Hop},
    conflicts,
    contrast::{self, Consequence, Usual},
    deviations::{self, Kind},
    interventions,
    neighbours::{Ending, Neighbour, Neighbours},
};
use delay_core::live::{Live, event::Event, has_body_timed_out, monitor_explanation};
use delay_explorers::{
    any::AnyExplorer,
    search::{budget::Meter, execution::driven::Position},
};
use delay_formats::{
    event::{self, FAULTS, Mark},
    report::Report,
    settings::fault::Faults,
    trace::notes::{MonitorState, Notes},
    verdict::{Deviation, Violation},
};
use std::collections::BTreeSet;

/// With more steps that have delays, none is left out to see whether it is needed, and a report does not show them one by one.
pub(crate) const TURNS_MAX: usize = 8;
/// The maximum number of links that are followed back from a conflict.
const CONFLICT_HOPS_MAX: usize = 3;

/// An execution with the names and events of a report.
#[derive(Clone, Debug, Default)]
pub struct Story {
    /// What was violated.
    pub violation: Option<Violation>,
    /// What a monitor adds to its objection.
    pub explanation: Option<String>,
    /// The events, at least one for each step.
    pub events: Vec<Event>,
    /// The index of the event at which the execution fails. A task goes on to the end of its step, so it need not be the last.
    pub failing_event: Option<usize>,
    /// Where the execution leaves the explorer's order.
    pub turns: Vec<Turn>,
    /// The same as faults, stalls and early timers. One of these can take many turns.
    pub deviations: Vec<deviations::Deviation>,
    /// How many deviations count against `max_delays`. The end of a fault is listed above, but does not count.
    pub deviation_count: u64,
    /// The indices of the events that lead to the failure.
    pub chain: BTreeSet<usize>,
    /// The indices of the earlier announcements with which the failure of a monitor or an invariant conflicts, the latest first.
    pub conflicts: Vec<usize>,
    /// The indices of the messages and announcements that the default schedule does not have, the most important first.
    pub unusual: Vec<usize>,
    /// An execution that differs by one decision and does not fail.
    pub nearest: Option<Neighbour>,
    /// What that decision has made possible.
    pub consequence: Option<Consequence>,
    /// How the test's `max_delays` measures the execution, if a report has to speak of that bound.
    pub unit: Option<Unit>,
    /// What is left of the test's budget of faults at the end.
    pub faults_left: Faults,
    /// The first step in which time passes while a task could move.
    pub slow: Option<u64>,
    /// The body fails as soon as one of its `timeout`s has run out.
    pub is_timed_out: bool,
    /// After a dead end: what the faults still lead to, and the next new announcement to the hot monitor with its causes.
    pub consequences: Vec<Event>,
    /// After a dead end: one round of what goes on for ever.
    pub round: Vec<Event>,
    /// What other tasks than those that the violation names wait for at the failure, or long after a dead end.
    pub waits: Vec<Blocked>,
    /// How many executions failed in the search for that one.
    pub failing: u32,
    /// How the monitors change.
    pub monitors: Vec<MonitorState>,
}

/// What a report counts when it says how much the failing schedule differs from the default one, as in "2 delays".
/// Each report uses a single unit throughout.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Unit {
    /// The choices that were skipped.
    Delays,
    /// The faults, stalls and other choices, each of which counts once.
    Deviations,
}

/// A deviation, and whether it matters.
#[derive(Clone, Debug)]
pub struct Turn {
    /// The deviation's step and delays.
    pub deviation: Deviation,
    /// The process that moves.
    pub process: String,
    /// How the execution ends without it, if that was tried.
    pub without: Option<Ending>,
}

impl Story {
    /// The execution that `live` has just run with these deviations.
    pub fn of(live: &Live<'_>, deviations: &[Deviation]) -> Self {
        let (violation, events) = (live.violation().cloned(), live.events_of_all_steps());
        let turns = deviations.iter().filter_map(|&deviation| {
            let process = live.label(live.path().get(deviation.step as usize)?.process);
            Some(Turn { deviation, process, without: None })
        });
        let mut story = Self {
            is_timed_out: matches!(violation, Some(Violation::Panic { .. } | Violation::Error { .. }))
                && has_body_timed_out(live),
            failing_event: violation
                .as_ref()
                .and_then(|it| causes::rejected(&events, it).or(events.len().checked_sub(1))),
            violation,
            events,
            turns: turns.collect(),
            slow: live.world().ledger.first_slow_step(),
            monitors: live.monitor_states(),
            faults_left: live.world().state.environment.faults_left(),
            ..Self::default()
        };
        if live.is_narrated() {
            story.chain = story.hops().into_iter().flat_map(Hop::events).collect();
        }
        story
    }

    /// The links of the chain of causes, from the violation backwards.
    ///
    /// The default schedule also has all that comes before the first deviation, so only the last link from there is kept.
    pub(super) fn hops(&self) -> Vec<Hop> {
        let mut hops = self.violation.as_ref().map_or_default(|violation| causes::hops(&self.events, violation));
        let usual_steps = self.turns.first().map_or(0, |first| u64::from(first.deviation.step));
        let ends: Vec<usize> =
            hops.iter().map(|hop| hop.from).filter(|at| hops.iter().all(|it| it.cause != *at)).collect();
        hops.retain(|hop| self.events[hop.from].step > usual_steps || ends.contains(&hop.from));
        hops
    }

    /// The indices of the faults that the test has scripted on its links. Only those have a place in the code.
    pub(crate) fn scripted_faults(&self) -> impl Iterator<Item = usize> {
        let is_scripted = |event: &Event| event.process == FAULTS && event.user_site().is_some();
        (0..self.events.len()).filter(move |at| is_scripted(&self.events[*at]))
    }

    /// What the messages that faults have duplicated or held back lead to, at their receivers and at the next task.
    pub(super) fn effects_of_faults(&self) -> Vec<usize> {
        let faults = (0..self.events.len()).filter(|at| self.events[*at].is_fault());
        let receipts: BTreeSet<usize> = faults.filter_map(|at| causes::last_receipt(&self.events, at)).collect();
        receipts.into_iter().flat_map(|at| causes::effects_of(&self.events, at, 1)).collect()
    }

    /// The last links of the chains that lead to the conflicts.
    pub(super) fn hops_to_conflicts(&self) -> impl Iterator<Item = Hop> {
        self.conflicts.iter().flat_map(|at| causes::hops_to(&self.events, *at).take(CONFLICT_HOPS_MAX))
    }

    /// The event with the index `at`, marked if it is the failure or one of its causes.
    pub(crate) fn marked(&self, at: usize) -> event::Event {
        let mark = (self.failing_event == Some(at)).then_some(Mark::Failure);
        event::Event { mark, is_cause: self.chain.contains(&at), ..(&self.events[at]).into() }
    }

    /// The deviation that the step of the passing neighbour belongs to.
    pub(crate) fn blamed(&self) -> Option<&deviations::Deviation> {
        let step = self.nearest.as_ref()?.step;
        let spans = |deviation: &&deviations::Deviation| match &deviation.kind {
            Kind::Pause(stall) => stall.until.is_none_or(|until| step < until),
            Kind::LateInput { taken, .. } => taken.is_none_or(|at| step < self.events[at].step),
            _ => false,
        };
        let mut earlier = self.deviations.iter().filter(|deviation| deviation.step <= step);
        earlier.clone().rfind(|deviation| deviation.step == step).or_else(|| earlier.rfind(spans))
    }

    /// What a diagram needs, with the report's paragraph `why:`.
    pub(crate) fn notes(&self, why: Report) -> Notes {
        Notes {
            head: Report::from(&*self.violation.as_ref().map_or_default(Violation::to_string)),
            why,
            chosen: self.turns.iter().map(|turn| turn.process.clone()).collect(),
            events: (0..self.events.len())
                .map(|at| event::Event { sent: causes::sent_at(&self.events, at), ..self.marked(at) })
                .collect(),
            monitors: self.monitors.clone(),
            deviations: None,
            passing: None,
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
        let delays = self.turns.iter().map(|turn| turn.deviation).collect();
        let end = Position { deviations: delays, steps: live.path().len() as u32 };
        self.conflicts = conflicts::find(live, explorer, &end, &self.events, meter).unwrap_or_default();
        // This runs the failing execution once more, so `live` stands at its end again.
        let interventions = interventions::read(live, explorer, &end).unwrap_or_default();
        self.deviations = deviations::list(live, &interventions, &self.events);
        self.deviation_count = interventions::count(&interventions);
        self.waits = afterwards::blocked(live, Some(&self.events));
        live.watch(None);
        let mut neighbours = Neighbours::new(live, explorer, meter, violation);
        let usual = Usual::of(&neighbours.usual_events());
        let failing = causes::failing_task(&self.events, violation);
        self.unusual = usual.news(&self.events, failing);
        if let Violation::DeadEnd { at, .. } = violation {
            let (live, events) = neighbours.continuation(&end);
            self.consequences = afterwards::consequences(live, &events, end.steps.into(), at.goal, |it| {
                Some(&*it.process) == failing && usual.lacks(it)
            });
            self.round = afterwards::round(&events, end.steps.into());
            self.waits = afterwards::blocked(live, None);
        }
        if let Violation::DeadEnd { waits, .. } | Violation::Deadlock { waits } | Violation::Waiting { waits } =
            violation
        {
            self.waits.retain(|other| waits.iter().all(|named| named.process != other.wait.process));
        }
        let faults = self.deviations.iter().filter(|it| matches!(it.kind, Kind::Fault(_) | Kind::Recovery(_)));
        let needed_faults: Vec<u64> =
            faults.map(|it| it.step).filter(|step| neighbours.needs_fault(&interventions, *step)).collect();
        // The last deviation is the likeliest culprit. A recovery is a part of its fault. For a late input, the culprit is the last
        // step that overtakes the input.
        let last = self.deviations.iter().rfind(|it| !matches!(it.kind, Kind::Recovery(_))).or(self.deviations.last());
        let suspect = last.and_then(|last| match last.kind {
            Kind::LateInput { .. } => Some(end.deviations.last()?.step),
            _ => Some(last.step as u32 - 1),
        });
        self.nearest = neighbours.nearest(&end, suspect, &self.events);
        self.failing = neighbours.failures;
        for (at, turn) in self.turns.iter_mut().enumerate().rev().filter(|_| end.deviations.len() <= TURNS_MAX) {
            turn.without = neighbours.without(&end.deviations, at);
        }
        self.mark_decisions(&needed_faults);
        self.mark_conflicts();
        self.find_consequence();
    }

    /// Compares the causes that follow the blamed step with the passing neighbour.
    fn find_consequence(&mut self) {
        let Some(nearest) = &mut self.nearest else { return };
        let first = self.events.partition_point(|event| event.step < nearest.step);
        let passing = std::mem::take(&mut nearest.events);
        // A hang has no chain of causes.
        let candidates = self.chain.iter().copied().chain(self.effects_of_faults()).filter(|at| *at > first);
        self.consequence = contrast::consequence(&self.events, &passing, candidates);
    }

    /// Adds the decisions that the failure needs to the chain, which has only followed messages and locks so far.
    fn mark_decisions(&mut self, steps_of_faults: &[u64]) {
        let needed = self.turns.iter().filter(|turn| turn.without.is_some_and(|ending| ending != Ending::FailsAlike));
        let steps = needed.map(|turn| u64::from(turn.deviation.step) + 1).chain(steps_of_faults.iter().copied());
        for step in steps.chain(self.nearest.as_ref().map(|nearest| nearest.step)) {
            let first = self.events.partition_point(|event| event.step < step);
            let events = (first..).zip(&self.events[first..]).take_while(|(_, event)| event.step == step);
            for (at, event) in events.filter(|(at, event)| *at == first || event.is_fault()) {
                self.chain.insert(at);
                self.chain.extend(causes::cause(&self.events[..at], event));
            }
        }
        let is_scripted_crash = |event: &Event| event.is_fault() && event.process != FAULTS;
        let crashes = (0..self.events.len()).filter(|at| is_scripted_crash(&self.events[*at]));
        self.chain.extend(self.scripted_faults().chain(crashes).collect::<Vec<_>>());
    }

    /// Adds the announcements that break a specification together to the chain, with the events that lead to the earlier ones.
    fn mark_conflicts(&mut self) {
        self.chain.extend(self.hops_to_conflicts().flat_map(Hop::events).collect::<Vec<_>>());
        self.chain.extend(&self.conflicts);
        // A sleep alone can lead to the rejected announcement, and then no hop ends in it.
        if let Some(violation) = self.violation.as_ref().filter(|_| !self.chain.is_empty()) {
            self.chain.extend(causes::rejected(&self.events, violation));
        }
    }
}
