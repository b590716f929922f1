//! What is counted and noticed over all executions, for the coverage statement.

use super::{Conditions, FaultReach, LiveOnlyReason};
use crate::settings::splits::Splits;
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// Sums over all executions of one `Live`. The fields that only steer a running search are not saved.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub struct Totals {
    /// Executions started, re-executions included.
    pub executions: u64,
    /// Steps made, re-executed ones included.
    pub steps: u64,
    /// Some ops that race with other tasks were not steps of their own.
    pub merged_ops: bool,
    /// The program reads a clock that stops only at the deadlines it knows.
    pub reads_clock: bool,
    /// What could not be looked into, a bit each of [`Corner`](super::Corner).
    pub corners: u32,
    /// The task that was running when the first execution was cut, and where it waited.
    pub still_running: Option<String>,
    /// That task is the body of the test.
    pub is_body_running: bool,
    /// The splits that the search lacked.
    #[serde(skip)]
    pub lacks: Splits,
    /// The program calls `checkpoint`.
    #[serde(skip)]
    pub has_checkpoints: bool,
    /// Wakes by code the engine does not control.
    pub foreign_wakes: u64,
    /// The process that was woken so first, and where it was spawned.
    pub woken_first: Option<String>,
    /// Announced events no monitor listened to.
    pub unheard: u64,
    /// The type of the first of them.
    pub unheard_first: Option<String>,
    /// The kinds of faults for which the program has what they need, a bit each.
    pub possible_faults: u8,
    /// The kinds of faults for which there was something to happen to, a bit each.
    pub met_faults: u8,
    /// The kinds of faults that `--faults` allows, a bit each.
    pub requested_faults: u8,
    /// How far every single fault was tried. This claim holds for one search, so [`Totals::add`] ignores it.
    pub one_fault: Option<FaultReach>,
    /// Links that let something happen to messages, and whether one matched.
    pub links: Vec<(String, bool)>,
    /// Scripted links that hold a message, and whether they released it in some execution.
    pub releases: Vec<(String, bool)>,
    /// The `sometimes!` conditions.
    pub conditions: Conditions,
    /// An endpoint that was sent to and never bound.
    pub unbound: Option<String>,
    /// The user's statics that were changed, in words.
    pub statics: Option<String>,
    /// Observed values no invariant looked at.
    pub unseen: u64,
    /// Panics that were caught.
    pub panics: u64,
    /// Copies of a task, if there were any.
    pub copies: Option<Alike>,
    /// Why steps were executed that were to be learnt, a bit each of [`LiveOnlyReason`].
    pub beyond_learning: u32,
    /// What was noticed of symbolic inputs, if there were any.
    pub inputs: Option<Box<InputTotals>>,
}

/// Copies of a task.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Alike {
    /// How many.
    pub count: u32,
    /// Why states in which they have changed places are told apart, if they are.
    pub apart: Option<String>,
}

impl Totals {
    /// Why steps were executed that were to be learnt, in words.
    pub fn reasons_to_execute(&self) -> impl Iterator<Item = &'static str> {
        let has = |what: &LiveOnlyReason| self.beyond_learning & what.bit() != 0;
        LiveOnlyReason::ALL.into_iter().filter(has).map(LiveOnlyReason::name)
    }

    /// Whether tasks were seen to share memory that the World does not know.
    pub fn shares_memory(&self) -> bool {
        self.beyond_learning & LiveOnlyReason::Differences.bit() != 0
    }

    /// Takes in what others counted.
    pub fn add(&mut self, other: &Self) {
        let Self {
            executions,
            steps,
            merged_ops,
            reads_clock,
            corners,
            still_running,
            is_body_running,
            lacks,
            has_checkpoints,
            foreign_wakes,
            woken_first,
            unheard,
            unheard_first,
            possible_faults,
            met_faults,
            requested_faults,
            one_fault: _,
            links,
            releases,
            conditions,
            unbound,
            statics,
            unseen,
            panics,
            copies,
            beyond_learning,
            inputs,
        } = other;
        if let Some(inputs) = inputs {
            self.inputs.get_or_insert_default().add(inputs);
        }
        self.is_body_running |= *is_body_running && self.still_running.is_none();
        self.executions += executions;
        self.steps += steps;
        self.merged_ops |= merged_ops;
        self.reads_clock |= reads_clock;
        self.corners |= corners;
        self.lacks.extend(lacks);
        self.has_checkpoints |= has_checkpoints;
        self.foreign_wakes += foreign_wakes;
        self.unheard += unheard;
        self.possible_faults |= possible_faults;
        self.met_faults |= met_faults;
        self.requested_faults |= requested_faults;
        self.unseen += unseen;
        self.panics += panics;
        self.beyond_learning |= beyond_learning;
        for (first, other) in [
            (&mut self.woken_first, woken_first),
            (&mut self.unheard_first, unheard_first),
            (&mut self.unbound, unbound),
            (&mut self.statics, statics),
            (&mut self.still_running, still_running),
        ] {
            if first.is_none() {
                first.clone_from(other);
            }
        }
        // One that is told apart may have been exchanged before that was known.
        if self.copies.as_ref().is_none_or(|known| known.apart.is_none()) && copies.is_some() {
            self.copies.clone_from(copies);
        }
        merge_links(&mut self.links, links);
        merge_links(&mut self.releases, releases);
        self.conditions.add(conditions);
    }
}

/// Links are identified by their position. A link's flag is set if any execution has set it.
fn merge_links(known: &mut Vec<(String, bool)>, other: &[(String, bool)]) {
    for (number, (link, flag)) in other.iter().enumerate() {
        match known.get_mut(number) {
            Some(known) => known.1 |= flag,
            None => known.push((link.clone(), *flag)),
        }
    }
}

/// Why some values of the inputs were not tried.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Gap {
    /// A plain integer was made of one that has too many values.
    Plain,
    /// The solver gave up.
    Solver,
    /// A comparison stands where its task cannot be interrupted.
    Uninterruptible,
    /// An assumption or an invariant has too many ways through it.
    Ways,
}

impl Gap {
    /// All, in the order of their numbers in saved reports.
    pub const ALL: [Self; 4] = [Self::Plain, Self::Solver, Self::Uninterruptible, Self::Ways];
}

/// What a search noticed of inputs, by places in the code.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct InputTotals {
    /// True if branches on inputs cost no delays.
    pub are_free: bool,
    /// Whether each comparison was seen false, and true.
    pub branches: BTreeMap<String, [bool; 2]>,
    /// Where values were left out, for each [`Gap`].
    pub gaps: [BTreeSet<String>; Gap::ALL.len()],
    /// The assumptions that ended an execution.
    pub discarded: BTreeSet<String>,
    /// Some execution came to its own end.
    pub has_kept: bool,
}

impl InputTotals {
    /// Takes in what others noticed.
    pub fn add(&mut self, Self { are_free, branches, gaps, discarded, has_kept }: &Self) {
        (self.are_free, self.has_kept) = (self.are_free | are_free, self.has_kept | has_kept);
        for (place, seen) in branches {
            let known = self.branches.entry(place.clone()).or_default();
            *known = [known[0] | seen[0], known[1] | seen[1]];
        }
        for (known, places) in self.gaps.iter_mut().zip(gaps) {
            known.extend(places.iter().cloned());
        }
        self.discarded.extend(discarded.iter().cloned());
    }

    /// How many outcomes of comparisons were seen, and how many there are.
    pub fn taken(&self) -> (usize, usize) {
        (self.branches.values().flatten().filter(|seen| **seen).count(), 2 * self.branches.len())
    }
}

/// The size of a graph that was searched for fair loops.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CycleSearchStats {
    /// The number of states in the graph.
    pub states: u64,
    /// The number of transitions in the graph.
    pub transitions: u64,
    /// Loops of it that were none when they were gone around.
    pub unconfirmed: u64,
}

impl CycleSearchStats {
    /// Two graphs, each looked at by itself.
    #[must_use]
    pub fn and(self, other: Self) -> Self {
        Self {
            states: self.states + other.states,
            transitions: self.transitions + other.transitions,
            unconfirmed: self.unconfirmed + other.unconfirmed,
        }
    }
}
