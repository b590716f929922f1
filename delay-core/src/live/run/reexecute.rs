//! Re-execution: comes to a position again by its path, and notices where the program does something else.

use super::{Live, Status};
use crate::{
    ids::Process,
    name::{Histories, Order},
    world::{
        Choice,
        assume::{Assumption, Assumptions},
        cell::Status as ProcessStatus,
        op::{Op, Turn},
        state::Symmetry,
    },
};
use delay_formats::{
    hash::{Domain, Fingerprint},
    verdict::Divergence,
};

/// What a process looked like after one of its steps: compared when a path is re-executed.
#[derive(Clone, Copy, Debug)]
pub struct Footprint {
    /// Which process it is, and all it has seen.
    pub history: u64,
    /// What it waits for, or how it ended: a function of its history, if it is deterministic and shares nothing.
    pub shape: u64,
    /// One of the ops it waits for, for words.
    waits_for: Option<Op>,
    /// True if the process did not decide its shape itself: it was aborted, or waits for something the engine does not control.
    pub is_foreign: bool,
}

impl PartialEq for Footprint {
    fn eq(&self, other: &Self) -> bool {
        (self.history, self.shape) == (other.history, other.shape)
    }
}

impl Eq for Footprint {}

impl Live<'_> {
    /// From the next execution on, hashes what processes have seen, by which footprints are told apart, or only if it has to.
    pub fn keep_histories(&mut self, kept: Histories) {
        self.outside_mut().world.keep_histories(kept);
    }

    /// From here on the explorer is told of messages that are sent, or it is not.
    #[inline]
    pub fn tell_sent(&mut self, tells: bool) {
        self.outside_mut().world.state.tells_sent = tells;
    }

    /// Makes the keys of states: their fingerprints, up to which copy of a task is which.
    #[inline]
    pub fn symmetry(&mut self) -> Symmetry<'_> {
        self.outside_mut().world.symmetry()
    }

    /// What the search assumes, to be changed between steps.
    pub fn assumptions(&mut self) -> &mut Assumptions {
        &mut self.outside_mut().world.ledger.assumptions
    }

    /// The next step of a process is not to be taken for a mover.
    pub fn refuse_mover(&mut self, process: Process) {
        if let Some(key) = self.world().reduction().mover(process) {
            self.assumptions().refute(Assumption::Mover(key));
        }
    }

    /// Gives names the ids that they have in another search. Nothing was executed yet.
    pub fn follow_names(&mut self, order: &Order) {
        let ledger = &mut self.outside_mut().world.ledger;
        ledger.assumptions.follow(order, &mut ledger.names);
    }

    /// The names in the order of their ids.
    pub fn names(&self) -> Order {
        self.world().ledger.assumptions.order(&self.world().ledger.names)
    }

    /// Re-executes a path from the start. Each step that has a footprint is compared with what the process did the
    /// first time.
    ///
    /// # Errors
    /// The first step at which the program did something else.
    pub fn go_to(&mut self, path: &[Choice], footprints: &[Option<Footprint>]) -> Result<Status, Divergence> {
        let footprints = if self.learning.is_some() {
            self.return_to_prefix_of(path);
            &[]
        } else {
            self.restart();
            footprints
        };
        for (index, choice) in path.iter().enumerate().skip(self.path.len()) {
            let expected = footprints.get(index).and_then(Option::as_ref);
            if self.status != Status::Running {
                return Err(self.divergence(index, *choice, expected, "the end of the execution"));
            }
            if self.step(*choice) == Status::Diverged {
                return Err(self.divergence(index, *choice, expected, "that it cannot make this step"));
            }
            if let Some(expected) = expected
                && self.footprint(*choice) != *expected
            {
                let seen = self.words(self.footprint(*choice), Some(*expected));
                return Err(self.divergence(index, *choice, Some(expected), &seen));
            }
        }
        Ok(self.status)
    }

    /// A divergence at the end of the present path.
    #[cold]
    pub fn divergence_here(&self, expected: &str, seen: &str) -> Divergence {
        let step = self.path.len();
        let process = self.path.last().map_or("main".to_owned(), |choice| self.label(choice.process));
        Divergence { step, process, expected: expected.to_owned(), seen: seen.to_owned() }
    }

    #[cold]
    fn divergence(&self, index: usize, choice: Choice, expected: Option<&Footprint>, seen: &str) -> Divergence {
        Divergence {
            step: index + 1,
            process: self.label(choice.process),
            expected: expected.map_or("a step".to_owned(), |footprint| self.words(*footprint, None)),
            seen: seen.to_owned(),
        }
    }

    fn words(&self, footprint: Footprint, instead_of: Option<Footprint>) -> String {
        let context = self.outside();
        if instead_of.is_some_and(|other| other.waits_for == footprint.waits_for) {
            return "the same op after observing something else".to_owned();
        }
        footprint
            .waits_for
            .map_or("its end".to_owned(), |op| format!("that it waits for {}", context.labels.op(&context.world, op)))
    }

    /// What the process of the last step looks like now.
    #[inline]
    pub fn footprint(&self, choice: Choice) -> Footprint {
        let world = self.world();
        let process = if choice.process == Process::CLOCK { world.actor() } else { choice.process };
        if process.is_environment() {
            // No task's step: what it did shows in what follows.
            return Footprint { history: u64::from(process.number()), shape: 0, waits_for: None, is_foreign: true };
        }
        let state = world.task(process);
        let waits_for = state.waiting().next().map(|pending| pending.op);
        // In no order: a combinator may ask in any.
        let asked = state.waiting().filter(|pending| pending.op != Op::Turn(Turn::Woken));
        let tags = asked.map(|pending| match &pending.op {
            Op::Turn(turn) => Fingerprint::of_value(Domain::Part, &std::mem::discriminant(turn)),
            op => Fingerprint::of(Domain::Process).with(op.tag()),
        });
        let shape = tags.fold(Fingerprint::default(), Fingerprint::plus);
        Footprint {
            history: world.ledger.history(process).of(world.ledger.names.process_print(process)).short(),
            shape: shape.with(state.status() as u64).short(),
            waits_for,
            is_foreign: state.status() == ProcessStatus::Cancelled
                || state.is_aborted()
                || state.is_live() && waits_for.is_none(),
        }
    }
}
