//! The deviations that a search up to a bound has to try from an execution.
//!
//! A long delay before a step does the same as one before the next step of that turn, unless the step makes a process
//! ready, or conflicts with what the others do meanwhile. The execution with the later delay shows which is so. So
//! the last step of each turn is a branch, and each that wakes or races, also before the execution's own deviations.
//!
//! Short reads and faults count as delays. `cargo-delay/tests/e2e/simulator/delay_bound.rs` compares the outcomes with those of an
//! interpreter that delays everywhere.

use super::offers::Offers;
use crate::{
    devices::fault_points::STATES_MAX,
    history::log::Entry,
    wire::{Branch, Fact, Kind, delay},
};

/// No search gets through more, and telling them would slow its samples down.
const BRANCHES_MAX: usize = 4_000;

impl Offers<'_> {
    fn alternatives_at(&self, entry: &Entry) -> impl Iterator<Item = u32> {
        let (since, is_choice) = (self.last_deviation, entry.kind == Kind::Choice);
        let is_new = entry.step > since;
        // In a pair, only the races between the two tests are searched.
        let matters = entry.rival > since || is_new && entry.hands_over && !self.scheduler.facts.has(Fact::HasPartner);
        let delays = [
            (delay::LONG, matters),
            (delay::AFTER, matters && entry.hides_more),
            (delay::PAST_TIMER, is_new && entry.may_stall()),
        ];
        let choices = 1..=if is_choice && is_new { entry.alternatives.into() } else { 0 };
        choices.chain(delays.into_iter().filter_map(|(delay, applies)| applies.then_some(delay)))
    }

    /// The value of [`Fact::Branches`], if the log has them all.
    pub(super) fn branches(&self) -> Option<Vec<Branch>> {
        // A crash point with this many alternatives has more disk states than it offers.
        let omits_crash_states =
            self.scheduler.history.log.entries.iter().any(|entry| entry.alternatives == STATES_MAX);
        if !self.scheduler.limits.is_proving
            || !self.scheduler.history.log.is_whole()
            || self.scheduler.cut_at.is_some()
            || omits_crash_states
        {
            return None;
        }
        let entries = self.explored.iter().filter(|entry| entry.alternatives > 0);
        let all: Vec<_> = entries.flat_map(|entry| self.alternatives_at(entry).map(move |it| (entry, it))).collect();
        let branch = |(entry, alternative)| Branch {
            after: self.deviations_before(entry),
            deviation: self.scheduler.deviation(entry, alternative),
        };
        (all.len() <= BRANCHES_MAX).then(|| all.into_iter().map(branch).collect())
    }
}
