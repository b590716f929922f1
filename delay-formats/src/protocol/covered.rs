//! What a search covered, as it crosses the border of the process: the numbers behind the sentences, so that the shards of one search
//! can be put together.
//!
//! Invariant: nothing in it is for people; sentences are made of it in one place only.

use super::Shard;
use serde::{Deserialize, Serialize};
use std::{
    collections::{BTreeMap, BTreeSet},
    num::NonZeroU64,
};

/// The numbers of one search.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Covered {
    /// All settings that held in the end, by their names in the attribute. Shards of one search have the same.
    pub settings: BTreeMap<String, String>,
    /// Which part of the search.
    pub shard: Shard,
    /// Why it stopped.
    pub stop: Stop,
    /// Why nothing could be said of the program, for what this part has seen of it.
    pub unmet: Option<String>,
    /// Executions that came to their end.
    pub executions: u64,
    /// Executions that were given up, because all that could follow is visited elsewhere.
    pub asleep: u64,
    /// Executions that were cut.
    pub truncated: u64,
    /// States visited.
    pub states: u64,
    /// States visited when each delay bound was completed.
    pub states_per_bound: Vec<u64>,
    /// Transitions.
    pub transitions: u64,
    /// States with choices left.
    pub frontier: u64,
    /// The last delay bound begun.
    pub bound: u32,
    /// The last delay bound completed.
    pub completed_bound: Option<u32>,
    /// What every shard did alike.
    pub shared: Option<Shared>,
    /// The graph that was searched for loops.
    pub loops: Option<Loops>,
    /// Samples by their delays.
    pub strata: Vec<Stratum>,
    /// Frontier states that sampling started from.
    pub sampled_frontier: u64,
    /// Steps of the longest execution.
    pub longest: u64,
    /// Most points of choice of an execution.
    pub choices: u32,
    /// Some state had two choices.
    pub met_choice: bool,
    /// What was noticed on the way.
    pub noticed: Noticed,
    /// The covered bound with the most delays, where states are left.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub bounded: Option<Bounded>,
    /// Covered bounds with fewer delays that reach further.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub longer_bounds: Vec<Bounded>,
    /// The baseline, if the mode has one.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub baseline: Option<Baseline>,
    /// Only for one shard of several: the executions that it has sampled beside the exhaustive search.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub samples: Option<NonZeroU64>,
    /// Only for one shard of several: how far it has tried its share of the single faults.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub one_fault: Option<FaultReach>,
    /// Only in reports of version 5: the bound that made a pass.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub passing_delays: Option<u32>,
    /// Where the memory has gone, if its limit was reached.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub out_of_memory: Option<OutOfMemory>,
}

/// A bound on delays within which a search has covered every schedule.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Bounded {
    /// The bound.
    pub delays: u32,
    /// The states within it.
    pub states: u64,
    /// Most steps of an execution.
    pub steps: u64,
    /// If executions were cut after `steps`: the virtual time, in nanoseconds, before which none was.
    #[serde(default)]
    pub reach: Option<u64>,
    /// Only in reports of version 5: for how many steps nothing new had happened in executions that were cut.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub idle: Option<u32>,
}

/// The work that a pass needs: the default schedule, and one deviation of each kind at each place in the code.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Baseline {
    /// Schedules that ran far enough.
    pub schedules: u64,
    /// Schedules that are known and have not run.
    pub pending: u64,
    /// Schedules that `max_steps` cut too early.
    pub cut: u64,
    /// The longest wait that the limit on steps kept a schedule from outliving.
    pub long_wait: Option<LongWait>,
}

/// The steps of the default schedule at which a search has tried each fault. A shard has tried only its share of these steps.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FaultReach {
    /// The schedules that this has taken.
    pub schedules: u64,
    /// All steps before this virtual time, in nanoseconds; none for all steps.
    pub before: Option<u64>,
    /// The test's `max_delays`, if some fault was left out because it costs more.
    pub delays: Option<u32>,
    /// A hash of the splits and premises, on which the default schedule depends.
    pub assumptions: u32,
}

/// A sleep, a timeout or a deadline.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LongWait {
    /// Its length.
    pub nanos: u64,
    /// Its file and line; none for a deadline that was only computed, or for the horizon.
    pub place: Option<String>,
}

/// A test has reached its limit on memory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OutOfMemory {
    /// The bytes that it could add to its process.
    pub limit: u64,
    /// The bytes that an execution leaves behind; none if it was the search that grew.
    pub leaked: Option<u64>,
}

/// Why a search stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Stop {
    /// Nothing was left to visit.
    Exhausted,
    /// The next bound would exceed `max_delays`.
    Delays,
    /// The samples asked for were taken.
    Samples,
    /// The time was up.
    Time,
    /// The state budget was used up.
    States,
    /// `max_cache` or the limit on memory was reached.
    Memory,
    /// A task did what no search can follow.
    CutOff,
    /// Ctrl-C.
    Interrupted,
    /// A finding, or an error: the verdict says which.
    #[default]
    Judged,
}

/// What every shard of an exhaustive search did alike.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Shared {
    /// The delay bound after which the frontier was divided.
    pub bound: u32,
    /// States visited until then.
    pub states: u64,
    /// Transitions until then.
    pub transitions: u64,
    /// Executions until then that came to their end.
    pub executions: u64,
    /// Executions until then that were cut.
    pub truncated: u64,
    /// States with choices left then.
    pub frontier: u64,
}

/// A graph that was searched for loops.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Loops {
    /// Its states.
    pub states: u64,
    /// Its transitions.
    pub transitions: u64,
    /// Loops of it that were none.
    pub unconfirmed: u64,
}

/// Samples of one stratum.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Stratum {
    /// Delays of its executions.
    pub delays: u32,
    /// Samples taken.
    pub samples: u64,
    /// Of these, samples with just so many delays.
    pub exact: u64,
}

/// What all executions of a search noticed.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Noticed {
    /// Executions started, re-executions included.
    pub executions: u64,
    /// Steps made, re-executed ones included.
    pub steps: u64,
    /// Some step held several ops.
    pub merged_ops: bool,
    /// The program reads a clock that stops only at known deadlines.
    #[serde(default)]
    pub reads_clock: bool,
    /// What could not be looked into, a bit each.
    #[serde(default, skip_serializing_if = "is_none_of")]
    pub corners: u32,
    /// The task that was running when the first execution was cut, and where it waited.
    #[serde(default)]
    pub still_running: Option<String>,
    /// Wakes by uncontrolled code.
    pub foreign_wakes: u64,
    /// Who was woken so first.
    pub woken_first: Option<String>,
    /// Announced events nobody listened to.
    pub unheard: u64,
    /// The type of the first of them.
    pub unheard_first: Option<String>,
    /// Kinds of faults that could happen, a bit each.
    pub possible_faults: u8,
    /// Kinds of faults for which there was something to happen to, a bit each.
    pub met_faults: u8,
    /// Links with faults of their own, and whether a message matched.
    pub links: Vec<(String, bool)>,
    /// Scripted links that hold a message, and whether they released it in some execution.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub releases: Vec<(String, bool)>,
    /// The `sometimes!` conditions of the test.
    #[serde(default, skip_serializing_if = "Conditions::is_empty")]
    pub conditions: Conditions,
    /// An endpoint that was sent to and never bound.
    pub unbound: Option<String>,
    /// The statics that were changed, in words.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub statics: Option<String>,
    /// Observed values no invariant looked at.
    pub unseen: u64,
    /// Panics that were caught.
    pub panics: u64,
    /// Copies of a task, if there were any.
    pub copies: Option<Alike>,
    /// Why steps were executed that were to be learnt, a bit each.
    pub beyond_learning: u32,
    /// Of symbolic inputs, if there were any.
    #[serde(default)]
    pub inputs: Option<Inputs>,
}

/// The `sometimes!` conditions of a test, by name. Lines with the same name are one condition.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct Conditions(pub BTreeMap<String, Condition>);

impl Conditions {
    /// Whether the test has none.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }
}

/// The best that any execution has done for one condition.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Condition {
    /// Whether it was evaluated, and whether it held.
    pub status: ConditionStatus,
    /// `file:line` of a line that has this status.
    pub place: String,
}

/// How close executions have come to a condition, in rising order.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ConditionStatus {
    /// No execution has evaluated it.
    NeverReached,
    /// It was false each time.
    NeverTrue,
    /// It was true at least once.
    Held,
}

/// What was noticed of symbolic inputs, by places in the code.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Inputs {
    /// Their branches cost no delays.
    pub are_free: bool,
    /// Whether each comparison was seen false, and true.
    pub branches: BTreeMap<String, [bool; 2]>,
    /// Where values were left out, for each of the four reasons.
    pub gaps: [BTreeSet<String>; 4],
    /// The assumptions that ended an execution.
    pub discarded: BTreeSet<String>,
    /// Some execution came to its own end.
    pub has_kept: bool,
}

/// Copies of a task.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Alike {
    /// How many.
    pub count: u32,
    /// Why they were told apart, if they were.
    pub apart: Option<String>,
}

#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde's signature")]
fn is_none_of(bits: &u32) -> bool {
    *bits == 0
}
