//! Searches around the *incident* of a pin: the same faults and stalls at matching events, with other durations.
//!
//! The incident is derived from the events and the schedule that every trace has (`script.rs`). Each execution draws a variation of
//! the incident (`variation.rs`), and steers the program through that variation (`stage.rs`).
//!
//! Invariant: the search is seeded by the pin and limited by counts, so its result is the same on every machine.

mod forever;
mod script;
mod signs;
mod stage;
mod variation;

use delay_core::{
    live::{Live, Options},
    random::SplitMix64,
};
use delay_explorers::{
    any::AnyExplorer,
    search::{
        Program,
        budget::{self, Meter},
        execution::driven::{Driven, Position},
        liveness::dead_end::Walks,
    },
};
use delay_formats::{
    limits::LONG_STEPS,
    trace::{Line, Trace, incident::Symptom},
    verdict::{Finding, Goal, Violation},
};
use script::Script;
use signs::Signs;
use stage::{Effects, Progress, Stage};
use std::collections::BTreeSet;
use variation::Variation;

/// The maximum number of executions in the search around one pin.
pub const TRIES_MAX: u32 = 128;
/// No execution starts after so many steps, unless there were fewer than [`TRIES_MIN`].
const STEPS_MAX: u64 = 16_000;
const TRIES_MIN: u32 = 16;
/// Is added to the length of a pin, so that a short pin has room for the steps that an edit adds.
const EXTRA_STEPS: u32 = 16;

/// An execution ends once the engine has restarted it so often after the incident, because each restart repeats all steps.
const RESTARTS_MAX: u64 = 16;

/// The search around one pin.
pub(crate) struct Search<'t> {
    trace: &'t Trace,
    script: Script<'t>,
    signs: Signs,
    symptom: Option<Symptom>,
    /// The index of the first anchor that was missing in the execution that came furthest, or the number of cues.
    reached: usize,
    /// The executions so far.
    pub(crate) tries: u32,
    steps: u64,
    /// The options of the latest execution.
    options: Option<Options>,
}

impl<'t> Search<'t> {
    pub(crate) fn new(trace: &'t Trace) -> Self {
        let mut signs = Signs::default();
        let (script, symptom) = (Script::of(trace, &mut signs), trace.violation.first().map(|line| Symptom::of(line)));
        Self { trace, script, signs, symptom, reached: 0, tries: 0, steps: 0, options: None }
    }

    /// Goes on to the next execution that ends in a violation. `None` once the search is over.
    pub(crate) fn find(
        &mut self,
        program: &Program<'_>,
        explorer: &AnyExplorer,
        meter: &mut Meter<'_>,
    ) -> Option<Finding> {
        if self.options.replace(program.options).is_some_and(|earlier| earlier != program.options) {
            // The latest execution has refuted an assumption, so its variation is tried again.
            self.tries -= 1;
        }
        let (mut live, mut effects, before) = (program.live(), Effects::new(), self.steps);
        while self.tries < TRIES_MAX && (self.steps < STEPS_MAX || self.tries < TRIES_MIN) && !meter.is_spent() {
            let found = self
                .stage(&mut live, explorer, &mut effects)
                .map_or_else(|end| self.find_forever(&mut Walks { live: &mut live, explorer, meter }, &end), Some);
            (self.tries, self.steps) = (self.tries + 1, before + live.totals().steps);
            if found.is_some() {
                return found;
            }
            meter.look_next();
            meter.tick(budget::Progress::default);
        }
        None
    }

    /// Whether a violation is the pinned failure. A pin that was saved as a pass stands for any failure.
    pub(crate) fn is_pinned(&self, violation: &Violation) -> bool {
        self.symptom
            .as_ref()
            .is_none_or(|pinned| violation.lines().first().is_some_and(|it| Symptom::of(it) == *pinned))
    }

    /// The first event of the incident that could not be staged, if there is one.
    pub(crate) fn missing(&self) -> Option<&'t Line> {
        self.script.cues[self.reached..].iter().find(|cue| cue.is_anchor()).map(|cue| cue.line)
    }

    /// Whether most kinds of events are gone, both of the whole pin and of its part up to the missing event.
    ///
    /// A fix can remove all that follows from the bug, but leaves most of what leads up to the bug. Only verbs are
    /// compared, because a pin can still catch its bug after its nodes and messages were renamed.
    pub(crate) fn is_another_program(&self) -> bool {
        let seen = self.signs.seen_verbs();
        [self.reached + 1, self.script.cues.len()].into_iter().all(|count| {
            let verbs: BTreeSet<_> = self.script.cues.iter().take(count).map(|cue| cue.action.verb).collect();
            2 * verbs.intersection(&seen).count() < verbs.len()
        })
    }

    /// Runs the next variation. The error is the end of an execution without a violation.
    fn stage(
        &mut self,
        live: &mut Live<'_>,
        explorer: &AnyExplorer,
        effects: &mut Effects,
    ) -> Result<Finding, Position> {
        let Self { script, signs, tries, .. } = self;
        let random = &mut SplitMix64::new(self.trace.seed.rotate_left(32) ^ u64::from(*tries));
        let steps = self.trace.steps.min(u64::from(u32::MAX >> 4)) as u32 + EXTRA_STEPS;
        if tries.is_power_of_two() {
            signs.recast();
        }
        // The first execution shows which tasks there are, and the second has them in their roles.
        signs.is_cast = !tries.is_multiple_of(4);
        let variation = &if *tries < 2 {
            Variation::faithful(script, steps)
        } else {
            Variation::draw(script, signs, steps, random)
        };
        live.set_recording(true);
        let (driven, progress) = (Driven::begin(live, explorer), Progress::default());
        let mut stage = Stage { driven, explorer, script, variation, signs, effects, random, progress };
        stage.play();
        let Stage { mut driven, progress, .. } = stage;
        let missing = script.cues.iter().zip(progress.is_done).position(|(cue, is_done)| cue.is_anchor() && !is_done);
        self.reached = self.reached.max(missing.unwrap_or(script.cues.len()));
        // One execution runs on for long, in case an edit has put the failure off.
        let aftermath = variation.aftermath.max(if *tries == 1 { LONG_STEPS } else { 0 });
        let executions = driven.live.executions() + RESTARTS_MAX;
        for _ in 0..aftermath {
            let Some(first) = driven.first().filter(|_| driven.live.executions() < executions) else { break };
            driven.step(first);
        }
        driven.finding().ok_or(driven.at)
    }

    /// If the pin is about something that never happens, checks the execution that has just come to `end` for that.
    fn find_forever(&self, walks: &mut Walks<'_, '_, '_>, end: &Position) -> Option<Finding> {
        let world = walks.live.world();
        let hot = || world.state.specifications.hot().map(|(number, _)| Goal::Monitor(number as u32));
        let mut goals: Vec<_> = match self.symptom {
            Some(Symptom::Hang) => vec![Goal::Body],
            Some(Symptom::Hot(_)) => hot().collect(),
            Some(Symptom::Other(_)) | None => self.trace.dead_end.iter().map(|at| at.goal).collect(),
        };
        goals.retain(|goal| world.fairness().owes(*goal));
        walks.live.set_recording(false);
        let lasso = self.trace.lasso.and_then(|_| forever::lasso(walks.live, walks.explorer, end));
        lasso.or_else(|| forever::dead_end(walks, end, &goals))
    }
}
