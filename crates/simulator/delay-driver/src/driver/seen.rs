//! Remembers which schedules have run, in a fixed amount of memory.

use delay_sim::wire::Schedule;
use std::{
    collections::HashSet,
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher},
};

/// The hashes of this many schedules take about a megabyte.
const SCHEDULES_MAX: usize = 100_000;

/// A set of schedules that starts anew when it is full. So a very long search may run a schedule again.
#[derive(Debug, Clone, Default)]
pub(crate) struct Seen(HashSet<u64>);

fn hash(schedule: &Schedule) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(schedule)
}

impl Seen {
    /// Returns whether `schedule` is new.
    pub(crate) fn insert(&mut self, schedule: &Schedule) -> bool {
        if self.0.len() == SCHEDULES_MAX {
            self.0.clear();
        }
        self.0.insert(hash(schedule))
    }

    pub(crate) fn contains(&self, schedule: &Schedule) -> bool {
        self.0.contains(&hash(schedule))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_sim::wire::Settings;

    #[test]
    fn a_full_set_starts_anew() {
        let schedule = Schedule::new(Settings::new(Vec::new(), Vec::new()), 0, Vec::new());
        let mut seen = Seen((0..SCHEDULES_MAX as u64).collect());
        assert!(seen.insert(&schedule) && !seen.insert(&schedule) && seen.contains(&schedule));
        assert_eq!(seen.0.len(), 1);
    }
}
