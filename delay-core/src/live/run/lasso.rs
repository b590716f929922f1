//! Watching an execution go around a loop: is it back in the same state, was a monitor hot all along, was it fair?
//!
//! The same watch confirms what a search has found and judges a saved trace that is replayed. Invariant: the loop is gone
//! around twice; while an execution is watched, the watch alone decides when it is cut.
//!
//! Because every replay judges the loop again, a trace passes once a fix has made its loop unfair.

use super::{Live, Status};
use crate::{
    ids::Process,
    live::task::event::Event,
    world::{Choice, Demand, Lacking, World, op::Op},
};
use delay_formats::{
    event::{Action, LOOP, Verb},
    hash::Fingerprint,
    verdict::{DeadEnd, Forever, Goal, Lasso, Violation, Wait},
};

/// What an execution is watched for.
#[derive(Debug)]
pub(super) enum Watch {
    Loop(Circuit),
    DeadEnd(DeadEnd),
}

/// An execution ends at a dead end if its goal is owed there. That there is no way back is for walks to show, which the searches make.
fn before_dead_end(live: &mut Live<'_>, at: DeadEnd) -> Status {
    if live.path.len() < at.step as usize {
        return Status::Running;
    }
    if !live.world().fairness().owes(at.goal) {
        return Status::Truncated;
    }
    let (monitor, waits) = match at.goal {
        Goal::Body => (None, waits_that_matter(live)),
        Goal::Monitor(number) => (Some((live.outside().specifications.monitors[number as usize].name)()), Vec::new()),
    };
    live.fail(Violation::DeadEnd { at, monitor, waits })
}

/// Those of the body, and for locks and the like. The rest of a program that goes on is only between two steps.
fn waits_that_matter(live: &Live<'_>) -> Vec<Wait> {
    let tasks = &live.world().state.tasks;
    let matters = |task: &Process| {
        *task == Process::BODY || tasks[*task].waiting().any(|pending| matches!(pending.op, Op::Shared(..)))
    };
    let all = tasks.present().iter().filter(|task| tasks.is_live(**task)).zip(live.waits());
    all.filter(|(task, _)| matters(task)).map(|(_, wait)| wait).collect()
}

/// What was seen of a loop so far.
#[derive(Debug)]
pub(super) struct Circuit {
    lasso: Lasso,
    /// The state in which the loop begins.
    state: Fingerprint,
    /// Each time around it was a fair loop in which a monitor stays hot.
    is_loop: bool,
    /// Monitors that were hot all through it, as bits.
    hot: u64,
    /// What it lacks to be fair.
    lacking: Option<Lacking<Fingerprint>>,
    /// The choice at hand: the state it is made in, its alternative, and what it meets by whom it moves.
    choice: (Fingerprint, u32, Option<Demand>),
}

impl Circuit {
    fn new(lasso: Lasso) -> Self {
        let choice = (Fingerprint::default(), 0, None);
        Self { lasso, state: Fingerprint::default(), is_loop: true, hot: 0, lacking: None, choice }
    }

    /// The execution has come to a state of the loop.
    fn come_to(&mut self, state: Fingerprint, world: &World) {
        let (open, outcomes) = (world.fairness().demands(), world.fairness().fair_outcomes());
        if let Some(lacking) = &mut self.lacking {
            let (before, alternative, moved) = self.choice;
            self.hot &= world.fairness().steadily_hot();
            lacking.leave(before, alternative, &world.fairness().met(moved));
            lacking.come_to(state, &open, outcomes);
        } else {
            self.state = state;
            self.hot = world.state.specifications.hot().fold(0, |bits, (monitor, _)| bits | 1 << monitor);
            self.lacking = Some(Lacking::at(state, &open, outcomes));
        }
    }

    /// Whether it is a fair loop that closes in this state, with a monitor hot.
    fn closes_in(&self, state: Fingerprint) -> bool {
        state == self.state && self.hot != 0 && self.lacking.as_ref().is_some_and(Lacking::is_nothing)
    }
}

impl Live<'_> {
    /// From the next execution on, watches it go around a loop or come to a dead end; none to stop watching.
    pub fn watch(&mut self, forever: Option<Forever>) {
        self.watch = forever.map(|forever| match forever {
            Forever::Loop(lasso) => Watch::Loop(Circuit::new(lasso)),
            Forever::DeadEnd(at) => Watch::DeadEnd(at),
        });
    }

    /// An execution begins anew.
    pub(super) fn rewind_watch(&mut self) {
        if let Some(Watch::Loop(circuit)) = &mut self.watch {
            *circuit = Circuit::new(circuit.lasso);
        }
    }

    /// A choice is about to be made.
    pub(super) fn watch_choice(&mut self, choice: Choice) {
        let Some(Watch::Loop(mut circuit)) = self.watch.take_if(|watch| matches!(watch, Watch::Loop(_))) else {
            return;
        };
        circuit.choice = (self.fingerprint(), choice.alternative, self.world().fairness().moved_by(choice));
        self.watch = Some(Watch::Loop(circuit));
    }

    /// The execution could go on: how far around the loop is it?
    pub(super) fn watched(&mut self, watch: Watch) -> Status {
        let mut watch = match watch {
            Watch::Loop(circuit) => circuit,
            Watch::DeadEnd(at) => {
                self.watch = Some(watch);
                return before_dead_end(self, at);
            }
        };
        let Lasso { start, length } = watch.lasso;
        let (at, start, length) = (self.path.len() as u64, u64::from(start), u64::from(length));
        let mut status = Status::Running;
        if at >= start {
            let state = self.fingerprint();
            watch.come_to(state, self.world());
            if at == start {
                self.tell(Verb::StartsLoop.into());
            }
            if at == start + length || at == start + 2 * length {
                watch.is_loop &= watch.closes_in(state);
                status = self.came_around(&watch, at == start + 2 * length);
            }
        }
        self.watch = Some(Watch::Loop(watch));
        status
    }

    fn came_around(&mut self, watch: &Circuit, is_last: bool) -> Status {
        if watch.is_loop {
            self.tell(Verb::ClosesLoop.with(watch.lasso.start.to_string()));
        }
        match (is_last, watch.is_loop) {
            (false, _) => return Status::Running,
            // Not this loop, or not any more: nothing is said of what follows.
            (true, false) => return Status::Truncated,
            (true, true) => {}
        }
        let monitor = (self.outside().specifications.monitors[watch.hot.trailing_zeros() as usize].name)();
        let Lasso { start, length } = watch.lasso;
        self.fail(Violation::Lasso { monitor, start, length })
    }

    /// Writes down where the loop is, if this execution is being recorded.
    fn tell(&mut self, action: Action) {
        let context = self.outside_mut();
        let (step, now) = (context.world.choices(), context.world.state.clock.now());
        if let Some(events) = &mut context.recorder {
            events.push(Event { step, now, process: LOOP.to_owned(), action, ..Event::default() });
        }
    }
}
