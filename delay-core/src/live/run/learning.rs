//! Steps without futures: live execution learns what processes do, and makes the steps it knows on the World alone.
//!
//! While it is detached, the futures stand somewhere else than the World. A step that is not known attaches it: the path is
//! executed again, which checks all that was learnt on the way, and goes on from there live until the search turns back.
//!
//! The execution stays live because the next [reaction](crate::learned) is often unknown too, and each unknown one would
//! otherwise cost the whole path again. Learning is part of `Live`, and not behind a trait, because a search makes the same
//! calls whether a step is learned or live.
//!
//! There is only one World, which undoes steps to return to a state. The futures are dropped before the World leaves
//! their state, in a step that is then undone, because their destructors may send messages.
//!
//! Each live execution compares all reactions on its path with what was learned. The paths to the first 64 states run
//! live, and then one more whenever the number of states has grown by 1/64. A mismatch restarts the search live. It is
//! not an error, because a correct program may drop a sender with the last clone of an `Arc`.
//!
//! Invariant: while it is in place, the World can take back as many steps as the path has.

use super::{Live, Status};
use crate::{
    ids::Process,
    learned::{Automata, Call, Ending},
    live::task::{SITE, inputs},
    world::{Choice, Next, World, record::undo::Undo, state::parts::Unit},
};
use delay_formats::{coverage::LiveOnlyReason, limits};

/// What was learnt, and where the futures stand.
#[derive(Debug)]
#[expect(clippy::struct_excessive_bools, reason = "facts that have nothing to do with each other")]
pub(super) struct Learning {
    automata: Automata,
    /// The futures stand where the World does.
    attached: bool,
    /// The kept steps are those of the path.
    in_place: bool,
    /// A step is made live: what processes do is written down.
    is_live_step: bool,
    /// A process that had seen the same did something else.
    differs: bool,
    /// Spawned in the present step.
    born: Vec<Process>,
    /// True if what the next step reads must be recorded, unit by unit.
    looks: bool,
    units: Vec<Unit>,
}

/// About what was kept from execution to execution: reactions, and the symbolic terms of this thread.
pub fn learnt_bytes(live: &Live<'_>) -> usize {
    live.learning.as_ref().map_or(0, |learning| learning.automata.bytes()) + inputs::term_bytes()
}

/// Why nothing is learnt any more.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum GaveUp {
    /// The program does what has to be executed live.
    Cannot,
    /// Processes share what the World does not see: what was searched until then counts for nothing.
    Differs,
}

impl GaveUp {
    /// What the program did, a bit each of [`LiveOnlyReason`].
    pub(super) fn beyond(self, world: &World) -> u32 {
        match self {
            Self::Cannot => world.ledger.recorder.live_only_reasons(),
            Self::Differs => LiveOnlyReason::Differences.bit(),
        }
    }
}

impl Live<'_> {
    /// From the next restart on, learns what processes do, if the program lends itself to it.
    pub fn learn(&mut self) {
        if self.gave_up.is_none() && !super::mechanism::is_off("reactions") {
            // A search that begins anew with fewer movers meets the same reactions.
            let known = self.learning.take().filter(|_| self.world().ledger.assumptions.has_movers());
            self.learning = Some(Box::new(Learning {
                automata: known.map_or_else(|| Automata::new(limits::ACTS_MAX), |known| known.automata),
                attached: true,
                in_place: false,
                is_live_step: false,
                differs: false,
                born: Vec::new(),
                looks: false,
                units: Vec::new(),
            }));
        }
    }

    /// Why nothing is learnt any more, if that is so.
    pub fn gave_up(&self) -> Option<GaveUp> {
        self.gave_up
    }

    /// Whether the program does what cannot be done again without its tasks, or is faster executed.
    fn is_beyond_learning(&self) -> bool {
        self.world().ledger.recorder.live_only != 0 || self.world().state.tasks.are_many()
    }

    fn give_up(&mut self, why: GaveUp) {
        self.gave_up = Some(why);
        // Some budget of faults may be spent when the execution ends.
        self.totals.beyond_learning |= why.beyond(self.world());
        self.set_learning_aside();
    }

    fn set_learning_aside(&mut self) -> Option<Box<Learning>> {
        let world = &mut self.outside_mut().world;
        world.undo(Undo::Forget);
        self.absorbed = world.steps();
        self.learning.take()
    }

    /// Whether steps are made without futures where that is possible.
    #[inline]
    pub fn is_learning(&self) -> bool {
        self.learning.is_some()
    }

    /// Executes live, whatever was learnt. The search must not rely on where it stands afterwards.
    pub fn without_learning<R>(&mut self, f: impl FnOnce(&mut Self) -> R) -> R {
        if self.learning.is_none() {
            return f(self);
        }
        let learning = self.set_learning_aside();
        let result = f(self);
        self.totals();
        self.learning = learning;
        if let Some(learning) = &mut self.learning {
            (learning.attached, learning.in_place) = (true, false);
        }
        result
    }

    /// A set-up is over: whether steps can be learnt from here on.
    pub(super) fn begin_learning(&mut self) {
        if self.learning.is_some() && self.is_beyond_learning() {
            self.give_up(GaveUp::Cannot);
        }
        if let Some(learning) = &mut self.learning {
            (learning.attached, learning.in_place) = (true, false);
        }
    }

    /// Whether the futures stand where the World does.
    pub fn is_attached(&self) -> bool {
        self.learning.as_ref().is_none_or(|learning| learning.attached)
    }

    /// Takes steps back until the present path is a prefix of `path`. If the World is not in place, the execution restarts.
    pub(super) fn return_to_prefix_of(&mut self, path: &[Choice]) {
        if self.learning.as_ref().is_some_and(|learning| learning.in_place) {
            let common = self.path.iter().zip(path).take_while(|(one, other)| one == other).count();
            self.step_back_to(common);
        } else {
            self.outside_mut().world.undo(Undo::Forget);
            self.restart();
            self.fingerprint();
            if let Some(learning) = &mut self.learning {
                learning.in_place = true;
            }
        }
    }

    fn step_back_to(&mut self, length: usize) {
        if self.path.len() == length {
            return;
        }
        self.detach();
        let back = self.path.len() - length;
        self.path.truncate(length);
        self.status = Status::Running;
        let context = self.outside_mut();
        context.violation = None;
        for _ in 0..back {
            context.world.undo(Undo::StepBack);
        }
    }

    /// The World is about to leave the futures. They are dropped first, while the ops of their destructors still mean something.
    #[inline]
    fn detach(&mut self) {
        if self.is_attached() {
            self.leave_futures();
        }
    }

    #[cold]
    fn leave_futures(&mut self) {
        self.absorb();
        self.fingerprint();
        self.outside_mut().world.undo(Undo::Begin);
        self.run_out();
        self.suspended(Self::drop_futures);
        let context = self.outside_mut();
        context.world.undo(Undo::StepBack);
        (context.specifications.unheard, context.specifications.unheard_first, context.specifications.unseen) =
            (0, None, 0);
        if let Some(learning) = &mut self.learning {
            learning.attached = false;
        }
    }

    /// Makes a choice, and says what the step looked at and did, unit by unit. None for a step that was made live: it has
    /// looked at more.
    pub fn step_looking(&mut self, choice: Choice) -> (Status, Option<Vec<Unit>>) {
        if let Some(learning) = &mut self.learning {
            learning.looks = true;
        }
        let status = self.step(choice);
        let units = self.learning.as_mut().map(|learning| {
            learning.looks = false;
            std::mem::take(&mut learning.units)
        });
        (status, units.filter(|units| !units.is_empty()))
    }

    /// Makes a choice, without the futures if that is possible.
    pub(super) fn step_learning(&mut self, choice: Choice) -> Status {
        self.fingerprint();
        let before = self.world().steps();
        // Futures that stand here go on: if the next step is unknown, it would take the whole path to bring them back.
        if self.is_attached() || !self.step_known(choice) {
            if !self.attach() {
                return self.differs();
            }
            self.outside_mut().world.undo(Undo::Begin);
            self.step_watched(choice);
            if self.is_beyond_learning() {
                self.give_up(GaveUp::Cannot);
            } else if self.learning.as_ref().is_some_and(|learning| learning.differs) {
                return self.differs();
            }
        } else if self.status == Status::Violated && !self.attach() {
            // Only an execution has the names for what went wrong.
            return self.differs();
        }
        self.totals.steps += self.world().steps() - before;
        self.status
    }

    /// A task has waited for a lock that the World does not know: steps that are looked up would run through it.
    pub(super) fn note_contention(&mut self) {
        if let Some(learning) = &mut self.learning {
            learning.differs = true;
        }
    }

    fn differs(&mut self) -> Status {
        self.give_up(GaveUp::Differs);
        self.status = Status::Diverged;
        self.status
    }

    /// Makes a step live, and learns from it.
    fn step_watched(&mut self, choice: Choice) {
        let length = self.path.len();
        if let Some(learning) = &mut self.learning {
            learning.is_live_step = true;
        }
        let executions = self.totals.executions;
        self.step_live(choice);
        let was_executed_anew = self.totals.executions != executions;
        if let Some(learning) = &mut self.learning {
            learning.is_live_step = false;
            if was_executed_anew || self.path.len() != length + 1 {
                // The steps that are kept are not those of this execution.
                learning.in_place = false;
            }
        }
    }

    /// Executes the present path live, if it was not: what was learnt on the way has to be what happens. False if it is not;
    /// then nothing is learnt any more.
    pub fn verify(&mut self) -> bool {
        let agrees = self.attach();
        if !agrees {
            self.differs();
        }
        agrees
    }

    /// Brings the futures to where the World stands. False if they come to another state.
    fn attach(&mut self) -> bool {
        if self.is_attached() {
            return true;
        }
        let expected = (self.status, self.fingerprint(), self.world().places().named_slots());
        let path = std::mem::take(&mut self.path);
        self.outside_mut().world.undo(Undo::Pause);
        let in_place = self.learning.as_ref().is_some_and(|learning| learning.in_place);
        self.restart();
        for choice in &path {
            if self.status != Status::Running {
                return false;
            }
            self.step_watched(*choice);
        }
        self.count_steps(self.world().steps());
        if let Some(learning) = &mut self.learning {
            learning.attached = true;
            learning.in_place = in_place;
        }
        let agrees = self.learning.as_ref().is_none_or(|learning| !learning.differs);
        agrees
            && self.path == path
            && (self.status, self.fingerprint(), self.world().places().named_slots()) == expected
    }

    /// Makes a choice if all that follows is known.
    fn step_known(&mut self, choice: Choice) -> bool {
        let Some(mut learning) = self.learning.take() else { return false };
        let context = self.outside_mut();
        context.violation = None;
        context.world.undo(Undo::Begin);
        learning.born.clear();
        learning.units.clear();
        if learning.looks {
            context.world.begin_unit();
        }
        let is_known = learning.follow(&mut context.world, choice).is_some();
        if std::mem::take(&mut learning.looks) {
            learning.units.push(context.world.end_unit(true));
            if !is_known {
                learning.units.clear();
            }
        }
        if is_known {
            self.path.push(choice);
        } else {
            context.world.undo(Undo::StepBack);
        }
        self.learning = Some(learning);
        if is_known {
            self.status = self.decide();
        }
        is_known
    }

    /// Polls a process, or drops it, and learns what it does.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "two questions, in every step of every execution")]
    pub(super) fn learn_from<R>(&mut self, process: Process, call: Call, f: impl FnOnce(&mut Self) -> R) -> R {
        let key = self.key_of(process, call);
        self.learn_at(key, process, f)
    }

    /// The same, of a reaction that began elsewhere than where the process stands now.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "as above")]
    pub(super) fn learn_at<R>(&mut self, key: Option<u64>, process: Process, f: impl FnOnce(&mut Self) -> R) -> R {
        if key.is_some() {
            self.outside_mut().world.ledger.recorder.open_journal();
        }
        let result = f(self);
        if let Some(key) = key {
            self.end_call(process, key);
        }
        result
    }

    /// Where its reaction begins, if that is to be learnt.
    #[inline]
    pub(super) fn key_of(&self, process: Process, call: Call) -> Option<u64> {
        // An execution that is begun anew in the middle of a step is set up again, and that is no step.
        if !self.learning.as_ref()?.is_live_step || self.outside().world.choices() == 0 {
            return None;
        }
        Some(Automata::key(self.world(), process, call))
    }

    fn end_call(&mut self, process: Process, key: u64) {
        let context = self.context.as_deref_mut().unwrap_or_else(|| crate::bug!("learns in the middle of a step"));
        let is_over = context.world.task(process).status().is_over();
        let ending = if is_over { Ending::Finished } else { Ending::Pending };
        let acts = context.world.ledger.recorder.journal.close();
        if let Some(learning) = &mut self.learning
            && context.violation.is_none()
        {
            learning.differs |= !learning.automata.learn(key, acts, ending);
        }
    }
}

impl Learning {
    /// Grants a choice and does again what its processes do then. None if some of it is not known.
    #[inline]
    fn follow(&mut self, world: &mut World, choice: Choice) -> Option<()> {
        let Self { automata, born, looks, units, .. } = self;
        // Whose timer fires, the rest says: what is looked at after that is no function of itself.
        let cuts = *looks && world.parts().has_units() && !choice.process.is_environment();
        let mut next = world.grant(choice);
        next?;
        while let Some(granted) = next {
            next = match granted {
                Next::Poll(process, _) | Next::Cancel(process, _) => {
                    react(automata, world, process, Call::Granted, born)?;
                    let goes_on = world.further();
                    // A task that was spawned is still to be polled, at the end of the step.
                    if cuts && goes_on.is_some() && born.is_empty() {
                        units.push(world.end_unit(false));
                        world.begin_unit();
                    }
                    goes_on.and_then(|further| world.go_on(further))
                }
                Next::Drop(process) => {
                    automata.follow(world, Automata::key(world, process, Call::Dropped), born)?;
                    None
                }
                Next::Stay(_) => None,
                Next::Crash(root, then) => {
                    crash(automata, world, root, born)?;
                    then.filter(|(process, _)| world.state.tasks.is_live(*process))
                        .map(|(process, slot)| Next::Poll(process, slot))
                }
                Next::Restart(root, then) => {
                    world.restart(root, SITE);
                    born.push(root);
                    start(automata, world, born)?;
                    then.map(|(process, slot)| Next::Poll(process, slot))
                }
            };
        }
        world.settle(world.actor());
        start(automata, world, born)?;
        let is_new = |point| !world.ledger.assumptions.is_boundary(point);
        let lacks_boundary = world.ledger.assumptions.lacking_boundary().is_some_and(is_new);
        // Invariants are functions of values, which only an execution has.
        (!lacks_boundary && !world.state.specifications.shows_news()).then_some(())
    }
}

/// Does again what a process does when it is polled.
#[inline]
fn react(automata: &Automata, world: &mut World, process: Process, call: Call, born: &mut Vec<Process>) -> Option<()> {
    match automata.follow(world, Automata::key(world, process, call), born)? {
        Ending::Pending => world.set_aside(process),
        Ending::Finished => world.finish(process),
    }
    Some(())
}

/// Does again the first polls of the processes that were spawned, and of those that they spawn.
#[inline]
fn start(automata: &Automata, world: &mut World, born: &mut Vec<Process>) -> Option<()> {
    let (actor, mut at) = (world.actor(), 0);
    while let Some(child) = born.get(at).copied() {
        at += 1;
        if world.task(child).waiting().next().is_none() {
            world.begin_first_poll(child);
            react(automata, world, child, Call::First, born)?;
            world.end_first_poll(child, actor);
        }
    }
    born.clear();
    Some(())
}

/// Does again what [`Live::crash`] does. A crash in which something is spawned is always executed.
fn crash(automata: &Automata, world: &mut World, root: Process, born: &mut Vec<Process>) -> Option<()> {
    let (actor, members) = (world.actor(), world.state.tasks.members(root));
    world.state.environment.nodes.is_crashing = true;
    for process in members.iter().copied() {
        if world.task(process).is_interrupted() {
            world.ledger.is_draining = true;
            world.drain(process);
            let ending = automata.follow(world, Automata::key(world, process, Call::CutShort), born);
            world.ledger.is_draining = false;
            ending?;
        }
    }
    let keys: Vec<u64> = members.iter().map(|process| Automata::key(world, *process, Call::Crashed)).collect();
    world.ledger.act_as(actor);
    world.crash(root);
    for (process, key) in members.into_iter().zip(keys) {
        world.ledger.act_as(process);
        automata.follow(world, key, born)?;
    }
    world.state.environment.nodes.is_crashing = false;
    world.ledger.act_as(actor);
    born.is_empty().then_some(())
}
