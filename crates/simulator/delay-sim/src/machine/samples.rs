//! The samples of a profiled execution.

use crate::wire::Addresses;
use std::sync::atomic::{AtomicU32, AtomicUsize, Ordering::Relaxed};

/// The first samples. Each is an address in a dependency, or 0 for any other code.
static SAMPLES: [AtomicU32; 512] = [const { AtomicU32::new(0) }; _];

static TAKEN: AtomicUsize = AtomicUsize::new(0);

/// A signal handler may call this.
pub(crate) fn add(address: u32) {
    if let Some(sample) = SAMPLES.get(TAKEN.fetch_add(1, Relaxed)) {
        sample.store(address, Relaxed);
    }
}

pub(crate) fn all() -> Addresses {
    Addresses(SAMPLES.iter().take(TAKEN.load(Relaxed)).map(|sample| sample.load(Relaxed)).collect())
}
