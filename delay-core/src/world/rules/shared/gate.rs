//! A *gate* is what the World knows of something that threads share. Like a futex, a gate is a word that tasks can block on;
//! `delay::stdlib` gives the bits their meaning. There is no queue: the task that is granted first goes first.
//!
//! `const fn new` cannot reach the World, so a gate is made at its first use and named after its first user. That name is no function of
//! another user's history, so nothing here can be learnt.

use super::{Rule, Wait};
use crate::{
    ids::Process,
    name::Names,
    world::{
        cell::{Cx, Look, Unhashed, Var},
        op::{Answer, Change, GateOp, Until, Usage},
    },
};
use delay_formats::hash::Fingerprint;
use std::fmt;

#[derive(Clone, Debug, Hash)]
pub struct Gate {
    /// What its first user had seen: says which of the program's objects it is, even after a checkpoint.
    birth: Fingerprint,
    state: Var<GateState>,
    holders: Unhashed<Vec<Process>>,
}

/// What an op that has visited a gate may read.
#[derive(Clone, Debug, Default, Hash)]
pub struct GateState {
    /// What the value behind it is a function of.
    pub version: Fingerprint,
    pub word: u32,
    /// The tasks that wait to be called, by name. A change of the version or the word calls all.
    pub seated: Vec<Process>,
}

impl GateState {
    pub fn lets_through(&self, until: Until) -> bool {
        match until {
            Until::Clear(bits) => self.word & bits == 0,
            Until::Set(bits) => self.word & bits != 0,
            Until::Called(task) => !self.seated.contains(&task),
        }
    }

    /// All that an op's result can depend on.
    pub fn contents(&self) -> Fingerprint {
        self.version.with(u64::from(self.word))
    }
}

impl Gate {
    pub(super) fn new(cx: &Cx<'_>) -> Self {
        Self {
            birth: cx.version(Fingerprint::default(), Change::Opaque),
            state: Var::default(),
            holders: Unhashed::default(),
        }
    }

    pub fn state(&self, look: &mut Look) -> &GateState {
        self.state.look(look)
    }
}

impl Rule for Gate {
    type Op = GateOp;
    const IS_PUBLIC: bool = true;

    fn waits(op: GateOp) -> Option<Wait> {
        matches!(op, GateOp::Until(_)).then_some(Wait::Announced)
    }

    fn is_ready(&self, op: GateOp, look: &mut Look) -> bool {
        matches!(op, GateOp::Until(until) if self.state(look).lets_through(until))
    }

    fn apply(&mut self, op: GateOp, cx: &mut Cx<'_>) -> Answer {
        match op {
            GateOp::Until(_) => _ = self.state.take(cx),
            GateOp::Visit(usage) => {
                match usage {
                    Usage::Read => self.state.read(cx),
                    Usage::Try => self.state.attempt(cx),
                    Usage::Write => self.state.write(cx),
                    Usage::Give => self.state.give(cx),
                    Usage::Take => self.state.take(cx),
                };
                cx.see_number(usage as u64);
            }
            GateOp::Set(word, version) => {
                let state = self.state.amend(cx);
                if (state.word, state.version) != (word, version) {
                    *state = GateState { version, word, seated: Vec::new() };
                }
            }
            GateOp::Hold(true) => self.holders.0.push(cx.actor()),
            GateOp::Hold(false) => {
                self.holders.0.iter().position(|holder| *holder == cx.actor()).map(|at| self.holders.0.remove(at));
            }
            GateOp::Seat(task, waits) => {
                let seated = &mut self.state.amend(cx).seated;
                seated.retain(|other| *other != task);
                seated.extend(waits.then_some(task));
                seated.sort_by(|a, b| cx.names().cmp_processes(*a, *b));
            }
            GateOp::CallAll => self.state.amend(cx).seated.clear(),
        }
        Answer::Done
    }

    fn fingerprint(&self, look: &mut Look, names: &Names) -> Fingerprint {
        let state = self.state(look);
        state.seated.iter().fold(self.birth.and(state.contents()), |print, task| print.and(names.process_print(*task)))
    }

    fn describe(&self, _: GateOp, object: &str, out: &mut dyn fmt::Write) -> fmt::Result {
        out.write_str(object)
    }

    fn holders(&self) -> Vec<Process> {
        self.holders.0.clone()
    }
}
