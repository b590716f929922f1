//! A hash map for what is looked up at every step. Its keys are a few numbers, and it draws no random seed.

use std::{
    collections::HashMap,
    hash::{BuildHasherDefault, Hasher},
};

pub(crate) type Table<K, V> = HashMap<K, V, BuildHasherDefault<Numbers>>;

/// A table that a short execution does not outgrow.
pub(crate) fn with_room<K, V>() -> Table<K, V> {
    Table::with_capacity_and_hasher(400, BuildHasherDefault::new())
}

#[derive(Default)]
pub(crate) struct Numbers(u64);

impl Hasher for Numbers {
    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.write_u64((*byte).into());
        }
    }

    fn write_u32(&mut self, number: u32) {
        self.write_u64(number.into());
    }

    fn write_usize(&mut self, number: usize) {
        self.write_u64(number as u64);
    }

    fn write_u64(&mut self, number: u64) {
        self.0 = (self.0.rotate_left(26) ^ number).wrapping_mul(0x9e37_79b9_7f4a_7c15);
    }

    fn finish(&self) -> u64 {
        self.0.rotate_left(26)
    }
}
