//! What a search has covered, as it crosses the protocol and stands in saved reports, so that the shards of a search can be merged.

use super::Coverage;
use crate::verdict;
use serde::{Deserialize, Serialize};
use std::collections::BTreeMap;

/// The numbers of one search.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Covered {
    /// All settings that held in the end, by their names in the attribute. Shards of one search have the same.
    pub settings: BTreeMap<String, String>,
    /// Why the search stopped.
    pub stop: Stop,
    /// What the search counted.
    pub coverage: Coverage,
}

impl Covered {
    /// The `coverage` of a search with these `settings`, which has ended with `stop`.
    pub fn new(coverage: Coverage, stop: &verdict::Stop, settings: BTreeMap<String, String>) -> Self {
        let stop = match stop {
            verdict::Stop::Unsupported(_) => Stop::CutOff,
            _ => REASONS.iter().find(|(_, reason)| reason == stop).map_or(Stop::Judged, |(word, _)| *word),
        };
        Self { settings, stop, coverage }
    }

    /// Why the search stopped; `None` if it had a verdict.
    pub fn reason(&self) -> Option<verdict::Stop> {
        match self.stop {
            // The oldest saved reports have `time` in place of `cut-off`.
            Stop::CutOff | Stop::Time if let Some(reason) = self.coverage.unsupported() => {
                Some(verdict::Stop::Unsupported(reason))
            }
            _ => REASONS.iter().find(|(word, _)| *word == self.stop).map(|(_, reason)| reason.clone()),
        }
    }
}

/// The reasons for which a search stops without a verdict, with their saved words. The details of `cut-off` are in the coverage.
const REASONS: &[(Stop, verdict::Stop)] = &[
    (Stop::Exhausted, verdict::Stop::Exhausted),
    (Stop::Delays, verdict::Stop::Delays),
    (Stop::Samples, verdict::Stop::Samples),
    (Stop::Time, verdict::Stop::Time),
    (Stop::States, verdict::Stop::States),
    (Stop::Memory, verdict::Stop::Memory),
    (Stop::Interrupted, verdict::Stop::Interrupted),
];

/// A bound on delays within which a search has covered every schedule.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Bounded {
    /// The bound.
    pub delays: u32,
    /// The states within it.
    pub states: u64,
    /// The maximum number of steps in an execution.
    pub steps: u64,
    /// If executions were cut after `steps`: the virtual time, in nanoseconds, before which none was.
    pub reach: Option<u64>,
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
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct FaultReach {
    /// The schedules that this has taken.
    pub schedules: u64,
    /// All steps before this virtual time, in nanoseconds; none for all steps.
    pub before: Option<u64>,
    /// The test's `max_delays`, if some fault was left out because it costs more.
    pub delays: Option<u32>,
    /// Some of the faults last for a while. Each of those was tried with a short outage and a long one, and with no other.
    #[serde(default)]
    pub has_outages: bool,
    /// A hash of the splits and premises, on which the default schedule depends.
    pub assumptions: u32,
}

/// A sleep, a timeout or a deadline.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LongWait {
    /// The length of the wait.
    pub nanos: u64,
    /// The file and line of the timer. There is none if the program only compares the clock with a deadline, or if the test's
    /// `horizon` ends the wait.
    pub place: Option<String>,
}

/// A test has reached its limit on memory.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct OutOfMemory {
    /// How many bytes the search was allowed to add to its process.
    pub limit: u64,
    /// How many bytes the program leaks in each execution. `None` means that the search's own tables have filled the memory.
    pub leaked: Option<u64>,
}

/// Why a search stopped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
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
    Judged,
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
    /// The condition was false each time.
    NeverTrue,
    /// The condition was true at least once.
    Held,
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        coverage::{CycleSearchStats, InputTotals, Shared, Stratum, Totals},
        settings::{Fingerprints, Limits, Settings, Shard},
        verdict::{Stop, Unsupported},
    };

    /// What a `coverage` is after it has crossed the protocol.
    fn crossed(coverage: &Coverage, stop: &Stop) -> Covered {
        serde_json::from_str(&serde_json::to_string(&Covered::new(coverage.clone(), stop, [].into())).unwrap()).unwrap()
    }

    #[test]
    fn what_crossed_the_border_is_what_it_was() {
        let shard = Shard::new(2, 3).expect("there is such a shard");
        let coverage = Coverage {
            shared: Some(Shared { bound: 1, states: 2, transitions: 3, executions: 4, truncated: 5, frontier: 6 }),
            unmet: Some("nothing to drop".to_owned()),
            executions: 7,
            asleep: 24,
            truncated: 8,
            states: 9,
            states_per_bound: vec![1, 9],
            transitions: 10,
            frontier: 11,
            bound: 12,
            completed_bound: Some(13),
            lassos: Some(CycleSearchStats { states: 14, transitions: 15, unconfirmed: 16 }),
            strata: vec![Stratum { delays: 17, samples: 18, exact: 19 }],
            sampled_frontier: 20,
            longest: 21,
            choices: 22,
            met_choice: true,
            longer_bounds: vec![Bounded { delays: 1, states: 25, steps: 26, reach: Some(27) }],
            baseline: Some(Baseline { schedules: 28, pending: 29, cut: 30, long_wait: None }),
            totals: Totals {
                steps: 23,
                woken_first: Some("a".to_owned()),
                links: vec![("b".to_owned(), true)],
                releases: vec![("e".to_owned(), false)],
                conditions: Conditions(
                    [("f".to_owned(), Condition { status: ConditionStatus::Held, place: "g".to_owned() })].into(),
                ),
                beyond_learning: 5,
                inputs: Some(Box::new(InputTotals {
                    branches: [("c".to_owned(), [true, false])].into(),
                    gaps: [[].into(), ["d".to_owned()].into(), [].into(), [].into()],
                    ..InputTotals::default()
                })),
                ..Totals::default()
            },
            ..Coverage::new(&Settings {
                shard,
                max_delays: Some(3),
                fingerprints: Fingerprints::Bits128,
                limits: Limits { cache: Some(4096), ..Limits::default() },
                ..Settings::default()
            })
        };
        let stops = [Stop::Exhausted, Stop::Delays, Stop::Samples, Stop::Time, Stop::States, Stop::Memory];
        for stop in stops.into_iter().chain([Stop::Interrupted]) {
            let covered = crossed(&coverage, &stop);
            assert_eq!((&covered.coverage, covered.reason()), (&coverage, Some(stop)));
        }
        assert_eq!(crossed(&coverage, &Stop::Unsound("main".to_owned())).reason(), None);
    }

    #[test]
    fn an_unsupported_program_is_told_from_a_timeout_also_in_a_saved_report() {
        let timed_out = Coverage::new(&Settings::default());
        assert_eq!(timed_out.unsupported(), None);
        for reason in [Unsupported::Stuck, Unsupported::Unmodelled, Unsupported::Undecided] {
            let (reason, mut coverage) = (reason("the detail".to_owned()), timed_out.clone());
            coverage.record_unsupported(reason.clone());
            let stop = Stop::Unsupported(reason);
            let covered = crossed(&coverage, &stop);
            assert_eq!(covered.stop, super::Stop::CutOff);
            assert_eq!(covered.reason(), Some(stop));
        }
    }
}
