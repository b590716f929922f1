//! The *door* is the only way to change a state: a task calls [`World::apply`] (`apply.rs`), and the search calls [`World::grant`]
//! (`step.rs`). This file creates a World, reads it, and undoes its steps.

mod apply;
mod step;
#[cfg(test)]
mod tests;

use super::{
    assume::{Assumptions, Broken, Splitting},
    cell::{Ledger, Life, Phase, Progress, Status},
    record::{Mask, undo::Undo},
    rules::{
        Plan,
        task::{Task, Totals},
    },
    state::{
        Lazy, Links, Places, Reduction, State, Symmetry, Wake,
        fair::Fairness,
        parts::{Parts, Unit},
    },
};
use crate::{explorer::Event, ids::Process, name::Histories};
#[cfg(feature = "inputs")]
pub use apply::Asked;
pub use apply::Resumption;
use delay_formats::{
    hash::{Domain, Fingerprint},
    settings::{Clocks, splits::Splits},
};
pub use step::{Further, Next};

/// The program state. Outside `world`, its fields are for reading, and for what a search assumes and records.
#[derive(Debug)]
pub struct World {
    pub state: State,
    pub ledger: Ledger,
    /// What is not in a table, before each step that can be taken back.
    before: Vec<(Progress, Broken, Totals, Fingerprint)>,
}

impl World {
    /// The empty state; [`World::reset`] starts an execution.
    pub fn new(mut plan: Plan, splits: &Splits) -> Self {
        plan.premises.reads_clock |= plan.clocks != Clocks::default();
        let mut assumptions = Assumptions::default();
        (assumptions.splits, assumptions.premises) = (Splitting::new(splits), plan.premises);
        assumptions.splits.needs_none = plan.is_carried();
        let ledger = Ledger::new(assumptions);
        Self { state: State::new(plan, &ledger.recorder.read_set), ledger, before: Vec::new() }
    }

    /// The initial state: the test body is about to be polled for the first time.
    pub fn reset(&mut self) {
        let Self { state, ledger, before: _ } = self;
        state.reset();
        state.may_interrupt = ledger.assumptions.splits.is_any;
        ledger.histories.clear();
        ledger.begin_grant();
        (ledger.progress, ledger.phase, ledger.is_first_poll) = (Progress::default(), Phase::default(), false);
        (ledger.assumptions.broken, ledger.assumptions.is_suspended) = (Broken::default(), false);
        let recorder = &mut ledger.recorder;
        (recorder.possible_faults, recorder.met_faults) = (0, 0);
        recorder.views.reset(ledger.assumptions.exchanged());
        let is_hooked = state.environment.plan.is_carried() || recorder.masks(Mask::Origin);
        // The tables keep together, and note together.
        let is_recording = recorder.journal.is_open()
            || recorder.accesses.is_wanted
            || recorder.views.is_on()
            || !state.mailboxes.is_plain();
        recorder.is_idle = !is_hooked && !is_recording;
        state.tasks.begin(Process::BODY, Fingerprint::of(Domain::Process), ledger).life = Life::new(Status::Live);
    }

    /// From the next execution on, hashes what tasks have seen, or only if it has to. Where something may go wrong, it has to.
    pub fn keep_histories(&mut self, kept: Histories) {
        let is_sampled = kept == Histories::IfNeeded && !self.state.environment.plan.faults.is_any();
        let has_boundaries = self.ledger.assumptions.boundaries() > 0;
        let boundaries = &mut self.ledger.assumptions.boundaries;
        (boundaries.is_sampled, boundaries.skips_histories) = (is_sampled, is_sampled && !has_boundaries);
    }

    /// The fingerprint of the state, between steps.
    #[inline]
    pub fn fingerprint(&mut self) -> Fingerprint {
        self.state.fingerprint(&mut self.ledger)
    }

    /// Keeps the next step, takes it back, or keeps no more. Between steps only, and a step is kept only after [`World::fingerprint`].
    #[inline(always)]
    pub(crate) fn undo(&mut self, undo: Undo) {
        let Self { state, ledger, before } = self;
        match undo {
            Undo::Begin => {
                ledger.recorder.wake();
                before.push((ledger.progress, ledger.assumptions.broken, state.tasks.totals, state.sum));
            }
            Undo::StepBack => {
                let Some(last) = before.pop() else { crate::bug!("no step to take back") };
                (ledger.progress, ledger.assumptions.broken, state.tasks.totals, state.sum) = last;
                (ledger.inside, ledger.is_first_poll) = (None, false);
            }
            Undo::Pause => {}
            Undo::Forget => before.clear(),
        }
        state.undo(undo);
        ledger.histories.undo(undo);
    }

    /// Opens the read set.
    pub(crate) fn begin_unit(&mut self) {
        self.ledger.recorder.read_set.begin();
        self.ledger.recorder.wake();
        self.watch(true);
    }

    /// Closes it. The step is settled, or goes on.
    pub(crate) fn end_unit(&mut self, is_settled: bool) -> Unit {
        let noted = self.ledger.recorder.read_set.end();
        self.watch(false);
        self.fingerprint();
        self.parts().unit(noted, is_settled)
    }

    fn watch(&mut self, is_watched: bool) {
        self.state.tasks.watch(is_watched);
        self.state.mailboxes.watch(is_watched);
        self.state.shared.watch(is_watched);
        self.ledger.histories.watch(is_watched);
    }

    /// The task whose step or first poll is under way.
    #[inline]
    pub fn actor(&self) -> Process {
        self.ledger.actor()
    }

    /// Choices granted so far in this execution: the number of the present one, from 1; 0 is the set-up.
    #[inline]
    pub fn choices(&self) -> u64 {
        self.ledger.progress.choices
    }

    /// Granted ops so far: a choice grants one, and the ops taken inside its step.
    #[inline]
    pub fn steps(&self) -> u64 {
        self.ledger.progress.steps
    }

    /// What happened in the last step, for the explorer.
    #[inline]
    pub fn events(&self) -> &[Event] {
        &self.ledger.events
    }

    #[inline]
    pub fn task(&self, task: Process) -> &Task {
        &self.state.tasks[task]
    }

    /// What the clock of the actor's node shows.
    #[inline]
    pub fn actors_now(&self) -> u64 {
        let State { clock, environment, tasks, .. } = &self.state;
        environment.shown_to(self.actor(), tasks, clock.now())
    }

    #[inline]
    pub fn parts(&self) -> Parts<'_> {
        Parts { state: &self.state, ledger: &self.ledger }
    }

    #[inline]
    pub fn reduction(&self) -> Reduction<'_> {
        Reduction { state: &self.state, ledger: &self.ledger }
    }

    pub fn fairness(&self) -> Fairness<'_> {
        Fairness { state: &self.state, ledger: &self.ledger }
    }

    #[inline]
    pub fn symmetry(&mut self) -> Symmetry<'_> {
        Symmetry { state: &mut self.state, ledger: &mut self.ledger }
    }

    #[inline]
    pub(crate) fn places(&self) -> Places<'_> {
        Places { state: &self.state, ledger: &self.ledger }
    }

    #[inline(always)]
    fn wake(&mut self) -> Wake<'_> {
        Wake { state: &mut self.state, ledger: &mut self.ledger }
    }

    #[inline(always)]
    fn lazy(&mut self) -> Lazy<'_> {
        Lazy { state: &self.state, ledger: &mut self.ledger }
    }

    fn links(&mut self) -> Links<'_> {
        Links { state: &mut self.state, ledger: &mut self.ledger }
    }
}
