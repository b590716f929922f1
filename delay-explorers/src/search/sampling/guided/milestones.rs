//! The executions in which `sometimes!` conditions have held. The user has said that these matter, so they are kept apart from
//! the many others, which would crowd them out.

use super::archive::Archive;
use crate::search::execution::driven::Position;
use delay_core::{live::sometimes::Milestone, random::SplitMix64};
use std::collections::BTreeMap;

/// Most milestones that are kept. A program with n conditions can have n² of them.
const MILESTONES_MAX: usize = 64;

/// Once a condition has held, one sample in so many starts elsewhere.
const ELSEWHERE_ONE_IN: usize = 4;

/// The executions that have reached one milestone.
#[derive(Debug)]
pub(super) struct Reached {
    /// They end at the step in which the condition has become true.
    pub(super) entries: Archive,
    /// They have gone on from there to new behavior.
    pub(super) continuations: Archive,
    uses: u64,
}

impl Default for Reached {
    fn default() -> Self {
        Self { entries: Archive::preferring_short(), continuations: Archive::preferring_short(), uses: 0 }
    }
}

/// See the module.
#[derive(Debug, Default)]
pub(super) struct Milestones(BTreeMap<Milestone, Reached>);

impl Milestones {
    /// Where the executions with this milestone are kept. None if no condition has held, or if there is no room.
    pub(super) fn reached(&mut self, milestone: Milestone) -> Option<&mut Reached> {
        // Each condition has room at least when it holds alone.
        let has_room = self.0.len() < MILESTONES_MAX || milestone.count == 1 || self.0.contains_key(&milestone);
        (milestone.count > 0 && has_room).then(|| self.0.entry(milestone).or_default())
    }

    /// Where the next sample begins, unless it is to begin elsewhere. Draws no random number until a condition has held.
    ///
    /// The share of a milestone grows with its number of conditions. A new one gets all turns until it has caught up.
    pub(super) fn draw(&mut self, random: &mut SplitMix64) -> Option<Position> {
        if self.0.is_empty() || random.below(ELSEWHERE_ONE_IN) == 0 {
            return None;
        }
        let (_, reached) = self.0.iter_mut().min_by_key(|(milestone, it)| it.uses / u64::from(milestone.count))?;
        reached.uses += 1;
        let archive = if random.below(2) == 0 { &mut reached.entries } else { &mut reached.continuations };
        Some(archive.draw(random))
    }
}
