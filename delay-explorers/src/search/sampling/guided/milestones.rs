//! The executions in which `sometimes!` conditions have held. The user has said that these matter, so they are kept apart from
//! the many others, which would crowd them out.
//!
//! A bug behind a condition is found either soon or very late, because the kept executions grow in number and length. So the search runs in
//! rounds, and each round starts again from the *tips*: the steps at which the conditions first held.
//!
//! The lengths of the rounds follow the Luby sequence, which mixes many short rounds with a few long ones.

use super::archive::Archive;
use crate::search::execution::driven::Position;
use delay_core::{live::sometimes::Milestone, random::SplitMix64};
use std::collections::BTreeMap;

/// Most milestones that are kept. A program with n conditions can have n² of them.
const MILESTONES_MAX: usize = 64;

/// Once a condition has held, one sample in so many starts elsewhere.
const ELSEWHERE_ONE_IN: usize = 4;

/// The shortest round has so many samples, or so many for each tip if that is more.
const ROUND_SAMPLES: u64 = 64;
const SAMPLES_PER_TIP: u64 = 8;

/// Where a sample begins.
#[derive(PartialEq, Eq, Debug)]
pub(super) struct Start {
    pub(super) position: Position,
    /// Its last step has not been offered to the archives of this round.
    pub(super) is_tip: bool,
}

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
pub(super) struct Milestones {
    reached: BTreeMap<Milestone, Reached>,
    pub(super) tips: Vec<Position>,
    /// The number of the present round, and the tips and samples that it has had.
    round: u64,
    used_tips: usize,
    samples: u64,
}

impl Milestones {
    /// Where the executions with this milestone are kept. None if no condition has held, or if there is no room.
    pub(super) fn reached(&mut self, milestone: Milestone) -> Option<&mut Reached> {
        // Each condition has room at least when it holds alone.
        let has_room =
            self.reached.len() < MILESTONES_MAX || milestone.count == 1 || self.reached.contains_key(&milestone);
        (milestone.count > 0 && has_room).then(|| self.reached.entry(milestone).or_default())
    }

    /// Starts the next round if the present one has had its samples. Returns whether it has done so.
    pub(super) fn restart_if_due(&mut self) -> bool {
        let is_due = self.samples >= ROUND_SAMPLES.max(SAMPLES_PER_TIP * self.tips.len() as u64) * luby(self.round);
        if is_due {
            *self = Self { tips: std::mem::take(&mut self.tips), round: self.round + 1, ..Self::default() };
        }
        is_due
    }

    /// Where the next sample begins, unless it is to begin elsewhere. Draws no random number until a condition has held.
    ///
    /// A round first takes each tip. Then the share of a milestone grows with its number of conditions.
    /// A new milestone gets all turns until it has caught up.
    pub(super) fn draw(&mut self, random: &mut SplitMix64) -> Option<Start> {
        if self.tips.is_empty() && self.reached.is_empty() {
            return None;
        }
        self.samples += 1;
        if random.below(ELSEWHERE_ONE_IN) == 0 {
            return None;
        }
        if let Some(tip) = self.tips.get(self.used_tips) {
            self.used_tips += 1;
            return Some(Start { position: tip.clone(), is_tip: true });
        }
        let (_, reached) =
            self.reached.iter_mut().min_by_key(|(milestone, it)| it.uses / u64::from(milestone.count))?;
        reached.uses += 1;
        let takes_entry = random.below(2) == 0 || reached.continuations.is_empty();
        let archive = if takes_entry { &mut reached.entries } else { &mut reached.continuations };
        Some(Start { position: archive.draw(random), is_tip: false })
    }
}

/// The sequence 1, 1, 2, 1, 1, 2, 4, 1, and so on, in which each power of two gets the same sum.
fn luby(index: u64) -> u64 {
    let exponent = (index + 2).ilog2();
    if (index + 2).is_power_of_two() { 1 << (exponent - 1) } else { luby(index + 1 - (1 << exponent)) }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rounds_have_the_lengths_of_the_paper() {
        assert_eq!((0..16).map(luby).collect::<Vec<_>>(), [1, 1, 2, 1, 1, 2, 4, 1, 1, 2, 1, 1, 2, 4, 8, 1]);
    }

    #[test]
    fn each_round_starts_from_every_tip_and_keeps_nothing_else() {
        let tips = [3, 5].map(|steps| Position { steps, ..Position::default() });
        let (mut milestones, mut random) = (Milestones::default(), SplitMix64::new(0));
        let mut milestone = Milestone::default();
        milestone.count = 1;
        milestones.tips.extend(tips.clone());
        for length in [1, 1, 2, 1] {
            assert!(milestones.reached.is_empty());
            milestones.reached(milestone).unwrap().entries.offer(0, &tips[0], true, &mut random);
            let mut starts = Vec::new();
            for _ in 0..length * ROUND_SAMPLES {
                assert!(!milestones.restart_if_due());
                starts.extend(milestones.draw(&mut random));
            }
            assert_eq!(starts[..2], tips.clone().map(|position| Start { position, is_tip: true }));
            assert!(starts[2..].iter().all(|start| !start.is_tip));
            assert!(milestones.restart_if_due());
        }
    }
}
