//! What was covered, as it crosses the border of the process and comes back.
//!
//! Invariant: what comes back makes the same sentences.

use super::{Corner, Coverage, Part, Shared, Stratum};
use crate::{
    coverage::{Alike, CycleSearchStats, InputTotals, Totals},
    protocol::{self, covered as wire},
    settings::{Algorithm, Cache, Fingerprints, Limits, Reduction, Shard},
    verdict::Stop,
};
use std::{collections::BTreeMap, fmt, num::NonZeroU64, str::FromStr};

/// A coverage that cannot be of this version: a setting that is missing, or has a value nobody knows.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct WireError {
    setting: &'static str,
    found: String,
}

impl fmt::Display for WireError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the setting {} is \"{}\", which this version does not know", self.setting, self.found)
    }
}

impl std::error::Error for WireError {}

/// In a report of version 5, a search passed by reaching `passing_delays`. The pass stays. The bound rested on a cache of states alone, so it is dropped.
fn migrate(covered: &mut wire::Covered) {
    if let Some(needed) = covered.passing_delays.take()
        && covered.bounded.take().is_some_and(|bounded| bounded.delays >= needed)
    {
        covered.baseline = Some(wire::Baseline::default());
        covered.noticed.corners &= !Corner::LongBody.bit();
        if covered.settings.get(MAX_DELAYS).is_some_and(|delays| *delays == needed.to_string()) {
            covered.stop = wire::Stop::Delays;
        }
    }
}

/// The settings that sentences need.
const MODE: &str = "mode";
const CACHE: &str = "cache";
const REDUCTION: &str = "reduction";
const FINGERPRINTS: &str = "fingerprints";
const MAX_CACHE: &str = "max_cache";
const MAX_DELAYS: &str = "max_delays";

impl Coverage {
    /// As it crosses the border, with the settings it was searched by.
    pub fn to_wire(&self, stop: &Stop, settings: BTreeMap<String, String>) -> wire::Covered {
        let shard = match self.part {
            Part::Of(shard) => shard.into(),
            Part::All(_) => protocol::Shard::WHOLE,
        };
        let shared = self.shared.map(|Shared { bound, states, transitions, executions, truncated, frontier }| {
            wire::Shared { bound, states, transitions, executions, truncated, frontier }
        });
        let loops = self.lassos.map(|CycleSearchStats { states, transitions, unconfirmed }| wire::Loops {
            states,
            transitions,
            unconfirmed,
        });
        let stratum = |Stratum { delays, samples, exact }: &Stratum| wire::Stratum {
            delays: *delays,
            samples: *samples,
            exact: *exact,
        };
        wire::Covered {
            settings,
            shard,
            stop: if *stop == Stop::Time && self.is_cut_off() { wire::Stop::CutOff } else { word(stop) },
            unmet: self.unmet.clone(),
            executions: self.executions,
            asleep: self.asleep,
            truncated: self.truncated,
            states: self.states,
            states_per_bound: self.states_per_bound.clone(),
            transitions: self.transitions,
            frontier: self.frontier,
            bound: self.bound,
            completed_bound: self.completed_bound,
            shared,
            loops,
            strata: self.strata.iter().map(stratum).collect(),
            sampled_frontier: self.sampled_frontier,
            longest: self.longest,
            choices: self.choices,
            met_choice: self.met_choice,
            noticed: noticed(&self.totals),
            one_fault: self.totals.one_fault.filter(|_| self.is_shard()),
            bounded: self.bounded,
            longer_bounds: self.longer_bounds.clone(),
            baseline: self.baseline.clone(),
            samples: NonZeroU64::new(self.probed).filter(|_| self.is_shard()),
            passing_delays: None,
            out_of_memory: self.out_of_memory,
        }
    }

    /// What has crossed the border, and why the search stopped; no reason if there was a verdict.
    ///
    /// # Errors
    /// Settings of another version.
    pub fn from_wire(mut covered: wire::Covered) -> Result<(Self, Option<Stop>), WireError> {
        migrate(&mut covered);
        let algorithm = setting(&covered, MODE, Algorithm::named)?;
        let cache = setting(&covered, CACHE, |word| Cache::ALL.into_iter().find(|cache| cache.name() == word))?;
        let fingerprints = setting(&covered, FINGERPRINTS, |word| {
            Fingerprints::ALL.into_iter().find(|fingerprints| fingerprints.bits().to_string() == word)
        })?;
        let reduction =
            setting(&covered, REDUCTION, |word| Reduction::ALL.into_iter().find(|reduction| reduction.name() == word))?;
        let max_cache = number_if_set(&covered, MAX_CACHE)?;
        let max_delays = number_if_set(&covered, MAX_DELAYS)?;
        let shared = covered.shared.map(|shared| {
            let wire::Shared { bound, states, transitions, executions, truncated, frontier } = shared;
            Shared { bound, states, transitions, executions, truncated, frontier }
        });
        let lassos = covered.loops.map(|wire::Loops { states, transitions, unconfirmed }| CycleSearchStats {
            states,
            transitions,
            unconfirmed,
        });
        let stratum = |wire::Stratum { delays, samples, exact }| Stratum { delays, samples, exact };
        let part = Part::Of(covered.shard.into());
        let coverage = Self {
            algorithm,
            mode: algorithm.mode(),
            cache,
            fingerprints,
            cache_max: Limits { cache: max_cache, ..Limits::default() }.cache_max(),
            part,
            shared,
            unmet: covered.unmet,
            bounded: covered.bounded,
            longer_bounds: covered.longer_bounds,
            baseline: covered.baseline,
            passing_delays: None,
            out_of_memory: covered.out_of_memory,
            probed: covered.samples.map_or(0, NonZeroU64::get),
            // Neither a merged nor a resumed search states any of this.
            cut_after: None,
            proved: None,
            has_movers: false,
            #[cfg(feature = "test-hooks")]
            end_states: 0,
            max_delays,
            reduction,
            asleep: covered.asleep,
            executions: covered.executions,
            truncated: covered.truncated,
            states: covered.states,
            states_per_bound: covered.states_per_bound,
            transitions: covered.transitions,
            frontier: covered.frontier,
            bound: covered.bound,
            completed_bound: covered.completed_bound,
            lassos,
            strata: covered.strata.into_iter().map(stratum).collect(),
            sampled_frontier: covered.sampled_frontier,
            longest: covered.longest,
            choices: covered.choices,
            met_choice: covered.met_choice,
            totals: Totals { one_fault: covered.one_fault, ..totals(covered.noticed) },
        };
        Ok((coverage, stop(covered.stop)))
    }
}

/// Both hold the same numbers within the same limits.
impl From<Shard> for protocol::Shard {
    fn from(shard: Shard) -> Self {
        Self::new(shard.number(), shard.of()).unwrap_or_else(|| crate::bug!("{shard:?} is no shard"))
    }
}

impl From<protocol::Shard> for Shard {
    fn from(shard: protocol::Shard) -> Self {
        Self::new(shard.number(), shard.of()).unwrap_or_else(|| crate::bug!("{shard} is no shard"))
    }
}

/// What a setting says.
fn setting<T>(
    covered: &wire::Covered,
    name: &'static str,
    read: impl FnOnce(&str) -> Option<T>,
) -> Result<T, WireError> {
    let found = covered.settings.get(name).map_or("", String::as_str);
    read(found).ok_or_else(|| WireError { setting: name, found: found.to_owned() })
}

/// What a setting says that may be left out.
fn number_if_set<N: FromStr>(covered: &wire::Covered, name: &'static str) -> Result<Option<N>, WireError> {
    let is_set = covered.settings.contains_key(name);
    is_set.then(|| setting(covered, name, |word| word.parse().ok())).transpose()
}

fn word(stop: &Stop) -> wire::Stop {
    match stop {
        Stop::Exhausted => wire::Stop::Exhausted,
        Stop::Delays => wire::Stop::Delays,
        Stop::Samples => wire::Stop::Samples,
        Stop::Time => wire::Stop::Time,
        Stop::States => wire::Stop::States,
        Stop::Memory => wire::Stop::Memory,
        Stop::Interrupted => wire::Stop::Interrupted,
        Stop::Found(_) | Stop::Nondeterministic(_) | Stop::Unsound(_) | Stop::Impossible(_) | Stop::Irreducible(_) => {
            wire::Stop::Judged
        }
    }
}

fn stop(word: wire::Stop) -> Option<Stop> {
    Some(match word {
        wire::Stop::Exhausted => Stop::Exhausted,
        wire::Stop::Delays => Stop::Delays,
        wire::Stop::Samples => Stop::Samples,
        wire::Stop::Time | wire::Stop::CutOff => Stop::Time,
        wire::Stop::States => Stop::States,
        wire::Stop::Memory => Stop::Memory,
        wire::Stop::Interrupted => Stop::Interrupted,
        wire::Stop::Judged => return None,
    })
}

fn noticed(totals: &Totals) -> wire::Noticed {
    let Totals {
        one_fault: _,
        executions,
        steps,
        merged_ops,
        reads_clock,
        corners,
        still_running,
        // What the search does next depends on these; what it has covered does not.
        lacks: _,
        has_checkpoints: _,
        foreign_wakes,
        woken_first,
        unheard,
        unheard_first,
        possible_faults,
        met_faults,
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
    } = totals.clone();
    wire::Noticed {
        executions,
        steps,
        merged_ops,
        reads_clock,
        corners,
        still_running,
        foreign_wakes,
        woken_first,
        unheard,
        unheard_first,
        possible_faults,
        met_faults,
        links,
        releases,
        conditions,
        unbound,
        statics,
        unseen,
        panics,
        copies: copies.map(|Alike { count, apart }| wire::Alike { count, apart }),
        beyond_learning,
        inputs: inputs.map(|inputs| {
            let InputTotals { are_free, branches, gaps, discarded, has_kept } = *inputs;
            wire::Inputs { are_free, branches, gaps, discarded, has_kept }
        }),
    }
}

fn totals(noticed: wire::Noticed) -> Totals {
    let wire::Noticed {
        executions,
        steps,
        merged_ops,
        reads_clock,
        corners,
        still_running,
        foreign_wakes,
        woken_first,
        unheard,
        unheard_first,
        possible_faults,
        met_faults,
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
    } = noticed;
    Totals {
        one_fault: None,
        executions,
        steps,
        merged_ops,
        reads_clock,
        corners,
        still_running,

        foreign_wakes,
        woken_first,
        unheard,
        unheard_first,
        possible_faults,
        met_faults,
        links,
        releases,
        conditions,
        unbound,
        statics,
        unseen,
        panics,
        copies: copies.map(|wire::Alike { count, apart }| Alike { count, apart }),
        beyond_learning,
        inputs: inputs.map(|wire::Inputs { are_free, branches, gaps, discarded, has_kept }| {
            Box::new(InputTotals { are_free, branches, gaps, discarded, has_kept })
        }),
        ..Totals::default()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{settings::Settings, verdict::Unsupported};

    fn settings(mode: &str) -> BTreeMap<String, String> {
        let kept = [(CACHE, "state"), (FINGERPRINTS, "128"), (MAX_CACHE, "4096")];
        let words = [(MODE, mode), (REDUCTION, "none"), (MAX_DELAYS, "3")].into_iter().chain(kept);
        words.map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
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
            longer_bounds: vec![wire::Bounded { delays: 1, states: 25, steps: 26, reach: Some(27), idle: None }],
            baseline: Some(wire::Baseline { schedules: 28, pending: 29, cut: 30, long_wait: None }),
            totals: Totals {
                steps: 23,
                woken_first: Some("a".to_owned()),
                links: vec![("b".to_owned(), true)],
                releases: vec![("e".to_owned(), false)],
                conditions: wire::Conditions(
                    [("f".to_owned(), wire::Condition { status: wire::ConditionStatus::Held, place: "g".to_owned() })]
                        .into(),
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
            let covered = coverage.to_wire(&stop, settings("ses"));
            assert_eq!(Coverage::from_wire(covered), Ok((coverage.clone(), Some(stop))));
        }
        let judged = coverage.to_wire(&Stop::Unsound("main".to_owned()), settings("ses"));
        assert_eq!(Coverage::from_wire(judged).map(|(_, stop)| stop), Ok(None));
    }

    #[test]
    fn an_unsupported_program_is_told_from_a_timeout_also_in_a_saved_report() {
        let timed_out = Coverage::new(&Settings::default());
        assert_eq!(timed_out.unsupported(), None);
        for reason in [Unsupported::Stuck, Unsupported::Unmodelled, Unsupported::Undecided] {
            let (reason, mut coverage) = (reason("the detail".to_owned()), timed_out.clone());
            let stop = coverage.stop_as_unsupported(reason.clone());
            let covered = coverage.to_wire(&stop, settings("ses"));
            assert_eq!(covered.stop, wire::Stop::CutOff);
            assert_eq!(Coverage::from_wire(covered).unwrap().0.unsupported(), Some(reason));
        }
    }

    #[test]
    fn a_search_of_version_5_keeps_its_verdict_and_loses_its_inexact_bound() {
        let doubts = [2, 3].map(|delays| {
            let stopped = Coverage { met_choice: true, ..Coverage::new(&Settings::default()) };
            let mut saved = serde_json::to_value(stopped.to_wire(&Stop::Time, settings("ses"))).unwrap();
            saved["bounded"] = serde_json::json!({ "delays": delays, "states": 78, "steps": 69, "idle": 64 });
            saved["passing_delays"] = 3.into();
            let (coverage, stop) = Coverage::from_wire(serde_json::from_value(saved).unwrap()).unwrap();
            assert_eq!(coverage.bounded, None);
            (coverage.doubt(stop.as_ref().unwrap()).is_some(), coverage.strict_doubt(&stop.unwrap()).is_some())
        });
        assert_eq!(doubts, [(true, true), (false, false)]);
    }

    #[test]
    fn a_setting_nobody_knows_is_named() {
        let error = Coverage::from_wire(Coverage::new(&Settings::default()).to_wire(&Stop::Time, settings("dpor")));
        let text = error.expect_err("there is no such mode").to_string();
        assert_eq!(text, "the setting mode is \"dpor\", which this version does not know");
    }
}
