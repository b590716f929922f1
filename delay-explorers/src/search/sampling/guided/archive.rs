//! The executions that samples go on from. They are filed by their *stage*, and a sample draws a stage first: most of what is new is
//! a variant of the first steps, and would crowd out the one execution that has come to a second election.
//!
//! Source: Ecoffet, Huizinga, Lehman, Stanley, Clune, "First return, then explore" (Go-Explore), 2021.

use super::SHORT;
use crate::search::execution::driven::Position;
use delay_core::random::SplitMix64;
use delay_formats::hash::IdMap;

/// Most stages, and executions of one.
const STAGES_MAX: usize = 1 << 10;
const POSITIONS_MAX: usize = 8;

/// A stage at which nothing more can go wrong is gone on from so many times less often.
const SPENT: u64 = 4;

#[derive(Debug)]
struct Shelf {
    /// The shortest first.
    positions: Vec<Position>,
    /// What each use adds to `uses`.
    cost: u64,
    uses: u64,
}

/// See the module.
#[derive(Debug, Default)]
pub(super) struct Archive {
    shelves: Vec<Shelf>,
    numbers: IdMap<u64, usize>,
    prefers_short: bool,
}

impl Archive {
    /// An archive that draws a stage less often the more steps it takes to reach. Most stages come late in an execution, when the faults
    /// are spent, and would otherwise get most samples.
    pub(super) fn preferring_short() -> Self {
        Self { prefers_short: true, ..Self::default() }
    }

    pub(super) fn is_empty(&self) -> bool {
        self.shelves.is_empty()
    }

    /// An execution has entered a stage, or reached something new in it.
    pub(super) fn offer(&mut self, stage: u64, at: &Position, has_faults_left: bool, random: &mut SplitMix64) {
        if !self.numbers.contains_key(&stage) && self.shelves.len() < STAGES_MAX {
            self.numbers.insert(stage, self.shelves.len());
            self.shelves.push(Shelf { positions: Vec::new(), cost: if has_faults_left { 1 } else { SPENT }, uses: 0 });
        }
        let Some(Shelf { positions, .. }) = self.numbers.get(&stage).map(|number| &mut self.shelves[*number]) else {
            return;
        };
        if positions.len() == POSITIONS_MAX {
            // The shortest stays, since it costs least.
            positions.remove(1 + random.below(POSITIONS_MAX - 1));
        }
        positions.insert(positions.partition_point(|other| other.steps <= at.steps), at.clone());
    }

    /// Where the next sample begins: mostly at the end of an execution, else some steps before.
    pub(super) fn draw(&mut self, random: &mut SplitMix64) -> Position {
        let drawn = [(); 4].map(|()| random.below(self.shelves.len()));
        let least_used = drawn.into_iter().min_by_key(|number| self.shelves.get(*number).map(|shelf| shelf.uses));
        let Some(shelf) = least_used.and_then(|number| self.shelves.get_mut(number)) else {
            return Position::default();
        };
        let steps = u64::from(shelf.positions[0].steps + SHORT);
        shelf.uses += shelf.cost * if self.prefers_short { steps * steps } else { 1 };
        let count = shelf.positions.len();
        let kept = &shelf.positions[random.below(count).min(random.below(count))];
        let reach = [1, 1, 8, 32][random.below(4)].min(kept.steps + 1);
        kept.until(kept.steps - random.below(reach as usize) as u32)
    }
}
