//! A list that is one slice in memory, and whose first item can be removed in constant time.
//!
//! The clock keeps its timers in one. A program usually has few timers, and a slice is faster to search and change than a
//! `VecDeque`.

use std::ops::Deref;

/// The space of removed items is reclaimed when they are this many, and no fewer than the items that are left.
const REMOVED_MIN: usize = 32;

#[derive(Debug)]
pub(in crate::world) struct Sliding<T> {
    items: Vec<T>,
    /// The items before this index were removed.
    head: usize,
}

impl<T: Copy> Sliding<T> {
    #[inline]
    pub(super) fn insert(&mut self, index: usize, item: T) {
        self.items.insert(self.head + index, item);
    }

    #[inline]
    pub(super) fn remove(&mut self, index: usize) -> T {
        if index > 0 {
            return self.items.remove(self.head + index);
        }
        let first = self.items[self.head];
        self.head += 1;
        if self.head >= REMOVED_MIN && self.head >= self.len() {
            self.items.drain(..std::mem::take(&mut self.head));
        }
        first
    }
}

impl<T> Default for Sliding<T> {
    fn default() -> Self {
        Self { items: Vec::new(), head: 0 }
    }
}

impl<T: Copy> Clone for Sliding<T> {
    fn clone(&self) -> Self {
        Self { items: self.to_vec(), head: 0 }
    }

    #[inline]
    fn clone_from(&mut self, other: &Self) {
        self.items.clear();
        self.items.extend_from_slice(other);
        self.head = 0;
    }
}

impl<T> Deref for Sliding<T> {
    type Target = [T];

    #[inline]
    fn deref(&self) -> &[T] {
        &self.items[self.head..]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::random::SplitMix64;

    #[test]
    fn it_behaves_like_a_vector_and_reclaims_space() {
        let (mut list, mut vector, mut random) = (Sliding::default(), Vec::new(), SplitMix64::new(1));
        for item in 0..10_000 {
            if vector.is_empty() || random.below(2) == 0 {
                let index = random.below(vector.len() + 1);
                list.insert(index, item);
                vector.insert(index, item);
            } else {
                let index = random.below(2) * random.below(vector.len());
                assert_eq!(list.remove(index), vector.remove(index));
            }
            assert_eq!((&*list, &*list.clone()), (&*vector, &*vector));
        }
        assert!(list.head < 500, "{} of about 2,500 removed items are kept", list.head);
    }
}
