//! What is said of a search that is divided into shards: of one, and of all together.
//!
//! Shards divide the frontier of an exhaustive search, or the samples of a sampling mode. If the program never ends, each shard instead
//! runs all strategies of the default search, and only the samples and the sweep are divided.
//!
//! Invariants: a shard claims nothing of what it was not given; a claim about divided work rests on every shard.

use super::{Corner, Coverage, Stratum, count};
use crate::{
    settings::{Cache, Family, Shard},
    verdict::Stop,
};
use serde::{Deserialize, Serialize};

/// Which part of a search a coverage is about.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Part {
    /// This shard's; the only one of a search that is not divided.
    Of(Shard),
    /// What all of so many shards did.
    All(u32),
}

/// What every shard of an exhaustive search does alike, before the frontier is divided.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Shared {
    /// The delay bound at whose end the frontier was divided.
    pub bound: u32,
    /// States visited until then.
    pub states: u64,
    /// Transitions until then.
    pub transitions: u64,
    /// Executions until then that came to their end.
    pub executions: u64,
    /// Executions until then that were cut.
    pub truncated: u64,
    /// States with choices left, which the shards share out.
    pub frontier: u64,
}

impl Coverage {
    /// Whether this is one shard of several.
    pub(super) fn is_shard(&self) -> bool {
        matches!(self.part, Part::Of(shard) if !shard.is_whole())
    }

    /// Of a search that goes on from a part of the frontier: what was not in it is not visited.
    pub(super) fn is_partial(&self) -> bool {
        self.is_shard() && (self.shared.is_some() || self.algorithm.family() != Family::Exhaustive)
    }

    /// Whether other strategies ran beside the exhaustive search. Such a search does not divide its frontier.
    fn has_strategies(&self) -> bool {
        self.algorithm.family() == Family::Exhaustive
            && self.shared.is_none()
            && (self.baseline.is_some() || self.probed > 0)
    }

    /// Whether other shards run executions that this one does not, and so may meet what this one has missed.
    pub(super) fn relies_on_other_shards(&self) -> bool {
        self.is_partial() || self.is_shard() && self.has_strategies()
    }

    /// What the shards of one search covered together. They must be all of it, in any order.
    pub fn together(shards: &[(Self, Stop)]) -> Option<(Self, Stop)> {
        if let [one] = shards {
            return Some(one.clone());
        }
        if shards.iter().any(|(coverage, _)| coverage.has_strategies()) {
            return Self::of_strategies(shards);
        }
        let is_divided = |(coverage, _): &(Self, Stop)| {
            coverage.shared.is_some() || coverage.algorithm.family() != Family::Exhaustive
        };
        let (mut all, stop) = if let Some(whole) = shards.iter().find(|shard| !is_divided(shard) && shard.1.is_end()) {
            whole.clone()
        } else if shards.iter().any(is_divided) {
            Self::summed(shards)?
        } else {
            // Each has done the same: the one that came farthest has done all that was done.
            shards.iter().max_by_key(|(coverage, stop)| (stop.is_end(), coverage.transitions))?.clone()
        };
        // Bounds that all have completed; where nothing is left to any, the bound at which the last had nothing left.
        let bounds = shards.iter().map(|(coverage, _)| coverage.completed_bound);
        all.completed_bound = if stop == Stop::Exhausted { bounds.max() } else { bounds.min() }.flatten();
        all.states_per_bound.clear();
        all.part = Part::All(shards.len() as u32);
        Some((all, stop))
    }

    /// Takes the baseline and the exhaustive search from the shard that got furthest, and adds the samples and sweeps of the others.
    fn of_strategies(shards: &[(Self, Stop)]) -> Option<(Self, Stop)> {
        let mut others: Vec<_> = shards.iter().collect();
        others.sort_by_key(|(it, stop)| {
            (it.has_strategies(), it.is_complete(stop), it.passes_by_baseline(stop), stop.is_end(), it.transitions)
        });
        let (mut all, stop) = others.pop()?.clone();
        for (other, _) in others {
            // If the body has returned in one shard, the corners that say otherwise do not hold.
            let has_returned =
                other.has_strategies() && !other.has_met(Corner::NoReturn) || !all.has_met(Corner::NoReturn);
            all.absorb(&other.totals);
            if has_returned {
                all.totals.corners &= !(Corner::NoReturn.bit() | Corner::LongBody.bit());
            }
            all.totals.one_fault =
                all.totals.one_fault.zip(other.totals.one_fault).and_then(|(one, other)| one.and(other));
            all.probed += other.probed;
            all.met_choice |= other.met_choice;
            other.bounds().for_each(|bound| all.add_bound(bound));
            if let Some((baseline, other)) = all.baseline.as_mut().zip(other.baseline.as_ref()) {
                let waits = baseline.long_wait.iter().chain(&other.long_wait);
                baseline.long_wait = waits.max_by_key(|wait| wait.nanos).cloned();
            }
        }
        all.part = Part::All(shards.len() as u32);
        Some((all, stop))
    }

    /// The sums over shards that have each done a part, and the weakest of their reasons to stop.
    fn summed(shards: &[(Self, Stop)]) -> Option<(Self, Stop)> {
        let ((first, _), others) = shards.split_first()?;
        let mut all = first.clone();
        for (other, _) in others {
            all.merge(other);
            all.states += other.states;
            all.frontier += other.frontier;
            all.bound = all.bound.max(other.bound);
            all.lassos = all.lassos.zip(other.lassos).map(|(one, other)| one.and(other));
        }
        let divided = || shards.iter().map(|(coverage, _)| coverage).filter(|coverage| coverage.shared.is_some());
        all.shared = divided().find_map(|coverage| coverage.shared);
        if let Some(shared) = all.shared {
            // Counted by each, and done once. A shard that was stopped before has done a part of it: that is in no sum.
            let again = divided().count() as u64 - 1;
            let sum = |of: fn(&Self) -> u64, once: u64| divided().map(of).sum::<u64>() - again * once;
            all.states = sum(|coverage| coverage.states, shared.states);
            all.transitions = sum(|coverage| coverage.transitions, shared.transitions);
            all.executions = sum(|coverage| coverage.executions, shared.executions);
            all.truncated = sum(|coverage| coverage.truncated, shared.truncated);
        }
        let stops = shards.iter().map(|(_, stop)| stop);
        let weakest = stops
            .min_by_key(|stop| (!matches!(stop, Stop::Unsupported(_)), stop.is_end(), **stop == Stop::Exhausted))?;
        Some((all, weakest.clone()))
    }

    /// The number of samples of a stratum that spent just so many delays.
    pub fn exact(&self, delays: u32) -> u64 {
        let of = |stratum: &&Stratum| stratum.delays == delays;
        self.strata.iter().find(of).map_or(0, |stratum| stratum.exact)
    }

    /// What stands before counts that are no more than an upper bound.
    pub(super) fn at_most(&self) -> &'static str {
        // What is not merged is counted once.
        if matches!(self.part, Part::All(_)) && self.shared.is_some() && self.cache != Cache::Off {
            "at most "
        } else {
            ""
        }
    }

    /// Who visited what is claimed to be visited.
    pub(super) fn by_whom(&self) -> String {
        match (self.part, self.shared) {
            (Part::All(shards), Some(_)) => format!(" by {shards} shards"),
            (Part::All(_) | Part::Of(_), _) => String::new(),
        }
    }

    /// What has to be known of a shard's numbers.
    pub(super) fn of_shards(&self, stop: &Stop) -> Option<String> {
        let is_exhaustive = self.algorithm.family() == Family::Exhaustive;
        Some(match (self.part, self.shared) {
            (Part::Of(shard), _) if shard.is_whole() => return None,
            (Part::Of(shard), _) if self.has_strategies() => format!(
                "shard {} of {} has its own samples and its share of the single faults; `cargo delay merge` puts the shards together",
                shard.number(),
                shard.of()
            ),
            (Part::All(shards), _) if self.has_strategies() => {
                format!("samples and single faults of {shards} shards; the other counts are those of one shard")
            }
            (Part::Of(shard), _) if !is_exhaustive => format!(
                "shard {} of {} takes one in {} samples; `cargo delay merge` puts the shards together",
                shard.number(),
                shard.of(),
                shard.of()
            ),
            (Part::Of(shard), None) if stop.is_end() => {
                format!("too small to be divided: each of the {} shards ran the whole search", shard.of())
            }
            (Part::Of(shard), None) => {
                format!(
                    "shard {} of {}: the search is not divided yet, so every shard has done the same work",
                    shard.number(),
                    shard.of()
                )
            }
            (Part::Of(shard), Some(shared)) => format!(
                "shard {} of {} continues from one in {} of the {} left after {}; every shard visits the {} and {} before that; `cargo delay merge` puts the shards together",
                shard.number(),
                shard.of(),
                shard.of(),
                count(shared.frontier, "state"),
                count(u64::from(shared.bound), "delay"),
                count(shared.states, "state"),
                count(shared.transitions, "transition")
            ),
            (Part::All(shards), None) if is_exhaustive => {
                format!("too small to be divided: each of the {shards} shards ran the whole search")
            }
            (Part::All(shards), None) => format!("samples of {shards} shards"),
            (Part::All(shards), Some(shared)) => format!(
                "a state that several of the {shards} shards visited is counted once for each shard, except for the {} with up to {}",
                count(shared.states, "state"),
                count(u64::from(shared.bound), "delay")
            ),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        coverage::{Baseline, Doubt, FaultReach, LiveOnlyReason},
        settings::{Algorithm, Settings},
    };

    fn shard(number: u32, of: u32) -> Shard {
        Shard::new(number, of).expect("there is such a shard")
    }

    fn coverage(mode: Algorithm, part: Shard) -> Coverage {
        Coverage::new(&Settings { mode, shard: part, ..Settings::default() })
    }

    /// Of three shards that divided 30 states after 10 were visited, the one that visited so many more.
    fn exhaustive(number: u32, more: u64) -> Coverage {
        let shared = Shared { bound: 1, states: 10, transitions: 20, executions: 3, truncated: 0, frontier: 30 };
        Coverage {
            states: 10 + more,
            transitions: 20 + 2 * more,
            executions: 3 + more,
            bound: 1 + number,
            completed_bound: Some(1 + number),
            shared: Some(shared),
            met_choice: true,
            ..coverage(Algorithm::Ses, shard(number, 3))
        }
    }

    #[test]
    fn a_shard_that_has_nothing_left_claims_no_more_than_it_did() {
        let one = exhaustive(2, 5);
        let text = one.sentences(&Stop::Exhausted);
        assert_eq!(
            text,
            "15 states and 30 transitions visited within 3 delays; nothing left to this shard\n  shard 2 of 3 continues from one in 3 of the 30 states left after 1 delay; every shard visits the 10 states and 20 transitions before that; `cargo delay merge` puts the shards together"
        );
        assert!(!one.is_complete(&Stop::Exhausted));
    }

    #[test]
    fn all_shards_have_visited_everything_if_each_has_nothing_left() {
        let shards = [(1, 4), (2, 5), (3, 6)].map(|(number, more)| (exhaustive(number, more), Stop::Exhausted));
        let (all, stop) = Coverage::together(&shards).expect("there are shards");
        assert!(all.is_complete(&stop));
        assert_eq!(
            all.sentences(&stop),
            "every reachable state visited by 3 shards: at most 25 states and 50 transitions, within 4 delays\n  a state that several of the 3 shards visited is counted once for each shard, except for the 10 states with up to 1 delay"
        );
        let off = shards.map(|(coverage, stop)| (Coverage { cache: Cache::Off, ..coverage }, stop));
        let (all, stop) = Coverage::together(&off).expect("there are shards");
        assert!(
            all.sentences(&stop).starts_with("every execution visited by 3 shards: 18 executions and 50 transitions")
        );
    }

    #[test]
    fn why_shards_were_executed_live_is_told_once_and_in_one_order() {
        let mut shards = [(1, 4), (2, 5), (3, 6)].map(|(number, more)| (exhaustive(number, more), Stop::Exhausted));
        shards[0].0.totals.beyond_learning = LiveOnlyReason::Storage.bit();
        shards[2].0.totals.beyond_learning = LiveOnlyReason::Nodes.bit() | LiveOnlyReason::Storage.bit();
        let (all, stop) = Coverage::together(&shards).expect("there are shards");
        let text = all.sentences(&stop);
        assert!(
            text.ends_with("\n  slower search: your code ran again at each step, because of nodes and storage"),
            "{text}"
        );
        assert!(!shards[1].0.sentences(&stop).contains("slower search"));
    }

    #[test]
    fn one_shard_that_was_stopped_takes_the_claim_back() {
        let stopped = Coverage { completed_bound: Some(1), frontier: 7, ..exhaustive(2, 5) };
        let early = Coverage { shared: None, states: 4, transitions: 5, ..exhaustive(3, 0) };
        let shards = [(exhaustive(1, 4), Stop::Exhausted), (stopped, Stop::Time), (early, Stop::States)];
        let (all, stop) = Coverage::together(&shards).expect("there are shards");
        assert_eq!((all.states, all.transitions, &stop), (19, 38, &Stop::Time));
        let text = all.sentences(&stop);
        assert!(text.starts_with("at most 19 states and 38 transitions visited so far"), "{text}");
        assert!(text.contains("7 states left") && text.contains("stopped by its time budget"), "{text}");
    }

    #[test]
    fn a_search_that_ended_before_it_was_divided_is_done_by_each() {
        let alone = |number, states| Coverage {
            states,
            completed_bound: Some(2),
            ..coverage(Algorithm::Ses, shard(number, 2))
        };
        let text = alone(1, 9).sentences(&Stop::Exhausted);
        assert!(text.starts_with("every reachable state visited: 9 states"), "{text}");
        assert!(text.contains("too small to be divided: each of the 2 shards ran the whole search"), "{text}");
        let shards = [(alone(1, 5), Stop::Time), (alone(2, 9), Stop::Exhausted)];
        let (all, stop) = Coverage::together(&shards).expect("there are shards");
        assert_eq!((all.states, stop), (9, Stop::Exhausted), "one has done all there is");
        assert!(alone(1, 5).sentences(&Stop::Time).contains("shard 1 of 2: the search is not divided yet"));
    }

    #[test]
    fn samples_add_up_and_with_them_what_they_say() {
        let sampled = |number, exact| Coverage {
            strata: vec![Stratum { delays: 1, samples: exact + 1, exact }],
            choices: 3 + number,
            met_choice: true,
            ..coverage(Algorithm::Ss, shard(number, 2))
        };
        let shards = [(sampled(1, 40), Stop::Samples), (sampled(2, 30), Stop::Samples)];
        let (all, stop) = Coverage::together(&shards).expect("there are shards");
        assert_eq!((all.strata.as_slice(), all.choices), (&[Stratum { delays: 1, samples: 72, exact: 70 }][..], 5));
        let text = all.sentences(&stop);
        assert!(
            text.contains("these 70 samples miss a failure with that many delays with probability at most 1.6e-7"),
            "{text}"
        );
        assert!(text.contains("samples of 2 shards"), "{text}");
        let one = shards[0].0.sentences(&Stop::Samples);
        assert!(one.contains("shard 1 of 2 takes one in 2 samples"), "{one}");
    }

    /// Two shards of a program that never ends. Their sweeps have reached three and six seconds.
    fn endless() -> [(Coverage, Stop); 2] {
        [1, 2].map(|number| {
            let baseline = Some(Baseline { schedules: 7, ..Baseline::default() });
            let mut one =
                Coverage { baseline, probed: 40, met_choice: true, ..coverage(Algorithm::Ses, shard(number, 2)) };
            let before = Some(u64::from(number) * 3_000_000_000);
            one.totals.one_fault = Some(FaultReach { schedules: 9, before, ..FaultReach::default() });
            (one, Stop::Time)
        })
    }

    /// The merged summary after a change to the first shard.
    fn merged_after(change: impl FnOnce(&mut Coverage)) -> String {
        let mut shards = endless();
        change(&mut shards[0].0);
        let (all, stop) = Coverage::together(&shards).expect("there are shards");
        all.summary(&stop)
    }

    #[test]
    fn any_one_fault_needs_the_sweep_of_every_shard() {
        let swept = |change: fn(&mut FaultReach)| merged_after(|it| it.totals.one_fault.iter_mut().for_each(change));
        assert!(swept(|it| it.schedules = 0).contains("any one fault in the first 3s"));
        assert!(swept(|it| it.before = None).contains("any one fault in the first 6s"));
        assert!(swept(|it| it.delays = Some(2)).contains("any one fault that costs up to 2 delays in the first 3s"));
        for text in [swept(|it| it.assumptions = 1), merged_after(|it| it.totals.one_fault = None)] {
            assert_eq!(text, "no failure found in 7 baseline schedules, 80 samples");
        }
    }

    #[test]
    fn one_complete_baseline_is_enough_and_none_is_not() {
        let pending = Some(Baseline { pending: 1, ..Baseline::default() });
        let text = merged_after(|it| {
            (it.baseline, it.transitions) = (pending.clone(), 99);
            it.totals.corners = Corner::NoReturn.bit() | Corner::LongBody.bit();
        });
        assert_eq!(text, merged_after(|_| ()));
        let shards = endless().map(|(one, stop)| (Coverage { baseline: pending.clone(), ..one }, stop));
        let (all, stop) = Coverage::together(&shards).expect("there are shards");
        assert_eq!(all.doubt(&stop), Some(Doubt::Unfinished));
    }

    #[test]
    fn the_only_shard_says_what_a_search_says_that_is_not_divided() {
        let only = (Coverage { states: 9, ..coverage(Algorithm::Ses, Shard::WHOLE) }, Stop::Exhausted);
        let (all, stop) = Coverage::together(std::slice::from_ref(&only)).expect("there is one");
        assert_eq!(all.sentences(&stop), only.0.sentences(&only.1));
    }
}
