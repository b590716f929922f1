//! What a search has covered: its counts, and the *coverage statement*, the sentences that report them to the user. No other
//! module builds such a sentence.
//!
//! Read [`Coverage`] in this file first, then `summary.rs` for the short result.

mod baselines;
mod bounded;
mod conditions;
mod corners;
pub mod covered;
mod doubt;
mod found;
mod inputs;
mod live_only;
mod open;
mod result;
mod shards;
mod summary;
mod totals;

pub use crate::numbers::{bytes, count, grouped, parse_bytes};
use crate::{
    limits::UNIFORM_DRAWS_MAX,
    settings::{Algorithm, Cache, Family, Fingerprints, Reduction, Settings, fault::Kind},
    verdict::Stop,
};
pub use bounded::{Baseline, Bounded, FaultReach, LongWait};
pub use conditions::{Condition, ConditionStatus, Conditions, is_written_in};
pub use corners::{Corner, FRESH_STATICS};
pub use covered::OutOfMemory;
pub use doubt::Doubt;
pub use live_only::LiveOnlyReason;
pub use result::{Limit, LimitKind, Summary};
use serde::{Deserialize, Serialize};
pub use shards::{Part, Shared};
use std::fmt::Write as _;
pub use totals::{Alike, CycleSearchStats, Gap, InputTotals, Totals};

/// Samples of one stratum.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Stratum {
    /// Delays of its executions.
    pub delays: u32,
    /// Samples taken.
    pub samples: u64,
    /// Of these, samples that spent just so many delays; the others ran out of choices and belong to lower strata.
    pub exact: u64,
}

/// What a search covered.
// Neither a merged nor a resumed search may state what the skipped fields say.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
#[non_exhaustive]
pub struct Coverage {
    /// Which search.
    pub algorithm: Algorithm,
    /// What counted as visited.
    pub cache: Cache,
    /// How much of a fingerprint was kept of it.
    pub fingerprints: Fingerprints,
    /// The maximum size of the cache, in bytes.
    pub cache_max: u64,
    /// Which executions were left out.
    pub reduction: Reduction,
    /// Which part of the search.
    pub part: Part,
    /// If it was divided by its frontier, what came before.
    pub shared: Option<Shared>,
    /// Why nothing could be said of the program, for what a shard has seen of it: the others may have seen more.
    pub unmet: Option<String>,
    /// The maximum number of delays in an execution.
    pub max_delays: Option<u32>,
    /// Executions that came to their end.
    pub executions: u64,
    /// With a reduction: executions given up because all that could happen in them is visited elsewhere.
    pub asleep: u64,
    /// Executions cut at `max_steps`.
    pub truncated: u64,
    /// The virtual time, in nanoseconds, before which every state was visited, and how many those are.
    #[serde(skip)]
    pub proved: Option<(u64, u64)>,
    /// The covered bound with the most delays, where states are left.
    pub bounded: Option<Bounded>,
    /// Covered bounds with fewer delays that reach further.
    #[serde(default)]
    pub longer_bounds: Vec<Bounded>,
    /// The baseline, if the mode has one.
    pub baseline: Option<Baseline>,
    /// Where the memory has gone, if its limit was reached.
    pub out_of_memory: Option<OutOfMemory>,
    /// Executions that were sampled beside the search, if it did not end or one of them failed.
    #[serde(default)]
    pub probed: u64,
    /// Independent steps were made in one order only.
    #[serde(skip)]
    pub has_movers: bool,
    /// Distinct states in which executions ended, where a test compares searches by them.
    #[cfg(feature = "test-hooks")]
    #[serde(skip)]
    pub end_states: u64,
    /// States visited.
    pub states: u64,
    /// States visited when each delay bound was completed.
    pub states_per_bound: Vec<u64>,
    /// Transitions executed; re-execution does not count.
    pub transitions: u64,
    /// States with choices left for a larger bound.
    pub frontier: u64,
    /// The last delay bound begun.
    pub bound: u32,
    /// The last delay bound completed.
    pub completed_bound: Option<u32>,
    /// Where a monitor could be hot: what was searched for a fair loop in which one stays so.
    pub lassos: Option<CycleSearchStats>,
    /// Sampled strata.
    pub strata: Vec<Stratum>,
    /// Frontier states that sampling started from, if it did.
    pub sampled_frontier: u64,
    /// Steps of the longest execution (L).
    pub longest: u64,
    /// The largest number of states with at least two choices in one execution (U).
    pub choices: u32,
    /// Some state had at least two choices.
    pub met_choice: bool,
    /// What the live executions noticed.
    pub totals: Totals,
}

impl Coverage {
    /// Nothing covered yet.
    pub fn new(settings: &Settings) -> Self {
        Self {
            algorithm: settings.mode,
            cache: settings.cache,
            fingerprints: settings.fingerprints,
            cache_max: settings.limits.cache_max(),
            reduction: settings.reduction,
            part: Part::Of(settings.shard),
            shared: None,
            unmet: None,
            max_delays: settings.max_delays,
            executions: 0,
            asleep: 0,
            truncated: 0,
            proved: None,
            bounded: None,
            longer_bounds: Vec::new(),
            baseline: None,
            out_of_memory: None,
            probed: 0,
            has_movers: false,
            #[cfg(feature = "test-hooks")]
            end_states: 0,
            states: 0,
            states_per_bound: Vec::new(),
            transitions: 0,
            frontier: 0,
            bound: 0,
            completed_bound: None,
            lassos: None,
            strata: Vec::new(),
            sampled_frontier: 0,
            longest: 0,
            choices: 0,
            met_choice: false,
            totals: Totals::default(),
        }
    }

    /// Takes in what a worker's live executions counted.
    pub fn absorb(&mut self, totals: &Totals) {
        self.totals.add(totals);
    }

    /// Takes in what another worker of the same exhaustive search covered.
    pub fn join(&mut self, other: &Self) {
        self.merge(other);
        if other.lassos.is_some() {
            self.lassos = other.lassos;
        }
    }

    /// Takes in what another worker of the same search covered.
    pub fn merge(&mut self, other: &Self) {
        self.executions += other.executions;
        self.truncated += other.truncated;
        self.transitions += other.transitions;
        self.longest = self.longest.max(other.longest);
        self.choices = self.choices.max(other.choices);
        self.met_choice |= other.met_choice;
        self.has_movers |= other.has_movers;
        #[cfg(feature = "test-hooks")]
        {
            self.end_states += other.end_states;
        }
        for stratum in &other.strata {
            self.stratum(stratum.delays, stratum.samples, stratum.exact);
        }
        self.absorb(&other.totals);
    }

    /// Adds samples to a stratum.
    #[inline]
    pub fn stratum(&mut self, delays: u32, samples: u64, exact: u64) {
        if let Some(known) = self.strata.iter_mut().find(|stratum| stratum.delays == delays) {
            known.samples += samples;
            known.exact += exact;
        } else {
            self.strata.push(Stratum { delays, samples, exact });
        }
    }

    /// The chance that two different states shared a fingerprint, so that one was missed.
    pub fn collision_chance(&self) -> f64 {
        // Of states with explorers there are at most as many as there are ways into one.
        let has_pairs = self.cache == Cache::StateExplorer || self.algorithm == Algorithm::Pb;
        let keys = if has_pairs { self.transitions + 1 } else { self.states } as f64;
        keys * keys / 2f64.powf(f64::from(self.fingerprints.bits()) + 1.0)
    }

    /// The chance, at least, that one sample of a stratum meets a violation that needs just its delays.
    fn hit_chance(&self, stratum: &Stratum) -> f64 {
        let starts = (self.sampled_frontier.max(1) as f64).recip();
        let one_in = f64::from(self.choices.max(1)) * if self.choices > UNIFORM_DRAWS_MAX { 2.0 } else { 1.0 };
        starts * one_in.powf(f64::from(stratum.delays)).recip()
    }

    /// The chance, at most, that all samples of a stratum missed a violation that needs just its delays.
    pub fn miss_chance(&self, stratum: &Stratum) -> f64 {
        (1.0 - self.hit_chance(stratum)).powf(stratum.exact as f64)
    }

    /// Whether the claim is about all executions or states, with nothing left out.
    pub fn is_complete(&self, stop: &Stop) -> bool {
        *stop == Stop::Exhausted && self.algorithm != Algorithm::Pb && !self.is_partial() && self.leaves_nothing_out()
    }

    /// Pitfall B.5: what was cut may have hidden a shallower way from the cache, or two steps that depend on each other.
    fn leaves_nothing_out(&self) -> bool {
        self.truncated == 0 && self.has_no_gaps()
    }

    /// Whether all is known of executions up to where a limit has cut them.
    pub fn has_no_gaps(&self) -> bool {
        self.totals.foreign_wakes == 0 && !self.has_input_gaps() && !self.has_cut_off()
    }

    /// Whether there were executions and none came to its end: nothing can be said of the program.
    pub fn is_all_cut(&self) -> bool {
        self.executions == 0 && self.truncated > 0
    }

    /// What was covered, in sentences with their numbers.
    pub fn sentences(&self, stop: &Stop) -> String {
        if let Stop::Found(finding) = stop {
            return match (finding.violation.forever(), &self.lassos) {
                (Some(_), Some(looked)) if self.probed == 0 => {
                    let delays = count(u64::from(self.bound), "delay");
                    let (states, transitions) =
                        (count(looked.states, "state"), count(looked.transitions, "transition"));
                    format!("found among {states} and {transitions} visited within {delays}")
                }
                _ => self.until_found() + &self.condition_of_finding(),
            };
        }
        let mut text = match self.algorithm.family() {
            Family::Exhaustive if self.algorithm == Algorithm::Pb => self.preemption_bounded(stop),
            Family::Exhaustive if self.reduction == Reduction::Dpor => self.reduced(stop),
            Family::Exhaustive if self.algorithm == Algorithm::Concolic => self.depth_first(stop),
            Family::Exhaustive => self.exhaustive(stop),
            Family::Stratified => self.sampled(),
            Family::Random => self.sampled_at_random(),
            Family::Hybrid if self.strata.is_empty() => self.exhaustive(stop),
            Family::Hybrid => format!("{}; then {}", self.exhaustive(stop), self.sampled()),
        };
        self.caveats(stop, &mut text);
        text
    }

    fn exhaustive(&self, stop: &Stop) -> String {
        let Self { states, transitions, frontier, .. } = self;
        let most = self.at_most();
        let counts = match self.cache {
            Cache::State | Cache::StateExplorer => {
                format!(
                    "{most}{} and {}{}",
                    count(*states, "state"),
                    count(*transitions, "transition"),
                    self.reductions()
                )
            }
            Cache::Off => self.executions_and_transitions(),
        };
        let claimed = self.leaves_nothing_out() && !self.is_partial();
        let by = self.by_whom();
        match (stop, self.cache) {
            (Stop::Exhausted, Cache::Off) if claimed => format!("every execution visited{by}: {counts}"),
            (Stop::Exhausted, _) if claimed => {
                format!("every reachable state visited{by}: {counts}, within {}", self.delays())
            }
            (Stop::Delays, Cache::Off) if claimed => format!(
                "every execution within {} visited{by}: {counts}; {} left for more delays",
                self.delays(),
                count(*frontier, "state")
            ),
            (Stop::Delays, Cache::StateExplorer) if claimed => format!(
                "every state reached within {} visited{by}: {counts}; {} left for more delays",
                self.delays(),
                count(*frontier, "state")
            ),
            (Stop::Exhausted, _) if self.is_partial() => {
                format!("{counts} visited within {}; nothing left to this shard", self.delays())
            }
            (Stop::Exhausted | Stop::Delays, _) => {
                format!("{counts} visited within {}; {} left for more delays", self.delays(), count(*frontier, "state"))
            }
            _ => {
                format!("{counts} visited so far ({}); {} left", self.completed(), count(*frontier, "state"))
            }
        }
    }

    /// What states were counted up to.
    fn reductions(&self) -> String {
        let copies = match &self.totals.copies {
            Some(Alike { count, apart: None }) => format!(" up to permutations of {count} identical tasks"),
            _ => String::new(),
        };
        if self.has_movers { copies + ", independent steps in one order" } else { copies }
    }

    fn executions_and_transitions(&self) -> String {
        format!("{} and {}", count(self.executions, "execution"), count(self.transitions, "transition"))
    }

    /// Of executions that differ only in the order of independent steps, one stands for all: they are a class.
    fn reduced(&self, stop: &Stop) -> String {
        let (counts, delays, left) = (self.executions_and_transitions(), self.delays(), count(self.frontier, "state"));
        match stop {
            Stop::Exhausted if self.leaves_nothing_out() => {
                format!("every execution visited up to the order of independent steps: {counts}, within {delays}")
            }
            Stop::Exhausted | Stop::Delays => format!(
                "{counts} visited within {delays}, no two alike up to the order of independent steps; {left} left for more delays"
            ),
            _ => format!(
                "{counts} visited so far, no two alike up to the order of independent steps ({}); {left} left",
                self.completed()
            ),
        }
    }

    /// How far the bounds have come.
    fn completed(&self) -> String {
        match self.completed_bound {
            // Stopped before the next bound was begun, by the last look at what was visited.
            Some(bound) if bound >= self.bound => format!("all of bound {bound}"),
            Some(bound) => format!("all of bound {bound} and part of bound {}", self.bound),
            None => format!("part of bound {}", self.bound),
        }
    }

    fn delays(&self) -> String {
        count(u64::from(self.completed_bound.unwrap_or(self.bound)), "delay")
    }

    fn sampled(&self) -> String {
        let from = match self.sampled_frontier {
            0 => String::new(),
            n => format!(" from {} at which the search had stopped, with delays counted from there", count(n, "state")),
        };
        let mut text = format!(
            "{} sampled{from}; no execution had more than {} points of choice or {} steps",
            count(self.strata.iter().map(|stratum| stratum.samples).sum(), "execution"),
            self.choices,
            self.longest
        );
        // The bound does not count the draws of free inputs.
        if self.totals.inputs.as_ref().is_some_and(|inputs| inputs.are_free) {
            return text;
        }
        let mut said = false;
        for stratum in self.strata.iter().filter(|stratum| stratum.exact > 0) {
            let (hit, miss) = (self.hit_chance(stratum), self.miss_chance(stratum));
            let delays = count(u64::from(stratum.delays), "delay");
            let samples = count(stratum.exact, "sample");
            let _ = match miss {
                _ if hit >= 1.0 => write!(text, "\n  {delays}: visited"),
                0.9995.. => write!(text, "\n  {delays}: {samples}, too few for an estimate"),
                _ => write!(
                    text,
                    "\n  {delays}: these {samples} miss a failure with that many delays with probability at most {}",
                    probability(miss)
                ),
            };
            said |= hit < 1.0;
        }
        if said {
            text.push_str("\n  (provided no execution has more points of choice)");
        }
        text
    }

    /// Whether the statement says that all states or executions were visited, at least within a bound on delays.
    fn claims_everything(&self, stop: &Stop) -> bool {
        let is_exhaustive =
            matches!(self.algorithm.family(), Family::Exhaustive | Family::Hybrid) && self.algorithm != Algorithm::Pb;
        let has_exact_bound = *stop == Stop::Delays
            && self.cache != Cache::State
            && self.reduction == Reduction::None
            && self.algorithm != Algorithm::Concolic;
        is_exhaustive
            && (*stop == Stop::Exhausted || has_exact_bound)
            && self.leaves_nothing_out()
            && !self.is_partial()
    }

    fn caveats(&self, stop: &Stop, text: &mut String) {
        let is_claimed = self.claims_everything(stop)
            || self.proved.is_some()
            || self.bounded.is_some()
            || self.swept_faults().is_some();
        let mut add = |line: String| {
            let _ = write!(text, "\n  {line}");
        };
        match stop {
            Stop::Time => add("stopped by its time budget: nothing found yet".to_owned()),
            Stop::States => add("stopped by its state budget: nothing found yet".to_owned()),
            Stop::Memory if self.out_of_memory.is_some() => add(format!("stopped by {}", self.memory_limit())),
            Stop::Memory => {
                let most = bytes(self.cache_max);
                add(format!("stopped by its memory budget, {most} for visited states: nothing found yet"));
            }
            Stop::Interrupted => add("interrupted: nothing found yet".to_owned()),
            Stop::Exhausted
            | Stop::Delays
            | Stop::Samples
            | Stop::Found(_)
            | Stop::Nondeterministic(_)
            | Stop::Unsound(_)
            | Stop::Impossible(_)
            | Stop::Irreducible(_)
            | Stop::Unsupported(_) => {}
        }
        for line in [self.of_shards(stop), self.executed_live()].into_iter().flatten() {
            add(line);
        }
        self.of_inputs(stop, &mut add);
        self.left_open(&mut add);
        if let Some(Alike { count, apart: Some(why) }) = &self.totals.copies {
            add(format!("{count} identical tasks are told apart in all states, which makes the search larger: {why}"));
        }
        if let Some(looked) = &self.lassos {
            add(self.loops(stop, looked));
        }
        if self.asleep > 0 {
            let executions = count(self.asleep, "execution");
            add(format!("{executions} ended early, because other executions cover all continuations"));
        }
        // Who asked for more than is usual wants to see what it gives.
        let matters = self.collision_chance() > 1e-9 || self.fingerprints == Fingerprints::Bits128;
        let has_cache = self.cache != Cache::Off && self.reduction == Reduction::None;
        if self.states > 0 && has_cache && matters {
            add(format!(
                "a collision of {}-bit hashes hid a state with probability at most {} (see `fingerprints`)",
                self.fingerprints.bits(),
                probability(self.collision_chance())
            ));
        }
        self.totals.conditions.lines().chain(self.idle_faults()).for_each(&mut add);
        if self.doubt(stop) == Some(Doubt::UnmetCondition) {
            add(self.advice_on_conditions(stop).to_owned());
        }
        self.remarks(|limit| add(limit.to_string()));
        // What was refused was not looked at.
        if !self.met_choice && self.totals.inputs.is_none() && !matches!(stop, Stop::Irreducible(_)) {
            add("warning: there was nothing to schedule, so the test has only one execution: either the test is sequential, or its channels, tasks and timers are not those of delay".to_owned());
        }
        self.corners(is_claimed).for_each(|(_, limit)| add(limit.to_string()));
    }

    /// A link with faults of its own that no message has matched. Other shards may have seen such a message.
    pub fn unmatched_link(&self) -> Option<&str> {
        let unmatched = self.totals.links.iter().find(|(_, matched)| !matched && !self.relies_on_other_shards());
        unmatched.map(|(link, _)| link.as_str())
    }

    /// A scripted link that has released its message in no execution. Other shards may have seen the release.
    fn unreleased_link(&self) -> Option<&str> {
        let unreleased = self.totals.releases.iter().find(|(_, released)| !released && !self.relies_on_other_shards());
        unreleased.map(|(link, _)| link.as_str())
    }

    /// Names the kinds of fault that `--faults` allows, and for which the program has nothing that they could happen to.
    fn idle_faults(&self) -> Option<String> {
        let idle = self.totals.requested_faults & !self.totals.possible_faults;
        let kinds = Kind::ALL.into_iter().filter(|kind| idle & kind.bit() != 0);
        let names: Vec<String> = kinds.map(|kind| format!("`{}`", kind.name())).collect();
        (!names.is_empty()).then(|| format!("{} of --faults applied nowhere", names.join(" and ")))
    }

    /// What was noticed of the program.
    fn remarks(&self, mut add: impl FnMut(Limit)) {
        if self.totals.merged_ops {
            add(LimitKind::StillOpen.of("other tasks were not run between some operations that do not wait"));
        }
        if self.totals.reads_clock {
            add(LimitKind::StillOpen.of(
                "comparisons with `elapsed()` were not explored, because the clock stopped only at known deadlines",
            ));
        }
        if self.totals.foreign_wakes > 0 {
            let who = self.totals.woken_first.as_deref().unwrap_or("a task");
            let wakes = count(self.totals.foreign_wakes, "wake");
            add(LimitKind::Remark.of(format!(
                "partly uncontrolled: {wakes} came from code that delay does not control, and the first one woke {who}; use delay's threads, sockets and channels there, or write a `#[tokio::test]`"
            )));
        }
        if let Some(endpoint) = &self.totals.unbound {
            add(LimitKind::Warning
                .of(format!("messages were left for endpoint {endpoint}, which nobody binds: is its name right?")));
        }
        if let Some(link) = self.unmatched_link() {
            add(LimitKind::Warning.of(format!("no message has matched the {link}: are its names right?")));
        } else if let Some(link) = self.unreleased_link() {
            add(LimitKind::Warning
                .of(format!("the {link} has never released its message: can its condition become true?")));
        }
        if self.totals.unheard > 0 {
            let events = count(self.totals.unheard, "event");
            let first = self.totals.unheard_first.as_deref().unwrap_or("an event");
            add(LimitKind::Remark.of(format!(
                "{events} announced that no monitor receives, the first of type {first}: register a monitor for that type"
            )));
        }
        if self.totals.unseen > 0 {
            add(LimitKind::Remark.of(format!(
                "{} observed, but no invariant takes that type: register one",
                count(self.totals.unseen, "value")
            )));
        }
    }
}

fn probability(p: f64) -> String {
    if p >= 0.001 { format!("{:.3}", (p * 1000.0).ceil() / 1000.0) } else { format!("{p:.1e}") }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_bound_is_not_completed_and_begun_at_once() {
        let so_far = |completed_bound, bound| {
            let coverage = Coverage { bound, completed_bound, ..Coverage::new(&Settings::default()) };
            let text = coverage.sentences(&Stop::Unsound("main".to_owned()));
            text.lines().next().and_then(|line| line.split(['(', ')']).nth(1)).unwrap_or_default().to_owned()
        };
        assert_eq!(so_far(None, 0), "part of bound 0");
        assert_eq!(so_far(Some(7), 8), "all of bound 7 and part of bound 8");
        assert_eq!(so_far(Some(8), 8), "all of bound 8");
    }
}
