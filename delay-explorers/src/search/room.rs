//! A [`Room`] is the memory that a test may take, as the system counts it, whoever allocates it.
//!
//! Under `cargo test` several tests share a process, and what one has leaked stays. So a test answers for how far the process has
//! grown since it began, by its share of the page faults, and never gets all that is left.

use delay_core::live::{native::platform, symbol_bytes};
use delay_formats::{memory, settings::Settings};

/// The allocator may keep one part in this many of a test's limit as freed memory. That memory is resident, so more of it would look
/// like a leak, or leave no room for the next search.
const KEPT_HEAP_DIVISOR: u64 = 16;

/// One test's limit.
#[derive(Clone, Copy, Debug)]
pub struct Room {
    /// What the test may add to its process.
    bytes: u64,
    /// What the process may hold.
    ceiling: u64,
    /// The resident bytes but for debug information, and the page faults of the process when the test began.
    before: (u64, u64),
    /// The threads of its search.
    jobs: u32,
}

impl Room {
    /// No limit.
    pub const ANY: Self = Self { bytes: u64::MAX, ceiling: u64::MAX, before: (0, 0), jobs: 1 };

    /// For a test that begins now, on a new thread.
    pub fn new(settings: &Settings) -> Self {
        let (resident, ceiling) = (memory::resident().unwrap_or(0), settings.limits.process_memory());
        let bytes = settings.limits.test_memory().min(ceiling.saturating_sub(resident) / 8 * 7);
        platform::limit_polls(resident + bytes);
        platform::limit_kept_heap(bytes / KEPT_HEAP_DIVISOR / u64::from(settings.jobs.max(1)));
        Self {
            bytes,
            ceiling,
            before: (resident.saturating_sub(symbol_bytes()), page_faults("self")),
            jobs: settings.jobs.max(1),
        }
    }

    /// What the test may add to its process; none if there is no limit.
    pub fn bytes(&self) -> Option<u64> {
        (self.bytes != u64::MAX).then_some(self.bytes)
    }

    /// How many of so many copies of the process fit into half of it, and the room of each. A copy counts with all that it inherits.
    pub(super) fn for_copies(&self, wanted: u32) -> (u32, Self) {
        let resident = memory::resident().unwrap_or(0).max(1);
        let count = (self.bytes / 4 / resident).min(wanted.into());
        let before = (resident.saturating_sub(symbol_bytes()), 0);
        (count as u32, Self { bytes: self.bytes / 4 / count.max(1), before, ..*self })
    }

    /// What it has added, but for debug information.
    pub fn taken(&self) -> u64 {
        let grown = memory::resident().unwrap_or(0).saturating_sub(self.before.0 + symbol_bytes());
        let all = page_faults("self").saturating_sub(self.before.1);
        let own = page_faults("thread-self").saturating_mul(self.jobs.into());
        if own >= all { grown } else { (u128::from(grown) * u128::from(own) / u128::from(all)) as u64 }
    }

    /// Whether it has taken more than so many quarters of what it may.
    pub(super) fn is_beyond(&self, quarters: u64) -> bool {
        let most = self.bytes / 4 * quarters;
        let is_too_much = |resident: u64| {
            resident > self.ceiling || resident.saturating_sub(self.before.0) > most && self.taken() > most
        };
        self.bytes().and_then(|_| memory::resident()).is_some_and(is_too_much)
    }

    /// Whether no further search has room, although the last one has been freed.
    pub fn stays_full(&self) -> bool {
        if self.is_beyond(2) {
            platform::trim_heap();
        }
        self.is_beyond(3)
    }
}

/// The minor page faults of this process or thread; 0 where they are unknown.
fn page_faults(of: &str) -> u64 {
    let stat = std::fs::read_to_string(format!("/proc/{of}/stat")).unwrap_or_default();
    // The name in brackets may hold spaces.
    stat.rsplit(')').next().and_then(|fields| fields.split_whitespace().nth(7)?.parse().ok()).unwrap_or(0)
}
