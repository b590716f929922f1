//! The executions in which `sometimes!` conditions have held, from which guided samples go on.
//!
//! A *milestone* says how many conditions have held in an execution, and which was the latest. Executions are kept apart by their
//! milestone and by the faults that they have used, so the many executions that reach an easy condition cannot crowd out the others.

use crate::search::execution::driven::Position;
use delay_core::{live::sometimes::Milestone, random::SplitMix64};
use std::collections::BTreeMap;

/// The most groups of executions that are kept. A program with n conditions can have n² milestones.
const GROUPS_MAX: usize = 256;

/// The most executions in one group.
const POSITIONS_MAX: usize = 8;

/// A group whose executions have no faults left gets this many times fewer samples.
const SPENT_COST: u64 = 4;

/// The executions with the same milestone and the same faults. Each ends at the step in which its latest condition has become true.
#[derive(Debug, Default)]
struct Group {
    /// The shortest comes first.
    positions: Vec<Position>,
    has_faults_left: bool,
    /// The cost of the samples that have started from this group.
    spent: u64,
}

/// See the module.
#[derive(Debug, Default)]
pub(super) struct Milestones {
    groups: BTreeMap<(Milestone, u64), Group>,
}

impl Milestones {
    /// Keeps the position `at`, where an execution with these `faults` has reached a `milestone`.
    pub(super) fn add(
        &mut self,
        (milestone, faults): (Milestone, u64),
        at: &Position,
        has_faults_left: bool,
        random: &mut SplitMix64,
    ) {
        if self.groups.len() == GROUPS_MAX && !self.groups.contains_key(&(milestone, faults)) {
            return;
        }
        let Group { positions, .. } =
            self.groups.entry((milestone, faults)).or_insert_with(|| Group { has_faults_left, ..Group::default() });
        if positions.len() == POSITIONS_MAX {
            // The shortest stays, since it is the cheapest to run again.
            positions.remove(1 + random.below(POSITIONS_MAX - 1));
        }
        positions.insert(positions.partition_point(|other| other.steps <= at.steps), at.clone());
    }

    /// Where the next sample begins: at the end of a kept execution, or a few steps before.
    ///
    /// The share of a group grows with its number of conditions. A new group gets all samples until it has caught up.
    pub(super) fn draw(&mut self, random: &mut SplitMix64) -> Option<Position> {
        let (_, group) =
            self.groups.iter_mut().min_by_key(|((milestone, _), it)| it.spent / u64::from(milestone.count))?;
        let count = group.positions.len();
        let kept = &group.positions[random.below(count).min(random.below(count))];
        group.spent += u64::from(kept.steps + super::SHORT) * if group.has_faults_left { 1 } else { SPENT_COST };
        let reach = [1, 1, 8, 32][random.below(4)].min(kept.steps + 1);
        Some(kept.until(kept.steps - random.below(reach as usize) as u32))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_milestone_with_more_conditions_gets_more_samples_however_rarely_it_is_reached() {
        let (mut milestones, random) = (Milestones::default(), &mut SplitMix64::new(0));
        assert_eq!(milestones.draw(random), None);
        for (count, steps, times) in [(1, 100, 1_000), (4, 200, 1)] {
            let mut milestone = Milestone::default();
            milestone.count = count;
            let position = Position { steps, ..Position::default() };
            (0..times).for_each(|_| milestones.add((milestone, 0), &position, true, random));
        }
        let later = (0..100).filter(|_| milestones.draw(random).unwrap().steps > 100).count();
        assert!((60..80).contains(&later), "{later}");
    }
}
