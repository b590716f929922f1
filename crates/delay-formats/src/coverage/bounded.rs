//! What a search that has not visited everything can claim: its baseline, and all schedules within some bounds.

pub use super::covered::{Baseline, Bounded, FaultReach, LongWait};
use super::{Corner, Coverage, count};
use crate::{
    limits::RUN_ON_STEPS,
    settings::{Algorithm, Cache, Reduction},
    verdict::Stop,
};
use std::time::Duration;

impl Coverage {
    /// The highest bound within which this search has run every schedule to its end.
    ///
    /// A cache of states alone gives none: it expands a state once, although what a delay costs there depends on the path to it.
    pub fn exact_bound(&self) -> Option<Bounded> {
        let is_ses = matches!(self.algorithm, Algorithm::Ses | Algorithm::SesSs) && self.reduction == Reduction::None;
        let is_whole = self.truncated == 0 && self.has_no_gaps() && self.totals.lacks.is_empty() && !self.is_partial();
        self.completed_bound
            .filter(|_| is_ses && is_whole && self.cache != Cache::State)
            .map(|delays| self.up_to(delays))
    }

    /// The size of this search as a bound with so many delays. It does not check that the search has completed that bound.
    pub fn up_to(&self, delays: u32) -> Bounded {
        let states = self.states_per_bound.last().copied().unwrap_or(self.states);
        Bounded { delays, states, steps: self.longest, reach: None }
    }

    /// The bounds that are covered, by ascending delays and descending reach.
    pub fn bounds(&self) -> impl Iterator<Item = Bounded> {
        self.longer_bounds.iter().copied().chain(self.bounded)
    }

    /// Records a bound, unless another one includes it.
    pub fn add_bound(&mut self, new: Bounded) {
        if self.bounds().any(|old| old.includes(&new)) {
            return;
        }
        let mut bounds: Vec<_> = self.bounds().filter(|old| !new.includes(old)).chain([new]).collect();
        bounds.sort_by_key(|bound| bound.delays);
        (self.bounded, self.longer_bounds) = (bounds.pop(), bounds);
    }

    /// Whether the test passes by its baseline, although the search has not visited everything.
    pub fn passes_by_baseline(&self, stop: &Stop) -> bool {
        matches!(stop, Stop::Exhausted | Stop::Delays | Stop::Time | Stop::States)
            && self.baseline.as_ref().is_some_and(Baseline::is_complete)
            && !self.has_cut_off()
            && !self.has_met(Corner::LongBody)
    }

    /// The bound that `max_delays` asks for, if it is covered and the baseline is complete.
    pub fn passing_bound(&self, stop: &Stop) -> Option<Bounded> {
        self.bounded.filter(|bounded| self.passes_by_baseline(stop) && self.max_delays == Some(bounded.delays))
    }

    /// The faults that the sweep has tried, in words, and the number of its schedules.
    pub(super) fn swept_faults(&self) -> Option<(String, u64)> {
        let reach = self.totals.one_fault.filter(|reach| reach.schedules > 0)?;
        let (faults, verb) = if self.is_shard() {
            ("this shard's share of the single faults", "cost")
        } else {
            ("any one fault", "costs")
        };
        let cost = reach.delays.map(|delays| format!(" that {verb} up to {}", count(delays.into(), "delay")));
        let scope = reach.before.map(|nanos| format!("in the first {:?}", rounded_down(nanos)));
        let (cost, scope) = (cost.unwrap_or_default(), scope.as_deref().unwrap_or("at any step"));
        let outages = if reach.has_outages { " (only very short and very long outages)" } else { "" };
        Some((format!("{faults}{cost} {scope}{outages}"), reach.schedules))
    }

    /// The end of a claim that has fewer delays than the test's `max_delays`. Empty for any other claim.
    pub(super) fn shortfall(&self, stop: &Stop) -> String {
        let is_missed = |asked: &u32| *stop != Stop::Exhausted && self.bounds().all(|bound| bound.delays < *asked);
        self.max_delays.filter(is_missed).map_or_default(|asked| {
            format!(", but not all schedules with the requested {} were tried", count(asked.into(), "delay"))
        })
    }

    /// The bound that reaches furthest and the one with the most delays. Executions that ran to their ends make others uninteresting.
    pub(super) fn main_bounds(&self) -> Option<String> {
        let mut bounds = self.bounds().filter(|bound| bound.delays > 0 || self.max_delays == Some(0));
        let furthest = bounds.next()?;
        let is_asked = |bound: &Bounded| self.max_delays == Some(bound.delays);
        let deepest =
            bounds.filter(|bound| is_asked(bound) || furthest.reach.is_some() && bound.reach > Some(0)).last();
        let further = deepest.map(|bound| format!(", or {}{}", bound.delays, bound.scope("")));
        Some(furthest.words() + &further.unwrap_or_default())
    }
}

impl Bounded {
    /// Whether all schedules of the other bound are within this one.
    fn includes(&self, other: &Self) -> bool {
        let extent = |bound: &Self| bound.reach.map_or((u64::MAX, u64::MAX), |time| (time, bound.steps));
        self.delays >= other.delays && extent(self) >= extent(other)
    }

    pub(super) fn words(&self) -> String {
        format!("any schedule with {}", self.extent())
    }

    pub(super) fn extent(&self) -> String {
        format!("up to {}{}", count(self.delays.into(), "delay"), self.scope(" of virtual time"))
    }

    fn scope(&self, unit: &str) -> String {
        match self.reach {
            None => String::new(),
            Some(0) => format!(" in the first {}", count(self.steps, "step")),
            Some(nanos) => format!(" in the first {:?}{unit}", rounded_down(nanos)),
        }
    }
}

impl Baseline {
    /// Whether all its schedules ran far enough.
    pub fn is_complete(&self) -> bool {
        self.pending == 0 && self.cut == 0
    }

    /// How far it has come, if it is not complete.
    pub(super) fn progress(&self) -> String {
        let all = count(self.schedules + self.pending + self.cut, "schedule");
        match self.schedules {
            0 => "even the first schedule was cut short".to_owned(),
            done => format!("it ran {done} of the {all} that a pass needs"),
        }
    }
}

impl FaultReach {
    /// What two shards have tried together. Shares of different default schedules do not add up to a claim.
    pub(super) fn and(self, other: Self) -> Option<Self> {
        (self.assumptions == other.assumptions).then(|| Self {
            schedules: self.schedules + other.schedules,
            before: self.before.into_iter().chain(other.before).min(),
            delays: self.delays.or(other.delays),
            has_outages: self.has_outages || other.has_outages,
            assumptions: self.assumptions,
        })
    }
}

impl LongWait {
    pub(super) fn words(&self) -> String {
        let (time, steps) = (rounded_down(self.nanos), count(RUN_ON_STEPS.into(), "step"));
        match &self.place {
            Some(place) => format!("the wait of {time:?} at {place} did not end within {steps}"),
            None => format!("a deadline {time:?} ahead was not reached within {steps}"),
        }
    }
}

/// A time with four significant digits at most.
fn rounded_down(nanos: u64) -> Duration {
    let unit = 10_u64.pow(nanos.max(1).ilog10().saturating_sub(3));
    Duration::from_nanos(nanos / unit * unit)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::Settings;

    #[test]
    fn the_line_of_a_pass_has_one_bound_and_every_limit() {
        let baseline = Some(Baseline { schedules: 7, ..Baseline::default() });
        let mut coverage = Coverage { baseline, probed: 80, ..Coverage::new(&Settings::default()) };
        assert_eq!(coverage.pass_summary(&Stop::Time).to_string(), "no failure found in 87 schedules");
        coverage.add_bound(Bounded { delays: 1, states: 1, steps: 9, reach: None });
        coverage.add_bound(Bounded { delays: 3, states: 1, steps: 9, reach: Some(2_000_000) });
        assert_eq!(coverage.pass_summary(&Stop::Time).to_string(), "no failure found with up to 1 delay");
        coverage.max_delays = Some(3);
        coverage.totals.one_fault = Some(FaultReach { schedules: 9, ..FaultReach::default() });
        coverage.totals.corners = Corner::Hashed.bit() | Corner::NoReturn.bit();
        assert_eq!(
            coverage.pass_summary(&Stop::Time).to_string(),
            "no failure found with up to 3 delays in the first 2ms of virtual time, or any one fault at any step\n  \
             std's `HashMap` was only tried in the iteration order of this seed\n  the body never returned"
        );
    }

    #[test]
    fn the_line_of_a_pass_names_the_delays_and_outages_that_it_leaves_out() {
        let baseline = Some(Baseline { schedules: 7, ..Baseline::default() });
        let mut coverage = Coverage { baseline, max_delays: Some(3), ..Coverage::new(&Settings::default()) };
        coverage.add_bound(Bounded { delays: 2, states: 1, steps: 9, reach: None });
        coverage.totals.one_fault = Some(FaultReach { schedules: 9, has_outages: true, ..FaultReach::default() });
        coverage.totals.corners = Corner::Together.bit();
        assert_eq!(
            coverage.pass_summary(&Stop::Time).to_string(),
            "no failure found with up to 2 delays, or any one fault at any step (only very short and very long outages), \
             but not all schedules with the requested 3 delays were tried"
        );
    }

    #[test]
    fn only_bounds_that_no_other_includes_are_kept() {
        let mut coverage = Coverage::new(&Settings::default());
        for (delays, millis) in [(1, 500), (3, 200), (2, 100), (1, 12_345), (2, 900)] {
            coverage.add_bound(Bounded { delays, states: 1, steps: 64, reach: Some(millis * 1_000_001) });
        }
        assert_eq!(coverage.bounds().map(|bound| bound.delays).collect::<Vec<_>>(), [1, 2, 3]);
        assert_eq!(
            coverage.main_bounds().unwrap(),
            "any schedule with up to 1 delay in the first 12.34s of virtual time, or 3 in the first 200ms"
        );
        coverage.add_bound(Bounded { delays: 2, states: 1, steps: 9, reach: None });
        assert_eq!(coverage.main_bounds().unwrap(), "any schedule with up to 2 delays");
    }
}
