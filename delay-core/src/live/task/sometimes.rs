//! The `sometimes!` lines that executions evaluate.
//!
//! An evaluation is no op: it changes no step, fingerprint or trace. Learned steps need not repeat it either, because each
//! learned [reaction](crate::learned) has been executed live at least once.

use super::context;
use crate::world::Choice;
use delay_formats::coverage::{ConditionStatus, Conditions, is_written_in};
pub use inventory;
use std::{mem, ptr};

/// One `sometimes!` in the source. Lines are told apart by their addresses, so each is a static.
#[derive(Debug)]
pub struct Line {
    pub name: &'static str,
    /// `file:line`.
    pub place: &'static str,
    /// Returns the path of an item that is declared at this line, which tells the function that the line is in.
    pub item: fn() -> &'static str,
}

/// An entry in the list of all lines of the binary, whether they are reached or not.
#[derive(Debug)]
pub struct Listed(pub &'static Line);

inventory::collect!(Listed);

/// The conditions that are written in the `function` with this path, before any execution.
pub fn written_in(function: &str) -> Conditions {
    let mut conditions = Conditions::default();
    for Listed(line) in inventory::iter::<Listed> {
        if is_written_in((line.item)(), function) {
            conditions.note(line.name, line.place, ConditionStatus::NeverReached);
        }
    }
    conditions
}

/// How far an execution has come: how many lines have held in it, and which of them was the latest.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug, Default)]
pub struct Milestone {
    pub count: u32,
    latest: u32,
}

struct Evaluated {
    line: &'static Line,
    status: ConditionStatus,
    /// A path to a step at which it holds has been kept.
    has_path: bool,
}

/// What the executions of one `Live` have evaluated.
#[derive(Default)]
pub(crate) struct Tracker {
    lines: Vec<Evaluated>,
    /// The lines that have held in the present execution, each with the number of choices until it first did.
    held: Vec<(usize, usize)>,
    /// Some line has a new status, or has held and has no path yet.
    has_news: bool,
    /// For each line, the path to the step at which it first held. The search takes them from here.
    pub(crate) paths: Vec<Vec<Choice>>,
}

impl Tracker {
    pub(crate) fn begin_execution(&mut self) {
        self.held.clear();
    }

    #[inline]
    pub(crate) fn milestone(&self) -> Milestone {
        Milestone { count: self.held.len() as u32, latest: self.held.last().map_or(0, |(line, _)| *line as u32) }
    }

    fn note(&mut self, line: &'static Line, holds: bool, choices: usize) {
        let index = self.lines.iter().position(|known| ptr::eq(known.line, line)).unwrap_or_else(|| {
            self.lines.push(Evaluated { line, status: ConditionStatus::NeverTrue, has_path: false });
            self.has_news = true;
            self.lines.len() - 1
        });
        if holds && self.held.iter().all(|(other, _)| *other != index) {
            self.held.push((index, choices));
            self.lines[index].status = ConditionStatus::Held;
            self.has_news |= !self.lines[index].has_path;
        }
    }

    /// All conditions so far, if they have changed since the last call. `path` is that of the present execution.
    pub(crate) fn take_news(&mut self, path: &[Choice]) -> Option<Conditions> {
        mem::take(&mut self.has_news).then_some(())?;
        for (index, choices) in &self.held {
            if let Some(prefix) = path.get(..*choices).filter(|_| !self.lines[*index].has_path) {
                self.paths.push(prefix.to_vec());
                self.lines[*index].has_path = true;
            }
        }
        let mut conditions = Conditions::default();
        for Evaluated { line, status, .. } in &self.lines {
            conditions.note(line.name, line.place, *status);
        }
        Some(conditions)
    }
}

/// Records an evaluation of `line` in the present execution, if there is one.
pub fn note(line: &'static Line, holds: bool) {
    context::with(|context| {
        // Code that runs on a crashing node, or while an execution is torn down, is no part of the execution.
        if !context.is_killed() && !context.world.ledger.assumptions.is_suspended {
            context.specifications.sometimes.note(line, holds, context.world.choices() as usize);
        }
    });
}
