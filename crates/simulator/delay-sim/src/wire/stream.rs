//! Seeded random numbers, for the strategies of the search and for random incidents.

use super::hash::{mix, mix_bytes};

/// Numbers that depend only on the seed and a strategy's name, so that a change to one strategy does not redraw another.
#[derive(Debug)]
pub struct Stream {
    key: u64,
    drawn: u64,
}

impl Stream {
    pub fn new(seed: u64, name: &str) -> Self {
        Self { key: mix_bytes(seed, name), drawn: 0 }
    }

    pub fn draw(&mut self) -> u64 {
        self.drawn += 1;
        mix(self.key, self.drawn)
    }

    /// A number below `limit`, or 0 if there is none.
    pub fn below(&mut self, limit: u64) -> u64 {
        self.draw() % limit.max(1)
    }

    pub fn pick<T>(&mut self, items: impl IntoIterator<Item = T>) -> Option<T> {
        items.into_iter().max_by_key(|_| self.draw())
    }

    /// One of the `items`, each of which comes with its weight.
    ///
    /// # Panics
    /// If all weights are 0.
    pub fn weighted<T: Clone>(&mut self, items: impl IntoIterator<Item = (usize, T)>) -> T {
        let lots = items.into_iter().flat_map(|(weight, item)| std::iter::repeat_n(item, weight));
        self.pick(lots).expect("an item has a weight")
    }

    /// A number from `least`, which is not 0, to `most`. Each doubling of `least` is equally likely.
    pub fn log_uniform(&mut self, least: u64, most: u64) -> u64 {
        let from = least << self.below(u64::from((most / least).max(1).ilog2()) + 1);
        from + self.below(from.min((most + 1).saturating_sub(from)))
    }
}
