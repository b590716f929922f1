//! Where the searches of the examples end: at a count, so that no verdict depends on the speed of the machine.

use delay::{Checker, Inconclusive, Mode, time::Duration};

/// Has more time than any search here needs.
pub(crate) const PATIENT: Checker = Checker::new().budget(Duration::from_hours(1));

/// Must finish: every reachable state, or all that the test's own bounds ask for.
pub(crate) const WHOLE: Checker = PATIENT.inconclusive(Inconclusive::Deny);

/// For what is too large for that.
pub(crate) const PART: Checker = PATIENT.mode(Mode::Ses).max_states(4_000).inconclusive(Inconclusive::Allow);

/// For a seeded bug. A search that misses it gives up long before its time is over.
pub(crate) const SEEK: Checker = PATIENT.max_states(2_000_000);

/// For a seeded bug that stratified samples have to find, with any seed. About 300 in each stratum are enough.
pub(crate) const SAMPLE: Checker = PATIENT.mode(Mode::Ss).samples(1_000);
