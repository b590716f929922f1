//! A dependency of the dependency `depot`.

use std::sync::atomic::{AtomicU32, Ordering::SeqCst};

#[derive(Default)]
pub struct Cell(AtomicU32);

impl Cell {
    pub fn get(&self) -> u32 {
        self.0.load(SeqCst)
    }

    #[inline(always)]
    pub fn set(&self, value: u32) {
        self.0.store(value, SeqCst); // set
    }
}
